# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Test psql scripts: comment escaping, the entries behind each statement, omissions and blocked plans."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from typing import Any

import pytest
import yaml
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.address import Address
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.escaping import escape_invisible
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.findings import Finding
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.changes import (
    AddMember,
    Grant,
    RemoveMember,
    Revoke,
    SetPassword,
    TransientUsage,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.statement import Statement
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.output.reasons import list_reasons
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.output.scripts import (
    VERSION,
    ScriptContext,
    make_plan_script,
    make_undo_script,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.planner.sql.order import compose_statements
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.planner.undo.compose import Undo
from ansible_collections.pg_access.reconcile.tests.support.paths import CHECKOUT
from ansible_collections.pg_access.reconcile.tests.support.unit.world import World, declared, rule

sql = pytest.importorskip("psycopg").sql

ADDRESS = Address("app", "db.example.com", 5432)


def make_context(world: World, **changed: Any) -> ScriptContext:
    return ScriptContext(world.state, "sha256:0", ADDRESS, **changed)


def of_plan(world: World, manifest: dict[str, Any], refused: Sequence[Finding] = (), **changed: Any) -> str:
    composed = compose_statements(world.plan(manifest).changes, {}, world.version)
    return make_plan_script(make_context(world, **changed), composed, refused).text


def body(text: str) -> list[str]:
    """Return the script without its standard beginning and end."""
    return text.partition("SET LOCAL lock_timeout = 3000;\nSET LOCAL statement_timeout = 0;\n")[2].splitlines()[:-4]


@pytest.mark.skipif(not (CHECKOUT / "galaxy.yml").exists(), reason="an installed collection has no galaxy.yml")
def test_the_version_is_that_of_the_collection() -> None:
    assert yaml.safe_load((CHECKOUT / "galaxy.yml").read_text())["version"] == VERSION


@pytest.mark.parametrize(
    "text, shown",
    [
        ("a b", "a b"),
        ("zoë 日本", "zoë 日本"),
        ("a\n\\! b", "a\\n\\! b"),
        ("a\rb\x0bc\x85d\u2028e", "a\\rb\\u000bc\\u0085d\\u2028e"),
        ("\u202egnp", "\\u202egnp"),
        ("report\u034fing", "report\\u034fing"),
        ("\udcff", "\\udcff"),
        ("a\u00a0b", "a\\u00a0b"),
    ],
)
def test_a_comment_stays_on_its_line(text: str, shown: str) -> None:
    assert escape_invisible(text) == shown
    assert len(escape_invisible(text).splitlines()) == 1


def test_statement_is_preceded_once_by_its_entries() -> None:
    world = World()
    world.table("s", "t", "o", ("old", "SELECT", "o"))
    manifest = {
        "roles": declared("a", "b"),
        "grants": [rule("b", "SELECT", "table", "s", "t"), rule("a", "SELECT", "table", "s", "t")],
    }
    assert [line for line in body(of_plan(world, manifest)) if "pg_has_role" not in line] == [
        "",
        "-- roles[0]",
        'CREATE ROLE "a";',
        "",
        "-- roles[1]",
        'CREATE ROLE "b";',
        "",
        "-- grants[0], grants[1]",
        'GRANT USAGE ON SCHEMA "s" TO "a", "b";',
        'GRANT SELECT ON TABLE "s"."t" TO "a", "b";',
        "",
        "-- not declared, but in the scope of schemas[0]",
        'REVOKE SELECT ON TABLE "s"."t" FROM "old";',
    ]


def test_many_entries_are_abbreviated_with_a_count() -> None:
    world = World()
    grant = world.grant(world.target("table", "s", [world.table("s", "t", "o")], "o"), "a", "SELECT")
    many = [replace(grant, sources=(f"grants[{number}]",)) for number in range(11, 0, -1)]
    assert list_reasons(many) == ("grants[1], grants[2], grants[3] and 8 more",)


@pytest.mark.parametrize(
    "flags, reason",
    [
        ({"transient": True}, "only until the revoke that needs it has run"),
        ({"compensating": True, "late": True}, "restores privileges that another statement revokes"),
        ({"sources": ("grants[1]",)}, "grants[1]"),
    ],
)
def test_implied_grant_states_its_reason(flags: dict[str, Any], reason: str) -> None:
    world = World()
    target = world.target("table", "s", [world.table("s", "t", "o")], "o")
    assert list_reasons([Grant(target, world.ref("a"), frozenset({"SELECT"}), **flags)]) == (reason,)


@pytest.mark.parametrize(
    "flags, reason",
    [
        ({"compensating": True}, "so that another statement can run"),
        ({"explicit": True, "sources": ("grants[1]",)}, "grants[1]"),
        ({"sources": ("schemas[0]", "grants[0]", "grants[1]", "and 4 more")},
         "not declared, but in the scope of schemas[0], grants[0], grants[1] and 4 more"),
        ({}, "not declared"),
    ],
)  # fmt: skip
def test_revoke_states_its_reason(flags: dict[str, Any], reason: str) -> None:
    world = World()
    target = world.target("table", "s", [world.table("s", "t", "o")], "o")
    assert list_reasons([Revoke(target, world.ref("a"), frozenset({"SELECT"}), world.ref("o"), **flags)]) == (reason,)


def test_memberships_and_other_changes_state_their_reasons() -> None:
    world = World()
    a, b = world.ref("a"), world.ref("b")
    assert list_reasons([AddMember(a, b, {}, "roles[0].members[0]")]) == ("roles[0].members[0]",)
    assert list_reasons([AddMember(a, b, {}, "", exists=True)]) == ("replaces a membership that is revoked",)
    assert list_reasons([RemoveMember(a, b, None, source="roles[0]")]) == ("not declared: roles[0]",)
    assert list_reasons([RemoveMember(a, b, None)]) == ("not declared",)
    assert list_reasons([RemoveMember(a, b, None, replaced=True)]) == (
        "replaced by the same membership of another grantor",
    )
    assert list_reasons([TransientUsage(a, "s")]) == ("only for the statements that need it",)
    assert list_reasons([]) == ()


def test_password_becomes_a_commented_out_prompt() -> None:
    world = World()
    role = world.ref('we"ird\nname')
    composed = compose_statements([SetPassword(role, "roles[0].password")], {}, 17)
    text = make_plan_script(make_context(world), composed).text
    assert '-- \\password U&"we""ird\\000Aname" \\\\' in text.splitlines()
    assert "********" not in text


def test_an_undo_script_omits_statements_and_comments_with_secrets() -> None:
    statements = (Statement("COMMENT ON ROLE a IS 'hidden'"), Statement("SELECT 1"))
    undo = Undo(blocks=(("restore the comment hidden", statements),), limitations=("hidden is lost",))
    text = make_undo_script(make_context(World()), undo, lambda text: "hidden" in text).text
    assert "hidden" not in text
    assert "-- A statement is omitted here because it contains a secret." in text
    assert text.count("-- (omitted because it contains a secret)") == 2
    assert "\nSELECT 1;\n" in text


def test_the_undo_checksum_depends_on_the_database_and_the_statements_only() -> None:
    context = make_context(World())
    server = replace(context.snapshot.server, database="other")
    other_database = replace(context, snapshot=replace(context.snapshot, server=server))
    undo = Undo(blocks=(("title", (Statement("SELECT 1"),)),), limitations=())
    other_undo = replace(undo, blocks=(("title", (Statement("SELECT 2"),)),))

    checksum = make_undo_script(context, undo).undo_checksum
    assert make_undo_script(replace(context, digest="sha256:1"), undo).undo_checksum == checksum
    assert make_undo_script(other_database, undo).undo_checksum != checksum
    assert make_undo_script(context, other_undo).undo_checksum != checksum


def test_plan_blocked_by_more_than_missing_privileges_is_commented_out() -> None:
    world = World()
    problems = [
        Finding(message="no", code="insufficient_privilege"),
        Finding(message="not there\nat all", code="object_missing"),
    ]
    manifest = {"roles": declared("a", comment="two\nlines")}
    whole = of_plan(world, manifest, problems[:1])
    assert "-- An apply would fail (insufficient_privilege): no" in whole
    assert body(whole)
    part = of_plan(world, manifest, problems)
    assert all(line.startswith(("--", "\\set", "\\encoding")) or not line for line in part.splitlines())
    assert "-- An apply would fail (object_missing): not there\\nat all" in part
    assert "-- COMMENT ON ROLE \"a\" IS E'two\\nlines';" in part


def test_the_first_of_many_problems_are_shown() -> None:
    problems = [Finding(message=f"problem {number}", code="unsafe_plan") for number in range(25)]
    text = make_plan_script(make_context(World()), [], problems).text
    assert text.count("-- An apply would fail") == 20
    assert "-- and 5 more" in text
    assert "There are no statements." in text


def test_system_identifier_is_not_checked_if_unreadable() -> None:
    world = World()
    state = replace(world.state, server=replace(world.state.server, system_identifier=""))
    composed = compose_statements(world.plan({"roles": declared("a")}).changes, {}, 17)
    text = make_plan_script(ScriptContext(state, "sha256:0", ADDRESS), composed).text
    assert "pg_control_system" not in text
    assert "-- cluster: unknown" in text


@pytest.mark.parametrize("version, pinned", [(16, False), (17, True)])
def test_settings_unknown_to_the_server_version_are_not_pinned(version: int, pinned: bool) -> None:
    text = of_plan(World(version), {"roles": declared("a")})
    assert ("SET LOCAL transaction_timeout" in text) is pinned
    assert "\\encoding UTF8" in text
    assert "SET LOCAL client_encoding = 'SQL_ASCII';" in of_plan(
        World(version), {"roles": declared("a")}, sql_ascii=True
    )
