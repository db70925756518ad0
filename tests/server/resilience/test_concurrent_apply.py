# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Apply the databases of a cluster at the same time, and report exactly what was committed if that goes wrong."""

from __future__ import annotations

import signal
import subprocess
import time
from functools import partial
from pathlib import Path
from typing import Any

import pytest
from psycopg import Connection

from tests.support import patches
from tests.support.harness import (
    Background,
    Database,
    module_environment,
    parse,
)
from tests.support.output_files import OutputFiles
from tests.support.state_store import EXPIRED_ONLY, SOON, AdminLogin, pass_expiries, wait_until
from tests.support.summaries import grant
from tests.support.tenants import CAN_READ, READER, TENANT, Tenants

#: Makes the COMMIT of any DDL last for as long as another session holds advisory lock 1, whatever ``lock_timeout`` is.
SLOW_COMMIT = """
CREATE TABLE public.log ();
CREATE FUNCTION public.stall() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER AS
    'BEGIN WHILE NOT pg_try_advisory_xact_lock(1) LOOP PERFORM pg_sleep(0.02); END LOOP; RETURN NULL; END';
CREATE CONSTRAINT TRIGGER stall AFTER INSERT ON public.log INITIALLY DEFERRED
    FOR EACH ROW EXECUTE FUNCTION public.stall();
CREATE FUNCTION public.note() RETURNS event_trigger LANGUAGE plpgsql SECURITY DEFINER AS
    'BEGIN INSERT INTO public.log DEFAULT VALUES; END';
CREATE EVENT TRIGGER note ON ddl_command_end EXECUTE FUNCTION public.note();
SELECT pg_advisory_lock(1)
"""

WAITING = "SELECT datname FROM pg_stat_activity WHERE wait_event_type = 'Lock' ORDER BY 1"
TERMINATE_WAITING = "SELECT pg_terminate_backend(pid, 10000) FROM pg_stat_activity WHERE wait_event_type = 'Lock'"


@pytest.fixture
def tenants(db: Database) -> Tenants:
    return Tenants(db, db.create_admin())


def hold_up(tenants: Tenants, name: str) -> Connection:
    """Return a session that lets a database be planned, but not applied."""
    session = tenants.db.connect(dbname=name, autocommit=False)
    session.execute("SELECT pg_advisory_xact_lock(1885823346, 1953854062)")
    return session


def start(tenants: Tenants, tenant: Any = None, **options: Any) -> Background:
    return tenants.db.start_reconcile(
        READER, databases={"t_*": tenant or TENANT}, login_db=None, lock_timeout=600, **tenants.admin, **options
    )


def wait_for_locks_in(db: Database, *names: str) -> None:
    wait_until(lambda: [name for (name,) in db.query(WAITING)] == list(names))


def test_databases_are_applied_concurrently_and_reported_in_order(tenants: Tenants) -> None:
    planned = tenants.run(READER, check=True)
    locks = [hold_up(tenants, name) for name in tenants.names]
    run = start(tenants)
    for remaining in (3, 2, 1):
        wait_for_locks_in(tenants.db, *tenants.names[:remaining])
        locks[remaining - 1].rollback()
    result = run.result()
    assert (result.failed, result.sql, result.plan_digest) == (False, planned.sql, planned.plan_digest)
    assert list(result.databases) == tenants.select(CAN_READ) == tenants.names


def test_unwritable_file_does_not_prevent_the_others(tenants: Tenants, tmp_path: Path) -> None:
    tenants.run(READER, check=True, output_dir=str(tmp_path))
    (directory,) = tmp_path.iterdir()
    for path in directory.iterdir():
        path.unlink()
    (directory / "@cluster.sql").mkdir()
    result = tenants.run(READER, output_dir=str(tmp_path))
    assert result.changed and any("@cluster.sql" in warning for warning in result.warnings)
    assert len(list(directory.glob("*-applied.sql"))) == 4 and not list(directory.glob("*-unconfirmed.sql"))
    assert (directory / "t_c.sql").is_file() and list(directory.glob("t_c*.html"))


