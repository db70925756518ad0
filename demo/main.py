# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The demo's command line: run the walkthrough, or start and stop a server to experiment with."""

from __future__ import annotations

import argparse
import io
import json
import os
import shlex
import shutil
import signal
import socket
import subprocess
import sys
import time
from dataclasses import asdict, dataclass
from pathlib import Path

from console import BOLD, ERROR, echo
from shop import DATABASE, DemoError, Shop
from walkthrough import run_walkthrough
from workspace import (
    ANSIBLE_HOME,
    COLLECTION_DIR,
    DEMO_DIR,
    OUTPUT_DIR,
    WORK_DIR,
    build_playbook_variables,
    prepare_workspace,
)

# The demo installs and starts PostgreSQL with the same code as the tests.
sys.path.append(str(COLLECTION_DIR / "tests" / "support"))

import servers

POSTGRESQL_VERSION = 18

#: Accept connections only on the Unix-domain socket.
SERVER_SETTINGS = "listen_addresses = ''"

SERVER_FILE = WORK_DIR / "server.json"
REPORT_FILE = OUTPUT_DIR / "localhost" / f"{DATABASE}.html"


@dataclass(frozen=True)
class BackgroundServer:
    """A server that outlives the command that started it.

    Attributes:
        pid: The process that supervises the server. On SIGTERM, it stops the server and deletes its data.
        connection: The libpq environment variables that identify the server.
    """

    pid: int
    connection: dict[str, str]


def run_demo() -> None:
    """Run the walkthrough on a temporary server, and print the path of the report."""
    # A plan or report from an earlier run describes a cluster that no longer exists.
    shutil.rmtree(OUTPUT_DIR)
    OUTPUT_DIR.mkdir()

    server = servers.start(POSTGRESQL_VERSION, SERVER_SETTINGS)
    try:
        shop = Shop(server.variables, servers.install_psql())
        shop.create()
        run_walkthrough(shop)
    finally:
        server.stop()

    echo()
    echo("The server has been stopped and its data deleted. To see who has access to what, open the HTML report:")
    echo(f"  {REPORT_FILE}", BOLD)


def start_server() -> None:
    """Start a background server unless one is running, and print instructions for using it."""
    server = find_background_server()
    if server is None:
        server = launch_background_server()

    echo(f"PostgreSQL {POSTGRESQL_VERSION} is running. To connect to the demo database:", BOLD)
    print_exports({**server.connection, "PGDATABASE": DATABASE})
    print_command(servers.install_psql())
    echo("To run the playbook in the same shell:", BOLD)
    print_exports(build_playbook_variables())
    print_command(sys.executable, "-m", "ansible", "playbook", DEMO_DIR / "site.yml", "--check", "--diff")
    echo("To stop the server and delete its data:", BOLD)
    print_command(sys.executable, "-B", DEMO_DIR / "main.py", "stop")


def print_exports(variables: dict[str, str]) -> None:
    for name, value in variables.items():
        echo(f"  export {name}={shlex.quote(value)}")


def print_command(*words: str | Path) -> None:
    echo(f"  {shlex.join(map(str, words))}")


def launch_background_server() -> BackgroundServer:
    """Start a server in its own process, create the demo database, and record the server in SERVER_FILE."""
    servers.prepare([POSTGRESQL_VERSION])
    command = [sys.executable, "-B", servers.__file__, "run", str(POSTGRESQL_VERSION), "--settings", SERVER_SETTINGS]
    log_file = WORK_DIR / "server.log"
    with log_file.open("wb") as log:
        # A new session keeps a later Ctrl-C in this terminal from stopping the server.
        process = subprocess.Popen(
            command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=log, text=True, start_new_session=True
        )

    try:
        connection = read_connection(process)
        if not connection:
            raise DemoError(f"could not start the server: {log_file.read_text(errors='replace').strip()}")
        Shop(connection, servers.install_psql()).create()
        server = BackgroundServer(process.pid, connection)
        SERVER_FILE.write_text(json.dumps(asdict(server)), encoding="utf-8")
    except BaseException:
        process.terminate()
        process.wait()
        raise
    return server


def read_connection(process: subprocess.Popen[str]) -> dict[str, str]:
    """Wait for the supervisor to print its libpq variables. The result is empty if it exits first."""
    connection: dict[str, str] = {}
    if process.stdout is None:
        return connection
    for assignment in process.stdout.readline().split()[1:]:
        name, value = assignment.split("=", 1)
        connection[name] = value
    return connection


def find_background_server() -> BackgroundServer | None:
    """Return the server recorded in SERVER_FILE, or None if there is none or it no longer accepts connections."""
    if not SERVER_FILE.exists():
        return None
    server = BackgroundServer(**json.loads(SERVER_FILE.read_text(encoding="utf-8")))
    socket_path = f"{server.connection['PGHOST']}/.s.PGSQL.{server.connection['PGPORT']}"
    with socket.socket(socket.AF_UNIX) as probe:
        if probe.connect_ex(socket_path) != 0:
            return None
    return server


def stop_server() -> None:
    """Stop the background server, and wait until its data has been deleted."""
    server = find_background_server()
    if server is None:
        echo("No demo server is running.")
    else:
        os.kill(server.pid, signal.SIGTERM)
        while Path(server.connection["PGHOST"]).exists():
            time.sleep(0.05)
        echo("The server has been stopped and its data deleted.")
    SERVER_FILE.unlink(missing_ok=True)


COMMANDS = {"walkthrough": run_demo, "server": start_server, "stop": stop_server}


def main() -> int:
    parser = argparse.ArgumentParser(prog="demo/run", description="Try the collection on a temporary server.")
    parser.add_argument("command", nargs="?", choices=COMMANDS, default="walkthrough")
    command = COMMANDS[parser.parse_args().command]

    servers.stop_on_signals()
    if isinstance(sys.stdout, io.TextIOWrapper):
        # Ansible prints UTF-8, which the terminal's encoding may not cover.
        sys.stdout.reconfigure(errors="replace")
    prepare_workspace()

    try:
        command()
    except (DemoError, servers.ServerError) as error:
        echo(f"demo: {error}", ERROR)
        return 1
    except KeyboardInterrupt:
        echo("demo: interrupted", ERROR)
        return 128 + signal.SIGINT
    finally:
        shutil.rmtree(ANSIBLE_HOME / "remote", ignore_errors=True)
    return 0


if __name__ == "__main__":
    sys.exit(main())
