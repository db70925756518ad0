# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Test privilege changes on objects, columns and default privileges, and how entries resolve to objects."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

import pytest
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.findings import Finding
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.planner.diff.privileges.binding import (
    bind_entries,
    check_server_version,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.planner.diff.privileges.bound_entries import (
    Lookups,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.planner.diff.privileges.defaults import (
    bind_defaults,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.planner.diff.privileges.name_resolution import (
    qualify_type,
)
from ansible_collections.pg_access.reconcile.tests.support.unit.arguments import read_policy
from ansible_collections.pg_access.reconcile.tests.support.unit.world import (
    World,
    declared,
    default,
    rule,
)


def server(*names: str, version: int = 17) -> World:
    """Return a server with roles a, b, o and any others given.

    PUBLIC has USAGE on the ``public`` schema, so entries do not imply an additional grant.
    """
    world = World(version)
    world.schema("public", "postgres", ("PUBLIC", "USAGE", "postgres"))
    for name in ("a", "b", "o", *names):
        world.role(name)
    return world


def manifest(*grants: Any, **keys: Any) -> dict[str, Any]:
    return {"roles": declared("a", "b", "o"), "grants": list(grants), **keys}


# Objects


def test_a_missing_privilege_is_granted_and_a_present_one_is_not() -> None:
    world = server()
    world.table("public", "t", "o", ("a", "SELECT", "o"))
    raw = manifest(rule("a", "SELECT INSERT", "table", "public", "t"))
    assert world.sql(raw) == ['GRANT INSERT ON TABLE "public"."t" TO "a"']


def test_undeclared_privilege_is_revoked_regardless_of_grantor() -> None:
    world = server()
    world.table("public", "t", "o", ("a", "SELECT", "o"), ("b", "SELECT*", "o"), ("a", "SELECT", "b"))
    assert world.sql(manifest()) == [
        'SET LOCAL ROLE "b"',
        'REVOKE SELECT ON TABLE "public"."t" FROM "a"',
        "SET LOCAL ROLE NONE",
        'REVOKE SELECT ON TABLE "public"."t" FROM "a", "b"',
    ]


def test_public_keeps_only_its_built_in_privileges() -> None:
    world = server()
    world.table("public", "t", "o", ("PUBLIC", "SELECT", "o"))
    world.objects("function", "public", ["f"], "o", ("PUBLIC", "EXECUTE", "o"))
    assert world.sql(manifest()) == ['REVOKE SELECT ON TABLE "public"."t" FROM PUBLIC']
    assert world.sql(manifest(schemas=[])) == []


def test_privilege_held_by_public_is_still_granted_to_roles() -> None:
    world = server()
    world.table("public", "t", "o", ("PUBLIC", "SELECT", "o"))
    assert world.sql(manifest(rule("a", "SELECT", "table", "public", "t"), schemas=[])) == [
        'GRANT SELECT ON TABLE "public"."t" TO "a"'
    ]


def test_an_owners_own_privileges_are_granted_but_never_revoked() -> None:
    world = server()
    world.table("public", "t", "o")
    assert world.sql(manifest(rule("o", "SELECT", "table", "public", "t", with_grant_option=True))) == []
    plan = world.plan(manifest(rule("o", "SELECT", "table", "public", "t", state="absent")))
    assert plan.changes == ()


def test_undeclared_grant_option_is_revoked_separately() -> None:
    world = server()
    world.table("public", "t", "o", ("a", "SELECT*", "o"))
    raw = manifest(rule("a", "SELECT", "table", "public", "t"))
    assert world.sql(raw) == ['REVOKE GRANT OPTION FOR SELECT ON TABLE "public"."t" FROM "a"']


def test_a_missing_grant_option_is_an_upgrade() -> None:
    world = server()
    world.table("public", "t", "o", ("a", "SELECT", "o"))
    changes: Sequence[Any] = world.plan(
        manifest(rule("a", "SELECT", "table", "public", "t", with_grant_option=True))
    ).changes
    (change,) = changes
    assert change.upgrade
    assert change.with_grant_option


def test_absent_entry_takes_precedence() -> None:
    world = server()
    world.objects("table", "public", ["t", "u"], "o")
    raw = manifest(
        rule("a", "SELECT", "table", "public", "*"),
        rule("a", "SELECT", "table", "public", "u", state="absent"),
        rule("a", "INSERT", "table", "public", "t"),
    )
    assert world.sql(raw) == ['GRANT SELECT, INSERT ON TABLE "public"."t" TO "a"']


def test_wildcards_exclude_extension_objects() -> None:
    world = server()
    world.objects("table", "public", ["t"], "o", extension=True)
    wildcard = manifest(rule("a", "SELECT", "table", "public", "*"))
    assert world.sql(wildcard) == []
    assert [(type(item.change).__name__, item.reason) for item in world.plan(wildcard).skipped] == [
        ("Grant", "extension")
    ]
    assert world.sql(manifest(rule("a", "SELECT", "table", "public", "t"))) == [
        'GRANT SELECT ON TABLE "public"."t" TO "a"'
    ]


def test_extension_object_is_affected_only_by_entries_that_name_it() -> None:
    world = server()
    world.objects("table", "public", ["t"], "o", ("b", "DELETE", "o"), extension=True)
    plan = world.plan(manifest(rule("a", "SELECT", "table", "public", "t")))
    assert world.written(plan) == ['GRANT SELECT ON TABLE "public"."t" TO "a"']
    assert [item.reason for item in plan.skipped] == ["extension"]


def test_default_privileges_are_allowed_but_not_required_on_existing_objects() -> None:
    world = server()
    world.objects("table", "public", ["t"], "o", ("a", "SELECT", "o"))
    world.objects("view", "public", ["v"], "o", ("a", "SELECT*", "o"))
    world.objects("table", "public", ["u"], "b", ("a", "SELECT", "b"))
    world.objects("table", "public", ["w"], "o")
    world.default("o", "public", "table", ("a", "SELECT", "o"))
    raw = manifest(default_privileges=[default("o", "public", "table", "a", "SELECT")])
    assert world.sql(raw) == [
        'REVOKE SELECT ON TABLE "public"."u" FROM "a"',
        'REVOKE GRANT OPTION FOR SELECT ON TABLE "public"."v" FROM "a"',
    ]


def test_an_allowed_privilege_keeps_its_grant_option_on_an_unmanaged_object() -> None:
    world = server()
    world.table("public", "t", "o", ("a", "SELECT*", "o"), ("b", "INSERT", "o"))
    world.default("o", None, "table", ("a", "SELECT", "o"))
    raw = manifest(
        rule("b", "INSERT", "table", "public", "t", state="absent"),
        default_privileges=[default("o", None, "table", "a", "SELECT")],
        schemas=[],
    )
    assert world.sql(raw) == ['REVOKE INSERT ON TABLE "public"."t" FROM "b"']


def test_all_expands_to_the_privileges_of_the_server_version() -> None:
    raw = manifest(rule("a", "ALL", "table", "public", "t"))
    for version, there in ((16, False), (17, True)):
        world = server(version=version)
        world.table("public", "t", "o")
        (statement,) = world.sql(raw)
        assert ("MAINTAIN" in statement) is there


# Columns


def test_columns_without_an_acl_are_granted_and_those_with_one_compared() -> None:
    world = server()
    table = world.table("public", "t", "o")
    world.column("public", table, "c", "o", ("a", "SELECT", "o"), ("b", "UPDATE", "o"))
    lookups = Lookups(columns={"c": frozenset((table.oid,)), "d": frozenset((table.oid,))})
    raw = manifest(rule("a", "SELECT", "table", "public", "t", columns=["c", "d"]))
    assert world.sql(raw, lookups) == [
        'GRANT SELECT ("d") ON TABLE "public"."t" TO "a"',
        'REVOKE UPDATE ("c") ON TABLE "public"."t" FROM "b"',
    ]


def test_absent_entry_for_a_table_also_covers_its_columns() -> None:
    world = server()
    table = world.table("public", "t", "o")
    world.column("public", table, "c", "o", ("a", "SELECT", "o"))
    raw = manifest(rule("a", "SELECT", "table", "public", "t", state="absent"))
    assert world.sql(raw) == ['REVOKE SELECT ("c") ON TABLE "public"."t" FROM "a"']


@pytest.mark.parametrize("name", ["t", "*"])
def test_a_grant_on_a_table_is_not_repeated_on_its_columns(name: str) -> None:
    world = server()
    table = world.table("public", "t", "o", ("a", "SELECT", "o"))
    world.column("public", table, "c", "o", ("b", "UPDATE", "o"))
    raw = manifest(rule("a", "SELECT", "table", "public", name))
    assert world.sql(raw) == ['REVOKE UPDATE ("c") ON TABLE "public"."t" FROM "b"']


def test_owner_needs_no_separate_column_privilege() -> None:
    world = server()
    table = world.table("public", "t", "o")
    lookups = Lookups(columns={"c": frozenset((table.oid,))})
    assert world.sql(manifest(rule("o", "SELECT", "table", "public", "t", columns=["c"])), lookups) == []


# Default privileges


def test_default_privileges_in_managed_schemas_converge_for_every_creator() -> None:
    world = server("x")
    world.default("o", "public", "table", ("b", "SELECT", "o"), ("a", "SELECT*", "o"), ("PUBLIC", "SELECT", "o"))
    world.default("x", "public", "table", ("b", "SELECT", "x"))
    raw = manifest(default_privileges=[default("o", "public", "table", "a", "SELECT INSERT")])
    head = 'ALTER DEFAULT PRIVILEGES FOR ROLE "o" IN SCHEMA "public"'
    assert world.sql(raw) == [
        f'{head} GRANT INSERT ON TABLES TO "a"',
        f'{head} REVOKE SELECT ON TABLES FROM PUBLIC, "b"',
        f'{head} REVOKE GRANT OPTION FOR SELECT ON TABLES FROM "a"',
        'ALTER DEFAULT PRIVILEGES FOR ROLE "x" IN SCHEMA "public" REVOKE SELECT ON TABLES FROM "b"',
    ]


def test_global_defaults_start_from_the_built_in_acl_and_schema_defaults_start_empty() -> None:
    world = server()
    raw = manifest(default_privileges=[default("o", None, "function", "public", "EXECUTE", state="absent")])
    assert world.sql(raw) == ['ALTER DEFAULT PRIVILEGES FOR ROLE "o" REVOKE EXECUTE ON ROUTINES FROM PUBLIC']
    raw = manifest(default_privileges=[default("o", "public", "function", "public", "EXECUTE")])
    assert world.sql(raw) == [
        'ALTER DEFAULT PRIVILEGES FOR ROLE "o" IN SCHEMA "public" GRANT EXECUTE ON ROUTINES TO PUBLIC'
    ]


def test_global_default_privileges_are_additive() -> None:
    world = server()
    world.default("o", None, "table", ("b", "SELECT", "o"))
    plan = world.plan(manifest(default_privileges=[default("o", None, "table", "a", "SELECT")]))
    assert world.written(plan) == ['ALTER DEFAULT PRIVILEGES FOR ROLE "o" GRANT SELECT ON TABLES TO "a"']
    assert [item.reason for item in plan.skipped] == ["unmanaged_default"]


def test_a_default_privilege_in_a_missing_schema_is_a_problem() -> None:
    world = server()
    policy = read_policy(manifest(default_privileges=[default("o", "nowhere", "table", "a", "SELECT")]))
    _rules, (problem,) = bind_defaults(policy, world.state)
    assert (problem.code, problem.object) == ("object_missing", "nowhere")


def test_default_privileges_on_large_objects_need_18() -> None:
    assert check_server_version(frozenset(("SELECT",)), "large_object", 17, "x") is None
    late = check_server_version(frozenset(("SELECT",)), "large_object", 17, "x", default=True)
    assert late is not None
    assert late.message == "default privileges on large objects require PostgreSQL 18, but the server is version 17"


# Resolving entries to objects


def only_problem(world: World, *grants: Any, lookups: Lookups | None = None) -> Finding:
    _rules, problems = bind_entries(read_policy(manifest(*grants)), world.state, lookups or Lookups())
    assert len(problems) == 1, [problem.text for problem in problems]
    return problems[0]


@pytest.mark.parametrize(
    ("grant", "message", "hint"),
    [
        (
            rule("a", "SELECT", "table", "public", "orders"),
            'table "public.orders" does not exist',
            'Did you mean "order"?',
        ),
        (rule("a", "SELECT", "base_table", "public", "v"), '"public.v" is a view, not a table', "Set type: view."),
        (rule("a", "SELECT", "view", "public", "order"), '"public.order" is a table, not a view', "Set type: table."),
        (rule("a", "SELECT", "table", "x", "*"), 'schema "x" does not exist', None),
        (rule("a", "USAGE", "schema", None, "sales"), 'schema "sales" does not exist', 'Did you mean "sale"?'),
        (rule("a", "CONNECT", "database", None, "nope"), 'database "nope" does not exist', None),
        (rule("a", "USAGE", "language", None, "plx"), 'language "plx" does not exist', None),
        (
            rule("a", "EXECUTE", "function", "public", "f(text)"),
            "routine public.f(text) does not exist",
            "The existing signatures are: f(integer).",
        ),
        (
            rule("a", "EXECUTE", "function", "public", "F"),
            "routine public.F does not exist",
            "Did you mean f(integer)?",
        ),
        (
            rule("a", "EXECUTE", "function", "public", "g"),
            'routine name "public.g" is not unique',
            "Specify one of these signatures: g(integer), g(text).",
        ),
    ],
)
def test_entry_for_a_missing_object_suggests_existing_ones(grant: Any, message: str, hint: str | None) -> None:
    world = server()
    world.schema("sale")
    world.table("public", "order", "o")
    world.objects("view", "public", ["v"], "o")
    world.objects("function", "public", ["f"], "o", arguments="integer")
    world.objects("function", "public", ["g"], "o", arguments="integer")
    world.objects("function", "public", ["g"], "o", arguments="text")
    problem = only_problem(world, grant)
    assert (problem.code, problem.message) == ("object_missing", message)
    if hint and message.endswith("does not exist"):
        advice = (
            "If it was dropped, delete the name. If it was renamed, use its new name. "
            "If a pending migration creates it, set if_exists: true."
        )
        assert problem.hint == f"{hint} {advice}"
    elif hint:
        assert problem.hint == hint


def test_routine_is_matched_by_its_resolved_argument_types() -> None:
    world = server()
    (first,) = world.objects("function", "public", ["f"], "o", arguments="integer")
    (second,) = world.objects("function", "public", ["f"], "o", arguments='s."my type"')
    lookups = Lookups(
        arguments={first.oid: (23,), second.oid: (999,)},
        types={"int": 23, '"my type"': None, '"public"."my type"': 999},
    )
    for text, oid in (("f(int)", first.oid), ("f(x int)", first.oid), ('f("my type")', second.oid)):
        rules, problems = bind_entries(
            read_policy(manifest(rule("a", "EXECUTE", "function", "public", text))), world.state, lookups
        )
        assert not problems
        assert list(rules.named["function", "public", None]) == [oid]


def test_two_spellings_of_a_routine_mean_the_same() -> None:
    world = server()
    (item,) = world.objects("function", "public", ["f"], "o", ("a", "EXECUTE", "o"), arguments="integer")
    lookups = Lookups(arguments={item.oid: (23,)}, types={"int": 23})
    lines = [rule("a", "EXECUTE", "function", "public", text) for text in ("f", "f(int)")]
    lines[1]["state"] = "absent"
    assert world.sql(manifest(*lines), lookups) == ['REVOKE EXECUTE ON ROUTINE "public"."f"(integer) FROM "a"']


def test_missing_column_is_reported_at_its_own_path() -> None:
    world = server()
    world.table("public", "t", "o")
    for name, message in (
        ("t", 'relation "public.t" has no column "c"'),
        ("*", 'no table in schema "public" has column "c"'),
    ):
        problem = only_problem(world, rule("a", "SELECT", "table", "public", name, columns=["c"]))
        assert (problem.message, problem.path) == (message, "grants[0].columns")


def test_wildcard_in_an_empty_schema_accepts_any_column() -> None:
    world = server()
    _rules, problems = bind_entries(
        read_policy(manifest(rule("a", "SELECT", "table", "public", "*", columns=["c"]))), world.state, Lookups()
    )
    assert problems == []


def test_untrusted_language_cannot_be_granted() -> None:
    world = server()
    world.objects("language", None, ["c"], "postgres")
    problem = only_problem(world, rule("a", "USAGE", "language", None, "c"), lookups=Lookups(untrusted={"c"}))
    assert "is not trusted" in problem.message


@pytest.mark.parametrize(
    ("grant", "version", "codes"),
    [
        (rule("a", "MAINTAIN", "table", "public", "t"), 16, ["unsupported_version"]),
        (rule("a", "MAINTAIN", "table", "public", "t"), 17, []),
        (rule("a", "ALL", "table", "public", "t"), 15, []),
    ],
)
def test_feature_unsupported_by_the_server_version_is_a_problem(grant: Any, version: int, codes: list[str]) -> None:
    world = server(version=version)
    world.table("public", "t", "o")
    world.objects("parameter", None, ["work_mem"], "postgres")
    _rules, problems = bind_entries(read_policy(manifest(grant)), world.state, Lookups())
    assert [problem.code for problem in problems] == codes


@pytest.mark.parametrize(
    ("text", "there"),
    [
        ("mood", '"my ""s""".mood'),
        ("mood[]", '"my ""s""".mood[]'),
        ('"my mood"[]', '"my ""s"""."my mood"[]'),
        ("other.mood", None),
        ("double precision", None),
        ('"a"."b"', None),
    ],
)
def test_only_an_unqualified_name_is_looked_up_in_the_routines_schema(text: str, there: str | None) -> None:
    assert qualify_type(text, 'my "s"') == there
