# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Run through transaction poolers, which reassign the server connection after each transaction.

The session state is compared before and after a run, both directly and through a real PgBouncer.
"""

from __future__ import annotations

import json
import time
from collections.abc import Callable, Iterator
from functools import partial
from pathlib import Path
from typing import Any

import companions
import psycopg
import pytest

from tests.support import pgbouncer, preludes, servers
from tests.support.downloads import fetch_or_skip
from tests.support.harness import Background, Cluster, Database, parse
from tests.support.new_service import NewService
from tests.support.state_store import EXPIRED_ONLY, AdminLogin, pass_expiries
from tests.support.summaries import grant
from tests.support.tenants import CAN_READ, READER, STALLED, Tenants
from tests.support.traffic import record_traffic

KEY = {"fingerprint_key": "the key of the poolers' tests"}
MANIFEST = """
roles:
  - {name: owner}
  - {name: app, password: password-of-the-app, config: {work_mem: 8MB}, comment: Order service}
  - {name: readers}
memberships: [{role: readers, members: app}]
schemas: [{name: s, owner: owner}]
grants:
  - {role: readers, privileges: SELECT, object: {type: table, schema: s, name: "*"}}
  - {role: readers, privileges: CONNECT, object: {type: database}}
"""

#: The state that the next client would see. PL/pgSQL adds its own settings when it is loaded.
SESSION = """
SELECT jsonb_build_object(
    'user', current_user, 'session user', session_user,
    'settings', (SELECT jsonb_object_agg(name, setting) FROM pg_settings
                 WHERE name NOT IN ('application_name', 'in_hot_standby') AND name !~ '^plpgsql[.]'),
    'prepared', (SELECT count(*) FROM pg_prepared_statements),
    'cursors', (SELECT count(*) FROM pg_cursors WHERE is_holdable),
    'listens', (SELECT count(*) FROM pg_listening_channels()),
    'locks', (SELECT count(*) FROM pg_locks WHERE pid = pg_backend_pid() AND locktype = 'advisory'),
    'temporary', (SELECT count(*) FROM pg_class WHERE relnamespace = pg_my_temp_schema())
)
"""


@pytest.fixture
def shop(db: Database) -> Database:
    db.sql(
        "CREATE SCHEMA s; CREATE TABLE s.t (a int); CREATE ROLE boss SUPERUSER; CREATE ROLE login LOGIN IN ROLE boss"
    )
    return db


def refuse_default_privileges(db: Database) -> None:
    """Make the last statement of the plan fail."""
    db.add_event_trigger("RAISE EXCEPTION 'no default privileges'", "ALTER DEFAULT PRIVILEGES")


#: Options, preparation and error code of each run.
OUTCOMES: dict[str, tuple[dict[str, Any], Callable[[Database], None] | None, str | None]] = {
    "applied": ({}, None, None),
    "checked": ({"check": True}, None, None),
    "trial apply": ({"check": True, "trial_apply": True}, None, None),
    "session role": ({"login_user": "login", "session_role": "boss"}, None, None),
    "refused by the server": ({}, refuse_default_privileges, "server_error"),
    "not approved": ({"plan": {}}, None, "not_approved"),
    "no such session role": ({"session_role": "nobody"}, None, "object_missing"),
}


@pytest.mark.slow
@pytest.mark.parametrize("outcome", OUTCOMES)
def test_session_state_is_restored(shop: Database, tmp_path: Path, outcome: str) -> None:
    options, before, code = OUTCOMES[outcome]
    if before:
        before(shop)
    path = tmp_path / "sessions"
    result = parse(
        *shop.run_module(
            MANIFEST,
            prelude=partial(preludes.log_session_states, SESSION, str(path)),
            statement_timeout=50,
            **KEY,
            **options,
        )
    )
    assert result.error_code == code, result
    sessions = [json.loads(line) for line in path.read_text().splitlines()]
    # The state store has its own session. A refused plan connects again to rotate its password.
    assert len(sessions) == (4 if outcome == "not approved" else 2)
    for first, last, status in sessions:
        assert status == "IDLE", "the transaction is still open"
        assert last == first
        assert first["user"] == first["session user"]


# ---- PgBouncer


@pytest.fixture
def pooled(request: pytest.FixtureRequest, server: Cluster) -> Iterator[Callable[..., pgbouncer.Pooler]]:
    """Return a function that starts a PgBouncer in front of the test's server."""
    path = fetch_or_skip(companions.fetch_pgbouncer)
    started: list[pgbouncer.Pooler] = []

    def start(size: int, *users: str, in_front_of: servers.Server | None = None) -> pgbouncer.Pooler:
        pooler = pgbouncer.start(path, in_front_of or server.server, size, ("postgres", *users))
        started.append(pooler)
        return pooler

    yield start
    for pooler in started:
        pooler.stop()


