# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Crashes, concurrent runs, restores and upgrades neither prolong access nor skip a password change."""

from __future__ import annotations

import os
import signal
from collections.abc import Iterator
from contextlib import closing, contextmanager
from functools import partial
from pathlib import Path
from typing import Any

import pytest
from psycopg.conninfo import make_conninfo

from tests.support import patches, preludes, servers
from tests.support.harness import (
    Background,
    Cluster,
    Database,
    Runner,
    module_environment,
    start_another_server,
)
from tests.support.harness.tasks import get_module
from tests.support.module_program import Patch
from tests.support.passwords import K, declare_password, find_password_statements
from tests.support.state_store import (
    ELIGIBLE,
    EXPIRED_ONLY,
    LATER,
    SOON,
    AdminLogin,
    create_shop,
    declare,
    finish,
    grant_temporary_access,
    has,
    is_alive,
    pass_expiries,
    select_entry,
    start_client,
    temporary_access,
)

BY_FINGERPRINT: dict[str, Any] = {**K, "update_password": "on_change"}

#: The commits of a run, in order.
PREPARE, MAIN, CONFIRM = 1, 2, 3
EACH_COMMIT = pytest.mark.parametrize("commit", [PREPARE, MAIN, CONFIRM], ids=["prepare", "main", "confirm"])


@pytest.fixture
def admin(db: Database, admin_login: AdminLogin) -> dict[str, Any]:
    return {**create_shop(db, admin_login), **BY_FINGERPRINT}


def crash(db: Database, commit: int, manifest: dict[str, Any], **options: Any) -> None:
    patch = partial(preludes.signal_before_commit, commit, signal.SIGKILL)
    output, errors, _code = db.run_module(manifest, patch=patch, **options)
    assert (output, errors) == ("", ""), "the run did not reach that commit"


@contextmanager
def paused(db: Database, patch: Patch, manifest: dict[str, Any], **options: Any) -> Iterator[None]:
    """Start a run that stops itself, and let it finish after the block."""
    arguments = db.build_arguments(manifest, **options)
    with db.runner.start_process(arguments, module_environment(), get_module(arguments), prelude=patch) as process:
        assert os.WIFSTOPPED(os.waitpid(process.pid, os.WUNTRACED)[1])
        try:
            yield
        finally:
            process.send_signal(signal.SIGCONT)
        result = Background(process).result()
    assert not result.failed, result


BEFORE_MAIN_COMMIT = partial(preludes.signal_before_commit, MAIN, signal.SIGSTOP)


@pytest.mark.always
@EACH_COMMIT
@pytest.mark.parametrize("wanted", ["old-password", "new-password"])
def test_crash_prolongs_nothing_and_skips_no_password(
    db: Database, admin: dict[str, Any], commit: int, wanted: str
) -> None:
    before = [select_entry("ann", "t", SOON), select_entry("ann", "u", SOON), select_entry("ben", "t", LATER)]
    after = [select_entry("ann", "t", LATER), select_entry("ann", "u"), select_entry("ben", "t", SOON)]
    assert db.reconcile({"grants": before, **declare_password("old-password")}, **admin).changed
    roles = [*declare_password("new-password")["roles"], {"name": "ben", "external": True}]
    crash(db, commit, {"grants": after, **declare("membership", SOON), "roles": roles}, **admin)
    assert has(db, "membership") is (commit == CONFIRM)

    pass_expiries(db, SOON)
    db.converge(declare_password(wanted), **admin)
    assert db.logs_in("r", wanted)
    assert not has(db, "membership")
    assert "ann=" not in f"{db.acl('s.t')} {db.acl('s.u')}"
    assert db.value("SELECT has_table_privilege('ben', 's.t', 'SELECT')") is (commit == PREPARE)


@EACH_COMMIT
def test_crash_skips_no_password_removal(db: Database, admin: dict[str, Any], commit: int) -> None:
    assert db.reconcile(declare_password("old-password"), **admin).changed
    disabled = {"roles": [{"name": "r", "login": False}]}
    crash(db, commit, disabled, **admin)
    db.converge(disabled, **admin)
    assert db.verifier("r") is None


@EACH_COMMIT
def test_crashed_apply_makes_no_login_eligible(db: Database, admin: dict[str, Any], commit: int) -> None:
    crash(db, commit, ELIGIBLE, **admin)
    assert db.reconcile(temporary_access(1), **admin).error_code == "not_approved"
    grant_temporary_access(db, admin)


@EACH_COMMIT
def test_crashed_renewal_keeps_the_earlier_expiry(db: Database, admin: dict[str, Any], commit: int) -> None:
    assert db.reconcile(ELIGIBLE, **admin).changed
    crash(db, MAIN, temporary_access(1), **admin)
    assert not has(db, "membership")
    assert db.reconcile(temporary_access(1), **admin).changed
    crash(db, commit, temporary_access(5), **admin)
    db.state.execute("UPDATE role_reconcile.temporary_access SET until = until - interval '2 hours'")
    db.converge({}, **EXPIRED_ONLY, **admin)
    assert not has(db, "membership")


