# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Check that what a manifest closes is closed after its plan, including hidden columns and other tenants' rows."""

from __future__ import annotations

from dataclasses import replace

from ...access.grants import TABLE_KINDS
from ...analysis.closing.bypasses import (
    Bypass,
    BypassFinder,
    find_hidden_columns,
    list_unverified_writes,
    omit_impossible_writes,
    report_bypasses,
)
from ...analysis.closing.findings import find_open_access, has_closing_entries
from ...analysis.closing.openings import Sides, Status
from ...analysis.closing.usage import report_unusable_privileges
from ...catalog.code_use import query_updatable
from ...catalog.objects import query_objects
from ...catalog.row_sources import query_view_columns
from ...common.driver import Connection
from ...common.findings import INFO, PREREQUISITES
from ...db.queries import read, read_together
from ...model.options import Options
from ...model.prediction.databases import remove_database
from ...model.prediction.predict import predict
from ..inspect.all_objects import list_uninspected_schemas
from ..proposal import Proposal
from .assessment import Assessment


def assess_closed_access(connection: Connection, proposal: Proposal, assessment: Assessment, options: Options) -> None:
    """Add the access that contradicts a closing entry, and the ways around restrictions, to an assessment."""
    inspection, decision = proposal.inspection, proposal.decision
    is_feasible = all(problem.code in PREREQUISITES for problem in decision.problems)
    if options.planning.policy.mode == "expired_only" or not is_feasible:
        return
    before = inspection.current or inspection.snapshot
    if options.creations:
        before = remove_database(before)
    sides = Sides(before, decision.after, decision.desired)

    if has_closing_entries(decision.desired):
        # A part that repeats its preview opens nothing new, even if the cluster part has closed it in between.
        is_repetition = options.part is not None and options.part.digest is not None
        compared = Sides(decision.after, decision.after, decision.desired) if is_repetition else sides
        findings = find_open_access(decision, inspection.scope, compared)
        assessment.problems += findings[Status.NEW]
        assessment.open_access += findings[Status.EXISTING]
        assessment.notes += findings[Status.ACCEPTED]
        for finding in report_unusable_privileges(decision, sides):
            (assessment.notes if finding.severity == INFO else assessment.warnings).append(finding)

    guards, warnings = report_bypasses(_find_bypasses(connection, proposal, sides))
    assessment.guards += guards
    assessment.warnings += warnings


def _find_bypasses(connection: Connection, proposal: Proposal, sides: Sides) -> list[Bypass]:
    inspection, decision = proposal.inspection, proposal.decision
    links = inspection.row_sources
    if not (links.sources or links.parents):
        return []
    after = decision.after
    known = {item.oid for group in after.groups if group.kind in TABLE_KINDS for item in group.members.objects()}
    hidden = find_hidden_columns(decision)
    above_columns = links.find_between({oid for tables in hidden.values() for oid in tables}, known)
    relations = above_columns | links.find_between(links.row_security, known)
    if not relations:
        return []

    schemas = [] if relations <= known else list_uninspected_schemas(after, inspection.scope)
    others, views = read_together(
        connection, query_objects(schemas), query_view_columns(above_columns & links.sources.keys())
    )
    if others:
        # A retirement changes their owners.
        state = replace(inspection.current or inspection.snapshot, groups=others)
        others = predict(predict(state, inspection.preceding.changes), proposal.plan.changes).groups
        sides = sides.with_after(replace(after, groups=(*after.groups, *others)))

    bypasses = list(BypassFinder(decision, sides, links, relations).find(hidden, views))
    written = {each.relation for each in list_unverified_writes(bypasses)}
    return omit_impossible_writes(bypasses, read(connection, query_updatable(written)))
