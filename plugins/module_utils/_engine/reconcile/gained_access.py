# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Assess a temporary membership in the databases that its transaction cannot see."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import replace

from ..access.planned import PlannedAccess
from ..analysis.assertions.findings import check_assertions
from ..analysis.impact.impact import RoleMarks, assess_impact
from ..catalog.dependencies import read_databases_using
from ..catalog.object_links import read_object_links
from ..catalog.row_sources import query_row_sources
from ..common.failure import as_failure
from ..common.findings import WARNING
from ..common.privileges import is_predefined
from ..db.database import Database
from ..db.queries import read
from ..model.changes import Change, Plan
from ..model.desired_state import DesiredState
from ..model.memberships import Memberships
from ..model.options import Options
from ..model.parts import DatabasePart
from ..model.policy import Policy
from ..model.snapshot import Snapshot
from ..output.outcome import Outcome
from ..output.server import list_names
from ..planner.diff.expiries import expire_assertions
from .inspect.all_objects import add_unmanaged_objects
from .inspect.objects import inspect_objects, read_roles
from .temporary_access import check_member_views
from .validate.assessment import select_for_part


def find_affected_databases(db: Database, state: Snapshot, group: str, managed: Collection[str]) -> list[str]:
    """Return the sorted names of the databases in which membership in a group can give access.

    That includes all ``managed`` databases if the group has access that ``pg_shdepend`` does not record.
    """
    oid = state.role_oid(group)
    roles = [state.roles[each] for each in Memberships(state).find_groups(oid)] if oid is not None else []
    with db.read_only():
        affected = set(read_databases_using(db.connection, [role.oid for role in roles]))
    if any(is_predefined(role.name) or role.bypassrls for role in roles):
        affected.update(managed)
    return sorted(affected)


def assess_gained_access(db: Database, manifest: Policy, changes: Sequence[Change]) -> Outcome:
    """Return an outcome without statements, with the access that new memberships give in the connected database.

    Raises:
        Failure: The catalogs could not be read, or the memberships would violate one of the manifest's assertions
            or change the rows of a view.
    """
    connection = db.connection
    options = Options()
    with db.read_only():
        roles = read_roles(connection, Policy(), options)
        part = DatabasePart(roles.server.database)
        assertions = expire_assertions(manifest.assertions, roles.server.clock)
        desired = DesiredState(assertions=assertions, line_numbers=manifest.line_numbers, part=part)
        inspection = inspect_objects(connection, desired, roles, options)
        snapshot = add_unmanaged_objects(connection, inspection.snapshot, inspection.scope, changes)
        db.journal.redactor.allow(lambda: list_names(snapshot))
        access = PlannedAccess(snapshot, (), changes)
        links = read(connection, query_row_sources(needed=bool(access.after.code_use.row_security)))
        if guards := check_member_views(access, links.list_secured_sources()):
            raise as_failure(guards)
        if desired.assertions:
            findings = check_assertions(desired, access, read_object_links(connection))
            if findings.problems:
                raise as_failure(findings.problems)
            db.report(*(replace(each, severity=WARNING) for each in findings.missing), *findings.warnings)

    local = select_for_part(access.changes, part)
    impact = assess_impact((), (access.before, access.after), local, RoleMarks(), {}, {}, changes)
    return Outcome(snapshot, Plan(), impact=impact, desired=desired)
