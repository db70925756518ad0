# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Guard against a manifest that overrules a directory which it does not read."""

from __future__ import annotations

from ...common.display_names import format_count, join_roles
from ...common.findings import Finding, join_names
from ...common.grouping import group_by, select
from ...model.changes import AlterRole, Plan, RemoveMember
from ...model.desired_state import DesiredState
from ...model.state_changes import AddDirectoryUser, RemoveDirectoryUser

_TO_APPROVE = "approve the plan as check mode shows"

#: How a manifest can leave the memberships to a directory instead, by the key that rules them out.
_TO_KEEP = {
    "member_of": "remove member_of, and declare the role's other groups under memberships",
    "exclusive": "remove exclusive, because a group under roles loses its other undeclared members anyway",
}


def find_directory_guards(plan: Plan, desired: DesiredState) -> list[Finding]:
    """Return a guard finding for each entry that reverses a directory's decision, or takes one of its groups."""
    return [*_find_restored_users(plan, desired), *_find_contested(plan, desired), *_find_released(plan, desired)]


def _find_restored_users(plan: Plan, desired: DesiredState) -> list[Finding]:
    # A user whom the directory lists again has a guard of its own.
    returning = {change.member for change in select(plan.state_changes, AddDirectoryUser)}
    problems = []
    for change in select(plan.changes, AlterRole):
        name = change.role.name
        if change.attributes.get("login") and name in desired.former_users and name not in returning:
            message = f'role "{name}" was removed from the directory, but its entry would restore LOGIN'
            hint = f"Delete the entry, or give it login: false. To enable it without the directory, {_TO_APPROVE}."
            problems.append(Finding(path=change.source, role=name, message=message, hint=hint, code="unsafe_plan"))
    return problems


def _find_contested(plan: Plan, desired: DesiredState) -> list[Finding]:
    revoked = {(each.group.name, each.member.name) for each in select(plan.changes, RemoveMember)}
    problems = []
    for (key, source), pairs in group_by(
        sorted(revoked & desired.contested.keys()), desired.contested.__getitem__
    ).items():
        lost = join_names([f'"{member}" in "{group}"' for group, member in pairs])
        problems.append(
            Finding(
                path=source,
                roles=tuple(sorted({member for _group, member in pairs})),
                message=f"{key} revokes {format_count(len(pairs), 'membership')} that a directory has given: {lost}",
                hint=f"If its sync still runs, {_TO_KEEP[key]}. Otherwise, {_TO_APPROVE}.",
                code="unsafe_plan",
            )
        )
    return problems


def _find_released(plan: Plan, desired: DesiredState) -> list[Finding]:
    groups = {change.record.group for change in select(plan.state_changes, RemoveDirectoryUser)}
    listed = {membership.group for membership in desired.memberships.values() if membership.is_listed}
    released = sorted(groups.intersection(desired.released_groups) - listed)
    problems = []
    for source, names in group_by(released, desired.released_groups.__getitem__).items():
        message = f"the manifest alone will decide the members of {join_roles(names)}, instead of a directory"
        hint = f"If its sync still runs, remove manage_logins: false. Otherwise, {_TO_APPROVE}."
        problems.append(Finding(path=source, roles=tuple(names), message=message, hint=hint, code="unsafe_plan"))
    return problems
