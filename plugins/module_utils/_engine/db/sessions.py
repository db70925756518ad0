# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Terminate sessions. No other module may call ``pg_terminate_backend``."""

from __future__ import annotations

from collections.abc import Mapping
from typing import NamedTuple

from ..common.driver import Connection, psycopg
from ..common.findings import Finding
from .database import Database
from .queries import fetch

#: Describes row ``a`` of pg_stat_activity. Without pg_read_all_stats, only the role and application are visible.
SESSION_DESCRIPTION = """
'session ' || a.pid || ' of ' || coalesce(quote_ident(a.usename), 'a dropped role')
    || coalesce(', application ' || nullif(a.application_name, ''), '')
    || coalesce(', since ' || date_trunc('second', coalesce(a.xact_start, a.backend_start)), '')
    || CASE a.wait_event WHEN 'SyncRep' THEN ', waits for a synchronous standby (SyncRep)' ELSE '' END
"""

# pg_locks is read at another instant than pg_stat_activity, so it is consulted only if the server withholds xact_start:
# from a login without pg_read_all_stats, if track_activities is off, and for a walsender. Every transaction locks its
# virtual ID. Those in which a walsender decodes changes do not count, because they use none of the role's privileges.
_SESSIONS = f"""
SELECT a.pid, a.usesysid::int8, {SESSION_DESCRIPTION},
       CASE WHEN a.backend_type = 'walsender' AND a.state = 'active' AND a.query ~ '^START_REPLICATION' THEN false
            WHEN a.backend_start IS NULL OR a.state = 'disabled' OR a.backend_type = 'walsender'
            THEN a.pid IN (SELECT pid FROM pg_locks WHERE locktype = 'virtualxid')
            ELSE a.xact_start IS NOT NULL END,
       (extract(epoch FROM a.backend_start) * 1000000)::int8, (extract(epoch FROM a.xact_start) * 1000000)::int8
FROM pg_stat_activity AS a
WHERE a.usesysid = ANY(%s::oid[]) AND a.pid <> pg_backend_pid()
ORDER BY a.pid
"""

# Comparing the role protects a new session that has been given the same process ID.
_TERMINATE = """
SELECT pg_terminate_backend(pid) FROM pg_stat_activity, CAST(%s AS int8) AS planned (xact_start)
WHERE pid = %s AND usesysid = %s::oid
  AND (planned.xact_start IS NULL OR planned.xact_start = extract(epoch FROM pg_stat_activity.xact_start) * 1000000)
"""

#: Without this, a transaction keeps seeing pg_stat_activity as it was on first access.
REFRESH_STATISTICS = "SELECT pg_stat_clear_snapshot()"


class Session(NamedTuple):
    """A session of the server.

    Attributes:
        process: Its process ID.
        role_oid: The OID of the role that logged in, which may since have been dropped.
        description: Its process ID, role and application, for messages.
        in_transaction: Whether it has an open transaction.
        start: When it began, in microseconds since the epoch, or None if the admin login cannot see that.
        transaction_start: The same for its transaction. It is also None if ``track_activities`` is off, and for a
            walsender. If it is set, the session is terminated only while that transaction is open.
    """

    process: int
    role_oid: int
    description: str
    in_transaction: bool = True
    start: int | None = None
    transaction_start: int | None = None

    def in_any_state(self) -> Session:
        """Return the session as one to terminate even if its current transaction ends first."""
        return self._replace(transaction_start=None)


def read_sessions(connection: Connection, role_oids: list[int]) -> list[Session]:
    """Return the other sessions of these roles, in all databases. Requires an open transaction."""
    _refreshed, rows = fetch(connection, [(REFRESH_STATISTICS, ()), (_SESSIONS, (role_oids,))])
    return [Session(*row) for row in rows]


def read_transaction_start(connection: Connection) -> int:
    """Return when the connection's own transaction began, in the unit of ``Session.transaction_start``."""
    (rows,) = fetch(connection, [("SELECT (extract(epoch FROM now()) * 1000000)::int8", ())])
    return int(rows[0][0])


def terminate_sessions(db: Database, reasons: Mapping[Session, str]) -> list[Session]:
    """Signal sessions to terminate, and report each outcome as a warning. Check mode and trial applies signal none.

    Args:
        db: A connection in an open transaction, which remains usable if the server refuses.
        reasons: Why each session is terminated, as a clause that follows "because".

    Returns:
        The sessions that were signaled. They exit when they next check for interrupts.

    Raises:
        psycopg.Error: The connection was lost.
    """
    if db.settings.check_mode:
        return []
    signaled = []
    # One query per session, because an error would hide which of several sessions had already been signaled.
    for session, reason in reasons.items():
        queries = [
            (REFRESH_STATISTICS, ()),
            (_TERMINATE, (session.transaction_start, session.process, session.role_oid)),
        ]
        try:
            _refreshed, rows = fetch(db.connection, queries, recover=True)
        except psycopg.errors.InsufficientPrivilege:
            db.report(
                Finding.warning(
                    "termination_failed",
                    f"could not terminate {session.description}, although {reason}: the admin login needs "
                    "pg_signal_backend, and only a superuser can terminate a superuser's session",
                )
            )
            continue
        if rows == [(True,)]:
            db.report(Finding.warning("session_terminated", f"terminated {session.description}, because {reason}"))
            db.journal.terminated_roles.add(session.role_oid)
            signaled.append(session)
    return signaled
