# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Commit, and find out what became of the transaction if the connection breaks meanwhile."""

from __future__ import annotations

import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress

from ..common.driver import Connection, psycopg
from ..common.failure import Failure
from ..model.options import RunOptions
from .commit_status import read_transaction, read_transaction_status
from .send import failure_from_error
from .transaction import read_only

#: The error for the number of a transaction that a server has not reached. It crashed, or another server took over, so
#: the transaction is not committed there.
_IN_THE_FUTURE = "22023"

#: Seconds to ask for the outcome of a transaction.
_OUTCOME_SECONDS = 10


def commit(connection: Connection, options: RunOptions, *, changed: bool) -> list[str]:
    """Commit, and return warnings. Raises Failure if the transaction is not committed, or if its outcome is unknown.

    If the connection breaks meanwhile, another one asks the server for the outcome, unless nothing was ``changed``.
    """
    transaction, identity = read_transaction(connection) if changed else (None, None)
    notices: list[str] = []
    connection.add_notice_handler(lambda diagnostic: notices.append(diagnostic.message_primary or ""))
    options.committing()
    try:
        with _time_limit(connection, options.statement_timeout):
            connection.execute("COMMIT")
    except psycopg.Error as exc:
        if not connection.closed:
            raise failure_from_error(exc, connection, "COMMIT") from None
    else:
        return [f"the transaction is committed, but the server says: {text}" for text in notices]
    if not changed:
        return []
    outcome = _read_outcome(transaction, identity, options)
    if outcome == "committed":
        return ["the connection broke during COMMIT; asked again, the server says that the transaction was committed"]
    if outcome == "aborted":
        # Parts of the plan can be committed in other databases.
        message = "The connection broke during COMMIT, and its transaction was not applied: run again."
        raise Failure("connection_failed", message)
    raise Failure(
        "outcome_unknown",
        "The connection broke during COMMIT, and the server does not say what became of the transaction. Run again: if "
        "it was committed, the next run has nothing to do.",
    )


@contextmanager
def _time_limit(connection: Connection, seconds: int) -> Iterator[None]:
    """Cancel the COMMIT after so many seconds, 0 for never.

    The server's own statement_timeout does not count while a COMMIT waits for a standby. If it is cancelled then, the
    transaction is committed all the same, with a warning.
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


def _read_outcome(transaction: str | None, identity: tuple[str, ...] | None, options: RunOptions) -> str | None:
    """Return ``committed`` or ``aborted``, None if no server can tell.

    The new connection can lead to another server, on which the number belongs to another transaction.
    """
    if transaction is None or options.reconnect is None:
        return None
    deadline = time.monotonic() + _OUTCOME_SECONDS
    while True:
        try:
            with options.reconnect() as connection, read_only(connection, options):
                _number, current = read_transaction(connection)
                if current not in (None, identity):
                    return None
                status = None if current is None else read_transaction_status(connection, transaction)
            if status in ("committed", "aborted"):
                return status
        except Failure as failure:
            if failure.sqlstate == _IN_THE_FUTURE:
                return "aborted"
            if failure.code != "connection_failed":
                return None
        if time.monotonic() >= deadline:
            return None
        # The server restarts, is still a standby, or has not noticed yet that the first connection is gone.
        time.sleep(1)
