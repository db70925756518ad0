# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Find the logins whose sessions would go on as a group that a plan takes from them.

PostgreSQL checks a membership only when a session takes on the role, and does not show which role a session has. The
catalogs do show which logins are set up to work that way.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence, Set
from typing import NamedTuple

from ..common.grouping import select
from .changes import Change, DropRole, RemoveMember
from .memberships import Memberships
from .prediction.memberships import apply_membership_changes
from .prediction.roles import apply_role_changes
from .roles import RoleRef
from .snapshot import Snapshot


class FormerMember(NamedTuple):
    """A login that can no longer SET ROLE to a group, as which its open sessions are likely to act."""

    login: RoleRef
    group: RoleRef


def find_former_members(changes: Sequence[Change], before: Snapshot) -> list[FormerMember]:
    """Return the logins that lose a group which their ``role`` setting names, or which they do not inherit.

    The membership can be indirect. The roles that the run acts as, superusers and dropped roles are omitted.
    """
    dropped = {change.role.oid for change in select(changes, DropRole)}
    if not dropped and not select(changes, RemoveMember):
        return []
    after = apply_membership_changes(apply_role_changes(before, changes), changes)
    old, new = Memberships(before), Memberships(after)
    spared = dropped | before.running_as

    found = []
    for role in before.roles.values():
        # A login that has been disabled since its sessions began may still have its setting.
        may_have_sessions = role.login or role.oid in before.role_settings
        if not may_have_sessions or role.oid in spared or after.roles[role.oid].superuser:
            continue
        settable = old.find_settable(role.oid)
        lost = set(settable) - new.find_settable(role.oid) - dropped
        if not lost:
            continue
        initial = _find_initial_roles(role.oid, settable, before.role_settings)
        groups = (lost & initial) or (lost - old.find_inherited(role.oid))
        if groups:
            found.append(FormerMember(role.ref, min(map(before.ref, groups), key=lambda group: group.name)))
    return found


def _find_initial_roles(login: int, settable: Set[int], settings: Mapping[int, Mapping[int, int]]) -> set[int]:
    """Return the roles as which a login's sessions begin, in any database (process_settings in postinit.c)."""
    own = settings.get(login, {})
    shared = settings.get(0, {})
    roles = set()
    for database in {*own, *shared}:
        # The most specific setting applies, unless it names a role that the login cannot become.
        for value in (own.get(database), own.get(0), shared.get(database), shared.get(0)):
            if value == 0 or value in settable:
                roles.add(value or login)
                break
    return roles
