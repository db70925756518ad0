# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Begin and end transactions whose behavior does not depend on the server's, the database's or the role's settings."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from typing import NamedTuple

from ..common.driver import Connection, psycopg
from ..common.failure import Failure
from ..common.findings import Finding
from ..model.session_settings import compose_pinned_settings, compose_set_role, compose_timeouts
from .send import CATALOG_ACCESS_HINT, failure_from_error, send
from .settings import ConnectionSettings
from .signals import Interrupted

# With this setting, the server notices a killed client even while a statement runs or waits for a lock. Other
# platforms may refuse it (check_client_connection_check_interval in postgres.c).
_DETECT_LOST_CLIENT = """
SELECT set_config('client_connection_check_interval', '2s', true)
WHERE version() ~ 'linux' AND current_setting('client_connection_check_interval', true) IS NOT NULL
"""

_DESCRIBE_TRANSACTION = """
SELECT current_setting('transaction_read_only'), pg_backend_pid(),
       has_function_privilege('pg_control_system()', 'EXECUTE')
"""

#: How a standby rejects BEGIN READ WRITE (check_transaction_read_only in variable.c).
_FEATURE_NOT_SUPPORTED = "0A000"

_INSUFFICIENT_PRIVILEGE = "42501"

#: How SET ROLE fails: invalid_parameter_value, insufficient_privilege and undefined_object.
_SET_ROLE_ERRORS = ("22023", _INSUFFICIENT_PRIVILEGE, "42704")

_IDLE_TIMEOUT_HINT = (
    "If this happens on every run, check whether the database or the login has a short idle_session_timeout "
    "(\\drds in psql, from another database)."
)


class Transaction(NamedTuple):
    """Facts about a transaction that has just begun.

    Attributes:
        writable: Whether it can write. Only a rejected BEGIN reliably identifies a standby, because a pooler reports
            the server's state from the time when the pooler connected.
        process: The process ID of its session. Behind a pooler, this can differ for each transaction.
        can_read_identifier: Whether it can run the query ``SYSTEM_IDENTIFIER``.
    """

    writable: bool
    process: int
    can_read_identifier: bool


def begin(connection: Connection, settings: ConnectionSettings, *, read_only: bool) -> Transaction:
    """Begin a transaction with fixed settings, in one round trip (three on a standby).

    Raises:
        Failure: The connection was lost, or the login cannot read the catalogs or switch to ``session_role``.
    """
    if read_only:
        # The whole plan is based on one snapshot.
        return _begin(connection, settings, "REPEATABLE READ READ ONLY")
    try:
        # Verification must see the changes that other sessions commit while the plan runs.
        return _begin(connection, settings, "READ COMMITTED READ WRITE")
    except Failure as failure:
        if failure.sqlstate != _FEATURE_NOT_SUPPORTED:
            raise
        connection.execute("ROLLBACK")
        return _begin(connection, settings, "READ COMMITTED READ ONLY")


def _begin(connection: Connection, settings: ConnectionSettings, characteristics: str) -> Transaction:
    major_version = connection.info.server_version // 10000
    sql_ascii = connection.info.parameter_status("server_encoding") == "SQL_ASCII"
    statements = [
        f"BEGIN ISOLATION LEVEL {characteristics}",
        *compose_pinned_settings(major_version, sql_ascii=sql_ascii),
        compose_set_role(settings.session_role),
        *compose_timeouts(settings.statement_timeout, settings.lock_wait),
        _DETECT_LOST_CLIENT,
        _DESCRIBE_TRANSACTION,
    ]
    try:
        result = send(connection, statements)
    except Failure as failure:
        if failure.code == "connection_failed":
            raise failure.with_hint(_IDLE_TIMEOUT_HINT) from None
        switching_role = "SET LOCAL ROLE" in (failure.statement or "")
        if failure.code == "insufficient_privilege" and not switching_role:
            raise failure.with_hint(CATALOG_ACCESS_HINT) from None
        if settings.session_role and failure.sqlstate in _SET_ROLE_ERRORS:
            problem = _describe_set_role_error(settings.session_role, failure)
            raise failure.as_problem(problem) from None
        raise
    read_only, process, can_read_identifier = (result.get_value(0, column) for column in range(3))
    return Transaction(read_only == b"off", int(process), can_read_identifier == b"t")


def _describe_set_role_error(role: str, failure: Failure) -> Finding:
    message = f'could not switch to session_role "{role}": {failure.message}'
    if failure.sqlstate != _INSUFFICIENT_PRIVILEGE:
        hint = "Check session_role."
        return Finding(path="session_role", role=role, message=message, hint=hint, code="object_missing")

    hint = "Check session_role, or connect as a login that can SET ROLE to it."
    return Finding(path="session_role", role=role, message=message, hint=hint, code="insufficient_privilege")


@contextmanager
def translate_errors(connection: Connection) -> Iterator[None]:
    """Convert psycopg errors and signals that occur in the block to ``Failure``."""
    try:
        yield
    except psycopg.Error as exc:
        raise failure_from_error(exc, connection) from None
    except Interrupted as interrupted:
        raise interrupted.failure from None


@contextmanager
def rolled_back_on_exit(connection: Connection) -> Iterator[None]:
    """Roll back any transaction that the block leaves open, and translate errors as ``translate_errors`` does."""
    try:
        with translate_errors(connection):
            yield
    finally:
        _roll_back(connection)


def _roll_back(connection: Connection) -> None:
    if connection.closed or connection.info.transaction_status == psycopg.pq.TransactionStatus.IDLE:
        return
    try:
        connection.execute("ROLLBACK")
    except psycopg.Error:
        # The server rolls back when it notices that the connection is gone.
        connection.close()
