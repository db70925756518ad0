# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Suggest the name that a user probably meant."""

from __future__ import annotations

import difflib
from collections.abc import Iterable

from .formatting import show_value

#: The maximum number of string comparisons for one suggester. That many take a second or two.
_MAX_COMPARISONS = 50_000


class Suggester:
    """Finds the known name that is closest to a misspelled one.

    The total work is limited, so that a manifest with thousands of unknown names still fails quickly. Once the budget
    is spent, only differences in case are recognized.
    """

    def __init__(self, names: Iterable[str], budget: int = _MAX_COMPARISONS) -> None:
        self._names = sorted(set(names))
        self._names_by_lowercase = {name.lower(): name for name in self._names}
        self._budget = budget
        self._cache: dict[str, str | None] = {}

    def nearest(self, name: str) -> str | None:
        """Return the closest known name, or None if none is close."""
        if name not in self._cache:
            self._cache[name] = self._search(name)
        return self._cache[name]

    def _search(self, name: str) -> str | None:
        if name.lower() in self._names_by_lowercase:
            return self._names_by_lowercase[name.lower()]
        if self._budget < len(self._names):
            return None
        self._budget -= len(self._names)
        matches = difflib.get_close_matches(name, self._names, n=1, cutoff=0.7)
        if not matches:
            return None
        return matches[0]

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
