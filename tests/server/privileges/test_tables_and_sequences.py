# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Grant on tables, views, partitions and sequences, and check that an entry affects only its own object type."""

from __future__ import annotations

import time

import pytest

from tests.support.grant_entries import format_entry, format_grants
from tests.support.harness import UNCONNECTED, Database

R = "roles: [{name: r}]\nschemas: [{name: s}]\n"


def format_grant(kind: str, name: str, privileges: str = "SELECT", role: str = "r") -> str:
    return f'{{role: {role}, privileges: [{privileges}], object: {{type: {kind}, schema: s, name: "{name}"}}}}'


def create_partitioned_table(db: Database) -> None:
    db.sql(
        "CREATE ROLE r; CREATE SCHEMA s; CREATE TABLE s.pt (a int) PARTITION BY RANGE (a)",
        "CREATE TABLE s.pt1 PARTITION OF s.pt FOR VALUES FROM (1) TO (9)",
    )


@pytest.mark.smoke
def test_wildcard_for_tables_covers_partitioned_tables(db: Database) -> None:
    create_partitioned_table(db)
    db.converge(R + f"grants: [{format_grant('table', '*')}]")
    assert "r=r/postgres" in (db.acl("s.pt") or ())
    assert "r=r/postgres" in (db.acl("s.pt1") or ())


@pytest.mark.parametrize("name", ["ft", "*"])
def test_foreign_tables_are_granted_as_tables(db: Database, name: str) -> None:
    db.sql(
        "CREATE ROLE r; CREATE SCHEMA s; CREATE FOREIGN DATA WRAPPER w; CREATE SERVER v FOREIGN DATA WRAPPER w",
        "CREATE FOREIGN TABLE s.ft (a int) SERVER v",
    )
    assert db.converge(R + f"grants: [{format_grant('table', name)}]").changed
    assert "r=r/postgres" in (db.acl("s.ft") or ())


@pytest.mark.parametrize("name", ["mv", "*"])
def test_materialized_views_are_granted_and_revoked(db: Database, name: str) -> None:
    db.sql("CREATE ROLE r; CREATE SCHEMA s; CREATE MATERIALIZED VIEW s.mv AS SELECT 1 AS a; CREATE TABLE s.t (a int)")
    db.converge(R + f"grants: [{format_grant('materialized_view', name)}]")
    assert "r=r/postgres" in (db.acl("s.mv") or ())
    assert db.acl("s.t") is None
    db.converge(R)
    assert db.acl("s.mv") == {f"postgres={db.full}/postgres"}


def test_wildcards_affect_only_their_own_object_type(db: Database) -> None:
    db.sql(
        "CREATE ROLE r; CREATE SCHEMA s; CREATE TABLE s.t (a int); CREATE VIEW s.v AS SELECT 1 AS a",
        "CREATE MATERIALIZED VIEW s.m AS SELECT 1 AS a; CREATE SEQUENCE s.q",
    )
    db.converge(R + f"grants: [{format_grant('base_table', '*')}]")
    assert db.acl("s.v") is db.acl("s.m") is db.acl("s.q") is None
    db.converge(R + f"grants: [{format_grant('view', '*', 'INSERT')}, {format_grant('materialized_view', '*')}]")
    assert "r=a/postgres" in (db.acl("s.v") or ())
    assert "r=r/postgres" in (db.acl("s.m") or ())
    assert db.acl("s.t") == {f"postgres={db.full}/postgres"}


def test_grant_on_a_partitioned_table_does_not_affect_its_partitions(db: Database) -> None:
    create_partitioned_table(db)
    db.sql("GRANT INSERT ON s.pt1 TO r")
    db.converge(R + f"grants: [{format_grant('table', 'pt')}]")
    assert "r=r/postgres" in (db.acl("s.pt") or ())
    assert db.acl("s.pt1") == {f"postgres={db.full}/postgres"}


@pytest.mark.smoke
def test_missing_table_is_reported(db: Database) -> None:
    db.sql("CREATE SCHEMA s; CREATE TABLE s.t (a int)")
    good = [format_grant("table", "t", privilege) for privilege in ("SELECT", "INSERT", "UPDATE", "DELETE", "TRIGGER")]
    db.fails(
        R + f"grants: [{', '.join(good)}, {format_grant('table', 'nope')}]", "object_missing", "s", "nope", "grants[5]"
    )
    assert db.roles() == set()


