# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Find the privileges that a statement needs indirectly, and the roles that lack them.

Stored expressions refer to objects by OID, so PostgreSQL checks the privilege on the object but not USAGE on its
schema. Only requirements that hold whatever the values are obstacles. A column default is none, because an INSERT can
supply the value.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence

from ..model.snapshot import Clause, RelationCall, RowPolicy, RowSecurity
from .grants import Grants
from .obstacles import NO_POLICY, Located, ObjectLookup, Obstacle
from .role_sets import IMMEDIATE, RoleSet
from .view_access import ViewAccess

#: Longer chains of views, policies and functions are not followed to the end.
_DEEPEST = 100

#: The clauses of a policy that each command evaluates. The first one decides whether the policy admits any row.
_CLAUSES = {"SELECT": ("using",), "INSERT": ("check",), "UPDATE": ("using", "check"), "DELETE": ("using",)}


class Prerequisites:
    """Explains why roles cannot use privileges that they hold on relations and functions."""

    def __init__(self, access: Grants) -> None:
        self.lookup = ObjectLookup(access)
        self._access = access
        self._code = access.state.code_use
        self._views = ViewAccess(access, self)
        self._known: dict[object, Sequence[Obstacle]] = {}
        self._depth = 0
        self._bypassing = access.roles.superusers[IMMEDIATE]
        for role in access.state.roles.values():
            if role.bypassrls:
                self._bypassing |= access.roles.bits[role.oid]

    def for_relation(
        self, relation: Located, privilege: str, level: int = IMMEDIATE, view_owner: RoleSet | None = None
    ) -> Sequence[Obstacle]:
        """Return the obstacles to a privilege on a relation.

        Args:
            level: See ``LEVELS``. Above the first level, only absolute obstacles are returned.
            view_owner: The owner of the view through which the statement reaches the relation. Row security applies to
                this role, whereas functions still run as the current user.
        """
        oid = relation.item.oid
        if relation.key[0] == "view":
            return self._cache((oid, privilege, level), lambda: self._views.list_obstacles(level, relation, privilege))
        if level != IMMEDIATE:
            return ()
        return self._cache((oid, privilege, view_owner), lambda: self._check_table(relation, privilege, view_owner))

    def for_function(self, function: Located) -> Sequence[Obstacle]:
        """Return the obstacles to EXECUTE on an aggregate or a function with a SQL-standard body."""
        return self._cache(function.item.oid, lambda: self._check_body(function))

    def check_calls(self, relation: Located, privilege: str) -> Iterator[Obstacle]:
        """Return the obstacles in the functions that a relation's own definition calls."""
        for call in self._code.relation_calls.get((relation.item.oid, privilege), ()):
            yield from self._check_call(call.function, _describe_caller(call))

    def _cache(self, key: object, find: Callable[[], Iterable[Obstacle]]) -> Sequence[Obstacle]:
        if key not in self._known:
            # Views, policies and functions can refer to each other in a cycle.
            self._known[key] = ()
            if self._depth < _DEEPEST:
                self._depth += 1
                self._known[key] = tuple(dict.fromkeys(obstacle for obstacle in find() if obstacle.roles))
                self._depth -= 1
        return self._known[key]

    def _check_call(self, oid: int, caller: str) -> Iterator[Obstacle]:
        function = self.lookup.find_function(oid)
        if function is None:
            return
        able = self._access.find_granted(IMMEDIATE, function.alike, "EXECUTE")
        message = f"no EXECUTE on {function.name}, which {caller} calls"
        yield Obstacle("missing_execute", message, self.lookup.find_failing(able, None))
        yield from self.for_function(function)

    def _check_body(self, function: Located) -> Iterator[Obstacle]:
        owner = function.alike.owner
        for called, as_owner in self._code.function_calls.get(function.item.oid, ()):
            for obstacle in self._check_call(called, function.name):
                if not as_owner:
                    yield obstacle
                elif obstacle.roles & owner:
                    message = f"{function.name} fails for its owner {self.lookup.name_role(owner)}: {obstacle.message}"
                    yield Obstacle("owner_lacks_privilege", message, self._access.roles.all)

    def _check_table(self, table: Located, privilege: str, view_owner: RoleSet | None) -> Iterator[Obstacle]:
        yield from self.check_calls(table, privilege)
        yield from self._check_foreign_keys(table, privilege)
        security = self._code.row_security.get(table.item.oid)
        if security is not None and privilege in _CLAUSES:
            yield from self._check_row_security(table, security, privilege, view_owner)

    def _check_foreign_keys(self, table: Located, privilege: str) -> Iterator[Obstacle]:
        """A foreign key check queries a table by name, as the owner of that table."""
        for check in self._code.foreign_keys.get((table.item.oid, privilege), ()):
            queried = self.lookup.find_relation(check.queried)
            if queried is None:
                continue
            owner, schema = queried.alike.owner, str(queried.key[1])
            if not owner & self._access.find_schema_users(IMMEDIATE, schema):
                missing = f"USAGE on schema {schema}"
            elif not owner & self.lookup.find_users(IMMEDIATE, queried, "SELECT"):
                missing = "SELECT on it"
            else:
                continue
            name = self.lookup.name_role(owner)
            message = f"{name}, the owner of {queried.name}, has no {missing}, which foreign key {check.name} needs"
            yield Obstacle("owner_lacks_privilege", message, self._access.roles.all)

    def _check_row_security(
        self, table: Located, security: RowSecurity, privilege: str, view_owner: RoleSet | None
    ) -> Iterator[Obstacle]:
        roles = self._access.roles
        exempt = self._bypassing
        if not security.forced:
            exempt |= roles.reach(IMMEDIATE, table.alike.owner)
        policies = [policy for policy in security.policies if privilege in policy.commands]
        for position, clause_name in enumerate(_CLAUSES[privilege]):
            clauses = [
                (policy, getattr(policy, clause_name), self._find_subjects(policy) & ~exempt)
                for policy in policies
                if getattr(policy, clause_name) is not None
            ]
            admitted = unconditional = 0
            for policy, clause, subjects in clauses:
                if policy.permissive:
                    admitted |= subjects
                    unconditional |= subjects if clause.always_true else 0
            if position == 0:
                failing = self.lookup.find_failing(exempt | admitted, view_owner)
                message = f"no row security policy on {table.name} permits it"
                yield Obstacle(NO_POLICY, message, failing, raises=privilege == "INSERT")
            for policy, clause, subjects in clauses:
                # The planner reduces "true OR ..." to true, and without a permissive policy the condition is false.
                evaluating = subjects & (~unconditional if policy.permissive else admitted)
                affected = self.lookup.find_failing(~evaluating, view_owner)
                for obstacle in self._check_clause(clause, f"policy {policy.name}", view_owner):
                    yield obstacle._replace(roles=obstacle.roles & affected, absolute=False)

    def _find_subjects(self, policy: RowPolicy) -> RoleSet:
        """Return the roles that a policy applies to, which includes members only if they inherit."""
        roles = self._access.roles
        named = 0
        for oid in policy.roles:
            named |= roles.bits.get(oid, 0)
        return roles.reach(IMMEDIATE, named)

    def _check_clause(self, clause: Clause, caller: str, view_owner: RoleSet | None) -> Iterator[Obstacle]:
        for function in clause.functions:
            yield from self._check_call(function, caller)
        for oid, columns in clause.relations.items():
            relation = self.lookup.find_relation(oid)
            if relation is None:
                continue
            able = self.lookup.find_users(IMMEDIATE, relation, "SELECT", columns)
            failing = self.lookup.find_failing(able, view_owner)
            message = f"no SELECT on {relation.name}, which {caller} reads"
            if view_owner is None:
                yield Obstacle("missing_privilege", message, failing)
            else:
                owner = self.lookup.name_role(view_owner)
                yield Obstacle("owner_lacks_privilege", f"view owner {owner} has {message}", failing)
            behind = self.for_relation(relation, "SELECT", view_owner=view_owner)
            yield from (obstacle for obstacle in behind if obstacle.raises)


def _describe_caller(call: RelationCall) -> str:
    caller_type = call.caller_type.replace("_", " ")
    if call.caller_name is None:
        return f"the {caller_type}"
    return f"{caller_type} {call.caller_name}"
