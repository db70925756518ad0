# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Start twenty runs at once for four databases with shared roles, while other sessions change the same objects.

``make load`` (``LOAD=long``) repeats this with different seeds and prints the outcomes.
Set the number of rounds with ``LOAD_ROUNDS`` and the first seed with ``LOAD_SEED``.
"""

from __future__ import annotations

import os
import random
import threading
import time
from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

import psycopg
import pytest

from tests.support.harness import Database, Result
from tests.support.interference import holder, run_while_locked

DATABASES = 4
RUNS = 20
LONG = os.environ.get("LOAD") == "long"
ROUNDS = int(os.environ.get("LOAD_ROUNDS", "40")) if LONG else 1
WAVES = 3
SEED = int(os.environ.get("LOAD_SEED", "5"))

#: Error codes of runs that lost a race and can simply be retried.
RETRIABLE = {"concurrent_update", "lock_timeout"}

#: In seconds: the lock_timeout option, the limit for a single statement, and time to work on a busy machine.
LOCK_TIMEOUT = 30
STATEMENT = 3
WORK = 30
TRIES = 3
BOUND = TRIES * (LOCK_TIMEOUT + STATEMENT) + WORK

OPTIONS: dict[str, Any] = {
    "lock_timeout": LOCK_TIMEOUT,
    "fingerprint_key": "the key of the load test",
    "update_password": "on_drift",
}

SHARED = ("load_owner", "load_app", "load_report", "load_readers", "load_writers")


def build_manifest(databases: list[str], number: int) -> dict[str, Any]:
    """Return the manifest for one database. Roles, passwords and memberships are the same in all four."""

    def build_target(kind: str, name: str = "*") -> dict[str, Any]:
        return {"type": kind, "schema": "shop", "name": name}

    return {
        "profiles": {"editor": {"grants": [{"privileges": ["SELECT", "UPDATE"], "object": {"type": "table", "name": "*"}}]}},
        "schemas": [{"name": "shop", "owner": "load_owner", "profiles": ["editor"]}],
        "roles": [
            {"name": "load_owner"},
            {"name": "load_app", "password": "password-of-the-app", "connection_limit": 20, "comment": "Order service"},
            {"name": "load_report", "password": "password-of-reports", "config": {"work_mem": "8MB"}},
            {"name": "load_readers"},
            {"name": "load_writers"},
            {"name": f"load_only_{number}"},
        ],
        "memberships": [
            {"role": "load_readers", "members": ["load_app", "load_report"]},
            {"role": "load_writers", "members": "load_app"},
            {"role": "shop_editor", "members": "load_writers"},
        ],
        "grants": [
            {"role": "load_readers", "privileges": ["SELECT"], "object": build_target("table")},
            {"role": "load_writers", "privileges": ["INSERT", "DELETE"], "object": build_target("table")},
            {"role": "load_writers", "privileges": ["USAGE"], "object": build_target("sequence")},
            {"role": "load_readers", "privileges": ["EXECUTE"], "object": build_target("function")},
            {"role": f"load_only_{number}", "privileges": ["SELECT"], "object": build_target("table", "orders")},
            {"role": "PUBLIC", "privileges": ["CREATE"], "object": {"type": "schema", "name": "public"}, "state": "absent"},
            *(
                {"role": "load_readers", "privileges": ["CONNECT"], "object": {"type": "database", "name": name}}
                for name in databases
            ),
        ],
    }  # fmt: skip


class Disturber(threading.Thread):
    """Change managed objects as a superuser, in short transactions. Some stay open for a moment."""

    def __init__(self, db: Database, databases: list[str], seed: int) -> None:
        super().__init__(daemon=True)
        self.random = random.Random(seed)  # noqa: S311
        self.sessions = [db.connect(dbname=name, autocommit=False) for name in databases]
        self.stopped = threading.Event()
        self.outcomes: Counter[str] = Counter()
        self.fault: BaseException | None = None

    def run(self) -> None:
        try:
            while not self.stopped.is_set():
                self.disturb(self.random.choice(self.sessions))
                self.stopped.wait(0.05)
        except BaseException as exc:
            self.fault = exc

    def disturb(self, session: psycopg.Connection[Any]) -> None:
        try:
            session.execute("SET LOCAL lock_timeout = '2s'")
            for statement in self.choose_statements():
                session.execute(statement)
            # Half of the changes are still uncommitted when a run encounters them.
            self.stopped.wait(self.random.choice((0, 0, 0.02, 0.2)))
            session.commit()
            self.outcomes["committed"] += 1
        except psycopg.Error as exc:
            # These sessions can lose races as well, and then change nothing.
            session.rollback()
            self.outcomes[exc.sqlstate or "lost"] += 1

    def choose_statements(self) -> list[str]:
        pick = self.random.choice
        role, number = pick(SHARED), self.random.randrange(6)
        limit = self.random.randrange(50)
        return pick(
            [
                # A limit of 0 is a lock, which stops the next run at a guard.
                [f"ALTER ROLE {role} CONNECTION LIMIT {limit + 1}"],
                [f"ALTER ROLE {role} {pick(('CREATEDB', 'NOINHERIT', 'BYPASSRLS', 'CREATEROLE'))}"],
                [f"ALTER ROLE {role} VALID UNTIL '2091-01-01'", f"COMMENT ON ROLE {role} IS 'by hand {limit}'"],
                [f"ALTER ROLE {pick(('load_app', 'load_report'))} PASSWORD 'by hand {limit}'"],
                [f"ALTER ROLE load_report SET work_mem = '{16 + limit}MB'"],
                ["GRANT load_writers TO load_report"],
                ["REVOKE load_readers FROM load_app", "REVOKE shop_editor FROM load_writers"],
                [f"DROP TABLE IF EXISTS shop.t{number}", f"CREATE TABLE shop.t{number} (id serial)"],
                [f"CREATE TABLE IF NOT EXISTS shop.u{number} ()", f"ALTER TABLE shop.u{number} OWNER TO load_owner"],
                [f"DROP TABLE IF EXISTS shop.t{number}, shop.u{number}"],
                [f"CREATE OR REPLACE FUNCTION shop.f{number}() RETURNS int LANGUAGE sql AS 'SELECT 1'"],
                [f"DROP FUNCTION IF EXISTS shop.f{number}()"],
                ["GRANT INSERT, TRUNCATE ON ALL TABLES IN SCHEMA shop TO load_report"],
                ["REVOKE SELECT ON ALL TABLES IN SCHEMA shop FROM load_readers"],
                ["GRANT UPDATE (id) ON shop.orders TO load_report WITH GRANT OPTION"],
                ["ALTER DEFAULT PRIVILEGES FOR ROLE load_owner IN SCHEMA shop GRANT UPDATE ON TABLES TO load_app"],
                ["ALTER DEFAULT PRIVILEGES FOR ROLE load_owner IN SCHEMA shop REVOKE ALL ON TABLES FROM load_readers"],
                ["ALTER SCHEMA shop OWNER TO postgres"],
                ["GRANT CREATE ON SCHEMA shop TO load_report", "GRANT CREATE ON SCHEMA public TO PUBLIC"],
                [f"CREATE ROLE load_stray_{number}", f"GRANT SELECT ON ALL TABLES IN SCHEMA shop TO load_stray_{number}",
                 f"GRANT load_readers TO load_stray_{number}"],
                [f"DROP OWNED BY load_stray_{number}", f"DROP ROLE load_stray_{number}"],
                ["DO $$BEGIN EXECUTE format('GRANT TEMPORARY ON DATABASE %I TO load_report', current_database()); END$$"],
                ["DO $$BEGIN EXECUTE format('REVOKE CONNECT ON DATABASE %I FROM load_readers', current_database()); END$$"],
            ]
        )  # fmt: skip

    def stop(self) -> None:
        self.stopped.set()
        self.join(30)
        for session in self.sessions:
            session.close()
        if self.fault:
            raise self.fault


@contextmanager
def disturb_runs(db: Database, databases: list[str], seed: int) -> Iterator[Counter[str]]:
    """Run two such sessions during the block, and count the results of their transactions."""
    outcomes: Counter[str] = Counter()
    disturbers = [Disturber(db, databases, seed * 10 + number) for number in range(2)]
    for disturber in disturbers:
        disturber.start()
    try:
        yield outcomes
    finally:
        for disturber in disturbers:
            disturber.stop()
            outcomes += disturber.outcomes


@pytest.fixture
def databases(db: Database) -> list[str]:
    names = [db.name, *(db.cluster.create_database() for _number in range(DATABASES - 1))]
    for name in names:
        db.connect(dbname=name).execute(
            "CREATE SCHEMA shop; CREATE TABLE shop.orders (id serial);"
            "CREATE FUNCTION shop.total() RETURNS int LANGUAGE sql AS 'SELECT 1'"
        )
    return names


@pytest.mark.slow(ci=False)
def test_twenty_runs_at_once(db: Database, databases: list[str], capsys: pytest.CaptureFixture[str]) -> None:
    manifests = [build_manifest(databases, number) for number in range(DATABASES)]
    arguments = [
        db.build_arguments(
            manifests[number % DATABASES], login_db=databases[number % DATABASES], check=check, **OPTIONS
        )
        for check, runs in ((False, RUNS), (True, DATABASES))
        for number in range(runs)
    ]
    outcomes: Counter[str] = Counter()
    disturbances: Counter[str] = Counter()
    unclear: list[Result] = []
    slowest = 0.0
    for number in range(ROUNDS):
        with disturb_runs(db, databases, SEED + number) as disturbed_by:
            # In the first wave, no role exists, and all runs want to create them.
            for _wave in range(WAVES):
                finished = db.runner.run_together(arguments, timeout=2 * BOUND)
                for result, seconds in finished:
                    slowest = max(slowest, seconds)
                    assert seconds < BOUND, f"{seconds:.0f} s: {result}"
                outcomes.update(classify(result) for result, _seconds in finished[:RUNS])
                unclear += [r for r, _s in finished[:RUNS] if r.failed and r.error_code not in RETRIABLE]
                # Check mode uses a single snapshot and never waits, so it always succeeds.
                unclear += [r for r, _s in finished[RUNS:] if r.failed]
        disturbances += disturbed_by
        check_nothing_remains(db)
        converge(db, databases, manifests)
        if number + 1 < ROUNDS:
            delete_roles(db, databases)
    if LONG:
        with capsys.disabled():
            print_row(db.version, outcomes, disturbances, slowest)
    assert unclear == []
    assert disturbances["committed"] > 10 * ROUNDS, "no session interfered with the runs"
    assert outcomes["changed"] > 5 * ROUNDS, "the runs had nothing to do"


def delete_roles(db: Database, databases: list[str]) -> None:
    roles = [row[0] for row in db.query("SELECT rolname FROM pg_roles WHERE oid >= 16384")]
    for name in databases:
        with psycopg.connect(autocommit=True, **db.cluster.address(name)) as session:
            session.execute("ALTER SCHEMA shop OWNER TO postgres")
            for role in roles:
                # DROP OWNED fails for several roles at once if they share a row of default privileges (XX000).
                session.execute(f"DROP OWNED BY {role} CASCADE")
    db.sql(f"DROP ROLE {', '.join(roles)}")


#: Uncommitted changes of another session to the same objects.
OPEN = {
    "a grant on the schema": "GRANT CREATE ON SCHEMA s TO app",
    "a grant on the table": "GRANT SELECT, INSERT ON s.t TO app",
    "a grant on a column": "GRANT UPDATE (a) ON s.t TO app",
    "a grant on the sequence": "GRANT USAGE ON SEQUENCE s.q TO app",
    "a grant on the function": "GRANT EXECUTE ON FUNCTION s.f() TO app",
    "a grant on the type": "GRANT USAGE ON TYPE s.e TO app",
    "a grant on the database": "DO $$BEGIN EXECUTE format('GRANT ALL ON DATABASE %I TO app', current_database()); END$$",
    "default privileges": "ALTER DEFAULT PRIVILEGES FOR ROLE owner IN SCHEMA s GRANT SELECT, INSERT ON TABLES TO app",
    "a membership": "GRANT readers TO app",
    "a membership with ADMIN": "GRANT readers TO app WITH ADMIN OPTION",
    "an attribute": "ALTER ROLE app CREATEDB",
    "a setting": "ALTER ROLE app SET work_mem = '1MB'",
    "a comment": "COMMENT ON ROLE app IS 'by hand'",
    "the role": "CREATE ROLE later CREATEDB",
    "the schema": "CREATE SCHEMA made",
    "the schema's owner": "ALTER SCHEMA s OWNER TO app",
}


@pytest.mark.slow
@pytest.mark.parametrize("statement", OPEN.values(), ids=OPEN)
def test_concurrent_change_of_the_same_object_is_retried(db: Database, statement: str) -> None:
    """The run waits, fails, and starts again from the new state."""
    db.sql(
        "CREATE ROLE owner; CREATE ROLE app; CREATE ROLE readers; CREATE SCHEMA s AUTHORIZATION owner; SET ROLE owner",
        "CREATE TABLE s.t (a int); CREATE SEQUENCE s.q; CREATE TYPE s.e AS ENUM ('a')",
        "CREATE FUNCTION s.f() RETURNS int LANGUAGE sql AS 'SELECT 1'; RESET ROLE",
    )

    def build_grant(kind: str, *privileges: str, **more: str) -> dict[str, Any]:
        return {"role": "app", "privileges": list(privileges), "object": {"type": kind, **more}}

    declared = {
        "roles": [
            {"name": "owner"},
            {"name": "app", "connection_limit": 3, "comment": "declared", "config": {"work_mem": "8MB"}},
            {"name": "readers"},
            {"name": "later"},
        ],
        "memberships": [{"role": "readers", "members": "app"}],
        "schemas": [{"name": "s", "owner": "owner"}, {"name": "made", "owner": "owner"}],
        "grants": [
            build_grant("table", "SELECT", schema="s", name="*"),
            {**build_grant("table", "REFERENCES", schema="s", name="t"), "columns": ["a"]},
            build_grant("sequence", "SELECT", schema="s", name="*"),
            build_grant("function", "EXECUTE", schema="s", name="f"),
            build_grant("type", "USAGE", schema="s", name="e"),
            build_grant("database", "CONNECT"),
        ],
    }
    result = run_while_locked(db, holder(db, statement), declared)
    assert result.changed
    db.changes_nothing(declared)


@pytest.mark.parametrize("altered", ["1", "nextval('public.tries')"])
def test_only_changes_by_other_sessions_are_a_concurrent_update(db: Database, altered: str) -> None:
    """A trigger makes a change during every attempt.

    If the change is always the same, it is treated as a side effect of the plan. If it varies, another session could be
    the cause.
    """
    db.sql(
        "CREATE SCHEMA s; CREATE TABLE s.t (a int); CREATE SEQUENCE public.tries",
        *(f"CREATE ROLE r{number}" for number in range(1, 5)),
        "GRANT USAGE ON SCHEMA s TO r1",
    )
    db.add_event_trigger(f"EXECUTE format('ALTER ROLE r%s CONNECTION LIMIT 5', {altered})")
    declared = {
        "roles": [{"name": f"r{number}"} for number in range(1, 5)],
        "grants": [{"role": "r1", "privileges": ["SELECT"], "object": {"type": "table", "schema": "s", "name": "t"}}],
    }
    code, role = ("not_converged", "r1") if altered == "1" else ("concurrent_update", "r3")
    result = db.fails(declared, code, f"role {role}", "connection_limit", check_too=False)
    assert result.planned_sql == ['GRANT SELECT ON TABLE "s"."t" TO "r1"']
    db.remove_event_trigger()
    db.converge(declared)


def classify(result: Result) -> str:
    if result.failed:
        return str(result.error_code)
    return "changed" if result.changed else "nothing to do"


def check_nothing_remains(db: Database) -> None:
    """Check that no session, lock or transaction of a run remains."""
    deadline = time.monotonic() + 10
    left: list[Any] = []
    while time.monotonic() < deadline:
        left = db.query("SELECT pid, state FROM pg_stat_activity WHERE application_name = 'pg_access.reconcile'")
        if not left:
            break
        time.sleep(0.02)
    assert left == []
    assert db.query("SELECT 1 FROM pg_locks WHERE locktype = 'advisory'") == []


def converge(db: Database, databases: list[str], manifests: list[dict[str, Any]]) -> None:
    """Run once more on each database without interference, which must bring all four to their declared state."""
    for name, declared in zip(databases, manifests):
        last = db.reconcile(declared, login_db=name, **OPTIONS)
        assert not last.failed, last
    for name, declared in zip(databases, manifests):
        for check in (True, False):
            again = db.reconcile(declared, login_db=name, check=check, **OPTIONS)
            assert not again.failed, again
            assert again.sql == [], f"{name} does not match its manifest"
    # Check this independently of the module.
    assert db.logs_in("load_app", "password-of-the-app")
    assert db.logs_in("load_report", "password-of-reports")
    assert db.members("load_readers") >= {"load_app", "load_report"}
    assert db.members("load_writers") == {"load_app"}
    assert db.attribute("load_app", "rolconnlimit") == 20
    assert db.attribute("load_report", "rolconfig") == ["work_mem=8MB"]
    for name in databases:
        session = db.connect(dbname=name)
        wrong = session.execute(
            """SELECT c.oid::regclass::text FROM pg_class c
               WHERE c.relnamespace = 'shop'::regnamespace AND c.relkind = 'r'
                 AND (NOT has_table_privilege('load_report', c.oid, 'SELECT')
                      OR NOT has_table_privilege('load_app', c.oid, 'SELECT, INSERT')
                      OR has_table_privilege('load_report', c.oid, 'INSERT, TRUNCATE'))"""
        ).fetchall()
        assert wrong == []
        session.close()


def print_row(version: int, outcomes: Counter[str], disturbances: Counter[str], slowest: float) -> None:
    """Print a row with the columns that docs/contributing/testing.md lists."""
    ended = (outcomes[name] for name in ("changed", "nothing to do", "concurrent_update", "lock_timeout"))
    other = sum(disturbances.values()) - disturbances["committed"]
    cells = [version, ROUNDS, sum(outcomes.values()), *ended, f"{slowest:.1f} s", disturbances["committed"], other]
    print("\n| " + " | ".join(map(str, cells)) + " |", flush=True)
