# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""A script refuses a physical clone, and a login for which it would do nothing."""

from __future__ import annotations

import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from tests.support import servers
from tests.support.harness import Cluster, Database, Runner, module_environment, start_another_server
from tests.support.other_databases import Others
from tests.support.output_files import OutputFiles
from tests.support.state_store import AdminLogin, create_shop, declare, has

pytestmark = pytest.mark.each_version

GRANT = declare("privilege", None)


def run_psql(script: Path, *words: str, **variables: str) -> str:
    """Return the errors of a script."""
    environment = module_environment(PGUSER="postgres", PGPASSWORD=servers.PASSWORD, **variables)
    command = [str(servers.install_psql()), "-Xq", *words, "-f", str(script)]
    return subprocess.run(command, env=environment, check=False, capture_output=True, text=True).stderr


@pytest.fixture
def clone(server: Cluster, runner: Runner) -> Iterator[Database]:
    """Start another server. All test servers are copies of one data directory."""
    with start_another_server(server.version) as cluster:
        database = Database(cluster, runner)
        yield database
        database.disconnect()


def create_database(db: Database) -> None:
    db.sql("CREATE DATABASE shop", "CREATE ROLE ann")
    with db.connect(dbname="shop") as session:
        session.execute("CREATE SCHEMA s; CREATE TABLE s.t ()")


def test_script_runs_only_on_its_own_server(db: Database, clone: Database, tmp_path: Path) -> None:
    create_database(db)
    create_database(clone)
    files = OutputFiles(tmp_path, "shop")
    clone.reconcile(GRANT, check=True, login_db="shop", output_dir=files.output_dir)
    for script in (files.plan, files.undo):
        assert "may be a copy" in db.psql(script, database="shop").stderr
        db.runs(script, database="shop", elsewhere="1")
    # Like a tunnel, this is another route than the task's.
    assert run_psql(files.plan, "-h", "127.0.0.1", "-d", "shop", "-p", str(clone.server.port)) == ""


@pytest.mark.versions(max=18)
def test_restarted_server_is_recognized_only_by_its_address(clone: Database, tmp_path: Path) -> None:
    """The package of PostgreSQL 19 lacks pg_resetwal."""
    create_database(clone)
    files = OutputFiles(tmp_path, "shop")
    clone.reconcile(GRANT, check=True, login_db="shop", output_dir=files.output_dir)
    clone.runs(files.plan, database="shop")

    clone.disconnect()
    restarted = servers.restart_with_oid(clone.server, 3_500_000_000)
    try:
        port = ("-p", str(restarted.port))
        text = files.undo.read_text(encoding="utf-8").replace(f" {clone.server.port} ", f" {restarted.port} ")
        files.undo.write_text(text, encoding="utf-8")
        by_socket = ("-h", restarted.socket_directory, "-d", "shop", *port)
        assert "may be a copy" in run_psql(files.undo, "-h", "127.0.0.1", "-d", "shop", *port)
        assert "address of the server has changed" in run_psql(files.undo, *by_socket, PGHOSTADDR="127.0.0.1")
        other_machine = tmp_path / "uname"
        other_machine.write_text("#!/bin/sh\necho production\n", encoding="utf-8")
        other_machine.chmod(0o755)
        assert "may be a copy" in run_psql(files.undo, *by_socket, PATH=str(tmp_path))
        assert run_psql(files.undo, *by_socket) == ""
    finally:
        restarted.stop()


def test_route_over_loopback_proves_nothing(db: Database, clone: Database, tmp_path: Path) -> None:
    create_database(db)
    create_database(clone)
    files = OutputFiles(tmp_path, "shop")
    tunnel = {"login_unix_socket": None, "login_host": "127.0.0.1", "login_password": servers.PASSWORD}
    assert clone.reconcile(GRANT, check=True, login_db="shop", output_dir=files.output_dir, **tunnel).changed
    # The same local port now leads to the other server.
    text = files.plan.read_text(encoding="utf-8").replace(str(clone.server.port), str(db.server.port))
    files.plan.write_text(text, encoding="utf-8")
    by_tcp = ("-h", "127.0.0.1", "-d", "shop", "-p")
    errors = run_psql(files.plan, *by_tcp, str(db.server.port))
    assert "may be a copy" in errors and "Connect with that host" not in errors
    assert run_psql(files.undo, *by_tcp, str(clone.server.port)) == ""


def test_suggested_sql_runs_only_on_its_own_server(db: Database, clone: Database, tmp_path: Path) -> None:
    for each in (db, clone):
        create_database(each)
        admin = each.create_admin()
    script = tmp_path / "suggested.sql"
    script.write_text(clone.reconcile(GRANT, login_db="shop", **admin).suggested_sql, encoding="utf-8")
    assert "may be a copy" in db.psql(script).stderr
    assert "needs a superuser" in clone.psql(script, user="adm").stderr
    assert clone.psql(script).returncode == 0


def test_login_needs_the_privileges_of_the_owner(db: Database, admin_login: AdminLogin, output: OutputFiles) -> None:
    admin = create_shop(db, admin_login)
    db.sql("CREATE ROLE deputy LOGIN IN ROLE owner; GRANT SELECT ON s.t TO ben WITH GRANT OPTION")
    db.reconcile(GRANT, check=True, output_dir=output.output_dir, **admin)
    for script, expected in ((output.plan, True), (output.undo, False)):
        assert "would have no effect" in db.psql(script, user="ben", elsewhere="1").stderr
        assert has(db, "privilege") != expected
        db.runs(script, user="deputy")
        assert has(db, "privilege") == expected


def test_superuser_cannot_revoke_for_another_grantor(db: Database, output: OutputFiles) -> None:
    create_shop(db, lambda *_roles: {})
    admin = db.create_admin()
    db.sql("GRANT USAGE ON SCHEMA s TO adm; GRANT SELECT ON s.t TO adm WITH GRANT OPTION")
    assert db.reconcile(GRANT, output_dir=output.output_dir, **admin).changed
    assert "would have no effect" in db.psql(output.undo).stderr
    db.runs(output.undo, user="adm")
    assert not has(db, "privilege")


@pytest.mark.parametrize("wrong", [{"database": "postgres"}, {"user": "deputy"}], ids=["database", "login"])
def test_checks_precede_the_other_databases(
    db: Database, others: Others, output: OutputFiles, wrong: dict[str, Any]
) -> None:
    create_shop(db, lambda *_roles: {})
    db.sql("CREATE ROLE heir; CREATE ROLE deputy LOGIN IN ROLE old, heir")
    other = others("_crm")
    other.execute("CREATE TABLE t (); ALTER TABLE t OWNER TO old")
    manifest = {**GRANT, "retirements": [{"role": "old", "reassign_owned_to": "heir"}]}
    db.reconcile(manifest, check=True, output_dir=output.output_dir)
    assert "this script" in db.psql(output.plan, **wrong).stderr.lower()
    assert other.execute("SELECT tableowner FROM pg_tables WHERE tablename = 't'").fetchone() == ("old",)
    db.runs(output.plan)
