# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Test non-superuser admin logins on stock servers, including those that only have the role names of a service."""

from __future__ import annotations

import re
from collections.abc import Callable
from typing import Any, NamedTuple

import pytest

from tests.support.harness import Database, list_suggested, paste
from tests.support.services import CREATOR_IS_MEMBER, Imitation
from tests.support.summaries import grant


@pytest.mark.smoke
def test_admin_login_does_not_grant_itself_roles(db: Database) -> None:
    db.sql(
        "CREATE ROLE adm LOGIN CREATEROLE; CREATE ROLE o; CREATE ROLE r; CREATE SCHEMA s; CREATE TABLE s.t (a int)",
        "ALTER TABLE s.t OWNER TO o; GRANT USAGE ON SCHEMA s TO adm, r; GRANT SELECT ON s.t TO adm WITH GRANT OPTION",
    )
    before = db.edges()
    grant = "grants: [{role: r, privileges: [%s], object: {type: table, schema: s, name: t}}]"
    # With the grant option, the login grants directly.
    result = db.reconcile(grant % "SELECT", login_user="adm")
    assert not result.failed, result
    assert "r=r/adm" in (db.acl("s.t") or ())
    assert db.edges() == before
    snapshot = db.snapshot()
    result = db.reconcile(grant % "SELECT, INSERT", login_user="adm")
    assert result.failed
    assert "t" in result.text
    assert db.snapshot() == snapshot


MEMBER = """
    roles: [{name: g}, {name: m, connection_limit: 3}]
    memberships: [{role: g, members: [{name: m}]}]
"""


@pytest.mark.smoke
@pytest.mark.versions(min=16)
def test_createrole_needs_admin_option_in_16_and_later(db: Database) -> None:
    db.sql("CREATE ROLE cr LOGIN CREATEROLE; CREATE ROLE g; CREATE ROLE m")
    result = db.fails(MEMBER, "insufficient_privilege", login_user="cr")
    assert list_suggested(result) == [
        f'GRANT "{name}" TO "cr" WITH ADMIN TRUE, INHERIT FALSE, SET FALSE' for name in "mg"
    ]
    paste(db, result)
    db.converge(MEMBER, login_user="cr")
    # The login can immediately manage roles that it creates.
    db.converge(
        "roles: [{name: g2}, {name: m2, connection_limit: 3}]\nmemberships: [{role: g2, members: [{name: m2}]}]",
        login_user="cr",
    )


@pytest.mark.versions(max=15)
def test_before_16_createrole_is_enough(db: Database) -> None:
    db.sql("CREATE ROLE cr LOGIN CREATEROLE; CREATE ROLE g; CREATE ROLE m")
    db.converge(MEMBER, login_user="cr")


def test_admin_login_works_through_its_session_role(db: Database) -> None:
    db.sql('CREATE ROLE "Bo""ss" CREATEROLE; CREATE ROLE lo LOGIN NOINHERIT; GRANT "Bo""ss" TO lo')
    result = db.converge("roles: [{name: n, login: true}]", login_user="lo", session_role='Bo"ss')
    assert db.attribute("n", "rolcanlogin") is True
    assert result.server["executor"]
    db.fails("roles: [{name: n2}]", ("insufficient_privilege", "object_missing", "server_error", "connection_failed"), "absent_role",
             login_user="lo", session_role="absent_role")  # fmt: skip
    db.sql("CREATE ROLE stranger")
    db.fails("roles: [{name: n2}]", ("insufficient_privilege", "server_error", "connection_failed"), "stranger", login_user="lo",
             session_role="stranger")  # fmt: skip


def test_grants_under_a_session_role_come_from_the_owner(db: Database) -> None:
    db.sql("CREATE ROLE boss SUPERUSER; CREATE ROLE lo LOGIN; GRANT boss TO lo; CREATE ROLE r; CREATE SCHEMA s")
    db.sql("CREATE ROLE o; CREATE TABLE s.t (a int); ALTER TABLE s.t OWNER TO o")
    db.converge(
        "roles: [{name: r}]\nschemas: [{name: s}]\ngrants: [{role: r, privileges: [SELECT], object: {type: table, "
        "schema: s, name: t}}]",
        login_user="lo",
        session_role="boss",
    )
    assert "r=r/o" in (db.acl("s.t") or ())


NEW_OWNER = """
    roles: [{name: k}, {name: r}]
    schemas: [{name: s}, {name: ks, owner: k}]
    default_privileges: [{owner: k, schema: s, grant: [{role: r, privileges: [SELECT], on_type: table}]}]
"""


