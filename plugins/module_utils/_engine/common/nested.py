# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Walk and parse nested values."""

from __future__ import annotations

import ast
import json
import re
from collections.abc import Iterator, Mapping
from typing import Any


def iter_leaves(value: Any, keys: bool = False) -> Iterator[str]:
    """Every value in something nested, and every key where these are asked for, as text."""
    return map(str, iter_scalars(value, keys))


def iter_scalars(value: Any, keys: bool = False) -> Iterator[Any]:
    pending: list[Any] = [value]
    while pending:
        item = pending.pop()
        if isinstance(item, Mapping):
            if keys:
                pending.extend(item)
            pending.extend(item.values())
        elif isinstance(item, (list, tuple, set, frozenset)):
            pending.extend(item)
        elif item is None or isinstance(item, (str, int, float)):
            yield item


def parse_collection(value: Any) -> Any:
    """What a text with a list or a dict in it means; AnsibleModule takes JSON and Python's notation for one."""
    if not isinstance(value, str) or not re.match(r"\s*[\[{]", value):
        return value
    for read in (json.loads, ast.literal_eval):
        try:
            return read(value)
        except (ValueError, SyntaxError, TypeError, MemoryError, RecursionError):
            continue
    return value
