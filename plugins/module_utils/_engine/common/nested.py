# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Walk and parse nested values, such as a task's arguments and its result."""

from __future__ import annotations

import ast
import json
import re
from collections.abc import Iterator, Mapping
from typing import Any

_COLLECTION_START = re.compile(r"\s*[\[{]")


def as_list(value: Any) -> list[Any]:
    """Return a value that is a list, a single item or None as a list."""
    if value is None:
        return []
    if isinstance(value, list):
        return value
    return [value]


def iter_scalars(value: Any, keys: bool = False) -> Iterator[Any]:
    """Yield every string, number, boolean and None in a value of any depth, in no particular order.

    With ``keys``, the keys of mappings are included.
    """
    pending = [value]
    while pending:
        item = pending.pop()
        if item is None or isinstance(item, (str, int, float)):
            yield item
        elif isinstance(item, (list, tuple, set, frozenset)):
            pending.extend(item)
        elif isinstance(item, Mapping):  # This test is the slowest.
            if keys:
                pending.extend(item)
            pending.extend(item.values())


def iter_leaves(value: Any, keys: bool = False) -> Iterator[str]:
    """Yield the values of ``iter_scalars`` as strings."""
    return map(str, iter_scalars(value, keys))


def replace_leaves(value: Any, replacements: Mapping[str, str]) -> Any:
    """Return a copy in which each key or scalar is replaced if its string form is in ``replacements``.

    Tuples and sets become lists.
    """
    if isinstance(value, Mapping):
        copy = {}
        for key, item in value.items():
            copy[replace_leaves(key, replacements)] = replace_leaves(item, replacements)
        return copy
    if isinstance(value, (list, tuple, set, frozenset)):
        return [replace_leaves(item, replacements) for item in value]
    return replacements.get(str(value), value)


def parse_collection(value: Any) -> Any:
    """Parse a string that holds a list or dict in JSON or Python syntax, as AnsibleModule does.

    Any other value, including a string with a syntax error, is returned unchanged.
    """
    if not isinstance(value, str) or not _COLLECTION_START.match(value):
        return value
    for parse in (json.loads, ast.literal_eval):
        try:
            return parse(value)
        except (ValueError, SyntaxError, TypeError, MemoryError, RecursionError):
            continue
    return value
