# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Decide which provider roles lose undeclared privileges, and name those that keep them."""

from __future__ import annotations

from typing import Any

import pytest
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.changes import Revoke
from ansible_collections.pg_access.reconcile.tests.support.unit.findings import list_texts
from ansible_collections.pg_access.reconcile.tests.support.unit.world import World, declared, default, rule

ROLES = ("anon", "authenticated", "service_role", "dashboard_user", "rds_superuser")


@pytest.fixture
def world() -> World:
    world = World()
    world.role("supabase_admin", superuser=True)
    world.table("s", "t", "o", *((role, "DELETE", "o") for role in ROLES))
    return world


@pytest.mark.parametrize(
    ("manifest", "losing"),
    [
        ({}, set()),
        ({"grants": [rule(role, "SELECT", "table", "s", "t") for role in ROLES]}, set(ROLES[:3])),
        ({"grants": [rule("anon", "SELECT", "table", "s", "t", until="1960-01-01")]}, {"anon"}),
        ({"grants": [rule("anon", "CONNECT", "database")]}, {"anon"}),
        ({"grants": [rule("anon", "SELECT", "table", "s", "t", state="absent")]}, set()),
        ({"default_privileges": [default("o", "s", "table", "anon", "SELECT")]}, {"anon"}),
        ({"memberships": [{"role": "anon", "members": "o"}]}, set()),
        ({"roles": declared("dashboard_user", external=True)}, {"dashboard_user"}),
    ],
)
def test_grant_puts_only_api_roles_under_management(world: World, manifest: dict[str, Any], losing: set[str]) -> None:
    plan = world.plan(manifest)
    assert {change.grantee.name for change in plan.changes if isinstance(change, Revoke)} == losing
    keeping = ", ".join(sorted(set(ROLES) - losing))
    assert list_texts(plan.findings, "info") == (f"{keeping} keep undeclared privileges in schema s (provider roles)",)


def test_privileges_outside_managed_schemas_get_no_note(world: World) -> None:
    world.default("o", "s", "table", ("anon", "SELECT", "o"))
    world.schema("other")
    exclusive = rule("o", "DELETE", "table", "s", "t", exclusive=True)
    assert list_texts(world.plan({"schemas": [{"name": "other"}], "grants": [exclusive]}).findings, "info") == ()
