# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Sessions are terminated only in the documented cases, never in check mode, and always with a report."""

from __future__ import annotations

import os
import signal
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, suppress
from functools import partial
from typing import Any

import psycopg
import pytest
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.db.sessions import read_sessions

from tests.support import patches
from tests.support.harness import Cluster, Database, Result, Runner, paste
from tests.support.harness.cluster import start_another_server
from tests.support.state_store import (
    EXPIRED_ONLY,
    LATER,
    REVOKE_TEMPORARY_ACCESS,
    SOON,
    AdminLogin,
    create_shop,
    declare,
    grant_temporary_access,
    has,
    is_alive,
    pass_expiries,
    select_entry,
    wait_until,
)

Session = psycopg.Connection[Any]


@pytest.fixture
def admin(db: Database, admin_login: AdminLogin) -> dict[str, Any]:
    return create_shop(db, admin_login)


def block(db: Database, role: str, table: str) -> Session:
    """Start a load job whose open transaction blocks every GRANT and REVOKE on a table."""
    db.sql(f"GRANT TRUNCATE ON s.{table} TO {role}")
    session = db.connect(role, autocommit=False)
    session.execute(f"TRUNCATE s.{table}")
    return session


def check_spared(result: Result, session: Session) -> None:
    process = session.info.backend_pid
    assert is_alive(session)
    assert f"session {process} of {session.info.user}" in result.text + str(result.warnings), result
    assert f"pg_terminate_backend({process})" in result.text + str(result.warnings), result


def check_terminated(result: Result, session: Session) -> None:
    assert not result.failed, result
    reports = [text for text in result.warnings if f"terminated session {session.info.backend_pid} " in text]
    assert len(reports) == 1, result
    assert not is_alive(session)


@pytest.mark.slow(ci=False)
def test_blocker_that_loses_access_is_named_and_spared(db: Database, admin: dict[str, Any]) -> None:
    db.converge(declare("privilege", None), **admin)
    loader = block(db, "ann", "t")
    manifest = {"grants": [select_entry("ann", "t", state="absent"), select_entry("ben", "t")]}
    check_spared(db.fails(manifest, "lock_timeout", check_too=False, **admin), loader)


@pytest.mark.slow
def test_only_an_apply_terminates_a_blocker_of_its_own_expiry(db: Database, admin: dict[str, Any]) -> None:
    db.converge(declare("privilege", SOON), **admin)
    pass_expiries(db)
    ann, idle = block(db, "ann", "t"), db.connect("ann")
    check_spared(db.reconcile({}, check=True, trial_apply=True, **EXPIRED_ONLY, **admin), ann)
    check_terminated(db.reconcile({}, **EXPIRED_ONLY, **admin), ann)
    assert not has(db, "privilege")
    assert is_alive(idle)


@pytest.mark.slow
def test_blocked_expiry_does_not_delay_the_others(db: Database, admin: dict[str, Any]) -> None:
    """Ben's own privilege expires in the same run, but the revoke that he blocks is Ann's."""
    grants = [select_entry("ann", "*", SOON), select_entry("ben", "t", SOON)]
    db.converge({"grants": grants, **declare("membership", SOON)}, **admin)
    pass_expiries(db)
    ben = block(db, "ben", "u")
    result = db.reconcile({}, **EXPIRED_ONLY, **admin)
    assert (result.error_code, result.cause) == ("partially_applied", "lock_timeout")
    check_spared(result, ben)
    assert not has(db, "membership")
    assert db.acl("s.t") == {f"owner={db.full}/owner", "editors=w/owner"}
    ben.commit()
    assert db.converge({}, **EXPIRED_ONLY, **admin).sql == ['REVOKE SELECT ON TABLE "s"."u" FROM "ann"']


