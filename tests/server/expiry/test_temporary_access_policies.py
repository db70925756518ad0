# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""A plan warns about a temporary_access policy if, and only if, requests would fail or be useless after its apply."""

from __future__ import annotations

import re
from typing import Any, NamedTuple

import pytest
import yaml

from tests.support.harness import Database, Result, paste
from tests.support.state_store import SOON, AdminLogin, pass_expiries

REFUSED = "temporary_access_unusable"
NO_CONNECT = "member_cannot_connect"
CODES = (REFUSED, NO_CONNECT, "privileges_unchecked")

TABLES = {"type": "table", "schema": "s", "name": "*"}
ORDERS = {**TABLES, "name": "orders"}


def entry(privileges: Any, target: dict[str, str] | None = None, role: str = "fixer", **more: Any) -> dict[str, Any]:
    return {"role": role, "privileges": privileges, "object": target or ORDERS, **more}


def declare(*grants: dict[str, Any], fixer: dict[str, Any] | None = None, **sections: Any) -> dict[str, Any]:
    """Return a manifest that makes pat eligible for a group with UPDATE on a table and with further grants."""
    roles = [
        {"name": "fixer", "temporary_access": {"eligible": "pager", "max_duration": "8h"}, **(fixer or {})},
        {"name": "pager"},
        {"name": "pat", "login": True, "member_of": "pager"},
    ]
    return {"roles": roles, "grants": [entry("UPDATE"), *grants], **sections}


class Shop(NamedTuple):
    """Runs tasks for one database, or for a cluster."""

    db: Database
    admin: dict[str, Any]
    on_cluster: bool

    def arrange(self, manifest: dict[str, Any]) -> dict[str, Any]:
        if not self.on_cluster:
            return {"manifest": manifest, **self.admin}
        shared = {key: value for key, value in manifest.items() if key in ("roles", "memberships", "retirements")}
        own = {key: value for key, value in manifest.items() if key not in shared}
        return {"manifest": shared, "databases": {self.db.name: own, "crm": {}}, "login_db": None, **self.admin}

    def request(self, manifest: dict[str, Any], **options: Any) -> Result:
        request = {"group": "fixer", "member": "pat", "duration": "1h", "reason": "outage"}
        return self.db.temporary_access(**request, **self.arrange(manifest), **options)

    def apply(self, manifest: dict[str, Any]) -> list[dict[str, Any]]:
        """Return the warnings on which a reviewer, the apply of the reviewer's plan, and the next run agree."""
        options = self.arrange(manifest)
        reviewer = {"login_user": "reviewer", "plan_for": self.admin.get("login_user", "postgres")}
        results = [self.db.reconcile(check=True, **{**options, **reviewer})]
        results.append(self.db.reconcile(approve=results[0].get("plan_digest", ""), **options))
        results.append(self.db.reconcile(**options))
        assert not any(result.failed for result in results) and not results[-1].changed, results
        found = [[each for each in result.findings if each["code"] in CODES] for result in results]
        assert found[0] == found[1] == found[2]
        assert all(each["severity"] == "warning" and each["hint"] and "fixer" in each["roles"] for each in found[0])
        return found[0]


@pytest.fixture(params=[pytest.param(False, marks=pytest.mark.slow(ci=False)), True], ids=["database", "cluster"])
def shop(db: Database, admin_login: AdminLogin, request: pytest.FixtureRequest) -> Shop:
    db.sql("CREATE ROLE owner; CREATE ROLE fixer; CREATE ROLE team; CREATE ROLE reviewer LOGIN")
    db.sql(f"CREATE DATABASE crm {db.cluster.template}", f"ALTER DATABASE {db.name} OWNER TO owner")
    db.sql("CREATE SCHEMA s AUTHORIZATION owner; CREATE TABLE s.orders (id int); ALTER TABLE s.orders OWNER TO owner")
    admin = admin_login("fixer", "team")
    if admin:
        db.sql("GRANT owner, pg_signal_backend, pg_read_all_stats TO adm")
    assert db.reconcile({"roles": [{"name": "reviewer", "external": True, "state_reader": True}]}, **admin).changed
    return Shop(db, admin, request.param)


class Case(NamedTuple):
    """Statements and a manifest with which requests fail, the cause, and a manifest with which they succeed."""

    setup: str
    broken: dict[str, Any]
    cause: str
    repaired: dict[str, Any] = declare(schemas=[{"name": "s"}], fixer={"member_of": []})


