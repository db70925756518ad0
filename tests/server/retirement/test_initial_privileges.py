# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Before PostgreSQL 17, a dropped role remains in pg_init_privs, and breaks the next pg_upgrade."""

from __future__ import annotations

import re
from typing import Any

import pytest

from tests.support.harness import Cluster, Database, Result, Runner, list_suggested, paste, start_another_server
from tests.support.paths import CHECKOUT
from tests.support.upgrades import select_findings, upgraded

CODE = "initial_privileges_remain"
RETIRE = {"retirements": [{"role": "bi", "reassign_owned_to": "keeper"}]}
#: The default privileges apply to the extension's views, whose ACLs are then recorded as initial.
INSTALL = "ALTER DEFAULT PRIVILEGES GRANT SELECT ON TABLES TO bi, keeper; CREATE EXTENSION pg_stat_statements"
REVOKE = (
    "ALTER DEFAULT PRIVILEGES REVOKE ALL ON TABLES FROM bi; "
    "REVOKE ALL ON pg_stat_statements, pg_stat_statements_info FROM bi"
)


def read_acls(db: Database) -> list[set[str]]:
    """Return the ACLs of the extensions' views without MAINTAIN, which their owner gains in an upgrade."""
    views = ("pg_stat_statements", "pg_buffercache")
    return [{entry.replace("m/", "/") for entry in db.acl(view) or ()} for view in views]


def read_cleanup() -> str:
    guide = (CHECKOUT / "docs/how-to/upgrade-postgresql.md").read_text(encoding="utf-8")
    (cleanup,) = re.findall(r"^BEGIN;.*?^COMMIT;", guide, re.M | re.S)
    return str(cleanup)


def list_reported(db: Database, manifest: dict[str, Any], **options: Any) -> list[tuple[str, list[str], list[str]]]:
    result = db.reconcile(manifest, **options)
    assert not result.failed, result
    return list_findings(result)


def list_findings(result: Result) -> list[tuple[str, list[str], list[str]]]:
    databases = re.findall(r"^\\connect (\w+)", result.get("suggested_sql", ""), re.M)
    findings = select_findings(result, CODE)
    assert len(databases) == len(findings)
    return [(name, item["roles"], item["objects"]) for name, item in zip(databases, findings)]


@pytest.mark.slow(ci=False)
@pytest.mark.each_version
@pytest.mark.versions(max=16)
def test_the_remedy_lets_pg_upgrade_succeed(server: Cluster, runner: Runner) -> None:
    with start_another_server(server.version) as old:
        db = Database(old, runner)
        db.sql("CREATE ROLE bi; CREATE ROLE keeper; CREATE ROLE dba SUPERUSER", INSTALL, "CREATE DATABASE other")
        with db.connect(dbname="other") as other:
            other.execute("SET ROLE dba; CREATE EXTENSION pg_buffercache")
            # The owner of a database must not get to run code as the superuser who follows the hint.
            other.execute(
                "RESET ROLE; CREATE FUNCTION public.makeaclitem(oid, oid, text, bool) RETURNS aclitem LANGUAGE plpgsql "
                "AS 'BEGIN RAISE division_by_zero; END'; ALTER DATABASE other SET search_path = public, pg_catalog"
            )
        with db.connect(dbname="template1") as template:
            template.execute(f"{INSTALL}; {REVOKE}")
        retirements = [*RETIRE["retirements"], {"role": "dba", "reassign_owned_to": "postgres"}]

        result = db.reconcile({"retirements": retirements}, approve=True)
        assert not result.failed, result
        assert list_findings(result) == [
            (db.name, ["bi"], ["pg_stat_statements"]),
            ("other", ["dba"], ["pg_buffercache"]),
            ("template1", ["bi"], ["pg_stat_statements"]),
        ]
        paste(db, result)
        assert not db.run_export().failed

        with upgraded(db):
            assert db.value("SELECT has_table_privilege('keeper', 'pg_stat_statements', 'SELECT')")
            with db.connect(dbname="other") as other:
                query = "SELECT has_table_privilege(r, 'pg_buffercache', 'SELECT') FROM unnest('{pg_monitor,keeper}'::name[]) r"
                assert other.execute(query).fetchall() == [(True,), (False,)]