@pytest.mark.versions(min=16)
@pytest.mark.parametrize("value", ["set, inherit", "set"])
def test_createrole_self_grant_is_enough_for_new_owners(db: Database, value: str) -> None:
    db.sql(
        f"CREATE ROLE cr LOGIN CREATEROLE; ALTER ROLE cr SET createrole_self_grant = '{value}'; "
        f"CREATE SCHEMA s AUTHORIZATION cr; GRANT CREATE ON DATABASE {db.name} TO cr"
    )
    result = db.converge(NEW_OWNER, login_user="cr")
    assert ("k", "s", "r") in db.defaults()
    # With SET alone, the run acts as the owner.
    assert bool(result.find_statements("SET LOCAL ROLE")) is (value == "set")
    assert db.edges("k") == {
        ("k", "cr", "postgres", True, False, False),
        ("k", "cr", "cr", False, value != "set", True),
    }


@pytest.mark.versions(min=16)
@pytest.mark.parametrize("session_role", [None, "boss"])
def test_missing_createrole_self_grant_is_reported(db: Database, session_role: str | None) -> None:
    """The hint names the setting of the login, even if it uses a session_role."""
    db.sql(
        'CREATE ROLE "c R" LOGIN CREATEROLE; CREATE ROLE boss CREATEROLE; GRANT boss TO "c R";'
        f'CREATE SCHEMA s AUTHORIZATION boss; GRANT CREATE ON DATABASE {db.name} TO "c R", boss'
    )
    result = db.fails(NEW_OWNER, "insufficient_privilege", login_user="c R", session_role=session_role)
    assert {problem["object"] for problem in result.problems} == {"schema ks", "default privileges of k"}
    assert list_suggested(result) == ["ALTER ROLE \"c R\" SET createrole_self_grant = 'set, inherit'"]
    paste(db, result)
    db.converge(NEW_OWNER, login_user="c R", session_role=session_role)


@pytest.mark.each_version
@pytest.mark.parametrize("setting", [False, True])
def test_declared_membership_replaces_createrole_self_grant(db: Database, setting: bool) -> None:
    """Before PostgreSQL 16 there is no alternative: the module never grants roles to its admin login implicitly."""
    db.sql(
        f"CREATE ROLE cr LOGIN CREATEROLE; CREATE SCHEMA s AUTHORIZATION cr; GRANT CREATE ON DATABASE {db.name} TO cr"
    )
    if setting and db.version >= 16:
        db.sql("ALTER ROLE cr SET createrole_self_grant = 'set'")
    if not setting or db.version < 16:
        result = db.fails(NEW_OWNER, "insufficient_privilege", login_user="cr")
        assert all('eclare "cr" as a member of "k" in memberships' in problem["hint"] for problem in result.problems)
    cr = "roles: [{name: cr, external: true}, {name: k}, {name: r}]"
    for admin in ("false", "true"):
        manifest = NEW_OWNER.replace("roles: [{name: k}, {name: r}]", cr)
        manifest += f"    memberships: [{{role: k, members: [{{name: cr, admin: {admin}, OPTIONS}}]}}]"
        manifest = manifest.replace(", OPTIONS", ", inherit: true, set: true" if db.version >= 16 else "")
        db.converge(manifest, login_user="cr")
        db.sql("DROP SCHEMA ks; DROP OWNED BY k; DROP OWNED BY r; DROP ROLE k, r")


def test_schema_privileges_are_queried_by_oid(db: Database) -> None:
    with db.statements() as sent:
        assert not db.reconcile('schemas: [{name: "*_*"}]', check=True).failed
    assert any("pg_namespace" in statement for statement in sent)
    assert not [statement for statement in sent if re.search(r"has_schema_privilege\([^)]*nspname", statement)]


def test_missing_privileges_are_reported_before_the_first_statement(db: Database) -> None:
    db.sql("CREATE ROLE cr LOGIN CREATEROLE; CREATE ROLE r")
    result = db.fails(
        "roles: [{name: n1}, {name: n2, superuser: true}]", "insufficient_privilege", "n2", "SUPERUSER", login_user="cr"
    )
    assert not result.get("sqlstate")
    assert result.planned_sql, "a plan was made, so it is shown"


