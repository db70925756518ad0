# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Identify the sessions that block a statement.

``pg_blocking_pids`` works only while the statement waits, so a thread polls it on a second connection.
"""

from __future__ import annotations

import threading
from collections.abc import Callable, Container, Iterator, Sequence
from contextlib import contextmanager, suppress
from typing import NamedTuple

from ..common.failure import Failure
from ..common.privileges import STORE_SCHEMA
from .capacity import Slots
from .database import Database
from .queries import fetch
from .sessions import SESSION_DESCRIPTION, Session, terminate_sessions

_IN_THIS_DATABASE = "l.database = (SELECT oid FROM pg_database WHERE datname = current_database())"

# A lock counts as explicit unless it has a mode that SELECT, pg_dump, DML, VACUUM or ANALYZE would take.
# A lock that is only requested counts, because later requests queue behind it. Process 0 is a prepared transaction.
_DESCRIBE = f"""
SELECT b.pid, coalesce(a.usesysid::int8, 0), a.usename,
       coalesce({SESSION_DESCRIPTION}, p.names, 'session ' || b.pid),
       coalesce('SELECT pg_terminate_backend(' || a.pid || ')', p.remedy),
       coalesce(r.rolsuper OR r.rolname IN (session_user, current_user), false),
       EXISTS (SELECT FROM pg_locks AS l
               JOIN pg_class AS c ON c.oid = l.relation JOIN pg_namespace AS n ON n.oid = c.relnamespace
               WHERE l.pid = b.pid AND l.locktype = 'relation' AND n.nspname = '{STORE_SCHEMA}' AND {_IN_THIS_DATABASE}
                 AND l.mode NOT IN ('AccessShareLock', 'SIReadLock', 'RowExclusiveLock', 'ShareUpdateExclusiveLock'))