@pytest.mark.slow
@pytest.mark.parametrize(
    ("kind", "name", "word"),
    [
        ("base_table", "v", "view"),
        ("table", "q", "sequence"),
        ("view", "t", "table"),
        ("materialized_view", "v", "view"),
        ("sequence", "t", "table"),
        ("view", "m", "materialized"),
    ],
)
def test_object_of_the_wrong_type_is_refused_with_its_actual_type(
    db: Database, kind: str, name: str, word: str
) -> None:
    db.sql(
        "CREATE ROLE r; CREATE SCHEMA s; CREATE TABLE s.t (a int); CREATE VIEW s.v AS SELECT 1 AS a; "
        "CREATE SEQUENCE s.q",
        "CREATE MATERIALIZED VIEW s.m AS SELECT 1 AS a",
    )
    db.fails(R + f"grants: [{format_grant(kind, name)}]", "object_missing", name, word)


def test_missing_schema_is_reported(db: Database) -> None:
    db.fails(
        "roles: [{name: r}]\ngrants: [{role: r, privileges: [USAGE], object: {type: schema, name: nope}}]",
        "object_missing",
        "nope",
    )
    db.fails(f"roles: [{{name: r}}]\ngrants: [{format_grant('table', '*')}]", "object_missing", "s")


def test_absent_entry_for_a_missing_table_is_an_error(db: Database) -> None:
    db.sql("CREATE ROLE r; CREATE SCHEMA s")
    absent = format_grant("table", "gone").replace("}}", "}, state: absent}")
    db.fails(R + f"grants: [{absent}]", "object_missing", "gone")


def test_table_dropped_during_a_run_leaves_no_partial_plan(db: Database) -> None:
    db.sql("CREATE ROLE r; CREATE SCHEMA s", *(f"CREATE TABLE s.t{number} (a int)" for number in range(9)))
    manifest = R + f"grants: [{format_grant('table', '*')}]"
    other = db.connect(autocommit=False)
    other.execute("DROP TABLE s.t5")
    run = db.start_reconcile(manifest)
    time.sleep(0.8)
    other.commit()
    result = run.result()
    granted = {row[0] for row in db.query("SELECT relname FROM pg_class WHERE relacl::text LIKE '%r=r/%'")}
    if result.failed:
        assert result.error_code in (
            "concurrent_update",
            "object_missing",
            "server_error",
            "lock_timeout",
            "not_converged",
        )
        assert granted == set(), "a part of the plan was committed"
    else:
        assert granted == {f"t{number}" for number in range(9) if number != 5}
    db.converge(manifest)


def test_only_recreated_objects_need_a_new_grant(db: Database) -> None:
    db.sql("CREATE ROLE r; CREATE SCHEMA s; CREATE TABLE s.a (x int); CREATE VIEW s.v AS SELECT 1 AS a")
    db.sql("CREATE FUNCTION s.f() RETURNS int LANGUAGE sql AS 'SELECT 1'")
    rest = f"{format_grant('view', 'v')}, {format_grant('function', 'f()', 'EXECUTE')}"
    db.converge(R + f"grants: [{format_grant('table', 'a')}, {rest}]")
    db.sql("ALTER TABLE s.a RENAME TO b; CREATE OR REPLACE VIEW s.v AS SELECT 2 AS a")
    db.sql("CREATE OR REPLACE FUNCTION s.f() RETURNS int LANGUAGE sql AS 'SELECT 2'")
    manifest = R + f"grants: [{format_grant('table', 'b')}, {rest}]"
    db.changes_nothing(manifest)
    db.sql("DROP TABLE s.b; CREATE TABLE s.b (x int)")
    assert len(db.converge(manifest).sql) == 1


def test_temporary_tables_of_other_sessions_are_ignored(db: Database) -> None:
    db.sql("CREATE ROLE r; CREATE SCHEMA s; CREATE TABLE s.t (a text); ALTER TABLE s.t ALTER a SET STORAGE EXTERNAL")
    other = db.connect()
    other.execute("CREATE TEMP TABLE tmp (a int); GRANT SELECT ON tmp TO r")
    result = db.changes_nothing('schemas: [{name: ["*s*", "*_*"]}]')
    assert not [change for change in result.skipped_changes if "pg_t" in str(change["object"])]
    assert not [name for name in result.counts["managed"] if "pg_" in name]


