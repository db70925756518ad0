# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Send a batch of commands in one round trip. A transaction begins with its first batch, and not before."""

from __future__ import annotations

from collections.abc import Callable, Generator, Sequence
from contextlib import suppress
from dataclasses import dataclass
from typing import Any, NamedTuple
from weakref import WeakKeyDictionary

from ..common.driver import Connection, psycopg


class Command(NamedTuple):
    """A statement or query with its parameters, as libpq takes them."""

    text: bytes
    values: Sequence[Any] | None = None
    types: Sequence[int] | None = None
    formats: Sequence[int] | None = None


class Opening(NamedTuple):
    """The statements that begin a transaction.

    Attributes:
        on_success: Called with libpq's result of the last one.
        on_error: Called with the error and its statement. It either raises, or sets another opening to try.
    """

    statements: Sequence[str]
    on_success: Callable[[Any], None]
    on_error: Callable[[psycopg.Error, str], None]


@dataclass
class Channel:
    """The state of a connection that libpq does not know.

    Attributes:
        opening: What the next batch must begin with.
        is_rolling_back: Whether the response to a ROLLBACK is yet to be read.
        has_begun: Whether the server has confirmed the beginning of the latest transaction.
        is_pooled: Whether that transaction ran through a connection pooler.
        free_slots: How many more connections the server and the login allowed when this one was identified.
        privileges: The privileges for restricted queries that the latest transaction had when it began. Until then,
            they are those of the connection from which this one was opened.
    """

    opening: Opening | None = None
    is_rolling_back: bool = False
    has_begun: bool = False
    is_pooled: bool = False
    free_slots: int = 0
    privileges: frozenset[str] = frozenset()


_channels: WeakKeyDictionary[Connection, Channel] = WeakKeyDictionary()


def get_channel(connection: Connection) -> Channel:
    """Return the state of a connection."""
    return _channels.setdefault(connection, Channel())


def is_in_transaction(connection: Connection) -> bool:
    """Return whether the next batch would run in a transaction."""
    channel = get_channel(connection)
    is_idle = channel.is_rolling_back or connection.info.transaction_status == psycopg.pq.TransactionStatus.IDLE
    return channel.opening is not None or not is_idle


def run_batch(
    connection: Connection, commands: Sequence[Command], on_result: Callable[[Any], None], *, flush_each: bool = False
) -> None:
    """Run commands in one round trip, or one by one if libpq is older than 14 and has no pipeline mode.

    Args:
        connection: The connection.
        commands: The commands.
        on_result: Called with libpq's result of each command that succeeds, before any notice of the next arrives.
        flush_each: Whether the server sends each result at once. Otherwise, it buffers hundreds of them.

    Raises:
        psycopg.Error: The connection was lost, or a command failed and the server skipped the rest.
        Failure: The transaction could not begin.
    """
    channel = get_channel(connection)
    opening = channel.opening
    unconfirmed = list(opening.statements) if opening else []
    batch = [*(Command(text.encode()) for text in unconfirmed), *commands]
    # Another thread can watch the session while the first command waits, but only once it knows the process ID.
    flushed = range(len(batch)) if flush_each else [len(unconfirmed) - 1]

    def accept(result: Any) -> None:
        if opening is None or not unconfirmed:
            on_result(result)
            return
        del unconfirmed[0]
        if not unconfirmed:
            channel.opening = None
            channel.has_begun = True
            opening.on_success(result)

    try:
        _finish_rollback(connection)
        if psycopg.Pipeline.is_supported():
            _wait(connection, _exchange(connection, batch, flushed, accept))
        else:
            for command in batch:
                _send(connection, command)
                _wait(connection, _receive(connection, accept))
        return
    except psycopg.Error as error:
        if opening is None or not unconfirmed:
            raise
        channel.opening = None
        opening.on_error(error, unconfirmed[0])
    run_batch(connection, commands, on_result, flush_each=flush_each)


def roll_back(connection: Connection, *, wait: bool = True) -> None:
    """End the transaction, if there is one. Without ``wait``, the next batch or ``close`` reads the response."""
    channel = get_channel(connection)
    channel.opening = None
    if connection.closed or not is_in_transaction(connection):
        return
    try:
        if wait:
            connection.execute("ROLLBACK")
        else:
            connection.pgconn.send_query(b"ROLLBACK")
            connection.pgconn.flush()
            channel.is_rolling_back = True
    except psycopg.Error:
        # The server rolls back when it notices that the connection is gone.
        connection.close()


def close(connection: Connection) -> None:
    """Close a connection. If a response were still due, a pooler would discard its connection to the server."""
    try:
        with suppress(psycopg.Error):
            _finish_rollback(connection)
    finally:
        connection.close()


def _finish_rollback(connection: Connection) -> None:
    # The next batch is not sent any earlier, because a pooler may hand the session to another client at this point.
    channel = get_channel(connection)
    if channel.is_rolling_back:
        channel.is_rolling_back = False
        _wait(connection, _receive(connection, lambda _result: None))


def _wait(connection: Connection, exchange: Generator[Any, Any, psycopg.Error | None]) -> None:
    """Run an exchange, and raise its error. If a signal ends the run, psycopg cancels the running command."""
    try:
        error = connection.wait(exchange)
    except KeyboardInterrupt:
        if not connection.closed and (connection.pgconn.pipeline_status or connection.pgconn.is_busy()):
            connection.close()  # The exchange was cut short, so the next response could belong to any command.
        raise
    if error is not None:
        raise error


def _send(connection: Connection, command: Command) -> None:
    connection.pgconn.send_query_params(command.text, command.values, command.types, command.formats)


def _exchange(
    connection: Connection, commands: Sequence[Command], flushed: Sequence[int], on_result: Callable[[Any], None]
) -> Generator[Any, Any, psycopg.Error | None]:
    """Run commands in libpq's pipeline mode, and have the server respond at once to those with a ``flushed`` index.

    psycopg's own pipeline mode processes several results at once, so it cannot tell which statement raised a notice.
    """
    pgconn = connection.pgconn
    pgconn.enter_pipeline_mode()
    for index, command in enumerate(commands):
        _send(connection, command)
        if index in flushed:
            pgconn.send_flush_request()
    pgconn.pipeline_sync()
    error = yield from _receive(connection, on_result)
    if not connection.closed:
        pgconn.exit_pipeline_mode()
    return error


def _receive(connection: Connection, on_result: Callable[[Any], None]) -> Generator[Any, Any, psycopg.Error | None]:
    """Read the responses to everything that was sent, and return the first error."""
    pgconn = connection.pgconn
    status = psycopg.pq.ExecStatus
    encoding = connection.info.encoding
    error = None
    while True:
        try:
            # Read results while sending, or both sides could block on full buffers.
            yield psycopg.waiting.Wait.RW if pgconn.flush() else psycopg.waiting.Wait.R
            pgconn.consume_input()
        except psycopg.OperationalError as lost:
            # If the server terminated the session, its last message says why.
            return error or lost
        # Once is_busy() is false, libpq has delivered the notices that precede the next result, and only those.
        while not pgconn.is_busy():
            result = pgconn.get_result()
            if result is None:
                if not pgconn.pipeline_status or connection.closed:
                    return error
            elif result.status == status.PIPELINE_SYNC:
                return error
            elif result.status == status.FATAL_ERROR:
                error = error or psycopg.errors.error_from_result(result, encoding=encoding)
            elif error is None:
                on_result(result)
