# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Use external roles in every section, and leave them unchanged."""

from __future__ import annotations

import pytest

from tests.support.harness import UNCONNECTED, Database


def test_all_missing_external_roles_are_reported(db: Database) -> None:
    db.sql("CREATE SCHEMA s")
    result = db.fails(
        "roles: [{name: e1, external: true}, {name: n}, {name: e2, external: true}]\nschemas: [{name: s}]",
        "object_missing",
        "e1",
        "e2",
    )
    assert len(result.problems) == 2
    assert db.roles() == set()


@UNCONNECTED
@pytest.mark.parametrize(
    "field",
    [
        "login: true",
        "createdb: false",
        "comment: x",
        "connection_limit: 3",
        "password_valid_until: infinity",
        "inherit: true",
        "superuser: true",
        "createrole: true",
        "replication: true",
        "bypassrls: true",
        "config: {work_mem: 1MB}",
        "password_encryption: server",
    ],
)
def test_attributes_of_external_roles_are_refused(db: Database, field: str) -> None:
    result = db.rejects(f"roles: [{{name: e, external: true, {field}}}]", f"roles[0].{field.split(':')[0]}")
    assert "external" in result.text


def test_external_roles_work_in_every_section(db: Database) -> None:
    db.sql(
        "CREATE ROLE e LOGIN CREATEDB CONNECTION LIMIT 3; COMMENT ON ROLE e IS 'theirs'; CREATE ROLE m; "
        "CREATE TABLE public.t (a int)"
    )
    about_e = "SELECT r::text, shobj_description(oid, 'pg_authid') FROM pg_authid r WHERE rolname = 'e'"
    before = db.query(about_e)
    db.converge(
        """
        roles: [{name: e, external: true}, {name: g}, {name: m}]
        memberships: [{role: g, members: [{name: e}]}, {role: e, members: [{name: m}]}]
        schemas: [{name: s, owner: e}]
        grants: [{role: e, privileges: [SELECT], object: {type: table, schema: public, name: t}}]
        default_privileges: [{owner: e, schema: s, grant: [{role: m, privileges: [SELECT], on_type: table}]}]
        """
    )
    assert db.query(about_e) == before
    assert {row[:2] for row in db.edges()} == {("g", "e"), ("e", "m")}
    assert db.defaults() == {("e", "s", "r"): {"m=r/e"}}
    db.sql("GRANT INSERT ON public.t TO e")
    db.converge(
        """
        roles: [{name: e, external: true}]
        schemas: [{name: public}]
        grants: [{role: e, privileges: SELECT, object: {type: table, schema: public, name: t}}]
        """
    )
    assert db.acl("public.t") == {f"postgres={db.full}/postgres", "e=r/postgres"}


def test_settings_from_the_manifest_of_a_database_are_skipped(db: Database) -> None:
    """That entry only refers to the role, so validation cannot refuse it."""
    db.sql("CREATE ROLE e")
    databases = {db.name: {"roles": [{"name": "e", "database_config": {"work_mem": "5MB"}}]}}
    result = db.reconcile("roles: [{name: e, external: true}]", databases=databases, login_db=None)
    assert not result.changed
    assert [item["reason"] for item in result.databases[db.name]["skipped_changes"]] == ["external"]
