# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Find the mechanisms that let one role act as another, such as SECURITY DEFINER functions.

The search assumes that such code uses every privilege of the role that it runs as.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator
from dataclasses import replace
from functools import partial
from typing import NamedTuple

from ...access.effective import EffectiveAccess
from ...access.grants import OWNS, TABLE_KINDS
from ...access.object_lookup import LocatedObject
from ...access.role_sets import AFTER_SELF_GRANT, PUBLIC_BIT, RoleSet, split_roles
from ...common.privileges import is_system_schema
from ...model.memberships import Memberships
from ...model.not_read import require
from ...model.object_links import TriggerCall
from ...model.policy import Assertion
from .object_graph import Operation
from .paths import HolderLookup, PrivilegePath
from .selection import covers


class _Delegation(NamedTuple):
    """A mechanism that lets other roles act as a role.

    Attributes:
        description: Its description for a message.
        find_paths: Returns the paths that invoke it.
        objects: Naming one of these under ``allow`` exempts it.
        verb: The only verb for which it matters, or None for all.
    """

    description: str
    find_paths: Callable[[], Iterable[PrivilegePath]]
    objects: tuple[LocatedObject, ...] = ()
    verb: str | None = None

    def applies_to(self, assertion: Assertion) -> bool:
        if self.verb is not None and self.verb != assertion.verb:
            return False
        return not any(covers(assertion.allow, located) for located in self.objects)


