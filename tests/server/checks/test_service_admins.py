# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Manage roles as a service admin, whichever way the disputed facts about managed services fall."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest
import yaml

from tests.support.harness import Database, Result
from tests.support.services import BEHAVIORS, CREATOR_IS_MEMBER, RDS, REFUSE_WAL_POSITION, STOCK_BEHAVIOR, Imitation
from tests.support.summaries import grant

Service = Callable[[Imitation], Database]

each_behavior = pytest.mark.parametrize("imitation", BEHAVIORS.values(), ids=BEHAVIORS)
since_16 = pytest.mark.versions(min=16)

BILLING = """
database_owner: billing_owner
roles:
  - {name: billing_owner}
  - {name: billing_migrations, login: true, member_of: billing_owner}
  - {name: billing_app, login: true, config: {statement_timeout: 30s}}
schemas: [{name: public}]
grants: [{role: billing_app, privileges: SELECT, object: {type: table, schema: public, name: "*"}}]
"""
CLUSTER = """
roles:
  - {name: new_owner, external: true}
  - {name: readers}
  - {name: fixer, temporary_access: {eligible: dana, max_duration: 8h}}
  - {name: bob, login: true}
  - {name: eve, login: true}
  - {name: dana, login: true, member_of: [readers, pg_monitor]}
memberships:
  - {role: billing_owner, members: master}
  - {role: readers, members: [{name: eve, admin: true}]}
retirements: [{role: leaver, reassign_owned_to: new_owner}]
"""
ON_CALL = "roles: [{name: dana, login: true}, {name: fixer, temporary_access: {eligible: dana, max_duration: 8h}}]"
REQUEST: dict[str, Any] = {"group": "fixer", "member": "dana", "duration": "1h", "reason": "outage"}
MEMBER = "roles: [{name: readers}, {name: bob, login: true, member_of: readers}]"
NO_MEMBER = "roles: [{name: readers}, {name: bob, login: true}]"


def as_master(db: Database, script: str) -> None:
    with db.connect("master") as session:
        for statement in script.split(";"):
            session.execute(statement)


def apply(db: Database, manifest: Any, **options: Any) -> Result:
    result = db.reconcile(manifest, login_user="master", **options)
    assert not result.failed, result.msg
    return result


def list_groups(db: Database, member: str) -> set[str]:
    return {edge[0] for edge in db.edges() if edge[1] == member}


@pytest.mark.slow
@pytest.mark.each_version
@pytest.mark.parametrize(
    "imitation",
    [pytest.param(each, id=name, marks=[pytest.mark.smoke] if each is RDS else []) for name, each in BEHAVIORS.items()],
)
def test_everyday_jobs(service: Service, imitation: Imitation, tmp_path: Path) -> None:
    db = service(imitation)
    as_master(db, "CREATE ROLE readers; CREATE ROLE new_owner; GRANT CREATE ON SCHEMA public TO new_owner")
    as_master(db, ";".join(f"CREATE ROLE {name} LOGIN" for name in ("bob", "eve", "leaver", "reviewer")))
    as_master(
        db,
        "GRANT readers TO bob, eve, leaver; GRANT new_owner TO master"
        + " WITH INHERIT TRUE, SET TRUE" * (db.version >= 16),
    )
    db.sql("CREATE TABLE notes (); ALTER TABLE notes OWNER TO leaver")
    if db.version >= 16:
        db.sql("ALTER ROLE master SET createrole_self_grant = 'set, inherit'")

    options: dict[str, Any] = {"databases": {"billing": yaml.safe_load(BILLING)}, "login_db": "postgres"}
    plan = db.reconcile(CLUSTER, check=True, login_user="reviewer", plan_for="master", **options)
    assert not plan.failed, plan.msg
    assert apply(db, CLUSTER, approve=plan.plan_digest, **options).sql == plan.sql
    assert db.members("readers") - {"master"} == {"dana", "eve"} and "leaver" not in db.roles()
    assert db.value("SELECT pg_has_role('eve', 'readers', 'MEMBER WITH ADMIN OPTION')")
    assert not db.value("SELECT pg_has_role('master', 'billing_app', 'USAGE')")

    assert db.temporary_access(ON_CALL, login_user="master", **REQUEST).changed and "dana" in db.members("fixer")
    db.state.execute("UPDATE role_reconcile.temporary_access SET until = now()")
    apply(db, "roles: [{name: dana, login: true, member_of: []}]", output_dir=str(tmp_path))
    assert list_groups(db, "dana") == set()
    (undo,) = tmp_path.rglob("*applied.sql")
    db.runs(undo, user="master")
    assert list_groups(db, "dana") == {"pg_monitor", "readers"}
    again = apply(db, CLUSTER, **options)
    assert (again.changed, again.find_findings("roles_unmanageable")) == (False, [])


