# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Manage column privileges granted by non-owners while the table-level privilege is revoked."""

from __future__ import annotations

import pytest

from tests.support.harness import Database

SETUP = """
CREATE ROLE a; CREATE ROLE b; CREATE SCHEMA s; CREATE TABLE s.t(x int, y int); GRANT USAGE ON SCHEMA s TO a;
GRANT SELECT ON s.t TO a; GRANT SELECT (x) ON s.t TO a WITH GRANT OPTION;
SET ROLE a; GRANT SELECT (x) ON s.t TO b; RESET ROLE
"""
OBJECT = "columns: [x], object: {type: table, schema: s, name: t}"


@pytest.mark.each_version
def test_undeclared_column_grants_of_grantees_are_revoked(db: Database) -> None:
    db.sql(SETUP)
    db.converge("roles: [{name: r}]\nschemas: [{name: s}]", approve=True)
    assert db.acl("s.t") == {f"postgres=arwdDxt{'m' if db.version >= 17 else ''}/postgres"}
    assert not db.column_acl("s.t", "x")


@pytest.mark.parametrize("option", ["", "with_grant_option: true, "])
def test_declared_column_grants_of_grantees_are_kept(db: Database, option: str) -> None:
    db.sql(SETUP, "GRANT USAGE ON SCHEMA s TO b")
    result = db.converge(
        f"roles: [{{name: a}}, {{name: b}}]\nschemas: [{{name: s}}]\n"
        f"grants: [{{role: a, privileges: [SELECT], {option}{OBJECT}}}, {{role: b, privileges: [SELECT], {OBJECT}}}]"
    )
    assert db.column_acl("s.t", "x") == {f"a=r{'*' if option else ''}/postgres", "b=r/postgres"}
    assert result.counts["grants"]["granted"] == 0


def test_additive_override_keeps_column_grants_of_grantees(db: Database) -> None:
    db.sql(SETUP)
    result = db.converge("roles: [{name: a}, {name: b, privilege_reconciliation: additive}]\nschemas: [{name: s}]")
    assert db.column_acl("s.t", "x") == {"b=r/postgres"}
    assert result.suppressed_revoke_count == 1


def test_column_grant_survives_its_grantors_column_option(db: Database) -> None:
    db.sql("CREATE ROLE d; CREATE ROLE x; CREATE SCHEMA s; CREATE TABLE s.t (a int); GRANT USAGE ON SCHEMA s TO PUBLIC")
    db.sql("GRANT SELECT ON s.t TO d WITH GRANT OPTION; GRANT SELECT (a) ON s.t TO d WITH GRANT OPTION")
    db.sql("SET ROLE d; GRANT SELECT (a) ON s.t TO x; RESET ROLE")
    db.converge(
        """
roles: [{name: d}, {name: x}]
schemas: [{name: s}]
grants:
  - {role: d, privileges: [SELECT], with_grant_option: true, object: {type: table, schema: s, name: t}}
  - {role: x, privileges: [SELECT], columns: [a], object: {type: table, schema: s, name: t}}
"""
    )
    assert "d=r*/postgres" in (db.acl("s.t") or ())
    assert db.column_acl("s.t", "a") == {"x=r/postgres"}


def build_column_entry(role: str, privilege: str, *, option: bool = False) -> dict[str, object]:
    return {
        "role": role,
        "privileges": [privilege],
        "columns": ["a"],
        "with_grant_option": option,
        "object": {"type": "table", "schema": "s", "name": "t"},
    }


@pytest.mark.parametrize("may_act_as_owner", [False, True])
def test_table_grant_option_is_not_enough_for_a_column_grant_option(db: Database, may_act_as_owner: bool) -> None:
    """PostgreSQL needs the grant option on the column, and reports a circular grant."""
    db.sql("CREATE ROLE app; CREATE ROLE o")
    options = db.create_admin("app")
    db.sql(
        "CREATE SCHEMA s AUTHORIZATION o; SET ROLE o; CREATE TABLE s.t (a int, b int); "
        "GRANT SELECT ON s.t TO adm WITH GRANT OPTION; GRANT USAGE ON SCHEMA s TO adm; RESET ROLE"
    )
    if may_act_as_owner:
        db.sql("GRANT o TO adm" + (" WITH INHERIT FALSE, SET TRUE" if db.version >= 16 else ""))
        db.sql("ALTER ROLE adm NOINHERIT")
    adm = {"name": "adm", "external": True, "privilege_reconciliation": "additive"}
    manifest = {"roles": [{"name": "app"}, adm], "grants": [build_column_entry("app", "SELECT", option=True)]}
    if may_act_as_owner:
        db.converge(manifest, **options)
        assert db.column_acl("s.t", "a") == {"app=r*/o"}
    else:
        db.fails(manifest, "insufficient_privilege", 'belongs to "o"', **options)


