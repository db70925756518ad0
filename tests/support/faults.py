# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Inject faults at a chosen statement of a run, and check the state afterwards."""

from __future__ import annotations

import os
import re
import signal
import threading
import time
from collections import defaultdict
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

import psycopg
from psycopg import sql

from tests.support.fault_plans import FRESH, KEPT, NEW, OLD, SECRETS, FaultPlan
from tests.support.harness import Database, Result, check_shape, parse
from tests.support.wire import Stop, StoppedConnection, Wire

#: How long a session can outlive its module, in seconds.
SESSION_TIMEOUT = 4.0

#: The warning issued when the response to COMMIT is lost.
LOST_ANSWER = "the connection was lost during COMMIT, but the server confirmed that the transaction was committed"


@dataclass
class Tally:
    """Results for the table in the documentation."""

    rolled_back: int = 0
    committed: int = 0
    #: Trials that ended in an incorrect state. These also fail the test.
    inconsistent: int = 0
    #: Faults injected while a statement was running.
    inside: int = 0
    #: Seconds until the last session exited.
    longest: float = 0.0

    def add(self, committed: bool) -> None:
        if committed:
            self.committed += 1
        else:
            self.rolled_back += 1


#: Results by the name of the fault.
TALLIES: dict[str, Tally] = defaultdict(Tally)


def format_table() -> list[str]:
    """Return the table in the format that the documentation uses."""
    if not TALLIES:
        return []
    lines = [
        "| Fault | Runs | Rolled back | Committed | Session exited within | Inconsistent |",
        "|---|---|---|---|---|---|",
    ]
    for name, tally in TALLIES.items():
        label = f"{name} (inside: {tally.inside})" if tally.inside else name
        runs = tally.rolled_back + tally.committed + tally.inconsistent
        cells = [label, runs, tally.rolled_back, tally.committed, f"{tally.longest:.1f} s", tally.inconsistent]
        lines.append(f"| {' | '.join(map(str, cells))} |")
    return lines


class Fault:
    """A fault to inject into a run. If `ends` is true, the module returns no result."""

    ends = False

    def __init__(self, name: str, plan: FaultPlan) -> None:
        self.name = name
        self.plan = plan
        self._process = 0
        self._known = threading.Event()

    def set_process(self, process: int) -> None:
        self._process = process
        self._known.set()

    @property
    def process(self) -> int:
        """Return the module's process ID. The first message can arrive before it is known."""
        assert self._known.wait(30)
        return self._process

    def __call__(self, stopped: StoppedConnection) -> bool:
        raise NotImplementedError

    def clean_up(self) -> None:
        """Restore the server after the module exits."""

    def expects_commit(self, stop: Stop, last: int) -> bool:
        """Return whether a fault at this stop leaves the transaction committed. `last` is the number of the COMMIT."""
        return stop.number == last and stop.when == "after"

    def check_result(self, stop: Stop, result: Result | None, committed: bool) -> None:
        """Check the module's result, if it still returned one."""
        assert result is not None
        if committed:
            assert not result.failed, result
        else:
            assert result.failed, result
            assert result.error_code == "connection_failed", result
            assert stop.number == 0 or "was rolled back" in result.msg, result


class TerminateBackend(Fault):
    """Terminate the backend. Responses that it has already sent are delivered."""

    def __call__(self, stopped: StoppedConnection) -> bool:
        terminate(self.plan, stopped.backend)
        stopped.relay()
        return False


class DropConnection(Fault):
    """Drop the connection. The server's last response is lost."""

    def __call__(self, stopped: StoppedConnection) -> bool:
        return False

    def check_result(self, stop: Stop, result: Result | None, committed: bool) -> None:
        super().check_result(stop, result, committed)
        if committed:
            assert result is not None
            assert any(LOST_ANSWER in warning for warning in result.warnings), result.warnings


class KillModule(Fault):
    """Kill the module. Its last messages are lost."""

    ends = True

    def __call__(self, stopped: StoppedConnection) -> bool:
        os.kill(self.process, signal.SIGKILL)
        return False

    def check_result(self, stop: Stop, result: Result | None, committed: bool) -> None:
        assert result is None


