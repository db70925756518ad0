# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Grant views and partitions to restricted roles, and compare the verdict with what their logins get."""

from __future__ import annotations

from typing import Any

import pytest

from tests.support.closing import as_owner, can, is_green, list_guarded, list_offered, secure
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
    "materialized function": (
        "CREATE FUNCTION p.rows() RETURNS SETOF s.t LANGUAGE sql AS 'TABLE s.t';"
        " CREATE MATERIALIZED VIEW s.v AS SELECT note FROM p.rows()",
        ["s.v"],
    ),
    "forced": ("ALTER TABLE s.t FORCE ROW LEVEL SECURITY; CREATE VIEW s.v AS TABLE s.t", []),
    "forced, with a policy for the owner": (
        "ALTER TABLE s.t FORCE ROW LEVEL SECURITY; CREATE POLICY more ON s.t TO owner USING (id > 0);"
        " CREATE VIEW s.v AS TABLE s.t",
        ["s.v"],
    ),
    "restrictive": (
        "ALTER POLICY own ON s.t USING (true); CREATE POLICY mine ON s.t AS RESTRICTIVE USING (note = current_user);"
        " CREATE VIEW s.v AS TABLE s.t",
        ["s.v"],
    ),
    "restrictive-forced": (
        "ALTER TABLE s.t FORCE ROW LEVEL SECURITY; ALTER POLICY own ON s.t USING (id > 0);"
        " CREATE POLICY mine ON s.t AS RESTRICTIVE TO ann USING (note = current_user); CREATE VIEW s.v AS TABLE s.t",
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
    "child in another schema": ("VIEW s.v AS SELECT note FROM p.child", True),
    "other column of a child": ("VIEW s.v AS SELECT id FROM p.child", False),
    "aliases like the query tree": ('VIEW s.v AS SELECT id AS ":relid 1", note AS ":resno" FROM s.t AS ":relid"', True),
    "harmless aliases": ('VIEW s.v AS SELECT id AS ":relid" FROM s.t AS ":relid 1260 "', False),
    "subquery in TABLESAMPLE": (
        "VIEW s.v AS SELECT note FROM s.t TABLESAMPLE system((SELECT 100 + count(*) FROM s.u))",
        True,
    ),
}

#: The query of s.v, and whether it shows the hidden column. p.rows() and p.first() return rows of the table.
FUNCTION_CASES = {
    "all columns": ("MATERIALIZED VIEW s.v AS SELECT * FROM p.rows()", True),
    "other column": ("MATERIALIZED VIEW s.v AS SELECT id FROM p.rows()", False),
    "count": ("MATERIALIZED VIEW s.v AS SELECT count(*) FROM p.rows()", False),
    "whole row": ("MATERIALIZED VIEW s.v AS SELECT id, to_jsonb(r) FROM p.rows() AS r", True),
    "select list": ("MATERIALIZED VIEW s.v AS SELECT p.rows()::text", True),
    "field": ("MATERIALIZED VIEW s.v AS SELECT (p.first()).note", True),
    "other field": ("MATERIALIZED VIEW s.v AS SELECT (p.first()).id", False),
    "beside the table": ("MATERIALIZED VIEW s.v AS SELECT t.id, r.note FROM s.t, p.rows() AS r", True),
    "through a view": ("VIEW p.v AS SELECT * FROM p.rows(); CREATE MATERIALIZED VIEW s.v AS TABLE p.v", True),
    "below a view": ("MATERIALIZED VIEW p.m AS SELECT * FROM p.rows(); CREATE VIEW s.v AS TABLE p.m", True),
    "not materialized": ("VIEW s.v AS SELECT * FROM p.rows()", False),
    "only the row type": ("MATERIALIZED VIEW s.v AS SELECT * FROM json_populate_record(NULL::s.t, '{}')", False),
}

INVOKER = "CREATE VIEW s.v WITH (security_invoker) AS TABLE s.t"

