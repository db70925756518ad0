# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Ask what became of a commit, whether one would wait for a standby, and whether the login can come back."""

from __future__ import annotations

from ..common.driver import Connection
from .queries import SYSTEM_IDENTIFIER, Query, fetch

# A query that calls a function without the right to it fails as a whole, so the rights are asked for first.
_IDENTITY = """
SELECT pg_catalog.pg_is_in_recovery(),
       pg_catalog.has_function_privilege('pg_catalog.pg_control_system()', 'EXECUTE'),
       pg_catalog.has_function_privilege('pg_catalog.pg_walfile_name(pg_catalog.pg_lsn)', 'EXECUTE')
           AND pg_catalog.has_function_privilege('pg_catalog.pg_current_wal_lsn()', 'EXECUTE')
"""
_TIMELINE = "SELECT pg_catalog.left(pg_catalog.pg_walfile_name(pg_catalog.pg_current_wal_lsn()), 8)"

# Without pg_read_all_stats a login sees that there are standbys, but not which ones count.
_SYNCHRONOUS = """
SELECT EXISTS (SELECT FROM pg_stat_get_wal_senders() WHERE sync_state IS NULL OR sync_state IN ('sync', 'quorum'))
"""


def read_access(connection: Connection, session_role: str | None) -> tuple[bool, bool]:
    """Return whether the login can connect to this database, and whether it can set its session role."""
    right = "SET" if connection.info.server_version >= 160000 else "MEMBER"
    query = f"""
        SELECT has_database_privilege(session_user, current_database(), 'CONNECT'),
               %s::text IS NULL OR pg_has_role(session_user, %s::text, '{right}')
    """
    (((connects, sets),),) = fetch(connection, [(query, (session_role, session_role))])
    return connects, sets


def read_transaction_status(connection: Connection, transaction: str) -> str | None:
    """Return what became of a transaction of this server, in the words of ``pg_xact_status``."""
    query = "SELECT pg_catalog.pg_xact_status(%s::pg_catalog.xid8)"
    (((status,),),) = fetch(connection, [(query, (transaction,))])
    return None if status is None else str(status)


def read_transaction(connection: Connection) -> tuple[str | None, tuple[str, ...] | None]:
    """Return the number of the running transaction, None if it has written nothing, and the server's identity.

    Numbers are only comparable on one server. Its identity is the cluster's identifier and the timeline, which changes
    with each promotion, as far as the login may ask for them; None on a standby. This takes two round trips.
    """
    assigned = "SELECT pg_catalog.pg_current_xact_id_if_assigned()::text"
    ((number,),), ((standby, *permitted),) = fetch(connection, [(assigned, ()), (_IDENTITY, ())])
    if standby:
        return number, None
    queries: list[Query] = [(query, ()) for query, may in zip((SYSTEM_IDENTIFIER, _TIMELINE), permitted) if may]
    return number, tuple(str(rows[0][0]) for rows in fetch(connection, queries)) if queries else ()


def read_synchronous(connection: Connection) -> bool:
    """Return whether a standby that COMMIT waits for is attached, or may be as far as the login can see."""
    return bool(fetch(connection, [(_SYNCHRONOUS, ())])[0][0][0])
