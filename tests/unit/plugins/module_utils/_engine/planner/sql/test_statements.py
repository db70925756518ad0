# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Test SQL generation: statement order, batching, ALL ... IN SCHEMA, quoting and SET ROLE."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import pytest
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.timestamps import (
    format_timestamp,
    parse_catalog_timestamp,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.changes import (
    BATCH,
    AddMember,
    AlterRole,
    AlterSchemaOwner,
    Change,
    CommentRole,
    CreateRole,
    CreateSchema,
    DropOwned,
    Grant,
    GrantDefault,
    RemoveMember,
    Revoke,
    RevokeDefault,
    SetPassword,
    Target,
    TransientUsage,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.objects import Object
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.roles import PUBLIC_REF, RoleRef
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.planner.sql.order import (
    compose_statements,
    format_sql,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.planner.sql.privileges import count_inventory
from ansible_collections.pg_access.reconcile.tests.support.unit.world import World, statements

pytest.importorskip("psycopg")

A, B, O = RoleRef(1, "a"), RoleRef(2, "b"), RoleRef(3, "o")  # noqa: E741
SELECT = frozenset(("SELECT",))


def table(*names: str, schema: str = "s", first: int = 100, columns: Any = ()) -> Target:
    objects = tuple(Object(first + number, name) for number, name in enumerate(names))
    return Target("table", schema, objects, O, tuple(columns))


def written(*changes: Change, version: int = 17, **options: Any) -> list[str]:
    inventory = options.pop("inventory", {})
    return statements(changes, inventory, version, **options)


def grant(target: Target, grantee: RoleRef = A, *privileges: str, **flags: Any) -> Grant:
    return Grant(target, grantee, frozenset(privileges or ("SELECT",)), **flags)


def revoke(target: Target, grantee: RoleRef = A, *privileges: str, grantor: RoleRef = O, **flags: Any) -> Revoke:
    return Revoke(target, grantee, frozenset(privileges or ("SELECT",)), grantor, **flags)


# Statement order


@pytest.mark.parametrize("inventory", [{}, {("TABLES", "s"): 2}], ids=["named", "schema-wide"])
def test_order_does_not_depend_on_the_oids_of_roles(inventory: dict[tuple[str, str], int]) -> None:
    """A role that a plan creates has a different OID in the next plan. The planner lists changes in OID order."""

    def write(*roles: RoleRef) -> list[str]:
        changes: list[Change] = []
        for role in sorted(roles):
            own_table = table(role.name, schema="other", first=ord(role.name))
            changes.append(grant(own_table, O, run_as=role))
            changes.append(grant(table("t", "u"), role, with_grant_option=role.name == "a"))
            changes.append(CreateSchema(role.name, role, "", run_as=role))
            changes.append(GrantDefault(role, None, "table", O, SELECT))
            changes.append(RevokeDefault(O, "s", "table", role, SELECT if role.name == "a" else frozenset(["UPDATE"])))
            # These overlap in their first table, so that only the grantees determine their order.
            changes.append(revoke(table("t", role.name, schema="v", first=200), role))
        return written(*changes, version=18, inventory=inventory)

    assert write(RoleRef(1, "a"), RoleRef(2, "b")) == write(RoleRef(1, "a"), RoleRef(-1, "b"))


def test_statements_follow_the_documented_order() -> None:
    new = RoleRef(-1, "n")
    schema = Target("schema", None, (Object(50, "s"),), O)
    ordered: list[Change] = [
        CreateRole(new, {"login": True}, ""),
        AlterRole(A, {"login": True}, {"login": False}, frozenset(), ""),
        CommentRole(A, "x", None, ""),
        SetPassword(A, ""),
        RemoveMember(A, B, RoleRef(10, "postgres"), early=True),
        AddMember(B, A, {}, ""),
        CreateSchema("t", O, ""),
        AlterSchemaOwner(50, "s", A, O, ""),
        grant(schema, A, "USAGE"),
        grant(table("t")),
        GrantDefault(O, "s", "table", A, SELECT),
        RevokeDefault(O, "s", "table", B, SELECT),
        revoke(table("t", columns=["c"]), B),
        revoke(table("t"), B, grantor=A, run_as=A, depth=1),
        revoke(table("t"), B),
        grant(table("t", columns=["c"]), B, late=True),
        revoke(schema, B, "USAGE"),
        RemoveMember(O, B, RoleRef(1, "a"), depth=1),
        RemoveMember(O, A, RoleRef(10, "postgres")),
    ]
    expected = [
        'CREATE ROLE "n" LOGIN',
        'ALTER ROLE "a" LOGIN',
        "COMMENT ON ROLE \"a\" IS 'x'",
        "ALTER ROLE \"a\" PASSWORD '********'",
        'REVOKE "a" FROM "b" GRANTED BY "postgres"',
        'GRANT "b" TO "a"',
        'CREATE SCHEMA "t" AUTHORIZATION "o"',
        'ALTER SCHEMA "s" OWNER TO "a"',
        'GRANT USAGE ON SCHEMA "s" TO "a"',
        'GRANT SELECT ON TABLE "s"."t" TO "a"',
        'ALTER DEFAULT PRIVILEGES FOR ROLE "o" IN SCHEMA "s" GRANT SELECT ON TABLES TO "a"',
        'ALTER DEFAULT PRIVILEGES FOR ROLE "o" IN SCHEMA "s" REVOKE SELECT ON TABLES FROM "b"',
        'REVOKE SELECT ("c") ON TABLE "s"."t" FROM "b"',
        'SET LOCAL ROLE "a"',
        'REVOKE SELECT ON TABLE "s"."t" FROM "b"',
        "SET LOCAL ROLE NONE",
        'REVOKE SELECT ON TABLE "s"."t" FROM "b"',
        'GRANT SELECT ("c") ON TABLE "s"."t" TO "b"',
        'REVOKE USAGE ON SCHEMA "s" FROM "b"',
        'REVOKE "o" FROM "b" GRANTED BY "a"',
        'REVOKE "o" FROM "a" GRANTED BY "postgres"',
    ]
    assert written(*ordered) == expected
    assert written(*reversed(ordered)) == expected


def test_revoke_covered_by_another_statement_is_omitted() -> None:
    assert written(revoke(table("t"), covered=True)) == []


# Batches


def test_password_is_masked_and_a_removed_one_is_null() -> None:
    assert written(SetPassword(RoleRef(1, 'a"b'), ""), SetPassword(B, "", clear=True)) == [
        'ALTER ROLE "a""b" PASSWORD \'********\'',
        'ALTER ROLE "b" PASSWORD NULL',
    ]


def test_equivalent_objects_and_grantees_share_a_sorted_statement() -> None:
    found = written(
        grant(table("z", first=1), B),
        grant(table("z", first=1), A),
        grant(table("y", schema="r", first=0), A),
        grant(table("y", schema="r", first=0), B),
    )
    assert found == ['GRANT SELECT ON TABLE "r"."y", "s"."z" TO "a", "b"']


def test_a_statement_names_no_more_than_500_objects() -> None:
    names = [f"t{number:04}" for number in range(2 * BATCH + 1)]
    found = written(grant(table(*names)))
    assert BATCH == 500
    assert [statement.count('"s".') for statement in found] == [500, 500, 1]
    assert '"s"."t0500"' in found[1]


def test_a_brief_plan_names_three_objects_and_counts_the_rest() -> None:
    changes = grant(table("a", "b", "c", "d", "e")), grant(table("a", "b", "c"), B)
    long, short = compose_statements(changes, {}, 17)
    assert long.brief == 'GRANT SELECT ON TABLE "s"."a", "s"."b", "s"."c" /* and 2 more */ TO "a"'
    assert short.brief == short.text
    elsewhere = compose_statements([replace(change, database="x") for change in changes], {}, 17)
    assert [statement.brief for statement in elsewhere] == [
        f'/* in database "x" */ {brief}' for brief in (long.brief, short.brief)
    ]


def test_privileges_follow_the_order_of_the_postgresql_manual() -> None:
    assert written(grant(table("t"), A, "DELETE", "SELECT", "INSERT")) == [
        'GRANT SELECT, INSERT, DELETE ON TABLE "s"."t" TO "a"'
    ]


def test_views_and_tables_share_a_statement() -> None:
    view = Target("view", "s", (Object(200, "v"),), O)
    assert written(grant(table("t")), grant(view)) == ['GRANT SELECT ON TABLE "s"."t", "s"."v" TO "a"']


@pytest.mark.parametrize(
    ("version", "reached", "names", "whole"),
    [
        (18, 2, ("t", "u"), True),
        (19, 2, ("t", "u"), True),
        (17, 2, ("t", "u"), False),
        (18, 3, ("t", "u"), False),
        (18, 1, ("t",), False),
    ],
)
def test_all_in_schema_is_used_in_18_and_later_only_if_exact(
    version: int, reached: int, names: Any, whole: bool
) -> None:
    for change in (grant(table(*names)), revoke(table(*names))):
        (statement,) = written(change, version=version, inventory={("TABLES", "s"): reached})
        assert ('ALL TABLES IN SCHEMA "s"' in statement) is whole


def test_all_in_schema_counts_views_and_several_buckets_together() -> None:
    view = Target("view", "s", (Object(200, "v"),), O)
    changes = (grant(table("t")), grant(view), grant(table("t")._replace(owner=B, objects=(Object(201, "x"),))))
    assert written(*changes, version=18, inventory={("TABLES", "s"): 3}) == [
        'GRANT SELECT ON ALL TABLES IN SCHEMA "s" TO "a"'
    ]


def test_few_objects_with_extra_privileges_are_listed_only_for_those() -> None:
    """Otherwise, one table with extra privileges would cost a lock on every other table."""
    inventory = {("TABLES", "s"): 4, ("TABLES", "z"): 4}
    more = grant(table("x", first=200), A, "SELECT", "DELETE", "INSERT")
    changes = [
        grant(table("t", "u", "v")),
        more,
        *(grant(table("t", "u", "v", "w", schema="z", first=300), to) for to in (A, B)),
    ]
    for order in (changes, changes[::-1]):
        assert written(*order, version=18, inventory=inventory) == [
            'GRANT SELECT ON ALL TABLES IN SCHEMA "s" TO "a"',
            'GRANT SELECT ON ALL TABLES IN SCHEMA "z" TO "a", "b"',
            'GRANT INSERT, DELETE ON TABLE "s"."x" TO "a"',
        ]
    assert len(written(*changes, version=17, inventory=inventory)) == 3
    taken = [revoke(table("t", "u", "v")), revoke(table("x", first=200), A, "SELECT", "INSERT")]
    assert written(*taken, version=18, inventory=inventory) == [
        'REVOKE SELECT ON ALL TABLES IN SCHEMA "s" FROM "a"',
        'REVOKE INSERT ON TABLE "s"."x" FROM "a"',
    ]


def test_many_objects_with_extra_privileges_are_each_listed_once() -> None:
    inventory = {("TABLES", "s"): 7}
    changes = [grant(table("t", "u", "v", "w", "x")), grant(table("y", "z", first=200), A, "SELECT", "INSERT")]
    first, second = written(*changes, version=18, inventory=inventory)
    assert "ALL" not in first + second and first.count('"s".') == 5 and second.count('"s".') == 2
    # A privilege that is requested separately is unaffected.
    apart = [grant(table("t", "u", "v", "w", "x", "y", "z")), grant(table("t", "u", "v", "w", "x"), A, "INSERT")]
    assert written(*apart, version=18, inventory=inventory)[0] == 'GRANT SELECT ON ALL TABLES IN SCHEMA "s" TO "a"'


def test_an_object_that_two_changes_name_counts_once_for_all_in_schema() -> None:
    twice = [grant(table("t", "u")), grant(table("t"))]
    assert written(*twice, version=18, inventory={("TABLES", "s"): 3}) == written(*twice, version=17) != []


def test_grant_options_and_set_role_are_excluded_from_all_in_schema() -> None:
    inventory = {("TABLES", "s"): 4}
    others = (grant(table("x", first=200), with_grant_option=True), grant(table("x", first=200), run_as=B))
    for other in others:
        both = (grant(table("t", "u", "v")), other)
        assert written(*both, version=18, inventory=inventory) == written(*both, version=17) != []


def test_all_in_schema_is_never_used_for_columns() -> None:
    (statement,) = written(grant(table("t", "u", columns=["c"])), version=18, inventory={("TABLES", "s"): 2})
    assert statement == 'GRANT SELECT ("c") ON TABLE "s"."t", "s"."u" TO "a"'


def test_the_inventory_counts_relations_once_and_no_columns() -> None:
    world = World()
    first = world.table("s", "t", "o")
    world.objects("view", "s", ["v", "w"], "o", extension=True)
    world.objects("sequence", "s", ["q"], "o")
    world.objects("type", "s", ["y"], "o")
    world.column("s", first, "c", "o", ("a", "SELECT", "o"))
    assert count_inventory(world.state) == {("TABLES", "s"): 3, ("SEQUENCES", "s"): 1}


# Names


def test_unusual_names_are_quoted_everywhere() -> None:
    odd = 'x"; DROP ROLE "y'
    quoted = '"x""; DROP ROLE ""y"'
    ref = RoleRef(5, odd)
    target = Target("table", odd, (Object(1, odd),), ref, (odd,))
    assert written(
        CreateRole(ref, {}, ""),
        CommentRole(ref, "it's fine", None, ""),
        AddMember(ref, ref, {}, ""),
        CreateSchema(odd, ref, ""),
        grant(target, ref),
    ) == [
        f"CREATE ROLE {quoted}",
        f"COMMENT ON ROLE {quoted} IS 'it''s fine'",
        f"GRANT {quoted} TO {quoted}",
        f"CREATE SCHEMA {quoted} AUTHORIZATION {quoted}",
        f"GRANT SELECT ({quoted}) ON TABLE {quoted}.{quoted} TO {quoted}",
    ]


@pytest.mark.parametrize(("name", "shown"), [("*/ DROP", "* / DROP"), ("/* x", "/ * x")])
def test_name_cannot_terminate_a_comment(name: str, shown: str) -> None:
    assert written(DropOwned(A, "", policies=(name,))) == [f'DROP OWNED BY "a" /* deletes policies: {shown} */']


def test_public_is_a_keyword_and_a_role_with_that_name_is_quoted() -> None:
    assert written(grant(table("t"), PUBLIC_REF), grant(table("t"), RoleRef(7, "PUBLIC"))) == [
        'GRANT SELECT ON TABLE "s"."t" TO PUBLIC, "PUBLIC"'
    ]


@pytest.mark.parametrize(
    ("kind", "schema", "item", "privilege", "expected"),
    [
        ("function", "s", Object(1, "f", "integer, text"), "EXECUTE", 'ROUTINE "s"."f"(integer, text)'),
        ("function", "s", Object(1, "f", 'integer, "S"."t"'), "EXECUTE", 'ROUTINE "s"."f"'),
        ("function", "s", Object(1, "f", 'integer, "S"."t"', True), "EXECUTE", 'ROUTINE "s"."f"(IN integer, "S"."t")'),
        ("function", "s", Object(1, "f", "", True), "EXECUTE", 'ROUTINE "s"."f"()'),
        ("function", "s", Object(1, "f", ""), "EXECUTE", 'ROUTINE "s"."f"()'),
        ("parameter", None, Object(1, "my.setting"), "SET", 'PARAMETER "my"."setting"'),
        ("parameter", None, Object(1, "work_mem"), "ALTER SYSTEM", 'PARAMETER "work_mem"'),
        ("large_object", None, Object(4711, "4711"), "SELECT", "LARGE OBJECT 4711"),
        ("foreign_server", None, Object(1, "S"), "USAGE", 'FOREIGN SERVER "S"'),
        ("materialized_view", "s", Object(1, "m"), "SELECT", 'TABLE "s"."m"'),
    ],
)
def test_each_object_type_uses_its_grant_keyword(
    kind: str, schema: str | None, item: Object, privilege: str, expected: str
) -> None:
    assert written(grant(Target(kind, schema, (item,), O), A, privilege)) == [f'GRANT {privilege} ON {expected} TO "a"']


def test_every_privilege_of_a_column_grant_names_the_columns() -> None:
    assert written(grant(table("t", columns=["c", "D"]), A, "SELECT", "UPDATE")) == [
        'GRANT SELECT ("c", "D"), UPDATE ("c", "D") ON TABLE "s"."t" TO "a"'
    ]


def test_options_are_part_of_the_statement() -> None:
    assert written(grant(table("t"), with_grant_option=True)) == [
        'GRANT SELECT ON TABLE "s"."t" TO "a" WITH GRANT OPTION'
    ]
    assert written(revoke(table("t"), option_only=True, cascade=True)) == [
        'REVOKE GRANT OPTION FOR SELECT ON TABLE "s"."t" FROM "a" CASCADE'
    ]


# Roles and memberships


def test_attribute_changes_of_one_role_share_a_statement() -> None:
    first = AlterRole(A, {"login": True}, {}, frozenset(), "")
    second = AlterRole(A, {"superuser": False, "connection_limit": -1}, {}, frozenset(("superuser",)), "")
    assert written(first, second) == ['ALTER ROLE "a" NOSUPERUSER LOGIN CONNECTION LIMIT -1']


@pytest.mark.parametrize(
    ("value", "expected"),
    [
        ("infinity", "infinity"),
        (0, "1970-01-01 00:00:00+00"),
        (1_700_000_000_000_001, "2023-11-14 22:13:20.000001+00"),
        (-1_000_000, "1969-12-31 23:59:59+00"),
        (10**18, "after the year 9999"),
        (-(10**18), "before the year 1"),
    ],
)
def test_timestamp_format_is_unambiguous(value: Any, expected: str) -> None:
    assert format_timestamp(parse_catalog_timestamp(str(value))) == expected


def test_members_with_the_same_options_share_a_statement() -> None:
    options = {"set": True, "admin": False, "inherit": True}
    assert written(AddMember(O, A, options, ""), AddMember(O, B, options, "")) == [
        'GRANT "o" TO "a", "b" WITH ADMIN FALSE, INHERIT TRUE, SET TRUE'
    ]


def test_admin_option_alone_uses_the_syntax_of_15() -> None:
    assert written(AddMember(O, A, {"admin": True}, "")) == ['GRANT "o" TO "a" WITH ADMIN OPTION']
    assert written(AddMember(O, A, {"inherit": True}, "", grantor=A)) == [
        'GRANT "o" TO "a" WITH INHERIT TRUE GRANTED BY "a"'
    ]


def test_membership_option_is_revoked_separately() -> None:
    assert written(RemoveMember(O, A, B, option="admin")) == ['REVOKE ADMIN OPTION FOR "o" FROM "a" GRANTED BY "b"']
    assert written(RemoveMember(O, A, None)) == ['REVOKE "o" FROM "a"']


def test_an_empty_comment_removes_it() -> None:
    assert written(CommentRole(A, "", "x", "")) == ['COMMENT ON ROLE "a" IS NULL']


# Default privileges


def test_equivalent_default_privileges_are_merged_except_global_ones() -> None:
    changes = [
        GrantDefault(O, schema, "function", role, frozenset(("EXECUTE",)))
        for schema in ("s", "t", None)
        for role in (B, A)
    ]
    head = 'ALTER DEFAULT PRIVILEGES FOR ROLE "o"'
    assert written(*changes) == [
        f'{head} GRANT EXECUTE ON ROUTINES TO "a", "b"',
        f'{head} IN SCHEMA "s", "t" GRANT EXECUTE ON ROUTINES TO "a", "b"',
    ]


def test_default_grant_option_is_granted_and_revoked_separately() -> None:
    head = 'ALTER DEFAULT PRIVILEGES FOR ROLE "o" IN SCHEMA "s"'
    assert written(
        GrantDefault(O, "s", "table", A, SELECT, with_grant_option=True),
        RevokeDefault(O, "s", "table", B, SELECT, option_only=True),
    ) == [
        f'{head} GRANT SELECT ON TABLES TO "a" WITH GRANT OPTION',
        f'{head} REVOKE GRANT OPTION FOR SELECT ON TABLES FROM "b"',
    ]


# SET ROLE


def test_role_is_set_once_and_receives_transient_schema_usage() -> None:
    found = written(
        TransientUsage(O, "s"),
        TransientUsage(O, "r"),
        TransientUsage(B, "t"),
        grant(table("t"), A, run_as=O),
        grant(table("u", schema="r"), B, "INSERT", run_as=O),
        grant(table("x", schema="t"), A),
        session_role="Deploy",
    )
    assert found == [
        'GRANT SELECT ON TABLE "t"."x" TO "a"',
        'GRANT USAGE ON SCHEMA "r", "s" TO "o"',
        'SET LOCAL ROLE "o"',
        'GRANT INSERT ON TABLE "r"."u" TO "b"',
        'GRANT SELECT ON TABLE "s"."t" TO "a"',
        'SET LOCAL ROLE "Deploy"',
        'REVOKE USAGE ON SCHEMA "r", "s" FROM "o"',
    ]


def test_a_role_is_set_for_its_own_schemas_only() -> None:
    assert written(CreateSchema("t", A, "", run_as=A), grant(table("t"))) == [
        'SET LOCAL ROLE "a"',
        'CREATE SCHEMA "t" AUTHORIZATION "a"',
        "SET LOCAL ROLE NONE",
        'GRANT SELECT ON TABLE "s"."t" TO "a"',
    ]


def test_role_is_restored_with_set_role_none_if_there_is_no_session_role() -> None:
    assert written(grant(table("t"), run_as=O))[-1] == "SET LOCAL ROLE NONE"


def test_no_transient_usage_is_granted_for_unrelated_schemas() -> None:
    found = written(TransientUsage(O, "other"), revoke(table("t"), grantor=O, run_as=O))
    assert found == ['SET LOCAL ROLE "o"', 'REVOKE SELECT ON TABLE "s"."t" FROM "a"', "SET LOCAL ROLE NONE"]


# Individual changes


def test_revoke_for_another_grantor_is_shown_with_that_grantor() -> None:
    assert format_sql(revoke(table("t"), grantor=B)) == (
        'SET LOCAL ROLE "b"; REVOKE SELECT ON TABLE "s"."t" FROM "a"; SET LOCAL ROLE NONE'
    )
    assert format_sql(revoke(table("t"))) == 'REVOKE SELECT ON TABLE "s"."t" FROM "a"'


def test_change_without_a_statement_renders_as_empty() -> None:
    assert format_sql(RevokeDefault(O, "s", "letter Z", A, SELECT)) == ""
    assert format_sql(revoke(table("t"), RoleRef(9, "\udce9"))) == ""
