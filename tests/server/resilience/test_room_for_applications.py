# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""A task for many databases leaves locks and connections to the applications, and still gets to every database."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

import pytest
from psycopg import Connection

from tests.support.harness import Cluster, Database, Runner, start_another_server
from tests.support.state_store import EXPIRED_ONLY, SOON, AdminLogin, pass_expiries, wait_until
from tests.support.summaries import grant
from tests.support.tenants import CAN_READ, READER, STALLED, Tenants

#: max_locks_per_transaction, max_connections, and half of the locks that they guarantee.
EACH, CONNECTIONS = 32, 30
BUDGET = EACH * CONNECTIONS // 2

#: The pattern excludes the view, so a run has to name each table.
EXPIRING = {"t_*": {"grants": [grant("app", "SELECT", "s", "t*", until=SOON)]}}

CREATE_TABLES = """
DO $$ BEGIN
    CREATE VIEW s.v AS SELECT 1;
    FOR i IN 2..{count} LOOP
        EXECUTE format('CREATE TABLE s.t%s ()', i);
        IF i % 50 = 0 THEN COMMIT; END IF;
    END LOOP;
END $$
"""

#: The pause gives the other databases time to take their locks too.
COUNT_LOCKS = """
CREATE TABLE public.held (locks int8);
CREATE FUNCTION public.count_locks() RETURNS event_trigger LANGUAGE plpgsql SECURITY DEFINER AS $$ BEGIN
    PERFORM pg_sleep(0.3);
    INSERT INTO public.held SELECT count(*) FROM pg_locks AS l JOIN pg_database AS d ON d.oid = l.database
    WHERE relation >= 16384 AND mode = 'AccessShareLock' AND datname ~ '^t_';
END $$;
CREATE EVENT TRIGGER count_locks ON ddl_command_end EXECUTE FUNCTION public.count_locks()
"""

SESSIONS = "SELECT count(*) FROM pg_stat_activity WHERE backend_type = 'client backend'"
VISITORS = """
SELECT count(*), count(DISTINCT datname) FROM pg_stat_activity
WHERE application_name = 'pg_access.reconcile' AND datname ~ '^t_'
"""
GRANTS = "SELECT count(*) FROM pg_shdepend WHERE refobjid = 'app'::regrole AND classid = 'pg_class'::regclass"


@pytest.fixture
def db(server: Cluster, runner: Runner) -> Iterator[Database]:
    settings = f"max_locks_per_transaction = {EACH}\nmax_connections = {CONNECTIONS}\n"
    with start_another_server(server.version, settings + "superuser_reserved_connections = 0") as cluster:
        database = Database(cluster, runner)
        yield database
        database.disconnect()


@pytest.fixture
def tenants(db: Database, admin_login: AdminLogin) -> Tenants:
    tenants = Tenants(db, admin_login())
    if tenants.admin:
        db.sql("GRANT pg_signal_backend TO adm")
    return tenants


def create_tables(tenants: Tenants, *counts: int) -> None:
    for name, count in zip(tenants.names, counts, strict=True):
        tenants.execute(name, CREATE_TABLES.format(count=count))


def count_locks(tenants: Tenants) -> list[Connection]:
    sessions = [tenants.db.connect(dbname=name) for name in tenants.names]
    for session in sessions:
        session.execute(COUNT_LOCKS)
    return sessions


def read_peak(sessions: list[Connection]) -> int:
    return max(locks for session in sessions for (locks,) in session.execute("TABLE held"))


def expire(tenants: Tenants) -> None:
    result = tenants.run(READER, EXPIRING)
    assert not result.failed, result
    pass_expiries(tenants.db)


def leave_free(db: Database, count: int) -> None:
    """Take all but this many of the server's connections."""
    wait_until(lambda: db.value(f"{SESSIONS} AND application_name = 'pg_access.reconcile'") == 0)
    while CONNECTIONS - db.value(SESSIONS) > count:
        db.connect("app")


@pytest.mark.versions(min=18)
@pytest.mark.parametrize(
    "options",
    [{}, pytest.param({"databases": {"t_*": {}}}, marks=pytest.mark.slow(ci=False))],
    ids=["recorded", "with databases"],
)
def test_expiries_take_at_most_half_of_the_lock_table(tenants: Tenants, options: dict[str, Any]) -> None:
    create_tables(tenants, 300, 300, BUDGET + 100)
    expire(tenants)
    sessions = count_locks(tenants)
    planned = tenants.db.reconcile(None, check=True, **EXPIRED_ONLY, **tenants.admin, **options)
    result = tenants.db.reconcile(None, **EXPIRED_ONLY, **tenants.admin, **options)
    assert (result.failed, tenants.db.value(GRANTS)) == (False, 0), result
    assert result.sql == planned.sql
    assert read_peak(sessions) <= BUDGET


