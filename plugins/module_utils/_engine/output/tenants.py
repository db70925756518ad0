# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Recognize tenants: schemas whose changes differ only in the schema's name."""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable
from functools import cache

from .rows import Row

PLACEHOLDER = "{schema}"

_WORD = re.compile(r"[^\W_]+")


def find_schema_in(role: str, schemas: Collection[str]) -> str:
    """Return the longest schema name that consists of consecutive words of a role name."""
    words = list(_WORD.finditer(role))
    candidates = []
    for position, first in enumerate(words):
        candidates += [role[first.start() : last.end()] for last in words[position:]]
    return max((name for name in candidates if name in schemas), key=len, default="")


def generalize(rows: Iterable[Row], schema: str) -> tuple[Row, ...]:
    """Replace a schema's name with the placeholder wherever it is a whole word."""
    name = _compile_word(schema)
    return tuple(row._replace(text=name.sub(PLACEHOLDER, row.text)) for row in rows)


@cache  # The cache of the re module is too small for a schema per tenant.
def _compile_word(name: str) -> re.Pattern[str]:
    return re.compile(rf"(?<![^\W_]){re.escape(name)}(?![^\W_])")
