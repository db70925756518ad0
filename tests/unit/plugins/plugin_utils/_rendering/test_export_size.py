# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Test exports that exceed the result size limit."""

from __future__ import annotations

import json
from typing import Any

from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.failure import MAX_RESULT_SIZE
from ansible_collections.pg_access.reconcile.plugins.plugin_utils._rendering.export import limit_size


def result(rules: int, items: int) -> dict[str, Any]:
    return {
        "changed": True,
        "dest": "/etc/access.yml",
        "manifest": {"grants": ["x" * 90] * rules},
        "yaml": "x" * 90 * rules,
        "not_exported": [{"kind": "password", "role": f"role_{number}"} for number in range(items)],
    }


def test_small_export_is_complete() -> None:
    given = result(100, 100)
    assert limit_size(given) == given


def test_large_manifest_is_only_written_to_the_file() -> None:
    given = result(10_000, 3)
    left = limit_size(given)
    assert (left["manifest"], left["yaml"], left["truncated"]) == ({}, "", True)
    assert left["not_exported"] == given["not_exported"]
    (warning,) = left["warnings"]
    assert "/etc/access.yml" in warning


def test_long_lists_are_shortened() -> None:
    given = result(10_000, 20_000)
    left = limit_size(given)
    assert len(json.dumps(left)) <= MAX_RESULT_SIZE
    assert left["not_exported"]
    assert left["not_exported"] == given["not_exported"][: len(left["not_exported"])]