def test_signal_waits_for_a_commit_and_rolls_back_the_rest(tenants: Tenants, tmp_path: Path) -> None:
    db = tenants.db
    hold_up(tenants, "t_a")
    staller = db.connect(dbname="t_b")
    staller.execute(SLOW_COMMIT)
    run = start(tenants, output_dir=str(tmp_path), patch=partial(patches.limit_rollback_wait, 0))
    run.wait_for(db, "SELECT pid FROM pg_stat_activity WHERE query = 'COMMIT' AND wait_event = 'PgSleep'", seconds=60)
    assert OutputFiles(tmp_path, "t_b").undo.name.endswith("-unconfirmed.sql")
    wait_until(lambda: "t_c" in tenants.select(CAN_READ))
    wait_for_locks_in(db, "t_a")

    run.program.send_signal(signal.SIGTERM)
    wait_for_locks_in(db)
    with pytest.raises(subprocess.TimeoutExpired):
        run.program.wait(1)
    staller.close()
    result = run.result()
    assert result.error_code == "partially_applied" and "SIGTERM" in result.msg, result
    assert result.committed_databases == ["@cluster", *tenants.select(CAN_READ)] == ["@cluster", "t_b", "t_c"]
    assert OutputFiles(tmp_path, "t_a").list_undo_scripts() == []
    assert OutputFiles(tmp_path, "t_b").undo.name.endswith("-applied.sql")


def test_terminated_session_fails_only_its_database(tenants: Tenants) -> None:
    lock = hold_up(tenants, "t_b")
    run = start(tenants)
    wait_for_locks_in(tenants.db, "t_b")
    tenants.db.sql(TERMINATE_WAITING)
    lock.rollback()
    result = run.result()
    assert result.cause == "connection_failed" and '"t_b"' in result.msg, result
    assert result.committed_databases == ["@cluster", *tenants.select(CAN_READ)] == ["@cluster", "t_a", "t_c"]


def test_connection_limit_only_slows_an_apply_down(tenants: Tenants) -> None:
    db = tenants.db
    tenants.add("t_d")
    # During the apply, that is the state store and two databases.
    db.sql("ALTER ROLE adm CONNECTION LIMIT 3")
    wait_until(lambda: db.value("SELECT count(*) FROM pg_stat_activity WHERE usename = 'adm'") == 0)
    result = tenants.run(READER)
    assert not result.failed, result
    assert tenants.select(CAN_READ) == tenants.names


@pytest.mark.slow(ci=False)
@pytest.mark.parametrize("module", ["pg_access_info", "pg_role_export"])
def test_other_modules_read_concurrently_and_within_a_connection_limit(tenants: Tenants, module: str) -> None:
    db = tenants.db
    tenants.converge(READER)
    manifest, databases = (READER, {"t_*": TENANT}) if module == "pg_access_info" else (None, ["t_*"])
    arguments = db.build_task_arguments(module, manifest, databases=databases, login_db=None, **tenants.admin)
    run = partial(db.runner.run_forked, arguments, module_environment(), module, 90)
    expected = parse(*run(partial(patches.gather_visits, 3)))
    assert not expected.failed, expected

    db.sql("ALTER ROLE adm CONNECTION LIMIT 3")
    wait_until(lambda: db.value("SELECT count(*) FROM pg_stat_activity WHERE usename = 'adm'") == 0)
    result = parse(*run())
    assert not result.failed, result
    key = "privileges" if module == "pg_access_info" else "databases"
    assert result[key] == expected[key] and "t_c" in str(result[key])


def test_databases_that_write_to_the_store_wait_only_for_its_creation(tenants: Tenants) -> None:
    hold_up(tenants, "t_b")
    run = start(tenants, {"grants": [grant("app", "SELECT", "s", "t", until=SOON)]})
    wait_for_locks_in(tenants.db, "t_b")
    wait_until(lambda: tenants.select(CAN_READ) == ["t_a", "t_c"])
    tenants.db.sql(TERMINATE_WAITING)
    assert run.result().committed_databases == ["@cluster", "t_a", "t_c"]


def test_apply_replaces_connections_that_were_closed_during_planning(tenants: Tenants) -> None:
    db = tenants.db
    lock = db.connect(dbname="t_b", autocommit=False)
    lock.execute("LOCK pg_default_acl")
    run = start(tenants)
    wait_for_locks_in(db, "t_b")
    db.sql("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = 'adm' AND datname = 'postgres'")
    lock.rollback()
    result = run.result()
    assert not result.failed, result
    assert tenants.select(CAN_READ) == tenants.names


