# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Manage column privileges, with and without privileges on the whole table."""

from __future__ import annotations

import re

import pytest

from tests.support.grant_entries import format_grants
from tests.support.harness import UNCONNECTED, Database, list_kept, refuse_kept

R = "roles: [{name: r}, {name: x}]\nschemas: [{name: s}]\n"


def setup(db: Database, columns: str = "a int, b int, c int") -> None:
    db.sql(f"CREATE ROLE r; CREATE ROLE x; CREATE ROLE o; CREATE SCHEMA s; CREATE TABLE s.t ({columns})")


def format_entry(
    privileges: str, columns: str | None, role: str = "r", more: str = "", *, name: str = "t", kind: str = "table"
) -> str:
    where = f", columns: [{columns}]" if columns else ""
    target = f"{{type: {kind}, schema: s, name: '{name}'}}"
    return f"  - {{role: {role}, privileges: [{privileges}], object: {target}{where}{more}}}\n"


def read_column_acls(db: Database, table: str = "s.t") -> dict[str, set[str]]:
    """Return the columns with a non-empty ACL."""
    rows = db.query(
        "SELECT attname, attacl::text[] FROM pg_attribute WHERE attrelid = %s::regclass AND attnum > 0 AND attacl <> '{}'",
        table,
    )
    return {name: set(acl) for name, acl in rows}


@pytest.mark.smoke
def test_columns_are_granted_in_one_statement(db: Database) -> None:
    setup(db)
    db.sql("GRANT USAGE ON SCHEMA s TO r")
    result = db.converge(R + format_grants(format_entry("SELECT, UPDATE", "a, b")))
    assert read_column_acls(db) == {"a": {"r=rw/postgres"}, "b": {"r=rw/postgres"}}
    assert db.acl("s.t") is None
    assert len(result.sql) == 1
    assert result.counts["grants"] == {"granted": 4, "revoked": 0}


def test_all_grants_every_column_privilege(db: Database) -> None:
    setup(db)
    db.converge(R + format_grants(format_entry("ALL", "a")))
    assert read_column_acls(db) == {"a": {"r=arwx/postgres"}}
    db.converge(R + format_grants(format_entry("references", "a")))
    assert read_column_acls(db) == {"a": {"r=x/postgres"}}


@UNCONNECTED
@pytest.mark.parametrize("privilege", ["DELETE", "TRUNCATE", "TRIGGER", "MAINTAIN", "USAGE"])
def test_privileges_that_do_not_apply_to_columns_are_refused(db: Database, privilege: str) -> None:
    db.rejects(R + format_grants(format_entry(privilege, "a")), privilege, "grants[0].privileges[0]")


@UNCONNECTED
@pytest.mark.parametrize("kind", ["sequence", "function", "schema", "database", "type"])
def test_columns_of_other_object_types_are_refused(db: Database, kind: str) -> None:
    words = {"sequence": "SELECT", "function": "EXECUTE", "schema": "USAGE", "database": "CONNECT", "type": "USAGE"}
    text = format_entry(words[kind], "a", kind=kind, name="t()" if kind == "function" else "t")
    if kind in ("schema", "database"):
        text = text.replace("schema: s, ", "")
    db.rejects(R + format_grants(text), "columns", "grants[0]")


def test_undeclared_columns_are_revoked(db: Database) -> None:
    setup(db)
    db.sql("GRANT USAGE ON SCHEMA s TO r; GRANT SELECT (a, b), UPDATE (c) ON s.t TO r")
    db.sql("GRANT INSERT (a) ON s.t TO x WITH GRANT OPTION")
    result = db.converge(R + format_grants(format_entry("SELECT", "a")))
    assert read_column_acls(db) == {"a": {"r=r/postgres"}}
    assert result.counts["grants"] == {"granted": 0, "revoked": 3}
    assert not result.find_statements("GRANT OPTION")


@pytest.mark.parametrize("ignored", [[], ["o"]])
def test_undeclared_grantees_lose_their_columns_unless_ignored(db: Database, ignored: list[str]) -> None:
    setup(db)
    db.sql("GRANT SELECT (a) ON s.t TO o")
    db.converge(R, ignore_roles=ignored)
    assert read_column_acls(db) == ({"a": {"o=r/postgres"}} if ignored else {})


