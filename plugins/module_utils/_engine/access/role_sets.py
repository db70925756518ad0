# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Find out which roles have the privileges of which others, directly or after SET ROLE.

A set of roles is an int with one bit for each role, so that no result grows with roles times objects.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator

from ..common.privileges import PUBLIC_OID, is_predefined
from ..model.memberships import Memberships
from ..model.snapshot import Snapshot

#: A set of roles: the bit with the role's number in ``Roles.names`` is set.
RoleSet = int

#: How a role comes to a privilege: it has it, it has it after SET ROLE, or it can get it (by a GRANT to itself, or as
#: owner). Each level includes those before it.
IMMEDIATE, AFTER_SET_ROLE, AFTER_SELF_GRANT = LEVELS = range(3)

#: PUBLIC's bit.
PUBLIC_BIT: RoleSet = 1

#: Members of these can run programs or write files as the server's own user, and so become superusers (PostgreSQL
#: documentation, "Predefined Roles").
AS_GOOD_AS_SUPERUSERS = frozenset({"pg_execute_server_program", "pg_write_server_files"})


def list_bits(roles: RoleSet) -> Iterator[int]:
    """Return the numbers of the roles in a set."""
    while roles:
        yield (roles & -roles).bit_length() - 1
        roles &= roles - 1


