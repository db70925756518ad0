# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Read the entries of an exported manifest."""

from __future__ import annotations

import itertools
from typing import Any

from tests.support.harness import Result
from tests.support.harness.results import as_list


def _describe_privileges(entry: dict[str, Any]) -> list[str]:
    """Return an entry's privileges, followed by its columns, exceptions, grant option and state."""
    words = list(as_list(entry["privileges"]))
    if "columns" in entry:
        words.append(f"({', '.join(as_list(entry['columns']))})")
    if "except" in entry["object"]:
        words.append("except")
        words.extend(as_list(entry["object"]["except"]))
    if entry.get("with_grant_option"):
        words.append("option")
    if entry.get("state") == "absent":
        words.append("absent")
    return words


def get_entries(result: Result) -> list[tuple[Any, ...]]:
    """Return the exported grants as sorted tuples of role, object type, schema, name and privileges."""
    grants = []
    for entry in result["manifest"].get("grants", []):
        target = entry["object"]
        combinations = itertools.product(
            as_list(entry["role"]), as_list(target.get("schema")), as_list(target.get("name"))
        )
        for role, schema, name in combinations:
            grants.append((role, target["type"], schema, name, *_describe_privileges(entry)))
    return sorted(grants, key=str)
