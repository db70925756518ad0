# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Test that routine work needs no attention, that similar dangers do, and that each line says what to act on."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest

from tests.support.harness import Database, Result
from tests.support.new_service import BILLING, ON_DATABASE, NewService
from tests.support.state_store import AdminLogin
from tests.support.summaries import grant
from tests.support.tenants import Tenants


def list_dangers(result: Result) -> list[dict[str, Any]]:
    parts = [result.cluster, *result.databases.values()] if "cluster" in result else [result]
    return [item for part in parts for item in part["access_changes"] if item["dangerous"]]


def find_dangerous_roles(result: Result) -> set[str]:
    assert bool(result.needs_attention) == bool(list_dangers(result))
    return {role for item in list_dangers(result) for role in item["roles"]}


@pytest.mark.parametrize("schema", ["s", "public"])
def test_new_service_needs_no_attention(db: Database, admin_login: AdminLogin, schema: str) -> None:
    service = NewService(db, admin_login())
    service.roles.append({"name": "migrations", "login": True, "member_of": "billing_owner"})
    billing = {
        **BILLING,
        "schemas": [{"name": schema, "owner": "billing_owner"}],
        "grants": [*BILLING["grants"][:2], grant("app", "SELECT", schema)],
    }
    for check in (True, False):
        result = service.run(billing, check=check)
        assert (result.changed, result.needs_attention) == (True, [])
        assert len(result.find_findings("default_privileges_skipped")) <= 1

    # The same plan is not routine after the database has disappeared.
    db.sql("DROP DATABASE billing")
    assert find_dangerous_roles(service.run(billing, check=True)) == {"billing_owner", "migrations"}


def test_new_service_hides_no_danger(db: Database, admin_login: AdminLogin) -> None:
    db.sql("CREATE ROLE mallory LOGIN; CREATE ROLE boss CREATEROLE; CREATE ROLE shop_owner")
    db.sql(f"ALTER DATABASE {db.name} OWNER TO shop_owner")
    service = NewService(db, admin_login("mallory", "boss", "shop_owner"))
    roles, memberships = [*service.roles, {"name": "inner"}], service.memberships

    def plan(*added: dict[str, Any], billing: Any = None) -> set[str]:
        service.roles = [*roles, *(each for each in added if "name" in each)]
        service.memberships = [*memberships, *(each for each in added if "role" in each)]
        return find_dangerous_roles(service.run(billing, check=True))

    inner = {"role": "billing_owner", "members": ["inner"]}
    assert plan(inner) == set()
    assert plan(inner, {"role": "inner", "members": ["mallory"]}) == {"mallory"}
    assert "billing_owner" in plan({"role": "shop_owner", "members": ["billing_owner"]})
    assert plan(billing={**BILLING, "grants": []}) == {"PUBLIC"}
    assert plan(billing={**BILLING, "grants": [*BILLING["grants"], grant("PUBLIC", "SELECT", "s")]}) == {"PUBLIC"}
    create = {"role": "PUBLIC", "privileges": "CREATE", "object": {"type": "schema", "name": "public"}}
    assert plan(billing={**BILLING, "grants": [*BILLING["grants"], create]}) == {"PUBLIC"}
    if db.version >= 16:
        like_creator = {"name": "boss", "admin": True, "inherit": False, "set": False}
        assert plan({"role": "billing_owner", "members": [like_creator]}) == {"boss"}


def test_eligibility_for_the_owner_of_a_new_database_needs_attention(db: Database) -> None:
    db.sql("CREATE ROLE oncall")
    service = NewService(db, {})
    service.roles += [{"name": "oncall"}]
    service.roles[0] = {"name": "billing_owner", "temporary_access": {"eligible": "oncall", "max_duration": "1h"}}
    assert find_dangerous_roles(service.run(check=True)) == {"oncall"}


