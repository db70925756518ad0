# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later


"""Add columns with the name of a hidden one, follow the hints, and try the columns with a real login."""

from __future__ import annotations

from typing import Any

import pytest

from tests.support.closing import add_entries, as_owner, can, find_guards, find_open, is_green, list_offered
from tests.support.harness import Database
from tests.support.state_store import LATER, AdminLogin, create_shop, select_entry

EVERYTHING = select_entry("ann", "*", future=False)
HIDING = select_entry("ann", "t", columns="note", state="absent")
MANIFEST = {"grants": [EVERYTHING, HIDING]}
HISTORY = "CREATE TABLE s.history (at date, note text)"
EVERY_NOTE = select_entry("ann", "*", columns="note", allow_bypass=True)


@pytest.fixture
def admin(db: Database, admin_login: AdminLogin) -> dict[str, Any]:
    return create_shop(db, admin_login)


def find_bypassed(db: Database, manifest: dict[str, Any], admin: dict[str, Any]) -> list[dict[str, Any]]:
    """Apply a manifest without an approval, and return the warnings for which the drift check then fails."""
    db.converge(manifest, **admin)
    assert not is_green(db, manifest, admin)
    return db.changes_nothing(manifest, **admin).find_findings("restriction_bypassed")


@pytest.mark.smoke
@pytest.mark.each_version
def test_namesake_stops_the_plan_and_then_fails_the_drift_check(db: Database, admin: dict[str, Any]) -> None:
    as_owner(db, HISTORY)
    (guard,) = find_guards(db, MANIFEST, admin)
    assert guard["message"] == (
        'role "ann" would be able to read column "note" of s.history, which has the same name as a hidden column'
    )
    db.converge(MANIFEST, approve=True, **admin)
    (warning,) = find_bypassed(db, MANIFEST, admin)

    manifest = add_entries(MANIFEST, list_offered([warning]))
    as_owner(db, "CREATE TABLE s.later (LIKE s.history)")
    db.converge(manifest, **admin)
    assert is_green(db, manifest, admin)
    for table in ("history", "later"):
        assert can(db, "ann", f"SELECT at FROM s.{table}") and not can(db, "ann", f"SELECT note FROM s.{table}")


def test_name_stays_hidden_while_its_table_is_missing(db: Database, admin: dict[str, Any]) -> None:
    as_owner(db, HISTORY, "DROP TABLE s.t")
    (problem,) = db.reconcile(MANIFEST, **admin).find_findings("object_missing")
    assert "s.history" in problem["hint"] and "delete" not in problem["hint"]
    guards = find_guards(db, {"grants": [EVERYTHING, {**HIDING, "if_exists": True}]}, admin)
    assert [guard["objects"] for guard in guards] == [["s.history"]]


def test_hint_for_a_missing_column_names_a_table_in_any_schema(db: Database, admin: dict[str, Any]) -> None:
    as_owner(db, "CREATE SCHEMA auth CREATE TABLE notes (note text)", "ALTER TABLE s.t DROP note")
    (problem,) = db.reconcile(MANIFEST, **admin).find_findings("object_missing")
    assert problem["hint"].startswith("A column of that name is in auth.notes.")


#: How ann has s.history, and whether the hint begins with accepting it.
SOURCES = {
    "pattern": ("GRANT SELECT ON s.history TO ann", [EVERYTHING], False),
    "writing": ("GRANT SELECT ON s.history TO ann", [EVERYTHING, select_entry("ann", "history", privileges="INSERT")], True),
    "listed": ("GRANT SELECT (note) ON s.history TO ann", [select_entry("ann", "history", columns=["at", "note"])], True),
    "public": ("GRANT SELECT ON s.history TO PUBLIC", [], True),
    "group": (
        "GRANT SELECT ON s.history TO editors; REVOKE USAGE ON SCHEMA s FROM ann; RESET ROLE; GRANT editors TO ann", [], False
    ),
}  # fmt: skip


