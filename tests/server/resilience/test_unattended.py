# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Check unattended runs: locks, retries, limits, approved plans, trial applies, and an unacknowledged COMMIT."""

from __future__ import annotations

import time
from typing import Any

import pytest

from tests.support.harness import UNCONNECTED, Cluster, Database, Runner, start_another_server
from tests.support.interference import ACQUIRE_RUN_LOCK, APP, holder, run_while_locked, through_proxy

READER = """
roles: [{name: app}]
schemas: [{name: s}]
grants: [{role: app, privileges: [SELECT], object: {type: table, schema: s, name: t}}]
"""


# ---- one run at a time


@pytest.mark.smoke
def test_tests_use_the_same_lock_as_the_module(db: Database) -> None:
    with db.statements() as sent:
        db.reconcile(APP)
    assert any(ACQUIRE_RUN_LOCK.partition("(")[2] in statement for statement in sent), sent


@pytest.mark.smoke
def test_run_waits_for_the_advisory_lock(db: Database) -> None:
    result = run_while_locked(db, holder(db, ACQUIRE_RUN_LOCK), APP)
    assert result.sql == ['CREATE ROLE "app" LOGIN']


def test_long_wait_is_reported_with_the_blocking_session(db: Database) -> None:
    other = holder(db, ACQUIRE_RUN_LOCK, application_name="nightly run")
    result = db.fails(APP, "lock_timeout", "advisory lock", "nightly run", check_too=False, lock_timeout=1)
    assert f"session {other.info.backend_pid} of postgres" in result.msg
    assert result.sqlstate == "55P03"


@pytest.mark.smoke
def test_unprivileged_login_cannot_block_runs(db: Database) -> None:
    db.sql("CREATE ROLE bob LOGIN")
    other = holder(db, ACQUIRE_RUN_LOCK, user="bob")
    start = time.monotonic()
    result = db.reconcile(APP, lock_timeout=20)
    assert result.sql == ['CREATE ROLE "app" LOGIN'], result
    assert time.monotonic() - start < 10
    assert any(f"SELECT pg_terminate_backend({other.info.backend_pid})" in text for text in result.warnings), result


def test_schema_owner_cannot_block_runs_permanently(db: Database) -> None:
    db.sql("CREATE ROLE bob LOGIN", "CREATE SCHEMA his AUTHORIZATION bob")
    holder(db, ACQUIRE_RUN_LOCK, user="bob")
    result = db.reconcile(APP, lock_timeout=1)
    assert result.sql == ['CREATE ROLE "app" LOGIN'], result
    assert any("of bob" in text for text in result.warnings), result


def test_check_mode_does_not_wait(db: Database) -> None:
    holder(db, ACQUIRE_RUN_LOCK)
    assert db.reconcile(APP, check=True, lock_timeout=1).sql == ['CREATE ROLE "app" LOGIN']


def test_advisory_lock_wait_ignores_the_timeouts_of_the_role(db: Database) -> None:
    db.sql("CREATE ROLE slow SUPERUSER LOGIN", "ALTER ROLE slow SET statement_timeout = '1s'")
    db.sql("ALTER ROLE slow SET lock_timeout = '1s'")
    other = holder(db, ACQUIRE_RUN_LOCK)
    run = db.start_reconcile(APP, login_user="slow", statement_timeout=1)
    while not db.query("SELECT 1 FROM pg_locks WHERE NOT granted"):
        assert run.running()
    time.sleep(1.5)
    other.commit()
    assert run.result().sql == ['CREATE ROLE "app" LOGIN']


def test_runs_in_other_databases_do_not_wait(db: Database) -> None:
    other = db.connect(dbname="postgres", autocommit=False)
    other.execute(ACQUIRE_RUN_LOCK)
    assert db.reconcile(APP, lock_timeout=1).changed
    other.rollback()


@UNCONNECTED
@pytest.mark.parametrize("option", ["lock_timeout", "max_revokes", "statement_timeout"])
def test_invalid_numbers_are_refused(db: Database, option: str) -> None:
    result = db.rejects(APP, "must be", "not -1", **{option: -1})
    assert result.problems[0]["path"] == option


