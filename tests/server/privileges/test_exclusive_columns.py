# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Make a column exclusive while other roles have the privilege on the whole table."""

from __future__ import annotations

from typing import Any

import pytest

from tests.support.harness import Database, Result
from tests.support.repository import Repository
from tests.support.state_store import AdminLogin, create_shop, select_entry

NOTE = "table s.t (note)"


@pytest.fixture
def admin(db: Database, admin_login: AdminLogin) -> dict[str, Any]:
    """Create the shop. Every test has ann as a control, who holds an undeclared privilege on the whole table."""
    options = create_shop(db, admin_login)
    db.sql("GRANT SELECT ON s.t TO ann")
    return options


def reserve(table: str = "t") -> dict[str, Any]:
    return select_entry("editors", table, columns="note", exclusive=True)


def list_open(result: Result) -> list[tuple[str, ...]]:
    """Return the role and the objects of each warning."""
    assert not result.failed, result
    return [(*warning["roles"], *warning["objects"]) for warning in result.find_findings("access_remains")]


def can_read(db: Database, column: str, table: str = "s.t", role: str = "ann") -> bool:
    return bool(db.value("SELECT has_column_privilege(%s, %s, %s, 'SELECT')", role, table, column))


@pytest.mark.parametrize(
    "entry", [reserve(), reserve("t*"), {**reserve(), "role": []}], ids=["name", "pattern", "no grantee"]
)
def test_every_run_warns_about_each_holder(db: Database, admin: dict[str, Any], entry: dict[str, Any]) -> None:
    db.sql("GRANT SELECT ON s.t TO PUBLIC; GRANT INSERT ON s.t TO ben; GRANT SELECT ON s.u TO ben")
    for check in (True, False, False):
        result = db.reconcile({"grants": [entry]}, check=check, **admin)
        assert list_open(result) == [("PUBLIC", NOTE), ("ann", NOTE)]
    assert can_read(db, "note")


@pytest.mark.parametrize(
    "scope",
    [
        {},
        {"schemas": [{"name": "s"}], "ignore_roles": ["ann", "ben"]},
        {
            "schemas": [{"name": "s"}],
            "roles": [{"name": "ann", "login": True, "privilege_reconciliation": "additive"}],
            "ignore_roles": ["ben"],
        },
    ],
    ids=["unmanaged schema", "ignored role", "override"],
)
def test_advice_closes_only_the_column(db: Database, admin: dict[str, Any], scope: dict[str, Any]) -> None:
    def apply(*entries: dict[str, Any]) -> Result:
        return db.converge({**scope, "grants": [reserve(), *entries]}, **admin)

    db.sql("GRANT SELECT ON s.u TO ann")
    (warning,) = apply().find_findings("access_remains")
    assert "state: absent" in warning["hint"]

    assert list_open(apply(select_entry("ann", "t", state="absent"))) == []
    assert (can_read(db, "note"), can_read(db, "id"), can_read(db, "id", "s.u")) == (False, False, True)

    assert list_open(apply(select_entry("ann", "t", columns="id"), select_entry("ann", "u"))) == []
    assert (can_read(db, "note"), can_read(db, "id"), can_read(db, "id", "s.u")) == (False, True, True)


def test_privilege_that_the_plan_revokes_causes_no_warning(db: Database, admin: dict[str, Any]) -> None:
    db.sql("GRANT SELECT ON s.t TO ben")
    manifest = {"schemas": [{"name": "s"}], "ignore_roles": ["ann"], "grants": [reserve()]}
    assert list_open(db.converge(manifest, approve=True, **admin)) == [("ann", NOTE)]
    assert not can_read(db, "note", role="ben")


@pytest.mark.parametrize("kind", ["table", "view", "materialized view"])
@pytest.mark.parametrize("name", ["v", "*"])
def test_declared_grantees_cause_no_warning(db: Database, admin: dict[str, Any], kind: str, name: str) -> None:
    db.sql(f"SET ROLE owner; CREATE {kind} s.v AS TABLE s.t; GRANT SELECT ON s.v TO ann, ben, editors; RESET ROLE")
    grants = [reserve("v"), select_entry("ben", name)]
    for entry in grants:
        entry["object"]["type"] = kind.replace(" ", "_")
    assert list_open(db.converge({"grants": grants}, **admin)) == [("ann", f"{kind} s.v (note)")]


