# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Check which new objects make an approved plan stale."""

from __future__ import annotations

from typing import Any

import pytest

from tests.support.harness import Database
from tests.support.state_store import AdminLogin

SETUP = """
CREATE ROLE staff; CREATE ROLE leaver LOGIN IN ROLE staff; CREATE ROLE joiner LOGIN;
CREATE SCHEMA sales; CREATE SCHEMA hr CREATE TABLE rooms () CREATE TABLE salaries ();
GRANT USAGE ON SCHEMA sales, hr TO staff; GRANT SELECT ON hr.rooms TO staff;
ALTER DEFAULT PRIVILEGES IN SCHEMA sales GRANT SELECT ON TABLES TO staff;
ALTER DEFAULT PRIVILEGES IN SCHEMA sales GRANT USAGE ON SEQUENCES TO staff;
CREATE TABLE sales.orders (day int) PARTITION BY LIST (day)
"""
PLANS = {
    "retire": "retirements: [{role: leaver}]",
    "leave": "roles: [{name: leaver, login: true, member_of: []}]",
    "disable": "roles: [{name: leaver, login: false}]",
    "join": "memberships: [{role: staff, members: joiner}]",
}
ROUTINE = """
CREATE TABLE sales.orders_1 PARTITION OF sales.orders FOR VALUES IN (1); CREATE TABLE sales.import (id serial);
CREATE VIEW sales.latest AS TABLE sales.orders; CREATE TABLE hr.private ()
"""


def migrate(db: Database, options: dict[str, Any], sql: str) -> None:
    db.sql(f"SET ROLE {options.get('login_user', 'postgres')}; {sql}; RESET ROLE")


@pytest.fixture(params=["database", "cluster"])
def options(db: Database, admin_login: AdminLogin, request: pytest.FixtureRequest) -> dict[str, Any]:
    admin = admin_login()
    db.sql(f"GRANT CREATE ON DATABASE {db.name} TO {admin.get('login_user', 'postgres')}")
    migrate(db, admin, SETUP)
    return admin if request.param == "database" else {**admin, "databases": {db.name: {}, "postgres": {}}}


@pytest.mark.parametrize(
    ("name", "setup"),
    [*((name, "SELECT") for name in PLANS), *((name, "GRANT pg_read_all_data TO staff") for name in ("leave", "join"))],
)
def test_approval_survives_routine_objects(db: Database, options: dict[str, Any], name: str, setup: str) -> None:
    db.sql(setup)
    plan = db.reconcile(PLANS[name], check=True, **options)
    migrate(db, options, ROUTINE)
    applied = db.reconcile(PLANS[name], plan=plan.plan_digest, **options)
    assert applied.changed and applied.sql == plan.sql, applied.msg


@pytest.mark.parametrize(
    "widening",
    [
        "SELECT ON hr.salaries TO staff",
        "DELETE ON sales.orders TO staff",
        "SELECT ON sales.orders TO staff WITH GRANT OPTION",
    ],
)
def test_only_a_retirement_survives_a_widened_group(db: Database, options: dict[str, Any], widening: str) -> None:
    digests = {name: db.reconcile(PLANS[name], check=True, **options).plan_digest for name in ("join", "retire")}
    migrate(db, options, f"GRANT {widening}")
    assert db.reconcile(PLANS["join"], plan=digests["join"], **options).error_code == "not_approved"
    assert db.reconcile(PLANS["retire"], plan=digests["retire"], **options).changed


@pytest.mark.parametrize(
    "setup", ["ALTER DEFAULT PRIVILEGES FOR ROLE leaver GRANT ALL ON TABLES TO PUBLIC", "GRANT leaver TO new_owner"]
)
def test_approval_does_not_cover_a_new_table_for_the_new_owner(db: Database, setup: str) -> None:
    db.sql(
        "CREATE ROLE new_owner; CREATE ROLE leaver; CREATE SCHEMA scratch AUTHORIZATION leaver CREATE TABLE notes ()"
    )
    db.sql(setup)
    manifest = "retirements: [{role: leaver, reassign_owned_to: new_owner}]"
    digest = db.reconcile(manifest, check=True).plan_digest
    db.sql("SET ROLE leaver; CREATE TABLE scratch.door (); RESET ROLE")
    assert db.reconcile(manifest, plan=digest).error_code == "not_approved"


@pytest.mark.parametrize(("creator", "table"), [("leaver", "hr.salaries"), ("postgres", "pg_authid")])
def test_unrelated_default_privileges_do_not_widen_an_approval(db: Database, creator: str, table: str) -> None:
    db.sql(SETUP, f"ALTER DEFAULT PRIVILEGES FOR ROLE {creator} GRANT SELECT ON TABLES TO staff")
    digest = db.reconcile(PLANS["join"], check=True).plan_digest
    db.sql(f"GRANT SELECT ON {table} TO staff")
    assert db.reconcile(PLANS["join"], plan=digest).error_code == "not_approved"
