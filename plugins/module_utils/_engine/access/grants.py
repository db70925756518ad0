# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Compute which roles hold a privilege through a grant, a membership, PUBLIC, a predefined role or SUPERUSER."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from typing import NamedTuple

from ..common.privileges import KINDS
from ..model.acl import Acl
from ..model.acl_lookup import list_shared_groups
from ..model.objects import ObjectGroup, ObjectList
from ..model.snapshot import Snapshot
from .role_sets import AFTER_SELF_GRANT, AFTER_SET_ROLE, IMMEDIATE, RoleGraph, RoleSet, Users

#: The pseudo-privilege of ownership, which allows altering and dropping an object and granting privileges on it.
OWNS = "OWNER"

TABLE_KINDS = ("table", "view", "materialized_view")
RELATION_KINDS = (*TABLE_KINDS, "sequence")

#: The privileges that each predefined role has regardless of ACLs, with the object kinds that they apply to
#: (pg_class_aclmask_ext and related functions in aclchk.c, which treat sequences like tables).
PREDEFINED_PRIVILEGES: Mapping[str, Sequence[tuple[str, Sequence[str]]]] = {
    "pg_read_all_data": (("SELECT", (*RELATION_KINDS, "large_object")), ("USAGE", ("schema",))),
    "pg_write_all_data": (
        ("INSERT", TABLE_KINDS),
        ("UPDATE", (*RELATION_KINDS, "large_object")),
        ("DELETE", TABLE_KINDS),
        ("USAGE", ("schema",)),
    ),
    "pg_maintain": (("MAINTAIN", TABLE_KINDS),),
}

#: The first major version in which predefined roles cover a kind, for kinds that they did not always cover.
PREDEFINED_SINCE = {"large_object": 19}

_SYSTEM_COLUMNS = frozenset({"tableoid", "cmax", "xmax", "cmin", "xmin", "ctid"})

#: Pairs of a privilege and a nonempty set of roles. Unlike a dictionary, this is hashable.
RolesByPrivilege = tuple[tuple[str, RoleSet], ...]


def list_predefined_privileges(state: Snapshot) -> Iterator[tuple[int, str, str]]:
    """Yield the OID of a predefined role, a kind of object and a privilege that it has on all such objects."""
    version = state.server.version
    for name, privileges in PREDEFINED_PRIVILEGES.items():
        oid = state.role_oid(name)
        if oid is None:
            continue
        for privilege, kinds in privileges:
            for kind in kinds:
                if version >= max(KINDS[kind].privileges[privilege], PREDEFINED_SINCE.get(kind, 0)):
                    yield oid, kind, privilege


class GroupKey(NamedTuple):
    """The kind and location of a group of objects.

    Attributes:
        kind: A key of ``KINDS``, or "role" for memberships.
        schema: The schema's name, or None for objects outside schemas.
        column: The column's name, or None for the objects themselves.
    """

    kind: str
    schema: str | None = None
    column: str | None = None


class Conditions(NamedTuple):
    """The conditions other than the ACL that determine which roles can use an object.

    Attributes:
        limits: By privilege and level, the only roles for which any statement can succeed.
        failing: The roles whose ordinary statements fail because an indirectly required privilege is missing.
        no_policy: The roles that are subject to row security and have no permissive policy.
        referenced: Whether stored expressions use the object, which requires no USAGE on its schema.
    """

    limits: tuple[tuple[str, tuple[RoleSet, ...]], ...] = ()
    failing: RolesByPrivilege = ()
    no_policy: RolesByPrivilege = ()
    referenced: bool = False


UNCONDITIONAL = Conditions()


class AccessGroup(NamedTuple):
    """Objects with the same owner, ACL and conditions.

    Attributes:
        owner: The owner.
        holders: By privilege, its grantees and the predefined roles that have it. Their members are not included.
        members: The objects.
        conditions: The other conditions for using the objects.
        grant_options: By privilege, the grantees that have the grant option.
    """

    owner: RoleSet
    holders: Mapping[str, RoleSet]
    members: ObjectList
    conditions: Conditions = UNCONDITIONAL
    grant_options: Mapping[str, RoleSet] = {}


class _DecodedAcl(NamedTuple):
    """An ACL as role sets. It is cached by ``id(acl)``, and keeps the ACL alive so that the ID is not reused."""

    acl: Acl
    holders: Mapping[str, RoleSet]
    grant_options: Mapping[str, RoleSet]