@pytest.mark.slow(ci=False)
def test_locked_view_delays_no_expiry(db: Database, admin: dict[str, Any]) -> None:
    db.sql("CREATE VIEW s.v AS SELECT * FROM s.u; ALTER VIEW s.v OWNER TO owner")
    db.converge(declare("membership", SOON), **admin)
    pass_expiries(db)
    migration = db.connect("owner", autocommit=False)
    migration.execute("LOCK s.v")
    result = db.reconcile(declare("privilege", None), **admin)
    assert not has(db, "membership")
    assert result.cause == "lock_timeout"
    check_spared(result, migration)


@pytest.mark.smoke
@pytest.mark.parametrize("kind", ["login", "membership"])
def test_expiry_terminates_the_sessions_that_could_outlast_it(db: Database, admin: dict[str, Any], kind: str) -> None:
    db.converge(declare(kind, SOON), approve=True, **admin)
    pass_expiries(db)
    ann, ben = (db.connect(role, autocommit=False) for role in ("ann", "ben"))
    for session in (ann, ben):
        session.execute("SELECT FROM pg_class")
    assert db.reconcile({}, check=True, trial_apply=True, **admin).changed
    assert is_alive(ann)
    check_terminated(db.converge({}, **admin), ann)
    assert is_alive(ben)


def test_terminate_sessions_is_part_of_the_approval(db: Database, admin: dict[str, Any]) -> None:
    def directory(*members: str, terminate: bool = False) -> dict[str, Any]:
        entry = {"role": "editors", "members": list(members), "manage_logins": True, "terminate_sessions": terminate}
        return {"memberships": [entry]}

    db.converge(directory("cy", "di"), **admin)
    session = db.connect("di")
    approved = db.reconcile(directory("cy"), check=True, **admin).plan_digest
    db.fails(directory("cy", terminate=True), "not_approved", approve=approved, **admin)
    check_terminated(db.converge(directory("cy", terminate=True), approve=True, **admin), session)


@pytest.mark.slow
@pytest.mark.parametrize("lock", ["LOCK {}", "LOCK {} IN SHARE MODE", "SELECT FROM {} FOR UPDATE"])
def test_untrusted_lock_on_the_store_is_terminated(db: Database, admin: dict[str, Any], lock: str) -> None:
    db.converge(declare("membership", SOON), **admin)
    pass_expiries(db)
    db.sql("GRANT pg_read_all_data, pg_write_all_data TO ben")
    locker = db.connect("ben", dbname="postgres", autocommit=False)
    locker.execute(lock.format("role_reconcile.entry_expiry"))
    dump = db.connect("ben", dbname="postgres", autocommit=False)
    dump.execute("LOCK role_reconcile.temporary_access IN ACCESS SHARE MODE")
    check_terminated(db.reconcile({}, **EXPIRED_ONLY, **admin), locker)
    assert not has(db, "membership")
    assert is_alive(dump)


@pytest.mark.parametrize("options", [{"check": True}, {"state_owner": "ben"}], ids=["check mode", "trusted"])
def test_other_locks_on_the_store_are_spared(db: Database, options: dict[str, Any]) -> None:
    db.sql("CREATE ROLE ben LOGIN IN ROLE pg_write_all_data")
    db.converge(declare("login", SOON))
    locker = db.connect("ben", dbname="postgres", autocommit=False)
    locker.execute("LOCK role_reconcile.entry_expiry")
    result = db.reconcile(declare("login", SOON), **options)
    assert result.error_code == "lock_timeout"
    check_spared(result, locker)


@pytest.mark.parametrize(
    ("kind", "statement"), [("privilege", "GRANT SELECT ON s.t TO ben"), ("login", "ALTER ROLE ann PASSWORD NULL")]
)
def test_short_transactions_do_not_keep_expired_access(db: Database, kind: str, statement: str) -> None:
    """Each statement updates the catalog row that the revoke needs, and requires no grant option."""
    admin = create_shop(db, db.create_admin)
    assert db.reconcile(declare(kind, SOON), approve=True, **admin).changed
    pass_expiries(db)
    ann = db.connect("ann")
    ann.pgconn.send_query(f"DO $$BEGIN LOOP {statement}; PERFORM pg_sleep(0.8); COMMIT; END LOOP; END$$".encode())
    result = db.reconcile({}, **EXPIRED_ONLY, **admin)
    assert not result.failed, result
    assert not has(db, kind)


