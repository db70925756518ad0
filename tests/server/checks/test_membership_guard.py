# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Memberships belong to the cluster, so an undeclared login keeps its own whichever database a task connects to."""

from __future__ import annotations

from typing import Any

import pytest

from tests.support.harness import Database
from tests.support.state_store import EXPIRED_ONLY, AdminLogin, pass_expiries

READERS = {"name": "readers"}
TEAM = {"name": "team", "external": True}


@pytest.fixture
def admin(db: Database, admin_login: AdminLogin) -> dict[str, Any]:
    """Create a group with SELECT on a table, and return the options of a task that connects to another database."""
    db.sql("CREATE ROLE readers; CREATE ROLE team; CREATE ROLE storefront LOGIN; CREATE TABLE orders ()")
    options = admin_login("readers", "team", "storefront")
    if options:
        db.sql("ALTER TABLE orders OWNER TO adm; GRANT readers, team, pg_signal_backend, pg_read_all_stats TO adm")
        db.sql(*["GRANT readers, team TO adm WITH INHERIT TRUE"] * (db.version >= 16))
    db.sql("GRANT SELECT ON orders TO readers")
    return {**options, "login_db": "postgres"}


def grant_as(db: Database, admin: dict[str, Any], statements: str) -> None:
    db.sql(f"SET ROLE {admin.get('login_user', 'postgres')}; {statements}; RESET ROLE")


def can_read(db: Database) -> bool:
    return bool(db.value("SELECT has_table_privilege('storefront', 'orders', 'SELECT')"))


def check_guard(db: Database, manifest: dict[str, Any], **options: Any) -> str:
    """Check that a plan stops for storefront, and return its digest."""
    plan = db.reconcile(manifest, check=True, **options)
    assert any("storefront" in each["roles"] for each in plan.find_findings("unsafe_plan")), plan
    assert db.reconcile(manifest, **options).error_code == "unsafe_plan"
    assert can_read(db)
    return str(plan.plan_digest)


@pytest.mark.parametrize("excluded", [False, True], ids=["unlisted", "excluded"])
def test_task_for_other_databases_is_guarded(db: Database, admin: dict[str, Any], excluded: bool) -> None:
    grant_as(db, admin, "GRANT readers TO storefront")
    db.sql(*(f"CREATE DATABASE {name} {db.cluster.template}" for name in ("crm", "crm2")))
    options = {**admin, "databases": {"crm*": {}}}
    if excluded:
        options.update(databases={"*": {}}, exclude_databases=[db.name])
    digest = check_guard(db, {"roles": [READERS]}, **options)
    assert len(db.reconcile({"roles": [READERS]}, check=True, **options).find_findings("apply_would_stop")) == 1
    assert db.reconcile({"roles": [READERS]}, approve=digest, **options).changed
    assert not can_read(db)


def test_reviewer_sees_the_guard_and_declaring_the_membership_lifts_it(db: Database, admin: dict[str, Any]) -> None:
    grant_as(db, admin, "GRANT readers TO storefront")
    db.sql("CREATE ROLE reviewer LOGIN")
    review = {"login_db": "postgres", "login_user": "reviewer", "plan_for": admin.get("login_user", "postgres")}
    plan = db.reconcile({"roles": [READERS]}, check=True, **review)
    assert plan.stopped_by_guard and plan.plan_digest == check_guard(db, {"roles": [READERS]}, **admin)
    assert "membership" in plan.find_findings("unsafe_plan")[0]["hint"]
    declared = {"roles": [READERS], "memberships": [{"role": "readers", "members": "storefront"}]}
    assert not db.reconcile(declared, **admin).failed and can_read(db)


def test_expiry_and_additive_mode_need_no_approval(db: Database, admin: dict[str, Any]) -> None:
    policy = {"eligible": "team", "max_duration": "1h"}
    manifest = {"roles": [{"name": "readers", "temporary_access": policy}, TEAM]}
    grant_as(db, admin, "GRANT team TO storefront")
    assert not db.reconcile({"roles": [{"name": "team"}]}, reconciliation_mode="additive", **admin).failed
    assert db.reconcile(manifest, **admin).changed
    request = {"group": "readers", "member": "storefront", **admin}
    for ending in ("revocation", EXPIRED_ONLY, {}):
        assert db.temporary_access(manifest, duration="30m", reason="outage", **request).changed and can_read(db)
        if isinstance(ending, dict):
            pass_expiries(db)
            result = db.reconcile(manifest, **ending, **admin)
        else:
            result = db.temporary_access(state="absent", **request)
        assert not result.failed and not can_read(db), result