@pytest.mark.parametrize("commit", [1, 2], ids=["main", "confirm"])
def test_crashed_expiry_is_finished_by_the_next_run(db: Database, admin: dict[str, Any], commit: int) -> None:
    assert db.reconcile(declare("login", SOON), approve=True, **admin).changed
    pass_expiries(db)
    session = db.connect("ann")
    crash(db, commit, {}, **EXPIRED_ONLY, **admin)
    assert not is_alive(session)
    assert db.converge({}, **EXPIRED_ONLY, **admin).changed
    assert not has(db, "login")


@pytest.mark.parametrize("task", [declare("membership", SOON), temporary_access(1)], ids=["until", "temporary"])
def test_record_of_an_uncommitted_grant_is_not_closed(db: Database, admin: dict[str, Any], task: Any) -> None:
    assert db.reconcile(ELIGIBLE, **admin).changed
    scheduled = {"login_db": "postgres", **EXPIRED_ONLY, **admin}
    with paused(db, BEFORE_MAIN_COMMIT, task, **admin):
        pass_expiries(db)
        assert not db.reconcile({}, **scheduled).changed
    assert has(db, "membership")
    assert db.reconcile({}, **scheduled).changed
    assert not has(db, "membership")


def test_late_confirm_does_not_overwrite_a_newer_run(db: Database, admin: dict[str, Any]) -> None:
    assert db.reconcile(declare("membership", LATER), **admin).changed
    with paused(
        db, patches.stop_before_confirm, {**declare("membership", None), **declare_password("first-password")}, **admin
    ):
        newer = {**declare("membership", SOON), **declare_password("second-password")}
        newer["roles"].append({"name": "ann", "external": True})
        assert db.reconcile(newer, login_db="postgres", **admin).changed
    pass_expiries(db, SOON)
    db.converge(declare_password("first-password"), **admin)
    assert db.logs_in("r", "first-password")
    assert not has(db, "membership")


def test_concurrent_runs_create_one_store(db: Database, admin: dict[str, Any]) -> None:
    arguments = []
    for database in (db.name, "postgres", "template1"):
        manifest = {"roles": [{"name": f"guest_{database}", "login": True, "until": SOON}]}
        arguments.append(db.build_arguments(manifest, login_db=database, **admin))
    for result, _seconds in db.runner.run_together(arguments):
        assert not result.failed, result
    pass_expiries(db)
    assert len(db.converge({}, **EXPIRED_ONLY, **admin).sql) == 3


@pytest.mark.versions(max=18)
def test_restored_fingerprint_is_discarded(db: Database, admin: dict[str, Any], tmp_path: Path) -> None:
    assert db.reconcile(declare_password("old-password"), **admin).changed
    finish(start_client(db.server, "pg_dump", "--clean", "-f", str(tmp_path / "state.sql")))
    assert db.reconcile(declare_password("new-password"), **admin).changed
    db.psql(tmp_path / "state.sql", database="postgres")
    db.converge(declare_password("old-password"), **admin)
    assert db.logs_in("r", "old-password")


@pytest.mark.versions(max=18)
@pytest.mark.parametrize("renamed_first", [True, False], ids=["rename, restore", "restore, rename"])
@pytest.mark.parametrize("renamed", ["ROLE ann", "ROLE editors", "TABLE s.t"])
def test_apply_keeps_expiries_consistent_after_renames_and_restores(
    db: Database, renamed: str, renamed_first: bool, tmp_path: Path
) -> None:
    def apply() -> None:
        member, group, table = names.values()
        memberships = [{"role": group, "members": [{"name": member, "until": SOON}]}]
        db.converge({"grants": [select_entry(member, table, SOON)], "memberships": memberships})

    def run_rename() -> None:
        db.sql(f"ALTER {renamed} RENAME TO x")
        names[renamed] = "x"

    def restore_store() -> None:
        finish(start_client(db.server, "pg_dump", "--clean", "-f", str(tmp_path / "state.sql")))
        db.psql(tmp_path / "state.sql", database="postgres")

    create_shop(db, lambda *_roles: {})
    names = {"ROLE ann": "ann", "ROLE editors": "editors", "TABLE s.t": "t"}
    first, last = (run_rename, restore_store) if renamed_first else (restore_store, run_rename)
    for step in (apply, first, apply, last):
        step()
    pass_expiries(db)
    assert len(db.reconcile({}, **EXPIRED_ONLY).sql) == 2


def restore(old: Cluster, directory: Path) -> servers.Server:
    """Restore a dump of the cluster. Test servers share a system identifier, but the roles get each other's OIDs."""
    dump = directory / "cluster.sql"
    finish(start_client(old.server, "pg_dumpall", "-f", str(dump)))
    new = servers.start(old.version)
    finish(start_client(new, "psql", "-X", "-c", "CREATE ROLE first LOGIN", "-f", str(dump)))
    return new