def test_session_that_survives_an_expiry_fails_the_run(db: Database) -> None:
    admin = create_shop(db, db.create_admin)
    db.sql("REVOKE pg_signal_backend FROM adm")
    warned = db.converge(declare("login", SOON), approve=True, **admin)
    assert 'GRANT "pg_signal_backend" TO "adm"' in warned.suggested_sql
    pass_expiries(db)
    ann = db.connect("ann")
    result = db.reconcile({}, **EXPIRED_ONLY, **admin)
    assert result.error_code == "partially_applied"
    check_spared(result, ann)
    assert not has(db, "login")


def test_idle_session_is_terminated_if_it_could_set_the_role(db: Database, admin: dict[str, Any]) -> None:
    db.converge({**declare("login", SOON), **declare("membership", None)}, reconciliation_mode="additive", **admin)
    ann = db.connect("ann")
    ann.execute("SET ROLE editors")
    pass_expiries(db)
    check_terminated(db.converge({}, **EXPIRED_ONLY, **admin), ann)


def test_transaction_without_table_locks_cannot_keep_a_membership(db: Database, admin: dict[str, Any]) -> None:
    """A transaction notices a REVOKE only when it takes a new lock, which a cached function call does not need."""
    db.sql("CREATE FUNCTION s.f() RETURNS int LANGUAGE plpgsql AS 'BEGIN RETURN 1; END'")
    db.sql("REVOKE EXECUTE ON FUNCTION s.f FROM PUBLIC; GRANT EXECUTE ON FUNCTION s.f TO editors")
    grant_temporary_access(db, admin)
    ann = db.connect("ann", autocommit=False)
    ann.execute("SELECT s.f()")
    check_terminated(db.reconcile(REVOKE_TEMPORARY_ACCESS, **admin), ann)


def expire_during_startup(db: Database, admin: dict[str, Any]) -> Session:
    """Return a session of ann as editors, which pg_stat_activity did not list while her expiry was enforced."""
    starting = """
        SELECT pid FROM pg_locks WHERE classid = 'pg_database'::regclass
        AND pid NOT IN (SELECT pid FROM pg_stat_activity WHERE usesysid IS NOT NULL)
    """
    pass_expiries(db)
    with ThreadPoolExecutor() as pool:
        connecting = pool.submit(db.connect, "ann", options="-c role=editors -c post_auth_delay=3")
        wait_until(lambda: db.query(starting))
        db.sql("SELECT pg_sleep(0.5)")
        # Pausing the process stands for a delay that outlasts the run, however slow the machine is.
        process = db.value(starting)
        os.kill(process, signal.SIGSTOP)
        try:
            assert db.reconcile({}, **EXPIRED_ONLY, **admin).sql
        finally:
            os.kill(process, signal.SIGCONT)
        session = connecting.result()
    session.execute("UPDATE s.t SET note = 'after the expiry'")
    return session


def check_next_run_terminates(db: Database, admin: dict[str, Any], session: Session) -> None:
    plan = db.reconcile({}, check=True, **EXPIRED_ONLY, **admin)
    assert is_alive(session)
    applied = db.reconcile({}, plan={}, **EXPIRED_ONLY, **admin)
    check_terminated(applied, session)
    for result in (plan, applied):
        assert result.changed
        assert [(item["action"], item["roles"]) for item in result.access_changes] == [("terminate", ["ann"])]
    assert db.changes_nothing({}, **EXPIRED_ONLY, **admin).warnings == []


@pytest.mark.parametrize("kind", ["login", "membership"])
def test_session_that_hid_during_startup_lasts_one_run(db: Database, admin: dict[str, Any], kind: str) -> None:
    assert db.reconcile({**declare("membership", None), **declare(kind, SOON)}, approve=True, **admin).changed
    if db.version >= 16:
        db.connect(admin.get("login_user", "postgres")).execute("GRANT editors TO ann WITH SET TRUE")
    hidden = expire_during_startup(db, admin)
    bystander = db.connect("ben" if kind == "login" else "ann", autocommit=False)
    bystander.execute("SELECT 1")
    check_next_run_terminates(db, admin, hidden)
    assert is_alive(bystander)


