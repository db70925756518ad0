# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Partitions and inheritance children follow the entries for their parents."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import pytest
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.changes import Grant, Plan, Revoke
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.objects import ObjectList
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.options import PolicyOptions
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.planner.diff.privileges.bound_entries import (
    Lookups,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.planner.plan import make_plan
from ansible_collections.pg_access.reconcile.tests.support.unit.findings import list_texts
from ansible_collections.pg_access.reconcile.tests.support.unit.world import Held, World, declared, default, rule

READS = ("bi", "SELECT", "o")
MANAGED = [{"name": "app"}]
ALL_LEVELS = {"cards", "y1", "m1", "m2"}


def build_tree(*held: Held) -> World:
    """Return app.cards, its partition app.y1, and that table's partitions parts.m1 and parts.m2, with one ACL."""
    world = World()
    world.oid("bi")
    world.oid("hr")
    world.table("app", "cards", "o", *held)
    world.table("app", "news", "o")
    world.children("app.cards", "app", ["y1"], *held)
    world.children("app.y1", "parts", ["m1", "m2"], *held)
    return world


def select(schema: str, name: str, role: str = "bi", excepted: str | None = None, **keys: Any) -> Any:
    entry = rule(role, "SELECT", "table", schema, name, **keys)
    if excepted:
        entry["object"]["except"] = excepted
    return entry


def list_tables(plan: Plan, kind: type[Grant | Revoke], role: str = "bi") -> set[str]:
    """Return the names of the tables on which a role gains or loses a privilege."""
    names: set[str] = set()
    for change in plan.changes:
        if isinstance(change, kind) and change.target.kind == "table" and change.grantee.name == role:
            names.update(item.name for item in change.target.objects)
    return names


@pytest.mark.parametrize(
    ("schemas", "grants", "revoked"),
    [
        pytest.param(MANAGED, [], ALL_LEVELS, id="deleted entry"),
        pytest.param(MANAGED, [select("app", "cards")], set(), id="tolerated"),
        pytest.param(MANAGED, [select("app", "*")], set(), id="tolerated by a wildcard"),
        pytest.param([{"name": "parts"}], [select("app", "cards")], set(), id="tolerated from an unmanaged schema"),
        pytest.param(MANAGED, [select("app", "*", excepted="cards")], ALL_LEVELS, id="except"),
        pytest.param(MANAGED, [select("app", "*", excepted="y1")], {"y1", "m1", "m2"}, id="except a partition"),
        pytest.param(
            MANAGED, [select("app", "*", excepted="cards"), select("parts", "*")], ALL_LEVELS, id="except elsewhere"
        ),
        pytest.param(MANAGED, [select("parts", "*", excepted="cards")], ALL_LEVELS, id="except in the child's schema"),
        pytest.param(
            MANAGED, [select("app", "*", excepted="*"), select("app", "cards")], set(), id="excepted, but named"
        ),
        pytest.param(
            MANAGED, [select("app", "*", excepted="cards"), select("app", "y1")], {"cards"}, id="named partition"
        ),
        pytest.param(MANAGED, [select("parts", "m1", "hr")], ALL_LEVELS, id="named for another role"),
        pytest.param(MANAGED, [select("parts", "*")], {"cards", "y1"}, id="wildcard for the children only"),
        pytest.param([], [select("app", "cards", state="absent")], ALL_LEVELS, id="absent"),
        pytest.param([], [select("app", "cards", state="absent"), select("parts", "m*")], ALL_LEVELS, id="pattern"),
        pytest.param(
            [], [select("app", "cards", state="absent"), select("parts", "m1")], ALL_LEVELS - {"m1"}, id="absent, named"
        ),
        pytest.param([], [select("app", "*", excepted="cards", state="absent")], set(), id="excepted from a revoke"),
        pytest.param(
            MANAGED, [select("app", "cards"), select("parts", "m1", state="absent")], {"m1"}, id="absent on a child"
        ),
        pytest.param([], [select("app", "cards", "hr", exclusive=True)], ALL_LEVELS, id="exclusive"),
        pytest.param(
            [],
            [select("app", "cards", "hr", exclusive=True), select("parts", "*")],
            ALL_LEVELS,
            id="exclusive, pattern",
        ),
        pytest.param([], [select("app", "cards", exclusive=True)], set(), id="exclusive for the holder"),
        pytest.param([], [select("app", "cards", "hr")], set(), id="unmanaged"),
    ],
)
def test_children_lose_what_their_parent_loses(schemas: list[Any], grants: list[Any], revoked: set[str]) -> None:
    plan = build_tree(READS).plan({"schemas": schemas, "grants": grants})
    assert list_tables(plan, Revoke) == revoked


@pytest.mark.parametrize(
    ("grants", "granted"),
    [
        ([select("app", "cards")], {"cards"}),
        ([select("app", "*", excepted="cards"), select("parts", "*")], {"news"}),
        ([select("app", "*"), select("parts", "*")], {"news", *ALL_LEVELS}),
        ([select("app", "*"), select("app", "cards", state="absent"), select("parts", "m1")], {"news", "m1"}),
    ],
)
def test_children_gain_only_what_their_own_entries_grant(grants: list[Any], granted: set[str]) -> None:
    assert list_tables(build_tree().plan({"grants": grants}), Grant) == granted


def test_only_the_privileges_and_options_of_the_parent_are_tolerated() -> None:
    world = build_tree(("bi", "SELECT*", "o"), ("bi", "DELETE", "o"), ("PUBLIC", "INSERT", "o"))
    plan = world.plan({"schemas": MANAGED, "grants": [select("app", "cards")]})
    revoked = set()
    for change in plan.changes:
        if isinstance(change, Revoke) and change.target.schema == "parts":
            revoked.add((change.grantee.name, *change.privileges, change.option_only))
    assert revoked == {("bi", "SELECT", True), ("bi", "DELETE", False), ("PUBLIC", "INSERT", False)}


def test_grant_option_follows_the_parent() -> None:
    world = build_tree(("bi", "SELECT*", "o"))
    kept = world.plan({"schemas": MANAGED, "grants": [select("app", "cards", with_grant_option=True)]})
    assert not list_tables(kept, Revoke)
    lowered = world.plan({"schemas": [], "grants": [select("app", "cards", with_grant_option=False)]})
    assert list_tables(lowered, Revoke) == ALL_LEVELS


def test_revoke_on_one_parent_prevails_over_a_grant_on_another() -> None:
    world = build_tree(READS)
    world.children("app.news", "parts", ["m2"])
    grants = [select("app", "cards"), select("app", "news", state="absent")]
    assert list_tables(world.plan({"schemas": [], "grants": grants}), Revoke) == {"m2"}


def test_default_privileges_allow_on_children_what_they_allow_on_the_parent() -> None:
    world = build_tree(READS)
    on_parent = {"schemas": MANAGED, "default_privileges": [default("o", "app", "table", "bi", "SELECT")]}
    assert not list_tables(world.plan(on_parent), Revoke)
    on_children = {
        "schemas": MANAGED,
        "grants": [select("app", "*", excepted="cards")],
        "default_privileges": [default("o", "parts", "table", "bi", "SELECT")],
    }
    assert list_tables(world.plan(on_children), Revoke) == ALL_LEVELS


def test_children_of_an_extension_table_follow_only_entries_that_name_it() -> None:
    world = World()
    world.objects("table", "app", ["base"], "o", READS, extension=True)
    world.children("app.base", "parts", ["child"], READS)
    assert not list_tables(world.plan({"schemas": MANAGED, "grants": [select("app", "*", state="absent")]}), Revoke)
    plan = world.plan({"schemas": MANAGED, "grants": [select("app", "base", state="absent")]})
    assert list_tables(plan, Revoke) == {"base", "child"}


def test_overrides_and_modes_apply_to_children() -> None:
    world = build_tree(READS)
    plan = world.plan({"schemas": MANAGED, "roles": declared("bi", privilege_reconciliation="additive")})
    assert not plan.changes
    assert list_tables(replace(plan, changes=plan.suppressed), Revoke) == ALL_LEVELS
    assert not world.plan({"schemas": MANAGED}, mode="additive").changes
    assert not world.plan({"schemas": MANAGED, "ignore_roles": "bi"}).changes


def test_other_tables_in_the_schema_of_the_children_stay_unmanaged() -> None:
    world = build_tree(READS)
    world.table("parts", "bystander", "o", READS)
    assert world.sql({"schemas": MANAGED}) == [
        'REVOKE SELECT ON TABLE "app"."cards", "app"."y1", "parts"."m1", "parts"."m2" FROM "bi"'
    ]


@pytest.mark.parametrize("future", [True, False])
def test_default_privileges_on_future_partitions_of_an_excepted_table_are_reported(future: bool) -> None:
    plan = build_tree().plan({"schemas": MANAGED, "grants": [select("app", "*", excepted="cards", future=future)]})
    expected = 'default privileges grant role "bi" SELECT on new partitions or children of app.cards in schema "app"'
    assert any(text.startswith(expected) for text in list_texts(plan.findings)) is future


def test_long_chain_of_children_needs_no_recursion() -> None:
    world = World()
    world.table("app", "t0", "o")
    for level in range(400):
        world.children(f"app.t{level}", "app", [f"t{level + 1}"], READS)
    policy = world.policy({"grants": [select("app", "t0")]})
    state = replace(world.state, groups=world.state.groups[::-1])
    plan = make_plan(policy, state, world.scope(policy), Lookups(), PolicyOptions()).plan
    assert not list_tables(plan, Revoke)


def test_wildcard_decodes_no_partitions() -> None:
    world = World()
    world.table("app", "cards", "o", READS)
    world.children("app.cards", "app", ["p1", "p2"], READS)
    state = world.state
    state = replace(state, groups=tuple(replace(group, members=ObjectList(2, "invalid")) for group in state.groups))
    policy = world.policy({"grants": [select("app", "*")]})
    make_plan(policy, state, world.scope(policy), Lookups(), PolicyOptions())
    assert "names" not in vars(state.inheritance.families[0])