# ---- waits and retries


@pytest.fixture
def table(db: Database) -> Database:
    db.sql("CREATE SCHEMA s", "CREATE TABLE s.t (a int)", "CREATE ROLE app", "GRANT USAGE ON SCHEMA s TO app")
    return db


@pytest.mark.smoke
def test_concurrent_grant_on_the_same_table_is_retried(table: Database) -> None:
    result = run_while_locked(table, holder(table, "GRANT INSERT ON s.t TO app"), READER)
    assert result.sql == ['GRANT SELECT ON TABLE "s"."t" TO "app"', 'REVOKE INSERT ON TABLE "s"."t" FROM "app"']
    table.changes_nothing(READER)


def test_role_created_by_another_session_is_recognized(db: Database) -> None:
    result = run_while_locked(db, holder(db, "CREATE ROLE app NOLOGIN"), APP)
    assert result.sql == ['ALTER ROLE "app" LOGIN']
    db.changes_nothing(APP)


def test_role_altered_by_another_session_is_read_again(db: Database) -> None:
    db.sql("CREATE ROLE app")
    result = run_while_locked(db, holder(db, "ALTER ROLE app CONNECTION LIMIT 5"), APP)
    assert result.sql == ['ALTER ROLE "app" LOGIN CONNECTION LIMIT -1']


def test_change_already_made_by_another_session_is_skipped(table: Database) -> None:
    result = run_while_locked(table, holder(table, "GRANT SELECT ON s.t TO app"), READER)
    assert result.changed is False


def test_lock_is_reported_with_its_session_after_three_seconds(table: Database) -> None:
    other = holder(table, "GRANT INSERT ON s.t TO app", application_name="order's service")
    start = time.monotonic()
    result = table.fails(READER, "lock_timeout", '"s"."t"', "order's service", check_too=False)
    assert 2.5 < time.monotonic() - start < 15
    assert result.statement == 'GRANT SELECT ON TABLE "s"."t" TO "app"'
    assert str(other.info.backend_pid) in result.msg


def test_locked_role_is_reported_with_its_session(db: Database) -> None:
    db.sql("CREATE ROLE app")
    holder(db, "ALTER ROLE app CONNECTION LIMIT 5", application_name="migration")
    db.fails(APP, "lock_timeout", "migration", check_too=False)


def test_session_that_blocks_a_change_to_its_own_role_is_named(db: Database) -> None:
    db.sql("CREATE ROLE bob LOGIN")
    other = holder(db, "ALTER ROLE bob PASSWORD 'keeps the row'", user="bob")
    manifest = {"roles": [{"name": "bob", "login": False}]}
    db.fails(manifest, "lock_timeout", f"session {other.info.backend_pid} of bob", check_too=False)
    other.commit()


@pytest.mark.versions(min=18)
def test_member_that_blocks_a_revoke_from_its_group_is_named(db: Database) -> None:
    db.sql(
        "CREATE ROLE team; CREATE ROLE eve LOGIN IN ROLE team; CREATE SCHEMA s; CREATE SCHEMA hers AUTHORIZATION eve"
    )
    db.sql("CREATE TABLE s.t (a int); GRANT USAGE ON SCHEMA s TO team; GRANT SELECT, UPDATE ON s.t TO team")
    other = holder(db, "LOCK TABLE s.t IN ACCESS EXCLUSIVE MODE", user="eve")
    manifest = "roles: [{name: team}]\nschemas: [{name: s}]"
    db.fails(manifest, "lock_timeout", f"session {other.info.backend_pid} of eve", check_too=False, approve=True)
    other.commit()
    assert db.reconcile(manifest, approve=True).changed
    assert db.acl("s.t") == {f"postgres={db.full}/postgres"}


