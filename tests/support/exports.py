# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Read the entries of an exported manifest."""

from __future__ import annotations

from typing import Any

from tests.support.harness import Result


def _list(value: Any) -> list[Any]:
    return value if isinstance(value, list) else [value]


def get_rules(result: Result) -> list[tuple[Any, ...]]:
    """Return the exported grants as tuples, one for each role, schema and name of a line."""
    return sorted(
        (
            (
                role,
                line["object"]["type"],
                schema,
                name,
                *_list(line["privileges"]),
                *(["(" + ", ".join(_list(line["columns"])) + ")"] if "columns" in line else []),
                *(["except", *_list(line["object"]["except"])] if "except" in line["object"] else []),
                *(["option"] if line.get("with_grant_option") else []),
                *(["absent"] if line.get("state") == "absent" else []),
            )
            for line in result["manifest"].get("grants", [])
            for role in _list(line["role"])
            for schema in _list(line["object"].get("schema"))
            for name in _list(line["object"].get("name"))
        ),
        key=str,
    )