@UNCONNECTED
@pytest.mark.parametrize(
    ("privilege", "target"),
    [
        ("TRUNCATE", "{type: sequence, schema: s, name: q}"),
        ("EXECUTE", "{type: table, schema: s, name: t}"),
        ("USAGE", "{type: table, schema: s, name: t}"),
        ("CREATE", '{type: table, schema: s, name: "*"}'),
        ("SELECT", "{type: schema, name: s}"),
        ("USAGE", "{type: function, schema: s, name: f()}"),
        ("SELECT", "{type: database}"),
    ],
)
def test_privileges_that_do_not_apply_to_the_object_type_are_refused(db: Database, privilege: str, target: str) -> None:
    result = db.rejects(
        R + f"grants: [{{role: r, privileges: [{privilege}], object: {target}}}]", privilege, "grants[0].privileges[0]"
    )
    assert any(target.split(",")[0].strip("{}").split(": ")[1] in problem["message"] for problem in result.problems)


@pytest.mark.smoke
def test_insert_on_a_table_implies_usage_on_the_sequences_of_serial_columns(db: Database) -> None:
    """Identity columns do not need it."""
    db.sql("CREATE ROLE r; CREATE SCHEMA s; CREATE TABLE s.t (a serial, b int GENERATED ALWAYS AS IDENTITY)")
    db.converge(R + f"grants: [{format_grant('table', 't', 'INSERT')}]")
    assert db.acl("s.t_a_seq") == {"postgres=rwU/postgres", "r=U/postgres"}
    assert db.acl("s.t_b_seq") is None


def test_identity_sequences_are_granted_as_sequences(db: Database) -> None:
    db.sql("CREATE ROLE r; CREATE SCHEMA s; CREATE TABLE s.t (b int GENERATED ALWAYS AS IDENTITY)")
    db.sql("GRANT UPDATE ON SEQUENCE s.t_b_seq TO r")
    db.converge(R + f"grants: [{format_grant('sequence', '*', 'USAGE')}]")
    assert db.acl("s.t_b_seq") == {"postgres=rwU/postgres", "r=U/postgres"}


def test_grant_on_a_type_keeps_the_privileges_of_public(db: Database) -> None:
    db.sql("CREATE ROLE r; CREATE ROLE o; CREATE SCHEMA s; CREATE TYPE s.en AS ENUM ('a'); ALTER TYPE s.en OWNER TO o")
    assert db.acl("s.en", "type") is None
    db.converge(R + f"grants: [{format_grant('type', 'en', 'USAGE')}]")
    assert db.acl("s.en", "type") == {"=U/o", "o=U/o", "r=U/o"}
    db.converge(R)
    assert db.acl("s.en", "type") == {"=U/o", "o=U/o"}


def test_named_object_in_a_new_schema_is_reported_as_missing(db: Database) -> None:
    db.fails(R + f"grants: [{format_grant('table', 't')}]", "object_missing", "t")
    db.converge(R + f"grants: [{format_grant('table', '*')}]")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("schema", "kind"), [("pg_catalog", "view"), ("information_schema", "view"), ("pg_catalog", "function")]
)
def test_wildcards_in_system_schemas_revoke_nothing(db: Database, schema: str, kind: str) -> None:
    db.sql("CREATE ROLE r; CREATE ROLE x; GRANT SELECT ON pg_catalog.pg_tables TO x")
    privilege = "EXECUTE" if kind == "function" else "SELECT"
    manifest = f"roles: [{{name: r}}]\ngrants: [{{role: r, privileges: [{privilege}], object: {{type: {kind}, schema: {schema}, name: '*'}}}}]"
    result = db.converge(manifest)
    assert result.changed
    assert result.counts["managed"] == {}
    assert "x=r/postgres" in (db.acl("pg_catalog.pg_tables") or ())
    assert not result.find_statements("REVOKE")


def test_sequences_are_not_granted_as_tables(db: Database) -> None:
    """PostgreSQL accepts GRANT ... ON TABLE for a sequence. The run uses SEQUENCE, and tables: "*" skips them."""
    db.sql(
        "CREATE ROLE r; CREATE SCHEMA s; CREATE SEQUENCE s.q; GRANT SELECT ON TABLE s.q TO r; CREATE TABLE s.t (a int)"
    )
    result = db.converge(R + format_grants(format_entry("SELECT", "{type: table, schema: s, name: '*'}")))
    assert db.acl("s.q") == {"postgres=rwU/postgres"}
    assert result.find_statements("REVOKE SELECT ON SEQUENCE")
