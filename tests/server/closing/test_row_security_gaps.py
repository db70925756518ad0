# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later


"""Disable row security, rebuild a secured table and add a rule, and check that no tenant gains rows in silence."""

from __future__ import annotations

from typing import Any

import pytest

from tests.support.closing import add_entries, as_owner, find_guards, is_green, list_guarded, list_offered, secure
from tests.support.harness import Database
from tests.support.state_store import AdminLogin, create_shop, select_entry

MANIFEST = {"grants": [select_entry("ann", "t")]}
DISABLE = "ALTER TABLE s.t DISABLE ROW LEVEL SECURITY"


@pytest.fixture
def admin(db: Database, admin_login: AdminLogin) -> dict[str, Any]:
    return create_shop(db, admin_login)


@pytest.mark.slow
@pytest.mark.each_version
def test_disabled_policies_fail_the_drift_check(db: Database, admin: dict[str, Any]) -> None:
    secure(db, "CREATE VIEW s.v WITH (security_barrier) AS TABLE s.t")
    db.converge(MANIFEST, **admin)
    as_owner(db, DISABLE)
    assert not is_green(db, MANIFEST, admin)
    (warning,) = db.changes_nothing(MANIFEST, **admin).find_findings("restriction_bypassed")
    assert warning["message"] == 'role "ann" can bypass the disabled policies of s.t'
    assert is_green(db, add_entries(MANIFEST, list_offered([warning])), admin)
    assert list_guarded(db, {"grants": [select_entry("ben", "v")]}, admin) == ["s.v"]


def test_disabled_policy_that_accepts_every_row_does_not_count(db: Database, admin: dict[str, Any]) -> None:
    secure(db, "CREATE POLICY every ON s.t TO ann USING (true)", DISABLE)
    assert list_guarded(db, MANIFEST, admin) == []


def test_export_accepts_disabled_policies(db: Database, admin: dict[str, Any]) -> None:
    secure(db, DISABLE, "CREATE VIEW s.v AS TABLE s.t; GRANT SELECT ON s.t, s.v TO PUBLIC; GRANT SELECT ON s.v TO ann")
    assert is_green(db, db.run_export(**admin)["manifest"], admin)


@pytest.mark.each_version
def test_rebuild_without_policies_stops_at_a_guard(db: Database, admin: dict[str, Any]) -> None:
    secure(db)
    manifest = {**MANIFEST, "schemas": [{"name": "s"}], "roles": [{"name": "ann", "login": True}], "ignore_roles": "*"}
    db.converge(manifest, **admin)
    as_owner(db, "ALTER TABLE s.t RENAME TO old; CREATE TABLE s.t (LIKE s.old INCLUDING ALL, more int)")
    (guard,) = find_guards(db, manifest, admin)
    assert guard["message"].endswith("on s.t, which has its columns but no row security")
    assert not db.reconcile(add_entries(manifest, list_offered([guard])), check=True, **admin).stopped_by_guard
    secure(db)
    db.converge(manifest, **admin)


def test_message_names_a_rule_as_the_cause(db: Database, admin: dict[str, Any]) -> None:
    secure(db, "CREATE RULE soft AS ON DELETE TO s.t DO INSTEAD UPDATE s.t SET note = NULL WHERE id = OLD.id")
    manifest = {"grants": [select_entry("ann", "t", privileges=["SELECT", "DELETE"])]}
    (guard,) = find_guards(db, manifest, admin)
    assert guard["message"] == 'role "ann" would be able to bypass row security on s.t, because of a rule'
    assert "state: absent" not in guard["hint"]
    assert list_guarded(db, manifest, admin) == ["s.t"]


def test_disabled_policy_for_writes_counts(db: Database, admin: dict[str, Any]) -> None:
    secure(db, "CREATE POLICY every ON s.t FOR SELECT USING (true)", DISABLE)
    assert list_guarded(db, {"grants": [select_entry("ann", "t", privileges=["SELECT", "DELETE"])]}, admin) == ["s.t"]


def test_consent_to_read_a_rebuilt_table_does_not_cover_writes(db: Database, admin: dict[str, Any]) -> None:
    secure(db, "GRANT SELECT, DELETE ON s.t TO ann")
    as_owner(db, "ALTER TABLE s.t RENAME TO old; CREATE TABLE s.t (LIKE s.old)")
    grants = [select_entry("ann", "t", allow_bypass=True), select_entry("ann", "t", privileges="DELETE")]
    manifest = {"schemas": [{"name": "s"}], "roles": [{"name": "ann", "login": True}], "ignore_roles": "*"}
    (guard,) = find_guards(db, {**manifest, "grants": grants}, admin)
    assert "would lose DELETE on s.old" in guard["message"]