Pooled = Callable[..., pgbouncer.Pooler]


def read_state(pooler: pgbouncer.Pooler, db: Database) -> tuple[int, dict[str, Any]]:
    """Return the process ID and the state of the server connection that the next client gets."""
    with pooler.connect(db.name) as client:
        row = client.execute(f"SELECT pg_backend_pid(), ({SESSION})").fetchone()
        assert row
        return row[0], row[1]


def test_pgbouncer_in_transaction_mode_works(shop: Database, pooled: Pooled) -> None:
    pooler = pooled(1)
    number, before = read_state(pooler, shop)
    result = shop.converge(MANIFEST, **KEY, **pooler.options)
    assert result.changed
    assert shop.logs_in("app", "password-of-the-app")
    # The run used this one server connection, and left its state unchanged.
    assert read_state(pooler, shop) == (number, before)


def test_idle_connection_holds_no_server_connection(db: Database, pooled: Pooled) -> None:
    """PgBouncer assigns a server connection to a Flush that arrives after the transaction, and never takes it back."""
    pooler = pooled(1)
    with record_traffic(str(pooler.directory), pooler.port, flush_delay=0.05) as (directory, _connections):
        options = {**pooler.options, "login_unix_socket": directory, "login_db": "postgres"}
        assert db.reconcile("roles: [{name: app}]", **options).changed
    assert db.roles() == {"app"}


def test_failed_run_leaves_the_connection_to_the_next_client(shop: Database, pooled: Pooled) -> None:
    pooler = pooled(1)
    before = read_state(pooler, shop)
    refuse_default_privileges(shop)
    shop.fails(MANIFEST, "server_error", "no default privileges", check_too=False, **KEY, **pooler.options)
    assert read_state(pooler, shop) == before
    shop.fails(MANIFEST, "not_approved", approve="sha256:0", **KEY, **pooler.options)
    assert read_state(pooler, shop) == before


def test_next_client_does_not_get_the_session_role(shop: Database, pooled: Pooled) -> None:
    pooler = pooled(1, "login")
    options = {**KEY, **pooler.options, "login_user": "login", "session_role": "boss"}
    assert shop.converge(MANIFEST, **options).changed
    with pooler.connect(shop.name, user="login") as client:
        assert client.execute("SELECT current_user, session_user").fetchone() == ("login", "login")


def test_five_runs_share_two_connections(shop: Database, pooled: Pooled) -> None:
    pooler = pooled(2)
    arguments = [shop.build_arguments(MANIFEST, **KEY, **pooler.options) for _number in range(5)]
    finished = shop.runner.run_together(arguments)
    for result, seconds in finished:
        assert not result.failed, result
        assert seconds < 30
    assert sorted(result.changed for result, _seconds in finished) == [False] * 4 + [True]
    for number in range(2):
        assert read_state(pooler, shop)[1]["locks"] == 0, number
    shop.changes_nothing(MANIFEST, **KEY, **pooler.options)


def wait_for_lock_waiter(db: Database, run: Background) -> int:
    """Return the process ID of the server connection that is waiting for the advisory lock."""
    return run.wait_for(db, "SELECT pid FROM pg_locks WHERE NOT granted AND locktype = 'advisory'")


def hold_advisory_lock(db: Database) -> psycopg.Connection[Any]:
    other = db.connect(autocommit=False)
    other.execute("SELECT pg_advisory_xact_lock(1885823346, 1953854062)")
    return other


def test_terminated_server_connection_rolls_back_the_run(shop: Database, pooled: Pooled) -> None:
    pooler = pooled(1)
    other = hold_advisory_lock(shop)
    run = shop.start_reconcile(MANIFEST, **KEY, **pooler.options)
    shop.sql(f"SELECT pg_terminate_backend({wait_for_lock_waiter(shop, run)})")
    result = run.result()
    other.rollback()
    assert result.error_code == "connection_failed", result
    assert shop.roles() == {"boss", "login"}
    # The pooler opens a new one.
    shop.converge(MANIFEST, **KEY, **pooler.options)
    shop.sql(f"SELECT pg_terminate_backend({read_state(pooler, shop)[0]})")
    shop.changes_nothing(MANIFEST, **KEY, **pooler.options)


