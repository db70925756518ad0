# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Start PgBouncer in transaction mode in front of a server, for one test."""

from __future__ import annotations

import os
import shutil
import signal
import subprocess
import tempfile
import time
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import psycopg

from tests.support import servers

_CONFIGURATION = """
[databases]
* = host={server.socket_directory} port={server.port}
alias = host={server.socket_directory} port={server.port} dbname=postgres
; Unlike the socket, TCP makes the server ask for a password.
authenticated = host=127.0.0.1 port={server.port} dbname=postgres auth_user=postgres
broken_alias = host={server.socket_directory} port={server.port} dbname=dropped

[pgbouncer]
listen_addr = 127.0.0.1
listen_port = {port}
unix_socket_dir = {directory}
unix_socket_mode = 0777
auth_type = scram-sha-256
auth_file = {directory}/users
pool_mode = transaction
default_pool_size = {size}
max_client_conn = 100
admin_users = postgres
logfile = {directory}/log
"""


@dataclass
class Pooler:
    """A running PgBouncer. The roles in its file, by default `postgres`, log in with `servers.PASSWORD`."""

    directory: Path
    port: int
    process: subprocess.Popen[bytes]

    @property
    def log(self) -> str:
        return (self.directory / "log").read_text(errors="replace")

    @property
    def options(self) -> dict[str, Any]:
        """Return the module's options to connect through it."""
        return {
            "login_unix_socket": str(self.directory),
            "login_port": self.port,
            "login_password": servers.PASSWORD,
        }

    def connect(self, dbname: str, user: str = "postgres") -> psycopg.Connection[Any]:
        return psycopg.connect(
            host=str(self.directory), port=self.port, user=user, password=servers.PASSWORD, dbname=dbname,
            autocommit=True, prepare_threshold=None,
        )  # fmt: skip

    def reload(self, secrets: dict[str, str]) -> None:
        """Replace the other roles in `auth_file`."""
        entries = {"postgres": servers.PASSWORD, **secrets}
        (self.directory / "users").write_text("".join(f'"{user}" "{secret}"\n' for user, secret in entries.items()))
        with self.connect("pgbouncer") as console:
            console.execute("RELOAD")

    def stop(self) -> None:
        if self.process.poll() is None:
            # SIGTERM is its immediate shutdown.
            self.process.send_signal(signal.SIGTERM)
            try:
                self.process.wait(5)
            except subprocess.TimeoutExpired:
                self.process.kill()
                self.process.wait()
        shutil.rmtree(self.directory, ignore_errors=True)


def start(path: Path, server: servers.Server, size: int, users: tuple[str, ...] = ("postgres",)) -> Pooler:
    """Start a PgBouncer with pools of this size."""
    directory = Path(tempfile.mkdtemp(prefix=f"pgar-{os.getpid()}-", dir="/tmp"))
    directory.chmod(0o755)
    port = servers.find_free_port()
    # The server's user may not have access to the directory where it was unpacked.
    own = directory / "pgbouncer"
    shutil.copy(path, own)
    if path.parents[1] not in (Path("/usr"), Path("/usr/local"), Path("/")):
        for library in (path.parents[1] / "lib").rglob("*.so.*"):
            shutil.copy(library, directory / library.name)
    (directory / "users").write_text("".join(f'"{user}" "{servers.PASSWORD}"\n' for user in users))
    configuration = directory / "ini"
    configuration.write_text(_CONFIGURATION.format(server=server, port=port, directory=directory, size=size))
    servers.hand_over(directory, *directory.iterdir())
    process = servers.start_as_server_user(
        str(own), str(configuration), directory=directory, LD_LIBRARY_PATH=str(directory)
    )
    pooler = Pooler(directory, port, process)
    deadline = time.monotonic() + 20
    while time.monotonic() < deadline and process.poll() is None:
        try:
            pooler.connect("postgres").close()
            return pooler
        except psycopg.OperationalError:
            time.sleep(0.05)
    messages = "\n".join(
        file.read_text(errors="replace") for file in (directory / "log", directory / "errors") if file.exists()
    )
    pooler.stop()
    raise servers.ServerError(f"PgBouncer does not start: {messages[-2000:]}")