def test_column_grants_through_a_group_are_revoked(db: Database) -> None:
    db.sql("CREATE ROLE o; CREATE ROLE app; CREATE ROLE jb")
    options = db.create_admin("o", "app", "jb")
    if db.version >= 16:
        db.sql("GRANT jb TO adm WITH INHERIT TRUE, SET FALSE; GRANT o TO adm WITH SET TRUE, INHERIT FALSE")
    else:
        db.sql("GRANT jb TO adm; GRANT o TO adm")
    db.sql(
        "CREATE SCHEMA s AUTHORIZATION o; SET ROLE o; CREATE TABLE s.t (a int, b int); GRANT USAGE ON SCHEMA s TO adm, jb"
    )
    db.sql("GRANT UPDATE ON s.t TO jb WITH GRANT OPTION; RESET ROLE")
    roles = [
        {"name": "app"},
        {"name": "jb", "external": True, "privilege_reconciliation": "additive"},
        {"name": "adm", "external": True, "privilege_reconciliation": "additive"},
    ]
    db.converge({"roles": roles, "grants": [build_column_entry("app", "UPDATE")]}, **options)
    db.converge({"roles": roles, "schemas": [{"name": "s"}]}, **options)
    assert not db.column_acl("s.t", "a")


@pytest.mark.slow
@pytest.mark.parametrize(
    "leaves", ["roles: [{name: app}]", "roles: [{name: app}, {name: leg, privilege_reconciliation: additive}]"]
)
@pytest.mark.parametrize(
    "entries", ["{role: app, privileges: [SELECT], columns: [a], object: {type: table, schema: s, name: t}}", ""]
)
def test_table_and_column_grants_of_one_grantee_are_revoked(db: Database, leaves: str, entries: str) -> None:
    """The table grants must be revoked before their grantor loses the column."""
    db.sql(
        "CREATE ROLE app; CREATE ROLE leg; CREATE SCHEMA s; CREATE TABLE s.t (a int, b int); GRANT USAGE ON SCHEMA s TO leg, app"
    )
    db.sql("GRANT SELECT (a), SELECT ON s.t TO leg WITH GRANT OPTION")
    db.sql("SET ROLE leg; GRANT SELECT (a), SELECT ON s.t TO app; RESET ROLE")
    db.converge(f"{leaves}\nschemas: [{{name: s}}]\ngrants: [{entries}]")
    assert "app=r/leg" not in (db.column_acl("s.t", "a") or ())


@pytest.mark.parametrize(("first", "second"), [("a", "b"), ("b", "a")])
def test_chain_on_a_column_is_revoked_in_order_despite_grant_options_on_the_table(
    db: Database, first: str, second: str
) -> None:
    """When a role loses its grant option on a column, PostgreSQL ignores the one that it has on the table."""
    db.sql("CREATE ROLE a; CREATE ROLE b; CREATE ROLE c; CREATE SCHEMA s; CREATE TABLE s.t (x int)")
    db.sql("GRANT USAGE ON SCHEMA s TO a, b; GRANT SELECT ON s.t TO a, b WITH GRANT OPTION")
    db.sql(f"GRANT SELECT (x) ON s.t TO {first} WITH GRANT OPTION")
    db.sql(f"SET ROLE {first}; GRANT SELECT (x) ON s.t TO {second} WITH GRANT OPTION; RESET ROLE")
    db.sql(f"SET ROLE {second}; GRANT SELECT (x) ON s.t TO c; RESET ROLE")
    db.converge("roles: [{name: a}, {name: b}, {name: c}]\nschemas: [{name: s}]")
    assert not db.column_acl("s.t", "x")
