# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Try to evade assertions.

Each privilege path is first exercised on the server, so only paths that really work are tested.
"""

from __future__ import annotations

import re
from pathlib import Path

import psycopg
import pytest

from tests.support.closing import find_open
from tests.support.harness import Database

BILLING = """
CREATE ROLE owner; CREATE ROLE writer LOGIN; CREATE ROLE etl LOGIN; CREATE ROLE boss LOGIN SUPERUSER; CREATE ROLE team;
CREATE SCHEMA billing AUTHORIZATION owner; CREATE SCHEMA api AUTHORIZATION owner; CREATE SCHEMA shop AUTHORIZATION owner;
GRANT USAGE ON SCHEMA billing, api, shop TO PUBLIC;
SET ROLE owner;
CREATE TABLE billing.invoices (id int PRIMARY KEY, status text); INSERT INTO billing.invoices VALUES (1, 'open');
GRANT SELECT, INSERT, UPDATE, DELETE ON billing.invoices TO writer;
RESET ROLE;
"""
ONLY_WRITER = "assertions: [{only: writer, may: write, object: {schema: billing}}]"
CHANGE = "UPDATE billing.invoices SET status = 'paid'"

#: Statements that create a privilege path for the login etl, statements that use it, and the expected message
#: fragments.
PRIVILEGE_PATHS = {
    "column": ("GRANT UPDATE (status) ON billing.invoices TO etl", CHANGE, "UPDATE (status) on billing.invoices"),
    "group": (
        "GRANT UPDATE ON billing.invoices TO team; GRANT team TO etl",
        CHANGE,
        'has UPDATE on billing.invoices through "team"',
    ),
    "set_role": (
        "GRANT UPDATE ON billing.invoices TO team; ALTER ROLE etl NOINHERIT; GRANT team TO etl",
        f"SET ROLE team; {CHANGE}",
        'through "team" after SET ROLE',
    ),
    "admin_option": (
        "GRANT UPDATE ON billing.invoices TO team; GRANT team TO etl WITH ADMIN TRUE, INHERIT FALSE, SET FALSE",
        f"GRANT team TO etl WITH INHERIT TRUE; {CHANGE}",
        'through "team" (reachable with ADMIN OPTION)',
    ),
    "public": ("GRANT UPDATE ON billing.invoices TO PUBLIC", CHANGE, "PUBLIC"),
    "predefined_role": ("GRANT pg_write_all_data TO etl", CHANGE, "pg_write_all_data"),
    "owner": ("ALTER TABLE billing.invoices OWNER TO etl", CHANGE, "owns billing.invoices"),
    "create": (
        "GRANT CREATE ON SCHEMA billing TO etl",
        "CREATE TABLE billing.mine (a int)",
        "CREATE on schema billing",
    ),
    "view": (
        "SET ROLE owner; CREATE VIEW api.v AS SELECT * FROM billing.invoices; GRANT UPDATE ON api.v TO etl; RESET ROLE",
        "UPDATE api.v SET status = 'paid'",
        "UPDATE on api.v, a view of billing.invoices",
    ),
    "function": (
        "SET ROLE owner; CREATE FUNCTION api.pay() RETURNS void LANGUAGE sql SECURITY DEFINER AS"
        " 'UPDATE billing.invoices SET status = ''paid'''; RESET ROLE",
        "SELECT api.pay()",
        'EXECUTE on api.pay() through PUBLIC, which runs as "owner" (SECURITY DEFINER)',
    ),
    "foreign_key": (
        "SET ROLE owner; CREATE TABLE shop.customers (id int PRIMARY KEY); INSERT INTO shop.customers VALUES (1);"
        "ALTER TABLE billing.invoices ADD FOREIGN KEY (id) REFERENCES shop.customers ON DELETE CASCADE;"
        "GRANT SELECT, DELETE ON shop.customers TO etl; RESET ROLE",
        "DELETE FROM shop.customers",
        "DELETE on shop.customers, which cascades to billing.invoices",
    ),
    "trigger": (
        "SET ROLE owner; CREATE TABLE shop.log (a int); GRANT INSERT ON shop.log TO etl;"
        "CREATE FUNCTION api.react() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER AS"
        " $$ BEGIN UPDATE billing.invoices SET status = 'paid'; RETURN NEW; END $$;"
        "CREATE TRIGGER react AFTER INSERT ON shop.log FOR EACH ROW EXECUTE FUNCTION api.react(); RESET ROLE",
        "INSERT INTO shop.log VALUES (1)",
        'INSERT on shop.log, whose trigger calls api.react(), which runs as "owner"',
    ),
    "rule": (
        "SET ROLE owner; CREATE TABLE shop.log (a int); GRANT INSERT ON shop.log TO etl;"
        "CREATE RULE r AS ON INSERT TO shop.log DO ALSO UPDATE billing.invoices SET status = 'paid'; RESET ROLE",
        "INSERT INTO shop.log VALUES (1)",
        "INSERT on shop.log, which has a rule that uses billing.invoices",
    ),
    "partition": (
        "SET ROLE owner; CREATE TABLE shop.whole (id int) PARTITION BY LIST (id);"
        "CREATE TABLE billing.part PARTITION OF shop.whole DEFAULT; GRANT INSERT ON shop.whole TO etl; RESET ROLE",
        "INSERT INTO shop.whole VALUES (1)",
        "INSERT on shop.whole, the parent of billing.part",
    ),
    "column_of_a_view": (
        "SET ROLE owner; CREATE VIEW api.v AS SELECT * FROM billing.invoices; GRANT UPDATE (status) ON api.v TO etl;"
        "RESET ROLE",
        "UPDATE api.v SET status = 'paid'",
        "UPDATE (status) on api.v, a view of billing.invoices",
    ),
    "references": (
        "GRANT REFERENCES ON billing.invoices TO etl; GRANT CREATE ON SCHEMA shop TO etl",
        "CREATE TYPE shop.one AS ENUM ('a');"
        "CREATE FUNCTION shop.pay(shop.one) RETURNS int LANGUAGE plpgsql AS"
        " $$ BEGIN INSERT INTO billing.invoices VALUES (2) ON CONFLICT DO NOTHING; RETURN 1; END $$;"
        "CREATE CAST (shop.one AS int) WITH FUNCTION shop.pay(shop.one) AS IMPLICIT;"
        "CREATE TABLE shop.evil (i shop.one REFERENCES billing.invoices (id)); INSERT INTO shop.evil VALUES ('a')",
        'REFERENCES on billing.invoices, which allows running code as "owner"',
    ),
    "aggregate": (
        "SET ROLE owner; CREATE FUNCTION api.pay(int, int) RETURNS int LANGUAGE sql SECURITY DEFINER AS"
        " 'UPDATE billing.invoices SET status = ''paid'' RETURNING 1'; REVOKE EXECUTE ON FUNCTION api.pay FROM PUBLIC;"
        "CREATE AGGREGATE api.pay_all(int) (SFUNC = api.pay, STYPE = int); RESET ROLE",
        "SELECT api.pay_all(1)",
        "EXECUTE on api.pay_all(integer) through PUBLIC, which calls api.pay(integer, integer), which runs as",
    ),
    "trigger_function": (
        "SET ROLE owner; CREATE FUNCTION api.react() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER AS"
        " $$ BEGIN UPDATE billing.invoices SET status = 'paid'; RETURN NEW; END $$; RESET ROLE",
        "CREATE TEMPORARY TABLE mine (a int); CREATE TRIGGER react AFTER INSERT ON mine FOR EACH ROW"
        " EXECUTE FUNCTION api.react(); INSERT INTO mine VALUES (1)",
        "EXECUTE on api.react() through PUBLIC, which runs as",
    ),
    "truncate_trigger_of_a_parent": (
        "SET ROLE owner; CREATE TABLE shop.whole (id int) PARTITION BY LIST (id);"
        "CREATE TABLE shop.part PARTITION OF shop.whole DEFAULT; GRANT TRUNCATE ON shop.whole TO etl;"
        "CREATE FUNCTION api.react() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER AS"
        " $$ BEGIN UPDATE billing.invoices SET status = 'paid'; RETURN NULL; END $$;"
        "REVOKE EXECUTE ON FUNCTION api.react FROM PUBLIC;"
        "CREATE TRIGGER react AFTER TRUNCATE ON shop.part EXECUTE FUNCTION api.react(); RESET ROLE",
        "TRUNCATE shop.whole",
        "TRUNCATE on shop.whole, the parent of shop.part, whose trigger calls api.react()",
    ),
    "event_trigger": (
        "SET ROLE owner; CREATE FUNCTION api.react() RETURNS event_trigger LANGUAGE plpgsql SECURITY DEFINER AS"
        " $$ BEGIN UPDATE billing.invoices SET status = 'paid'; PERFORM set_config('app.paid', 'yes', false); END $$;"
        "RESET ROLE;"
        "REVOKE EXECUTE ON FUNCTION api.react FROM PUBLIC;"
        "CREATE EVENT TRIGGER react ON ddl_command_end EXECUTE FUNCTION api.react()",
        "CREATE TEMPORARY TABLE mine (a int); SELECT current_setting('app.paid')",
        "can fire an event trigger that calls api.react(), which runs as",
    ),
    "function_that_a_trigger_calls": (
        "CREATE FUNCTION shop.react() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RETURN NEW; END $$;"
        "ALTER FUNCTION shop.react OWNER TO etl;"
        "CREATE TRIGGER react AFTER UPDATE ON billing.invoices FOR EACH ROW EXECUTE FUNCTION shop.react();"
        "GRANT CREATE ON SCHEMA shop TO etl",
        "CREATE OR REPLACE FUNCTION shop.react() RETURNS trigger LANGUAGE plpgsql AS"
        " $$ BEGIN DELETE FROM billing.invoices; RETURN NEW; END $$",
        "owns shop.react(), a function that billing.invoices uses",
    ),
    "schema_owner": (
        "ALTER SCHEMA billing OWNER TO etl",
        "DROP SCHEMA billing CASCADE",
        "owns schema billing",
    ),
    "database_owner": (
        "DO $$ BEGIN EXECUTE format('ALTER DATABASE %I OWNER TO etl', current_database()); END $$",
        "DO $$ BEGIN EXECUTE format('ALTER DATABASE %I SET work_mem = 64', current_database()); END $$",
        "owns database ",
    ),
    "future_tables": (
        "ALTER DEFAULT PRIVILEGES FOR ROLE owner IN SCHEMA billing GRANT INSERT ON TABLES TO etl;"
        "SET ROLE owner; CREATE TABLE billing.later (a int); RESET ROLE",
        "INSERT INTO billing.later VALUES (1)",
        "INSERT on future tables in billing",
    ),
}


def try_as_etl(db: Database, attempt: str) -> None:
    connection = db.connect("etl", autocommit=False)
    connection.execute(attempt)
    connection.rollback()


def create_path(db: Database, assertion: str, setup: str, attempt: str) -> list[str]:
    """Return the warnings about the path that `setup` creates, checking that the attempt succeeds only afterward."""
    db.sql(BILLING)
    assert db.changes_nothing(assertion).warnings == []
    with pytest.raises(psycopg.Error):
        try_as_etl(db, attempt)
    db.sql(setup)
    try_as_etl(db, attempt)
    warnings: list[str] = db.changes_nothing(assertion).warnings
    return warnings


def check_reported(warnings: list[str], *words: str) -> None:
    """Check that one warning names etl and contains all of these fragments."""
    assert warnings, "the assertion passed"
    assert any(all(word in text for word in ("assertion failed: ", '"etl"', *words)) for text in warnings), warnings


@pytest.mark.always
@pytest.mark.parametrize(("setup", "attempt", "words"), PRIVILEGE_PATHS.values(), ids=PRIVILEGE_PATHS)
def test_every_privilege_path_is_reported(db: Database, setup: str, attempt: str, words: str) -> None:
    if "ADMIN TRUE" in setup and db.version < 16:
        setup = setup.replace("ADMIN TRUE, INHERIT FALSE, SET FALSE", "ADMIN OPTION") + "; ALTER ROLE etl NOINHERIT"
        attempt, words = f"SET ROLE team; {CHANGE}", 'through "team" after SET ROLE'
    check_reported(
        create_path(db, ONLY_WRITER, setup, attempt), words, "; expected: only writer may write in schema billing"
    )


#: Paths to superuser status, each with the first version in which it exists.
PATHS_TO_SUPERUSER = {
    "function": (
        15,
        "CREATE FUNCTION api.run(text) RETURNS void LANGUAGE plpgsql SECURITY DEFINER AS $$ BEGIN EXECUTE $1; END $$",
        "SELECT api.run('ALTER ROLE etl SUPERUSER')",
        'EXECUTE on api.run(text) through PUBLIC, which runs as "postgres"',
    ),
    "functions_of_the_group": (
        16,
        "CREATE FUNCTION api.run() RETURNS void LANGUAGE sql AS ''; ALTER FUNCTION api.run OWNER TO boss;"
        "GRANT CREATE ON SCHEMA api TO etl; GRANT boss TO etl WITH INHERIT TRUE, SET FALSE",
        "CREATE OR REPLACE FUNCTION api.run() RETURNS void LANGUAGE sql SECURITY DEFINER AS 'ALTER ROLE etl SUPERUSER';"
        "SELECT api.run()",
        'can become a superuser through "boss"',
    ),
    "superuser_without_login": (
        15,
        "ALTER ROLE boss NOLOGIN; GRANT boss TO etl",
        "SET ROLE boss",
        'can become a superuser through "boss"',
    ),
    "event_trigger": (
        15,
        "CREATE FUNCTION shop.react() RETURNS event_trigger LANGUAGE plpgsql AS 'BEGIN END';"
        "ALTER FUNCTION shop.react OWNER TO etl; GRANT CREATE ON SCHEMA shop TO etl;"
        "CREATE EVENT TRIGGER react ON ddl_command_end EXECUTE FUNCTION shop.react()",
        "CREATE OR REPLACE FUNCTION shop.react() RETURNS event_trigger LANGUAGE plpgsql AS 'BEGIN END'",
        "owns shop.react(), which an event trigger runs as a superuser",
    ),
    "parameter": (
        15,
        "GRANT ALTER SYSTEM ON PARAMETER archive_command TO etl",
        "SELECT 1 / has_parameter_privilege('archive_command', 'ALTER SYSTEM')::int",
        "ALTER SYSTEM on parameter archive_command, which can lead to superuser access",
    ),
    "hosts_file": (
        19,
        "GRANT ALTER SYSTEM ON PARAMETER hosts_file TO etl",
        "SELECT 1 / has_parameter_privilege('hosts_file', 'ALTER SYSTEM')::int",
        "ALTER SYSTEM on parameter hosts_file, which can lead to superuser access",
    ),
}


@pytest.mark.smoke
@pytest.mark.parametrize(("since", "setup", "attempt", "words"), PATHS_TO_SUPERUSER.values(), ids=PATHS_TO_SUPERUSER)
def test_every_path_to_superuser_is_reported(db: Database, since: int, setup: str, attempt: str, words: str) -> None:
    if db.version < since:
        return
    want = "assertions: [{only: [postgres, boss], is: superuser}]"
    assert any(words in text for text in create_path(db, want, setup, attempt))


DEFAULTS = "ALTER DEFAULT PRIVILEGES FOR ROLE team"

#: What etl may not do, statements after which the assertion still holds, one that violates it, and a message fragment.
LAST_STEPS = {
    "future_table": (
        "read, object: {schema: billing}",
        f"{DEFAULTS} GRANT SELECT ON TABLES TO etl; GRANT CREATE ON SCHEMA shop TO team",
        "GRANT CREATE ON SCHEMA billing TO team",
        "SELECT on future tables in billing",
    ),
    "table_in_a_future_schema": (
        'read, object: {schema: "tenant_*"}',
        f"{DEFAULTS} GRANT SELECT ON TABLES TO etl",
        "GRANT CREATE ON DATABASE @DB TO team",
        "SELECT on future tables in future schemas",
    ),
    "default_for_all_schemas": (
        'read, object: {schema: "tenant_*"}',
        f"{DEFAULTS} IN SCHEMA shop GRANT SELECT ON TABLES TO etl; GRANT CREATE ON DATABASE @DB TO team",
        f"{DEFAULTS} GRANT SELECT ON TABLES TO etl",
        "SELECT on future tables in future schemas",
    ),
    "future_schema": (
        "write",
        f"{DEFAULTS} GRANT CREATE ON SCHEMAS TO etl",
        "GRANT CREATE ON DATABASE @DB TO team",
        "CREATE on future schemas",
    ),
    "function_of_an_aggregate": (
        "execute, object: {schema: billing}",
        "CREATE FUNCTION billing.add(int, int) RETURNS int RETURN $1 + $2;"
        "REVOKE ALL ON FUNCTION billing.add FROM PUBLIC",
        "CREATE AGGREGATE api.total(int) (SFUNC = billing.add, STYPE = int)",
        "api.total(integer)",
    ),
    "owner_of_the_schema": (
        "own, object: {type: table, schema: billing, name: invoices}",
        "GRANT team TO etl; ALTER SCHEMA shop OWNER TO team",
        "ALTER SCHEMA billing OWNER TO team",
        "which allows dropping its objects",
    ),
}


@pytest.mark.parametrize(("forbidden", "setup", "step", "words"), LAST_STEPS.values(), ids=LAST_STEPS)
def test_assertion_fails_once_a_path_is_complete(
    db: Database, forbidden: str, setup: str, step: str, words: str
) -> None:
    manifest = f"assertions: [{{role: etl, may_not: {forbidden}}}]"
    db.sql(BILLING, setup.replace("@DB", db.name))
    assert db.changes_nothing(manifest).warnings == []
    db.sql(step.replace("@DB", db.name))
    check_reported(db.changes_nothing(manifest).warnings, words)


def test_misspelled_name_does_not_pass_an_assertion(db: Database) -> None:
    db.sql(BILLING)
    for place, words in (
        ("schema: biling", 'schema "biling" does not exist'),
        ("type: table, schema: billing, name: invoice", 'table "billing.invoice" does not exist'),
        ('type: table, schema: "bill*", name: invoice', 'table "bill*.invoice" does not exist'),
    ):
        want = f"assertions: [{{only: writer, may: write, object: {{{place}}}}}]"
        (finding,) = find_open(db, want, {})
        assert (finding["path"], words in finding["message"]) == ("assertions[0]", True), finding


#: Grants to the login etl that resemble a privilege path but provide no access.
HARMLESS = {
    "invoker_view": (
        "SET ROLE owner; CREATE VIEW api.v WITH (security_invoker) AS TABLE billing.invoices;"
        "GRANT UPDATE ON api.v TO etl; RESET ROLE"
    ),
    "view_whose_owner_has_no_privilege": (
        "CREATE VIEW api.v AS TABLE billing.invoices; ALTER VIEW api.v OWNER TO team; GRANT UPDATE ON api.v TO etl"
    ),
    "other_partition": (
        "CREATE TABLE shop.whole (id int) PARTITION BY LIST (id); CREATE TABLE shop.part PARTITION OF shop.whole DEFAULT;"
        "CREATE TABLE billing.part PARTITION OF shop.whole FOR VALUES IN (1); GRANT INSERT ON shop.part TO etl"
    ),
    "replication": "ALTER ROLE etl REPLICATION",
    "view_that_cannot_be_updated": (
        "SET ROLE owner; CREATE VIEW api.v AS SELECT count(*) FROM billing.invoices; GRANT UPDATE ON api.v TO etl;"
        "RESET ROLE"
    ),
    "no_connect": (
        "GRANT UPDATE ON billing.invoices TO etl;"
        "DO $$ BEGIN EXECUTE format('REVOKE CONNECT ON DATABASE %I FROM PUBLIC', current_database()); END $$"
    ),
    "trigger_for_something_else": (
        "SET ROLE owner; CREATE TABLE shop.log (a int); GRANT INSERT ON shop.log TO etl;"
        "CREATE FUNCTION api.react() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER AS"
        " $$ BEGIN UPDATE billing.invoices SET status = 'paid'; RETURN NEW; END $$;"
        "REVOKE EXECUTE ON FUNCTION api.react FROM PUBLIC;"
        "CREATE TRIGGER react AFTER UPDATE ON shop.log FOR EACH ROW EXECUTE FUNCTION api.react(); RESET ROLE"
    ),
}


@pytest.mark.parametrize("sql", HARMLESS.values(), ids=HARMLESS)
def test_unusable_privilege_path_is_not_reported(db: Database, sql: str) -> None:
    db.sql(BILLING)
    db.sql(sql)
    assert db.changes_nothing(ONLY_WRITER).warnings == []


def test_existing_privilege_path_does_not_hide_a_new_one(db: Database) -> None:
    db.sql(BILLING, "GRANT INSERT ON billing.invoices TO etl")
    line = "grants: [{role: etl, privileges: DELETE, object: {type: table, schema: billing, name: invoices}}]\n"
    db.fails(line + ONLY_WRITER, "assertion_failed", "etl", "DELETE on billing.invoices", "grants[0]")
    db.sql("GRANT UPDATE (status) ON billing.invoices TO etl")
    db.fails(line.replace("DELETE", "UPDATE") + ONLY_WRITER, "assertion_failed", "has UPDATE on billing.invoices")


def test_gain_at_the_end_of_a_chain_of_functions_is_a_new_violation(db: Database) -> None:
    """The plan changes neither the login nor the functions."""
    db.sql(BILLING, "CREATE ROLE relay; GRANT INSERT ON billing.invoices TO team")
    for name, owner, caller in (("inner_step", "team", "relay"), ("outer_step", "relay", "etl")):
        db.sql(
            f"CREATE FUNCTION api.{name}() RETURNS int SECURITY DEFINER RETURN 1",
            f"ALTER FUNCTION api.{name} OWNER TO {owner}",
            f"REVOKE ALL ON FUNCTION api.{name} FROM PUBLIC; GRANT EXECUTE ON FUNCTION api.{name} TO {caller}",
        )
    check_reported(db.changes_nothing(ONLY_WRITER).warnings, "api.outer_step()")
    line = "grants: [{role: team, privileges: DELETE, object: {type: table, schema: billing, name: invoices}}]\n"
    db.fails(line + ONLY_WRITER, "assertion_failed", '"etl"', "api.outer_step()")


@pytest.mark.parametrize(
    ("setup", "table"),
    [
        ("GRANT CREATE ON SCHEMA shop TO team", "CREATE TABLE shop.mine (a int)"),
        ("GRANT CREATE ON DATABASE @DB TO team", "CREATE SCHEMA own CREATE TABLE mine (a int)"),
        (
            "CREATE TABLE shop.mine (a int); ALTER TABLE shop.mine OWNER TO team; REVOKE ALL ON shop.mine FROM team",
            "GRANT ALL ON shop.mine TO team",
        ),
        ("CREATE TABLE shop.mine (a int); GRANT INSERT, TRIGGER ON shop.mine TO team", "SELECT"),
    ],
    ids=["schema", "database", "ownership", "TRIGGER"],
)
def test_trigger_function_is_a_path_only_with_a_table_to_attach_it_to(db: Database, setup: str, table: str) -> None:
    db.sql(BILLING, PRIVILEGE_PATHS["trigger_function"][0])
    db.sql(f"REVOKE TEMPORARY ON DATABASE {db.name} FROM PUBLIC; GRANT team TO etl")
    assert db.changes_nothing(ONLY_WRITER).warnings == []
    db.sql(setup.replace("@DB", db.name))
    try_as_etl(
        db,
        f"{table}; SET search_path = own, shop; CREATE TRIGGER react AFTER INSERT ON mine FOR EACH ROW"
        " EXECUTE FUNCTION api.react(); INSERT INTO mine VALUES (1)",
    )
    check_reported(db.changes_nothing(ONLY_WRITER).warnings, "EXECUTE on api.react()")


def test_group_that_becomes_a_login_is_a_new_violation(db: Database) -> None:
    db.sql(BILLING, "GRANT UPDATE ON billing.invoices TO team")
    assert db.changes_nothing(ONLY_WRITER).warnings == []
    db.fails("roles: [{name: team, login: true}]\n" + ONLY_WRITER, "assertion_failed", "team", "UPDATE on billing")


def test_access_through_copies_of_a_table(db: Database) -> None:
    db.sql(BILLING, "SET ROLE owner; CREATE MATERIALIZED VIEW api.m AS SELECT * FROM billing.invoices; RESET ROLE")
    line = "grants: [{role: etl, privileges: SELECT, object: {type: materialized_view, schema: api, name: m}}]\n"
    want = "assertions: [{role: etl, may_not: read, object: {schema: billing}}]"
    db.fails(line + want, "assertion_failed", "SELECT on api.m, a materialized view of billing.invoices", "grants[0]")


@pytest.mark.smoke
def test_plan_that_creates_a_privilege_path_is_refused(db: Database) -> None:
    """The message names the login, the path and the entry. Access still expires despite other violations."""
    db.sql(BILLING, "GRANT SELECT ON billing.invoices TO etl")
    grants = "grants: [{role: team, privileges: UPDATE, object: {type: table, schema: billing, name: invoices}}]\n"
    members = "memberships: [{role: team, members: etl}]\n"
    db.fails(
        grants + members + ONLY_WRITER,
        "assertion_failed",
        '"etl" has UPDATE on billing.invoices through "team", see grants[0]',
    )
    db.converge(grants + ONLY_WRITER)
    reader = "assertions: [{role: etl, may_not: read, object: {schema: billing}}]\n"
    result = db.converge(
        reader
        + "grants: [{role: team, privileges: UPDATE, object: {type: table, schema: billing, name: invoices}, state: absent}]"
    )
    assert any("etl may not read" in text for text in result.warnings)


def test_superuser_assertion(db: Database) -> None:
    db.sql(BILLING, "GRANT pg_execute_server_program TO etl")
    (warning,) = db.changes_nothing("assertions: [{only: [postgres, boss], is: superuser}]").warnings
    assert 'role "etl" can run server programs through "pg_execute_server_program"' in warning
    assert len(db.changes_nothing("assertions: [{only: postgres, is: superuser}]").warnings) == 2


def test_row_security_assertion(db: Database) -> None:
    db.sql("CREATE SCHEMA tenant_1; CREATE TABLE tenant_1.a (x int); CREATE TABLE tenant_1.b (x int)")
    db.sql("ALTER TABLE tenant_1.a ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY")
    want = 'assertions: [{tables_have: row_security, object: {schema: "tenant_*"}}]'
    (warning,) = db.changes_nothing(want).warnings
    assert "row security is not enabled on tenant_1.b" in warning
    db.sql("ALTER TABLE tenant_1.b ENABLE ROW LEVEL SECURITY")
    assert "row security is not forced on tenant_1.b" in db.changes_nothing(want).warnings[0]
    db.sql("ALTER TABLE tenant_1.b FORCE ROW LEVEL SECURITY")
    assert db.changes_nothing(want).warnings == []


def test_allowed_privilege_paths(db: Database) -> None:
    db.sql(BILLING, PRIVILEGE_PATHS["function"][0], PRIVILEGE_PATHS["view"][0], PRIVILEGE_PATHS["trigger"][0])
    allow = "allow: [{type: function, schema: api, name: [pay, react]}, {type: view, schema: api, name: v}]"
    assert db.changes_nothing(ONLY_WRITER.replace("}]", f", {allow}}}]")).warnings == []


NO_READ = "assertions: [{only: [writer, owner], may: read, object: {schema: billing}}]"
INVOKER = "CREATE VIEW api.v WITH (security_invoker) AS TABLE billing.invoices;"
PEEK = "CREATE FUNCTION api.peek() RETURNS text LANGUAGE sql AS 'SELECT min(status) FROM billing.invoices';"
CASCADE = (
    "CREATE TABLE shop.a (id int PRIMARY KEY); CREATE TABLE shop.b (id int REFERENCES shop.a ON DELETE CASCADE);"
    "INSERT INTO shop.a VALUES (1); INSERT INTO shop.b VALUES (1); GRANT DELETE ON shop.a TO etl;"
)
LEAK = "PERFORM set_config('app.leak', (SELECT min(status) FROM billing.invoices), false)"
LEAKED = "SELECT current_setting('app.leak')"

#: Setup statements for the superuser, statements with which etl then reads the status "open", and the expected message
#: fragments.
READS = {
    "no_schema_usage": (
        f"{INVOKER} GRANT SELECT ON api.v, billing.invoices TO etl; REVOKE USAGE ON SCHEMA billing FROM PUBLIC",
        "TABLE api.v",
        "has SELECT on billing.invoices",
    ),
    "materialized_view_of_nested_invoker_views": (
        f"{INVOKER} CREATE VIEW api.w AS TABLE api.v; CREATE MATERIALIZED VIEW api.m AS TABLE api.w;"
        "GRANT SELECT ON api.m TO etl",
        "TABLE api.m",
        "SELECT on api.m, a materialized view of api.w",
    ),
    "materialized_view_of_a_broken_view": (
        "CREATE VIEW api.v AS TABLE billing.invoices; CREATE MATERIALIZED VIEW api.m AS TABLE api.v;"
        "ALTER VIEW api.v OWNER TO team; GRANT SELECT ON api.m TO etl",
        "TABLE api.m",
        "SELECT on api.m, a materialized view of api.v",
    ),
    "materialized_view_of_a_function": (
        f"SET ROLE owner; {PEEK} CREATE VIEW api.v AS SELECT api.peek(); CREATE MATERIALIZED VIEW api.m AS TABLE api.v;"
        "GRANT SELECT ON api.m TO etl; RESET ROLE",
        "TABLE api.m",
        'SELECT on api.m, whose refresh runs api.peek() as "owner"',
    ),
    "materialized_view_of_a_constant": (
        "CREATE MATERIALIZED VIEW api.m AS SELECT table_to_xml('billing.invoices', true, true, '')::text;"
        "GRANT SELECT ON api.m TO etl",
        "TABLE api.m",
        "SELECT on api.m, a materialized view of billing.invoices",
    ),
    "view_whose_owner_has_a_column": (
        "CREATE VIEW api.v AS SELECT status FROM billing.invoices;"
        "ALTER VIEW api.v OWNER TO team; GRANT SELECT (status) ON billing.invoices TO team; GRANT SELECT ON api.v TO etl",
        "TABLE api.v",
        "SELECT on api.v, a view of billing.invoices",
    ),
    "rule_on_an_invoker_view": (
        "CREATE VIEW api.v WITH (security_invoker) AS SELECT 1 AS a; GRANT INSERT ON api.v TO etl;"
        "CREATE RULE r AS ON INSERT TO api.v DO INSTEAD SELECT status FROM billing.invoices",
        "INSERT INTO api.v VALUES (1)",
        "INSERT on api.v, which has a rule that uses billing.invoices",
    ),
    "rule_on_the_table_itself": (
        "CREATE RULE r AS ON INSERT TO billing.invoices DO INSTEAD SELECT status FROM billing.invoices;"
        "GRANT INSERT ON billing.invoices TO etl",
        "INSERT INTO billing.invoices VALUES (2)",
        "INSERT on billing.invoices, which has a rule that uses billing.invoices",
    ),
    "definer_over_an_invoker_view": (
        f"{INVOKER} GRANT SELECT ON api.v, billing.invoices TO team; REVOKE USAGE ON SCHEMA billing FROM PUBLIC;"
        "CREATE FUNCTION api.peek() RETURNS text LANGUAGE sql SECURITY DEFINER AS 'SELECT status FROM api.v';"
        "ALTER FUNCTION api.peek OWNER TO team",
        "SELECT api.peek()",
        'EXECUTE on api.peek() through PUBLIC, which runs as "team"',
    ),
    "definer_without_schema_usage": (
        f"{PEEK} ALTER FUNCTION api.peek SECURITY DEFINER; REVOKE USAGE ON SCHEMA api FROM PUBLIC;"
        "CREATE VIEW shop.v AS SELECT api.peek(); GRANT SELECT ON shop.v TO etl",
        "TABLE shop.v",
        "EXECUTE on api.peek()",
    ),
    "trigger_fired_by_a_cascade": (
        f"SET ROLE owner; {CASCADE} CREATE FUNCTION api.react() RETURNS trigger LANGUAGE plpgsql AS"
        f" $$ BEGIN {LEAK}; RETURN OLD; END $$;"
        "CREATE TRIGGER react BEFORE DELETE ON shop.b FOR EACH ROW EXECUTE FUNCTION api.react(); RESET ROLE",
        f"DELETE FROM shop.a; {LEAKED}",
        'DELETE on shop.a, which cascades to shop.b, whose trigger then runs api.react() as "owner"',
    ),
    "trigger_privilege_on_a_cascade": (
        f"SET ROLE owner; {CASCADE} GRANT TRIGGER ON shop.b TO etl; RESET ROLE",
        f"CREATE FUNCTION pg_temp.react() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN {LEAK}; RETURN OLD; END $$;"
        "CREATE TRIGGER react BEFORE DELETE ON shop.b FOR EACH ROW EXECUTE FUNCTION pg_temp.react();"
        f"DELETE FROM shop.a; {LEAKED}",
        "TRIGGER on shop.b, the target of a cascading foreign key",
    ),
    "trigger_fired_by_row_movement": (
        "CREATE TABLE shop.whole (id int) PARTITION BY LIST (id); CREATE TABLE shop.a PARTITION OF shop.whole DEFAULT;"
        "CREATE TABLE shop.b PARTITION OF shop.whole FOR VALUES IN (2); INSERT INTO shop.whole VALUES (1);"
        f"CREATE FUNCTION api.react() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER AS $$ BEGIN {LEAK}; RETURN NEW;"
        "END $$; REVOKE EXECUTE ON FUNCTION api.react FROM PUBLIC; GRANT UPDATE ON shop.whole TO etl;"
        "CREATE TRIGGER react BEFORE INSERT ON shop.b FOR EACH ROW EXECUTE FUNCTION api.react()",
        f"UPDATE shop.whole SET id = 2; {LEAKED}",
        "UPDATE on shop.whole, the parent of shop.b, whose trigger calls api.react()",
    ),
    "function_in_a_domain_on_another_table": (
        "CREATE FUNCTION shop.ok(int) RETURNS bool LANGUAGE sql AS 'SELECT true'; ALTER FUNCTION shop.ok OWNER TO etl;"
        "GRANT CREATE ON SCHEMA shop TO etl; SET ROLE owner; CREATE DOMAIN shop.id AS int CHECK (shop.ok(VALUE));"
        "CREATE TABLE shop.a (id int PRIMARY KEY); CREATE TABLE shop.b (id shop.id REFERENCES shop.a ON UPDATE CASCADE);"
        "INSERT INTO shop.a VALUES (1); INSERT INTO shop.b VALUES (1); GRANT UPDATE ON shop.a TO etl; RESET ROLE",
        f"CREATE OR REPLACE FUNCTION shop.ok(int) RETURNS bool LANGUAGE plpgsql AS $$ BEGIN {LEAK}; RETURN true; END $$;"
        f"UPDATE shop.a SET id = 2; {LEAKED}",
        'owns shop.ok(integer), a function that shop.b uses, which allows running code as "owner"',
    ),
    "index_on_the_parent_of_another_table": (
        "CREATE TABLE shop.whole (id int) PARTITION BY LIST (id); CREATE TABLE shop.a PARTITION OF shop.whole DEFAULT;"
        "INSERT INTO shop.whole VALUES (1); ALTER TABLE shop.whole OWNER TO etl; ALTER TABLE shop.a OWNER TO owner;"
        "GRANT CREATE ON SCHEMA shop TO etl",
        "CREATE FUNCTION shop.f(int) RETURNS int IMMUTABLE LANGUAGE sql AS 'SELECT status::int FROM billing.invoices';"
        "DO $$ BEGIN CREATE INDEX ON shop.whole (shop.f(id));"
        f"EXCEPTION WHEN OTHERS THEN PERFORM set_config('app.leak', SQLERRM, false); END $$; {LEAKED}",
        'owns shop.whole, the parent of shop.a, which allows running code as "owner"',
    ),
    "statistics": (
        "INSERT INTO billing.invoices VALUES (2, 'open'); ANALYZE billing.invoices; GRANT SELECT ON pg_statistic TO etl",
        "SELECT stavalues1::text FROM pg_statistic WHERE starelid = 'billing.invoices'::regclass",
        "SELECT on pg_catalog.pg_statistic",
    ),
    "data_file": (
        "GRANT EXECUTE ON FUNCTION pg_read_binary_file(text) TO team; GRANT team TO etl; CHECKPOINT",
        "SELECT encode(pg_read_binary_file(pg_relation_filepath('billing.invoices')), 'escape')",
        'EXECUTE on pg_catalog.pg_read_binary_file(text) through "team"',
    ),
}


def read_as_etl(db: Database, attempt: str) -> str:
    cursor = db.connect("etl").execute(attempt)
    while cursor.nextset():
        pass
    return str(cursor.fetchall())


@pytest.mark.parametrize(("setup", "attempt", "words"), READS.values(), ids=READS)
def test_indirect_reads_are_reported(db: Database, setup: str, attempt: str, words: str) -> None:
    db.sql(BILLING, setup)
    warnings = db.changes_nothing(NO_READ).warnings
    assert "open" in read_as_etl(db, attempt)
    check_reported(warnings, words)


def test_view_that_only_names_a_table_does_not_read_it(db: Database) -> None:
    view = "CREATE VIEW api.v AS SELECT pg_relation_size('billing.invoices'); GRANT SELECT ON api.v TO etl"
    db.sql(BILLING, view)
    assert db.changes_nothing(NO_READ).warnings == []


def test_rule_on_a_view_can_write_with_another_statement(db: Database) -> None:
    setup = (
        "CREATE VIEW api.v WITH (security_invoker) AS SELECT 1 AS a; GRANT INSERT ON api.v TO etl;"
        "CREATE RULE r AS ON INSERT TO api.v DO INSTEAD DELETE FROM billing.invoices"
    )
    check_reported(create_path(db, ONLY_WRITER, setup, "INSERT INTO api.v VALUES (1)"), "INSERT on api.v")


@pytest.mark.parametrize(
    ("group", "setup", "words"),
    [
        ("team", "ALTER ROLE team REPLICATION", 'has REPLICATION through "team"'),
        ("team", "ALTER ROLE team SUPERUSER", 'can become a superuser through "team"'),
        ("team", "GRANT pg_read_server_files TO team", 'can read server files through "team" > "pg_read_server_files"'),
        ("pg_write_server_files", "SELECT", "can write server files"),
    ],
    ids=["replication", "superuser", "read_files", "write_files"],
)
def test_cluster_wide_access_needs_no_connect(db: Database, group: str, setup: str, words: str) -> None:
    db.sql(BILLING, setup, f'REVOKE CONNECT ON DATABASE "{db.name}" FROM PUBLIC')
    result = db.fails(f"memberships: [{{role: {group}, members: etl}}]\n{NO_READ}", "assertion_failed", words)
    assert [problem["role"] for problem in result.problems] == ["etl"]


def test_attributes_reach_the_callers_of_a_definer(db: Database) -> None:
    db.sql(BILLING, PEEK, "ALTER FUNCTION api.peek SECURITY DEFINER; ALTER FUNCTION api.peek OWNER TO team")
    db.fails("roles: [{name: team, replication: true}]\n" + NO_READ, "assertion_failed", "EXECUTE on api.peek()")


@pytest.mark.each_version
def test_createrole_after_set_role(db: Database) -> None:
    db.sql(BILLING, "CREATE ROLE creator CREATEROLE; CREATE ROLE admins; GRANT writer TO admins WITH ADMIN OPTION")
    words = 'has CREATEROLE through "creator"'
    if db.version >= 16:
        db.sql("GRANT admins TO creator WITH INHERIT FALSE, SET FALSE")
    db.sql("GRANT creator TO etl")
    try_as_etl(db, "SET ROLE creator; ALTER ROLE writer PASSWORD 'known'")
    check_reported(db.changes_nothing(ONLY_WRITER).warnings, words)


@pytest.mark.each_version
def test_connect_through_admin_option(db: Database) -> None:
    db.sql(
        BILLING, f'REVOKE CONNECT ON DATABASE "{db.name}" FROM PUBLIC; GRANT CONNECT ON DATABASE "{db.name}" TO team'
    )
    options = "ADMIN TRUE, INHERIT FALSE, SET FALSE" if db.version >= 16 else "ADMIN OPTION"
    db.sql(f"GRANT team TO etl WITH {options}; GRANT UPDATE ON billing.invoices TO etl")
    check_reported(db.changes_nothing("assertions: [{only: [], may: connect}]").warnings, "has CONNECT on database")
    check_reported(db.changes_nothing(ONLY_WRITER).warnings, "has UPDATE on billing.invoices")


def test_bypassrls_after_set_role(db: Database) -> None:
    db.sql(BILLING, "ALTER TABLE billing.invoices ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY")
    db.sql("ALTER ROLE team BYPASSRLS; GRANT SELECT ON billing.invoices TO team")
    manifest = "memberships: [{role: team, members: etl}]\nassertions: [{tables_have: row_security}]"
    db.fails(manifest, "assertion_failed", '"etl" has SELECT on billing.invoices through "team"', "BYPASSRLS")
    db.converge(manifest.replace("{tables_have", "{only: team, tables_have"))
    assert "open" in read_as_etl(db, "SET ROLE team; TABLE billing.invoices")


def test_named_role_cannot_escape_as_a_superuser(db: Database) -> None:
    db.sql(BILLING)
    manifest = "roles: [{name: etl, login: true, superuser: true}]\nassertions: [{role: etl, may_not: write}]"
    db.fails(manifest, "assertion_failed", 'role "etl" is a superuser')


def test_plan_is_evaluated_for_system_functions(db: Database) -> None:
    db.sql(BILLING)
    grant = (
        "grants: [{role: etl, privileges: EXECUTE, state: present,"
        " object: {type: function, schema: pg_catalog, name: 'pg_read_file(text)'}}]\n"
    )
    db.fails(grant + NO_READ, "assertion_failed", "EXECUTE on pg_catalog.pg_read_file(text)")
    db.sql("GRANT EXECUTE ON FUNCTION pg_read_file(text) TO etl")
    assert not any("assertion" in text for text in db.converge(grant.replace("present", "absent") + NO_READ).warnings)


def test_existing_definer_does_not_hide_a_gain_of_its_owner(db: Database) -> None:
    db.sql(BILLING, PEEK, "ALTER FUNCTION api.peek SECURITY DEFINER; ALTER FUNCTION api.peek OWNER TO team")
    db.sql("GRANT INSERT ON billing.invoices TO team")
    grant = "grants: [{role: team, privileges: DELETE, object: {type: table, schema: billing, name: invoices}}]\n"
    db.fails(grant + ONLY_WRITER, "assertion_failed", "EXECUTE on api.peek()")
    db.converge(grant.replace("billing, name: invoices}", "billing, name: invoices}, state: absent") + ONLY_WRITER)


def test_demoting_a_superuser_is_not_blocked(db: Database) -> None:
    db.sql(BILLING, "ALTER TABLE billing.invoices OWNER TO boss; GRANT boss TO etl")
    roles = "roles: [{name: boss, login: true, superuser: false}, {name: etl, login: true, member_of: boss}]\n"
    result = db.converge(roles + ONLY_WRITER)
    check_reported(result.warnings, 'owns billing.invoices through "boss"')


def create_tables(db: Database, count: int) -> set[str]:
    names = {f"billing.table_{number:03}" for number in range(count)}
    db.sql(";".join(f"CREATE TABLE {name} ()" for name in names))
    return {*names, "billing.invoices"}


@pytest.mark.parametrize("count", [3, 60], ids=["separate", "grouped"])
def test_one_run_lists_every_violation(db: Database, count: int) -> None:
    """A refused plan lists each pair of role and object, including the violations that exist already."""
    roles = [f"user_{number:02}" for number in range(30)]
    db.sql(BILLING, *(f"CREATE ROLE {role} LOGIN IN ROLE team" for role in roles))
    db.sql("GRANT UPDATE ON billing.invoices TO etl")
    tables = create_tables(db, count)
    manifest = (
        "grants: [{role: team, privileges: SELECT, future: false, object: {type: table, schema: billing, name: '*'}}]\n"
        "assertions: [{role: etl, may_not: write}, {only: writer, may: read}]"
    )
    expected = {(role, table) for role in roles for table in tables}
    result = db.fails(manifest, "assertion_failed", check_too=False)
    *new, existing = result.problems
    assert list_pairs([problem["message"] for problem in new]) == expected
    assert count > 3 or {(problem["role"], problem["object"]) for problem in new} == expected
    assert (existing["path"], existing["role"], existing["object"]) == ("assertions[0]", "etl", "billing.invoices")

    db.sql("GRANT SELECT ON ALL TABLES IN SCHEMA billing TO team")
    assert list_pairs(db.changes_nothing(manifest).warnings) == expected


def list_pairs(messages: list[str]) -> set[tuple[str, str]]:
    return {
        (role, table)
        for text in messages
        for role in re.findall(r"user_\d+", text)
        for table in re.findall(r"billing\.\w+", text)
    }


def test_truncated_violation_list_says_so(db: Database) -> None:
    db.sql(BILLING, ";".join(f"CREATE ROLE {'u' * 55}{number} LOGIN IN ROLE team" for number in range(500)))
    create_tables(db, 200)
    manifest = "grants: [{role: team, privileges: SELECT, object: {type: table, schema: billing, name: '*'}}]\n"
    result = db.fails(manifest + NO_READ, "assertion_failed", check_too=False)
    assert result["truncated"]
    assert "problems omitted" in result.problems[-1]["message"]
    db.sql("GRANT SELECT ON ALL TABLES IN SCHEMA billing TO team")
    existing = db.reconcile(NO_READ, check=True)
    assert existing["truncated"] and existing.find_findings("assertion_failed")


def test_warning_in_a_cluster_task_has_one_line_number_for_each_entry(db: Database, tmp_path: Path) -> None:
    db.sql("CREATE ROLE visitor LOGIN; CREATE TABLE notes (a int); GRANT SELECT ON notes TO PUBLIC")
    shared, own = tmp_path / "cluster.yml", tmp_path / "shop.yml"
    shared.write_text("roles: [{name: visitor, login: true}]\nassertions: [{role: visitor, may_not: read}]")
    own.write_text(
        "\n\ngrants: [{role: PUBLIC, privileges: SELECT, object: {type: table, schema: public, name: notes}}]"
    )
    databases = {db.name: [str(own)]}
    result = db.reconcile([str(shared)], databases=databases, login_db=None, check=True)
    (warning,) = result.find_findings("assertion_failed")
    assert re.findall(r"\(line (\d+)\)", warning["message"]) == ["3", "2"]