class KillModuleAfterSend(KillModule):
    """Kill the module after its last messages are delivered."""

    def __call__(self, stopped: StoppedConnection) -> bool:
        os.kill(self.process, signal.SIGKILL)
        stopped.deliver()
        return False

    def expects_commit(self, stop: Stop, last: int) -> bool:
        return stop.number == last


class SendSigterm(Fault):
    """Send SIGTERM to the module."""

    number = signal.SIGTERM

    def __call__(self, stopped: StoppedConnection) -> bool:
        os.kill(self.process, self.number)
        return True

    def expects_commit(self, stop: Stop, last: int) -> bool:
        # The module waits for a COMMIT that it has sent.
        return stop.number == last

    def check_result(self, stop: Stop, result: Result | None, committed: bool) -> None:
        super().check_result(stop, result, committed)
        assert result is not None
        if not committed:
            assert self.number.name in result.msg, result


class SendSigint(SendSigterm):
    """Interrupt the module as Ctrl-C does."""

    number = signal.SIGINT


#: The catalogs that statements write to. Those written by many statements, late in the plan, come first.
_CATALOGS = ("pg_shdepend", "pg_authid", "pg_auth_members", "pg_db_role_setting", "pg_shdescription", "pg_default_acl")
_LOCK = "".join(
    f"BEGIN LOCK TABLE {name} IN SHARE MODE NOWAIT; EXCEPTION WHEN lock_not_available THEN NULL; END;"
    for name in _CATALOGS
)


class DuringStatement(Fault):
    """Block a statement during execution by locking catalogs.

    This works only if the statement needs a lock that the run does not already hold.
    """

    def __init__(self, name: str, plan: FaultPlan) -> None:
        super().__init__(name, plan)
        self.locks: psycopg.Connection[Any] | None = None

    def block_statement(self, stopped: StoppedConnection) -> None:
        self.locks = self.plan.db.connect(autocommit=False)
        self.locks.execute(f"DO $$ BEGIN {_LOCK} END $$")
        unread = stopped.count_unread_bytes()
        stopped.advance()
        deadline = time.monotonic() + 2.5
        while time.monotonic() < deadline:
            rows = self.plan.db.cluster.connection.execute(
                "SELECT wait_event_type FROM pg_stat_activity WHERE pid = %s", [stopped.backend]
            ).fetchall()
            if rows == [("Lock",)]:
                TALLIES[self.name].inside += 1
                return
            if stopped.count_unread_bytes() != unread:
                return  # the statement needed none of the locks
        raise AssertionError("the statement neither ended nor waited")

    def expects_commit(self, stop: Stop, last: int) -> bool:
        # These locks do not block a COMMIT.
        return stop.number == last

    def clean_up(self) -> None:
        if self.locks is not None:
            self.locks.close()
            self.locks = None


class TerminateDuringStatement(DuringStatement):
    def __call__(self, stopped: StoppedConnection) -> bool:
        self.block_statement(stopped)
        terminate(self.plan, stopped.backend)
        stopped.relay()
        return False


class KillDuringStatement(DuringStatement):
    ends = True

    def __call__(self, stopped: StoppedConnection) -> bool:
        self.block_statement(stopped)
        os.kill(self.process, signal.SIGKILL)
        return False

    def check_result(self, stop: Stop, result: Result | None, committed: bool) -> None:
        assert result is None


class CrashServer(Fault):
    """Kill the backend with a signal, which restarts the whole server. The response is lost."""

    crashed = False

    def __call__(self, stopped: StoppedConnection) -> bool:
        os.kill(stopped.backend, signal.SIGKILL)
        self.crashed = True
        return False

    def clean_up(self) -> None:
        """Wait until the server has terminated every session and accepts connections again."""
        if not self.crashed:
            return
        self.crashed = False
        deadline = time.monotonic() + 30
        for connection in (self.plan.db.connection, self.plan.db.cluster.connection):
            try:
                while True:
                    connection.execute("SELECT 1")
                    assert time.monotonic() < deadline, "the server does not restart"
                    time.sleep(0.01)
            except psycopg.OperationalError:
                pass
        while True:
            try:
                self.plan.db.cluster.reconnect()
                self.plan.db.connection = self.plan.db.connect()
                return
            except psycopg.OperationalError:
                assert time.monotonic() < deadline, "the server does not recover"
                time.sleep(0.02)


