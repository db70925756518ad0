# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Keep the records of a directory's memberships, and honor them in the tasks that do not read that directory."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from ....common.grouping import group_by
from ....model.desired_state import DesiredState
from ....model.records import DirectoryUser
from ....model.snapshot import Snapshot
from ....model.state_changes import AddDirectoryUser, RemoveDirectoryUser, StateChange


def plan_directory_users(desired: DesiredState, after: Snapshot, records: Sequence[DirectoryUser]) -> list[StateChange]:
    """Return the state changes that record which memberships the directory's users have gained or lost.

    Args:
        desired: The result of ``resolve_directory_users``.
        after: The snapshot after the plan.
        records: The recorded memberships.
    """
    if not desired.directory_groups:
        return []
    listed = _list_from_directory(desired)
    planned: list[StateChange] = []
    by_membership = group_by(records, lambda record: (record.group, record.member))
    for group, member in sorted(listed):
        previous = by_membership.get((group, member), [])
        if all(record.removed for record in previous):
            planned.append(AddDirectoryUser(group, member, tuple(record.id for record in previous)))

    remaining = {(after.ref(row.group).name, after.ref(row.member).name) for row in after.memberships}
    logins = {role.name for role in after.roles.values() if role.login}
    own_users = _find_own_users(desired, records)
    for record in records:
        key = (record.group, record.member)
        if record.removed or key in listed or record.member not in own_users:
            continue
        if record.group not in desired.directory_groups:
            # A membership that remains can be that of another directory.
            if key in desired.memberships or key not in remaining:
                planned.append(RemoveDirectoryUser(record, disabled=False))
        elif not (desired.manages_login(*key) and key in remaining):
            is_removed = record.member in desired.removed_users
            if not (is_removed and record.member in logins):
                planned.append(RemoveDirectoryUser(record, disabled=is_removed))
    return planned


def _list_from_directory(desired: DesiredState) -> set[tuple[str, str]]:
    """Return the memberships in groups with ``manage_logins``, and those that the same list gives their users."""
    managing = {key for key in desired.memberships if desired.manages_login(*key)}
    users = {member for _group, member in managing}
    return managing | {
        (group, member)
        for (group, member), entry in desired.memberships.items()
        if entry.from_directory and member in users and group not in desired.directory_groups
    }


def defer_to_other_directories(
    desired: DesiredState, snapshot: Snapshot, records: Sequence[DirectoryUser]
) -> DesiredState:
    """Return the desired state that agrees with the tasks which synchronize the other recorded users.

    It leaves their memberships alone, and gives none to a user who has been removed.
    """
    if not records:
        return desired
    own_users = _find_own_users(desired, records)
    others = [each for each in records if each.member not in own_users]
    # An entry that disables a login and lists its groups is an offboarding, which must not wait for the directory.
    leaving = {name for name, role in desired.roles.items() if role.login_disabled and name in desired.member_of}
    synchronized = frozenset(
        (each.group, each.member) for each in others if not (each.removed or each.member in leaving)
    )
    disabled = {role.name for role in snapshot.roles.values() if not role.login}.difference(desired.roles)
    removed = disabled.intersection(each.member for each in others if each.removed)
    memberships = {key: entry for key, entry in desired.memberships.items() if entry.member not in removed}
    return replace(desired, synchronized=synchronized, memberships=memberships)


def _find_own_users(desired: DesiredState, records: Sequence[DirectoryUser]) -> set[str]:
    """Return the present and former members of the manifest's groups with ``manage_logins``."""
    pairs = [*desired.memberships, *((record.group, record.member) for record in records)]
    return {member for group, member in pairs if group in desired.directory_groups} | desired.removed_users
