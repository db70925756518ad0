# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Tell a provider's roles and privileges from the customer's."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

import pytest

from tests.support.harness import Database, Result, paste
from tests.support.services import NEON, RDS, STOCK_BEHAVIOR, Imitation
from tests.support.summaries import grant

Service = Callable[[Imitation], Database]


def run_complete(db: Database, cluster: dict[str, Any], own: dict[str, Any], **options: Any) -> Result:
    result = db.reconcile(
        {**cluster, "complete": True}, databases={db.name: own}, exclude_databases=["postgres"], **options
    )
    assert not result.failed, result.msg
    return result


def list_roles(result: Result, code: str) -> set[str]:
    return {name for finding in result.find_findings(code) for name in finding["roles"]}


@pytest.mark.parametrize(("imitation", "undeclared"), [(STOCK_BEHAVIOR, set()), (RDS, {"replication"})])
def test_common_name_counts_only_on_its_service(service: Service, imitation: Imitation, undeclared: set[str]) -> None:
    db = service(imitation)
    db.sql("CREATE ROLE replication LOGIN; CREATE ROLE pgbouncer LOGIN; CREATE ROLE supabase_admin")
    result = run_complete(db, {"ignore_roles": ["master"]}, {})
    assert list_roles(result, "roles_undeclared") == {"pgbouncer", *undeclared}
    db.reconcile("retirements: [{role: replication}]")
    assert ("replication" in db.roles()) == (not undeclared)


@pytest.mark.parametrize("exists", [False, True])
@pytest.mark.parametrize("role", [{"name": "rdstopmgr", "login": True}, {"name": "supabase_admin", "superuser": True}])
def test_manifest_cannot_pose_as_the_provider(db: Database, role: dict[str, Any], exists: bool) -> None:
    if exists:
        db.converge({"roles": [{"name": role["name"]}]})
    assert [each["role"] for each in db.fails({"roles": [role]}, "manifest_invalid").problems] == [role["name"]]


@pytest.mark.parametrize(
    "access",
    [
        "GRANT SELECT ON s.t TO rds_iam",
        "GRANT SELECT ON pg_authid TO rds_iam",
        "GRANT pg_read_all_data TO rds_iam",
        "GRANT CREATE ON SCHEMA public TO rds_iam",
        "ALTER DEFAULT PRIVILEGES GRANT SELECT ON TABLES TO rds_iam",
    ],
)
def test_access_of_a_marker_group_is_drift_and_is_exported(db: Database, admin_login: Any, access: str) -> None:
    db.sql("CREATE ROLE rds_iam; CREATE SCHEMA s CREATE TABLE t ()", access)
    login = admin_login()
    result = run_complete(db, {}, {"schemas": [{"name": "s"}]}, **login)
    assert (result.sql, list_roles(result, "access_undeclared")) == ([], {"rds_iam"})
    export = db.run_export(databases=["*"], exclude_databases=["postgres"], **login)
    result = run_complete(db, export.manifest, export.databases[db.name]["manifest"], **login)
    assert (export.manifest["complete"], result.sql, list_roles(result, "access_undeclared")) == (True, [], set())


def test_default_privileges_of_neon_are_not_leftovers(service: Service) -> None:
    db = service(NEON)
    db.connect("cloud_admin").execute("ALTER DEFAULT PRIVILEGES IN SCHEMA public GRANT ALL ON TABLES TO neon_superuser")
    result = db.changes_nothing("schemas: [{name: public}]", login_user="master")
    assert {each["role"] for each in result.find_skipped(reason="provider")} == {"neon_superuser"}


def test_grant_on_a_providers_database_is_skipped_only_if_public_has_it(service: Service) -> None:
    db = service(NEON)
    db.sql(
        f"CREATE ROLE reader; ALTER DATABASE {db.name} OWNER TO cloud_admin; GRANT CONNECT ON DATABASE {db.name} TO neon_superuser"
    )
    manifest = "grants: [{role: reader, privileges: CONNECT, object: {type: database}}]"
    assert db.changes_nothing(manifest, login_user="master").find_skipped(reason="provider", role="reader")
    db.sql(f"REVOKE CONNECT ON DATABASE {db.name} FROM PUBLIC")
    db.fails(manifest, "insufficient_privilege", login_user="master")


