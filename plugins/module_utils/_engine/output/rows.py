# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""The rows of a printed summary."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from enum import IntEnum
from typing import NamedTuple

from ..common.escaping import escape_invisible


class Rank(IntEnum):
    """The order of dangerous changes: those that stop an apply, those about privileged roles, leftovers, the rest."""

    GUARD = 0
    PRIVILEGED = 1
    LEFTOVER = 2
    OTHER = 3


class Row(NamedTuple):
    """A line of the summary.

    Attributes:
        sign: One of ``!-+~=``, or empty for plain text.
        depth: 0 at the top level, 1 in a block, and 2 under an entry that causes it. A section for many schemas
            adds one.
        rank: For a dangerous change, its position among those of all databases.
    """

    sign: str
    text: str
    depth: int = 0
    rank: Rank = Rank.OTHER

    def __str__(self) -> str:
        text = escape_invisible(self.text)
        if not self.sign:
            return "  " * self.depth + text
        return f"  {'    ' * self.depth}{self.sign} {text}"


BLANK = Row("", "")
ATTENTION = Row("", "Needs attention:")
STOPPED = Row("", "An apply would stop at a guard.")


def put_guards_first(rows: Iterable[Row]) -> list[Row]:
    """Return the rows about dangerous changes, ordered by their rank."""
    return sorted(rows, key=lambda row: row.rank)


def join_paragraphs(first: Sequence[Row], second: Sequence[Row]) -> list[Row]:
    """Return all rows, with a blank one in between unless either list is empty."""
    return [*first, BLANK, *second] if first and second else [*first, *second]


def shorten(text: str, longest: int) -> str:
    """Return the text, with a marker instead of its middle if it has more than about ``longest`` characters."""
    if len(text) <= longest:
        return text
    return f"{text[: longest * 2 // 3]}[...]{text[-longest // 3 :]}"
