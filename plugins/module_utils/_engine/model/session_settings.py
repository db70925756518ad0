# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Set what a run depends on, so that settings of a role, a database or a pooler do not matter."""

from __future__ import annotations

from collections.abc import Mapping

from ..common.driver import sql
from .quoting import compose, to_text

#: Resolves every unqualified name to the system catalog, so that a query cannot call a user's function.
PIN_SEARCH_PATH = "SET LOCAL search_path = pg_catalog, pg_temp"

#: Resets settings that the database, the role or an earlier user of a pooled session has changed, if any login can set
#: them. Others are for superusers to decide. The role keeps its createrole_self_grant, because that decides what the
#: role can do with roles that it creates.
_FORGET_CHOICES = """
SELECT count(set_config(name, boot_val, true)) FROM pg_settings
WHERE context = 'user' AND source IN ('database', 'user', 'database user', 'session') AND boot_val IS NOT NULL
  AND name !~ '^(application_name|search_path|statement_timeout|synchronous_commit|transaction_.*)$'
  AND NOT (name = 'createrole_self_grant' AND source = 'user')
"""

#: Settings that end with the transaction.
PINNED_SETTINGS: Mapping[str, str] = {
    "DateStyle": "'ISO, MDY'",
    "IntervalStyle": "postgres",
    "TimeZone": "'UTC'",
    "standard_conforming_strings": "on",
    "quote_all_identifiers": "off",
    "client_encoding": "'UTF8'",
    "bytea_output": "hex",
    "array_nulls": "on",
    # These write the parsed statement to the log, and the secret in it.
    "debug_print_parse": "off",
    "debug_print_rewritten": "off",
    "debug_print_plan": "off",
    "client_min_messages": "warning",
    "idle_in_transaction_session_timeout": "0",
}

#: The keys of the advisory lock that lets one run work at a time: "pgar" and "turn" in ASCII.
ADVISORY_LOCK_KEYS = (0x70676172, 0x7475726E)

#: Takes this lock if it is free.
TRY_ADVISORY_LOCK = f"SELECT pg_try_advisory_xact_lock({ADVISORY_LOCK_KEYS[0]}, {ADVISORY_LOCK_KEYS[1]})"


def compose_pinned_settings(version: int, *, sql_ascii: bool = False) -> list[str]:
    """Return the statements that set all this. ``sql_ascii``: the server's encoding is SQL_ASCII."""
    settings = dict(PINNED_SETTINGS)
    if sql_ascii:
        # With another encoding of the client, the server refuses to send texts that are not valid in it.
        settings["client_encoding"] = "'SQL_ASCII'"
    if version >= 19:
        settings["debug_print_raw_parse"] = "off"
    # The owner of the database can have set these to a millisecond.
    timeouts = ["transaction_timeout", "statement_timeout"][version < 17 :]
    first = [*(f"SET LOCAL {name} = 0" for name in timeouts), PIN_SEARCH_PATH, " ".join(_FORGET_CHOICES.split())]
    return first + [f"SET LOCAL {name} = {value}" for name, value in settings.items()]


def compose_set_role(session_role: str | None) -> str:
    """Return the statement that switches to a role, or to the login itself. RESET ROLE could switch to another one."""
    return to_text(compose("SET LOCAL ROLE {}", session_role or sql.SQL("NONE")))


def compose_timeouts(statement_timeout: int, lock_wait: int) -> list[str]:
    """Return the statements that limit how long others wait and run. ``statement_timeout``: seconds; 0 is no limit.

    ``lock_wait`` is in milliseconds. While a statement waits for a lock, it blocks applications that need the same one.
    """
    return [
        f"SET LOCAL lock_timeout = {lock_wait}",
        f"SET LOCAL statement_timeout = {statement_timeout * 1000}",
    ]


def compose_advisory_lock(seconds: int) -> list[str]:
    """Return the statements that wait until no other run works in the database."""
    return [
        f"SET LOCAL lock_timeout = '{seconds}s'",
        "SET LOCAL statement_timeout = 0",
        f"SELECT pg_advisory_xact_lock({ADVISORY_LOCK_KEYS[0]}, {ADVISORY_LOCK_KEYS[1]})",
    ]
