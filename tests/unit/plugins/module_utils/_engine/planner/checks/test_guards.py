# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Test which losses of access block an apply, and which only cause a warning."""

from __future__ import annotations

from typing import Any

from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.analysis.guards.limits import (
    check_max_revokes,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.changes import RevokeDefault
from ansible_collections.pg_access.reconcile.tests.support.unit.world import (
    Plan,
    World,
    declared,
    rule,
)

READ = [rule("app", "SELECT", "table", "s", "*")]
CLOSED = [
    rule("app", "CONNECT", "database"),
    rule("public", "CONNECT TEMPORARY", "database", state="absent"),
]


def build(*readers: str) -> World:
    """Create a table in a schema on which PUBLIC has USAGE, and grant SELECT on it to ``readers``."""
    world = World()
    for name in ("app", "old", "etl", "idle"):
        world.role(name, login=True)
    public = [("PUBLIC", name, "postgres") for name in ("CONNECT", "TEMPORARY")]
    world.database("app", "postgres", *public)
    world.schema("s", "postgres", ("PUBLIC", "USAGE", "postgres"))
    world.table("s", "t", "postgres", *((name, "SELECT", "postgres") for name in ("app", *readers)))
    return world


def manifest(grants: list[Any], *names: str) -> dict[str, Any]:
    usage = rule("PUBLIC", "USAGE", "schema", name="s")
    return {"roles": declared("app", *names, login=True), "grants": [*grants, usage]}


def guards(world: World, raw: dict[str, Any], *connected: str, **more: Any) -> list[str]:
    problems = world.losses(raw, *connected, **more).find_guards()
    assert {problem.code for problem in problems} <= {"unsafe_plan"} and all(problem.hint for problem in problems)
    return [problem.message for problem in problems]


def test_an_undeclared_login_is_guarded_whether_connected_or_not() -> None:
    message = "old (undeclared) will lose SELECT on s.t"
    assert guards(build("old"), manifest(READ)) == [message]
    assert guards(build("old"), manifest(READ), "old") == [message.replace("undeclared", "undeclared, connected")]


def test_a_declared_login_is_guarded_while_it_is_connected() -> None:
    raw = manifest(READ, "old")
    assert guards(build("old"), raw) == []
    assert guards(build("old"), raw, elsewhere=["old"]) == []
    assert guards(build("old"), raw, "old") == ["old (connected) will lose SELECT on s.t"]


def test_explicit_revoke_is_not_guarded() -> None:
    raw = manifest([*READ, rule("old", "SELECT", "table", "s", "t", state="absent")], "old")
    assert guards(build("old"), raw, "old") == []


def test_only_the_explicitly_revoked_privilege_is_exempt() -> None:
    other = build("old")
    other.table("s", "u", "postgres", ("old", "SELECT", "postgres"), ("old", "INSERT", "postgres"))
    for name, expected in (("t", ["s.u"]), ("u", ["s.t", "s.u"])):
        raw = manifest([*READ, rule("old", "SELECT", "table", "s", name, state="absent")], "old")
        assert [message.split()[-1] for message in guards(other, raw, "old")] == expected
    # Without USAGE on the schema, its objects are inaccessible.
    world = World()
    world.role("old", login=True)
    world.database("app", "postgres", ("PUBLIC", "CONNECT", "postgres"))
    world.schema("s", "postgres", ("old", "USAGE", "postgres"))
    world.table("s", "t", "postgres", ("old", "SELECT", "postgres"))
    usage = rule("old", "USAGE", "schema", name="s", state="absent")
    assert guards(world, manifest([usage], "old"), "old") == []
    assert guards(world, manifest([], "old"), "old") == ["old (connected) will lose SELECT on s.t"]


def test_access_through_a_group_is_guarded() -> None:
    world = build("readers")
    world.member("old", "readers")
    raw = manifest(READ)
    switches = "old can SET ROLE to readers"
    assert guards(world, raw) == [f"old (undeclared), readers (undeclared) will lose SELECT on s.t; {switches}"]
    # The login keeps its own access, but loses it after SET ROLE to the group.
    world = build("readers", "old")
    world.member("old", "readers")
    raw = manifest([*READ, rule("old", "SELECT", "table", "s", "*")], "old")
    assert guards(world, raw, "old") == [f"readers (undeclared) will lose SELECT on s.t; {switches}"]
    world = build("readers", "old")
    world.member("old", "readers", set=False)
    assert guards(world, raw, "old") == []


def test_losing_only_connect_does_not_block_a_run() -> None:
    raw = manifest([*READ, *CLOSED])
    world = build()
    assert guards(world, raw) == []
    assert guards(world, raw, "idle") == ["idle (undeclared, connected) will lose CONNECT, TEMPORARY on database app"]
    # Predefined roles confer access that does not appear in any ACL.
    world.member("etl", "pg_monitor")
    assert guards(world, raw) == ["etl (undeclared) will lose CONNECT, TEMPORARY on database app"]


def test_declared_login_with_privileges_must_keep_connect() -> None:
    raw = manifest([*READ, *CLOSED, rule("etl", "SELECT", "table", "s", "*")], "etl", "idle", "old")
    assert guards(build("etl"), raw) == [
        "etl will lose CONNECT, TEMPORARY on database app, while other privileges remain"
    ]


def test_omitted_login_attribute_has_its_own_guard() -> None:
    """tests/server/checks/test_guards.py covers that guard."""
    raw = manifest([*READ, rule("etl", "SELECT", "table", "s", "*")])
    raw["roles"] += [{"name": "etl"}, {"name": "idle", "login": True, "connection_limit": 0}]
    assert guards(build("etl"), raw, "etl", "idle") == []


def test_owners_of_security_definer_functions_are_guarded_without_login() -> None:
    world = build("api")
    assert guards(world, manifest(READ)) == []
    (message,) = guards(world, manifest(READ), code={"api": "s.f()"})
    assert message.startswith("api (undeclared) will lose SELECT on s.t;") and "s.f()" in message


def test_declared_owners_of_security_definer_functions_are_guarded() -> None:
    (message,) = guards(build("old"), manifest(READ, "old"), code={"old": "s.f()"})
    assert message == "old will lose SELECT on s.t; s.f() runs with the privileges of old"


def test_plan_records_the_roles_that_need_access() -> None:
    raw = manifest([*READ, *CLOSED])
    world = build()
    assert world.losses(raw, "idle").get_marks().in_use == world.losses(raw).get_marks().in_use
    before = world.losses(raw).get_marks().in_use
    world.member("idle", "pg_monitor")
    assert world.losses(raw).get_marks().in_use != before


def test_plan_exceeding_its_limit_is_blocked() -> None:
    world = build()
    own, member = world.ref("postgres"), world.ref("app")
    target = world.target("table", "s", [world.table("s", "u", "postgres")], "postgres")
    changes = (
        world.revoke(target, "app", "SELECT", "INSERT"),
        RevokeDefault(own, "s", "table", member, frozenset({"SELECT"})),
    )
    assert check_max_revokes(Plan(changes), 3) == []
    (problem,) = check_max_revokes(Plan(changes), 2)
    assert problem.message == "the plan revokes 3 privileges, and max_revokes is 2"