class AtMoment(Fault):
    """A fault injected after a delay rather than at a statement."""

    def inject(self) -> None:
        if self.name.startswith("module"):
            try:
                os.kill(self.process, signal.SIGKILL)
            except ProcessLookupError:
                pass  # it has already exited
            return
        self.plan.db.cluster.connection.execute(
            "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE application_name = 'pg_access.reconcile'"
        )


class DuringCommit(AtMoment):
    """A fault while the COMMIT waits for a missing synchronous standby."""

    def __init__(self, name: str, plan: FaultPlan, number: signal.Signals | None = None) -> None:
        super().__init__(name, plan)
        self.number = number

    def set_standby(self, present: bool) -> None:
        control = self.plan.db.cluster.connection
        control.execute(f"ALTER SYSTEM SET synchronous_standby_names = '{'' if present else 'missing'}'")
        control.execute("SELECT pg_reload_conf()")

    def inject(self) -> None:
        control = self.plan.db.cluster.connection
        deadline = time.monotonic() + 20
        while not (rows := control.execute("SELECT pid FROM pg_stat_activity WHERE wait_event = 'SyncRep'").fetchall()):
            assert time.monotonic() < deadline, "the COMMIT does not wait"
            time.sleep(0.01)
        if self.number is None:
            terminate(self.plan, rows[0][0])
        else:
            os.kill(self.process, self.number)
        self.set_standby(present=True)


def terminate(plan: FaultPlan, backend: int) -> None:
    """Terminate a session and wait for it to exit."""
    rows = plan.db.cluster.connection.execute("SELECT pg_terminate_backend(%s, 10000)", [backend]).fetchall()
    assert rows == [(True,)], f"backend {backend} did not end"


class StateBefore:
    """The state before a run."""

    def __init__(self, trial: Trial) -> None:
        self.trial = trial
        self.state, self.catalog = trial.read_snapshot(), trial.whole()
        trial.check_passwords()

    def check_committed(self) -> bool:
        """Return whether the plan was applied. Otherwise, check that every catalog row is as before."""
        self.trial.check_passwords(interrupted=True)
        if self.trial.read_snapshot() == self.state:
            assert self.trial.whole() == self.catalog, "the catalog was not rolled back"
            return False
        assert self.trial.read_state() == self.trial.planned, (
            "the state matches neither the initial nor the planned one"
        )
        return True