def test_refusal_by_the_provider_is_reported_and_rolled_back(db: Database) -> None:
    """The provider's restrictions cannot be predicted, so the run reports the server's message and rolls back."""
    db.sql("CREATE ROLE cr LOGIN CREATEROLE; CREATE SCHEMA s AUTHORIZATION cr")
    db.add_event_trigger("RAISE insufficient_privilege USING MESSAGE = 'not on this service', DETAIL = 'schema s'")
    try:
        result = db.fails(
            "roles: [{name: n}]\nschemas: [{name: s}]\n"
            "grants: [{role: n, privileges: [USAGE], object: {type: schema, name: s}}]",
            "insufficient_privilege",
            "not on this service",
            check_too=False,
            login_user="cr",
        )
    finally:
        db.remove_event_trigger()
    assert result.sqlstate == "42501"
    assert result.statement == 'GRANT USAGE ON SCHEMA "s" TO "n"'
    assert result.statement in result.planned_sql


def test_database_owner_without_superuser_manages_its_database(db: Database) -> None:
    """Managed services provide such a CREATEROLE login."""
    db.sql(f"CREATE ROLE dbo LOGIN CREATEROLE; ALTER DATABASE {db.name} OWNER TO dbo")
    owner = db.connect(user="dbo")
    owner.execute("CREATE SCHEMA s; CREATE TABLE s.t (a int); CREATE SEQUENCE s.q; CREATE TABLE s.u (a int)")
    owner.execute(
        "CREATE ROLE old; GRANT SELECT, INSERT ON s.t, s.u TO old; CREATE ROLE gone; GRANT UPDATE ON s.t TO gone"
    )
    manifest = """
        profiles: {ro: {grants: [{privileges: SELECT, object: {type: table, name: "*"}}]}}
        schemas: [{name: s, profiles: ro}]
        roles: [{name: app, login: true, connection_limit: 5}, {name: old}]
        memberships: [{role: s_ro, members: app}]
        grants:
          - {role: old, privileges: SELECT, object: {type: table, schema: s, name: t}}
          - {role: PUBLIC, privileges: TEMPORARY, object: {type: database}, state: absent}
    """
    db.converge(manifest, login_user="dbo")
    assert db.acl("s.t") == {f"dbo={db.full}/dbo", "s_ro=r/dbo", "old=r/dbo"}
    assert db.defaults()["dbo", "s", "r"] == {"s_ro=r/dbo"}
    assert db.members("s_ro") >= {"app"}


def test_superuser_can_come_from_session_role(db: Database) -> None:
    db.sql("CREATE ROLE root SUPERUSER; CREATE ROLE lo LOGIN NOINHERIT; GRANT root TO lo; CREATE ROLE o")
    db.sql(
        "CREATE SCHEMA s AUTHORIZATION o; CREATE TABLE s.t (a int); ALTER TABLE s.t OWNER TO o; CREATE ROLE x; GRANT SELECT ON s.t TO x"
    )
    db.converge(
        """
        roles: [{name: r, login: true}, {name: o}]
        schemas: [{name: s, owner: o}, {name: n, owner: o}]
        grants: [{role: r, privileges: [SELECT], object: {type: table, schema: s, name: t}}]
        default_privileges: [{owner: o, schema: n, grant: [{role: r, privileges: [SELECT], on_type: table}]}]
        """,
        login_user="lo",
        session_role="root",
    )
    assert db.acl("s.t") == {f"o={db.full}/o", "r=r/o"}


# Stock servers with the roles of a service. test_service_admins.py covers the behavior of services.


class Service(NamedTuple):
    """The provider's superuser, the role that it grants to administrators, and a role for a feature."""

    superuser: str
    administrators: str
    feature: str


SERVICES = [
    pytest.param(Service("rdsadmin", "rds_superuser", "rds_iam"), id="rds"),
    pytest.param(Service("cloudsqladmin", "cloudsqlsuperuser", "cloudsqliamuser"), id="cloudsql"),
    pytest.param(Service("azuresu", "azure_pg_admin", "azure_pg_admin"), id="azure"),
]


def imitate_service(db: Database, service: Service) -> None:
    """Create the service's roles, and an administrator called master who owns the database and a schema."""
    admin = " WITH ADMIN OPTION" if db.version < 16 else " WITH ADMIN TRUE"
    db.sql(
        f"CREATE ROLE {service.superuser} SUPERUSER LOGIN; CREATE ROLE {service.administrators} CREATEROLE CREATEDB",
        "CREATE ROLE master LOGIN CREATEROLE CREATEDB",
        f"SET ROLE {service.superuser}; GRANT {service.administrators} TO master; GRANT pg_monitor TO "
        f"{service.administrators}{admin}; RESET ROLE; ALTER DATABASE {db.name} OWNER TO master",
    )
    if service.feature != service.administrators:
        db.sql(f"CREATE ROLE {service.feature}; GRANT {service.feature} TO {service.administrators}{admin}")
    db.sql("REVOKE EXECUTE ON FUNCTION pg_control_system() FROM PUBLIC")


