# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Before the plan runs, check the characters and setting values that only the server can validate."""

from __future__ import annotations

import re
from collections.abc import Iterable, Sequence
from typing import Any

from ...common.driver import Connection, psycopg
from ...common.findings import Finding
from ...common.grouping import select
from ...db.queries import fetch
from ...model.changes import Change, SetConfig
from ...model.settings import fold_name, is_quoted_list
from ...model.snapshot import Snapshot
from ...model.statement import Statement
from ...planner.diff.roles.settings import can_be_set

# set_config() validates values as ALTER ROLE ... SET does. Each value is restored at once, because a timeout or an
# encoding would take effect at the end of the statement. A placeholder setting of an extension has no previous value.
_TRY_VALUES = """
SELECT set_config(name, value, true) IS NULL, set_config(name, before, true) IS NULL
FROM (
    SELECT name, value, current_setting(name, true) AS before
    FROM unnest(%s::text[], %s::text[]) AS s(name, value)
    OFFSET 0
) AS s
"""

# The server converts parameters to its own encoding, and fails if that is impossible.
_TRY_TEXTS = "SELECT cardinality(%s::text[])"

#: Settings that name an object. ALTER ROLE accepts one that does not exist yet, but a session does not.
_OBJECT_SETTINGS = re.compile("default_(table_access_method|tablespace|text_search_config)|role|session_authorization")

#: A Unicode escape for a non-ASCII character, which an SQL_ASCII database rejects (pg_unicode_to_server in mbutils.c).
_NON_ASCII_ESCAPE = re.compile(r"(?<!\\)\\(?:u?(?!00[0-7])[0-9A-Fa-f]{4}|[+U])")

_INSUFFICIENT_PRIVILEGE = "42501"


def check_encoding(connection: Connection, statements: Iterable[Statement]) -> list[Finding]:
    """Return a problem for each statement with a character that the database's encoding cannot represent."""
    encoding = connection.info.parameter_status("server_encoding")
    if encoding == "UTF8":
        return []
    if encoding == "SQL_ASCII":
        invalid = [statement for statement in statements if _NON_ASCII_ESCAPE.search(statement.text)]
    else:
        invalid = _find_unconvertible(connection, statements)

    problems = []
    for statement in invalid:
        message = f"database encoding {encoding} cannot represent a character in this statement: {statement.brief}"
        hint = f"Use only characters that {encoding} supports."
        problems.append(Finding(message=message, hint=hint, code="not_supported"))
    return problems


def _find_unconvertible(connection: Connection, statements: Iterable[Statement]) -> list[Statement]:
    suspects = [statement for statement in statements if not statement.text.isascii()]
    texts = [statement.text for statement in suspects]
    if not suspects or _try_query(connection, _TRY_TEXTS, [texts]) is None:
        return []
    unconvertible = []
    for statement in suspects:
        if _try_query(connection, _TRY_TEXTS, [[statement.text]]) is not None:
            unconvertible.append(statement)
    return unconvertible


def check_setting_values(connection: Connection, changes: Iterable[Change], snapshot: Snapshot) -> list[Finding]:
    """Return a problem for each role setting whose value the server rejects. If all are valid, this is one query."""
    changes_by_setting: dict[tuple[str, str], list[SetConfig]] = {}
    for change in select(changes, SetConfig):
        if change.value and _can_be_tried(fold_name(change.name), snapshot):
            changes_by_setting.setdefault((change.name, change.value[0]), []).append(change)
    if not changes_by_setting or _try_values(connection, list(changes_by_setting)) is None:
        return []

    problems = []
    for setting, affected in changes_by_setting.items():
        error = _try_values(connection, [setting])
        # Setting a value in a session can require a privilege that ALTER ROLE does not.
        if error is not None and error.sqlstate != _INSUFFICIENT_PRIVILEGE:
            problems += [_describe_invalid_value(change, error) for change in affected]
    return problems


def _describe_invalid_value(change: SetConfig, error: psycopg.Error) -> Finding:
    return Finding(
        path=change.source or None,
        role=change.role.name,
        object=change.name,
        message=f'could not set {change.name} for role "{change.role.name}": {error.diag.message_primary}',
        hint=error.diag.message_hint,
        code="manifest_invalid",
    )


def _can_be_tried(name: str, snapshot: Snapshot) -> bool:
    return can_be_set(name, snapshot) and not _OBJECT_SETTINGS.fullmatch(name) and not is_quoted_list(name)


def _try_values(connection: Connection, settings: Sequence[tuple[str, str]]) -> psycopg.Error | None:
    names, values = zip(*settings)
    return _try_query(connection, _TRY_VALUES, [list(names), list(values)])


def _try_query(connection: Connection, query: str, parameters: Sequence[Any]) -> psycopg.Error | None:
    """Return the server's error for a query, if any, and leave the transaction usable."""
    try:
        fetch(connection, [(query, parameters)], recover=True)
    except psycopg.Error as error:
        if error.sqlstate is None or connection.closed:
            raise
        return error
    return None
