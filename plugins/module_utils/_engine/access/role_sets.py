# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Compute which roles have the privileges of other roles, immediately or after SET ROLE.

A set of roles is an integer with one bit per role, so that no result grows with the product of roles and objects.

Python hashes an integer modulo 2**61 - 1, so all single roles share 61 hash values. A dictionary with a key for each
role or schema must therefore use OIDs, bit positions or ``to_key`` rather than role sets.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping
from typing import NamedTuple

from ..common.privileges import PUBLIC_OID, is_predefined
from ..model.memberships import Memberships
from ..model.roles import Role
from ..model.snapshot import Snapshot

#: A set of roles. Bit n stands for ``RoleGraph.names[n]``, so a single role is a power of two.
RoleSet = int

#: Access levels, each of which includes the previous ones. A role has a privilege immediately, after SET ROLE, or after
#: granting itself a membership or, as an owner, the privilege.
IMMEDIATE = 0
AFTER_SET_ROLE = 1
AFTER_SELF_GRANT = 2
LEVELS = (IMMEDIATE, AFTER_SET_ROLE, AFTER_SELF_GRANT)

PUBLIC_BIT: RoleSet = 1

#: The set with all bits set. It can be used in bitwise operations, but not passed to ``list_bits``.
EVERY_ROLE: RoleSet = -1

#: Members of these roles can run programs or write files as the server's operating system user, which can lead to
#: superuser access (PostgreSQL documentation, "Predefined Roles").
AS_GOOD_AS_SUPERUSERS = frozenset({"pg_execute_server_program", "pg_write_server_files"})


class Users(NamedTuple):
    """The roles that can use a privilege.

    Attributes:
        immediate: The roles that need no SET ROLE.
        after_set_role: The roles that can use it with or without SET ROLE.
    """

    immediate: RoleSet = 0
    after_set_role: RoleSet = 0

    def union(self, other: Users) -> Users:
        """Return the roles that are in either operand, level by level."""
        return Users(self.immediate | other.immediate, self.after_set_role | other.after_set_role)

    def intersection(self, other: Users) -> Users:
        """Return the roles that are in both operands, level by level."""
        return Users(self.immediate & other.immediate, self.after_set_role & other.after_set_role)

    def restrict(self, roles: RoleSet) -> Users:
        """Return the users that are among ``roles``."""
        return Users(self.immediate & roles, self.after_set_role & roles)


NO_USERS = Users()


def list_bits(roles: RoleSet) -> Iterator[int]:
    """Yield the bit position of each role in a set, in ascending order."""
    while roles:
        lowest = roles & -roles
        yield lowest.bit_length() - 1
        roles ^= lowest


def split_roles(roles: RoleSet) -> Iterator[RoleSet]:
    """Yield each role in a set as a set of its own, in ascending order."""
    for position in list_bits(roles):
        yield 1 << position


def partition_roles(roles: RoleSet, subsets: Iterable[RoleSet]) -> list[RoleSet]:
    """Split roles into parts that each lie entirely inside or outside every subset."""
    parts = [roles]
    for subset in subsets:
        refined = []
        for part in parts:
            for piece in (part & subset, part & ~subset):
                if piece:
                    refined.append(piece)
        parts = refined
    return parts


