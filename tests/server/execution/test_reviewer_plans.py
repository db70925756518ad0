# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""A reviewer with only CONNECT gets the admin login's plan, and the admin login can apply it."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import psycopg
import pytest
from ansible_collections.pg_access.reconcile.plugins.plugin_utils._check_results import describe_failed_check
from ansible_collections.pg_access.reconcile.plugins.plugin_utils._controller.plans import make_plans

from tests.support.harness import Database, Result, list_suggested, paste
from tests.support.other_databases import Others
from tests.support.reviews import REVIEWER, assert_same_plan, grant_store_access
from tests.support.state_store import SOON, AdminLogin, create_shop, declare, has, pass_expiries

KEY = "a key that is long enough for it"
SECRETS: dict[str, Any] = {"passwords": {"app": "a long password"}, "fingerprint_key": KEY}
APP = "roles: [{name: app, login: true}]"

READ_EVERYTHING = """
    roles: [{name: bi, login: true}]
    schemas: [{name: s}]
    grants: [{role: bi, privileges: SELECT, object: {type: table, schema: s, name: "*"}}]
"""


@pytest.fixture(autouse=True)
def create_reviewer(db: Database) -> None:
    db.sql(f"CREATE ROLE {REVIEWER} LOGIN")


def review(db: Database, manifest: Any, admin: dict[str, Any], **options: Any) -> Result:
    """Return the reviewer's plan, after comparing it with that of the admin login."""
    name = admin.get("login_user", "postgres")
    reviewed = db.reconcile(manifest, check=True, **{**admin, "login_user": REVIEWER}, plan_for=name, **options)
    assert not reviewed.failed, reviewed
    assert_same_plan(reviewed, db.reconcile(manifest, check=True, **admin, **options))
    return reviewed


def approval(reviewed: Result) -> dict[str, Any]:
    return {plan["database"]: plan for plan in make_plans(reviewed)}


def review_and_apply(db: Database, manifest: Any, admin: dict[str, Any]) -> list[str]:
    reviewed = review(db, manifest, admin)
    applied = db.reconcile(manifest, plan=approval(reviewed), pg_access_approve=[reviewed.plan_digest], **admin)
    assert not applied.failed, applied
    assert applied.sql == reviewed.sql
    return list(applied.sql)


@pytest.mark.smoke
def test_reviewer_sees_default_privileges_even_without_plan_for(db: Database) -> None:
    db.sql("CREATE ROLE keeper; CREATE SCHEMA s AUTHORIZATION keeper; SET ROLE keeper; CREATE TABLE s.t (); RESET ROLE")
    reviewed = db.reconcile(READ_EVERYTHING, check=True, login_user=REVIEWER)
    assert reviewed.find_statements("ALTER DEFAULT PRIVILEGES")
    assert reviewed.sql == db.reconcile(READ_EVERYTHING, check=True).sql
    assert "Set plan_for" in " ".join(reviewed.warnings)


@pytest.mark.slow
@pytest.mark.each_version
def test_plan_has_the_new_schema_and_role_switches_of_the_admin_login(db: Database, admin_login: AdminLogin) -> None:
    admin = create_shop(db, admin_login)
    if admin:
        db.sql("GRANT owner TO adm WITH INHERIT FALSE" if db.version >= 16 else "ALTER ROLE adm NOINHERIT")
    manifest = READ_EVERYTHING.replace("{name: s}", "{name: s}, {name: n}").replace("schema: s", "schema: [s, n]")
    sql = review_and_apply(db, manifest, admin)
    assert ('SET LOCAL ROLE "owner"' in sql) == bool(admin)
    assert (admin.get("login_user", "postgres"), "n", "r") in db.defaults()


@pytest.mark.smoke
@pytest.mark.versions(min=16)
@pytest.mark.parametrize(
    ("target", "is_granted"),
    [("adm", True), ("ALL", True), (REVIEWER, False), ("adm IN DATABASE {}", False)],
)
def test_createrole_self_grant_is_that_of_the_admin_login(db: Database, target: str, is_granted: bool) -> None:
    admin = db.create_admin()
    db.sql(f"ALTER ROLE {target.format(db.name)} SET createrole_self_grant = 'set, inherit'")
    try:
        reviewed = review(db, "{roles: [{name: o}], schemas: [{name: n, owner: o}]}", admin)
    finally:
        db.sql("ALTER ROLE ALL RESET ALL")
    assert ("An apply would fail" not in str(reviewed.summary)) == is_granted


