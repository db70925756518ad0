# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Report and manage the settings of roles for the connected database (`database_config`)."""

from __future__ import annotations

from pathlib import Path

from tests.support.harness import Database
from tests.support.output_files import OutputFiles
from tests.support.summaries import list_lines


def read_settings(db: Database, database: str) -> set[str]:
    query = (
        "SELECT unnest(setconfig) FROM pg_db_role_setting JOIN pg_database d ON d.oid = setdatabase"
        " WHERE setrole = 'ana'::regrole AND datname = %s"
    )
    return {text for (text,) in db.query(query, database)}


def test_override_is_reported_in_every_mode(db: Database) -> None:
    db.sql(
        "CREATE ROLE ana LOGIN; ALTER ROLE ana SET log_statement = 'all'; ALTER ROLE ana SET jit = 'off'",
        f"ALTER ROLE ana IN DATABASE {db.name} SET log_statement = 'none'",
        f"ALTER ROLE ana IN DATABASE {db.name} SET jit = 'off'",
        f"ALTER ROLE ana IN DATABASE {db.name} SET work_mem = '1MB'",
    )
    role = {"name": "ana", "login": True, "config": {"log_statement": "all", "jit": False}}
    line = f"      = ana: setting log_statement in database {db.name}"
    for mode in ("authoritative", "adopt", "additive", "expired_only"):
        result = db.reconcile({"roles": [role]}, reconciliation_mode=mode)
        assert not result.changed
        assert line in result.summary
        assert [(item["reason"], item["sql"]) for item in result.skipped_changes] == [
            ("database_setting", f'ALTER ROLE "ana" IN DATABASE "{db.name}" RESET "log_statement"')
        ]

    managed = {"roles": [{**role, "database_config": {}}]}
    assert line in db.reconcile(managed, reconciliation_mode="additive").summary
    intended = {"roles": [{**role, "database_config": {"log_statement": "none"}}]}
    assert line not in db.reconcile(intended, check=True).summary
    assert line not in db.converge(managed).summary
    assert db.connect(user="ana").execute("SHOW log_statement").fetchone() == ("all",)


def test_admin_manages_and_undoes_settings_of_the_connected_database(db: Database, output: OutputFiles) -> None:
    db.sql(
        "CREATE ROLE ana; ALTER ROLE ana IN DATABASE template1 SET work_mem = '3MB'",
        f"ALTER ROLE ana IN DATABASE {db.name} SET work_mem = '1MB'",
        f"ALTER ROLE ana IN DATABASE {db.name} SET search_path = 'A b', c",
    )
    admin = db.create_admin("ana")
    before = read_settings(db, db.name)
    manifest = {"roles": [{"name": "ana", "database_config": {"search_path": '"X, y", z', "jit": False}}]}
    planned = db.reconcile(manifest, check=True, diff=True, output_dir=output.output_dir, **admin)
    assert f"~ ana: setting work_mem in database {db.name} will be reset (was '1MB')" in list_lines(planned)
    assert "database_config: {" in planned["diff"][0]["after"]

    db.converge(manifest, **admin)
    assert read_settings(db, db.name) == {'search_path="X, y", z', "jit=off"}
    assert read_settings(db, "template1") == {"work_mem=3MB"}
    db.runs(output.undo, user="adm")
    assert read_settings(db, db.name) == before

    restricted = "roles: [{name: ana, database_config: {log_statement: all}}]"
    db.fails(restricted, "insufficient_privilege", "restricted to superusers", **admin)
    misspelled = "roles: [{name: ana, database_config: {work_mme: 1MB}}]"
    db.fails(misspelled, "object_missing", "roles[0].database_config.work_mme")


def test_settings_are_exported_unless_they_contain_a_secret(db: Database, tmp_path: Path) -> None:
    db.sql(
        f"CREATE ROLE ana; ALTER ROLE ana IN DATABASE {db.name} SET search_path = 'A b', c",
        f"CREATE ROLE api; ALTER ROLE api IN DATABASE {db.name} SET pgrst.jwt_secret = 'hush-hush'",
    )
    result = db.export(tmp_path)
    assert result["manifest"]["roles"] == [
        {"name": "ana", "database_config": {"search_path": '"A b", c'}},
        {"name": "api"},
    ]
    assert [(item["role"], item["reason"]) for item in result["not_exported"]] == [("api", "secret")]
    assert "hush" not in result.text
