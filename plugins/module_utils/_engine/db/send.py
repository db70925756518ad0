# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Send statements, and turn the server's errors and warnings into failures."""

from __future__ import annotations

import re
from collections import deque
from collections.abc import Callable, Mapping, Sequence
from typing import Any, NamedTuple

from ..common.driver import Connection, psycopg
from ..common.failure import Cause, Failure
from ..common.findings import Finding, truncate_text
from .batch import Command, get_channel, run_batch

#: serialization_failure, which includes recovery conflicts on a standby, and deadlock_detected.
_CONFLICTS = frozenset({"40001", "40P01"})

#: A plan is validated before it runs, so errors such as "already exists", "does not exist" and "tuple concurrently
#: updated" mean that another session has interfered.
_PLAN_CONFLICTS = _CONFLICTS | frozenset(
    {"XX000", "23505", "42710", "42704", "42P01", "42725", "42883", "3F000", "0LP01"}
)

#: The errors among these that only another session can cause: it has changed or inserted the same catalog row. The
#: server translates neither the first message nor the name of the index.
_CATALOG_CONFLICT = re.compile(r"tuple concurrently |\bpg_\w+_index\b")

_CODES = {
    "42501": "insufficient_privilege",
    "2BP01": "dependent_privileges",
    "55P03": "lock_timeout",
    "25006": "read_only_server",
    "53200": "too_many_locks",
}

#: privilege_not_revoked and privilege_not_granted. They are only warnings (restrict_and_check_grant in aclchk.c).
_NO_EFFECT = {"01006", "01007"}

_DIVISION_BY_ZERO = "22012"

#: How PgBouncer disconnects a client for which its pool has had no room.
_POOL_TIMEOUT = "query_wait_timeout"

_REVOKES_MEMBERSHIP = re.compile(r'REVOKE (?:(?:ADMIN|INHERIT|SET) OPTION FOR )?"')

#: The hint for a login that cannot even read the catalogs.
CATALOG_ACCESS_HINT = "Grant the login the privileges on the system catalogs that have been revoked from PUBLIC."

_RETRY_HINT = "Run the task again."

#: The maximum length of a statement in a message. The ``statement`` return value has the full text.
MAX_STATEMENT_LENGTH = 200


class _Query(NamedTuple):
    command: Command
    is_check: bool


class _Warning(NamedTuple):
    """A warning from the server, and the statement that raised it."""

    statement: str
    sqlstate: str
    message: str
    detail: str
    hint: str


def concurrent_update(detail: str, *, problems: Sequence[Finding] = (), plan: Sequence[str] | None = None) -> Failure:
    """Return the failure for a conflict with another session, after which the transaction is retried.

    Args:
        detail: A description of the conflict, for the message.
        problems: The individual problems, if any.
        plan: The planned statements, if planning had finished.
    """
    return Failure("concurrent_update", _describe_conflict(detail), problems=problems, hint=_RETRY_HINT, plan=plan)


def _describe_conflict(detail: str) -> str:
    return f"another session made a conflicting change: {detail}"


def is_presumed_conflict(failure: Failure) -> bool:
    """Return whether a statement's error counts as a conflict only because the plan was valid when it was made."""
    if failure.code != "concurrent_update" or failure.sqlstate not in _PLAN_CONFLICTS - _CONFLICTS:
        return False
    return not _CATALOG_CONFLICT.search(failure.message)


def as_server_error(failure: Failure) -> Failure:
    """Return a presumed conflict as the error that the server has reported."""
    message = failure.message.replace(_describe_conflict(""), "", 1)
    hint = None if failure.hint == _RETRY_HINT else failure.hint
    return failure.as_problem(Finding(message=message, hint=hint, code="server_error"))