#: Rules, a statement of ann, and whether it gives ben a row or takes one from him.
RULE_CASES = {
    "instead": (
        f"{INVOKER}; CREATE RULE r AS ON INSERT TO s.v DO INSTEAD INSERT INTO s.t VALUES (NEW.id, NEW.note)",
        "INSERT INTO s.v VALUES (3, 'ben')",
        True,
    ),
    "also, with another command": (
        f"{INVOKER}; CREATE RULE r AS ON INSERT TO s.v DO ALSO DELETE FROM s.t WHERE id < NEW.id",
        "INSERT INTO s.v VALUES (3, 'ann')",
        True,
    ),
    "on a table": (
        "CREATE TABLE s.v (id int); CREATE RULE r AS ON INSERT TO s.v DO ALSO DELETE FROM s.t WHERE id = NEW.id",
        "INSERT INTO s.v VALUES (2)",
        True,
    ),
    "below an updatable view": (
        "CREATE TABLE p.c (id int); CREATE RULE r AS ON INSERT TO p.c DO ALSO DELETE FROM s.t; CREATE VIEW s.v AS TABLE p.c",
        "INSERT INTO s.v VALUES (2)",
        True,
    ),
    "to an open table": (
        f"{INVOKER}; CREATE RULE r AS ON INSERT TO s.v DO INSTEAD INSERT INTO s.u VALUES (NEW.id)",
        "INSERT INTO s.v VALUES (3, 'ben')",
        False,
    ),
    "instead of an updatable view": (
        "CREATE VIEW s.v AS TABLE s.t; CREATE RULE r AS ON INSERT TO s.v DO INSTEAD NOTHING",
        "INSERT INTO s.v VALUES (3, 'ben')",
        False,
    ),
    "also-updatable": (
        "CREATE VIEW s.v AS TABLE s.t; CREATE RULE r AS ON INSERT TO s.v DO ALSO INSERT INTO s.u VALUES (NEW.id)",
        "INSERT INTO s.v VALUES (3, 'ben')",
        True,
    ),
    "audit of the table": (
        "CREATE RULE r AS ON INSERT TO s.t DO ALSO INSERT INTO s.u VALUES (NEW.id)",
        "INSERT INTO s.t VALUES (3, 'ann')",
        False,
    ),
}


@pytest.fixture
def admin(db: Database, admin_login: AdminLogin) -> dict[str, Any]:
    options = create_shop(db, admin_login)
    as_owner(db, "CREATE SCHEMA p; INSERT INTO s.t VALUES (1, 'ann'), (2, 'ben')")
    return options


def sees_ben(db: Database) -> bool:
    """Return whether ann finds ben's name in s.v."""
    if not can(db, "ann", "TABLE s.v"):
        return False
    return "ben" in str(db.connect("ann").execute("TABLE s.v").fetchall())


@pytest.mark.always
@pytest.mark.parametrize("case", ROW_CASES)
def test_guard_agrees_with_the_rows_that_a_login_gets(db: Database, admin: dict[str, Any], case: str) -> None:
    statements, expected = ROW_CASES[case]
    secure(db, statements)
    assert list_guarded(db, {"grants": [EVERYTHING]}, admin) == expected
    assert sees_ben(db) == bool(expected)


@pytest.mark.always
@pytest.mark.each_version
@pytest.mark.parametrize("case", COLUMN_CASES)
def test_guard_agrees_with_the_columns_that_a_login_gets(db: Database, admin: dict[str, Any], case: str) -> None:
    definition, shows = COLUMN_CASES[case]
    as_owner(db, "CREATE TABLE p.child () INHERITS (s.t); INSERT INTO p.child TABLE s.t")
    as_owner(db, "CREATE VIEW p.wide AS TABLE s.t", f"CREATE {definition}")
    assert list_guarded(db, {"grants": [EVERYTHING, HIDE]}, admin) == (["s.v"] if shows else [])
    assert sees_ben(db) == shows


