# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Imitate a PostgreSQL server that is too old."""

from __future__ import annotations

import socket
import struct
import threading


class OldServer(threading.Thread):
    """Speak enough of the protocol to look like an old PostgreSQL, and record the queries."""

    def __init__(self, version: str) -> None:
        super().__init__(daemon=True)
        self.version = version
        self.queries: list[str] = []
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.port = self.listener.getsockname()[1]

    @staticmethod
    def message(kind: bytes, body: bytes) -> bytes:
        return kind + struct.pack("!i", len(body) + 4) + body

    def run(self) -> None:
        while True:
            try:
                connection, _address = self.listener.accept()
            except OSError:
                return
            with connection, connection.makefile("rb") as stream:
                self.serve(connection, stream)

    def serve(self, connection: socket.socket, stream: object) -> None:
        read = stream.read  # type: ignore[attr-defined]
        ready = self.message(b"Z", b"I")
        while True:
            (length,) = struct.unpack("!i", read(4))
            body = read(length - 4)
            if struct.unpack("!i", body[:4])[0] != 3 << 16:
                # It supports neither SSL nor GSS encryption.
                connection.sendall(b"N")
                continue
            break
        settings = {"server_version": self.version, "client_encoding": "UTF8", "server_encoding": "UTF8",
                    "standard_conforming_strings": "on", "integer_datetimes": "on", "DateStyle": "ISO, MDY"}  # fmt: skip
        answer = self.message(b"R", struct.pack("!i", 0))
        for name, value in settings.items():
            answer += self.message(b"S", f"{name}\0{value}\0".encode())
        connection.sendall(answer + self.message(b"K", struct.pack("!ii", 1, 2)) + ready)
        while True:
            kind = read(1)
            if not kind or kind == b"X":
                return
            (length,) = struct.unpack("!i", read(4))
            body = read(length - 4)
            if kind in b"QP":
                self.queries.append(body.decode(errors="replace").replace("\0", " ").strip())
            if kind in b"QS":
                error = b"SERROR\0C42601\0Msyntax error: this server is too old\0\0"
                connection.sendall(self.message(b"E", error) + ready)
