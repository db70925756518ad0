# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Manage the logins of directory users, who are the members of groups with ``manage_logins``."""

from __future__ import annotations

from collections.abc import Mapping, Sequence, Set
from dataclasses import replace
from datetime import datetime
from typing import Any, TypeVar

from ....common.findings import Finding
from ....common.privileges import BOOTSTRAP_OID, is_predefined
from ....common.services import API_ROLES
from ....model.desired_state import DesiredState
from ....model.policy import ATTRIBUTE_DEFAULTS, DesiredMembership, DesiredRole, Policy
from ....model.records import DirectoryUser
from ....model.roles import Role
from ....model.snapshot import Snapshot
from ..filters import is_ignored, is_specifically_ignored
from .unusable_users import find_unusable_users

_Policy = TypeVar("_Policy", bound=Policy)


def exclude_expired_users(policy: Policy, now: datetime) -> Policy:
    """Return the policy as if directory groups listed only their unexpired members, and without ``until``.

    An expired user is then removed like any other, subject to ``max_member_removals``. The user's other memberships
    with the same expiry are treated as part of the list. A declared or excepted member is not removed for being
    unlisted, so its expired memberships keep their ``until``, which revokes them.

    Args:
        policy: The manifest.
        now: The server's time.
    """
    user_expiries = set()
    for membership in policy.memberships.values():
        if membership.group in policy.directory_groups:
            user_expiries.add((membership.member, membership.until))

    non_users = set(policy.roles).union(*(group.excepted for group in policy.directory_groups.values()))
    memberships = {}
    expired = {}
    for key, membership in policy.memberships.items():
        if membership.until is None or (membership.member, membership.until) not in user_expiries:
            memberships[key] = membership
        elif membership.until > now:
            memberships[key] = replace(membership, until=None)
        elif membership.member in non_users:
            expired[key] = membership
    # The members of expired memberships need not exist.
    return replace(_keep_memberships(policy, memberships), memberships={**memberships, **expired})


def _keep_memberships(policy: _Policy, memberships: Mapping[tuple[str, str], DesiredMembership]) -> _Policy:
    """Return the policy with only these memberships, and without the names that only the others referred to."""
    members = {member for _group, member in policy.memberships}
    return _forget_members(replace(policy, memberships=memberships), members)


def _forget_members(policy: _Policy, former_members: Set[str]) -> _Policy:
    """Return the policy in which these roles need not exist, unless it still refers to them."""
    still_named = {member for _group, member in policy.memberships}.union(policy.named_as_nonmember, policy.roles)
    no_longer_named = former_members - still_named
    named_roles = {name: path for name, path in policy.named_roles.items() if name not in no_longer_named}
    return replace(policy, named_roles=named_roles)


def _omit_unusable_users(desired: DesiredState, snapshot: Snapshot) -> DesiredState:
    """Return the desired state as if the directory did not list the users that would make the plan fail."""
    reasons = find_unusable_users(desired, snapshot)
    memberships = {
        key: entry
        for key, entry in desired.memberships.items()
        if not (entry.from_directory and entry.member in reasons)
    }
    warnings = [
        Finding.warning("directory_user_omitted", f'directory user "{name}" is omitted, because {reason}', roles=[name])
        for name, reason in sorted(reasons.items())
    ]
    return replace(_keep_memberships(desired, memberships), warnings=(*desired.warnings, *warnings))


def resolve_directory_users(
    desired: DesiredState, snapshot: Snapshot, records: Sequence[DirectoryUser]
) -> DesiredState:
    """Return the desired state with a login for each listed user, and without LOGIN and memberships for removed users.

    Their other attributes are preserved. An entry governs a user until it is removed, and then keeps everything but
    LOGIN and the directory's memberships. Members without an entry that were never recorded as directory users are
    removed too, but are also listed in ``unrecorded_users``, because they may be service accounts.
    """
    desired = _omit_unusable_users(_forget_members(desired, desired.expired_directory_users), snapshot)
    listed = _find_listed_members(desired, records)
    users = _make_listed_users(listed, desired, snapshot)
    recorded = _find_recorded_memberships(snapshot, records)
    current = {(row.group, row.member) for row in snapshot.memberships if not row.automatic}
    terminating = {
        snapshot.role_oid(name) for name, each in desired.directory_groups.items() if each.terminate_sessions
    }
    to_terminate = {member for group, member in current | recorded if group in terminating}

    removed: set[str] = set()
    unrecorded: set[str] = set()
    warnings = [
        *desired.warnings,
        *(_warn_about_lockout(name) for name in users if not users[name].attributes["login"]),
    ]
    for group_oid, member_oid in sorted(current | recorded, key=lambda edge: [snapshot.ref(oid).name for oid in edge]):
        group = snapshot.ref(group_oid).name
        role = snapshot.roles.get(member_oid)
        if group not in desired.directory_groups or role is None or role.name in listed or role.name in removed:
            continue
        is_recorded = (group_oid, member_oid) in recorded
        entry = desired.roles.get(role.name)
        if role.name in desired.retirements or (entry is not None and not is_recorded):
            continue
        if _must_be_removed(role, group, is_recorded, desired, snapshot):
            removed.add(role.name)
            if not is_recorded:
                unrecorded.add(role.name)
            disabled = _disable_user(role, entry, desired.member_lists[group])
            users[role.name] = replace(disabled, terminate_sessions=member_oid in to_terminate)
            warnings += _warn_about_declared_login(entry)

    groups = set(map(snapshot.role_oid, desired.directory_groups))
    sources = {name: users[name].source for name in removed}
    from_directory = {(record.group, record.member) for record in records}
    memberships = {
        (group, member): membership
        for (group, member), membership in desired.memberships.items()
        if member not in removed or (member in desired.roles and (group, member) not in from_directory)
    }
    return replace(
        desired,
        roles={**desired.roles, **users},
        memberships=memberships,
        member_of={**sources, **desired.member_of},
        named_roles={**sources, **desired.named_roles},
        # Keep earlier findings: when an applied plan is verified, the removed users are no longer members.
        removed_users=desired.removed_users | removed,
        unrecorded_users=desired.unrecorded_users | unrecorded,
        present_users=frozenset(snapshot.ref(row.member).name for row in snapshot.memberships if row.group in groups),
        declared_removed_users=frozenset(removed).intersection(desired.roles),
        warnings=tuple(warnings),
    )