def test_child_follows_the_entries_of_its_parent(db: Database, admin: dict[str, Any]) -> None:
    db.sql("SET ROLE owner; CREATE TABLE s.child () INHERITS (s.t); RESET ROLE")
    db.sql("GRANT SELECT ON s.child TO ann, ben, editors")
    result = db.converge({"grants": [reserve(), select_entry("ben", "t")]}, **admin)
    assert list_open(result) == [("ann", "table s.child (note)", NOTE)]


@pytest.mark.parametrize("task", ["login_db", "databases"])
def test_new_owner_causes_no_warning(db: Database, admin: dict[str, Any], task: str) -> None:
    db.sql("CREATE ROLE old IN ROLE owner; ALTER TABLE s.t OWNER TO old")
    # The new owner keeps this grant beside its own privileges.
    db.sql("GRANT SELECT ON s.t TO ann WITH GRANT OPTION; SET ROLE ann; GRANT SELECT ON s.t TO owner; RESET ROLE")
    if admin:
        db.sql("GRANT old TO adm WITH ADMIN OPTION")
    retirement = {"retirements": [{"role": "old", "reassign_owned_to": "owner"}]}
    grants = {"grants": [reserve()]}
    if task == "login_db":
        result = db.converge({**retirement, **grants}, **admin)
    else:
        result = Repository(db, admin).apply({**retirement, "complete": False}, grants)
    assert list_open(result) == [("ann", NOTE)]
    assert "old" not in db.roles()


def test_superuser_causes_no_warning(db: Database, admin: dict[str, Any]) -> None:
    db.sql("GRANT SELECT ON s.t TO postgres")
    assert list_open(db.converge({"grants": [reserve()]}, **admin)) == [("ann", NOTE)]


def test_column_with_state_absent_is_reported_once(db: Database, admin: dict[str, Any]) -> None:
    grants = [reserve(), select_entry("ann", "t", columns="note", state="absent")]
    assert list_open(db.converge({"grants": grants}, **admin)) == [("ann", NOTE)]


def test_advice_says_that_additive_mode_skips_the_revoke(db: Database, admin: dict[str, Any]) -> None:
    additive = {"reconciliation_mode": "additive", **admin}
    (warning,) = db.converge({"grants": [reserve()]}, **additive).find_findings("access_remains")
    assert "additive" in warning["hint"]
    result = db.converge({"grants": [reserve(), select_entry("ann", "t", state="absent")]}, **additive)
    assert [item["sql"] for item in result.find_skipped(reason="mode")] == ['REVOKE SELECT ON TABLE "s"."t" FROM "ann"']


def test_audit_role_causes_no_warning(db: Database, admin: dict[str, Any]) -> None:
    db.sql(f"GRANT SELECT ON s.t TO ben; ALTER DATABASE {db.name} SET pgaudit.role = ben")
    assert list_open(db.converge({"grants": [reserve()]}, **admin)) == [("ann", NOTE)]


def test_wildcard_does_not_reserve_the_column_of_an_extension(db: Database, admin: dict[str, Any]) -> None:
    db.sql("ALTER TABLE s.u ADD note text; GRANT SELECT ON s.u TO ann; ALTER EXTENSION plpgsql ADD TABLE s.u")
    assert list_open(db.converge({"grants": [reserve("*")]}, **admin)) == [("ann", NOTE)]
    assert list_open(db.converge({"grants": [reserve("u")]}, **admin)) == [("ann", "table s.u (note)")]


def test_exclusive_table_leaves_an_override_to_the_backlog(db: Database, admin: dict[str, Any]) -> None:
    roles = [{"name": "ann", "login": True, "privilege_reconciliation": "additive"}]
    grants = [select_entry("editors", "t", exclusive=True), select_entry("ben", "t", columns="id")]
    result = db.converge({"roles": roles, "grants": grants}, **admin)
    assert (list_open(result), result.suppressed_revoke_count) == ([], 1)
