# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Format lists of names that show the first few and expand on request."""

from __future__ import annotations

from collections.abc import Sequence

from markupsafe import Markup, escape

from ....module_utils._engine.common.escaping import escape_invisible

#: The number of names that are always visible.
_VISIBLE = 8

#: A longer list is printed once, and linked to afterward.
_MAX_REPEATED = 50


class NameLists:
    """The lists of names in one document."""

    def __init__(self) -> None:
        self._anchors: dict[tuple[str, ...], str] = {}

    def format(self, names: Sequence[str]) -> Markup:
        """Return the markup for a list, which needs no script to expand."""
        if len(names) <= _VISIBLE + 2:
            return _join(names)
        key = tuple(names)
        if key in self._anchors and len(names) > _MAX_REPEATED:
            return Markup('<a href="#{}">the same {:,} as above</a>').format(self._anchors[key], len(names))

        attribute = Markup()
        if key not in self._anchors:
            self._anchors[key] = f"list-{len(self._anchors)}"
            attribute = Markup(' id="{}"').format(self._anchors[key])
        template = Markup('{}, <details class="rest"{}><summary>Show all {:,}</summary>{}</details>')
        return template.format(_join(names[:_VISIBLE]), attribute, len(names), _join(names[_VISIBLE:]))


def _join(names: Sequence[str]) -> Markup:
    return Markup(", ").join(map(_isolate, names))


def _isolate(name: str) -> Markup:
    """Keep a right-to-left name from reordering the text around it."""
    text = escape(escape_invisible(name))
    if name.isascii():
        return text
    return Markup("<bdi>{}</bdi>").format(text)