def run_plan(
    connection: Connection,
    sql: Sequence[str],
    replaced: Mapping[str, str],
    on_done: Callable[[], None] | None = None,
    checks: Mapping[str, str] | None = None,
) -> None:
    """Run a plan's statements in one round trip. See ``send`` for ``replaced``, ``on_done`` and ``checks``.

    Raises:
        Failure: The server rejected a statement, or answered one with an unexpected warning.
    """
    warnings: list[_Warning] = []

    def record_warning(statement: str, diagnostic: Any) -> None:
        if diagnostic.severity_nonlocalized == "WARNING" and not _is_about_plpgsql(diagnostic):
            # psycopg frees the diagnostic when this function returns.
            warning = _Warning(
                statement=statement,
                sqlstate=diagnostic.sqlstate or "",
                message=diagnostic.message_primary or "",
                detail=diagnostic.message_detail or "",
                hint=diagnostic.message_hint or "",
            )
            warnings.append(warning)

    try:
        send(connection, sql, plan=True, replaced=replaced, checks=checks, on_notice=record_warning, on_done=on_done)
    except Failure as failure:
        if failure.sqlstate == _DIVISION_BY_ZERO and failure.statement in (checks or {}):
            raise concurrent_update(f"this statement would do more than was planned: {failure.statement}") from None
        raise
    if warnings:
        raise _failure_from_warnings(warnings, sql)


def _is_about_plpgsql(diagnostic: Any) -> bool:
    """Return whether PL/pgSQL, which is loaded to hide a password, only complains about a setting ``plpgsql.*``."""
    about_a_setting = diagnostic.sqlstate in ("42602", "42704", "22023")
    return about_a_setting and '"plpgsql.' in (diagnostic.message_primary or "")


def _failure_from_warnings(warnings: Sequence[_Warning], sql: Sequence[str]) -> Failure:
    first = warnings[0]
    code = "server_error"
    hint = first.hint or None
    if first.sqlstate in _NO_EFFECT:
        code = "insufficient_privilege"
        hint = "The login must own the object, or hold the privilege with grant option."
    elif first.sqlstate == "01000" and _REVOKES_MEMBERSHIP.match(first.statement):
        code = "concurrent_update"  # Another session has already revoked the membership.
    problems = []
    for warning in warnings:
        problems.append(Finding(message=f"{warning.sqlstate}: {warning.message} (in: {warning.statement})", code=code))
    return Failure(
        code,
        f"the plan was rolled back, because a statement raised a warning: {first.message}",
        problems=problems,
        sqlstate=first.sqlstate,
        statement=first.statement,
        detail=first.detail or None,
        hint=hint,
        plan=list(sql),
    )


def send(
    connection: Connection,
    sql: Sequence[str],
    *,
    plan: bool = False,
    replaced: Mapping[str, str] | None = None,
    checks: Mapping[str, str] | None = None,
    on_notice: Callable[[str, Any], None] = lambda _statement, _diagnostic: None,
    on_done: Callable[[], None] | None = None,
) -> None:
    """Send statements in one round trip.

    Args:
        connection: The connection.
        sql: The statements, as they may be shown.
        plan: Whether they are a validated plan, for which more errors indicate a conflict with another session.
        replaced: The text to send instead of each statement whose secret is masked.
        checks: The query to send right before each of some statements. It divides by zero if another session has
            changed what the statement would do.
        on_notice: Called with the statement and the diagnostic for each notice or warning from the server.
        on_done: Called as soon as each statement has succeeded.

    Raises:
        Failure: The server rejected a statement, and skipped the rest.
    """
    completed = 0
    queue = _encode(sql, replaced or {}, checks or {})
    channel = get_channel(connection)

    def forward_notice(diagnostic: Any) -> None:
        if channel.opening is None and completed < len(sql):
            on_notice(sql[completed], diagnostic)

    def record_result(_result: Any) -> None:
        nonlocal completed
        if not queue.popleft().is_check:
            completed += 1
            if on_done is not None:
                on_done()

    connection.add_notice_handler(forward_notice)
    try:
        run_batch(connection, [query.command for query in queue], record_result, flush_each=on_done is not None)
    except psycopg.Error as exc:
        statement = sql[completed] if completed < len(sql) else None
        planned_sql = list(sql) if plan else None
        raise failure_from_error(exc, connection, statement, planned_sql) from None
    finally:
        connection.remove_notice_handler(forward_notice)


