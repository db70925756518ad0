# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later


"""Try the limits of ``except``, ``state: absent`` and ``exclusive``, and follow the hints where they end."""

from __future__ import annotations

from typing import Any

import pytest

from tests.support.closing import as_owner, can, find_guards, find_open, is_green
from tests.support.harness import Database
from tests.support.state_store import AdminLogin, create_shop, select_entry

ROLES = [{"name": "ann", "login": True}, {"name": "editors"}]
MEMBERSHIP = [{"role": "editors", "members": "ann"}]
HIDE = select_entry("ann", "t", columns="note", state="absent")


@pytest.fixture
def admin(db: Database, admin_login: AdminLogin) -> dict[str, Any]:
    return create_shop(db, admin_login)


def all_except(names: Any, role: str = "ann", **more: Any) -> dict[str, Any]:
    entry = select_entry(role, "*", **{"future": False, **more})
    return {**entry, "object": {**entry["object"], "except": names}}


def list_ineffective(db: Database, manifest: dict[str, Any], admin: dict[str, Any]) -> list[list[str]]:
    return [each["objects"] for each in db.converge(manifest, **admin).find_findings("restriction_ineffective")]


@pytest.mark.smoke
def test_except_closes_what_its_own_default_privilege_opens(db: Database, admin: dict[str, Any]) -> None:
    manifest = {"roles": ROLES, "grants": [all_except(["t", "vault_*"], future=True)]}
    db.converge(manifest, **admin)
    as_owner(
        db, "CREATE TABLE s.vault_tokens (id int); GRANT SELECT ON s.vault_tokens TO ben; GRANT INSERT ON s.t TO ann"
    )
    as_owner(
        db,
        "CREATE SCHEMA p; CREATE TABLE p.c () INHERITS (s.t); GRANT SELECT ON p.c TO ann; GRANT SELECT (id) ON s.t TO ann",
    )
    result = db.converge(manifest, **admin)
    assert sorted(each["privileges"] for each in result["skipped_changes"]) == [["INSERT"], ["UPDATE"], ["USAGE"]]
    query = "SELECT has_any_column_privilege(%s, %s, 'SELECT')"
    assert [db.value(query, "ann", table) for table in ("s.vault_tokens", "s.t", "p.c", "s.u")] == [
        False,
        False,
        False,
        True,
    ]
    assert can(db, "ben", "TABLE s.vault_tokens")


@pytest.mark.parametrize("keeper", ["entry", "columns", "override"])
def test_except_leaves_what_another_entry_or_an_override_keeps(
    db: Database, admin: dict[str, Any], keeper: str
) -> None:
    as_owner(db, f"GRANT SELECT {'(id)' * (keeper == 'columns')} ON s.t TO ann")
    manifest: dict[str, Any] = {"roles": ROLES, "grants": [all_except("t")]}
    if keeper == "override":
        manifest["roles"] = [{**ROLES[0], "privilege_reconciliation": "additive"}]
    else:
        manifest["grants"].append(select_entry("ann", "t", **({"columns": "id"} if keeper == "columns" else {})))
    assert db.converge(manifest, **admin).suppressed_revoke_count == (keeper == "override")
    assert can(db, "ann", "SELECT id FROM s.t")


@pytest.mark.parametrize("has_grant", [False, True])
def test_membership_that_opens_an_absent_table_stops_at_a_guard(
    db: Database, admin: dict[str, Any], has_grant: bool
) -> None:
    as_owner(db, f"GRANT SELECT ON s.t TO editors{', ann' * has_grant}")
    manifest = {"roles": ROLES, "memberships": MEMBERSHIP, "grants": [select_entry("ann", "t", state="absent")]}
    if not has_grant:
        (guard,) = find_guards(db, manifest, admin)
        assert 'role "ann" would have SELECT on table s.t through "editors"' in guard["message"]
    assert not db.reconcile(manifest, approve=not has_grant, **admin).failed
    assert db.changes_nothing(manifest, **admin).find_findings("access_accepted")
    assert is_green(db, manifest, admin)


def test_role_without_any_direct_grant_follows_its_group_to_a_new_table(db: Database, admin: dict[str, Any]) -> None:
    as_owner(db, "GRANT SELECT ON s.t, s.u TO ann")
    grants = [select_entry("editors", "*", future=False), select_entry("ann", "*", state="absent")]
    manifest = {"roles": ROLES, "memberships": MEMBERSHIP, "grants": grants}
    db.converge(manifest, **admin)
    as_owner(db, "CREATE TABLE s.new ()")
    db.converge(manifest, **admin)
    assert can(db, "ann", "TABLE s.new")