def test_grantor_that_blocks_the_drop_of_a_role_is_named(db: Database) -> None:
    db.sql("CREATE ROLE team; CREATE ROLE bob LOGIN")
    other = holder(db, "CREATE TEMP TABLE x ()", "GRANT SELECT ON x TO team", user="bob")
    manifest = {"retirements": [{"role": "team", "drop_owned": True}]}
    db.fails(manifest, "lock_timeout", f"session {other.info.backend_pid} of bob", check_too=False)
    other.commit()


def test_migration_is_not_terminated(db: Database) -> None:
    """The migration's role loses no access and is altering one of its own tables."""
    db.sql(
        "CREATE ROLE app; CREATE ROLE deploy LOGIN; CREATE TABLE public.big (a int); ALTER TABLE public.big OWNER TO deploy"
    )
    other = holder(
        db, "ALTER TABLE public.big ADD b int", "CREATE TEMP TABLE x ()", "GRANT SELECT ON x TO app", user="deploy"
    )
    result = db.reconcile({"retirements": [{"role": "app", "drop_owned": True}]})
    assert result.error_code == "lock_timeout", result
    assert f"session {other.info.backend_pid} of deploy" in result.msg


def test_blocking_prepared_transaction_is_reported(server: Cluster, runner: Runner) -> None:
    with start_another_server(server.version, "max_prepared_transactions = 2") as cluster:
        db = Database(cluster, runner)
        db.sql("CREATE ROLE eve LOGIN")
        holder(db, ACQUIRE_RUN_LOCK, "ALTER ROLE eve PASSWORD 'x'", "PREPARE TRANSACTION 'a'", user="eve")
        result = db.reconcile({"roles": [{"name": "eve", "login": False}]})
        assert result.error_code == "lock_timeout", result
        assert "prepared transaction 'a' of eve" in result.msg
        assert "ROLLBACK PREPARED 'a'" in result.msg.partition("Hint: ")[2]
        assert any("prepared transaction 'a' of eve holds the reconciliation" in text for text in result.warnings)
        db.sql("ROLLBACK PREPARED 'a'")


@pytest.mark.slow
@pytest.mark.each_version
def test_session_that_the_login_cannot_terminate_is_reported(db: Database) -> None:
    """Before PostgreSQL 16, the server would allow it, but a plan that only sets NOLOGIN terminates no session."""
    db.sql("CREATE ROLE bob LOGIN")
    options = db.create_admin("bob")
    other = holder(db, "ALTER ROLE bob PASSWORD 'keeps the row'", user="bob")
    db.sql(
        "REVOKE bob FROM adm",
        "GRANT bob TO adm WITH ADMIN OPTION" + (", INHERIT FALSE, SET FALSE" if db.version >= 16 else ""),
    )
    result = db.reconcile({"roles": [{"name": "bob", "login": False}]}, **options)
    assert result.error_code == "lock_timeout", result
    assert f"SELECT pg_terminate_backend({other.info.backend_pid})" in result.msg.partition("Hint: ")[2]
    other.execute("SELECT 1")


@pytest.mark.versions(min=18)
def test_grant_waits_for_a_locked_table_in_18_and_later(table: Database) -> None:
    holder(table, "LOCK TABLE s.t", application_name="migration")
    table.fails(READER, "lock_timeout", "migration", check_too=False)


@pytest.mark.versions(max=17)
def test_grant_does_not_wait_for_a_locked_table_before_18(table: Database) -> None:
    holder(table, "LOCK TABLE s.t")
    assert table.reconcile(READER).changed


# ---- limits


def test_too_many_revokes_stop_an_apply_and_cause_a_warning_in_check_mode(db: Database) -> None:
    db.sql("CREATE SCHEMA s", "CREATE TABLE s.a (x int)", "CREATE TABLE s.b (x int)", "CREATE ROLE app")
    db.sql("GRANT SELECT, INSERT ON s.a, s.b TO app")
    manifest = {"roles": [{"name": "app"}], "schemas": [{"name": "s"}]}
    failed = db.fails(
        manifest, "plan_too_large", "revokes 4 privileges", "max_revokes is 3", check_too=False, max_revokes=3
    )
    assert failed.planned_sql
    checked = db.reconcile(manifest, check=True, max_revokes=3)
    assert checked.sql == failed.planned_sql
    assert any("max_revokes is 3" in warning for warning in checked.warnings)
    db.converge(manifest, max_revokes=4)


