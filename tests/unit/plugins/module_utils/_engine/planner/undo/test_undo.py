# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Test the undo statements, and the report of changes that cannot be undone."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import pytest
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.timestamps import AFTER_RANGE, EPOCH
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.changes import (
    Plan,
    RemoveMember,
    SetPassword,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.planner.undo.compose import Undo, compose_undo
from ansible_collections.pg_access.reconcile.tests.support.unit.world import (
    World,
    declared,
    default,
    rule,
)

pytest.importorskip("psycopg")


def make_undo(world: World, manifest: dict[str, Any], *more: Any, **options: Any) -> Undo:
    outcome = world.outcome(manifest, **options)
    assert not outcome.problems, [problem.text for problem in outcome.problems]
    plan = replace(outcome.plan, changes=(*outcome.plan.changes, *more))
    return compose_undo(plan, world.state, outcome.prepared, outcome.authority)


def written(undo: Undo) -> list[str]:
    return [statement.text for _title, found in undo.blocks for statement in found]


def back(world: World, manifest: dict[str, Any], **options: Any) -> list[str]:
    undo = make_undo(world, manifest, **options)
    assert not undo.limitations
    return written(undo)


def managed(*grants: Any, **more: Any) -> dict[str, Any]:
    return {"schemas": [{"name": "s"}], "grants": list(grants), **more}


def test_created_objects_are_dropped_dependents_first() -> None:
    world = World()
    world.table("s", "t", "o")
    manifest = managed(
        rule("new", "SELECT", "table", "s", "t"),
        roles=declared("new", "o", comment="x"),
        memberships=[{"role": "new", "members": [{"name": "o"}]}],
        default_privileges=[default("o", "s", "table", "new", "SELECT")],
    )
    manifest["schemas"].append({"name": "fresh", "owner": "new"})
    assert back(world, manifest) == [
        'REVOKE SELECT ON TABLE "s"."t" FROM "new"',
        'REVOKE USAGE ON SCHEMA "s" FROM "new"',
        'ALTER DEFAULT PRIVILEGES FOR ROLE "o" IN SCHEMA "s" REVOKE SELECT ON TABLES FROM "new"',
        'DROP SCHEMA "fresh"',
        'REVOKE "new" FROM "o" GRANTED BY "postgres"',
        'COMMENT ON ROLE "o" IS NULL',
        'DROP ROLE "new"',
    ]


def test_attributes_settings_and_comments_are_restored() -> None:
    world = World()
    world.role(
        "a", login=True, connection_limit=5, valid_until=EPOCH, comment="old", config={"search_path": 'x, "Y z"'}
    )
    world.setting("work_mem")
    world.setting("search_path")
    manifest = {"roles": [{"name": "a", "comment": "new", "connection_limit": 7, "config": {"work_mem": "1MB"}}]}
    assert back(world, manifest) == [
        "ALTER ROLE \"a\" LOGIN CONNECTION LIMIT 5 VALID UNTIL '1970-01-01 00:00:00+00'",
        'ALTER ROLE "a" RESET "work_mem"',
        "ALTER ROLE \"a\" SET \"search_path\" = 'x', 'Y z'",
        "COMMENT ON ROLE \"a\" IS 'old'",
    ]


def test_expiry_that_cannot_be_expressed_is_not_restored() -> None:
    world = World()
    world.role("a", valid_until=AFTER_RANGE)
    undo = make_undo(world, {"roles": declared("a")})
    assert written(undo) == []
    assert undo.limitations == ("the previous VALID UNTIL of role a was outside the years 1 to 9999",)


def test_grants_are_restored_by_their_grantors_in_dependency_order() -> None:
    world = World()
    world.schema("s", "o", ("PUBLIC", "USAGE", "o"))
    world.table("s", "t", "o", ("g", "SELECT*", "o"), ("h", "SELECT*", "g"), ("x", "SELECT", "h"))
    assert back(world, managed(rule("PUBLIC", "USAGE", "schema", name="s"))) == [
        'GRANT SELECT ON TABLE "s"."t" TO "g" WITH GRANT OPTION',
        'SET LOCAL ROLE "g"',
        'GRANT SELECT ON TABLE "s"."t" TO "h" WITH GRANT OPTION',
        "SET LOCAL ROLE NONE",
        'SET LOCAL ROLE "h"',
        'GRANT SELECT ON TABLE "s"."t" TO "x"',
        "SET LOCAL ROLE NONE",
    ]


def test_grantor_without_schema_usage_receives_transient_usage() -> None:
    world = World()
    world.table("s", "t", "o", ("g", "SELECT*", "o"), ("x", "SELECT", "g"))
    manifest = managed(
        rule("g", "SELECT", "table", "s", "t", with_grant_option=True),
        rule("g", "USAGE", "schema", name="s", state="absent"),
        roles=declared("g"),
    )
    assert back(world, manifest) == [
        'GRANT USAGE ON SCHEMA "s" TO "g"',
        'SET LOCAL ROLE "g"',
        'GRANT SELECT ON TABLE "s"."t" TO "x"',
        "SET LOCAL ROLE NONE",
        'REVOKE USAGE ON SCHEMA "s" FROM "g"',
    ]


def test_grant_from_an_unavailable_grantor_is_restored_by_the_owner_and_reported() -> None:
    world = World(admin_login="o")
    world.role("o")
    world.table("s", "t", "o", ("g", "SELECT*", "o"), ("x", "SELECT", "g"))
    undo = make_undo(world, managed())
    assert written(undo) == [
        'GRANT SELECT ON TABLE "s"."t" TO "g" WITH GRANT OPTION',
        'GRANT SELECT ON TABLE "s"."t" TO "x"',
    ]
    assert undo.limitations == ("SELECT on table s.t is restored to x with grantor o instead of g",)


def test_grant_option_alone_is_revoked_or_restored() -> None:
    world = World()
    world.schema("s", "o", ("a", "USAGE", "o"), ("b", "USAGE", "o"))
    world.table("s", "t", "o", ("a", "SELECT", "o"), ("b", "SELECT*", "o"))
    manifest = managed(
        rule("a", "SELECT", "table", "s", "t", with_grant_option=True),
        rule("b", "SELECT", "table", "s", "t"),
        roles=declared("a", "b"),
    )
    assert back(world, manifest) == [
        'GRANT SELECT ON TABLE "s"."t" TO "b" WITH GRANT OPTION',
        'REVOKE GRANT OPTION FOR SELECT ON TABLE "s"."t" FROM "a"',
    ]


def test_column_privileges_are_restored_after_the_table_revoke() -> None:
    world = World()
    world.schema("s", "o", ("a", "USAGE", "o"))
    item = world.table("s", "t", "o")
    world.column("s", item, "c", "o", ("a", "SELECT", "o"))
    manifest = managed(rule("a", "SELECT", "table", "s", "t"), roles=declared("a"))
    assert back(world, manifest) == [
        'REVOKE SELECT ON TABLE "s"."t" FROM "a"',
        'GRANT SELECT ("c") ON TABLE "s"."t" TO "a"',
    ]


def test_merged_schema_owner_privileges_are_separated_again() -> None:
    world = World()
    world.schema("s", "old", ("new", "USAGE", "old"), ("a", "USAGE", "old"))
    manifest = {"roles": declared("new", "a"), "schemas": [{"name": "s", "owner": "new"}]}
    assert back(world, manifest) == [
        'ALTER SCHEMA "s" OWNER TO "old"',
        'GRANT USAGE ON SCHEMA "s" TO "a", "new"',
    ]


def test_schema_is_dropped_after_its_contents_are_reverted() -> None:
    world = World()
    world.table("s", "t", "o")
    grants = (rule("a", "USAGE", "schema", None, "s"), rule("a", "SELECT", "table", "s", "t"))
    world.ref("a")
    assert back(world, managed(*grants, roles=declared("a"))) == [
        'REVOKE SELECT ON TABLE "s"."t" FROM "a"',
        'REVOKE USAGE ON SCHEMA "s" FROM "a"',
    ]


def test_global_default_privileges_are_restored_including_built_in_ones() -> None:
    world = World()
    manifest = {
        "roles": declared("o", "a"),
        "default_privileges": [
            default("o", None, "function", "PUBLIC", "EXECUTE", state="absent"),
            default("o", None, "function", "a", "EXECUTE"),
        ],
    }
    world.ref("o")
    world.ref("a")
    assert back(world, manifest) == [
        'ALTER DEFAULT PRIVILEGES FOR ROLE "o" GRANT EXECUTE ON ROUTINES TO PUBLIC',
        'ALTER DEFAULT PRIVILEGES FOR ROLE "o" REVOKE EXECUTE ON ROUTINES FROM "a"',
    ]


@pytest.mark.parametrize(
    "version, statements",
    [
        (15, ['GRANT "g" TO "m" WITH ADMIN OPTION GRANTED BY "x"']),
        (17, ['GRANT "g" TO "m" WITH ADMIN TRUE, INHERIT FALSE, SET TRUE GRANTED BY "x"']),
    ],
)
def test_membership_is_restored_by_its_grantor(version: int, statements: list[str]) -> None:
    world = World(version)
    world.member("x", "g", admin=True)
    world.member("m", "g", by="x", admin=True, inherit=False)
    manifest = {
        "roles": declared("g", "m", "x"),
        "memberships": [{"role": "g", "members": [{"name": "x", "admin": True}]}],
    }
    assert back(world, manifest) == statements


def test_membership_from_an_unavailable_grantor_is_restored_by_the_executor() -> None:
    world = World(17, admin_login="cr")
    world.role("cr", createrole=True)
    world.member("cr", "g", admin=True)
    world.member("m", "g", by="cr")
    world.member("m", "g", by="x", admin=True, inherit=False)
    world.member("x", "g", admin=True)
    outcome = world.outcome({})
    g, m = world.ref("g"), world.ref("m")
    # For example, after DROP OWNED. An ordinary plan never revokes a membership that its login could not grant.
    plan = Plan(changes=(RemoveMember(g, m, world.ref("x")),))
    undo = compose_undo(plan, world.state, outcome.prepared, outcome.authority)
    assert written(undo) == ['GRANT "g" TO "m" WITH ADMIN OPTION']
    assert undo.limitations == ("the membership of m in g is restored with grantor cr instead of x",)


def test_membership_with_a_changed_grantor_is_recreated_before_16() -> None:
    world = World(15)
    world.member("m", "g", by="x")
    manifest = {
        "roles": declared("g", "m"),
        "memberships": [{"role": "g", "members": [{"name": "m", "admin": True}]}],
    }
    assert back(world, manifest) == ['REVOKE "g" FROM "m"', 'GRANT "g" TO "m" GRANTED BY "x"']
    undo = make_undo(_as_createrole(world), manifest)
    assert written(undo) == ['REVOKE ADMIN OPTION FOR "g" FROM "m"']


def _as_createrole(world: World) -> World:
    world.role("cr", createrole=True)
    world._executor = world._login = "cr"
    return world


def test_reversed_membership_is_reversed_again() -> None:
    world = World()
    world.member("a", "b")
    manifest = {
        "roles": declared("a", "b"),
        "memberships": [{"role": "b", "members": []}, {"role": "a", "members": [{"name": "b"}]}],
    }
    assert back(world, manifest) == [
        'REVOKE "a" FROM "b" GRANTED BY "postgres"',
        'GRANT "b" TO "a" WITH ADMIN FALSE, INHERIT TRUE, SET TRUE',
    ]


def test_passwords_are_not_restored() -> None:
    world = World()
    a, b, c = world.ref("a"), world.ref("b"), world.ref("c")
    more = (SetPassword(a, ""), SetPassword(b, "", clear=True), SetPassword(c, "", created=True))
    undo = make_undo(world, {"roles": declared("a", "b", "c")}, *more)
    assert undo.blocks == ()
    assert undo.limitations == ("role a keeps its new password", "role b has no password")


def test_nothing_to_do_leaves_nothing_to_undo() -> None:
    world = World()
    outcome = world.outcome({})
    assert compose_undo(Plan(), world.state, outcome.prepared, outcome.authority) == Undo()


@pytest.mark.parametrize("count", [1, 1200])
def test_many_objects_are_one_step(count: int) -> None:
    world = World()
    names: tuple[str, ...] = tuple(f"t{number}" for number in range(count))
    world.objects("table", "s", names, "o", ("old", "SELECT", "o"))
    statements = back(world, managed(rule("a", "INSERT", "table", "s", "*"), roles=declared("a")))
    batches = -(-count // 500)
    made = [statement for statement in statements if statement.startswith("GRANT SELECT ON TABLE")]
    gone = [statement for statement in statements if statement.startswith("REVOKE INSERT ON TABLE")]
    assert (len(made), len(gone)) == (batches, batches)
