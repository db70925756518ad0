# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The run that revokes expired access says how late it was."""

from __future__ import annotations

from typing import Any

import pytest

from tests.support.harness import Database
from tests.support.state_store import EXPIRED_ONLY, SOON, AdminLogin, create_shop, declare, grant_temporary_access


@pytest.fixture
def admin(db: Database, admin_login: AdminLogin) -> dict[str, Any]:
    return create_shop(db, admin_login)


def expire(db: Database, admin: dict[str, Any], kind: str, ago: str) -> None:
    if kind == "temporary":
        grant_temporary_access(db, admin)
    else:
        assert not db.reconcile(declare(kind, SOON), approve=True, **admin).failed
    for table in ("entry_expiry", "temporary_access"):
        db.state.execute(f"UPDATE role_reconcile.{table} SET until = now() - interval '{ago}'")


@pytest.mark.parametrize("kind", ["privilege", "membership", "login", "temporary"])
def test_late_run_warns(db: Database, admin: dict[str, Any], kind: str) -> None:
    expire(db, admin, kind, "2 hours 5 minutes")
    # The privilege is in another database than the connected one.
    result = db.reconcile({}, login_db="postgres", **EXPIRED_ONLY, **admin)
    (finding,) = (item for item in result.findings if item["code"] == "expiry_late")
    assert (finding["severity"], finding["roles"]) == ("warning", ["ann"])
    assert finding["message"].startswith("expired access of ann was revoked 2 hours 5 minutes late")
    assert finding["message"] in "\n".join(result.summary)


@pytest.mark.parametrize("in_cluster_task", [False, True], ids=["login_db", "databases"])
def test_punctual_run_only_states_the_delay(db: Database, admin: dict[str, Any], in_cluster_task: bool) -> None:
    expire(db, admin, "membership", "3 minutes")
    if in_cluster_task:
        admin["databases"] = {db.name: {}}
    assert " late" not in str(db.reconcile({}, check=True, **admin).summary)
    result = db.reconcile({}, **admin)
    assert "expired access of ann was revoked 3 minutes late" in str(result.summary)
    assert " late" not in str(result.warnings)


def test_access_that_was_already_gone_is_not_late(db: Database, admin: dict[str, Any]) -> None:
    expire(db, admin, "privilege", "2 hours")
    db.sql("REVOKE SELECT ON s.t FROM ann; REVOKE USAGE ON SCHEMA s FROM ann")
    result = db.reconcile({}, **EXPIRED_ONLY, **admin)
    assert result.changed and " late" not in str([result.summary, result.warnings])
