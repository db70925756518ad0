# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""The ``pg_usage_snapshot`` task."""

from __future__ import annotations

from dataclasses import replace

from ..common.failure import as_failure
from ..db.database import Database
from ..model.changes import Plan
from ..model.desired_state import DesiredState
from ..model.options import Options, Planning
from ..model.records import Records
from ..model.snapshot import Snapshot
from ..planner.decision import Decision
from ..reconcile.goals import Goal
from ..reconcile.inspect.objects import Inspection
from ..store.store import Store
from ..usage.lookup import look_up_usage, plan_snapshot
from .database_run import DatabaseRun
from .options import choose_mode
from .specs.usage_snapshot import USAGE_SNAPSHOT_OPTIONS
from .writing_task import SingleChangeTask


class UsageSnapshotTask(SingleChangeTask):
    """Records which privileges have been used, so that the evidence survives a reset of the statistics."""

    SPEC = USAGE_SNAPSHOT_OPTIONS
    RETURNED = ("changed", "summary", "server", "missing_databases", "state_changes", "usage_since")

    def make_changes(self) -> None:
        run = DatabaseRun(self, "", Options(choose_mode(self.request)))
        self.runs = [run]
        with run.connect() as (db, store):
            outcome = run.run_main(db, store, TakeUsageSnapshot(db, store), run.options)
            run.result = self.describe(db, run, outcome).values


class TakeUsageSnapshot(Goal):
    """Record the current usage statistics in the state store, and change nothing else.

    Args:
        db: The database whose statistics to read.
        store: The state store, which holds the earlier snapshots.
    """

    def __init__(self, db: Database, store: Store) -> None:
        self._db = db
        self._store = store

    def resolve(self, db: Database, snapshot: Snapshot, records: Records) -> DesiredState:
        # A snapshot builds on the earlier ones, so even check mode has to read them.
        if records.status.read_problem is not None:
            raise as_failure([records.status.read_problem])
        return DesiredState()

    def plan_state(self, decision: Decision, inspection: Inspection, planning: Planning) -> Plan:
        usage = look_up_usage(self._db, self._store, inspection.records.status, inspection.snapshot)
        return replace(decision.plan, state_changes=(plan_snapshot(usage, inspection.snapshot),))
