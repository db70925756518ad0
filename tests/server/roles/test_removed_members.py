# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""A removed member's sessions are terminated if they are likely to act as the group, and are spared otherwise."""

from __future__ import annotations

from typing import Any

import pytest

from tests.support.harness import Database, Result, paste
from tests.support.output_files import OutputFiles
from tests.support.state_store import EXPIRED_ONLY, SOON, AdminLogin, create_shop, is_alive, pass_expiries, wait_until

AS_EDITORS = "GRANT editors TO ann; ALTER ROLE ann SET role = editors"
NESTED = "GRANT editors TO team; GRANT team TO ann; ALTER ROLE ann SET role = editors"


@pytest.fixture
def admin(db: Database, admin_login: AdminLogin) -> dict[str, Any]:
    db.sql("CREATE ROLE team")
    create_shop(db, admin_login)
    return admin_login("team")


def set_up(db: Database, admin: dict[str, Any], statements: str) -> None:
    """Run statements, of which each GRANT runs as the admin login, so that it can revoke the membership."""
    for statement in statements.format(db=db.name).split("; "):
        role = admin.get("login_user", "postgres") if statement.startswith("GRANT") else "postgres"
        db.sql(f"SET ROLE {role}; {statement}; RESET ROLE")


def only_member(group: str, *members: Any) -> dict[str, Any]:
    return {"memberships": [{"role": group, "members": list(members), "exclusive": True}]}


def list_terminated(result: Result) -> list[str]:
    changes = result.get("cluster", result)["access_changes"]
    return [role for item in changes if item["action"] == "terminate" for role in item["roles"]]


@pytest.mark.each_version
@pytest.mark.parametrize(
    "statements",
    [
        AS_EDITORS,
        "GRANT editors TO ann; ALTER ROLE ann IN DATABASE postgres SET role = editors",
        "GRANT editors TO ann; ALTER DATABASE {db} SET role = editors; ALTER ROLE postgres IN DATABASE {db} SET role = none",
        "ALTER ROLE ann NOINHERIT; GRANT editors TO ann",
        NESTED,
        "ALTER ROLE team NOINHERIT; GRANT editors TO team; GRANT team TO ann",
    ],
    ids=["setting", "other database", "database's setting", "noinherit", "nested setting", "nested noinherit"],
)
def test_removal_terminates_a_login_that_acts_as_the_group(
    db: Database, admin: dict[str, Any], statements: str
) -> None:
    set_up(db, admin, statements)
    ann, ben = db.connect("ann"), db.connect("ben")
    result = db.converge(only_member("editors"), approve=True, **admin)
    assert list_terminated(result) == ["ann"]
    assert not is_alive(ann) and is_alive(ben)


@pytest.mark.parametrize(
    "statements",
    [
        "GRANT editors TO ann",
        "GRANT editors TO team; GRANT team TO ann; ALTER ROLE ann SET role = team",
        "GRANT editors TO ann; ALTER ROLE ann SET role = none; ALTER DATABASE postgres SET role = editors",
    ],
    ids=["ordinary", "setting names another group", "own setting overrides"],
)
def test_removal_spares_an_ordinary_member(db: Database, admin: dict[str, Any], statements: str) -> None:
    set_up(db, admin, statements)
    ann = db.connect("ann")
    try:
        assert not list_terminated(db.converge(only_member("editors"), approve=True, **admin))
    finally:
        db.sql("ALTER DATABASE postgres RESET role")
    assert is_alive(ann)


def test_login_that_reaches_the_group_in_another_way_is_spared(db: Database, admin: dict[str, Any]) -> None:
    set_up(db, admin, f"{AS_EDITORS}; GRANT team TO ann")
    ann = db.connect("ann")
    assert not list_terminated(db.converge(only_member("editors", "team"), approve=True, **admin))
    assert is_alive(ann)


