# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Check code that runs with its owner's privileges, and the effect of transferring it to a new owner."""

from __future__ import annotations

from typing import Any

import pytest

from tests.support.harness import Database
from tests.support.output_files import OutputFiles

#: A role to retire, with every type of object that can run with its owner's privileges.
ROLES = """
CREATE ROLE old; CREATE ROLE web LOGIN; CREATE ROLE new_owner; CREATE SCHEMA api AUTHORIZATION new_owner; GRANT USAGE ON SCHEMA api TO web;
GRANT USAGE, CREATE ON SCHEMA api TO old; CREATE TABLE api.secrets (a int)
"""
DEFINER = """
CREATE FUNCTION api.run(q text) RETURNS text LANGUAGE plpgsql SECURITY DEFINER
    AS 'DECLARE r text; BEGIN EXECUTE q INTO r; RETURN r; END'
"""
HARMLESS = """
CREATE FUNCTION api.plain(int) RETURNS int IMMUTABLE LANGUAGE sql AS 'SELECT 1'; CREATE TABLE api.data (a text);
CREATE INDEX ON api.data (lower(a)); CREATE SEQUENCE api.q; CREATE TYPE api.e AS ENUM ('a'); GRANT ALL ON api.data TO web
"""


def run_as_old(db: Database, *scripts: str) -> None:
    db.sql(f"SET ROLE old; {'; '.join(scripts)}; RESET ROLE")


def retire(new_owner: str) -> dict[str, Any]:
    return {
        "roles": [{"name": "web", "login": True}, {"name": new_owner, "external": True}],
        "retirements": [{"role": "old", "reassign_owned_to": new_owner, "drop_owned": True}],
    }


def get_reassign_statement(result: Any) -> str:
    (statement,) = [text for text in result.sql or result.planned_sql if text.startswith("REASSIGN")]
    return str(statement)


@pytest.mark.each_version
@pytest.mark.parametrize(
    ("code", "named"),
    [
        (DEFINER, "function api.run(text) for PUBLIC"),
        (
            'CREATE VIEW api.v AS SELECT rolpassword AS ":relid" FROM pg_authid AS ":relid"; GRANT SELECT ON api.v TO web',
            "view api.v for web",
        ),
        (
            "CREATE TABLE api.t (a int); GRANT INSERT ON api.t TO web;"
            "CREATE RULE r AS ON INSERT TO api.t DO INSTEAD DELETE FROM api.secrets",
            "rules of table api.t for web",
        ),
        (
            "CREATE FUNCTION api.f() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER AS 'BEGIN RETURN NEW; END';"
            "REVOKE ALL ON FUNCTION api.f() FROM PUBLIC; CREATE TABLE api.t (a int); GRANT INSERT ON api.t TO web;"
            "CREATE TRIGGER t BEFORE INSERT ON api.t FOR EACH ROW EXECUTE FUNCTION api.f()",
            "function api.f() for PUBLIC",
        ),
    ],
    ids=["function", "view", "rule", "trigger"],
)
def test_code_that_others_can_run_is_not_transferred_to_a_superuser(db: Database, code: str, named: str) -> None:
    db.sql(ROLES)
    run_as_old(db, HARMLESS, code)
    result = db.fails(
        retire("postgres"), "drop_blocked", '"postgres", which is a superuser', named, "a different new owner"
    )
    assert named in get_reassign_statement(result)


@pytest.mark.parametrize(
    ("strength", "words"),
    [
        ("ALTER ROLE new_owner BYPASSRLS", "has BYPASSRLS"),
        ("GRANT pg_write_all_data TO new_owner", "has the privileges of pg_write_all_data"),
        ("CREATE ROLE g; GRANT g TO new_owner; GRANT pg_execute_server_program TO g", "pg_execute_server_program"),
        ("CREATE ROLE g; GRANT g TO new_owner; GRANT pg_read_all_data TO g WITH ADMIN OPTION", "pg_read_all_data"),
        ("GRANT postgres TO new_owner", "has the privileges of postgres"),
    ],
)
def test_other_privileged_new_owners_are_refused(db: Database, strength: str, words: str) -> None:
    db.sql(ROLES, strength)
    run_as_old(db, DEFINER)
    db.fails(retire("new_owner"), "drop_blocked", f'"new_owner", which {words}' if " " in words else words)


