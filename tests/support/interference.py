# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Interfere with a run: hold locks that it needs, or break its connection at COMMIT."""

from __future__ import annotations

import socket
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from typing import Any

import psycopg

from tests.support.harness import Database
from tests.support.servers import PASSWORD

#: Acquires the advisory lock that serializes runs.
ACQUIRE_RUN_LOCK = "SELECT pg_advisory_xact_lock(1885823346, 1953854062)"

APP = {"roles": [{"name": "app", "login": True}]}


def holder(db: Database, *statements: str, **options: Any) -> psycopg.Connection[Any]:
    """Open a session in the middle of a transaction."""
    connection = db.connect(autocommit=False, **options)
    for statement in statements:
        connection.execute(statement)
    return connection


def run_while_locked(db: Database, other: psycopg.Connection[Any], manifest: Any, **options: Any) -> Any:
    """Start a run that blocks on the other session, commit that session, and return the run's result."""
    run = db.start_reconcile(manifest, **options)
    for _attempt in range(300):
        if db.query("SELECT 1 FROM pg_locks WHERE NOT granted"):
            break
        assert run.running(), f"it did not wait: {run.result()}"
        time.sleep(0.05)
    other.commit()
    result = run.result()
    assert not result.failed, result
    return result


class Proxy(threading.Thread):
    """Forward connections, and cut the first one at its COMMIT, before or after the server receives it.

    With ``once``, no further connection is accepted.
    """

    def __init__(self, target: tuple[str, int], *, deliver: bool, once: bool = False) -> None:
        super().__init__(daemon=True)
        self.once = once
        self.target = target
        self.deliver = deliver
        self.cut = False
        self.closed_clients: set[socket.socket] = set()
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.port = self.listener.getsockname()[1]

    def run(self) -> None:
        while True:
            try:
                client, _address = self.listener.accept()
            except OSError:
                return
            server = socket.create_connection(self.target)
            threading.Thread(target=self.forward, args=(client, server), daemon=True).start()
            threading.Thread(target=self.send_back, args=(server, client), daemon=True).start()

    def forward(self, client: socket.socket, server: socket.socket) -> None:
        while data := client.recv(65536):
            if b"COMMIT\0" in data and not self.cut:
                self.cut = True
                self.closed_clients.add(client)
                if self.once:
                    self.listener.shutdown(socket.SHUT_RDWR)
                    self.listener.close()
                if self.deliver:
                    server.sendall(data)
                    time.sleep(0.5)
                for side in (server, client):
                    # close() alone would wait for the thread that reads from the socket.
                    with suppress(OSError):
                        side.shutdown(socket.SHUT_RDWR)
                return
            server.sendall(data)
        server.close()

    def send_back(self, server: socket.socket, client: socket.socket) -> None:
        try:
            while data := server.recv(65536):
                if client not in self.closed_clients:
                    client.sendall(data)
        except OSError:
            pass


@contextmanager
def through_proxy(db: Database, *, deliver: bool) -> Iterator[dict[str, Any]]:
    """Yield the task options for a connection through ``Proxy``, and assert afterward that it was cut."""
    proxy = Proxy(("127.0.0.1", db.server.port), deliver=deliver)
    proxy.start()
    try:
        yield {
            "login_host": "127.0.0.1",
            "login_unix_socket": None,
            "login_port": proxy.port,
            "login_password": PASSWORD,
            "ssl_mode": "disable",
        }
    finally:
        proxy.listener.close()
    assert proxy.cut, "the connection was not cut"
