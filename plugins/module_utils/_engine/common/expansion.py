# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""The limits on what a manifest may expand to, on the controller and once the server's schemas are known."""

from __future__ import annotations

from collections.abc import Iterable
from typing import NamedTuple

#: At these sizes, a plan takes most of a minute and of a gigabyte.
MAX_ENTRIES = 250_000
MAX_COMBINATIONS = 750_000

#: A role costs more than a membership, because each set of roles in a plan has a bit for it.
ENTRIES_PER_ROLE = 5

SPLIT_HINT = "Use patterns, profiles and groups instead of listing every name, or split the manifest by database."


class Expansion(NamedTuple):
    """What an entry expands to.

    Attributes:
        path: The entry's source location.
        entries: The number of records, such as a membership or a grant on one object.
        width: The number of combinations of names that each record keeps as lists, such as grantees and columns.
    """

    path: str
    entries: int
    width: int = 1


class Excess(NamedTuple):
    """The entry with which a manifest exceeds a limit, and the message for it."""

    path: str
    message: str


class Tally:
    """Adds up the expansions of one manifest."""

    def __init__(self) -> None:
        self._entries = 0
        self._combinations = 0

    @property
    def is_exceeded(self) -> bool:
        """Whether the sum is beyond a limit."""
        return self._entries > MAX_ENTRIES or self._combinations > MAX_COMBINATIONS

    def add(self, expansions: Iterable[Expansion]) -> Excess | None:
        """Add expansions up to the first that exceeds a limit, and return that."""
        for path, entries, width in expansions:
            self._entries += entries
            self._combinations += entries * width
            if self.is_exceeded:
                limit = f"{MAX_COMBINATIONS:,} combinations of roles, objects and columns"
                if self._entries > MAX_ENTRIES:
                    limit = f"{MAX_ENTRIES:,} entries"
                return Excess(path, f"expands the manifest beyond the limit of {limit}")
        return None
