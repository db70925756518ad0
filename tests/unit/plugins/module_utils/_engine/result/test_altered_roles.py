# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Test the list of roles that a plan creates, alters or drops."""

from __future__ import annotations

from typing import Any

from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.timestamps import EPOCH
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.changes import (
    AddMember,
    AlterRole,
    CommentRole,
    CreateRole,
    DropRole,
    SetConfig,
    SetPassword,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.snapshot import RoleRef
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.result.altered_roles import list_altered_roles

A, B, C, D = (RoleRef(number, name) for number, name in enumerate("abcd", 1))


def item(role: str, **fields: Any) -> dict[str, Any]:
    return {"role": role, "created": False, "dropped": False, "altered": [], "password": None, **fields}


def test_each_role_has_one_item_by_name() -> None:
    found = list_altered_roles(
        (
            SetPassword(C, "x"),
            CreateRole(A, {"connection_limit": 3}, "x"),
            CommentRole(A, "new", None, "x", created=True),
            SetConfig(A, "work_mem", ("1MB",), None, "x", created=True),
            SetPassword(A, "x", created=True),
            AlterRole(B, {"connection_limit": 3, "login": True, "valid_until": EPOCH}, {}, frozenset(), "x"),
            CommentRole(B, "hunter2", "x", "x"),
            SetConfig(B, "search_path", ("s",), None, "x"),
            SetPassword(D, "x", clear=True),
            DropRole(D, "x"),
            AddMember(A, C, {}, "x"),
        )
    )
    assert found == [
        item("a", created=True, password="set"),
        item("b", altered=["CONNECTION LIMIT 3", "VALID UNTIL", "COMMENT", "search_path"]),
        item("c", password="set"),
        item("d", dropped=True, password="removed"),
    ]
    assert "hunter2" not in str(found)
