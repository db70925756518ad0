# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Keep the records of a directory's memberships, and honor them in the tasks that do not read that directory."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from ....common.grouping import group_by, select
from ....model.changes import AlterRole, Change, RemoveMember
from ....model.desired_state import DesiredState
from ....model.records import DirectoryUser
from ....model.snapshot import Snapshot
from ....model.state_changes import AddDirectoryUser, RemoveDirectoryUser, StateChange


def find_former_users(snapshot: Snapshot, records: Sequence[DirectoryUser]) -> frozenset[str]:
    """Return the roles that have lost LOGIN by leaving a directory, and have not been enabled since."""
    removed = {record.member for record in records if record.removed}
    return frozenset(role.name for role in snapshot.roles.values() if role.name in removed and not role.login)


def defer_to_other_directories(desired: DesiredState, records: Sequence[DirectoryUser]) -> DesiredState:
    """Return the desired state that agrees with the tasks which synchronize the other recorded users.

    It leaves them their memberships unless an entry rules those out, and returns none to a user who has been removed.
    """
    if not records:
        return desired
    own_users = _find_own_users(desired, records)
    others = [record for record in records if record.member not in own_users]
    # The exclusive list of one directory says nothing against the users of another.
    exclusive = desired.exclusive_groups - {each.group for each in desired.memberships.values() if each.is_listed}
    synchronized = set()
    contested = {}
    for record in others:
        group, member = key = (record.group, record.member)
        if record.removed or key in desired.memberships or _has_ended(record, desired):
            continue
        if member in desired.member_of:
            contested[key] = ("member_of", desired.member_of[member])
        elif group in exclusive:
            contested[key] = ("exclusive", desired.member_lists[group])
        else:
            synchronized.add(key)

    lost = {(each.group, each.member) for each in others if each.removed and each.group not in desired.released_groups}
    former = desired.former_users.intersection(member for _group, member in lost)
    memberships = {}
    for key, membership in desired.memberships.items():
        entry = desired.roles.get(membership.member)
        if membership.member in former and (entry is None or (key in lost and not entry.attributes.get("login"))):
            continue
        memberships[key] = membership
    return replace(desired, synchronized=frozenset(synchronized), contested=contested, memberships=memberships)


def _has_ended(record: DirectoryUser, desired: DesiredState) -> bool:
    """Return whether the manifest alone decides a recorded membership, whatever the directory lists."""
    if record.group in desired.released_groups or not desired.expired_roles.isdisjoint((record.group, record.member)):
        return True
    # An entry that disables a login and lists its groups is an offboarding, which must not wait for the directory.
    entry = desired.roles.get(record.member)
    return entry is not None and entry.login_disabled and record.member in desired.member_of


def _find_own_users(desired: DesiredState, records: Sequence[DirectoryUser]) -> set[str]:
    """Return the present and former members of the manifest's groups with ``manage_logins``."""
    pairs = [*desired.memberships, *((record.group, record.member) for record in records)]
    return {member for group, member in pairs if group in desired.directory_groups} | desired.removed_users


def plan_directory_users(
    desired: DesiredState, changes: Sequence[Change], after: Snapshot, records: Sequence[DirectoryUser]
) -> list[StateChange]:
    """Return the state changes that record which memberships the users of directories have gained or lost.

    Args:
        desired: The resolved manifest.
        changes: The plan's changes.
        after: The snapshot after them.
        records: The recorded memberships.
    """
    if not (desired.directory_groups or records):
        return []
    listed = _list_from_directory(desired)
    by_membership = group_by(records, lambda record: (record.group, record.member))
    added = []
    for group, member in sorted(listed):
        previous = by_membership.get((group, member), [])
        if all(record.removed for record in previous):
            added.append(AddDirectoryUser(group, member, tuple(record.id for record in previous)))

    remaining = {(after.ref(row.group).name, after.ref(row.member).name) for row in after.memberships}
    revoked = {(each.group.name, each.member.name) for each in select(changes, RemoveMember) if not each.entry_expired}
    disabled = desired.removed_users - {role.name for role in after.roles.values() if role.login}
    returning = {each.role.name for each in select(changes, AlterRole) if each.attributes.get("login")}
    returning.update(change.member for change in added)
    own_users = _find_own_users(desired, records)
    closed = []
    for record in records:
        key = (record.group, record.member)
        is_own = record.member in own_users
        is_kept = record.member in disabled and not record.removed and _outlasts_removal(record, desired)
        if record.group in desired.released_groups and not is_own:
            has_ended = True
        elif record.removed:
            has_ended = record.member in returning
        elif is_own:
            has_ended = is_kept or _is_withdrawn(record, desired, remains=key in remaining)
        else:
            has_ended = key in revoked and key not in remaining
        if has_ended and key not in listed:
            closed.append(RemoveDirectoryUser(record, disabled=is_kept))
    return [*added, *closed]


def _outlasts_removal(record: DirectoryUser, desired: DesiredState) -> bool:
    """Return whether a removed user's record is kept, as proof that it has left or has lost a declared membership."""
    return desired.manages_login(record.group, record.member) or record.member in desired.declared_removed_users


def _is_withdrawn(record: DirectoryUser, desired: DesiredState, *, remains: bool) -> bool:
    """Return whether the task's directory no longer accounts for a membership that it does not list."""
    key = (record.group, record.member)
    if record.group not in desired.directory_groups:
        # The directory still lists an expired membership, and one that remains can be that of another directory.
        return key not in desired.expired_memberships and (key in desired.memberships or not remains)
    if record.member in desired.removed_users or record.member in desired.expired_roles:
        return False
    return key in desired.memberships or not (desired.manages_login(*key) and remains)


def _list_from_directory(desired: DesiredState) -> set[tuple[str, str]]:
    """Return the memberships that make roles directory users, and those that the same list gives these users."""
    managing = set()
    for (group, member), membership in desired.memberships.items():
        has_entry = member in desired.roles and not desired.roles[member].login_only
        if desired.manages_login(group, member) and (membership.is_listed or not has_entry):
            managing.add((group, member))
    users = {member for _group, member in managing}
    return managing | {
        (group, member)
        for (group, member), membership in desired.memberships.items()
        if membership.is_listed and member in users and group not in desired.directory_groups
    }
