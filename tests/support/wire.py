# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Proxy the protocol between the module and the server, and pause at a chosen statement.

The proxy reads the messages in both directions and counts statements (Execute and Query). At the chosen one, it pauses
both directions, lets the test inject a fault, and then optionally resumes. "After statement N" is therefore exact: the
server has responded to N statements and has not received a byte of the next.
"""

from __future__ import annotations

import select
import shutil
import socket
import struct
import tempfile
import threading
from collections.abc import Callable
from dataclasses import dataclass, field
from pathlib import Path
from typing import NamedTuple

#: A test fails if the stop is not reached or the module hangs for this many seconds.
SECONDS = 60

#: Messages that end a statement: CommandComplete, EmptyQueryResponse, PortalSuspended, ErrorResponse.
_ENDS = frozenset(b"CIsE")


class Stop(NamedTuple):
    """The point at which to pause.

    ``after``: the server has executed statement ``number``, but the module has not seen the response. 0 is the end of
    authentication. ``sent``: the module has sent the statement, but none of it has reached the server. ``part``: half
    of a message has reached the server.
    """

    number: int
    when: str = "after"


@dataclass
class StoppedConnection:
    """A stopped connection for a fault to act on. Its methods are called in the wire's own thread."""

    client: socket.socket
    server: socket.socket
    #: Process ID of the backend.
    backend: int
    #: Returns the data that the module has sent and the server has not received.
    unsent: Callable[[], bytes]
    #: The data that the server has sent and the module has not received.
    unheard: bytes
    #: Lets the server receive the next statement. Only for stops at `sent`.
    advance: Callable[[], None]

    def count_unread_bytes(self) -> int:
        """Return the number of pending bytes in the server's response."""
        try:
            return len(self.server.recv(1 << 20, socket.MSG_PEEK | socket.MSG_DONTWAIT))
        except BlockingIOError:
            return 0

    def deliver(self) -> None:
        """Send the server everything that the module has sent, until the module closes its end."""
        try:
            self.server.sendall(self.unsent())
            while data := self.client.recv(65536):
                self.server.sendall(data)
        except OSError:
            pass

    def relay(self) -> None:
        """Send the module everything that the server sends, until the server closes its end."""
        try:
            self.client.sendall(self.unheard)
            while data := self.server.recv(65536):
                self.client.sendall(data)
        except OSError:
            pass

    def cut(self) -> None:
        """Close the connection to both sides."""
        for side in (self.client, self.server):
            try:
                side.shutdown(socket.SHUT_RDWR)
            except OSError:
                pass


#: Acts on the connection and returns whether it continues.
Fault = Callable[[StoppedConnection], bool]


@dataclass
class _Stream:
    """Split one direction of a connection into messages."""

    typed: bool
    rest: bytes = b""

    def split(self, data: bytes) -> list[bytes]:
        self.rest += data
        messages: list[bytes] = []
        while True:
            head = 1 if self.typed else 0
            if len(self.rest) < head + 4:
                return messages
            size = head + struct.unpack_from("!I", self.rest, head)[0]
            if len(self.rest) < size:
                return messages
            messages.append(self.rest[:size])
            self.rest = self.rest[size:]
            self.typed = True


@dataclass
class Wire:
    """The proxy. It monitors only the first connection, and passes through others, such as one for commit recovery."""

    target: str
    port: int
    stop: Stop | None = None
    fault: Fault | None = None
    #: The module's statements in the order sent.
    texts: list[str] = field(default_factory=list)
    stopped: bool = False
    error: BaseException | None = None

    def __enter__(self) -> Wire:
        # The path of a socket is limited to about a hundred bytes.
        self.directory = Path(tempfile.mkdtemp(prefix="pgar-wire-", dir="/tmp"))
        self._listener = socket.socket(socket.AF_UNIX)
        self._listener.bind(str(self.directory / f".s.PGSQL.{self.port}"))
        self._listener.listen()
        self._watched = False
        self._threads = [threading.Thread(target=self._accept, daemon=True)]
        self._threads[0].start()
        return self

    def __exit__(self, *_error: object) -> None:
        try:
            self._listener.shutdown(socket.SHUT_RDWR)
        except OSError:
            pass
        self._listener.close()
        for thread in self._threads:
            thread.join(SECONDS)
        shutil.rmtree(self.directory, ignore_errors=True)
        if self.error is not None:
            raise self.error

    def _accept(self) -> None:
        while True:
            try:
                client, _address = self._listener.accept()
            except OSError:
                return
            work = self._pass_through if self._watched else self._watch
            self._watched = True
            thread = threading.Thread(target=self._connect, args=(work, client), daemon=True)
            self._threads.append(thread)
            thread.start()

    def _connect(self, work: Callable[[socket.socket, socket.socket], None], client: socket.socket) -> None:
        with client, socket.socket(socket.AF_UNIX) as server:
            try:
                server.connect(f"{self.target}/.s.PGSQL.{self.port}")
                work(client, server)
            except OSError:
                pass  # one side has closed the connection
            except BaseException as error:
                self.error = error

    @staticmethod
    def _pass_through(client: socket.socket, server: socket.socket) -> None:
        other = {client: server, server: client}
        while True:
            for side in select.select([client, server], [], [], SECONDS)[0]:
                data = side.recv(65536)
                if not data:
                    return
                other[side].sendall(data)

    def _watch(self, client: socket.socket, server: socket.socket) -> None:
        _WatchedConnection(self, client, server).run()


