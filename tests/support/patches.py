# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Inject faults into the engine, in a module's process and for one run.

Pass these functions as ``patch``, with ``functools.partial`` for arguments.
"""

from __future__ import annotations

import itertools
import os
import re
import signal
import socket
import threading
import time
from typing import Any, NoReturn
from unittest import mock

import psycopg
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.analysis.assertions.joining import (
    JoiningFilter,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.catalog import cluster
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.db import commit, database, sessions, visits
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.db import connection as connecting
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.db.queries import fetch
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.output import grant_entries, return_values
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.reconcile import (
    other_databases,
    pipeline,
    planning,
    remaining_sessions,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.reconcile.apply import commit as commit_plan
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.reconcile.apply import sessions as termination
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.reconcile.apply import statements
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.reconcile.inspect import (
    database as inspection,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.store import store, trust
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.tasks import (
    cluster_result,
    new_database,
    read_only_visit,
    results,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.tasks.reconcile import ReconcileTask
from ansible_collections.pg_access.reconcile.plugins.plugin_utils._controller.reconcile import ReconcileController

from tests.support import task_program

#: The steps of a run that a test can interrupt, as the calling module and the function's name in it.
STEPS = {
    "connect": (database, "connect"),
    "inspect": (inspection, "inspect_objects"),
    "plan": (planning, "make_plan"),
    "commit other database": (other_databases, "commit"),
    "create database": (new_database, "create_database"),
    "apply": (statements, "run_plan"),
    "verify": (pipeline, "verify_plan"),
    "commit": (pipeline, "commit_plan"),
    "build result": (results, "build_return_values"),
}


def _replace(owner: object, name: str, value: object) -> None:
    """Replace an attribute for the rest of the process. Unlike ``setattr``, this fails if it no longer exists."""
    mock.patch.object(owner, name, value).start()


def _signal_self(signal_number: int) -> None:
    os.kill(os.getpid(), signal_number)


# Limits


def limit_summary_length(characters: int) -> None:
    _replace(results, "MAX_SUMMARY_LENGTH", characters)


def limit_cluster_summary_length(characters: int) -> None:
    _replace(cluster_result, "MAX_SUMMARY_LENGTH", characters)


def limit_result_size(size: int) -> None:
    _replace(return_values, "MAX_RESULT_SIZE", size)


def limit_connect_timeout(seconds: int) -> None:
    _replace(connecting, "_CONNECT_TIMEOUT", seconds)


def limit_rollback_wait(seconds: int) -> None:
    _replace(visits, "_GRACE", seconds)


def limit_termination_wait(seconds: int) -> None:
    _replace(termination, "EXIT_TIMEOUT", seconds)


# Shortcuts


def evaluate_every_assertion_for_every_group() -> None:
    def select(self: Any, *_arguments: object) -> tuple[Any, ...]:
        return tuple(footprint.assertion for footprint in self._footprints)

    _replace(JoiningFilter, "select", select)


# Bugs


def raise_in_step(step: str, exception: type[Exception], secret: str = "") -> None:
    """Make one of ``STEPS`` raise an exception whose message contains all its arguments and the secret."""

    def fail(*args: Any, **kwargs: Any) -> NoReturn:
        raise exception(repr((args, kwargs, secret)))

    _replace(*STEPS[step], fail)


def leak_into_result(secret: str) -> None:
    """Put the secret into a part of the result where no secret is expected."""
    module, name = STEPS["build result"]
    build_result = getattr(module, name)

    def build_leaking_result(*args: Any, **kwargs: Any) -> Any:
        values = build_result(*args, **kwargs)
        values["missing_databases"] = [f"an unexpected place: {secret}"]
        return values

    _replace(module, name, build_leaking_result)


def omit_exported_grants() -> None:
    _replace(grant_entries.GrantEntries, "join", lambda *_args: [])


def export_invalid_privilege(privilege: str) -> None:
    _replace(grant_entries, "order_privileges", lambda *_args: (privilege,))


def break_termination_query() -> None:
    _replace(sessions, "_TERMINATE", "SELECT 1 / 0, %s::int8, %s::int, %s::oid")


def lock_before_terminating(key: int) -> None:
    """Wait for an advisory lock between finding the sessions to terminate and signaling them."""

    def terminate(db: Any, reasons: Any) -> Any:
        if reasons:
            fetch(db.connection, [("SELECT pg_advisory_xact_lock(%s)", [key])])
        return sessions.terminate_sessions(db, reasons)

    _replace(remaining_sessions, "terminate_sessions", terminate)
    _replace(termination, "terminate_sessions", terminate)


def lock_before_confirm(key: int) -> None:
    """Wait for an advisory lock between the main commit and the state store's second write."""
    confirm = store.Store.confirm

    def lock_and_confirm(self: Any, write: Any) -> None:
        with self._managed.read_only():
            fetch(self._managed.connection, [("SELECT pg_advisory_xact_lock(%s)", [key])])
        confirm(self, write)

    _replace(store.Store, "confirm", lock_and_confirm)


