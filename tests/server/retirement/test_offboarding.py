# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Test that one plan removes an engineer who owns tables in several databases."""

from __future__ import annotations

from typing import Any

import pytest

from tests.support.harness import Database
from tests.support.tenants import Tenants

OWNERS = {"reassign_owned_to": "keeper", "databases": {"t_b": {"reassign_owned_to": "other"}}}
MEMBERSHIPS = "SELECT m::text FROM pg_auth_members AS m ORDER BY 1"


def retire(**keys: Any) -> dict[str, Any]:
    return {"retirements": [{"role": "bob", **keys}]}


def list_owners(tenants: Tenants) -> list[str]:
    query = "SELECT tableowner::text FROM pg_tables WHERE tablename = 't'"
    return [tenants.db.connect(dbname=name).execute(query).fetchall()[0][0] for name in tenants.names]


def prepare(db: Database, admin: dict[str, Any]) -> Tenants:
    """Give bob a table in each database. A CREATEROLE admin has created him, but does not have his privileges."""
    tenants = Tenants(db, admin)
    tenants.execute("t_a", "CREATE ROLE bob LOGIN; CREATE ROLE keeper; CREATE ROLE other")
    if admin:
        tenants.execute("t_a", "GRANT keeper, other TO adm")
    for name in tenants.names:
        db.connect(dbname=name).execute("ALTER TABLE s.t OWNER TO bob")
    return tenants


@pytest.mark.each_version
@pytest.mark.parametrize("admin", ["superuser", "createrole"])
def test_new_owner_differs_by_database_and_trips_no_guard(db: Database, admin: str) -> None:
    tenants = prepare(db, db.create_admin() if admin == "createrole" else {})
    result = tenants.converge(retire(**OWNERS), {"t_*": {}})
    assert list_owners(tenants) == ["keeper", "other", "keeper"]
    assert "bob" not in db.roles()
    transfers = [item for item in result.cluster["access_changes"] if item["dangerous"] and item["action"] == "alter"]
    assert sorted(item["roles"][1] for item in transfers) == ["keeper", "keeper", "other"]
    for name, owner in zip(tenants.names, list_owners(tenants)):
        named = {role for item in result.databases[name]["access_changes"] for role in item["roles"]}
        assert named & {"keeper", "other"} == {owner}


def test_connected_database_can_be_the_exception(db: Database) -> None:
    tenants = prepare(db, db.create_admin())
    result = db.reconcile(retire(**OWNERS), login_db="t_b", **tenants.admin)
    assert any("other" in item["roles"] for item in result.access_changes if item["action"] == "privileged")
    assert list_owners(tenants) == ["keeper", "other", "keeper"]


@pytest.mark.each_version
@pytest.mark.parametrize("can_set_role", [False, pytest.param(True, marks=pytest.mark.versions(min=16))])
def test_membership_in_the_leaver_is_never_committed(db: Database, can_set_role: bool) -> None:
    tenants = prepare(db, db.create_admin())
    if can_set_role:
        tenants.execute("t_a", "GRANT bob TO adm WITH INHERIT FALSE, SET TRUE")
    db.connect(dbname="t_c").execute(
        "CREATE FUNCTION no() RETURNS event_trigger LANGUAGE plpgsql AS 'BEGIN RAISE ''no''; END';"
        "CREATE EVENT TRIGGER no ON ddl_command_start EXECUTE FUNCTION no()"
    )
    before = db.query(MEMBERSHIPS)
    assert tenants.run(retire(**OWNERS), {"t_*": {}}).error_code == "partially_applied"
    assert list_owners(tenants) == ["keeper", "other", "bob"]
    assert db.query(MEMBERSHIPS) == before


@pytest.mark.parametrize(
    ("setup", "keys", "code"),
    [
        ("SELECT", {**OWNERS, "databases": {"t_typo": {"reassign_owned_to": "other"}}}, "object_missing"),
        ("SELECT", {**OWNERS, "databases": {"t_b": {"reassign_owned_to": "typo"}}}, "object_missing"),
        ("SELECT", {"databases": OWNERS["databases"]}, "manifest_invalid"),
        ("ALTER DATABASE t_c OWNER TO bob", OWNERS, "drop_blocked"),
        ("ALTER ROLE other BYPASSRLS", OWNERS, "drop_blocked"),
        pytest.param("ALTER ROLE other CREATEROLE", OWNERS, "drop_blocked", marks=pytest.mark.versions(max=15)),
        pytest.param("ALTER ROLE other CREATEROLE", OWNERS, "unsafe_plan", marks=pytest.mark.versions(min=16)),
        ("GRANT keeper TO other WITH ADMIN OPTION", OWNERS, "unsafe_plan"),
        ("CREATE FUNCTION f() RETURNS int RETURN 1; ALTER FUNCTION f OWNER TO bob", OWNERS, "unsafe_plan"),
    ],
)
def test_doubtful_transfer_changes_nothing(db: Database, setup: str, keys: dict[str, Any], code: str) -> None:
    tenants = prepare(db, {})
    db.sql(setup)
    assert tenants.run(retire(**keys), {"t_*": {}}).error_code == code
    assert list_owners(tenants) == ["bob"] * 3
