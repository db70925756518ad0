# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Check which objects and roles a manifest manages."""

from __future__ import annotations

from tests.support.harness import Database

S = "schemas: [{name: s}]\n"
R = "roles: [{name: r}]\n" + S


def test_only_managed_schemas_are_changed(db: Database) -> None:
    db.sql(
        "CREATE ROLE r; CREATE SCHEMA s; CREATE TABLE s.t (a int); CREATE SCHEMA other; CREATE TABLE other.t (a int)"
    )
    db.sql(
        f"GRANT SELECT ON s.t, other.t TO r; GRANT USAGE ON SCHEMA s, other TO r; GRANT CREATE ON DATABASE {db.name} TO r"
    )
    result = db.converge(R)
    assert db.acl("s.t") == {f"postgres={db.full}/postgres"}
    assert db.acl("s", "schema") == {"postgres=UC/postgres"}
    assert "r=r/postgres" in (db.acl("other.t") or ())
    assert "r=U/postgres" in (db.acl("other", "schema") or ())
    assert "r=C/postgres" in (db.acl(db.name, "database") or ())
    assert [key for key in result.counts["managed"] if "other" in key or "database" in key] == []
    assert [key for key in result.counts["managed"] if key.endswith("s")]


def test_listed_schemas_are_managed_without_any_grant_entry(db: Database) -> None:
    db.sql("CREATE ROLE r; CREATE SCHEMA app_a; CREATE SCHEMA app_b; CREATE SCHEMA other")
    db.sql("GRANT USAGE ON SCHEMA app_a, app_b, other TO r")
    result = db.converge("roles: [{name: r}]\nschemas: [{name: 'app_*'}]")
    assert db.acl("app_a", "schema") == db.acl("app_b", "schema") == {"postgres=UC/postgres"}
    assert "r=U/postgres" in (db.acl("other", "schema") or ())
    assert len(result.counts["managed"]) == 2
    # A pattern can match nothing.
    db.changes_nothing("roles: [{name: r}]\nschemas: [{name: 'nothing_*'}]")


def test_grant_entries_do_not_make_a_schema_managed(db: Database) -> None:
    db.sql("CREATE ROLE r; CREATE ROLE x; CREATE SCHEMA s; CREATE TABLE s.t (a int); CREATE TABLE s.u (a int)")
    db.sql("GRANT SELECT ON s.t, s.u TO r, x; GRANT INSERT ON s.t TO PUBLIC; GRANT USAGE ON SCHEMA s TO x")
    result = db.converge(
        """
        grants:
          - {role: r, privileges: [SELECT], object: {type: table, schema: s, name: t}, state: absent}
          - {role: PUBLIC, privileges: [INSERT], object: {type: table, schema: s, name: "*"}, state: absent}
        """
    )
    assert result.counts["managed"] == {}
    assert db.acl("s.t") == {f"postgres={db.full}/postgres", "x=r/postgres"}
    assert db.acl("s.u") == {f"postgres={db.full}/postgres", "r=r/postgres", "x=r/postgres"}


def test_ignored_roles_are_never_named(db: Database) -> None:
    db.sql(
        "CREATE ROLE r; CREATE ROLE mon_a LOGIN; CREATE ROLE mon_b; CREATE SCHEMA s; CREATE TABLE s.t (a int); CREATE ROLE o"
    )
    db.sql("GRANT SELECT ON s.t TO mon_a, mon_b; GRANT r TO mon_a; GRANT mon_b TO r")
    db.sql("ALTER DEFAULT PRIVILEGES FOR ROLE o IN SCHEMA s GRANT SELECT ON TABLES TO mon_a")
    db.connect(user="mon_a")
    base = "roles: [{name: r}, {name: o}]\nschemas: [{name: s, owner: o}]\n"
    result = db.converge(base + "ignore_roles: ['mon_*']")
    assert "mon_" not in str([result.sql, result.skipped_changes, result.warnings])
    assert {row[:2] for row in db.edges()} == {("r", "mon_a"), ("mon_b", "r")}
    assert {"mon_a=r/postgres", "mon_b=r/postgres"} <= (db.acl("s.t") or set())
    assert ("o", "s", "r") in db.defaults()


def test_predefined_and_provider_roles_keep_their_privileges(db: Database) -> None:
    db.sql("CREATE ROLE rds_superuser; CREATE ROLE rdsx; CREATE SCHEMA s; CREATE TABLE s.t (a int)")
    db.sql("GRANT SELECT ON s.t TO pg_monitor, rds_superuser, rdsx")
    result = db.converge(S)
    assert db.acl("s.t") == {f"postgres={db.full}/postgres", "pg_monitor=r/postgres", "rds_superuser=r/postgres"}
    assert {(change["role"], change["reason"]) for change in result.skipped_changes} == {
        ("pg_monitor", "predefined"),
        ("rds_superuser", "provider"),
    }
    # A declared role is managed, whatever its name.
    db.converge("roles: [{name: rds_superuser}]\n" + S)
    assert db.acl("s.t") == {f"postgres={db.full}/postgres", "pg_monitor=r/postgres"}


def test_predefined_role_gets_declared_privileges(db: Database) -> None:
    db.sql("CREATE SCHEMA s; CREATE TABLE s.t (a int)")
    db.converge(S + "grants: [{role: pg_monitor, privileges: [SELECT], object: {type: table, schema: s, name: t}}]")
    assert "pg_monitor=r/postgres" in (db.acl("s.t") or ())


def test_absent_entry_revokes_from_a_predefined_role_despite_keep(db: Database) -> None:
    db.sql("CREATE SCHEMA s; GRANT USAGE ON SCHEMA s TO pg_monitor")
    entry = "schemas: [{name: s}]\ngrants: [{role: pg_monitor, privileges: [USAGE], object: {type: schema, name: s}, state: absent}]"
    result = db.converge(entry, ignore_roles="*")
    assert result.sql == ['REVOKE USAGE ON SCHEMA "s" FROM "pg_monitor"']


def test_every_name_and_pattern_of_a_schema_counts(db: Database) -> None:
    db.sql("CREATE ROLE stranger; CREATE SCHEMA s1; CREATE SCHEMA s2; GRANT USAGE ON SCHEMA s1, s2 TO stranger")
    result = db.converge("schemas: [{name: [other_*, s1, s2]}]", approve=True)
    assert set(result.counts["managed"]) == {"schema s1", "schema s2"}
    assert result.counts["grants"]["revoked"] == 2
