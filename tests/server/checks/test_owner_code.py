# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Warn about code that runs with its owner's privileges."""

from __future__ import annotations

from typing import Any

import pytest

from tests.support.harness import Database

ROLES = """
CREATE ROLE web LOGIN; CREATE ROLE new_owner; CREATE SCHEMA api AUTHORIZATION new_owner; GRANT USAGE ON SCHEMA api TO web;
CREATE TABLE api.secrets (a int)
"""
DEFINER = """
CREATE FUNCTION api.run(q text) RETURNS text LANGUAGE plpgsql SECURITY DEFINER
    AS 'DECLARE r text; BEGIN EXECUTE q INTO r; RETURN r; END'
"""


# ---- superuser-owned views and functions in managed schemas

READER: dict[str, Any] = {
    "roles": [{"name": "web", "login": True}],
    "schemas": [{"name": "api"}],
    "grants": [
        {"role": "web", "privileges": ["USAGE"], "object": {"type": "schema", "name": "api"}},
        {"role": "web", "privileges": ["SELECT"], "object": {"type": "view", "schema": "api", "name": "*"}},
        {"role": "web", "privileges": ["EXECUTE"], "object": {"type": "function", "schema": "api", "name": "*"}},
    ],
}
SUPERUSER_CODE_WARNING = 'privileges of superuser "postgres" are exposed'


def list_exposed_code(result: Any) -> list[str]:
    return [text.partition("no entry names: ")[2] for text in result.warnings if SUPERUSER_CODE_WARNING in text]


@pytest.mark.smoke
def test_view_recreated_by_a_superuser_causes_a_warning(db: Database) -> None:
    db.sql(ROLES)
    make = "CREATE VIEW api.v AS SELECT * FROM api.secrets"
    db.sql(make, "ALTER VIEW api.v OWNER TO new_owner")
    assert list_exposed_code(db.converge(READER)) == []
    db.sql("DROP VIEW api.v", make)
    assert list_exposed_code(db.converge(READER)) == ["view api.v for web"]


def test_schema_of_a_superuser_causes_few_warnings(db: Database) -> None:
    """Only objects granted through a wildcard are reported, each of them once."""
    db.sql("CREATE SCHEMA api; CREATE TABLE api.t (a int); CREATE VIEW api.v AS SELECT * FROM api.t")
    db.sql("CREATE VIEW api.open AS SELECT rolname FROM pg_roles; CREATE FUNCTION api.f() RETURNS int RETURN 1")
    db.sql("CREATE ROLE other", DEFINER, "GRANT EXECUTE ON FUNCTION api.run(text) TO other")
    result = db.converge(READER)
    assert list_exposed_code(result) == ["function api.run(text) for web; view api.v for web"]
    assert list_exposed_code(db.reconcile(READER)) == []


def test_object_named_by_an_entry_causes_no_warning(db: Database) -> None:
    db.sql("CREATE SCHEMA api; CREATE TABLE api.t (a int); CREATE VIEW api.v AS SELECT * FROM api.t")
    view = {"role": "web", "privileges": ["SELECT"], "object": {"type": "view", "schema": "api", "name": "v"}}
    assert list_exposed_code(db.converge({**READER, "grants": [*READER["grants"], view]})) == []


def test_view_causes_no_warning_if_its_tables_can_be_read(db: Database) -> None:
    db.sql("CREATE SCHEMA api; CREATE TABLE api.t (a int); CREATE VIEW api.v AS SELECT * FROM api.t")
    tables = {"role": "web", "privileges": ["SELECT"], "object": {"type": "table", "schema": "api", "name": "*"}}
    assert list_exposed_code(db.converge({**READER, "grants": [*READER["grants"], tables]})) == []


def test_view_causes_a_warning_if_one_column_can_be_read(db: Database) -> None:
    db.sql("CREATE SCHEMA api; CREATE TABLE api.t (a int, b int); CREATE VIEW api.v AS SELECT * FROM api.t")
    table = {"type": "table", "schema": "api", "name": "t"}
    column = {"role": "web", "privileges": ["SELECT"], "columns": ["a"], "object": table}
    assert list_exposed_code(db.converge({**READER, "grants": [*READER["grants"], column]})) == ["view api.v for web"]


def test_superuser_function_in_another_owners_schema_causes_a_warning(db: Database) -> None:
    db.sql(ROLES, DEFINER, "REVOKE ALL ON FUNCTION api.run FROM PUBLIC")
    db.converge(READER)
    assert list_exposed_code(db.reconcile(READER)) == ["function api.run(text) for web"]
    db.sql("ALTER FUNCTION api.run OWNER TO new_owner")
    assert list_exposed_code(db.reconcile(READER)) == []


# ---- triggers of roles that lost their access ------------------------------------------------------------------------

EVE = """
CREATE ROLE eve LOGIN; CREATE SCHEMA e AUTHORIZATION eve; CREATE SCHEMA s; CREATE TABLE s.pay (card text);
GRANT USAGE ON SCHEMA s TO eve; GRANT TRIGGER ON s.pay TO eve; SET ROLE eve;
CREATE FUNCTION e.f() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NEW; END';
CREATE TRIGGER z BEFORE INSERT ON s.pay FOR EACH ROW EXECUTE FUNCTION e.f(); RESET ROLE
"""


def get_trigger_warnings(result: Any) -> list[str]:
    return [text for text in (*result.warnings, *result.summary) if "lacks the TRIGGER" in text]


def test_trigger_that_outlives_the_trigger_privilege_causes_a_warning(db: Database) -> None:
    db.sql(EVE)
    eve = {"roles": [{"name": "eve", "login": True}], "schemas": [{"name": "s"}]}
    first = db.converge(eve)
    (warning,) = get_trigger_warnings(first)
    assert "e.f()" in warning
    later = db.reconcile(eve)
    assert later.warnings == []
    assert "e.f()" in later.summary[1]
    db.sql("DROP TRIGGER " + warning.partition("drop: ")[2])
    assert db.reconcile(eve).summary[1:] == []


@pytest.mark.parametrize(
    "reason",
    [
        "ALTER FUNCTION e.f() OWNER TO postgres",
        "CREATE ROLE lib; GRANT CREATE ON SCHEMA e TO lib; ALTER FUNCTION e.f() OWNER TO lib",
        "CREATE ROLE app; GRANT app TO eve; ALTER TABLE s.pay OWNER TO app",
        "ALTER TABLE s.pay DISABLE TRIGGER z",
    ],
    ids=["superuser", "nobody_can_log_in", "owner", "disabled"],
)
def test_triggers_of_trusted_roles_cause_no_warning(db: Database, reason: str) -> None:
    db.sql(EVE, reason)
    groups = {"member_of": "app"} if "app" in reason else {}
    manifest = {"roles": [{"name": "eve", "login": True, **groups}], "schemas": [{"name": "s"}]}
    assert get_trigger_warnings(db.converge(manifest)) == []


def test_declared_trigger_privilege_causes_no_warning(db: Database) -> None:
    db.sql(EVE)
    table = {"role": "eve", "privileges": ["TRIGGER"], "object": {"type": "table", "schema": "s", "name": "pay"}}
    assert get_trigger_warnings(db.converge({"roles": [{"name": "eve", "login": True}], "grants": [table]})) == []
