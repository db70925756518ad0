# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Manage the API roles of PostgREST and Supabase, and run their recipe in managed-services.md."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest
import yaml

from tests.support.harness import Database, Result
from tests.support.playbooks import read_fences

#: The roles and default privileges of a Supabase project. `dba` stands for its `postgres`, which is not a superuser.
PLATFORM = """
CREATE ROLE supabase_admin LOGIN SUPERUSER; CREATE ROLE supabase_auth_admin LOGIN NOINHERIT CREATEROLE;
CREATE ROLE dashboard_user; CREATE ROLE dba LOGIN CREATEROLE CREATEDB BYPASSRLS;
CREATE ROLE anon NOINHERIT; CREATE ROLE authenticated NOINHERIT; CREATE ROLE service_role NOINHERIT BYPASSRLS;
CREATE ROLE authenticator LOGIN NOINHERIT; GRANT anon, authenticated, service_role TO authenticator, dba;
ALTER ROLE anon SET statement_timeout = '3s';
GRANT USAGE ON SCHEMA public TO dba, anon, authenticated, service_role;
CREATE SCHEMA auth AUTHORIZATION supabase_admin; CREATE TABLE auth.users (); ALTER TABLE auth.users OWNER TO supabase_auth_admin;
CREATE SCHEMA storage AUTHORIZATION supabase_admin; CREATE TABLE storage.objects ();
ALTER TABLE storage.objects OWNER TO supabase_admin; GRANT ALL ON storage.objects TO anon, authenticated, service_role;
GRANT USAGE ON SCHEMA auth, storage TO anon, authenticated, service_role
"""
DEFAULTS = "ALTER DEFAULT PRIVILEGES FOR ROLE dba, supabase_admin IN SCHEMA public GRANT ALL ON {} TO dba, anon, authenticated, service_role"
APPLICATION = """
SET ROLE dba; CREATE TABLE products (id serial); CREATE TABLE orders (id serial);
CREATE FUNCTION checkout() RETURNS int LANGUAGE sql AS 'SELECT 1'; RESET ROLE
"""
AS_DBA: dict[str, Any] = {"login_user": "dba"}
READ_PRODUCTS = {"privileges": "SELECT", "object": {"type": "table", "schema": "public", "name": "products"}}
PUBLIC_SCHEMA = {"schemas": [{"name": "public"}]}


@pytest.fixture
def project(db: Database) -> Database:
    db.sql(PLATFORM, f"ALTER DATABASE {db.name} OWNER TO dba")
    db.sql(*(DEFAULTS.format(kind) for kind in ("TABLES", "SEQUENCES", "FUNCTIONS")), APPLICATION)
    return db


def can(db: Database, role: str, privilege: str, table: str) -> bool:
    return bool(db.value("SELECT has_table_privilege(%s, %s, %s)", role, table, privilege))


def read_roles(db: Database) -> Any:
    return db.query("SELECT r::text FROM pg_roles AS r ORDER BY oid"), db.edges()


@pytest.mark.slow
@pytest.mark.each_version
def test_recipe(project: Database, tmp_path: Path) -> None:
    fences = read_fences("how-to/managed-services.md")
    position = [fence.file for fence in fences].index("access/api.yml")
    manifest = fences[position].text
    roles = read_roles(project)

    project.fails(manifest, "unsafe_plan", "authenticator", check_too=False, **AS_DBA)
    assert project.converge(manifest, approve=True, **AS_DBA).warnings == []

    assert read_roles(project) == roles
    assert can(project, "anon", "SELECT", "products")
    assert not can(project, "anon", "DELETE", "products")
    assert not project.value("SELECT has_function_privilege('anon', 'checkout()', 'EXECUTE')")
    assert can(project, "anon", "DELETE", "storage.objects")
    assert can(project, "service_role", "DELETE", "products")
    project.connect("authenticator").execute(
        "SET ROLE authenticated; INSERT INTO orders DEFAULT VALUES; SELECT checkout()"
    )
    project.sql("SET ROLE dba; CREATE TABLE later (); RESET ROLE")
    assert not can(project, "anon", "SELECT", "later")

    again = project.reconcile(manifest, **AS_DBA)
    assert (again.changed, again.warnings) == (False, [])
    assert again.summary[1:3] == fences[position + 1].text.replace("postgres", "dba").splitlines()[1:]
    project.export(tmp_path)


def test_superuser_also_revokes_the_default_privileges_of_the_provider(project: Database) -> None:
    project.converge({**PUBLIC_SCHEMA, "grants": [{"role": "anon", **READ_PRODUCTS}]}, approve=True)
    assert not can(project, "anon", "DELETE", "products")
    assert "anon=" not in str(project.defaults())
    assert "service_role=" in str(project.defaults())


