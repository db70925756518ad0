# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""On a server like Amazon RDS, follow each hint as the role that it names. That is rarely a superuser."""

from __future__ import annotations

from typing import Any

import pytest

from tests.support.harness import Database, paste

pytestmark = pytest.mark.each_version


@pytest.fixture
def rds(db: Database) -> Database:
    """Return a database whose owner, `boss`, has created all other roles and objects."""
    db.sql(f"CREATE ROLE boss LOGIN CREATEROLE CREATEDB; ALTER DATABASE {db.name} OWNER TO boss")
    db.connect(user="boss").execute("CREATE ROLE leaver LOGIN; CREATE ROLE r; CREATE ROLE adm LOGIN; CREATE SCHEMA s")
    db.sql("CREATE TABLE s.t (); ALTER TABLE s.t OWNER TO leaver; GRANT USAGE ON SCHEMA s TO leaver")
    return db


def follow_hints(db: Database, manifest: Any, login: str) -> list[str]:
    """Run the suggested SQL as the roles that it names, and return those roles."""
    runners = paste(db, db.fails(manifest, "insufficient_privilege", check_too=False, login_user=login))
    applied = db.reconcile(manifest, login_user=login, approve=True)
    assert not applied.failed, applied
    return runners


def test_admin_login_grants_itself_a_role_that_it_created(rds: Database) -> None:
    assert follow_hints(rds, "retirements: [{role: leaver, reassign_owned_to: r}]", "boss") == ["boss"]


def test_hints_name_the_administrator_of_the_service(rds: Database) -> None:
    manifest = """
        roles: [{name: r, connection_limit: 3}, {name: maker, createdb: true}, {name: adm, external: true}]
        schemas: [{name: n}]
        grants: [{role: r, privileges: SELECT, object: {type: table, schema: s, name: t}}]
    """
    rds.connect(user="boss").execute("GRANT USAGE ON SCHEMA s TO r; ALTER ROLE adm CREATEROLE")
    # Before PostgreSQL 16, CREATEROLE lets the admin login join the owner by itself.
    assert follow_hints(rds, manifest, "adm") == (["boss"] if rds.version >= 16 else ["boss", "adm"])


@pytest.mark.versions(min=16)
def test_attribute_is_set_by_a_role_that_has_it_and_administers_the_admin_login(rds: Database) -> None:
    rds.sql("CREATE ROLE a LOGIN CREATEROLE CREATEDB; CREATE ROLE b LOGIN CREATEROLE; GRANT adm TO b WITH ADMIN OPTION")
    rds.sql("ALTER ROLE adm CREATEROLE")
    assert follow_hints(rds, "roles: [{name: maker, createdb: true}]", "adm") == ["boss"]


def test_statements_are_grouped_by_the_role_that_can_run_them(rds: Database) -> None:
    rds.create_admin(name="other")
    rds.sql(f"REVOKE CREATE ON DATABASE {rds.name} FROM other")
    rds.connect(user="other").execute("CREATE ROLE o")
    assert follow_hints(rds, "schemas: [{name: [m, n], owner: o}]", "other") == ["boss", "other"]


def test_superuser_is_named_if_nobody_else_can_run_the_statement(rds: Database) -> None:
    rds.sql(f"ALTER DATABASE {rds.name} OWNER TO postgres")
    failed = rds.fails("schemas: [{name: n}]", "insufficient_privilege", check_too=False, login_user="boss")
    assert paste(rds, failed) == ["postgres"]
