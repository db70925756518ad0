# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Serialize the runs in one database with a transaction-level advisory lock."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from ..common.driver import Connection
from ..common.failure import Failure
from ..common.findings import Finding
from ..model.session_settings import ADVISORY_LOCK_KEYS, TRY_ADVISORY_LOCK, compose_advisory_lock, compose_timeouts
from .database import Database
from .queries import fetch
from .send import send
from .sessions import REFRESH_STATISTICS, SESSION_DESCRIPTION

# Whether role r could plausibly run this collection in database d: it manages roles or owns objects there.
_CAN_RECONCILE = """
(r.rolcreaterole OR pg_has_role(r.oid, d.datdba, 'USAGE')
 OR EXISTS (SELECT FROM pg_class AS c WHERE c.relpersistence <> 't' AND pg_has_role(r.oid, c.relowner, 'USAGE'))
 OR EXISTS (SELECT FROM pg_namespace AS n WHERE n.nspname !~ '^pg_' AND pg_has_role(r.oid, n.nspowner, 'USAGE')))
"""

# A prepared transaction keeps its locks without a session.
_HOLDERS = f"""
SELECT coalesce({SESSION_DESCRIPTION},
                'prepared transaction ' || quote_literal(p.gid) || ' of ' || quote_ident(p.owner)),
       coalesce('SELECT pg_terminate_backend(' || a.pid || ')', 'ROLLBACK PREPARED ' || quote_literal(p.gid)),
       coalesce(r.rolsuper OR r.rolname = session_user, false),
       coalesce({_CAN_RECONCILE}, false)
FROM pg_locks AS l
JOIN pg_database AS d ON d.oid = l.database AND d.datname = current_database()
LEFT JOIN pg_stat_activity AS a ON a.pid = l.pid
LEFT JOIN pg_prepared_xacts AS p ON l.pid IS NULL AND p.transaction IN (
    SELECT transactionid FROM pg_locks WHERE pid IS NULL AND virtualtransaction = l.virtualtransaction)
LEFT JOIN pg_roles AS r ON r.rolname IN (a.usename, p.owner)
WHERE l.locktype = 'advisory' AND l.granted AND l.classid = %s AND l.objid = %s AND l.objsubid = 2
ORDER BY l.pid
"""


class _Holder(NamedTuple):
    """A session or prepared transaction that holds the lock.

    Attributes:
        description: Its process ID, role and application, for messages.
        remedy: The statement with which an operator can remove it.
        trusted: Whether it belongs to a superuser or to the admin login.
        can_reconcile: Whether its role has enough privileges to be running this collection.
    """

    description: str
    remedy: str
    trusted: bool
    can_reconcile: bool


def acquire_advisory_lock(db: Database) -> None:
    """Wait until no other run in this database is between its inspection and its commit.

    Any login can take an advisory lock, so the lock must not let an unprivileged role block access changes. Without
    it, a run is still correct but may need more retries. The run therefore continues with a warning if the holder
    could not be running this collection, or if an untrusted holder exceeds ``lock_timeout``.

    The lock ends with the transaction, so it works through a pooler. If it is free, this takes one round trip,
    which also begins the transaction. A transaction that cannot write, as on a standby, takes no lock.

    Raises:
        Failure: A superuser or the admin login has held the lock for longer than ``lock_timeout``.
    """
    (rows,) = fetch(
        db.connection, [(f"{TRY_ADVISORY_LOCK} WHERE current_setting('transaction_read_only') = 'off'", ())]
    )
    if rows != [(False,)]:
        return

    holders = _read_holders(db.connection)
    if not holders or any(holder.trusted or holder.can_reconcile for holder in holders):
        timeout = _wait_for_lock(db)
        if timeout is None:
            return
        holders = _read_holders(db.connection)
        if not holders or any(holder.trusted for holder in holders):
            raise _describe_timeout(timeout, holders, db.settings.lock_timeout)

    for holder in holders:
        db.report(
            Finding.warning(
                "advisory_lock_skipped",
                f"{holder.description} holds the reconciliation advisory lock, so this run continued without it. "
                f"If it is not another run of this collection, terminate it: {holder.remedy}",
            )
        )


def _wait_for_lock(db: Database) -> Failure | None:
    """Wait for the lock, and return the error if that times out. The transaction remains usable."""
    settings = db.settings
    restore_timeouts = compose_timeouts(settings.statement_timeout, settings.lock_wait)
    statements = [*compose_advisory_lock(settings.lock_timeout), *restore_timeouts]
    try:
        send(db.connection, ["SAVEPOINT advisory_lock", *statements, "RELEASE advisory_lock"])
    except Failure as failure:
        if failure.code != "lock_timeout":
            raise
        db.connection.execute("ROLLBACK TO advisory_lock")
        db.connection.execute("RELEASE advisory_lock")
        return failure
    return None


def _read_holders(connection: Connection) -> list[_Holder]:
    _refreshed, rows = fetch(connection, [(REFRESH_STATISTICS, ()), (_HOLDERS, ADVISORY_LOCK_KEYS)])
    return [_Holder(*row) for row in rows]


def _describe_timeout(timeout: Failure, holders: Sequence[_Holder], seconds: int) -> Failure:
    message = f"timed out after {seconds} s waiting for the reconciliation advisory lock"
    if holders:
        descriptions = " and ".join(holder.description for holder in holders)
        message += f", which is held by {descriptions}"
    hint = "Run again when the other run has finished, or increase lock_timeout."
    return Failure("lock_timeout", message, sqlstate=timeout.sqlstate, statement=timeout.statement, hint=hint)
