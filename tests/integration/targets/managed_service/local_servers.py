# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Run lifecycle.py on a stock server and on an imitation of Amazon RDS, and check that it leaves nothing behind."""

from __future__ import annotations

import json
import os
import subprocess
import sys
from pathlib import Path

import psycopg

from tests.support import servers
from tests.support.services import RDS, REFUSE_WAL_POSITION, imitate

_NAMES = "SELECT rolname FROM pg_roles UNION ALL SELECT datname FROM pg_database ORDER BY 1"


def check_server(server: servers.Server, setup: str, grantor: str, verdict: str) -> None:
    def run_sql(script: str) -> list[tuple[str]]:
        with psycopg.connect(
            host=server.socket_directory, port=server.port, user="postgres", dbname="template1"
        ) as session:
            session.execute(script)
            return session.execute(_NAMES).fetchall()

    names = run_sql(f"{setup}; ALTER ROLE master PASSWORD 'un-guess-able-1'")
    variables = {"PGHOST": "127.0.0.1", "PGPORT": str(server.port), "PGUSER": "master", "PGPASSWORD": "un-guess-able-1"}
    for disposable, status in (("yes", 1), ("127.0.0.1", 0)):
        environment = {**os.environ, **variables, "DISPOSABLE": disposable}
        done = subprocess.run(
            [sys.executable, "lifecycle.py"], env=environment, stdout=subprocess.PIPE, text=True, check=False
        )
        print(done.stdout)
        assert done.returncode == status and run_sql("SELECT") == names
    assert f"Recorded grantor: {grantor}\n" in done.stdout
    assert f"Creating the admin login: {verdict}" in done.stdout
    assert f"Making it a member of the administrator: {verdict}" in done.stdout


def main() -> None:
    config = Path(__file__).resolve().parents[2] / "integration_config.yml"
    if config.is_file():
        os.environ["PG_SERVERS_DIR"] = json.loads(config.read_bytes())["setup_postgresql_servers"]

    stock = servers.start(servers.DEFAULT)
    check_server(
        stock,
        "CREATE ROLE master LOGIN CREATEROLE CREATEDB IN ROLE pg_signal_backend, pg_read_all_stats",
        "master",
        "refused",
    )
    rds = servers.start(servers.DEFAULT)
    imitate(rds, RDS)
    check_server(
        rds, f"{REFUSE_WAL_POSITION}; ALTER ROLE ALL SET imitation.refuse = 'FROM pg_authid'", "rdsadmin", "allowed"
    )


if __name__ == "__main__":
    main()
