# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Commit a transaction, and recover its outcome if the connection drops."""

from __future__ import annotations

import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress

from ..common.driver import Connection, psycopg
from ..common.failure import Cause, Failure
from ..common.findings import Finding
from .commit_status import TransactionIdentity, read_transaction, read_transaction_status
from .database import Database
from .send import failure_from_error

#: How pg_xact_status() rejects an ID that the server has not reached (TransactionIdInRecentPast in xid8funcs.c).
#: The server has crashed or been replaced, so the transaction is not committed there.
_ID_IN_THE_FUTURE = "22023"

#: How long to keep polling for the outcome of a transaction, in seconds.
_RECOVERY_SECONDS = 10


def commit(db: Database, *, changed: bool, interruptible: bool = True) -> list[Finding]:
    """Commit the transaction, recovering the outcome if the connection drops.

    Recovery calls ``pg_xact_status()`` on a new connection. It trusts only the same cluster and timeline, because a
    promoted standby can reuse the transaction ID. Signals are deferred from here on, until the caller resumes them.

    Args:
        db: A connection in an open transaction.
        changed: Whether the transaction has written anything. If not, a lost connection does not matter.
        interruptible: Whether a signal that has already arrived prevents the commit.

    Returns:
        Warnings for the result.

    Raises:
        Failure: The transaction was rolled back or, with the code ``outcome_unknown``, may have been committed.
        Interrupted: A signal arrived before the COMMIT was sent.
    """
    if db.settings.check_mode:
        raise RuntimeError("check mode must not commit")
    connection = db.connection
    transaction = None
    if changed:
        transaction = read_transaction(connection)
    notices: list[str] = []
    connection.add_notice_handler(lambda diagnostic: notices.append(diagnostic.message_primary or ""))
    if interruptible:
        db.journal.signals.defer()

    try:
        with canceled_after(connection, db.settings.statement_timeout):
            connection.execute("COMMIT")
    except psycopg.Error as exc:
        if not connection.closed:
            raise failure_from_error(exc, connection, "COMMIT") from None
    else:
        return [
            Finding.warning("commit_warning", f"the transaction was committed with a warning: {text}")
            for text in notices
        ]

    if transaction is None:
        return []
    status = _recover_status(db, transaction)
    if status == "committed":
        return [
            Finding.warning(
                "commit_recovered",
                "the connection was lost during COMMIT, but the server confirmed that the transaction was committed",
            )
        ]
    if status == "aborted":
        message = "the connection was lost during COMMIT, and the transaction was rolled back"
        raise Failure("connection_failed", message, cause=Cause.LOST, hint="Run the task again.")
    message = "the connection was lost during COMMIT, and the outcome of the transaction is unknown"
    hint = "Run the task again. If the transaction was committed, the next run has nothing to do."
    raise Failure("outcome_unknown", message, hint=hint)


@contextmanager
def canceled_after(connection: Connection, seconds: int) -> Iterator[None]:
    """Cancel the running statement after a number of seconds. 0 means never.

    ``statement_timeout`` does not apply while COMMIT waits for a synchronous standby. Canceling that wait leaves the
    transaction committed locally, with a warning (SyncRepWaitForLSN in syncrep.c).
    """
    if not seconds:
        yield
        return

    def cancel() -> None:
        with suppress(psycopg.Error):
            connection.cancel()

    timer = threading.Timer(seconds, cancel)
    timer.daemon = True
    timer.start()
    try:
        yield
    finally:
        timer.cancel()
        timer.join()


def _recover_status(db: Database, transaction: TransactionIdentity) -> str | None:
    """Return ``committed`` or ``aborted``, or None if no server can tell."""
    if transaction.id is None:
        return None
    deadline = time.monotonic() + _RECOVERY_SECONDS
    while True:
        try:
            with db.follow_failover() as other, other.read_only():
                server = read_transaction(other.connection).server
                if server not in (None, transaction.server):
                    return None
                status = None
                if server is not None:
                    status = read_transaction_status(other.connection, transaction.id)
            if status in ("committed", "aborted"):
                return status
        except Failure as failure:
            if failure.sqlstate == _ID_IN_THE_FUTURE:
                return "aborted"
            if not failure.may_reconnect:
                return None
        if time.monotonic() >= deadline:
            return None
        # The server is restarting, is still a standby, or has not yet noticed that the first connection is gone.
        time.sleep(1)
