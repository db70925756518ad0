# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Manage the privileges of PUBLIC, in managed schemas and through entries that name it."""

from __future__ import annotations

import pytest

from tests.support.grant_entries import format_default, format_grant
from tests.support.harness import UNCONNECTED, Database

#: Manual grants to PUBLIC, as SQL. PostgreSQL makes none of them by default.
GRANTS = (
    "USAGE ON SCHEMA inventory",
    "SELECT ON inventory.a_table",
    "SELECT (id) ON inventory.a_table",
    "SELECT ON inventory.a_view",
    "SELECT ON inventory.a_result",
    "USAGE ON SEQUENCE inventory.a_sequence",
)

BEFORE = """
CREATE SCHEMA inventory; CREATE TABLE inventory.a_table (id int); CREATE VIEW inventory.a_view AS SELECT 1 AS id;
CREATE MATERIALIZED VIEW inventory.a_result AS SELECT 1 AS id; CREATE SEQUENCE inventory.a_sequence;
"""


@pytest.mark.smoke
@pytest.mark.slow
@pytest.mark.parametrize("grant", GRANTS)
def test_grants_to_public_in_a_managed_schema_are_revoked(db: Database, grant: str) -> None:
    db.sql(BEFORE, f"GRANT {grant} TO PUBLIC")
    manifest = "schemas: [{name: inventory}]"
    assert len(db.changes_nothing(manifest, reconciliation_mode="additive").skipped_changes) == 1
    (statement,) = db.converge(manifest).sql
    assert statement.startswith("REVOKE ") and "PUBLIC" in statement


def format_public_entry(privileges: str, target: str, state: str = "absent") -> str:
    return f"{{role: PUBLIC, privileges: [{privileges}], object: {target}, state: {state}}}"


def test_revoke_from_public_needs_one_run(db: Database) -> None:
    usual = db.value("SELECT nspowner::regrole::text FROM pg_namespace WHERE nspname = 'public'")
    result = db.converge(
        f"grants: [{format_public_entry('CONNECT, TEMPORARY', '{type: database}')}, {format_public_entry('ALL', '{type: schema, name: public}')}]"
    )
    assert db.acl(db.name, "database") == {"postgres=CTc/postgres"}
    assert db.acl("public", "schema") == {f"{usual}=UC/{usual}"}
    assert len(result.sql) == 2
    assert not result.counts["managed"], "entries for PUBLIC manage nothing"


@pytest.mark.parametrize("name", ["PUBLIC", "public", "Public"])
def test_public_is_recognized_in_any_case(db: Database, name: str) -> None:
    db.converge(f"grants: [{format_public_entry('TEMPORARY', '{type: database}').replace('PUBLIC', name)}]")
    assert "=c/postgres" in (db.acl(db.name, "database") or ())


def test_declared_connect_survives_a_revoke_from_public(db: Database) -> None:
    manifest = (
        "roles: [{name: dba, login: true}]\n"
        f"grants: [{{role: dba, privileges: [CONNECT, TEMPORARY], object: {{type: database}}}},"
        f" {format_public_entry('CONNECT, TEMPORARY', '{type: database}')}]"
    )
    result = db.converge(manifest)
    for _run in range(3):
        assert not [statement for statement in result.find_statements("^REVOKE") if "dba" in statement]
        assert db.acl(db.name, "database") == {"postgres=CTc/postgres", "dba=Tc/postgres"}
        result = db.reconcile(manifest)
    db.connect(user="dba")


def test_new_owner_and_revokes_from_public_need_one_run(db: Database) -> None:
    db.converge(
        "roles: [{name: o}]\n"
        f"grants: [{format_public_entry('TEMPORARY', '{type: database}')}]\n"
        + format_default(format_grant("EXECUTE", "function", "PUBLIC", "absent"), schema=None)
    )
    assert db.defaults() == {("o", None, "f"): {"o=X/o"}}
    assert db.acl(db.name, "database") == {"=c/postgres", "postgres=CTc/postgres"}


@UNCONNECTED
@pytest.mark.parametrize(
    "manifest",
    [
        "memberships: [{role: r, members: [{name: PUBLIC}]}]\nroles: [{name: r}]",
        "memberships: [{role: PUBLIC, members: [{name: r}]}]\nroles: [{name: r}]",
        "schemas: [{name: s, owner: PUBLIC}]",
        format_default(format_grant("SELECT", "table", "r"), "PUBLIC") + "roles: [{name: r}]\nschemas: [{name: s}]",
    ],
)
def test_public_is_refused_as_owner_or_member(db: Database, manifest: str) -> None:
    assert "public" in db.rejects(manifest).text.lower()


def test_grant_option_and_retirement_are_refused_for_public(db: Database) -> None:
    target = "object: {type: database}, with_grant_option: true"
    db.fails(f"grants: [{{role: PUBLIC, privileges: [CONNECT], {target}}}]", ("manifest_invalid", "not_supported"))
    db.fails("retirements: [{role: PUBLIC}]", ("manifest_invalid", "not_supported"))


def test_undeclared_grants_to_public_are_kept_outside_managed_schemas(db: Database) -> None:
    db.sql("CREATE SCHEMA s; CREATE TABLE s.t (a int); CREATE TABLE s.u (a int); GRANT SELECT ON s.t, s.u TO PUBLIC")
    db.sql("GRANT USAGE ON SCHEMA s TO PUBLIC")
    db.converge(f"grants: [{format_public_entry('SELECT', '{type: table, schema: s, name: t}')}]")
    assert db.acl("s.t") == {f"postgres={db.full}/postgres"}
    assert db.acl("s.u") == {f"postgres={db.full}/postgres", "=r/postgres"}


@pytest.mark.smoke
def test_declared_grant_to_public_is_made(db: Database) -> None:
    db.sql("CREATE SCHEMA s; CREATE TABLE s.t (a int)")
    result = db.converge(f"grants: [{format_public_entry('SELECT', '{type: table, schema: s, name: t}', 'present')}]")
    assert db.acl("s.t") == {f"postgres={db.full}/postgres", "=r/postgres"}
    assert not result.counts["managed"]


def test_additive_mode_revokes_nothing_from_public(db: Database) -> None:
    result = db.changes_nothing(
        f"grants: [{format_public_entry('TEMPORARY', '{type: database}')}]", reconciliation_mode="additive"
    )
    assert [change["privileges"] for change in result.find_skipped(reason="mode")] == [["TEMPORARY"]]
