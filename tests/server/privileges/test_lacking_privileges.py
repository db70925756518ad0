# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""A default privilege grants nothing on an existing table, so a run names the tables that lack it."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest
import yaml

from tests.support.harness import Database, Result, list_suggested, paste
from tests.support.state_store import AdminLogin
from tests.support.summaries import grant

#: The table history predates the default privilege, and so is closed to bi.
SALES = """
CREATE ROLE app LOGIN; CREATE ROLE bi LOGIN; CREATE SCHEMA sales AUTHORIZATION app; GRANT USAGE ON SCHEMA sales TO bi;
SET ROLE app; CREATE TABLE sales.history (); ALTER DEFAULT PRIVILEGES IN SCHEMA sales GRANT SELECT ON TABLES TO bi;
CREATE TABLE sales.orders (); CREATE TABLE sales.items (); RESET ROLE
"""
READS = {"role": "bi", "privileges": "SELECT", "on_type": "table"}


def list_lacking(result: Result) -> list[tuple[list[str], list[str]]]:
    assert not result.failed, result
    return [(each["roles"], each["objects"]) for each in result.find_findings("default_privilege_lacking")]


def list_readable(db: Database) -> set[str]:
    query = "SELECT relname FROM pg_class WHERE relnamespace = 'sales'::regnamespace AND has_table_privilege('bi', oid, 'SELECT')"
    return {name for (name,) in db.query(query)}


@pytest.mark.each_version
def test_each_decision_ends_the_warning(db: Database, admin_login: AdminLogin, tmp_path: Path) -> None:
    db.sql(SALES)
    options = admin_login("app", "bi")
    if options:
        db.sql("GRANT app TO adm" + " WITH SET TRUE" * (db.version >= 16))
    manifest = db.export(tmp_path).manifest
    db.sql("SET ROLE app; ALTER TABLE sales.history RENAME TO audit; CREATE TABLE sales.refunds (); RESET ROLE")
    db.sql("REVOKE ALL ON ALL TABLES IN SCHEMA sales FROM bi")  # As after a restore without privileges.
    for check in (True, False):
        result = db.reconcile(manifest, check=check, **options)
        assert list_lacking(result) == [(["bi"], ["sales.audit", "sales.refunds"])]
    assert list_readable(db) == {"orders", "items"}

    manifest["grants"].append(grant("bi", "SELECT", "sales", "refunds"))
    assert list_lacking(db.reconcile(manifest, **options)) == [(["bi"], ["sales.audit"])]
    manifest["grants"].append(grant("bi", "SELECT", "sales", "audit", state="absent"))
    assert db.changes_nothing(manifest, **options).warnings == []
    assert list_readable(db) == {"orders", "items", "refunds"}


@pytest.mark.each_version
def test_migrations_of_superusers_and_members_are_named(db: Database, tmp_path: Path) -> None:
    db.sql(SALES, "CREATE ROLE deploy IN ROLE app; CREATE ROLE ci NOINHERIT IN ROLE app; CREATE ROLE etl")
    db.sql("GRANT ALL ON SCHEMA sales TO etl, ci; CREATE TABLE sales.old_copy ()")
    manifest = db.export(tmp_path).manifest
    for role in ("postgres", "deploy", "ci", "etl"):
        db.sql(f"SET ROLE {role}; CREATE TABLE sales.by_{role} (); RESET ROLE")
    tables = ["sales.by_ci", "sales.by_deploy", "sales.by_postgres"]
    assert list_lacking(db.changes_nothing(manifest)) == [(["bi"], tables)]


def test_tables_that_no_entry_could_close_are_not_named(db: Database, tmp_path: Path) -> None:
    db.sql(
        SALES,
        """CREATE ROLE staff ROLE bi; SET ROLE app; CREATE TABLE sales.users (id int); CREATE TABLE sales.rates ();
        CREATE TABLE sales.events (day int) PARTITION BY LIST (day); CREATE TABLE sales.rest PARTITION OF sales.events DEFAULT;
        CREATE TABLE sales."a*b" (); REVOKE ALL ON ALL TABLES IN SCHEMA sales FROM bi; RESET ROLE;
        GRANT SELECT ON sales.orders TO bi; GRANT SELECT (id) ON sales.users TO bi; GRANT SELECT ON sales.rates TO staff""",
    )
    manifest = db.export(tmp_path).manifest
    db.sql("SET ROLE app; CREATE TABLE sales.refunds (); RESET ROLE; CREATE VIEW sales.hotfix AS SELECT")
    assert list_lacking(db.changes_nothing(manifest)) == [(["bi"], ["sales.hotfix"])]


@pytest.mark.parametrize("access", ["GRANT pg_read_all_data TO bi", "ALTER ROLE bi SUPERUSER"])
def test_role_that_can_read_everything_lacks_nothing(db: Database, tmp_path: Path, access: str) -> None:
    db.sql(SALES, access)
    manifest = db.export(tmp_path).manifest
    db.sql("CREATE TABLE sales.hotfix ()")
    assert "hotfix" in list_readable(db) and list_lacking(db.changes_nothing(manifest)) == []


