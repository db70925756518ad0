# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Run Debian's PostgreSQL 15 with its packaged extensions, without installing anything on the machine."""

from __future__ import annotations

import os
import shlex
import shutil
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import TextIO

import companions
from layout import hold_lock

from tests.support import servers
from tests.support.harness import Cluster, Database, Runner

VERSION = 15

#: pg_cron must know the name of its database when the server starts.
DATABASE = "app"

_PROGRAMS = ("initdb", "pg_dump", "postgres", "psql")

_SETTINGS = f"""
shared_preload_libraries = 'pg_cron'
cron.database_name = '{DATABASE}'
cron.use_background_workers = on
max_worker_processes = 16
"""


def install(log: TextIO) -> Path:
    """Unpack the server and its extensions once, and return a directory with launchers for its programs.

    Raises:
        companions.Unavailable: This machine cannot fetch the packages.
    """
    home = servers.choose_servers_directory() / "debian"
    programs = home / "bin"
    # The server's user must be able to read the files.
    previous_mask = os.umask(0o022)
    try:
        with hold_lock("debian-server"):
            if not (home / "template").is_dir():
                shutil.rmtree(home, ignore_errors=True)
                root = companions.fetch_debian_postgresql(log, home)
                _link_default_extension_versions(root)
                _write_launchers(root, programs)
                servers.create_template(home)
    finally:
        os.umask(previous_mask)
    return programs


def _link_default_extension_versions(root: Path) -> None:
    """Create the links that the PostGIS package leaves to update-alternatives."""
    extensions = root / f"usr/share/postgresql/{VERSION}/extension"
    for versioned in extensions.glob("*-3.control"):
        link = versioned.with_name(versioned.name.replace("-3.control", ".control"))
        link.symlink_to(versioned.name)


def _write_launchers(root: Path, destination: Path) -> None:
    """Write scripts that run the programs with the libraries that were unpacked with them."""
    directories = sorted({str(library.parent) for library in root.rglob("lib*.so.*")})
    library_path = shlex.quote(os.pathsep.join(directories))
    projections = shlex.quote(str(root / "usr/share/proj"))
    destination.mkdir()
    for name in _PROGRAMS:
        program = shlex.quote(str(root / f"usr/lib/postgresql/{VERSION}/bin" / name))
        launcher = destination / name
        launcher.write_text(f'#!/bin/sh\nLD_LIBRARY_PATH={library_path} PROJ_DATA={projections} exec {program} "$@"\n')
        launcher.chmod(0o755)


class _SingleDatabaseCluster(Cluster):
    def create_database(self) -> str:
        self.connection.execute(f"CREATE DATABASE {DATABASE}")
        return DATABASE


class DebianDatabase(Database):
    """The only application database of a new cluster.

    Attributes:
        programs: The directory that `install` returned.
    """

    def __init__(self, cluster: Cluster, runner: Runner, programs: Path) -> None:
        super().__init__(cluster, runner)
        self.programs = programs

    def run_client(self, program: str, *arguments: str | Path, cwd: Path | None = None) -> str:
        """Run psql or pg_dump as the superuser, check that it succeeds, and return its output."""
        variables = {**os.environ, **self.server.variables, "PGDATABASE": self.name}
        process = subprocess.run(
            [self.programs / program, *arguments],
            check=False,
            cwd=cwd,
            env=variables,
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
        )
        assert process.returncode == 0, process.stderr[-3000:]
        return process.stdout

    def load(self, script: Path, *options: str, cwd: Path | None = None) -> None:
        """Run a psql script as the superuser. It must succeed, unless `options` turn off ON_ERROR_STOP."""
        self.run_client("psql", "-X", "-q", "-v", "ON_ERROR_STOP=1", *options, "-f", script, cwd=cwd)

    def run_as(self, login: str, *statements: str) -> None:
        """Run statements in a new session of this login."""
        with self.connect(login) as session:
            for statement in statements:
                session.execute(statement)


@contextmanager
def start_cluster(programs: Path, runner: Runner) -> Iterator[DebianDatabase]:
    """Start an empty cluster with one database. Both are deleted when the block ends."""
    server = servers.launch_template(programs.with_name("template"), VERSION, _SETTINGS)
    try:
        cluster = _SingleDatabaseCluster(server)
        database = DebianDatabase(cluster, runner, programs)
        with cluster.connection, database.connection:
            yield database
    finally:
        server.stop()
