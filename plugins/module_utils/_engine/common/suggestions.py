# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Suggest the name that a user probably meant."""

from __future__ import annotations

from collections.abc import Iterable

from .formatting import show_value

#: The maximum number of string comparisons for one suggester. That many take a fraction of a second.
_MAX_COMPARISONS = 500_000

#: Any two shorter names differ by little more than one character.
_MIN_LENGTH = 3


class Suggester:
    """Finds the known name that differs from a given one only in case or by a single typo.

    A name that is merely similar usually belongs to another object, to which a suggestion would move a grant.

    The total work is limited, so that a manifest with thousands of unknown names still fails quickly. Once the budget
    is spent, only differences in case are recognized.
    """

    def __init__(self, names: Iterable[str], budget: int = _MAX_COMPARISONS) -> None:
        self._names = sorted(set(names))
        self._names_by_lowercase = {name.lower(): name for name in self._names}
        self._budget = budget
        self._cache: dict[str, str | None] = {}

    def nearest(self, name: str) -> str | None:
        """Return the intended name, or None if there is no candidate or more than one."""
        if name not in self._cache:
            self._cache[name] = self._search(name)
        return self._cache[name]

    def _search(self, name: str) -> str | None:
        if name.lower() in self._names_by_lowercase:
            return self._names_by_lowercase[name.lower()]
        if self._budget < len(self._names):
            return None
        self._budget -= len(self._names)
        lowercase = name.lower()
        matches = [known for known in self._names if _is_typo(lowercase, known.lower())]
        return matches[0] if len(matches) == 1 else None

    def suggest(self, name: str) -> str | None:
        """Return the hint ``Did you mean "x"?``, or None if no known name is close."""
        nearest = self.nearest(name)
        if nearest is None:
            return None
        return f"Did you mean {show_value(nearest)}?"

    def hint(self, name: str) -> str:
        """Return the suffix ``; did you mean "x"?`` for a message that has no separate hint, or an empty string."""
        nearest = self.nearest(name)
        if nearest is None:
            return ""
        return f"; did you mean {show_value(nearest)}?"


def _is_typo(one: str, other: str) -> bool:
    """Return whether one character was added, omitted or replaced, or two adjacent ones were swapped."""
    if abs(len(one) - len(other)) > 1 or max(len(one), len(other)) < _MIN_LENGTH:
        return False
    start = 0
    while start < len(one) and one[start : start + 1] == other[start : start + 1]:
        start += 1
    one, other = one[start:], other[start:]
    # The number of differing characters in each name.
    for own, others in ((1, 0), (0, 1), (1, 1), (2, 2)):
        if one[own:] == other[others:] and (own < 2 or one[:2] == other[1::-1]):
            # A number tells partitions, shards and tenants apart.
            return not any(map(str.isdigit, one[:own] + other[:others]))
    return False
