# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Check privileges that differ between PostgreSQL versions: MAINTAIN, and access to the public schema."""

from __future__ import annotations

import pytest

from tests.support.grant_entries import format_entry, format_grants
from tests.support.harness import Database

R = "roles: [{name: r}]\nschemas: [{name: s}]\n"

ALL_TABLES = 'grants: [{role: r, privileges: [%s], object: {type: table, schema: s, name: "*"}, future: false}]\n'


@pytest.mark.versions(max=16)
def test_maintain_needs_postgresql_17(db: Database) -> None:
    db.sql("CREATE SCHEMA s; CREATE TABLE s.t (a int)")
    result = db.fails(R + ALL_TABLES % "SELECT, MAINTAIN", "unsupported_version", "MAINTAIN")
    assert "17" in result.text
    assert db.roles() == set()


@pytest.mark.versions(min=17)
def test_maintain_is_granted_and_revoked(db: Database) -> None:
    db.sql("CREATE ROLE r; CREATE SCHEMA s; CREATE TABLE s.t (a int)")
    db.converge(R + ALL_TABLES % "MAINTAIN")
    assert "r=m/postgres" in (db.acl("s.t") or ())
    db.converge(R)
    assert db.acl("s.t") == {f"postgres={db.full}/postgres"}


@pytest.mark.each_version
def test_grant_on_the_schema_public_keeps_its_defaults(db: Database) -> None:
    db.sql("CREATE ROLE r")
    before = db.acl("public", "schema") or set()
    owner = db.value("SELECT nspowner::regrole::text FROM pg_namespace WHERE nspname = 'public'")
    assert owner == "pg_database_owner"
    db.converge(
        "roles: [{name: r}]\nschemas: [{name: public}]\ngrants: [{role: r, privileges: [CREATE], "
        "object: {type: schema, name: public}}]"
    )
    assert db.acl("public", "schema") == before | {f"r=C/{owner}"}


def test_create_for_public_from_postgresql_14_can_be_revoked(db: Database) -> None:
    db.sql("ALTER SCHEMA public OWNER TO postgres; GRANT CREATE ON SCHEMA public TO PUBLIC")
    db.changes_nothing("schemas: [{name: public}]")
    db.converge("grants: [{role: PUBLIC, privileges: [CREATE], object: {type: schema, name: public}, state: absent}]")
    assert any(entry.startswith("=U/") for entry in db.acl("public", "schema") or ())


TABLE = "{type: table, schema: s, name: t}"


@pytest.mark.versions(min=17)
def test_owner_without_maintain_after_pg_upgrade_is_not_drift(db: Database) -> None:
    """ALL includes MAINTAIN for other roles, and for an owner that declares it."""
    db.sql("CREATE ROLE r; CREATE ROLE o; CREATE SCHEMA s; CREATE TABLE s.t (a int); ALTER TABLE s.t OWNER TO o")
    db.sql("GRANT USAGE ON SCHEMA s TO r, o")
    db.sql("UPDATE pg_class SET relacl = '{o=arwdDxt/o,r=arwdDxt/o}' WHERE oid = 's.t'::regclass")
    full = "SELECT, INSERT, UPDATE, DELETE, TRUNCATE, REFERENCES, TRIGGER"
    db.changes_nothing(R + format_grants(format_entry(full, TABLE)))
    result = db.converge(R + format_grants(format_entry("ALL", TABLE)))
    assert db.acl("s.t") == {"o=arwdDxt/o", "r=arwdDxtm/o"}
    assert len(result.sql) == 1
    assert "MAINTAIN" in result.sql[0]
    declared = R.replace("{name: r}", "{name: r}, {name: o}") + format_grants(
        format_entry("ALL", TABLE), format_entry("MAINTAIN", TABLE, "o")
    )
    db.converge(declared)
    assert db.acl("s.t") == {"o=arwdDxtm/o", "r=arwdDxtm/o"}


@pytest.mark.versions(min=17)
def test_owner_without_maintain_can_grant_it(db: Database) -> None:
    """Owners count as having all grant options."""
    db.sql("CREATE ROLE r; CREATE ROLE ex LOGIN; CREATE SCHEMA s AUTHORIZATION ex; CREATE TABLE s.t (a int)")
    db.sql("ALTER TABLE s.t OWNER TO ex; UPDATE pg_class SET relacl = '{ex=arwdDxt/ex}' WHERE oid = 's.t'::regclass")
    text = "schemas: [{name: s}]\n" + format_grants(format_entry("MAINTAIN", TABLE, more=", with_grant_option: true"))
    db.converge(text, login_user="ex")
    assert db.acl("s.t") == {"ex=arwdDxt/ex", "r=m*/ex"}


@pytest.mark.versions(min=17)
def test_undeclared_maintain_is_revoked(db: Database) -> None:
    db.sql("CREATE ROLE r; CREATE SCHEMA s; CREATE TABLE s.t (a int); GRANT MAINTAIN, SELECT ON s.t TO r")
    db.converge(R + format_grants(format_entry("SELECT", TABLE)))
    assert db.acl("s.t") == {f"postgres={db.full}/postgres", "r=r/postgres"}