def survive_expiry(db: Database, kind: str) -> tuple[dict[str, Any], Session]:
    """Return an admin login, and an open transaction of ann that it could not terminate when her access expired."""
    admin = create_shop(db, db.create_admin)
    if kind == "temporary":
        grant_temporary_access(db, admin)
    else:
        assert db.reconcile(declare(kind, SOON), approve=True, **admin).changed
    ann = db.connect("ann", autocommit=False)
    ann.execute("SELECT 1")
    pass_expiries(db)
    db.sql("REVOKE pg_signal_backend FROM adm")
    for code in ("partially_applied", "insufficient_privilege"):
        result = db.reconcile({}, **EXPIRED_ONLY, **admin)
        assert result.error_code == code, result
        check_spared(result, ann)
    db.sql("GRANT pg_signal_backend TO adm")
    return admin, ann


@pytest.mark.slow
@pytest.mark.each_version
@pytest.mark.parametrize("kind", ["login", "membership", "temporary"])
def test_failed_termination_is_retried(db: Database, kind: str) -> None:
    check_next_run_terminates(db, *survive_expiry(db, kind))


@pytest.mark.parametrize("kind", ["login", "membership", "temporary"])
def test_session_of_a_reinstated_role_is_spared(db: Database, kind: str) -> None:
    admin, ann = survive_expiry(db, kind)
    db.sql("ALTER ROLE ann LOGIN" if kind == "login" else "GRANT editors TO ann")
    db.changes_nothing({}, **EXPIRED_ONLY, **admin)
    assert is_alive(ann)


@pytest.mark.versions(min=16)
def test_later_transaction_is_spared_without_the_set_option(db: Database) -> None:
    admin, ann = survive_expiry(db, "temporary")
    ann.commit()
    ann.execute("SELECT 1")
    db.changes_nothing({}, **EXPIRED_ONLY, **admin)
    assert is_alive(ann)


@pytest.mark.slow
@pytest.mark.each_version
def test_session_of_unknown_age_is_spared_and_reported(db: Database) -> None:
    """Before PostgreSQL 16, it could have run SET ROLE while it was hidden, which no earlier run has reported."""
    admin, ann = survive_expiry(db, "membership")
    db.sql("REVOKE pg_read_all_stats FROM adm")
    result = db.reconcile({}, **EXPIRED_ONLY, **admin)
    assert result.failed is (db.version < 16)
    assert is_alive(ann)
    paste(db, result)
    check_next_run_terminates(db, admin, ann)


def create_reviewer(db: Database, admin: dict[str, Any]) -> dict[str, Any]:
    """Create a login that can read the state store, and return the options of its check."""
    db.sql("CREATE ROLE reader LOGIN")
    db.state.execute("GRANT USAGE ON SCHEMA role_reconcile TO reader")
    db.state.execute("GRANT SELECT ON ALL TABLES IN SCHEMA role_reconcile TO reader")
    return {**admin, "check": True, "login_user": "reader", "plan_for": "adm", "state_owner": "adm"}


@pytest.mark.slow
@pytest.mark.each_version
@pytest.mark.parametrize("kind", ["login", "membership", "temporary"])
def test_reviewer_reports_only_a_session_that_is_known_to_be_too_old(db: Database, kind: str) -> None:
    admin, ann = survive_expiry(db, kind)
    reviewer = create_reviewer(db, admin)
    result = db.reconcile({}, **EXPIRED_ONLY, **reviewer)
    # An expired login cannot start a session, so the age of one does not matter.
    assert (result.failed, result.changed, result.findings) == (False, kind == "login", []), result
    db.sql("GRANT pg_read_all_stats TO reader")
    assert db.reconcile({}, **EXPIRED_ONLY, **reviewer).changed and is_alive(ann)