@since_16
@each_behavior
def test_options_are_raised_and_lowered(service: Service, imitation: Imitation) -> None:
    db = service(imitation)
    as_master(db, "CREATE ROLE g; CREATE ROLE m")
    for value in (False, True, False):
        members = [{"name": "m", "inherit": value, "admin": value, "set": False}, "master"]
        for changed in (True, False):
            assert apply(db, {"memberships": [{"role": "g", "members": members}]}).changed is changed
        query = "SELECT pg_has_role('m', 'g', unnest(ARRAY['USAGE', 'MEMBER WITH ADMIN OPTION', 'SET']))"
        assert db.query(query) == [(value,), (value,), (False,)]


@since_16
@each_behavior
def test_undo_script_removes_new_roles_and_memberships(service: Service, imitation: Imitation, tmp_path: Path) -> None:
    db = service(imitation)
    before = db.snapshot()
    manifest = f"{MEMBER}\nmemberships: [{{role: readers, members: master}}]\nschemas: [{{name: s, owner: readers}}]"
    apply(db, manifest, output_dir=str(tmp_path))
    (undo,) = tmp_path.rglob("*applied.sql")
    db.runs(undo, user="master")
    assert db.snapshot() == before


@since_16
def test_new_service_without_the_membership_is_not_half_applied(service: Service) -> None:
    db = service(RDS)
    db.sql("ALTER ROLE master SET createrole_self_grant = 'set, inherit'")
    result = db.reconcile(NO_MEMBER, databases={"billing": yaml.safe_load(BILLING)}, login_user="master")
    assert result.failed and 'Declare "master" as a member of "billing_owner"' in result.text
    assert "billing_owner" not in db.roles()


@since_16
def test_parameter_is_set_and_reset_without_the_privilege(service: Service) -> None:
    db = service(RDS)
    apply(db, "roles: [{name: app, config: {log_statement: all, pgaudit.log: read}}]")
    apply(db, "roles: [{name: app, config: {pgaudit.log: read}}]")
    assert db.value("SELECT rolconfig FROM pg_roles WHERE rolname = 'app'") == ["pgaudit.log=read"]


@pytest.mark.each_version
def test_refused_parameter_is_named_but_a_login_cannot_block_its_offboarding(service: Service) -> None:
    db = service(STOCK_BEHAVIOR)
    manifest = "roles: [{name: app, config: {log_statement: all}}]"
    result = db.fails(manifest, "insufficient_privilege", check_too=False, login_user="master")
    assert result.statement in result.msg

    as_master(db, "CREATE ROLE app LOGIN")
    db.connect("app").execute("DO 'BEGIN END'; ALTER ROLE app SET plpgsql.extra_errors = 'all'")
    result = db.reconcile("roles: [{name: app, login: false, config: {}}]", login_user="master", approve=True)
    assert result.find_findings("leftover") and db.attribute("app", "rolcanlogin") is False


