# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Undeclared access that the admin login cannot remove stays, and fails the task after the rest is committed."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

import pytest
import yaml
from ansible_collections.pg_access.reconcile.plugins.plugin_utils._check_results import describe_failed_check

from tests.support.harness import Database, paste
from tests.support.leftovers import apply_with_leftovers, list_leftovers
from tests.support.output_files import OutputFiles
from tests.support.playbooks import play
from tests.support.reviews import REVIEWER, assert_same_plan
from tests.support.state_store import EXPIRED_ONLY, SOON, AdminLogin, pass_expiries
from tests.support.summaries import grant, write_playbook
from tests.support.tenants import Tenants

ADMIN: dict[str, Any] = {"login_user": "adm"}
LEAVER = {"name": "leaver", "login": False, "config": {}, "database_config": {}, "member_of": []}
OFFBOARDING: dict[str, Any] = {"roles": [LEAVER], "schemas": [{"name": "s"}]}

#: Any login can set this parameter for itself, but only a superuser can reset it in a session without PL/pgSQL.
OWN_SETTING = "DO 'BEGIN END'; SET LOCAL ROLE leaver; ALTER ROLE leaver SET plpgsql.extra_errors = shadowed_variables"
FOREIGN_TABLE = "CREATE TABLE s.foreign (a int, b int); GRANT USAGE ON SCHEMA s TO PUBLIC"
CAN_READ = "SELECT has_table_privilege(%s, %s, 'SELECT')"


@pytest.fixture(autouse=True)
def _create_leaver(db: Database) -> None:
    db.create_admin()
    db.sql(
        "SET ROLE adm; CREATE ROLE leaver LOGIN; CREATE ROLE bob; CREATE ROLE staff;"
        " CREATE SCHEMA s; CREATE TABLE s.pay (); GRANT SELECT ON s.pay TO leaver; RESET ROLE"
    )


def offboard(db: Database, manifest: dict[str, Any], leftovers: list[str], **options: Any) -> None:
    """Check that the leaver loses LOGIN despite the leftovers, and that the error's SQL leaves nothing to do."""
    options = {**ADMIN, **options}
    result = apply_with_leftovers(db, manifest, **options)
    assert list_leftovers(result) == leftovers
    assert db.attribute("leaver", "rolcanlogin") is False
    paste(db, result)
    assert describe_failed_check(db.changes_nothing(manifest, **options), drift=True) == ""


@pytest.mark.smoke
@pytest.mark.each_version
def test_login_cannot_block_its_own_offboarding_with_a_setting(db: Database) -> None:
    db.sql(OWN_SETTING)
    assert "shadowed_variables" not in json.dumps(db.reconcile(OFFBOARDING, check=True, diff=True, **ADMIN))
    offboard(db, OFFBOARDING, ["leaver keeps its setting of plpgsql.extra_errors"])
    assert db.value(CAN_READ, "leaver", "s.pay") is False


@pytest.mark.parametrize(
    ("setup", "leftover"),
    [
        ("ALTER ROLE leaver IN DATABASE {db} SET log_statement = none", "leaver keeps its setting of log_statement"),
        ("ALTER ROLE leaver BYPASSRLS CREATEROLE", "leaver keeps BYPASSRLS"),
        ("GRANT postgres TO leaver", "leaver keeps membership in postgres"),
        ("CREATE TABLE s.t (); GRANT SELECT ON s.t TO leaver", "leaver keeps SELECT on table s.t"),
        ("CREATE TABLE s.t (a int); GRANT UPDATE (a) ON s.t TO bob", "bob keeps UPDATE on table s.t (a)"),
        (
            "SET ROLE leaver; ALTER DEFAULT PRIVILEGES IN SCHEMA s GRANT SELECT ON TABLES TO bob; RESET ROLE",
            "bob keeps SELECT on future tables of leaver in schema s",
        ),
    ],
    ids=["database setting", "attribute", "membership", "privilege", "column", "default privilege"],
)
def test_rest_is_committed_and_the_sql_removes_the_leftover(db: Database, setup: str, leftover: str) -> None:
    db.sql(setup.format(db=db.name))
    offboard(db, OFFBOARDING, [leftover], approve=True)
    assert (db.value(CAN_READ, "leaver", "s.pay"), db.attribute("leaver", "rolcreaterole")) == (False, False)