@pytest.mark.each_version
def test_createrole_counts_as_privileged_before_16(db: Database) -> None:
    db.sql(ROLES, "ALTER ROLE new_owner CREATEROLE")
    run_as_old(db, DEFINER)
    if db.version < 16:
        db.fails(retire("new_owner"), "drop_blocked", '"new_owner", which has CREATEROLE')
    else:
        db.converge(retire("new_owner"))


@pytest.mark.parametrize(
    "remedy",
    [
        "ALTER ROUTINE api.run(text) SECURITY INVOKER",
        "REVOKE ALL ON FUNCTION api.run(text) FROM PUBLIC",
        "ALTER ROLE old SUPERUSER",
    ],
)
def test_superuser_receives_code_that_no_other_role_can_use(db: Database, remedy: str) -> None:
    db.sql(ROLES)
    run_as_old(db, DEFINER, HARMLESS)
    db.sql(remedy)
    db.converge(retire("postgres"))


def test_plan_can_revoke_access_to_the_code_first(db: Database) -> None:
    db.sql(ROLES)
    run_as_old(db, DEFINER)
    function = {"type": "function", "schema": "api", "name": "run(text)"}
    closed = {"role": "PUBLIC", "privileges": ["EXECUTE"], "object": function, "state": "absent"}
    db.converge({**retire("postgres"), "grants": [closed]})


def test_approval_covers_transferred_code_and_its_users(db: Database) -> None:
    db.sql(ROLES)
    manifest = retire("new_owner")
    digests = [db.reconcile(manifest, check=True).plan_digest]
    for change in (
        HARMLESS,
        DEFINER,
        DEFINER.replace("CREATE FUNCTION", "CREATE OR REPLACE FUNCTION").replace("RETURN r", "RETURN r || r"),
        "CREATE OR REPLACE FUNCTION api.plain(int) RETURNS int IMMUTABLE LANGUAGE sql AS 'SELECT 2'",
        "REVOKE ALL ON FUNCTION api.run(text) FROM PUBLIC",
        "CREATE VIEW api.v AS SELECT 1 AS a",
        "CREATE OR REPLACE VIEW api.v AS SELECT 2 AS a",
    ):
        run_as_old(db, change)
        digests.append(db.reconcile(manifest, check=True).plan_digest)
    assert len(set(digests)) == len(digests)
    manifest["retirements"][0]["terminate_sessions"] = True
    result = db.converge(manifest)
    assert result.plan_digest not in digests
    assert result.sql[-1] == 'DROP ROLE "old" /* terminates the sessions of old */'


def test_script_transfers_nothing_to_a_privileged_new_owner(db: Database, output: OutputFiles) -> None:
    """A script cannot check objects that old creates after the plan was made."""
    db.sql(ROLES)
    run_as_old(db, HARMLESS)
    db.reconcile(retire("postgres"), check=True, output_dir=output.output_dir)
    run_as_old(db, DEFINER)
    db.runs(output.plan)
    assert "-- A script cannot check the code that postgres would get from old" in output.plan.read_text()
    assert db.value("SELECT proowner::regrole::text FROM pg_proc WHERE proname = 'run'") == "old"


@pytest.mark.parametrize(
    ("late", "named"),
    [
        (f"{DEFINER.replace('api.run', 'api.late')}; ALTER FUNCTION api.late(text) OWNER TO old", "api.late(text)"),
        (
            "IF NOT has_function_privilege('web', 'api.run(text)', 'EXECUTE')"
            " THEN GRANT EXECUTE ON FUNCTION api.run(text) TO web; END IF",
            "api.run(text)",
        ),
    ],
    ids=["written", "granted"],
)
def test_code_that_becomes_accessible_during_the_run_is_not_transferred(db: Database, late: str, named: str) -> None:
    db.sql(ROLES)
    run_as_old(db, DEFINER, "REVOKE ALL ON FUNCTION api.run(text) FROM PUBLIC")
    db.add_event_trigger(late)
    use = {"role": "web", "privileges": ["USAGE"], "object": {"type": "schema", "name": "public"}}
    db.fails({**retire("postgres"), "grants": [use]}, "concurrent_update", named, check_too=False)


