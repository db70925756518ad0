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


class RoundTrips:
    """Counts the round trips that a program waits for, one after the other.

    Requests that are in transit at the same time count once, whether they share a pipeline or use several connections.
    To that end, each request gets the next number after that of the latest answer, and its answer gets the same one.

    Attributes:
        count: The highest number of any answer that has reached a client.
    """

    def __init__(self) -> None:
        self.count = 0
        self._lock = threading.Lock()

    def number_request(self) -> int:
        return self.count + 1

    def record_answer(self, number: int) -> None:
        with self._lock:
            self.count = max(self.count, number)


@contextmanager
def add_latency(socket_path: str, milliseconds: int) -> Iterator[tuple[int, RoundTrips]]:
    """Forward a loopback port to a server's socket, with this round-trip time and unlimited bandwidth.

    Yields:
        The port, and the counter of its round trips.
    """
    trips = RoundTrips()
    one_way = milliseconds / 2000

    class Relay(socketserver.BaseRequestHandler):
        def handle(self) -> None:
            self.request.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            self._latest_request = trips.number_request()
            time.sleep(2 * one_way)  # The TCP handshake.
            trips.record_answer(self._latest_request)
            with socket.socket(socket.AF_UNIX) as server:
                server.connect(socket_path)
                arguments = (server, self.request, one_way, lambda: self._latest_request, trips.record_answer)
                answers = threading.Thread(target=_forward, args=arguments)
                answers.start()
                _forward(self.request, server, one_way, trips.number_request, self._record_request)
                answers.join()

        def _record_request(self, number: int) -> None:
            self._latest_request = number

    class Proxy(socketserver.ThreadingTCPServer):
        # With a full queue, the kernel would delay a connection by a second.
        request_queue_size = 128

    with Proxy(("127.0.0.1", 0), Relay) as proxy:
        threading.Thread(target=proxy.serve_forever, args=(0.01,), daemon=True).start()
        try:
            yield proxy.server_address[1], trips
        finally:
            proxy.shutdown()


def _forward(
    source: socket.socket,
    destination: socket.socket,
    delay: float,
    get_number: Callable[[], int],
    record: Callable[[int], None],
) -> None:
    """Deliver all data ``delay`` seconds after its arrival. Receiving continues meanwhile, so delays do not add up.

    Each packet gets a number from ``get_number`` on arrival, which ``record`` receives just before the delivery.
    """
    in_transit: queue.SimpleQueue[tuple[float, int, bytes] | None] = queue.SimpleQueue()

    def receive() -> None:
        with suppress(OSError):
            while data := source.recv(1 << 20):
                in_transit.put((time.monotonic() + delay, get_number(), data))
        in_transit.put(None)

    threading.Thread(target=receive, daemon=True).start()
    with suppress(OSError):
        while packet := in_transit.get():
            due, number, data = packet
            time.sleep(max(0, due - time.monotonic()))
            record(number)
            destination.sendall(data)
        destination.shutdown(socket.SHUT_WR)
