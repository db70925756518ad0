# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Outside managed schemas, revoke a grant option on request, and report undeclared privileges of declared roles."""

from __future__ import annotations

from typing import Any

import pytest

from tests.support.harness import Database, Result
from tests.support.passwords import AdminLogin

SETUP = "CREATE ROLE r; CREATE ROLE x; CREATE SCHEMA hr; CREATE TABLE hr.wages (a int, b int)"
WAGES = {"type": "table", "schema": "hr", "name": "wages"}


def declare(*grants: dict[str, Any], **role: Any) -> dict[str, Any]:
    return {"roles": [{"name": "r", **role}], "grants": [{"role": "r", **grant} for grant in grants]}


def list_skipped(result: Result) -> set[tuple[str, str]]:
    return {(item["reason"], item["sql"].replace('"', "")) for item in result.skipped_changes}


@pytest.mark.parametrize("more", [{}, {"exclusive": True}])
def test_entry_revokes_only_the_grant_option(db: Database, more: dict[str, Any]) -> None:
    db.sql(SETUP, f"REVOKE CONNECT ON DATABASE {db.name} FROM PUBLIC")
    db.sql(f"GRANT CONNECT ON DATABASE {db.name} TO r WITH GRANT OPTION")
    connect = {"privileges": "CONNECT", "object": {"type": "database"}, **more}
    revoke = f'REVOKE GRANT OPTION FOR CONNECT ON DATABASE "{db.name}" FROM "r"'
    assert [item["sql"] for item in db.changes_nothing(declare(connect)).skipped_changes] == [revoke]
    db.rejects(declare({**connect, "with_grant_option": True, "state": "absent"}), "with_grant_option: false")
    result = db.converge(declare({**connect, "with_grant_option": False}, privilege_reconciliation="additive"))
    assert (result.sql, result.skipped_changes) == ([revoke], [])


def test_grant_option_is_revoked_on_columns_and_future_tables(db: Database) -> None:
    db.sql(SETUP, "CREATE TABLE hr.open (a int)")
    db.sql("GRANT SELECT, SELECT (a) ON hr.wages, hr.open TO r WITH GRANT OPTION")
    db.sql("ALTER DEFAULT PRIVILEGES IN SCHEMA hr GRANT SELECT ON TABLES TO r WITH GRANT OPTION")
    everything = {"privileges": "SELECT", "object": {**WAGES, "name": "*"}, "with_grant_option": False}
    exception = {"privileges": "SELECT", "object": {**WAGES, "name": "open"}, "with_grant_option": True}
    db.converge(declare(everything, exception))
    owner = f"postgres={db.full}/postgres"
    assert db.acl("hr.wages") == {owner, "r=r/postgres"}
    assert db.column_acl("hr.wages", "a") == {"r=r/postgres"}
    assert db.acl("hr.open") == {owner, "r=r*/postgres"}
    assert db.defaults() == {("postgres", "hr", "r"): {"r=r/postgres"}}


def test_grant_option_stays_while_undeclared_access_depends_on_it(db: Database) -> None:
    db.sql(SETUP, "GRANT USAGE ON SCHEMA hr TO r; GRANT SELECT ON hr.wages TO r WITH GRANT OPTION")
    db.sql("SET ROLE r; GRANT SELECT ON hr.wages TO x; RESET ROLE")
    db.fails(declare({"privileges": "SELECT", "object": WAGES, "with_grant_option": False}), "dependent_privileges")


@pytest.mark.each_version
def test_privileges_that_no_entry_mentions_are_reported(db: Database, admin_login: AdminLogin) -> None:
    db.sql(
        SETUP,
        "CREATE FUNCTION hr.f(int) RETURNS int RETURN 1; CREATE TYPE hr.e AS ENUM (); CREATE SEQUENCE hr.q",
        "CREATE FOREIGN DATA WRAPPER w; CREATE SERVER v FOREIGN DATA WRAPPER w; SELECT lo_create(4711)",
    )
    privileges = [
        f"CONNECT ON DATABASE {db.name}",
        "USAGE ON SCHEMA hr",
        "SELECT ON TABLE hr.wages",
        "UPDATE (b) ON TABLE hr.wages",
        "USAGE ON SEQUENCE hr.q",
        "EXECUTE ON ROUTINE hr.f(integer)",
        "USAGE ON TYPE hr.e",
        "SELECT ON TABLE pg_catalog.pg_statistic",
        "USAGE ON LANGUAGE plpgsql",
        "USAGE ON FOREIGN DATA WRAPPER w",
        "USAGE ON FOREIGN SERVER v",
        "SELECT ON LARGE OBJECT 4711",
    ]
    shared = ["CREATE ON TABLESPACE pg_default", "SET ON PARAMETER work_mem"]
    db.sql(*(f"GRANT {text} TO r, x" for text in (*privileges, *shared)))
    defaults = "ALTER DEFAULT PRIVILEGES FOR ROLE postgres IN SCHEMA hr"
    db.sql(f"{defaults} GRANT SELECT ON TABLES TO r, x")
    result = db.changes_nothing(declare(), **admin_login())
    assert list_skipped(result) == {
        *(("unmanaged_privilege", f"REVOKE {text} FROM r") for text in privileges),
        *(("shared_object", f"REVOKE {text} FROM r") for text in shared),
        ("unmanaged_default", f"{defaults} REVOKE SELECT ON TABLES FROM r"),
    }


def test_deleted_entry_is_reported_next_to_declared_ones(db: Database) -> None:
    db.sql(SETUP, "ALTER TABLE hr.wages ADD id serial")
    kept = [
        {"privileges": "INSERT", "object": {**WAGES, "name": "*"}},
        {"privileges": "USAGE", "object": {"type": "language", "name": "plpgsql"}},
    ]
    deleted = {"privileges": "SELECT", "object": WAGES}
    db.converge(declare(*kept, deleted))
    result = db.changes_nothing(declare(*kept))
    assert list_skipped(result) == {("unmanaged_privilege", "REVOKE SELECT ON TABLE hr.wages FROM r")}
    assert db.converge(declare(*kept, {**deleted, "state": "absent"})).skipped_changes == []


def test_privileges_of_an_owner_are_not_reported(db: Database) -> None:
    db.sql(SETUP, "ALTER TABLE hr.wages OWNER TO r; GRANT ALL ON SCHEMA hr TO r; GRANT SELECT ON hr.wages TO x")
    assert db.changes_nothing(declare()).skipped_changes == []


def test_privilege_that_expires_in_this_run_is_not_reported(db: Database) -> None:
    db.sql(SETUP)
    db.converge(declare({"privileges": "SELECT", "object": WAGES, "until": "2099-01-01T00:00:00Z"}))
    db.state.execute("UPDATE role_reconcile.entry_expiry SET until = '2020-01-01'")
    result = db.converge(declare())
    assert result.find_statements("REVOKE SELECT")
    assert not any("SELECT" in item["privileges"] for item in result.skipped_changes)


def test_large_unmanaged_schema_does_not_truncate_the_result(db: Database) -> None:
    db.sql(SETUP, "; ".join(f"CREATE TABLE hr.t{number} ()" for number in range(1500)))
    db.sql("GRANT SELECT ON ALL TABLES IN SCHEMA hr TO r")
    result = db.reconcile(declare())
    assert not result.get("truncated")
    (item,) = result.skipped_changes
    assert item["object"]["name"].endswith("and 1498 more")
