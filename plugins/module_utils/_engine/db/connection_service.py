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

import selectors
import socket
from collections.abc import Mapping
from contextlib import ExitStack, suppress
from types import SimpleNamespace
from typing import Any

from ..common.driver import Connection, psycopg

#: The parameters that list the servers, with one comma-separated item for each.
_ADDRESS_PARAMETERS = ("host", "hostaddr", "port")


def connect_with_service(parameters: Mapping[str, Any], default_timeout: int) -> Connection:
    """Connect as ``PQconnectdb`` does: parameters come first, then the service, and then the environment.

    Args:
        parameters: libpq parameters. Unless they include ``service``, PGSERVICE names it.
        default_timeout: The seconds to wait for each address if no source has a positive ``connect_timeout``.

    Returns:
        A connection in autocommit mode, without prepared statements.

    Raises:
        psycopg.Error: No server accepted the connection.
    """
    while True:
        pgconn = psycopg.pq.PGconn.connect_start(psycopg.conninfo.make_conninfo(**parameters).encode())
        with ExitStack() as on_failure:
            on_failure.callback(pgconn.finish)
            if _wait_until_connected(pgconn, _read_timeout(pgconn) or default_timeout):
                on_failure.pop_all()
                break
            # libpq cannot be told to move on, so start again without the address that has timed out.
            others = _list_other_servers(pgconn)
        if not others:
            raise psycopg.errors.ConnectionTimeout("connection timeout expired")
        parameters = dict(parameters)
        for name, values in zip(_ADDRESS_PARAMETERS, zip(*others)):
            parameters[name] = ",".join(values)

    pgconn.nonblocking = 1
    connection = psycopg.Connection(pgconn)
    connection.autocommit = True
    connection.prepare_threshold = None
    return connection


def get_parameter(pgconn: Any, name: str) -> str:
    """Return the value that libpq has taken from any source for a parameter, or an empty string."""
    values = {option.keyword.decode(): option.val for option in pgconn.info}
    return str((values[name] or b"").decode("utf-8", "replace"))


def _read_timeout(pgconn: Any) -> float:
    """Return ``connect_timeout`` in seconds, or 0 if it sets no limit."""
    text = get_parameter(pgconn, "connect_timeout")
    try:
        return max(float(text or 0), 0)
    except ValueError:
        raise psycopg.ProgrammingError(f"bad value for connect_timeout: {text!r}") from None


def _wait_until_connected(pgconn: Any, timeout: float) -> bool:
    """Let libpq try its servers, and return False if one of them is silent for ``timeout`` seconds.

    Raises:
        psycopg.OperationalError: libpq has given up.
    """
    polling = psycopg.pq.PollingStatus
    status = polling.FAILED if pgconn.status == psycopg.pq.ConnStatus.BAD else polling.WRITING
    while status in (polling.READING, polling.WRITING):
        # Each address has a socket of its own.
        with selectors.DefaultSelector() as selector:
            event = selectors.EVENT_READ if status == polling.READING else selectors.EVENT_WRITE
            selector.register(pgconn.socket, event)
            if not selector.select(timeout):
                return False
        status = pgconn.connect_poll()
    if status == polling.OK:
        return True
    # Like psycopg's own errors, this one has a copy of the attributes, because the connection will be closed.
    user, database = get_parameter(pgconn, "user"), get_parameter(pgconn, "dbname")
    failed: Any = SimpleNamespace(error_message=pgconn.error_message, user=user.encode(), db=database.encode())
    raise psycopg.OperationalError(pgconn.error_message.decode("utf-8", "replace"), pgconn=failed)


def _list_other_servers(pgconn: Any) -> list[tuple[str, str, str]]:
    """Return the host, address and port of every server but the current one, or none if that cannot be identified."""
    columns = [get_parameter(pgconn, name).split(",") for name in _ADDRESS_PARAMETERS]
    count = max(len(column) for column in columns)
    # libpq has checked that the lists match. A single item is either empty, or the port of all hosts.
    columns = [column * count if len(column) == 1 else column for column in columns]

    servers = []
    for host, hostaddr, port in zip(*columns):
        addresses = [hostaddr]
        if host and not hostaddr and not host.startswith(("/", "@")):
            # The other addresses of the same name may work. If it has none, libpq reports that.
            with suppress(OSError, ValueError):
                addresses = [str(item[4][0]) for item in socket.getaddrinfo(host, None, type=socket.SOCK_STREAM)]
        servers += [(host, address, port) for address in addresses]

    current = ((pgconn.hostaddr or pgconn.host).decode(), pgconn.port.decode())
    others = [(host, address, port) for host, address, port in servers if (address or host, port) != current]
    return others if len(others) < len(servers) else []
