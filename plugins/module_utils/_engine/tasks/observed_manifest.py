# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Attach usage tracking and the reports to a reconciliation. Neither can influence its plan."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from datetime import datetime
from typing import TYPE_CHECKING

from ..access.planned import PlannedAccess
from ..catalog.built_in import add_built_in_objects, read_initial_privileges
from ..common.findings import Finding
from ..db.database import Database
from ..model.changes import Change
from ..model.policy import Policy
from ..model.snapshot import Snapshot
from ..output.server import list_names
from ..reconcile.goals import ApplyManifest
from ..reconcile.progress import Progress
from ..reconcile.proposal import Proposal
from ..reconcile.unseen_databases import note_unseen_databases
from ..store.store import Store

if TYPE_CHECKING:
    from ..explain.overview import AccessOverview
    from ..usage.report import UsageReport


class ObservedManifest(ApplyManifest):
    """Applies a manifest, and keeps what the backlog and the reports need from the last attempt.

    Attributes:
        usage: The usage of privileges, if there is a backlog or a report.
        overview: The access of all roles, if there is a report.
    """

    def __init__(self, policy: Policy, cutoff: datetime, *, report: bool) -> None:
        super().__init__(policy, cutoff)
        self._report = report
        self.usage: UsageReport | None = None
        self.overview: AccessOverview | None = None

    def list_notes(self, db: Database, changes: Sequence[Change], before: Snapshot) -> list[Finding]:
        return note_unseen_databases(db.connection, changes, before, [before.server.database])

    def observe(
        self, db: Database, store: Store, proposal: Proposal, access: PlannedAccess | None, progress: Progress
    ) -> None:
        inspection = proposal.inspection
        self.usage = self.overview = None
        if proposal.plan.suppressed or self._report:
            from ..usage.lookup import look_up_usage
            from ..usage.report import UsageReport

            progress.start("usage")
            evidence = look_up_usage(db, store, inspection.records.status, inspection.snapshot)
            self.usage = UsageReport(evidence, inspection.snapshot)
        if self._report and access is not None:
            from ..explain.overview import build_overview

            progress.start("explain")
            snapshot = add_built_in_objects(db.connection, access.before.state)
            db.journal.redactor.allow(lambda: list_names(snapshot))
            initial = read_initial_privileges(db.connection)
            plan = replace(proposal.plan, changes=(*inspection.preceding.changes, *proposal.plan.changes))
            decision = replace(proposal.decision, plan=plan)
            self.overview = build_overview(snapshot, access, decision, inspection.lookups, initial)