def test_session_role_and_parameter_privileges_are_those_of_the_admin_login(db: Database, tmp_path: Path) -> None:
    db.create_admin()
    db.sql(
        "CREATE ROLE lo LOGIN NOINHERIT; CREATE ROLE o; GRANT adm TO lo; ALTER ROLE adm NOINHERIT; GRANT o TO adm",
        "GRANT SET ON PARAMETER log_statement TO adm",
        "CREATE SCHEMA s AUTHORIZATION o; CREATE TABLE s.t (); ALTER TABLE s.t OWNER TO o",
    )
    admin = {"login_user": "lo", "session_role": "adm"}
    manifest = READ_EVERYTHING.replace("login: true", "config: {log_statement: all}")
    review(db, manifest, admin, output_dir=str(tmp_path))
    assert 'SET LOCAL ROLE "adm"' in review_and_apply(db, manifest, admin)


def test_argument_types_are_found_without_usage_on_their_schema(db: Database) -> None:
    db.sql("CREATE SCHEMA s; CREATE TYPE s.mood AS ENUM (); CREATE FUNCTION s.f(s.mood[]) RETURNS int RETURN 1")
    for name in ('f("s"."mood"[])', "f(S.Mood[])", "f(mood[])"):
        grant = {"role": "r", "privileges": "EXECUTE", "object": {"type": "function", "schema": "s", "name": name}}
        assert review(db, {"roles": [{"name": "r"}], "grants": [grant]}, {}).find_statements("GRANT EXECUTE")


def test_retirement_in_another_database(db: Database, others: Others, admin_login: AdminLogin) -> None:
    admin = admin_login("old", "new_owner")
    if admin:
        db.sql("GRANT old, new_owner TO adm" + (" WITH INHERIT TRUE, SET TRUE" if db.version >= 16 else ""))
    others("_b").execute("CREATE TABLE t (); ALTER TABLE t OWNER TO old")
    review_and_apply(db, "retirements: [{role: old, reassign_owned_to: new_owner}]", admin)
    assert "old" not in db.roles()


def test_digest_does_not_depend_on_access_to_pg_hba_conf(db: Database) -> None:
    db.sql("CREATE ROLE rds_iam; CREATE ROLE ann LOGIN")
    manifest = "roles: [{name: ann, login: true, member_of: rds_iam}]"
    reviewed = db.reconcile(manifest, check=True, login_user=REVIEWER, plan_for="postgres")
    assert "cannot read pg_hba.conf" in " ".join(reviewed.warnings)
    assert not db.reconcile(manifest, approve=reviewed.plan_digest).failed


def test_apply_adds_passwords_and_the_store_that_the_review_announced(db: Database, admin_login: AdminLogin) -> None:
    admin = admin_login()
    manifest = "roles: [{name: app, login: true}]"
    reviewed = review(db, manifest, admin)
    assert "and create the state store in database postgres" in reviewed.summary[-2]
    # Any other saved plan does not announce the store.
    db.fails(manifest, "not_approved", approve=reviewed.plan_digest, **admin, **SECRETS)
    assert not db.reconcile(manifest, plan=approval(reviewed), **admin, **SECRETS).failed
    assert db.logs_in("app", "a long password")

    # The fingerprint decides whether the password is removed with LOGIN.
    grant_store_access(db, **admin)
    assert 'ALTER ROLE "app" PASSWORD NULL' in review_and_apply(db, "roles: [{name: app}]", admin)


@pytest.mark.smoke
def test_review_does_not_approve_a_published_store(db: Database) -> None:
    manifest = "roles: [{name: app, login: true}]"
    db.sql("SET client_min_messages = error; CREATE PUBLICATION everything FOR ALL TABLES")
    plan = approval(review(db, manifest, {}, state_db=db.name))
    db.fails(manifest, "not_approved", plan=plan, state_db=db.name, **SECRETS)


def test_review_approves_the_store_only_in_the_announced_database(db: Database) -> None:
    plan = approval(review(db, APP, {}))
    db.fails(APP, "not_approved", plan=plan, state_db=db.name, **SECRETS)


def test_review_of_an_existing_store_does_not_approve_a_new_one(db: Database) -> None:
    db.converge(APP, **SECRETS)
    grant_store_access(db)
    manifest = APP.replace("login: true", "login: true, connection_limit: 5")
    plan = approval(review(db, manifest, {}))
    db.state.execute("DROP SCHEMA role_reconcile CASCADE")
    db.fails(manifest, "not_approved", plan=plan, update_password="always", **SECRETS)


