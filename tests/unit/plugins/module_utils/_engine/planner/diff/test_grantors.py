# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Test grants from grantors other than the owner, column privileges, and the role that runs GRANT and REVOKE."""

from __future__ import annotations

from typing import Any

import pytest
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.remedies import MissingMembership
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.acl import Entry
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.changes import (
    AddMember,
    Grant,
    TransientUsage,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.objects import Object
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.planner.checks.permissions.authority import (
    Authority,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.planner.checks.permissions.privileges import (
    authorize_privileges,
    describe_target,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.planner.diff.privileges.columns import (
    TableRevokes,
    merge_columns,
    preserve_column_privileges,
)
from ansible_collections.pg_access.reconcile.tests.support.unit.world import Held, World, declared, rule

T = 'TABLE "s"."t"'


def server(*held: Held, admin_login: str = "postgres", login: str | None = None) -> World:
    """Return a server with roles a to d and a table s.t, owned by o, in a schema on which PUBLIC has USAGE."""
    world = World(admin_login=admin_login, login=login)
    for name in ("a", "b", "c", "d", "o"):
        world.role(name)
    world.schema("s", "o", ("PUBLIC", "USAGE", "o"))
    world.table("s", "t", "o", *held)
    return world


def manifest(*grants: Any, roles: tuple[str, ...] = ("a", "b", "c", "d", "o"), **more: Any) -> dict[str, Any]:
    usage = rule("PUBLIC", "USAGE", "schema", name="s")
    return {"roles": declared(*roles), "grants": [*grants, usage], **more}


def select(role: str, **keys: Any) -> Any:
    return rule(role, "SELECT", "table", "s", "t", **keys)


CHAIN = (("a", "SELECT*", "o"), ("b", "SELECT*", "a"), ("c", "SELECT", "b"))


# Grants from other grantors


def test_grant_chain_is_revoked_dependents_first() -> None:
    assert server(*CHAIN).sql(manifest()) == [
        'SET LOCAL ROLE "b"',
        f'REVOKE SELECT ON {T} FROM "c"',
        "SET LOCAL ROLE NONE",
        'SET LOCAL ROLE "a"',
        f'REVOKE SELECT ON {T} FROM "b"',
        "SET LOCAL ROLE NONE",
        f'REVOKE SELECT ON {T} FROM "a"',
    ]


def test_owner_regrants_a_declared_privilege_before_its_grantor_loses_it() -> None:
    assert server(*CHAIN).sql(manifest(select("c"))) == [
        f'GRANT SELECT ON {T} TO "c"',
        'SET LOCAL ROLE "b"',
        f'REVOKE SELECT ON {T} FROM "c"',
        "SET LOCAL ROLE NONE",
        'SET LOCAL ROLE "a"',
        f'REVOKE SELECT ON {T} FROM "b"',
        "SET LOCAL ROLE NONE",
        f'REVOKE SELECT ON {T} FROM "a"',
    ]


def test_remaining_grantor_keeps_its_grants() -> None:
    raw = manifest(select("b", with_grant_option=True), select("c"))
    assert server(*CHAIN).sql(raw) == [
        f'GRANT SELECT ON {T} TO "b" WITH GRANT OPTION',
        'SET LOCAL ROLE "a"',
        f'REVOKE SELECT ON {T} FROM "b"',
        "SET LOCAL ROLE NONE",
        f'REVOKE SELECT ON {T} FROM "a"',
    ]


def test_privilege_also_granted_by_the_owner_is_not_regranted() -> None:
    world = server(("a", "SELECT*", "o"), ("b", "SELECT", "a"), ("b", "SELECT", "o"))
    assert world.sql(manifest(select("b"))) == [
        'SET LOCAL ROLE "a"',
        f'REVOKE SELECT ON {T} FROM "b"',
        "SET LOCAL ROLE NONE",
        f'REVOKE SELECT ON {T} FROM "a"',
    ]


def test_grants_that_depend_on_a_revoked_grant_option_are_replaced() -> None:
    world = server(("a", "SELECT*", "o"), ("b", "SELECT", "a"))
    assert world.sql(manifest(select("a"), select("b"))) == [
        f'GRANT SELECT ON {T} TO "b"',
        'SET LOCAL ROLE "a"',
        f'REVOKE SELECT ON {T} FROM "b"',
        "SET LOCAL ROLE NONE",
        f'REVOKE GRANT OPTION FOR SELECT ON {T} FROM "a"',
    ]


def test_a_privilege_without_its_grant_option_needs_no_second_grant() -> None:
    world = server(("a", "SELECT*", "o"), ("b", "SELECT*", "o"), ("b", "SELECT", "a"))
    assert sorted(world.sql(manifest(select("b")))) == [
        f'REVOKE GRANT OPTION FOR SELECT ON {T} FROM "b"',
        f'REVOKE SELECT ON {T} FROM "a"',
        f'REVOKE SELECT ON {T} FROM "b"',
        'SET LOCAL ROLE "a"',
        "SET LOCAL ROLE NONE",
    ]


def test_grantors_are_unchanged_if_nothing_is_revoked() -> None:
    raw = manifest(select("a", with_grant_option=True), select("b", with_grant_option=True), select("c"), select("d"))
    assert server(*CHAIN).sql(raw) == [f'GRANT SELECT ON {T} TO "d"']


def test_a_dependent_that_the_manifest_does_not_mention_is_a_problem() -> None:
    world = server(("a", "SELECT*", "o"), ("b", "SELECT", "a"))
    outcome = world.outcome(manifest(select("a", state="absent"), schemas=[]))
    (problem,) = outcome.problems
    assert (problem.code, problem.role) == ("dependent_privileges", "b")
    assert 'from "a", because it has granted that privilege to "b"' in problem.message


def test_owner_regrants_privileges_kept_by_the_override() -> None:
    world = server(("a", "SELECT*", "o"), ("b", "SELECT*", "a"))
    raw = manifest(roles=("a", "c", "d", "o"))
    raw["roles"].append({"name": "b", "privilege_reconciliation": "additive"})
    plan = world.plan(raw)
    assert world.written(plan)[0] == f'GRANT SELECT ON {T} TO "b" WITH GRANT OPTION'
    assert len(plan.suppressed) == 1


def test_grantor_without_schema_usage_receives_transient_usage() -> None:
    world = World()
    for name in ("a", "b", "o"):
        world.role(name)
    world.table("s", "t", "o", ("a", "SELECT*", "o"), ("b", "SELECT", "a"))
    usage = rule("a", "USAGE", "schema", name="s", state="absent")
    raw = {"roles": declared("a", "b", "o"), "grants": [select("a", with_grant_option=True), usage]}
    assert world.sql(raw) == [
        'GRANT USAGE ON SCHEMA "s" TO "a"',
        'SET LOCAL ROLE "a"',
        f'REVOKE SELECT ON {T} FROM "b"',
        "SET LOCAL ROLE NONE",
        'REVOKE USAGE ON SCHEMA "s" FROM "a"',
    ]


def test_session_role_is_restored_after_statements_run_as_a_grantor() -> None:
    world = server(("a", "SELECT*", "o"), ("b", "SELECT", "a"))
    plan = world.plan(manifest(select("a", with_grant_option=True)))
    assert world.written(plan, session_role="Deploy")[-1] == 'SET LOCAL ROLE "Deploy"'


# When the admin login cannot SET ROLE to the grantor


def owner_only(*held: Held) -> World:
    """Return a server on which the admin login is the owner and cannot switch to any other role."""
    return server(*held, admin_login="o")


def test_owner_uses_cascade_and_regrants_declared_privileges() -> None:
    world = owner_only(("a", "SELECT*", "o"), ("b", "SELECT", "a"), ("c", "SELECT", "a"))
    assert world.sql(manifest(select("a", with_grant_option=True), select("c"))) == [
        f'REVOKE GRANT OPTION FOR SELECT ON {T} FROM "a" CASCADE',
        f'GRANT SELECT ON {T} TO "c"',
        f'GRANT SELECT ON {T} TO "a" WITH GRANT OPTION',
    ]


def test_grantor_receives_a_transient_grant_option_for_cascade() -> None:
    world = owner_only(("a", "SELECT*", "o"))
    table = world.state.groups[0].members.objects()[0]
    world.column("s", table, "c", "o", ("b", "SELECT", "a"))
    assert world.sql(manifest(select("a", with_grant_option=True))) == [
        f'GRANT SELECT ("c") ON {T} TO "a" WITH GRANT OPTION',
        f'REVOKE GRANT OPTION FOR SELECT ("c") ON {T} FROM "a" CASCADE',
        f'REVOKE SELECT ("c") ON {T} FROM "a"',
    ]


def test_grants_of_superusers_and_members_of_the_owner_are_reported() -> None:
    for member in (False, True):
        world = owner_only(("a", "SELECT*", "o"), ("b", "SELECT", "a"))
        if member:
            world.member("a", "o", set=False)
        else:
            world.role("boss", superuser=True)
            world.table("s", "u", "o", ("boss", "SELECT*", "o"), ("b", "SELECT", "boss"))
        raw = manifest(select("a", with_grant_option=True))
        raw["roles"].append({"name": "boss", "superuser": True})
        raw["memberships"] = [{"role": "o", "members": [{"name": "a"}]}] if member else []
        decision = world.outcome(raw)
        found = [*decision.problems, *(item.reason for item in decision.plan.leftovers)]
        stuck = [problem for problem in found if problem.code == "dependent_privileges"]
        assert stuck, member
        blocker = "a" if member else "boss"
    assert f'role "{blocker}" can still grant it, as a superuser or through' in stuck[0].message


# Columns


def test_columns_that_stay_are_granted_again_after_a_revoke_on_the_table() -> None:
    world = server(("a", "SELECT", "o"))
    table = world.state.groups[0].members.objects()[0]
    world.column("s", table, "c", "o", ("a", "SELECT", "o"), ("b", "SELECT", "o"))
    target = world.target("table", "s", [table], "o")
    revoke = world.revoke(target, "a", "SELECT")
    first, again = preserve_column_privileges([revoke], world.state)
    assert first == revoke
    assert isinstance(again, Grant)
    assert (again.grantee.name, again.target.columns, again.compensating, again.late) == ("a", ("c",), True, True)


def test_a_column_that_is_revoked_too_is_not_granted_again() -> None:
    world = server(("a", "SELECT", "o"))
    table = world.state.groups[0].members.objects()[0]
    world.column("s", table, "c", "o", ("a", "SELECT", "o"))
    both = [
        world.revoke(world.target("table", "s", [table], "o"), "a", "SELECT"),
        world.revoke(world.target("table", "s", [table], "o", "c"), "a", "SELECT"),
    ]
    assert preserve_column_privileges(both, world.state) == both


def test_a_new_grant_on_a_column_waits_for_the_revoke_on_the_table() -> None:
    world = server(("a", "SELECT", "o"))
    table = world.state.groups[0].members.objects()[0]
    grant = world.grant(world.target("table", "s", [table], "o", "c"), "a", "SELECT")
    other = world.grant(world.target("table", "s", [table], "o", "c"), "b", "SELECT")
    found = preserve_column_privileges(
        [grant, other, world.revoke(world.target("table", "s", [table], "o"), "a", "SELECT")], world.state
    )
    assert [change.late for change in found if isinstance(change, Grant)] == [True, False]


def test_revoking_a_grant_option_removes_only_the_column_grant_options() -> None:
    world = server(("a", "SELECT*", "o"))
    table = world.state.groups[0].members.objects()[0]
    world.column("s", table, "c", "o", ("a", "SELECT*", "o"))
    world.column("s", table, "d", "o", ("a", "SELECT", "o"))
    revoke = world.revoke(world.target("table", "s", [table], "o"), "a", "SELECT", option_only=True)
    _revoke, again = preserve_column_privileges([revoke], world.state)
    assert isinstance(again, Grant)
    assert (again.target.columns, again.with_grant_option) == (("c",), True)
    entry = Entry(world.oid("a"), "SELECT", world.oid("o"))
    assert [TableRevokes([revoke]).affects(entry, option, [table.oid]) for option in (False, True)] == [False, True]


def test_column_that_loses_its_grant_option_is_regranted_without_it() -> None:
    world = server(("a", "SELECT", "o"))
    table = world.state.groups[0].members.objects()[0]
    world.column("s", table, "c", "o", ("a", "SELECT*", "o"))
    both = [
        world.revoke(world.target("table", "s", [table], "o"), "a", "SELECT"),
        world.revoke(world.target("table", "s", [table], "o", "c"), "a", "SELECT", option_only=True),
    ]
    again = preserve_column_privileges(both, world.state)[-1]
    assert isinstance(again, Grant)
    assert (again.compensating, again.with_grant_option) == (True, False)


def test_changes_that_differ_only_in_the_column_are_merged() -> None:
    world = server()
    table = Object(1, "t")
    changes = [
        world.grant(world.target("table", "s", [table], "o", column), "a", "SELECT") for column in ("z", "b", "z")
    ]
    other = world.grant(world.target("table", "s", [table], "o", "b"), "b", "SELECT")
    first, second = merge_columns([changes[0], other, *changes[1:]])
    assert (first.target.columns, second.target.columns) == (("b", "z"), ("b",))


# Authority


def authority(world: World, *changes: Any) -> Authority:
    return Authority(world.state, list(changes))


def test_inherit_attribute_applies_to_all_memberships_before_16() -> None:
    world = World(15)
    world.role("eager")
    world.role("shy", inherit=False)
    for member in ("eager", "shy"):
        world.member(member, "g")
    assert world.oid("g") in authority(world).find_inherited(world.oid("eager"))
    assert world.oid("g") not in authority(world).find_inherited(world.oid("shy"))
    assert world.oid("g") in authority(world).find_settable(world.oid("shy"))


def test_inherit_is_per_membership_in_16_and_later() -> None:
    world = World(16)
    world.role("m", inherit=False)
    world.member("m", "inherited", set=False)
    world.member("m", "setter", inherit=False)
    world.member("inherited", "above")
    member = world.oid("m")
    assert authority(world).find_inherited(member) == {member, world.oid("inherited"), world.oid("above")}
    assert authority(world).find_settable(member) == {member, world.oid("setter")}


def test_the_connected_databases_owner_acts_as_pg_database_owner() -> None:
    world = World(owner="dba")
    world.role("pg_database_owner")
    world.database("other", "stranger")
    world.member("helper", "dba")
    found = authority(world)
    for name, acts in (("dba", True), ("helper", True), ("stranger", False)):
        assert (world.oid("pg_database_owner") in found.find_inherited(world.oid(name))) is acts


def test_planned_membership_is_taken_into_account() -> None:
    world = World()
    change = AddMember(world.ref("g"), world.ref("m"), {"admin": False, "inherit": True, "set": False}, "")
    assert world.oid("g") in authority(world, change).find_inherited(world.oid("m"))
    assert world.oid("g") not in authority(world, change).find_settable(world.oid("m"))


def test_session_role_limits_a_superuser_login() -> None:
    world = World(admin_login="deploy", login="postgres")
    assert not authority(world).can_become(world.oid("x"))
    assert not authority(world).has_privileges_of(world.oid("deploy"), world.oid("x"))
    assert authority(world).has_privileges_of(world.oid("postgres"), world.oid("x"))


def test_usage_comes_from_public_from_a_group_and_from_the_plan() -> None:
    world = World()
    world.schema("open", "o", ("PUBLIC", "USAGE", "o"))
    shut = world.schema("shut", "o", ("g", "USAGE", "o"))
    world.member("m", "g")
    world.role("x")
    found = authority(world)
    assert found.can_use_schema(world.oid("x"), "open")
    assert found.can_use_schema(world.oid("m"), "shut")
    assert not found.can_use_schema(world.oid("x"), "shut")
    assert found.can_use_schema(world.oid("x"), None)
    target = world.target("schema", None, [Object(shut.oid, "shut")], "o")
    assert authority(world, world.grant(target, "x", "USAGE")).can_use_schema(world.oid("x"), "shut")


@pytest.mark.parametrize("group", ["pg_read_all_data", "pg_write_all_data"])
def test_all_data_roles_have_usage_on_every_schema(group: str) -> None:
    world = World()
    world.schema("shut", "o")
    world.member("m", group)
    assert authority(world).can_use_schema(world.oid("m"), "shut")
    assert not authority(world).can_use_schema(world.oid("x"), "shut")


# The role that runs each statement


def authorized(world: World, grantee: str = "b", *, revoke: bool = False) -> tuple[list[Any], list[Any]]:
    table = world.state.groups[0].members.objects()[0]
    target = world.target("table", "s", [table], "o")
    change = world.revoke(target, grantee, "SELECT") if revoke else world.grant(target, grantee, "SELECT")
    changes, denied = authorize_privileges([change], world.state, authority(world, change))
    return changes, [item.problem for item in denied]


def test_a_superuser_and_the_owner_run_as_themselves() -> None:
    for admin_login in ("postgres", "o"):
        (change,), problems = authorized(server(admin_login=admin_login))
        assert change.run_as is None
        assert not problems


def test_a_login_that_can_only_set_the_owners_role_acts_as_the_owner() -> None:
    world = server(admin_login="deploy")
    world.member("deploy", "o", inherit=False)
    (change,), problems = authorized(world)
    assert change.run_as == world.ref("o")
    assert not problems


def test_owner_without_schema_usage_receives_it_from_the_schema_owner() -> None:
    world = World(admin_login="deploy")
    world.schema("s", "so")
    world.table("s", "t", "o")
    world.member("deploy", "o", inherit=False)
    (change,), (problem,) = authorized(world)
    assert change.run_as == world.ref("o")
    assert (problem.code, problem.message) == (
        "insufficient_privilege",
        'role "o" cannot refer to table s.t without USAGE on schema "s"',
    )
    world.member("deploy", "so", inherit=False)
    (transient_usage, change), problems = authorized(world)
    assert transient_usage == TransientUsage(world.ref("o"), "s", world.ref("so"))
    assert change.run_as == world.ref("o")
    assert not problems


def test_a_grant_option_suffices_for_a_grant_but_not_for_the_owners_revoke() -> None:
    world = server(("deploy", "SELECT*", "o"), admin_login="deploy")
    (change,), problems = authorized(world)
    assert change.run_as is None
    assert not problems
    (change,), (problem,) = authorized(world, revoke=True)
    assert change.run_as is None
    assert problem.code == "insufficient_privilege"


def test_a_grant_option_on_the_columns_is_enough() -> None:
    world = server(admin_login="deploy")
    table = world.state.groups[0].members.objects()[0]
    world.column("s", table, "c", "o", ("deploy", "SELECT*", "o"))
    for columns, enough in ((("c",), True), (("c", "d"), False), ((), False)):
        change = world.grant(world.target("table", "s", [table], "o", *columns), "b", "SELECT")
        _changes, problems = authorize_privileges([change], world.state, authority(world, change))
        assert (problems == []) is enough, columns


def test_a_member_of_the_owner_with_a_grant_option_sets_the_owners_role() -> None:
    world = server(("deploy", "SELECT*", "o"), admin_login="deploy")
    world.member("deploy", "o")
    (change,), _problems = authorized(world, revoke=True)
    assert change.run_as == world.ref("o")


def test_a_problem_names_the_object_its_owner_and_a_solution() -> None:
    _changes, (problem,) = authorized(server(admin_login="deploy"))
    assert problem.message == 'role "deploy" cannot grant SELECT on table s.t, which belongs to "o"'
    assert problem.remedy.prerequisites == (MissingMembership("o", "deploy", (("SET", "TRUE"),)),)


def test_admin_login_without_schema_usage_is_a_problem() -> None:
    world = World(admin_login="deploy")
    world.schema("s", "postgres")
    world.table("s", "t", "o")
    world.member("deploy", "o", set=False)
    _changes, (problem,) = authorized(world)
    assert problem.message == 'role "deploy" cannot refer to table s.t without USAGE on schema "s"'


@pytest.mark.parametrize(
    ("names", "columns", "label"),
    [(["t"], (), "table s.t"), (["t", "u", "v"], (), "table s.t and 2 more"), (["t"], ("a", "b"), "table s.t (a, b)")],
)
def test_a_label_is_short(names: list[str], columns: tuple[str, ...], label: str) -> None:
    world = server()
    objects = [Object(number, name) for number, name in enumerate(names)]
    assert describe_target(world.target("table", "s", objects, "o", *columns)) == label
