# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Disable a login by hand as the guide says, and follow each way out of that state."""

from __future__ import annotations

from typing import Any

import psycopg
import pytest

from tests.support.closing import can, find_guards, is_green
from tests.support.harness import Database
from tests.support.playbooks import read_fences
from tests.support.state_store import AdminLogin

LEAVER = {"name": "old_dev", "login": True}
PROCEDURE = 'see "Disable a login"'


@pytest.fixture
def admin(db: Database, admin_login: AdminLogin) -> dict[str, Any]:
    db.sql("CREATE ROLE old_dev LOGIN")
    return admin_login("old_dev")


def disable(db: Database, admin: dict[str, Any]) -> None:
    script = next(fence.text for fence in read_fences("how-to/remove-role.md") if "NOLOGIN" in fence.text)
    with db.connect(admin.get("login_user", "postgres")) as session:
        for statement in script.splitlines():
            session.execute(statement)


def test_apply_for_something_else_enables_the_login_only_after_an_approval(db: Database, admin: dict[str, Any]) -> None:
    disable(db, admin)
    manifest = {"roles": [{**LEAVER, "connection_limit": 5}, {"name": "guides"}]}
    (guard,) = find_guards(db, manifest, admin)
    assert guard["roles"] == ["old_dev"] and "login: false" in guard["hint"]
    with pytest.raises(psycopg.OperationalError):
        db.connect("old_dev")
    db.converge(manifest, approve=True, **admin)
    assert can(db, "old_dev", "SELECT") and is_green(db, manifest, admin)


@pytest.mark.slow(ci=False)
def test_login_stays_disabled_with_the_edit_in_the_hint(db: Database, admin: dict[str, Any]) -> None:
    secrets = {"fingerprint_key": "the key of the incident tests", **admin}
    db.converge({"roles": [LEAVER]}, passwords={"old_dev": "un-guess-able-1"}, **secrets)
    disable(db, admin)
    (guard,) = find_guards(db, {"roles": [LEAVER]}, admin)
    assert "login: false" in guard["hint"]
    manifest = {"roles": [{**LEAVER, "login": False}]}
    db.converge(manifest, passwords={"old_dev": "un-guess-able-1"}, **secrets)
    assert is_green(db, manifest, admin)
    with pytest.raises(psycopg.OperationalError):
        db.connect("old_dev")


def test_other_login_is_enabled_without_an_approval_but_needs_attention(db: Database, admin: dict[str, Any]) -> None:
    db.sql("ALTER ROLE old_dev NOLOGIN")
    manifest = {"roles": [LEAVER, {"name": "hire", "login": True}]}
    assert db.reconcile(manifest, check=True, **admin).needs_attention == ["old_dev will be able to log in: LOGIN"]
    assert db.converge(manifest, **admin).needs_attention == ["old_dev can now log in: LOGIN"]


@pytest.mark.parametrize(
    ("manifest", "is_offboarding"),
    [
        ({"roles": [{**LEAVER, "login": False}]}, True),
        ({"retirements": [{"role": "old_dev"}]}, True),
        ({"roles": [{**LEAVER, "connection_limit": 5}]}, False),
    ],
    ids=["disabled", "retired", "altered"],
)
def test_stale_offboarding_points_to_the_procedure(
    db: Database, admin: dict[str, Any], manifest: dict[str, Any], is_offboarding: bool
) -> None:
    def find_hints() -> list[str]:
        tasks = [(manifest, {}), (manifest, {"databases": {db.name: [{}], "postgres": [{}]}})]
        results = [db.reconcile(each, plan=f"sha256:{'0' * 64}", **more, **admin) for each, more in tasks]
        return [finding["hint"] for result in results for finding in result.find_findings("not_approved")]

    assert [PROCEDURE in hint for hint in find_hints()] == [is_offboarding] * 2
    disable(db, admin)
    assert [PROCEDURE in hint for hint in find_hints()] == [False] * 2


def test_stale_approval_of_a_guard_points_to_the_procedure(db: Database, admin: dict[str, Any]) -> None:
    manifest = {"roles": [{"name": "old_dev"}]}
    for more in ({}, {"databases": {db.name: [{}], "postgres": [{}]}}):
        assert PROCEDURE not in db.reconcile(manifest, **more, **admin).text
        result = db.reconcile(manifest, pg_access_approve=[f"sha256:{'0' * 64}"], **more, **admin)
        assert result.error_code == "unsafe_plan" and PROCEDURE in result.text