def test_review_warns_that_the_announced_store_would_break_dumps(db: Database) -> None:
    db.sql("CREATE TABLE orders ()")
    assert review(db, APP, {}).warnings == []
    (warning,) = review(db, APP, {}, state_db=db.name).warnings
    assert "the state store may be created" in warning and "pg_dump will fail" in warning


def test_reviewer_cannot_read_fingerprints(db: Database, admin_login: AdminLogin) -> None:
    admin = admin_login()
    db.converge(APP, **admin, **SECRETS)
    grant_store_access(db, **admin)
    with pytest.raises(psycopg.errors.InsufficientPrivilege):
        db.connect(REVIEWER, dbname="postgres").execute("SELECT fingerprint FROM role_reconcile.password_fingerprint")
    reviewed = review(db, "roles: [{name: app}]", admin)
    assert 'ALTER ROLE "app" PASSWORD NULL' in reviewed.sql
    assert reviewed.warnings == db.reconcile("roles: [{name: app}]", check=True, **admin).warnings
    assert review(db, APP, admin, **SECRETS).warnings == []


def test_plan_grants_and_revokes_read_access_to_the_store(db: Database, admin_login: AdminLogin) -> None:
    admin = admin_login()
    manifest = "roles: [{name: 'new {reader}', login: true, state_reader: %s}]"
    query = "SELECT count(*) FROM role_reconcile.entry_expiry, role_reconcile.password_fingerprint"
    db.converge(manifest % "true", **admin)
    reader = db.connect("new {reader}", dbname="postgres")
    reader.execute(query)

    assert not db.reconcile("roles: [{name: 'new {reader}', login: true}]", **admin).changed
    assert not db.reconcile(manifest % "false", reconciliation_mode="additive", **admin).changed
    assert db.reconcile(manifest % "false", plan={}, **admin).error_code == "not_approved"
    db.converge(manifest % "false", **admin)
    with pytest.raises(psycopg.errors.InsufficientPrivilege):
        reader.execute(query)
    owner = {"name": admin.get("login_user", "postgres"), "external": True, "state_reader": False}
    assert not db.reconcile({"roles": [owner]}, **admin).changed


def test_only_the_owner_of_the_store_can_add_a_reader(db: Database) -> None:
    admin = db.create_admin()
    db.converge(APP, **SECRETS)
    db.state.execute("GRANT USAGE ON SCHEMA role_reconcile TO adm")
    db.state.execute("GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA role_reconcile TO adm")
    refused = db.reconcile("roles: [{name: second, state_reader: true}]", **admin)
    assert (refused.error_code, refused.changed) == ("insufficient_privilege", False)


def test_reviewer_without_the_list_of_passwords_is_told_how_to_get_it(db: Database) -> None:
    db.converge(APP, **SECRETS)
    grant_store_access(db)
    db.state.execute(f"REVOKE ALL ON role_reconcile.password_fingerprint FROM {REVIEWER}")
    (warning,) = db.reconcile(APP, check=True, login_user=REVIEWER, plan_for="postgres").warnings
    assert "may omit the removal of passwords" in warning
    assert "state_reader: true" in warning
    grant_store_access(db)
    assert review(db, APP, {}).warnings == []
    readable = "SELECT has_column_privilege(%s, 'role_reconcile.password_fingerprint', 'fingerprint', 'SELECT')"
    assert db.state.execute(readable, [REVIEWER]).fetchone() == (False,)


def test_reviewer_is_warned_if_it_cannot_connect_to_the_store(db: Database) -> None:
    db.state.execute("REVOKE CONNECT ON DATABASE postgres FROM PUBLIC")
    try:
        reviewed = db.reconcile(APP, check=True, login_user=REVIEWER, plan_for="postgres")
    finally:
        db.state.execute("GRANT CONNECT ON DATABASE postgres TO PUBLIC")
    assert "temporary access were not evaluated" in " ".join(reviewed.warnings)


def test_parameters_that_only_superusers_can_see_exist_for_the_reviewer(db: Database) -> None:
    target = {"type": "parameter", "name": ["session_preload_libraries", "data_directory"]}
    manifest = {"roles": [{"name": "r"}], "grants": [{"role": "r", "privileges": "ALTER SYSTEM", "object": target}]}
    assert "session_preload_libraries" in str(review_and_apply(db, manifest, {}))


