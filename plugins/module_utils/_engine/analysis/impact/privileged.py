# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Determine which roles are privileged: those that can reach a superuser-like capability or an owner."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterator, Mapping, Set
from typing import NamedTuple

from ...common.grouping import group_by
from ...common.privileges import PUBLIC_OID, SHARED_KINDS, is_predefined
from ...common.services import API_ROLES, MARKER_GROUPS
from ...model.acl_lookup import list_shared_groups
from ...model.memberships import DATABASE_OWNER, Memberships
from ...model.not_read import require
from ...model.policy import TemporaryAccessPolicy
from ...model.snapshot import Snapshot

#: What each role attribute allows.
ATTRIBUTE_DANGERS = {
    "SUPERUSER": "do anything on the server",
    "CREATEROLE": "create and administer roles",
    "REPLICATION": "copy all data in the cluster",
    "BYPASSRLS": "bypass row security",
}

#: What privileges on parameters or in ``pg_catalog`` allow.
RESTRICTED_FEATURES = "use restricted features of the server"

_GROUP_DANGERS = {
    "pg_execute_server_program": "run programs on the server",
    "pg_write_server_files": "write files on the server",
    "pg_read_server_files": "read files on the server",
    "pg_write_all_data": "modify every table in the cluster",
    "pg_read_all_data": "read every table in the cluster",
}
_INHERITED_SUPERUSER = "use the privileges of a superuser"
_ADMINISTRATIVE = "use administrative privileges"

#: Any other predefined role or role of a cloud service is privileged.
_ROUTINE_GROUPS = {
    *API_ROLES,
    *MARKER_GROUPS,
    "pg_database_owner",
    "pg_monitor",
    "pg_read_all_settings",
    "pg_read_all_stats",
    "pg_stat_scan_tables",
    "pg_use_reserved_connections",
}

#: The capabilities of administrators, next to which the others are not worth stating, with the strongest first.
SUPREME = (ATTRIBUTE_DANGERS["SUPERUSER"], _INHERITED_SUPERUSER, ATTRIBUTE_DANGERS["CREATEROLE"])

#: The values of ``Capability.kind`` that are not object types.
SPECIAL, OBJECTS = "special", "objects"


class Capability(NamedTuple):
    """An ownership, role attribute, predefined role or restricted privilege that makes a role privileged.

    Attributes:
        kind: OBJECTS for owning objects in a schema, the type of an owned object outside schemas, or else SPECIAL.
        name: The name of that schema or object or, for SPECIAL, what the role can do.
        local: Whether it is limited to the connected database.
    """

    kind: str
    name: str
    local: bool = False


