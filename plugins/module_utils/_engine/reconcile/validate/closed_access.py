# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Check that what a manifest closes is closed after its plan, including hidden columns and other tenants' rows."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from ...access.exposure import Exposures
from ...access.grants import TABLE_KINDS
from ...access.view_access import accepts_command
from ...analysis.closing.bypass_findings import note_accepted_bypasses, report_bypasses
from ...analysis.closing.bypasses import Bypass, BypassFinder
from ...analysis.closing.closed_before import Signs, list_needed_histories
from ...analysis.closing.closed_data import (
    find_closed_data,
    find_exclusive_columns,
    list_declared_restrictions,
    list_exclusive_restrictions,
    warn_about_repeated_columns,
)
from ...analysis.closing.definer_findings import report_definers
from ...analysis.closing.definers import DefinerFinder, list_definer_schemas
from ...analysis.closing.findings import find_open_access, has_closing_entries
from ...analysis.closing.ineffective import warn_about_excepted_owners, warn_about_unreached_schemas
from ...analysis.closing.namesake_findings import report_namesakes, separate_namesakes
from ...analysis.closing.namesakes import find_namesakes, list_namesake_restrictions
from ...analysis.closing.openings import Sides, Status
from ...analysis.closing.rebuilt_tables import find_unsecured_copies, list_exchanges
from ...analysis.closing.reopenings import report_reopenings
from ...analysis.closing.standing import list_standings
from ...analysis.closing.usage import report_unusable_privileges
from ...catalog.code_use import query_updatable
from ...catalog.objects import query_objects
from ...catalog.renamed_tables import query_histories
from ...catalog.row_sources import query_column_use
from ...common.driver import Connection
from ...common.error_codes import Trait, has_trait
from ...common.findings import ERROR, INFO, WARNING, sort_findings
from ...db.queries import read, read_together
from ...model.objects import ObjectGroup
from ...model.options import Options
from ...model.prediction.databases import remove_database
from ...model.prediction.predict import predict
from ..inspect.all_objects import list_uninspected_schemas
from ..inspect.lookups import find_schema_oids
from ..proposal import Proposal
from .assessment import Assessment


def assess_closed_access(connection: Connection, proposal: Proposal, assessment: Assessment, options: Options) -> None:
    """Add the access that contradicts a closing entry, and the ways around restrictions, to an assessment."""
    inspection, decision = proposal.inspection, proposal.decision
    is_feasible = all(has_trait(problem.code, Trait.PREREQUISITE) for problem in decision.problems)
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
        assessment.guards += findings[Status.GUARDED]
        for finding in report_unusable_privileges(decision, sides):
            (assessment.notes if finding.severity == INFO else assessment.warnings).append(finding)

    if decision.desired.part.has_local_objects:
        _assess_restrictions(connection, proposal, sides, assessment, options)


def _assess_restrictions(
    connection: Connection, proposal: Proposal, sides: Sides, assessment: Assessment, options: Options
) -> None:
    """Add the restrictions that have no effect, that a migration has undone, or that roles can get around."""
    inspection, decision = proposal.inspection, proposal.decision
    unreached = {
        entry.schema for entry in decision.desired.unreached_entries if entry.schema
    } - inspection.scope.inspected
    others = read(connection, query_objects(find_schema_oids(inspection.snapshot, unreached)))
    ineffective = (*warn_about_excepted_owners(decision), *warn_about_unreached_schemas(decision, others))
    assessment.warnings += sort_findings(ineffective)

    standings = list_standings(decision, sides)
    exchanges = list_exchanges(decision, sides, inspection.row_sources)
    exchanged = {table.item.oid for each in exchanges for table in (*each.lost, *each.gained)}
    histories = read(connection, query_histories(list_needed_histories(standings) | exchanged))
    reopenings = [each for standing in standings for each in Signs(standing, histories).search()]
    copies = find_unsecured_copies(exchanges, histories, decision)
    assessment.guards += sort_findings((*report_reopenings(reopenings), *copies))

    bypasses = _omit_impossible_writes(connection, find_bypasses(connection, proposal, sides), options)
    routines = [each for each in bypasses if each.privilege == "EXECUTE"]
    namesakes, other_bypasses = separate_namesakes(each for each in bypasses if each.privilege != "EXECUTE")
    by_severity = {ERROR: assessment.guards, WARNING: assessment.warnings, INFO: assessment.notes}
    for finding in sort_findings(
        (
            *report_bypasses(other_bypasses, decision.after.inheritance),
            *(report_namesakes(namesakes, decision.desired, sides.after) if namesakes else ()),
            *report_definers(routines, sides, decision.desired),
            *note_accepted_bypasses(bypasses),
            *warn_about_repeated_columns(decision, sides),
        )
    ):
        by_severity[finding.severity].append(finding)
    if options.report:
        assessment.bypasses = bypasses