MANAGED = """
    roles: [{name: readers}, {name: app, login: true}, {name: owner}]
    memberships:
      - {role: [readers, pg_monitor], members: app}
      - {role: owner, members: master}
    schemas: [{name: shop, owner: owner}]
    grants: [{role: readers, privileges: USAGE, object: {type: schema, name: shop}}]
    default_privileges: [{owner: owner, schema: shop, grant: [{role: readers, privileges: SELECT, on_type: table}]}]
"""


@pytest.mark.parametrize("service", SERVICES)
def test_administrator_of_a_service_manages_everything(db: Database, service: Service) -> None:
    imitate_service(db, service)
    provider = db.edges(service.administrators)
    result = db.converge(MANAGED, login_user="master")
    assert db.members("readers") >= {"app"}
    assert ("owner", "shop", "r") in db.defaults()
    assert db.edges(service.administrators) == provider
    names = (service.superuser, service.administrators, service.feature)
    statements = [statement.partition(" GRANTED BY ")[0] for statement in result.sql]
    # PostgreSQL would also choose this role as grantor if the login has ADMIN OPTION through it.
    assert not [statement for statement in statements for name in names if f'"{name}"' in statement]


@pytest.mark.parametrize("service", SERVICES)
def test_memberships_granted_by_the_provider_are_kept(db: Database, service: Service) -> None:
    """This includes managed groups and groups with the provider's roles as members."""
    imitate_service(db, service)
    db.sql(f"ALTER ROLE {service.superuser} NOLOGIN NOSUPERUSER")  # Otherwise, it is ordinary on a stock server.
    db.converge("roles: [{name: app}, {name: dba}]", login_user="master")
    db.sql(f"GRANT app TO {service.administrators}, {service.superuser}; GRANT {service.administrators} TO dba")
    before = db.edges()
    result = db.changes_nothing("roles: [{name: app}, {name: dba}]", login_user="master")
    assert db.edges() == before
    assert {change["role"] for change in result.find_skipped(reason="provider")} == {
        service.administrators,
        service.superuser,
    }
    assert {change["role"] for change in result.find_skipped(reason="unmanaged_membership")} == {"dba"}


@pytest.mark.parametrize("service", SERVICES)
def test_provider_roles_are_not_changed(db: Database, service: Service) -> None:
    """Even in authoritative mode, they keep their attributes and every privilege that no entry mentions."""
    imitate_service(db, service)
    db.sql(
        f"CREATE SCHEMA shop AUTHORIZATION master; GRANT USAGE ON SCHEMA shop TO {service.administrators}; "
        f"COMMENT ON ROLE {service.administrators} IS 'by the provider'"
    )
    result = db.changes_nothing("schemas: [{name: shop}]", login_user="master")
    assert {change["role"] for change in result.find_skipped(reason="provider")} == {service.administrators}


@pytest.mark.slow
@pytest.mark.each_version
@pytest.mark.parametrize("service", SERVICES)
def test_feature_role_is_granted_if_the_service_allows_it(db: Database, service: Service) -> None:
    imitate_service(db, service)
    manifest = (
        f"roles: [{{name: app, login: true}}]\nmemberships: [{{role: {service.feature}, members: [{{name: app}}]}}]"
    )
    if service.feature == service.administrators and db.version >= 16:
        # The administrator has no ADMIN OPTION on its own group.
        db.fails(manifest, "insufficient_privilege", service.feature, "ADMIN OPTION", login_user="master")
    else:
        db.converge(manifest, login_user="master")
        assert "app" in db.members(service.feature)


@pytest.mark.slow
@pytest.mark.parametrize("service", SERVICES)
def test_passwords_work_without_access_to_pg_authid(db: Database, service: Service) -> None:
    """The fingerprint shows whether a password has changed."""
    imitate_service(db, service)
    manifest = {"roles": [{"name": "app", "login": True, "password": "s3cret"}]}
    options = {"fingerprint_key": "k" * 32, "login_user": "master", "state_db": db.name}
    with db.statements() as sent:
        for update in ("on_change", "on_drift"):
            result = db.reconcile(manifest, update_password=update, **options)
            assert not result.failed, result
            assert bool(result.sql) is (update == "on_change")
    assert not [statement for statement in sent if "FROM pg_authid" in statement or "FROM pg_shadow" in statement]
    db.fails(
        {"roles": [{"name": service.superuser, "login": True, "superuser": True, "password": "s3cret"}]},
        "insufficient_privilege",
        service.superuser,
        "superuser",
        **options,
    )


