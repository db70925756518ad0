# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Begin the transactions of a run, and let runs in the same database take turns."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import replace

from ..common.driver import Connection, psycopg
from ..common.failure import Failure
from ..common.problems import Problem
from ..model.options import RunOptions
from ..model.quoting import compose, to_text
from ..model.session_settings import (
    ADVISORY_LOCK_KEYS,
    TRY_ADVISORY_LOCK,
    compose_advisory_lock,
    compose_pinned_settings,
    compose_set_role,
    compose_timeouts,
)
from .lock_waits import read_turn_holders
from .queries import fetch
from .send import READS, failure_from_error, send
from .signals import Interrupted

#: Lets the server notice within seconds that the run was killed, also while a statement runs or waits. Only Linux has
#: what this takes; elsewhere the setting is refused.
_NOTICE_A_LOST_CLIENT = """
SELECT set_config('client_connection_check_interval', '2s', true)
WHERE version() ~ 'linux' AND current_setting('client_connection_check_interval', true) IS NOT NULL
"""

#: A standby's answer to BEGIN READ WRITE.
_NOT_IN_RECOVERY = "0A000"

#: The hint if the server ends the session before its first query.
_CUT_SHORT = (
    "If this happens on every run, look for a short idle_session_timeout among the settings of the database and the "
    "login: connect to another database with psql, and use \\drds."
)


def begin(connection: Connection, options: RunOptions) -> bool:
    """Begin a transaction with all settings pinned. Return whether it may write.

    This takes one round trip, or three on a standby. Only a refused BEGIN tells for sure that the server is one: a
    pooler repeats what the server said when the pooler connected.
    """
    if not options.writes:
        # One snapshot for the whole plan, and no statement can write.
        _open(connection, options, "REPEATABLE READ READ ONLY")
        return False
    try:
        # Verification has to see what other sessions do meanwhile.
        _open(connection, options, "READ COMMITTED READ WRITE")
    except Failure as failure:
        if failure.sqlstate != _NOT_IN_RECOVERY:
            raise
        connection.execute("ROLLBACK")
        _open(connection, options, "READ COMMITTED READ ONLY")
        return False
    return True


def _open(connection: Connection, options: RunOptions, mode: str) -> None:
    """Open a transaction, and pin every setting that could change what statements mean: one round trip."""
    sql_ascii = connection.info.parameter_status("server_encoding") == "SQL_ASCII"
    statements = [
        f"BEGIN ISOLATION LEVEL {mode}",
        *compose_pinned_settings(connection.info.server_version // 10000, sql_ascii=sql_ascii),
        compose_set_role(options.session_role),
        *compose_timeouts(options.statement_timeout, options.lock_wait),
        _NOTICE_A_LOST_CLIENT,
    ]
    try:
        send(connection, statements)
    except Failure as failure:
        if failure.code == "connection_failed":
            raise failure.with_hint(_CUT_SHORT) from None
        if failure.code == "insufficient_privilege" and "SET LOCAL ROLE" not in (failure.statement or ""):
            raise failure.with_hint(READS) from None
        if options.session_role and failure.sqlstate in ("22023", "42501", "42704"):
            raise failure.as_problem(_refused_role(connection, options.session_role, failure)) from None
        raise


def _refused_role(connection: Connection, role: str, failure: Failure) -> Problem:
    code, hint = "object_missing", "Check session_role."
    if failure.sqlstate == "42501":
        words = " WITH SET TRUE" if connection.info.server_version >= 160000 else ""
        code = "insufficient_privilege"
        hint = f"Run as a superuser: {to_text(compose(f'GRANT {{}} TO {{}}{words}', role, connection.info.user))}"
    message = f"Cannot become session_role {role}: {failure.message}"
    return Problem(path="session_role", role=role, message=message, hint=hint, code=code)


@contextmanager
def as_failures(connection: Connection) -> Iterator[None]:
    """Raise Failure for the server's errors and for signals."""
    try:
        yield
    except psycopg.Error as exc:
        raise failure_from_error(exc, connection) from None
    except Interrupted as interrupted:
        raise interrupted.failure from None


@contextmanager
def ending(connection: Connection) -> Iterator[None]:
    """End the transaction in any case: roll back what is not committed. Raises Failure for the server's errors."""
    try:
        with as_failures(connection):
            yield
    finally:
        if not connection.closed and connection.info.transaction_status != psycopg.pq.TransactionStatus.IDLE:
            try:
                connection.execute("ROLLBACK")
            except psycopg.Error:
                # The connection broke, and the server rolls back by itself.
                connection.close()


@contextmanager
def read_only(connection: Connection, options: RunOptions) -> Iterator[None]:
    """Run queries in a transaction that cannot write. One that is still open is rolled back before."""
    if connection.info.transaction_status != psycopg.pq.TransactionStatus.IDLE:
        connection.execute("ROLLBACK")
    with ending(connection):
        begin(connection, replace(options, check_mode=True, trial_apply=False))
        yield


def take_turn(connection: Connection, options: RunOptions) -> None:
    """Wait until no other run in this database is between its inspection and its commit.

    This takes one round trip if there is none. The lock belongs to the transaction, so it ends with it, also through a
    pooler. Any login can take it, and without it a run is correct but has to start again more often. So the run goes on
    with a warning if the lock is held by a login that could not do such a run, or for too long by one that is neither a
    superuser nor the run's own. Raises Failure.
    """
    ((free,),) = fetch(connection, [(TRY_ADVISORY_LOCK, ())])[0]
    if free:
        return
    holders = read_turn_holders(connection, ADVISORY_LOCK_KEYS)
    if not holders or any(holder.able for holder in holders):
        try:
            send(
                connection,
                [
                    "SAVEPOINT turn",
                    *compose_advisory_lock(options.lock_timeout),
                    *compose_timeouts(options.statement_timeout, options.lock_wait),
                ],
            )
        except Failure as failure:
            if failure.code != "lock_timeout":
                raise
            connection.execute("ROLLBACK TO turn")
            holders = read_turn_holders(connection, ADVISORY_LOCK_KEYS)
            if not holders or any(holder.trusted for holder in holders):
                raise _no_turn(failure, [holder.text for holder in holders], options.lock_timeout) from None
        else:
            return
    for holder in holders:
        options.warn(
            f"{holder.text} holds the lock by which runs take turns, and this run did not wait for it. "
            f"If that is no run of this collection, end it: {holder.remedy}"
        )


def _no_turn(failure: Failure, holders: Sequence[str], seconds: int) -> Failure:
    who = f", taken by {' and '.join(holders)}" if holders else ""
    return Failure(
        "lock_timeout",
        f"Another run has had the turn in this database for more than {seconds} s{who}",
        sqlstate=failure.sqlstate,
        statement=failure.statement,
        hint="Run again when it is done, or wait longer with lock_timeout.",
    )
