# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Follow the advice that the guides give in prose, as an admin login with CREATEROLE."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import psycopg
import pytest

from tests.support.harness import Database, paste
from tests.support.playbooks import read_fences
from tests.support.state_store import finish, is_alive, start_client, wait_until
from tests.support.summaries import grant

ADMIN: dict[str, Any] = {"login_user": "adm"}


@pytest.fixture
def admin(db: Database) -> psycopg.Connection[Any]:
    db.create_admin()
    db.sql("GRANT pg_signal_backend TO adm")
    return db.connect("adm")


def run_sql(session: psycopg.Connection[Any], guide: str) -> None:
    script = next(fence.text for fence in read_fences(f"how-to/{guide}") if "ALTER ROLE" in fence.text)
    for statement in script.splitlines():
        session.execute(statement)


def test_login_is_disabled_in_an_incident(db: Database, admin: psycopg.Connection[Any]) -> None:
    admin.execute("CREATE ROLE old_dev LOGIN")
    session = db.connect("old_dev")
    run_sql(admin, "remove-role.md")
    wait_until(lambda: not is_alive(session))
    with pytest.raises(psycopg.OperationalError):
        db.connect("old_dev")


@pytest.mark.each_version
def test_removed_member_keeps_set_role_until_its_session_is_terminated(
    db: Database, admin: psycopg.Connection[Any]
) -> None:
    maria = {"name": "maria", "login": True}
    db.converge({"roles": [{"name": "analysts"}, {**maria, "member_of": "analysts"}]}, **ADMIN)
    db.sql("CREATE TABLE sales (); GRANT SELECT ON sales TO analysts")
    session = db.connect("maria")
    session.execute("SET ROLE analysts")
    db.converge({"roles": [{"name": "analysts"}, maria]}, approve=True, **ADMIN)
    assert "maria" not in db.members("analysts") and session.execute("TABLE sales").fetchall() == []

    (script,) = [fence.text for fence in read_fences("reference/what-changes.md") if fence.language == "sql"]
    admin.execute(script)
    wait_until(lambda: not is_alive(session))
    with pytest.raises(psycopg.errors.InsufficientPrivilege):
        db.connect("maria").execute("TABLE sales")


def test_renamed_login_keeps_its_search_path(db: Database, admin: psycopg.Connection[Any]) -> None:
    admin.execute("CREATE ROLE dashboard LOGIN")
    db.sql("CREATE SCHEMA AUTHORIZATION dashboard CREATE TABLE charts ()")
    role = {"name": "dashboard", "login": True, "config": {"search_path": "dashboard, public"}}
    db.reconcile({"roles": [role]}, **ADMIN)
    run_sql(admin, "rename-role.md")
    assert db.connect("reporting").execute("TABLE charts").fetchall() == []


def test_declared_statement_logging_stays(db: Database, admin: psycopg.Connection[Any]) -> None:
    admin.execute("CREATE ROLE pgloader_pg LOGIN")
    run_sql(db.connect(), "unused-privileges.md")
    role = {"name": "pgloader_pg", "login": True, "config": {"log_statement": "all"}}
    result = db.reconcile({"complete": True, "roles": [role]}, databases={db.name: {"grants": []}}, **ADMIN)
    assert not result.failed, result
    assert db.connect("pgloader_pg").execute("SHOW log_statement").fetchone() == ("all",)


def test_undo_script_restores_the_backlog(db: Database, admin: psycopg.Connection[Any], tmp_path: Path) -> None:
    admin.execute("CREATE ROLE etl LOGIN; CREATE SCHEMA s CREATE TABLE t (); GRANT DELETE ON s.t TO etl")
    role = {"name": "etl", "login": True, "privilege_reconciliation": "additive"}
    manifest = {"schemas": [{"name": "s"}], "roles": [role]}
    revoke = {**grant("etl", "DELETE", "s", "*"), "state": "absent"}
    db.reconcile({**manifest, "grants": [revoke]}, output_dir=str(tmp_path), **ADMIN)
    db.changes_nothing(manifest, **ADMIN)
    (script,) = tmp_path.rglob("*applied.sql")
    finish(start_client(db.server, "psql", "-X", "-U", "adm", "-d", db.name, "-f", str(script)))
    db.changes_nothing(manifest, **ADMIN)
    assert db.value("SELECT has_table_privilege('etl', 's.t', 'DELETE')")


def test_pattern_does_not_recreate_a_tenant(db: Database, admin: psycopg.Connection[Any], tmp_path: Path) -> None:
    admin.execute("CREATE ROLE app")
    for name in ("tenant_a", "tenant_b"):
        admin.execute(
            f"CREATE SCHEMA {name} CREATE TABLE t (); GRANT USAGE ON SCHEMA {name} TO app; GRANT SELECT ON {name}.t TO app"
        )
    path = tmp_path / "access.yml"
    path.write_text(db.run_export(**ADMIN)["yaml"].replace("[tenant_a, tenant_b]", '"tenant_*"'), encoding="utf-8")
    admin.execute("DROP SCHEMA tenant_b CASCADE")
    db.changes_nothing([str(path)], **ADMIN)


