# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""An invalid database, or one that accepts no connections, does not block the work in the others."""

from __future__ import annotations

from typing import Any

import pytest

from tests.support.harness import Database, Result
from tests.support.state_store import (
    ELIGIBLE,
    EXPIRED_ONLY,
    REVOKE_TEMPORARY_ACCESS,
    SOON,
    AdminLogin,
    create_shop,
    has,
    pass_expiries,
    select_entry,
    temporary_access,
)

INVALIDATE = "UPDATE pg_database SET datconnlimit = -2 WHERE datname = 'copy'"
CLOSE = "ALTER DATABASE copy ALLOW_CONNECTIONS false"


@pytest.fixture
def admin(db: Database, admin_login: AdminLogin) -> dict[str, Any]:
    """Make ann eligible for a group that also has privileges in the database `copy`."""
    options = create_shop(db, admin_login)
    db.sql(f"CREATE DATABASE copy OWNER owner {db.cluster.template}")
    run_in_copy(db, "CREATE SCHEMA s AUTHORIZATION owner; SET ROLE owner; CREATE TABLE s.t (); GRANT UPDATE ON s.t TO editors")  # fmt: skip
    assert db.reconcile(ELIGIBLE, **options).changed
    return options


def run_in_copy(db: Database, statements: str) -> None:
    with db.connect(dbname="copy") as connection:
        connection.execute(statements)


def list_warnings(result: Result) -> list[tuple[str, list[str]]]:
    assert not result.failed, result
    return [(each["code"], each["objects"]) for each in result.findings if each["severity"] == "warning"]


@pytest.mark.slow
@pytest.mark.parametrize("scope", ["one database", "unlisted", "pattern", "named"])
@pytest.mark.parametrize("damage", [INVALIDATE, CLOSE], ids=["invalid", "closed"])
def test_temporary_access_works(db: Database, admin: dict[str, Any], damage: str, scope: str) -> None:
    db.sql(damage)
    options = dict(admin)
    if scope != "one database":
        keys = {"unlisted": [db.name], "pattern": ["*"], "named": [db.name, "copy"]}[scope]
        options.update(databases={key: {} for key in keys}, login_db=None)

    warnings = list_warnings(db.reconcile(temporary_access(1), **options))
    assert has(db, "membership")
    expected = [("privileges_unchecked", ["copy"])] if damage == CLOSE else []
    assert [each for each in warnings if each[0] != "databases_skipped"] == expected
    assert not db.reconcile(REVOKE_TEMPORARY_ACCESS, **options).failed and not has(db, "membership")

    assert db.reconcile(temporary_access(1), **options).changed
    pass_expiries(db)
    expired = db.reconcile(ELIGIBLE, **EXPIRED_ONLY, **options)
    assert not expired.failed and not has(db, "membership"), expired


def test_nothing_counts_in_or_on_an_invalid_database(db: Database, admin: dict[str, Any]) -> None:
    assert db.reconcile(temporary_access(1), **admin).changed
    run_in_copy(db, "ALTER TABLE s.t OWNER TO editors; CREATE TABLE mine (); ALTER TABLE mine OWNER TO ann")
    db.sql("GRANT ALL ON DATABASE copy TO editors", INVALIDATE)
    assert list_warnings(db.reconcile(REVOKE_TEMPORARY_ACCESS, **admin)) == []
    assert list_warnings(db.reconcile(ELIGIBLE, **admin)) == []
    assert list_warnings(db.reconcile(temporary_access(1), **admin)) == []


def test_closing_a_database_does_not_hide_ownership(db: Database, admin: dict[str, Any]) -> None:
    run_in_copy(db, "ALTER TABLE s.t OWNER TO editors")
    db.sql(CLOSE)
    assert db.reconcile(temporary_access(1), **admin).failed and not has(db, "membership")


def test_plan_warns_about_a_closed_database_until_it_is_dropped(db: Database, admin: dict[str, Any]) -> None:
    db.sql(CLOSE)
    assert list_warnings(db.reconcile(ELIGIBLE, **admin)) == [("privileges_unchecked", ["copy"])]
    db.sql("DROP DATABASE copy")
    assert list_warnings(db.reconcile(ELIGIBLE, **admin)) == []


def test_expiry_in_an_invalid_database_is_not_overdue(db: Database, admin: dict[str, Any]) -> None:
    assert db.reconcile({"grants": [select_entry("ben", "t", SOON)]}, login_db="copy", **admin).changed
    db.sql(INVALIDATE)
    pass_expiries(db)
    assert list_warnings(db.reconcile(ELIGIBLE, **admin)) == []


@pytest.mark.slow(ci=False)
def test_other_tasks_ignore_an_invalid_database_unless_they_name_it(db: Database, admin: dict[str, Any]) -> None:
    db.sql("GRANT CONNECT ON DATABASE copy TO ben; ALTER ROLE ben IN DATABASE copy SET work_mem = '8MB'", INVALIDATE)
    manifest = {"memberships": [{"role": "editors", "members": "ben"}]}
    everywhere: dict[str, Any] = {**admin, "databases": {"*": {}}, "login_db": None}
    for result in (
        db.reconcile(manifest, check=True, **admin),
        db.reconcile(manifest, **everywhere),
        db.access_info({}, roles=["ben"], **everywhere),
        db.run_export(**admin),
        db.run_export(**{**everywhere, "databases": ["*"]}),
    ):
        assert not result.failed, result
        assert [each for each in result.findings if "copy" in each["message"]] == []

    named: dict[str, Any] = {**everywhere, "databases": {db.name: {}, "copy": {}}}
    (unplanned,) = db.reconcile(manifest, check=True, **named).find_findings("database_unplanned")
    assert "invalid database" in unplanned["message"]
    assert db.reconcile(manifest, **named).error_code == "unsafe_plan"
    assert "invalid database" in db.access_info({}, roles=["ben"], **named).text
    assert "invalid database" in db.run_export(**{**named, "databases": ["copy"]}).text


@pytest.mark.parametrize("missing", ["table", "database"])
def test_failed_job_reports_its_revocations_after_a_second_visit(
    db: Database, admin_login: AdminLogin, missing: str
) -> None:
    """After a failure, the job visits the databases again, and the partition is still blocked."""
    options = create_shop(db, admin_login)
    db.sql("SET ROLE owner; CREATE TABLE s.p (i int) PARTITION BY LIST (i); CREATE TABLE s.p1 PARTITION OF s.p DEFAULT; RESET ROLE")  # fmt: skip
    assert db.reconcile({"grants": [select_entry("ben", "p", SOON), select_entry("ben", "u", SOON)]}, **options).changed
    db.sql("GRANT SELECT ON s.p1 TO ben")
    pass_expiries(db)
    if missing == "table":
        options["grants"] = [select_entry("ben", "gone")]
    else:
        options.update(databases={db.name: {}, "rebuilt": {}}, login_db=None)

    db.connect().execute("BEGIN; GRANT INSERT ON s.p1 TO editors")
    result = db.reconcile({}, **EXPIRED_ONLY, **options, lock_timeout=1)
    assert (result.error_code, result["committed_databases"]) == ("partially_applied", [db.name])
    assert not db.value("SELECT has_table_privilege('ben', 's.u', 'SELECT')")
    assert len(result.find_statements('^REVOKE SELECT .*"u"')) == 1
    assert result["state_changes"]
