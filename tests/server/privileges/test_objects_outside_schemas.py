# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Manage privileges on databases, tablespaces, languages, large objects and foreign servers."""

from __future__ import annotations

import os

import pytest

from tests.support.grant_entries import format_entry, format_grants
from tests.support.harness import Database


@pytest.mark.parametrize("name", ["postgres_fdw", "plain"])
def test_foreign_data_wrappers_and_servers_are_granted(db: Database, name: str) -> None:
    db.sql("CREATE ROLE r")
    if name == "postgres_fdw":
        db.sql("CREATE EXTENSION postgres_fdw")
    else:
        db.sql("CREATE FOREIGN DATA WRAPPER plain")
    db.sql(f"CREATE SERVER srv FOREIGN DATA WRAPPER {name}")
    # The extension's wrapper is managed too, because an entry names it.
    db.converge(
        "roles: [{name: r}]\ngrants:\n"
        "  - {role: r, privileges: [USAGE], object: {type: foreign_server, name: srv}}\n"
        f"  - {{role: r, privileges: [USAGE], object: {{type: foreign_data_wrapper, name: {name}}}}}"
    )
    assert db.value("SELECT srvacl::text FROM pg_foreign_server") == "{postgres=U/postgres,r=U/postgres}"
    assert db.value("SELECT fdwacl::text FROM pg_foreign_data_wrapper") == "{postgres=U/postgres,r=U/postgres}"


def test_large_objects_are_granted_and_revoked(db: Database) -> None:
    db.sql("CREATE ROLE r; SELECT lo_create(4711)")
    target = "object: {type: large_object, name: 4711}"
    db.converge(f"grants: [{{role: r, privileges: [SELECT, UPDATE], {target}}}]")
    acl = "SELECT lomacl::text FROM pg_largeobject_metadata"
    assert db.value(acl) == "{postgres=rw/postgres,r=rw/postgres}"
    db.converge(f"grants: [{{role: r, privileges: UPDATE, {target}, state: absent}}]")
    assert db.value(acl) == "{postgres=rw/postgres,r=r/postgres}"


def test_languages_and_tablespaces_are_granted(db: Database) -> None:
    db.sql("CREATE ROLE r")
    assert db.acl("plpgsql", "language") is None
    db.converge(
        "roles: [{name: r}]\ngrants:\n"
        "  - {role: r, privileges: [USAGE], object: {type: language, name: plpgsql}}\n"
        "  - {role: r, privileges: [CREATE], object: {type: tablespace, name: pg_default}}"
    )
    assert db.acl("plpgsql", "language") == {"=U/postgres", "postgres=U/postgres", "r=U/postgres"}
    assert db.value("SELECT spcacl::text FROM pg_tablespace WHERE spcname = 'pg_default'") == (
        "{postgres=C/postgres,r=C/postgres}"
    )


def test_absent_privilege_on_a_tablespace_is_revoked(db: Database) -> None:
    directory = db.server.directory / "space"
    directory.mkdir()
    # The directory must be owned by the server's operating system user.
    data = db.server.directory.stat()
    os.chown(directory, data.st_uid, data.st_gid)
    db.sql("CREATE ROLE r; CREATE ROLE x", f"CREATE TABLESPACE \"Fast-1\" LOCATION '{directory}'")
    try:
        db.sql('GRANT CREATE ON TABLESPACE "Fast-1" TO x WITH GRANT OPTION')
        db.converge(
            """
            grants:
              - {role: r, privileges: ALL, object: {type: tablespace, name: Fast-1}}
              - {role: x, privileges: ALL, object: {type: tablespace, name: Fast-1}, state: absent}
            """
        )
        assert db.value("SELECT spcacl::text FROM pg_tablespace WHERE spcname = 'Fast-1'") == (
            "{postgres=C/postgres,r=C/postgres}"
        )
    finally:
        db.sql('DROP TABLESPACE "Fast-1"')
        directory.rmdir()


def test_grant_on_another_database_revokes_nothing(db: Database) -> None:
    other = f"{db.name}_other"
    db.sql(f"CREATE DATABASE {other}", "CREATE ROLE r; CREATE ROLE x", f"GRANT CREATE ON DATABASE {other} TO x, r")
    db.converge(f"grants: [{{role: r, privileges: CONNECT, object: {{type: database, name: {other}}}}}]")
    assert db.acl(other, "database") == {"=Tc/postgres", "postgres=CTc/postgres", "r=Cc/postgres", "x=C/postgres"}


def test_missing_database_is_reported(db: Database) -> None:
    db.fails(
        "roles: [{name: r}]\ngrants: [{role: r, privileges: [CONNECT], object: {type: database, name: nowhere}}]",
        "object_missing",
        "nowhere",
    )


@pytest.mark.each_version
def test_shared_objects_of_other_owners_are_reported(db: Database) -> None:
    db.sql("CREATE ROLE r; CREATE ROLE ex LOGIN; SELECT lo_create(5); CREATE FOREIGN DATA WRAPPER w")
    entries = [
        format_entry("CREATE", "{type: tablespace, name: pg_default}"),
        format_entry("USAGE", "{type: language, name: plpgsql}"),
        format_entry("SELECT", "{type: large_object, name: '5'}"),
        format_entry("USAGE", "{type: foreign_data_wrapper, name: w}"),
        format_entry("CREATE", "{type: database, name: postgres}"),
        format_entry("SET", "{type: parameter, name: work_mem}"),
    ]
    words = ["pg_default", "plpgsql", "5", "w", "postgres", "work_mem"]
    result = db.fails("" + format_grants(*entries), "insufficient_privilege", *words, login_user="ex")
    assert len(result.problems) == len(entries)


def test_connect_that_public_has_needs_no_superuser(db: Database) -> None:
    admin = db.create_admin()
    entry = {"role": "reader", "privileges": "CONNECT", "object": {"type": "database", "name": "postgres"}}
    manifest = {"roles": [{"name": "reader", "login": True}], "grants": [entry]}
    assert db.converge(manifest, **admin).find_skipped(reason="public_has_it", role="reader")
    refused = db.reconcile({**manifest, "grants": [{**entry, "exclusive": True}]}, **admin)
    assert 'GRANT CONNECT ON DATABASE "postgres" TO "reader"' in refused.suggested_sql
