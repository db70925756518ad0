# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Follow role memberships: which groups a role reaches, and who can grant them (acl.c in PostgreSQL).

A superuser needs no membership for any of this. Callers must check for that themselves, as
``planner/checks/permissions/authority.py`` does.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Set
from typing import NamedTuple

from ..common.privileges import BOOTSTRAP_OID
from .snapshot import Membership, Snapshot

#: The predefined role whose only member is the owner of the connected database.
DATABASE_OWNER = "pg_database_owner"


class MembershipChain(NamedTuple):
    """How a role comes to what another one holds. ``path``: the groups on the way, that one last. ``set_role``: the
    group that a session has to set first, None if the role inherits them all.
    """

    path: tuple[int, ...] = ()
    set_role: int | None = None


class Memberships:
    """The memberships of a state. Roles are OIDs.

    ``by`` says which memberships count: ``inherit`` for those that give the member the group's privileges, ``set`` for
    those that allow SET ROLE to the group, ``member`` for all.
    """

    def __init__(self, state: Snapshot) -> None:
        self._state = state
        self._rows: dict[int, list[Membership]] = defaultdict(list)
        self._admin_rows: dict[tuple[int, int], list[Membership]] = defaultdict(list)
        for row in state.memberships:
            self._rows[row.member].append(row)
            if row.admin:
                self._admin_rows[row.member, row.group].append(row)
        database_owner = state.role_oid(DATABASE_OWNER)
        if database_owner is not None:
            # The only membership without a row in pg_auth_members.
            options = (True, True) if state.server.version >= 16 else (None, None)
            owner = state.database.owner
            self._rows[owner].append(Membership(database_owner, owner, BOOTSTRAP_OID, False, *options))
        self._reached: dict[tuple[int, str], dict[int, int]] = {}

    def find_inherited(self, role: int) -> Set[int]:
        """Return the roles whose privileges a role has: itself, then its groups, nearest first (has_privs_of_role)."""
        return self._reach(role, "inherit").keys()

    def find_settable(self, role: int) -> Set[int]:
        """Return the roles that a session of this role can SET ROLE to, itself included (member_can_set_role)."""
        return self._reach(role, "set").keys()

    def find_groups(self, role: int) -> Set[int]:
        """Return the role and all groups that it is a member of, directly or through others (is_member_of_role)."""
        return self._reach(role, "member").keys()

    def find_chains(self, role: int) -> dict[int, MembershipChain]:
        """Return whose privileges a role has, itself included, or has after SET ROLE, with the shortest way to each."""
        found = {group: MembershipChain(path) for group, path in self.find_paths(role, "inherit").items()}
        for other, path in self.find_paths(role, "set").items():
            if other not in found:
                for group, further in self.find_paths(other, "inherit").items():
                    found.setdefault(group, MembershipChain(path + further, other))
        return found

    def find_reached(self, role: int) -> tuple[Set[int], Set[int]]:
        """Return whose privileges a role has, itself included, and whose it has at least after SET ROLE.

        Much faster than find_ways() in long chains of groups, because it keeps no paths.
        """
        inherited = self.find_inherited(role)
        reached = set(inherited)
        for other in self.find_settable(role):
            if other not in reached:
                reached |= self.find_inherited(other)
        return inherited, reached

    def find_self_grantable(self, role: int) -> set[int]:
        """Return the groups that a role can grant itself, one after the other, because it has ADMIN OPTION on them.

        Until PostgreSQL 15, CREATEROLE is enough. No role can grant itself a superuser.
        """
        roles = self._state.roles
        found: set[int] = set()
        pending = [role]
        for taken in pending:
            if self._state.server.version < 16 and any(roles[other].createrole for other in self.find_settable(taken)):
                return {
                    other.oid for other in roles.values() if not other.superuser and other.name != DATABASE_OWNER
                } - {role}
            new = {group for other in self.find_reached(taken)[1] for group in self.find_administered(other)}
            new = {group for group in new - {role, *found} if not roles[group].superuser}
            found |= new
            pending += sorted(new)
        return found

    def find_paths(self, role: int, by: str) -> dict[int, tuple[int, ...]]:
        """Return each group that a role reaches with the shortest path there: the groups on the way, that one last.

        The role itself is among them, with an empty path.
        """
        paths: dict[int, tuple[int, ...]] = {}
        for group, member in self._reach(role, by).items():
            paths[group] = () if group == role else (*paths[member], group)
        return paths

    def find_direct_groups(self, role: int, by: str) -> list[int]:
        """Return the groups of a role's own memberships. A group occurs once for each grantor."""
        groups: list[int] = []
        for row in self._rows[role]:
            counts = True if by == "member" else getattr(row, by)
            if counts is None:
                # Before PostgreSQL 16 a role inherits all its groups or none, and can SET ROLE to each.
                counts = by == "set" or self._state.roles[role].inherit
            if counts:
                groups.append(row.group)
        return groups

    def find_administered(self, role: int) -> set[int]:
        """Return the groups on which a role itself has ADMIN OPTION."""
        return {row.group for row in self._rows[role] if row.admin}

    def find_best_admin(self, role: int, group: int) -> int | None:
        """Return in whose name a role grants a group, or None if it cannot (select_best_admin).

        That is the role itself if it has ADMIN OPTION, else the nearest group that has it and that the role inherits.
        The bootstrap superuser needs none.
        """
        if role == BOOTSTRAP_OID:
            return role
        return next((member for member in self.find_inherited(role) if self.find_admin_rows(member, group)), None)

    def find_admin_rows(self, role: int, group: int) -> list[Membership]:
        """Return the rows that give a role itself ADMIN OPTION on a group, one for each grantor."""
        return self._admin_rows.get((role, group), [])

    def _reach(self, role: int, by: str) -> dict[int, int]:
        """Return the role and all groups that it reaches, nearest first, each with the member that led there."""
        if (role, by) not in self._reached:
            reached = {role: role}
            pending = [role]
            for member in pending:
                for group in self.find_direct_groups(member, by):
                    if group not in reached:
                        reached[group] = member
                        pending.append(group)
            self._reached[role, by] = reached
        return self._reached[role, by]


def find_inheriting(state: Snapshot, groups: Set[int]) -> set[int]:
    """Return these roles and all that inherit their privileges, over any number of steps."""
    members: dict[int, list[int]] = defaultdict(list)
    for row in state.memberships:
        member = state.roles.get(row.member)
        if member is not None and (member.inherit if row.inherit is None else row.inherit):
            members[row.group].append(row.member)
    found, pending = set(groups), list(groups)
    while pending:
        new = set(members[pending.pop()]) - found
        found |= new
        pending += new
    return found


def find_admins(rows: Collection[Membership]) -> dict[tuple[int, int], int]:
    """Return who has ADMIN OPTION, as group and role, each with its distance from the bootstrap superuser.

    ADMIN OPTION begins with the bootstrap superuser, and each role can give it to others. If postgres gave it on g to
    a, and a to b, the result is ``{(g, postgres): 0, (g, a): 1, (g, b): 2}``.
    """
    granted: dict[tuple[int, int], list[int]] = defaultdict(list)
    for row in rows:
        if row.admin:
            granted[row.group, row.grantor].append(row.member)
    admins = {(row.group, BOOTSTRAP_OID): 0 for row in rows}
    pending = list(admins)
    for group, grantor in pending:
        for member in granted[group, grantor]:
            if (group, member) not in admins:
                admins[group, member] = admins[group, grantor] + 1
                pending.append((group, member))
    return admins
