# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Estimate the locks that a plan needs before it runs, and suggest alternatives if there are too many."""

from __future__ import annotations

import re
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from functools import partial
from pathlib import Path
from typing import Any

import psycopg
import pytest
import yaml

from tests.support import patches
from tests.support.harness import Cluster, Database, Result, Runner, start_another_server
from tests.support.output_files import OutputFiles
from tests.support.summaries import grant

#: max_locks_per_transaction, max_connections, and the number of locks that they guarantee.
EACH, CONNECTIONS = 10, 20
MADE_FOR = EACH * CONNECTIONS
#: Every version refuses more locks than this.
MOST = 460

#: Each table can have up to six locks until the COMMIT.
MAKE = """
DO $$ BEGIN
    FOR i IN 1..{tables} LOOP
        EXECUTE format('CREATE TABLE s.t%s (a int)', i);
        IF i % 20 = 0 THEN COMMIT; END IF;
    END LOOP;
END $$
"""

#: Counts the locks that a session holds until the end of its transaction, without those on catalogs.
COUNT_LOCKS = """
SELECT count(DISTINCT (locktype, relation, classid, objid, objsubid)) FROM pg_locks
WHERE pid = pg_backend_pid() AND locktype IN ('relation', 'object')
  AND (relation IS NULL OR relation >= 16384) AND (classid IS NULL OR classid <> 'pg_database'::regclass OR objid >= 5)
"""

#: The entry excludes the view, so the run cannot use ALL TABLES IN SCHEMA.
READER = """
roles: [{name: r}]
grants: [{role: r, privileges: SELECT, object: {type: base_table, schema: s, name: "*"}}]
"""
WARNED = "max_locks_per_transaction"


@contextmanager
def start_small_server(version: int, runner: Runner, each: int = EACH, more: str = "") -> Iterator[Database]:
    """Create a database on a server with room for about 320 locks.

    Spare shared memory goes to whatever claims it first, such as a full buffer cache, so tests cannot rely on it.
    """
    settings = f"max_locks_per_transaction = {each}\nmax_connections = {CONNECTIONS}\n{more}"
    if settings not in _clusters:
        _clusters[settings] = _open.enter_context(start_another_server(version, settings))
    database = Database(_clusters[settings], runner)
    try:
        yield database
    finally:
        database.close()


#: The running servers, keyed by their settings.
_clusters: dict[str, Cluster] = {}
_open = ExitStack()


@pytest.fixture(scope="module", autouse=True)
def _stop_servers(server: Cluster) -> Iterator[None]:
    yield
    _clusters.clear()
    _open.close()


def create_tables(db: Database, number: int) -> None:
    db.sql(
        "CREATE SCHEMA s; GRANT USAGE ON SCHEMA s TO PUBLIC",
        MAKE.format(tables=number),
        "CREATE VIEW s.v AS SELECT 1 AS a",
    )


def create_owner(db: Database, number: int) -> None:
    """Create a role `old` that owns tables, each with a key and a TOAST table: four relations to reassign."""
    db.sql("CREATE ROLE old; CREATE ROLE new_owner; CREATE SCHEMA s AUTHORIZATION old; SET ROLE old")
    db.sql(MAKE.format(tables=number).replace("(a int)", "(a int PRIMARY KEY, b text)"), "RESET ROLE")


def retire(**options: Any) -> dict[str, Any]:
    return {"roles": [{"name": "new_owner"}], "retirements": [{"role": "old", **options}]}


def get_lock_count(result: Result) -> int:
    """Return the number of locks in a warning or an error."""
    counts = re.findall(
        r"plan takes about (\d+) locks in one transaction \(", "\n".join([result.text, *result.warnings])
    )
    assert len(set(counts)) == 1, result
    return int(counts[0])


def get_proposed_setting(result: Result) -> int:
    (number,) = set(re.findall(r"[Ss]et max_locks_per_transaction to (\d+)", result.text))
    return int(number)


def get_lock_warnings(result: Result) -> list[str]:
    return [warning for warning in result.warnings if WARNED in warning]


# ---- below half the limit, near the limit, and above twice the limit