@pytest.mark.each_version
@pytest.mark.parametrize(
    "case",
    [
        pytest.param(
            case, marks=() if case in {"other field", "whole row", "through a view"} else pytest.mark.slow(ci=False)
        )
        for case in FUNCTION_CASES
    ],
)
def test_materialized_view_reads_the_table_that_a_function_returns(
    db: Database, admin: dict[str, Any], case: str
) -> None:
    definition, shows = FUNCTION_CASES[case]
    as_owner(
        db,
        "CREATE FUNCTION p.rows() RETURNS SETOF s.t LANGUAGE sql AS 'TABLE s.t'",
        "CREATE FUNCTION p.first() RETURNS s.t LANGUAGE sql AS 'SELECT * FROM s.t ORDER BY id DESC'",
        f"CREATE {definition}",
    )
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
@pytest.mark.parametrize("edit", ["key", "except", "absent"])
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
    manifest["grants"].append(select_entry("ann", "v"))
    (warning,) = [each for each in db.converge(manifest, **admin).findings if each["roles"] == ["ann"]]
    assert warning["message"] == 'role "ann" can bypass row security on s.t through s.v'
    assert not is_green(db, manifest, admin)

    if edit == "except":
        manifest["grants"].pop()
        manifest["grants"][0]["object"]["except"] = "v"
    else:
        manifest["grants"].append(
            select_entry("ann", "v", **({"state": "absent"} if edit == "absent" else {"allow_bypass": True}))
        )
    db.converge(manifest, approve=True, **admin)
    assert is_green(db, manifest, admin)
    assert sees_ben(db) == (edit == "key")


def test_except_that_revokes_nothing_does_not_turn_the_check_green(db: Database, admin: dict[str, Any]) -> None:
    secure(db, "CREATE VIEW s.v AS TABLE s.t; GRANT SELECT ON s.v TO ann")
    override = {"name": "ann", "login": True, "privilege_reconciliation": "additive"}
    manifest = {"roles": [override], "grants": [{**EVERYTHING, "object": {**EVERYTHING["object"], "except": "v"}}]}
    assert db.converge(manifest, **admin).find_findings("restriction_bypassed")
    assert sees_ben(db)


def test_view_on_which_the_column_is_hidden_too_causes_nothing(db: Database, admin: dict[str, Any]) -> None:
    as_owner(db, "CREATE VIEW s.v AS TABLE s.t")
    assert (
        list_guarded(db, {"grants": [EVERYTHING, select_entry("ann", "*", columns="note", state="absent")]}, admin)
        == []
    )
    assert (can(db, "ann", "SELECT id FROM s.v"), can(db, "ann", "SELECT note FROM s.v")) == (True, False)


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


@pytest.mark.always
@pytest.mark.each_version
@pytest.mark.parametrize("case", RULE_CASES)
def test_guard_agrees_with_the_rows_that_a_rule_writes(db: Database, admin: dict[str, Any], case: str) -> None:
    rules, statement, changes_ben = RULE_CASES[case]
    secure(db, rules)
    manifest = {"grants": [{**EVERYTHING, "privileges": "INSERT"}]}
    assert list_guarded(db, manifest, admin) == (["s.v"] if changes_ben else [])
    db.connect("ann").execute(statement)
    assert (db.value("SELECT count(*) FROM s.t WHERE note = 'ben'") != 1) == changes_ben


@pytest.mark.each_version
@pytest.mark.parametrize(("column", "expected"), [("note", ["s.u"]), ("id", [])])
def test_rule_that_returns_a_hidden_column_stops_at_the_guard(
    db: Database, admin: dict[str, Any], column: str, expected: list[str]
) -> None:
    as_owner(db, f"CREATE RULE r AS ON INSERT TO s.u DO ALSO SELECT {column} FROM s.t")
    manifest = {"grants": [{**EVERYTHING, "privileges": ["SELECT", "INSERT"]}, HIDE]}
    assert list_guarded(db, manifest, admin) == expected
    assert ("ben" in str(db.connect("ann").execute("INSERT INTO s.u VALUES (1)").fetchall())) == bool(expected)


def test_invoker_view_opens_a_child_in_a_schema_without_usage(db: Database, admin: dict[str, Any]) -> None:
    secure(db, "CREATE TABLE p.c () INHERITS (s.t); INSERT INTO p.c TABLE s.t; GRANT SELECT ON p.c TO PUBLIC")
    as_owner(db, "CREATE VIEW s.v WITH (security_invoker) AS TABLE p.c")
    assert list_guarded(db, {"grants": [EVERYTHING]}, admin) == ["s.v"]
    assert sees_ben(db)


