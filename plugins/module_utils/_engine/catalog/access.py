# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Find out who can do what, whatever the way: by a grant, a group, PUBLIC, a predefined role, or as a superuser.

A set of roles is an int with one bit for each role, and objects stay in the groups that the catalog query makes. So
nothing grows with roles times objects.
"""

from __future__ import annotations

from collections import defaultdict
from typing import Dict, Iterator, List, Mapping, NamedTuple, Optional, Sequence, Tuple

from ..common.grouping import group_by
from ..common.privileges import KINDS, PUBLIC_OID, is_predefined
from .acl import Acl
from .acl_lookup import shared_groups
from .memberships import Memberships
from .obstacles import NO_POLICY, Obstacle, unite
from .prerequisites import Prerequisites
from .state import Members, State

#: A set of roles: the bit with the role's number in ``Roles.names`` is set.
RoleSet = int

#: How a role comes to a privilege: it has it, it has it after SET ROLE, or it can get it (by a GRANT to itself, or as
#: owner). Each level includes those before it.
HAS, AFTER_SET_ROLE, CAN_GET = LEVELS = range(3)

#: What an owner can do beside its privileges: alter and drop the object, and grant privileges on it.
OWNS = "OWNER"

#: PUBLIC's bit.
EVERYBODY: RoleSet = 1

_TABLES = ("table", "view", "materialized_view")
_RELATIONS = (*_TABLES, "sequence")

#: Privileges that can be granted on these kinds, but do nothing.
NO_EFFECT = {
    "view": frozenset({"TRUNCATE", "REFERENCES", "MAINTAIN"}),
    "materialized_view": frozenset({"INSERT", "UPDATE", "DELETE", "TRUNCATE", "REFERENCES", "TRIGGER"}),
}

#: The privileges that can have prerequisites, by kind.
_WITH_PREREQUISITES = {
    "table": ("SELECT", "INSERT", "UPDATE", "DELETE", "TRUNCATE"),
    "view": ("SELECT", "INSERT", "UPDATE", "DELETE"),
    "function": ("EXECUTE",),
}

#: What predefined roles can do everywhere, whatever ACLs say: privilege and kinds (pg_class_aclmask_ext and its like in
#: aclchk.c). On a sequence, UPDATE is what UPDATE on a table is.
EVERYWHERE: Mapping[str, Sequence[Tuple[str, Sequence[str]]]] = {
    "pg_read_all_data": (("SELECT", (*_RELATIONS, "large_object")), ("USAGE", ("schema",))),
    "pg_write_all_data": (
        ("INSERT", _TABLES),
        ("UPDATE", (*_RELATIONS, "large_object")),
        ("DELETE", _TABLES),
        ("USAGE", ("schema",)),
    ),
    "pg_maintain": (("MAINTAIN", _TABLES),),
}

#: The first version in which predefined roles reach a kind, if the kind is older.
REACHED_SINCE = {"large_object": 19}

#: Members of these can run programs or write files as the server's own user, and so become superusers (PostgreSQL
#: documentation, "Predefined Roles").
AS_GOOD_AS_SUPERUSERS = frozenset({"pg_execute_server_program", "pg_write_server_files"})


def list_bits(roles: RoleSet) -> Iterator[int]:
    """Return the numbers of the roles in a set."""
    while roles:
        yield (roles & -roles).bit_length() - 1
        roles &= roles - 1


class Roles:
    """Who can act as whom in a state.

    ``names``: the roles by their numbers. Pass the list of another state to compare the two; new roles are added to it.
    Roles with the same memberships are followed once: 500 logins take 10 ms, and 10,500 in ten groups each 0.4 s.
    """

    def __init__(self, state: State, names: Optional[List[str]] = None) -> None:
        self.names = [] if names is None else names
        self._state = state
        self._memberships = Memberships(state)
        known = set(self.names)
        if not known:
            self.names.append("PUBLIC")
        self.names += sorted(role.name for role in state.roles.values() if role.name not in known)
        numbers = {name: number for number, name in enumerate(self.names)}
        self.bits: Dict[int, RoleSet] = {role.oid: 1 << numbers[role.name] for role in state.roles.values()}
        self.bits[PUBLIC_OID] = EVERYBODY
        #: All roles and PUBLIC, those that can log in, and those whose access is not reported: PostgreSQL's own and the
        #: one for pgaudit.
        self.all: RoleSet = EVERYBODY
        self.logins: RoleSet = 0
        self.unseen: RoleSet = 0
        #: By level, the superusers, and who can become one.
        self.superusers: List[RoleSet] = [0 for _level in LEVELS]
        #: By level and role, who has its privileges, and who can become it.
        self._reaching: List[Dict[RoleSet, RoleSet]] = [defaultdict(int) for _level in LEVELS]
        self._becoming: List[Dict[RoleSet, RoleSet]] = [defaultdict(int) for _level in LEVELS]
        self._known: Dict[Tuple[int, RoleSet], RoleSet] = {}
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
            self.unseen |= bit if unseen else 0
            self.superusers[HAS] |= bit if role.superuser else 0
            self._reaching[HAS][bit] |= bit
            direct = [tuple(memberships.find_direct_groups(role.oid, by)) for by in ("inherit", "set")]
            # Until PostgreSQL 15, a role with CREATEROLE can take all roles but itself.
            key = *direct, frozenset(memberships.find_administered(role.oid)), role.oid if role.createrole else None
            alike[key].append(role.oid)
        for members in alike.values():
            self._add_ways(members[0], sum(self.bits[role] for role in members))
        self._reaching[HAS][EVERYBODY] = self.all
        for level in (AFTER_SET_ROLE, CAN_GET):
            self.superusers[level] |= self.superusers[level - 1]
            for sets in (self._reaching, self._becoming):
                for holder, held in sets[level - 1].items():
                    sets[level][holder] |= held

    def _add_ways(self, role: int, members: RoleSet) -> None:
        """Note what the members reach, who are in the same groups as a role."""
        memberships = self._memberships
        inherited, after = memberships.find_reached(role)
        reached = [(HAS if group in inherited else AFTER_SET_ROLE, group) for group in after if group != role]
        become = [(AFTER_SET_ROLE, group) for group in memberships.find_settable(role) if group != role]
        for taken in memberships.find_takeable(role):
            reached += [(CAN_GET, group) for group in memberships.find_reached(taken)[1]]
            become += [(CAN_GET, group) for group in memberships.find_settable(taken)]
        for level, group in reached:
            self._reaching[level][self.bits[group]] |= members
            if self._state.roles[group].name in AS_GOOD_AS_SUPERUSERS:
                self.superusers[CAN_GET] |= members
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

    def find_able(self, holders: RoleSet) -> Tuple[RoleSet, RoleSet]:
        """Return who has what these roles hold, and who has it at least after SET ROLE."""
        return self.reach(HAS, holders), self.reach(AFTER_SET_ROLE, holders)

    def find_moved(self, other: Roles) -> RoleSet:
        """Return the roles whose privileges other roles have in another state with the same names."""
        moved: RoleSet = 0
        for level in (HAS, AFTER_SET_ROLE):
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


#: What a group of objects is: kind, name of the schema, and column.
Key = Tuple[str, Optional[str], Optional[str]]


#: Sets of roles by privilege. Privileges with an empty set are omitted.
RolesByPrivilege = Tuple[Tuple[str, RoleSet], ...]


class Conditions(NamedTuple):
    """What determines, beside the ACL, who can use an object.

    Attributes:
        limits: By privilege and level, the only roles for which any statement can work.
        failing: The roles whose ordinary statements fail for lack of a privilege that is needed indirectly.
        no_policy: The roles to which row security applies without a permissive policy.
        referenced: Stored expressions use the object, which takes no USAGE on its schema.
    """

    limits: Tuple[Tuple[str, Tuple[RoleSet, ...]], ...] = ()
    failing: RolesByPrivilege = ()
    no_policy: RolesByPrivilege = ()
    referenced: bool = False


_UNCONDITIONAL = Conditions()

#: By privilege, the roles that hold it, and those that hold its grant option.
_Holders = Tuple[Mapping[str, RoleSet], Mapping[str, RoleSet]]

_SYSTEM_COLUMNS = frozenset({"tableoid", "cmax", "xmax", "cmin", "xmin", "ctid"})


class Alike(NamedTuple):
    """Objects with the same owner, ACL and conditions.

    ``holders`` has the roles that hold each privilege themselves, and ``grant_options`` those with its grant option.
    """

    owner: RoleSet
    holders: Mapping[str, RoleSet]
    members: Members
    conditions: Conditions = _UNCONDITIONAL
    grant_options: Mapping[str, RoleSet] = {}


class Access:
    """Who can do what in a state. ``names`` as in ``Roles``."""

    def __init__(self, state: State, names: Optional[List[str]] = None) -> None:
        self.state = state
        self.roles = Roles(state, names)
        self._version = state.server.version
        #: By kind and privilege, the predefined roles that have it on all objects.
        self.everywhere = {kind: self._find_everywhere(state, kind) for kind in KINDS}
        self._holders: Dict[Tuple[str, Optional[str], int], Tuple[Acl, _Holders]] = {}
        self.objects: Dict[Key, List[Alike]] = defaultdict(list)
        #: By name.
        self.schemas: Dict[str, Alike] = {}
        self._indexes: Dict[Key, Mapping[int, Alike]] = {}
        self._columns: Optional[Dict[Tuple[str, Optional[str]], Dict[int, Tuple[Alike, ...]]]] = None
        for group in (*shared_groups(state), *state.groups):
            schema = None if group.schema is None else state.schemas[group.schema].name
            holders, options = self._find_holders(group.kind, group.column, group.acl)
            alike = Alike(self.roles.bits.get(group.owner, 0), holders, group.members, grant_options=options)
            self.objects[group.kind, schema, group.column].append(alike)
            if group.kind == "schema":
                self.schemas[group.members.objects()[0].name] = alike
        self._prerequisites = Prerequisites(self)
        if any(state.code_use):
            self._split_by_conditions()

    def _split_by_conditions(self) -> None:
        """Split groups with the same ACL whose objects have different conditions."""
        code = self.state.code_use
        candidates = {use.view for use in code.views}
        candidates.update(code.trigger_functions, code.referenced, code.function_calls, code.row_security)
        candidates.update(relation for relation, _privilege in (*code.relation_calls, *code.foreign_keys))
        split: dict[Key, list[Alike]] = {}
        for key, groups in self.objects.items():
            if key[0] in (*_TABLES, "function"):
                split[key] = [part for alike in groups for part in self._split(key[0], alike, candidates)]
        self.objects.update(split)
        self._indexes.clear()

    def _split(self, kind: str, alike: Alike, candidates: set[int]) -> list[Alike]:
        by_conditions = group_by(
            alike.members.objects(),
            lambda item: self._find_conditions(kind, item.oid) if item.oid in candidates else _UNCONDITIONAL,
        )
        if len(by_conditions) == 1:
            return [alike._replace(conditions=next(iter(by_conditions)))]
        return [
            alike._replace(members=Members.of(items), conditions=conditions)
            for conditions, items in by_conditions.items()
        ]

    def _find_conditions(self, kind: str, oid: int) -> Conditions:
        limits, failing, no_policy = [], [], []
        for privilege in _WITH_PREREQUISITES.get(kind, ()):
            obstacles = self.list_obstacles(kind, oid, privilege)
            if not obstacles:
                continue
            # A higher level reaches more privileges, so it has no obstacles that the first one lacks.
            if any(obstacle.absolute for obstacle in obstacles):
                by_level = [self.list_obstacles(kind, oid, privilege, level) for level in LEVELS]
                excluded = [unite(obstacle for obstacle in found if obstacle.absolute) for found in by_level]
                limits.append((privilege, tuple(self.roles.all & ~roles for roles in excluded)))
            refused = unite(obstacle for obstacle in obstacles if obstacle.raises and not obstacle.absolute)
            if refused:
                failing.append((privilege, refused))
            without_rows = unite(obstacle for obstacle in obstacles if obstacle.code == NO_POLICY)
            if without_rows:
                no_policy.append((privilege, without_rows))
        return Conditions(tuple(limits), tuple(failing), tuple(no_policy), oid in self.state.code_use.referenced)

    def list_obstacles(self, kind: str, oid: int, privilege: str, level: int = HAS) -> Sequence[Obstacle]:
        """Return why roles that hold a privilege, and USAGE on the schema, still cannot use an object."""
        if privilege not in _WITH_PREREQUISITES.get(kind, ()):
            return ()
        prerequisites = self._prerequisites
        if kind != "function":
            relation = prerequisites.lookup.find_relation(oid)
            return prerequisites.for_relation(relation, privilege, level) if relation else ()
        if oid in self.state.code_use.trigger_functions:
            return (Obstacle("no_effect", "only a trigger can call it", self.roles.all, absolute=True),)
        function = prerequisites.lookup.find_function(oid)
        return prerequisites.for_function(function) if function else ()

    @staticmethod
    def is_reachable_by_oid(key: Key, alike: Alike) -> bool:
        """Return whether a privilege on the objects matters even without USAGE on their schema.

        That holds for all sequences, because nextval() takes an OID, and for all types, because CREATE TABLE AS takes
        them from a query.
        """
        return key[0] in ("sequence", "type") or alike.conditions.referenced

    def _find_everywhere(self, state: State, kind: str) -> Dict[str, RoleSet]:
        found: Dict[str, RoleSet] = defaultdict(int)
        if self._version >= REACHED_SINCE.get(kind, 0):
            for name, rights in EVERYWHERE.items():
                role = state.role_oid(name)
                for privilege, kinds in rights:
                    if role is not None and kind in kinds:
                        found[privilege] |= self.roles.bits[role]
        return found

    def _find_holders(self, kind: str, column: Optional[str], acl: Acl) -> _Holders:
        """Return who holds each privilege, once for each ACL: groups of several schemas often share it."""
        key = kind, column, id(acl)
        if key not in self._holders:
            found: Dict[str, RoleSet] = {} if column else dict(self.everywhere[kind])
            options: Dict[str, RoleSet] = {}
            for (grantee, privilege, _grantor), has_option in acl.entries.items():
                role = self.roles.bits.get(grantee, 0)
                found[privilege] = found.get(privilege, 0) | role
                if has_option:
                    options[privilege] = options.get(privilege, 0) | role
            # The ACL is kept, so that no other one gets its id.
            self._holders[key] = acl, (found, options)
        return self._holders[key][1]

    def index(self, key: Key) -> Mapping[int, Alike]:
        """Return the objects of a key by their OIDs."""
        if key not in self._indexes:
            found = self.objects.get(key, [])
            self._indexes[key] = {item.oid: alike for alike in found for item in alike.members.objects()}
        return self._indexes[key]

    def find_columns(self, kind: str, schema: Optional[str]) -> Mapping[int, Tuple[Alike, ...]]:
        """Return the user columns with an ACL, by the OIDs of their tables."""
        if self._columns is None:
            self._columns = defaultdict(lambda: defaultdict(tuple))
            for key, found in self.objects.items():
                for alike in found if key[2] and key[2] not in _SYSTEM_COLUMNS else ():
                    for item in alike.members.objects():
                        self._columns[key[:2]][item.oid] += (alike,)
        return self._columns.get((kind, schema), {})

    def find_everywhere(self, level: int, kind: str, privilege: str) -> RoleSet:
        """Return who has a privilege on every object of a kind."""
        return self.roles.reach(level, self.everywhere[kind].get(privilege, 0))

    def find_granted(self, level: int, alike: Alike, privilege: str) -> RoleSet:
        """Return who has a privilege on the objects alone, as has_table_privilege() and its like say it."""
        holders = alike.owner if privilege == OWNS else alike.holders.get(privilege, 0)
        # An owner can grant itself everything.
        return self.roles.reach(level, holders | alike.owner if level == CAN_GET else holders)

    def find_able(self, level: int, key: Key, alike: Alike, privilege: str) -> RoleSet:
        """Return who can use a privilege: what lies in a schema also takes USAGE there.

        USAGE of one role and SELECT of another are enough, even if each takes SET ROLE: PREPARE as the first one, and
        EXECUTE as the second. ``Conditions.failing`` does not count here, because some statement may still work.
        """
        able = self.find_granted(level, alike, privilege)
        if key[0] == "sequence" and privilege == "USAGE":
            # UPDATE is enough for nextval().
            able |= self.find_granted(level, alike, "UPDATE")
        for name, sets in alike.conditions.limits:
            able &= sets[level] if name == privilege else able
        return able if key[1] is None else able & self.find_schema_users(level, key[1])

    def find_schema_users(self, level: int, name: str) -> RoleSet:
        """Return who can use what lies in a schema."""
        return self.find_granted(level, self.schemas[name], "USAGE") if name in self.schemas else 0

    def find_connecting(self) -> RoleSet:
        """Return who can connect to this database."""
        database = self.state.server.database_oid
        return self.find_granted(HAS, self.index(("database", None, None))[database], "CONNECT")
