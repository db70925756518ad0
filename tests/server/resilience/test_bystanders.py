# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Check that a backup, a logical subscriber, a migration and a write workload survive the use of every feature."""

from __future__ import annotations

import itertools
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from typing import Any

import pytest

from tests.support.harness import Cluster, Database, Runner, start_another_server
from tests.support.interference import holder
from tests.support.passwords import K, R
from tests.support.state_store import (
    ELIGIBLE,
    EXPIRED_ONLY,
    REVOKE_TEMPORARY_ACCESS,
    SOON,
    AdminLogin,
    create_shop,
    declare,
    finish,
    pass_expiries,
    select_entry,
    start_client,
    temporary_access,
    wait_until,
)

SETTINGS = """
wal_level = logical
max_wal_senders = 2
max_replication_slots = 2
max_logical_replication_workers = 2
max_worker_processes = 8
wal_retrieve_retry_interval = 100ms
"""

DIRECTORY = {"role": "staff", "manage_logins": True, "terminate_sessions": True}

#: Tasks that need no lock that a bystander holds.
UNBLOCKED: list[dict[str, Any]] = [
    {"grants": [select_entry("ben", "t")]},
    {**R, **K},
    {"roles": [{"name": "guest", "login": True, "until": SOON}], **declare("privilege", SOON)},
    ELIGIBLE,
    temporary_access(1),
    REVOKE_TEMPORARY_ACCESS,
    temporary_access(1),
    {"roles": [{"name": "staff"}], "memberships": [{**DIRECTORY, "members": ["cy", "di"]}]},
    {"memberships": [{**DIRECTORY, "members": ["cy"]}]},
    {"retirements": [{"role": "r", "terminate_sessions": True}]},
]

#: A grant that waits for the migration, and a transfer and a retirement that wait for the backup.
BLOCKED: list[dict[str, Any]] = [
    {"grants": [select_entry("ben", "migrated", SOON)]},
    {"schemas": [{"name": "restored", "owner": "owner", "enforce_owner": True}], "approve": True},
    {"retirements": [{"role": "old_dev", "reassign_owned_to": "owner", "terminate_sessions": True}], "approve": True},
]


@contextmanager
def subscriber(db: Database) -> Iterator[None]:
    db.sql("CREATE DATABASE copy", "CREATE PUBLICATION everything FOR ALL TABLES")
    db.sql("SELECT pg_create_logical_replication_slot('copy', 'pgoutput')")
    copy = db.connect(dbname="copy")
    copy.execute("CREATE SCHEMA s; CREATE TABLE s.t (id int PRIMARY KEY, note text); CREATE TABLE s.u (id int)")
    copy.execute("CREATE SCHEMA restored; CREATE TABLE restored.t ()")
    source = f"host={db.server.socket_directory} port={db.server.port} user=postgres dbname={db.name}"
    settings = "create_slot = false, copy_data = false"
    copy.execute(f"CREATE SUBSCRIPTION copy CONNECTION '{source}' PUBLICATION everything WITH ({settings})")
    wait_until(lambda: db.query("SELECT FROM pg_stat_replication WHERE state = 'streaming'"))
    sender = db.value("SELECT pid FROM pg_stat_replication")
    yield
    db.sql("INSERT INTO s.t VALUES (0, 'last')")
    written = db.query("SELECT count(*) FROM s.t WHERE id >= 0")
    wait_until(lambda: copy.execute("SELECT count(*) FROM s.t").fetchall() == written)
    assert db.value("SELECT pid FROM pg_stat_replication") == sender, "replication had to restart"


@contextmanager
def backup(db: Database) -> Iterator[None]:
    """Hold a real pg_dump in the middle of a table by not reading its output."""
    with start_client(db.server, "pg_dump", "-U", "owner", db.name) as dump:
        wait_until(lambda: db.query("SELECT FROM pg_stat_activity WHERE query LIKE 'COPY s.t %%'"))
        yield
        assert dump.poll() is None
        assert "dump complete" in finish(dump)


@contextmanager
def migration(db: Database) -> Iterator[None]:
    session = db.connect("owner")
    session.execute("CREATE TABLE s.migrated (id int)")
    with session.transaction():
        session.execute("ALTER TABLE s.migrated ADD note text")
        yield
        session.execute("ALTER TABLE s.migrated ADD done bool")


@contextmanager
def workload(db: Database) -> Iterator[None]:
    session, done = db.connect("app"), threading.Event()

    def write() -> int:
        for number in itertools.count(1):
            session.execute("INSERT INTO s.t VALUES (%s)", [number])
            if done.wait(0.01):
                break
        return number

    with ThreadPoolExecutor() as pool:
        writer = pool.submit(write)
        try:
            yield
        finally:
            done.set()
        assert writer.result() > 1