@pytest.mark.parametrize(
    "manifest", ["roles: [{name: ann, login: true, member_of: [staff, other]}]", "retirements: [{role: staff}]"]
)
def test_reviewer_is_warned_whenever_the_admin_login_sees_pg_hba_conf(db: Database, manifest: str) -> None:
    db.sql("CREATE ROLE staff; CREATE ROLE other; CREATE ROLE ann LOGIN IN ROLE staff")
    db.create_admin("staff", "other", "ann")

    def is_warned() -> bool:
        reviewed = db.reconcile(manifest, check=True, login_user=REVIEWER, plan_for="adm")
        return "cannot read pg_hba.conf" in " ".join(reviewed.warnings)

    assert not is_warned()
    db.sql("GRANT SELECT ON pg_hba_file_rules TO adm; GRANT EXECUTE ON FUNCTION pg_hba_file_rules() TO adm")
    assert is_warned()


def test_reviewer_with_passwords_needs_no_fingerprint_key(db: Database) -> None:
    db.sql("CREATE ROLE app LOGIN")
    options: dict[str, Any] = {"login_user": REVIEWER, "plan_for": "postgres", "passwords": {"app": "a long password"}}
    reviewed = db.reconcile("roles: [{name: app}]", check=True, **options)
    assert (reviewed.failed, reviewed.sql, reviewed.warnings) == (False, [], [])


def test_expiries_are_planned_from_the_store(db: Database, admin_login: AdminLogin) -> None:
    admin = create_shop(db, admin_login)
    manifest = declare("privilege", SOON)
    review_and_apply(db, manifest, admin)
    name = admin.get("login_user", "postgres")
    denied = db.reconcile(manifest, check=True, login_user=REVIEWER, plan_for=name)
    assert denied.error_code == "insufficient_privilege"
    assert "state_reader: true" in denied.text
    grant_store_access(db, **admin)
    pass_expiries(db)
    review_and_apply(db, declare("membership", SOON), admin)
    assert not has(db, "privilege")


@pytest.mark.parametrize(
    "privileges", ["SUPERUSER", "CREATEROLE", "REPLICATION", "BYPASSRLS", "IN ROLE pg_execute_server_program"]
)
def test_privileged_reviewer_does_not_trust_the_store_of_the_admin_login(db: Database, privileges: str) -> None:
    admin = create_shop(db, db.create_admin)
    db.converge(declare("privilege", SOON), **admin)
    grant_store_access(db, **admin)
    # SET ROLE is enough.
    db.sql(f"CREATE ROLE powerful {privileges}; ALTER ROLE {REVIEWER} NOINHERIT; GRANT powerful TO {REVIEWER}")
    reviewed = db.reconcile(declare("privilege", SOON), check=True, login_user=REVIEWER, plan_for="adm")
    assert reviewed.error_code == "state_store_unusable"


def test_only_the_named_role_runs_the_plan(db: Database) -> None:
    admin = db.create_admin()
    manifest = "roles: [{name: r}]"
    db.fails(manifest, "manifest_invalid", 'cannot run a plan for role "adm"', check_too=False, plan_for="adm")
    assert db.reconcile(manifest, check=True, trial_apply=True, plan_for="adm").error_code == "manifest_invalid"
    assert db.reconcile(manifest, check=True, plan_for="nobody").error_code == "object_missing"
    unreachable = db.reconcile(manifest, check=True, plan_for="adm", session_role=REVIEWER)
    assert "cannot switch to session_role" in unreachable.msg
    db.converge(manifest, plan_for="adm", **admin)


def test_several_databases_are_reviewed_and_applied(db: Database, others: Others, admin_login: AdminLogin) -> None:
    admin = admin_login()
    others("_b").execute(f"GRANT CREATE ON DATABASE {db.name}_b TO {admin.get('login_user', 'postgres')}")
    own = {
        "schemas": [{"name": "s"}],
        "grants": [{"role": "app", "privileges": "SELECT", "object": {"type": "table", "schema": "s", "name": "*"}}],
    }
    manifest = "roles: [{name: app, login: true}]"
    options: dict[str, Any] = {"databases": {db.name: own, f"{db.name}_b": own}, "login_db": None}
    plan_for = admin.get("login_user", "postgres")
    reviewed = db.reconcile(manifest, check=True, login_user=REVIEWER, plan_for=plan_for, **options)
    plan = approval(reviewed)
    applied = db.reconcile(manifest, plan=plan, **admin, **options, **SECRETS)
    assert not applied.failed, applied
    assert [statement for statement in applied.sql if "PASSWORD" not in statement] == reviewed.sql


