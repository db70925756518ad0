# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Compare the plan of a reviewer with that of the admin login."""

from __future__ import annotations

from typing import Any

from tests.support.harness import Database, Result

REVIEWER = "access_reader"


def grant_store_access(db: Database, **options: Any) -> None:
    """Let the reviewer read the state store. ``options`` select the admin login."""
    result = db.reconcile({"roles": [{"name": REVIEWER, "external": True, "state_reader": True}]}, **options)
    assert not result.failed, result


def plan_with_reviewer(db: Database, manifest: Any, admin: dict[str, Any], **options: Any) -> Result:
    """Return the admin login's plan, after comparing it with that of a new reviewer."""
    db.sql(f"DROP ROLE IF EXISTS {REVIEWER}; CREATE ROLE {REVIEWER} LOGIN")
    own = db.reconcile(manifest, check=True, **admin, **options)
    assert not own.failed, own
    name = admin.get("login_user", "postgres")
    assert_same_plan(db.reconcile(manifest, check=True, login_user=REVIEWER, plan_for=name, **options), own)
    return own


def assert_same_plan(reviewed: Result, own: Result) -> None:
    """Assert that two results of check mode have the same plan and findings, or fail for the same reasons."""
    for key in ("error_code", "sql", "planned_sql", "state_changes", "plan_digest", "suppressed_revokes"):
        assert reviewed.get(key) == own.get(key), key
    assert reviewed.problems == own.problems
    assert _list_skipped(reviewed) == _list_skipped(own)
    assert _list_lines(reviewed) == _list_lines(own)


def _list_skipped(result: Result) -> list[dict[str, Any]]:
    # Only a superuser can tell whether a password that the plan leaves in place exists at all.
    return [change for change in result.skipped_changes if change["reason"] != "unmanaged_password"]


def _list_lines(result: Result) -> list[str]:
    lines = []
    for line in result.get("summary", []):
        if not line.startswith(f"Planned by {REVIEWER}."):
            # The session of the previous task may still be closing.
            lines.append(line.replace(" (connected)", "").replace("; connected", "").replace("(connected; ", "("))
    return lines
