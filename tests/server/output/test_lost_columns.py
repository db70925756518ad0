# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""A plan names the columns that a role loses when a privilege on a table is narrowed to some columns."""

from __future__ import annotations

from typing import Any

import pytest

from tests.support.harness import Database
from tests.support.reviews import plan_with_reviewer
from tests.support.state_store import AdminLogin
from tests.support.summaries import grant, list_lines, read_blocks

REMARK = "(but not on the other columns)"
LOST = f"SELECT on columns password_hash, signed_up of app.account {REMARK}"


@pytest.fixture
def admin(db: Database, admin_login: AdminLogin) -> dict[str, Any]:
    db.sql(
        "CREATE ROLE bi LOGIN; CREATE ROLE team; CREATE ROLE o; CREATE SCHEMA app AUTHORIZATION o; SET ROLE o",
        "CREATE TABLE app.account (id int, email text, gone int, signed_up date, password_hash text)",
        "ALTER TABLE app.account DROP gone; GRANT USAGE ON SCHEMA app TO bi, team; RESET ROLE",
    )
    options = admin_login("bi", "team")
    if options:
        db.sql("GRANT o TO adm")
    return options


def declare(*grants: dict[str, Any], **sections: Any) -> dict[str, Any]:
    usage = {"role": ["bi", "team"], "privileges": "USAGE", "object": {"type": "schema", "name": "app"}}
    roles = [{"name": "bi", "login": True}, {"name": "team"}]
    return {"schemas": [{"name": "app"}], "roles": roles, "grants": [usage, *grants], **sections}


def narrow(role: str, name: Any = "account") -> dict[str, Any]:
    return grant(role, "SELECT", "app", name, columns=["id", "email"])


def test_lost_columns_are_named(db: Database, admin: dict[str, Any]) -> None:
    db.sql("GRANT SELECT ON app.account TO bi")
    plan = plan_with_reviewer(db, declare(narrow("bi")), admin)
    assert read_blocks(plan.summary)["~ login bi"] == [
        f"- {LOST}",
        "+ grant of SELECT on columns email, id of app.account (already held through another grant)",
    ]
    (item,) = [item for item in plan.access_changes if item["lost"]]
    assert (item["columns"], item["only_columns"]) == (["password_hash", "signed_up"], True)
    assert f"- bi lost {LOST}" in list_lines(db.converge(declare(narrow("bi")), **admin))


def test_each_table_and_view_has_its_own_lost_columns(db: Database, admin: dict[str, Any]) -> None:
    db.sql(
        "SET ROLE o; CREATE TABLE app.copy (LIKE app.account); CREATE TABLE app.staff (id int, email text, pay int)",
        "CREATE VIEW app.v AS TABLE app.staff; CREATE MATERIALIZED VIEW app.m AS TABLE app.staff",
        "GRANT SELECT ON ALL TABLES IN SCHEMA app TO bi; RESET ROLE",
    )
    plan = plan_with_reviewer(db, declare(narrow("bi", ["account", "copy", "staff", "v", "m"])), admin)
    assert [entry for entry in read_blocks(plan.summary)["~ login bi"] if entry.startswith("-")] == [
        f"- SELECT on columns password_hash, signed_up of app.account, app.copy {REMARK}",
        "- SELECT on column pay of app.staff; column pay of view app.v; "
        f"column pay of materialized view app.m {REMARK}",
    ]


def test_roles_and_privileges_have_their_own_lost_columns(db: Database, admin: dict[str, Any]) -> None:
    db.sql("GRANT team TO bi; GRANT SELECT, UPDATE, DELETE ON app.account TO team")
    grants = [
        narrow("team"),
        grant("team", "UPDATE", "app", "account", columns=["id", "email", "password_hash"]),
        grant("bi", "SELECT", "app", "account", columns="signed_up"),
    ]
    plan = plan_with_reviewer(db, declare(*grants, memberships=[{"role": "team", "members": "bi"}]), admin)
    assert {line for line in list_lines(plan) if line.startswith("-")} == {
        f"- team will lose {LOST}",
        f"- bi will lose SELECT on column password_hash of app.account {REMARK}",
        f"- bi, team will lose UPDATE on column signed_up of app.account {REMARK}",
        "- bi, team will lose DELETE on app.account",
    }


def test_member_that_needs_set_role_loses_the_columns_too(db: Database, admin: dict[str, Any]) -> None:
    db.sql("CREATE ROLE ann LOGIN NOINHERIT IN ROLE team; GRANT SELECT ON app.account TO team")
    manifest = declare(narrow("team"), memberships=[{"role": "team", "members": "ann"}])
    manifest["roles"].append({"name": "ann", "login": True, "inherit": False})
    assert f"- ann will lose {LOST} (through SET ROLE)" in list_lines(db.reconcile(manifest, check=True, **admin))


def test_leaving_a_group_narrows_to_existing_column_privileges(db: Database, admin: dict[str, Any]) -> None:
    db.sql("GRANT SELECT ON app.account TO team; GRANT SELECT (id, email) ON app.account TO bi")
    grants = [narrow("bi"), grant("team", "SELECT", "app", "account")]
    db.converge(declare(*grants, memberships=[{"role": "team", "members": "bi"}]), **admin)
    assert f"- bi will lose {LOST}" in list_lines(db.reconcile(declare(*grants), check=True, **admin))


def test_column_with_its_own_grant_is_named_once(db: Database, admin: dict[str, Any]) -> None:
    db.sql("GRANT SELECT (id, email, signed_up, password_hash) ON app.account TO bi")
    assert list_lines(db.reconcile(declare(narrow("bi")), check=True, **admin)) == [
        "- bi will lose SELECT on columns password_hash, signed_up of app.account"
    ]


@pytest.mark.parametrize("holder", ["bi", "team"])
def test_so_is_one_that_the_role_also_had_through_the_table(db: Database, admin: dict[str, Any], holder: str) -> None:
    db.sql(
        f"GRANT team TO bi; GRANT SELECT ON app.account TO {holder}; GRANT SELECT (password_hash) ON app.account TO bi"
    )
    manifest = declare(narrow("bi"), memberships=[{"role": "team", "members": "bi"}])
    block = read_blocks(db.reconcile(manifest, check=True, **admin).summary)["~ login bi"]
    assert [line for line in block if "password_hash" in line] == [f"- {LOST}"]


def test_remaining_columns_of_a_wide_table_are_counted(db: Database, admin: dict[str, Any]) -> None:
    kept = ["id", "email", *(f"c{number:02}" for number in range(21))]
    db.sql(*(f"ALTER TABLE app.account ADD {name} int" for name in kept[2:]), "GRANT SELECT ON app.account TO bi")
    plan = plan_with_reviewer(db, declare(grant("bi", "SELECT", "app", "account", columns=kept)), admin)
    assert read_blocks(plan.summary)["~ login bi"] == [
        f"- {LOST}",
        "~ grant of SELECT on 23 other columns of app.account (already held)",
    ]
    assert plan.access_changes[-1]["columns"] == sorted(kept)


def test_lost_columns_are_named_with_the_databases_option(db: Database, admin: dict[str, Any]) -> None:
    db.sql("GRANT SELECT ON app.account TO bi")
    databases = {db.name: declare(narrow("bi")), "postgres": {}}
    plan = plan_with_reviewer(db, None, admin, databases=databases, login_db=None)
    assert f"- {LOST}" in read_blocks(plan.summary)["~ login bi"]