def test_only_missing_columns_are_granted(db: Database) -> None:
    setup(db)
    db.sql("GRANT USAGE ON SCHEMA s TO r; GRANT SELECT (a) ON s.t TO r")
    result = db.converge(R + format_grants(format_entry("SELECT", "a, b")))
    assert len(result.sql) == 1
    assert re.match(r'GRANT SELECT \("?b"?\) ON ', result.sql[0])
    assert result.counts["grants"]["granted"] == 1


def test_table_and_column_privileges_can_both_be_declared(db: Database) -> None:
    setup(db)
    manifest = R + format_grants(format_entry("SELECT", None), format_entry("SELECT, UPDATE", "a"))
    db.converge(manifest)
    assert db.acl("s.t") == {f"postgres={db.full}/postgres", "r=r/postgres"}
    assert read_column_acls(db) == {"a": {"r=rw/postgres"}}


def test_revoke_on_a_table_keeps_declared_columns(db: Database) -> None:
    setup(db)
    db.sql("GRANT SELECT, UPDATE ON s.t TO r; GRANT SELECT (a), SELECT (b), UPDATE (c) ON s.t TO r WITH GRANT OPTION")
    result = db.converge(
        R + format_grants(format_entry("SELECT", "a"), format_entry("SELECT", "b", more=", with_grant_option: true"))
    )
    assert db.acl("s.t") == {f"postgres={db.full}/postgres"}
    assert read_column_acls(db) == {"a": {"r=r/postgres"}, "b": {"r=r*/postgres"}}
    assert result.find_statements(r"GRANT SELECT \(")


def test_revoke_on_a_table_keeps_new_columns(db: Database) -> None:
    """A REVOKE on the table would also revoke columns that were granted before it."""
    setup(db)
    db.sql("GRANT SELECT ON s.t TO r")
    db.converge(R + format_grants(format_entry("SELECT", "a, c")))
    assert db.acl("s.t") == {f"postgres={db.full}/postgres"}
    assert read_column_acls(db) == {"a": {"r=r/postgres"}, "c": {"r=r/postgres"}}


def test_revoke_on_a_table_from_public_includes_its_columns(db: Database) -> None:
    """Privileges that no entry mentions are kept."""
    setup(db)
    db.sql("GRANT SELECT ON s.t TO PUBLIC; GRANT SELECT (a), UPDATE (b) ON s.t TO PUBLIC")
    db.converge(format_grants(format_entry("SELECT", None, "PUBLIC", ", state: absent")))
    assert db.acl("s.t") == {f"postgres={db.full}/postgres"}
    assert read_column_acls(db) == {"b": {"=w/postgres"}}


def test_absent_table_entry_also_revokes_columns_of_other_entries(db: Database) -> None:
    setup(db)
    granted = "GRANT SELECT ON s.t TO r; GRANT SELECT (a, b), UPDATE (c) ON s.t TO r; GRANT SELECT (a) ON s.t TO x"
    absent = format_entry("SELECT", None, more=", state: absent")
    lines = [format_entry("SELECT", "a"), format_entry("UPDATE", "c"), format_entry("SELECT", "a", "x")]
    for manifest in (R + format_grants(absent, *lines), format_grants(absent)):
        db.sql(granted)
        result = db.converge(manifest)
        assert db.acl("s.t") == {f"postgres={db.full}/postgres"}
        assert read_column_acls(db) == {"a": {"x=r/postgres"}, "c": {"r=w/postgres"}}
    assert not result.counts["managed"]


def test_absent_column_entry_revokes_only_that_column(db: Database) -> None:
    setup(db)
    db.sql("GRANT SELECT (a, b) ON s.t TO r; GRANT SELECT (a) ON s.t TO x")
    db.converge("roles: [{name: r}]\n" + format_grants(format_entry("SELECT", "a", more=", state: absent")))
    assert read_column_acls(db) == {"a": {"x=r/postgres"}, "b": {"r=r/postgres"}}


def test_columns_are_granted_to_and_revoked_from_public(db: Database) -> None:
    setup(db)
    manifest = format_grants(format_entry("SELECT", "a, b", "PUBLIC"))
    result = db.converge(manifest)
    assert read_column_acls(db) == {"a": {"=r/postgres"}, "b": {"=r/postgres"}}
    assert not result.counts["managed"]
    db.converge(manifest.replace("b]", "b], state: absent"))
    assert read_column_acls(db) == {}