@pytest.mark.versions(min=16)
def test_untracked_transaction_causes_no_finding_for_a_reviewer(db: Database) -> None:
    admin = create_shop(db, db.create_admin)
    grant_temporary_access(db, admin)
    reviewer = create_reviewer(db, admin)
    db.sql("ALTER ROLE ann SET track_activities = off; GRANT pg_read_all_stats TO reader")
    ann = db.connect("ann")
    assert db.reconcile(REVOKE_TEMPORARY_ACCESS, **admin).changed
    check_unknown_age_is_reported(db, admin, ann)
    result = db.reconcile({}, **EXPIRED_ONLY, **reviewer)
    assert (result.failed, result.changed, result.findings) == (False, False, []), result


def test_warning_that_an_apply_would_fail_has_one_line(db: Database) -> None:
    admin = create_shop(db, db.create_admin)
    db.converge({"roles": [{"name": "editors", "until": SOON}], **declare("membership", None)}, approve=True, **admin)
    pass_expiries(db)
    db.converge({}, **EXPIRED_ONLY, **admin)
    db.connect("ann")
    db.sql("REVOKE pg_read_all_stats FROM adm")
    result = db.reconcile({}, check=True, **EXPIRED_ONLY, **admin)
    (problem,) = result.find_findings("insufficient_privilege")
    (warning,) = [text for text in result.warnings if "an apply would fail" in text]
    assert warning.endswith(f"{problem['message']}. Hint: {problem['hint']}")


@pytest.mark.each_version
def test_new_expiry_warns_if_the_age_of_sessions_is_hidden(db: Database) -> None:
    admin = db.create_admin()
    db.sql("GRANT pg_signal_backend TO adm; ALTER ROLE adm NOINHERIT")
    manifest = {"roles": [{"name": "ann", "login": True}, {"name": "editors"}], **declare("membership", SOON)}
    planned = db.reconcile(manifest, check=True, **admin)
    assert planned.find_findings("cannot_terminate_sessions")
    paste(db, planned)
    assert db.value("SELECT pg_has_role('adm', 'pg_read_all_stats', 'USAGE')")


def declare_member(name: str, expiring: str) -> dict[str, Any]:
    """Return a manifest with the only member of editors, in which the `group` or the `membership` expires."""
    group, member = {"name": "editors"}, {"name": name}
    (group if expiring == "group" else member)["until"] = SOON
    return {"roles": [group], "memberships": [{"role": "editors", "members": [member], "exclusive": True}]}


@pytest.mark.each_version
@pytest.mark.parametrize("expiring", ["group", "membership"])
def test_warning_names_the_groups_whose_members_keep_set_role(
    db: Database, admin: dict[str, Any], expiring: str
) -> None:
    # The other group, to which the team can always SET ROLE, must not count.
    db.sql("CREATE ROLE team ROLE ann; CREATE ROLE other ROLE team")
    manifest = declare_member("team", expiring)
    findings = db.converge(manifest, approve=True, **admin).find_findings("sessions_outlast_expiry")
    ann = db.connect("ann")
    with suppress(psycopg.errors.InsufficientPrivilege):
        ann.execute("SET ROLE editors")
    pass_expiries(db)
    assert db.converge({}, **EXPIRED_ONLY, **admin).changed
    has_kept = ann.execute("SELECT current_user").fetchone() == ("editors",)
    assert has_kept is (expiring == "group" or db.version < 16)
    assert [finding["roles"] for finding in findings] == ([["team"]] if has_kept else [])


def declare_team(until: str, member: str = "ann", **more: Any) -> dict[str, Any]:
    """Return a manifest with team, which has this member and belongs to editors. That group expires soon."""
    manifest = declare_member("team", "group")
    manifest["roles"].append({"name": "team", "until": until})
    manifest["memberships"].append({"role": "team", "members": member})
    return {**manifest, **more}


