# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Open a connection that uses a connection service, and leave the choice of the server to libpq.

``psycopg.connect`` chooses the server itself, from its arguments and variables such as PGHOST, and never reads the
service. Given the service's hosts as arguments, it would try the next one after a rejected login, unlike libpq.
``PGconn.connect`` has neither fault, but blocks signal handlers and other threads. This file therefore uses
``PQconnectStart`` and ``PQconnectPoll``, which leave only the timeout to their caller.
"""

from __future__ import annotations

import os
import selectors
import socket
from collections.abc import Mapping, Sequence
from contextlib import suppress
from types import SimpleNamespace
from typing import Any

from ..common.address import is_socket
from ..common.driver import Connection, psycopg

#: The parameters that list the servers, with one comma-separated item for each.
_ADDRESS_PARAMETERS = ("host", "hostaddr", "port")

#: What an empty item in ``port`` stands for, whatever PGPORT says.
_DEFAULT_PORT = "5432"

#: In seconds. psycopg, and libpq before 17, wait at least that long, and a selector cannot wait much longer.
_MIN_TIMEOUT, _MAX_TIMEOUT = 2, 2_000_000


def connect_with_service(parameters: Mapping[str, Any], default_timeout: int) -> Connection:
    """Connect as ``PQconnectdb`` does: parameters come first, then the service, and then the environment.

    The exception is a search for the primary among the hosts from a parameter or from PGHOST. As without a service,
    it continues after a rejected login, because a standby may not have a new database or password yet.

    Args:
        parameters: libpq parameters. Unless they include ``service``, PGSERVICE names it.
        default_timeout: The seconds to wait for each address if no source has a positive ``connect_timeout``.

    Returns:
        A connection in autocommit mode, without prepared statements.

    Raises:
        psycopg.Error: No server accepted the connection.
    """
    pgconn = start_connecting(parameters)
    task_lists_hosts = "host" in parameters or get_parameter(pgconn, "host") == os.environ.get("PGHOST")
    tries_all = task_lists_hosts and get_parameter(pgconn, "target_session_attrs") in ("primary", "read-write")
    messages: list[str] = []
    try:
        while True:
            has_started = pgconn.status != psycopg.pq.ConnStatus.BAD
            timed_out = has_started and not _wait_for_outcome(pgconn, _read_timeout(pgconn) or default_timeout)
            if pgconn.status == psycopg.pq.ConnStatus.OK:
                break
            others = _list_other_servers(pgconn) if timed_out or (has_started and tries_all) else []
            if timed_out and not others and not messages:
                raise psycopg.errors.ConnectionTimeout("connection timeout expired")
            # While libpq waits for a server, its message ends with the address of that server.
            ending = "timeout expired\n" if timed_out else ""
            messages.append(pgconn.error_message.decode("utf-8", "replace") + ending)
            if not others:
                raise _make_error(pgconn, messages)

            # libpq cannot be told to move on, so start again without that server.
            pgconn.finish()
            addresses = {name: ",".join(values) for name, values in zip(_ADDRESS_PARAMETERS, zip(*others))}
            pgconn = start_connecting({**parameters, **addresses})
    except BaseException:
        pgconn.finish()
        raise

    pgconn.nonblocking = 1
    connection = psycopg.Connection(pgconn)
    connection.autocommit = True
    connection.prepare_threshold = None
    return connection


def get_parameter(pgconn: Any, name: str) -> str:
    """Return the value that libpq has taken from any source for a parameter, or an empty string."""
    return read_parameters(pgconn)[name]


def read_parameters(pgconn: Any) -> dict[str, str]:
    """Return the result of ``get_parameter`` for every parameter."""
    return {option.keyword.decode(): (option.val or b"").decode("utf-8", "replace") for option in pgconn.info}


def start_connecting(parameters: Mapping[str, Any]) -> Any:
    """Return the result of ``PQconnectStart``, which the caller must finish."""
    return psycopg.pq.PGconn.connect_start(psycopg.conninfo.make_conninfo(**parameters).encode())


def _read_timeout(pgconn: Any) -> float | None:
    """Return ``connect_timeout`` in seconds, or None if it sets no limit."""
    text = get_parameter(pgconn, "connect_timeout")
    try:
        seconds = float(text or 0)
    except ValueError:
        raise psycopg.ProgrammingError(f"bad value for connect_timeout: {text!r}") from None
    return min(max(seconds, _MIN_TIMEOUT), _MAX_TIMEOUT) if seconds > 0 else None


def _wait_for_outcome(pgconn: Any, timeout: float) -> bool:
    """Wait until libpq has connected or given up. Return False if a server is silent for ``timeout`` seconds."""
    polling = psycopg.pq.PollingStatus
    events = {polling.READING: selectors.EVENT_READ, polling.WRITING: selectors.EVENT_WRITE}
    status = polling.WRITING
    while status in events:
        # Each address has a socket of its own.
        with selectors.DefaultSelector() as selector:
            selector.register(pgconn.socket, events[status])
            if not selector.select(timeout):
                return False
        status = pgconn.connect_poll()
    return True


def _make_error(pgconn: Any, messages: Sequence[str]) -> Exception:
    """Return an error that, like psycopg's own, has a copy of the attributes of the failed connection."""
    # A new start repeats the failures of earlier hosts. The first message stays intact, so that masking finds a secret
    # that spans lines.
    text = ""
    for message in messages:
        text += "".join(line for line in message.splitlines(keepends=True) if line not in text)
    user, database = get_parameter(pgconn, "user"), get_parameter(pgconn, "dbname")
    failed: Any = SimpleNamespace(error_message=text.encode(), user=user.encode(), db=database.encode())
    return psycopg.OperationalError(text, pgconn=failed)


def _list_other_servers(pgconn: Any) -> list[tuple[str, str, str]]:
    """Return ``list_servers`` without the current one, or none if that cannot be identified."""
    servers = list_servers(pgconn)
    current = ((pgconn.hostaddr or pgconn.host).decode(), pgconn.port.decode() or _DEFAULT_PORT)
    others = [(host, address, port) for host, address, port in servers if (address or host, port) != current]
    return others if len(others) < len(servers) else []


def list_servers(pgconn: Any) -> list[tuple[str, str, str]]:
    """Return the host, address and port of every server that a connection's parameters name."""
    columns = [get_parameter(pgconn, name).split(",") for name in _ADDRESS_PARAMETERS]
    count = max(len(column) for column in columns)
    # libpq has checked that the lists match. A single item is either empty, or the port of all hosts.
    columns = [column * count if len(column) == 1 else column for column in columns]

    servers = []
    for host, hostaddr, port in zip(*columns):
        addresses = [hostaddr]
        if host and not hostaddr and not is_socket(host):
            # The other addresses of the same name may work. If it has none, libpq reports that.
            with suppress(OSError, ValueError):
                addresses = [str(item[4][0]) for item in socket.getaddrinfo(host, None, type=socket.SOCK_STREAM)]
        servers += [(host, address, port or _DEFAULT_PORT) for address in addresses]
    return servers