@pytest.mark.versions(max=16)
@pytest.mark.parametrize("source", ["suggested", "guide"])
def test_the_repair_keeps_what_an_extension_granted_to_others(server: Cluster, runner: Runner, source: str) -> None:
    with start_another_server(server.version) as old:
        db = Database(old, runner)
        db.sql("CREATE ROLE keeper; CREATE ROLE bi SUPERUSER; SET ROLE bi")
        db.sql("CREATE EXTENSION pg_stat_statements; CREATE EXTENSION pg_buffercache; RESET ROLE")
        result = db.reconcile(RETIRE, approve=True)
        if source == "guide":
            db.sql(read_cleanup())
        else:
            paste(db, result)

        def list_drift() -> list[str]:
            manifest = {"complete": True, "roles": [{"name": "keeper"}]}
            plan = db.reconcile(manifest, check=True, databases={db.name: {"grants": []}})
            return [*plan.sql, *list_suggested(plan)]

        acls = read_acls(db)
        assert "=r/keeper" in acls[0] and list_drift() == []
        with upgraded(db):
            assert read_acls(db) == acls and list_drift() == []


@pytest.mark.versions(max=16)
def test_the_guide_removes_roles_that_were_dropped_earlier(server: Cluster, runner: Runner) -> None:
    with start_another_server(server.version) as old:
        db = Database(old, runner)
        db.sql("CREATE ROLE bi; CREATE ROLE keeper; CREATE ROLE dba SUPERUSER", INSTALL)
        db.sql("SET ROLE dba; CREATE EXTENSION pg_buffercache; RESET ROLE; REASSIGN OWNED BY dba TO postgres")
        db.sql("DROP OWNED BY bi; DROP ROLE bi, dba", read_cleanup())
        acls = read_acls(db)
        with upgraded(db):
            assert read_acls(db) == acls


@pytest.mark.each_version
@pytest.mark.parametrize("createrole", [False, True], ids=["superuser", "createrole"])
def test_a_database_in_which_the_role_has_nothing_else_is_checked(db: Database, createrole: bool) -> None:
    db.sql("CREATE ROLE bi; CREATE ROLE keeper; CREATE ROLE reviewer LOGIN", "CREATE DATABASE other")
    db.sql("CREATE DATABASE private", "REVOKE CONNECT ON DATABASE private FROM PUBLIC")
    admin = db.create_admin("bi", "keeper") if createrole else {}
    with db.connect(dbname="other") as other:
        other.execute(f"{INSTALL}; {REVOKE}")
    if createrole:
        db.sql("GRANT keeper TO adm" + " WITH INHERIT TRUE, SET TRUE" * (db.version >= 16))
    expected = [("other", ["bi"], ["pg_stat_statements"])] if db.version < 17 else []

    reviewer = {"login_user": "reviewer", "plan_for": admin.get("login_user", "postgres")}
    assert list_reported(db, RETIRE, check=True, **reviewer) == expected
    assert list_reported(db, RETIRE, check=True, **admin) == expected
    assert list_reported(db, RETIRE, databases={db.name: {}, "other": {}}, **admin) == expected
    assert not db.query("SELECT FROM pg_roles WHERE rolname = 'bi'")


@pytest.mark.versions(max=16)
def test_the_remedy_also_works_before_the_apply(db: Database) -> None:
    db.sql("CREATE ROLE bi; CREATE ROLE keeper", INSTALL)
    acl = db.acl("pg_stat_statements")
    paste(db, db.reconcile(RETIRE, check=True))
    assert db.acl("pg_stat_statements") == acl
    assert list_reported(db, RETIRE) == []


@pytest.mark.versions(max=16)
def test_creating_the_extension_again_is_a_remedy_too(db: Database) -> None:
    db.sql("CREATE ROLE bi; CREATE ROLE keeper", INSTALL)
    assert list_reported(db, RETIRE)
    db.sql("DROP EXTENSION pg_stat_statements; CREATE EXTENSION pg_stat_statements")
    assert not db.query("SELECT FROM pg_init_privs WHERE initprivs::text ~ '[{,][0-9]+='")


@pytest.mark.versions(max=16)
def test_an_extension_that_is_dropped_with_the_role_is_not_reported(db: Database) -> None:
    db.sql("CREATE ROLE dba SUPERUSER; SET ROLE dba; CREATE EXTENSION pg_buffercache; RESET ROLE")
    assert list_reported(db, {"retirements": [{"role": "dba", "drop_owned": True}]}, approve=True) == []
    assert not db.query("SELECT FROM pg_extension WHERE extname = 'pg_buffercache'")