@pytest.mark.versions(min=16, max=18)
@pytest.mark.parametrize("how", ["restore", "upgrade"])
@pytest.mark.parametrize("createrole", [False, True], ids=["superuser", "createrole"])
def test_records_follow_the_cluster(
    server: Cluster, runner: Runner, how: str, createrole: bool, tmp_path: Path
) -> None:
    def directory(*members: str) -> dict[str, Any]:
        return {"memberships": [{"role": "staff", "members": list(members), "manage_logins": True}]}

    with start_another_server(server.version) as old:
        db = Database(old, runner)
        admin = {**create_shop(db, db.create_admin if createrole else lambda *_roles: {}), **BY_FINGERPRINT}
        roles = [{"name": "staff"}, {"name": "guest", "login": True, "until": SOON}]
        for task in (
            {"roles": roles, **declare("privilege", SOON), **directory("cy", "di")},
            declare_password("old-password"),
            ELIGIBLE,
            temporary_access(8),
        ):
            assert db.reconcile(task, **admin).changed
        db.connection.close()
        new = restore(old, tmp_path) if how == "restore" else servers.upgrade(old.server, 18)

    try:
        db.cluster = Cluster(new)
        db.connection = db.connect()
        with closing(db.cluster.connection), closing(db.connection):
            assert len(db.reconcile({}, **EXPIRED_ONLY, **admin).sql) == 1
            assert not has(db, "membership"), "temporary access expires at once"
            pass_expiries(db)
            assert len(db.reconcile({}, **EXPIRED_ONLY, **admin).sql) == 2
            assert not has(db, "privilege")
            assert not db.attribute("guest", "rolcanlogin")
            assert 'ALTER ROLE "di" NOLOGIN' in db.reconcile(directory("cy"), **admin).sql
            assert find_password_statements(db.reconcile(declare_password("old-password"), **admin))
            assert not db.reconcile(declare_password("old-password"), **admin).changed
    finally:
        new.stop()


@pytest.mark.versions(max=18)
@pytest.mark.each_version
@pytest.mark.parametrize("options", [(), ("--single-transaction",)], ids=["statements", "one transaction"])
def test_restored_record_is_matched_by_name_although_its_table_has_the_same_oid(
    db: Database, admin_login: AdminLogin, options: tuple[str, ...], tmp_path: Path
) -> None:
    """That happens between servers from one image. Here, the restored rows are given the table's new OID.

    The package of PostgreSQL 19 lacks pg_dump.
    """
    admin = create_shop(db, admin_login)
    assert db.reconcile(declare("login", SOON), approve=True, **admin).changed
    dump = finish(start_client(db.server, "pg_dump", "-d", "postgres", "-n", "role_reconcile", "--inserts"))
    [(ann, table)] = db.state.execute("SELECT role_oid, table_oid FROM role_reconcile.entry_expiry").fetchall()
    dump = dump.replace(
        f", {table}, 'ann', {ann},", ", 'role_reconcile.entry_expiry'::regclass, 'ann', 'ben'::regrole,"
    )
    assert "regrole" in dump
    file = tmp_path / "store.sql"
    file.write_text(dump.replace("SET transaction_timeout = 0;", "").replace(SOON[:4], "2001"), encoding="utf-8")
    db.state.execute("DROP SCHEMA role_reconcile CASCADE")
    finish(start_client(db.server, "psql", "-X", "-d", "postgres", "-v", "ON_ERROR_STOP=1", *options, "-f", str(file)))

    assert db.reconcile({}, **EXPIRED_ONLY, **admin).changed
    assert (db.attribute("ann", "rolcanlogin"), db.attribute("ben", "rolcanlogin")) == (False, True)
    # Closing the record has rewritten its row, after which it must still not refer to ben.
    session = db.connect("ben")
    assert not db.reconcile({}, **EXPIRED_ONLY, **admin).changed
    assert session.execute("SELECT 1").fetchone() == (1,)


def test_failed_run_reports_only_the_records_that_it_wrote(db: Database, admin_login: AdminLogin) -> None:
    admin = {**create_shop(db, admin_login), **BY_FINGERPRINT}
    assert db.reconcile(declare("login", SOON), approve=True, **admin).changed
    patch = partial(patches.lock_fingerprints_during_confirm, make_conninfo(**db.cluster.address("postgres")))
    manifest = {**declare_password("a-new-password"), **declare("privilege", SOON)}
    result = db.reconcile(manifest, patch=patch, lock_timeout=1, **admin)
    assert result.error_code == "partially_applied"
    assert [change["table"] for change in result.state_changes] == ["entry_expiry"]
    assert "recorded the password fingerprint" not in result.text