def test_unknown_service_needs_only_ignore_roles(service: Service) -> None:
    db = service(Imitation("vendor", "vendor_admin"))
    db.connect("vendor").execute("CREATE TABLE health (); GRANT SELECT ON health TO master, vendor_admin")
    (leftover,) = db.reconcile("schemas: [{name: public}]", login_user="master").find_findings("leftover")
    assert leftover["role"] == "vendor_admin" and "ignore_roles" in leftover["hint"]
    db.changes_nothing("{schemas: [{name: public}], ignore_roles: [vendor_admin]}", login_user="master")


@pytest.mark.each_version
def test_known_service_gets_sql_for_the_customers_logins(service: Service) -> None:
    db = service(RDS)
    db.sql("CREATE ROLE rds_iam; CREATE ROLE erin LOGIN IN ROLE rds_iam; CREATE ROLE plain; CREATE ROLE old")
    for owner in ("erin", "plain"):
        db.sql(f"CREATE TABLE {owner} (); ALTER TABLE {owner} OWNER TO {owner}; GRANT SELECT ON {owner} TO old")
    manifest = {
        "roles": [{"name": "app"}],
        "schemas": [{"name": "public"}],
        "grants": [grant("app", "SELECT", "public")],
    }
    assert paste(db, db.reconcile(manifest, login_user="master")) == ["master", "erin"]
    # The leftover has waited for this apply's grants.
    assert paste(db, db.reconcile(manifest, login_user="master")) == ["erin"]
    assert not db.reconcile(manifest, login_user="master").failed

    result = db.reconcile("roles: [{name: app, replication: true}]", login_user="master")
    assert result.suggested_sql.startswith("-- Only the provider") and "superuser" not in result.problems[0]["hint"]


def test_login_with_a_providers_name_is_ordinary_on_another_server(db: Database, admin_login: Any) -> None:
    db.sql("CREATE ROLE neon_service LOGIN; CREATE ROLE rdstopmgr SUPERUSER; CREATE ROLE rds_password")
    login = admin_login("neon_service")
    assert list_roles(run_complete(db, {}, {}, **login), "roles_undeclared") == {"neon_service", "rdstopmgr"}

    # Each of the ways out that the note names works.
    export = db.run_export(databases=["*"], exclude_databases=["postgres"], **login)
    result = run_complete(db, export.manifest, export.databases[db.name]["manifest"], **login)
    assert (result.sql, list_roles(result, "roles_undeclared")) == ([], set())
    result = run_complete(db, {"retirements": [{"role": "neon_service"}], "ignore_roles": ["rdstopmgr"]}, {}, **login)
    assert "neon_service" not in db.roles() and list_roles(result, "roles_undeclared") == set()


def test_login_of_the_provider_is_accounted_for_on_its_service(service: Service) -> None:
    db = service(RDS)
    db.sql("CREATE ROLE rdstopmgr LOGIN")
    assert list_roles(run_complete(db, {}, {}), "roles_undeclared") == {"master"}


def test_schema_of_the_admin_group_is_the_customers(service: Service) -> None:
    db = service(RDS)
    db.sql("CREATE SCHEMA sales AUTHORIZATION rds_superuser CREATE TABLE payments ()")
    db.sql("GRANT USAGE ON SCHEMA sales TO PUBLIC; GRANT ALL ON sales.payments TO PUBLIC")
    db.sql("ALTER DEFAULT PRIVILEGES FOR ROLE rds_superuser IN SCHEMA sales GRANT ALL ON TABLES TO PUBLIC")
    plan = run_complete(db, {}, {}, login_user="master", check=True)
    assert any("payments" in statement for statement in plan.sql), plan.summary
    assert plan.find_statements("ALTER DEFAULT PRIVILEGES .* REVOKE"), plan.summary
    export = db.run_export(databases=["*"], exclude_databases=["postgres"], login_user="master")
    result = run_complete(db, export.manifest, export.databases[db.name]["manifest"], login_user="master")
    assert (result.sql, list_roles(result, "access_undeclared")) == ([], set())