def to_key(roles: RoleSet) -> bytes:
    """Return a dictionary key for a set of roles, whose hash depends on every bit position."""
    return roles.to_bytes(roles.bit_length() // 8 + 1, "little")


def _get_position(role: RoleSet) -> int:
    return role.bit_length() - 1


def _add_members(closure: dict[int, RoleSet], position: int, members: RoleSet) -> None:
    # A union is a copy, even with 0. Most groups have the same members at every level, which can share one integer.
    closure[position] = closure[position] | members if position in closure else members


class _Bits(Mapping[int, RoleSet]):
    """Each role's bit by OID. Stored, the bits would take memory that grows with the square of their number."""

    def __init__(self, positions: Mapping[int, int]) -> None:
        self._positions = positions

    def __getitem__(self, oid: int) -> RoleSet:
        return 1 << self._positions[oid]

    def __iter__(self) -> Iterator[int]:
        return iter(self._positions)

    def __len__(self) -> int:
        return len(self._positions)


class RoleGraph:
    """The transitive closure of a cluster's memberships.

    Roles with identical memberships are traversed once. This takes 10 ms for 500 logins, and 0.4 s for 10,500 logins in
    ten groups each.

    Args:
        state: The roles and their memberships.
        names: The ``names`` of another graph, to make the role sets of both comparable. New roles are appended to it.

    Attributes:
        memberships: The memberships that the closure is computed from.
        names: Role names by bit position.
        bits: Each role's bit by OID, including PUBLIC.
        all: All roles and PUBLIC.
        logins: The roles that can log in.
        unreported: The roles whose access is not reported: predefined roles and the pgaudit role.
        superusers: By level, the roles that are superusers or can become one.
        settable: The roles to which at least one member can SET ROLE.
    """

    def __init__(self, state: Snapshot, names: list[str] | None = None) -> None:
        self._state = state
        self.memberships = Memberships(state)
        self.names: list[str] = [] if names is None else names
        self._positions = self._assign_positions()
        self.bits: Mapping[int, RoleSet] = _Bits(self._positions)
        self.all: RoleSet = PUBLIC_BIT
        self.logins: RoleSet = 0
        self.unreported: RoleSet = 0
        self.superusers: list[RoleSet] = [0] * len(LEVELS)
        self._bypassing = self.collect(role.oid for role in state.roles.values() if role.superuser or role.bypassrls)

        # By level and a group's bit position: the members that have its privileges, and those that can SET ROLE to it.
        self._reaching: list[dict[int, RoleSet]] = [{} for _level in LEVELS]
        self._becoming: list[dict[int, RoleSet]] = [{} for _level in LEVELS]
        for role in state.roles.values():
            self._add_role(role)
        for members in self._group_by_memberships():
            self._add_memberships(members[0], self.collect(members))
        self._reaching[IMMEDIATE][_get_position(PUBLIC_BIT)] = self.all
        self._include_lower_levels()
        self.settable: RoleSet = sum(1 << position for position in self._becoming[AFTER_SET_ROLE])
        self._groups: RoleSet = sum(1 << position for position in self._reaching[AFTER_SELF_GRANT])

        self._reach_cache: dict[tuple[int, bytes], RoleSet] = {}
        self._acting_cache: dict[bytes, RoleSet] = {}

    def collect(self, oids: Iterable[int]) -> RoleSet:
        """Return the set of the roles with these OIDs. OIDs of dropped roles are ignored."""
        roles = 0
        for oid in oids:
            roles |= self.bits.get(oid, 0)
        return roles

    def get_name(self, role: RoleSet) -> str:
        """Return the name of the only role in a set."""
        return self.names[_get_position(role)]

    def reach(self, level: int, holders: RoleSet) -> RoleSet:
        """Return the roles that have the privileges of any of ``holders`` at a level, including superusers."""
        groups = holders & self._groups
        key = (level, to_key(groups))
        roles = self._reach_cache.get(key)
        if roles is None:
            roles = self.superusers[level]
            for position in list_bits(groups):
                roles |= self._reaching[level].get(position, 0)
            # The members of a single group, which is a power of two, are stored already.
            if groups & (groups - 1):
                self._reach_cache[key] = roles
        return roles | (holders & self.all)

    def find_users(self, holders: RoleSet) -> Users:
        """Return the roles that have the privileges of any of ``holders``, immediately and after SET ROLE."""
        return Users(self.reach(IMMEDIATE, holders), self.reach(AFTER_SET_ROLE, holders))

    def find_members(self, role: RoleSet) -> RoleSet:
        """Return a role and the members that have its privileges, with or without SET ROLE."""
        return self.find_reaching(AFTER_SET_ROLE, role)

    def find_reaching(self, level: int, role: RoleSet) -> RoleSet:
        """Return a role and the roles that get its privileges through memberships, rather than as superusers."""
        return (role & self.all) | self._reaching[level].get(_get_position(role), 0)

    def find_setting(self, level: int, role: RoleSet) -> RoleSet:
        """Return a role and the roles that can SET ROLE to it through memberships, rather than as superusers."""
        return role | self._becoming[level].get(_get_position(role), 0)

    def find_becoming(self, level: int, oid: int) -> RoleSet:
        """Return the role with this OID and the roles that can SET ROLE to it at a level, including superusers."""
        return self.find_setting(level, self.bits[oid]) | self.superusers[level]

    def find_acting(self, roles: RoleSet) -> RoleSet:
        """Return ``roles`` and the members that can SET ROLE to one of them."""
        key = to_key(roles)
        if key not in self._acting_cache:
            acting = roles
            for position in list_bits(roles & self.settable):
                acting |= self._becoming[AFTER_SET_ROLE][position]
            self._acting_cache[key] = acting
        return self._acting_cache[key]

    def find_bypassing(self, table_owner: RoleSet, *, forced: bool) -> RoleSet:
        """Return the roles that are exempt from a table's row security (``check_enable_rls`` in rls.c).

        ``forced`` says whether the table has FORCE ROW LEVEL SECURITY.
        """
        if forced:
            return self._bypassing
        return self._bypassing | self.reach(IMMEDIATE, table_owner)

    def find_regrouped(self, other: RoleGraph) -> RoleSet:
        """Return the roles whose effective members differ in another graph with the same ``names``.

        Superusers have the privileges of all roles, so the result is EVERY_ROLE if the superusers differ.
        """
        regrouped = self.all ^ other.all
        for level in (IMMEDIATE, AFTER_SET_ROLE):
            if self.superusers[level] != other.superusers[level]:
                return EVERY_ROLE
            members = self._reaching[level]
            other_members = other._reaching[level]
            for position in members.keys() | other_members.keys():
                if members.get(position) != other_members.get(position):
                    regrouped |= 1 << position
        return regrouped

    def _assign_positions(self) -> dict[int, int]:
        """Append the new roles to ``names``, and return each role's bit position by OID."""
        roles = self._state.roles.values()
        new_names = {role.name for role in roles}.difference(self.names)
        if not self.names:
            self.names.append("PUBLIC")
        self.names.extend(sorted(new_names))

        positions = {name: position for position, name in enumerate(self.names)}
        return {**{role.oid: positions[role.name] for role in roles}, PUBLIC_OID: _get_position(PUBLIC_BIT)}

    def _add_role(self, role: Role) -> None:
        bit = self.bits[role.oid]
        self.all |= bit
        if role.superuser:
            self.superusers[IMMEDIATE] |= bit
        # CONNECTION LIMIT is not enforced for superusers.
        if role.login and (role.superuser or role.connection_limit != 0):
            self.logins |= bit
        if is_predefined(role.name) or role.name == self._state.server.audit_role:
            self.unreported |= bit

    def _group_by_memberships(self) -> Iterable[list[int]]:
        """Group the OIDs of the roles that have identical memberships."""
        groups: dict[object, list[int]] = defaultdict(list)
        for role in self._state.roles.values():
            inherited = tuple(self.memberships.find_direct_groups(role.oid, "inherit"))
            settable = tuple(self.memberships.find_direct_groups(role.oid, "set"))
            administered = frozenset(self.memberships.find_administered(role.oid))
            # Before PostgreSQL 16, a role with CREATEROLE reaches every role but itself, so no two of them are
            # equivalent.
            identity = role.oid if role.createrole else None
            groups[inherited, settable, administered, identity].append(role.oid)
        return groups.values()

    def _add_memberships(self, representative: int, members: RoleSet) -> None:
        """Record the groups of ``members``, which all have the same memberships as ``representative``."""
        inherited, reached = self.memberships.find_reached(representative)
        for group in reached:
            if group != representative:
                level = IMMEDIATE if group in inherited else AFTER_SET_ROLE
                self._add_reaching(level, group, members)
        for group in self.memberships.find_settable(representative):
            if group != representative:
                self._add_becoming(AFTER_SET_ROLE, group, members)

        for grantable in self.memberships.find_self_grantable(representative):
            _inherited, reached = self.memberships.find_reached(grantable)
            for group in reached:
                self._add_reaching(AFTER_SELF_GRANT, group, members)
            for group in self.memberships.find_settable(grantable):
                self._add_becoming(AFTER_SELF_GRANT, group, members)

    def _add_reaching(self, level: int, group: int, members: RoleSet) -> None:
        _add_members(self._reaching[level], self._positions[group], members)
        if self._state.roles[group].name in AS_GOOD_AS_SUPERUSERS:
            self.superusers[AFTER_SELF_GRANT] |= members

    def _add_becoming(self, level: int, group: int, members: RoleSet) -> None:
        _add_members(self._becoming[level], self._positions[group], members)
        if self._state.roles[group].superuser:
            self.superusers[level] |= members

    def _include_lower_levels(self) -> None:
        for level in (AFTER_SET_ROLE, AFTER_SELF_GRANT):
            self.superusers[level] |= self.superusers[level - 1]
            for closure in (self._reaching, self._becoming):
                for position, members in closure[level - 1].items():
                    _add_members(closure[level], position, members)
