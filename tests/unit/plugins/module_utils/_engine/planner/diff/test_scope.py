# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Test which schemas and objects a manifest manages, and how its patterns match."""

from __future__ import annotations

from typing import Any

import pytest
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.failure import Failure
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.findings import ManifestInvalid
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.patterns import matches
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.desired_state import DesiredState
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.policy import ExpectedDatabase, Policy
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.planner.diff.databases import (
    check_databases,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.planner.diff.scope import Scope, compute_scope
from ansible_collections.pg_access.reconcile.tests.support.unit.arguments import read_policy
from ansible_collections.pg_access.reconcile.tests.support.unit.findings import list_texts
from ansible_collections.pg_access.reconcile.tests.support.unit.world import World, default, rule


def scope(**raw: Any) -> Scope:
    return compute_scope(read_policy(raw), "app")


def test_only_declared_schemas_are_managed() -> None:
    line = rule("a", "SELECT", "table", "other", "t")
    found = scope(schemas=[{"name": "s"}], grants=[line, rule("a", "CONNECT", "database")])
    assert found.schemas == {"s": ("schemas[0]",)}
    assert found.inspected == {"s", "other"}
    assert not found.shared and not found.spares_public


def test_entry_for_a_schema_does_not_require_inspecting_its_objects() -> None:
    assert not scope(grants=[rule("public", "CREATE", "schema", None, "public", state="absent")]).inspected


def test_files_of_other_tools_manage_the_schemas_they_reference() -> None:
    claims = (
        *(("schema", "s", f"grants[{number}]") for number in range(7)),
        ("schema", "pg_catalog", "grants[7]"),
        ("database", None, "grants[8]"),
    )
    found = compute_scope(Policy(claims=claims), "app")
    assert found.schemas == {"s": ("grants[0]", "grants[1]", "grants[2]", "and 4 more")}
    assert found.spares_public == {"s"}
    assert list(found.describe()) == ["database app", "schema s"]


@pytest.mark.parametrize(
    ("name", "message"), [("app", None), ("other", "manifest is for database"), ("x", "manifest is for")]
)
def test_a_file_for_one_database_is_refused_in_another(name: str, message: str | None) -> None:
    world = World()
    world.database("other")
    policy = Policy(databases=(ExpectedDatabase(name, "spec.database", connected=True),))
    assert [problem.message[: len(message or "")] for problem in check_databases(policy, world.state)] == (
        [message] if message else []
    )


# Patterns


@pytest.mark.parametrize(
    ("name", "pattern", "matched"),
    [
        ("app", "app", True),
        ("app", "ap", False),
        ("app", "App", False),
        ("app", "*", True),
        ("", "*", True),
        ("app_1", "app_*", True),
        ("app_", "app_*", True),
        ("my_app_1", "app_*", False),
        ("my_app_1", "*app*", True),
        ("abcabc", "a*b*c", True),
        ("ab", "ab*b", False),
        ("abc", "a*c*c", False),
        ("a?[x]", "a?[x]", True),
        ("ab", "a?", False),
        ("a" * 5000, "*a" * 400 + "*b", False),
    ],
)
def test_only_a_star_is_special_in_a_pattern(name: str, pattern: str, matched: bool) -> None:
    assert matches(name, pattern) is matched


def tenants() -> World:
    """Create a server with two schemas that match a pattern, and others that do not."""
    world = World()
    for name in ("tenant_1", "tenant_2", "shop", "pg_catalog"):
        world.schema(name, "o")
    return world


def test_policy_without_patterns_is_unchanged() -> None:
    raw = {"schemas": [{"name": "new"}], "grants": [rule("a", "SELECT", "table", "other", "*")]}
    assert tenants().policy(raw) == DesiredState.from_policy(read_policy(raw))


def test_patterns_match_existing_schemas() -> None:
    """An entry for a specific schema takes precedence, regardless of order."""
    policy = tenants().policy({"schemas": [{"name": "*", "owner": "o"}, {"name": ["shop", "new"], "owner": "p"}]})
    assert {name: (schema.source, schema.owner) for name, schema in policy.schemas.items()} == {
        "shop": ("schemas[1]", "p"),
        "new": ("schemas[1]", "p"),
        "tenant_1": ("schemas[0]", None),
        "tenant_2": ("schemas[0]", None),
    }


def test_entries_apply_to_matching_managed_schemas() -> None:
    policy = tenants().policy(
        {
            "schemas": [{"name": ["tenant_2", "tenant_3"]}, {"name": "shop_*"}],
            "grants": [rule("a", "SELECT", "table", "tenant*", "t"), rule("a", "CREATE", "schema", name="shop_*")],
            "default_privileges": [default("o", "*", "table", "a", "SELECT")],
        }
    )
    assert [(found.schema, found.name, bool(found.schema_pattern)) for found in policy.grants] == [
        ("tenant_2", "t", True),
        ("tenant_3", "t", True),
    ]
    assert [found.schema for found in policy.default_privileges] == ["tenant_2", "tenant_3"]
    assert list_texts(policy.warnings) == (
        'schemas[1]: no schema matches "shop_*"',
        'grants[1]: no managed schema matches "shop_*"',
    )


def test_a_pattern_needs_an_entry_under_schemas() -> None:
    line = rule("a", "SELECT", "table", "tenant_*", "t")
    with pytest.raises(ManifestInvalid, match=r'grants.0..object.schema: pattern "tenant_." matches no managed schema'):
        tenants().policy({"schemas": [{"name": "shop"}], "grants": [line]})


def test_profile_generates_a_role_for_each_matching_schema() -> None:
    raw = {
        "profiles": {
            "reader": {
                "config": {"search_path": "{schema}"},
                "grants": [{"privileges": "SELECT", "object": {"type": "table", "name": "*"}}],
            }
        },
        "schemas": [{"name": "tenant_*", "profiles": "reader"}],
    }
    policy = tenants().policy(raw)
    assert {name: role.config for name, role in policy.roles.items()} == {
        "tenant_1_reader": {"search_path": ("tenant_1",)},
        "tenant_2_reader": {"search_path": ("tenant_2",)},
    }
    assert [(found.roles, found.schema) for found in policy.grants] == [
        (("tenant_1_reader",), "tenant_1"),
        (("tenant_2_reader",), "tenant_2"),
    ]
    assert set(policy.named_roles) == set(policy.roles)
    with pytest.raises(Failure) as caught:
        tenants().policy({**raw, "roles": [{"name": "tenant_2_reader"}]})
    assert 'generates role "tenant_2_reader" for schema "tenant_2"' in caught.value.problems[0].message


def test_patterns_matching_no_schema_or_foreign_schemas_cause_warnings() -> None:
    policy = tenants().policy({"schemas": [{"name": ["none_*", "tenant_*"], "owner": "p"}]})
    assert list_texts(policy.warnings) == (
        'schemas[0]: no schema matches "none_*"',
        'pattern "tenant_*" does not change ownership, and matches schemas that "p" does not own: tenant_1, tenant_2',
    )