def check_warning_is_true(db: Database, admin: dict[str, Any], result: Result, groups: list[str]) -> None:
    """Check that the warning names these groups, and that ann's session outlasts editors only if there are any."""
    assert [name for each in result.find_findings("sessions_outlast_expiry") for name in each["roles"]] == groups
    ann = db.connect("ann")
    ann.execute("SET ROLE editors")
    pass_expiries(db, through=SOON)
    assert db.converge({}, **EXPIRED_ONLY, **admin).changed
    assert is_alive(ann) is bool(groups)


@pytest.mark.each_version
@pytest.mark.parametrize(("until", "groups"), [("2085-01-01", []), (SOON, []), (LATER, ["team"])])
def test_nested_group_causes_a_warning_only_if_it_expires_later(
    db: Database, admin: dict[str, Any], until: str, groups: list[str]
) -> None:
    check_warning_is_true(db, admin, db.converge(declare_team(until), approve=True, **admin), groups)


@pytest.mark.slow
@pytest.mark.each_version
def test_expiring_group_can_join_a_permanent_one_without_a_warning(db: Database, admin: dict[str, Any]) -> None:
    team = {"name": "team", "until": SOON}
    ann = {"name": "ann", "login": True, "member_of": "team"}
    db.converge({"roles": [team, ann]}, **admin)
    result = db.converge({"roles": [{**team, "member_of": "editors"}, ann]}, **admin)
    check_warning_is_true(db, admin, result, [])


@pytest.mark.parametrize("expiry", [{"until": LATER}, {}], ids=["later", "never"])
def test_extending_only_the_nested_group_causes_a_warning(
    db: Database, admin: dict[str, Any], expiry: dict[str, str]
) -> None:
    manifest = declare_team(SOON)
    db.converge(manifest, approve=True, **admin)
    manifest["roles"][1] = {"name": "team", **expiry}
    check_warning_is_true(db, admin, db.converge(manifest, approve=True, **admin), ["team"])


@pytest.mark.each_version
def test_undeclared_member_of_an_expiring_group_causes_a_warning(db: Database, admin: dict[str, Any]) -> None:
    db.converge(declare_team(SOON, "ben"), approve=True, **admin)
    db.sql("GRANT team TO ann")
    manifest = declare_team(SOON, "ben", ignore_roles="ann")
    manifest["roles"][0]["until"] = manifest["roles"][1]["until"] = "2085-01-01"
    check_warning_is_true(db, admin, db.converge(manifest, approve=True, **admin), ["team"])


@pytest.mark.slow(ci=False)
@pytest.mark.each_version
def test_nested_group_causes_a_warning_if_additive_mode_skips_its_expiry(db: Database, admin: dict[str, Any]) -> None:
    db.converge({"roles": [{"name": "team"}], "memberships": [{"role": "team", "members": "ann"}]}, **admin)
    result = db.converge(declare_team(SOON), reconciliation_mode="additive", **admin)
    check_warning_is_true(db, admin, result, ["team"])


@pytest.mark.each_version
@pytest.mark.parametrize(("expiry", "groups"), [({"until": SOON}, []), ({}, ["team"])], ids=["expiring", "permanent"])
def test_warning_covers_every_level_of_nested_groups(
    db: Database, admin: dict[str, Any], expiry: dict[str, str], groups: list[str]
) -> None:
    team = {"name": "team", "until": SOON}
    nested = [{"name": "crew", "member_of": "team", **expiry}, {"name": "ann", "login": True, "member_of": "crew"}]
    db.converge({"roles": [team, *nested]}, **admin)
    result = db.converge({"roles": [{**team, "member_of": "editors"}, *nested]}, **admin)
    check_warning_is_true(db, admin, result, groups)