def test_handwritten_exceptions_are_decisions(db: Database) -> None:
    db.sql(SALES, "CREATE ROLE web; CREATE ROLE later")
    manifest = """
        schemas: [{name: sales}]
        grants:
          - {role: web, privileges: SELECT, object: {type: table, schema: sales, name: history}, exclusive: true}
          - {role: web, privileges: UPDATE, object: {type: table, schema: sales, name: "*", except: history}, future: false}
          - {role: bi, privileges: ALL, object: {type: table, schema: sales, name: orders}}
          - {role: bi, privileges: TRUNCATE, object: {type: table, schema: sales, name: orders}, state: absent}
        default_privileges:
          - owner: app
            schema: sales
            grant:
              - {role: [bi, later], privileges: SELECT, on_type: table}
              - {role: web, privileges: [UPDATE, DELETE], on_type: table}
              - {role: web, privileges: DELETE, on_type: table, state: absent}
    """
    assert db.converge(manifest).warnings == []


def test_pgroles_file_makes_no_statement_about_existing_tables(db: Database, tmp_path: Path) -> None:
    db.sql(SALES)
    manifest = {
        "grants": [grant("bi", ["SELECT"], "sales", "orders")],
        "default_privileges": [{"owner": "app", "schema": "sales", "grant": [{**READS, "privileges": ["SELECT"]}]}],
    }
    file = tmp_path / "pgroles.yml"
    file.write_text(yaml.safe_dump(manifest))
    assert list_lacking(db.reconcile([str(file)], check=True, manifest_format="pgroles")) == []
    native = db.reconcile({**manifest, "schemas": [{"name": "sales"}]}, check=True)
    assert list_lacking(native) == [(["bi"], ["sales.history"])]


@pytest.mark.each_version
def test_public_can_lack_a_default_privilege(db: Database, tmp_path: Path) -> None:
    db.sql(SALES.replace("TO bi", "TO PUBLIC"))
    manifest = db.export(tmp_path).manifest
    db.sql("CREATE TABLE sales.hotfix ()")
    assert list_lacking(db.changes_nothing(manifest)) == [(["PUBLIC"], ["sales.hotfix"])]


def test_table_can_lack_a_global_default_privilege(db: Database, tmp_path: Path) -> None:
    db.sql(SALES.replace(" IN SCHEMA sales", ""))
    manifest = db.export(tmp_path).manifest
    db.connect("app").execute("CREATE TABLE sales.cards (); REVOKE ALL ON sales.cards FROM bi")
    assert list_lacking(db.changes_nothing(manifest)) == [(["bi"], ["sales.cards"])]


@pytest.mark.parametrize("state", ["present", "absent"])
def test_table_that_is_listed_as_the_hint_says_can_be_dropped(db: Database, tmp_path: Path, state: str) -> None:
    db.sql(SALES)
    manifest = db.export(tmp_path).manifest
    db.sql("CREATE TABLE sales.hotfix ()")
    (warning,) = db.reconcile(manifest).find_findings("default_privilege_lacking")
    if_exists = "if_exists: true" in warning["hint"]
    manifest["grants"].append(grant("bi", "SELECT", "sales", "hotfix", state=state, if_exists=if_exists))
    assert db.converge(manifest).warnings == []
    db.sql("DROP TABLE sales.hotfix")
    assert db.changes_nothing(manifest).warnings == []


def test_tenants_share_a_warning(db: Database) -> None:
    tenants = [f"t{number}" for number in range(10, 40)]
    for name in tenants:
        db.sql(f"CREATE ROLE {name}; CREATE SCHEMA {name} CREATE TABLE orders () CREATE TABLE cards ()")
    manifest = {
        "schemas": [{"name": tenants}],
        "grants": [grant(name, "SELECT", name, "orders") for name in tenants],
        "default_privileges": [
            {"owner": "postgres", "schema": name, "grant": [{**READS, "role": name}]} for name in tenants
        ],
    }
    result = db.reconcile(manifest, check=True)
    assert list_lacking(result) == [(tenants, [f"{name}.cards" for name in tenants])] and len(result.warnings) == 1


@pytest.mark.parametrize(("default", "listed"), [("SELECT", "SELECT"), ("ALL", "SELECT"), ("ALL", None)])
def test_name_that_is_both_granted_and_absent_causes_a_warning(
    db: Database, tmp_path: Path, default: str, listed: str | None
) -> None:
    db.sql(SALES.replace("GRANT SELECT", f"GRANT {default}"))
    manifest = db.export(tmp_path).manifest
    (entry,) = [each for each in manifest["grants"] if "orders" in each["object"]["name"]]
    entry["object"]["name"].append("history")
    entry["privileges"] = listed or entry["privileges"]
    result = db.reconcile(manifest, check=True)
    assert [each["objects"] for each in result.find_findings("entry_overridden")] == [["sales.history"]]


