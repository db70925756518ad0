# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Revoke a column from a role that has the privilege on the whole table, which PostgreSQL silently ignores."""

from __future__ import annotations

from typing import Any

import pytest

from tests.support.harness import Database
from tests.support.state_store import AdminLogin, create_shop, select_entry

HIDE = select_entry("ann", "t", columns="note", state="absent")


@pytest.fixture
def admin(db: Database, admin_login: AdminLogin) -> dict[str, Any]:
    return create_shop(db, admin_login)


def can_read(db: Database, column: str) -> bool:
    return bool(db.value("SELECT has_column_privilege('ann', 's.t', %s, 'SELECT')", column))


@pytest.mark.parametrize(
    ("setup", "through"),
    [
        ("GRANT SELECT ON s.t TO ann", "its own privilege"),
        ("GRANT SELECT, SELECT (note) ON s.t TO ann", "its own privilege"),
        ("GRANT SELECT ON s.t TO editors; GRANT editors TO ann", "the privilege of editors"),
        ("GRANT SELECT ON s.t TO PUBLIC", "the privilege of PUBLIC"),
        ("GRANT pg_read_all_data TO editors; GRANT editors TO ann", "the privilege of editors > pg_read_all_data"),
    ],
    ids=["directly", "also on the column", "group", "PUBLIC", "predefined role"],
)
def test_every_run_warns_while_the_column_is_readable(
    db: Database, admin: dict[str, Any], setup: str, through: str
) -> None:
    db.sql(setup)
    manifest = {"grants": [HIDE]}
    for result in (db.converge(manifest, **admin), db.changes_nothing(manifest, **admin)):
        (warning,) = result.find_findings("access_remains")
        assert (warning["roles"], warning["objects"]) == (["ann"], ["table s.t (note)"])
        assert warning["message"].endswith(f"through {through} on the whole table")
        assert "other columns" in warning["hint"]
    assert can_read(db, "note")


def test_warning_names_every_open_table_among_closed_ones(db: Database, admin: dict[str, Any]) -> None:
    db.sql("SET ROLE owner", *(f"CREATE TABLE s.x{number} (note text)" for number in range(4)), "RESET ROLE")
    db.sql("GRANT SELECT (note) ON s.x0, s.x1, s.x2, s.x3 TO ann")
    db.sql("GRANT SELECT ON s.x1, s.x3 TO editors; GRANT editors TO ann")
    result = db.converge({"grants": [select_entry("ann", "x*", columns="note", state="absent")]}, **admin)
    (warning,) = result.find_findings("access_remains")
    assert warning["objects"] == ["table s.x1 (note)", "table s.x3 (note)"]


def test_column_of_public_is_reported_too(db: Database, admin: dict[str, Any]) -> None:
    db.sql("GRANT SELECT ON s.t TO PUBLIC")
    result = db.converge({"grants": [{**HIDE, "role": "PUBLIC"}]}, **admin)
    assert [warning["objects"] for warning in result.find_findings("access_remains")] == [["table s.t (note)"]]
    assert can_read(db, "note")


@pytest.mark.parametrize("setup", ["GRANT SELECT (note) ON s.t TO ann", "GRANT UPDATE ON s.t TO ann"])
def test_closed_column_causes_no_warning(db: Database, admin: dict[str, Any], setup: str) -> None:
    db.sql(setup, "GRANT SELECT ON s.t TO editors; GRANT SELECT ON s.u TO ann")
    assert db.converge({"grants": [HIDE]}, **admin).warnings == []
    assert not can_read(db, "note")


def test_revoke_of_the_table_is_not_reported_for_each_column(db: Database, admin: dict[str, Any]) -> None:
    db.sql("GRANT SELECT (note) ON s.t TO ann; GRANT SELECT ON s.t TO PUBLIC")
    result = db.converge({"grants": [select_entry("ann", "t", state="absent")]}, **admin)
    assert [warning["objects"] for warning in result.find_findings("access_remains")] == [["table s.t"]]


def test_granting_the_other_columns_hides_one(db: Database, admin: dict[str, Any]) -> None:
    managed = {
        "schemas": [{"name": "s"}],
        "roles": [{"name": "ann", "login": True}],
        "ignore_roles": ["ben", "editors"],
    }
    plan = db.reconcile({**managed, "grants": [select_entry("ann", "t"), HIDE]}, check=True, **admin)
    assert [warning["objects"] for warning in plan.find_findings("access_remains")] == [["table s.t (note)"]]
    db.converge({**managed, "grants": [select_entry("ann", "t"), HIDE]}, **admin)

    result = db.converge({**managed, "grants": [select_entry("ann", "t", columns="id"), HIDE]}, **admin)
    assert result.warnings == []
    assert (can_read(db, "id"), can_read(db, "note")) == (True, False)


def test_hiding_a_column_takes_two_steps_outside_managed_schemas(db: Database, admin: dict[str, Any]) -> None:
    db.converge({"grants": [select_entry("ann", "*")]}, **admin)
    others = select_entry("ann", "*", future=False)
    others["object"]["except"] = "t"
    grants = [others, select_entry("ann", "t", columns="id"), HIDE]
    assert db.converge({"grants": grants}, **admin).find_findings("access_remains")
    assert can_read(db, "note")

    db.converge({"grants": [*grants, select_entry("ann", "t", state="absent")]}, **admin)
    assert db.converge({"grants": grants}, **admin).find_findings("access_remains") == []
    assert (can_read(db, "id"), can_read(db, "note")) == (True, False)
