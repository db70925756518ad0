# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Apply a manifest, delete the last item under one of its keys, and check what the role can do afterward."""

from __future__ import annotations

from typing import Any

import pytest

from tests.support.harness import Database
from tests.support.passwords import AdminLogin

MANIFEST = """
roles:
  - name: bi
    member_of:
      - staff
    config:
      work_mem: 8MB
grants:
  - role: bi
    privileges: SELECT
    object: {type: table, schema: hr, name: people}
    columns:
      - id
default_privileges:
  - owner: adm
    grant: [{role: bi, privileges: SELECT, on_type: table}]
    schema:
      - hr
"""


@pytest.fixture
def admin(db: Database, admin_login: AdminLogin) -> dict[str, Any]:
    """Apply the manifest, and return the options of the admin login."""
    db.create_admin()
    db.sql("CREATE ROLE staff; CREATE SCHEMA hr AUTHORIZATION adm CREATE TABLE people (id int, salary int)")
    options = admin_login("staff")
    assert db.reconcile(MANIFEST, **options).changed
    return options


@pytest.mark.parametrize(("item", "path"), [("- id", "grants[0].columns"), ("- hr", "default_privileges[0].schema")])
def test_emptied_list_does_not_widen_a_grant(db: Database, admin: dict[str, Any], item: str, path: str) -> None:
    result = db.fails(MANIFEST.replace(item, ""), "manifest_invalid", **admin)
    assert [problem["path"] for problem in result.problems] == [path]
    assert db.value("SELECT has_column_privilege('bi', 'hr.people', 'salary', 'SELECT')") is False
    assert db.query("SELECT defaclnamespace::regnamespace::text FROM pg_default_acl") == [("hr",)]


def test_hints_remove_the_last_group_and_setting(db: Database, admin: dict[str, Any]) -> None:
    db.fails(MANIFEST.replace("- staff", ""), "manifest_invalid", "member_of", "[]", **admin)
    db.fails(MANIFEST.replace("work_mem: 8MB", ""), "manifest_invalid", "config", "{}", **admin)
    assert "bi" in db.members("staff")

    db.converge(MANIFEST.replace("- staff", "[]").replace("work_mem: 8MB", "{}"), **admin)
    assert "bi" not in db.members("staff")
    assert db.value("SELECT rolconfig FROM pg_roles WHERE rolname = 'bi'") is None
