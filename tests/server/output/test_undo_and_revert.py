# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The records of the roles that an undo script has dropped are no drift."""

from __future__ import annotations

from typing import Any

import pytest

from tests.support.harness import Database
from tests.support.output_files import OutputFiles
from tests.support.state_store import SOON, AdminLogin, create_shop, select_entry

ON_CALL = {"name": "editors", "external": True, "temporary_access": {"eligible": "ann", "max_duration": "8h"}}
BEFORE = {"roles": [ON_CALL]}
AFTER = {
    "roles": [
        {**ON_CALL, "temporary_access": {"eligible": ["ann", "cy"], "max_duration": "8h"}},
        {"name": "cy", "login": True, "managed_password": True},
        {"name": "guest", "login": True, "until": SOON},
        {"name": "staff"},
        {"name": "rescuers", "temporary_access": {"eligible": "ann", "max_duration": "1h"}},
    ],
    "memberships": [
        {"role": "staff", "members": ["di"], "manage_logins": True},
        {"role": "editors", "members": [{"name": "cy", "until": SOON}]},
    ],
    "grants": [select_entry("cy", "t", SOON)],
}


@pytest.fixture
def admin(db: Database, admin_login: AdminLogin, output: OutputFiles) -> dict[str, Any]:
    """Apply a plan that has every kind of record for new roles, and undo it."""
    admin = create_shop(db, admin_login)
    assert not db.reconcile(BEFORE, **admin).failed
    secrets = {"passwords": {"cy": "first-b71c02"}, "fingerprint_key": "a key that is long enough for this"}
    result = db.reconcile(AFTER, approve=True, output_dir=output.output_dir, **secrets, **admin)
    assert not result.failed, result
    db.runs(output.undo, user=admin.get("login_user", "postgres"))
    return admin


def count_password_records(db: Database) -> int:
    return len(db.state.execute("SELECT FROM role_reconcile.managed_password").fetchall())


def test_revert_leaves_no_drift_and_a_later_plan_cleans_up(db: Database, admin: dict[str, Any]) -> None:
    assert not db.reconcile(BEFORE, check=True, **admin).changed
    assert not db.reconcile(BEFORE, check=True, databases={db.name: {}}, **admin).changed
    assert count_password_records(db) == 1
    db.converge({"roles": [ON_CALL, {"name": "other"}]}, **admin)
    assert count_password_records(db) == 0


def test_record_is_released_once_a_role_has_that_name_again(db: Database, admin: dict[str, Any]) -> None:
    """After a restore, the record would apply to that role."""
    db.sql("CREATE ROLE cy LOGIN")
    assert db.converge(BEFORE, **admin).changed
    assert count_password_records(db) == 0