# Signals and crashes


def send_sigterm(step: str, when: str) -> None:
    """Send the process SIGTERM ``"before"`` or ``"after"`` one of ``STEPS``."""
    module, name = STEPS[step]
    run_step = getattr(module, name)

    def run_step_with_signal(*args: Any, **kwargs: Any) -> Any:
        if when == "before":
            _signal_self(signal.SIGTERM)
        value = run_step(*args, **kwargs)
        if when == "after":
            _signal_self(signal.SIGTERM)
        return value

    _replace(module, name, run_step_with_signal)


def send_sigterm_after_check_mode() -> None:
    """Send the process SIGTERM while it builds the result of check mode."""
    build_result = ReconcileTask.build_result

    def signal_and_build(task: ReconcileTask) -> Any:
        if task.request.check_mode:
            _signal_self(signal.SIGTERM)
        return build_result(task)

    _replace(ReconcileTask, "build_result", signal_and_build)


def inject_fault_in_part(fault: str, step: str, number: int, conninfo: str, database: str | None = None) -> None:
    """After the given call of one of ``STEPS``, send a signal or, for ``"backend"``, end the session.

    With ``database``, only the calls in that database count.
    """
    module, name = STEPS[step]
    run_step = getattr(module, name)
    calls = itertools.count()

    def run_step_with_fault(db: Any, *args: Any) -> Any:
        value = run_step(db, *args)
        if database not in (None, db.address.database) or next(calls) != number:
            return value
        if fault == "backend":
            with psycopg.connect(conninfo) as connection:
                connection.execute("SELECT pg_terminate_backend(%s, 10000)", [db.connection.info.backend_pid])
        else:
            _signal_self(signal.Signals[fault])
            # Python handles it in the main thread, which this one must not overtake.
            while db.journal.signals.failure is None:
                time.sleep(0.01)
        return value

    _replace(module, name, run_step_with_fault)


def execute_before_creation(conninfo: str, statements: str) -> None:
    create = new_database.create_database

    def execute_and_create(*args: Any) -> None:
        with psycopg.connect(conninfo, autocommit=True) as connection:
            connection.execute(statements)
        create(*args)

    _replace(new_database, "create_database", execute_and_create)


def exit_before_commit(exit_code: int) -> None:
    _replace(commit_plan, "commit", lambda *_args, **_kwargs: os._exit(exit_code))


def exit_before_rendering(exit_code: int) -> None:
    _replace(ReconcileController, "render", lambda *_args: os._exit(exit_code))


def gather_visits(count: int) -> None:
    """Fail the task unless it reads ``count`` databases at the same time."""
    barrier = threading.Barrier(count, timeout=60)
    read_identity = read_only_visit.read_identity

    def gather_and_read(db: Any) -> Any:
        barrier.wait()
        return read_identity(db)

    _replace(read_only_visit, "read_identity", gather_and_read)


