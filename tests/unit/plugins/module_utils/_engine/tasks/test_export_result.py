# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""What becomes of an export that is too large for a result."""

from __future__ import annotations

import json
from typing import Any

from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.failure import MAX_RESULT_SIZE
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.tasks.export import fitting


def result(rules: int, items: int) -> dict[str, Any]:
    return {
        "changed": True,
        "manifest": {"grants": ["x" * 90] * rules},
        "yaml": "x" * 90 * rules,
        "not_exported": [{"kind": "password", "role": f"role_{number}"} for number in range(items)],
        "counts": {"grants": rules, "not_exported": items},
    }


def test_what_fits_is_whole() -> None:
    warnings: list[str] = []
    given = result(100, 100)
    assert fitting(given, "/etc/access.yml", False, warnings.append) == given
    assert warnings == []


def test_a_large_manifest_is_in_the_file_alone() -> None:
    warnings: list[str] = []
    given = result(10_000, 3)
    left = fitting(given, "/etc/access.yml", False, warnings.append)
    assert (left["manifest"], left["yaml"], left["truncated"]) == ({}, "", True)
    assert (left["not_exported"], left["counts"]) == (given["not_exported"], given["counts"])
    assert len(warnings) == 1
    assert "/etc/access.yml" in warnings[0]


def test_long_lists_are_shortened_and_counted() -> None:
    given = result(10_000, 20_000)
    left = fitting(given, "/etc/access.yml", False, lambda _text: None)
    assert len(json.dumps(left)) <= MAX_RESULT_SIZE
    assert left["not_exported"]
    assert left["not_exported"] == given["not_exported"][: len(left["not_exported"])]
    assert left["counts"]["not_exported"] == 20_000


def test_without_a_file_nothing_is_left_out() -> None:
    warnings: list[str] = []
    given = result(10_000, 20_000)
    assert fitting(given, None, False, warnings.append) == given
    assert "use dest" in warnings[0]