@pytest.mark.parametrize("superuser", [True, False], ids=["superuser", "admin"])
def test_unprivileged_new_owner_receives_code_with_a_warning(db: Database, superuser: bool) -> None:
    db.sql(ROLES, "CREATE ROLE etl")
    many = "; ".join(f"CREATE VIEW api.v{n} AS SELECT 1 AS a; GRANT SELECT ON api.v{n} TO web, etl" for n in range(12))
    run_as_old(db, DEFINER, HARMLESS, many, "CREATE VIEW api.mine AS SELECT 1 AS a")
    login = {} if superuser else db.create_admin()
    if not superuser:
        db.sql("GRANT old, new_owner TO adm WITH ADMIN OPTION")
    result = db.converge(retire("new_owner"), diff=True, **login)
    used = "function api.run(text) for PUBLIC; view api.* (12) for etl, web"
    assert f"can run with the privileges of new_owner: {used}; view api.mine (" in get_reassign_statement(result)
    (warning,) = [text for text in result.warnings if "can run with" in text]
    assert warning.endswith(f'code owned by "old" can run with the privileges of "new_owner": {used}')
    assert "runs_as_new_owner: [function api.run(text) for PUBLIC, " in result.diff[0]["after"]


def test_superuser_is_warned_about_functions_that_its_own_statements_call(db: Database) -> None:
    db.sql(ROLES)
    run_as_old(
        db,
        HARMLESS,
        "CREATE MATERIALIZED VIEW api.m AS SELECT api.plain(1) AS a",
        "CREATE TABLE api.d (a int DEFAULT api.plain(1))",
        "CREATE TABLE api.c (a int CHECK (api.plain(a) = 1))",
        "CREATE TABLE api.p (a int); CREATE POLICY p ON api.p USING (api.plain(a) = 1)",
    )
    result = db.converge(retire("postgres"))
    (warning,) = [text for text in result.warnings if "can run with" in text]
    assert warning.endswith(
        'code owned by "old" can run with the privileges of "postgres", which is a superuser: '
        "functions called by table api.c, api.d, api.p; materialized view api.m"
    )


# ---- code that PostgreSQL runs as the owner
# ---------------------------------------------------------------------------

#: A login whose objects can be referenced by objects of old.
BOB = """
CREATE ROLE bob LOGIN; CREATE SCHEMA b AUTHORIZATION bob; GRANT USAGE ON SCHEMA b TO old, PUBLIC; SET ROLE bob;
CREATE TABLE b.parent (i int PRIMARY KEY, j int UNIQUE); GRANT REFERENCES, SELECT ON b.parent TO old;
CREATE FUNCTION b.f(int) RETURNS int IMMUTABLE LANGUAGE sql AS 'SELECT 1'; RESET ROLE
"""
TOUCH = """
CREATE FUNCTION api.touch() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN coalesce(NEW, OLD); END';
REVOKE ALL ON FUNCTION api.touch() FROM PUBLIC
"""
TRIGGER = "CREATE TRIGGER t BEFORE {} ON api.child FOR EACH ROW EXECUTE FUNCTION api.touch()"
CALLED = "automatically called function"


