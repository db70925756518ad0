# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Follow docs/how-to/unused-privileges.md."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.support.harness import Cluster, Database, Runner, start_another_server
from tests.support.playbooks import adapt_to_database, play, read_fences
from tests.support.state_store import finish, start_client

SETTINGS, SEARCH, CANDIDATES, LOGGING, STAGE = (fence.text for fence in read_fences("how-to/unused-privileges.md"))

SETUP = """
CREATE ROLE pgloader_pg LOGIN; CREATE SCHEMA inventory; GRANT USAGE ON SCHEMA inventory TO pgloader_pg;
CREATE TABLE inventory.items (id int); CREATE TABLE inventory.archive (id int);
GRANT SELECT, DELETE ON ALL TABLES IN SCHEMA inventory TO pgloader_pg
"""


@pytest.fixture
def recorded(server: Cluster, runner: Runner) -> Iterator[Database]:
    with start_another_server(server.version, SETTINGS) as cluster:
        db = Database(cluster, runner)
        db.sql(SETUP, "CREATE EXTENSION pg_stat_statements")
        yield db
        db.close()


@pytest.mark.each_version
def test_search_lists_the_tables_that_no_statement_of_the_login_names(recorded: Database) -> None:
    db = recorded
    loader = db.connect(user="pgloader_pg")
    loader.execute("SELECT * FROM inventory.ITEMS")
    db.sql("SELECT * FROM inventory.archive")
    sample = [tuple(map(str.strip, line.split("|"))) for line in CANDIDATES.splitlines()[2:]]
    assert db.query(SEARCH) == sample

    # A login that cannot read the statements must not conclude that there are none.
    admin = db.connect(user=db.create_admin()["login_user"])
    assert admin.execute(SEARCH).fetchall() == []
    db.sql("GRANT pg_read_all_stats TO adm")
    assert admin.execute(SEARCH).fetchall() == sample

    db.sql(
        "CREATE TABLE inventory.prices (id int); CREATE TABLE inventory.stock (id int); CREATE TABLE inventory.units (id int)",
        "CREATE VIEW inventory.old WITH (security_invoker) AS TABLE inventory.archive",
        "CREATE FUNCTION inventory.f() RETURNS void LANGUAGE plpgsql AS 'BEGIN PERFORM FROM inventory.prices; END'",
        "GRANT SELECT ON ALL TABLES IN SCHEMA inventory TO pgloader_pg",
    )
    loader.execute("TABLE inventory.old; SELECT inventory.f()")
    loader.execute("SELECT id FROM inventory.stock x; SELECT id FROM inventory.units x")
    merged = ["inventory.units"] if db.version >= 18 else []
    assert [name for name, _privileges in db.query(SEARCH)] == ["inventory.archive", *merged]


def test_statements_of_the_login_are_logged(db: Database) -> None:
    db.sql(SETUP, LOGGING)
    db.connect(user="pgloader_pg").execute("SELECT id FROM inventory.items")
    assert f"pgloader_pg@{db.name} LOG:  statement: SELECT id FROM inventory.items" in db.server.log


def test_undo_script_restores_a_stage(db: Database, tmp_path: Path) -> None:
    db.sql(SETUP)
    readable = "SELECT relname FROM pg_class WHERE relname IN ('items', 'archive') AND has_table_privilege('pgloader_pg', oid, 'SELECT') ORDER BY 1"
    (tmp_path / "stage.yml").write_text(adapt_to_database(db, STAGE), encoding="utf-8")
    played = play(db, tmp_path, "stage.yml")
    assert played.status == 0, played.output
    assert db.query(readable) == [("items",)]

    (undo,) = (tmp_path / "reports" / "localhost").glob("*-undo-*-applied.sql")
    finish(start_client(db.server, "psql", "-X", "-d", db.name, "-f", str(undo)))
    assert db.query(readable) == [("archive",), ("items",)]