def gather_store_reads(count: int) -> None:
    """Make the first read of the store in a thread wait until ``count`` databases have asked for their records."""
    read = store.Store._read
    calls = itertools.count()

    def gather_and_read(self: Any, readers: Any) -> Any:
        if threading.current_thread() is not threading.main_thread() and next(calls) == 0:
            while len(readers) + len(self._session.waiting) < count:
                time.sleep(0.01)
        return read(self, readers)

    _replace(store.Store, "_read", gather_and_read)


def lose_store_after_first_read() -> None:
    """Close the store's connection after its first read, and let no further login to it succeed."""
    read = store.Store.read

    def read_and_lose(self: Any, *args: Any) -> Any:
        records = read(self, *args)
        self.close()
        self._database = "unreachable"
        return records

    _replace(store.Store, "read", read_and_lose)


def stop_before_confirm() -> None:
    """Send the process SIGSTOP between the main commit and the state store's second write."""
    confirm = store.Store.confirm

    def stop_and_confirm(*args: Any) -> None:
        _signal_self(signal.SIGSTOP)
        confirm(*args)

    _replace(store.Store, "confirm", stop_and_confirm)


def lock_fingerprints_during_confirm(conninfo: str) -> None:
    confirm = store.Store.confirm

    def lock_and_confirm(*args: Any) -> None:
        with psycopg.connect(conninfo) as other:
            other.execute("SELECT FROM role_reconcile.password_fingerprint FOR UPDATE")
            confirm(*args)

    _replace(store.Store, "confirm", lock_and_confirm)


# Servers


def lose_connection_and_outcome() -> None:
    """Close the connection at the main COMMIT, and leave no server to ask for the outcome."""
    execute_query = psycopg.Connection.execute

    def close_at_commit(connection: Any, query: Any, *args: Any, **kwargs: Any) -> Any:
        if query == "COMMIT" and connection.info.dbname != "postgres":
            connection.close()
        return execute_query(connection, query, *args, **kwargs)

    _replace(psycopg.Connection, "execute", close_at_commit)
    _replace(commit, "_recover_status", lambda *_args: None)


def ask_for_future_transaction() -> None:
    """Make commit recovery ask about a transaction ID that the server has not assigned yet."""
    read_outcome = commit._recover_status

    def read_future_outcome(db: Any, transaction: Any) -> Any:
        return read_outcome(db, transaction._replace(id=str(int(transaction.id) + 1_000_000)))

    _replace(commit, "_recover_status", read_future_outcome)


def disable_pipeline_mode() -> None:
    """Behave as with a libpq older than 14."""
    _replace(psycopg.Pipeline, "is_supported", lambda: False)


def randomize_server_identity() -> None:
    """Make each connection to another database appear to reach a different server."""
    _replace(other_databases, "_IDENTITY", "SELECT current_database(), random()")


def slow_down_role_query() -> None:
    """Make the query for roles sleep for one second."""
    _replace(cluster, "_ROLES", f"SELECT r.* FROM ({cluster._ROLES}) AS r, (SELECT pg_sleep(1)) AS slow")


# Concurrent sessions


def run_sql_before_apply(conninfo: str, statement: str) -> None:
    """Commit a statement in another session, after planning and before the plan's first statement."""
    module, name = STEPS["apply"]
    apply = getattr(module, name)

    def run_sql_and_apply(*args: Any, **kwargs: Any) -> Any:
        with psycopg.connect(conninfo) as connection:
            connection.execute(statement)
        return apply(*args, **kwargs)

    _replace(module, name, run_sql_and_apply)


def run_sql_between_module_calls(conninfo: str, statements: list[str]) -> None:
    """Commit the next statement before each module call but the first, and report their number as ``apply_calls``."""
    execute = task_program.ModuleExecutor.execute
    remaining = list(statements)
    calls = itertools.count(1)

    def run_sql_and_execute(executor: Any, request: Any) -> Any:
        if request.undo_first:
            response = execute(executor, request)
            response.result["apply_calls"] = 0
            return response
        if remaining:
            with psycopg.connect(conninfo) as connection:
                connection.execute(remaining.pop(0))
        response = execute(executor, request)
        response.result["apply_calls"] = next(calls)
        return response

    _replace(task_program.ModuleExecutor, "execute", run_sql_and_execute)


