# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Find every privilege path to the access that an assertion restricts.

The search assumes the worst case. It ignores schema USAGE, because views, statistics and OIDs reach an object without a
name lookup. It also assumes that code does everything that the role it runs as can do.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import partial
from typing import NamedTuple

from ..access.effective import EffectiveAccess
from ..access.grants import OWNS
from ..access.role_sets import AFTER_SELF_GRANT, AFTER_SET_ROLE, IMMEDIATE, PUBLIC_BIT, RoleSet, list_bits
from ..common.privileges import DEFAULT_COVERS, is_system_schema
from ..model.memberships import Memberships
from ..model.policy import Assertion, ObjectSelector
from ..model.snapshot import DefaultAcl, Role
from .links import DATA_READERS, FILE_WRITERS, ObjectLinks, TriggerCall
from .objects import RELATIONS, ROW_WRITES, TABLES, Located, ObjectGraph, Operation, covers, covers_kind

#: By verb and object kind, the privileges that count in addition to ownership. TRIGGER counts because a trigger sees
#: the rows that other roles write, and runs with their privileges.
_PRIVILEGES: Mapping[str, Mapping[str, Sequence[str]]] = {
    "read": {**dict.fromkeys(TABLES, ("SELECT", "TRIGGER")), "sequence": ("SELECT",), "large_object": ("SELECT",)},
    "write": {
        "table": (*ROW_WRITES, "TRUNCATE", "TRIGGER"),
        "view": (*ROW_WRITES, "TRIGGER"),
        "materialized_view": ("MAINTAIN",),
        "sequence": ("USAGE", "UPDATE"),
        "schema": ("CREATE",),
        "large_object": ("UPDATE",),
    },
    "execute": {"function": ("EXECUTE",)},
    "own": dict.fromkeys((*RELATIONS, "function", "type", "schema", "database"), ()),
    "connect": {"database": ("CONNECT",)},
    "superuser": {},
}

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


@dataclass(frozen=True)
class Step:
    """A privilege path: one role's privilege or attribute, and all roles that can use it.

    Attributes:
        roles: The roles that can use it.
        holder: The role that holds it, or PUBLIC.
        claim: With ``target``, a privilege or OWNS. Otherwise a predicate, such as "has REPLICATION".
        target: The object or column.
        reason: Why it matters, unless the assertion covers the target itself.
        code: The code that it runs as another role, described for a message.
        runs_as: That other role.
        cluster_wide: Whether it works without CONNECT on this database.
    """

    roles: RoleSet
    holder: RoleSet
    claim: str
    target: Located | None = None
    reason: str = ""
    code: str = ""
    runs_as: RoleSet = 0
    cluster_wide: bool = False


class _Delegation(NamedTuple):
    """A mechanism that lets other roles act as a role.

    Attributes:
        description: Its description for a message.
        find_steps: Returns the paths that invoke it.
        objects: Naming one of these under ``allow`` exempts it.
        verb: The only verb for which it matters, or None for all.
    """

    description: str
    find_steps: Callable[[], Iterable[Step]]
    objects: tuple[Located, ...] = ()
    verb: str | None = None