RDS = Service("rdsadmin", "rds_superuser", "rds_iam")


@pytest.mark.versions(min=16)
@pytest.mark.parametrize("cluster", [False, True])
def test_first_check_lists_every_prerequisite(db: Database, cluster: bool) -> None:
    imitate_service(db, RDS)
    manifest = {"roles": [{"name": "own"}, {"name": "app", "login": True}], "schemas": [{"name": "s", "owner": "own"}]}
    options: dict[str, Any] = {"login_user": "master", "passwords": {"app": "un-guess-able-7"}}
    if cluster:
        options["databases"] = {f"{db.name}*": {}}
    first = db.reconcile(manifest, check=True, **options)
    assert first.error_code == "fingerprint_key_missing"
    assert [
        word
        for word in ("fingerprint_key", "state_db", "createrole_self_grant")
        if word not in first.msg + first.suggested_sql
    ] == []

    with db.connect("master") as master:
        master.execute("ALTER ROLE master SET createrole_self_grant = 'set, inherit'")
        master.execute("CREATE DATABASE access_state")
    second = db.reconcile(manifest, state_db="access_state", fingerprint_key="k-0123456789abcdef0123", **options)
    assert (second.failed, second.changed) == (False, True)


@pytest.mark.versions(min=16)
def test_iam_login_needs_an_admin_login_that_uses_iam(db: Database) -> None:
    imitate_service(db, RDS)
    manifest = "roles: [{name: analyst, login: true, member_of: rds_iam}]"
    db.sql("REVOKE rds_iam FROM rds_superuser")
    result = db.reconcile(manifest, check=True, login_user="master")
    assert (result.error_code, result.problems[0]["roles"]) == ("self_protection", ["master", "analyst", "rds_iam"])
    db.sql("GRANT rds_iam TO master WITH ADMIN OPTION")
    db.converge(manifest, login_user="master")


def test_untouched_export_reports_nothing_about_the_provider(db: Database) -> None:
    imitate_service(db, RDS)
    db.sql("GRANT rds_superuser TO postgres, rdsadmin")
    result = db.reconcile(db.run_export(login_user="master").manifest, login_user="master")
    assert result.summary[1:] == [] and {item["reason"] for item in result.skipped_changes} == {"provider"}


def test_provider_login_is_reported_only_once_it_owns_something(service: Callable[[Imitation], Database]) -> None:
    db = service(CREATOR_IS_MEMBER)
    db.sql("CREATE ROLE cloudsqlagent LOGIN IN ROLE cloudsqlsuperuser; CREATE SCHEMA s AUTHORIZATION cloudsqlsuperuser")
    manifest = {"roles": [{"name": "bi"}], "schemas": [{"name": "s"}], "grants": [grant("bi", "SELECT", "s")]}

    def list_reported() -> list[list[str]]:
        findings = db.converge(manifest, login_user="master").findings
        return [each["roles"] for each in findings if each["code"] == "default_privileges_skipped"]

    assert list_reported() == []
    db.sql("CREATE SEQUENCE s.n; ALTER SEQUENCE s.n OWNER TO cloudsqlagent")
    assert list_reported() == [["cloudsqlagent"]]


@pytest.mark.versions(min=16)
def test_creator_loses_nothing_with_a_dropped_role(db: Database) -> None:
    db.sql("CREATE ROLE master LOGIN CREATEROLE; SET ROLE master; CREATE ROLE old LOGIN; RESET ROLE")
    result = db.converge("retirements: [{role: old}]", login_user="master")
    assert [change["roles"] for change in result.access_changes] == [["old"]]


def test_service_that_rejects_verifiers_gets_a_hint(db: Database) -> None:
    """An event trigger stands in for Neon, which sends this message at COMMIT."""
    db.add_event_trigger("RAISE 'Neon only supports being given plaintext passwords'")
    result = db.reconcile("grants: [{role: PUBLIC, privileges: CREATE, object: {type: schema, name: public}}]")
    assert "password_encryption: server" in result.msg.partition("Hint: ")[2]