@pytest.mark.slow(ci=False)
@pytest.mark.each_version
@pytest.mark.parametrize("expiring", ["group", "membership"])
def test_hint_for_a_nested_member_makes_the_expiry_effective(
    db: Database, admin: dict[str, Any], expiring: str
) -> None:
    db.sql("CREATE ROLE team ROLE ann")
    assert db.reconcile(declare_member("team", expiring), approve=True, **admin).changed
    result = db.converge(declare_member("ann", expiring), approve=True, **admin)
    assert result.find_findings("sessions_outlast_expiry") == []
    ann = db.connect("ann")
    with suppress(psycopg.errors.InsufficientPrivilege):
        ann.execute("SET ROLE editors")
    ann.execute("UPDATE s.t SET note = ''")
    pass_expiries(db)
    db.converge({}, **EXPIRED_ONLY, **admin)
    # The oldest psycopg has no error code for a terminated session.
    with pytest.raises(psycopg.Error, match=r"permission denied for|due to administrator command"):
        ann.execute("UPDATE s.t SET note = ''")
    assert not is_alive(ann) or ann.execute("SELECT current_user").fetchone() == ("ann",)


def check_unknown_age_is_reported(db: Database, admin: dict[str, Any], session: Session) -> None:
    """The session is older than the revocation, and the server does not report that its transaction is not."""
    assert db.changes_nothing({}, **EXPIRED_ONLY, **admin).warnings == []
    session.execute("BEGIN")
    result = db.reconcile({}, **EXPIRED_ONLY, **admin)
    assert (result.failed, result.changed) == (False, False)
    assert [finding["code"] for finding in result.findings] == ["session_age_unknown"]
    check_spared(result, session)


@pytest.mark.versions(min=16)
def test_untracked_transaction_is_terminated_only_by_the_revocation(db: Database, admin: dict[str, Any]) -> None:
    grant_temporary_access(db, admin)
    db.sql("ALTER ROLE ann SET track_activities = off")
    idle, busy = db.connect("ann"), db.connect("ann")
    busy.execute("BEGIN")
    check_terminated(db.reconcile(REVOKE_TEMPORARY_ACCESS, **admin), busy)
    check_unknown_age_is_reported(db, admin, idle)


@pytest.mark.versions(min=16)
def test_walsender_is_terminated_only_for_a_transaction_of_its_client(server: Cluster, runner: Runner) -> None:
    with start_another_server(server.version, "wal_level = logical\nmax_wal_senders = 3\n") as cluster:
        db = Database(cluster, runner)
        admin = create_shop(db, db.create_admin)
        db.sql("ALTER ROLE ann REPLICATION; CREATE PUBLICATION p FOR TABLE s.t")
        grant_temporary_access(db, admin)
        streaming, idle, busy = (db.connect("ann", replication="database") for _number in range(3))
        streaming.execute("CREATE_REPLICATION_SLOT slot TEMPORARY LOGICAL pgoutput")
        streaming.pgconn.send_query(
            b"START_REPLICATION SLOT slot LOGICAL 0/0 (proto_version '1', publication_names 'p')"
        )
        # The client reads nothing, so the walsender stays in the transaction in which it decodes these rows.
        db.sql("INSERT INTO s.t SELECT n, repeat('x', 1000) FROM generate_series(1, 5000) AS n")
        decoding = "SELECT FROM pg_locks WHERE locktype = 'virtualxid' AND pid = %s"
        wait_until(lambda: db.query(decoding, streaming.info.backend_pid))
        busy.execute("BEGIN")
        check_terminated(db.reconcile(REVOKE_TEMPORARY_ACCESS, **admin), busy)
        check_unknown_age_is_reported(db, admin, idle)
        assert db.query(decoding, streaming.info.backend_pid)
        streaming.close()


@pytest.mark.versions(min=16)
def test_session_is_spared_if_its_transaction_ends_before_the_signal(db: Database) -> None:
    admin, ann = survive_expiry(db, "temporary")
    db.sql("SELECT pg_advisory_lock(7)")
    with ThreadPoolExecutor() as pool:
        run = pool.submit(db.reconcile, {}, patch=partial(patches.lock_before_terminating, 7), **EXPIRED_ONLY, **admin)
        wait_until(lambda: db.query("SELECT FROM pg_locks WHERE NOT granted"))
        ann.commit()
        ann.execute("SELECT 1")
        db.sql("SELECT pg_advisory_unlock(7)")
        result = run.result()
    assert (result.failed, result.changed) == (False, False), result
    assert is_alive(ann)