TRIGGER_FUNCTION = """
CREATE FUNCTION s.f() RETURNS trigger SECURITY DEFINER LANGUAGE plpgsql AS 'BEGIN END';
ALTER FUNCTION s.f() OWNER TO owner; REVOKE ALL ON FUNCTION s.f() FROM PUBLIC
"""
FUNCTION = {"type": "function", "schema": "s", "name": "f()"}
NO_WRITES = [{"role": "pat", "may_not": "write"}]

CASES = {
    "all": Case("", declare(entry("ALL", TABLES)), "TRIGGER on future tables"),
    "column": Case("", declare(entry("REFERENCES", columns=["id"])), "REFERENCES on table s.orders"),
    "grant option": Case("", declare(entry("SELECT", with_grant_option=True)), "SELECT with grant option"),
    "undeclared": Case(
        "GRANT TRIGGER ON s.orders TO fixer", declare(fixer={"privilege_reconciliation": "additive"}), "TRIGGER"
    ),
    "parent": Case("GRANT TRIGGER ON s.orders TO team", declare(fixer={"member_of": "team"}), '"team" has TRIGGER'),
    "trigger function": Case(TRIGGER_FUNCTION, declare(entry("EXECUTE", FUNCTION)), "trigger function s.f()"),
    "schema": Case(
        "GRANT fixer TO owner",
        declare(schemas=[{"name": "own", "owner": "fixer"}], memberships=[{"role": "fixer", "members": "owner"}]),
        "owns 1 object",
        declare(schemas=[{"name": "own", "owner": "owner"}], memberships=[{"role": "fixer", "members": "owner"}]),
    ),
    "admin option": Case("", declare(fixer={"member_of": [{"name": "team", "admin": True}]}), "ADMIN OPTION"),
    "assertion": Case("", declare(assertions=NO_WRITES), '"pat" has UPDATE on s.orders'),
}  # fmt: skip


@pytest.mark.parametrize("name", [pytest.param(name, marks=[pytest.mark.smoke] * (name == "all")) for name in CASES])
def test_plan_predicts_the_refusal(shop: Shop, name: str) -> None:
    case = CASES[name]
    shop.db.sql(*filter(None, [case.setup]))
    (warning,) = shop.apply(case.broken)
    assert warning["code"] == REFUSED and case.cause in warning["message"]
    (problem,) = shop.request(case.broken).problems
    assert case.cause in problem["message"]

    assert shop.apply(case.repaired) == []
    granted = shop.request(case.repaired)
    assert granted.changed and granted.warnings == [], granted
    assert shop.apply(case.repaired) == []


def test_plan_predicts_that_a_request_would_open_the_rows_of_a_view(shop: Shop) -> None:
    shop.db.sql(
        """CREATE ROLE pat LOGIN; ALTER TABLE s.orders ENABLE ROW LEVEL SECURITY; GRANT SELECT ON s.orders TO pat;
        CREATE POLICY unfiltered ON s.orders TO fixer USING (true);
        CREATE VIEW s.report AS TABLE s.orders; ALTER VIEW s.report OWNER TO pat; GRANT SELECT ON s.report TO team"""
    )
    (warning,) = shop.apply(declare())
    (problem,) = shop.request(declare()).problems
    assert warning["objects"] == problem["objects"] == ["s.report"] and warning["hint"] == problem["hint"]

    shop.db.sql("ALTER VIEW s.report OWNER TO team")
    assert shop.apply(declare()) == []
    assert shop.request(declare()).changed


@pytest.mark.slow
@pytest.mark.each_version
def test_new_group_is_checked_by_the_rules_of_its_version(shop: Shop) -> None:
    shop.db.sql("DROP ROLE fixer")
    manifest = declare(entry("CREATE", {"type": "schema", "name": "s"}))
    assert bool(shop.apply(manifest)) == shop.request(manifest).failed == (shop.db.version < 16)


@pytest.mark.slow(ci=False)
def test_privileges_on_the_database_are_reported_once(shop: Shop) -> None:
    database = {"type": "database", "name": shop.db.name}
    (warning,) = shop.apply(declare(entry("TEMPORARY", database)))
    assert f"TEMPORARY on database {shop.db.name}" in warning["message"]
    assert shop.apply(declare({**entry("TEMPORARY", database, state="absent"), "role": ["fixer", "PUBLIC"]})) == []