def test_apply_restores_a_privilege_after_an_extension_update(db: Database) -> None:
    """Only a superuser can grant privileges on this extension's objects."""
    db.sql("CREATE EXTENSION pg_stat_statements VERSION '1.6'; CREATE ROLE monitor")
    db.sql("GRANT EXECUTE ON FUNCTION pg_stat_statements_reset TO monitor")
    manifest = db.run_export()["manifest"]
    db.sql("ALTER EXTENSION pg_stat_statements UPDATE")
    query = "SELECT has_function_privilege('monitor', 'pg_stat_statements_reset'::regproc, 'EXECUTE')"
    assert not db.value(query)
    db.reconcile(manifest)
    assert db.value(query)


@pytest.mark.each_version
def test_declared_default_privileges_cover_a_superusers_migrations(
    db: Database, admin: psycopg.Connection[Any]
) -> None:
    admin.execute("CREATE ROLE app LOGIN; CREATE SCHEMA s")
    manifest: dict[str, Any] = {
        "schemas": [{"name": "s", "creators": "postgres"}],
        "grants": [grant("app", "INSERT", "s", "*")],
    }
    (warning,) = db.reconcile(manifest, **ADMIN).find_findings("default_privileges_skipped")
    assert "default_privileges" in warning["hint"] and db.defaults() == {}

    entries = [
        {"role": "app", "privileges": "INSERT", "on_type": "table"},
        {"role": "app", "privileges": "USAGE", "on_type": "sequence"},
    ]
    manifest["default_privileges"] = [{"owner": "postgres", "schema": "s", "grant": entries}]
    paste(db, db.reconcile(manifest, check=True, **ADMIN))
    db.sql("CREATE TABLE s.t (id serial)")
    db.connect("app").execute("INSERT INTO s.t DEFAULT VALUES")
    assert db.changes_nothing(manifest, **ADMIN).warnings == []


@pytest.mark.usefixtures("admin")
def test_superusers_default_revoke_is_undone_for_later_extensions(db: Database) -> None:
    db.sql("ALTER DEFAULT PRIVILEGES REVOKE EXECUTE ON FUNCTIONS FROM PUBLIC; CREATE ROLE app LOGIN")
    db.changes_nothing({"schemas": [{"name": "public"}]}, **ADMIN)
    db.sql("CREATE EXTENSION citext")
    db.sql(*(fence.text for fence in read_fences("how-to/fix-owners.md") if "ALTER DEFAULT" in fence.text))
    db.sql("CREATE EXTENSION fuzzystrmatch")
    app = db.connect("app")
    app.execute("SELECT soundex('a')")
    with pytest.raises(psycopg.errors.InsufficientPrivilege):
        app.execute("SELECT 'a'::citext = 'A'")


def test_empty_environment_gets_its_extensions_before_a_superusers_default_revoke(db: Database) -> None:
    """The guide applies as a superuser if one runs the migrations."""
    manifest = {"roles": [{"name": "app", "login": True}], "schemas": [{"name": "public"}]}
    revoke = {"role": "PUBLIC", "privileges": "EXECUTE", "on_type": "function", "state": "absent"}
    entries = [{"owner": "postgres", "grant": [revoke]}]
    db.converge(manifest)
    db.sql("CREATE EXTENSION citext")
    db.converge(manifest, default_privileges=entries)
    db.sql("CREATE FUNCTION secret() RETURNS int RETURN 1")
    db.converge(manifest, default_privileges=entries)
    app = db.connect("app")
    assert app.execute("SELECT 'a'::citext = 'A'").fetchone() == (True,)
    with pytest.raises(psycopg.errors.InsufficientPrivilege):
        app.execute("SELECT secret()")


def test_large_objects_get_their_new_owner(db: Database, tmp_path: Path) -> None:
    db.sql("CREATE ROLE app_owner LOGIN; SELECT lo_from_bytea(7, 'hello')")
    # The database's owner could create this, and must not get a superuser to run it.
    db.sql("CREATE FUNCTION public.format(text, oid) RETURNS text RETURN 'ALTER ROLE app_owner SUPERUSER'")
    (script,) = [fence.text for fence in read_fences("how-to/fix-owners.md") if "LARGE OBJECT" in fence.text]
    (tmp_path / "transfer.sql").write_text(script, encoding="utf-8")
    db.runs(tmp_path / "transfer.sql")
    assert db.connect("app_owner").execute("SELECT lo_get(7)").fetchone() == (b"hello",)
    assert not db.attribute("app_owner", "rolsuper")
