# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Find the sessions that hold the reconciliation advisory lock."""

from __future__ import annotations

from typing import NamedTuple

from ..common.driver import Connection
from .queries import fetch

# A login without pg_read_all_stats sees other sessions' user and application, not what they run.
SESSION = """
'session ' || a.pid || ' of ' || coalesce(quote_ident(a.usename), 'a dropped role')
    || coalesce(', application ' || nullif(a.application_name, ''), '')
    || coalesce(', since ' || date_trunc('second', coalesce(a.xact_start, a.backend_start)), '')
    || CASE a.wait_event WHEN 'SyncRep' THEN ', waits for a synchronous standby (SyncRep)' ELSE '' END
"""

# Whether a role could do a run in this database, or changes its own tables there.
_ABLE = """
(r.rolcreaterole OR pg_has_role(r.oid, d.datdba, 'USAGE')
 OR EXISTS (SELECT FROM pg_class AS c WHERE c.relpersistence <> 't' AND pg_has_role(r.oid, c.relowner, 'USAGE'))
 OR EXISTS (SELECT FROM pg_namespace AS n WHERE n.nspname !~ '^pg_' AND pg_has_role(r.oid, n.nspowner, 'USAGE')))
"""

# A prepared transaction keeps its locks without a session.
_TURN_HOLDERS = f"""
SELECT coalesce({SESSION}, 'prepared transaction ' || quote_literal(p.gid) || ' of ' || quote_ident(p.owner)),
       coalesce('SELECT pg_terminate_backend(' || a.pid || ')', 'ROLLBACK PREPARED ' || quote_literal(p.gid)),
       coalesce(r.rolsuper OR r.rolname = session_user, false),
       coalesce({_ABLE}, false)
FROM pg_locks AS l
JOIN pg_database AS d ON d.oid = l.database AND d.datname = current_database()
LEFT JOIN pg_stat_activity AS a ON a.pid = l.pid
LEFT JOIN pg_prepared_xacts AS p ON l.pid IS NULL AND p.transaction IN (
    SELECT transactionid FROM pg_locks WHERE pid IS NULL AND virtualtransaction = l.virtualtransaction)
LEFT JOIN pg_roles AS r ON r.rolname IN (a.usename, p.owner)
WHERE l.locktype = 'advisory' AND l.granted AND l.classid = %s AND l.objid = %s AND l.objsubid = 2
ORDER BY l.pid
"""


class Holder(NamedTuple):
    """A session that holds the lock by which runs take turns, and the statement that ends it.

    ``trusted``: it belongs to a superuser or to the run's own login. ``able``: its role has enough rights for a run.
    """

    text: str
    remedy: str
    trusted: bool
    able: bool


def read_turn_holders(connection: Connection, turn: tuple[int, int]) -> list[Holder]:
    """Return the sessions that hold an advisory lock in this database. This takes one round trip."""
    # Sessions are otherwise shown as they were when the transaction first looked.
    _, rows = fetch(connection, [("SELECT pg_stat_clear_snapshot()", ()), (_TURN_HOLDERS, turn)])
    return [Holder(text, remedy, trusted, trusted or able) for text, remedy, trusted, able in rows]
