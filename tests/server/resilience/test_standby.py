# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Run on standbys, with synchronous standbys, and with several hosts in one connection."""

from __future__ import annotations

import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path
from typing import Any

import companions
import pytest

from tests.support import patches, pgbouncer, preludes, servers
from tests.support.downloads import fetch_or_skip
from tests.support.harness import MODULE, Background, Cluster, Database, Result, Runner, module_environment, parse
from tests.support.interference import Proxy
from tests.support.servers import PASSWORD
from tests.support.standbys import open_session, wait_for_replay

STANDBY = "the plan has changes, but the server is a standby"
NO_STANDBY_WARNING = "synchronous_standby_names is set but no synchronous standby is connected, so COMMIT will wait"
KEY = {"fingerprint_key": "the key of the standby's tests"}
MANIFEST = """
roles:
  - {name: owner}
  - {name: app, password: password-of-the-app, connection_limit: 5, comment: Order service}
  - {name: readers}
memberships: [{role: readers, members: app}]
schemas: [{name: s, owner: owner}]
grants:
  - {role: readers, privileges: SELECT, object: {type: table, schema: s, name: "*"}}
  - {role: readers, privileges: CONNECT, object: {type: database}}
"""


@dataclass
class Pair:
    """A primary and its standbys, which keep their state between tests."""

    version: int
    primary: Cluster
    standbys: list[servers.Server] = field(default_factory=list)

    def start_standby(self, **options: Any) -> servers.Server:
        server = servers.start_standby(self.primary.server, **options)
        self.standbys.append(server)
        return server

    def drop(self, server: servers.Server) -> None:
        self.standbys.remove(server)
        server.stop()

    def stop(self) -> None:
        self.primary.connection.close()
        for server in (*self.standbys, self.primary.server):
            server.stop()


def connect_to(server: servers.Server) -> dict[str, Any]:
    return {"login_unix_socket": server.socket_directory, "login_port": server.port}


def connect_to_several(*hosts_: servers.Server, **more: Any) -> dict[str, Any]:
    """Return options with several hosts."""
    hosts = {
        "host": ",".join(server_.socket_directory for server_ in hosts_),
        "port": ",".join(str(server_.port) for server_ in hosts_),
    }
    return {"login_unix_socket": None, "login_port": None, "connect_params": {**hosts, **more}}


def promote(server: servers.Server) -> None:
    with open_session(server) as connection:
        assert connection.execute("SELECT pg_promote()").fetchone() == (True,)


@pytest.fixture(scope="module")
def pair(server: Cluster) -> Iterator[Pair]:
    pair_ = Pair(server.version, Cluster(servers.start_primary(server.version)))
    yield pair_
    pair_.stop()


@pytest.fixture(scope="module")
def standby(pair: Pair) -> servers.Server:
    return pair.start_standby()


@pytest.fixture
def db(pair: Pair, standby: servers.Server, runner: Runner) -> Iterator[Database]:
    """Create a database on the primary, which the standby follows."""
    database = Database(pair.primary, runner)
    database.sql("CREATE SCHEMA s; CREATE TABLE s.t (a int)")
    yield database
    with open_session(standby) as connection:
        # An open session on the standby would delay the replay of DROP DATABASE.
        connection.execute("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = %s", [database.name])
    database.close()


# ---- a standby


@pytest.mark.smoke
def test_check_mode_on_a_standby_predicts_the_apply_on_the_primary(db: Database, standby: servers.Server) -> None:
    wait_for_replay(db, standby)
    predicted = db.reconcile(MANIFEST, check=True, diff=True, **KEY, **connect_to(standby))
    assert not predicted.failed, predicted
    assert predicted.server["in_recovery"] is True
    assert any(f"an apply would fail here: {STANDBY}" in warning for warning in predicted.warnings)
    applied = db.reconcile(MANIFEST, diff=True, **KEY)
    assert not applied.failed, applied
    assert applied.server["in_recovery"] is False
    for key in ("changed", "sql", "plan_digest", "counts", "skipped_changes"):
        assert applied[key] == predicted[key], key
    assert [side["before"] for side in applied.diff] == [side["before"] for side in predicted.diff]
    assert [side["after"] for side in applied.diff] == [side["after"] for side in predicted.diff]