@pytest.mark.versions(min=18)
@pytest.mark.parametrize(
    "counts", [(300, 300, 50), pytest.param((50, BUDGET + 10, 50), marks=pytest.mark.slow(ci=False))], ids=str
)
def test_apply_exceeds_half_of_the_lock_table_only_with_one_plan(tenants: Tenants, counts: tuple[int, ...]) -> None:
    create_tables(tenants, *counts)
    sessions = count_locks(tenants)
    result = tenants.run(READER, {"t_*": {"grants": [grant("app", "SELECT", "s", "t*", future=False)]}})
    assert (result.failed, tenants.db.value(GRANTS)) == (False, sum(counts)), result
    assert read_peak(sessions) <= max(BUDGET, *counts)


@pytest.mark.parametrize(("free", "visits"), [(6, 1), pytest.param(15, 2, marks=pytest.mark.slow(ci=False))])
def test_visits_and_observers_leave_connections_to_applications(tenants: Tenants, free: int, visits: int) -> None:
    db = tenants.db
    expire(tenants)
    stallers = [tenants.stall(name) for name in tenants.names]
    leave_free(db, free)
    run = db.start_reconcile(None, **EXPIRED_ONLY, **tenants.admin)
    # The slow statement has got its observer.
    run.wait_for(db, f"{VISITORS} HAVING count(*) > count(DISTINCT datname)", seconds=60)
    assert db.query(VISITORS) == [(visits + 1, visits)]
    db.connect("app").close()
    for staller in stallers:
        staller.close()
    result = run.result()
    assert (result.failed, db.value(GRANTS)) == (False, 0), result


@pytest.mark.each_version
def test_every_database_gets_a_brief_attempt_before_any_is_retried(tenants: Tenants) -> None:
    db = tenants.db
    tenants.add("t_d")
    tenants.add("t_e")
    expire(tenants)
    migrations = [tenants.start_migration(name) for name in tenants.names[:-1]]
    leave_free(db, 7)
    run = db.start_reconcile(None, **EXPIRED_ONLY, **tenants.admin)
    run.wait_for(db, STALLED, seconds=60)
    assert db.value(GRANTS) == len(migrations)
    for migration in migrations:
        migration.close()
    result = run.result()
    assert (result.failed, db.value(GRANTS)) == (False, 0), result
    assert len(result.find_statements("^REVOKE SELECT")) == len(tenants.names), result.sql


def test_holder_that_blocks_its_revoke_is_terminated_with_one_visit(tenants: Tenants) -> None:
    db = tenants.db
    expire(tenants)
    tenants.execute("t_a", "GRANT USAGE ON SCHEMA s TO app; GRANT TRUNCATE ON s.t TO app")
    db.connect("app", dbname="t_a").execute("BEGIN; TRUNCATE s.t")
    leave_free(db, 6)
    result = db.reconcile(None, **EXPIRED_ONLY, **tenants.admin)
    assert (result.failed, tenants.select(CAN_READ)) == (False, []), result


@pytest.mark.slow(ci=False)
def test_login_db_that_refuses_its_visit_does_not_end_the_only_one(tenants: Tenants) -> None:
    db = tenants.db
    expire(tenants)
    db.sql("ALTER DATABASE t_a CONNECTION LIMIT 1")
    leave_free(db, 6)
    result = db.reconcile(None, **EXPIRED_ONLY, login_db="t_a", **tenants.admin)
    assert (result.failed, db.value(GRANTS)) == (False, 0), result


@pytest.mark.slow(ci=False)
def test_login_that_timed_out_is_not_repeated(tenants: Tenants) -> None:
    db = tenants.db
    expire(tenants)
    db.connect(dbname="t_a").execute("BEGIN; LOCK pg_class")
    leave_free(db, 7)
    result = db.reconcile(None, **EXPIRED_ONLY, connect_params={"connect_timeout": 5}, **tenants.admin)
    assert result.failed and 'database "t_a"' in result.msg and db.value(GRANTS) == 1, result
    # The process of each abandoned login still waits.
    assert db.value("SELECT count(*) FROM pg_locks WHERE NOT granted") == 1