FROM blocking AS b
LEFT JOIN pg_stat_activity AS a ON a.pid = b.pid
LEFT JOIN pg_roles AS r ON r.oid = a.usesysid
LEFT JOIN (
    SELECT string_agg('prepared transaction ' || quote_literal(gid) || ' of ' || quote_ident(owner), ' or ') AS names,
           string_agg('ROLLBACK PREPARED ' || quote_literal(gid), ' or ') AS remedy
    FROM pg_prepared_xacts
) AS p ON b.pid = 0
ORDER BY b.pid
"""

# Behind a load balancer, the second connection can reach a server on which the process ID belongs to another login.
_BLOCKERS = f"""
WITH blocking AS (
    SELECT DISTINCT unnest(pg_blocking_pids(pid)) AS pid FROM pg_stat_activity
    WHERE pid = %s AND usename = session_user AND datname = current_database()
) {_DESCRIBE}
"""

_READ_BLOCKERS = f"""
WITH blocking AS (
    SELECT DISTINCT coalesce(l.pid, 0) AS pid FROM pg_locks AS l
    WHERE l.locktype = 'relation' AND l.mode = 'AccessExclusiveLock' AND (l.database = 0 OR {_IN_THIS_DATABASE})
) {_DESCRIBE}
"""

# Ordinary statements take none of these modes on a system catalog. Shared catalogs have the database 0.
_CATALOG_LOCKERS = f"""
WITH blocking AS (
    SELECT DISTINCT l.pid FROM pg_locks AS l
    WHERE l.locktype = 'relation' AND l.relation < 16384 AND (l.database = 0 OR {_IN_THIS_DATABASE})
      AND l.mode IN ('ShareLock', 'ShareRowExclusiveLock', 'ExclusiveLock', 'AccessExclusiveLock')
) {_DESCRIBE}
"""


class Blocker(NamedTuple):
    """A session or prepared transaction that the run waits for.

    Attributes:
        process: The process ID, or 0 for a prepared transaction.
        role_oid: The OID of the session's role, or 0.
        role: The name of that role, if it exists.
        description: The process ID, role and application, for messages.
        remedy: The statement with which an operator can remove it.
        privileged: Whether the role is a superuser or the admin login.
        locks_state_table: Whether it holds or has requested an explicit lock on a state table.
    """

    process: int
    role_oid: int
    role: str | None
    description: str
    remedy: str | None
    privileged: bool
    locks_state_table: bool


@contextmanager
def watch_blockers(
    db: Database, get_process: Callable[[], int], find_reason: Callable[[Blocker], str | None], slots: Slots
) -> Iterator[None]:
    """Watch a session's lock waits while the block runs, and name the blockers if it fails with ``lock_timeout``.

    Args:
        db: The watched connection.
        get_process: Returns ``Transaction.process`` for that connection, without using it.
        find_reason: Returns why a blocker may be terminated, or None if it must not be.
        slots: Where the second connection has to find room.
    """
    watcher = _Watcher(db, get_process, find_reason, slots)
    watcher.start()
    try:
        yield
    except Failure as failure:
        raise _with_blockers(failure, watcher.blockers) from None
    finally:
        watcher.stop()


def name_read_blockers(failure: Failure, db: Database) -> Failure:
    """Add the likely blockers to the lock timeout of a query, which only ACCESS EXCLUSIVE locks can block."""
    if failure.code != "lock_timeout" or failure.statement is not None or failure.blockers:
        return failure
    with suppress(Failure), db.read_only():
        (rows,) = fetch(db.connection, [(_READ_BLOCKERS, ())])
        return _with_blockers(failure, [Blocker(*row) for row in rows])
    return failure


def terminate_catalog_lockers(db: Database, roles: Container[str | None], reason: str) -> None:
    """Terminate the sessions of these roles that lock a system catalog, unless that lock prevents even finding them."""
    with suppress(Failure), db.read_only():
        (rows,) = fetch(db.connection, [(_CATALOG_LOCKERS, ())])
        blockers = [blocker for blocker in map(Blocker._make, rows) if blocker.role in roles and not blocker.privileged]
        terminate_sessions(db, {Session(each.process, each.role_oid, each.description): reason for each in blockers})


class _Watcher(threading.Thread):
    def __init__(
        self, db: Database, get_process: Callable[[], int], find_reason: Callable[[Blocker], str | None], slots: Slots
    ) -> None:
        super().__init__(daemon=True)
        self.blockers: list[Blocker] = []
        self._db = db
        # The thread must not touch the watched connection, which is busy.
        self._database_name = db.connection.info.dbname
        self._get_process = get_process
        self._find_reason = find_reason
        self._slots = slots
        self._finished = threading.Event()
        self._terminating = threading.Lock()

    def stop(self) -> None:
        """Prevent further terminations, and wait until any in progress has been reported."""
        with self._terminating:
            self._finished.set()

    def run(self) -> None:
        # Most statements finish before a second connection is worth opening.
        if self._finished.wait(2 * self._db.settings.blocker_poll):
            return
        with self._slots.observing(self._finished.is_set):
            if not self._finished.is_set():
                self._watch()

    def _watch(self) -> None:
        # Without a second connection, the statement simply times out.
        with suppress(Failure), self._db.connect_to(self._database_name) as observer:
            previous: set[int] = set()
            while not self._finished.wait(self._db.settings.blocker_poll):
                with observer.read_only():
                    previous = self._poll(observer, previous)

    def _poll(self, observer: Database, previous: set[int]) -> set[int]:
        """Return the blocking processes. Only those that also blocked in the ``previous`` poll can be terminated."""
        (rows,) = fetch(observer.connection, [(_BLOCKERS, (self._get_process(),))])
        current = [Blocker(*row) for row in rows]
        self.blockers = current or self.blockers
        reasons = {}
        for blocker in current:
            reason = self._find_reason(blocker)
            if reason is not None and blocker.process in previous:
                reasons[Session(blocker.process, blocker.role_oid, blocker.description)] = reason
        with self._terminating:
            if not self._finished.is_set():
                terminate_sessions(observer, reasons)
        return {blocker.process for blocker in current}


def _with_blockers(failure: Failure, blockers: Sequence[Blocker]) -> Failure:
    if failure.code != "lock_timeout" or not blockers:
        return failure
    named = failure.with_blockers([blocker.description for blocker in blockers])
    remedies = "; ".join(blocker.remedy for blocker in blockers if blocker.remedy)
    if not remedies:
        return named
    return named.with_hint(f"Wait for the blocking transaction to finish and run again, or terminate it: {remedies}")