class Trial:
    """A plan that is run repeatedly, with a different fault each time."""

    def __init__(self, plan: FaultPlan) -> None:
        self.plan = plan
        self.db = plan.db
        self.whole = prepare_catalog_reader(self.db)
        plan.reset()
        start = self.read_state()
        with self.open_wire() as wire:
            result = self.parse_result(self.run(wire))
        assert not result.failed, result
        plan.options["approve"] = result.plan_digest
        self.sql: list[str] = result.sql
        self.texts = wire.texts
        #: The state after a run without faults.
        self.planned = self.read_state()
        assert self.planned != start
        self.check_passwords()
        self.last = len(self.texts)
        assert self.texts[-1] == "COMMIT", self.texts[-4:]
        self.first = self.texts.index(self.sql[0]) + 1
        self.reset()

    def reset(self) -> None:
        """Restore the state before the plan."""
        self.plan.reset()
        self.before = StateBefore(self)

    def open_wire(self, stop: Stop | None = None, fault: Callable[[StoppedConnection], bool] | None = None) -> Wire:
        return Wire(self.db.server.socket_directory, self.db.server.port, stop, fault)

    def run(self, wire: Wire, started: Callable[[int], object] | None = None, **options: Any) -> tuple[str, str, int]:
        return self.db.run_module(
            {**self.plan.options, **options}, login_unix_socket=str(wire.directory), started=started, timeout=20
        )  # fmt: skip

    @staticmethod
    def parse_result(answer: tuple[str, str, int]) -> Result:
        result = parse(*answer)
        check_shape(result, check=False, diff=False)
        text = answer[0]
        leaks = [secret for secret in SECRETS if secret in text]
        assert not leaks and "SCRAM-SHA-256$" not in text, "a secret is in the result"
        return result

    def try_fault(self, stop: Stop, fault: Fault, *, converge: bool = True) -> None:
        """Inject the fault at this stop, and check the state.

        The database is in its initial state before and after this call. Without ``converge``, the next trial serves as
        the follow-up run.
        """
        before = self.before
        note = f"{fault.name}, {stop.when} statement {stop.number} of {self.last}"
        try:
            with self.open_wire(stop, fault) as wire:
                answer = self.run(wire, fault.set_process)
            note += f": {wire.texts[-1][:80] if wire.texts else 'login'}"
            assert wire.stopped, "the stop was not reached"
            if fault.ends:
                assert answer == ("", "", -signal.SIGKILL), answer
            fault.clean_up()
            self.check_sessions_ended(fault)
            committed = fault.expects_commit(stop, self.last)
            assert before.check_committed() == committed
            fault.check_result(stop, None if fault.ends else self.parse_result(answer), committed)
            if committed and not fault.ends:
                self.check_passwords()
            if converge or committed:
                self.converge(committed)
                self.reset()
            TALLIES[fault.name].add(committed)
        except Exception as error:
            TALLIES[fault.name].inconsistent += 1
            raise AssertionError(note) from error
        finally:
            fault.clean_up()

    def try_moment(self, delay: float, fault: AtMoment) -> Result | None:
        """Inject the fault this many seconds after the start. Return the module's result, if it returned one."""
        before = self.before
        try:
            with self.open_wire() as wire:
                timer = threading.Timer(delay, fault.inject)
                timer.start()
                answer = self.run(wire, fault.set_process)
                timer.join()
            self.check_sessions_ended(fault)
            committed = before.check_committed()
            result = None
            if answer[2] == -signal.SIGKILL:
                # The module may have returned its result before it was killed.
                assert answer[:2] == ("", "") or (committed and not self.parse_result(answer).failed), answer
            else:
                result = self.parse_result(answer)
                if not committed:
                    assert result.error_code in ("connection_failed", "state_store_unusable"), result
                elif result.failed:
                    assert result.error_code == "partially_applied" and "state store" in result.msg, result
                else:
                    self.check_passwords()
            self.converge(committed)
            self.reset()
            TALLIES[fault.name].add(committed)
            return result
        except Exception as error:
            TALLIES[fault.name].inconsistent += 1
            raise AssertionError(f"{fault.name}, {delay} s after the start") from error

    def converge(self, committed: bool = False) -> None:
        """Check that the next run applies the rest of the plan, and that the run after it changes nothing."""
        expected = self.sql
        if committed:
            # Only the password changes whose fingerprints were not confirmed are repeated.
            unconfirmed = [name for name, fingerprint in self.read_fingerprints().items() if fingerprint is None]
            prefixes = tuple(f'ALTER ROLE "{name}" PASSWORD ' for name in unconfirmed)
            expected = [statement for statement in self.sql if statement.startswith(prefixes)]
            if self.plan.admin_login == "superuser":
                # A superuser compares the stored verifiers, and so resends nothing.
                expected = [statement for statement in expected if statement.endswith("NULL")]
        # The remainder of a committed plan is a new plan.
        approval = {"approve": True} if committed and expected else {}
        with self.open_wire() as wire:
            result = self.parse_result(self.run(wire, **approval))
            assert not result.failed, result
            assert sorted(result.sql) == sorted(expected)
            assert self.read_state() == self.planned, "the next run does not converge"
            again = self.parse_result(self.run(wire))
        assert not again.changed, again
        assert not again.failed, again
        self.check_passwords(interrupted=committed and self.plan.admin_login == "superuser")

    def check_sessions_ended(self, fault: Fault) -> None:
        """Check that the module's sessions, locks and transactions disappear promptly."""
        start = time.monotonic()
        text = sql.SQL("""
            SELECT pid, 'session', state FROM pg_stat_activity
             WHERE backend_type = 'client backend' AND pid NOT IN ({own})
            UNION ALL SELECT pid, locktype, mode FROM pg_locks WHERE pid NOT IN ({own})
            UNION ALL SELECT 0, 'prepared', gid FROM pg_prepared_xacts""")
        own = sql.SQL(", ").join([self.db.connection.info.backend_pid, self.db.cluster.connection.info.backend_pid])
        query = text.format(own=own)
        while rows := self.db.connection.execute(query).fetchall():
            assert time.monotonic() - start < SESSION_TIMEOUT, f"left behind: {rows}"
            time.sleep(0.005)
        tally = TALLIES[fault.name]
        tally.longest = max(tally.longest, time.monotonic() - start)

    def read_snapshot(self) -> dict[str, str]:
        """Return the snapshot without the fingerprints, which are committed separately. See `check_passwords`."""
        snapshot = self.db.snapshot()
        return {key: value for key, value in snapshot.items() if not key.startswith("state password_fingerprint ")}

    def read_state(self) -> dict[str, str]:
        """Return the state without nondeterministic values: OIDs, transaction IDs and salts."""
        state: dict[str, str] = {}
        for key, value in self.read_snapshot().items():
            kind, _space, label = key.partition(" ")
            if kind == "role":
                value = value.split("|", 1)[1]
                value = re.sub(r"SCRAM-SHA-256\$[^|]*", lambda match: self.plan.identify_password(match.group()), value)
            elif kind == "state" and value.isdigit():
                value = "there"
            elif kind == "large":
                label = "object"
            key = f"{kind} {label}"
            state[key] = state.get(key, "") + value
        return state

    def read_fingerprints(self) -> dict[str, bytes | None]:
        """Return the stored fingerprints by role. Rows of roles that do not exist have their OID as the key."""
        query = (
            "SELECT coalesce(rolname, role_oid::text), fingerprint"
            " FROM role_reconcile.password_fingerprint LEFT JOIN pg_roles ON oid = role_oid"
        )
        return dict(self.db.state.execute(query).fetchall())

    def check_passwords(self, *, interrupted: bool = False) -> None:
        """Check that each fingerprint matches the stored password, and that only that password works.

        An ``interrupted`` run can leave NULL fingerprints for the passwords in its plan.
        """
        rows = self.db.query("SELECT rolname, rolpassword FROM pg_authid WHERE oid >= 16384 AND rolpassword <> ''")
        passwords = {name: self.plan.identify_password(verifier) for name, verifier in rows}
        expected: dict[str, bytes | None] = {
            name: self.plan.compute_fingerprint(name, password) for name, password in passwords.items()
        }
        stored = self.read_fingerprints()
        if interrupted:
            expected.update((name, None) for name in stored if stored[name] is None and name != "keep")
        assert stored == expected, f"the fingerprints do not match the passwords: {stored}"
        accepted = [text for text in (OLD, NEW) if self.db.logs_in("app", text)]
        assert accepted == [passwords["app"]], accepted
        assert passwords["keep"] == KEPT
        assert passwords.get("fresh", FRESH) == FRESH


#: These catalogs have thousands of built-in rows, which are counted only if their ACL has changed.
_OWN = {
    "pg_proc": "oid >= 16384 OR proacl IS NOT NULL",
    "pg_type": "oid >= 16384 OR typacl IS NOT NULL",
    "pg_attribute": "attrelid >= 16384 OR attacl IS NOT NULL",
    "pg_description": "objoid >= 16384",
    "pg_rewrite": "oid >= 16384",
}


def prepare_catalog_reader(db: Database) -> Callable[[], list[tuple[Any, ...]]]:
    """Return a function that reads every catalog as a row count and a sum of row hashes."""
    names = db.query("SELECT relname FROM pg_class WHERE relnamespace = 'pg_catalog'::regnamespace AND relkind = 'r'")
    text = " UNION ALL ".join(
        f"SELECT '{name}', count(*), sum(hashtextextended(t::text, 0)::numeric) FROM {name} AS t"
        f" WHERE {_OWN.get(name, 'true')}"
        for (name,) in sorted(names)
    )
    # Prepared, because planning takes longer than reading fifty tables.
    return lambda: db.query(text, prepare=True)