class StepFinder:
    """Finds privilege paths in one state. ``access`` must have the objects of all schemas."""

    def __init__(self, access: EffectiveAccess, ways: ObjectLinks) -> None:
        self._access = access
        self._state = access.state
        self._roles = access.roles
        self._ways = ways
        self.graph = ObjectGraph(access, ways)
        # Before PostgreSQL 16, only CREATEROLE reaches beyond SET ROLE. It is reported once, not for every object.
        self._level = AFTER_SELF_GRANT if access.state.server.version >= 16 else AFTER_SET_ROLE
        self._database = self.graph.select([ObjectSelector()], ["database"])[0]
        self._schemas = {found.item.name: found for found in self.graph.select([ObjectSelector()], ["schema"])}

        self._aggregates: dict[int, list[Located]] = defaultdict(list)
        for aggregate, function in ways.aggregates:
            if aggregate in self.graph.functions:
                self._aggregates[function].append(self.graph.functions[aggregate])
        self._triggers: dict[int, list[TriggerCall]] = defaultdict(list)
        for trigger in ways.triggers:
            if trigger.relation in self.graph.relations and trigger.function in self.graph.functions:
                self._triggers[trigger.function].append(trigger)

        #: The roles that own a function or relation.
        self._owners: RoleSet = 0
        #: The roles that can create a foreign key, and those that can create a trigger.
        self._key_creators = access.find_granted(AFTER_SELF_GRANT, self._database.group, "CREATE")
        self._trigger_creators = access.find_granted(AFTER_SELF_GRANT, self._database.group, "TEMPORARY")
        self._find_creators()

        #: By role, the mechanisms that let other roles act as it.
        self._delegations: dict[RoleSet, list[_Delegation]] = defaultdict(list)
        self._add_definers()
        self._add_table_code()
        self._add_cascade_triggers()
        self._add_materialized_views()
        self._add_password_changes()

    def find_steps(self, guarantee: Assertion) -> list[Step]:
        """Return the paths to the access that an assertion restricts, for allowed and other roles alike."""
        if guarantee.verb == "row_security":
            return list(self._find_row_security_bypasses(guarantee))
        targets = self.graph.select(guarantee.objects, _PRIVILEGES[guarantee.verb])
        steps = [
            *self._find_object_steps(guarantee, targets),
            *self._find_future_steps(guarantee),
            *self._find_superuser_steps(),
        ]
        if guarantee.verb == "read":
            steps += self._find_attribute_holders(
                lambda role: role.replication, "REPLICATION", "which exposes all data"
            )
            steps += self._find_system_grants(DATA_READERS, "which exposes the data of other tables")
        steps += self._follow_delegations(guarantee, steps)
        if guarantee.verb == "connect":
            # Any other path requires a connection to this database in the first place.
            return [step for step in steps if step.cluster_wide]
        return steps

    # ---- privileges and attributes

    def _reach(self, holder: RoleSet) -> RoleSet:
        return self._roles.find_reaching(self._level, holder) & ~self._roles.superusers[IMMEDIATE]

    def _name(self, role: RoleSet) -> str:
        return self._roles.names[role.bit_length() - 1] if role else "?"

    def _find_holders(self, found: Located, privileges: Iterable[str], reason: str = "") -> Iterator[Step]:
        """Yield the owner of an object, and all other holders of the privileges on it or on its columns."""
        owner = found.group.owner
        shared = found.key[0] in ("database", "parameter")
        # The members of a superuser are reported once, not for each of its objects.
        if not owner & self._roles.superusers[IMMEDIATE]:
            yield Step(self._reach(owner), owner, OWNS, found, reason, cluster_wide=shared)
        for privilege in privileges:
            for target in self.graph.with_columns(found):
                for number in list_bits(target.group.holders.get(privilege, 0) & ~owner):
                    holder = 1 << number
                    yield Step(self._reach(holder), holder, privilege, target, reason, cluster_wide=shared)

    def _find_attribute_holders(self, has_it: Callable[[Role], bool], name: str, reason: str) -> Iterator[Step]:
        for role in self._state.roles.values():
            if has_it(role) and not role.superuser:
                holder = self._roles.bits[role.oid]
                yield Step(self._find_actors(holder), holder, f"has {name}", reason=reason, cluster_wide=True)

    def _find_actors(self, role: RoleSet) -> RoleSet:
        """Return the roles that can use a role's attributes, which are not inherited."""
        if role & self._owners:
            # Inheriting is enough to put code into the role's objects, for example with CREATE OR REPLACE FUNCTION.
            return self._reach(role)
        return self._roles.find_setting(self._level, role) & ~self._roles.superusers[IMMEDIATE]

    def _find_system_grants(self, names: Sequence[str], reason: str) -> Iterator[Step]:
        """Yield the holders of privileges on objects in pg_catalog."""
        inspected = [
            found
            for index in (self.graph.functions, self.graph.relations)
            for found in index.values()
            if found.key[1] == "pg_catalog" and found.item.name in names
        ]
        # If the manifest has entries for pg_catalog, the state has its ACLs as the plan leaves them.
        for found in inspected:
            yield from self._find_holders(found, ("SELECT", "EXECUTE"), reason)
        known = {found.item.name for found in inspected}
        for grant in self._ways.system_grants:
            holder = self._roles.bits.get(grant.grantee, 0)
            if holder and grant.name in names and grant.name not in known:
                arguments = "" if grant.arguments is None else f"({grant.arguments})"
                claim = f"has {grant.privilege} on pg_catalog.{grant.name}{arguments}"
                yield Step(self._reach(holder), holder, claim, reason=reason)

    def _find_superuser_steps(self) -> Iterator[Step]:
        """Yield the paths to superuser access, other than code that runs as a superuser."""
        for role in self._state.roles.values():
            holder = self._roles.bits[role.oid]
            if role.superuser:
                yield Step(holder, holder, "is a superuser", cluster_wide=True)
                # A member without the SET option can still replace the superuser's functions.
                yield Step(self._reach(holder), holder, "can become a superuser", cluster_wide=True)
            elif role.name in _SERVER_FILE_ROLES:
                claim = _SERVER_FILE_ROLES[role.name]
                yield Step(self._reach(holder), holder, claim, reason=_TO_SUPERUSER, cluster_wide=True)
        if self._state.server.version < 16:
            reason = "which can lead to superuser access before PostgreSQL 16"
            yield from self._find_attribute_holders(lambda role: role.createrole, "CREATEROLE", reason)
        yield from self._find_system_grants(FILE_WRITERS, _TO_SUPERUSER)
        for found in self.graph.select([ObjectSelector()], ["parameter"]):
            if found.item.name in _SERVER_PARAMETERS:
                yield from self._find_holders(found, ["ALTER SYSTEM"], _TO_SUPERUSER)
        for oid in sorted(self._ways.event_triggers & self.graph.functions.keys()):
            yield from self._find_holders(self.graph.functions[oid], (), "which an event trigger runs as a superuser")

    def _find_row_security_bypasses(self, guarantee: Assertion) -> Iterator[Step]:
        """Yield the roles that can act as a role with BYPASSRLS and a privilege on a covered table."""
        tables = self.graph.select(guarantee.objects, ["table"])
        steps = [step for table in tables for step in self._find_holders(table, ("SELECT", *ROW_WRITES))]
        for bypass in self._find_attribute_holders(lambda role: role.bypassrls, "BYPASSRLS", ""):
            reason = f'where "{self._name(bypass.holder)}" bypasses row security with BYPASSRLS'
            for step in steps:
                if step.roles & bypass.holder:
                    yield replace(step, roles=bypass.roles, holder=bypass.holder, reason=reason)

    # ---- the covered objects

    def _find_object_steps(self, guarantee: Assertion, targets: Sequence[Located]) -> Iterator[Step]:
        verb = guarantee.verb
        actions = _ACTIONS.get(verb, ())
        protected = [(found, "") for found in targets]
        if actions:
            tables = [found.item.oid for found in targets if found.key[0] == "table"]
            for child, parent in self.graph.find_descendants(tables):
                if not covers(guarantee.allow, child):
                    protected.append((child, f"a partition or child of {parent.label}"))
        for found, reason in protected:
            yield from self._find_holders(found, _PRIVILEGES[verb][found.key[0]], reason)
            if verb == "execute":
                yield from self._find_aggregate_users(found, guarantee.allow)
        if verb in ("write", "own"):
            yield from self._find_container_owners([found for found, _reason in protected])

        relations = [found.item.oid for found, _reason in protected if found.key[0] in RELATIONS]
        operations = [Operation(oid, action) for oid in relations for action in actions]
        causes = self.graph.find_causes(operations, guarantee.allow)
        for (oid, action), reason, sufficient in causes:
            if sufficient:
                yield from self._find_holders(self.graph.relations[oid], (action, "TRIGGER"), reason)
        for oid in dict.fromkeys([*relations, *(cause.operation.relation for cause in causes)]):
            yield from self._find_dependency_owners(self.graph.relations[oid])

    def _find_aggregate_users(self, function: Located, allow: Sequence[ObjectSelector]) -> Iterator[Step]:
        for aggregate in self._aggregates.get(function.item.oid, ()):
            if not covers(allow, aggregate):
                yield from self._find_holders(aggregate, ["EXECUTE"], f"which calls {function.label}")

    def _find_container_owners(self, objects: Iterable[Located]) -> Iterator[Step]:
        schemas = sorted({found.key[1] for found in objects if found.key[1] is not None})
        containers = [self._schemas[name] for name in schemas]
        if containers:
            containers.append(self._database)
        for container in containers:
            yield from self._find_holders(container, (), "which allows dropping its objects")

    def _find_dependency_owners(self, relation: Located) -> Iterator[Step]:
        """Yield the owners of the functions and types that a relation uses: they can add code that sees its rows."""
        for used in self.graph.dependencies.get(relation.item.oid, ()):
            if used.group.owner != relation.group.owner:
                yield from self._find_holders(used, (), f"a {used.key[0]} that {relation.label} uses")

    def _find_future_steps(self, guarantee: Assertion) -> Iterator[Step]:
        """Yield the default privileges that will apply to covered objects."""
        privileges = _PRIVILEGES[guarantee.verb]
        for row in self._state.default_acls:
            creator = self._roles.bits.get(row.owner, 0)
            for kind in DEFAULT_COVERS.get(row.kind, ()):
                entries = [entry for entry in row.acl.entries if entry.privilege in privileges.get(kind, ())]
                if not entries:
                    continue
                for location in self._find_future_locations(row, kind, guarantee.objects):
                    objects = f'future {row.kind.replace("_", " ")}s{location} (created by "{self._name(creator)}")'
                    for entry in entries:
                        holder = self._roles.bits.get(entry.grantee, 0)
                        if holder != creator:
                            yield Step(self._reach(holder), holder, f"has {entry.privilege} on {objects}")

    def _find_future_locations(self, row: DefaultAcl, kind: str, places: Sequence[ObjectSelector]) -> list[str]:
        """Return where the row's owner can create covered objects, each as a suffix such as " in sales"."""
        creator = self._roles.bits.get(row.owner, 0)
        places = [place for place in places if _is_open_ended(place.name)]
        if kind == "large_object":
            return [""] if any(covers_kind(place, kind, None) for place in places) else []
        locations = []
        if kind != "schema":
            for name in self._schemas if row.schema is None else [self._state.schemas[row.schema].name]:
                covered = not is_system_schema(name) and any(covers_kind(place, kind, name) for place in places)
                if covered and creator & self._access.find_granted(
                    AFTER_SELF_GRANT, self._schemas[name].group, "CREATE"
                ):
                    locations.append(f" in {name}")
        if row.schema is None and creator & self._access.find_granted(AFTER_SELF_GRANT, self._database.group, "CREATE"):
            if any(_is_open_ended(place.schema) and covers_kind(place, kind, place.schema) for place in places):
                locations.append("" if kind == "schema" else " in future schemas")
        return locations

    # ---- acting as another role

    def _follow_delegations(self, guarantee: Assertion, steps: Iterable[Step]) -> list[Step]:
        """Return the paths that act as a role which has one of ``steps``, or in turn one of the returned paths."""
        able: RoleSet = 0
        for step in steps:
            able |= step.roles
        found: list[Step] = []
        done: RoleSet = 0
        while able & ~done:
            pending, done = able & ~done, able
            for number in list_bits(pending):
                for step in self._find_delegated(1 << number, guarantee):
                    able |= step.roles
                    found.append(step)
        return found

    def _find_delegated(self, role: RoleSet, guarantee: Assertion) -> Iterator[Step]:
        for delegation in self._delegations.get(role, ()):
            allowed = any(covers(guarantee.allow, found) for found in delegation.objects)
            if allowed or delegation.verb not in (None, guarantee.verb):
                continue
            for step in delegation.find_steps():
                # The role's own members are already reported with the role's privileges.
                if step.holder != role:
                    yield replace(step, code=delegation.description, runs_as=role)

    def _find_creators(self) -> None:
        for (kind, _schema, _column), groups in self._access.objects.items():
            for group in groups:
                if kind in (*TABLES, "function"):
                    self._owners |= group.owner
                if kind == "schema":
                    self._key_creators |= self._access.find_granted(AFTER_SELF_GRANT, group, "CREATE")
                if kind == "table":
                    self._key_creators |= self._access.find_granted(AFTER_SELF_GRANT, group, OWNS)
                if kind in TABLES:
                    self._trigger_creators |= self._access.find_granted(AFTER_SELF_GRANT, group, "TRIGGER")
        self._trigger_creators |= self._key_creators

    def _add_definers(self) -> None:
        for oid in sorted(self._ways.definers & self.graph.functions.keys()):
            function = self.graph.functions[oid]
            owner = function.group.owner
            description = f'which runs as "{self._name(owner)}" (SECURITY DEFINER)'
            self._delegations[owner].append(
                _Delegation(description, partial(self._find_callers, function), (function,))
            )

    def _find_callers(self, function: Located) -> Iterator[Step]:
        oid = function.item.oid
        is_trigger_function = oid in self._state.code_use.trigger_functions
        for step in self._find_holders(function, ["EXECUTE"]):
            # A trigger function cannot be called directly, but it can be attached to a temporary table.
            yield replace(step, roles=step.roles & self._trigger_creators) if is_trigger_function else step
        yield from self._find_aggregate_users(function, ())
        if oid in self._ways.event_triggers:
            # Logins and even rejected DDL statements fire event triggers.
            yield Step(self._reach(PUBLIC_BIT), 0, f"can fire an event trigger that calls {function.label}")
        reason = f"whose trigger calls {function.label}"
        operations = []
        for trigger in self._triggers.get(oid, ()):
            yield from self._find_holders(self.graph.relations[trigger.relation], trigger.events, reason)
            operations += [Operation(trigger.relation, event) for event in trigger.events]
        yield from self._find_indirect_users(operations, reason)

    def _find_indirect_users(self, operations: Iterable[Operation], detail: str = "") -> Iterator[Step]:
        for (oid, action), reason, sufficient in self.graph.find_causes(operations):
            if sufficient:
                full_reason = f"{reason}, {detail}" if detail else reason
                yield from self._find_holders(self.graph.relations[oid], [action], full_reason)

    def _find_users(self, operation: Operation, reason: str = "") -> Iterator[Step]:
        yield from self._find_holders(self.graph.relations[operation.relation], [operation.action], reason)
        yield from self._find_indirect_users([operation], reason)

    def _add_table_code(self) -> None:
        """Record who can plant code that PostgreSQL runs as a table's owner."""
        cascading = {key.referencing for key in self._ways.cascades}
        for oid, relation in self.graph.relations.items():
            kind, schema, _column = relation.key
            if kind not in ("table", "materialized_view") or is_system_schema(schema or ""):
                continue
            owner = relation.group.owner
            description = f'which allows running code as "{self._name(owner)}"'
            find_steps = partial(self._find_code_authors, relation, cascading=oid in cascading)
            self._delegations[owner].append(_Delegation(description, find_steps))

    def _find_code_authors(self, table: Located, *, cascading: bool) -> Iterator[Step]:
        # ANALYZE and REFRESH evaluate expressions as the owner.
        yield from self._find_dependency_owners(table)
        if table.key[0] == "table":
            # A foreign key check runs as the owner, and can call a cast that the key's creator defines.
            for step in self._find_holders(table, ["REFERENCES"]):
                yield replace(step, roles=step.roles & self._key_creators)
        # An index on a partitioned table is built as the owner of each partition.
        for parent in self.graph.parents.get(table.item.oid, ()):
            yield from self._find_holders(parent, (), f"the parent of {table.label}")
        if cascading:
            yield from self._find_holders(table, ["TRIGGER"], "the target of a cascading foreign key")

    def _add_cascade_triggers(self) -> None:
        """Record the triggers that a referential action fires: it runs as the owner of the referencing table."""
        causes: dict[Operation, list[Operation]] = defaultdict(list)
        for key in self._ways.cascades:
            if key.referenced in self.graph.relations:
                causes[Operation(key.referencing, key.action)].append(Operation(key.referenced, key.event))
        for oid, triggers in self._triggers.items():
            if oid in self._ways.definers:
                continue
            function = self.graph.functions[oid]
            for trigger in triggers:
                table = self.graph.relations[trigger.relation]
                owner = table.group.owner
                description = f'whose trigger then runs {function.label} as "{self._name(owner)}"'
                for event in trigger.events:
                    for cause in causes.get(Operation(trigger.relation, event), ()):
                        find_steps = partial(self._find_users, cause, f"which cascades to {table.label}")
                        self._delegations[owner].append(_Delegation(description, find_steps, (function,)))

    def _add_materialized_views(self) -> None:
        """Record the materialized views that call functions: REFRESH runs them as the owner and stores the result."""
        callers: dict[int, list[Operation]] = defaultdict(list)
        for oid, dependencies in self.graph.dependencies.items():
            if self.graph.relations[oid].key[0] in ("view", "materialized_view"):
                for used in dependencies:
                    if used.key[0] == "function":
                        callers[used.item.oid].append(Operation(oid, "SELECT"))
        for oid, operations in callers.items():
            function = self.graph.functions[oid]
            indirect = [cause.operation for cause in self.graph.find_causes(operations)]
            for operation in (*operations, *indirect):
                view = self.graph.relations[operation.relation]
                if view.key[0] == "materialized_view":
                    self._add_refresh(view, function)

    def _add_refresh(self, view: Located, function: Located) -> None:
        role = function.group.owner if function.item.oid in self._ways.definers else view.group.owner
        description = f'whose refresh runs {function.label} as "{self._name(role)}"'
        find_readers = partial(self._find_users, Operation(view.item.oid, "SELECT"))
        find_refreshers = partial(self._find_holders, view, ["MAINTAIN"])
        self._delegations[role].append(_Delegation(description, find_readers, (view, function), "read"))
        self._delegations[role].append(_Delegation(description, find_refreshers, (view, function)))

    def _add_password_changes(self) -> None:
        """Record the roles whose password a role with CREATEROLE can set, although it cannot grant them to itself.

        ALTER ROLE accepts ADMIN OPTION through any membership, even one with neither the INHERIT nor the SET option.
        """
        if self._state.server.version < 16:
            return
        memberships = Memberships(self._state)
        for admin in self._state.roles.values():
            if not admin.createrole or admin.superuser:
                continue
            holder = self._roles.bits[admin.oid]
            step = Step(self._find_actors(holder), holder, "has CREATEROLE", cluster_wide=True)
            groups = memberships.find_groups(admin.oid)
            for oid in sorted({role for group in groups for role in memberships.find_administered(group)}):
                role = self._roles.bits[oid]
                if not self._state.roles[oid].superuser and not self._reach(role) & holder:
                    description = f'which allows setting the password of "{self._name(role)}"'
                    self._delegations[role].append(_Delegation(description, partial(list, [step])))


def _is_open_ended(pattern: str | None) -> bool:
    """Return whether a name in an assertion can match objects that do not exist yet."""
    return pattern is None or "*" in pattern