def test_ordinary_login_cannot_become_the_superuser_of_a_service(db: Database) -> None:
    db.sql("CREATE ROLE supabase_admin LOGIN")
    db.fails("roles: [{name: supabase_admin, login: true, superuser: true}]", "manifest_invalid", "supabase_admin")


def test_login_of_another_provider_is_ordinary(service: Service) -> None:
    db = service(RDS)
    db.sql("CREATE ROLE neon_service LOGIN")
    assert list_roles(run_complete(db, {}, {}), "roles_undeclared") == {"master", "neon_service"}
    db.converge("retirements: [{role: neon_service}]")


def test_digitalocean_has_the_logins_of_aiven(db: Database) -> None:
    db.sql("CREATE ROLE _dodb SUPERUSER; CREATE ROLE _aiven_repl LOGIN; CREATE ROLE rdstopmgr LOGIN")
    assert list_roles(run_complete(db, {}, {}), "roles_undeclared") == {"rdstopmgr"}


def test_access_of_a_group_for_the_customers_logins_is_drift(service: Service) -> None:
    db = service(RDS)
    db.sql("CREATE ROLE rds_replication ROLE rds_superuser; CREATE SCHEMA s AUTHORIZATION master CREATE TABLE t ()")
    assert list_roles(run_complete(db, {}, {}, login_user="master"), "access_undeclared") == set()
    for access in ("SELECT ON s.t", "pg_write_all_data"):
        db.sql(f"GRANT {access} TO rds_replication")
        result = run_complete(db, {}, {}, login_user="master")
        assert (result.sql, list_roles(result, "access_undeclared")) == ([], {"rds_replication"})
        db.sql(f"REVOKE {access} FROM rds_replication")


@pytest.mark.parametrize("creator", ["rds_superuser", "rds_iam"])
def test_default_privileges_of_the_customers_groups_are_leftovers(db: Database, creator: str) -> None:
    login = db.create_admin()
    db.sql(f"CREATE ROLE {creator}; CREATE SCHEMA s AUTHORIZATION {creator}")
    db.sql(f"ALTER DEFAULT PRIVILEGES FOR ROLE {creator} IN SCHEMA s GRANT ALL ON TABLES TO PUBLIC")
    plan = run_complete(db, {}, {}, check=True, **login)
    assert plan.find_findings("leftover"), plan.summary
    paste(db, plan)
    assert db.query("TABLE pg_default_acl") == []


def test_providers_group_does_not_hide_a_superuser_on_another_server(db: Database) -> None:
    login = db.create_admin()
    db.sql("CREATE ROLE rds_superuser IN ROLE postgres ROLE adm")
    assert list_roles(run_complete(db, {}, {}, check=True, **login), "access_undeclared") == {"adm"}


@pytest.mark.parametrize(
    ("imitation", "ordinary"), [(RDS, ["_supabase"]), (Imitation("vendor", "vendor_admin"), ["_supabase", "rdsadmin"])]
)
def test_database_is_a_providers_only_on_its_service(
    service: Service, imitation: Imitation, ordinary: list[str]
) -> None:
    db = service(imitation)
    for name in ("_supabase", "rdsadmin"):
        db.sql(f"CREATE DATABASE {name}")
    (note,) = run_complete(db, {}, {}, login_user="master").find_findings("databases_undeclared")
    assert note["objects"] == ordinary
    export = db.run_export(databases=["*"], exclude_databases=["postgres", db.name], login_user="master")
    assert sorted(export.databases) == ordinary