def test_omitted_login_is_removed_although_another_omitted_attribute_stays(db: Database) -> None:
    db.sql("ALTER ROLE leaver BYPASSRLS")
    offboard(db, {"roles": [{"name": "leaver"}]}, ["leaver keeps BYPASSRLS"], approve=True)


def test_sql_keeps_declared_column_privileges(db: Database) -> None:
    db.sql(FOREIGN_TABLE, "GRANT SELECT, SELECT (a) ON s.foreign TO bob")
    manifest = {**OFFBOARDING, "roles": [LEAVER, {"name": "bob"}]}
    manifest["grants"] = [grant("bob", "SELECT", "s", "foreign", columns=["a"])]
    offboard(db, manifest, ["bob keeps SELECT on table s.foreign"], approve=True)
    assert db.column_acl("s.foreign", "a") == {"bob=r/postgres"}


@pytest.mark.versions(min=16)
def test_option_that_a_superuser_granted_is_a_leftover(db: Database) -> None:
    db.sql("GRANT staff TO bob WITH ADMIN OPTION")
    manifest = {**OFFBOARDING, "memberships": [{"role": "staff", "members": ["bob"]}]}
    offboard(db, manifest, ["bob keeps the ADMIN option of its membership in staff"])


@pytest.mark.versions(min=16)
@pytest.mark.parametrize("members", [[], ["bob"]], ids=["undeclared", "declared"])
def test_login_cannot_block_its_offboarding_by_granting_a_membership(db: Database, members: list[str]) -> None:
    db.sql("SET ROLE adm; GRANT staff TO leaver WITH ADMIN OPTION; SET ROLE leaver; GRANT staff TO bob; RESET ROLE")
    manifest = {**OFFBOARDING, "roles": [LEAVER, {"name": "staff"}]}
    manifest["memberships"] = [{"role": "staff", "members": members}]
    leftovers = [f"{name} keeps membership in staff" for name in ("bob", "leaver") if name not in members]
    offboard(db, manifest, leftovers)
    assert db.members("staff") - {"adm"} == set(members)


def test_login_cannot_block_its_offboarding_by_granting_to_an_ignored_role(
    db: Database, admin_login: AdminLogin
) -> None:
    db.sql(
        "GRANT USAGE ON SCHEMA s TO PUBLIC; GRANT SELECT, INSERT ON s.pay TO leaver WITH GRANT OPTION",
        "GRANT SELECT ON s.pay TO staff; SET ROLE leaver; GRANT SELECT ON s.pay TO bob; RESET ROLE",
    )
    manifest = {**OFFBOARDING, "ignore_roles": ["bob"]}
    options = {"login_user": "postgres", **admin_login(), "approve": True}
    result = apply_with_leftovers(db, manifest, **options)
    assert list_leftovers(result) == ["leaver keeps SELECT on table s.pay"]
    assert {entry for entry in db.acl("s.pay") or () if not entry.startswith("adm=")} == {
        "leaver=r*/adm",
        "bob=r/leaver",
    }
    paste(db, result)
    db.changes_nothing(manifest, **options)
    assert db.value(CAN_READ, "bob", "s.pay") is True


def test_login_cannot_block_its_offboarding_with_a_grant_that_cascade_would_miss(db: Database) -> None:
    db.sql(
        "GRANT USAGE ON SCHEMA s TO PUBLIC; GRANT SELECT ON s.pay TO leaver, staff WITH GRANT OPTION",
        "SET ROLE leaver; GRANT SELECT ON s.pay TO bob; SET ROLE adm; GRANT staff TO leaver; RESET ROLE",
    )
    manifest = {**OFFBOARDING, "roles": [{"name": "leaver", "login": False}, {"name": "staff", "external": True}]}
    manifest["grants"] = [grant("staff", "SELECT", "s", "pay", with_grant_option=True)]
    offboard(db, manifest, [f"{name} keeps SELECT on table s.pay" for name in ("bob", "leaver")], approve=True)


