# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later


"""Put SECURITY DEFINER routines beside closed data, follow the hints, and call the routines with real logins."""

from __future__ import annotations

from typing import Any

import pytest

from tests.support.closing import add_entries, as_owner, can, find_guards, is_green, list_offered
from tests.support.harness import Database
from tests.support.state_store import AdminLogin, create_shop, select_entry

EVERYTHING = select_entry("ann", "*", future=False)
HIDDEN = {"grants": [EVERYTHING, select_entry("ann", "t", columns="note", state="absent")]}
CLOSED = {"grants": [EVERYTHING, select_entry("ann", "t", state="absent")]}
BODY = "LANGUAGE sql SECURITY DEFINER AS 'SELECT max(note) FROM s.t'"
FUNCTION = f"CREATE FUNCTION s.f() RETURNS text {BODY}"


@pytest.fixture
def admin(db: Database, admin_login: AdminLogin) -> dict[str, Any]:
    return create_shop(db, admin_login)


def find_reported(db: Database, manifest: dict[str, Any], admin: dict[str, Any]) -> list[dict[str, Any]]:
    return db.reconcile(manifest, check=True, **admin).find_findings("restriction_bypassed")


@pytest.mark.slow
@pytest.mark.each_version
def test_closing_a_routine_keeps_it_for_its_other_callers(db: Database, admin: dict[str, Any]) -> None:
    db.converge(HIDDEN, **admin)
    as_owner(db, FUNCTION)
    assert not is_green(db, HIDDEN, admin)
    (warning,) = find_reported(db, HIDDEN, admin)
    assert warning["message"] == (
        'role "ann" can call SECURITY DEFINER s.f(), whose owner is not bound by hidden column "note" of s.t'
    )
    manifest = add_entries(HIDDEN, list_offered([warning], 0) + list_offered([warning], 1))
    manifest["roles"] = [{"name": "ann", "login": True}]
    db.converge(manifest, **admin)
    assert is_green(db, manifest, admin)
    assert can(db, "ben", "SELECT s.f()") and not can(db, "ann", "SELECT s.f()")


@pytest.mark.smoke
@pytest.mark.parametrize("manifest", [HIDDEN, CLOSED], ids=["hidden", "closed"])
def test_plan_that_opens_a_routine_needs_consent(db: Database, admin: dict[str, Any], manifest: Any) -> None:
    as_owner(db, f"CREATE PROCEDURE s.p(int) {BODY}", "REVOKE USAGE ON SCHEMA s FROM ann")
    manifest = add_entries(manifest, list_offered(find_guards(db, manifest, admin), -1))
    db.converge(manifest, **admin)
    assert is_green(db, manifest, admin) and can(db, "ann", "CALL s.p(1)")
    as_owner(db, FUNCTION)
    assert [each["objects"] for each in find_reported(db, manifest, admin)] == [["s.f()"]]


@pytest.mark.parametrize("way", ["GRANT USAGE ON SCHEMA other TO PUBLIC", "CREATE VIEW s.v AS SELECT other.f()"])
def test_routine_is_found_in_any_schema(db: Database, admin: dict[str, Any], way: str) -> None:
    as_owner(db, "CREATE SCHEMA other", FUNCTION.replace("s.f", "other.f"))
    db.converge(HIDDEN, **admin)
    assert is_green(db, HIDDEN, admin)
    as_owner(db, way, "GRANT SELECT ON ALL TABLES IN SCHEMA s TO editors")
    db.converge(HIDDEN, approve=True, **admin)
    assert [each["objects"] for each in find_reported(db, HIDDEN, admin)] == [["other.f()"]]


def test_routine_that_leads_nowhere_does_not_count(db: Database, admin: dict[str, Any]) -> None:
    as_owner(
        db,
        "CREATE FUNCTION s.stamp() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER AS 'BEGIN END'",
        FUNCTION.replace("s.f", "s.helper"),
        "ALTER TABLE s.u ENABLE ROW LEVEL SECURITY; CREATE POLICY p ON s.u USING (s.helper() = current_user)",
        FUNCTION.replace("s.f", "s.private") + "; REVOKE ALL ON FUNCTION s.private() FROM PUBLIC",
        FUNCTION + "; GRANT SELECT (id) ON s.t TO ben",
    )
    db.sql("ALTER FUNCTION s.f() OWNER TO ben")
    db.converge(HIDDEN, **admin)
    assert is_green(db, HIDDEN, admin)


def test_consent_for_the_routines_of_all_tenants_covers_the_next_one(db: Database) -> None:
    tenant = "CREATE SCHEMA {0} CREATE TABLE t (id int, note text); CREATE FUNCTION {0}.f() RETURNS int SECURITY DEFINER RETURN 1"
    db.sql("CREATE ROLE ann LOGIN", tenant.format("firm_a"), tenant.format("firm_b"))
    grants = [{**entry, "object": {**entry["object"], "schema": "firm_*"}} for entry in HIDDEN["grants"]]
    manifest = {"schemas": [{"name": "firm_*"}], "grants": grants}
    (entry,) = list_offered(find_guards(db, manifest, {}), -1)
    db.sql(tenant.format("firm_c"))
    db.converge(add_entries(manifest, [entry]))


def test_except_alone_does_not_make_a_routine_count(db: Database, admin: dict[str, Any]) -> None:
    as_owner(db, FUNCTION)
    manifest = {"grants": [{**EVERYTHING, "object": {**EVERYTHING["object"], "except": "t"}}]}
    db.converge(manifest, **admin)
    assert is_green(db, manifest, admin)


def test_view_of_an_exclusive_column_needs_consent(db: Database, admin: dict[str, Any]) -> None:
    as_owner(db, "CREATE SCHEMA marts CREATE VIEW notes AS SELECT note FROM s.t CREATE VIEW ids AS SELECT id FROM s.t")
    views = {"type": "table", "schema": "marts", "name": "*"}
    grants = [
        select_entry("ben", "t", columns="note", exclusive=True),
        {"role": ["ann", "ben"], "privileges": "SELECT", "object": views},
    ]
    (guard,) = find_guards(db, {"grants": grants}, admin)
    assert guard["message"] == 'role "ann" would be able to bypass exclusive column "note" of s.t through marts.notes'
    manifest = {"grants": grants + list_offered([guard])}
    db.converge(manifest, **admin)
    assert is_green(db, manifest, admin)