@pytest.mark.parametrize("update", ["on_change", "on_drift"])
def test_only_check_mode_succeeds_on_a_standby(db: Database, standby: servers.Server, update: str) -> None:
    options = {**KEY, "update_password": update}
    assert db.reconcile(MANIFEST, **options).changed
    wait_for_replay(db, standby)
    result = db.reconcile(MANIFEST, check=True, **options, **connect_to(standby))
    assert not result.failed, result
    assert (result.changed, result.sql, result.server["in_recovery"]) == (False, [], True)
    assert not any("an apply would fail" in warning for warning in result.warnings)
    assert db.reconcile(MANIFEST, **options, **connect_to(standby)).error_code == "read_only_server"
    assert db.reconcile({}, reconciliation_mode="expired_only", **connect_to(standby)).error_code == "read_only_server"


def test_run_with_changes_fails_on_a_standby(db: Database, standby: servers.Server) -> None:
    wait_for_replay(db, standby)
    predicted = db.reconcile(MANIFEST, check=True, **KEY, **connect_to(standby))
    result = db.fails(MANIFEST, "read_only_server", "standby", check_too=False, **KEY, **connect_to(standby))
    assert [problem["message"] for problem in result.problems] == [STANDBY]
    assert result.planned_sql == predicted.sql
    assert "sqlstate" not in result, "the standby was detected only through a server error"


def test_standby_is_reported_before_a_missing_approval(db: Database, standby: servers.Server) -> None:
    wait_for_replay(db, standby)
    options = {"plan": {}, **KEY, **connect_to(standby)}
    assert not db.reconcile(MANIFEST, check=True, **options).failed
    assert db.reconcile(MANIFEST, check=True, max_revokes=0, trial_apply=True, **options).changed
    assert db.reconcile(MANIFEST, **options).error_code == "read_only_server"
    several = {"databases": {db.name: {"roles": [{"name": "app"}]}}, "login_db": None}
    assert db.reconcile(**several, **options).error_code == "read_only_server"


def test_every_module_reads_the_state_store_on_a_standby(db: Database, standby: servers.Server) -> None:
    team = {"name": "team", "temporary_access": {"eligible": ["alice"], "max_duration": "2h"}}
    manifest = {"roles": [team, {"name": "alice", "login": True}]}
    membership = {"group": "team", "member": "alice"}
    db.reconcile(manifest)
    assert db.temporary_access(manifest, duration="1h", reason="INC-1", **membership).changed
    wait_for_replay(db, standby)
    address = connect_to(standby)

    assert db.access_info(**address).temporary_access[0]["member"] == "alice"
    manifest["roles"].append({"name": "bob", "until": "2999-01-01"})
    predicted = db.reconcile(manifest, check=True, plan={}, **address)
    assert predicted.temporary_access[0]["member"] == "alice"
    assert db.temporary_access(state="absent", check=True, **membership, **address).changed
    assert db.temporary_access(state="absent", **membership, **address).error_code == "read_only_server"
    assert db.reconcile(manifest, approve=predicted.plan_digest).changed


def test_trial_apply_on_a_standby_reports_what_would_stop_it(db: Database, standby: servers.Server) -> None:
    wait_for_replay(db, standby)
    result = db.reconcile(MANIFEST, check=True, trial_apply=True, **KEY, **connect_to(standby))
    assert not result.failed, result
    assert result.changed
    assert any(f"an apply would fail here: {STANDBY}" in warning for warning in result.warnings)


def test_manifest_errors_are_reported_before_the_standby(db: Database, standby: servers.Server) -> None:
    wait_for_replay(db, standby)
    table = {"type": "table", "schema": "s", "name": "missing"}
    declared = {"roles": [{"name": "r"}], "grants": [{"role": "r", "privileges": ["SELECT"], "object": table}]}
    for check in (True, False):
        assert db.reconcile(declared, check=check, **connect_to(standby)).error_code == "object_missing"


