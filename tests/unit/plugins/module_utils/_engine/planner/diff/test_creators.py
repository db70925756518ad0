# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Choose the roles for which a wildcard entry sets default privileges."""

from __future__ import annotations

from typing import Any

import pytest
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.changes import GrantDefault
from ansible_collections.pg_access.reconcile.tests.support.unit.world import World, declared, rule

GRANTS = [rule("web", "SELECT", "table", "s", "*", future=True)]


@pytest.fixture
def world() -> World:
    world = World()
    world.role("web")
    world.schema("s", "o", ("web", "USAGE", "o"))
    world.member("v-1", "o")
    return world


def list_creators(world: World, **manifest: Any) -> set[str]:
    changes = world.plan({"grants": GRANTS, **manifest}).changes
    return {change.owner.name for change in changes if isinstance(change, GrantDefault)}


@pytest.mark.parametrize(
    ("manifest", "creators"),
    [
        ({}, {"o", "v-1"}),
        ({"ignore_roles": "v-*"}, {"o"}),
        ({"ignore_roles": "v-1"}, {"o"}),
        ({"ignore_roles": ["*", "v-*"]}, {"o"}),
        ({"ignore_roles": "*"}, {"o", "v-1"}),
        ({"ignore_roles": "**"}, {"o", "v-1"}),
        ({"ignore_roles": "o*"}, {"o", "v-1"}),
        ({"ignore_roles": "v-*", "roles": declared("v-1", external=True)}, {"o", "v-1"}),
        ({"ignore_roles": "v-*", "schemas": [{"name": "s", "creators": "v-1"}]}, {"v-1"}),
    ],
)
def test_only_specific_patterns_exclude_creators(world: World, manifest: dict[str, Any], creators: set[str]) -> None:
    assert list_creators(world, **manifest) == creators


def test_ignored_role_is_a_creator_only_where_it_owns_an_object(world: World) -> None:
    world.table("other", "t", "v-1")
    assert list_creators(world, ignore_roles="v-*") == {"o"}
    world.table("s", "t", "v-1")
    assert list_creators(world, ignore_roles="v-*") == {"o", "v-1"}


def test_ignored_role_with_create_is_excluded_but_its_members_are_not(world: World) -> None:
    world.schema("s", "o", ("v-group", "CREATE", "o"))
    world.member("alice", "v-group")
    assert list_creators(world, ignore_roles="v-*") == {"o", "alice"}


def test_ignored_role_loses_only_the_default_privileges_that_an_entry_would_set(world: World) -> None:
    world.default("o", "s", "table", ("web", "SELECT", "o"))
    world.default("v-1", "s", "table", ("web", "SELECT", "v-1"), ("web", "UPDATE", "v-1"), ("bi", "SELECT", "v-1"))
    assert world.sql({"grants": GRANTS, "ignore_roles": "v-*"}) == [
        'ALTER DEFAULT PRIVILEGES FOR ROLE "v-1" IN SCHEMA "s" REVOKE SELECT ON TABLES FROM "web"'
    ]
