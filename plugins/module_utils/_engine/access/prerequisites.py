# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Find the privileges that a statement requires indirectly, and the roles that lack them.

Stored expressions refer to objects by OID, so PostgreSQL checks the privilege on the object but not USAGE on its
schema. Only requirements that are independent of the data are obstacles. A column default is not one, because an INSERT
can supply the value.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import partial

from ..model.code_use import Clause, RelationCall, RowSecurity
from ..model.not_read import require
from ..model.object_id import ObjectId
from .grants import Grants
from .object_lookup import LocatedObject, ObjectLookup
from .obstacles import NO_POLICY, MissingGrant, Obstacle
from .policies import CLAUSES, PolicyClause, list_policy_clauses
from .role_sets import IMMEDIATE, RoleSet
from .view_access import ViewAccess

#: The maximum nesting depth to which views, policies and functions are followed.
_MAX_DEPTH = 100


class Prerequisites:
    """Finds the reasons why roles cannot use privileges that they hold on relations and functions."""

    def __init__(self, grants: Grants) -> None:
        self.lookup = ObjectLookup(grants)
        self._grants = grants
        self._roles = grants.roles
        self._code = require(grants.state.code_use)
        self._views = ViewAccess(grants, self)
        self._cache: dict[object, Sequence[Obstacle]] = {}
        self._depth = 0

    def check_relation(
        self, relation: LocatedObject, privilege: str, level: int = IMMEDIATE, view_owner: RoleSet | None = None
    ) -> Sequence[Obstacle]:
        """Return the obstacles to a privilege on a relation.

        Args:
            relation: The table or view.
            privilege: The privilege, which is also the statement's command.
            level: The access level. Above IMMEDIATE, only absolute obstacles are returned.
            view_owner: The owner of the view through which the statement reaches the relation. Row security applies to
                this role, whereas functions still run as the current user.
        """
        object_id = ObjectId.relation(relation.item.oid)
        if relation.key.kind == "view":
            check_view = partial(self._views.check_view, level, relation, privilege)
            return self._check_once((object_id, privilege, level), check_view)
        if level != IMMEDIATE:
            return ()
        check_table = partial(self._check_table, relation, privilege, view_owner)
        return self._check_once((object_id, privilege, view_owner), check_table)

    def check_function(self, function: LocatedObject) -> Sequence[Obstacle]:
        """Return the obstacles to EXECUTE on an aggregate or a function with an SQL-standard body."""
        return self._check_once(ObjectId.function(function.item.oid), partial(self._check_body, function))

    def check_calls(self, relation: LocatedObject, privilege: str) -> Iterator[Obstacle]:
        """Yield the obstacles in the functions that a relation's own definition calls."""
        for call in self._code.relation_calls.get((relation.item.oid, privilege), ()):
            yield from self._check_call(call.function, _describe_caller(call))

    def _check_once(self, key: object, check: Callable[[], Iterable[Obstacle]]) -> Sequence[Obstacle]:
        """Return the distinct obstacles from ``check`` that affect any role, and cache them under ``key``."""
        if key in self._cache:
            return self._cache[key]
        # Views, policies and functions can refer to each other in a cycle, which this placeholder breaks.
        self._cache[key] = ()
        if self._depth < _MAX_DEPTH:
            self._depth += 1
            obstacles = [obstacle for obstacle in check() if obstacle.roles]
            self._cache[key] = tuple(dict.fromkeys(obstacles))
            self._depth -= 1
        return self._cache[key]

    def _check_call(self, oid: int, caller: str) -> Iterator[Obstacle]:
        function = self.lookup.find_function(oid)
        if function is None:
            return
        permitted = self._grants.find_granted(IMMEDIATE, function.group, "EXECUTE")
        message = f"no EXECUTE on {function.label}, which {caller} calls"
        missing = MissingGrant("EXECUTE", ObjectId.function(oid))
        yield Obstacle("missing_execute", message, self.lookup.find_failing(permitted, None), missing=missing)
        yield from self.check_function(function)

    def _check_body(self, function: LocatedObject) -> Iterator[Obstacle]:
        owner = function.group.owner
        for callee, as_owner in self._code.function_calls.get(function.item.oid, ()):
            for obstacle in self._check_call(callee, function.label):
                if not as_owner:
                    yield obstacle
                elif obstacle.roles & owner:
                    message = f"{function.label} fails for its owner {self._roles.get_name(owner)}: {obstacle.message}"
                    missing = obstacle.missing and obstacle.missing._replace(owner=obstacle.missing.owner or owner)
                    yield Obstacle("owner_lacks_privilege", message, self._roles.all, missing=missing)

    def _check_table(self, table: LocatedObject, privilege: str, view_owner: RoleSet | None) -> Iterator[Obstacle]:
        yield from self.check_calls(table, privilege)
        yield from self._check_foreign_keys(table, privilege)
        security = self._code.row_security.get(table.item.oid)
        if security is not None and privilege in CLAUSES:
            yield from self._check_row_security(table, security, privilege, view_owner)

    def _check_foreign_keys(self, table: LocatedObject, privilege: str) -> Iterator[Obstacle]:
        """Yield the obstacles to foreign key checks, which query a table by name as that table's owner."""
        for check in self._code.foreign_keys.get((table.item.oid, privilege), ()):
            queried = self.lookup.find_relation(check.queried)
            if queried is None:
                continue
            owner = queried.group.owner
            schema = str(queried.key.schema)
            if not owner & self._grants.find_schema_users(IMMEDIATE, schema):
                missing = f"USAGE on schema {schema}"
            elif not owner & self.lookup.find_permitted(IMMEDIATE, queried, "SELECT"):
                missing = "SELECT on it"
            else:
                continue
            name = self._roles.get_name(owner)
            message = f"{name}, the owner of {queried.label}, has no {missing}, which foreign key {check.name} needs"
            yield Obstacle("owner_lacks_privilege", message, self._roles.all)

    def _check_row_security(
        self, table: LocatedObject, security: RowSecurity, privilege: str, view_owner: RoleSet | None
    ) -> Iterator[Obstacle]:
        exempt = self._roles.find_bypassing(table.group.owner, forced=security.forced)
        applied = list_policy_clauses(self._roles, security.policies, exempt, [privilege])
        for position, clause_name in enumerate(CLAUSES[privilege]):
            clauses = [each for each in applied if each.name == clause_name]
            admitted, always_admitted = _find_admitted(clauses)
            if position == 0:
                without_policy = self.lookup.find_failing(exempt | admitted, view_owner)
                message = f"no row security policy on {table.label} permits it"
                yield Obstacle(NO_POLICY, message, without_policy, raises=privilege == "INSERT")

            for policy, _command, _name, clause, subjects in clauses:
                if policy.permissive:
                    # The planner reduces "true OR ..." to true.
                    evaluating = subjects & ~always_admitted
                else:
                    # Without a permissive policy, the whole condition is the constant false.
                    evaluating = subjects & admitted
                affected = self.lookup.find_failing(~evaluating, view_owner)
                for obstacle in self._check_clause(clause, f"policy {policy.name}", view_owner):
                    yield obstacle._replace(roles=obstacle.roles & affected, absolute=False)

    def _check_clause(self, clause: Clause, caller: str, view_owner: RoleSet | None) -> Iterator[Obstacle]:
        for function in clause.functions:
            yield from self._check_call(function, caller)
        for oid, columns in clause.relations.items():
            relation = self.lookup.find_relation(oid)
            if relation is None:
                continue
            permitted = self.lookup.find_permitted(IMMEDIATE, relation, "SELECT", columns)
            failing = self.lookup.find_failing(permitted, view_owner)
            message = f"no SELECT on {relation.label}, which {caller} reads"
            missing = MissingGrant("SELECT", ObjectId.relation(oid), view_owner)
            if view_owner is None:
                yield Obstacle("missing_privilege", message, failing, missing=missing)
            else:
                owner = self._roles.get_name(view_owner)
                yield Obstacle("owner_lacks_privilege", f"view owner {owner} has {message}", failing, missing=missing)
            for obstacle in self.check_relation(relation, "SELECT", view_owner=view_owner):
                if obstacle.raises:
                    yield obstacle


def _describe_caller(call: RelationCall) -> str:
    caller_type = call.caller_type.replace("_", " ")
    if call.caller_name is None:
        return f"the {caller_type}"
    return f"{caller_type} {call.caller_name}"


def _find_admitted(clauses: Iterable[PolicyClause]) -> tuple[RoleSet, RoleSet]:
    """Return the roles that have a permissive policy, and those that have one that is always true."""
    admitted = always_admitted = 0
    for policy, _command, _name, clause, subjects in clauses:
        if policy.permissive:
            admitted |= subjects
            if clause.always_true:
                always_admitted |= subjects
    return admitted, always_admitted