class Delegations:
    """The mechanisms that let roles act as other roles, on one side of a plan.

    Attributes:
        key_creators: The roles that can create a foreign key.
        trigger_creators: The roles that can create a trigger.
    """

    def __init__(self, holders: HolderLookup) -> None:
        self._holders = holders
        self._graph = holders.graph
        self._links = holders.links
        self._state = holders.access.state
        self.key_creators = _find_foreign_key_creators(holders.access)
        self.trigger_creators = self.key_creators | _find_trigger_creators(holders.access)

        self._triggers_by_function: dict[int, list[TriggerCall]] = defaultdict(list)
        for trigger in self._links.triggers:
            if trigger.relation in self._graph.relations and trigger.function in self._graph.functions:
                self._triggers_by_function[trigger.function].append(trigger)

        self._by_role: dict[RoleSet, list[_Delegation]] = defaultdict(list)
        self._add_definers()
        self._add_table_code()
        self._add_cascade_triggers()
        self._add_materialized_views()
        if self._state.server.version >= 16:
            self._add_password_changes()
        self._impersonated: RoleSet = sum(self._by_role)
        self._usable: dict[RoleSet, list[tuple[_Delegation, list[PrivilegePath]]]] = {}

    def follow(self, assertion: Assertion, paths: Iterable[PrivilegePath]) -> list[PrivilegePath]:
        """Return the paths that allow acting as a role that can use one of ``paths``, transitively."""
        reached: RoleSet = 0
        for path in paths:
            reached |= path.roles
        delegated = []
        visited: RoleSet = 0
        while reached & ~visited:
            pending = reached & ~visited
            visited = reached
            for role in split_roles(pending & self._impersonated):
                for path in self._find_paths_to(role, assertion):
                    reached |= path.roles
                    delegated.append(path)
        return delegated

    def _find_paths_to(self, role: RoleSet, assertion: Assertion) -> Iterator[PrivilegePath]:
        if role not in self._usable:
            # Most delegations have no paths, and an owner has one for each of its tables.
            followed = ((each, list(_invoke(each, role))) for each in self._by_role[role])
            self._usable[role] = [(delegation, paths) for delegation, paths in followed if paths]
        for delegation, paths in self._usable[role]:
            if delegation.applies_to(assertion):
                yield from paths

    def _find_users(self, operation: Operation, reason: str = "") -> Iterator[PrivilegePath]:
        """Yield the paths that perform an operation, directly or through other relations."""
        relation = self._graph.relations[operation.relation]
        yield from self._holders.find_holders(relation, [operation.action], reason)
        yield from self._find_indirect_users([operation], reason)

    def _find_indirect_users(self, operations: Iterable[Operation], detail: str) -> Iterator[PrivilegePath]:
        for cause in self._graph.find_causes(operations):
            if not cause.sufficient:
                continue
            reason = f"{cause.reason}, {detail}" if detail else cause.reason
            relation = self._graph.relations[cause.operation.relation]
            yield from self._holders.find_holders(relation, [cause.operation.action], reason)

    # ---- SECURITY DEFINER functions

    def _add_definers(self) -> None:
        for oid in sorted(self._links.definers & self._graph.functions.keys()):
            function = self._graph.functions[oid]
            owner = function.group.owner
            description = f'which runs as "{self._holders.get_name(owner)}" (SECURITY DEFINER)'
            find_callers = partial(self._find_callers, function)
            self._by_role[owner].append(_Delegation(description, find_callers, (function,)))

    def _find_callers(self, function: LocatedObject) -> Iterator[PrivilegePath]:
        oid = function.item.oid
        for path in self._holders.find_holders(function, ["EXECUTE"]):
            if oid in require(self._state.code_use).trigger_functions:
                # A trigger function cannot be called directly, but it can be attached to a temporary table.
                yield replace(path, roles=path.roles & self.trigger_creators)
            else:
                yield path
        yield from self._holders.find_aggregate_users(function, allow=())

        if oid in self._links.event_triggers:
            # Logins and even rejected DDL statements fire event triggers.
            claim = f"can fire an event trigger that calls {function.label}"
            yield PrivilegePath(self._holders.find_members(PUBLIC_BIT), 0, claim)

        reason = f"whose trigger calls {function.label}"
        operations = []
        for trigger in self._triggers_by_function.get(oid, ()):
            yield from self._holders.find_holders(self._graph.relations[trigger.relation], trigger.events, reason)
            for event in trigger.events:
                operations.append(Operation(trigger.relation, event))
        yield from self._find_indirect_users(operations, reason)

    # ---- code that runs as a relation's owner

    def _add_table_code(self) -> None:
        """Record the roles that can plant code that PostgreSQL runs as a table's owner."""
        cascade_targets = {foreign_key.referencing for foreign_key in self._links.cascades}
        for oid, relation in self._graph.relations.items():
            if relation.key.kind not in ("table", "materialized_view") or is_system_schema(relation.key.schema or ""):
                continue
            owner = relation.group.owner
            description = f'which allows running code as "{self._holders.get_name(owner)}"'
            find_authors = partial(self._find_code_authors, relation, is_cascade_target=oid in cascade_targets)
            self._by_role[owner].append(_Delegation(description, find_authors))

    def _find_code_authors(self, table: LocatedObject, *, is_cascade_target: bool) -> Iterator[PrivilegePath]:
        # ANALYZE and REFRESH evaluate expressions as the owner.
        yield from self._holders.find_dependency_owners(table)
        if table.key.kind == "table":
            # Foreign keys are checked as the owner, which can call a cast that the key's creator defines.
            for path in self._holders.find_holders(table, ["REFERENCES"]):
                yield replace(path, roles=path.roles & self.key_creators)
        # An index on a partitioned table is built as the owner of each partition.
        for parent in self._graph.parents.get(table.item.oid, ()):
            yield from self._holders.find_owner(parent, f"the parent of {table.label}")
        if is_cascade_target:
            yield from self._holders.find_holders(table, ["TRIGGER"], "the target of a cascading foreign key")

    def _add_cascade_triggers(self) -> None:
        """Record the triggers that a referential action fires, which run as the owner of the referencing table."""
        causes: dict[Operation, list[Operation]] = defaultdict(list)
        for foreign_key in self._links.cascades:
            if foreign_key.referenced in self._graph.relations:
                effect = Operation(foreign_key.referencing, foreign_key.action)
                causes[effect].append(Operation(foreign_key.referenced, foreign_key.event))

        for function, triggers in self._triggers_by_function.items():
            if function in self._links.definers:
                continue
            for trigger in triggers:
                for event in trigger.events:
                    for cause in causes.get(Operation(trigger.relation, event), ()):
                        self._add_cascade_trigger(trigger, cause)

    def _add_cascade_trigger(self, trigger: TriggerCall, cause: Operation) -> None:
        function = self._graph.functions[trigger.function]
        table = self._graph.relations[trigger.relation]
        owner = table.group.owner
        description = f'whose trigger then runs {function.label} as "{self._holders.get_name(owner)}"'
        find_users = partial(self._find_users, cause, f"which cascades to {table.label}")
        self._by_role[owner].append(_Delegation(description, find_users, (function,)))

    def _add_materialized_views(self) -> None:
        """Record the materialized views that call functions. REFRESH runs them as the owner and stores the result."""
        callers: dict[int, list[Operation]] = defaultdict(list)
        for oid, dependencies in self._graph.dependencies.items():
            if self._graph.relations[oid].key.kind not in ("view", "materialized_view"):
                continue
            for dependency in dependencies:
                if dependency.key.kind == "function":
                    callers[dependency.item.oid].append(Operation(oid, "SELECT"))

        for oid, direct in callers.items():
            indirect = [cause.operation for cause in self._graph.find_causes(direct)]
            for operation in direct + indirect:
                view = self._graph.relations[operation.relation]
                if view.key.kind == "materialized_view":
                    self._add_refresh(view, self._graph.functions[oid])

    def _add_refresh(self, view: LocatedObject, function: LocatedObject) -> None:
        role = function.group.owner if function.item.oid in self._links.definers else view.group.owner
        description = f'whose refresh runs {function.label} as "{self._holders.get_name(role)}"'
        find_readers = partial(self._find_users, Operation(view.item.oid, "SELECT"))
        find_refreshers = partial(self._holders.find_holders, view, ["MAINTAIN"])
        self._by_role[role].append(_Delegation(description, find_readers, (view, function), verb="read"))
        self._by_role[role].append(_Delegation(description, find_refreshers, (view, function)))

    # ---- passwords

    def _add_password_changes(self) -> None:
        """Record the roles whose password a role with CREATEROLE can set, although it cannot grant them to itself.

        ALTER ROLE accepts ADMIN OPTION through any membership, even one with neither the INHERIT nor the SET option.
        """
        bits = self._holders.access.roles.bits
        memberships = Memberships(self._state)
        for admin in self._state.roles.values():
            if not admin.createrole or admin.superuser:
                continue
            holder = bits[admin.oid]
            path = PrivilegePath(self._holders.find_actors(holder), holder, "has CREATEROLE", cluster_wide=True)
            administered: set[int] = set()
            for group in memberships.find_groups(admin.oid):
                administered |= memberships.find_administered(group)

            for oid in sorted(administered):
                role = self._state.roles[oid]
                if role.superuser or self._holders.find_members(bits[oid]) & holder:
                    continue
                description = f'which allows setting the password of "{role.name}"'
                self._by_role[bits[oid]].append(_Delegation(description, partial(list, [path])))