@pytest.mark.parametrize(
    ("code", "named", "remedy"),
    [
        (
            f"{TOUCH}; CREATE TABLE api.child (i int REFERENCES b.parent ON DELETE CASCADE); {TRIGGER.format('DELETE')}",
            f"{CALLED} api.touch() for PUBLIC",
            'ALTER ROUTINE api.touch() OWNER TO "postgres"',
        ),
        (
            f"{TOUCH}; CREATE TABLE api.child (i int REFERENCES b.parent ON DELETE SET NULL); {TRIGGER.format('UPDATE')}",
            f"{CALLED} api.touch() for PUBLIC",
            'ALTER ROUTINE api.touch() OWNER TO "postgres"',
        ),
        (
            "CREATE TABLE api.child (i int REFERENCES b.parent (j) ON UPDATE CASCADE CHECK (b.f(i) = 1))",
            f"{CALLED} b.f(integer) for bob",
            'ALTER ROUTINE b.f(integer) OWNER TO "postgres"',
        ),
        (
            "CREATE TABLE api.child (i int DEFAULT b.f(1) REFERENCES b.parent ON DELETE SET DEFAULT)",
            f"{CALLED} b.f(integer) for bob",
            'ALTER ROUTINE b.f(integer) OWNER TO "postgres"',
        ),
        (
            "CREATE DOMAIN api.d AS int; CREATE TABLE api.child (i api.d REFERENCES b.parent (j) ON UPDATE CASCADE)",
            "automatically checked domain api.d for PUBLIC",
            'ALTER DOMAIN api.d OWNER TO "postgres"',
        ),
        (
            "CREATE TABLE api.child (i int REFERENCES b.parent ON DELETE CASCADE);"
            "CREATE RULE r AS ON DELETE TO api.child DO ALSO DELETE FROM api.secrets",
            "rules of table api.child for PUBLIC",
            "",
        ),
        (
            "CREATE TABLE api.t (a int); CREATE INDEX ON api.t (b.f(a))",
            f"{CALLED} b.f(integer) for bob",
            'ALTER ROUTINE b.f(integer) OWNER TO "postgres"',
        ),
        (
            "CREATE TABLE api.t (a int); CREATE INDEX ON api.t (a) WHERE b.f(a) = 1",
            f"{CALLED} b.f(integer) for bob",
            'ALTER ROUTINE b.f(integer) OWNER TO "postgres"',
        ),
        (
            "CREATE TABLE api.t (a int, b int); CREATE STATISTICS api.s ON (b.f(a)), b FROM api.t",
            f"{CALLED} b.f(integer) for bob",
            'ALTER ROUTINE b.f(integer) OWNER TO "postgres"',
        ),
        (
            "CREATE FUNCTION api.diff(int, int) RETURNS float8 IMMUTABLE LANGUAGE sql AS 'SELECT 1.0::float8';"
            "CREATE TYPE api.r AS RANGE (subtype = int, subtype_diff = api.diff); CREATE TABLE api.t (a api.r)",
            f"{CALLED} api.diff(integer,integer) for PUBLIC",
            'ALTER ROUTINE api.diff(integer,integer) OWNER TO "postgres"',
        ),
    ],
    ids=["cascade", "set_null", "check", "default", "domain", "rule", "index", "predicate", "statistics", "range"],
)
def test_superuser_does_not_receive_tables_that_run_code_automatically(
    db: Database, code: str, named: str, remedy: str
) -> None:
    db.sql(ROLES, BOB)
    run_as_old(db, code)
    db.fails(retire("postgres"), "drop_blocked", '"postgres", which is a superuser', named, remedy)
    if remedy:
        db.sql(remedy)
        db.converge(retire("postgres"))


@pytest.mark.each_version
def test_superuser_does_not_receive_partitions_of_other_roles(db: Database) -> None:
    db.sql(ROLES, BOB, "CREATE TABLE b.p (a int) PARTITION BY LIST (a); CREATE TABLE b.p1 PARTITION OF b.p DEFAULT")
    db.sql("ALTER TABLE b.p OWNER TO bob; ALTER TABLE b.p1 OWNER TO old")
    db.fails(retire("postgres"), "drop_blocked", "partition b.p1 for bob")


def test_superuser_does_not_receive_keys_that_use_types_of_other_roles(db: Database) -> None:
    db.sql(ROLES, BOB)
    run_as_old(db, "CREATE TABLE api.t (i int PRIMARY KEY); GRANT REFERENCES ON api.t TO bob")
    db.sql(
        """GRANT USAGE ON SCHEMA api TO bob; SET ROLE bob; CREATE TYPE b.e AS ENUM ('a');
        CREATE FUNCTION b.key(b.e) RETURNS int LANGUAGE sql AS 'SELECT 1';
        CREATE CAST (b.e AS int) WITH FUNCTION b.key(b.e) AS IMPLICIT; CREATE TABLE b.child (e b.e REFERENCES api.t)"""
    )
    db.sql("RESET ROLE; REVOKE REFERENCES ON api.t FROM bob")
    db.fails(retire("postgres"), "drop_blocked", f"{CALLED} b.key(b.e) for bob")