def test_session_of_a_retired_login_cannot_escape_by_committing(db: Database, admin: dict[str, Any]) -> None:
    ben = db.connect("ben", autocommit=False)
    ben.execute("SELECT 1")
    db.sql("SELECT pg_advisory_lock(7)")
    manifest = {"retirements": [{"role": "ben", "drop_owned": True, "terminate_sessions": True}]}
    with ThreadPoolExecutor() as pool:
        run = pool.submit(db.reconcile, manifest, patch=partial(patches.lock_before_terminating, 7), **admin)
        wait_until(lambda: run.done() or db.query("SELECT FROM pg_locks WHERE NOT granted"))
        ben.commit()
        db.sql("SELECT pg_advisory_unlock(7)")
        assert not run.result().failed, run.result()
    assert not is_alive(ben)


@pytest.mark.versions(min=16)
def test_transaction_that_begins_after_the_commit_is_spared(db: Database, admin: dict[str, Any]) -> None:
    grant_temporary_access(db, admin)
    older, newer = db.connect("ann"), db.connect("ann")
    older.execute("BEGIN")
    db.sql("SELECT pg_advisory_lock(7)")
    with ThreadPoolExecutor() as pool:
        patch = partial(patches.lock_before_confirm, 7)
        run = pool.submit(db.reconcile, REVOKE_TEMPORARY_ACCESS, patch=patch, **admin)
        wait_until(lambda: db.query("SELECT FROM pg_locks WHERE NOT granted"))
        newer.execute("BEGIN")
        db.sql("SELECT pg_advisory_unlock(7)")
        check_terminated(run.result(), older)
    assert is_alive(newer)


@pytest.mark.versions(min=16)
def test_busy_session_is_never_given_a_transaction_without_an_age(db: Database) -> None:
    """Such a transaction would be one that began between the reads of two views."""
    db.sql("CREATE ROLE ann LOGIN")
    role = db.value("SELECT 'ann'::regrole::int8")
    pool = [db.connect("ann") for _number in range(4)]
    sessions = []
    for _round in range(200):
        for client in pool:
            client.pgconn.send_query(b"SELECT pg_sleep(random() / 500)")
        with db.connection.transaction():
            sessions += read_sessions(db.connection, [role])
        for client in pool:
            while client.pgconn.get_result():
                pass
    assert {(session.in_transaction, session.transaction_start is not None) for session in sessions} <= {
        (True, True),
        (False, False),
    }


def test_session_from_a_reinstatement_is_spared(db: Database) -> None:
    admin, earlier = survive_expiry(db, "login")
    db.sql("ALTER ROLE ann LOGIN")
    later = db.connect("ann")
    db.sql("ALTER ROLE ann NOLOGIN")
    check_next_run_terminates(db, admin, earlier)
    assert is_alive(later)


@pytest.mark.versions(min=17)
@pytest.mark.parametrize("role", ["ann", "ben"])
def test_catalog_lock_is_terminated_only_if_its_role_has_expired_access(
    db: Database, admin: dict[str, Any], role: str
) -> None:
    assert db.reconcile(declare("membership", SOON), **admin).changed
    pass_expiries(db)
    db.sql(f"GRANT pg_maintain TO {role}")
    with closing(db.connect(role, autocommit=False)) as session:
        session.execute("LOCK pg_shdescription")
        result = db.reconcile({}, **EXPIRED_ONLY, **admin)
        (check_terminated if role == "ann" else check_spared)(result, session)
    assert has(db, "membership") is (role == "ben")


def test_expiry_of_a_membership_that_is_gone_terminates_nothing(db: Database, admin: dict[str, Any]) -> None:
    assert db.reconcile(declare("membership", SOON), **admin).changed
    db.connect(admin.get("login_user", "postgres")).execute("REVOKE editors FROM ann")
    ann = db.connect("ann")
    pass_expiries(db)
    assert db.converge({}, **EXPIRED_ONLY, **admin).state_changes
    assert is_alive(ann)
