# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Guard against plans that exceed ``max_revokes`` or ``max_member_removals``, or that affect unexpected logins."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Collection, Iterator

from ...common.findings import Finding, join_names
from ...common.grouping import select
from ...model.changes import (
    AddMember,
    AlterOwner,
    AlterRole,
    Plan,
    RemoveMember,
    Revoke,
    RevokeDefault,
    count_privileges,
)
from ...model.desired_state import DesiredState
from ...model.roles import Membership
from ...model.snapshot import Snapshot

#: The number of members that a group can lose in one run if the task does not set ``max_member_removals``.
_DEFAULT_MAX_MEMBER_REMOVALS = 10

#: The number of removals that is tolerated even if it is a large share of the group.
_FEW_REMOVALS = 2


def check_max_revokes(plan: Plan, max_revokes: int | None) -> list[Finding]:
    """Return a problem if the plan revokes too many privileges.

    A new or earlier expiry counts as a revoke, and so does the transfer of an object.
    """
    if max_revokes is None:
        return []
    count = 0
    for change in (*plan.changes, *plan.scheduled_revokes):
        if isinstance(change, (Revoke, RevokeDefault)) and not change.compensating:
            count += count_privileges(change)
    transferred = sum(change.object_count for change in select(plan.changes, AlterOwner))
    count += transferred
    if count <= max_revokes:
        return []

    noun = "privilege" if count == 1 else "privileges"
    message = f"the plan revokes {count} {noun}, and max_revokes is {max_revokes}"
    if select(plan.scheduled_revokes, Revoke):
        message += " (a new or earlier expiry counts as a revoke)"
    if transferred:
        message += " (each object that gets a new owner counts as a revoke)"
    hint = "Review the plan and, if it is correct, raise max_revokes for this run."
    return [Finding(path="max_revokes", message=message, hint=hint, code="plan_too_large")]


def check_member_removals(plan: Plan, state: Snapshot, policy: DesiredState, limit: int | None) -> list[Finding]:
    """Return a problem for each group that loses too many members, starting with the largest loss.

    Args:
        plan: The plan, whose scheduled revokes also count.
        state: The snapshot before the plan.
        policy: Identifies the directory users and their groups.
        limit: The value of ``max_member_removals``, or None for the default rules.
    """
    removed: dict[int, set[int]] = defaultdict(set)
    for change in select((*plan.changes, *plan.scheduled_revokes), RemoveMember):
        if not change.replaced and not change.option:
            removed[change.group.oid].add(change.member.oid)
    # A directory user whose membership is a leftover leaves the group by losing LOGIN.
    former = set()
    for change in select([item.change for item in plan.leftovers], RemoveMember):
        if change.member.name not in policy.removed_users:
            continue
        if state.roles[change.member.oid].login:
            removed[change.group.oid].add(change.member.oid)
        else:
            former.add((change.group.oid, change.member.oid))
    if not removed:
        return []

    memberships = {(row.group, row.member) for row in _list_deliberate_memberships(state)} - former
    sizes = Counter(group for group, _member in memberships)
    problems = []
    for group in sorted(removed, key=lambda group: -len(removed[group])):
        name = state.ref(group).name
        count = len(removed[group])
        size = max(sizes[group], count)
        if _is_excessive(count, size, limit, is_directory_group=name in policy.directory_groups):
            problems.append(_report_removals(name, count, size))
    return problems


def _is_excessive(count: int, size: int, limit: int | None, *, is_directory_group: bool) -> bool:
    """Return whether removing ``count`` of a group's ``size`` members trips a guard."""
    if limit is not None:
        return count > limit
    if count > _DEFAULT_MAX_MEMBER_REMOVALS:
        return True
    if not is_directory_group:
        return count == size and count > _FEW_REMOVALS
    if count == size:
        return True
    return count > _FEW_REMOVALS and 3 * count >= size


def _report_removals(group: str, count: int, size: int) -> Finding:
    if size == 1:
        members = "its only member"
    elif count == size:
        members = f"all of its {size} members"
    else:
        members = f"{count} of its {size} members"
    message = f'role "{group}" would lose {members}'
    hint = (
        f"If the member list is correct, approve the plan as check mode shows, or set max_member_removals to {count}."
    )
    return Finding(path="max_member_removals", role=group, message=message, hint=hint, code="plan_too_large")


def _list_deliberate_memberships(state: Snapshot) -> Iterator[Membership]:
    """Yield all memberships except those that an admin login has because it created the group."""
    automatic = {(row.group, row.member) for row in state.memberships if row.automatic}
    for row in state.memberships:
        is_creator = (row.group, row.member) in automatic and state.roles[row.member].createrole
        if not is_creator:
            yield row


def find_adopted_roles(plan: Plan, state: Snapshot, policy: DesiredState) -> list[Finding]:
    """Return a problem if existing roles would become the logins of directory users, for the first time or again.

    Such a role may belong to an application. And a removed user seems to return whenever the directory hides the
    attributes that lock the account or make it expire.
    """
    adopted = set()
    for change in select(plan.changes, AddMember):
        name = change.member.name
        is_new_user = policy.manages_login(change.group.name, name) and name not in policy.present_users
        if is_new_user and change.member.oid in state.roles:
            adopted.add(name)
    for altered in select(plan.changes, AlterRole):
        if altered.attributes.get("login") and policy.roles[altered.role.name].login_only:
            adopted.add(altered.role.name)
    if not adopted:
        return []

    names = sorted(adopted)
    hint = (
        "Check that the roles belong to these users, and that the bind account can read whether they are locked or"
        " expired. Then approve the plan as check mode shows."
    )
    if len(names) == 1:
        message = f'role "{names[0]}" already exists and would become the login of a directory user'
        return [Finding(role=names[0], message=message, hint=hint, code="unsafe_plan")]
    message = f"roles {_join_quoted(names)} already exist and would become the logins of directory users"
    return [Finding(roles=tuple(names), message=message, hint=hint, code="unsafe_plan")]


def find_unlisted_members(plan: Plan, policy: DesiredState) -> list[Finding]:
    """Return a problem if the plan disables members of a directory group who were never recorded as directory users."""
    altered = {change.role.name for change in select(plan.changes, AlterRole)}
    unlisted = policy.unrecorded_users & altered
    if not unlisted:
        return []
    message = (
        f"members that are not listed as directory users would lose LOGIN and all memberships: {_join_quoted(unlisted)}"
    )
    hint = (
        "If these users have left, approve the plan as check mode shows."
        " Otherwise, list them or remove them from the group first."
    )
    return [Finding(roles=tuple(sorted(unlisted)), message=message, hint=hint, code="unsafe_plan")]


def _join_quoted(names: Collection[str]) -> str:
    return join_names([f'"{name}"' for name in sorted(names)], most=5)