@pytest.mark.parametrize(
    ("table", "privilege"),
    [("i int REFERENCES b.parent ON DELETE CASCADE", "TRIGGER"), ("i int PRIMARY KEY", "REFERENCES")],
)
def test_superuser_does_not_receive_tables_that_other_roles_can_add_code_to(
    db: Database, table: str, privilege: str
) -> None:
    db.sql(ROLES, BOB)
    run_as_old(db, f"CREATE TABLE api.t ({table}); GRANT {privilege} ON api.t TO bob")
    db.fails(retire("postgres"), "drop_blocked", "table api.t for bob", "revoke TRIGGER and REFERENCES on api.t")
    db.sql(f"REVOKE {privilege} ON api.t FROM bob")
    db.converge(retire("postgres"))


@pytest.mark.each_version
def test_locked_view_does_not_stop_check_mode(db: Database) -> None:
    db.sql(ROLES, "ALTER ROLE old LOGIN")
    run_as_old(db, "CREATE VIEW api.v AS SELECT 1 AS a; GRANT SELECT ON api.v TO web")
    with db.connect("old") as session:
        session.execute("BEGIN; LOCK TABLE api.v IN ACCESS EXCLUSIVE MODE")
        retirement = retire("new_owner")
        retirement["retirements"][0]["terminate_sessions"] = True
        result = db.reconcile(retirement, check=True)
        assert not result.failed, result.text
        assert "view api.v for web" in get_reassign_statement(result)


@pytest.mark.versions(min=16)
def test_superuser_does_not_receive_subscriptions_that_fire_triggers(db: Database) -> None:
    db.sql(ROLES, BOB, "GRANT pg_create_subscription TO old", f'GRANT CREATE ON DATABASE "{db.name}" TO old')
    run_as_old(
        db,
        """CREATE SUBSCRIPTION sub CONNECTION 'dbname=x password=x' PUBLICATION p
        WITH (connect = false, slot_name = NONE, run_as_owner = true)""",
    )
    db.sql(
        "SET allow_system_table_mods = on; INSERT INTO pg_subscription_rel SELECT oid, 'b.parent'::regclass, 'r' FROM pg_subscription"
    )
    db.sql("RESET allow_system_table_mods")
    try:
        db.fails(retire("postgres"), "drop_blocked", "subscription sub for bob", "run_as_owner = false")
    finally:
        db.sql("DROP SUBSCRIPTION sub")


@pytest.mark.versions(min=17)
def test_superuser_does_not_receive_views_that_other_roles_can_refresh(db: Database) -> None:
    db.sql(ROLES, BOB)
    run_as_old(db, "CREATE MATERIALIZED VIEW api.m AS SELECT b.f(1) AS a; GRANT MAINTAIN ON api.m TO web")
    db.fails(retire("postgres"), "drop_blocked", f"{CALLED} b.f(integer) for bob")


@pytest.mark.each_version
@pytest.mark.versions(min=15)  # On 14, every role can create tables in schema public.
def test_ordinary_tables_do_not_block_a_retirement(db: Database) -> None:
    """This includes triggers without a cascade, superuser-owned functions, and cascades that run no code."""
    db.sql(ROLES, BOB, "CREATE FUNCTION public.own(int) RETURNS int IMMUTABLE LANGUAGE sql AS 'SELECT 1'")
    run_as_old(
        db,
        HARMLESS,
        TOUCH,
        "CREATE TABLE api.child (i int REFERENCES b.parent ON DELETE CASCADE, r int4range, a int CHECK (b.f(a) = 1))",
        TRIGGER.format("INSERT OR UPDATE"),
        "CREATE INDEX ON api.child (public.own(a))",
        "CREATE TABLE api.p (a int) PARTITION BY LIST (a); CREATE TABLE api.p1 PARTITION OF api.p DEFAULT",
    )
    db.converge(retire("postgres"))