# ---- approved plans


@pytest.mark.smoke
def test_approved_plan_is_applied(db: Database) -> None:
    digest = db.reconcile(APP, check=True).plan_digest
    applied = db.reconcile(APP, approve=digest)
    assert applied.changed
    assert applied.plan_digest == digest
    # Repeating the run changes nothing, which is not an error.
    assert db.reconcile(APP, approve=digest).changed is False


@pytest.mark.smoke
def test_different_plan_is_refused(db: Database) -> None:
    planned = db.reconcile(APP, check=True)
    plan = {db.name: {"digest": planned.plan_digest, "access_changes": planned.access_changes, "sql": planned.sql}}
    changed = {"roles": [*APP["roles"], {"name": "other"}]}
    result = db.fails(changed, "not_approved", "is stale", plan=plan)
    assert "is stale: added: role other will be created\nHint: Run" in result.msg, result.msg
    assert result.planned_sql == ['CREATE ROLE "app" LOGIN', 'CREATE ROLE "other"']


@pytest.mark.parametrize("cluster", [False, True])
def test_digest_approves_only_its_own_plan(db: Database, cluster: bool) -> None:
    scope: dict[str, Any] = {"databases": {db.name: {}}, "login_db": None} if cluster else {}
    digest = db.reconcile(APP, check=True, **scope).plan_digest
    db.fails({"roles": [*APP["roles"], {"name": "other"}]}, "not_approved", "another digest", plan=digest, **scope)
    assert db.reconcile(APP, plan=digest, **scope).changed and "app" in db.roles()

    db.sql("CREATE SCHEMA s; CREATE TABLE s.t (); CREATE ROLE legacy LOGIN; GRANT ALL ON SCHEMA s TO legacy")
    db.sql("GRANT SELECT ON s.t TO legacy")
    guarded: dict[str, Any] = {**APP, "schemas": [{"name": "s"}]}
    if cluster:
        guarded, scope["databases"] = APP, {db.name: {"schemas": [{"name": "s"}]}}
    digest = db.reconcile(guarded, check=True, **scope).plan_digest
    assert db.reconcile(guarded, plan=digest, **scope).error_code == "unsafe_plan"
    assert db.reconcile(guarded, plan=digest, pg_access_approve=[digest], **scope).changed


def test_statements_without_effect_are_compared_with_the_approved_ones(db: Database) -> None:
    """Without USAGE on the schema, a REVOKE changes no effective access. A large saved plan has only statements."""
    db.sql("CREATE SCHEMA s; CREATE TABLE s.t (); CREATE TABLE s.u (); CREATE ROLE a LOGIN; GRANT SELECT ON s.t TO a")
    planned = db.reconcile("schemas: [{name: s}]", check=True)
    db.sql("GRANT DELETE ON s.u TO a")
    plan = {db.name: {"digest": planned.plan_digest, "sql": planned.sql}}
    result = db.reconcile("schemas: [{name: s}]", plan=plan)
    assert 'is stale: added: REVOKE DELETE ON TABLE "s"."u" FROM "a"\nHint: Run' in result.msg, result.msg


def test_approval_does_not_cover_a_member_added_later(db: Database) -> None:
    db.sql(
        "CREATE SCHEMA s; CREATE TABLE s.t (); CREATE ROLE team; CREATE ROLE a LOGIN IN ROLE team; CREATE ROLE b LOGIN"
    )
    manifest = "grants: [{role: team, privileges: SELECT, object: {type: table, schema: s, name: t}}]"
    digest = db.reconcile(manifest, check=True).plan_digest
    db.sql("GRANT team TO b")
    db.fails(manifest, "not_approved", "is stale", approve=digest)


