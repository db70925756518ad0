# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Grant views and partitions by a pattern to roles that row security or a hidden column restricts."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest

from tests.support.closing import as_owner, can, is_green
from tests.support.harness import Database
from tests.support.repository import Repository
from tests.support.state_store import (
    AdminLogin,
    create_shop,
    select_entry,
)

EVERYTHING = select_entry("ann", "*", future=False)
HIDE = select_entry("ann", "t", columns="note", state="absent")

#: The statements that follow the policy, and the relations through which ann then gets ben's row.
ROW_CASES = {
    "view": ("CREATE VIEW s.v AS TABLE s.t", ["s.v"]),
    "invoker": ("CREATE VIEW s.v WITH (security_invoker) AS TABLE s.t", []),
    "over an invoker": ("CREATE VIEW p.v WITH (security_invoker) AS TABLE s.t; CREATE VIEW s.v AS TABLE p.v", []),
    "nested in another schema": ("CREATE VIEW p.v AS TABLE s.t; CREATE VIEW s.v AS TABLE p.v", ["s.v"]),
    "materialized": (
        "CREATE VIEW p.v WITH (security_invoker) AS TABLE s.t; CREATE MATERIALIZED VIEW s.v AS TABLE p.v",
        ["s.v"],
    ),
    "forced": ("ALTER TABLE s.t FORCE ROW LEVEL SECURITY; CREATE VIEW s.v AS TABLE s.t", []),
    "forced, with a policy for the owner": (
        "ALTER TABLE s.t FORCE ROW LEVEL SECURITY; CREATE POLICY more ON s.t TO owner USING (id > 0);"
        " CREATE VIEW s.v AS TABLE s.t",
        ["s.v"],
    ),
    "owner without the privilege": ("CREATE VIEW s.v AS TABLE s.t; REVOKE SELECT ON s.t FROM owner", []),
    "child": ("CREATE TABLE s.v () INHERITS (s.t); INSERT INTO s.v TABLE s.t", ["s.v"]),
    "child with the policy": (
        "CREATE TABLE s.v () INHERITS (s.t); INSERT INTO s.v TABLE s.t; ALTER TABLE s.v ENABLE ROW LEVEL SECURITY;"
        " CREATE POLICY own ON s.v USING (note = current_user)",
        [],
    ),
    "view of a child": (
        "CREATE TABLE p.c () INHERITS (s.t); INSERT INTO p.c TABLE s.t; ALTER TABLE s.t FORCE ROW LEVEL SECURITY;"
        " CREATE VIEW s.v AS TABLE p.c",
        ["s.v"],
    ),
    "constant": ("CREATE VIEW s.v AS SELECT pg_total_relation_size('s.t')", []),
    "parent": ("CREATE TABLE s.v (note text); ALTER TABLE s.t INHERIT s.v", ["s.v"]),
}

#: The query of s.v, and whether it shows the hidden column. p.wide is a view of the whole table.
COLUMN_CASES = {
    "column": ("VIEW s.v AS SELECT note AS remark FROM s.t", True),
    "expression": ("VIEW s.v AS SELECT lower(note) FROM s.t", True),
    "whole row": ("VIEW s.v AS SELECT id, to_jsonb(t) FROM s.t", True),
    "materialized": ("MATERIALIZED VIEW s.v AS TABLE s.t", True),
    "nested": ("VIEW s.v AS SELECT note FROM p.wide", True),
    "nested whole row": ("VIEW s.v AS SELECT wide::text FROM p.wide", True),
    "other column": ("VIEW s.v AS SELECT id FROM s.t", False),
    "count": ("VIEW s.v AS SELECT count(*) FROM s.t", False),
    "nested other column": ("VIEW s.v AS SELECT id FROM p.wide", False),
    "invoker": ("VIEW s.v WITH (security_invoker) AS TABLE s.t", False),
}


@pytest.fixture
def admin(db: Database, admin_login: AdminLogin) -> dict[str, Any]:
    options = create_shop(db, admin_login)
    as_owner(db, "CREATE SCHEMA p; INSERT INTO s.t VALUES (1, 'ann'), (2, 'ben')")
    return options


def secure(db: Database, *statements: str) -> None:
    policy = "ALTER TABLE s.t ENABLE ROW LEVEL SECURITY; CREATE POLICY own ON s.t USING (note = current_user)"
    as_owner(db, policy, *statements)