def test_privileges_outside_managed_schemas_are_reported_as_for_a_declared_role(project: Database) -> None:
    result = project.reconcile({"grants": [{"role": "anon", **READ_PRODUCTS}]}, **AS_DBA)
    assert not result.changed
    statements = [item["sql"] for item in result.find_skipped(reason="unmanaged_privilege")]
    assert any("DELETE" in text and '"products"' in text for text in statements)
    assert any('"storage"."objects"' in text for text in statements)
    assert all(text.endswith('FROM "anon"') for text in statements)


def test_summary_names_the_role_whose_last_grant_was_deleted(project: Database) -> None:
    project.converge({**PUBLIC_SCHEMA, "grants": [{"role": "anon", **READ_PRODUCTS}]}, approve=True, **AS_DBA)
    result = project.changes_nothing(PUBLIC_SCHEMA, **AS_DBA)
    assert "anon, authenticated, service_role keep undeclared privileges in schema public" in result.summary[1]


def test_profile_manages_the_privileges_of_an_api_role_but_not_its_attributes(project: Database) -> None:
    roles = read_roles(project)
    manifest = """
        role_pattern: "{profile}"
        profiles: {service_role: {grants: [{privileges: SELECT, object: {type: table, name: "*"}}]}}
        schemas: [{name: public, profiles: service_role}]
    """
    project.converge(manifest, approve=True)
    assert not can(project, "service_role", "DELETE", "products")
    assert read_roles(project) == roles


def test_export_of_a_new_project_changes_nothing(project: Database, tmp_path: Path) -> None:
    exported = yaml.safe_load(project.export(tmp_path, **AS_DBA)["yaml"])
    assert project.changes_nothing(exported, **AS_DBA).warnings == []


def list_open(result: Result) -> list[tuple[str, ...]]:
    """Return the role and the objects of each finding about open access."""
    return [(*finding["roles"], *finding["objects"]) for finding in result.find_findings("access_open")]


@pytest.mark.parametrize("login", ["dba", "postgres"])
@pytest.mark.parametrize(("scope", "name"), [({}, "checkout"), (PUBLIC_SCHEMA, "*")], ids=["name", "wildcard"])
def test_exclusive_fails_until_the_clients_lose_the_privilege(
    project: Database, login: str, scope: dict[str, Any], name: str
) -> None:
    execute = {"privileges": "EXECUTE", "object": {"type": "function", "schema": "public", "name": name}}
    manifest = {**scope, "grants": [{"role": "supabase_auth_admin", **execute, "exclusive": True}]}
    clients = ["anon", "authenticated"]
    can_execute = "SELECT has_function_privilege(%s, 'checkout()', 'EXECUTE')"
    for check in (True, False, False):
        result = project.reconcile(manifest, check=check, approve=True, login_user=login)
        assert [each for each in list_open(result) if "future" not in each[1]] == [
            (role, "function public.checkout()") for role in clients
        ]
    assert (result.error_code, result.problems[0]["path"]) == ("access_open", "grants[0]")
    assert project.value(can_execute, "anon")

    manifest["grants"].append({"role": clients, **execute, "state": "absent"})
    assert list_open(project.converge(manifest, login_user=login)) == []
    assert [project.value(can_execute, role) for role in (*clients, "service_role")] == [False, False, True]
    assert can(project, "anon", "DELETE", "products")


@pytest.mark.parametrize("login", ["dba", "postgres"])
def test_exclusive_column_fails_for_clients_and_declared_provider_roles(project: Database, login: str) -> None:
    manifest: dict[str, Any] = {
        "grants": [{"role": "authenticated", **READ_PRODUCTS, "columns": "id", "exclusive": True}]
    }
    column = "table public.products (id)"
    assert list_open(project.reconcile(manifest, login_user=login)) == [("anon", column)]

    manifest["roles"] = [{"name": "service_role", "external": True}]
    manifest["grants"].append({"role": "anon", **READ_PRODUCTS, "state": "absent"})
    assert list_open(project.reconcile(manifest, login_user=login)) == [("service_role", column)]
    assert (can(project, "anon", "SELECT", "products"), can(project, "anon", "SELECT", "orders")) == (False, True)


def test_advice_for_a_clients_column_privilege_keeps_its_other_columns(project: Database) -> None:
    project.sql("ALTER TABLE products ADD cost int; REVOKE ALL ON products FROM anon")
    project.sql("GRANT SELECT (id, cost) ON products TO anon")
    cost = {**READ_PRODUCTS, "columns": "cost"}
    grants = [{"role": "authenticated", **cost, "exclusive": True}]
    assert list_open(project.reconcile({"grants": grants}, **AS_DBA)) == [("anon", "table public.products (cost)")]

    grants.append({"role": "anon", **cost, "state": "absent"})
    assert project.converge({"grants": grants}, **AS_DBA).warnings == []
    can_read = "SELECT has_column_privilege('anon', 'products', %s, 'SELECT')"
    assert [project.value(can_read, column) for column in ("id", "cost")] == [True, False]
