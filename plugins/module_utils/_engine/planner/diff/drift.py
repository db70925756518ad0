# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Determine which skipped changes leave access that a complete manifest does not account for."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace

from ...common.privileges import SERVER_ACCESS_ROLES
from ...model.changes import RemoveMember, Revoke, RevokeDefault, SkippedChange
from ...model.desired_state import DesiredState
from ...model.memberships import Memberships
from ...model.snapshot import Snapshot
from .filters import DIRECTORY, SECRET_SETTING
from .scope import Scope, owns_for_provider

#: The skipped revocations that are not drift: the user asks for them, or they concern no access or no known kind.
_ACCEPTED = frozenset({"mode", DIRECTORY, "audit_role", "automatic_membership", "dangling_grantee", "unknown_kind"})


def mark_drift(
    skipped: Iterable[SkippedChange], desired: DesiredState, scope: Scope, snapshot: Snapshot
) -> tuple[list[SkippedChange], list[Revoke | RevokeDefault]]:
    """Return the skipped changes of a complete manifest with ``drift`` set, and those that belong in the backlog.

    Every skipped removal of access is drift unless a rule here accepts it, so a new reason to skip one cannot hide it.
    """
    synchronized = {member for _group, member in desired.synchronized if member not in desired.roles}
    memberships = Memberships(snapshot)
    marked = []
    backlog: list[Revoke | RevokeDefault] = []
    for item in skipped:
        change = item.change
        if item.reason in _ACCEPTED:
            marked.append(item)
        elif isinstance(change, RemoveMember):
            member, group = change.member.name, change.group.name
            is_external = group in desired.roles and desired.roles[group].external
            if is_external and member in synchronized and not change.option:
                continue  # The task that reads the directory manages it.
            if member not in scope.exempt or _elevates_admin(change, snapshot, memberships):
                marked.append(replace(item, drift=True))
            elif change.claimed:
                marked.append(item)
        elif isinstance(change, (Revoke, RevokeDefault)) and not _is_exempt(change, scope, snapshot):
            role = desired.roles.get(change.grantee.name)
            if role is not None and role.additive:
                backlog.append(change)
            else:
                marked.append(replace(item, drift=True))
        else:
            marked.append(replace(item, drift=item.reason == SECRET_SETTING))
    return marked, backlog


def _is_exempt(change: Revoke | RevokeDefault, scope: Scope, snapshot: Snapshot) -> bool:
    if change.grantee.name in scope.exempt:
        return True
    if isinstance(change, Revoke):
        return not scope.accounts_for(change.target.containing_schema)
    is_providers = owns_for_provider(change.owner.name, snapshot) and change.owner.name in scope.exempt
    return is_providers or not scope.accounts_for(change.schema)


def _elevates_admin(change: RemoveMember, snapshot: Snapshot, memberships: Memberships) -> bool:
    """Return whether a membership leads the admin login to a superuser, or to the server's files or programs."""
    if change.member.oid not in snapshot.running_as or any(
        snapshot.roles[oid].superuser for oid in snapshot.running_as
    ):
        return False
    # The login needs its session_role, whose own memberships count instead.
    if change.group.oid in snapshot.running_as:
        return False
    if snapshot.service and (snapshot.is_provider(change.member.name) or snapshot.is_provider(change.group.name)):
        return False
    groups = [snapshot.roles[oid] for oid in memberships.find_groups(change.group.oid)]
    return any(group.superuser or group.name in SERVER_ACCESS_ROLES for group in groups)
