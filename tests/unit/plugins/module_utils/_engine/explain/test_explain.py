# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Test privilege explanations without a server: paths, statuses, planned changes and the result format."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from dataclasses import replace
from typing import Any

import pytest
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.failure import Failure
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.explain.items import build_items
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.explain.model import Explanation
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.explain.questions import explain_access
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.code_use import RowSecurity
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.options import PolicyOptions
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.planner.diff.privileges.bound_entries import (
    Lookups,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.planner.plan import make_plan
from ansible_collections.pg_access.reconcile.tests.support.unit.world import World, declared, rule


def explained(
    world: World, names: Sequence[str], lookups: Lookups | None = None, **raw: Any
) -> tuple[Explanation, ...]:
    """Return the explanations for these roles under a manifest with these sections."""
    policy = world.policy(raw)
    lookups = lookups or Lookups()
    outcome = make_plan(policy, world.state, world.scope(policy), lookups, PolicyOptions())
    assert not outcome.problems
    return tuple(explain_access(names, None, world.state, outcome, lookups).explanations)


def find_explanation(found: Sequence[Explanation], kind: str, privilege: str, role: str | None = None) -> Explanation:
    """Return the single explanation for an object type and a privilege."""
    wanted = [
        item
        for item in found
        if (item.held.kind, item.held.privilege) == (kind, privilege) and role in (None, item.held.role)
    ]
    assert len(wanted) == 1, wanted
    return wanted[0]


def chain(version: int, **inherits: bool) -> World:
    """Make app a member of team, and team a member of readers, which has SELECT on o's table t."""
    world = World(version)
    for name in ("app", "team", "readers"):
        world.role(name, inherit=inherits.get(name, True))
    world.table("s", "t", "o", ("readers", "SELECT", "o"))
    world.member("team", "readers", inherit=inherits.get("team", True))
    world.member("app", "team", inherit=inherits.get("app", True))
    return world


@pytest.mark.parametrize("version", [15, 16])
@pytest.mark.parametrize(("inherits", "set_role"), [({}, None), ({"app": False}, "team"), ({"team": False}, "readers")])
def test_path_and_required_set_role_are_reported(version: int, inherits: dict[str, bool], set_role: str | None) -> None:
    found = find_explanation(explained(chain(version, **inherits), ["app"]), "table", "SELECT")
    assert found.held.via == ("team", "readers")
    assert found.held.set_role == set_role
    assert [item.name for item in found.objects] == ["t"]


def test_the_shortest_path_is_shown_once() -> None:
    world = chain(16)
    world.member("app", "readers")
    assert find_explanation(explained(world, ["app"]), "table", "SELECT").held.via == ("readers",)


def test_privilege_held_directly_and_through_public_is_listed_twice() -> None:
    world = World()
    world.table("s", "t", "o", ("app", "SELECT", "o"), ("PUBLIC", "SELECT", "o"))
    found = [item.held for item in explained(world, ["app"]) if item.held.kind == "table"]
    assert [(answer.source, answer.via) for answer in found] == [("direct", ()), ("public", ("PUBLIC",))]


def test_grantors_are_distinguished() -> None:
    world = World()
    world.table("s", "t", "o", ("b", "SELECT*", "o"), ("app", "SELECT", "o"), ("app", "SELECT", "b"))
    found = [item.held for item in explained(world, ["app"]) if item.held.kind == "table"]
    assert [answer.grantor for answer in found] == ["b", "o"]


def test_column_privileges_are_grouped_separately_from_table_privileges() -> None:
    world = World()
    table = world.table("s", "t", "o", ("app", "UPDATE", "o"))
    world.column("s", table, "a", "o", ("app", "UPDATE", "o"))
    world.column("s", table, "b", "o", ("app", "UPDATE", "o"))
    found = [item.columns for item in explained(world, ["app"]) if item.held.privilege == "UPDATE"]
    assert found == [(), ("a", "b")]


def test_revoke_on_a_table_explains_the_loss_of_column_privileges() -> None:
    world = World()
    table = world.table("s", "t", "o", ("app", "UPDATE", "o"))
    world.column("s", table, "a", "o", ("app", "UPDATE", "o"))
    raw = {
        "roles": declared("app"),
        "grants": [rule("app", "UPDATE", "table", "s", "t", state="absent")],
    }
    found = [item.held for item in explained(world, ["app"], **raw) if item.held.privilege == "UPDATE"]
    assert [(answer.plan, answer.status, answer.entry) for answer in found] == [("lost", "absent", "grants[0]")] * 2


def test_entry_for_one_table_explains_only_that_table() -> None:
    world = World()
    world.objects("table", "s", ["t", "u", "v"], "o", ("app", "SELECT", "o"))
    raw = {
        "roles": declared("app"),
        "grants": [rule("app", "SELECT", "table", "s", "u"), rule("app", "SELECT", "table", "s", "*")],
    }
    found = {item.held.entry: item for item in explained(world, ["app"], **raw) if item.held.kind == "table"}
    assert {place: [one.name for one in item.objects] for place, item in found.items()} == {
        "grants[1]": ["t", "v"],
        "grants[1], grants[0]": ["u"],
    }


def test_a_predefined_role_and_a_superuser_need_no_objects() -> None:
    world = World()
    world.role("pg_read_all_data")
    world.role("app")
    world.role("root", superuser=True)
    world.member("app", "pg_read_all_data")
    world.table("s", "t", "o")
    found = explained(world, ["app", "root"])
    reads = find_explanation(found, "table", "SELECT", "app")
    assert (reads.held.source, reads.held.schema, reads.objects, reads.whole) == ("predefined", None, (), True)
    assert find_explanation(found, "schema", "USAGE", "app").held.source == "predefined"
    assert find_explanation(found, "*", "ALL", "root").held.source == "superuser"


@pytest.mark.parametrize(("version", "reached"), [(18, False), (19, True)])
def test_predefined_roles_cover_large_objects_in_19_and_later(version: int, reached: bool) -> None:
    world = World(version)
    for group, member in (("pg_read_all_data", "reader"), ("pg_write_all_data", "writer")):
        world.role(group)
        world.member(member, group)
    found = [item.held for item in explained(world, ["reader", "writer"]) if item.held.kind == "large_object"]
    expected = [("reader", "SELECT", "predefined"), ("writer", "UPDATE", "predefined")]
    assert [(answer.role, answer.privilege, answer.source) for answer in found] == (expected if reached else [])


def test_only_superusers_can_modify_system_catalogs() -> None:
    world = World()
    world.table("pg_catalog", "pg_t", "postgres", ("app", "SELECT", "postgres"), ("app", "INSERT", "postgres"))
    assert {item.held.privilege for item in explained(world, ["app"]) if item.held.kind == "table"} == {"SELECT"}


@pytest.mark.parametrize("names, path", [(["app", "ap"], "roles[1]"), (["public", "x"], "roles[1]")])
def test_unknown_role_is_an_error(names: list[str], path: str) -> None:
    world = World()
    world.role("app")
    policy = world.policy({})
    outcome = make_plan(policy, world.state, world.scope(policy), Lookups(), PolicyOptions())
    with pytest.raises(Failure) as raised:
        explain_access(names, None, world.state, outcome, Lookups())
    assert [problem.path for problem in raised.value.problems] == [path]
    assert raised.value.code == "object_missing"


def test_all_privileges_of_a_new_role_are_gains() -> None:
    world = World()
    world.table("s", "t", "o")
    raw = {"roles": declared("app"), "grants": [rule("app", "SELECT", "table", "s", "t")]}
    found = explained(world, ["app"], **raw)
    assert {item.held.plan for item in found} == {"gained"}
    assert find_explanation(found, "table", "SELECT").held.entry == "grants[0]"


def test_schema_ownership_moves_to_the_new_owner() -> None:
    world = World()
    world.schema("s", "old")
    world.role("new")
    raw = {"roles": declared("new", "old"), "schemas": [{"name": "s", "owner": "new"}]}
    found = explained(world, ["new", "old"], **raw)
    gained, lost = (
        find_explanation(found, "schema", "OWNER", "new").held,
        find_explanation(found, "schema", "OWNER", "old").held,
    )
    assert (gained.plan, gained.entry, lost.plan, lost.entry) == ("gained", "schemas[0]", "lost", "schemas[0]")


# Result format


def test_objects_are_counted_and_listed_up_to_the_limit() -> None:
    world = World()
    world.objects("table", "s", [f"t{number}" for number in range(5)], "o", ("app", "SELECT", "o"))
    world.table("s", "u", "o")
    found = [item for item in explained(world, ["app"]) if item.held.kind == "table"]
    (full,), (brief,) = build_items(found, brief=False), build_items(found, brief=True)
    assert full["object"]["name"] == brief["object"]["name"] == "t0, t1, t2 and 2 more"
    assert (full["objects"], brief["objects"]) == (["t0", "t1", "t2", "t3", "t4"], ["t0", "t1", "t2"])
    assert full["count"] == brief["count"] == 5


def test_all_tables_in_a_schema_become_a_wildcard() -> None:
    world = World()
    world.objects("table", "s", ["t", "u"], "o", ("app", "SELECT", "o"))
    (item,) = build_items([i for i in explained(world, ["app"]) if i.held.kind == "table"], brief=False)
    assert (item["object"]["name"], item["objects"], item["count"]) == ("*", [], 2)


def test_shortened_answer_is_the_start_of_the_whole_one_and_counts_the_rest() -> None:
    world = chain(16)
    world.role("auditor", bypassrls=True)
    world.member("auditor", "readers")
    secured = world.table("s", "secured", "o", ("readers", "SELECT", "o"))
    code_use = world.state.code_use._replace(row_security={secured.oid: RowSecurity(forced=False, policies=())})
    state = replace(world.state, code_use=code_use)
    policy = world.policy({})
    decision = make_plan(policy, state, world.scope(policy), Lookups(), PolicyOptions())

    whole = explain_access(None, None, state, decision, Lookups()).explanations
    selects = Counter(item.held.role for item in whole if item.held.privilege == "SELECT")
    assert (selects["app"], selects["auditor"]) == (2, 1)  # Row security splits the item of only one of them.
    assert explain_access(None, None, state, decision, Lookups(), limit=3) == (whole[:3], len(whole) - 3)