@pytest.mark.slow
@pytest.mark.each_version
@pytest.mark.versions(min=18)
def test_named_objects_are_counted_in_18_and_later(server: Cluster, runner: Runner) -> None:
    with start_small_server(server.version, runner) as db:
        create_tables(db, MADE_FOR // 2 - 1)
        result = db.converge(READER)
        assert not get_lock_warnings(result), result.warnings
    with start_small_server(server.version, runner) as db:
        create_tables(db, MADE_FOR // 2)
        result = db.converge(READER)
        assert get_lock_count(result) == MADE_FOR // 2 + 1
        (warning,) = get_lock_warnings(result)
        assert f"shared lock table is sized for {MADE_FOR} " in warning
        assert f"({MADE_FOR // 2} for objects named in GRANT and REVOKE, 1 for roles" in warning
        assert f"set {WARNED} to 16 or more and restart" in warning


@pytest.mark.each_version
@pytest.mark.versions(max=17)
def test_named_objects_are_not_counted_before_18(server: Cluster, runner: Runner) -> None:
    with start_small_server(server.version, runner) as db:
        create_tables(db, 2 * MADE_FOR + 1)
        assert not get_lock_warnings(db.converge(READER))


@pytest.mark.slow
@pytest.mark.each_version
@pytest.mark.versions(min=18)
def test_too_many_named_objects_fail_before_the_first_statement(
    server: Cluster, runner: Runner, tmp_path: Path
) -> None:
    number = MOST
    with start_small_server(server.version, runner) as db:
        create_tables(db, number)
        with db.statements() as sent:
            result = db.fails(READER, "too_many_locks", output_dir=str(tmp_path))
        assert not [statement for statement in sent if statement.startswith(("CREATE ROLE", "GRANT"))]
        assert get_lock_count(result) == number + 1
        assert "a few schemas at a time" in result.text
        assert result.planned_sql and not get_lock_warnings(result)
        script = OutputFiles(tmp_path, db.name).plan.read_text()
        assert "-- An apply would fail (too_many_locks): " in script
        assert '\nCREATE ROLE "r";' in script
        each = get_proposed_setting(result)
        assert each == 48
    with start_small_server(server.version, runner, each) as db:
        create_tables(db, number)
        assert not get_lock_warnings(db.converge(READER))


def test_objects_to_reassign_are_counted_on_every_version(server: Cluster, runner: Runner) -> None:
    manifest = retire(reassign_owned_to="new_owner", drop_owned=True)
    with start_small_server(server.version, runner) as db:
        create_owner(db, 24)
        assert not get_lock_warnings(db.converge(manifest, approve=True))
    with start_small_server(server.version, runner) as db:
        create_owner(db, 60)
        result = db.converge(manifest, approve=True)
        assert get_lock_count(result) == 60 * 4 + 2
    with start_small_server(server.version, runner) as db:
        create_owner(db, 80)
        result = db.reconcile(manifest, check=True)
        assert get_lock_count(result) == 80 * 4 + 2
        assert get_lock_warnings(result)
    with start_small_server(server.version, runner) as db:
        create_owner(db, 115)
        result = db.fails(manifest, "too_many_locks")
        assert get_lock_count(result) == 115 * 4 + 2
        assert "(460 for tables, indexes and other relations in REASSIGN OWNED, 2 for roles" in result.text
        assert "manually" in result.text
        each = get_proposed_setting(result)
    with start_small_server(server.version, runner, each) as db:
        create_owner(db, 115)
        assert not get_lock_warnings(db.converge(manifest, approve=True))


@pytest.mark.each_version
@pytest.mark.versions(min=19)
def test_newer_server_accepts_more_locks_than_it_reserves(server: Cluster, runner: Runner) -> None:
    with start_small_server(server.version, runner) as db:
        create_owner(db, 80)
        result = db.converge(retire(reassign_owned_to="new_owner", drop_owned=True), approve=True)
        assert get_lock_count(result) == 80 * 4 + 2


def test_prepared_transactions_and_connections_increase_the_limit(server: Cluster, runner: Runner) -> None:
    manifest = retire(reassign_owned_to="new_owner", drop_owned=True)
    with start_small_server(server.version, runner, more="max_prepared_transactions = 30") as db:
        create_owner(db, 100)
        (warning,) = get_lock_warnings(db.reconcile(manifest, check=True))
        assert f"{EACH}, times max_connections + max_prepared_transactions = 50" in warning
        db.converge(manifest, approve=True)


def test_locks_are_counted_per_database(server: Cluster, runner: Runner) -> None:
    manifest = retire(reassign_owned_to="new_owner", drop_owned=True)
    with start_small_server(server.version, runner) as db:
        create_owner(db, 10)
        db.sql("CREATE DATABASE other")
        with psycopg.connect(**db.cluster.address("other"), autocommit=True) as other:
            other.execute("CREATE SCHEMA s AUTHORIZATION old; SET ROLE old")
            other.execute(MAKE.format(tables=115).replace("(a int)", "(a int PRIMARY KEY, b text)"))
        result = db.fails(manifest, "too_many_locks")
        assert [problem["object"] for problem in result.problems] == ["database other"]
        assert 'about 461 locks in one transaction in database "other"' in result.msg
        each = get_proposed_setting(result)
        assert each == 48
        db.sql("DROP DATABASE other WITH (FORCE)", "CREATE DATABASE other")
        with psycopg.connect(**db.cluster.address("other"), autocommit=True) as other:
            other.execute("CREATE SCHEMA s AUTHORIZATION old; SET ROLE old")
            other.execute(MAKE.format(tables=30).replace("(a int)", "(a int PRIMARY KEY, b text)"))
        (warning,) = get_lock_warnings(db.converge(manifest, approve=True))
        assert 'about 121 locks in one transaction in database "other"' in warning


# ---- comparison with the server


KINDS = """
CREATE ROLE r; CREATE ROLE o; CREATE ROLE g; CREATE ROLE x; CREATE ROLE gone; GRANT g TO x;
CREATE SCHEMA s AUTHORIZATION o; CREATE SCHEMA moved; SET ROLE o;
CREATE TABLE s.t1 (a int, b int); CREATE TABLE s.t2 (a int); CREATE VIEW s.v AS SELECT 1 AS a;
CREATE TABLE s.p (a int) PARTITION BY RANGE (a); CREATE TABLE s.p1 PARTITION OF s.p FOR VALUES FROM (0) TO (9);
CREATE MATERIALIZED VIEW s.m AS SELECT 1 AS a; CREATE SEQUENCE s.q1; CREATE SEQUENCE s.q2;
CREATE FUNCTION s.f1() RETURNS int LANGUAGE sql AS 'SELECT 1'; CREATE FUNCTION s.f2() RETURNS int LANGUAGE sql AS 'SELECT 1';
CREATE TYPE s.e AS ENUM ('a'); CREATE DOMAIN s.d AS int;
GRANT INSERT ON s.t1, s.t2 TO x; GRANT UPDATE (b) ON s.t1 TO x; GRANT EXECUTE ON FUNCTION s.f1() TO x; RESET ROLE;
CREATE FOREIGN DATA WRAPPER w; SELECT lo_create(4711);
ALTER DEFAULT PRIVILEGES FOR ROLE o IN SCHEMA s GRANT SELECT ON TABLES TO x;
"""
ALL_KINDS = """
roles:
  - {name: o}
  - {name: g}
  - {name: x, comment: known}
  - {name: r, config: {work_mem: 8MB}}
  - {name: n1}
  - {name: n2, member_of: [g]}
memberships: [{role: g, members: r}]
schemas: [{name: [s, new], owner: o}, {name: moved, owner: r}]
retirements: [{role: gone}]
grants:
  - {role: r, privileges: [SELECT], object: {type: table, schema: s, name: t1}}
  - {role: r, privileges: [SELECT], object: {type: view, schema: s, name: v}}
  - {role: r, privileges: [SELECT], object: {type: materialized_view, schema: s, name: m}}
  - {role: r, privileges: [SELECT], columns: [a], object: {type: table, schema: s, name: t2}}
  - {role: n1, privileges: [USAGE], object: {type: sequence, schema: s, name: q1}}
  - {role: r, privileges: [EXECUTE], object: {type: function, schema: s, name: f2()}}
  - {role: r, privileges: [USAGE], object: {type: type, schema: s, name: "*"}}
  - {role: r, privileges: [USAGE], object: {type: schema, name: s}}
  - {role: r, privileges: [USAGE], object: {type: schema, name: new}}
  - {role: r, privileges: [CONNECT], object: {type: database}}
  - {role: r, privileges: [USAGE], object: {type: language, name: plpgsql}}
  - {role: r, privileges: [USAGE], object: {type: foreign_data_wrapper, name: w}}
  - {role: r, privileges: [SELECT], object: {type: large_object, name: 4711}}
  - {role: r, privileges: [CREATE], object: {type: tablespace, name: pg_default}}
  - {role: r, privileges: [SET], object: {type: parameter, name: work_mem}}
default_privileges: [{owner: o, schema: s, grant: [{role: n2, privileges: [SELECT], on_type: table}]}]
"""

#: Objects of every type. REASSIGN OWNED and DROP OWNED lock only some of them.
OWNED = """
CREATE ROLE old; CREATE ROLE new_owner; CREATE ROLE x; CREATE ROLE o; CREATE SCHEMA s AUTHORIZATION o;
GRANT CREATE, USAGE ON SCHEMA s TO old; CREATE FOREIGN DATA WRAPPER w; CREATE SERVER v FOREIGN DATA WRAPPER w;
CREATE TABLE s.theirs (a int); GRANT SELECT, INSERT ON s.theirs TO old; CREATE POLICY p ON s.theirs TO old USING (true);
CREATE USER MAPPING FOR old SERVER v;
GRANT USAGE ON FOREIGN SERVER v TO old; GRANT USAGE ON FOREIGN DATA WRAPPER w TO old, new_owner;
ALTER DEFAULT PRIVILEGES FOR ROLE old IN SCHEMA s GRANT SELECT ON TABLES TO x;
ALTER DEFAULT PRIVILEGES FOR ROLE o IN SCHEMA s GRANT SELECT ON TABLES TO old;
SET ROLE old;
CREATE TABLE s.t1 (id int GENERATED ALWAYS AS IDENTITY PRIMARY KEY, a text DEFAULT 'x' NOT NULL CHECK (a <> ''), n serial);
CREATE INDEX ON s.t1 (a); CREATE INDEX ON s.t1 (n); CREATE TABLE s.t2 (a int REFERENCES s.t1); CREATE TABLE s.child () INHERITS (s.t2);
CREATE TABLE s.p (a int PRIMARY KEY, b text) PARTITION BY RANGE (a); CREATE TABLE s.p1 PARTITION OF s.p FOR VALUES FROM (0) TO (9);
CREATE VIEW s.v AS SELECT * FROM s.t2; CREATE MATERIALIZED VIEW s.m AS SELECT id, a FROM s.t1; CREATE UNIQUE INDEX ON s.m (id);
CREATE SEQUENCE s.q; CREATE FUNCTION s.f() RETURNS int LANGUAGE sql AS 'SELECT 1'; CREATE TYPE s.e AS ENUM ('a');
CREATE DOMAIN s.d AS int CHECK (VALUE > 0); CREATE TYPE s.c AS (a int, b text); CREATE FOREIGN TABLE s.ft (a int) SERVER v;
CREATE STATISTICS s.st ON a, id FROM s.t1; CREATE TYPE s.rg AS RANGE (subtype = int);
RESET ROLE;
"""


@pytest.mark.slow
@pytest.mark.each_version
def test_lock_count_matches_the_server(server: Cluster, runner: Runner) -> None:
    manifest = yaml.safe_load(ALL_KINDS)
    # With this many roles, the run warns about locks.
    manifest["roles"] += [{"name": f"more{number}", "comment": "x"} for number in range(MADE_FOR // 2)]
    with start_small_server(server.version, runner) as db:
        db.sql(KINDS)
        compare_with_server(db, manifest)


@pytest.mark.each_version
@pytest.mark.parametrize("reassign", [True, False], ids=["reassigned", "destroyed"])
def test_lock_count_for_owned_objects_matches_the_server(server: Cluster, runner: Runner, reassign: bool) -> None:
    options = {"drop_owned": True, **({"reassign_owned_to": "new_owner"} if reassign else {})}
    with start_small_server(server.version, runner) as db:
        db.sql(OWNED)
        if not reassign:
            db.sql("GRANT USAGE ON FOREIGN SERVER v TO x")
        create_more_tables(db, reassign)
        compare_with_server(db, retire(**options))


def create_more_tables(db: Database, reassign: bool) -> None:
    """Create enough tables for the run to warn about locks."""
    db.sql("SET ROLE old", MAKE.format(tables=100 if reassign else 30).replace("s.t%s", "s.more%s"), "RESET ROLE")


def compare_with_server(db: Database, manifest: Any) -> None:
    result = db.reconcile(manifest, check=True)
    sql = result.planned_sql or result.sql
    with db.connect() as session, session.transaction(force_rollback=True):
        before = session.execute(COUNT_LOCKS).fetchone()
        for statement in sql:
            session.execute(statement)
        after = session.execute(COUNT_LOCKS).fetchone()
    assert before == (0,) and after is not None
    assert get_lock_count(result) == after[0], sql
    if not result.failed:
        db.converge(manifest, approve=True)


# ---- alternatives without a restart


@pytest.mark.slow(ci=False)
@pytest.mark.versions(min=18)
def test_grants_on_whole_schemas_need_no_locks(server: Cluster, runner: Runner) -> None:
    """Only tables with additional privileges are named individually."""
    manifest = """
roles: [{name: r}]
schemas: [{name: s}]
grants:
  - {role: PUBLIC, privileges: USAGE, object: {type: schema, name: s}}
  - {role: r, privileges: SELECT, object: {type: table, schema: s, name: "*"}, future: false}
  - {role: r, privileges: [INSERT, UPDATE], object: {type: table, schema: s, name: t7}}
"""
    with start_small_server(server.version, runner) as db:
        create_tables(db, 10 * MADE_FOR)
        result = db.converge(manifest)
        assert not get_lock_warnings(result)
        assert result.sql == [
            'CREATE ROLE "r"',
            'GRANT SELECT ON ALL TABLES IN SCHEMA "s" TO "r"',
            'GRANT INSERT, UPDATE ON TABLE "s"."t7" TO "r"',
        ]
        assert db.acl("s.t7") == {f"postgres={db.full}/postgres", "r=arw/postgres"}
        assert db.acl("s.t8") == {f"postgres={db.full}/postgres", "r=r/postgres"}
        db.sql("CREATE ROLE x; GRANT SELECT ON ALL TABLES IN SCHEMA s TO x; GRANT DELETE ON s.t9 TO x")
        result = db.converge(manifest)
        assert sorted(result.sql) == [
            'REVOKE DELETE ON TABLE "s"."t9" FROM "x"',
            'REVOKE SELECT ON ALL TABLES IN SCHEMA "s" FROM "x"',
        ]


@pytest.mark.slow(ci=False)
@pytest.mark.versions(min=18)
def test_plan_for_many_schemas_names_tables_only_if_the_locks_fit(server: Cluster, runner: Runner) -> None:
    manifest = """
roles: [{name: r}]
schemas: [{name: "s*"}]
grants: [{role: r, privileges: SELECT, object: {type: table, schema: "s*", name: "*"}, future: false}]
"""
    setting = 3 * EACH
    for names_tables in (False, True):
        with start_small_server(server.version, runner, each=setting) as database:
            for number in range(101):
                database.sql(f"CREATE SCHEMA s{number} CREATE TABLE t () CREATE TABLE u ()")
            result = database.converge(manifest)
            assert not get_lock_warnings(result)
            assert bool(result.find_statements("ON ALL TABLES IN SCHEMA")) is not names_tables
            assert database.acl("s100.u") == {f"postgres={database.full}/postgres", "r=r/postgres"}
            for note in result.find_findings("small_lock_table"):
                setting = int(note["message"].split()[-1])


@pytest.mark.versions(min=18)
def test_schema_is_scanned_once_for_each_privilege_list(db: Database) -> None:
    db.sql(*(f"CREATE ROLE {name}; CREATE SCHEMA {name} CREATE TABLE a () CREATE TABLE b ()" for name in ("t1", "t2")))
    grants = [grant(role, "SELECT", schema) for schema in ("t1", "t2") for role in (schema, "reader")]
    result = db.converge({"roles": [{"name": "reader"}], "grants": grants})
    assert [text.partition("IN SCHEMA ")[2] for text in result.find_statements("ON ALL TABLES")] == [
        '"t1" TO "reader", "t1"',
        '"t2" TO "reader", "t2"',
    ]


R = "roles: [{name: r}]\nschemas: [{name: s}]\n"


@pytest.mark.versions(min=18)
def test_whole_schemas_are_granted_without_locks_in_18_and_later(db: Database) -> None:
    db.sql("CREATE ROLE r; CREATE SCHEMA s; CREATE TABLE s.t (a int); CREATE TABLE s.u (a int); CREATE SEQUENCE s.q")
    tables = '{role: r, privileges: SELECT, object: {type: base_table, schema: s, name: "*"}}'
    result = db.converge(R + f"grants: [{tables}]")
    assert result.find_statements("ON ALL TABLES IN SCHEMA")
    # With a view in the schema, the statement would grant too much.
    db.sql("CREATE TABLE s.x (a int); CREATE VIEW s.v AS SELECT 1 AS a; CREATE ROLE r2")
    result = db.converge(
        R.replace("{name: r}", "{name: r}, {name: r2}") + f"grants: [{tables}, {tables.replace('role: r', 'role: r2')}]"
    )
    assert not result.find_statements("ON ALL TABLES IN SCHEMA")
    assert db.acl("s.v") is None


# ---- errors of the server


@pytest.mark.each_version
def test_out_of_locks_error_includes_the_counts(server: Cluster, runner: Runner) -> None:
    """Other sessions hold most of the locks, so a plan that would only cause a warning fails."""
    with start_small_server(server.version, runner) as db:
        create_owner(db, 60)
        others = db.connect()
        others.execute(
            """DO $$ DECLARE i int := 0; BEGIN
                LOOP BEGIN PERFORM pg_advisory_lock(i + 1); EXCEPTION WHEN out_of_memory THEN EXIT; END; i := i + 1; END LOOP;
                FOR j IN i - 150 .. i LOOP PERFORM pg_advisory_unlock(j); END LOOP;
            END $$"""
        )
        manifest = retire(reassign_owned_to="new_owner", drop_owned=True)
        before = db.snapshot()
        result = db.reconcile(manifest, approve=True)
        assert result.error_code == "too_many_locks", result
        assert result.sqlstate == "53200"
        assert result.statement.startswith("LOCK TABLE")
        assert "out of shared memory" in result.msg
        assert "the plan takes about 242 locks in one transaction" in result.msg.partition("Hint: ")[2]
        assert "Other sessions hold too many locks" in result.msg.partition("Hint: ")[2]
        assert get_proposed_setting(result) == 32
        assert db.snapshot() == before
        others.close()
        assert get_lock_warnings(db.converge(manifest, approve=True))


@pytest.mark.versions(min=18)
def test_view_created_during_a_run_gets_no_grants(db: Database) -> None:
    """ALL TABLES IN SCHEMA would include the view, but no entry covers it."""
    db.sql("CREATE ROLE r; CREATE SCHEMA s; CREATE TABLE s.t1 (a int); CREATE TABLE s.t2 (a int)")
    conninfo = psycopg.conninfo.make_conninfo(**db.cluster.address(db.name))
    meanwhile = partial(patches.run_sql_before_apply, conninfo, "CREATE OR REPLACE VIEW s.salaries AS SELECT 1 AS a")
    entry = {"role": "r", "privileges": ["SELECT"], "object": {"type": "base_table", "schema": "s", "name": "*"}}
    result = db.reconcile({"roles": [{"name": "r"}], "grants": [entry]}, patch=meanwhile)
    assert not result.failed, result
    assert db.acl("s.t1") == {f"postgres={db.full}/postgres", "r=r/postgres"}
    assert db.acl("s.salaries") is None
