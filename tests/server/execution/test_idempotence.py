# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Check that a second run changes nothing, and that a new object needs only its own grant."""

from __future__ import annotations

import pytest

from tests.support.harness import Database

R = "roles: [{name: r}]\nschemas: [{name: s}]\n"


@pytest.mark.smoke
def test_all_privileges_need_one_run(db: Database) -> None:
    db.sql("CREATE ROLE r; CREATE ROLE o; CREATE SCHEMA s; CREATE TABLE s.t (a int); CREATE SEQUENCE s.q")
    result = db.converge(
        """
        roles: [{name: r}, {name: o}]
        schemas: [{name: s}]
        grants:
          - {role: r, privileges: [ALL], object: {type: table, schema: s, name: t}}
          - {role: r, privileges: [ALL], object: {type: sequence, schema: s, name: q}}
          - {role: r, privileges: [all], object: {type: schema, name: s}}
          - {role: r, privileges: [ALL], object: {type: database}}
        default_privileges:
          - {owner: o, schema: s, grant: [{role: r, privileges: [ALL], on_type: table}]}
        """
    )
    assert result.changed
    assert f"r={db.full}/postgres" in (db.acl("s.t") or ())
    assert "r=rwU/postgres" in (db.acl("s.q") or ())
    assert "r=UC/postgres" in (db.acl("s", "schema") or ())
    assert "r=CTc/postgres" in (db.acl(db.name, "database") or ())
    assert db.defaults() == {("o", "s", "r"): {f"r={db.full}/o"}}


def test_all_on_a_function_needs_one_run(db: Database) -> None:
    db.sql("CREATE ROLE r; CREATE SCHEMA s; CREATE FUNCTION s.f() RETURNS int LANGUAGE sql AS 'SELECT 1'")
    db.converge(R + "grants: [{role: r, privileges: ALL, object: {type: function, schema: s, name: f()}}]")
    assert db.acl("s.f()", "function") == {"=X/postgres", "postgres=X/postgres", "r=X/postgres"}


def test_wildcard_on_an_empty_schema_changes_nothing(db: Database) -> None:
    db.sql("CREATE ROLE r; CREATE SCHEMA s; GRANT USAGE ON SCHEMA s TO r")
    manifest = (
        R
        + """
grants:
  - {role: r, privileges: SELECT, object: {type: table, schema: s, name: "*"}, future: false}
  - {role: r, privileges: USAGE, object: {type: sequence, schema: s, name: "*"}, future: false}
  - {role: r, privileges: EXECUTE, object: {type: function, schema: s, name: "*"}, future: false}
"""
    )
    db.changes_nothing(manifest)
    db.sql("CREATE TABLE s.t (a int)")
    result = db.converge(manifest)
    assert len(result.sql) == 1
    assert result.sql[0].startswith("GRANT SELECT ON ")
    assert "r=r/postgres" in (db.acl("s.t") or ())


@pytest.mark.smoke
def test_new_table_needs_only_its_own_grant(db: Database) -> None:
    db.sql("CREATE ROLE r; CREATE SCHEMA s; CREATE TABLE s.t1 (); CREATE TABLE s.t2 (); CREATE TABLE s.t3 ()")
    db.sql("GRANT USAGE ON SCHEMA s TO r")
    manifest = R + (
        'grants: [{role: r, privileges: SELECT, object: {type: table, schema: s, name: "*"}, future: false}]'
    )
    assert db.converge(manifest).counts["grants"] == {"granted": 3, "revoked": 0}
    rows = "SELECT oid, xmin, relacl::text FROM pg_class WHERE relname IN ('t1', 't2', 't3') ORDER BY oid"
    before = db.query(rows)
    db.sql("CREATE TABLE s.t4 ()")
    result = db.converge(manifest)
    assert len(result.sql) == 1
    assert "t4" in result.sql[0]
    assert "t1" not in result.sql[0]
    assert db.query(rows) == before
    assert db.acl("s.t4") == {f"postgres={db.full}/postgres", "r=r/postgres"}


@pytest.mark.smoke
def test_privilege_removed_from_a_list_is_revoked(db: Database) -> None:
    db.sql("CREATE ROLE r; CREATE SCHEMA s; CREATE TABLE s.t (a int)")
    both = R + "grants: [{role: r, privileges: [SELECT, INSERT], object: {type: table, schema: s, name: t}}]"
    one = both.replace("[SELECT, INSERT]", "SELECT")
    db.converge(both)
    skipped = db.changes_nothing(one, reconciliation_mode="additive").find_skipped(reason="mode")
    assert [(change["role"], change["privileges"]) for change in skipped] == [("r", ["INSERT"])]
    result = db.converge(one)
    assert len(result.sql) == 1
    assert result.sql[0].startswith("REVOKE INSERT ON ")
    assert db.acl("s.t") == {f"postgres={db.full}/postgres", "r=r/postgres"}


