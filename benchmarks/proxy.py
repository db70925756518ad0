# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""A loopback proxy that adds network latency, and counts round trips."""

from __future__ import annotations

import queue
import socket
import socketserver
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress

from tests.support.traffic import Traffic


@contextmanager
def add_latency(socket_path: str, milliseconds: int) -> Iterator[tuple[int, list[Traffic]]]:
    """Forward a loopback port to a server's socket, with this round-trip time and unlimited bandwidth.

    Yields:
        The port, and a list that receives the traffic of each connection.
    """
    connections: list[Traffic] = []
    one_way = milliseconds / 2000

    class Relay(socketserver.BaseRequestHandler):
        def handle(self) -> None:
            traffic = Traffic()
            connections.append(traffic)
            self.request.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            time.sleep(2 * one_way)  # The TCP handshake.
            with socket.socket(socket.AF_UNIX) as server:
                server.connect(socket_path)
                answers = threading.Thread(target=_forward, args=(server, self.request, one_way, traffic.read_answers))
                answers.start()
                _forward(self.request, server, one_way, traffic.read_requests)
                answers.join()

    with socketserver.ThreadingTCPServer(("127.0.0.1", 0), Relay) as proxy:
        threading.Thread(target=proxy.serve_forever, args=(0.01,), daemon=True).start()
        try:
            yield proxy.server_address[1], connections
        finally:
            proxy.shutdown()


def _forward(source: socket.socket, destination: socket.socket, delay: float, record: Callable[[bytes], None]) -> None:
    """Deliver all data ``delay`` seconds after its arrival. Receiving continues meanwhile, so delays do not add up."""
    in_transit: queue.SimpleQueue[tuple[float, bytes] | None] = queue.SimpleQueue()

    def receive() -> None:
        with suppress(OSError):
            while data := source.recv(1 << 20):
                in_transit.put((time.monotonic() + delay, data))
        in_transit.put(None)

    threading.Thread(target=receive, daemon=True).start()
    with suppress(OSError):
        while packet := in_transit.get():
            due, data = packet
            record(data)
            time.sleep(max(0, due - time.monotonic()))
            destination.sendall(data)
        destination.shutdown(socket.SHUT_WR)
