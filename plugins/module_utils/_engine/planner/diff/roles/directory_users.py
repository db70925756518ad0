# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Manage the logins of people whom a manifest only lists as members of a group, such as those of a directory."""

from __future__ import annotations

from collections.abc import Sequence, Set
from dataclasses import replace
from datetime import datetime
from typing import Any

from ....common.grouping import group_by
from ....common.privileges import BOOTSTRAP_OID, is_predefined, is_provider
from ....model.changes import Change
from ....model.desired_state import DesiredState
from ....model.policy import ATTRIBUTE_DEFAULTS, DesiredRole, Policy
from ....model.records import DirectoryUser
from ....model.snapshot import Role, Snapshot
from ....model.state_changes import AddDirectoryUser, RemoveDirectoryUser, StateChange
from ..filters import is_ignored
from .memberships import apply_membership_changes


def exclude_expired_users(policy: Policy, now: datetime) -> Policy:
    """Return the policy as if its lists had no ends, and only had the people whose time is not over.

    So they leave like all others, within ``max_member_removals``. Their other memberships with the same end count as a part of
    the list. ``now``: the server's time.
    """
    ends = {(edge.member, edge.until) for edge in policy.memberships.values() if edge.group in policy.directory_groups}
    edges = {}
    for key, edge in policy.memberships.items():
        if edge.until is None or (edge.member, edge.until) not in ends:
            edges[key] = edge
        elif edge.until > now:
            edges[key] = replace(edge, until=None)
    unnamed = (
        {name for name, _end in ends} - {name for _group, name in edges} - policy.named_as_nonmember - {*policy.roles}
    )
    named = {name: path for name, path in policy.named_roles.items() if name not in unnamed}
    return replace(policy, memberships=edges, named_roles=named)


def resolve_directory_users(policy: DesiredState, state: Snapshot, users: Sequence[DirectoryUser]) -> DesiredState:
    """Return the policy with the logins of these people, and without LOGIN and groups for those who have left.

    All else about these roles stays as it is. A role that the manifest declares or retires is left to that entry.
    Members who were never in the list may be something else (``strangers``).
    """
    leaving: set[str] = set()
    strangers: set[str] = set()
    warnings = list(policy.warnings)
    others = {*policy.roles, *policy.retirements}
    people = _find_listed_users(policy, state, others)
    known_people = _find_recorded(state, users)
    members = {(row.group, row.member) for row in state.memberships if not row.automatic}
    for key in sorted(members | known_people):
        group, role, listed = state.ref(key[0]).name, state.roles.get(key[1]), key in known_people
        if group not in policy.directory_groups or role is None or role.name in people:
            continue
        if role.name in others:
            declared = policy.roles.get(role.name)
            if (
                declared
                and declared.attributes.get("login")
                and listed
                and (group, role.name) not in policy.memberships
            ):
                warnings.append(f"{role.name} has left {group}, but keeps LOGIN because of {declared.source}")
            continue
        if role.name in policy.directory_groups[group].excepted or not (role.login or listed):
            continue
        if role.oid in state.running_as or role.oid == BOOTSTRAP_OID or is_provider(role.name):
            continue
        if not is_ignored(role.name, policy, leaving=listed):
            leaving.add(role.name)
            if not listed:
                strangers.add(role.name)
            people[role.name] = replace(
                _make_person(role.name, policy.member_lists[group], role, login=False),
                terminate_sessions=policy.directory_groups[group].terminate_sessions,
            )
    return replace(
        policy,
        roles={**policy.roles, **people},
        memberships={key: edge for key, edge in policy.memberships.items() if edge.member not in leaving},
        member_of={**{name: people[name].source for name in leaving}, **policy.member_of},
        named_roles={**{name: people[name].source for name in leaving}, **policy.named_roles},
        # When the run looks again after the plan, they have left.
        removed_users=policy.removed_users | leaving,
        unrecorded_users=policy.unrecorded_users | strangers,
        warnings=tuple(warnings),
    )


def _find_listed_users(policy: Policy, state: Snapshot, others: Set[str]) -> dict[str, DesiredRole]:
    """Return a login for each listed directory user, except the declared and retired roles (``others``)."""
    people: dict[str, DesiredRole] = {}
    for (group, name), edge in policy.memberships.items():
        if group in policy.directory_groups and name not in others and not (is_predefined(name) or is_provider(name)):
            known = state.roles.get(state.role_oid(name) or 0)
            people[name] = _make_person(name, edge.source, known, login=True)
    return people


def _find_recorded(state: Snapshot, users: Sequence[DirectoryUser]) -> set[tuple[int, int]]:
    """Return the group and member OIDs of the recorded users.

    A removed user still counts, so that the runs for other databases recognize it, until its login is enabled again.
    """
    recorded = set()
    for user in users:
        group, member = state.role_oid(user.group), state.role_oid(user.member)
        if group is None or member is None:
            continue
        if not (user.removed and state.roles[member].login):
            recorded.add((group, member))
    return recorded


def plan_directory_users(
    policy: DesiredState, state: Snapshot, changes: Sequence[Change], users: Sequence[DirectoryUser]
) -> list[StateChange]:
    """Return the state changes that record who has joined or left the groups with ``manage_logins``.

    Args:
        policy: The result of ``resolve_directory_users``.
        state: The state with the plan's role changes.
        changes: The plan's changes.
        users: The recorded users.
    """
    if not policy.directory_groups:
        return []
    planned: list[StateChange] = []
    recorded = group_by(users, lambda user: (user.group, user.member))
    for group, member in sorted(policy.memberships):
        rows = recorded.get((group, member), [])
        if group in policy.directory_groups and all(user.removed for user in rows):
            planned.append(AddDirectoryUser(group, member, tuple(user.id for user in rows)))

    after = apply_membership_changes(state, changes)
    remaining = {(state.ref(row.group).name, state.ref(row.member).name) for row in after.memberships}
    logins = {role.name for role in state.roles.values() if role.login}
    for user in users:
        edge = user.group, user.member
        if user.removed or user.group not in policy.directory_groups or edge in policy.memberships or edge in remaining:
            continue
        if user.member not in policy.removed_users:
            planned.append(RemoveDirectoryUser(user, disabled=False))
        elif user.member not in logins:
            planned.append(RemoveDirectoryUser(user, disabled=True))
    return planned


def _make_person(name: str, source: str, role: Role | None, *, login: bool) -> DesiredRole:
    attributes: dict[str, Any] = {key: getattr(role, key) for key in ATTRIBUTE_DEFAULTS} if role else {}
    return DesiredRole(name, source, attributes={**attributes, "login": login}, login_only=True)