@pytest.mark.parametrize("restriction", ["column", "policy"])
def test_view_after_set_role_stops_at_the_guard(db: Database, admin: dict[str, Any], restriction: str) -> None:
    as_owner(db, "CREATE VIEW s.v AS TABLE s.t")
    if restriction == "policy":
        secure(db, "ALTER POLICY own ON s.t TO ann")
    db.sql("ALTER ROLE ann NOINHERIT; GRANT editors TO ann")
    grants = [select_entry("ann", "t"), select_entry("editors", "v"), *([HIDE] if restriction == "column" else [])]
    assert list_guarded(db, {"grants": grants}, admin) == ["s.v"]
    assert (sees_ben(db), can(db, "ann", "SET ROLE editors", "SELECT note FROM s.v")) == (False, True)


def test_column_that_is_hidden_from_another_role_changes_nothing(db: Database, admin: dict[str, Any]) -> None:
    as_owner(db, "CREATE TABLE s.v (note text); ALTER TABLE s.t INHERIT s.v")
    grants = [{**EVERYTHING, "role": ["ann", "ben"]}, HIDE, select_entry("ben", "v", columns="note", state="absent")]
    assert list_guarded(db, {"grants": grants}, admin) == ["s.v"]
    assert sees_ben(db)


@pytest.mark.parametrize(("closing", "expected"), [("absent", ["s.v"]), ("except", [])])
def test_view_of_a_table_that_is_absent_from_a_pattern_stops_at_the_guard(
    db: Database, admin: dict[str, Any], closing: str, expected: list[str]
) -> None:
    as_owner(db, "CREATE VIEW s.v AS TABLE s.t")
    grants = [EVERYTHING, select_entry("ann", "t", state="absent")]
    if closing == "except":
        grants = [{**EVERYTHING, "object": {**EVERYTHING["object"], "except": "t"}}]
    assert list_guarded(db, {"grants": grants}, admin) == expected
    assert (can(db, "ann", "TABLE s.t"), sees_ben(db)) == (False, True)


@pytest.mark.slow
@pytest.mark.each_version
@pytest.mark.parametrize(
    ("definition", "is_closed"),
    [
        ("VIEW s.v AS SELECT rolname, rolpassword FROM pg_authid", True),
        ("VIEW s.v AS SELECT usename FROM pg_shadow", True),
        ("VIEW s.v AS SELECT subconninfo FROM pg_subscription", True),
        ("MATERIALIZED VIEW s.v AS TABLE pg_hba_file_rules", True),
        ("VIEW s.v AS SELECT subname FROM pg_subscription", False),
        ("VIEW s.v AS SELECT rolname FROM pg_roles", False),
        ("VIEW s.v AS TABLE pg_hba_file_rules", False),
        ("VIEW s.v AS TABLE pg_authid; ALTER VIEW s.v OWNER TO owner", False),
    ],
)
def test_view_of_a_closed_system_catalog_stops_at_the_guard(db: Database, definition: str, is_closed: bool) -> None:
    create_shop(db, lambda *_roles: {})
    db.sql(f"CREATE {definition}")
    assert list_guarded(db, {"grants": [EVERYTHING]}, {}) == (["s.v"] if is_closed else [])


def test_unknown_format_of_queries_fails_the_plan_but_no_expiry(db: Database) -> None:
    create_shop(db, lambda *_roles: {})
    # The format of a stored query cannot be changed, so that of another view stands in for an unexpected one.
    other = "SELECT ev_action FROM pg_rewrite WHERE ev_class = 'pg_config'::regclass"
    db.sql(f"UPDATE pg_rewrite SET ev_action = ({other}) WHERE ev_class = 'pg_shadow'::regclass")
    assert "unknown format" in db.fails({"grants": [EVERYTHING]}, "not_supported").msg
    assert not db.reconcile({"grants": [EVERYTHING]}, reconciliation_mode="expired_only").failed


def test_grant_that_makes_a_view_work_stops_at_the_guard(db: Database, admin: dict[str, Any]) -> None:
    secure(
        db, "CREATE POLICY every ON s.t TO ben USING (true); CREATE VIEW p.v AS TABLE s.t; CREATE VIEW s.v AS TABLE p.v"
    )
    db.sql("ALTER VIEW p.v OWNER TO ben; GRANT SELECT ON p.v TO owner")
    assert list_guarded(db, {"grants": [EVERYTHING]}, admin) == []
    assert not sees_ben(db)
    assert list_guarded(db, {"grants": [EVERYTHING, select_entry("ben", "t")]}, admin) == ["s.v"]
    assert sees_ben(db)


