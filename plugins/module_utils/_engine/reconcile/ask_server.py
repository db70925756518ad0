# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Ask the server, before the plan runs, about settings and characters that only the server can judge."""

from __future__ import annotations

import re
from collections.abc import Iterable, Sequence
from typing import Any

from ..common.driver import Connection, psycopg
from ..common.problems import Problem
from ..db.queries import fetch
from ..model.changes import Change, SetConfig
from ..model.settings import fold_name, is_quoted_list
from ..model.snapshot import Snapshot
from ..model.statement import Statement
from ..planner.diff.roles.settings import can_be_set

# SET judges values as ALTER ROLE ... SET does. Each value is in force only for a moment: at the end of the statement a
# timeout or an encoding would already count. An extension's setting that does not exist yet has no value before.
_TRY_VALUES = """
SELECT set_config(name, value, true) IS NULL, set_config(name, before, true) IS NULL
FROM (
    SELECT name, value, current_setting(name, true) AS before
    FROM unnest(%s::text[], %s::text[]) AS s(name, value)
    OFFSET 0
) AS s
"""

#: Settings that name something. A role can have one before that exists, a session cannot.
_NAMING = re.compile("default_(table_access_method|tablespace|text_search_config)|role|session_authorization")


def find_missing_characters(connection: Connection, statements: Iterable[Statement]) -> list[Problem]:
    """Return a problem for each statement with a character that the database's encoding does not have."""
    encoding = connection.info.parameter_status("server_encoding")
    suspects = [statement for statement in statements if not statement.text.isascii()]
    if encoding in ("UTF8", "SQL_ASCII") or not suspects:
        return []
    query = "SELECT cardinality(%s::text[])"
    if _try(connection, query, [[statement.text for statement in suspects]]) is None:
        return []
    return [
        Problem(
            message=f"the database has the encoding {encoding}, which lacks a character of: {statement.brief}",
            hint=f"Write it with characters that {encoding} has.",
            code="not_supported",
        )
        for statement in suspects
        if _try(connection, query, [[statement.text]]) is not None
    ]


def find_refused_values(connection: Connection, changes: Iterable[Change], state: Snapshot) -> list[Problem]:
    """Return a problem for each setting of a role that the server refuses: one round trip if there is none."""
    settings: dict[tuple[str, str], list[SetConfig]] = {}
    for change in changes:
        if isinstance(change, SetConfig) and change.value and _can_be_tried(fold_name(change.name), state):
            settings.setdefault((change.name, change.value[0]), []).append(change)
    if not settings or _try_values(connection, list(settings)) is None:
        return []
    return [
        Problem(
            path=change.source or None,
            role=change.role.name,
            object=change.name,
            message=f"the server refuses the value of {change.name} for the role {change.role.name}: "
            f"{refusal.diag.message_primary}",
            hint=refusal.diag.message_hint,
            code="manifest_invalid",
        )
        for setting, same in settings.items()
        for refusal in [_try_values(connection, [setting])]
        # A session can lack a right that ALTER ROLE does not ask for.
        if refusal is not None and refusal.sqlstate != "42501"
        for change in same
    ]


def _can_be_tried(name: str, state: Snapshot) -> bool:
    return can_be_set(name, state) and not _NAMING.fullmatch(name) and not is_quoted_list(name)


def _try_values(connection: Connection, settings: Sequence[tuple[str, str]]) -> psycopg.Error | None:
    names, values = zip(*settings)
    return _try(connection, _TRY_VALUES, [list(names), list(values)])


def _try(connection: Connection, query: str, parameters: Sequence[Any]) -> psycopg.Error | None:
    """Return the error if the server refuses a query. Raises psycopg.Error if the connection breaks."""
    try:
        fetch(connection, [(query, parameters)], recover=True)
    except psycopg.Error as exc:
        if exc.sqlstate is None or connection.closed:
            raise
        return exc
    return None