def test_session_role_works_on_a_standby(db: Database, standby: servers.Server) -> None:
    db.sql("CREATE ROLE boss SUPERUSER; CREATE ROLE login LOGIN IN ROLE boss")
    wait_for_replay(db, standby)
    options = {
        **connect_to(standby),
        "fingerprint_key": "a key of this test",
        "login_user": "login",
        "session_role": "boss",
    }
    result = db.reconcile(MANIFEST, **options)
    assert result.error_code == "read_only_server"


def test_replay_conflict_is_retried(db: Database, pair: Pair) -> None:
    """A standby cancels queries that delay its replay for too long, with the SQLSTATE of a serialization failure."""
    impatient = pair.start_standby(settings="max_standby_streaming_delay = 0", name="impatient")
    db.sql("CREATE ROLE short_lived")
    wait_for_replay(db, impatient)
    start = len(impatient.log)
    run = Background(
        db.runner.start_process(
            db.build_arguments(MANIFEST, check=True, **KEY, **connect_to(impatient)),
            module_environment(),
            MODULE,
            (),
            patches.slow_down_role_query,
        )
    )
    with open_session(impatient) as asked:
        for _attempt in range(400):
            if asked.execute("SELECT 1 FROM pg_stat_activity WHERE wait_event = 'PgSleep'").fetchone():
                break
            assert run.running()
            time.sleep(0.02)
    db.sql("DROP ROLE short_lived", "VACUUM pg_authid")
    result = run.result()
    assert "canceling statement due to conflict with recovery" in impatient.log[start:]
    assert not result.failed, result
    assert result.changed
    pair.drop(impatient)


def test_run_succeeds_after_a_promotion(db: Database, pair: Pair) -> None:
    other = pair.start_standby(name="next")
    wait_for_replay(db, other)
    assert db.reconcile(MANIFEST, **KEY, **connect_to(other)).error_code == "read_only_server"
    promote(other)
    result = db.reconcile(MANIFEST, **KEY, **connect_to(other))
    assert not result.failed, result
    assert result.server["in_recovery"] is False
    for check in (True, False):
        assert db.reconcile(MANIFEST, check=check, **KEY, **connect_to(other)).sql == []
    assert db.roles() == set(), "it ran on the old primary"
    pair.drop(other)


# ---- poolers can report an outdated state of the server


def run_with_stale_state(db: Database, state: str, **options: Any) -> Any:
    return parse(*db.run_module(MANIFEST, prelude=partial(preludes.report_hot_standby, state), **KEY, **options))


def test_primary_reported_as_a_standby_is_recognized(db: Database) -> None:
    result = run_with_stale_state(db, "on")
    assert not result.failed, result
    assert result.changed
    db.changes_nothing(MANIFEST, **KEY)


def test_standby_reported_as_a_primary_is_recognized(db: Database, standby: servers.Server) -> None:
    wait_for_replay(db, standby)
    result = run_with_stale_state(db, "off", **connect_to(standby))
    assert result.error_code == "read_only_server"
    assert [problem["message"] for problem in result.problems] == [STANDBY]
    assert db.reconcile(MANIFEST, **KEY).changed
    wait_for_replay(db, standby)
    assert run_with_stale_state(db, "off", **connect_to(standby)).changed is False


# ---- servers that are read-only for other reasons


def test_default_transaction_read_only_is_ignored(db: Database) -> None:
    db.sql("ALTER SYSTEM SET default_transaction_read_only = on", "SELECT pg_reload_conf()")
    try:
        with open_session(db.server) as connection:
            for _attempt in range(200):
                if connection.execute("SHOW default_transaction_read_only").fetchone() == ("on",):
                    break
                time.sleep(0.01)
            else:
                raise AssertionError("the server has not read its configuration")
        assert db.reconcile(MANIFEST, check=True, **KEY).changed
        assert db.reconcile(MANIFEST, **KEY).changed
        assert db.reconcile(MANIFEST, **KEY).changed is False
    finally:
        with open_session(db.server) as admin:
            admin.execute("SET default_transaction_read_only = off")
            admin.execute("ALTER SYSTEM RESET default_transaction_read_only")
            admin.execute("SELECT pg_reload_conf()")
        time.sleep(0.1)