def test_trigger_on_the_table_of_another_role_needs_attention(db: Database, admin_login: AdminLogin) -> None:
    tenants = Tenants(db, admin_login())
    tenants.execute("t_a", "CREATE ROLE app LOGIN; CREATE ROLE legacy; CREATE SCHEMA empty")
    tenants.execute("t_b", "GRANT TRIGGER ON s.t TO legacy; GRANT USAGE ON SCHEMA s TO legacy")

    def plan(shared: dict[str, Any], *grants: dict[str, Any]) -> set[str]:
        result = tenants.run(shared, {"t_a": {"grants": list(grants)}, "t_b": {}}, check=True)
        assert result.changed
        return find_dangerous_roles(result)

    assert plan({}, grant("app", ["SELECT", "INSERT", "TRUNCATE"], "s")) == set()
    assert plan({}, grant("app", "ALL", "s", "t")) == {"app"}
    assert plan({}, grant("app", "TRIGGER", "empty")) == {"app"}
    assert plan({"memberships": [{"role": "legacy", "members": ["app"]}]}) == {"app"}


def test_owner_gains_trigger_without_a_line_of_its_own(db: Database) -> None:
    db.sql(
        "CREATE ROLE o; CREATE ROLE dev; CREATE SCHEMA s AUTHORIZATION o; SET ROLE o; CREATE TABLE s.t (); RESET ROLE"
    )
    result = db.reconcile({"memberships": [{"role": "o", "members": ["dev"]}]}, check=True)
    assert [item["action"] for item in list_dangers(result)] == ["privileged"]


def test_transferred_database_has_one_line_with_the_members_of_its_owner(db: Database) -> None:
    db.sql("CREATE ROLE bob; CREATE ROLE keeper; CREATE ROLE dev IN ROLE keeper")
    db.sql(f"ALTER DATABASE {db.name} OWNER TO bob")
    result = db.reconcile({"retirements": [{"role": "bob", "reassign_owned_to": "keeper"}]}, check=True)
    (item,) = [item for item in list_dangers(result) if db.name in item["text"]]
    assert item["roles"] == ["bob", "keeper", "dev"]


def test_guard_names_a_broken_view_and_its_readers(db: Database, admin_login: AdminLogin) -> None:
    db.sql(
        """CREATE ROLE rdsadmin SUPERUSER LOGIN; CREATE ROLE o; CREATE ROLE vo; CREATE ROLE bi LOGIN;
           CREATE SCHEMA s AUTHORIZATION o; CREATE TABLE s.t (); ALTER TABLE s.t OWNER TO o;
           CREATE VIEW public.v AS TABLE s.t; ALTER VIEW public.v OWNER TO vo;
           GRANT SELECT ON s.t TO vo; GRANT SELECT ON public.v TO bi"""
    )
    admin = admin_login()
    if admin:
        db.sql("GRANT o, vo TO adm")
    manifest = {"roles": [{"name": "vo"}, {"name": "bi", "login": True}], "schemas": [{"name": "s"}]}
    result = db.reconcile(manifest, check=True, **admin)
    assert result.stopped_by_guard
    assert result.needs_attention == ["guard: SELECT on view public.v will fail for bi"]
    assert not {"rdsadmin", "postgres"} & {role for item in result.access_changes for role in item["roles"]}

    db.sql("REVOKE SELECT ON public.v FROM bi")
    result = db.reconcile(manifest, **admin)
    assert result.error_code == "unsafe_plan"
    assert [each["message"] for each in result.problems] == ["SELECT on view public.v will fail for superusers"]


def test_backlog_line_leads_to_the_privileges(db: Database, tmp_path: Path) -> None:
    db.sql("CREATE ROLE etl; CREATE SCHEMA s; CREATE TABLE s.t (); GRANT SELECT ON s.t TO etl")
    roles = {"roles": [{"name": "etl", "privilege_reconciliation": "additive"}]}
    options: dict[str, Any] = {"databases": {db.name: {"schemas": [{"name": "s"}]}, "postgres": {}}, "check": True}
    result = db.reconcile(roles, output_dir=str(tmp_path), **options)
    (file,) = tmp_path.glob("*/*-backlog.yml")
    assert f"  = etl keeps 1 undeclared privilege (see {file.name} in output_dir)" in result.summary

    result = db.reconcile(roles, diff=True, **options)
    assert "  = etl keeps 1 undeclared privilege (listed with --diff)" in result.summary
    assert any("s.t" in diff.get("suppressed", "") for diff in result.diff)