@since_16
@pytest.mark.parametrize("answer", ["error", "warning", "silence"])
def test_failed_revoke_is_rolled_back_and_has_a_way_out(service: Service, answer: str) -> None:
    db = service(STOCK_BEHAVIOR)
    as_master(db, "CREATE ROLE readers; CREATE ROLE bob LOGIN; CREATE TABLE salaries ()")
    db.sql("GRANT readers TO bob")
    if answer == "error":
        db.sql("REVOKE readers FROM master")
    if answer == "silence":
        db.sql("ALTER ROLE master SET imitation.ignore = 'REVOKE'")
    options: dict[str, Any] = {"login_user": "master", "grants": [grant("readers", "SELECT", "public", "salaries")]}
    code = "insufficient_privilege" if answer == "error" else "not_converged"
    result = db.fails(NO_MEMBER, code, check_too=False, approve=True, **options)
    assert 'REVOKE "readers" FROM "bob"' in result.msg and 'declare "bob" as a member of "readers"' in result.msg
    db.converge(MEMBER, **options)


@pytest.mark.slow(ci=False)
@since_16
def test_refused_expiry_does_not_delay_the_others(service: Service) -> None:
    db = service(RDS)
    members = [{"name": name, "until": "2099-01-01"} for name in "mn"]
    apply(db, {"roles": [{"name": name} for name in "ghmn"], "memberships": [{"role": ["g", "h"], "members": members}]})
    db.state.execute("UPDATE role_reconcile.entry_expiry SET until = '2020-01-01'")
    db.sql("""ALTER ROLE master SET imitation.ignore = 'REVOKE "g" FROM "m"'""")
    assert db.reconcile(None, reconciliation_mode="expired_only", login_user="master").failed
    assert (db.members("g"), db.members("h")) == ({"m"}, set())


@since_16
@pytest.mark.parametrize(
    ("extra", "is_tolerated"),
    [
        ("GRANT bob TO master WITH ADMIN OPTION", True),
        ("UPDATE pg_auth_members SET grantor = 'rds_superuser'::regrole WHERE member = 'bob'::regrole", True),
        ("UPDATE pg_auth_members SET grantor = 'other'::regrole WHERE member = 'bob'::regrole", False),
        ("GRANT readers TO bob GRANTED BY master", False),
        ("GRANT readers TO bob WITH ADMIN OPTION", False),
        ("GRANT bob TO other", False),
        ("GRANT bob TO rds_superuser", False),
        ("GRANT rds_superuser TO bob", False),
    ],
)
def test_verification_tolerates_only_two_differences(service: Service, extra: str, is_tolerated: bool) -> None:
    db = service(RDS)
    db.sql(
        "CREATE ROLE other; CREATE ROLE readers ADMIN master", f"ALTER ROLE master SET imitation.after = $${extra}$$"
    )
    result = db.reconcile(MEMBER, login_user="master")
    assert (result.error_code, "bob" in db.roles()) == (None if is_tolerated else "not_converged", is_tolerated)


@pytest.mark.each_version
@pytest.mark.parametrize("extra", ["GRANT readers TO master WITH ADMIN OPTION", "GRANT rds_superuser TO bob"])
def test_verification_tolerates_no_further_membership_of_existing_roles(service: Service, extra: str) -> None:
    db = service(RDS)
    db.sql("CREATE ROLE readers; CREATE ROLE bob LOGIN", f"ALTER ROLE master SET imitation.after = $${extra}$$")
    before = db.edges()
    assert db.reconcile(MEMBER, login_user="master").error_code == "not_converged"
    assert db.edges() == before


@since_16
@pytest.mark.parametrize("group", ["rds_iam", "staff"])
def test_iam_login_is_created_unless_it_locks_out_its_creator(service: Service, group: str) -> None:
    for imitation, code in ((RDS, None), (CREATOR_IS_MEMBER, "self_protection")):
        db = service(imitation)
        db.sql("CREATE ROLE rds_iam; CREATE ROLE staff IN ROLE rds_iam")
        result = db.reconcile({"roles": [{"name": "dana", "login": True, "member_of": group}]}, login_user="master")
        assert result.error_code == code and not db.value("SELECT pg_has_role('master', 'rds_iam', 'MEMBER')")