@pytest.mark.always
@pytest.mark.parametrize("source", SOURCES)
def test_consent_plans_no_sql_and_covers_one_column(db: Database, admin: dict[str, Any], source: str) -> None:
    granting, entries, accepts_first = SOURCES[source]
    as_owner(db, HISTORY, "CREATE VIEW s.v AS SELECT note AS body FROM s.history", "ALTER TABLE s.t ADD pay int")
    as_owner(db, granting.replace("s.history TO", "s.history, s.v TO") if "(" not in granting else granting)
    manifest = {"grants": [*entries, {**HIDING, "columns": ["note", "pay"]}]}
    (warning,) = find_bypassed(db, manifest, admin)
    (entry,) = list_offered([warning], 0 if accepts_first else 1)
    assert (entry["columns"], entry["allow_bypass"]) == ("note", True)
    manifest = add_entries(manifest, [entry])
    assert is_green(db, manifest, admin)
    assert can(db, "ann", "SELECT note FROM s.history")

    as_owner(db, "ALTER TABLE s.history ADD pay int")
    warnings = db.reconcile(manifest, check=True, **admin).find_findings("restriction_bypassed")
    assert ['column "pay"' in each["message"] for each in warnings] == ([] if source == "listed" else [True])


def test_consent_for_a_column_grants_it_if_nothing_else_does(db: Database, admin: dict[str, Any]) -> None:
    as_owner(db, HISTORY, "GRANT SELECT ON s.history TO ann")
    grants = [HIDING, select_entry("ann", "history", columns="note", allow_bypass=True)]
    manifest = {"schemas": [{"name": "s"}], "ignore_roles": ["ben", "editors"], "grants": grants}
    db.converge(manifest, approve=True, **admin)
    assert can(db, "ann", "SELECT note FROM s.history") and not can(db, "ann", "SELECT at FROM s.history")


def test_consent_with_an_expiry_converges(db: Database, admin: dict[str, Any]) -> None:
    as_owner(db, HISTORY)
    manifest = {"grants": [HIDING, select_entry("ann", "history", LATER)]}
    manifest = add_entries(manifest, list_offered(find_guards(db, manifest, admin), 1))
    db.converge(manifest, **admin)
    assert is_green(db, manifest, admin)


def test_consent_grants_the_column_as_its_role_leaves_the_group(db: Database, admin: dict[str, Any]) -> None:
    as_owner(db, HISTORY)
    grants = [HIDING, select_entry("editors", "history"), {**EVERY_NOTE, **select_entry("ann", "history")}]
    for groups in (["editors"], []):
        db.converge({"roles": [{"name": "ann", "login": True, "member_of": groups}], "grants": grants}, **admin)
        assert can(db, "ann", "SELECT note FROM s.history")


def test_name_that_is_hidden_from_another_role_leaves_a_pattern_a_grant(db: Database, admin: dict[str, Any]) -> None:
    db.converge({"grants": [HIDING, {**EVERY_NOTE, "role": "ben"}]}, **admin)
    assert can(db, "ben", "SELECT note FROM s.t")


def test_consent_for_a_generic_name_grants_nothing_and_accepts_only_namesakes(
    db: Database, admin: dict[str, Any]
) -> None:
    as_owner(db, HISTORY, "CREATE TABLE s.secret (note text)", "CREATE VIEW s.v AS SELECT note AS x FROM s.history")
    manifest = {"grants": [{**EVERYTHING, "object": {**EVERYTHING["object"], "except": "secret"}}, HIDING, EVERY_NOTE]}
    db.converge(manifest, **admin)
    assert can(db, "ann", "TABLE s.history", "TABLE s.v")
    assert not can(db, "ann", "SELECT note FROM s.secret") and not can(db, "ann", "SELECT note FROM s.t")

    as_owner(db, "CREATE TABLE s.child () INHERITS (s.t); CREATE VIEW s.leak AS SELECT note FROM s.t")
    assert [guard["objects"] for guard in find_guards(db, manifest, admin)] == [["s.leak"]]
    db.converge(manifest, approve=True, **admin)
    assert not can(db, "ann", "SELECT note FROM s.child")


