# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Separate the records that made an expiry transaction fail from those that can still be enforced."""

from __future__ import annotations

from collections.abc import Collection, Sequence

from ..common.driver import Connection
from ..common.error_codes import Trait, has_trait
from ..common.failure import Failure
from ..db.queries import fetch
from ..model.object_id import ObjectId
from ..model.records import Expiry
from .due import DueRecord, get_holder, split_by_holder, split_by_object

# REVOKE waits for a transaction that has updated the pg_class row and, on PostgreSQL 18 and later, for table locks.
_BUSY_RELATIONS = """
SELECT oid::int8 FROM pg_class
WHERE xmax = ANY(ARRAY(SELECT transactionid FROM pg_locks WHERE locktype = 'transactionid'))
UNION
SELECT relation::int8 FROM pg_locks
WHERE locktype = 'relation' AND mode = 'AccessExclusiveLock'
  AND database = (SELECT oid FROM pg_database WHERE datname = current_database())
"""


def read_busy_relations(connection: Connection) -> set[ObjectId]:
    """Return the relations on which a REVOKE may have to wait."""
    (rows,) = fetch(connection, [(_BUSY_RELATIONS, ())])
    return {ObjectId.relation(oid) for (oid,) in rows}


def split_failed_batch(
    batch: Sequence[DueRecord], failure: Failure, busy: Collection[ObjectId]
) -> list[list[DueRecord]]:
    """Return the smaller batches to try next, or an empty list if none of them could succeed.

    Args:
        batch: The records whose transaction failed.
        failure: Why it failed.
        busy: The result of ``read_busy_relations``.
    """
    if has_trait(failure.code, Trait.CONTENTION):
        return _split_by_lock(batch, busy)
    return _split_by_problem(batch, failure)


def _split_by_lock(batch: Sequence[DueRecord], busy: Collection[ObjectId]) -> list[list[DueRecord]]:
    free: list[DueRecord] = []
    locked: list[DueRecord] = []
    for record in batch:
        if isinstance(record, Expiry) and record.object_id in busy:
            locked.append(record)
        else:
            free.append(record)
    if not locked:
        # The lock is unknown, but it blocks every revocation on its object, whichever role holds the privilege.
        return split_by_object(batch)
    if not free:
        return []
    return [free, locked]


def _split_by_problem(batch: Sequence[DueRecord], failure: Failure) -> list[list[DueRecord]]:
    problem_roles = {problem.role for problem in failure.problems}
    unaffected = []
    affected = []
    for record in batch:
        if get_holder(record) in problem_roles:
            affected.append(record)
        else:
            unaffected.append(record)
    if not affected:
        return split_by_object(batch) or split_by_holder(batch)
    if not unaffected:
        return split_by_object(batch)
    return [unaffected, affected]
