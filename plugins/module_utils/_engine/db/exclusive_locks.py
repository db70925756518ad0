# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Run statements that take ACCESS EXCLUSIVE locks, so that in a lock conflict the run is the one that loses.

A session checks for a deadlock once, after waiting for ``deadlock_timeout``, and aborts itself if it finds one
(CheckDeadLock in proc.c). An application that waits for one of our locks is therefore safe if we have stopped waiting
by then. So the tables are locked first, within a fraction of that time in total, and no later wait is allowed to last.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Sequence

from ..common.driver import sql
from ..common.failure import Failure
from ..model.quoting import to_text
from ..model.session_settings import compose_timeouts
from .database import Database
from .queries import fetch
from .send import send

#: Seconds between two checks for blocking sessions, so that several fall within one short wait.
BLOCKER_POLL = 0.03

_ATTEMPTS = 6

#: Seconds between two attempts, in which the queries that queued behind the run can proceed.
_PAUSE = 0.4

#: Milliseconds that a statement may wait for any further lock.
_LATER_WAIT = 10

#: The same, if the plan terminates sessions that block it. A blocker must be seen by two checks in a row.
_LATER_WAIT_TO_TERMINATE = 150

#: query_canceled, which is how ``statement_timeout`` ends a statement.
_CANCELED = "57014"

_DEADLOCK_TIMEOUT = "SELECT setting::int4 FROM pg_settings WHERE name = 'deadlock_timeout'"

# LOCK TABLE accepts no other relations except views, whose tables it would lock as well (RangeVarCallbackForLockTable
# in lockcmds.c). The plan's own statements lock whatever is omitted here.
_LOCKABLE = """
SELECT n.nspname, c.relname FROM pg_class AS c JOIN pg_namespace AS n ON n.oid = c.relnamespace
WHERE c.oid = ANY(%s::oid[]) AND c.relkind IN ('r', 'p') AND c.relpersistence <> 't'
  AND has_schema_privilege(n.oid, 'USAGE') AND has_table_privilege(c.oid, 'UPDATE, DELETE, TRUNCATE')
ORDER BY c.oid
"""


def run_with_exclusive_locks(
    db: Database, relations: Sequence[int], run: Callable[[], None], *, terminates: bool
) -> None:
    """Lock relations and run statements. After a lock timeout, undo both and try again, for about three seconds.

    Args:
        db: A connection in an open transaction, which waits only briefly for locks from then on.
        relations: The OIDs of the relations that the statements lock, as far as they are known.
        run: Runs the statements.
        terminates: Whether another connection may terminate the sessions that block them.

    Raises:
        Failure: With ``lock_timeout`` if the last attempt timed out too, or any other error of the statements.
    """
    ((deadlock_timeout,),), tables = fetch(db.connection, [(_DEADLOCK_TIMEOUT, ()), (_LOCKABLE, (list(relations),))])
    total_wait = max(1, min(deadlock_timeout // 3, db.settings.lock_wait))
    later_wait = min(total_wait, _LATER_WAIT_TO_TERMINATE if terminates else _LATER_WAIT)
    names = ", ".join(f"ONLY {to_text(sql.Identifier(schema, name))}" for schema, name in tables)

    send(db.connection, ["SAVEPOINT unlocked"])
    for attempt in range(1, _ATTEMPTS + 1):
        try:
            # Without waiting, locking needs no time limit, which many thousands of tables could exceed.
            _lock_tables(db, names, 0 if attempt == 1 else total_wait, later_wait)
            run()
        except Failure as failure:
            if failure.code != "lock_timeout" or attempt == _ATTEMPTS:
                raise
            send(db.connection, ["ROLLBACK TO SAVEPOINT unlocked"])
            time.sleep(0 if attempt == 1 else _PAUSE)
        else:
            return


def _lock_tables(db: Database, names: str, wait: int, later_wait: int) -> None:
    """Lock tables within ``wait`` milliseconds in total. ``lock_timeout`` would apply to each table separately."""
    statements = []
    if names:
        lock = f"LOCK TABLE {names} IN ACCESS EXCLUSIVE MODE"
        statements += [f"SET LOCAL statement_timeout = {wait}", lock if wait else f"{lock} NOWAIT"]
    statements += compose_timeouts(db.settings.statement_timeout, later_wait)
    try:
        send(db.connection, statements, plan=True)
    except Failure as failure:
        if failure.sqlstate != _CANCELED:
            raise
        message = "timed out waiting for the locks on the tables that change owners or are dropped"
        hint = "Run the task again when these tables are less busy."
        raise Failure("lock_timeout", message, hint=hint, statement=failure.statement) from None
