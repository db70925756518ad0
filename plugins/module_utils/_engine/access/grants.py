# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Find out which roles hold a privilege: by a grant, a membership, PUBLIC, a predefined role, or as a superuser."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Mapping, Sequence
from typing import NamedTuple, Optional

from ..common.privileges import KINDS
from ..model.acl import Acl
from ..model.acl_lookup import list_shared_groups
from ..model.snapshot import ObjectList, Snapshot
from .role_sets import AFTER_SELF_GRANT, IMMEDIATE, RoleGraph, RoleSet

#: What an owner can do beside its privileges: alter and drop the object, and grant privileges on it.
OWNS = "OWNER"

TABLE_KINDS = ("table", "view", "materialized_view")
_RELATIONS = (*TABLE_KINDS, "sequence")

#: What predefined roles can do everywhere, whatever ACLs say: privilege and kinds (pg_class_aclmask_ext and its like in
#: aclchk.c). On a sequence, UPDATE is what UPDATE on a table is.
PREDEFINED_PRIVILEGES: Mapping[str, Sequence[tuple[str, Sequence[str]]]] = {
    "pg_read_all_data": (("SELECT", (*_RELATIONS, "large_object")), ("USAGE", ("schema",))),
    "pg_write_all_data": (
        ("INSERT", TABLE_KINDS),
        ("UPDATE", (*_RELATIONS, "large_object")),
        ("DELETE", TABLE_KINDS),
        ("USAGE", ("schema",)),
    ),
    "pg_maintain": (("MAINTAIN", TABLE_KINDS),),
}

#: The first version in which predefined roles reach a kind, if the kind is older.
REACHED_SINCE = {"large_object": 19}

#: What a group of objects is: kind, name of the schema, and column.
GroupKey = tuple[str, Optional[str], Optional[str]]


#: Sets of roles by privilege. Privileges with an empty set are omitted.
RolesByPrivilege = tuple[tuple[str, RoleSet], ...]


class Conditions(NamedTuple):
    """What determines, beside the ACL, who can use an object.

    Attributes:
        limits: By privilege and level, the only roles for which any statement can work.
        failing: The roles whose ordinary statements fail for lack of a privilege that is needed indirectly.
        no_policy: The roles to which row security applies without a permissive policy.
        referenced: Stored expressions use the object, which takes no USAGE on its schema.
    """

    limits: tuple[tuple[str, tuple[RoleSet, ...]], ...] = ()
    failing: RolesByPrivilege = ()
    no_policy: RolesByPrivilege = ()
    referenced: bool = False


UNCONDITIONAL = Conditions()

#: By privilege, the roles that hold it, and those that hold its grant option.
_Holders = tuple[Mapping[str, RoleSet], Mapping[str, RoleSet]]

_SYSTEM_COLUMNS = frozenset({"tableoid", "cmax", "xmax", "cmin", "xmin", "ctid"})


class AccessGroup(NamedTuple):
    """Objects with the same owner, ACL and conditions.

    ``holders`` has the roles that hold each privilege themselves, and ``grant_options`` those with its grant option.
    """

    owner: RoleSet
    holders: Mapping[str, RoleSet]
    members: ObjectList
    conditions: Conditions = UNCONDITIONAL
    grant_options: Mapping[str, RoleSet] = {}


class Grants:
    """The privileges that roles hold in a state, according to ACLs and memberships.

    Args:
        state: The state, with all objects of interest.
        names: See ``Roles``.
    """

    def __init__(self, state: Snapshot, names: list[str] | None = None) -> None:
        self.state = state
        self.roles = RoleGraph(state, names)
        self._version = state.server.version
        #: By kind and privilege, the predefined roles that have it on all objects.
        self.everywhere = {kind: self._find_everywhere(state, kind) for kind in KINDS}
        self._holders: dict[tuple[str, str | None, int], tuple[Acl, _Holders]] = {}
        self.objects: dict[GroupKey, list[AccessGroup]] = defaultdict(list)
        #: By name.
        self.schemas: dict[str, AccessGroup] = {}
        self._indexes: dict[GroupKey, Mapping[int, AccessGroup]] = {}
        self._columns: dict[tuple[str, str | None], dict[int, tuple[AccessGroup, ...]]] | None = None
        for group in (*list_shared_groups(state), *state.groups):
            schema = None if group.schema is None else state.schemas[group.schema].name
            holders, options = self._find_holders(group.kind, group.column, group.acl)
            alike = AccessGroup(self.roles.bits.get(group.owner, 0), holders, group.members, grant_options=options)
            self.objects[group.kind, schema, group.column].append(alike)
            if group.kind == "schema":
                self.schemas[group.members.objects()[0].name] = alike

    def _find_everywhere(self, state: Snapshot, kind: str) -> dict[str, RoleSet]:
        found: dict[str, RoleSet] = defaultdict(int)
        if self._version >= REACHED_SINCE.get(kind, 0):
            for name, rights in PREDEFINED_PRIVILEGES.items():
                role = state.role_oid(name)
                for privilege, kinds in rights:
                    if role is not None and kind in kinds:
                        found[privilege] |= self.roles.bits[role]
        return found

    def _find_holders(self, kind: str, column: str | None, acl: Acl) -> _Holders:
        """Return who holds each privilege, once for each ACL: groups of several schemas often share it."""
        key = kind, column, id(acl)
        if key not in self._holders:
            found: dict[str, RoleSet] = {} if column else dict(self.everywhere[kind])
            options: dict[str, RoleSet] = {}
            for (grantee, privilege, _grantor), has_option in acl.entries.items():
                role = self.roles.bits.get(grantee, 0)
                found[privilege] = found.get(privilege, 0) | role
                if has_option:
                    options[privilege] = options.get(privilege, 0) | role
            # The ACL is kept, so that no other one gets its id.
            self._holders[key] = acl, (found, options)
        return self._holders[key][1]

    def index(self, key: GroupKey) -> Mapping[int, AccessGroup]:
        """Return the objects of a key by their OIDs."""
        if key not in self._indexes:
            found = self.objects.get(key, [])
            self._indexes[key] = {item.oid: alike for alike in found for item in alike.members.objects()}
        return self._indexes[key]

    def find_columns(self, kind: str, schema: str | None) -> Mapping[int, tuple[AccessGroup, ...]]:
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

    def find_granted(self, level: int, alike: AccessGroup, privilege: str) -> RoleSet:
        """Return who has a privilege on the objects alone, as has_table_privilege() and its like say it."""
        holders = alike.owner if privilege == OWNS else alike.holders.get(privilege, 0)
        # An owner can grant itself everything.
        return self.roles.reach(level, holders | alike.owner if level == AFTER_SELF_GRANT else holders)

    def find_schema_users(self, level: int, name: str) -> RoleSet:
        """Return who can use what lies in a schema."""
        return self.find_granted(level, self.schemas[name], "USAGE") if name in self.schemas else 0

    def find_connecting(self) -> RoleSet:
        """Return who can connect to this database."""
        database = self.state.server.database_oid
        return self.find_granted(IMMEDIATE, self.index(("database", None, None))[database], "CONNECT")
