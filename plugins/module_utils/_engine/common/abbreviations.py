# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Remember the lists that messages abbreviate, so that the HTML report can show them in full.

Messages are plain strings from all over the planner, and must stay short in a task's result. Passing both forms through
every function would double their signatures, so the functions that abbreviate a list report it here instead.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Sequence
from contextlib import contextmanager
from contextvars import ContextVar

#: The end of an abbreviated list of names.
_ENDING = re.compile(r" and \d+ more")


class Abbreviations:
    """The abbreviations in the messages about one database."""

    def __init__(self) -> None:
        self._complete: dict[str, Sequence[str]] = {}
        self._lengths: set[int] = set()

    def add(self, short: str, complete: Sequence[str]) -> None:
        """Note the texts that an abbreviation stands for. One that stands for different texts is never expanded."""
        if self._complete.setdefault(short, complete) != complete:
            self._complete[short] = [short]
        self._lengths.add(len(short))

    def expand_warnings(self, warnings: Iterable[str]) -> list[str]:
        """Return warnings with their complete lists, and with the omitted warnings in place of their count."""
        expanded: list[str] = []
        for warning in warnings:
            expanded += map(self.expand_names, self._complete.get(warning, [warning]))
        return expanded

    def expand_names(self, text: str) -> str:
        """Return a text with complete lists of names."""
        # From right to left, so that the positions of the remaining endings stay valid.
        for ending in reversed(list(_ENDING.finditer(text))):
            end = ending.end()
            starts = [end - length for length in self._lengths if text[max(0, end - length) : end] in self._complete]
            if starts:
                start = max(0, min(starts))
                text = text[:start] + self._complete[text[start:end]][0] + text[end:]
        return text


_current: ContextVar[Abbreviations | None] = ContextVar("abbreviations", default=None)


@contextmanager
def record_abbreviations() -> Iterator[Abbreviations]:
    """Collect the abbreviations that are made in the block."""
    abbreviations = Abbreviations()
    token = _current.set(abbreviations)
    try:
        yield abbreviations
    finally:
        _current.reset(token)


def note_abbreviation(short: str, complete: Sequence[str]) -> None:
    """Add an abbreviation to those that are being recorded, if any."""
    abbreviations = _current.get()
    if abbreviations is not None:
        abbreviations.add(short, complete)
