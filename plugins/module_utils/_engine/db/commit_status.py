# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""The queries that surround a commit: the login's access, the transaction's identity and status, and replication."""

from __future__ import annotations

from typing import NamedTuple

from ..common.driver import Connection
from .queries import SYSTEM_IDENTIFIER, Reader, Restricted, fetch

_TRANSACTION = "SELECT pg_catalog.pg_current_xact_id_if_assigned()::text, pg_catalog.pg_is_in_recovery()"

_TIMELINE = Restricted(
    """
    SELECT pg_catalog.left(pg_catalog.pg_walfile_name(pg_catalog.pg_current_wal_lsn()), 8)
    WHERE NOT pg_catalog.pg_is_in_recovery()
    """,
    (),
    "timeline",
)

# Without pg_read_all_stats, a login sees the WAL senders but not their sync_state.
_HAS_SYNCHRONOUS_STANDBY = """
SELECT EXISTS (SELECT FROM pg_stat_get_wal_senders() WHERE sync_state IS NULL OR sync_state IN ('sync', 'quorum'))
"""


class TransactionIdentity(NamedTuple):
    """Identifies a transaction across connections.

    Attributes:
        id: The transaction ID, or None if the transaction has written nothing. IDs are comparable only on one server.
        server: The system identifier and the timeline, as far as the login may read them. None on a standby.
    """

    id: str | None
    server: tuple[str, ...] | None


def query_login_access(version: int, session_role: str | None) -> Reader[tuple[bool, bool]]:
    """Return whether the login can connect to this database, and whether it can switch to ``session_role``."""
    privilege = "MEMBER"
    if version >= 16:
        privilege = "SET"
    query = f"""
        SELECT has_database_privilege(session_user, current_database(), 'CONNECT'),
               %s::text IS NULL OR pg_has_role(session_user, %s::text, '{privilege}')
    """
    (rows,) = yield [(query, (session_role, session_role))]
    can_connect, can_set_role = rows[0]
    return can_connect, can_set_role


def read_transaction_status(connection: Connection, transaction_id: str) -> str | None:
    """Return the result of ``pg_xact_status()``: ``in progress``, ``committed``, ``aborted``, or None if too old."""
    query = "SELECT pg_catalog.pg_xact_status(%s::pg_catalog.xid8)"
    (rows,) = fetch(connection, [(query, (transaction_id,))])
    status: str | None = rows[0][0]
    return status


def read_transaction(connection: Connection) -> TransactionIdentity:
    """Return the identity of the open transaction."""
    ((transaction_id, in_recovery),), *rows = fetch(connection, [(_TRANSACTION, ()), SYSTEM_IDENTIFIER, _TIMELINE])
    return TransactionIdentity(transaction_id, None if in_recovery else tuple(row[0][0] for row in rows if row))


def has_synchronous_standby(connection: Connection) -> bool:
    """Return whether a synchronous standby is connected. If the login cannot tell, any standby counts."""
    (rows,) = fetch(connection, [(_HAS_SYNCHRONOUS_STANDBY, ())])
    return bool(rows[0][0])