def _encode(sql: Sequence[str], replaced: Mapping[str, str], checks: Mapping[str, str]) -> deque[_Query]:
    queries: deque[_Query] = deque()
    for statement in sql:
        if statement in checks:
            queries.append(_Query(Command(checks[statement].encode()), is_check=True))
        text = replaced.get(statement, statement)
        queries.append(_Query(Command(text.encode("utf-8", "surrogateescape")), is_check=False))
    return queries


def _find_manifest_hint(exc: psycopg.Error, message: str) -> str | None:
    """Return the hint for an error that a manifest key causes, but that no plan can predict."""
    if "only supports being given plaintext passwords" in message:
        return "This service rejects hashed passwords. Set password_encryption: server on each role with a password."
    if exc.sqlstate == "22023" and exc.diag.source_function == "ExecSecLabelStmt":
        return (
            "Check the provider's name in security_labels, and that the server loads its library, usually through"
            " shared_preload_libraries."
        )
    return None


def _describe_disconnection(exc: psycopg.Error, plan: list[str] | None) -> Failure:
    # If the server or a pooler terminated the session, its last message says why.
    last_message = exc.diag.message_primary
    if last_message == _POOL_TIMEOUT:
        message = f"timed out waiting for a server connection from the pooler ({last_message})"
        hint = "Run the task again when the pool is less busy, or give the admin login a larger pool."
        return Failure("connection_failed", message, cause=Cause.TIMED_OUT, sqlstate=exc.sqlstate, hint=hint)
    reason = f" ({last_message})" if last_message else ""
    message = f"the connection to the server was lost{reason}, and its transaction was rolled back"
    return Failure("connection_failed", message, cause=Cause.LOST, sqlstate=exc.sqlstate, plan=plan)


def failure_from_error(
    exc: psycopg.Error,
    connection: Connection,
    statement: str | None = None,
    plan: list[str] | None = None,
) -> Failure:
    """Return the failure for a database error.

    Args:
        exc: The error.
        connection: The connection on which it occurred.
        statement: The statement that failed, with secrets masked, or None for a catalog query.
        plan: All statements of the plan, if the statement belongs to one.
    """
    if exc.sqlstate is None or connection.closed:
        return _describe_disconnection(exc, plan)
    code = _CODES.get(exc.sqlstate, "server_error")
    message = exc.diag.message_primary or "the server rejected a statement"
    # An error that a DO block re-raises has empty strings for its missing fields.
    hint = exc.diag.message_hint or None
    conflicts = _CONFLICTS if plan is None else _PLAN_CONFLICTS
    if exc.sqlstate in conflicts:
        code = "concurrent_update"
        message = _describe_conflict(message)
        hint = _RETRY_HINT
    elif exc.sqlstate == "2BP01" and statement is not None and statement.startswith("DROP "):
        code = "drop_blocked"
    elif code == "lock_timeout":
        message = "timed out waiting for a lock that another session holds"
        if statement is not None:
            message += f": {truncate_text(statement, MAX_STATEMENT_LENGTH)}"
        hint = "Run the task again when that session, which is probably running a migration, has finished."
    elif manifest_hint := _find_manifest_hint(exc, message):
        hint = manifest_hint
    elif code == "insufficient_privilege" and statement is None:
        hint = hint or CATALOG_ACCESS_HINT
    elif exc.sqlstate in ("22021", "22P05") and statement is None:
        hint = "If a role or database was named from a database with another encoding, give it an ASCII name."
    return Failure(
        code,
        message,
        problems=[Finding(message=message, hint=hint, code=code)],
        sqlstate=exc.sqlstate,
        statement=statement,
        detail=exc.diag.message_detail or None,
        hint=hint,
        plan=plan,
        context=exc.diag.context or "",
    )
