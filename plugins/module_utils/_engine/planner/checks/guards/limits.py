# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Stop plans that are larger than ``max_revokes`` and ``max_member_removals`` allow."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Collection, Sequence

from ....common.grouping import select
from ....common.problems import Problem, join_names
from ....model.changes import AddMember, AlterRole, Plan, RemoveMember, Revoke, RevokeDefault, count_privileges
from ....model.desired_state import DesiredState
from ....model.policy import Policy
from ....model.snapshot import Membership, Role, Snapshot

#: How many members a group can lose in a run, if the task does not say it. So few can be all of its members.
MOST_LEAVING, _FEW = 10, 2


def check_max_revokes(plan: Plan, max_revokes: int | None) -> list[Problem]:
    """Return a problem if the plan revokes too many privileges. A new or earlier expiry counts as a revoke."""
    changes = (*plan.changes, *plan.scheduled_revokes)
    revoked = [change for change in changes if isinstance(change, (Revoke, RevokeDefault)) and not change.compensating]
    count = sum(map(count_privileges, revoked))
    if max_revokes is None or count <= max_revokes:
        return []
    message = f"the plan revokes {count} privilege{'' if count == 1 else 's'}, and max_revokes is {max_revokes}"
    if select(plan.scheduled_revokes, Revoke):
        message += " (a new or earlier expiry counts as a revoke)"
    hint = "Check the plan. If it is right, raise max_revokes for this run."
    return [Problem(path="max_revokes", message=message, hint=hint, code="plan_too_large")]


def check_member_removals(plan: Plan, state: Snapshot, policy: Policy, most: int | None) -> list[Problem]:
    """Return a problem for each group that loses too many members.

    ``most``: the limit that the task gives. Without one, a group of three or more cannot lose all of them either, and
    a list of people neither a third of them nor the last one.
    """
    lost: dict[int, set[int]] = defaultdict(set)
    for change in select((*plan.changes, *plan.scheduled_revokes), RemoveMember):
        if not (change.replaced or change.option):
            lost[change.group.oid].add(change.member.oid)
    if not lost:
        return []
    problems: list[Problem] = []
    totals = Counter(group for group, _member in {(row.group, row.member) for row in _list_rows(state)})
    ranked = sorted(lost.items(), key=lambda item: -len(item[1]))
    for group, members in ranked:
        count, total, name = len(members), max(totals[group], len(members)), state.ref(group).name
        part, few = (total / 3, 0 if count == total else _FEW) if name in policy.directory_groups else (total, _FEW)
        if count > (MOST_LEAVING if most is None else most) or (most is None and count >= part and count > few):
            lost_part = f"{'all' if count == total else count} of its {total} members"
            message = f"{name} would lose {lost_part if total > 1 else 'its only member'}"
            hint = f"If the list of members is right, approve the plan, or set max_member_removals to {count}."
            problems.append(
                Problem(path="max_member_removals", role=name, message=message, hint=hint, code="plan_too_large")
            )
    return problems


def _list_rows(state: Snapshot) -> list[Membership]:
    """Return the memberships without those that an admin login has because it has created the role."""
    created = {(row.group, row.member) for row in state.memberships if row.automatic}
    return [
        row
        for row in state.memberships
        if not ((row.group, row.member) in created and state.roles[row.member].createrole)
    ]


def find_joining_roles(plan: Plan, state: Snapshot, policy: Policy) -> list[Role]:
    """Return the roles that exist already, and become members of their first list of people."""
    lists = {state.role_oid(name) for name in policy.directory_groups}
    known = {row.member for row in state.memberships if row.group in lists}
    added = {
        change.member.oid for change in select(plan.changes, AddMember) if change.group.name in policy.directory_groups
    }
    return [state.roles[oid] for oid in sorted(added - known) if oid in state.roles]


def find_adopted_roles(joining: Sequence[Role], used: Collection[int], state: Snapshot) -> list[Problem]:
    """Return a problem if the logins of people would be existing roles, which can belong to an application.

    A locked role that has nothing is that of a person who comes back. ``used``: roles with objects or privileges.
    """
    used = {*used, *(oid for row in _list_rows(state) for oid in (row.group, row.member))}
    roles = [
        role
        for role in joining
        if role.oid in used or any((role.login, role.superuser, role.createrole, role.replication, role.bypassrls))
    ]
    if not roles:
        return []
    names = join_names(sorted(role.name for role in roles), most=5)
    message = f"{names} {'exists' if len(roles) == 1 else 'exist'} already, and would become the login of a person"
    hint = "If it belongs to this person, approve the plan. If not, leave the name out of the list of people."
    return [Problem(role=roles[0].name if len(roles) == 1 else None, message=message, hint=hint, code="unsafe_plan")]


def find_unlisted_members(plan: Plan, policy: DesiredState) -> list[Problem]:
    """Return a problem if the plan locks members of a list of people who were never in it."""
    strangers = policy.unrecorded_users & {change.role.name for change in select(plan.changes, AlterRole)}
    if not strangers:
        return []
    names = join_names(sorted(strangers), most=5)
    message = f"{names} would lose LOGIN and all groups, because the list of people has no such name"
    hint = "If these people have left, approve the plan. If not, list them, or take them out of the group first."
    return [Problem(message=message, hint=hint, code="unsafe_plan")]