def _must_be_removed(role: Role, group: str, is_recorded: bool, policy: Policy, snapshot: Snapshot) -> bool:
    """Return whether an unlisted member of a directory group loses LOGIN and its memberships."""
    if not policy.manages_login(group, role.name):
        return False
    if not role.login and not is_recorded:
        return False
    if role.oid in snapshot.running_as or role.oid == BOOTSTRAP_OID or snapshot.is_provider(role.name):
        return False
    if is_recorded:
        # The manifest used to name this user, so the pattern *, which stands for all other roles, does not apply.
        return not is_specifically_ignored(role.name, policy)
    return not is_ignored(role.name, policy)


def _disable_user(role: Role, entry: DesiredRole | None, source: str) -> DesiredRole:
    """Return what becomes of a removed user's entry, or a substitute for one that does not manage LOGIN."""
    if entry is None or entry.external:
        return replace(make_user(role.name, source, role, login=False), additive=entry is not None and entry.additive)
    return replace(entry, attributes={**entry.attributes, "login": False}, password=None)


def _warn_about_lockout(name: str) -> Finding:
    message = f'directory user "{name}" stays disabled, because it has NOLOGIN and CONNECTION LIMIT 0'
    hint = "Remove the user from the directory or, to enable it, alter the role with LOGIN CONNECTION LIMIT -1."
    return Finding.warning("directory_user_locked", message, roles=[name], hint=hint)


def _warn_about_declared_login(entry: DesiredRole | None) -> list[Finding]:
    """Warn if the entry of a removed user would make a task without the directory enable it again."""
    if entry is None or not entry.attributes.get("login"):
        return []
    message = f'role "{entry.name}" has left the directory, and is disabled despite {entry.source}'
    hint = (
        "Delete its memberships, and delete the entry or give it login: false. Until then, an apply stops at a guard."
    )
    return [Finding.warning("removed_user_declared", message, roles=[entry.name], hint=hint)]


def _find_listed_members(desired: DesiredState, records: Sequence[DirectoryUser]) -> dict[str, str]:
    """Return the source location that lists each directory user.

    Any entry can add a member to a group with ``manage_logins``, but none keeps a user who came from the directory.
    """
    other_groups = desired.member_lists.keys() - desired.directory_groups.keys()
    from_directory = {record.member for record in records if record.removed or record.group in other_groups}
    listed = {}
    for (group, name), membership in desired.memberships.items():
        if desired.manages_login(group, name) and (membership.is_listed or name not in from_directory):
            listed[name] = membership.source
    # The expiry of an entry has ended its memberships, although the user has not left.
    for group, name in desired.expired_memberships:
        if group in desired.directory_groups and name in desired.roles and desired.roles[name].expired:
            listed[name] = desired.roles[name].source
    return listed


def _make_listed_users(listed: Mapping[str, str], desired: DesiredState, snapshot: Snapshot) -> dict[str, DesiredRole]:
    """Return a login for each listed user whose LOGIN no entry decides. One that is locked out stays so."""
    users: dict[str, DesiredRole] = {}
    for name, source in listed.items():
        entry = desired.roles.get(name)
        if name in desired.retirements or not (entry is None or (entry.external and name in desired.former_users)):
            continue
        if is_predefined(name) or snapshot.is_provider(name) or name in API_ROLES:
            continue
        oid = snapshot.role_oid(name)
        existing = None if oid is None else snapshot.roles[oid]
        user = make_user(name, source, existing, login=existing is None or not existing.is_locked_out)
        users[name] = replace(user, additive=entry is not None and entry.additive)
    return users


def _find_recorded_memberships(snapshot: Snapshot, records: Sequence[DirectoryUser]) -> set[tuple[int, int]]:
    """Return the group and member OIDs of the recorded users.

    A removed user counts until its login is enabled again, so that the runs for other databases still recognize it.
    """
    recorded = set()
    for record in records:
        group = snapshot.role_oid(record.group)
        member = snapshot.role_oid(record.member)
        if group is None or member is None:
            continue
        was_enabled_again = record.removed and snapshot.roles[member].login
        if not was_enabled_again:
            recorded.add((group, member))
    return recorded


def make_user(name: str, source: str, existing: Role | None, *, login: bool) -> DesiredRole:
    """Return an entry that sets LOGIN, and preserves the other attributes of an existing role."""
    attributes: dict[str, Any] = {}
    if existing is not None:
        for key in ATTRIBUTE_DEFAULTS:
            attributes[key] = getattr(existing, key)
    attributes["login"] = login
    return DesiredRole(name, source, attributes=attributes, login_only=True)