class RoleGraph:
    """Who can act as whom in a state.

    ``names``: the roles by their numbers. Pass the list of another state to compare the two; new roles are added to it.
    Roles with the same memberships are followed once: 500 logins take 10 ms, and 10,500 in ten groups each 0.4 s.
    """

    def __init__(self, state: Snapshot, names: list[str] | None = None) -> None:
        self.names = [] if names is None else names
        self._state = state
        self._memberships = Memberships(state)
        known = set(self.names)
        if not known:
            self.names.append("PUBLIC")
        self.names += sorted(role.name for role in state.roles.values() if role.name not in known)
        numbers = {name: number for number, name in enumerate(self.names)}
        self.bits: dict[int, RoleSet] = {role.oid: 1 << numbers[role.name] for role in state.roles.values()}
        self.bits[PUBLIC_OID] = PUBLIC_BIT
        #: All roles and PUBLIC, those that can log in, and those whose access is not reported: PostgreSQL's own and the
        #: one for pgaudit.
        self.all: RoleSet = PUBLIC_BIT
        self.logins: RoleSet = 0
        self.unreported: RoleSet = 0
        #: By level, the superusers, and who can become one.
        self.superusers: list[RoleSet] = [0 for _level in LEVELS]
        #: By level and role, who has its privileges, and who can become it.
        self._reaching: list[dict[RoleSet, RoleSet]] = [defaultdict(int) for _level in LEVELS]
        self._becoming: list[dict[RoleSet, RoleSet]] = [defaultdict(int) for _level in LEVELS]
        self._known: dict[tuple[int, RoleSet], RoleSet] = {}
        self._find_reach()
        #: The roles that a member can SET ROLE to.
        self.settable: RoleSet = sum(self._becoming[AFTER_SET_ROLE])
        self._acting: dict[RoleSet, RoleSet] = {}

    def _find_reach(self) -> None:
        memberships, alike = self._memberships, defaultdict(list)
        for role in self._state.roles.values():
            bit = self.bits[role.oid]
            self.all |= bit
            # A connection limit of 0 keeps everybody out but superusers.
            self.logins |= bit if role.login and (role.superuser or role.connection_limit) else 0
            unseen = is_predefined(role.name) or role.name == self._state.server.audit_role
            self.unreported |= bit if unseen else 0
            self.superusers[IMMEDIATE] |= bit if role.superuser else 0
            self._reaching[IMMEDIATE][bit] |= bit
            direct = [tuple(memberships.find_direct_groups(role.oid, by)) for by in ("inherit", "set")]
            # Until PostgreSQL 15, a role with CREATEROLE can take all roles but itself.
            key = *direct, frozenset(memberships.find_administered(role.oid)), role.oid if role.createrole else None
            alike[key].append(role.oid)
        for members in alike.values():
            self._add_ways(members[0], sum(self.bits[role] for role in members))
        self._reaching[IMMEDIATE][PUBLIC_BIT] = self.all
        for level in (AFTER_SET_ROLE, AFTER_SELF_GRANT):
            self.superusers[level] |= self.superusers[level - 1]
            for sets in (self._reaching, self._becoming):
                for holder, held in sets[level - 1].items():
                    sets[level][holder] |= held

    def _add_ways(self, role: int, members: RoleSet) -> None:
        """Note what the members reach, who are in the same groups as a role."""
        memberships = self._memberships
        inherited, after = memberships.find_reached(role)
        reached = [(IMMEDIATE if group in inherited else AFTER_SET_ROLE, group) for group in after if group != role]
        become = [(AFTER_SET_ROLE, group) for group in memberships.find_settable(role) if group != role]
        for taken in memberships.find_self_grantable(role):
            reached += [(AFTER_SELF_GRANT, group) for group in memberships.find_reached(taken)[1]]
            become += [(AFTER_SELF_GRANT, group) for group in memberships.find_settable(taken)]
        for level, group in reached:
            self._reaching[level][self.bits[group]] |= members
            if self._state.roles[group].name in AS_GOOD_AS_SUPERUSERS:
                self.superusers[AFTER_SELF_GRANT] |= members
        for level, group in become:
            self._becoming[level][self.bits[group]] |= members
            self.superusers[level] |= members if self._state.roles[group].superuser else 0

    def reach(self, level: int, holders: RoleSet) -> RoleSet:
        """Return everybody who comes to what any of these roles holds."""
        if (level, holders) not in self._known:
            found, reaching = self.superusers[level], self._reaching[level]
            for number in list_bits(holders):
                found |= reaching[1 << number]
            self._known[level, holders] = found
        return self._known[level, holders]

    def find_members(self, role: RoleSet) -> RoleSet:
        """Return who has a role's privileges, at least after SET ROLE."""
        return self._reaching[AFTER_SET_ROLE][role]

    def find_reaching(self, level: int, role: RoleSet) -> RoleSet:
        """Return a role and the roles that get its privileges through memberships, rather than as superusers."""
        return self._reaching[level].get(role, 0)

    def find_setting(self, level: int, role: RoleSet) -> RoleSet:
        """Return a role and the roles that can SET ROLE to it through memberships, rather than as superusers."""
        return role | self._becoming[level].get(role, 0)

    def find_able(self, holders: RoleSet) -> tuple[RoleSet, RoleSet]:
        """Return who has what these roles hold, and who has it at least after SET ROLE."""
        return self.reach(IMMEDIATE, holders), self.reach(AFTER_SET_ROLE, holders)

    def find_moved(self, other: RoleGraph) -> RoleSet:
        """Return the roles whose privileges other roles have in another state with the same names."""
        moved: RoleSet = 0
        for level in (IMMEDIATE, AFTER_SET_ROLE):
            if self.superusers[level] != other.superusers[level]:
                return -1
            for bit in {*self._reaching[level], *other._reaching[level]}:
                moved |= bit if self._reaching[level].get(bit) != other._reaching[level].get(bit) else 0
        return moved

    def find_acting(self, roles: RoleSet) -> RoleSet:
        """Return these roles, and the members that can SET ROLE to one of them."""
        if roles not in self._acting:
            found = roles
            for number in list_bits(roles & self.settable):
                found |= self._becoming[AFTER_SET_ROLE][1 << number]
            self._acting[roles] = found
        return self._acting[roles]

    def find_becoming(self, level: int, role: int) -> RoleSet:
        """Return who can SET ROLE to a role, given by its OID, or at the level CAN_GET can make that possible."""
        return self.bits[role] | self._becoming[level][self.bits[role]] | self.superusers[level]