def sees_ben(db: Database) -> bool:
    """Return whether ann finds ben's name in s.v."""
    if not can(db, "ann", "TABLE s.v"):
        return False
    return "ben" in str(db.connect("ann").execute("TABLE s.v").fetchall())


def list_guarded(db: Database, manifest: dict[str, Any], admin: dict[str, Any]) -> list[str]:
    """Apply a manifest despite any guard, and return the objects that the guard and then the drift check name."""
    result = db.reconcile(manifest, **admin)
    guarded = [name for finding in result.find_findings("unsafe_plan") for name in finding["objects"]]
    assert result.failed == bool(guarded), result
    warnings = db.converge(manifest, approve=True, **admin) and db.changes_nothing(manifest, **admin)
    assert [name for each in warnings.find_findings("restriction_bypassed") for name in each["objects"]] == guarded
    assert (is_green(db, manifest, admin), is_green(db, manifest, admin, drift=False)) == (not guarded, True)
    return guarded


@pytest.mark.parametrize("case", ROW_CASES)
def test_guard_agrees_with_the_rows_that_a_login_gets(db: Database, admin: dict[str, Any], case: str) -> None:
    statements, expected = ROW_CASES[case]
    secure(db, statements)
    assert list_guarded(db, {"grants": [EVERYTHING]}, admin) == expected
    assert sees_ben(db) == bool(expected)


@pytest.mark.each_version
@pytest.mark.parametrize("case", COLUMN_CASES)
def test_guard_agrees_with_the_columns_that_a_login_gets(db: Database, admin: dict[str, Any], case: str) -> None:
    definition, shows = COLUMN_CASES[case]
    as_owner(db, "CREATE VIEW p.wide AS TABLE s.t", f"CREATE {definition}")
    assert list_guarded(db, {"grants": [EVERYTHING, HIDE]}, admin) == (["s.v"] if shows else [])
    assert sees_ben(db) == shows


@pytest.mark.parametrize(
    "setup",
    [
        "ALTER ROLE ann BYPASSRLS",
        "GRANT owner TO ann",
        "ALTER POLICY own ON s.t USING (true); CREATE POLICY signed ON s.t AS RESTRICTIVE WITH CHECK (id > 0)",
        "CREATE POLICY every ON s.t TO ann USING (true)",
        "CREATE POLICY every ON s.t TO editors USING (true); GRANT editors TO ann",
    ],
)
def test_role_that_no_policy_restricts_causes_nothing(db: Database, admin: dict[str, Any], setup: str) -> None:
    secure(db, "CREATE VIEW s.v AS TABLE s.t")
    db.sql(setup)
    assert list_guarded(db, {"grants": [EVERYTHING]}, admin) == []


@pytest.mark.parametrize(("query", "expected"), [("TABLE s.t", ["s.v"]), ("SELECT count(*) FROM s.t", [])])
def test_only_an_updatable_view_gets_around_a_policy_for_writes(
    db: Database, admin: dict[str, Any], query: str, expected: list[str]
) -> None:
    secure(db, f"CREATE POLICY every ON s.t FOR SELECT USING (true); CREATE VIEW s.v AS {query}")
    assert list_guarded(db, {"grants": [{**EVERYTHING, "privileges": ["SELECT", "DELETE"]}]}, admin) == expected


def test_membership_in_a_group_with_the_pattern_stops_at_the_guard(db: Database, admin: dict[str, Any]) -> None:
    secure(db, "ALTER POLICY own ON s.t TO ann; CREATE VIEW p.v AS TABLE s.t")
    views = select_entry("editors", "*", future=False)
    views["object"]["schema"] = "p"
    assert list_guarded(db, {"grants": [views]}, admin) == []
    shared = {"roles": [{"name": "ann", "login": True, "member_of": "editors"}], "complete": False}
    assert "through p.v" in Repository(db, admin).run(shared, {"grants": [views]}).msg
    assert "ann" not in db.members("editors")