@pytest.mark.parametrize(
    ("setup", "sections"),
    [
        ("ALTER ROLE bob BYPASSRLS", {"roles": [LEAVER, {"name": "bob", "bypassrls": False}]}),
        ("ALTER ROLE leaver SUPERUSER", {}),
        ("GRANT SELECT ON s.foreign TO bob", {"grants": [grant("bob", "SELECT", "s", "foreign", state="absent")]}),
        ("GRANT SELECT ON s.foreign TO bob", {"retirements": [{"role": "bob"}]}),
        ("GRANT SELECT ON s.foreign TO bob", {"retirements": [{"role": "bob", "drop_owned": True}]}),
        ("SELECT", {"grants": [grant("bob", "SELECT", "s", "foreign")]}),
        ("SELECT", {"roles": [LEAVER, {"name": "bob", "config": {"log_statement": "all"}}]}),
    ],
    ids=["attribute", "login", "absent", "retirement", "drop owned", "grant", "setting"],
)
def test_any_other_missing_privilege_stops_the_run(db: Database, setup: str, sections: dict[str, Any]) -> None:
    db.sql(FOREIGN_TABLE, OWN_SETTING, setup)
    db.fails({**OFFBOARDING, **sections}, "insufficient_privilege", approve=True, **ADMIN)


@pytest.mark.versions(min=16)
def test_removal_that_a_declared_membership_requires_stops_the_run(db: Database) -> None:
    db.sql("GRANT staff TO bob")
    manifest = {"roles": [{"name": "bob", "member_of": []}, {"name": "staff", "member_of": ["bob"]}]}
    db.fails(manifest, "insufficient_privilege", 'its grantor "postgres"', **ADMIN)


@pytest.mark.versions(min=16)
def test_leftover_that_vanishes_with_its_role_does_not_fail_the_retirement(db: Database) -> None:
    db.sql("GRANT staff TO bob WITH ADMIN OPTION; GRANT staff TO leaver GRANTED BY bob; GRANT pg_monitor TO leaver")
    manifest = {
        "roles": [{"name": "staff"}],
        "memberships": [{"role": "staff", "members": [{"name": "bob", "admin": True}]}],
        "retirements": [{"role": "leaver", "drop_owned": True}],
    }
    assert list_leftovers(db.converge(manifest, approve=True, **ADMIN)) == []
    assert "leaver" not in db.roles()


@pytest.mark.versions(min=16)
def test_expired_membership_that_stays_is_a_leftover_and_keeps_its_record(db: Database) -> None:
    members = [{"name": name, "until": SOON} for name in ("bob", "leaver")]
    assert not db.reconcile({"memberships": [{"role": "staff", "members": members}]}, **ADMIN).failed
    db.sql("GRANT staff TO leaver")
    pass_expiries(db)
    for changed in (True, False):
        result = db.reconcile({}, **EXPIRED_ONLY, **ADMIN)
        assert (result.failed, result.changed) == (True, changed)
        assert list_leftovers(result) == ["leaver keeps membership in staff"]
    assert db.members("staff") - {"adm"} == {"leaver"}
    paste(db, result)
    assert not db.reconcile({}, **EXPIRED_ONLY, **ADMIN).failed


