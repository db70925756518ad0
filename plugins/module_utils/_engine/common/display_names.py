# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Quote names for the summary, so that no name can pose as several names or as part of a sentence."""

from __future__ import annotations

import re
from collections.abc import Iterable

from .privileges import PUBLIC

_PLAIN = re.compile(r"[\w$@-]+")

# Role names are often email addresses, and a dot is ambiguous only after a schema name.
_PLAIN_ROLE = re.compile(r"[\w$@.-]+")

# The server has already quoted the argument types.
_PLAIN_ROUTINE = re.compile(r'[\w$@-]+\((?:[^()"]|"[^"]*")*\)')


def quote_name(name: str, kind: str = "") -> str:
    """Return the name of a schema, column or object of type ``kind``, in double quotes unless it is a single word."""
    if kind == "role":
        return quote_role(name)
    plain = _PLAIN
    if kind == "function":
        plain = _PLAIN_ROUTINE
    elif kind == "parameter":
        plain = _PLAIN_ROLE
    return name if plain.fullmatch(name) else _quote(name)


def quote_role(name: str) -> str:
    """Return a role name, or PUBLIC for the pseudo-role."""
    if name == PUBLIC:
        return "PUBLIC"
    if name.upper() != "PUBLIC" and _PLAIN_ROLE.fullmatch(name):
        return name
    return _quote(name)


def join_roles(names: Iterable[str]) -> str:
    """Return quoted role names, separated by commas."""
    return ", ".join(quote_role(name) for name in names)


def _quote(name: str) -> str:
    return '"' + name.replace('"', '""') + '"'


def pluralize(noun: str, count: int) -> str:
    """Return a regular noun in the plural if ``count`` is greater than one."""
    if count <= 1:
        return noun
    if noun.endswith("s"):
        return f"{noun}es"
    return re.sub("(?<=[^aeiou])y$", "ie", noun) + "s"


def format_count(count: int, noun: str) -> str:
    """Return a positive number followed by a regular noun, as in "2 tables"."""
    return f"{count} {pluralize(noun, count)}"