@pytest.mark.parametrize("kind", ["database", "schema", "table"])
def test_owner_needs_no_grant(db: Database, kind: str) -> None:
    db.sql("CREATE ROLE r; CREATE SCHEMA s AUTHORIZATION r; CREATE TABLE s.t (a int)")
    target, where = {
        "database": ("{type: database}", (db.name, "database")),
        "schema": ("{type: schema, name: s}", ("s", "schema")),
        "table": ("{type: table, schema: s, name: t}", ("s.t", "table")),
    }[kind]
    db.sql(f"ALTER {kind} {where[0]} OWNER TO r")
    privilege = {"database": "CONNECT", "schema": "USAGE", "table": "SELECT"}[kind]
    db.changes_nothing(R + f"grants: [{{role: r, privileges: [{privilege}], object: {target}}}]")
    assert db.acl(*where) is None


def test_aliases_of_a_privilege_share_one_grant(db: Database) -> None:
    db.sql("CREATE ROLE r")
    grant = "{role: r, privileges: [temp, TEMPORARY, connect, CONNECT], object: {type: database}}"
    result = db.converge(f"roles: [{{name: r}}]\ngrants: [{grant}, {grant}]")
    assert len(result.sql) == 1
    assert result.counts["grants"]["granted"] == 2
    assert "r=Tc/postgres" in (db.acl(db.name, "database") or ())


def test_order_of_entries_does_not_matter(db: Database) -> None:
    db.sql(
        "CREATE ROLE a; CREATE ROLE b; CREATE ROLE o; CREATE SCHEMA s; CREATE TABLE s.t (x int)",
        "GRANT USAGE ON SCHEMA s TO a, b",
        "GRANT SELECT ON s.t TO a, b; REVOKE SELECT ON s.t FROM a; GRANT SELECT ON s.t TO a",
        "ALTER DEFAULT PRIVILEGES FOR ROLE o IN SCHEMA s GRANT SELECT ON TABLES TO a, b",
        "ALTER DEFAULT PRIVILEGES FOR ROLE o IN SCHEMA s REVOKE SELECT ON TABLES FROM a",
        "ALTER DEFAULT PRIVILEGES FOR ROLE o IN SCHEMA s GRANT SELECT ON TABLES TO a",
    )
    db.changes_nothing(
        """
        roles: [{name: a}, {name: b}, {name: o}]
        schemas: [{name: s}]
        grants:
          - {role: a, privileges: [SELECT], object: {type: table, schema: s, name: t}}
          - {role: b, privileges: [SELECT], object: {type: table, schema: s, name: t}}
        default_privileges:
          - owner: o
            schema: s
            grant:
              - {role: a, privileges: [SELECT], on_type: table}
              - {role: b, privileges: [SELECT], on_type: table}
        """
    )


def test_grants_of_ignored_roles_are_kept(db: Database) -> None:
    db.sql(
        "CREATE ROLE r; CREATE ROLE stranger; CREATE SCHEMA s",
        "CREATE FUNCTION s.f() RETURNS int LANGUAGE sql AS 'SELECT 1'",
        "GRANT EXECUTE ON FUNCTION s.f() TO PUBLIC, stranger, r; GRANT USAGE ON SCHEMA s TO r",
    )
    before = db.acl("s.f()", "function")
    db.changes_nothing(
        R + "grants: [{role: r, privileges: EXECUTE, object: {type: function, schema: s, name: f}}]",
        ignore_roles="*",
    )
    assert db.acl("s.f()", "function") == before


def test_search_path_does_not_affect_names(db: Database) -> None:
    db.sql(
        "CREATE ROLE r; CREATE ROLE ex SUPERUSER LOGIN; ALTER ROLE ex SET search_path = other, public",
        "CREATE SCHEMA other; CREATE TABLE other.t (a int); CREATE TABLE public.t (a int)",
    )
    result = db.converge(
        "roles: [{name: r}]\ngrants: [{role: r, privileges: [SELECT], object: {type: table, schema: public, name: t}}]",
        login_user="ex",
    )
    assert "r=r/postgres" in (db.acl("public.t") or ())
    assert db.acl("other.t") is None
    assert len(result.find_statements(r'"?public"?\."?t"?')) == len(result.sql)