@pytest.mark.slow(ci=False)
@pytest.mark.parametrize(
    "options",
    [
        {"login_db": "postgres"},
        {"login_db": "t_a"},
        {"login_db": "postgres", "databases": {"t_*": {}}},
        {"login_db": "postgres", "databases": {"t_a": {}, "t_b": {}}},
    ],
    ids=["recorded", "login_db hangs", "with databases", "with unlisted databases"],
)
def test_database_that_hangs_delays_no_other_revoke(db: Database, admin_login: AdminLogin, options: Any) -> None:
    tenants = Tenants(db, admin_login("pg_signal_backend", "pg_read_all_stats"))
    for name in "defgh":
        tenants.add(f"t_{name}")
    tenants.converge(READER, {"t_*": {"grants": [grant("app", "SELECT", "s", "t", until=SOON)]}})
    assert tenants.select(CAN_READ) == tenants.names
    pass_expiries(db)
    with db.connect(dbname="t_a", autocommit=False) as session:
        session.execute("LOCK pg_default_acl")
        run = db.start_reconcile(None, **EXPIRED_ONLY, lock_timeout=600, **tenants.admin, **options)
        wait_until(lambda: tenants.select(CAN_READ) == ["t_a"])
    result = run.result()
    assert (result.failed, tenants.select(CAN_READ)) == (False, []), result
    assert not db.reconcile(None, **EXPIRED_ONLY, **tenants.admin).changed


def test_expiry_job_needs_only_one_connection_to_login_db(db: Database) -> None:
    tenants = Tenants(db, db.create_admin())
    db.sql("GRANT pg_signal_backend, pg_read_all_stats TO adm")
    tenants.converge(READER, {"t_*": {"grants": [grant("app", "SELECT", "s", "t", until=SOON)]}})
    pass_expiries(db)
    db.sql("ALTER DATABASE t_a CONNECTION LIMIT 1")
    result = db.reconcile(None, **EXPIRED_ONLY, login_db="t_a", **tenants.admin)
    assert (result.failed, tenants.select(CAN_READ)) == (False, []), result


@pytest.mark.slow(ci=False)
def test_login_db_is_not_blamed_for_the_connections_that_others_lack(db: Database) -> None:
    tenants = Tenants(db, db.create_admin())
    db.sql("GRANT pg_signal_backend, pg_read_all_stats TO adm")
    for name in "def":
        tenants.add(f"t_{name}")
    tenants.converge(READER, {"t_*": {"grants": [grant("app", "SELECT", "s", "t", until=SOON)]}})
    pass_expiries(db)
    db.sql("ALTER ROLE adm CONNECTION LIMIT 2")
    result = db.reconcile(None, **EXPIRED_ONLY, login_db="t_f", **tenants.admin)
    assert result.failed and tenants.select(CAN_READ) == tenants.names[:-1], result
    assert [name for name in tenants.names if f'database "{name}": could not' in result.msg] == tenants.names[:-1]


@pytest.mark.parametrize("check", [True, False], ids=["check", "apply"])
def test_revokes_in_an_unlisted_login_db_are_reported_under_its_name(
    db: Database, admin_login: AdminLogin, check: bool
) -> None:
    tenants = Tenants(db, admin_login("pg_signal_backend", "pg_read_all_stats"))
    tenants.converge(READER, {"t_*": {"grants": [grant("app", "SELECT", "s", "t", until=SOON)]}})
    pass_expiries(db)
    options = {"login_db": "t_c", "databases": {"t_a": {}, "t_b": {}}, **EXPIRED_ONLY, **tenants.admin}
    result = db.reconcile(None, check=check, **options)
    assert result["databases"]["t_c"]["sql"] == result["databases"]["t_a"]["sql"] != [], result
    assert result["cluster"]["sql"] == [] and "Databases t_a, t_b, t_c:" in result["summary"], result


@pytest.mark.slow(ci=False)
@pytest.mark.parametrize(("limit", "expected"), [(-1, 7), (22, 4)])
def test_only_plenty_of_free_connections_allow_more_visits(tenants: Tenants, limit: int, expected: int) -> None:
    for name in "defg":
        tenants.add(f"t_{name}")
    tenants.db.sql(f"ALTER ROLE adm CONNECTION LIMIT {limit}")
    locks = [hold_up(tenants, name) for name in tenants.names]
    run = start(tenants)
    wait_for_locks_in(tenants.db, *tenants.names[:expected])
    time.sleep(0.5)
    assert len(tenants.db.query(WAITING)) == expected
    for lock in locks:
        lock.rollback()
    assert not run.result().failed


def test_part_that_runs_alone_and_fails_holds_up_no_other(tenants: Tenants) -> None:
    hold_up(tenants, "t_a")
    databases = {"t_a": {"grants": [grant("app", "SELECT", "s", "t", until=SOON)]}, "t_b": TENANT, "t_c": TENANT}
    run = tenants.db.start_reconcile(READER, databases=databases, login_db=None, lock_timeout=600, **tenants.admin)
    wait_for_locks_in(tenants.db, "t_a")
    tenants.db.sql(TERMINATE_WAITING)
    assert run.result().committed_databases == ["@cluster", "t_b", "t_c"]