def find_bypasses(connection: Connection, proposal: Proposal, sides: Sides) -> list[Bypass]:
    """Return the ways around restrictions after a plan, including those that an entry accepts."""
    inspection, decision = proposal.inspection, proposal.decision
    links = inspection.row_sources
    closed = find_closed_data(decision)
    exclusive = find_exclusive_columns(decision)
    namesakes = find_namesakes(decision.desired, inspection.lookups)
    with_closed_names = {each.oid for each in exclusive}.union(*namesakes.values())
    tables = {*links.restricted, *(each.oid for each in closed), *with_closed_names}
    groups = [group for group in decision.after.groups if group.kind in TABLE_KINDS] if tables else []
    known = {item.oid for group in groups for item in group.members.objects()}
    relations = links.find_between(tables, known)
    if not relations:
        return []

    schemas = {links.catalogs[oid].schema for oid in (relations - known) & links.catalogs.keys()}
    if relations - known - links.catalogs.keys():
        schemas.update(list_uninspected_schemas(decision.after, inspection.scope))
    with_definers = list_definer_schemas(links, decision.after, decision.desired) if closed else set()
    schemas.update(with_definers.intersection(list_uninspected_schemas(decision.after, inspection.scope)))
    with_columns = {each.oid for each in closed if each.key.column} | with_closed_names | links.partly_closed_catalogs
    others, columns = read_together(
        connection, query_objects(schemas), query_column_use(links.find_between(with_columns, known))
    )
    if others:
        sides = sides.add_objects(others, _predict_objects(proposal, others))
    exposures = Exposures(sides.after, links, relations, replace(columns, generated=inspection.lookups.generated))
    declared = list(list_declared_restrictions(closed, sides))
    by_name = list_namesake_restrictions(namesakes, declared, decision.desired, sides.after, links)
    reserved = list_exclusive_restrictions(exclusive, decision, sides)
    restrictions = exposures.list_restrictions([*declared, *by_name, *reserved])
    bypasses = list(BypassFinder(decision, sides, exposures).find(restrictions))
    if with_definers:
        bypasses += DefinerFinder(decision, sides, links, declared).find(with_definers)
    return bypasses


def _predict_objects(proposal: Proposal, groups: Sequence[ObjectGroup]) -> Sequence[ObjectGroup]:
    """Return some unmanaged objects after a plan. A retirement changes their owners."""
    inspection = proposal.inspection
    state = replace(inspection.current or inspection.snapshot, groups=tuple(groups))
    return predict(predict(state, inspection.preceding.changes), proposal.plan.changes).groups


def _omit_impossible_writes(connection: Connection, bypasses: list[Bypass], options: Options) -> list[Bypass]:
    """Return the bypasses that the task reports, without the writes that their views reject. This locks those views."""
    bypasses = [each for each in bypasses if each.is_reported or options.report]
    writes = [each for each in bypasses if each.privilege != "SELECT"]
    views = {way.relation.item.oid for each in writes for way in each.ways if way.relation.key.kind == "view"}
    updatable = read(connection, query_updatable(views))
    possible = []
    for each in bypasses:
        if ways := [way for way in each.ways if accepts_command(updatable, way.relation.item.oid, each.privilege)]:
            possible.append(each._replace(ways=ways))
    return possible
