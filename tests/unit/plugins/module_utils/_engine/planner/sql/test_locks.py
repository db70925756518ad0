# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Test the lock estimate for a plan, and the messages when the server's lock table is too small."""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import replace
from typing import Any

import pytest
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.failure import Failure
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.findings import Finding
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.changes import (
    AddMember,
    AlterOwner,
    AlterRole,
    AlterSchemaOwner,
    Change,
    CommentRole,
    CreateRole,
    CreateSchema,
    DropOwned,
    DropRole,
    Grant,
    GrantDefault,
    ReassignOwned,
    RemoveMember,
    Revoke,
    RevokeDefault,
    SetConfig,
    Target,
    TransientUsage,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.dependencies import (
    Dependency,
    RoleDependencies,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.objects import Object
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.roles import PUBLIC_REF, RoleRef
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.server import LockTable
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.planner.sql.locks import (
    Locks,
    count_locks,
    explain_lock_exhaustion,
    find_lock_problems,
    find_lock_warnings,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.planner.sql.object_naming import (
    ComposedPlan,
    compose_plan,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.planner.sql.order import compose_statements
from ansible_collections.pg_access.reconcile.tests.support.unit.world import World

pytest.importorskip("psycopg")

A, B, O = RoleRef(1, "a"), RoleRef(2, "b"), RoleRef(3, "o")  # noqa: E741
TABLE = LockTable(10, 20)


def target(kind: str = "table", number: int = 1, first: int = 100, schema: str | None = "s", **more: Any) -> Target:
    return Target(kind, schema, tuple(Object(first + n, f"x{first + n}") for n in range(number)), O, **more)


def grant(on: Target, grantee: RoleRef = A, *privileges: str, **more: Any) -> Grant:
    return Grant(on, grantee, frozenset(privileges or ("SELECT",)), **more)


def estimate(*changes: Change, version: int = 18, inventory: Any = (), **found: Any) -> Mapping[str | None, Locks]:
    state = World(version).state
    state = replace(state, **found)
    return count_locks(compose_statements(changes, dict(inventory), version), changes, state)


def owned(role: RoleRef, *oids: int, catalog: str = "pg_class", how: str = "o", database: str = "app") -> Dependency:
    return Dependency(role.oid, how, catalog, database, len(oids), tuple((oid, 0) for oid in oids))


# Counting locks


def test_object_is_counted_once_for_all_its_changes() -> None:
    on = target(number=3)
    changes = (
        grant(on),
        grant(on, B, "INSERT"),
        Revoke(on, A, frozenset(("DELETE",)), O),
        grant(target(columns=("c",)), B),
        grant(target("view", 2, first=101), B),
        grant(target("function", 2), A, "EXECUTE"),
        grant(target("schema", schema=None), A, "USAGE"),
        grant(target("parameter", schema=None), A, "SET"),
    )
    assert estimate(*changes) == {None: Locks(named=3 + 2 + 1, others=2)}
    assert estimate(*changes, version=17) == {None: Locks(others=2)}


def test_public_and_covered_changes_need_no_locks() -> None:
    covered = Revoke(target(), A, frozenset(("SELECT",)), O, covered=True)
    assert estimate(covered, grant(target(first=200), PUBLIC_REF)) == {None: Locks(named=1)}


def test_whole_schemas_are_not_counted_but_their_grantees_are() -> None:
    changes = (grant(target(number=9)), grant(target(first=200), A, "SELECT", "INSERT"))
    assert estimate(*changes, inventory={("TABLES", "s"): 10}) == {None: Locks(named=1, others=1)}
    assert estimate(*changes, inventory={("TABLES", "s"): 11}) == {None: Locks(named=10, others=1)}


@pytest.mark.parametrize(
    ("change", "before_16", "since"),
    [
        (CreateRole(A, {}, ""), 0, 1),
        (AlterRole(A, {"login": True}, {"login": False}, frozenset(), ""), 0, 0),
        (CommentRole(A, "x", None, ""), 1, 1),
        (SetConfig(A, "work_mem", ("1MB",), None, ""), 1, 1),
        (AddMember(A, B, {}, ""), 0, 1),
        (RemoveMember(A, B, None), 0, 1),
        (CreateSchema("n", None, ""), 0, 0),
        (CreateSchema("n", A, ""), 1, 1),
        (AlterSchemaOwner(50, "s", A, O, ""), 1, 1),
        (AlterOwner("s", (), A, O, "", lock_count=7), 8, 8),
        (GrantDefault(O, "s", "table", A, frozenset(("SELECT",))), 2, 2),
        (RevokeDefault(O, "s", "table", PUBLIC_REF, frozenset(("SELECT",))), 1, 1),
        (TransientUsage(A, "s"), 1, 2),
        (DropRole(A, ""), 1, 1),
    ],
    ids=lambda value: type(value).__name__ if not isinstance(value, int) else "",
)
def test_roles_are_locked(change: Change, before_16: int, since: int) -> None:
    assert estimate(change, version=15)[None].total == before_16
    assert estimate(change)[None].total == since


def test_owned_objects_are_counted_with_their_dependent_objects() -> None:
    found = RoleDependencies(
        dependencies=(
            owned(A, 100, 101, 102),
            owned(A, 1, catalog="pg_default_acl"),
            owned(A, 2, catalog="pg_default_acl", how="a"),
            owned(A, 3, catalog="pg_policy", how="r"),
            owned(A, 4, catalog="pg_user_mapping"),
            owned(A, 5, 6, catalog="pg_class", how="a"),
            owned(A, 7, catalog="pg_default_acl", database="other"),
        ),
        reassign_locks={A.oid: 12, B.oid: 999},
        drop_locks={A.oid: 20},
    )
    handed = (ReassignOwned(A, O, ""), DropOwned(A, ""), DropRole(A, ""))
    assert estimate(*handed, version=15, role_dependencies=found) == {None: Locks(reassigned=12, others=5 + 2)}
    # An object that is both named and reassigned needs one lock.
    named = grant(target(number=2, first=102), B)
    assert estimate(named, *handed, role_dependencies=found) == {None: Locks(named=1, reassigned=12, others=5 + 3)}
    gone = (DropOwned(A, "", destroyed_count=3), DropRole(A, ""))
    assert estimate(*gone, role_dependencies=found) == {None: Locks(dropped=20, others=5 + 1)}


def test_each_database_is_counted_separately() -> None:
    world = World(18)
    here, there = world.state, World(18).state
    there = replace(
        there,
        role_dependencies=RoleDependencies(dependencies=(owned(A, 100, database="x"),), reassign_locks={A.oid: 7}),
    )
    shared = target("database", schema=None)
    changes = (
        ReassignOwned(A, O, ""),
        ReassignOwned(A, O, "", database="x"),
        grant(shared, B, "CONNECT"),
        replace(grant(shared, B, "CONNECT"), database="x"),
    )
    found = count_locks(
        compose_statements(changes, {}, 18),
        changes,
        replace(here, role_dependencies=RoleDependencies(reassign_locks={A.oid: 3}), other_databases={"x": there}),
    )
    assert found == {None: Locks(named=1, reassigned=3, others=2), "x": Locks(named=1, reassigned=7, others=2)}


# Assessing the estimate


@pytest.mark.parametrize(
    ("number", "warned", "refused"),
    [(100, False, False), (101, True, False), (400, True, False), (401, False, True), (40000, False, True)],
)
def test_over_half_the_capacity_warns_and_over_twice_fails(number: int, warned: bool, refused: bool) -> None:
    found = {None: Locks(named=number)}
    assert bool(find_lock_warnings(found, TABLE)) is warned
    problems = find_lock_problems(found, TABLE)
    assert bool(problems) is refused
    assert {problem.code for problem in problems} <= {"too_many_locks"}


@pytest.mark.parametrize(
    ("number", "warned", "refused"), [(100, False, False), (101, True, False), (330, True, False), (331, False, True)]
)
def test_fixed_size_lock_table_includes_slots_for_server_processes(number: int, warned: bool, refused: bool) -> None:
    # 46 x 10 slots, of which the run's catalog queries use 130.
    table, found = TABLE._replace(processes=26), {None: Locks(named=number)}
    assert (bool(find_lock_warnings(found, table)), bool(find_lock_problems(found, table))) == (warned, refused)


@pytest.mark.parametrize(("number", "value"), [(401, 48), (480, 48), (481, 64), (20_000, 2000), (20_001, 2016)])
def test_suggested_setting_is_sufficient(number: int, value: int) -> None:
    found = {None: Locks(reassigned=number)}
    (problem,) = find_lock_problems(found, TABLE)
    assert f"Set max_locks_per_transaction to {value} or more" in str(problem.hint)
    assert not find_lock_warnings(found, LockTable(value, TABLE.transactions))
    assert find_lock_warnings(found, LockTable(value - 16, TABLE.transactions)) or value - 16 < TABLE.per_transaction


def test_hint_addresses_the_largest_source_of_locks() -> None:
    named, owned_objects = (
        find_lock_problems({None: Locks(named=500)}, TABLE),
        find_lock_problems({"x": Locks(reassigned=500)}, TABLE),
    )
    assert "a few schemas at a time" in str(named[0].hint) and named[0].object is None
    assert "manually" in str(owned_objects[0].hint) and owned_objects[0].object == "database x"
    assert '500 locks in one transaction in database "x" (500 for tables' in owned_objects[0].message


def test_lock_table_error_from_the_server_is_explained() -> None:
    own = 'You might need to increase "max_locks_per_transaction".'

    def refused(code: str, hint: str, locks: Mapping[str | None, Locks]) -> Failure:
        with pytest.raises(Failure) as caught, explain_lock_exhaustion(locks, None, TABLE):
            raise Failure(
                code, "no", problems=[Finding(message="no", hint=hint, code=code)], hint=hint, sqlstate="53200"
            )
        return caught.value

    found = {None: Locks(named=150)}
    failure = refused("too_many_locks", own, found)
    assert failure.hint is not None
    assert failure.hint.startswith(
        "Other sessions hold too many locks: the plan takes about 150 locks in one transaction (150 for objects named"
    )
    assert "Set max_locks_per_transaction to 16 or more" in failure.hint
    assert failure.sqlstate == "53200" and failure.problems[0].hint == failure.hint
    # The plan needs few locks, so other sessions must be holding them.
    assert "to 16 or more" in str(refused("too_many_locks", own, {}).hint)
    # Running out of process memory is unrelated to locks, as are other errors.
    assert refused("too_many_locks", "", found).hint == ""
    assert refused("server_error", own, found).hint == own


# Choosing between locks and scans of the catalog


def compose_for_schemas(sizes: list[int], table: LockTable) -> ComposedPlan:
    """Grant SELECT on all tables in schemas with these numbers of tables."""
    world = World(18)
    changes = []
    for number, size in enumerate(sizes):
        tables = world.objects("table", f"s{number}", [f"t{at}" for at in range(size)], "o")
        changes.append(world.grant(world.target("table", f"s{number}", tables, "o"), "a", "SELECT"))
    state = world.state
    return compose_plan(changes, replace(state, server=replace(state.server, lock_table=table)))


def list_scanned_schemas(plan: ComposedPlan) -> list[str]:
    texts = [statement.text for statement in plan.statements if statement.all_in_schema]
    return re.findall(r'"(s\d+)"', " ".join(texts))


@pytest.mark.parametrize(
    ("sizes", "table", "scanned", "named"),
    [
        pytest.param([5] * 100, LockTable(), 100, 0, id="few schemas"),
        pytest.param([5] * 101, LockTable(), 0, 505, id="many schemas"),
        pytest.param([5] * 101, LockTable(11, 92), 0, 505, id="exactly half of the lock table"),
        pytest.param([5] * 101, LockTable(10, 101), 101, 0, id="more than half of the lock table"),
        pytest.param([5] * 2000, LockTable(), 2000, 0, id="more than the lock table"),
        pytest.param([7000] + [5] * 200, LockTable(), 1, 1000, id="one large schema"),
    ],
)
def test_plan_for_many_schemas_names_objects_if_the_locks_allow_it(
    sizes: list[int], table: LockTable, scanned: int, named: int
) -> None:
    plan = compose_for_schemas(sizes, table)
    assert len(list_scanned_schemas(plan)) == scanned
    assert (plan.locks[None].named, plan.locks[None].total) == (named, named + 1)
    assert not find_lock_warnings(plan.locks, table)