def _invoke(delegation: _Delegation, role: RoleSet) -> Iterator[PrivilegePath]:
    """Yield the paths that act as a role through one of its delegations."""
    for path in delegation.find_paths():
        # The role's own members are already reported with the role's privileges.
        if path.holder != role:
            yield replace(path, code=delegation.description, runs_as=role)


def _find_foreign_key_creators(access: EffectiveAccess) -> RoleSet:
    """Return the roles that own a permanent table or can create one."""
    roles = access.find_granted(AFTER_SELF_GRANT, access.get_database(), "CREATE")
    for key, groups in access.objects.items():
        for group in groups:
            if key.kind == "schema":
                roles |= access.find_granted(AFTER_SELF_GRANT, group, "CREATE")
            elif key.kind == "table":
                roles |= access.find_granted(AFTER_SELF_GRANT, group, OWNS)
    return roles


def _find_trigger_creators(access: EffectiveAccess) -> RoleSet:
    """Return the roles that can create a trigger on a temporary table or on an existing relation."""
    roles = access.find_granted(AFTER_SELF_GRANT, access.get_database(), "TEMPORARY")
    for key, groups in access.objects.items():
        if key.kind in TABLE_KINDS:
            for group in groups:
                roles |= access.find_granted(AFTER_SELF_GRANT, group, "TRIGGER")
    return roles