@pytest.mark.slow
# The test tooling has no pg_dump for PostgreSQL 19 yet.
@pytest.mark.versions(max=18)
@pytest.mark.parametrize("createrole", [False, True], ids=["superuser", "createrole"])
def test_no_bystander_fails(server: Cluster, runner: Runner, createrole: bool) -> None:
    with start_another_server(server.version, SETTINGS) as cluster:
        db = Database(cluster, runner)
        admin = create_shop(db, db.create_admin if createrole else lambda *_roles: {})
        db.sql(
            "CREATE ROLE old_dev; CREATE ROLE app LOGIN",
            "GRANT USAGE ON SCHEMA s TO app; GRANT INSERT ON s.t TO app",
            "ALTER TABLE s.u OWNER TO old_dev; GRANT SELECT ON s.u TO owner",
            "CREATE SCHEMA restored AUTHORIZATION owner; CREATE TABLE restored.t (); ALTER TABLE restored.t OWNER TO old_dev",
            "GRANT SELECT ON restored.t TO owner",
            "INSERT INTO s.t SELECT -n, repeat('x', 100) FROM generate_series(1, 20000) n",
        )
        if createrole:
            db.sql("GRANT old_dev, pg_read_all_stats TO adm WITH ADMIN OPTION")

        with subscriber(db), workload(db):
            with backup(db), migration(db):
                for task in UNBLOCKED:
                    for check in (True, False):
                        # Only pg_role_reconcile has this option.
                        trial_apply = None if "module" in task else check
                        result = db.reconcile(task, check=check, trial_apply=trial_apply, **admin)
                        assert result.changed and not result.failed, result
                pass_expiries(db)
                assert len(db.reconcile({}, **EXPIRED_ONLY, **admin).sql) == 3
                for task in BLOCKED:
                    db.fails(task, "lock_timeout", "of owner", "pg_terminate_backend", check_too=False, **admin)
            for task in BLOCKED:
                db.converge(task, **admin)
        assert "role_reconcile" not in finish(start_client(db.server, "pg_dump", "-U", "owner", db.name))


TRANSFERS: dict[str, dict[str, Any]] = {
    "enforce_owner": {"schemas": [{"name": "s", "owner": "app", "enforce_owner": True}]},
    "retirement": {"retirements": [{"role": "old", "reassign_owned_to": "app"}]},
}


def create_tables_to_transfer(db: Database, admin_login: AdminLogin) -> dict[str, Any]:
    """Create the tables s.t0 to s.t9, which can be transferred without approval. Return the login's run options."""
    db.sql("CREATE ROLE app; CREATE ROLE old IN ROLE app; CREATE SCHEMA s AUTHORIZATION app")
    db.sql(*(f"CREATE TABLE s.t{number} (); ALTER TABLE s.t{number} OWNER TO old" for number in range(10)))
    admin = admin_login()
    if admin:
        db.sql("GRANT old, app TO adm WITH ADMIN OPTION")
    return admin


@pytest.mark.parametrize("transfer", TRANSFERS)
def test_transfer_loses_a_deadlock_with_an_application(db: Database, admin_login: AdminLogin, transfer: str) -> None:
    """The run has the application's next table, and reaches the one that the application holds after several waits."""
    admin = create_tables_to_transfer(db, admin_login)
    readers = [holder(db, f"TABLE s.t{number}") for number in range(1, 5)]
    application = holder(db, "TABLE s.t9")
    has_first_table = (
        "SELECT FROM pg_locks WHERE relation = 's.t0'::regclass AND mode = 'AccessExclusiveLock' AND granted"
    )

    run = db.start_reconcile(TRANSFERS[transfer], **admin)
    wait_until(lambda: db.query(f"{has_first_table} AND cardinality(pg_blocking_pids(pid)) > 0"))
    with ThreadPoolExecutor() as pool:
        query = pool.submit(application.execute, "TABLE s.t0")
        for reader in readers:
            time.sleep(0.15)
            reader.commit()
        query.result()
    application.commit()
    assert run.result().changed
    assert db.value("SELECT count(*) FROM pg_class WHERE relowner = 'app'::regrole") == 10


@pytest.mark.parametrize("statement", ["TABLE s.t0", "SELECT nextval('s.q')", "ALTER ROLE old PASSWORD 'mine'"])
def test_role_cannot_block_its_own_retirement(db: Database, admin_login: AdminLogin, statement: str) -> None:
    admin = create_tables_to_transfer(db, admin_login)
    db.sql("ALTER ROLE old LOGIN; CREATE SEQUENCE s.q; ALTER SEQUENCE s.q OWNER TO old")
    if admin:
        db.sql("GRANT pg_signal_backend TO adm")
    db.connect(user="old", autocommit=False).execute(statement)
    retirement = {"role": "old", "reassign_owned_to": "app", "terminate_sessions": True}
    result = db.reconcile({"retirements": [retirement]}, **admin)
    assert not result.failed, result
    assert "old" not in db.roles()


@pytest.mark.smoke
@pytest.mark.parametrize("transfer", TRANSFERS)
def test_trial_apply_takes_no_exclusive_locks(db: Database, admin_login: AdminLogin, transfer: str) -> None:
    admin = create_tables_to_transfer(db, admin_login)
    result = db.reconcile(TRANSFERS[transfer], check=True, trial_apply=True, **admin)
    assert (result.error_code, result.problems[0]["path"]) == ("not_supported", "trial_apply")
