# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""The ``pg_usage_snapshot`` task."""

from __future__ import annotations

from ..model.options import Options
from ..reconcile.usage_snapshot import TakeUsageSnapshot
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