@pytest.mark.slow(ci=False)
def test_reserved_parent_and_ownership_from_a_retirement(shop: Shop) -> None:
    shop.db.sql("GRANT pg_write_all_data TO team; GRANT team TO fixer; GRANT USAGE, CREATE ON SCHEMA s TO fixer")
    (warning,) = shop.apply(declare(schemas=[{"name": "s"}]))
    assert "pg_write_all_data" in warning["message"]
    shop.db.sql("REVOKE team FROM fixer; CREATE ROLE old; CREATE SCHEMA attic AUTHORIZATION old")
    manifest = declare(retirements=[{"role": "old", "reassign_owned_to": "fixer"}])
    (warning,) = shop._replace(admin={"state_owner": shop.admin.get("login_user")}).apply(manifest)
    assert "owns 1 object" in warning["message"]


@pytest.mark.slow(ci=False)
@pytest.mark.parametrize("admin_login", ["superuser"], indirect=True)
def test_transfer_of_objects_is_predicted(shop: Shop) -> None:
    shop.db.sql("GRANT fixer TO owner; CREATE TABLE s.own (); ALTER TABLE s.own OWNER TO fixer")
    members = [{"role": "fixer", "members": "owner"}]
    assert shop.apply(declare(memberships=members))
    enforced = [{"name": "s", "owner": "owner", "enforce_owner": True}]
    assert shop.apply(declare(memberships=members, schemas=enforced)) == []


def test_ordinary_function_predicts_no_refusal(shop: Shop) -> None:
    shop.db.sql("CREATE FUNCTION s.f() RETURNS int RETURN 1; ALTER FUNCTION s.f() OWNER TO owner")
    assert shop.apply(declare(entry("EXECUTE", FUNCTION))) == []


@pytest.mark.slow(ci=False)
def test_databases_outside_the_task_count(shop: Shop) -> None:
    db = shop.db
    db.sql(f"CREATE DATABASE staging {db.cluster.template}")
    staging = db.connect(dbname="staging")
    staging.execute("CREATE TABLE t (); GRANT SELECT, TRIGGER ON t TO fixer")
    (warning,) = shop.apply(declare())
    assert 'TRIGGER on table public.t in database "staging"' in warning["message"]
    staging.execute("REVOKE TRIGGER ON t FROM fixer")

    # A copy from which the on-call engineers are locked out matters only if the admin login cannot read it.
    db.sql("REVOKE CONNECT ON DATABASE staging FROM PUBLIC; GRANT CONNECT ON DATABASE staging TO reviewer")
    warnings = shop.apply(declare())
    assert len(warnings) == shop.request(declare(), check=True).failed == bool(shop.admin)
    if warnings:
        paste(db, db.reconcile(**shop.arrange(declare())))
    assert shop.apply(declare()) == [] and shop.request(declare()).changed


def test_reviewer_that_cannot_read_a_database_does_not_predict_a_refusal(shop: Shop) -> None:
    db = shop.db
    assert shop.apply(declare()) == []
    db.sql(f"CREATE DATABASE staging OWNER owner {db.cluster.template}", "REVOKE ALL ON DATABASE staging FROM PUBLIC")
    db.connect(dbname="staging").execute("CREATE TABLE t (); GRANT SELECT ON t TO fixer")
    reviewer = {"login_user": "reviewer", "plan_for": shop.admin.get("login_user", "postgres")}
    plan = db.reconcile(check=True, **{**shop.arrange(declare()), **reviewer})
    assert [each["code"] for each in plan.findings if each["code"] in CODES] == ["privileges_unchecked"]


def test_expired_privilege_does_not_count_in_check_mode(shop: Shop) -> None:
    assert shop.apply(declare(entry("TRIGGER", until=SOON)))
    pass_expiries(shop.db)
    plan = shop.db.reconcile(check=True, **shop.arrange(declare()))
    assert plan.changed and plan.find_findings(REFUSED) == []


@pytest.mark.slow(ci=False)
@pytest.mark.parametrize("shop", [False, True], ids=["database", "cluster"], indirect=True)
@pytest.mark.parametrize("admin_login", ["createrole"], indirect=True)
@pytest.mark.each_version
def test_admin_login_that_could_not_grant_is_told_what_it_lacks(shop: Shop) -> None:
    shop.db.sql("REVOKE pg_signal_backend FROM adm; REVOKE fixer FROM adm")
    manifest = declare(fixer={"external": True})
    warnings = shop.apply(manifest)
    assert len(warnings) == (2 if shop.db.version >= 16 else 1) and shop.request(manifest).failed
    paste(shop.db, shop.db.reconcile(**shop.arrange(manifest)))
    assert shop.apply(manifest) == [] and shop.request(manifest).changed