def test_killed_module_rolls_back_the_run(shop: Database, pooled: Pooled) -> None:
    pooler = pooled(1)
    other = hold_advisory_lock(shop)
    run = shop.start_reconcile(MANIFEST, **KEY, **pooler.options)
    number = wait_for_lock_waiter(shop, run)
    run.program.kill()
    run.program.wait()
    # The server notices when the session acquires the advisory lock and tries to reply.
    other.rollback()
    for _attempt in range(400):
        if not shop.query("SELECT 1 FROM pg_stat_activity WHERE pid = %s", number):
            break
        time.sleep(0.02)
    else:
        raise AssertionError("its session is still there")
    assert shop.roles() == {"boss", "login"}
    shop.converge(MANIFEST, **KEY, **pooler.options)


def test_errors_of_pgbouncer_are_reported(shop: Database, pooled: Pooled) -> None:
    pooler = pooled(1)
    wrong = shop.fails(MANIFEST, "authentication_failed", **KEY, **{**pooler.options, "login_password": "wrong"})
    assert "wrong" not in wrong.msg
    shop.fails(MANIFEST, "authentication_failed", **KEY, **{**pooler.options, "login_user": "stranger"})
    result = shop.reconcile(MANIFEST, environment={"PGOPTIONS": "-c work_mem=8MB"}, **KEY, **pooler.options)
    assert result.error_code == "connection_failed"
    assert "options" in result.msg


def test_pooler_of_a_promoted_standby_is_reported_as_read_only(server: Cluster, shop: Database, pooled: Pooled) -> None:
    """PgBouncer repeats what the server reported when it first connected: that it is a standby."""
    primary = servers.start_primary(server.version)
    standby = servers.start_standby(primary)
    pooler = pooled(1, in_front_of=standby)
    options = {**pooler.options, "login_db": "postgres"}
    roles = "roles: [{name: made_after_the_promotion}]"
    assert shop.reconcile(roles, **options).error_code == "read_only_server"
    with pooler.connect("postgres") as client:
        assert client.execute("SELECT pg_promote()").fetchone() == (True,)
    result = shop.reconcile(roles, **options)
    assert not result.failed, result
    assert (result.changed, result.server["in_recovery"]) == (True, False)
    assert shop.reconcile(roles, **options).sql == []
    for one in (standby, primary):
        one.stop()


def test_missing_database_is_recognized_through_a_pooler(db: Database, pooled: Callable[..., pgbouncer.Pooler]) -> None:
    options = pooled(2).options
    assert db.reconcile({}, check=True, login_db="fresh", **options).missing_databases == ["fresh"]
    # An alias is never in pg_database, so its absence there proves nothing.
    assert db.reconcile({}, check=True, login_db="broken_alias", **options).error_code == "connection_failed"


def test_databases_are_applied_through_a_pooler(db: Database, pooled: Pooled) -> None:
    pooler = pooled(2)
    tenants = Tenants(db, {})
    with pooler.connect("t_a") as client:
        before = client.execute("SELECT pg_backend_pid()").fetchone()
    tenants.converge(READER, **pooler.options)
    assert tenants.select(CAN_READ) == tenants.names
    # No client left before its transaction had ended, so the pooler has kept its server connection.
    assert db.query("SELECT pid FROM pg_stat_activity WHERE datname = 't_a' AND state = 'idle'").count(before) == 1


def test_databases_are_read_through_a_pooler_that_queues_transactions(db: Database, pooled: Pooled) -> None:
    pooler = pooled(2)
    tenants = Tenants(db, {})
    tenant = {"grants": [grant("app", "SELECT", "s", "t", until="2099-01-01")]}
    tenants.converge(READER, {"t_*": tenant})
    with pooler.connect("pgbouncer") as console:
        console.execute("SET max_user_connections = 3")
        console.execute("SET query_wait_timeout = 20")
    exported = db.run_export(databases=["t_*"], login_db=None, **pooler.options)
    assert not exported.failed, exported
    assert all("until" in exported.databases[name]["yaml"] for name in tenants.names)


def test_expiry_job_needs_only_two_connections_of_a_pooler(db: Database, pooled: Pooled) -> None:
    pooler = pooled(2)
    tenants = Tenants(db, {})
    tenants.converge(READER, {"t_*": {"grants": [grant("app", "SELECT", "s", "t", until="2099-01-01")]}})
    pass_expiries(db)
    with pooler.connect("pgbouncer") as console:
        console.execute("SET max_user_connections = 2")
        console.execute("SET query_wait_timeout = 20")
    result = db.reconcile(None, reconciliation_mode="expired_only", login_db="postgres", **pooler.options)
    assert (result.failed, tenants.select(CAN_READ)) == (False, []), result


