# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Guard the BYPASSRLS attribute of a role whose SECURITY DEFINER function would find no rows without it."""

from __future__ import annotations

from typing import Any

import pytest

from tests.support.harness import Database
from tests.support.passwords import AdminLogin
from tests.support.tenants import Tenants

FUNCTION = """
CREATE TABLE keys AS SELECT 1 AS id; ALTER TABLE keys ENABLE ROW LEVEL SECURITY; GRANT SELECT ON keys TO checker;
CREATE FUNCTION has_key() RETURNS bool SECURITY DEFINER RETURN EXISTS (TABLE keys);
ALTER FUNCTION has_key() OWNER TO checker
"""

# Before PostgreSQL 16, only a superuser can change the attribute.
pytestmark = pytest.mark.versions(min=16)


@pytest.fixture
def admin(db: Database, admin_login: AdminLogin) -> dict[str, Any]:
    db.sql("CREATE ROLE checker BYPASSRLS")
    options = admin_login("checker")
    if options:
        db.sql("ALTER ROLE adm BYPASSRLS")
    return options


def test_omitted_attribute_needs_approval(db: Database, admin: dict[str, Any]) -> None:
    db.sql(FUNCTION)
    refused = db.fails("roles: [{name: checker}]", "unsafe_plan", "has_key", check_too=False, **admin)
    assert "bypassrls: true" in refused.problems[0]["hint"]
    db.changes_nothing("roles: [{name: checker, bypassrls: true}]", **admin)
    assert db.value("SELECT has_key()") is True

    db.converge("roles: [{name: checker}]", approve=True, **admin)
    assert db.value("SELECT has_key()") is False


def test_function_in_any_database_of_the_task_counts(db: Database, admin: dict[str, Any]) -> None:
    tenants = Tenants(db, admin)
    with db.connect(dbname="t_b") as session:
        session.execute(FUNCTION)
        refused = tenants.run("roles: [{name: checker}]", {"t_*": {"schemas": [{"name": "s"}]}})
        assert refused.error_code == "unsafe_plan"
        # The loss of the visible rows trips the guard too, as a problem of its own.
        assert [problem["roles"] for problem in refused.problems if "BYPASSRLS" in problem["message"]] == [["checker"]]
        assert session.execute("SELECT has_key()").fetchone() == (True,)


def test_connected_login_needs_approval_without_any_code(db: Database, admin: dict[str, Any]) -> None:
    db.sql("ALTER ROLE checker LOGIN")
    db.connect("checker")
    refused = db.fails("roles: [{name: checker, login: true}]", "unsafe_plan", "BYPASSRLS", check_too=False, **admin)
    assert [problem["roles"] for problem in refused.problems] == [["checker"]]


def test_leaver_who_needed_set_role_is_locked_out_without_approval(db: Database, admin: dict[str, Any]) -> None:
    db.converge("roles: [{name: ines, login: true, member_of: checker}]", **admin)
    db.sql("CREATE FUNCTION helper() RETURNS int SECURITY DEFINER RETURN 1; ALTER FUNCTION helper() OWNER TO ines")
    db.converge("roles: [{name: ines, login: false, member_of: []}]", **admin)
    access = "SELECT rolcanlogin, pg_has_role(oid, 'checker', 'MEMBER') FROM pg_roles WHERE rolname = 'ines'"
    assert db.query(access) == [(False, False)]


def test_group_with_the_attribute_does_not_replace_the_owners_own(db: Database, admin: dict[str, Any]) -> None:
    db.sql(FUNCTION, "CREATE ROLE auditors BYPASSRLS ROLE checker")
    db.fails("roles: [{name: checker}]", "unsafe_plan", "BYPASSRLS", "has_key", check_too=False, **admin)