@since_16
def test_transient_membership_is_never_committed(service: Service) -> None:
    db = service(RDS)
    db.sql("CREATE ROLE leaver; CREATE ROLE new_owner ROLE master; CREATE TABLE t (); ALTER TABLE t OWNER TO leaver")
    db.sql("ALTER ROLE master SET imitation.ignore = 'REVOKE'")
    manifest = "retirements: [{role: leaver, reassign_owned_to: new_owner}]"
    db.fails(manifest, "not_converged", check_too=False, login_user="master", databases={"postgres": {}})


@since_16
@pytest.mark.parametrize(
    "change",
    ["ALTER ROLE rdsadmin RENAME TO vendor; CREATE ROLE rdsadmin SUPERUSER", "REVOKE rds_superuser FROM master"],
)
def test_other_logins_and_servers_are_planned_for_as_usual(service: Service, change: str) -> None:
    db = service(RDS._replace(elevated=""))
    db.sql(change, "CREATE ROLE readers; CREATE ROLE bob LOGIN IN ROLE readers")
    plan = apply(db, NO_MEMBER, check=True)
    assert (plan.sql, [each["role"] for each in plan.find_findings("leftover")]) == ([], ["bob"])


@since_16
def test_unknown_service_gets_no_temporary_access_that_it_could_not_revoke(service: Service) -> None:
    db = service(CREATOR_IS_MEMBER._replace(superuser="vendor", admin_group="vendor_admin"))
    apply(db, ON_CALL)
    assert db.temporary_access(ON_CALL, login_user="master", **REQUEST).error_code == "not_converged"
    assert "dana" not in db.members("fixer")


@since_16
@pytest.mark.parametrize(
    "claim", [{"role": "dana", "may_not": "write"}, {"only": ["master", "postgres", "rdsadmin"], "is": "superuser"}]
)
def test_assertion_counts_the_admin_group_as_a_superuser(service: Service, claim: dict[str, Any]) -> None:
    db = service(RDS)
    db.sql("CREATE ROLE staff; CREATE ROLE dana LOGIN IN ROLE staff; CREATE TABLE pay ()")
    for statement, fails in (("SELECT", False), ("GRANT rds_superuser TO staff", True)):
        db.sql(statement)
        result = db.reconcile({"assertions": [claim]}, check=True)
        assert any("assertion" in each["code"] and "dana" in each["roles"] for each in result.findings) == fails


@pytest.mark.each_version
@pytest.mark.parametrize("refused", ["FROM pg_authid", "FROM pg_hba_file_rules"])
def test_optional_reads_may_be_refused(service: Service, refused: str) -> None:
    db = service(RDS)
    db.sql(REFUSE_WAL_POSITION, "GRANT EXECUTE ON FUNCTION pg_hba_file_rules TO master")
    db.sql(f"ALTER ROLE master SET imitation.refuse = '{refused}'")
    assert not db.run_export(login_user="master").failed
    for changed in (True, False):
        assert apply(db, MEMBER, passwords={"bob": "un-guess-able-1"}, fingerprint_key="k" * 32).changed is changed
    assert db.logs_in("bob", "un-guess-able-1")


def test_any_other_failed_read_fails_the_run(service: Service) -> None:
    db = service(RDS)
    db.sql("ALTER ROLE master SET imitation.refuse = 'FROM pg_default_acl'")
    db.fails(MEMBER, "server_error", login_user="master")
    db.sql(REFUSE_WAL_POSITION.replace("object_not_in_prerequisite_state", "query_canceled"))
    db.fails(MEMBER, "server_error", check_too=False)