class PrivilegedRoles:
    """The capabilities of the roles in a snapshot, by OID. Objects that the plan creates confer none.

    Args:
        state: The snapshot, with the objects of all schemas.
        policies: The policies for temporary access, by group.
    """

    def __init__(self, state: Snapshot, policies: Mapping[str, TemporaryAccessPolicy]) -> None:
        self._state = state
        self._memberships = Memberships(state)
        self._inheritable: dict[int, set[Capability]] = defaultdict(set)
        # Owning the database implies the ownerships of pg_database_owner in it.
        alias = state.role_oid(DATABASE_OWNER)
        owners = [
            (oid, capability) for oid, capability in list_owners(state) if not (oid == alias and capability.local)
        ]
        for oid, capability in (*_list_reserved_roles(state), *_list_restricted_grantees(state), *owners):
            self._inheritable[oid].add(capability)
        self._requestable: dict[int, set[int]] = defaultdict(set)
        for group, policy in policies.items():
            if (group_oid := state.role_oid(group)) is not None:
                for oid in filter(None, map(state.role_oid, policy.eligible)):
                    self._requestable[oid].add(group_oid)
        self._rows = group_by(state.memberships, lambda row: row.member)
        self._capabilities: dict[int, frozenset[Capability]] = {}
        self._shared: dict[object, frozenset[Capability]] = {}

    def find_capabilities(self, role: int) -> frozenset[Capability]:
        """Return a role's capabilities, including those through SET ROLE, ADMIN OPTION or temporary access."""
        if role not in self._capabilities:
            # Roles without capabilities of their own have the same ones if they have the same memberships.
            has_own = role in self._inheritable or role in self._requestable or any(self._list_attributes(role))
            key = role if has_own else frozenset((row.group, row.options) for row in self._rows.get(role, ()))
            if key not in self._shared:
                self._shared[key] = frozenset(self._list_capabilities(role))
            self._capabilities[role] = self._shared[key]
        return self._capabilities[role]

    def _list_capabilities(self, role: int) -> Iterator[Capability]:
        memberships = self._memberships
        starts = {role}
        pending = [role]
        while pending:
            for group in memberships.find_groups(pending.pop()):
                pending += self._requestable.get(group, set()) - starts
                starts.update(self._requestable.get(group, ()))
        starts.update(*map(memberships.find_self_grantable, starts))
        usable: set[int] = set()
        settable: set[int] = set()
        for start in starts:
            usable |= memberships.find_reached(start)[1]
            settable |= memberships.find_settable(start)
        for oid in usable:
            yield from self._inheritable.get(oid, ())
        # Attributes are never inherited.
        for oid in settable & self._state.roles.keys():
            yield from self._list_attributes(oid)

    def _list_attributes(self, role: int) -> Iterator[Capability]:
        for attribute, danger in ATTRIBUTE_DANGERS.items():
            if getattr(self._state.roles[role], attribute.lower()):
                yield Capability(SPECIAL, danger)


def select_strongest(capabilities: Collection[Capability]) -> Set[Capability]:
    """Return only an administrator's strongest capability, and all capabilities of any other role."""
    for name in SUPREME:
        if Capability(SPECIAL, name) in capabilities:
            return {Capability(SPECIAL, name)}
    strongest = set(capabilities)
    if any(capability.kind == SPECIAL and capability.name in _GROUP_DANGERS.values() for capability in capabilities):
        strongest.discard(Capability(SPECIAL, _ADMINISTRATIVE))
    return strongest


def list_owners(state: Snapshot) -> Iterator[tuple[int, Capability]]:
    """Yield the owners of all databases and of the snapshot's existing objects, each with what it owns."""
    for name, owner in require(state.database_owners).items():
        yield owner, Capability("database", name)
    for group in state.groups:
        if group.schema is not None:
            yield group.owner, Capability(OBJECTS, state.schemas[group.schema].name, local=True)
    for group in list_shared_groups(state):
        for item in group.members.objects():
            if item.oid > 0 and group.kind != "database":
                yield group.owner, Capability(group.kind, item.name, local=group.kind not in SHARED_KINDS)


def _list_reserved_roles(state: Snapshot) -> Iterator[tuple[int, Capability]]:
    for oid, role in state.roles.items():
        if role.superuser:
            yield oid, Capability(SPECIAL, _INHERITED_SUPERUSER)
        elif (is_predefined(role.name) or state.is_provider(role.name)) and role.name not in _ROUTINE_GROUPS:
            yield oid, Capability(SPECIAL, _GROUP_DANGERS.get(role.name, _ADMINISTRATIVE))


def _list_restricted_grantees(state: Snapshot) -> Iterator[tuple[int, Capability]]:
    """Yield the roles that have been granted privileges on parameters or in ``pg_catalog``."""
    for oid, local in require(state.restricted_grantees):
        yield oid, Capability(SPECIAL, RESTRICTED_FEATURES, local)
    # These have the plan's own grants.
    for group in (*state.groups, *state.named):
        in_catalog = group.schema is not None and state.schemas[group.schema].name == "pg_catalog"
        if in_catalog or group.kind == "parameter":
            for grantee, _privilege, _grantor in group.acl.entries:
                if grantee != PUBLIC_OID and not is_predefined(state.ref(grantee).name):
                    yield grantee, Capability(SPECIAL, RESTRICTED_FEATURES, local=in_catalog)
