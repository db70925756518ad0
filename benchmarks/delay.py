# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Simulate a remote server by forwarding a TCP socket to a Unix socket with added latency.

Data is delayed by half the latency in each direction, and bandwidth is unlimited. The first data on a connection waits
for one extra round trip, to simulate the TCP handshake.
"""

from __future__ import annotations

import queue
import socket
import threading
import time
from collections.abc import Callable
from dataclasses import dataclass, field

from benchmarks.traffic import Traffic

_CHUNK = 1 << 18


@dataclass
class DelayedLine:
    """Forwards connections to a Unix socket, adding ``delay`` seconds to each round trip."""

    target: str
    delay: float = 0.0
    #: One entry for each connection. Needs `listening`.
    traffic: list[Traffic] = field(default_factory=list)
    listening: bool = False

    def __enter__(self) -> DelayedLine:
        self._listener = socket.create_server(("127.0.0.1", 0))
        self._threads = [threading.Thread(target=self._accept, daemon=True)]
        self._threads[0].start()
        return self

    def __exit__(self, *_error: object) -> None:
        self._listener.shutdown(socket.SHUT_RDWR)
        self._listener.close()
        for thread in self._threads:
            thread.join(30)

    @property
    def port(self) -> int:
        return int(self._listener.getsockname()[1])

    def _accept(self) -> None:
        while True:
            try:
                client, _address = self._listener.accept()
            except OSError:
                return
            server = socket.socket(socket.AF_UNIX)
            try:
                server.connect(self.target)
            except OSError:
                client.close()
                continue
            client.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            traffic = Traffic()
            self.traffic.append(traffic)
            ignore: Callable[[bytes], None] = lambda _data: None  # noqa: E731
            listeners = (traffic.read_requests, traffic.read_answers) if self.listening else (ignore, ignore)
            self._forward(client, server, listeners[0], time.monotonic() + self.delay)
            self._forward(server, client, listeners[1], 0.0)

    def _forward(
        self, source: socket.socket, target: socket.socket, listener: Callable[[bytes], None], earliest: float
    ) -> None:
        waiting: queue.SimpleQueue[tuple[float, bytes]] = queue.SimpleQueue()

        def read() -> None:
            while True:
                try:
                    data = source.recv(_CHUNK)
                except OSError:
                    data = b""
                waiting.put((max(time.monotonic(), earliest) + self.delay / 2, data))
                if not data:
                    return

        def write() -> None:
            while True:
                due, data = waiting.get()
                rest = due - time.monotonic()
                if rest > 0:
                    time.sleep(rest)
                try:
                    if not data:
                        target.shutdown(socket.SHUT_WR)
                        return
                    # Record before forwarding, so that the request is on record by the time the client gets a response.
                    listener(data)
                    target.sendall(data)
                except OSError:
                    return

        for function in (read, write):
            thread = threading.Thread(target=function, daemon=True)
            self._threads.append(thread)
            thread.start()
