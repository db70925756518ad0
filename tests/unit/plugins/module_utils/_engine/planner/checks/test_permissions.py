# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Test the admin login's permission checks without a server: role attributes, membership order and hints."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import pytest
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.changes import (
    AddMember,
    AlterRole,
    CommentRole,
    CreateRole,
    RemoveMember,
    SetConfig,
    SetPassword,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.desired_state import DesiredState
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.options import PolicyOptions
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.roles import RoleRef
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.planner.checks.permissions.authority import (
    Authority,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.planner.checks.permissions.hints import (
    compose,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.planner.checks.permissions.memberships import (
    authorize_members,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.planner.checks.permissions.roles import (
    check_roles,
    list_role_problems,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.planner.diff.privileges.bound_entries import (
    Lookups,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.planner.plan import make_plan
from ansible_collections.pg_access.reconcile.tests.support.unit.arguments import read_policy
from ansible_collections.pg_access.reconcile.tests.support.unit.world import World, declared, default

VERSIONS = [15, 16, 17, 18, 19]


def server(version: int = 18, **attributes: Any) -> World:
    """Return a server whose admin login, adm, has these attributes."""
    world = World(version, admin_login="adm")
    world.role("adm", login=True, **attributes)
    return world


def messages(world: World, *changes: Any, **options: Any) -> list[str]:
    denied = check_roles(changes, world.state, Authority(world.state), **options)
    return [problem.message for problem in list_role_problems(denied)]


# Roles


@pytest.mark.parametrize("version", VERSIONS)
def test_a_role_can_change_its_own_password_and_settings(version: int) -> None:
    world = server(version)
    own = world.ref("adm")
    assert messages(world, SetPassword(own, "roles[0]"), SetConfig(own, "work_mem", ("1MB",), None, "roles[0]")) == []
    other = world.ref("m")
    refused = messages(world, SetPassword(other, "roles[1]"), SetConfig(other, "work_mem", ("1MB",), None, "roles[1]"))
    assert refused[0] == 'role "adm" cannot alter role "m" without CREATEROLE'


@pytest.mark.parametrize(("version", "refused"), [(15, True), (16, False), (18, False)])
def test_replication_role_cannot_change_its_own_password_before_16(version: int, refused: bool) -> None:
    world = server(version, replication=True, createrole=True)
    assert bool(messages(world, SetPassword(world.ref("adm"), ""))) is refused
    # Before PostgreSQL 16, REPLICATION does not restrict changes to settings and comments.
    world.role("rep", replication=True)
    change = SetConfig(world.ref("rep"), "work_mem", ("1MB",), None, "")
    assert bool(messages(world, change, CommentRole(world.ref("rep"), "x", None, ""))) is not refused


@pytest.mark.parametrize("version", VERSIONS)
def test_planned_attributes_of_the_admin_login_do_not_count(version: int) -> None:
    """The admin login cannot grant itself an attribute that it is not allowed to grant."""
    world = server(version)
    for attribute in ("superuser", "createrole"):
        roles = [{"name": "adm", "login": True, attribute: True}, {"name": "n"}]
        problems = world.outcome({"roles": roles}).problems
        assert {problem.role for problem in problems} == {"adm", "n"}


@pytest.mark.parametrize("attribute", ["createdb", "replication", "bypassrls"])
def test_admin_login_can_grant_only_its_own_attributes_in_16_and_later(attribute: str) -> None:
    change = CreateRole(RoleRef(-1, "new"), {attribute: True}, "roles[0]")
    (message,) = messages(server(16, createrole=True), change)
    assert message.endswith(f" without {attribute.upper()}")
    assert messages(server(16, createrole=True, **{attribute: True}), change) == []


def test_several_changes_of_a_role_are_one_problem() -> None:
    world = server(createrole=True)
    ref = world.ref("m")
    changes = [
        AlterRole(ref, {"login": True}, {"login": False}, frozenset(), "roles[0]"),
        AlterRole(ref, {"inherit": True}, {"inherit": False}, frozenset({"inherit"}), "roles[0]"),
        CommentRole(ref, "x", None, "roles[0]"),
    ]
    assert messages(world, *changes) == ['role "adm" cannot alter role "m" without ADMIN OPTION on it']


def test_no_hint_grants_a_role_to_itself() -> None:
    world = server(createrole=True)
    change = AlterRole(world.ref("adm"), {"connection_limit": 3}, {"connection_limit": -1}, frozenset(), "")
    (problem,) = list_role_problems(check_roles([change], world.state, Authority(world.state)))
    assert "GRANT" not in str(problem.hint)


# Memberships


def add(world: World, group: str, member: str, **options: Any) -> AddMember:
    grantor = options.pop("grantor", None)
    return AddMember(world.ref(group), world.ref(member), options, "", grantor and world.ref(grantor))


def remove(world: World, group: str, member: str, grantor: str | None, **flags: Any) -> RemoveMember:
    return RemoveMember(world.ref(group), world.ref(member), grantor and world.ref(grantor), **flags)


def members(world: World, *changes: Any) -> tuple[list[Any], list[str]]:
    state = world.state
    ordered, denied, _authority = authorize_members(changes, state, Authority(state))
    return ordered, [item.problem.message for item in denied]


def test_membership_is_granted_before_those_that_depend_on_it() -> None:
    world = server(16)
    world.member("adm", "a", admin=True, inherit=False, set=False)
    world.member("a", "b", admin=True)
    world.member("b", "c", admin=True)
    changes = [add(world, "c", "m"), add(world, "b", "m"), add(world, "a", "adm", inherit=True)]
    ordered, problems = members(world, *changes)
    assert problems == []
    assert [change.group.name for change in ordered] == ["a", "c", "b"]
    (refused, *_others) = members(world, *changes[:2])[1]
    assert refused == 'role "adm" cannot grant membership in "c": it does not inherit ADMIN OPTION'


def test_removal_can_revoke_the_permission_for_the_next_one() -> None:
    world = server(16)
    world.member("adm", "h")
    world.member("h", "g", admin=True)
    world.member("m", "g", by="h")
    first = remove(world, "h", "adm", "postgres", depth=2)
    second = remove(world, "g", "m", "h", depth=1)
    world.member("adm", "h", by="adm")  # so that the first removal is permitted
    assert members(world, second)[1] == []
    own = remove(world, "h", "adm", "adm", depth=2)
    assert members(world, own, second)[1] == [
        'role "adm" cannot revoke membership in "h" without ADMIN OPTION on it',
    ]
    assert members(world, first)[1]


@pytest.mark.parametrize("version", [15, 16])
def test_session_cannot_grant_its_own_role(version: int) -> None:
    world = server(version)
    assert members(world, add(world, "adm", "m"))[1]


def test_a_named_grantor_needs_admin_option() -> None:
    world = server(18)
    world.member("adm", "g", admin=True)
    world.member("adm", "h")
    assert members(world, add(world, "g", "m", grantor="h"))[1] == [
        'role "h" cannot grant membership in "g": it does not inherit ADMIN OPTION'
    ]
    world.member("h", "g", admin=True)
    assert members(world, add(world, "g", "m", grantor="h"))[1] == []
    assert members(world, add(world, "g", "m", grantor="stranger"))[1] == [
        'role "adm" cannot grant the membership of "m" in "g" without the privileges of its grantor "stranger"'
    ]


# Roles that the plan creates

OWN: dict[str, Any] = {
    "roles": declared("k", "r"),
    "schemas": [{"name": "s", "owner": "k"}],
    "default_privileges": [default("k", "s", "table", "r", "SELECT")],
}


def with_self_grant(world: World, *words: str) -> Any:
    state = world.state
    database = state.databases[state.server.database_oid]
    acl = world.acl("database", "postgres", ("adm", "CREATE", "postgres"))
    state = replace(
        state,
        server=replace(state.server, self_grant=frozenset(words)),
        databases={database.oid: replace(database, acl=acl)},
    )
    policy = DesiredState.from_policy(read_policy(OWN))
    return make_plan(policy, state, world.scope(policy), Lookups(), PolicyOptions())


@pytest.mark.parametrize(
    ("words", "refused", "in_its_name"),
    [
        ((), {"schema s", "default privileges of k"}, 0),
        (("inherit",), {"schema s"}, 0),
        (("set",), set(), 2),
        (("set", "inherit"), set(), 0),
    ],
)
def test_createrole_self_grant_decides_what_a_creator_can_do(
    words: tuple[str, ...], refused: Any, in_its_name: int
) -> None:
    outcome = with_self_grant(server(18, createrole=True), *words)
    assert {problem.object for problem in outcome.problems} == refused
    assert len([c for c in outcome.plan.changes if getattr(c, "run_as", None) is not None]) == in_its_name


# Hints


def test_a_hint_can_name_a_role_that_is_not_utf_8() -> None:
    world = World(18)
    assert compose("GRANT {} TO {}", world.ref("g\udcff"), world.ref("m")) == "GRANT g\udcff TO m"
