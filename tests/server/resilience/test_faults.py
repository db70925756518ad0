# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Check that a fault at any statement leaves the database either unchanged or fully reconciled.

The plan contains every kind of statement. After a fault, no fingerprint is stale, nothing is left behind, and the next
run completes the work.

``FAULTS=long`` (``make faults``) injects every fault at every statement of two plans, and at random times. It prints
a table of the outcomes.
"""

from __future__ import annotations

import os
import random
import signal
import time
from functools import partial
from itertools import product
from typing import Any

import pytest
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.privileges import KINDS
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.db import transaction
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.db.connection import connect
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.db.settings import ConnectionSettings
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model import changes, options
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.planner.plan import make_plan
from ansible_collections.pg_access.reconcile.plugins.plugin_utils._loading.compile import compile_policy
from psycopg.conninfo import make_conninfo

from tests.support import faults, patches
from tests.support.fault_plans import FaultPlan
from tests.support.faults import AtMoment, Fault, Trial
from tests.support.harness import Cluster, Database, Runner, start_another_server
from tests.support.inspection import inspect_policy
from tests.support.interference import ACQUIRE_RUN_LOCK, APP, holder, through_proxy
from tests.support.new_service import NewService
from tests.support.passwords import KEY
from tests.support.tenants import CAN_READ, READER, TENANT, Tenants
from tests.support.unit.arguments import as_arguments
from tests.support.wire import Stop

LONG = os.environ.get("FAULTS") == "long"
#: The number of randomly timed faults per plan.
MOMENTS = 100 if LONG else 5
SEED = int(os.environ.get("FAULTS_SEED", "1"))

ADMIN_LOGINS = ["superuser", "owner"]

FAULTS: dict[str, type[Fault]] = {
    "backend terminated": faults.TerminateBackend,
    "module killed (SIGKILL)": faults.KillModule,
    "module killed, pending data delivered": faults.KillModuleAfterSend,
    "connection dropped, last response lost": faults.DropConnection,
    "backend terminated while a statement runs": faults.TerminateDuringStatement,
    "module killed while a statement runs": faults.KillDuringStatement,
    "module terminated (SIGTERM)": faults.SendSigterm,
    "module interrupted (SIGINT)": faults.SendSigint,
}
#: The two faults alternate between versions and are injected at every statement of the plan. The long run injects every
#: fault.
ALWAYS = ("backend terminated", "module killed (SIGKILL)")


@pytest.fixture(params=ADMIN_LOGINS if LONG else ADMIN_LOGINS[:1])
def trial(request: pytest.FixtureRequest, db: Database) -> Trial:
    return Trial(FaultPlan(db, request.param))


def is_selected(trial: Trial, name: str, stop: Stop) -> bool:
    """Select every stop near the COMMIT, and otherwise a sample that differs from version to version."""
    if stop.number >= trial.last - 1:
        return True
    position, step = stop.number + trial.db.version, 15
    if name in ALWAYS:
        position, step = position + ALWAYS.index(name), 2 if stop.number >= trial.first - 1 else 10
    return position % step == 0


@pytest.mark.slow
@pytest.mark.parametrize("name", FAULTS)
def test_fault_at_any_statement_applies_all_or_nothing(trial: Trial, name: str) -> None:
    fault = FAULTS[name]
    if issubclass(fault, faults.DuringStatement):
        stops = [Stop(number, "sent") for number in range(trial.first, trial.last + 1)]
    else:
        stops = [*(Stop(number) for number in range(trial.last + 1)), Stop(trial.last, "sent")]
        if LONG and fault is faults.DropConnection:
            stops += [Stop(number, "part") for number in range(trial.first, trial.last + 1)]
    if not LONG:
        stops = [stop for stop in stops if is_selected(trial, name, stop)]
    for position, stop in enumerate(stops):
        # Otherwise, the next trial serves as the next run.
        always = LONG and name in ALWAYS and stop.number >= trial.first - 1
        trial.try_fault(stop, fault(name, trial.plan), converge=always or position % 6 == 0)


@pytest.mark.slow(ci=False)
@pytest.mark.parametrize("name", ["backend terminated at a random moment", "module killed at a random moment"])
def test_fault_at_any_moment_applies_all_or_nothing(trial: Trial, name: str) -> None:
    start = time.monotonic()
    trial.converge()
    duration = (time.monotonic() - start) / 2
    trial.reset()
    moments = random.Random(f"{SEED} {name} {trial.plan.admin_login}")  # noqa: S311
    for _number in range(MOMENTS):
        trial.try_moment(moments.uniform(0, duration), AtMoment(name, trial.plan))


@pytest.mark.slow(ci=False)
def test_server_crash_applies_all_or_nothing(server: Cluster, runner: Runner) -> None:
    """The whole server restarts after a killed backend. It must keep a finished COMMIT."""
    name = "server crashed"
    with start_another_server(server.version, "synchronous_commit = on") as cluster:
        db = Database(cluster, runner)
        trial = Trial(FaultPlan(db))
        middle = (trial.first + trial.last) // 2
        numbers = range(0, trial.last + 1, 3) if LONG else (trial.first, middle)
        for stop in [*map(Stop, numbers), Stop(trial.last, "sent"), Stop(trial.last)]:
            trial.try_fault(stop, faults.CrashServer(name, trial.plan))


def test_lost_transaction_is_not_reported_as_committed(db: Database) -> None:
    """After a crash or a failover, the transaction ID can be in the future."""
    with through_proxy(db, deliver=False) as address:
        result = db.reconcile(APP, patch=patches.ask_for_future_transaction, **address)
    assert result.error_code == "connection_failed", result
    assert db.roles() == set()
    assert db.reconcile(APP).changed


def test_fault_during_commit_applies_all_or_nothing(server: Cluster, runner: Runner) -> None:
    """A COMMIT that waits for a standby can no longer be rolled back."""
    settings = "synchronous_commit = on\nwal_level = replica\nmax_wal_senders = 2"
    with start_another_server(server.version, settings) as cluster:
        db = Database(cluster, runner)
        for connection in (db.connection, cluster.connection):
            connection.execute("SET synchronous_commit = local")
        # Otherwise, the commit in the state store would be the first to wait.
        db.sql("ALTER DATABASE postgres SET synchronous_commit = local")
        trial = Trial(FaultPlan(db))
        for name, number in (
            ("backend terminated during COMMIT", None),
            ("module killed during COMMIT", signal.SIGKILL),
            ("module terminated during COMMIT", signal.SIGTERM),
        ):
            for _time in range(20 if LONG else 1):
                fault = faults.DuringCommit(name, trial.plan, number)
                fault.set_standby(present=False)
                result = trial.try_moment(0, fault)
                if number is None:
                    assert result is not None
                    assert any(faults.LOST_ANSWER in warning for warning in result.warnings), result
            assert not faults.TALLIES[name].rolled_back


# ---- the plan


def test_plan_contains_every_change(db: Database) -> None:
    """If you add a kind of change or object, add it to the plan."""
    plan = FaultPlan(db)
    plan.reset()
    manifest = {**plan.options}
    for name in ("login_user", "fingerprint_key", "approve"):
        del manifest[name]
    policy = compile_policy(as_arguments(manifest))
    passwords = options.PasswordOptions(update="on_change", key=KEY.encode())
    policy_options = options.PolicyOptions()
    run_options = options.Options(planning=options.Planning(policy_options, passwords))
    connection = connect(
        {"login_host": db.server.socket_directory, "login_port": db.server.port, "login_user": "postgres", "login_db": db.name}
    )  # fmt: skip
    with connection:
        transaction.Transaction(connection, ConnectionSettings(), read_only=True)
        inspection = inspect_policy(connection, policy, run_options)
        state = inspection.snapshot.with_password_records({"gone": None}, ())
        outcome = make_plan(
            inspection.desired, state, inspection.scope, inspection.lookups, policy_options, passwords=passwords
        )
        connection.execute("ROLLBACK")
    assert not outcome.problems
    planned = outcome.plan.changes
    classes = [value for value in vars(changes).values() if isinstance(value, type)]
    kinds = {value for value in classes if issubclass(value, changes.Change) and not value.__subclasses__()}
    kinds.remove(changes.TransientMembership)  # A superuser needs none. test_offboarding.py interrupts such a plan.
    kinds.remove(changes.SetSecurityLabel)  # It needs a provider. test_security_labels.py rolls it back.
    kinds.remove(changes.CreateDatabase)  # It runs outside the transaction, and has its own tests below.
    assert {type(change) for change in planned} == kinds

    def contains(kind: str, **values: Any) -> bool:
        return any(
            type(change).__name__ == kind and all(getattr(change, name) == value for name, value in values.items())
            for change in planned
        )

    for change_type in (changes.Grant, changes.Revoke):
        privileges = [change for change in planned if isinstance(change, change_type)]
        assert {change.target.kind for change in privileges} == set(KINDS)
        assert any(change.target.columns for change in privileges)
    for change_type in (changes.GrantDefault, changes.RevokeDefault):
        assert {change.schema for change in planned if isinstance(change, change_type)} == {None, "s"}
    assert contains("Grant", with_grant_option=True, upgrade=True)
    assert contains("Grant", compensating=True, late=True)
    assert contains("Revoke", option_only=True)
    assert contains("RevokeDefault", option_only=True)
    assert any(change.run_as for change in planned if isinstance(change, changes.Revoke))
    assert contains("SetConfig", value=None)
    assert contains("SetPassword", clear=True)
    assert contains("SetPassword", clear=False, created=True)
    assert contains("SetPassword", clear=False, created=False)
    assert contains("RemoveMember", option="admin")
    assert contains("RemoveMember", option=None, early=True)
    assert contains("RemoveMember", option=None, early=False)


@pytest.mark.slow(ci=False)
def test_plan_converges_for_each_admin_login(db: Database) -> None:
    for admin_login in ADMIN_LOGINS:
        plan = FaultPlan(db, admin_login)
        plan.reset()
        db.converge(plan.options)


# ---- other databases, which are committed before the rest


@pytest.mark.slow
@pytest.mark.parametrize(
    ("step", "when"),
    [
        pytest.param("commit other database", "after", id="when the other database is committed"),
        pytest.param("apply", "before", id="before the rest"),
        pytest.param("verify", "after", id="after the rest"),
    ],
)
def test_interrupted_run_reports_completed_databases(db: Database, step: str, when: str) -> None:
    other = db.cluster.create_database()
    try:
        db.sql("CREATE ROLE old; CREATE ROLE new_owner; CREATE SCHEMA mine AUTHORIZATION old")
        session = db.connect(dbname=other)
        session.execute("CREATE SCHEMA mine AUTHORIZATION old")
        retirement = {"role": "old", "reassign_owned_to": "new_owner", "drop_owned": True}
        manifest = {"roles": [{"name": "new_owner"}], "retirements": [retirement]}
        result = db.reconcile(manifest, approve=True, patch=partial(patches.send_sigterm, step, when))
        assert result.error_code == "partially_applied", result
        assert result.committed_databases == [other]
        assert "SIGTERM" in result.msg
        owner = "SELECT nspowner::regrole::text FROM pg_namespace WHERE nspname = 'mine'"
        assert session.execute(owner).fetchall() == [("new_owner",)]
        assert db.value(owner) == "old"
        assert not db.reconcile(manifest, approve=True).failed
        assert db.roles() == {"new_owner"}
        db.changes_nothing(manifest)
    finally:
        db.cluster.drop_database(other)


@pytest.mark.slow
@pytest.mark.parametrize("fault", ["SIGTERM", "SIGKILL", "backend"])
@pytest.mark.parametrize(
    ("step", "number"), list(product(("verify", "commit"), range(4))) if LONG else [("verify", 2), ("commit", 0)]
)
def test_fault_in_any_part_leaves_the_rest_to_the_next_run(db: Database, fault: str, step: str, number: int) -> None:
    tenants = Tenants(db, db.create_admin())
    planned = tenants.run(READER, check=True)
    parts = {"@cluster": planned.cluster, **planned.databases}
    target = list(parts)[number]
    conninfo = make_conninfo(**db.cluster.address(db.name))
    patch = partial(patches.inject_fault_in_part, fault, step, 0, conninfo, parts[target]["server"]["database"])
    answer = db.run_module(READER, databases={"t_*": TENANT}, login_db=None, patch=patch, **tenants.admin)

    committed = ["@cluster", *tenants.select(CAN_READ)] if "app" in db.roles() else []
    assert (target in committed) == (step == "commit")
    if fault == "backend" and number > 0:
        assert {*committed, target} == set(parts)
    if fault != "SIGKILL":
        result = Trial.parse_result(answer)
        assert result.sql == [text for name in committed for text in parts[name]["sql"]]
        assert committed == (result.get("committed_databases", []) if result.failed else list(parts))
    remaining = [text for name, part in parts.items() if name not in committed for text in part["sql"]]
    assert tenants.converge(READER).sql == remaining


# ---- a new database, which is created between two transactions


@pytest.mark.slow
@pytest.mark.parametrize("fault", ["SIGTERM", "SIGKILL", "backend"])
@pytest.mark.parametrize(
    ("step", "number", "done"),
    [("create database", 0, 2), ("verify", 1, 2), *([("verify", 0, 0), ("commit", 0, 1), ("commit", 1, 3)] * LONG)],
)
def test_fault_around_a_creation_leaves_the_rest_to_the_next_run(
    db: Database, fault: str, step: str, number: int, done: int
) -> None:
    service = NewService(db, db.create_admin())
    planned = service.run(check=True)
    creation, *rest = planned.databases["billing"]["sql"]
    steps = [planned.cluster["sql"], [creation], rest]
    patch = partial(patches.inject_fault_in_part, fault, step, number, make_conninfo(**db.cluster.address(db.name)))
    answer = db.run_module(**service.build_options(), patch=patch)

    if (fault, step) == ("backend", "commit"):
        done = 3  # That session is no longer needed.
    assert (service.owner is not None) == (done >= 2)
    if fault != "SIGKILL":
        result = Trial.parse_result(answer)
        assert result.sql == [text for sql in steps[:done] for text in sql]
        assert not result.failed or result.get("committed_databases", []) == ["@cluster", "billing"][:done]
    assert service.converge().sql == [text for sql in steps[done:] for text in sql]


def test_database_that_has_been_open_is_closed_only_with_approval(db: Database) -> None:
    service = NewService(db, db.create_admin())
    db.sql("CREATE ROLE monitor LOGIN IN ROLE pg_monitor")
    db.run_module(
        **service.build_options(), patch=partial(patches.inject_fault_in_part, "SIGKILL", "create database", 0, "")
    )
    assert service.run().error_code == "unsafe_plan"
    assert service.run(approve=True).changed and not service.run().changed


@pytest.mark.parametrize("fault", ["SIGTERM", "SIGKILL", "backend"])
def test_fault_during_a_creation_leaves_the_rest_to_the_next_run(db: Database, fault: str) -> None:
    service = NewService(db, db.create_admin())
    creating = "SELECT pid FROM pg_stat_activity WHERE state = 'active' AND starts_with(query, 'CREATE DATABASE')"
    # The statement waits for this session.
    with db.connect(dbname="template1"):
        run = db.start_reconcile(**service.build_options())
        backend = run.wait_for(db, creating, seconds=30)
        if fault == "backend":
            db.query("SELECT pg_terminate_backend(%s, 10000)", backend)
        else:
            run.program.send_signal(signal.Signals[fault])
    if fault == "SIGKILL":
        run.program.communicate()
        while db.query(creating):
            time.sleep(0.02)
    else:
        result = run.result()
        assert result.committed_databases == ["@cluster", "billing"][: 2 if service.owner else 1]
        assert (result.cause == "outcome_unknown") == (service.owner is None) == (fault == "backend")
    service.converge()


# ---- waits, and the key file


def test_killed_run_stops_waiting_for_the_advisory_lock(db: Database) -> None:
    """The server notices long before the wait would time out."""
    other = holder(db, ACQUIRE_RUN_LOCK)
    run = db.start_reconcile(APP, lock_timeout=600)
    while not db.query("SELECT 1 FROM pg_locks WHERE NOT granted"):
        assert run.running()
        time.sleep(0.02)
    run.program.kill()
    deadline = time.monotonic() + faults.SESSION_TIMEOUT
    while db.query("SELECT 1 FROM pg_locks WHERE NOT granted"):
        assert time.monotonic() < deadline, "its session still waits"
        time.sleep(0.05)
    other.rollback()
    assert db.reconcile(APP).changed


@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGINT, signal.SIGHUP])
def test_waiting_run_can_be_interrupted(db: Database, number: signal.Signals) -> None:
    holder(db, ACQUIRE_RUN_LOCK)
    run = db.start_reconcile(APP, lock_timeout=600)
    while not db.query("SELECT 1 FROM pg_locks WHERE NOT granted"):
        assert run.running()
        time.sleep(0.02)
    run.program.send_signal(number)
    result = run.result(10)
    assert result.error_code == "connection_failed"
    assert result.msg == f"the run was interrupted by {number.name}, and its transaction was rolled back"
    # The run cancels the wait itself. The server would take longer to notice.
    deadline = time.monotonic() + 1
    while db.query("SELECT 1 FROM pg_locks WHERE NOT granted"):
        assert time.monotonic() < deadline, "its session still waits"
        time.sleep(0.01)
