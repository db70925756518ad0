# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""The statements that isolate a transaction from the settings of its role, database and connection pooler."""

from __future__ import annotations

from collections.abc import Mapping

from ..common.driver import sql
from .quoting import compose, to_text

#: Resolves every unqualified name to the system catalog, so that a query cannot call a user's function.
PIN_SEARCH_PATH = "SET LOCAL search_path = pg_catalog, pg_temp"

#: Resets every user-settable parameter that the database, the role or a previous client of a pooled session changed.
#: Other parameters can be set only by superusers, and are respected. So is the role's own createrole_self_grant, which
#: determines its privileges on the roles that it creates.
_RESET_USER_SETTINGS = """
SELECT count(set_config(name, boot_val, true)) FROM pg_settings
WHERE context = 'user' AND source IN ('database', 'user', 'database user', 'session') AND boot_val IS NOT NULL
  AND name !~ '^(application_name|search_path|statement_timeout|synchronous_commit|transaction_.*)$'
  AND NOT (name = 'createrole_self_grant' AND source = 'user')
"""

#: The settings that each transaction applies with SET LOCAL.
PINNED_SETTINGS: Mapping[str, str] = {
    "DateStyle": "'ISO, MDY'",
    "IntervalStyle": "postgres",
    "TimeZone": "'UTC'",
    "standard_conforming_strings": "on",
    "quote_all_identifiers": "off",
    "client_encoding": "'UTF8'",
    "bytea_output": "hex",
    "array_nulls": "on",
    # These would write parse trees, including any passwords, to the server log.
    "debug_print_parse": "off",
    "debug_print_rewritten": "off",
    "debug_print_plan": "off",
    "client_min_messages": "warning",
    "idle_in_transaction_session_timeout": "0",
}

#: The two keys of the advisory lock that serializes runs in a database.
ADVISORY_LOCK_KEYS = (0x70676172, 0x7475726E)

#: Acquires that lock if it is available, and returns whether it did.
TRY_ADVISORY_LOCK = f"SELECT pg_catalog.pg_try_advisory_xact_lock({ADVISORY_LOCK_KEYS[0]}, {ADVISORY_LOCK_KEYS[1]})"


def compose_pinned_settings(version: int, *, sql_ascii: bool = False) -> list[str]:
    """Return the statements that reset and pin the settings for one transaction.

    Args:
        version: The server's major version.
        sql_ascii: Whether the database's encoding is SQL_ASCII.
    """
    # The timeouts come first, because the database owner may have set them to a millisecond.
    statements = []
    if version >= 17:
        statements.append("SET LOCAL transaction_timeout = 0")
    statements.append("SET LOCAL statement_timeout = 0")
    statements.append(PIN_SEARCH_PATH)
    statements.append(" ".join(_RESET_USER_SETTINGS.split()))

    settings = dict(PINNED_SETTINGS)
    if sql_ascii:
        # With any other client encoding, the server refuses to send strings that are invalid in it.
        settings["client_encoding"] = "'SQL_ASCII'"
    if version >= 19:
        settings["debug_print_raw_parse"] = "off"
    for name, value in settings.items():
        statements.append(f"SET LOCAL {name} = {value}")
    return statements


def compose_set_role(session_role: str | None) -> str:
    """Return the statement that switches to a role or, for None, to the session user.

    RESET ROLE is not suitable, because it restores a ``role`` setting of the login or the database.
    """
    return to_text(compose("SET LOCAL ROLE {}", session_role or sql.SQL("NONE")))


def compose_timeouts(statement_timeout: int, lock_wait: int) -> list[str]:
    """Return the statements that set a transaction's timeouts.

    Args:
        statement_timeout: The limit for each statement in seconds, or 0 for none.
        lock_wait: The limit for each lock wait in milliseconds. A waiting statement blocks other sessions that need the
            same lock.
    """
    return [
        f"SET LOCAL lock_timeout = {lock_wait}",
        f"SET LOCAL statement_timeout = {statement_timeout * 1000}",
    ]


def compose_advisory_lock(seconds: int) -> list[str]:
    """Return the statements that wait up to ``seconds`` for the advisory lock and acquire it."""
    return [
        f"SET LOCAL lock_timeout = '{seconds}s'",
        "SET LOCAL statement_timeout = 0",
        f"SELECT pg_advisory_xact_lock({ADVISORY_LOCK_KEYS[0]}, {ADVISORY_LOCK_KEYS[1]})",
    ]
