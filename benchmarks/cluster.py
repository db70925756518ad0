# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The benchmark server, whose database either has no grants or is in the scenario's final state."""

from __future__ import annotations

import signal
import time
from collections.abc import Callable
from typing import Any

import psycopg

from benchmarks.endstate import Row, compute, describe_differences, read
from benchmarks.paths import SCRATCH
from benchmarks.scenario import Scenario
from tests.support import servers

DATABASE = "bench"

#: initdb's defaults on a large machine, which the test servers override. Autovacuum is off because its timing is
#: unpredictable; the benchmark vacuums before each measurement instead.
SETTINGS = """
max_connections = 100
shared_buffers = '128MB'
synchronous_commit = on
full_page_writes = on
wal_level = replica
max_wal_senders = 10
max_wal_size = '1GB'
checkpoint_timeout = '5min'
max_parallel_workers_per_gather = 2
dynamic_shared_memory_type = posix
autovacuum = off
"""

#: The catalogs that the tools write to.
_WRITTEN = (
    "pg_namespace", "pg_class", "pg_attribute", "pg_proc", "pg_type", "pg_depend", "pg_default_acl", "pg_init_privs",
    "pg_authid", "pg_auth_members", "pg_shdepend", "pg_shdescription", "pg_db_role_setting", "pg_database",
)  # fmt: skip


class FinalStateMismatch(Exception):
    """A tool did not reach the scenario's final state."""


class Cluster:
    """A server with the objects of one scenario.

    ``locks`` is max_locks_per_transaction, or None for the default. ``thorough`` enables fsync and a cleanup before
    each measurement. Without it, the run is only a smoke test.
    """

    def __init__(
        self,
        version: int,
        scenario: Scenario,
        locks: int | None = None,
        say: Callable[[str], None] = print,
        *,
        thorough: bool = True,
    ) -> None:
        self.version = version
        self.scenario = scenario
        self.locks = locks
        self._say = say
        self._thorough = thorough
        #: "empty", "done", or "" if the database has to be restored.
        self.state = ""
        #: Whether statistics are current and all dirty pages have been flushed.
        self._settled = False
        self._wanted: frozenset[Row] | None = None

    def __enter__(self) -> Cluster:
        began = time.monotonic()
        self.server = servers.start(self.version, self._settings(), scratch=SCRATCH)
        try:
            with self.connect("postgres") as connection:
                connection.execute(f"CREATE DATABASE {DATABASE} TEMPLATE template0")
            with self.connect() as connection:
                for statement in self.scenario.create_objects():
                    connection.execute(statement)
                connection.execute("CHECKPOINT")
                if self._thorough:
                    # Use fsync from here on. Syncing the empty files of thousands of tables would take minutes.
                    connection.execute("ALTER SYSTEM SET fsync = on")
                    connection.execute("SELECT pg_reload_conf()")
            self.state = "empty"
            self.compact()
        except BaseException:
            self.server.stop()
            raise
        self._say(f"PostgreSQL {self.version}, {self.scenario.name}: objects made in {time.monotonic() - began:.1f} s")
        return self

    def __exit__(self, *_error: object) -> None:
        self.server.stop()

    def _settings(self) -> str:
        return SETTINGS + (f"max_locks_per_transaction = {self.locks}\n" if self.locks else "")

    def restart(self, locks: int | None) -> None:
        """Restart the server with another max_locks_per_transaction."""
        self.locks = locks
        self.server.process.send_signal(signal.SIGINT)
        self.server.process.wait(120)
        servers._running.remove(self.server)
        programs = servers.find_binaries(self.version)
        assert programs is not None
        started = servers._start(self.version, programs, self.server.directory, self._settings() + "fsync = on\n")
        if started is None:
            raise servers.ServerError("The server does not start again")
        self.server = started

    @property
    def host(self) -> str:
        return self.server.socket_directory

    @property
    def port(self) -> int:
        return self.server.port

    @property
    def socket(self) -> str:
        return f"{self.host}/.s.PGSQL.{self.port}"

    def connect(self, database: str = DATABASE) -> psycopg.Connection[Any]:
        return psycopg.connect(host=self.host, port=self.port, user="postgres", dbname=database, autocommit=True)

    def read_version(self) -> str:
        with self.connect() as connection:
            return str(connection.execute("SHOW server_version").fetchall()[0][0])

    # States

    def compact(self) -> None:
        """Remove dead rows and flush dirty pages, so that no tool pays for its predecessor."""
        if not self._thorough:
            return
        with self.connect() as connection:
            for catalog in _WRITTEN:
                connection.execute(f"VACUUM FULL ANALYZE pg_catalog.{catalog}")
            connection.execute("CHECKPOINT")
        self._settled = True

    def reset(self) -> None:
        """Drop all roles and their privileges."""
        if self.state != "empty":
            with self.connect() as connection:
                # A backend may still be running a statement from a tool that was killed.
                connection.execute(
                    "SELECT pg_terminate_backend(pid, 60000) FROM pg_stat_activity"
                    " WHERE datname = current_database() AND pid <> pg_backend_pid()"
                )
                rows = connection.execute("SELECT quote_ident(rolname) FROM pg_roles WHERE oid >= 16384").fetchall()
                names = ", ".join(row[0] for row in rows)
                if names:
                    connection.execute(f"DROP OWNED BY {names}")
                    connection.execute(f"DROP ROLE {names}")
            self.state = "empty"
            self.compact()

    def reach_end(self) -> None:
        """Bring the database to the final state, using SQL if the last tool did not."""
        if self.state != "done":
            self.reset()
            with self.connect() as connection:
                for statement in self.scenario.write_shortest_sql():
                    connection.execute(statement)
            self.check_end()
        if not self._settled:
            self.settle()

    def add_drift(self) -> None:
        """Bring the database to the final state, then change the privileges on 1% of the tables."""
        self.reach_end()
        with self.connect() as connection:
            for statement in self.scenario.write_drift():
                connection.execute(statement)
        self.state = ""
        self.settle()

    def undo_drift(self) -> None:
        """Revert the changes of add_drift()."""
        with self.connect() as connection:
            for statement in self.scenario.write_drift_revert():
                connection.execute(statement)
        self.check_end()

    def settle(self) -> None:
        """Refresh statistics and flush dirty pages."""
        if not self._thorough:
            return
        with self.connect() as connection:
            for catalog in _WRITTEN:
                connection.execute(f"VACUUM ANALYZE pg_catalog.{catalog}")
            connection.execute("CHECKPOINT")
        self._settled = True

    def check_end(self) -> None:
        """Compare the privileges with those of the scenario. Raises FinalStateMismatch."""
        if self._wanted is None:
            self._wanted = compute(self.scenario)
        self._settled = False
        with self.connect() as connection:
            state = read(connection)
        if state != self._wanted:
            self.state = ""
            raise FinalStateMismatch("; ".join(describe_differences(self._wanted, state, limit=3)))
        self.state = "done"