def test_access_changes_guards_assertions_and_undo_assume_that_the_leftover_stays(db: Database, tmp_path: Path) -> None:
    db.sql(FOREIGN_TABLE, "CREATE ROLE app LOGIN; GRANT SELECT ON s.foreign TO app")
    assertion = {"role": "app", "may_not": "read", "object": {"type": "table", "schema": "s", "name": "foreign"}}
    usage = {"role": "PUBLIC", "privileges": "USAGE", "object": {"type": "schema", "name": "s"}}
    manifest = {**OFFBOARDING, "grants": [usage]}
    assert db.reconcile(manifest, check=True).stopped_by_guard
    asserting = {**manifest, "assertions": [assertion]}
    assert not db.reconcile(asserting, check=True).find_findings("assertion_failed")
    assert db.reconcile(asserting, check=True, **ADMIN).find_findings("assertion_failed")

    before = db.acl("s.pay"), db.acl("s.foreign")
    result = apply_with_leftovers(db, manifest, output_dir=str(tmp_path), **ADMIN)
    assert {role for item in result.access_changes if item["lost"] for role in item["roles"]} == {"leaver"}
    db.runs(OutputFiles(tmp_path, db.name).undo, user="adm")
    assert (db.acl("s.pay"), db.acl("s.foreign")) == before


@pytest.mark.versions(min=16)
@pytest.mark.parametrize(
    "scope", [{}, {"login_db": "postgres", "databases": {"app*": {}}}], ids=["database", "cluster"]
)
def test_incomplete_directory_disables_nobody_whose_membership_stays(db: Database, scope: dict[str, Any]) -> None:
    def declare(*users: str) -> dict[str, Any]:
        return {"memberships": [{"role": "staff", "members": list(users), "manage_logins": True}]}

    users = [f"user{number}" for number in range(6)]
    count_logins = "SELECT count(*) FROM pg_roles WHERE rolname LIKE 'user_' AND rolcanlogin"
    options = {**ADMIN, **scope}
    assert db.reconcile(declare(*users), **options).changed
    db.sql(f"GRANT staff TO {', '.join(users)}; REVOKE staff FROM {', '.join(users)} GRANTED BY adm")

    assert db.reconcile(declare(), check=True, **options).stopped_by_guard
    assert db.reconcile(declare(), **options).error_code == "plan_too_large"
    assert db.value(count_logins) == 6
    # Those who were disabled earlier do not count again.
    for left in (4, 2):
        assert len(list_leftovers(apply_with_leftovers(db, declare(*users[:left]), **options))) == 6 - left
        assert db.value(count_logins) == left
    assert db.reconcile(declare(), **options).error_code == "plan_too_large"


def test_reviewer_gets_the_same_plan_and_a_new_leftover_does_not_make_it_stale(db: Database) -> None:
    db.sql(f"CREATE ROLE {REVIEWER} LOGIN; GRANT postgres TO leaver")
    reviewed = db.reconcile(OFFBOARDING, check=True, login_user=REVIEWER, plan_for="adm")
    assert_same_plan(reviewed, db.reconcile(OFFBOARDING, check=True, **ADMIN))
    assert list_leftovers(reviewed) == ["leaver keeps membership in postgres"]
    db.sql(OWN_SETTING)
    assert db.reconcile(OFFBOARDING, approve=reviewed.plan_digest, **ADMIN).sql == reviewed.sql


@pytest.mark.parametrize("roles", [[], [LEAVER]], ids=["only removals", "offboarding"])
def test_read_only_login_without_plan_for_previews_the_removals(db: Database, roles: list[Any]) -> None:
    db.sql(f"CREATE ROLE {REVIEWER} LOGIN", OWN_SETTING)
    manifest = {**OFFBOARDING, "roles": roles}
    preview = db.reconcile(manifest, check=True, login_user=REVIEWER)
    assert preview.sql == db.reconcile(manifest, check=True).sql != []
    assert preview.find_findings("apply_would_fail")


def test_owner_without_createrole_commits_the_rest(db: Database) -> None:
    db.sql(FOREIGN_TABLE, "GRANT SELECT ON s.foreign TO leaver; ALTER ROLE adm NOCREATEROLE")
    for changed in (True, False):
        assert apply_with_leftovers(db, {"schemas": [{"name": "s"}]}, approve=True, **ADMIN).changed is changed
    assert [db.value(CAN_READ, "leaver", table) for table in ("s.pay", "s.foreign")] == [False, True]