@pytest.mark.each_version
@pytest.mark.parametrize("schema", [{"schema": "sales"}, {}], ids=["in schema", "global"])
def test_transfer_waits_for_the_default_privileges(
    db: Database, admin_login: AdminLogin, tmp_path: Path, schema: dict[str, str]
) -> None:
    setup = SALES.replace("SET ROLE app;", "")
    db.sql(setup if schema else setup.replace(" IN SCHEMA sales", ""))
    options = admin_login("app", "bi")
    manifest: dict[str, Any] = {
        "default_privileges": [{"owner": "postgres", **schema, "grant": [READS]}],
        "grants": [grant("bi", "SELECT", "sales", "orders"), grant("bi", "SELECT", "sales", "history", state="absent")],
        "schemas": [{"name": "sales", "owner": "app", "enforce_owner": True}],
    }
    file = tmp_path / "access.yml"
    file.write_text(yaml.safe_dump(manifest))
    refused = db.reconcile([str(file)], check=True, **options)
    (problem,) = [each for each in refused.problems if each["code"] == "manifest_invalid"]
    assert "access.yml: default_privileges[0]" in problem["path"] and problem["line"] == 3
    assert not any("OWNER TO" in sql for sql in list_suggested(refused))

    manifest["default_privileges"].append({"owner": "app", "schema": "sales", "grant": [READS]})
    if options:
        paste(db, db.reconcile(manifest, check=True, **options))
    assert list_lacking(db.reconcile(manifest, **options)) == []
    db.connect("app").execute("ALTER TABLE sales.orders ADD id int; CREATE TABLE sales.refunds ()")
    assert list_readable(db) == {"orders", "items", "refunds"}


@pytest.mark.parametrize(("state", "is_opened"), [("present", True), ("absent", False)])
def test_hint_says_that_a_copied_default_privilege_opens_the_schema(db: Database, state: str, is_opened: bool) -> None:
    db.sql("CREATE ROLE app; CREATE ROLE bi; CREATE SCHEMA sales AUTHORIZATION app")
    db.sql("ALTER DEFAULT PRIVILEGES GRANT SELECT ON TABLES TO bi; CREATE TABLE sales.salaries ()")
    manifest: dict[str, Any] = {
        "schemas": [{"name": "sales", "owner": "app", "enforce_owner": True}],
        "default_privileges": [{"owner": "postgres", "grant": [READS]}],
    }
    db.fails(manifest, "manifest_invalid", "USAGE", "state: absent")
    manifest["default_privileges"].append({"owner": "app", "schema": "sales", "grant": [{**READS, "state": state}]})
    db.converge(manifest)
    assert db.value("SELECT has_schema_privilege('bi', 'sales', 'USAGE')") == is_opened


def test_stray_table_does_not_block_an_offboarding(db: Database) -> None:
    db.sql(
        """CREATE ROLE app; CREATE ROLE bi; CREATE ROLE loader IN ROLE app; CREATE ROLE dana LOGIN;
        CREATE SCHEMA sales AUTHORIZATION app CREATE VIEW report AS SELECT; SET ROLE loader; CREATE TABLE sales.kept ();
        CREATE TABLE sales.stray (day int) PARTITION BY LIST (day); CREATE TABLE sales.rest PARTITION OF sales.stray DEFAULT;
        RESET ROLE"""
    )
    manifest = {
        "roles": [{"name": "dana", "login": False}],
        "schemas": [{"name": "sales", "owner": "app", "enforce_owner": True, "keep_owner": ["kept"]}],
        "default_privileges": [{"owner": "loader", "grant": [READS]}],
    }
    db.converge(manifest)
    assert db.value("SELECT tableowner FROM pg_tables WHERE tablename = 'stray'") == "app"
    assert not db.attribute("dana", "rolcanlogin")


def test_export_keeps_the_default_privileges_of_an_ignored_creator(db: Database, tmp_path: Path) -> None:
    db.sql(SALES, "DROP TABLE sales.history")
    manifest = db.export(tmp_path, ignore_roles=["app"]).manifest
    db.connect("app").execute(
        "CREATE TABLE sales.refunds (); CREATE TABLE sales.cards (); REVOKE ALL ON sales.cards FROM bi"
    )
    assert list_lacking(db.changes_nothing(manifest)) == [(["bi"], ["sales.cards"])]
    assert list_readable(db) == {"orders", "items", "refunds"}


def test_export_survives_the_drop_of_a_creator_that_a_pattern_ignores(db: Database, tmp_path: Path) -> None:
    db.sql(SALES, "CREATE ROLE v_lease LOGIN IN ROLE app; SET ROLE v_lease")
    db.sql("ALTER DEFAULT PRIVILEGES GRANT SELECT ON TABLES TO bi; CREATE TABLE sales.refunds (); RESET ROLE")
    manifest = db.export(tmp_path, ignore_roles=["v_*"]).manifest
    db.sql("REASSIGN OWNED BY v_lease TO app; DROP OWNED BY v_lease; DROP ROLE v_lease")
    assert db.changes_nothing(manifest).warnings == []
