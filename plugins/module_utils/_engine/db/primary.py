# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Find the primary among several servers by asking each of them.

libpq trusts the ``in_hot_standby`` that is announced at login, which a pooler can keep from before a switchover.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from contextlib import suppress
from typing import Any

from ..common.driver import Connection, psycopg
from ..common.failure import Cause, Failure
from .batch import close
from .connection_hints import NO_PRIMARY, classify
from .connection_service import list_servers, start_connecting
from .queries import fetch
from .settings import ConnectionSettings
from .transaction import Transaction, rolled_back_on_exit

#: The query that rules out a server, for each value of ``target_session_attrs`` that asks for a primary.
_IS_UNSUITABLE = {
    "primary": "SELECT pg_is_in_recovery()",
    "read-write": "SELECT pg_is_in_recovery() OR current_setting('default_transaction_read_only')::bool",
}

ANY_SERVER = {"target_session_attrs": "any"}


def asks_for_primary(target: str) -> bool:
    """Return whether a value of ``target_session_attrs`` rules out standbys."""
    return target in _IS_UNSUITABLE


def connect_to_primary(
    open_connection: Callable[[Mapping[str, Any]], Connection], parameters: Mapping[str, Any], target: str
) -> Connection:
    """Connect to a primary. For the target ``any``, a standby will do if the other servers include none.

    Raises:
        psycopg.Error: No server is suitable.
    """
    servers = _list_servers(parameters)
    if target == "any" and len(servers) < 2:
        return open_connection(parameters)
    query = _IS_UNSUITABLE.get(target, _IS_UNSUITABLE["primary"])
    error: Exception = psycopg.OperationalError("no server is a primary: server is in hot standby mode")
    try:
        if first := _keep_if_suitable(open_connection(parameters), query):
            return first
    except psycopg.Error as failed:
        if classify(str(failed))[1] is Cause.REJECTED or not NO_PRIMARY.search(str(failed)):
            raise
        error = failed
    for host, address, port in servers:
        with suppress(psycopg.Error):
            other = open_connection({**parameters, **ANY_SERVER, "host": host, "hostaddr": address, "port": port})
            if primary := _keep_if_suitable(other, query):
                return primary
    if target == "any":
        return open_connection(parameters)
    raise error


def _list_servers(parameters: Mapping[str, Any]) -> list[tuple[str, str, str]]:
    # libpq rejects the mode after it has read the service, and before it looks up a host.
    pgconn = start_connecting({**parameters, "sslmode": "none", "password": "none"})
    try:
        return list_servers(pgconn)
    finally:
        pgconn.finish()


def _keep_if_suitable(connection: Connection, query: str) -> Connection | None:
    """Return the connection, or close it. A pooler accepts a login even if its server is down."""
    with suppress(Failure), rolled_back_on_exit(connection, read_only=True):
        Transaction(connection, ConnectionSettings(check_mode=True), read_only=True)
        if fetch(connection, [(query, ())]) == [[(False,)]]:
            return connection
    close(connection)
    return None