def test_consent_that_names_a_table_wins_over_hiding_everywhere(db: Database, admin: dict[str, Any]) -> None:
    as_owner(db, HISTORY, "CREATE TABLE s.other (LIKE s.history)")
    grants = [
        EVERYTHING,
        select_entry("ann", "*", columns="note", state="absent"),
        select_entry("ann", "history", columns="note", allow_bypass=True),
        select_entry("ann", "other", allow_bypass=True),
        EVERY_NOTE,
    ]
    db.converge({"grants": grants}, **admin)
    assert is_green(db, {"grants": grants}, admin)
    assert can(db, "ann", "TABLE s.history")
    assert not can(db, "ann", "SELECT note FROM s.t") and not can(db, "ann", "SELECT note FROM s.other")


def test_view_of_a_namesake_that_the_role_lacks_is_a_way_around(db: Database, admin: dict[str, Any]) -> None:
    as_owner(
        db, "CREATE SCHEMA audit CREATE TABLE log (note text)", "CREATE VIEW s.v AS SELECT note AS x FROM audit.log"
    )
    (guard,) = find_guards(db, MANIFEST, admin)
    assert 'column "note" of audit.log through s.v' in guard["message"]
    db.converge(add_entries(MANIFEST, list_offered([guard])), **admin)


def test_access_through_another_group_does_not_count(db: Database, admin: dict[str, Any]) -> None:
    as_owner(db, HISTORY)
    manifest = {
        "roles": [{"name": "readers"}, {"name": "ann", "login": True, "member_of": ["readers", "editors"]}],
        "grants": [select_entry("readers", "t"), {**HIDING, "role": "readers"}, select_entry("editors", "history")],
    }
    db.converge(manifest, **admin)
    assert is_green(db, manifest, admin)
    as_owner(db, "CREATE TABLE s.other (LIKE s.history)")
    for role in ("readers", "ann"):
        assert find_guards(db, add_entries(manifest, [select_entry(role, "other")]), admin)


def test_other_privileges_have_no_namesakes(db: Database, admin: dict[str, Any]) -> None:
    as_owner(db, HISTORY)
    manifest = {"grants": [{**EVERYTHING, "privileges": ["SELECT", "UPDATE"]}, {**HIDING, "privileges": "UPDATE"}]}
    db.converge(manifest, **admin)
    assert is_green(db, manifest, admin)


TENANT = "CREATE SCHEMA {} CREATE TABLE t (id int, note text) CREATE TABLE history (id int, note text)"


def test_offered_entries_repeat_the_schema_pattern(db: Database) -> None:
    db.sql("CREATE ROLE ann LOGIN", TENANT.format("firm_a"), TENANT.format("firm_b"))
    grants = [{**entry, "object": {**entry["object"], "schema": "firm_*"}} for entry in MANIFEST["grants"]]
    manifest = {"schemas": [{"name": "firm_*"}], "grants": grants}
    (guard,) = find_guards(db, manifest, {})
    db.sql(TENANT.format("firm_c"))
    for position, is_accepted in enumerate([False, True]):
        db.converge(add_entries(manifest, list_offered([guard], position)))
        assert can(db, "ann", "SELECT note FROM firm_c.history") == is_accepted


def test_tenant_that_lacks_one_hidden_column_keeps_the_other_hidden(db: Database) -> None:
    db.sql(
        "CREATE ROLE ann LOGIN", TENANT.format("firm_a"), TENANT.format("firm_b"), "ALTER TABLE firm_a.t ADD pay int"
    )
    entries = [EVERYTHING, {**HIDING, "columns": ["note", "pay"]}, EVERY_NOTE]
    grants = [{**entry, "object": {**entry["object"], "schema": "firm_*"}} for entry in entries]
    manifest = {"schemas": [{"name": "firm_*"}], "grants": grants}
    db.converge(manifest)
    assert can(db, "ann", "SELECT id FROM firm_b.t") and not can(db, "ann", "SELECT note FROM firm_b.t")
    db.sql("ALTER TABLE firm_a.t DROP pay")
    assert db.reconcile(manifest).error_code == "object_missing"


