# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Begin and end transactions whose behavior does not depend on the server's, the database's or the role's settings."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

from ..common.driver import Connection, psycopg
from ..common.failure import Cause, Failure
from ..common.findings import Finding
from ..model.session_settings import compose_pinned_settings, compose_set_role, compose_timeouts
from .batch import Opening, get_channel, roll_back, run_batch
from .queries import PRIVILEGES
from .send import CATALOG_ACCESS_HINT, failure_from_error
from .settings import ConnectionSettings
from .signals import Interrupted

# With this setting, the server notices a killed client even while a statement runs or waits for a lock. Other
# platforms may refuse it (check_client_connection_check_interval in postgres.c).
_DETECT_LOST_CLIENT = """
SELECT set_config('client_connection_check_interval', '2s', true)
WHERE version() ~ 'linux' AND current_setting('client_connection_check_interval', true) IS NOT NULL
"""

_DESCRIBE_TRANSACTION = f"""
SELECT current_setting('transaction_read_only'), pg_backend_pid(), {", ".join(PRIVILEGES.values())}
"""

# The whole plan is based on one snapshot.
_READING = "REPEATABLE READ READ ONLY"
# Verification must see the changes that other sessions commit while the plan runs.
_WRITING = "READ COMMITTED READ WRITE"
_WRITING_ON_STANDBY = "READ COMMITTED READ ONLY"

#: How a standby rejects BEGIN READ WRITE (check_transaction_read_only in variable.c).
_FEATURE_NOT_SUPPORTED = "0A000"

_INSUFFICIENT_PRIVILEGE = "42501"

#: How SET ROLE fails: invalid_parameter_value, insufficient_privilege and undefined_object.
_SET_ROLE_ERRORS = ("22023", _INSUFFICIENT_PRIVILEGE, "42704")

_IDLE_TIMEOUT_HINT = (
    "If this happens on every run, check whether the database or the login has a short idle_session_timeout "
    "(\\drds in psql, from another database)."
)


class Transaction:
    """A transaction with fixed settings, which begins in the round trip of the connection's next batch.

    That batch raises ``Failure`` if the connection was lost, or the login cannot read the catalogs or switch to
    ``session_role``. It also takes the snapshot of a read-only transaction.

    Attributes:
        process: The process ID of its session, or 0 until it has begun. Behind a pooler, this can differ for each
            transaction.
    """

    def __init__(self, connection: Connection, settings: ConnectionSettings, *, read_only: bool) -> None:
        self.process = 0
        self._writable = False
        self._connection = connection
        self._settings = settings
        self._open(_READING if read_only else _WRITING)

    def is_writable(self) -> bool:
        """Return whether it can write, which begins it if necessary.

        Only a rejected BEGIN reliably identifies a standby, because a pooler reports the server's state from the time
        when the pooler connected.
        """
        self._begin_now()
        return self._writable

    def is_pooled(self) -> bool:
        """Return whether it runs through a connection pooler, which begins it if necessary."""
        self._begin_now()
        return get_channel(self._connection).is_pooled

    def _begin_now(self) -> None:
        if not self.process:
            run_batch(self._connection, [], lambda _result: None)

    def _open(self, characteristics: str) -> None:
        channel = get_channel(self._connection)
        channel.has_begun = False
        info = self._connection.info
        sql_ascii = info.parameter_status("server_encoding") == "SQL_ASCII"
        statements = [
            f"BEGIN ISOLATION LEVEL {characteristics}",
            *compose_pinned_settings(info.server_version // 10000, sql_ascii=sql_ascii),
            compose_set_role(self._settings.session_role),
            *compose_timeouts(self._settings.statement_timeout, self._settings.lock_wait),
            _DETECT_LOST_CLIENT,
            _DESCRIBE_TRANSACTION,
        ]

        def handle_error(error: psycopg.Error, statement: str) -> None:
            if characteristics != _WRITING or error.sqlstate != _FEATURE_NOT_SUPPORTED:
                raise self._explain(failure_from_error(error, self._connection, statement)) from None
            roll_back(self._connection)
            self._open(_WRITING_ON_STANDBY)

        channel.opening = Opening(statements, self._note_description, handle_error)

    def _note_description(self, result: Any) -> None:
        read_only, process, *granted = (result.get_value(0, column) for column in range(result.nfields))
        self._writable = read_only == b"off"
        self.process = int(process)
        privileges = frozenset(name for name, value in zip(PRIVILEGES, granted) if value == b"t")
        channel = get_channel(self._connection)
        channel.privileges = privileges
        # A pooler invents the process ID that it announces to a client.
        channel.is_pooled = self.process != self._connection.info.backend_pid

    def _explain(self, failure: Failure) -> Failure:
        session_role = self._settings.session_role
        if failure.cause is Cause.LOST:
            return failure.with_hint(_IDLE_TIMEOUT_HINT)
        switching_role = "SET LOCAL ROLE" in (failure.statement or "")
        if failure.code == "insufficient_privilege" and not switching_role:
            return failure.with_hint(CATALOG_ACCESS_HINT)
        if session_role and failure.sqlstate in _SET_ROLE_ERRORS:
            return failure.as_problem(_describe_set_role_error(session_role, failure))
        return failure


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
def rolled_back_on_exit(connection: Connection, *, read_only: bool) -> Iterator[None]:
    """Roll back any transaction that the block leaves open, and translate errors as ``translate_errors`` does."""
    try:
        with translate_errors(connection):
            yield
    finally:
        # The task's next transaction, on any connection, must not meet the locks of one that could write.
        roll_back(connection, wait=not read_only)