def run_earlier_task(module: str, arguments: dict[str, Any]) -> None:
    """Run another task in the module's process first, as Mitogen does."""
    result = task_program.run_task(module, arguments)
    assert not result.get("failed"), result


def add_address(host: str, address: str) -> None:
    """Make Python resolve a host to a second address."""
    resolve = socket.getaddrinfo

    def resolve_with_address(name: str, *args: Any, **kwargs: Any) -> Any:
        more = resolve(address, *args, **kwargs) if name == host else []
        return [*resolve(name, *args, **kwargs), *more]

    _replace(socket, "getaddrinfo", resolve_with_address)


def route_store_to_another_cluster() -> None:
    _replace(trust, "SYSTEM_IDENTIFIER", ("SELECT '1'", ()))


def hide_store_from_owner_query(conninfo: str) -> None:
    """Rename the schema ``twin`` to the store's name, except while a writing transaction queries the owners."""
    attacker = psycopg.connect(conninfo, autocommit=True)

    def rename_schema(old_name: str, new_name: str) -> None:
        if attacker.execute("SELECT FROM pg_namespace WHERE nspname = %s", [old_name]).fetchall():
            attacker.execute(f"ALTER SCHEMA {old_name} RENAME TO {new_name}")

    def fetch_during_renames(connection: Any, queries: Any) -> Any:
        if fetch(connection, [("SHOW transaction_read_only", ())]) == [[("on",)]]:
            return fetch(connection, queries)
        answers = []
        for query in queries:
            if query[0] is trust._OWNERS:
                rename_schema("role_reconcile", "twin")
            else:
                rename_schema("twin", "role_reconcile")
            answers += fetch(connection, [query])
        return answers

    _replace(trust, "fetch", fetch_during_renames)


def swap_database_before_confirm(conninfo: str) -> None:
    """Attack as the owner of ``state_db``, after the main commit.

    The owner closes the store's connection and replaces the database ``state`` with ``forged``. Its schema ``twin``
    gets the store's name just after the trust check.
    """
    confirm = store.Store.confirm
    check_store = store.check_store

    def run_as_owner(database: str, *statements: str) -> None:
        with psycopg.connect(conninfo, dbname=database, autocommit=True) as owner:
            for statement in statements:
                owner.execute(statement)

    def check_and_rename(*args: Any, **options: Any) -> Any:
        status = check_store(*args, **options)
        run_as_owner("state", "ALTER SCHEMA twin RENAME TO role_reconcile")
        return status

    def swap_and_confirm(self: Any, write: Any) -> None:
        self.close()  # The owner can cause this with idle_session_timeout.
        run_as_owner("postgres", "ALTER DATABASE state RENAME TO aside", "ALTER DATABASE forged RENAME TO state")
        _replace(store, "check_store", check_and_rename)
        confirm(self, write)

    _replace(store.Store, "confirm", swap_and_confirm)


def translate_login_errors() -> None:
    """Word the server's login errors as it does with a German lc_messages, which needs a locale that may be missing."""
    connect = psycopg.connect

    def connect_in_german(*arguments: Any, **options: Any) -> Any:
        try:
            return connect(*arguments, **options)
        except psycopg.OperationalError as error:
            assert error.pgconn
            text = re.sub(r'database "(.*?)" does not exist', r"Datenbank »\1« existiert nicht", str(error))
            text = re.sub(r'permission denied for database "(.*?)"', r"keine Berechtigung für Datenbank »\1«", text)
            text = re.sub(r'password authentication failed for user "(.*?)"', r"Passwort von »\1« ist falsch", text)
            # With psycopg 3.1, the module takes the message from libpq's connection instead of the exception.
            pgconn = mock.Mock(user=error.pgconn.user, db=error.pgconn.db, error_message=text.encode())
            raise psycopg.OperationalError(text, pgconn=pgconn) from None

    mock.patch.object(psycopg, "connect", connect_in_german).start()
