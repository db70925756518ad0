# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Revoke recorded access before the main plan, so that neither an approval nor a manifest error can delay it."""

from __future__ import annotations

import time
from collections import deque
from collections.abc import Sequence

from ..common.driver import Connection
from ..common.failure import Failure
from ..common.problems import Problem
from ..common.records import replace
from ..expiry.due import DueRecord, split_by_holder, split_by_object
from ..manifest.options import EXPIRY_MODE, PolicyOptions, RunOptions
from ..report.run_result import RunResult
from ..store.store import Store
from .goals import RevokeRecorded
from .reconcile import reconcile

#: Milliseconds that a statement waits for a lock while other expired access waits for it.
_SHORT_LOCK_WAIT = 250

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

        If that fails, the records are split by role and then by object, so that one blocked or refused revocation does
        not delay the others. Only the batches that remain wait for their locks in full.

        Raises:
            Failure: The server or the store cannot be used. ``runs`` holds everything that was committed before.
        """
        if not due:
            return
        patient = without_approval(options, EXPIRY_MODE)
        hurried = replace(patient, lock_wait=_SHORT_LOCK_WAIT)
        batches = split_by_holder(due)
        if len(batches) > 1 and self._attempt(connection, store, due, hurried) is None:
            return

        deadline = time.monotonic() + options.lock_timeout
        queue = deque(batches)
        remaining: list[DueRecord] = []
        while queue:
            batch = queue.popleft()
            if self._attempt(connection, store, batch, hurried) is None:
                continue
            halves = split_by_object(batch)
            if halves and time.monotonic() < deadline:
                queue.extend(halves)
            else:
                remaining += batch

        for batch in split_by_holder(remaining):
            failure = self._attempt(connection, store, batch, patient)
            if failure is not None:
                self.problems += failure.as_problems()

    def _attempt(
        self, connection: Connection, store: Store, batch: Sequence[DueRecord], options: RunOptions
    ) -> Failure | None:
        try:
            run = reconcile(connection, store, RevokeRecorded([record.id for record in batch]), options)
        except Failure as failure:
            if failure.code in _FATAL or connection.closed:
                raise
            return failure
        self.runs.append(run)
        self.problems += run.unended
        return None
