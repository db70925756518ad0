# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Attach the reports to a reconciliation. They cannot influence its plan."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import replace
from datetime import datetime
from typing import TYPE_CHECKING

from ..access.planned import PlannedAccess
from ..analysis.warnings.unmanageable import warn_about_unmanageable_roles
from ..catalog.built_in import add_built_in_objects, read_initial_privileges
from ..common.findings import Finding
from ..db.database import Database
from ..model.changes import Change
from ..model.options import Options
from ..model.policy import Policy
from ..model.snapshot import Snapshot
from ..output.server import list_names
from ..reconcile.expiring_owners import warn_about_expiring_owners
from ..reconcile.goals import ApplyManifest
from ..reconcile.progress import Progress
from ..reconcile.proposal import Proposal
from ..reconcile.unseen_databases import note_unseen_databases
from ..reconcile.validate.advice import make_delegation

if TYPE_CHECKING:
    from ..explain.overview import AccessOverview
    from ..report.hidden_data import HiddenData


class ObservedManifest(ApplyManifest):
    """Applies a manifest, and keeps what the reports need from the last attempt.

    Args:
        databases: The databases whose access the task's plan shows. A note names any others that its changes affect.

    Attributes:
        report: Whether the task writes the database's reports.
        overview: The access of all roles, if there is a report.
        hidden: The data that the manifest closes, in the same case.
    """

    checks_names = True
    checks_closed_access = True

    def __init__(self, policy: Policy, cutoff: datetime, databases: Collection[str], *, report: bool) -> None:
        super().__init__(policy, cutoff)
        self._databases = databases
        self.report = report
        self.overview: AccessOverview | None = None
        self.hidden: HiddenData | None = None

    def list_notes(self, db: Database, changes: Sequence[Change], before: Snapshot) -> list[Finding]:
        return note_unseen_databases(db.connection, changes, before, self._databases)

    def list_warnings(
        self, db: Database, proposal: Proposal, access: PlannedAccess | None, options: Options
    ) -> list[Finding]:
        if options.planning.policy.mode == "expired_only":
            return []
        temporary = proposal.inspection.records.open_temporary_access
        warnings = warn_about_unmanageable_roles(
            proposal.decision,
            make_delegation(db.connection, proposal, options),
            temporary,
            check_mode=options.mode.is_check_mode,
        )
        warnings += warn_about_expiring_owners(db.connection, proposal)
        if self.policy.allows_temporary_access:
            from ..reconcile.future_requests import warn_about_future_requests

            warnings += warn_about_future_requests(db, proposal, access, options.creations, self._databases)
        return warnings

    def observe(self, db: Database, proposal: Proposal, access: PlannedAccess | None, progress: Progress) -> None:
        inspection = proposal.inspection
        self.overview = self.hidden = None
        if self.report and access is not None:
            from ..explain.overview import build_overview
            from ..report.hidden_data import read_hidden_data

            progress.start("explain")
            snapshot = add_built_in_objects(db.connection, access.state)
            db.journal.redactor.allow(lambda: list_names(snapshot))
            initial = read_initial_privileges(db.connection, inspection.snapshot)
            plan = replace(proposal.plan, changes=(*inspection.preceding.changes, *proposal.plan.changes))
            decision = replace(proposal.decision, plan=plan)
            self.overview = build_overview(snapshot, access, decision, inspection.lookups, initial)
            self.hidden = read_hidden_data(
                db.connection, proposal.decision, inspection.lookups, inspection.row_sources, access.state
            )
