# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Match names against patterns, in which ``*`` stands for any sequence of characters and nothing else is special."""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Iterable


def is_pattern(text: object) -> bool:
    """Return whether a name in a manifest is a pattern."""
    return isinstance(text, str) and "*" in text


def matches(name: str, pattern: str) -> bool:
    """Return whether a pattern matches the whole name. Unlike a regular expression, this never backtracks."""
    if "*" not in pattern:
        return name == pattern
    prefix, *middle, suffix = pattern.split("*")
    position = len(prefix)
    end = len(name) - len(suffix)
    if position > end or not name.startswith(prefix) or not name.endswith(suffix):
        return False
    for part in middle:
        found = name.find(part, position, end)
        if found < 0:
            return False
        position = found + len(part)
    return True


def matches_any(name: str, patterns: Iterable[str]) -> bool:
    """Return whether at least one of the patterns matches a name."""
    return any(matches(name, pattern) for pattern in patterns)


class NameIndex:
    """Names that many patterns are matched against. A pattern is only compared with those that have its prefix."""

    def __init__(self, names: Iterable[str]) -> None:
        self._positions = {name: position for position, name in enumerate(names)}
        self._sorted = sorted(self._positions)

    def select(self, pattern: str) -> list[str]:
        """Return the names that a name or pattern matches, in their original order."""
        if "*" not in pattern:
            return [pattern] if pattern in self._positions else []
        prefix = pattern.partition("*")[0]
        start = end = bisect_left(self._sorted, prefix)
        while end < len(self._sorted) and self._sorted[end].startswith(prefix):
            end += 1
        return sorted(
            (name for name in self._sorted[start:end] if matches(name, pattern)), key=self._positions.__getitem__
        )
