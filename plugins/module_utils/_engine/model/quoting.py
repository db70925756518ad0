# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Compose SQL with quoted identifiers, and render it as text that is safe to display."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from ..common.driver import sql
from ..common.escaping import escape_commands, escape_invisible, escape_name, escape_names, needs_escapes
from ..common.privileges import PUBLIC_OID
from .roles import RoleRef


def quote(part: Any) -> Any:
    """Return SQL for an identifier, a ``RoleRef``, or a comma-separated sequence of them.

    SQL that is already composed is returned unchanged.
    """
    if isinstance(part, sql.Composable):
        return part
    if isinstance(part, str):
        return sql.Identifier(part)
    if isinstance(part, RoleRef):
        if part.oid == PUBLIC_OID:
            return sql.SQL("PUBLIC")
        return sql.Identifier(part.name)
    return sql.SQL(", ").join(map(quote, part))


def quote_setting(name: str) -> Any:
    """Return a parameter name with each component quoted separately, since identifiers are truncated to 63 bytes."""
    return sql.Identifier(*name.split("."))


def compose(statement: str, *parts: Any) -> Any:
    """Return a statement with each ``{}`` replaced by the result of ``quote`` for the corresponding part."""
    return sql.SQL(statement).format(*map(quote, parts))


def to_text(composed: Any) -> str:
    """Return composed SQL as text.

    Invisible and bidirectional control characters in identifiers and literals are escaped, because a reviewer approves
    this text and terminals display it. So are commands to a CI runner, which would break the SQL if the code that
    prints it had to escape them.

    Raises:
        UnicodeEncodeError: A name is not valid UTF-8.
    """
    plain = str(composed.as_string(None))
    if not needs_escapes(plain):
        return plain
    return "".join(map(_escape, _flatten(composed)))


def _flatten(composed: Any) -> Iterator[Any]:
    if isinstance(composed, sql.Composed):
        for part in composed:
            yield from _flatten(part)
    else:
        yield composed


def _escape(part: Any) -> str:
    """Return the text of one identifier, literal or SQL fragment, with escapes where they are needed."""
    plain = str(part.as_string(None))
    if isinstance(part, sql.SQL) or not needs_escapes(plain):
        return plain
    if isinstance(part, sql.Identifier):
        return escape_names(plain)
    # psycopg adds the E prefix, and doubles backslashes, only if the literal contains a backslash.
    prefix, _quote, rest = plain.partition("'")
    return (prefix or "E") + escape_commands("'" + escape_invisible(rest))


def make_comment(text: str) -> Any:
    """Return an SQL block comment that no name in ``text`` can break out of."""
    # Block comments nest in PostgreSQL, so opening delimiters must be defused too.
    safe = escape_commands(escape_invisible(text)).replace("*/", "* /").replace("/*", "/ *")
    return sql.SQL("/* {} */").format(sql.SQL(safe))


def make_database_comment(name: str) -> Any:
    """Return a comment with the exact name of the database in which a statement runs."""
    quoted = str(sql.Identifier(name).as_string(None))
    if "*/" in name or "/*" in name:
        # An unescaped delimiter would end the comment or open a nested one.
        escaped = escape_name(quoted, also="*")
    else:
        escaped = escape_name(quoted)
    return sql.SQL("/* in database {} */").format(sql.SQL(escaped))