def test_column_grant_options_are_granted_and_revoked(db: Database) -> None:
    setup(db)
    db.sql("GRANT USAGE ON SCHEMA s TO r")
    db.sql("GRANT SELECT (a, b) ON s.t TO r WITH GRANT OPTION; GRANT UPDATE (c) ON s.t TO r")
    result = db.converge(
        R + format_grants(format_entry("SELECT", "a, b"), format_entry("UPDATE", "c", more=", with_grant_option: true"))
    )
    assert read_column_acls(db) == {"a": {"r=r/postgres"}, "b": {"r=r/postgres"}, "c": {"r=w*/postgres"}}
    assert len(result.find_statements("REVOKE GRANT OPTION FOR SELECT")) == len(result.find_statements("REVOKE")) == 1
    assert result.counts["grants"] == {"granted": 1, "revoked": 2}


def test_revoked_table_grant_option_keeps_declared_column_option(db: Database) -> None:
    """REVOKE GRANT OPTION on the table also affects its columns, so a declared option must be granted afterward."""
    setup(db)
    db.sql("GRANT SELECT ON s.t TO r WITH GRANT OPTION; GRANT SELECT (a) ON s.t TO r WITH GRANT OPTION")
    db.sql("GRANT USAGE ON SCHEMA s TO r; SET ROLE r; GRANT SELECT (a) ON s.t TO x; RESET ROLE")
    db.converge(
        R
        + format_grants(
            format_entry("SELECT", None),
            format_entry("SELECT", "a, b", more=", with_grant_option: true"),
            format_entry("SELECT", "a", "x"),
        )
    )
    assert db.acl("s.t") == {f"postgres={db.full}/postgres", "r=r/postgres"}
    acls = read_column_acls(db)
    assert acls["b"] == {"r=r*/postgres"}
    assert acls["a"] in ({"r=r*/postgres", "x=r/postgres"}, {"r=r*/postgres", "x=r/r"})


def test_wildcard_grants_a_column_of_every_table(db: Database) -> None:
    setup(db)
    db.sql("GRANT USAGE ON SCHEMA s TO r; CREATE TABLE s.u (a int, z int); CREATE VIEW s.v AS SELECT 1 AS a")
    result = db.converge(R + format_grants(format_entry("SELECT", "a", name="*")))
    assert read_column_acls(db) == read_column_acls(db, "s.u") == {"a": {"r=r/postgres"}}
    assert read_column_acls(db, "s.v") == {"a": {"r=r/postgres"}}
    assert len(result.sql) == 1
    db.changes_nothing(R + format_grants(format_entry("SELECT", "a", name="*"), format_entry("SELECT", "a")))


def test_absent_column_overrides_a_wildcard(db: Database) -> None:
    setup(db)
    db.sql("CREATE TABLE s.u (a int)")
    entries = (format_entry("SELECT", "a", name="*"), format_entry("SELECT", "a", more=", state: absent"))
    db.converge(R + format_grants(*entries), approve=True)  # s.u has a namesake of the hidden column.
    assert read_column_acls(db) == {}
    assert read_column_acls(db, "s.u") == {"a": {"r=r/postgres"}}


@pytest.mark.parametrize("name", ["nope", "A", "........pg.dropped.2........"])
def test_missing_column_is_reported(db: Database, name: str) -> None:
    setup(db)
    db.sql("ALTER TABLE s.t DROP COLUMN b")
    db.fails(R + format_grants(format_entry("SELECT", f"a, '{name}'")), ("object_missing", "manifest_invalid"), name)
    assert read_column_acls(db) == {}


def test_system_columns_are_managed(db: Database) -> None:
    """PostgreSQL allows privileges on system columns."""
    setup(db)
    acl = "SELECT attacl::text FROM pg_attribute WHERE attrelid = 's.t'::regclass AND attname = 'ctid'"
    db.sql("GRANT SELECT (ctid) ON s.t TO x")
    db.converge(R + format_grants(format_entry("SELECT", "a, ctid")))
    assert db.value(acl) == "{r=r/postgres}"
    db.converge(R)
    assert db.value(acl) in (None, "{}")


def test_dropped_column_is_not_drift(db: Database) -> None:
    setup(db)
    db.sql("GRANT SELECT (b) ON s.t TO r; ALTER TABLE s.t DROP COLUMN b")
    db.changes_nothing(R)