class Grants:
    """The privileges that roles hold according to ACLs and memberships.

    Args:
        state: The snapshot, including all objects of interest.
        names: See ``RoleGraph``.

    Attributes:
        state: The snapshot.
        roles: The closure of the memberships.
        predefined: By kind and privilege, the predefined roles that have the privilege on all objects.
        objects: All groups of objects, including schemas and databases.
        schemas: The group of each schema, by name.
    """

    def __init__(self, state: Snapshot, names: list[str] | None = None) -> None:
        self.state = state
        self.roles = RoleGraph(state, names)
        self.predefined = self._find_predefined_holders()
        self.objects: dict[GroupKey, list[AccessGroup]] = defaultdict(list)
        self.schemas: dict[str, AccessGroup] = {}
        self._decoded_acls: dict[tuple[str, bool, int], _DecodedAcl] = {}
        self._indexes: dict[GroupKey, Mapping[int, AccessGroup]] = {}
        self._columns: dict[GroupKey, dict[int, tuple[AccessGroup, ...]]] | None = None
        for group in (*list_shared_groups(state), *state.groups):
            self._add_group(group)

    def index(self, key: GroupKey) -> Mapping[int, AccessGroup]:
        """Return the group of each object under a key, by the object's OID."""
        if key not in self._indexes:
            by_oid = {}
            for group in self.objects.get(key, ()):
                for item in group.members.objects():
                    by_oid[item.oid] = group
            self._indexes[key] = by_oid
        return self._indexes[key]

    def get_database(self) -> AccessGroup:
        """Return the group of the connected database."""
        return self.index(GroupKey("database"))[self.state.server.database_oid]

    def find_columns(self, kind: str, schema: str | None) -> Mapping[int, tuple[AccessGroup, ...]]:
        """Return the user columns that have an ACL, by the OID of their table."""
        if self._columns is None:
            self._columns = self._index_columns()
        return self._columns.get(GroupKey(kind, schema), {})

    def find_predefined_users(self, level: int, kind: str, privilege: str) -> RoleSet:
        """Return the roles that have a privilege on all objects of a kind, regardless of ACLs."""
        return self.roles.reach(level, self.predefined[kind].get(privilege, 0))

    def find_granted(self, level: int, group: AccessGroup, privilege: str) -> RoleSet:
        """Return the roles that have a privilege on a group's objects, as has_table_privilege() would report it.

        USAGE on the schema is not considered. ``privilege`` can be OWNS.
        """
        if privilege == OWNS:
            return self.roles.reach(level, group.owner)
        holders = group.holders.get(privilege, 0)
        if level == AFTER_SELF_GRANT:
            # An owner can grant itself any privilege.
            holders |= group.owner
        return self.roles.reach(level, holders)

    def is_granted(self, role: int, group: AccessGroup, privilege: str) -> bool:
        """Return whether the role with this OID has a privilege on a group's objects without SET ROLE."""
        return bool(self.find_granted(IMMEDIATE, group, privilege) & self.roles.collect([role]))

    def find_granted_by(self, kind: str, acl: Acl, privilege: str) -> RoleSet:
        """Return the roles that have a privilege, without SET ROLE, on any object with this ACL."""
        return self.roles.reach(IMMEDIATE, self._decode_acl(kind, acl).holders.get(privilege, 0))

    def find_granted_users(self, group: AccessGroup, privilege: str) -> Users:
        """Return the result of ``find_granted`` without and with SET ROLE."""
        immediate = self.find_granted(IMMEDIATE, group, privilege)
        after_set_role = self.find_granted(AFTER_SET_ROLE, group, privilege)
        return Users(immediate, after_set_role)

    def find_schema_users(self, level: int, name: str) -> RoleSet:
        """Return the roles that have USAGE on a schema, or no roles if it does not exist."""
        if name not in self.schemas:
            return 0
        return self.find_granted(level, self.schemas[name], "USAGE")

    def find_connecting(self) -> RoleSet:
        """Return the roles that have CONNECT on the connected database."""
        return self.find_granted(IMMEDIATE, self.get_database(), "CONNECT")

    def _find_predefined_holders(self) -> dict[str, dict[str, RoleSet]]:
        holders: dict[str, dict[str, RoleSet]] = {kind: defaultdict(int) for kind in KINDS}
        for oid, kind, privilege in list_predefined_privileges(self.state):
            holders[kind][privilege] |= self.roles.bits[oid]
        return holders

    def _add_group(self, group: ObjectGroup) -> None:
        decoded = self._decode_acl(group.kind, group.acl, group.column)
        owner = self.roles.bits.get(group.owner, 0)
        access_group = AccessGroup(owner, decoded.holders, group.members, grant_options=decoded.grant_options)
        schema = None if group.schema is None else self.state.schemas[group.schema].name
        self.objects[GroupKey(group.kind, schema, group.column)].append(access_group)
        if group.kind == "schema":
            self.schemas[group.members.objects()[0].name] = access_group

    def _decode_acl(self, kind: str, acl: Acl, column: str | None = None) -> _DecodedAcl:
        # Groups in different schemas often share one ACL.
        key = (kind, bool(column), id(acl))
        if key in self._decoded_acls:
            return self._decoded_acls[key]
        holders: dict[str, RoleSet] = {}
        grant_options: dict[str, RoleSet] = {}
        if not column:
            holders.update(self.predefined[kind])
        for (grantee, privilege, _grantor), has_option in acl.entries.items():
            role = self.roles.bits.get(grantee, 0)
            holders[privilege] = holders.get(privilege, 0) | role
            if has_option:
                grant_options[privilege] = grant_options.get(privilege, 0) | role
        self._decoded_acls[key] = _DecodedAcl(acl, holders, grant_options)
        return self._decoded_acls[key]

    def _index_columns(self) -> dict[GroupKey, dict[int, tuple[AccessGroup, ...]]]:
        columns: dict[GroupKey, dict[int, tuple[AccessGroup, ...]]] = {}
        for key, groups in self.objects.items():
            if not key.column or key.column in _SYSTEM_COLUMNS:
                continue
            by_table = columns.setdefault(GroupKey(key.kind, key.schema), defaultdict(tuple))
            for group in groups:
                for table in group.members.objects():
                    by_table[table.oid] += (group,)
        return columns
