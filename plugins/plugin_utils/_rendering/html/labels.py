# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Shorten the labels in the membership graph, where text cannot wrap and the reader's font is unknown."""

from __future__ import annotations

import unicodedata

from ....module_utils._engine.common.escaping import escape_invisible

_ELLIPSIS = "…"
_NARROW = frozenset("iIjl.,:;'|!()[]{} ")
_WIDE = frozenset("mwMW@%&…")

#: Joiners and variation selectors.
_ZERO_WIDTH = frozenset("\u200c\u200d\ufe0e\ufe0f")

_LAST_LATIN_LETTER = "\u024f"


def shorten_label(text: str, max_width: float) -> str:
    """Return a label that fits into ``max_width`` ems, with invisible characters escaped.

    The middle is omitted, because similar names often differ only at the end.
    """
    label = escape_invisible(text)
    widths = list(map(_estimate_width, label))
    if sum(widths) <= max_width:
        return label

    remaining = max_width - _estimate_width(_ELLIPSIS)
    head_end = 0
    tail_start = len(label)
    while True:
        # Keep three characters at the start for every two at the end.
        grows_tail = (len(label) - tail_start) * 3 < head_end * 2
        index = tail_start - 1 if grows_tail else head_end
        if widths[index] > remaining:
            break
        remaining -= widths[index]
        if grows_tail:
            tail_start -= 1
        else:
            head_end += 1

    # A combining mark stays with the character before it.
    while head_end < tail_start and not widths[head_end]:
        head_end += 1
    while tail_start < len(label) and not widths[tail_start]:
        tail_start += 1
    return label[:head_end] + _ELLIPSIS + label[tail_start:]


def _estimate_width(character: str) -> float:
    """Return the width of a character in ems. The values are for a wide bold font, so they suffice for others."""
    if unicodedata.combining(character) or character in _ZERO_WIDTH:
        return 0
    if character in _NARROW:
        return 0.46
    if character in _WIDE or unicodedata.category(character) == "So":
        return 1.15
    if unicodedata.east_asian_width(character) in ("W", "F"):
        return 1.1
    if character > _LAST_LATIN_LETTER:
        return 1.15
    if character.isupper():
        return 0.92
    return 0.74
