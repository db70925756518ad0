# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Test DROP ROLE blockers and the privileges that a drop requires, in cases that the server tests cannot reach."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from typing import Any

import pytest
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.analysis.warnings.roles import (
    warn_about_drop_owned,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.findings import Finding
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.remedies import MissingSelfGrant
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.changes import (
    AlterSchemaOwner,
    Change,
    DropOwned,
    DropRole,
    ReassignOwned,
    RemoveMember,
    RevokeDefault,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.dependencies import (
    AclGroup,
    DefaultAclKey,
    Dependency,
    RoleDependencies,
    ServerSubscription,
    Wrapper,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.roles import Role, RoleRef
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.snapshot import Snapshot
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.planner.checks.drop_blockers import (
    find_drop_blockers,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.planner.checks.permissions.authority import (
    Authority,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.planner.checks.permissions.retirements import (
    check_retirement_permissions,
)
from ansible_collections.pg_access.reconcile.tests.support.unit.world import World


def dependency(
    world: World,
    deptype: str,
    catalog: str,
    *objects: int,
    role: str = "old",
    database: str | None = "app",
    column: int = 0,
) -> Dependency:
    addresses = tuple((oid, column) for oid in objects)
    labels = tuple(f"thing {oid}" for oid in objects)
    return Dependency(world.oid(role), deptype, catalog, database, len(objects), addresses, labels)


def acl_group(
    world: World, catalog: str, owner: str, oid: int, *entries: tuple[str, str, str], column: str | None = None
) -> AclGroup:
    number = 0 if column is None else 3
    return AclGroup(catalog, world.oid(owner), world.bare(*entries), ((oid, number, column),))


def with_belongings(state: Snapshot, **belongings: Any) -> Snapshot:
    return replace(state, role_dependencies=RoleDependencies(**belongings))


def drops(
    world: World, *names: str, new_owner: str | None = None, drop_owned: bool = False, **flags: Any
) -> list[Change]:
    changes: list[Change] = []
    for name in names:
        role = world.ref(name)
        if new_owner is not None:
            changes.append(ReassignOwned(role, world.ref(new_owner), "retirements[0]"))
        if drop_owned:
            changes.append(DropOwned(role, "retirements[0]"))
        changes.append(DropRole(role, "retirements[0]", **flags))
    return changes


def texts(problems: Sequence[Finding]) -> list[str]:
    return [problem.message for problem in problems]


def test_plan_without_drops_has_no_problems() -> None:
    world = World()
    world.role("old")
    assert (
        find_drop_blockers([], with_belongings(world.state, dependencies=(dependency(world, "o", "pg_class", 1),)))
        == []
    )
    assert check_retirement_permissions([], world.state, Authority(world.state)) == []


# Subscriptions


def test_subscription_needs_a_new_owner() -> None:
    world = World(19)
    state = with_belongings(world.state, dependencies=(dependency(world, "o", "pg_subscription", 1),))
    assert find_drop_blockers(drops(world, "old", new_owner="new"), state) == []
    (problem,) = find_drop_blockers(drops(world, "old", drop_owned=True), state)
    assert str(problem.hint).startswith("Retire the role with reassign_owned_to.")
    there = with_belongings(world.state, dependencies=(dependency(world, "o", "pg_subscription", 1, database="other"),))
    (problem,) = find_drop_blockers(drops(world, "old", new_owner="new", drop_owned=True), there)
    assert "Retire the role with reassign_owned_to" in str(problem.hint)


@pytest.mark.parametrize(("mapped", "blocked"), [("old", True), ("new", False), ("PUBLIC", False)])
def test_subscription_through_a_server_needs_a_user_mapping_for_the_new_owner(mapped: str, blocked: bool) -> None:
    world = World(19)
    subscription = ServerSubscription(world.oid("old"), "sub", "srv", frozenset((world.oid(mapped),)))
    problems = find_drop_blockers(
        drops(world, "old", new_owner="new"), with_belongings(world.state, server_subscriptions=(subscription,))
    )
    assert [problem.code for problem in problems] == ["drop_blocked"] * blocked
    if blocked:
        assert 'CREATE USER MAPPING FOR "new" SERVER "srv" OPTIONS (...)' in str(problems[0].hint)


# Privileges


def table_of(world: World) -> Any:
    world.role("old")
    return world.table("s", "t", "own", ("old", "SELECT", "own"), ("old", "INSERT", "own"))


@pytest.mark.parametrize(
    ("privileges", "flags", "stays"),
    [
        (("SELECT", "INSERT"), {}, False),
        (("SELECT",), {}, True),
        (("SELECT", "INSERT"), {"option_only": True}, True),
        (("SELECT", "INSERT"), {"compensating": True}, False),
    ],
)
def test_only_revoking_all_privileges_unblocks_a_drop(privileges: Any, flags: Any, stays: bool) -> None:
    world = World()
    table = table_of(world)
    state = with_belongings(
        world.state,
        dependencies=(dependency(world, "a", "pg_class", table.oid),),
        acls=(acl_group(world, "pg_class", "own", table.oid, ("old", "SELECT", "own"), ("old", "INSERT", "own")),),
    )
    revoke = world.revoke(world.target("table", "s", [table], "own"), "old", *privileges, **flags)
    problems = find_drop_blockers([revoke, *drops(world, "old")], state)
    assert bool(problems) == stays
    # DROP OWNED revokes the rest.
    assert find_drop_blockers([revoke, *drops(world, "old", drop_owned=True)], state) == []


def test_revoke_on_a_table_includes_its_columns() -> None:
    world = World()
    table = table_of(world)
    state = with_belongings(
        world.state,
        dependencies=(dependency(world, "a", "pg_class", table.oid, column=3),),
        acls=(acl_group(world, "pg_class", "own", table.oid, ("old", "SELECT", "own"), column="b"),),
    )
    target = world.target("table", "s", [table], "own")
    assert find_drop_blockers([world.revoke(target, "old", "SELECT"), *drops(world, "old")], state) == []
    column = world.target("table", "s", [table], "own", "b")
    assert find_drop_blockers([world.revoke(column, "old", "SELECT"), *drops(world, "old")], state) == []
    other = world.target("table", "s", [table], "own", "c")
    (problem,) = find_drop_blockers([world.revoke(other, "old", "SELECT"), *drops(world, "old")], state)
    assert problem.code == "drop_blocked"
    assert f"privileges for thing {table.oid}" in problem.message


def test_drop_owned_keeps_privileges_from_other_grantors() -> None:
    world = World()
    world.role("old")
    state = with_belongings(
        world.state,
        dependencies=(dependency(world, "a", "pg_class", 7),),
        acls=(acl_group(world, "pg_class", "own", 7, ("old", "SELECT", "grantor")),),
    )
    (problem,) = find_drop_blockers(drops(world, "old", new_owner="keeper", drop_owned=True), state)
    assert "not granted by the object's owner" in str(problem.hint)
    assert "Retire" not in str(problem.hint)


def test_destroyed_objects_block_no_drop() -> None:
    world = World()
    world.role("old")
    state = with_belongings(
        world.state,
        dependencies=(dependency(world, "a", "pg_class", 7), dependency(world, "o", "pg_class", 7, role="other")),
        acls=(acl_group(world, "pg_class", "other", 7, ("old", "SELECT", "other")),),
    )
    assert len(find_drop_blockers(drops(world, "old"), state)) == 1
    assert find_drop_blockers([*drops(world, "old"), *drops(world, "other", drop_owned=True)], state) == []
    # Objects that are reassigned to a new owner still block it.
    assert (
        len(
            find_drop_blockers(
                [*drops(world, "old"), *drops(world, "other", new_owner="keeper", drop_owned=True)], state
            )
        )
        == 1
    )


def test_new_owner_of_a_schema_replaces_the_old_one_in_its_acl() -> None:
    world = World()
    world.role("old")
    schema = world.schema("s", "old")
    move = AlterSchemaOwner(schema.oid, "s", world.ref("new"), world.ref("old"), "schemas[0]")
    state = with_belongings(world.state, dependencies=(dependency(world, "o", "pg_namespace", schema.oid),))
    assert len(find_drop_blockers(drops(world, "old"), state)) == 1
    assert find_drop_blockers([move, *drops(world, "old")], state) == []
    # Another retired role has a privilege on the schema, whose grantor is the new owner by then.
    state = with_belongings(
        world.state,
        dependencies=(
            dependency(world, "o", "pg_namespace", schema.oid),
            dependency(world, "a", "pg_namespace", schema.oid, role="user"),
        ),
        acls=(acl_group(world, "pg_namespace", "old", schema.oid, ("user", "USAGE", "old")),),
    )
    target = world.target(
        "schema", None, [world.objects("schema", None, ["x"], "new")[0]._replace(oid=schema.oid)], "new"
    )
    revoke = world.revoke(target, "user", "USAGE", by="new")
    assert find_drop_blockers([move, revoke, *drops(world, "old", "user")], state) == []
    assert len(find_drop_blockers([move, *drops(world, "old", "user")], state)) == 1


def test_roles_that_would_lose_privileges_are_named() -> None:
    world = World()
    for name in ("old", "own", "x", "y"):
        world.role(name)
    state = with_belongings(
        world.state,
        dependencies=(dependency(world, "a", "pg_class", 7),),
        acls=(
            acl_group(
                world, "pg_class", "own", 7, ("x", "SELECT", "old"), ("x", "UPDATE", "old"), ("y", "SELECT", "old")
            ),
        ),
    )
    problems = find_drop_blockers(drops(world, "old", drop_owned=True), state)
    assert [problem.code for problem in problems] == ["dependent_privileges"] * 2
    assert sorted(str(problem.role) for problem in problems) == ["x", "y"]
    assert "SELECT on thing 7, UPDATE on thing 7" in texts(problems)[0]


# Default privileges, memberships and other dependencies


@pytest.mark.parametrize("kind", ["table", "sequence"])
@pytest.mark.parametrize("schema", ["s", None])
def test_default_privileges_that_the_plan_revokes_block_no_drop(kind: str, schema: str | None) -> None:
    world = World()
    world.role("old")
    entries = (("old", "SELECT", "own"), ("x", "SELECT", "own"))
    state = with_belongings(
        world.state,
        dependencies=(dependency(world, "a", "pg_default_acl", 9),),
        acls=(acl_group(world, "pg_default_acl", "own", 9, *entries),),
        default_acls={9: DefaultAclKey(world.oid("own"), "s", "table")},
    )
    change = RevokeDefault(world.ref("own"), schema, kind, world.ref("old"), frozenset({"SELECT"}))
    blocked = bool(find_drop_blockers([change, *drops(world, "old")], state))
    assert blocked == ((kind, schema) != ("table", "s"))
    only = replace(change, kind="table", schema="s", option_only=True)
    assert find_drop_blockers([only, *drops(world, "old")], state)
    assert find_drop_blockers(drops(world, "old", drop_owned=True), state) == []
    # The row is deleted along with its owner.
    assert find_drop_blockers([*drops(world, "old"), *drops(world, "own", new_owner="x", drop_owned=True)], state) == []
    # Another session has just removed the row.
    assert (
        find_drop_blockers(
            drops(world, "old"), replace(state, role_dependencies=replace(state.role_dependencies, acls=()))
        )
        == []
    )


@pytest.mark.parametrize(("version", "stays"), [(15, False), (16, True)])
def test_granted_memberships_block_a_drop_in_16_and_later(version: int, stays: bool) -> None:
    world = World(version)
    world.role("old")
    world.member("x", "g", by="old")
    problems = find_drop_blockers(drops(world, "old"), world.state)
    assert bool(problems) == stays
    removal = RemoveMember(world.ref("g"), world.ref("x"), world.ref("old"))
    assert find_drop_blockers([removal, *drops(world, "old")], world.state) == []
    assert bool(find_drop_blockers([replace(removal, option="admin"), *drops(world, "old")], world.state)) == stays
    assert find_drop_blockers(drops(world, "old", drop_owned=True), world.state) == []
    # Memberships of roles that are also dropped disappear with them.
    assert find_drop_blockers(drops(world, "old", "x"), world.state) == []
    assert find_drop_blockers(drops(world, "old", "g"), world.state) == []


def test_unknown_dependency_type_blocks_a_drop() -> None:
    world = World()
    world.role("old")
    state = with_belongings(world.state, dependencies=(dependency(world, "z", "pg_new", 3),))
    assert "z thing 3" in texts(find_drop_blockers(drops(world, "old"), state))[0]
    assert find_drop_blockers(drops(world, "old", drop_owned=True), state) == []


def test_initial_privileges_block_a_drop_without_a_new_owner() -> None:
    world = World(18)
    world.role("old")
    state = with_belongings(world.state, dependencies=(dependency(world, "i", "pg_proc", 3),))
    assert "initial privileges for thing 3" in texts(find_drop_blockers(drops(world, "old"), state))[0]
    assert find_drop_blockers(drops(world, "old", new_owner="x"), state) == []
    assert find_drop_blockers(drops(world, "old", drop_owned=True), state) == []


# Other databases


def test_open_session_blocks_a_drop_unless_it_is_terminated() -> None:
    world = World()
    state = with_belongings(world.state, sessions={world.oid("old"): 1})
    (text,) = texts(find_drop_blockers(drops(world, "old"), state))
    assert 'role "old" has 1 open session' in text
    assert find_drop_blockers(drops(world, "old", terminate_sessions=True), state) == []


def test_privileges_that_drop_owned_revokes_are_not_reported_as_kept() -> None:
    world = World()
    world.objects("table", "s", ["t"], "o", ("old", "SELECT", "o"), extension=True)
    retired = {"role": "old", "drop_owned": True}
    assert [item.reason for item in world.plan({"schemas": [{"name": "s"}]}).skipped] == ["extension"]
    assert world.plan({"schemas": [{"name": "s"}], "retirements": [retired]}).skipped == ()


def test_warning_names_a_single_destroyed_table() -> None:
    change = DropOwned(RoleRef(1, "old"), "", destroyed=("table s.t",), destroyed_count=1)
    assert [warning.text for warning in warn_about_drop_owned([change])] == [
        'retiring role "old" drops objects that have no new owner: table s.t'
    ]


def test_objects_in_other_databases_are_counted() -> None:
    world = World()
    world.role("old")
    dependencies = (
        dependency(world, "o", "pg_class", 1, 2, database="b"),
        dependency(world, "o", "pg_default_acl", 3, database="b"),
        dependency(world, "a", "pg_class", 4, database="b"),
        dependency(world, "r", "pg_policy", 5, database="c"),
    )
    state = with_belongings(world.state, dependencies=dependencies)
    first, second = find_drop_blockers(drops(world, "old", new_owner="x", drop_owned=True), state)
    assert [first.object, second.object] == ["b", "c"]
    kinds = "owner of 1 default ACL, owner of 2 objects, privileges for 1 object"
    assert first.message.endswith(f'4 objects in database "b": {kinds}')
    assert second.message.endswith('1 object in database "c": target of 1 object')
    # The run inspects these databases, so they are checked separately.
    read = replace(state, other_databases={"b": world.state}, unreadable_databases={"c": "permission denied"})
    assert find_drop_blockers(drops(world, "old", in_all_databases=True), read) == []
    closed = replace(state, role_dependencies=replace(state.role_dependencies, closed_databases=frozenset({"b", "c"})))
    first, second = find_drop_blockers(drops(world, "old", in_all_databases=True), closed)
    assert 'database "b", which does not allow connections' in first.message
    assert "Retire the role with reassign_owned_to. Without" in str(first.hint)


def test_hint_lists_twenty_objects_that_would_be_destroyed() -> None:
    world = World()
    world.role("old")
    world.role("own")
    many = dependency(world, "o", "pg_class", *range(1, 25))
    schemas = dependency(world, "o", "pg_namespace", 30, 31)
    state = with_belongings(
        world.state, dependencies=(many, schemas, dependency(world, "o", "pg_class", 40, database="b"))
    )
    moves = AlterSchemaOwner(30, "s", world.ref("own"), world.ref("old"), "schemas[0]")
    here, there = find_drop_blockers([moves, *drops(world, "old")], state)
    for problem in (here, there):
        assert problem.hint is not None
        assert str(problem.hint).endswith('thing 20, 5 more, 1 object in database "b".')
        assert "thing 30" not in str(problem.hint)


LOST = " Without reassign_owned_to, drop_owned: true would drop its objects: thing 1."


@pytest.mark.parametrize(
    ("ties", "hint"),
    [
        ([("o", "pg_class")], f"Retire the role with reassign_owned_to.{LOST}"),
        (
            [("o", "pg_class"), ("r", "pg_policy")],
            f"Retire the role with reassign_owned_to.{LOST}",
        ),
        ([("o", "pg_database")], "Retire the role with reassign_owned_to."),
        ([("r", "pg_policy")], "Retire the role with drop_owned: true."),
        ([("o", "pg_class"), ("o", "pg_database")], f"Retire the role with reassign_owned_to.{LOST}"),
        ([("r", "pg_policy"), ("o", "pg_database")], "Retire the role with reassign_owned_to."),
    ],
)
def test_hint_names_only_needed_options(ties: list[tuple[str, str]], hint: str) -> None:
    world = World()
    world.role("old")
    dependencies = tuple(
        dependency(world, how, catalog, 1, database=None if catalog == "pg_database" else "app")
        for how, catalog in ties
    )
    (problem,) = find_drop_blockers(drops(world, "old"), with_belongings(world.state, dependencies=dependencies))
    assert problem.hint == hint


# Required privileges


def missing_privileges(world: World, changes: list[Change], state: Snapshot | None = None) -> list[str]:
    state = state or world.state
    return texts(check_retirement_permissions(changes, state, Authority(state)))


def admin(version: int = 16) -> World:
    """Return a server on which ``adm`` can fully manage ``old`` and ``keeper``."""
    world = World(version, admin_login="adm")
    world.role("adm", createrole=True, login=True)
    world.role("old")
    world.role("keeper")
    world.member("adm", "old", admin=True)
    world.member("adm", "keeper")
    return world


@pytest.mark.parametrize(
    ("release", "asked"), [("18.6", False), ("18.7 (Debian)", True), ("19.0", True), ("19beta1", True)]
)
def test_minor_releases_of_november_2026_need_more_privileges(release: str, asked: bool) -> None:
    world = World(int(release[:2]), admin_login="adm")
    world.role("adm", createrole=True)
    world.member("adm", "old", admin=True)
    world.member("adm", "new", set=False)
    dependencies = {
        "dependencies": (
            dependency(world, "o", "pg_class", 1),
            dependency(world, "o", "pg_database", 2, database=None),
        ),
        "policy_owners": {world.oid("old"): ((world.oid("own"), "p on s.t"),)},
    }
    state = with_belongings(world.state, **dependencies)
    state = replace(state, server=replace(state.server, full_version=release))
    message = " ".join(
        texts(
            check_retirement_permissions(drops(world, "old", new_owner="new", drop_owned=True), state, Authority(state))
        )
    )
    assert 'it cannot SET ROLE to "new"' in message  # required for the database in every release
    assert ("thing 1" in message, "without CREATEDB" in message, 'policies on tables of "own"' in message) == (
        asked,
        asked,
        asked,
    )


def test_privileges_that_the_plan_revokes_do_not_count() -> None:
    world = admin()
    changes = drops(world, "old", new_owner="keeper", drop_owned=True)
    assert missing_privileges(world, changes) == []
    removal = RemoveMember(world.ref("keeper"), world.ref("adm"), world.ref("postgres"))
    (text,) = missing_privileges(world, [removal, *changes])
    assert 'without the privileges of "keeper"' in text


def test_newly_created_owner_needs_createrole_self_grant() -> None:
    world = admin()
    state = world.state
    new_owner = RoleRef(-1, "fresh")
    changes: list[Change] = [ReassignOwned(world.ref("old"), new_owner, "retirements[0]"), *drops(world, "old")]
    after = state.with_roles([Role(-1, "fresh")])
    problems = check_retirement_permissions(changes, after, Authority(after, first=state))
    assert 'privileges of "fresh"' in problems[0].message
    assert problems[0].remedy.prerequisites == (MissingSelfGrant("adm"),)


def test_planned_grants_count_for_the_new_owner() -> None:
    world = admin()
    schema = world.schema("s", "own")
    state = with_belongings(
        world.state,
        dependencies=(dependency(world, "o", "pg_proc", 5), dependency(world, "o", "pg_foreign_server", 6)),
        schemas={world.oid("old"): (schema.oid,)},
        wrappers=(Wrapper(world.oid("old"), "w", world.bare(("own", "USAGE", "own"))),),
    )
    changes = drops(world, "old", new_owner="keeper")
    missing = missing_privileges(world, changes, state)
    assert ['CREATE on schema "s"' in missing[0], 'wrapper "w"' in missing[1], len(missing)] == [True, True, 2]
    place = world.objects("schema", None, ["s"], "own")
    wrapper = world.objects("foreign_data_wrapper", None, ["w"], "own")
    grants: list[Change] = [
        world.grant(world.target("schema", None, place, "own"), "keeper", "CREATE"),
        world.grant(world.target("foreign_data_wrapper", None, wrapper, "own"), "keeper", "USAGE"),
    ]
    assert missing_privileges(world, [*grants, *changes], state) == []
    revoked = world.revoke(world.target("schema", None, place, "own"), "keeper", "CREATE")
    holding = replace(state, schemas={schema.oid: replace(schema, acl=world.bare(("keeper", "CREATE", "own")))})
    assert len(missing_privileges(world, changes, holding)) == 1
    assert len(missing_privileges(world, [revoked, *changes], holding)) == 2


def test_drop_owned_needs_permission_only_for_remaining_privileges() -> None:
    world = admin()
    table = world.table("s", "t", "own", ("old", "SELECT", "own"))
    state = with_belongings(
        world.state,
        dependencies=(dependency(world, "a", "pg_class", table.oid),),
        acls=(acl_group(world, "pg_class", "own", table.oid, ("old", "SELECT", "own")),),
    )
    changes = drops(world, "old", drop_owned=True)
    (text,) = missing_privileges(world, changes, state)
    assert f'objects of "own" without the privileges of that role: thing {table.oid}' in text
    revoke = world.revoke(world.target("table", "s", [table], "own"), "old", "SELECT")
    assert missing_privileges(world, [revoke, *changes], state) == []


@pytest.mark.parametrize("version", [15, 16, 18])
def test_only_superusers_drop_superusers(version: int) -> None:
    world = admin(version)
    world.role("root", superuser=True)
    world.member("adm", "root", admin=True)
    (text,) = missing_privileges(world, drops(world, "root"))
    assert "only a superuser can" in text
    by_root = World(version)
    by_root.role("root", superuser=True)
    assert missing_privileges(by_root, drops(by_root, "root", terminate_sessions=True)) == []


@pytest.mark.parametrize(("version", "needed"), [(15, False), (16, True), (18, True)])
def test_drop_needs_admin_option_in_16_and_later(version: int, needed: bool) -> None:
    world = World(version, admin_login="adm")
    world.role("adm", createrole=True, login=True)
    expected = ['role "adm" cannot drop role "old" without ADMIN OPTION on it']
    assert missing_privileges(world, drops(world, "old")) == (expected if needed else [])


def test_hint_suggests_no_circular_membership() -> None:
    world = World(17, admin_login="adm")
    world.role("adm", createrole=True)
    world.role("old")
    world.member("old", "adm")
    problems = check_retirement_permissions(drops(world, "old", drop_owned=True), world.state, Authority(world.state))
    assert {problem.remedy.prerequisites for problem in problems} == {()}