def test_server_that_refuses_writes_is_reported_as_read_only(db: Database) -> None:
    """Extensions and providers can do this. The SQLSTATE identifies it."""
    db.sql("CREATE ROLE owner; CREATE ROLE app; CREATE ROLE readers")
    db.add_event_trigger("RAISE EXCEPTION 'the disk is full' USING ERRCODE = '25006'", "CREATE SCHEMA")
    result = db.fails(MANIFEST, "read_only_server", "the disk is full", check_too=False, state_db=db.name, **KEY)
    assert result.sqlstate == "25006"


# ---- a COMMIT that waits for a synchronous standby


@contextmanager
def require_standbys(db: Database, names: str) -> Iterator[None]:
    """Set `synchronous_standby_names` during the block, and release any waiting sessions afterward."""

    def configure(command: str, value: str) -> None:
        db.sql(command, "SELECT pg_reload_conf()")
        for _attempt in range(400):
            with open_session(db.server) as connection:
                if connection.execute("SHOW synchronous_standby_names").fetchone() == (value,):
                    return
            time.sleep(0.01)
        raise AssertionError("the server has not read its configuration")

    db.sql("SET synchronous_commit = local")
    configure(f"ALTER SYSTEM SET synchronous_standby_names = '{names}'", names)
    try:
        yield
    finally:
        configure("ALTER SYSTEM RESET synchronous_standby_names", "")
        db.sql("RESET synchronous_commit")


def wait_for_commit(db: Database, run: Background, database: str | None = None) -> int:
    """Return the process ID of the session that waits in COMMIT, by default in the test's database."""
    query = f"SELECT pid FROM pg_stat_activity WHERE wait_event = 'SyncRep' AND datname = '{database or db.name}'"
    return run.wait_for(db, query, seconds=12)


def has_warning(result: Result, text: str) -> bool:
    return any(text in warning for warning in result.warnings)


NOT_CONFIRMED = "the transaction was committed with a warning: canceling wait for synchronous replication"


def test_check_mode_warns_if_commit_would_wait_for_a_standby(db: Database, standby: servers.Server) -> None:
    with require_standbys(db, "nope"):
        result = db.reconcile(MANIFEST, check=True, **KEY)
        assert result.changed
        assert has_warning(result, NO_STANDBY_WARNING)
        assert not has_warning(
            db.reconcile({"roles": [{"name": "postgres", "external": True}]}, check=True), NO_STANDBY_WARNING
        )
        db.sql("CREATE ROLE local SUPERUSER LOGIN; ALTER ROLE local SET synchronous_commit = local")
        assert not has_warning(db.reconcile(MANIFEST, check=True, login_user="local", **KEY), NO_STANDBY_WARNING)
        # This login can see that a standby exists, but not which one is synchronous.
        assert not has_warning(
            db.reconcile({"roles": [{"name": "r"}]}, check=True, **db.create_admin()), NO_STANDBY_WARNING
        )
    with require_standbys(db, "standby"):
        for _attempt in range(400):
            if db.query("SELECT 1 FROM pg_stat_replication WHERE sync_state = 'sync'"):
                break
            time.sleep(0.01)
        assert not has_warning(db.reconcile(MANIFEST, check=True, **KEY), NO_STANDBY_WARNING)
        result = db.reconcile(MANIFEST, approve=True, **KEY)
        assert result.changed
        assert not has_warning(result, NO_STANDBY_WARNING)
        with open_session(standby) as asked:
            assert asked.execute("SELECT 1 FROM pg_roles WHERE rolname = 'app'").fetchone() == (1,)


@pytest.mark.slow(ci=False)
def test_statement_timeout_limits_the_wait_for_a_standby(db: Database) -> None:
    with require_standbys(db, "nope"):
        start = time.monotonic()
        result = db.reconcile(MANIFEST, statement_timeout=1, **KEY)
        assert not result.failed, result
        assert result.changed
        assert 1 <= time.monotonic() - start < 20
        assert has_warning(result, NOT_CONFIRMED)
        assert has_warning(result, NO_STANDBY_WARNING)
        # A run without changes has nothing to confirm.
        again = db.reconcile(MANIFEST, **KEY)
        assert (again.failed, again.changed, has_warning(again, NOT_CONFIRMED)) == (False, False, False)