def test_setting_for_all_roles_counts_in_a_cluster_task(db: Database, admin: dict[str, Any]) -> None:
    set_up(db, admin, "GRANT editors TO ann; ALTER ROLE postgres SET role = none; ALTER ROLE ALL SET role = editors")
    try:
        ann = db.connect("ann")
        options = {"databases": {db.name: {}}, **admin}
        plan = db.reconcile(only_member("editors"), check=True, **options)
        assert list_terminated(plan) == ["ann"]
        assert not db.reconcile(only_member("editors"), approve=plan.plan_digest, **options).failed
    finally:
        db.sql("ALTER ROLE ALL RESET role; ALTER ROLE postgres RESET role")
    assert not is_alive(ann)


def test_retiring_the_group_in_between_terminates_its_members(db: Database, admin: dict[str, Any]) -> None:
    set_up(db, admin, NESTED)
    ann = db.connect("ann")
    db.converge({"retirements": [{"role": "team"}]}, approve=True, **admin)
    assert not is_alive(ann)


def test_expiry_of_a_nested_membership_terminates_the_login(db: Database, admin: dict[str, Any]) -> None:
    if db.version < 16:
        set_up(db, admin, NESTED)
        db.converge(only_member("editors", {"name": "team", "until": SOON}), approve=True, **admin)
    else:
        set_up(db, admin, "GRANT team TO ann; ALTER ROLE ann SET role = editors")
        db.converge(
            {"roles": [{"name": "editors", "until": SOON}], **only_member("editors", "team")}, approve=True, **admin
        )
    ann = db.connect("ann")
    assert ann.execute("SELECT current_user").fetchone() == ("editors",)
    pass_expiries(db)
    db.converge({}, **EXPIRED_ONLY, **admin)
    assert not is_alive(ann)


@pytest.mark.versions(min=16)
def test_revoking_the_set_option_terminates_the_login(db: Database, admin: dict[str, Any]) -> None:
    set_up(db, admin, "GRANT editors TO ann WITH INHERIT FALSE")
    ann = db.connect("ann")
    db.converge(only_member("editors", {"name": "ann", "set": False}), approve=True, **admin)
    assert not is_alive(ann)


def test_approval_covers_the_termination(db: Database, admin: dict[str, Any]) -> None:
    set_up(db, admin, "GRANT editors TO ann")
    approved = db.reconcile(only_member("editors"), check=True, **admin).plan_digest
    db.sql("ALTER ROLE ann SET role = editors")
    db.fails(only_member("editors"), "not_approved", approve=approved, **admin)


@pytest.mark.each_version
def test_admin_that_cannot_terminate_removes_the_member_and_fails(db: Database) -> None:
    admin = create_shop(db, db.create_admin)
    set_up(db, admin, f"{AS_EDITORS}; REVOKE pg_signal_backend FROM adm")
    ann = db.connect("ann")
    plan = db.reconcile(only_member("editors"), check=True, **admin)
    assert "sessions of ann cannot be terminated" in str(plan.warnings)

    result = db.reconcile(only_member("editors"), approve=plan.plan_digest, **admin)
    assert result.failed and f"pg_terminate_backend({ann.info.backend_pid})" in result.text
    assert not db.value("SELECT pg_has_role('ann', 'editors', 'MEMBER')")

    set_up(db, admin, "GRANT editors TO ann")
    paste(db, plan)
    assert not db.converge(only_member("editors"), approve=True, **admin).get("suggested_sql")
    assert not is_alive(ann)


@pytest.mark.each_version
def test_suggested_sql_terminates_the_login(db: Database) -> None:
    admin = create_shop(db, db.create_admin)
    db.sql("CREATE ROLE root SUPERUSER; GRANT root TO ann; ALTER ROLE ann SET role = root")
    ann = db.connect("ann")
    paste(db, db.reconcile(only_member("root"), check=True, **admin))
    wait_until(lambda: not is_alive(ann), seconds=5)


def test_plan_script_terminates_the_login(db: Database, admin: dict[str, Any], output: OutputFiles) -> None:
    set_up(db, admin, f"{AS_EDITORS}; GRANT editors TO ben")
    ann, ben = db.connect("ann"), db.connect("ben")
    db.reconcile(only_member("editors"), check=True, output_dir=output.output_dir, **admin)
    db.runs(output.plan, user=admin.get("login_user", "postgres"))
    wait_until(lambda: not is_alive(ann), seconds=5)
    assert is_alive(ben)