EVERY_TYPE = {
    "table": ("CREATE TABLE s.x (a int)", "table", "x", "SELECT"),
    "partitioned table": ("CREATE TABLE s.x (a int) PARTITION BY RANGE (a)", "table", "x", "SELECT"),
    "foreign table": (
        "CREATE FOREIGN DATA WRAPPER w; CREATE SERVER v FOREIGN DATA WRAPPER w; "
        "CREATE FOREIGN TABLE s.x (a int) SERVER v",
        "table",
        "x",
        "SELECT",
    ),
    "view": ("CREATE VIEW s.x AS SELECT 1 AS a", "view", "x", "SELECT"),
    "materialized view": ("CREATE MATERIALIZED VIEW s.x AS SELECT 1 AS a", "materialized_view", "x", "SELECT"),
    "sequence": ("CREATE SEQUENCE s.x", "sequence", "x", "USAGE"),
    "identity sequence": ("CREATE TABLE s.x (a int GENERATED ALWAYS AS IDENTITY)", "sequence", "x_a_seq", "USAGE"),
    "function": ("CREATE FUNCTION s.x() RETURNS int LANGUAGE sql AS 'SELECT 1'", "function", "x()", "EXECUTE"),
    "procedure": ("CREATE PROCEDURE s.x() LANGUAGE sql AS 'SELECT 1'", "function", "x()", "EXECUTE"),
    "aggregate": ("CREATE AGGREGATE s.x(int) (SFUNC = int4pl, STYPE = int)", "function", "x(integer)", "EXECUTE"),
}


@pytest.mark.slow
@pytest.mark.parametrize("kind", EVERY_TYPE)
@pytest.mark.parametrize("named", [True, False], ids=["named", "wildcard"])
def test_grant_on_every_object_type_is_reported_as_a_change(db: Database, kind: str, named: bool) -> None:
    setup, manifest_type, name, privilege = EVERY_TYPE[kind]
    db.sql("CREATE ROLE r; CREATE SCHEMA s; GRANT USAGE ON SCHEMA s TO r", setup)
    target = f"{{type: {manifest_type}, schema: s, name: {name}}}"
    if not named:
        target = f"{{type: {manifest_type}, schema: s, name: '*'}}, future: false"
    result = db.converge(R + f"grants: [{{role: r, privileges: [{privilege}], object: {target}}}]")
    assert result.changed
    assert result.counts["grants"] == {"granted": 1, "revoked": 0}
    entries = db.acl(f"s.{name}", "function" if manifest_type == "function" else "table") or set()
    letter = {"SELECT": "r", "USAGE": "U", "EXECUTE": "X"}[privilege]
    assert f"r={letter}/postgres" in entries


@pytest.mark.parametrize("target", ["{type: schema, name: s}", "{type: database}"])
def test_grant_on_a_schema_or_database_is_reported_as_a_change(db: Database, target: str) -> None:
    db.sql("CREATE ROLE r; CREATE SCHEMA s")
    assert db.converge(R + f"grants: [{{role: r, privileges: [CREATE], object: {target}}}]").changed


@pytest.mark.parametrize("mode", ["authoritative", "additive"])
def test_changing_one_default_privilege_does_not_affect_the_others(db: Database, mode: str) -> None:
    db.sql(
        "CREATE ROLE r; CREATE ROLE o; CREATE SCHEMA s; GRANT USAGE ON SCHEMA s TO r",
        "ALTER DEFAULT PRIVILEGES FOR ROLE o IN SCHEMA s GRANT SELECT ON TABLES TO r",
        "ALTER DEFAULT PRIVILEGES FOR ROLE o IN SCHEMA s GRANT USAGE ON SEQUENCES TO r",
        "ALTER DEFAULT PRIVILEGES FOR ROLE o IN SCHEMA s GRANT USAGE ON TYPES TO r",
    )
    before = db.defaults()
    result = db.converge(
        """
        roles: [{name: r}, {name: o}]
        schemas: [{name: s}]
        default_privileges: [{owner: o, schema: s, grant: [{role: r, privileges: [SELECT], on_type: table}]}]
        """,
        reconciliation_mode=mode,
    )
    if mode == "additive":
        assert result.sql == []
        assert db.defaults() == before
        assert len(result.find_skipped(reason="mode", role="r")) == 2
        return
    assert len(result.sql) == 2
    assert result.find_statements("^ALTER DEFAULT PRIVILEGES .* REVOKE USAGE ON SEQUENCES FROM")
    assert result.find_statements("^ALTER DEFAULT PRIVILEGES .* REVOKE USAGE ON TYPES FROM")
    assert db.defaults() == {key: value for key, value in before.items() if key[2] == "r"}
