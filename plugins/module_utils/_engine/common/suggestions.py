# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Suggest the name that a user probably meant."""

from __future__ import annotations

import difflib
from collections.abc import Iterable

from .formatting import show_value

#: How many comparisons the search for nearest names may cost for one set of names: a second or two.
_SUGGESTIONS = 50000


class Suggester:
    """Finds the name that was probably meant. Bounded: a manifest with thousands of unknown names stays fast."""

    def __init__(self, names: Iterable[str], budget: int = _SUGGESTIONS) -> None:
        self._names = sorted(set(names))
        self._lower = {name.lower(): name for name in self._names}
        self._budget = budget
        self._nearest: dict[str, str | None] = {}

    def nearest(self, name: str) -> str | None:
        """Return the nearest known name, or None."""
        if name not in self._nearest:
            self._nearest[name] = self._search(name)
        return self._nearest[name]

    def _search(self, name: str) -> str | None:
        same = self._lower.get(name.lower())
        if same is not None:
            return same
        if self._budget < len(self._names):
            return None
        self._budget -= len(self._names)
        near = difflib.get_close_matches(name, self._names, n=1, cutoff=0.7)
        return near[0] if near else None

    def hint(self, name: str) -> str:
        """Return ``; did you mean 'x'?`` or nothing."""
        near = self.nearest(name)
        return f"; did you mean {show_value(near)}?" if near is not None else ""