@pytest.mark.smoke
@pytest.mark.parametrize("edit", ["name", "except", "absent"])
def test_view_from_a_default_privilege_is_drift_until_an_entry_decides(
    db: Database, admin: dict[str, Any], edit: str
) -> None:
    secure(db)
    manifest: dict[str, Any] = {
        "schemas": [{"name": "s"}],
        "ignore_roles": ["ben", "editors"],
        "grants": [select_entry("ann", "*", future=True)],
    }
    db.converge(manifest, **admin)
    as_owner(db, "CREATE VIEW s.v AS TABLE s.t")
    manifest["grants"].append(select_entry("ben", "v", columns="id"))
    (warning,) = [each for each in db.converge(manifest, **admin).findings if each["roles"] == ["ann"]]
    assert warning["message"] == 'role "ann" can bypass row security on s.t through s.v'
    assert not is_green(db, manifest, admin)

    if edit == "except":
        manifest["grants"][0]["object"]["except"] = "v"
    else:
        manifest["grants"].append(select_entry("ann", "v", state="absent" if edit == "absent" else "present"))
    db.converge(manifest, approve=True, **admin)
    assert is_green(db, manifest, admin)
    assert sees_ben(db) == (edit == "name")


def test_except_that_revokes_nothing_does_not_turn_the_check_green(db: Database, admin: dict[str, Any]) -> None:
    secure(db, "CREATE VIEW s.v AS TABLE s.t; GRANT SELECT ON s.v TO ann")
    manifest = {"grants": [{**EVERYTHING, "object": {**EVERYTHING["object"], "except": "v"}}]}
    assert db.converge(manifest, **admin).find_findings("restriction_bypassed")
    assert sees_ben(db)


def test_view_on_which_the_column_is_hidden_too_causes_nothing(db: Database, admin: dict[str, Any]) -> None:
    as_owner(db, "CREATE VIEW s.v AS TABLE s.t")
    assert (
        list_guarded(db, {"grants": [EVERYTHING, select_entry("ann", "*", columns="note", state="absent")]}, admin)
        == []
    )
    assert (can(db, "ann", "SELECT id FROM s.v"), can(db, "ann", "SELECT note FROM s.v")) == (True, False)


@pytest.mark.parametrize("wildcards", [False, True])
def test_export_names_the_ways_around(db: Database, wildcards: bool, tmp_path: Path) -> None:
    create_shop(db, lambda *_roles: {})
    secure(
        db,
        "GRANT SELECT, INSERT ON s.t, s.u TO ann; ALTER DEFAULT PRIVILEGES GRANT SELECT, INSERT ON TABLES TO ann",
        "ALTER DEFAULT PRIVILEGES IN SCHEMA s GRANT SELECT ON TABLES TO ann",
        "CREATE SCHEMA p; GRANT USAGE ON SCHEMA p TO PUBLIC; CREATE VIEW s.v AS TABLE s.t",
        "CREATE TABLE p.t_2020 () INHERITS (s.t); CREATE TABLE p.t_2021 () INHERITS (s.t)",
    )
    for schemas in (None, ["s"]):
        export = db.export(tmp_path, wildcards=wildcards, **({"schemas": schemas} if schemas else {}))
        assert is_green(db, export["manifest"], {})
        assert "s.v" in export.find_findings("restriction_bypassed")[0]["objects"]


def test_column_that_is_hidden_from_a_group_is_hidden_from_its_members(db: Database, admin: dict[str, Any]) -> None:
    as_owner(db, "CREATE VIEW s.v AS TABLE s.t")
    grants = [select_entry("editors", "t"), select_entry("editors", "t", columns="note", state="absent")]
    grants.append({"role": "ann", "privileges": "SELECT", "object": {"type": "view", "schema": "s", "name": "*"}})
    assert list_guarded(db, {"memberships": [{"role": "editors", "members": "ann"}], "grants": grants}, admin) == [
        "s.v"
    ]


def test_run_without_changes_does_not_wait_for_an_unrelated_view(db: Database) -> None:
    db.sql(
        "CREATE ROLE bi LOGIN; CREATE SCHEMA s; CREATE TABLE s.t (tenant text); ALTER TABLE s.t ENABLE ROW LEVEL SECURITY",
        "CREATE POLICY r ON s.t FOR SELECT USING (true); CREATE POLICY w ON s.t USING (tenant = current_user)",
        "CREATE VIEW s.total AS SELECT count(*) FROM s.t; CREATE TABLE s.log (id int); CREATE VIEW s.other AS TABLE s.log",
    )
    manifest = {"grants": [select_entry("bi", "*", privileges=["SELECT", "UPDATE"])]}
    db.converge(manifest)
    with db.connect("postgres", autocommit=False) as migration:
        migration.execute("CREATE OR REPLACE VIEW s.other AS TABLE s.log")
        assert is_green(db, manifest, {})