def test_waiting_commit_survives_a_killed_client(db: Database) -> None:
    with require_standbys(db, "nope"):
        run = db.start_reconcile(MANIFEST, **KEY)
        db.sql(f"SELECT pg_cancel_backend({wait_for_commit(db, run, 'postgres')})")
        session_number = wait_for_commit(db, run)
        # Ansible's timeout kills a task like this. The server does not notice, and the change is not visible yet.
        run.program.kill()
        run.program.wait()
        assert db.roles() == set()
        other = db.fails(MANIFEST, "lock_timeout", f"session {session_number} of postgres", check_too=False,
                         lock_timeout=1, **KEY)  # fmt: skip
        assert "SyncRep" in other.msg
        db.sql(f"SELECT pg_cancel_backend({session_number})")
        for _attempt in range(400):
            if db.roles():
                break
            time.sleep(0.02)
        again = db.reconcile(MANIFEST, **KEY)
        assert (again.failed, again.changed) == (False, False)


def test_waiting_commit_succeeds_if_the_wait_is_canceled(db: Database) -> None:
    with require_standbys(db, "nope"):
        run = db.start_reconcile(MANIFEST, **KEY)
        # The state store commits before and after the main transaction.
        for database in ("postgres", db.name, "postgres"):
            db.sql(f"SELECT pg_cancel_backend({wait_for_commit(db, run, database)})")
        result = run.result()
        assert result.changed
        assert has_warning(result, NOT_CONFIRMED)
        run = db.start_reconcile({"roles": [{"name": "r"}]})
        db.sql(f"SELECT pg_terminate_backend({wait_for_commit(db, run)})")
        result = run.result()
        assert result.changed, result
        assert has_warning(result, "the connection was lost during COMMIT, but the server confirmed")
    db.changes_nothing(MANIFEST, **KEY)


# ---- several hosts


@pytest.mark.parametrize("source", ["options", "variables", "service"])
def test_list_of_hosts_selects_the_primary(db: Database, standby: servers.Server, source: str, tmp_path: Path) -> None:
    options = connect_to_several(standby, db.server)
    hosts = options["connect_params"]
    if source == "variables":
        options.update(connect_params=None, environment={"PGHOST": hosts["host"], "PGPORT": hosts["port"]})
    elif source == "service":
        file = tmp_path / "services.conf"
        file.write_text("[both]\nhost={host}\nport={port}\n".format(**hosts), encoding="utf-8")
        options.update(connect_params={"service": "both"}, environment={"PGSERVICEFILE": str(file)})
    wait_for_replay(db, standby)
    for check in (True, False):
        result = db.reconcile(MANIFEST, check=check, **KEY, **options)
        assert (result.failed, result.server["in_recovery"], result.changed) == (False, False, True), result

    # A standby rejects the login for a new database until it has replayed the creation.
    with open_session(standby) as session:
        session.execute("SELECT pg_wal_replay_pause()")
        try:
            databases = {"crm": {"database_owner": "owner", "schemas": [{"name": "leads"}]}}
            result = db.reconcile({"roles": [{"name": "owner"}]}, databases=databases, **options)
        finally:
            session.execute("SELECT pg_wal_replay_resume()")
    assert not result.failed, result


def test_standby_in_a_list_can_be_requested(db: Database, standby: servers.Server) -> None:
    wait_for_replay(db, standby)
    for kind in ("any", "standby"):
        options = connect_to_several(standby, db.server, target_session_attrs=kind)
        assert db.reconcile(MANIFEST, check=True, **KEY, **options).server["in_recovery"] is True
    assert db.reconcile(MANIFEST, check=True, **KEY, **connect_to_several(standby, standby)).failed
    assert "target_session_attrs" in db.reconcile(MANIFEST, check=True, **connect_to_several(standby, standby)).msg


