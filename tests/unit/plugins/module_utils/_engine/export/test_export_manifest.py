# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Test the conversion of a server's roles and privileges to a manifest."""

from __future__ import annotations

from typing import Any

import pytest
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.export.build import build_manifest
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.export.model import ExportPatterns
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.export.queries import ExportCatalog
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.records import Records
from ansible_collections.pg_access.reconcile.tests.support.unit.world import World

SECRET = "SCRAM-SHA-256$4096:c2FsdA==$a:b"


def exported(world: World) -> dict[str, Any]:
    return build_manifest(world.state, ExportCatalog(), ExportPatterns(), lambda _text: False, Records()).manifest


def test_grant_option_is_exported_only_for_its_table() -> None:
    world = World()
    world.table("s", "t", "o", ("a", "SELECT*", "o"))
    world.table("s", "u", "o", ("a", "SELECT", "o"))
    table = {"type": "table", "schema": "s"}
    assert [line for line in exported(world)["grants"] if line["object"]["type"] == "table"] == [
        {
            "role": "a",
            "privileges": "SELECT",
            "object": {**table, "name": "t"},
            "with_grant_option": True,
            "if_exists": True,
        },
        {"role": "a", "privileges": "SELECT", "object": {**table, "name": "u"}, "if_exists": True},
    ]


def test_privilege_revoked_from_public_is_exported_as_absent() -> None:
    world = World()
    world.objects("function", "s", ["f"], "o", arguments="")
    function = {"type": "function", "schema": "s", "name": "f()"}
    line = {"role": "PUBLIC", "privileges": "EXECUTE", "object": function, "state": "absent"}
    assert line in exported(world)["grants"]


def test_membership_without_set_option_is_preserved() -> None:
    world = World()
    world.member("a", "g", set=False)
    assert exported(world)["memberships"] == [{"role": "g", "members": [{"name": "a", "set": False}]}]


@pytest.mark.parametrize(("comment", "found"), [("an app", "an app"), (f"was {SECRET}", None)])
def test_comment_containing_a_verifier_is_omitted(comment: str, found: Any) -> None:
    world = World()
    world.role("a", comment=comment)
    assert [role.get("comment") for role in exported(world)["roles"] if role["name"] == "a"] == [found]