def test_columns_with_odd_names_are_granted(db: Database) -> None:
    setup(db, '"A b" int, "a""b" int, "select" int, "A B" int, "%s" int')
    db.converge(
        {
            "roles": [{"name": "r"}],
            "grants": [
                {
                    "role": "r",
                    "privileges": ["SELECT"],
                    "object": {"type": "table", "schema": "s", "name": "t"},
                    "columns": ["A b", 'a"b', "select", "%s"],
                }
            ],
        }
    )
    assert set(read_column_acls(db)) == {"A b", 'a"b', "select", "%s"}


@pytest.mark.slow
@pytest.mark.parametrize("kind", ["view", "materialized_view", "foreign", "partitioned"])
def test_columns_of_views_and_foreign_tables_are_granted(db: Database, kind: str) -> None:
    db.sql("CREATE ROLE r; CREATE ROLE x; CREATE SCHEMA s")
    db.sql(
        {
            "view": "CREATE VIEW s.t AS SELECT 1 AS a, 2 AS b",
            "materialized_view": "CREATE MATERIALIZED VIEW s.t AS SELECT 1 AS a, 2 AS b",
            "foreign": "CREATE FOREIGN DATA WRAPPER w; CREATE SERVER v FOREIGN DATA WRAPPER w; "
            "CREATE FOREIGN TABLE s.t (a int, b int) SERVER v",
            "partitioned": "CREATE TABLE s.t (a int, b int) PARTITION BY LIST (a); "
            "CREATE TABLE s.t1 PARTITION OF s.t DEFAULT",
        }[kind]
    )
    db.sql("GRANT UPDATE (b) ON s.t TO x")
    db.converge(R + format_grants(format_entry("SELECT", "a", kind=kind if "view" in kind else "table")))
    assert read_column_acls(db) == {"a": {"r=r/postgres"}}
    db.converge(R)
    assert read_column_acls(db) == {}


def test_table_owner_needs_no_column_grants(db: Database) -> None:
    setup(db)
    db.sql("ALTER TABLE s.t OWNER TO o; GRANT USAGE ON SCHEMA s TO o")
    manifest = R.replace("{name: x}", "{name: x}, {name: o}") + format_grants(format_entry("SELECT", "a", "o"))
    db.changes_nothing(manifest)
    assert db.acl("s.t") is None
    # An owner without the privilege gets it on the column.
    db.sql("REVOKE SELECT ON s.t FROM o")
    db.converge(manifest)
    assert read_column_acls(db) == {"a": {"o=r/o"}}


def test_column_acl_entries_of_the_owner_are_kept(db: Database) -> None:
    setup(db)
    db.sql("ALTER TABLE s.t OWNER TO o; GRANT SELECT (a) ON s.t TO o")
    assert read_column_acls(db) == {"a": {"o=r/o"}}
    db.changes_nothing(R)


@pytest.mark.parametrize("privileges", [("SELECT",), ("SELECT", "INSERT", "UPDATE")])
def test_kept_column_privileges_are_counted(db: Database, privileges: tuple[str, ...]) -> None:
    setup(db)
    words = ", ".join(f"{word} (a, b)" for word in privileges)
    db.sql(f"GRANT {words} ON s.t TO x WITH GRANT OPTION; GRANT REFERENCES (c) ON s.t TO x")
    manifest = R.replace("{name: x}", "{name: x, privilege_reconciliation: additive}")
    before = read_column_acls(db)
    result = db.changes_nothing(manifest)
    assert read_column_acls(db) == before
    assert result.suppressed_revoke_count == 2 * len(privileges) + 1
    assert sorted(line["columns"] for line in result.suppressed_revokes) == [["a", "b"], ["c"]]
    db.converge(refuse_kept(result))
    assert read_column_acls(db) == {}
    db.changes_nothing(R)


def test_absent_table_entry_applies_despite_additive_override(db: Database) -> None:
    """The override keeps the rest."""
    setup(db)
    db.sql("GRANT SELECT ON s.t TO x; GRANT SELECT (a), UPDATE (b) ON s.t TO x")
    manifest = R.replace("{name: x}", "{name: x, privilege_reconciliation: additive}")
    result = db.converge(manifest + format_grants(format_entry("SELECT", None, "x", ", state: absent")))
    assert db.acl("s.t") == {f"postgres={db.full}/postgres"}
    assert read_column_acls(db) == {"b": {"x=w/postgres"}}
    assert result.suppressed_revoke_count == 1


