# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Find every privilege path to the access that an assertion restricts.

The search assumes the worst case. It ignores USAGE on schemas, because views, statistics and OIDs reach an object
without a name lookup.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import cached_property

from ...access.effective import EffectiveAccess
from ...access.grants import RELATION_KINDS
from ...access.object_lookup import LocatedObject
from ...access.role_sets import AFTER_SELF_GRANT, RoleSet
from ...common.privileges import ASSERTED_PRIVILEGES, DEFAULT_COVERS, ROW_WRITES, is_system_schema
from ...model.object_links import DATA_READERS, FILE_WRITERS, ObjectLinks
from ...model.objects import DefaultAcl
from ...model.policy import Assertion, ObjectSelector
from .delegations import Delegations
from .object_graph import Operation
from .paths import HolderLookup, PrivilegePath
from .selection import covers, covers_kind, find_covered_kinds

#: The statements that read or write a relation.
_ACTIONS: Mapping[str, Sequence[str]] = {"read": ("SELECT",), "write": (*ROW_WRITES, "TRUNCATE")}

#: According to PostgreSQL's documentation, each of these roles can be used to gain superuser access.
_SERVER_FILE_ROLES = {
    "pg_read_server_files": "can read server files",
    "pg_write_server_files": "can write server files",
    "pg_execute_server_program": "can run server programs",
}
_TO_SUPERUSER = "which can lead to superuser access"

#: Parameters that choose the code that the server runs, the files that it writes, or how it authenticates.
_SERVER_PARAMETERS = frozenset(
    [
        "archive_cleanup_command",
        "archive_command",
        "archive_library",
        "data_directory",
        "dynamic_library_path",
        "extension_control_path",
        "hba_file",
        "hosts_file",
        "ident_file",
        "jit_provider",
        "local_preload_libraries",
        "log_directory",
        "log_filename",
        "oauth_validator_libraries",
        "recovery_end_command",
        "restore_command",
        "search_path",
        "session_preload_libraries",
        "shared_preload_libraries",
        "ssl_passphrase_command",
    ]
)

_ALL_OBJECTS = (ObjectSelector(),)