def test_hidden_column_is_not_left_to_a_group_in_an_unlisted_schema(db: Database, admin: dict[str, Any]) -> None:
    as_owner(db, "GRANT SELECT ON s.t TO editors")
    db.converge({"roles": ROLES, "memberships": MEMBERSHIP}, **admin)
    manifest: dict[str, Any] = {"roles": ROLES, "memberships": MEMBERSHIP, "grants": [HIDE]}
    (finding,) = find_open(db, manifest, admin)
    assert 'add "editors" to this entry' in finding["hint"]

    manifest["grants"] = [{**HIDE, "role": ["ann", "editors"]}]
    hints = {each["hint"].partition(",")[0] for each in find_open(db, manifest, admin)}
    assert hints == {f"Grant {name} the whole table in the manifest" for name in ("the role", '"editors"')}
    manifest["grants"].append(select_entry("editors", "t"))
    db.converge(manifest, **admin)
    assert (can(db, "ann", "SELECT id FROM s.t"), can(db, "ann", "SELECT note FROM s.t")) == (True, False)


@pytest.mark.parametrize("edit", ["except", "accept", "member"])
def test_pattern_of_another_role_is_no_exemption_from_exclusive(db: Database, admin: dict[str, Any], edit: str) -> None:
    grants = [select_entry("ann", "*", future=False), select_entry("editors", "t", exclusive=True)]
    db.fails({"grants": grants}, "access_open", "from a pattern", "under except", approve=True, **admin)
    if edit == "except":
        grants[0] = all_except("t")
    elif edit == "accept":
        grants[1]["role"] = ["editors", "ann"]
    else:
        db.sql("GRANT editors TO ann")
    db.converge({"grants": grants}, **admin)
    assert can(db, "ann", "TABLE s.t") == (edit != "except")


def test_pattern_for_the_whole_table_is_no_exemption_from_an_exclusive_column(
    db: Database, admin: dict[str, Any]
) -> None:
    grants = [select_entry("ann", "*", future=False), select_entry("editors", "t", columns="note", exclusive=True)]
    db.fails({"grants": grants}, "access_open", "state: absent and the same", **admin)
    db.converge({"grants": [*grants, HIDE]}, **admin)
    assert not can(db, "ann", "SELECT note FROM s.t")


def test_hint_of_exclusive_offers_the_group(db: Database, admin: dict[str, Any]) -> None:
    db.sql("ALTER ROLE ann NOINHERIT; GRANT pg_read_all_data TO ann")
    entry = select_entry("editors", "t", exclusive=True)
    (finding,) = find_open(db, {"grants": [entry]}, admin)
    assert 'add "pg_read_all_data" to this entry' in finding["hint"]
    db.converge({"grants": [{**entry, "role": ["editors", "pg_read_all_data"]}]}, **admin)
    assert not can(db, "ann", "TABLE s.t")


def test_except_for_the_owner_warns(db: Database, admin: dict[str, Any]) -> None:
    assert list_ineffective(db, {"grants": [all_except("t", "owner")]}, admin) == [["s.t"]]
    assert list_ineffective(db, {"grants": [all_except("t")]}, admin) == []


@pytest.mark.parametrize("role", ["ann", "PUBLIC"])
def test_absent_entry_warns_about_the_schemas_that_its_pattern_misses(
    db: Database, admin: dict[str, Any], role: str
) -> None:
    as_owner(db, f"GRANT SELECT ON s.t TO {role}; CREATE SCHEMA listed; CREATE SCHEMA clean CREATE TABLE t ()")
    entry = select_entry(role, "*", state="absent")
    manifest = {"schemas": [{"name": "listed"}], "grants": [entry]}
    entry["object"]["schema"] = "*"
    assert list_ineffective(db, manifest, admin) == [["s"]]
    entry["object"]["schema"] = ["*", "s"]
    assert not db.reconcile(manifest, approve=True, **admin).find_findings("restriction_ineffective")
    assert not can(db, "ann", "TABLE s.t")


@pytest.mark.parametrize(("ignored", "expected"), [("*_rejects", [["mart_a_rejects"]]), ("*", []), ("other_*", [])])
def test_ignored_pattern_that_overlaps_a_listed_one_warns(
    db: Database, ignored: str, expected: list[list[str]]
) -> None:
    db.sql("CREATE SCHEMA mart_a; CREATE SCHEMA mart_a_rejects")
    assert list_ineffective(db, {"schemas": [{"name": "mart_*"}], "ignore_schemas": ignored}, {}) == expected
