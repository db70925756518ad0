# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Compose SQL with quoted names, and write it as text that a person can read safely."""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Any

from ..common.driver import sql
from ..common.privileges import PUBLIC_OID
from ..common.problems import escape_invisible, is_visible
from .snapshot import RoleRef


def quote(part: Any) -> Any:
    """Return a name, a role, or a sequence of them with commas in between as SQL. Composed SQL stays as it is."""
    if isinstance(part, sql.Composable):
        return part
    if isinstance(part, str):
        return sql.Identifier(part)
    if isinstance(part, RoleRef):
        return sql.SQL("PUBLIC") if part.oid == PUBLIC_OID else sql.Identifier(part.name)
    return sql.SQL(", ").join([quote(item) for item in part])


def quote_setting(name: str) -> Any:
    """Return the name of a setting as SQL. Its parts are quoted one by one: PostgreSQL cuts a name after 63 bytes."""
    return sql.Identifier(*name.split("."))


def compose(statement: str, *parts: Any) -> Any:
    """Return a statement with ``parts`` in place of its braces, quoted as ``quote`` does."""
    return sql.SQL(statement).format(*map(quote, parts))


def to_text(composed: Any) -> str:
    """Return composed SQL as text.

    Characters in names and values that are invisible, or that change the direction of the text, become escapes: a
    person reads the text before approving it, and psql and terminals may print it.

    Raises UnicodeEncodeError if a name is not valid UTF-8.
    """
    plain = str(composed.as_string(None))
    return plain if is_visible(plain) else "".join(_escape(part) for part in _split(composed))


def _split(composed: Any) -> Iterator[Any]:
    if isinstance(composed, sql.Composed):
        for part in composed:
            yield from _split(part)
    else:
        yield composed


def _escape(part: Any) -> str:
    plain = str(part.as_string(None))
    if isinstance(part, sql.SQL) or is_visible(plain):
        return plain
    if isinstance(part, sql.Identifier):
        return re.sub('"(?:[^"]|"")*"', lambda match: _escape_name(match[0]), plain)
    # psycopg writes E, and doubles backslashes, only if there is one.
    start, _quote, rest = plain.partition("'")
    return (start or "E") + "'" + escape_invisible(rest)


def _escape_name(quoted: str, more: str = "") -> str:
    """Return a quoted name with escapes for invisible characters, and for ``more`` characters."""
    if is_visible(quoted) and not set(more) & set(quoted):
        return quoted
    characters = quoted.replace("\\", "\\\\")
    return "U&" + "".join(
        char if is_visible(char) and char not in more else _escape_character(char) for char in characters
    )


def _escape_character(char: str) -> str:
    number = ord(char)
    return f"\\{number:04X}" if number < 0x10000 else f"\\+{number:06X}"


def make_comment(words: str) -> Any:
    """Return a comment to put into a statement. Names in it cannot end the comment."""
    # Comments nest in PostgreSQL, so an opening mark counts as well.
    return sql.SQL("/* {} */").format(sql.SQL(words.replace("*/", "* /").replace("/*", "/ *")))


def make_database_comment(name: str) -> Any:
    """Return a comment that says in which database a statement runs, and that spells the name exactly."""
    # A name with such a mark could end the comment, or nest another one in it.
    more = "*" if "*/" in name or "/*" in name else ""
    quoted = _escape_name(str(sql.Identifier(name).as_string(None)), more)
    return sql.SQL("/* in database {} */").format(sql.SQL(quoted))