def test_remaining_access_names_its_objects(db: Database) -> None:
    db.sql("CREATE ROLE bi; CREATE SCHEMA s; CREATE TABLE s.a (); CREATE TABLE s.b (); GRANT SELECT ON s.a TO PUBLIC")
    db.sql("GRANT USAGE ON SCHEMA s TO bi")
    connect = {"role": "bi", "privileges": "CONNECT", "object": ON_DATABASE, "state": "absent"}
    result = db.reconcile({"grants": [connect, grant("bi", "SELECT", "s", ["a", "b"], state="absent")]}, check=True)
    warnings = result.find_findings("access_open")
    assert [each["objects"] for each in warnings] == [[f"database {db.name}"], ["table s.a"]]
    assert all(each["objects"][0] in each["message"] for each in warnings)


def test_grant_is_not_called_redundant_for_access_that_the_plan_revokes(db: Database) -> None:
    db.sql("CREATE ROLE app LOGIN")
    connect = {"role": "app", "privileges": "CONNECT", "object": ON_DATABASE}
    closed = {**connect, "role": "PUBLIC", "state": "absent"}
    for grants, remark in (([connect], "PUBLIC)"), ([connect, closed], "PUBLIC, but only until this plan)")):
        result = db.reconcile({"grants": grants}, check=True)
        (item,) = [item for item in result.access_changes if item["action"] == "grant"]
        assert item["text"].endswith(f"(already held through {remark}")


def test_expired_password_is_reported_only_by_the_plan_that_sets_it(db: Database, admin_login: AdminLogin) -> None:
    tenants = Tenants(db, admin_login())
    tenants.execute("t_a", "CREATE ROLE old LOGIN")
    manifest = {"roles": [{"name": "old", "login": True, "password_valid_until": "2020-01-01T00:00:00Z"}]}
    for severities in (["warning"], []):
        result = tenants.run(manifest, {"t_*": {}})
        assert [each["severity"] for each in result.find_findings("password_expiry")] == severities


def test_role_has_one_line_for_the_built_in_privileges_of_public(db: Database) -> None:
    db.sql(
        """CREATE ROLE app LOGIN; CREATE TABLE public.t (); GRANT SELECT ON public.t TO PUBLIC;
           CREATE FUNCTION public.f() RETURNS int RETURN 1; CREATE SCHEMA s; GRANT USAGE ON SCHEMA s TO PUBLIC"""
    )
    result = db.access_info(roles=["app"])
    rows = [line.strip().partition("  ")[0] for line in result.summary[:-1]]
    assert rows == ["app", "schema information_schema, pg_catalog, s (3)", "table public.t", "built-in privileges"]
    assert "CONNECT, TEMPORARY on 1 database" in result.summary[-2] and "EXECUTE on 1 function" in result.summary[-2]
    assert "function" in {item["object"]["type"] for item in result.privileges}
    assert any("public.f()" in line for line in db.access_info(roles=["PUBLIC"]).summary)


def test_member_of_the_owner_is_listed_once_for_a_table(db: Database) -> None:
    db.sql(
        """CREATE ROLE o; CREATE ROLE readers; CREATE ROLE adm LOGIN IN ROLE o, readers; CREATE TABLE public.t ();
           ALTER TABLE public.t OWNER TO o; GRANT SELECT ON public.t TO readers"""
    )
    summary = db.access_info(tables=["public.t"]).summary
    assert [line.split()[0] for line in summary if line.startswith("  ")] == ["adm", "o", "readers"]
