# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Keep a result small enough for AWX, which drops larger ones. Lists are shortened, but counts stay exact."""

from __future__ import annotations

import json
from collections.abc import Mapping
from typing import Any

from .layout import shorten_item

#: The return values that are also set as facts.
FACTS = ("changed", "sql", "suppressed_revokes", "suppressed_revoke_count", "missing_databases")

#: Characters reserved for the summary's header and footer, and for the keys around the facts.
_OVERHEAD = 2_000


def measure(values: Mapping[str, Any]) -> int:
    """Return an upper bound for the length of return values as JSON, including the copies in the facts."""
    facts = {name: value for name, value in values.items() if name in FACTS}
    return len(json.dumps(values, ensure_ascii=False)) + len(json.dumps(facts, ensure_ascii=False)) + _OVERHEAD


def truncate(values: Mapping[str, Any], limit: int) -> dict[str, Any]:
    """Return a copy of the return values that fits a limit, by repeatedly halving the longest list.

    Args:
        values: The return values of one database.
        limit: The maximum result of ``measure``.
    """
    result = {**values, "truncated": True}
    items = values["access_changes"]
    if len(json.dumps(items)) > limit // 4:
        by_importance = sorted(items, key=lambda item: not (item["dangerous"] or item["action"] == "failure"))
        result["access_changes"] = list(map(shorten_item, by_importance))

    managed = values["counts"]["managed"]
    lists = {name: value for name, value in result.items() if isinstance(value, list)}
    lists["managed"] = list(managed.items())
    result["counts"] = dict(values["counts"], managed={})
    without_lists = {**result, **dict.fromkeys(lists, ())}
    halve_until_fitting(lists, limit - measure(without_lists))

    remaining_schemas = dict(lists.pop("managed"))
    omitted = len(managed) - len(remaining_schemas)
    if omitted:
        remaining_schemas[f"and {omitted} more"] = []
    result["counts"]["managed"] = remaining_schemas
    result.update(lists)
    return result


def halve_until_fitting(lists: dict[str, list[Any]], limit: int) -> None:
    """Shorten the longest of some return values in place, until their ``measure`` is within a limit."""
    sizes = {name: len(json.dumps(items, ensure_ascii=False)) for name, items in lists.items()}
    room = limit - measure(dict.fromkeys(lists, ()))
    while sum(sizes.values()) + sum(sizes.get(name, 0) for name in FACTS) > room:
        reducible = [name for name, items in lists.items() if len(items) > 1 or (name == "diff" and items)]
        if not reducible:
            return
        longest = max(reducible, key=sizes.__getitem__)
        if longest == "diff":
            # A partial diff would be misleading.
            lists[longest] = []
        else:
            lists[longest] = lists[longest][: len(lists[longest]) // 2]
        sizes[longest] = len(json.dumps(lists[longest], ensure_ascii=False))