def test_group_that_changes_authentication_is_reported(shop: Shop) -> None:
    shop.db.sql("CREATE ROLE rds_iam; GRANT rds_iam TO fixer")
    assert any("authenticates" in each["message"] and "pat" in each["roles"] for each in shop.apply(declare()))


@pytest.mark.slow(ci=False)
@pytest.mark.each_version
@pytest.mark.parametrize("inherit", [True, False], ids=["inherit", "noinherit"])
def test_missing_connect_is_reported_by_the_plan_and_the_request(shop: Shop, inherit: bool) -> None:
    db = shop.db
    db.sql(f"REVOKE CONNECT ON DATABASE {db.name}, crm FROM PUBLIC; GRANT CONNECT ON DATABASE crm TO reviewer, owner")
    db.sql(f"GRANT CONNECT ON DATABASE {db.name} TO reviewer")
    manifest = declare(entry("CONNECT", {"type": "database", "name": db.name}, "reviewer"))
    manifest["roles"][-1]["inherit"] = inherit
    (warning,) = shop.apply(manifest)
    assert (warning["code"], warning["roles"], warning["objects"]) == (NO_CONNECT, ["fixer", "pat"], [db.name])
    for options in ({"check": True}, {}, {}):
        result = shop.request(manifest, **options)
        assert [each["message"] for each in result.find_findings(NO_CONNECT)] == [warning["message"]], result

    (hinted,) = re.findall(r"\{.*\}", warning["hint"])
    manifest["grants"].append(yaml.safe_load(hinted))
    assert shop.apply(manifest) == []
    assert shop.request(manifest, renew=True).warnings == []
    db.connect("pat")


@pytest.mark.slow(ci=False)
@pytest.mark.each_version
def test_missing_connect_names_exactly_the_logins_that_lack_it(shop: Shop) -> None:
    db = shop.db
    db.sql(f"REVOKE CONNECT ON DATABASE {db.name} FROM PUBLIC; GRANT CONNECT ON DATABASE {db.name} TO reviewer")
    database = {"type": "database", "name": db.name}
    manifest = declare(entry("CONNECT", database, "reviewer"), entry("CONNECT", database, "own"))
    for name, inherit in {"own": True, "sam": True, "nia": False, "noa": False}.items():
        manifest["roles"].append({"name": name, "login": True, "member_of": "pager", "inherit": inherit})
    assert [each["roles"] for each in shop.apply(manifest)] == [["fixer", "nia", "noa", "pat", "sam"]]

    manifest["grants"].append(entry("CONNECT", database))
    assert [each["roles"] for each in shop.apply(manifest)] == ([["fixer", "nia", "noa"]] if db.version < 16 else [])


@pytest.mark.versions(min=16)
def test_login_can_get_connect_through_another_eligible_login(shop: Shop) -> None:
    db = shop.db
    db.sql(f"REVOKE CONNECT ON DATABASE {db.name} FROM PUBLIC; GRANT CONNECT ON DATABASE {db.name} TO reviewer")
    memberships = [{"role": "fixer", "members": {"name": "zoe", "inherit": False}}]
    manifest = declare(entry("CONNECT", {"type": "database", "name": db.name}, ["reviewer", "fixer"]))
    manifest["roles"].append({"name": "sam", "login": True, "member_of": "pager"})
    manifest["roles"].append({"name": "zoe", "login": True})
    assert shop.apply({**manifest, "memberships": [*memberships, {"role": "sam", "members": "zoe"}]}) == []


def test_task_for_roles_alone_reports_a_missing_connect(shop: Shop) -> None:
    db = shop.db
    assert shop.apply(declare()) == []
    db.sql(f"REVOKE CONNECT ON DATABASE {db.name} FROM PUBLIC")
    roles = {"roles": declare()["roles"]}
    options = {**shop.admin, "login_db": "postgres", **({"databases": {"crm": {}}} if shop.on_cluster else {})}
    request = {"group": "fixer", "member": "pat", "duration": "1h", "reason": "outage"}
    for result in (db.reconcile(roles, **options), db.temporary_access(roles, **request, **options)):
        assert [each["objects"] for each in result.find_findings(NO_CONNECT)] == [[db.name]], result
