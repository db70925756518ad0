# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Apply the plan of a service admin, which rests on assumptions that only the server can confirm."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import replace

from ...common.error_codes import Trait, has_trait
from ...common.failure import Failure
from ...common.findings import Finding, truncate_text
from ...common.grouping import group_by
from ...common.privileges import BOOTSTRAP_OID
from ...db.send import MAX_STATEMENT_LENGTH, is_presumed_conflict
from ...model.changes import AddMember, RemoveMember
from ...model.memberships import Memberships
from ...model.prediction.comparison import Discrepancy
from ...model.roles import Membership
from ...model.snapshot import Snapshot
from ...model.statement import Statement
from ...planner.diff.roles.memberships import collect_options

#: Only some services honor this setting. Its memberships are not in the plan, and would make its later parts stale.
DISABLE_SELF_GRANT = "SET LOCAL createrole_self_grant = ''"

REFUSAL_HINT = "The service may not allow this. Change the manifest to match the server, and plan again."

_WARNING = "01000"


def hide_tolerated_differences(before: Snapshot, predicted: Snapshot, actual: Snapshot) -> Snapshot:
    """Return ``actual`` as predicted in the two respects in which services differ (PostgreSQL 16 and later).

    The grantor of a new membership may be a role that the admin inherits instead of the bootstrap superuser, and the
    admin may have further memberships in the roles that the plan creates.
    """
    admin = before.server.current_user
    inherited = Memberships(actual).find_inherited(admin)
    created = {oid: actual.role_oid(role.name) or oid for oid, role in predicted.roles.items() if oid < 0}
    new_roles = set(created.values())
    existing = {row.key for row in before.memberships}
    planned = {}
    for row in predicted.memberships:
        if row.key not in existing and row.grantor == BOOTSTRAP_OID:
            group, member = created.get(row.group, row.group), created.get(row.member, row.member)
            planned[group, member] = replace(row, group=group, member=member)

    memberships: list[Membership] = [row for row in actual.memberships if row.key in existing]
    added = [row for row in actual.memberships if row.key not in existing]
    for (group, member), rows in group_by(added, lambda row: (row.group, row.member)).items():
        expected = planned.get((group, member))
        if member == admin and group in new_roles:
            if expected is not None and expected.options <= collect_options(rows):
                memberships.append(expected)
        elif expected is not None and len(rows) == 1 and rows[0].grantor in inherited:
            memberships.append(replace(rows[0], grantor=BOOTSTRAP_OID))
        else:
            memberships += rows
    return replace(actual, memberships=tuple(memberships))


@contextmanager
def explain_refusal(snapshot: Snapshot, statements: Sequence[Statement]) -> Iterator[None]:
    """If the server refuses a service admin's statement on a role in the block, name it and the way out."""
    try:
        yield
    except Failure as failure:
        statement = next((each for each in statements if each.text == failure.statement), None)
        if not (snapshot.server.is_service_admin and statement and statement.changes):
            raise
        if not statement.changes[0].cluster_wide:
            raise
        if failure.sqlstate == _WARNING and failure.code == "concurrent_update":
            # Only a retry can tell an ignored REVOKE from one that another session has made first.
            problem = _report_ignored(statement)
        elif has_trait(failure.code, Trait.GENERIC) or is_presumed_conflict(failure):
            problem = _report(statement, f"{failure.message} (in: {_abbreviate(statement)})", failure.code)
            if failure.code == "server_error" and failure.hint:
                problem = replace(problem, hint=failure.hint)
        else:
            raise
        raise failure.as_problem(problem) from None


def report_ignored_statements(differences: Sequence[Discrepancy], statements: Sequence[Statement]) -> list[Finding]:
    """Return a problem for each GRANT or REVOKE of a membership that is not as planned, although it raised no error."""
    memberships = {difference.fact.roles for difference in differences}
    problems = []
    for statement in statements:
        changes = [change for change in statement.changes if isinstance(change, (AddMember, RemoveMember))]
        if any((change.member.name, change.group.name) in memberships for change in changes):
            problems.append(_report_ignored(statement))
    return problems


def _report_ignored(statement: Statement) -> Finding:
    message = f"the plan was rolled back, because a statement did not have the planned effect: {_abbreviate(statement)}"
    return _report(statement, message, "not_converged")


def _report(statement: Statement, message: str, code: str) -> Finding:
    """Return a problem whose hint says how to make the manifest stop asking for a statement."""
    change = statement.changes[0]
    if not isinstance(change, RemoveMember) or len(statement.changes) > 1:
        return Finding(message=message, hint=REFUSAL_HINT, code=code)
    member, group = change.member.name, change.group.name
    option = f", with {change.option}: true" if change.option else ""
    hint = (
        f'If the provider\'s own tools cannot revoke it either, declare "{member}" as a member of "{group}" in '
        f"memberships{option}, and plan again."
    )
    return Finding(role=member, object=f"role {group}", message=message, hint=hint, code=code)


def _abbreviate(statement: Statement) -> str:
    return truncate_text(statement.brief, MAX_STATEMENT_LENGTH) or ""
