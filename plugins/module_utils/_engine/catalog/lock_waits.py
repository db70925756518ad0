# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Find the sessions that a run waits for."""

from __future__ import annotations

from typing import List, NamedTuple, Optional, Sequence, Tuple

from ..common.driver import Connection
from .queries import fetch

# A login without pg_read_all_stats sees other sessions' user and application, not what they run.
_SESSION = """
'session ' || a.pid || ' of ' || coalesce(quote_ident(a.usename), 'an unknown role')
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
SELECT coalesce({_SESSION}, 'prepared transaction ' || quote_literal(p.gid) || ' of ' || quote_ident(p.owner)),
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

# If the transaction began at another time, the connection leads to another server behind the same address.
_BLOCKERS = f"""
SELECT coalesce({_SESSION}, p.names, 'a transaction that was prepared'), b.pid,
       coalesce('SELECT pg_terminate_backend(' || a.pid || ')', p.remedy),
       coalesce(EXISTS (SELECT FROM unnest(%s::oid[]) AS loses(oid)
                        WHERE a.usesysid = loses.oid OR NOT r.rolsuper AND pg_has_role(r.oid, loses.oid, 'MEMBER'))
                OR NOT r.rolsuper AND NOT {_ABLE}, false)
FROM (SELECT DISTINCT unnest(pg_blocking_pids(w.pid)) AS pid
      FROM pg_stat_activity AS w
      WHERE w.pid = %s AND (w.xact_start IS NULL OR (extract(epoch FROM w.xact_start) * 1000000)::int8 = %s)) AS b
LEFT JOIN pg_stat_activity AS a ON a.pid = b.pid
LEFT JOIN pg_roles AS r ON r.oid = a.usesysid
JOIN pg_database AS d ON d.datname = current_database()
-- The server does not say which of them it is.
LEFT JOIN (
    SELECT string_agg('prepared transaction ' || quote_literal(gid) || ' of ' || quote_ident(owner), ' or ') AS names,
           string_agg('ROLLBACK PREPARED ' || quote_literal(gid), ' or ') AS remedy
    FROM pg_prepared_xacts
) AS p ON b.pid = 0
ORDER BY b.pid
"""


class Holder(NamedTuple):
    """A session that holds the lock by which runs take turns, and the statement that ends it.

    ``trusted``: it belongs to a superuser or to the run's own login. ``able``: its role has enough rights for a run.
    """

    text: str
    remedy: str
    trusted: bool
    able: bool


class Blocker(NamedTuple):
    """A session that blocks the run, and the statement that ends it.

    ``ends``: the run ends it, because its role loses something by the plan or has no rights in this database.
    """

    text: str
    process: int
    remedy: Optional[str]
    ends: bool


def read_turn_holders(connection: Connection, turn: Tuple[int, int]) -> List[Holder]:
    """Return the sessions that hold an advisory lock in this database. This takes one round trip."""
    # Sessions are otherwise shown as they were when the transaction first looked.
    _, rows = fetch(connection, [("SELECT pg_stat_clear_snapshot()", ()), (_TURN_HOLDERS, turn)])
    return [Holder(text, remedy, trusted, trusted or able) for text, remedy, trusted, able in rows]


def read_blockers(connection: Connection, process: int, began: int, losing: Sequence[int]) -> List[Blocker]:
    """Return the sessions that block a process of the server. This takes one round trip.

    ``began``: when its transaction began, in microseconds since 1970. ``losing``: OIDs of the roles that lose
    something.
    """
    (rows,) = fetch(connection, [(_BLOCKERS, (list(losing), process, began))])
    return [Blocker(*row) for row in rows]


def end_session(connection: Connection, process: int) -> None:
    """End a session. Raises psycopg.Error without the right to do so."""
    fetch(connection, [("SELECT pg_terminate_backend(%s)", (process,))])