def test_kept_column_grant_options_are_counted(db: Database) -> None:
    setup(db)
    db.sql("GRANT USAGE ON SCHEMA s TO x; GRANT SELECT (a, b) ON s.t TO x WITH GRANT OPTION")
    manifest = R.replace("{name: x}", "{name: x, privilege_reconciliation: additive}")
    result = db.changes_nothing(manifest + format_grants(format_entry("SELECT", "a, b", "x")))
    assert {(kept.column, kept.option) for kept in list_kept(result)} == {("a", True), ("b", True)}
    assert result.suppressed_revoke_count == 2


def test_undeclared_table_and_column_privileges_are_revoked(db: Database) -> None:
    setup(db)
    db.sql("GRANT SELECT ON s.t TO o; GRANT SELECT (a) ON s.t TO o")
    manifest = "roles: [{name: r}, {name: o}]\nschemas: [{name: s}]\n"
    # The role is declared, but none of its privileges are.
    db.converge(manifest)
    assert read_column_acls(db) == {}
    assert db.acl("s.t") == {f"postgres={db.full}/postgres"}


def test_columns_of_many_tables_need_few_statements(db: Database) -> None:
    """Identical column grants share one statement, regardless of the number of tables."""
    db.sql("CREATE ROLE r; CREATE ROLE x; CREATE SCHEMA s; GRANT USAGE ON SCHEMA s TO r")
    wide = ", ".join(f"c{n} int" for n in range(40))
    db.sql(*(f"CREATE TABLE s.t{n} ({wide})" for n in range(30)))
    names = ", ".join(f"c{n}" for n in range(0, 40, 2))
    manifest = R + format_grants(format_entry("SELECT, INSERT", names, name="*"))
    result = db.converge(manifest)
    assert result.counts["grants"]["granted"] == 2 * 20 * 30
    assert len(result.sql) <= 3
    result = db.converge(R)
    assert result.counts["grants"]["revoked"] == 2 * 20 * 30 + 1, "includes USAGE on the schema"
    assert len(result.sql) <= 3


def test_system_catalog_columns_change_only_by_name(db: Database) -> None:
    """PUBLIC keeps its column privileges on pg_subscription, which no entry mentions."""
    db.sql("CREATE ROLE r")
    before = read_column_acls(db, "pg_subscription")
    assert before
    target = "{type: table, schema: pg_catalog, name: pg_authid}"
    db.converge(
        f"roles: [{{name: r}}]\ngrants: [{{role: r, privileges: [SELECT], object: {target}, columns: [rolname]}}]"
    )
    assert read_column_acls(db, "pg_authid") == {"rolname": {"r=r/postgres"}}
    assert read_column_acls(db, "pg_subscription") == before
    db.sql("REVOKE SELECT (rolname) ON pg_authid FROM r")


def test_column_is_granted_again_before_its_owner_loses_the_schema(db: Database) -> None:
    """The REVOKE on the table includes the column. To grant it again, the table's owner needs USAGE on the schema."""
    setup(db)
    db.sql("CREATE ROLE adm LOGIN CREATEROLE NOINHERIT; ALTER SCHEMA s OWNER TO adm; ALTER TABLE s.t OWNER TO o")
    db.sql("GRANT o TO adm WITH ADMIN OPTION", "GRANT r TO adm WITH ADMIN OPTION")
    db.sql("SET ROLE adm; GRANT USAGE ON SCHEMA s TO o, r; RESET ROLE")
    db.sql("SET ROLE o; GRANT UPDATE ON s.t TO r; GRANT UPDATE (a) ON s.t TO r; RESET ROLE")
    manifest = "roles: [{name: r}, {name: o}]\nschemas: [{name: s}]\n" + format_grants(
        format_entry("UPDATE", "a"),
        "  - {role: o, privileges: USAGE, object: {type: schema, name: s}, state: absent}\n",
    )
    result = db.converge(manifest, login_user="adm")
    assert read_column_acls(db) == {"a": {"r=w/o"}}
    assert db.acl("s.t") == {f"o={db.full}/o"}
    last = [text for text in result.sql if 'TO "r"' in text or "SCHEMA" in text]
    assert last == ['GRANT UPDATE ("a") ON TABLE "s"."t" TO "r"', 'REVOKE USAGE ON SCHEMA "s" FROM "o"']