@pytest.mark.slow(ci=False)
@pytest.mark.parametrize(
    "options",
    [
        {"login_db": "postgres"},
        pytest.param({"login_db": "t_a"}, marks=pytest.mark.slow(ci=False)),
        pytest.param({"login_db": "postgres", "databases": {"t_*": {}}}, marks=pytest.mark.slow(ci=False)),
    ],
    ids=["recorded", "login_db is full", "with databases"],
)
def test_full_pool_is_waited_for_only_once(db: Database, admin_login: AdminLogin, pooled: Pooled, options: Any) -> None:
    tenants = Tenants(db, admin_login())
    tenants.converge(READER, {"t_*": {"grants": [grant("app", "SELECT", "s", "t", until="2099-01-01")]}})
    pass_expiries(db)
    pooler = pooled(2, "adm")
    login = tenants.admin.get("login_user", "postgres")
    with pooler.connect("t_a", login) as first, pooler.connect("t_a", login) as second:
        first.execute("BEGIN")
        second.execute("BEGIN")
        with pooler.connect("pgbouncer") as console:
            console.execute("SET query_wait_timeout = 3")
        result = db.reconcile(None, **EXPIRED_ONLY, **{**tenants.admin, **pooler.options, **options})
    assert result.failed and 'database "t_a"' in result.msg and tenants.select(CAN_READ) == ["t_a"], result
    assert pooler.log.count("pooler error: query_wait_timeout") == 1


@pytest.mark.slow(ci=False)
def test_locked_login_db_delays_no_other_revoke_behind_a_pooler(db: Database, pooled: Pooled) -> None:
    tenants = Tenants(db, {})
    tenants.converge(READER, {"t_*": {"grants": [grant("app", "SELECT", "s", "t", until="2099-01-01")]}})
    pass_expiries(db)
    migration = tenants.start_migration("t_a")
    run = db.start_reconcile(None, **EXPIRED_ONLY, login_db="t_a", **pooled(2).options)
    run.wait_for(db, STALLED, seconds=60)
    assert tenants.select(CAN_READ) == ["t_a"]
    migration.close()
    result = run.result()
    assert (result.failed, tenants.select(CAN_READ)) == (False, []), result


def test_database_is_not_created_through_a_pooler(db: Database, pooled: Pooled) -> None:
    service = NewService(db, {})
    result = service.run(**pooled(5).options)
    assert (result.error_code, service.owner) == ("unsafe_plan", None) and "pooler" in result.msg
    assert "Run CREATE DATABASE yourself" in result.text
    # A pooled connection to the template would block this.
    service.converge()


def test_plan_for_an_alias_can_be_approved(db: Database, pooled: Callable[..., pgbouncer.Pooler]) -> None:
    options = {"login_db": "alias", **pooled(2).options}
    checked = db.reconcile("roles: [{name: app}]", check=True, **options)
    saved = {checked.server["database"]: {"digest": checked.plan_digest}}
    assert db.reconcile("roles: [{name: app}]", plan=saved, **options).changed


@pytest.mark.parametrize("setup", ["copied verifier", "auth_query", "shared verifier", "cleartext"])
def test_clients_survive_a_resent_password_with_the_setups_of_the_guide(
    db: Database, pooled: Pooled, setup: str
) -> None:
    admin = db.create_admin()
    db.connect("adm").execute(f"CREATE ROLE web LOGIN PASSWORD '{servers.PASSWORD}'")
    verifier = db.value("SELECT rolpassword FROM pg_authid WHERE rolname = 'web'")
    auth_file = {"auth_query": {}, "cleartext": {"web": servers.PASSWORD}}.get(setup, {"web": verifier})
    pooler = pooled(1)

    def query() -> None:
        with pooler.connect("authenticated", "web") as client:
            client.execute("SELECT 1")

    pooler.reload(auth_file)
    query()
    passwords = {"web": verifier if setup == "shared verifier" else servers.PASSWORD}
    assert db.reconcile("roles: [{name: web, login: true}]", passwords=passwords, **admin, **KEY).sql
    with pooler.connect("pgbouncer") as console:
        console.execute("RECONNECT")
    if setup == "copied verifier":
        with pytest.raises(psycopg.OperationalError):
            query()
    else:
        query()