@pytest.mark.parametrize(
    ("members", "expected"),
    [
        ("SELECT 1", ["s.v"]),
        ("ALTER ROLE ann BYPASSRLS; GRANT editors TO ann", []),
        ("ALTER ROLE ann BYPASSRLS; GRANT editors TO ann, ben", ["s.v"]),
        # As behind an API gateway, whose login can also switch to a role that bypasses the policies.
        ("CREATE ROLE service BYPASSRLS; ALTER ROLE ann NOINHERIT; GRANT editors, service TO ann", ["s.v"]),
    ],
)
def test_group_counts_unless_none_of_its_logins_is_restricted(
    db: Database, admin: dict[str, Any], members: str, expected: list[str]
) -> None:
    secure(db, "CREATE VIEW s.v AS TABLE s.t")
    db.sql(members)
    assert list_guarded(db, {"grants": [{**EVERYTHING, "role": "editors"}]}, admin) == expected


@pytest.mark.parametrize(
    ("setup", "stops"),
    [
        ("SELECT 1", False),
        ("GRANT SELECT ON s.t TO editors", False),
        ("GRANT SELECT ON s.t TO PUBLIC", False),
        ("GRANT SELECT ON s.t TO ann", True),
        ("GRANT SELECT (id) ON s.t TO ann", True),
        ("CREATE ROLE tenants ROLE ann; GRANT SELECT ON s.t TO tenants", True),
    ],
)
def test_newcomer_stops_the_apply_only_with_restricted_access_of_its_own(
    db: Database, admin: dict[str, Any], setup: str, stops: bool
) -> None:
    secure(db, "CREATE VIEW s.v AS TABLE s.t; GRANT SELECT ON s.v TO editors")
    db.sql(setup)
    manifest = {"memberships": [{"role": "editors", "members": "ann"}], "grants": [select_entry("editors", "v*")]}
    assert db.reconcile(manifest, **admin).failed == stops
    assert sees_ben(db) != stops
    assert not is_green(db, manifest, admin)


def test_plan_says_if_a_restricted_role_can_truncate(db: Database, admin: dict[str, Any]) -> None:
    secure(db)
    manifest = {"grants": [{**EVERYTHING, "privileges": "ALL"}]}
    (warning,) = db.converge(manifest, **admin).find_findings("truncate_unrestricted")
    assert warning["severity"] == "warning"
    assert warning["message"] == 'role "ann" would be able to TRUNCATE s.t, which ignores row security'
    assert can(db, "ann", "TRUNCATE s.t")
    (note,) = db.changes_nothing(manifest, **admin).find_findings("truncate_unrestricted")
    assert note["severity"] == "info"
    assert is_green(db, manifest, admin)
    manifest["grants"] += list_offered([warning])
    assert not db.changes_nothing(manifest, **admin).find_findings("truncate_unrestricted")


#: The function's attribute and statement, when its trigger on s.v fires, and whether ann can then give ben a row.
TRIGGER_CASES = {
    "definer": ("SECURITY DEFINER", "INSERT INTO s.t VALUES (NEW.*)", "INSTEAD OF INSERT ON s.v FOR EACH ROW", True),
    "invoker": ("SECURITY INVOKER", "INSERT INTO s.t VALUES (NEW.*)", "INSTEAD OF INSERT ON s.v FOR EACH ROW", False),
    "statement": ("SECURITY INVOKER", "NULL", "BEFORE INSERT ON s.v", True),
}


@pytest.mark.always
@pytest.mark.parametrize("case", TRIGGER_CASES)
def test_guard_agrees_with_the_rows_that_a_view_with_a_trigger_writes(
    db: Database, admin: dict[str, Any], case: str
) -> None:
    security, statement, event, changes_ben = TRIGGER_CASES[case]
    secure(
        db,
        f"CREATE FUNCTION p.fire() RETURNS trigger LANGUAGE plpgsql {security} AS 'BEGIN {statement}; RETURN NEW; END'",
        f"CREATE VIEW s.v AS TABLE s.t; CREATE TRIGGER fire {event} EXECUTE FUNCTION p.fire()",
    )
    assert list_guarded(db, {"grants": [{**EVERYTHING, "privileges": "INSERT"}]}, admin) == ["s.v"] * changes_ben
    assert can(db, "ann", "INSERT INTO s.v VALUES (3, 'ben')") == changes_ben
