# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Read statements and round trips from the traffic between a client and the server."""

from __future__ import annotations

import select
import socket
import socketserver
import struct
import tempfile
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field

#: TLS and GSSAPI encryption requests precede the startup message. The response is a single byte.
_ENCRYPTION = frozenset({80877103, 80877104})

_FLUSH = b"H\0\0\0\4"


@dataclass
class Traffic:
    """Parses both directions of a connection.

    A round trip is a response that the client waits for: to an encryption request, an authentication step, a simple
    query, or a Sync, which ends a pipeline. ``trips`` lists the statements of each round trip after authentication.
    """

    statements: list[str] = field(default_factory=list)
    trips: list[list[str]] = field(default_factory=list)
    #: Round trips until the server is ready for the first statement.
    login: int = 0
    _started: bool = False
    _ready: bool = False
    _raw_answers: int = 0
    _sending: bytes = b""
    _answering: bytes = b""
    _parsed: dict[bytes, str] = field(default_factory=dict)
    _bound: str | None = None
    _open: list[str] = field(default_factory=list)

    @property
    def round_trips(self) -> int:
        return self.login + len(self.trips)

    def read_requests(self, data: bytes) -> None:
        """Read data from the client."""
        data, position = self._sending + data, 0
        while True:
            head = 1 if self._started else 0
            if len(data) < position + head + 4:
                break
            end = position + head + int(struct.unpack_from("!I", data, position + head)[0])
            if len(data) < end:
                break
            if self._started:
                self._read_request(data[position : position + 1], data[position + 5 : end])
            else:
                self.login += 1
                if struct.unpack_from("!I", data, position + 4)[0] in _ENCRYPTION:
                    self._raw_answers += 1
                else:
                    self._started = True
            position = end
        self._sending = data[position:]

    def read_answers(self, data: bytes) -> None:
        """Read data from the server."""
        position = min(self._raw_answers, len(data))
        self._raw_answers -= position
        data = self._answering + data
        while len(data) >= position + 5:
            end = position + 1 + int(struct.unpack_from("!I", data, position + 1)[0])
            if len(data) < end:
                break
            if data[position : position + 1] == b"Z":
                if self._ready:
                    self.trips.append(self._open)
                    self._open = []
                self._ready = True
            position = end
        self._answering = data[position:]

    def _read_request(self, kind: bytes, body: bytes) -> None:
        if kind == b"p":
            self.login += 1
        elif kind == b"Q":
            self._add_statement(body[:-1].decode(errors="replace"))
        elif kind == b"P":
            name, text, _rest = body.split(b"\0", 2)
            self._parsed[name] = text.decode(errors="replace")
        elif kind == b"B":
            _portal, name, _rest = body.split(b"\0", 2)
            self._bound = self._parsed.get(name, "")
        elif kind == b"E" and self._bound is not None:
            self._add_statement(self._bound)

    def _add_statement(self, statement: str) -> None:
        self.statements.append(statement)
        self._open.append(statement)


@contextmanager
def record_traffic(socket_directory: str, port: int, flush_delay: float = 0) -> Iterator[tuple[str, list[Traffic]]]:
    """Proxy a server's socket, and provide the proxy's socket directory and the traffic of each connection.

    A Flush message at the end of a request arrives ``flush_delay`` seconds after the rest.
    """
    connections: list[Traffic] = []

    class Relay(socketserver.BaseRequestHandler):
        def handle(self) -> None:
            traffic = Traffic()
            connections.append(traffic)
            with socket.socket(socket.AF_UNIX) as server, suppress(ConnectionError):
                server.connect(f"{socket_directory}/.s.PGSQL.{port}")
                _relay(self.request, server, traffic, flush_delay)

    # The path of a socket is limited to about a hundred bytes.
    with (
        tempfile.TemporaryDirectory(prefix="pgar-wire-", dir="/tmp") as directory,
        socketserver.ThreadingUnixStreamServer(f"{directory}/.s.PGSQL.{port}", Relay) as proxy,
    ):
        threading.Thread(target=proxy.serve_forever, args=(0.01,), daemon=True).start()
        try:
            yield directory, connections
        finally:
            proxy.shutdown()


def _relay(client: socket.socket, server: socket.socket, traffic: Traffic, flush_delay: float) -> None:
    routes = {client: (server, traffic.read_requests), server: (client, traffic.read_answers)}
    while True:
        for source in select.select(list(routes), [], [])[0]:
            data = source.recv(65536)
            if not data:
                return
            destination, record = routes[source]
            record(data)
            if flush_delay and source is client and data.endswith(_FLUSH):
                server.sendall(data.removesuffix(_FLUSH))
                time.sleep(flush_delay)
                data = _FLUSH
            destination.sendall(data)