def test_many_leftovers_do_not_hide_the_plan(db: Database) -> None:
    names = [f"r{number}" for number in range(300)]
    db.sql(*(f"CREATE ROLE {name}" for name in names), FOREIGN_TABLE, f"GRANT ALL ON s.foreign TO {', '.join(names)}")
    result = db.reconcile(OFFBOARDING, check=True, **ADMIN)
    assert len(result.needs_attention) < 30
    assert any("280 more" in text for text in result.needs_attention)


@pytest.mark.slow
@pytest.mark.each_version
def test_cluster_task_commits_every_part(db: Database) -> None:
    tenants = Tenants(db, ADMIN)
    db.sql(OWN_SETTING)
    for name in tenants.names:
        tenants.execute(name, "GRANT SELECT ON s.t TO leaver")
    for name in ("t_a", "t_b"):
        db.connect(dbname=name).execute(f"CREATE TABLE s.{name} (); GRANT SELECT ON s.{name} TO leaver")
    manifest = {"roles": [LEAVER]}
    options = {**ADMIN, "login_db": None, "databases": {"t_*": {"schemas": [{"name": "s"}]}}}
    result = apply_with_leftovers(db, manifest, **options)
    assert len(list_leftovers(result)) == 3
    assert result.committed_databases == ["@cluster", *tenants.names]
    assert tenants.select("SELECT has_table_privilege('leaver', 's.t', 'SELECT')") == []

    again = apply_with_leftovers(db, manifest, **options)
    assert again.error_code == "insufficient_privilege"
    paste(db, again)
    result = db.reconcile(manifest, **options)
    assert not (result.failed or result.changed), result


@pytest.mark.slow(ci=False)
def test_playbooks_pass_the_pull_request_use_up_the_approval_and_report_drift(db: Database, tmp_path: Path) -> None:
    db.sql(OWN_SETTING)
    (tmp_path / "databases").mkdir()
    (tmp_path / "databases" / f"{db.name}.yml").write_text("schemas: [{name: s}]")
    (tmp_path / "cluster.yml").write_text(yaml.safe_dump({"roles": [LEAVER]}))
    write_playbook(tmp_path, {"manifest": "cluster.yml", "databases": "databases", "plan": "plan.json"})
    variables = ("-e", "manifest=cluster.yml databases=databases exclude_databases=postgres")

    played = play(db, tmp_path, "pg_access.reconcile.check_pull_request", *variables, PGUSER="adm")
    assert played.status == 0 and "Needs attention:\n  ! leftover: leaver keeps" in played.output, played.output
    assert "no approved plan" in play(db, tmp_path, "site.yml", PGUSER="adm").output
    assert db.attribute("leaver", "rolcanlogin") is True

    assert play(db, tmp_path, "site.yml", "--check", PGUSER="adm").status == 0
    played = play(db, tmp_path, "site.yml", PGUSER="adm")
    assert played.status == 2 and "RESET" in played.output, played.output
    assert db.attribute("leaver", "rolcanlogin") is False
    assert json.loads((tmp_path / "plan.json").read_text()) == {}
    played = play(db, tmp_path, "pg_access.reconcile.check_drift", *variables, PGUSER="adm")
    assert played.status == 2 and "leftovers remain" in played.output, played.output


@pytest.mark.versions(min=16)
def test_admin_option_stays_while_a_leftover_depends_on_it(db: Database) -> None:
    db.sql(
        "SET ROLE adm; CREATE ROLE lead; GRANT staff TO lead WITH ADMIN OPTION",
        "SET ROLE lead; GRANT staff TO bob; RESET ROLE",
    )
    manifest = {"roles": [LEAVER, {"name": "staff"}], "memberships": [{"role": "staff", "members": "lead"}]}
    has_option = "SELECT pg_has_role('lead', 'staff', 'MEMBER WITH ADMIN OPTION')"
    result = apply_with_leftovers(db, manifest, **ADMIN)
    assert db.attribute("leaver", "rolcanlogin") is False
    assert db.value(has_option)
    paste(db, result)
    db.changes_nothing(manifest, **ADMIN)
    assert not db.value(has_option)