@pytest.mark.slow
def test_list_of_poolers_follows_a_switchover(db: Database, pair: Pair) -> None:
    """A pooler announces the `in_hot_standby` of its first server connection, even after a promotion."""
    program = fetch_or_skip(companions.fetch_pgbouncer)
    promoted, replica = pair.start_standby(name="promoted"), pair.start_standby(name="replica")
    with ExitStack() as stack:
        poolers = []
        for each in (replica, promoted):
            wait_for_replay(db, each)
            stack.callback(pair.drop, each)
            poolers.append(pgbouncer.start(program, each, 5))
            stack.callback(poolers[-1].stop)
            with poolers[-1].connect(db.name) as session:
                session.execute("SELECT")
        promote(promoted)
        hosts = {
            "host": ",".join(str(each.directory) for each in poolers),
            "port": ",".join(str(each.port) for each in poolers),
        }
        options = {"login_unix_socket": None, "login_port": None, "login_password": servers.PASSWORD}
        result = db.reconcile(MANIFEST, check=True, connect_params=hosts, **KEY, **options)
        assert not result.failed and result.server["in_recovery"] is False, result


def test_run_does_not_continue_on_another_server(db: Database, pair: Pair) -> None:
    """The session is terminated while it waits for the advisory lock, and another server is available."""
    other = pair.start_standby(name="elsewhere")
    wait_for_replay(db, other)
    promote(other)
    holder = db.connect(autocommit=False)
    holder.execute("SELECT pg_advisory_xact_lock(1885823346, 1953854062)")
    run = db.start_reconcile(MANIFEST, **KEY, **connect_to_several(db.server, other))
    for _attempt in range(400):
        waiting = db.query("SELECT pid FROM pg_locks WHERE NOT granted AND locktype = 'advisory'")
        if waiting:
            break
        assert run.running()
        time.sleep(0.02)
    db.sql(f"SELECT pg_terminate_backend({waiting[0][0]})")
    result = run.result()
    holder.rollback()
    assert result.error_code == "connection_failed", result
    assert db.roles() == set()
    with open_session(other) as asked:
        assert asked.execute("SELECT rolname FROM pg_roles WHERE oid >= 16384").fetchall() == []
        assert (
            asked.execute("SELECT 1 FROM pg_stat_activity WHERE application_name = 'pg_access.reconcile'").fetchall()
            == []
        )
    pair.drop(other)


@pytest.mark.parametrize("deliver", [True, False])
def test_another_server_is_not_asked_about_a_lost_commit(db: Database, pair: Pair, deliver: bool) -> None:
    """The connection breaks at COMMIT, and the next one leads to a promoted standby.

    There, the same transaction ID belongs to another transaction, which was committed.
    """
    other = pair.start_standby(name="promoted")
    wait_for_replay(db, other)
    promote(other)
    with open_session(other) as busy:
        for _number in range(50):
            busy.execute("SELECT pg_current_xact_id()")
    proxy = Proxy(("127.0.0.1", db.server.port), deliver=deliver, once=True)
    proxy.start()
    hosts = {"host": "127.0.0.1,127.0.0.1", "port": f"{proxy.port},{other.port}", "sslmode": "disable"}
    # Without a fingerprint key, the first COMMIT is that of the main transaction.
    result = db.reconcile(
        MANIFEST, login_unix_socket=None, login_port=None, login_password=PASSWORD,
        connect_params=hosts,
    )  # fmt: skip
    assert proxy.cut
    assert result.error_code == "outcome_unknown", result
    assert ("app" in db.roles()) is deliver
    pair.drop(other)


def test_export_from_a_standby_equals_that_of_the_primary(db: Database, standby: servers.Server) -> None:
    db.sql("CREATE ROLE app; GRANT SELECT ON s.t TO app")
    wait_for_replay(db, standby)
    exported = db.run_export(**connect_to(standby))
    assert exported.server["in_recovery"] is True
    assert exported["yaml"] == db.run_export()["yaml"]
    assert db.reconcile(exported["manifest"], check=True, **connect_to(standby)).sql == []
