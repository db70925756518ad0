# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Revoke recorded access before the main plan, so that neither an approval nor a manifest error can delay it."""

from __future__ import annotations

import time
from collections import deque
from collections.abc import Sequence
from dataclasses import replace

from ..catalog.inheritance import query_inheritance
from ..common.error_codes import Trait, has_trait
from ..common.failure import Failure
from ..common.findings import Finding
from ..common.grouping import select
from ..db.blockers import terminate_catalog_lockers
from ..db.database import Database
from ..db.queries import read
from ..expiry.due import DueRecord, get_holder, group_by_holders, split_by_object
from ..expiry.isolation import read_busy_relations, split_failed_batch
from ..model.inheritance import TableName
from ..model.options import EXPIRY_MODE, Options, PolicyOptions
from ..model.records import ROLE, Expiry
from ..output.outcome import Outcome
from ..store.store import Store
from .goals import DisableExpiredLogins, Goal, RevokeOnParents, RevokeRecorded
from .retries import reconcile_with_retries

#: How long a statement waits for a lock while other revocations are still pending, in milliseconds.
_SHORT_LOCK_WAIT = 250

#: Seconds between checks for blockers after a failed attempt. A holder can also block with many short transactions.
_FAST_POLL = 0.01


def without_approval(options: Options, reconciliation_mode: str) -> Options:
    """Return the options for a preliminary transaction, which needs no approved plan and has no report."""
    planning = replace(options.planning, policy=PolicyOptions(reconciliation_mode))
    guards = replace(options.guards, saved_plans=None, max_revokes=None)
    return Options(options.mode, planning, guards)


class ExpiryPass:
    """The transactions that revoke recorded access in one database.

    Attributes:
        outcomes: The transactions that were committed or, in check mode, planned.
        problems: Why some access remains.
    """

    def __init__(self) -> None:
        self.outcomes: list[Outcome] = []
        self.problems: list[Finding] = []

    def revoke_briefly(self, db: Database, store: Store, due: Sequence[DueRecord], options: Options) -> bool:
        """Try each record once, with a short wait for locks. Return False if any remain, which adds no problem.

        Raises:
            Failure: As for ``revoke``.
        """
        hurried = db.with_settings(lock_wait=_SHORT_LOCK_WAIT)
        return not due or not self._revoke_in_parts(hurried, store, due, without_approval(options, EXPIRY_MODE))

    def revoke(self, db: Database, store: Store, due: Sequence[DueRecord], options: Options) -> None:
        """Revoke the access behind the records, in one transaction if possible.

        If that fails, the records are split for up to ``lock_timeout`` seconds, so that one blocked or refused
        revocation does not delay the others. Only the batches that remain after that wait for the full lock timeout.

        Raises:
            Failure: The server or the store cannot be used. ``outcomes`` holds everything that was committed before.
        """
        if not due:
            return
        options = without_approval(options, EXPIRY_MODE)
        hurried = db.with_settings(lock_wait=_SHORT_LOCK_WAIT)
        patient = db.with_settings(blocker_poll=_FAST_POLL)
        deadline = time.monotonic() + db.settings.lock_timeout
        queue = deque([list(due)])
        remaining: list[DueRecord] = []
        while queue:
            for batch, failure in self._revoke_in_parts(hurried, store, queue.popleft(), options):
                if failure.code == "lock_timeout":
                    reason = "it locked a system catalog while its own expired or temporary access was being revoked"
                    terminate_catalog_lockers(hurried, set(map(get_holder, due)), reason)
                with db.read_only():
                    parts = split_failed_batch(batch, failure, read_busy_relations(db.connection))
                if parts and time.monotonic() < deadline:
                    queue.extend(parts)
                else:
                    remaining += batch

        for records in group_by_holders(remaining):
            for batch, failure in self._revoke_in_parts(patient, store, records, options):
                self.problems += failure.as_problems()
                roles = [record.id for record in select(batch, Expiry) if record.subject.kind == ROLE]
                if roles:
                    self._attempt(hurried, store, DisableExpiredLogins(roles), options)
                self._revoke_on_parents(hurried, store, select(batch, Expiry), options)

    def _revoke_in_parts(
        self, db: Database, store: Store, batch: Sequence[DueRecord], options: Options
    ) -> list[tuple[Sequence[DueRecord], Failure]]:
        """Try each record once, in transactions that fit in the lock budget, and return those that failed."""
        halves = split_by_object(batch)
        goal = RevokeRecorded([record.id for record in batch], is_divisible=bool(halves))
        failure = self._attempt(db, store, goal, options)
        if failure is None:
            return []
        # If the server has run out of locks, other sessions have taken them, and no size may be small enough.
        if failure.code == "too_many_locks" and failure.sqlstate is None and halves:
            return [failed for half in halves for failed in self._revoke_in_parts(db, store, half, options)]
        return [(batch, failure)]

    def _revoke_on_parents(self, db: Database, store: Store, records: Sequence[Expiry], options: Options) -> None:
        """Try tables without their children, so that a locked or foreign-owned child does not prolong access."""
        on_tables = [record for record in records if record.subject.kind == "table"]
        if not on_tables:
            return
        with db.read_only():
            inheritance = read(db.connection, query_inheritance())
        ids = []
        children: set[TableName] = set()
        for record in on_tables:
            table = TableName(record.subject.schema, record.subject.name)
            # A REVOKE on a hypertable cannot exclude its chunks.
            if inheritance.has_children(table) and not inheritance.is_hypertable(table):
                ids.append(record.id)
                children.update(inheritance.list_descendants(table))
        if ids:
            self._attempt(db, store, RevokeOnParents(ids, frozenset(children)), options)

    def _attempt(self, db: Database, store: Store, goal: Goal, options: Options) -> Failure | None:
        try:
            outcome = reconcile_with_retries(db, store, goal, options)
        except Failure as failure:
            if has_trait(failure.code, Trait.UNAVAILABLE) or db.connection.closed:
                raise
            return failure
        self.outcomes.append(outcome)
        self.problems += outcome.unrevoked
        return None