@pytest.mark.parametrize(
    "use",
    [
        "CREATE AGGREGATE api.ag(int) (sfunc = api.sf, stype = int, initcond = '0')",
        "CREATE FUNCTION api.f() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER AS 'BEGIN RETURN NEW; END';"
        "REVOKE ALL ON FUNCTION api.f() FROM PUBLIC; CREATE TABLE api.t (i int); GRANT UPDATE (i) ON api.t TO web;"
        "CREATE TRIGGER t BEFORE UPDATE ON api.t FOR EACH ROW EXECUTE FUNCTION api.f()",
    ],
    ids=["aggregate", "trigger"],
)
def test_functions_that_run_without_execute_privilege_are_detected(db: Database, use: str) -> None:
    db.sql(ROLES)
    run_as_old(
        db,
        "CREATE FUNCTION api.sf(int, int) RETURNS int LANGUAGE sql SECURITY DEFINER AS 'SELECT 1'",
        "REVOKE ALL ON FUNCTION api.sf FROM PUBLIC",
        use,
    )
    db.fails(retire("postgres"), "drop_blocked", "for PUBLIC", "SECURITY INVOKER")


@pytest.mark.each_version
@pytest.mark.parametrize(
    ("grants", "view"),
    [
        ("GRANT SELECT (id) ON hr.t TO old", "SELECT * FROM hr.t; GRANT SELECT ON api.v TO web"),
        (
            "GRANT SELECT ON hr.t TO old; ALTER TABLE hr.t ENABLE ROW LEVEL SECURITY",
            "SELECT * FROM hr.t; GRANT SELECT ON api.v TO web",
        ),
        ("GRANT SELECT ON hr.t TO old", "SELECT * FROM hr.t; GRANT UPDATE (id) ON api.v TO web"),
        ("", "SELECT * FROM api.inner; GRANT SELECT ON api.v TO web"),
    ],
    ids=["column", "row_security", "column_update", "nested"],
)
def test_superuser_does_not_receive_views_that_would_expose_more_data(db: Database, grants: str, view: str) -> None:
    db.sql(ROLES, "CREATE SCHEMA hr; CREATE TABLE hr.t (id int, amount int); GRANT USAGE ON SCHEMA hr TO old", grants)
    run_as_old(db, "CREATE VIEW api.inner AS SELECT * FROM hr.t", f"CREATE VIEW api.v AS {view}")
    db.fails(retire("postgres"), "drop_blocked", "view api.v for web")


def test_views_of_accessible_tables_do_not_block_a_retirement(db: Database) -> None:
    db.sql(ROLES, "CREATE TABLE api.read (a int); GRANT SELECT ON api.read TO old")
    run_as_old(
        db,
        "CREATE TABLE api.own (a int); ALTER TABLE api.own ENABLE ROW LEVEL SECURITY",
        "CREATE VIEW api.v AS SELECT * FROM api.own; GRANT ALL ON api.v TO web",
        "CREATE VIEW api.w AS SELECT * FROM api.read; GRANT SELECT ON api.w TO web",
    )
    db.converge(retire("postgres"))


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


@pytest.mark.each_version
def test_view_recreated_by_a_superuser_causes_a_warning(db: Database) -> None:
    db.sql(ROLES, "REVOKE CREATE ON SCHEMA api FROM old")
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
    db.sql(ROLES, DEFINER, "REVOKE CREATE ON SCHEMA api FROM old", "REVOKE ALL ON FUNCTION api.run FROM PUBLIC")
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
    (warning,) = get_trigger_warnings(db.converge(eve))
    assert warning.endswith(
        'trigger function e.f() of role "eve" fires on tables where that role lacks the TRIGGER privilege. '
        "If this is not intended, run: DROP TRIGGER z ON s.pay"
    )
    later = db.reconcile(eve)
    assert later.warnings == []
    assert warning.endswith(later.summary[1].removeprefix("  = "))
    db.sql(warning.partition("run: ")[2])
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
