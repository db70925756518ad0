# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Separate the records that made an expiry transaction fail from those that can still be enforced."""

from __future__ import annotations

from collections.abc import Collection, Sequence

from ..common.driver import Connection
from ..common.failure import Failure
from ..common.grouping import group_by
from ..db.queries import fetch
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


def read_busy_relations(connection: Connection) -> set[int]:
    """Return the OIDs of the relations on which a REVOKE may have to wait."""
    (rows,) = fetch(connection, [(_BUSY_RELATIONS, ())])
    return {oid for (oid,) in rows}


def split_failed_batch(batch: Sequence[DueRecord], failure: Failure, busy: Collection[int]) -> list[list[DueRecord]]:
    """Return the smaller batches to try next, or an empty list if none of them could succeed.

    Args:
        batch: The records whose transaction failed.
        failure: Why it failed.
        busy: The result of ``read_busy_relations``.
    """
    if failure.code in ("lock_timeout", "concurrent_update"):
        by_lock = group_by(batch, lambda record: isinstance(record, Expiry) and record.object_oid in busy)
        if len(by_lock) == 2:
            return [by_lock[False], by_lock[True]]
        if True in by_lock:
            return []
        # A lock affects all holders of an object alike.
        return split_by_object(batch)

    named = {problem.role for problem in failure.problems}
    by_role = group_by(batch, lambda record: get_holder(record) in named)
    if len(by_role) == 2:
        return [by_role[False], by_role[True]]
    if True in by_role:
        return split_by_object(batch)
    return split_by_object(batch) or split_by_holder(batch)