def test_offered_entries_go_into_the_profile(db: Database) -> None:
    db.sql(TENANT.format("firm_a"), TENANT.format("firm_b"))
    grants = [
        {"privileges": "SELECT", "object": {"type": "table", "name": "*"}, "future": False},
        {"privileges": "SELECT", "object": {"type": "table", "name": "t"}, "columns": "note", "state": "absent"},
    ]

    def declare(more: list[dict[str, Any]]) -> dict[str, Any]:
        profiles = {"reader": {"login": True, "grants": grants + more}}
        return {"profiles": profiles, "schemas": [{"name": "firm_*", "profiles": ["reader"]}]}

    (guard,) = find_guards(db, declare([]), {})
    assert 'add to the grants of profile "reader": {privileges' in guard["hint"]
    db.sql(TENANT.format("firm_c"))
    for position, is_accepted in enumerate([False, True]):
        db.converge(declare(list_offered([guard], position)))
        assert can(db, "firm_c_reader", "SELECT note FROM firm_c.history") == is_accepted


def test_hint_for_another_schema_also_postpones_its_new_tables(db: Database, admin: dict[str, Any]) -> None:
    as_owner(db, "CREATE SCHEMA audit CREATE TABLE log (id int, note text)")
    audit = {"role": "ann", "privileges": "SELECT", "object": {"type": "table", "schema": "audit", "name": "*"}}
    (guard,) = find_guards(db, add_entries(MANIFEST, [audit]), admin)
    assert "set future: false on grants[2], and add to grants" in guard["hint"]
    db.converge(add_entries(MANIFEST, [{**audit, "future": False}, *list_offered([guard])]), **admin)
    assert can(db, "ann", "SELECT id FROM audit.log") and not can(db, "ann", "SELECT note FROM audit.log")


@pytest.mark.parametrize("scope", ["", "IN SCHEMA s"])
def test_default_privilege_must_not_defeat_future_false(db: Database, admin: dict[str, Any], scope: str) -> None:
    as_owner(db, f"ALTER DEFAULT PRIVILEGES {scope} GRANT SELECT ON TABLES TO ann")
    db.converge({"grants": [EVERYTHING]}, **admin)
    (finding,) = find_open(db, MANIFEST, admin)
    assert finding["message"].endswith('(created by "owner"), from a default privilege, despite future: false')
    manifest = {**MANIFEST, "default_privileges": list_offered([finding])}
    db.converge(manifest, **admin)
    assert is_green(db, manifest, admin)
    as_owner(db, HISTORY)
    assert not can(db, "ann", "TABLE s.history")


def test_consent_on_a_pattern_covers_only_the_tables_that_match(db: Database, admin: dict[str, Any]) -> None:
    as_owner(db, HISTORY, "CREATE TABLE s.backup (note text)")
    manifest = add_entries(MANIFEST, [select_entry("ann", "hist*", columns="note", allow_bypass=True)])
    assert [guard["objects"] for guard in find_guards(db, manifest, admin)] == [["s.backup"]]


def test_consent_grants_the_column_that_its_role_does_not_inherit(db: Database, admin: dict[str, Any]) -> None:
    as_owner(db, HISTORY)
    db.sql("ALTER ROLE ann NOINHERIT; GRANT editors TO ann")
    grants = [HIDING, select_entry("editors", "history"), {**EVERY_NOTE, **select_entry("ann", "history")}]
    db.converge({"grants": grants}, **admin)
    assert can(db, "ann", "SELECT note FROM s.history")


def test_default_privilege_of_a_declared_group_must_not_defeat_future_false(
    db: Database, admin: dict[str, Any]
) -> None:
    as_owner(db, "ALTER DEFAULT PRIVILEGES IN SCHEMA s GRANT SELECT ON TABLES TO editors")
    db.sql("GRANT editors TO ann")
    manifest = {**MANIFEST, "roles": [{"name": "editors"}], "memberships": [{"role": "editors", "members": "ann"}]}
    (finding,) = find_open(db, manifest, admin)
    assert finding["message"].endswith("despite future: false")
