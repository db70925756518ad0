# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""A throwaway server on which programs are measured."""

from __future__ import annotations

import json
import os
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterable, Iterator, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, NamedTuple

import psycopg

from benchmarks.proxy import RoundTrips, add_latency
from tests.support import servers

DATABASE = "bench"

#: max_locks_per_transaction for plans that do not fit the default lock table.
MORE_LOCKS = 2048

#: Holds the server's data. It must be on disk, because fsync costs nothing in memory.
_SCRATCH = Path("/var/tmp")  # noqa: S108 - the directories in it have random names

#: initdb's defaults, which the test servers override. Autovacuum stays off, because it would count as the CPU time of
#: whichever run it overlaps.
_SETTINGS = """
shared_buffers = '128MB'
synchronous_commit = on
full_page_writes = on
wal_level = replica
max_wal_size = '1GB'
max_parallel_workers_per_gather = 2
dynamic_shared_memory_type = posix
"""

#: The catalogs that hold objects, roles and privileges.
_CATALOGS = (
    "pg_namespace, pg_class, pg_attribute, pg_proc, pg_type, pg_rewrite, pg_depend, pg_default_acl,"
    " pg_authid, pg_auth_members, pg_shdepend, pg_shdescription"
)

_LAUNCHER = Path(__file__).with_name("launch.py")


class Failed(Exception):
    """A measured program failed, or did not do its work."""


class Cost(NamedTuple):
    """The resources that a run used.

    Attributes:
        wall: The elapsed time in seconds.
        client: The CPU time of the program and its children, in seconds.
        server: The CPU time of PostgreSQL, in seconds.
        memory: The peak resident memory of the largest client process, in MB.
        round_trips: The round trips that the program has waited for. They are counted only with latency.
    """

    wall: float
    client: float
    server: float
    memory: float
    round_trips: float


def compute_median(costs: Sequence[Cost]) -> Cost:
    """Return the median of each resource."""
    return Cost(*(round(statistics.median(values), 3) for values in zip(*costs)))


@dataclass(frozen=True)
class Command:
    """A program to measure.

    Attributes:
        arguments: The program and its arguments.
        variables: Environment variables in addition to those that select the server.
        exit_codes: The exit codes of a successful run.
    """

    arguments: list[str]
    variables: dict[str, str] = field(default_factory=dict)
    exit_codes: tuple[int, ...] = (0,)


@dataclass(frozen=True)
class Cluster:
    """A running server.

    Attributes:
        server: The server.
        work: The working directory and the home directory of the measured programs.
        host: The address or socket directory that they connect to.
        port: The port that they connect to.
        trips: The counter of the proxy, if there is one.
    """

    server: servers.Server
    work: Path
    host: str
    port: int
    trips: RoundTrips

    def connect(self, database: str = DATABASE) -> psycopg.Connection[Any]:
        host = self.server.socket_directory
        return psycopg.connect(host=host, port=self.server.port, user="postgres", dbname=database, autocommit=True)

    def execute(self, statements: Iterable[str], database: str = DATABASE) -> None:
        """Run each statement in its own transaction."""
        with self.connect(database) as connection:
            for statement in statements:
                connection.execute(statement)

    def vacuum(self, database: str = DATABASE, *, full: bool = False) -> None:
        """Remove dead catalog rows and flush dirty pages, so that no run pays for its predecessor."""
        self.execute([f"VACUUM (ANALYZE, FULL {full}) {_CATALOGS}", "CHECKPOINT"], database)

    def measure(self, command: Command) -> tuple[Cost, str]:
        """Run a program, and return its cost and its output.

        Raises:
            Failed: The program failed. The message includes all of its output.
        """
        report = self.work / "cost.json"
        trips_before = self.trips.count
        server_before = self._read_cpu_time()
        process = subprocess.run(
            [sys.executable, "-I", "-S", str(_LAUNCHER), str(report), *command.arguments],
            cwd=self.work,
            env={**self._build_environment(), **command.variables},
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            check=False,
        )
        if process.returncode not in command.exit_codes:
            program = " ".join(command.arguments)
            raise Failed(f'"{program}" exited with code {process.returncode}:\n{process.stdout}')
        server_time = self._read_cpu_time() - server_before
        round_trips = self.trips.count - trips_before
        return Cost(server=server_time, round_trips=round_trips, **json.loads(report.read_text())), process.stdout

    def _build_environment(self) -> dict[str, str]:
        """Return an environment without the user's settings for libpq, Ansible and Python."""
        variables = {"PATH": os.environ["PATH"], "HOME": str(self.work), "LC_ALL": "C.UTF-8"}
        address = {"PGHOST": self.host, "PGPORT": str(self.port), "PGDATABASE": DATABASE, "PGSSLMODE": "disable"}
        return {**variables, **self.server.variables, **address}

    def _read_cpu_time(self) -> float:
        """Return the CPU seconds that the server's processes have used, including those that have exited."""
        # A backend that exits while /proc is being read could be counted twice, or not at all.
        time.sleep(0.15)
        postmaster = str(self.server.process.pid)
        ticks = 0
        for path in Path("/proc").glob("[0-9]*/stat"):
            try:
                fields = path.read_text(errors="replace").rpartition(")")[2].split()
            except OSError:
                continue
            # After the program's name, see proc_pid_stat(5): ppid is the second field, then utime to cstime.
            if postmaster in (path.parent.name, fields[1]):
                ticks += sum(map(int, fields[11:15]))
        return ticks / os.sysconf("SC_CLK_TCK")


@contextmanager
def start_cluster(
    version: int, objects: Iterable[str], *, copies: Iterable[str] = (), locks: int | None = None, latency: int = 0
) -> Iterator[Cluster]:
    """Run a new server for the duration of a block.

    Args:
        version: The major version of PostgreSQL.
        objects: Statements that fill the database `DATABASE`.
        copies: The names of further databases with the same contents.
        locks: max_locks_per_transaction, or None for the default.
        latency: The round-trip time for the measured programs in milliseconds. With 0, they use the Unix socket.
    """
    settings = _SETTINGS
    if locks:
        settings += f"max_locks_per_transaction = {locks}\n"
    server = servers.start(version, settings, scratch=_SCRATCH)
    try:
        with tempfile.TemporaryDirectory(prefix="pgar-bench-") as work, ExitStack() as stack:
            cluster = Cluster(server, Path(work), server.socket_directory, server.port, RoundTrips())
            if latency:
                socket_path = f"{server.socket_directory}/.s.PGSQL.{server.port}"
                port, trips = stack.enter_context(add_latency(socket_path, latency))
                cluster = Cluster(server, Path(work), "127.0.0.1", port, trips)
            cluster.execute([f"CREATE DATABASE {DATABASE}"], "postgres")
            cluster.execute(objects)
            cluster.vacuum()
            cluster.execute([f"CREATE DATABASE {name} TEMPLATE {DATABASE}" for name in copies], "postgres")
            # Use fsync only from here on. Syncing the empty files of thousands of tables would take minutes.
            cluster.execute(["CHECKPOINT", "ALTER SYSTEM SET fsync = on", "SELECT pg_reload_conf()"])
            yield cluster
    finally:
        server.stop()