ONLY_R = "roles: [{name: r}]\nschemas: [{name: s}]\n"


def format_grant(kind: str, name: str, privileges: str = "SELECT", role: str = "r") -> str:
    return f'{{role: {role}, privileges: [{privileges}], object: {{type: {kind}, schema: s, name: "{name}"}}}}'


def test_undeclared_column_privileges_are_revoked(db: Database) -> None:
    db.sql("CREATE ROLE r; CREATE SCHEMA s; CREATE TABLE s.t (a int, b int); GRANT SELECT (a), UPDATE (b) ON s.t TO r")
    result = db.converge(ONLY_R)
    assert result.counts["grants"] == {"granted": 0, "revoked": 2}
    assert result.find_statements(r"REVOKE SELECT \(")
    assert db.acl("s.t") is None
    assert not db.column_acl("s.t", "a")
    assert not db.column_acl("s.t", "b")


def test_additive_mode_reports_undeclared_column_privileges(db: Database) -> None:
    db.sql("CREATE ROLE r; CREATE SCHEMA s; CREATE TABLE s.t (a int, b int); GRANT SELECT (a), UPDATE (b) ON s.t TO r")
    skipped = db.changes_nothing(ONLY_R, reconciliation_mode="additive").find_skipped(reason="mode", role="r")
    assert {(change["object"]["name"], *change["object"]["columns"], *change["privileges"]) for change in skipped} == {
        ("t", "a", "SELECT"),
        ("t", "b", "UPDATE"),
    }
    assert db.column_acl("s.t", "a") == {"r=r/postgres"}


def test_declared_column_survives_a_revoke_on_its_table(db: Database) -> None:
    db.sql("CREATE ROLE r; CREATE SCHEMA s; CREATE TABLE s.t (a int); GRANT SELECT ON s.t TO r")
    db.sql("GRANT SELECT (a) ON s.t TO r")
    db.converge(ONLY_R)
    assert db.acl("s.t") == {f"postgres={db.full}/postgres"}
    assert not db.column_acl("s.t", "a")
    db.sql("GRANT SELECT ON s.t TO r; GRANT SELECT (a) ON s.t TO r")
    db.converge(ONLY_R + f"grants: [{format_grant('table', 't')[:-1]}, columns: [a]}}]")
    assert db.acl("s.t") == {f"postgres={db.full}/postgres"}
    assert db.column_acl("s.t", "a") == {"r=r/postgres"}


def test_absent_all_on_a_table_revokes_its_columns(db: Database) -> None:
    db.sql("CREATE ROLE k; CREATE SCHEMA s; CREATE TABLE s.t(i int, pw text); GRANT SELECT ON s.t TO PUBLIC")
    db.sql("GRANT SELECT (pw) ON s.t TO PUBLIC; GRANT UPDATE (pw) ON s.t TO k; GRANT SELECT (i) ON s.t TO k")
    db.converge(
        """
grants:
  - {role: PUBLIC, privileges: ALL, object: {type: table, schema: s, name: "*"}, state: absent}
  - {role: k, privileges: ALL, object: {type: table, schema: s, name: t}, state: absent}
"""
    )
    assert not db.column_acl("s.t", "pw")
    assert not db.column_acl("s.t", "i")


def test_revoke_on_a_table_keeps_column_grant_options(db: Database) -> None:
    db.sql("CREATE ROLE r; CREATE SCHEMA s; CREATE TABLE s.t (a int, b int)")
    db.sql(
        "GRANT SELECT, INSERT ON s.t TO r; GRANT SELECT (a) ON s.t TO r; GRANT INSERT (b) ON s.t TO r WITH GRANT OPTION"
    )
    db.converge(
        """
roles: [{name: r}]
schemas: [{name: s}]
grants:
  - {role: r, privileges: [SELECT], columns: [a], object: {type: table, schema: s, name: t}}
  - {role: r, privileges: [INSERT], columns: [b], with_grant_option: true, object: {type: table, schema: s, name: t}}
"""
    )
    assert "r=" not in str(db.acl("s.t"))
    assert db.column_acl("s.t", "a") == {"r=r/postgres"}
    assert db.column_acl("s.t", "b") == {"r=a*/postgres"}