class PathFinder:
    """Finds privilege paths on one side of a plan.

    Args:
        access: The effective access, including the objects of all schemas.
        links: The links between the objects.

    Attributes:
        holders: The holders of privileges and attributes.
        delegations: The mechanisms that let roles act as other roles.
        graph: The objects.
    """

    def __init__(self, access: EffectiveAccess, links: ObjectLinks) -> None:
        self._access = access
        self._state = access.state
        self._bits = access.roles.bits
        self._links = links
        self.holders = HolderLookup(access, links)
        self.delegations = Delegations(self.holders)
        self.graph = self.holders.graph
        self._index = self.graph.index
        self._database = self._index.select(_ALL_OBJECTS, ["database"])[0]
        self._schemas = {schema.item.name: schema for schema in self._index.select(_ALL_OBJECTS, ["schema"])}

    def find_paths(self, assertion: Assertion) -> list[PrivilegePath]:
        """Return the paths to the access that an assertion restricts, including those of allowed roles."""
        if assertion.verb == "row_security":
            return list(self._find_row_security_bypasses(assertion))
        paths = list(self._find_object_paths(assertion))
        paths.extend(self._find_future_paths(assertion))
        paths.extend(self._superuser_paths)
        if assertion.verb == "read":
            paths.extend(self._raw_data_paths)
        paths.extend(self.delegations.follow(assertion, paths))
        if assertion.verb == "connect":
            # Any other path requires a connection to this database in the first place.
            return [path for path in paths if path.cluster_wide]
        return paths

    # ---- paths that bypass object privileges

    @cached_property
    def _superuser_paths(self) -> Sequence[PrivilegePath]:
        return list(self._find_superuser_paths())

    @cached_property
    def _raw_data_paths(self) -> Sequence[PrivilegePath]:
        return [
            *self.holders.find_attribute_holders("replication", "which exposes all data"),
            *self._find_system_grants(DATA_READERS, "which exposes the data of other tables"),
        ]

    def _find_superuser_paths(self) -> Iterator[PrivilegePath]:
        """Yield the paths to superuser access, other than code that runs as a superuser."""
        service = self._state.service
        for role in self._state.roles.values():
            holder = self._bits[role.oid]
            members = self.holders.find_members(holder)
            if role.superuser:
                yield PrivilegePath(holder, holder, "is a superuser", cluster_wide=True)
                # A member without the SET option can still replace the superuser's functions.
                yield PrivilegePath(members, holder, "can become a superuser", cluster_wide=True)
            elif service is not None and role.name == service.admin_group:
                claim = f"is an administrator on {service.name}"
                yield PrivilegePath(members, holder, claim, reason="which counts as a superuser", cluster_wide=True)
            elif role.name in _SERVER_FILE_ROLES:
                claim = _SERVER_FILE_ROLES[role.name]
                yield PrivilegePath(members, holder, claim, reason=_TO_SUPERUSER, cluster_wide=True)

        if self._state.server.version < 16:
            yield from self.holders.find_attribute_holders("createrole", f"{_TO_SUPERUSER} before PostgreSQL 16")
        yield from self._find_system_grants(FILE_WRITERS, _TO_SUPERUSER)
        for parameter in self._index.select(_ALL_OBJECTS, ["parameter"]):
            if parameter.item.name in _SERVER_PARAMETERS:
                yield from self.holders.find_holders(parameter, ["ALTER SYSTEM"], _TO_SUPERUSER)
        for oid in sorted(self._links.event_triggers & self.graph.functions.keys()):
            yield from self.holders.find_owner(self.graph.functions[oid], "which an event trigger runs as a superuser")

    def _find_system_grants(self, names: Sequence[str], reason: str) -> Iterator[PrivilegePath]:
        """Yield the holders of privileges on the named objects in pg_catalog."""
        # If the manifest has entries for pg_catalog, the snapshot has its ACLs as the plan leaves them.
        inspected = set()
        for located in (*self.graph.functions.values(), *self.graph.relations.values()):
            if located.key.schema == "pg_catalog" and located.item.name in names:
                inspected.add(located.item.name)
                yield from self.holders.find_holders(located, ("SELECT", "EXECUTE"), reason)

        for grant in self._links.system_grants:
            holder = self._bits.get(grant.grantee, 0)
            if not holder or grant.name not in names or grant.name in inspected:
                continue
            claim = f"has {grant.privilege} on pg_catalog.{grant.name}"
            if grant.arguments is not None:
                claim += f"({grant.arguments})"
            yield PrivilegePath(self.holders.find_members(holder), holder, claim, reason=reason)

    def _find_row_security_bypasses(self, assertion: Assertion) -> Iterator[PrivilegePath]:
        """Yield the roles that can act as a role with BYPASSRLS and a privilege on a covered table."""
        paths: list[PrivilegePath] = []
        for table in self.graph.select_for_row_security(assertion.objects):
            paths.extend(self.holders.find_holders(table, ASSERTED_PRIVILEGES["row_security"]["table"]))
        for bypass in self.holders.find_attribute_holders("bypassrls"):
            reason = f'where "{self.holders.get_name(bypass.holder)}" bypasses row security with BYPASSRLS'
            for path in paths:
                if path.roles & bypass.holder:
                    yield replace(path, roles=bypass.roles, holder=bypass.holder, reason=reason)

    # ---- existing objects

    def _find_object_paths(self, assertion: Assertion) -> Iterator[PrivilegePath]:
        protected = []
        for located, reason in self._list_protected(assertion):
            protected.append(located)
            privileges = ASSERTED_PRIVILEGES[assertion.verb][located.key.kind]
            yield from self.holders.find_holders(located, privileges, reason)
            if assertion.verb == "execute":
                yield from self.holders.find_aggregate_users(located, assertion.allow)
        if assertion.verb in ("write", "own"):
            yield from self._find_container_owners(protected)
        relations = [located.item.oid for located in protected if located.key.kind in RELATION_KINDS]
        yield from self._find_indirect_paths(assertion, relations)

    def _list_protected(self, assertion: Assertion) -> Iterator[tuple[LocatedObject, str]]:
        """Yield the covered objects, and then the tables that hold their rows, each with the reason for a message."""
        tables = []
        for located in self._index.select(assertion.objects, find_covered_kinds(assertion.verb, assertion.objects)):
            yield located, ""
            if located.key.kind == "table":
                tables.append(located.item.oid)
        if assertion.verb not in _ACTIONS:
            return
        for child, parent in self.graph.find_descendants(tables):
            if not covers(assertion.allow, child):
                yield child, f"a partition or child of {parent.label}"

    def _find_container_owners(self, objects: Sequence[LocatedObject]) -> Iterator[PrivilegePath]:
        reason = "which allows dropping its objects"
        schemas = {located.key.schema for located in objects if located.key.schema is not None}
        for name in sorted(schemas):
            yield from self.holders.find_owner(self._schemas[name], reason)
        if schemas and not any(located.key.kind == "database" for located in objects):
            yield from self.holders.find_owner(self._database, reason)

    def _find_indirect_paths(self, assertion: Assertion, relations: Sequence[int]) -> Iterator[PrivilegePath]:
        """Yield the paths to relations through other relations, and through the code on which any of them depend."""
        operations = []
        for oid in relations:
            for action in _ACTIONS.get(assertion.verb, ()):
                operations.append(Operation(oid, action))

        involved = list(relations)
        for cause in self.graph.find_causes(operations, assertion.allow):
            oid, action = cause.operation
            involved.append(oid)
            if cause.sufficient:
                yield from self.holders.find_holders(self.graph.relations[oid], (action, "TRIGGER"), cause.reason)
        for oid in dict.fromkeys(involved):
            yield from self.holders.find_dependency_owners(self.graph.relations[oid])

    # ---- future objects

    def _find_future_paths(self, assertion: Assertion) -> Iterator[PrivilegePath]:
        """Yield the default privileges that will apply to covered objects."""
        for row in self._state.default_acls:
            for kind in DEFAULT_COVERS.get(row.kind, ()):
                yield from self._find_default_holders(assertion, row, kind)

    def _find_default_holders(self, assertion: Assertion, row: DefaultAcl, kind: str) -> Iterator[PrivilegePath]:
        privileges = ASSERTED_PRIVILEGES[assertion.verb].get(kind, ())
        entries = [entry for entry in row.acl.entries if entry.privilege in privileges]
        if not entries:
            return
        creator = self._bits.get(row.owner, 0)
        noun = row.kind.replace("_", " ")
        for location in self._find_future_locations(row, kind, assertion.objects):
            objects = f'future {noun}s{location} (created by "{self.holders.get_name(creator)}")'
            for entry in entries:
                holder = self._bits.get(entry.grantee, 0)
                if holder != creator:
                    claim = f"has {entry.privilege} on {objects}"
                    yield PrivilegePath(self.holders.find_members(holder), holder, claim)

    def _find_future_locations(self, row: DefaultAcl, kind: str, selectors: Sequence[ObjectSelector]) -> Iterator[str]:
        """Yield each location where the row's owner can create covered objects, as a suffix such as " in sales"."""
        creator = self._bits.get(row.owner, 0)
        selectors = [selector for selector in selectors if _is_open_ended(selector.name)]
        if kind == "large_object":
            if _covers_location(selectors, kind, None):
                yield ""
            return
        if kind != "schema":
            for name in self._list_schemas(row):
                if _covers_location(selectors, kind, name) and self._can_create(creator, self._schemas[name]):
                    yield f" in {name}"
        if row.schema is None and self._can_create(creator, self._database) and _covers_future_schemas(selectors, kind):
            yield "" if kind == "schema" else " in future schemas"

    def _list_schemas(self, row: DefaultAcl) -> Iterable[str]:
        """Return the names of the existing schemas to which default privileges apply, excluding system schemas."""
        names = list(self._schemas) if row.schema is None else [self._state.schemas[row.schema].name]
        return [name for name in names if not is_system_schema(name)]

    def _can_create(self, role: RoleSet, container: LocatedObject) -> bool:
        return bool(role & self._access.find_granted(AFTER_SELF_GRANT, container.group, "CREATE"))


def _covers_location(selectors: Iterable[ObjectSelector], kind: str, schema: str | None) -> bool:
    return any(covers_kind(selector, kind, schema) for selector in selectors)


def _covers_future_schemas(selectors: Iterable[ObjectSelector], kind: str) -> bool:
    for selector in selectors:
        if _is_open_ended(selector.schema) and covers_kind(selector, kind, selector.schema):
            return True
    return False


def _is_open_ended(pattern: str | None) -> bool:
    """Return whether a name in an assertion can match objects that do not exist yet."""
    return pattern is None or "*" in pattern