@pytest.mark.parametrize(("owner", "named"), [("postgres", "a superuser"), ("keeper", '"keeper"')])
def test_review_warns_if_the_admin_login_cannot_create_the_store(
    db: Database, others: Others, owner: str, named: str
) -> None:
    admin = db.create_admin()
    others("_state")
    state_db = f"{db.name}_state"
    db.sql(f"CREATE ROLE keeper LOGIN; ALTER DATABASE {state_db} OWNER TO {owner}")
    manifest = "roles: [{name: app, login: true}]"
    secrets: dict[str, Any] = {"passwords": {"app": "a long password"}, "fingerprint_key": KEY}
    reviewed = review(db, manifest, admin, state_db=state_db)
    options = {**admin, **secrets, "plan": approval(reviewed), "state_db": state_db}

    (problem,) = db.fails(manifest, "insufficient_privilege", **options).problems
    assert f"as {named}:" in reviewed.suggested_sql
    (warning,) = reviewed.warnings
    assert warning.endswith(
        f"an apply with passwords and a fingerprint_key would fail: {problem['message']}. Hint: {problem['hint']}"
    )

    assert paste(db, reviewed) == [owner]
    assert review(db, manifest, admin, state_db=state_db).warnings == []
    assert not db.reconcile(manifest, **options).failed


def test_plan_that_may_create_the_store_approves_no_other_change(db: Database) -> None:
    saved = approval(review(db, APP, {}))
    db.fails("roles: [{name: app, login: true, superuser: true}]", "not_approved", plan=saved, **SECRETS)
    assert db.reconcile(APP, plan=saved, **SECRETS).changed


def test_only_the_creation_of_the_store_changes_the_digest_of_the_apply(db: Database) -> None:
    is_equal = []
    for limit in (1, 2):
        manifest = {"roles": [{"name": "app", "login": True, "connection_limit": limit}]}
        reviewed = review(db, manifest, {})
        secrets: dict[str, Any] = {"passwords": {"app": f"long password {limit}"}, "fingerprint_key": KEY}
        applied = db.reconcile(manifest, plan=approval(reviewed), **secrets)
        assert applied.find_statements(".*PASSWORD")
        is_equal.append(applied.plan_digest == reviewed.plan_digest)
        grant_store_access(db)
    assert is_equal == [False, True]


@pytest.mark.parametrize(
    "sql",
    ["ALTER ROLE adm NOLOGIN", "ALTER ROLE adm CONNECTION LIMIT 0", "REVOKE CONNECT ON DATABASE {} FROM PUBLIC, adm"],
)
def test_review_fails_if_the_admin_login_cannot_connect(db: Database, others: Others, sql: str) -> None:
    admin = db.create_admin()
    name = others("_b").info.dbname
    db.sql(sql.format(name), f"GRANT CONNECT ON DATABASE {name} TO {REVIEWER}")
    options: dict[str, Any] = {"databases": {db.name: {}, name: {}}}
    assert db.reconcile(APP, **admin, **options).failed
    refused = db.reconcile(APP, check=True, login_user=REVIEWER, plan_for="adm", **options)
    assert describe_failed_check(refused), refused
    if sql.startswith("ALTER ROLE"):
        db.sql("ALTER ROLE adm LOGIN CONNECTION LIMIT -1")  # Someone may have disabled it on purpose.
    else:
        paste(db, refused)
    assert not describe_failed_check(db.reconcile(APP, check=True, login_user=REVIEWER, plan_for="adm", **options))
    assert db.reconcile(APP, **admin, **options).changed


def test_review_predicts_that_the_admin_login_cannot_connect_to_the_store(db: Database, others: Others) -> None:
    db.create_admin()
    name = others("_state").info.dbname
    db.sql(
        f"GRANT CREATE ON DATABASE {name} TO adm; REVOKE CONNECT ON DATABASE {name} FROM PUBLIC, adm",
        f"GRANT CONNECT ON DATABASE {name} TO {REVIEWER}",
    )
    manifest = {"roles": [{"name": "app", "login": True, "until": SOON}]}
    reviewed = db.reconcile(manifest, check=True, login_user=REVIEWER, plan_for="adm", state_db=name)
    assert reviewed.find_findings("apply_would_fail")
    assert f'GRANT CONNECT ON DATABASE "{name}" TO "adm"' in list_suggested(reviewed)