def test_approval_does_not_depend_on_the_value_of_a_password(db: Database) -> None:
    role = {"name": "app", "password": "first-password"}
    key = {"fingerprint_key": "a key that only this test knows"}
    digest = db.reconcile({"roles": [role]}, check=True, **key).plan_digest
    other = {**role, "password": "second-password"}
    assert db.reconcile({"roles": [other]}, approve=digest, **key).changed


@pytest.mark.smoke
def test_run_on_an_unexpected_cluster_is_refused(db: Database) -> None:
    identifier = db.value("SELECT system_identifier::text FROM pg_control_system()")
    db.fails(APP, "wrong_cluster", identifier, expected_system_identifier="12345")
    assert db.reconcile(APP, expected_system_identifier=identifier).changed


# ---- trial applies


def test_trial_apply_verifies_the_plan_and_changes_nothing(db: Database) -> None:
    before = db.snapshot()
    role = {"name": "app", "password": "some-password"}
    result = db.reconcile({"roles": [role]}, check=True, trial_apply=True, fingerprint_key="a key of this test")
    assert not result.failed, result
    assert result.changed
    assert db.snapshot() == before

    db.sql("CREATE SCHEMA s", "CREATE ROLE reader")
    db.add_event_trigger("REVOKE USAGE ON SCHEMA s FROM reader")
    manifest = {"grants": [{"role": "reader", "privileges": "USAGE", "object": {"type": "schema", "name": "s"}}]}
    assert db.reconcile(manifest, check=True).changed
    assert db.reconcile(manifest, check=True, trial_apply=True).error_code == "not_converged"


def test_trial_apply_reports_server_errors(db: Database) -> None:
    db.sql("CREATE SCHEMA s", "CREATE ROLE app")
    db.add_event_trigger("RAISE EXCEPTION 'grants are frozen'")
    manifest = {
        "roles": [{"name": "app"}],
        "grants": [{"role": "app", "privileges": ["USAGE"], "object": {"type": "schema", "name": "s"}}],
    }
    assert not db.reconcile(manifest, check=True).failed
    result = db.fails(manifest, "server_error", "grants are frozen", trial_apply=True)
    assert result.statement == 'GRANT USAGE ON SCHEMA "s" TO "app"'


def test_trial_apply_waits_for_the_advisory_lock(db: Database) -> None:
    holder(db, ACQUIRE_RUN_LOCK)
    assert db.reconcile(APP, check=True, trial_apply=True, lock_timeout=1).error_code == "lock_timeout"


# ---- access


def test_plan_that_locks_its_login_out_is_rolled_back(db: Database) -> None:
    db.sql("CREATE ROLE boss SUPERUSER", "CREATE ROLE admin_login LOGIN NOINHERIT", "GRANT boss TO admin_login")
    manifest = {
        "grants": [{"role": "PUBLIC", "privileges": ["CONNECT"], "object": {"type": "database"}, "state": "absent"}]
    }
    db.fails(manifest, "self_protection", "connect", check_too=False, login_user="admin_login", session_role="boss")


# ---- an unacknowledged COMMIT


def test_unacknowledged_commit_is_verified(db: Database) -> None:
    with through_proxy(db, deliver=True) as address:
        result = db.reconcile(APP, **address)
    assert not result.failed, result
    assert any("committed" in warning for warning in result.warnings)
    assert "app" in db.roles()


def test_commit_that_never_arrived_is_a_failure(db: Database) -> None:
    with through_proxy(db, deliver=False) as address:
        result = db.reconcile(APP, **address)
    assert result.error_code == "connection_failed"
    assert "app" not in db.roles()


def test_warning_from_a_trigger_is_not_retried(db: Database) -> None:
    db.sql("CREATE SCHEMA s")
    db.add_event_trigger("RAISE WARNING 'beware'")
    grant = {"role": "r", "privileges": ["USAGE"], "object": {"type": "schema", "name": "s"}}
    db.fails({"roles": [{"name": "r"}], "grants": [grant]}, "server_error", "beware", check_too=False)