class _WatchedConnection:
    """The watched connection."""

    def __init__(self, wire: Wire, client: socket.socket, server: socket.socket) -> None:
        self.wire = wire
        self.client = client
        self.server = server
        self.sending = _Stream(typed=False)
        self.answering = _Stream(typed=True)
        self.backend = 0
        self.ready = False
        self.started = 0
        self.ended = 0
        #: Messages from the module that are held until the pause ends.
        self.queue: list[bytes] = []
        self.unheard = b""
        self.parsed = b""

    def run(self) -> None:
        while True:
            for side in select.select([self.client, self.server], [], [], SECONDS)[0]:
                data = side.recv(65536)
                if not data:
                    return
                if side is self.client:
                    self.queue += self.sending.split(data)
                else:
                    self._pass_answer(data)
            if not self._forward():
                return

    def _pass_answer(self, data: bytes) -> None:
        for message in self.answering.split(data):
            kind = message[0]
            if kind == ord("K"):
                self.backend = struct.unpack_from("!I", message, 5)[0]
            elif kind == ord("Z"):
                self.ready = True
            elif self.ready and kind in _ENDS:
                self.ended += 1
            stop = self.wire.stop
            reached = stop is not None and stop.when == "after" and self.ready and self.ended >= stop.number
            if stop is not None and not self.wire.stopped and reached:
                # Hold the response to this statement.
                self.unheard += message
            else:
                self.client.sendall(message)

    def _forward(self) -> bool:
        """Send the server all messages that may pass. Return whether the connection continues."""
        stop = self.wire.stop
        while True:
            if stop is None or self.wire.stopped:
                queued, self.queue = self.queue, []
                for message in queued:
                    self._record(message)
                self.server.sendall(b"".join(queued))
                return True
            if stop.when == "after" and self.ready and self.started == stop.number:
                return self._inject_fault() if self.ended >= stop.number else True
            if not self.queue:
                return True
            message = self.queue[0]
            begins = message[:1] in (b"P", b"Q") and self.ready
            if begins and stop.when != "after" and self.started + 1 == stop.number:
                size = next((n for n, each in enumerate(self.queue, start=1) if each[:1] in (b"E", b"Q")), 0)
                if self.ended < self.started:
                    self._flush()
                    return True
                return self._inject_fault(size) if size else True
            self._send_one()
            if stop.when == "after" and self.started == stop.number:
                self._flush()

    def _send_one(self) -> None:
        message = self.queue.pop(0)
        self._record(message)
        self.server.sendall(message)

    def _record(self, message: bytes) -> None:
        if not self.ready:
            return
        kind = message[:1]
        if kind == b"P":
            name_end = message.index(b"\0", 5)
            self.parsed = message[name_end + 1 : message.index(b"\0", name_end + 1)]
        elif kind == b"Q":
            self.parsed = message[5:-1]
        if kind in (b"E", b"Q"):
            self.started += 1
            self.wire.texts.append(self.parsed.decode(errors="replace"))

    def _flush(self) -> None:
        """Make the server respond, as a Sync would, without ending the pipeline."""
        self.server.sendall(b"H\0\0\0\4")

    def _inject_fault(self, size: int = 0) -> bool:
        """Run the fault. The next statement has `size` messages."""
        self.wire.stopped = True
        if self.wire.stop is not None and self.wire.stop.when == "part":
            half = len(self.queue[0]) // 2
            self.server.sendall(self.queue[0][:half])
            self.queue[0] = self.queue[0][half:]

        def advance() -> None:
            for _message in range(size):
                self._send_one()
            self._flush()

        assert self.wire.fault is not None
        connection = StoppedConnection(
            self.client,
            self.server,
            self.backend,
            unsent=lambda: b"".join(self.queue) + self.sending.rest,
            unheard=self.unheard + self.answering.rest,
            advance=advance,
        )
        if not self.wire.fault(connection):
            connection.cut()
            return False
        self.client.sendall(self.unheard)
        self.unheard = b""
        return self._forward()
