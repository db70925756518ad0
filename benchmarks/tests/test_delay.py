# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Check that DelayedLine delays each round trip, but does not limit the bandwidth."""

from __future__ import annotations

import socket
import tempfile
import threading
import time
from collections.abc import Iterator
from pathlib import Path

import pytest

from benchmarks.delay import DelayedLine

#: The tolerance for a busy machine, in seconds.
SLACK = 0.25


@pytest.fixture
def echo_socket() -> Iterator[str]:
    """Return the path of a Unix socket that sends all data back."""
    with tempfile.TemporaryDirectory(prefix="pgar-echo-", dir="/tmp") as directory:
        path = str(Path(directory) / "socket")
        with socket.socket(socket.AF_UNIX) as listener:
            listener.bind(path)
            listener.listen()

            def serve() -> None:
                while True:
                    try:
                        connection, _address = listener.accept()
                    except OSError:
                        return
                    with connection:
                        while data := connection.recv(1 << 16):
                            connection.sendall(data)

            thread = threading.Thread(target=serve, daemon=True)
            thread.start()
            yield path
            listener.shutdown(socket.SHUT_RDWR)
        thread.join(10)


def receive(connection: socket.socket, size: int) -> bytes:
    connection.settimeout(20)
    received = b""
    while len(received) < size:
        data = connection.recv(1 << 16)
        if not data:
            break
        received += data
    return received


@pytest.mark.parametrize("delay", [0.005, 0.02])
def test_first_round_trip_takes_twice_the_delay(echo_socket: str, delay: float) -> None:
    with DelayedLine(echo_socket, delay) as line, socket.create_connection(("127.0.0.1", line.port)) as connection:
        seconds = []
        for _number in range(21):
            began = time.monotonic()
            connection.sendall(b"x")
            assert receive(connection, 1) == b"x"
            seconds.append(time.monotonic() - began)
    assert min(seconds[1:]) >= delay
    # Use the median, because a busy machine can delay individual round trips.
    assert sorted(seconds[1:])[10] < delay + 0.02
    # The other end can accept the connection before the clock starts.
    assert 1.5 * delay < seconds[0] < 2 * delay + SLACK


def test_data_in_flight_is_delayed_concurrently(echo_socket: str) -> None:
    delay, text = 0.2, b"0123456789" * 400_000
    with DelayedLine(echo_socket, delay) as line, socket.create_connection(("127.0.0.1", line.port)) as connection:
        began = time.monotonic()
        sender = threading.Thread(target=connection.sendall, args=(text,))
        sender.start()
        received = receive(connection, len(text))
        seconds = time.monotonic() - began
        sender.join()
    assert received == text
    # With 0.1 s for each chunk, even the largest chunks would take more than a second.
    assert 2 * delay <= seconds < 2 * delay + 1


def test_no_delay(echo_socket: str) -> None:
    with DelayedLine(echo_socket) as line, socket.create_connection(("127.0.0.1", line.port)) as connection:
        began = time.monotonic()
        for _number in range(100):
            connection.sendall(b"x")
            receive(connection, 1)
        assert time.monotonic() - began < 1


def test_connection_close_is_forwarded(echo_socket: str) -> None:
    with DelayedLine(echo_socket, 0.01) as line, socket.create_connection(("127.0.0.1", line.port)) as connection:
        connection.sendall(b"last words")
        connection.shutdown(socket.SHUT_WR)
        assert receive(connection, 100) == b"last words"
