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

from ..common.driver import Connection
from ..common.failure import Failure
from ..common.grouping import select
from ..common.problems import Problem
from ..db.transaction import read_only
from ..expiry.due import DueRecord, group_by_holders
from ..expiry.isolation import read_busy_relations, split_failed_batch
from ..model.options import EXPIRY_MODE, PolicyOptions, RunOptions
from ..model.records import ROLE, Expiry
from ..result.run_result import RunResult
from ..store.store import Store
from .goals import DisableExpiredLogins, Goal, RevokeRecorded
from .pipeline import reconcile

#: Milliseconds that a statement waits for a lock while other expired access waits for it.
_SHORT_LOCK_WAIT = 250

#: Seconds between checks for blockers after a failed attempt. A holder can also block with many short transactions.
_FAST_POLL = 0.01

#: Failures that a smaller transaction cannot avoid.
_FATAL = ("connection_failed", "outcome_unknown", "read_only_server", "state_store_unusable")


def without_approval(options: RunOptions, mode: str) -> RunOptions:
    """Return the options for a transaction that needs no approved plan and writes no files."""
    return replace(
        options,
        policy_options=PolicyOptions(mode),
        approved=None,
        strict=False,
        max_revokes=None,
        only_own=False,
        records_usage=False,
        explain=None,
        plan_file=None,
        undo_file=None,
        page_file=None,
    )


class ExpiryPass:
    """The transactions that revoke recorded access in one database.

    Attributes:
        runs: The transactions that were committed or, in check mode, planned.
        problems: Why some access remains.
    """

    def __init__(self) -> None:
        self.runs: list[RunResult] = []
        self.problems: list[Problem] = []

    def revoke(self, connection: Connection, store: Store, due: Sequence[DueRecord], options: RunOptions) -> None:
        """Revoke the access behind the records, in one transaction if possible.

        If that fails, the records are split for up to ``lock_timeout`` seconds, so that one blocked or refused
        revocation does not delay the others. Only the batches that remain wait for their locks in full.

        Raises:
            Failure: The server or the store cannot be used. ``runs`` holds everything that was committed before.
        """
        if not due:
            return
        options = without_approval(options, EXPIRY_MODE)
        hurried = replace(options, lock_wait=_SHORT_LOCK_WAIT)
        patient = replace(options, blocker_poll=_FAST_POLL)
        deadline = time.monotonic() + options.lock_timeout
        queue = deque([list(due)])
        remaining: list[DueRecord] = []
        while queue:
            batch = queue.popleft()
            failure = self._attempt(connection, store, RevokeRecorded([record.id for record in batch]), hurried)
            if failure is None:
                continue
            with read_only(connection, options):
                parts = split_failed_batch(batch, failure, read_busy_relations(connection))
            if parts and time.monotonic() < deadline:
                queue.extend(parts)
            else:
                remaining += batch

        for batch in group_by_holders(remaining):
            failure = self._attempt(connection, store, RevokeRecorded([record.id for record in batch]), patient)
            if failure is None:
                continue
            self.problems += failure.as_problems()
            roles = [record.id for record in select(batch, Expiry) if record.subject.kind == ROLE]
            if roles:
                self._attempt(connection, store, DisableExpiredLogins(roles), hurried)

    def _attempt(self, connection: Connection, store: Store, goal: Goal, options: RunOptions) -> Failure | None:
        try:
            run = reconcile(connection, store, goal, options)
        except Failure as failure:
            if failure.code in _FATAL or connection.closed:
                raise
            return failure
        self.runs.append(run)
        self.problems += run.unrevoked
        return None
