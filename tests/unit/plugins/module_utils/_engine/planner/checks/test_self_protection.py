# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Test the checks against locking out the admin login or the last superuser, without a server."""

from __future__ import annotations

from dataclasses import replace
from datetime import timedelta
from typing import Any

import pytest
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.access.planned import PlannedAccess
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.privileges import BOOTSTRAP_OID
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.timestamps import from_microseconds
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.changes import (
    AlterRole,
    DropRole,
    RemoveMember,
    SkippedChange,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.objects import Object
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.prediction.roles import (
    apply_role_changes,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.planner.checks.self_protection import (
    check_protected_roles,
    find_lockout,
)
from ansible_collections.pg_access.reconcile.tests.support.unit.world import World

NOW = from_microseconds(1_700_000_000_000_000)


def alter(world: World, name: str, *omitted: str, external: bool = False, **attributes: Any) -> AlterRole:
    before = {key: getattr(world.state.roles[world.oid(name)], key) for key in attributes}
    return AlterRole(world.ref(name), attributes, before, frozenset(omitted), "roles[0]", external=external)


def refused(world: World, *changes: AlterRole, external: Any = ()) -> dict[str, str]:
    """Return each protected role that the plan would weaken, with the end of its error message."""
    world.clock = NOW
    skipped = [SkippedChange(change, "external") for change in external]
    problems = check_protected_roles(changes, skipped, world.state, apply_role_changes(world.state, changes))
    assert {problem.code for problem in problems} <= {"self_protection"}
    return {str(problem.role): problem.message.rpartition(", would ")[2] for problem in problems}


def server() -> World:
    """Return a server with an admin login that stands in for a superuser, and a superuser that can log in."""
    world = World(18, admin_login="root", login="lo")
    world.role("root", superuser=True, createrole=True)
    world.role("lo", login=True)
    world.role("admin", superuser=True, login=True)
    return world


@pytest.mark.parametrize(
    ("role", "attributes", "words"),
    [
        ("root", {"superuser": False}, "lose SUPERUSER"),
        ("root", {"createrole": False}, "lose CREATEROLE"),
        ("root", {"createrole": False, "superuser": False}, "lose SUPERUSER and lose CREATEROLE"),
        ("root", {"connection_limit": 0, "valid_until": NOW - timedelta(microseconds=1)}, None),
        ("root", {"createdb": False, "inherit": False}, None),
        ("lo", {"login": False}, "lose LOGIN"),
        ("lo", {"connection_limit": 0}, "have a connection limit of 0"),
        ("lo", {"connection_limit": 1}, None),
        ("lo", {"valid_until": NOW}, "be expired"),
        ("lo", {"valid_until": NOW + timedelta(microseconds=1)}, None),
        ("lo", {"valid_until": "infinity"}, None),
        ("lo", {"login": True}, None),
    ],
)
def test_login_and_session_role_keep_required_attributes(role: str, attributes: dict[str, Any], words: Any) -> None:
    world = server()
    assert refused(world, alter(world, role, **attributes)) == ({role: words} if words else {})


def test_the_last_superuser_who_can_log_in_is_not_dropped() -> None:
    world = World(18, admin_login="adm")
    world.role("admin", superuser=True, login=True)
    drops = [DropRole(world.ref("admin"), "retirements[0]")]
    both = world.state
    assert check_protected_roles([], [], both, both, drops) == []
    alone = both.with_roles([replace(both.roles[BOOTSTRAP_OID], login=False)])
    (problem,) = check_protected_roles([], [], alone, alone, drops)
    assert "no superuser could log in" in problem.message


def test_omitted_attribute_is_not_an_error() -> None:
    """The filters skip this change, but the check must still consider the role's name."""
    world = server()
    assert refused(world, alter(world, "lo", "login", login=False)) == {}


def test_bootstrap_superuser_is_always_protected() -> None:
    world = server()
    for name in ("superuser", "login", "createrole"):
        change = alter(world, "postgres", external=True, **{name: False})
        assert refused(world, external=[change]) == {"postgres": f"lose {name.upper()}"}
    harmless = alter(
        world,
        "postgres",
        external=True,
        connection_limit=0,
        valid_until=NOW - timedelta(microseconds=1),
        createdb=False,
    )
    assert refused(world, external=[harmless]) == {}
    assert refused(world, external=[alter(world, "admin", external=True, login=False)]) == {}


LAST = "lose SUPERUSER and lose LOGIN"


@pytest.mark.parametrize(
    ("other", "words"),
    [
        ({"superuser": True, "login": True}, None),
        ({"superuser": True, "login": True, "valid_until": NOW + timedelta(microseconds=1)}, None),
        ({"superuser": True, "login": True, "valid_until": NOW - timedelta(microseconds=1)}, LAST),
        ({"superuser": True, "login": True, "valid_until": "-infinity"}, LAST),
        ({"superuser": True}, LAST),
        ({"login": True}, LAST),
    ],
)
def test_one_superuser_with_login_must_remain(other: dict[str, Any], words: Any) -> None:
    world = server()
    world._roles["postgres"] = replace(world._roles["postgres"], login=False)
    world.role("other", **other)
    # An explicit attribute and an omitted one are two changes, but cause only one error.
    changes = [alter(world, "admin", superuser=False), alter(world, "admin", "login", login=False)]
    assert refused(world, *changes) == ({"admin": words} if words else {})


def test_last_superuser_check_does_not_apply_if_none_can_log_in() -> None:
    world = World(18, admin_login="root", login="lo")
    world._roles["postgres"] = replace(world._roles["postgres"], login=False)
    for name in ("root", "spare"):
        world.role(name, superuser=True)
    world.role("lo", login=True)
    assert refused(world, alter(world, "spare", "superuser", superuser=False)) == {}


# Lockout


def messages(world: World, *changes: Any) -> list[str]:
    state = world.state
    access = PlannedAccess(state, changes)
    return [problem.message for problem in find_lockout(access)]


def connect(world: World, grantee: str, **flags: Any) -> Any:
    database = world.state.databases[world.state.server.database_oid]
    target = world.target("database", None, [Object(database.oid, database.name)], "postgres")
    return world.revoke(target, grantee, "CONNECT", **flags)


@pytest.mark.parametrize("version", [15, 16])
def test_admin_login_keeps_connect(version: int) -> None:
    world = World(version, admin_login="lo")
    world.role("lo", login=True)
    world.member("lo", "team")
    world.database("app", "postgres", ("PUBLIC", "CONNECT", "postgres"), ("team", "CONNECT", "postgres"))
    lost = 'role "lo", which this run logs in as, could no longer connect to database "app"'
    public, team = connect(world, "PUBLIC"), connect(world, "team")
    assert messages(world, public) == []
    assert messages(world, team) == []
    assert messages(world, public, team) == [lost]
    assert messages(world, public, connect(world, "team", option_only=True)) == []
    grantor = world.ref("postgres") if version >= 16 else None
    assert messages(world, public, RemoveMember(world.ref("team"), world.ref("lo"), grantor)) == [lost]


def test_superuser_does_not_need_connect() -> None:
    world = World()
    world.database("app", "postgres", ("PUBLIC", "CONNECT", "postgres"))
    assert messages(world, connect(world, "PUBLIC")) == []


def test_admin_login_keeps_its_path_to_the_session_role() -> None:
    world = World(18, admin_login="root", login="lo")
    world.role("root", superuser=True)
    world.role("lo", login=True)
    world.member("lo", "team")
    world.member("team", "root")
    world.database("app", "postgres", ("PUBLIC", "CONNECT", "postgres"))
    change = RemoveMember(world.ref("root"), world.ref("team"), world.ref("postgres"))
    assert messages(world, change) == ['role "lo", which this run logs in as, could no longer set session_role "root"']
    world.member("lo", "root")
    assert messages(world, change) == []
