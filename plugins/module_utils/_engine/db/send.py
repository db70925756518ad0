# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Send statements, and turn what the server refuses or warns about into failures."""

from __future__ import annotations

import re
from collections.abc import Generator, Mapping, Sequence
from typing import Any, Callable, NamedTuple

from ..common.driver import Connection, psycopg
from ..common.failure import Failure
from ..common.problems import Problem, truncate_text

#: SQLSTATEs that always mean that another session was in the way: serialization failures, which include queries that a
#: standby cancels for its replay, and deadlocks.
_ALWAYS_COLLISIONS = frozenset({"40001", "40P01"})

#: From a statement of the plan, which was checked before, these mean that another session changed the same things.
_COLLISIONS = _ALWAYS_COLLISIONS | frozenset(
    {"XX000", "23505", "42710", "42704", "42P01", "42725", "42883", "3F000", "0LP01"}
)

_CODES = {
    "42501": "insufficient_privilege",
    "2BP01": "dependent_privileges",
    "55P03": "lock_timeout",
    "25006": "read_only_server",
    "53200": "too_many_locks",
}

#: The server answers a GRANT or REVOKE without the right to it with one of these warnings and does nothing.
_FUTILE = {"01006", "01007"}

_REVOKES_MEMBERSHIP = re.compile(r'REVOKE (?:(?:ADMIN|INHERIT|SET) OPTION FOR )?"')

COLLISION = "Another session changed the same things at the same time, run again: {}"

#: The hint if the login may not even read the catalogs.
READS = "The login has to read PostgreSQL's catalogs, as PUBLIC may at first: grant to the login what PUBLIC has lost."

#: The most characters of a statement in a message. The result has all of it.
LONGEST_STATEMENT = 200


class _Warning(NamedTuple):
    """A warning of the server, and the statement that it answers."""

    statement: str
    sqlstate: str
    message: str
    detail: str
    hint: str


def run_plan(connection: Connection, sql: Sequence[str], replaced: Mapping[str, str]) -> None:
    """Run the statements of a plan. ``replaced`` is that of ``send``.

    Raises Failure if the server refuses one or answers with an unexpected warning.
    """
    warnings: list[_Warning] = []

    def note(statement: str, diagnostic: Any) -> None:
        if diagnostic.severity_nonlocalized == "WARNING" and not _is_about_plpgsql(diagnostic):
            # The diagnostic itself is gone after the call.
            names = ("sqlstate", "message_primary", "message_detail", "message_hint")
            warnings.append(_Warning(statement, *(getattr(diagnostic, name) or "" for name in names)))

    send(connection, sql, plan=True, replaced=replaced, on_notice=note)
    if warnings:
        raise _failure_from_warnings(warnings, sql)


def _is_about_plpgsql(diagnostic: Any) -> bool:
    """Return whether PL/pgSQL, which is loaded to hide a password, only complains about a setting ``plpgsql.*``."""
    about_a_setting = diagnostic.sqlstate in ("42602", "42704", "22023")
    return about_a_setting and '"plpgsql.' in (diagnostic.message_primary or "")


def _failure_from_warnings(warnings: Sequence[_Warning], sql: Sequence[str]) -> Failure:
    first = warnings[0]
    code, hint = "server_error", first.hint or None
    if first.sqlstate in _FUTILE:
        code, hint = "insufficient_privilege", "The login must own the object, or hold the privilege with grant option."
    elif first.sqlstate == "01000" and _REVOKES_MEMBERSHIP.match(first.statement):
        code = "concurrent_update"  # another session has already revoked the membership
    return Failure(
        code,
        f"The server answered a statement with a warning, so the plan was rolled back: {first.message}",
        problems=[
            Problem(message=f"{warning.sqlstate}: {warning.message} (answer to: {warning.statement})", code=code)
            for warning in warnings
        ],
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
    on_notice: Callable[[str, Any], None] = lambda _statement, _diagnostic: None,
) -> None:
    """Send statements in one round trip. Raises Failure with the statement that the server refuses.

    ``plan`` says that they are the plan's. ``replaced`` has what is sent for statements that hide a secret.
    ``on_notice`` is called with each notice of the server and the statement that it answers.
    """
    answered = 0
    refusal: psycopg.Error | None = None

    def note(diagnostic: Any) -> None:
        if answered < len(sql):
            on_notice(sql[answered], diagnostic)

    def take_answer(error: psycopg.Error | None) -> None:
        nonlocal answered, refusal
        refusal = refusal or error
        if refusal is None:
            answered += 1

    connection.add_notice_handler(note)
    try:
        texts = [(replaced or {}).get(statement, statement).encode("utf-8", "surrogateescape") for statement in sql]
        if psycopg.Pipeline.is_supported():
            # If a signal ends the run, this cancels the running statement.
            connection.wait(_converse(connection, texts, take_answer))
        else:
            for text in texts:
                connection.cursor().execute(text)
                take_answer(None)
        if refusal is not None:
            raise refusal
    except psycopg.Error as exc:
        statement = sql[answered] if answered < len(sql) else None
        raise failure_from_error(exc, connection, statement, list(sql) if plan else None) from None
    finally:
        connection.remove_notice_handler(note)


def _converse(
    connection: Connection, texts: Sequence[bytes], take_answer: Callable[[psycopg.Error | None], None]
) -> Generator[Any, Any, None]:
    """Send statements in one round trip, as a generator for ``Connection.wait``.

    ``take_answer`` is called for each statement in turn, with None or the error. After an error the server skips the
    others, and they get the same one. psycopg's own pipeline takes several answers at once: a notice between two of
    them could belong to either. Raises psycopg.Error if the connection breaks.
    """
    pgconn, status, wait, ready = connection.pgconn, psycopg.pq.ExecStatus, psycopg.waiting.Wait, psycopg.waiting.Ready
    pgconn.enter_pipeline_mode()
    for text in texts:
        pgconn.send_query_params(text, None)
    pgconn.pipeline_sync()
    error: psycopg.Error | None = None
    done = False
    while not done:
        # Answers are read while statements go out. Otherwise both sides could wait forever.
        unsent = pgconn.flush()
        happened = yield wait.RW if unsent else wait.R
        if not happened & ready.R:
            continue
        pgconn.consume_input()
        # is_busy() is false when an answer is complete. Notices before it have been passed on by then, none after it.
        while not done and not pgconn.is_busy():
            result = pgconn.get_result()
            if result is None:
                take_answer(error)
            elif result.status == status.PIPELINE_SYNC:
                done = True
            elif result.status == status.FATAL_ERROR:
                error = psycopg.errors.error_from_result(result, encoding=connection.info.encoding)
    pgconn.exit_pipeline_mode()


def failure_from_error(
    exc: psycopg.Error,
    connection: Connection,
    statement: str | None = None,
    plan: list[str] | None = None,
) -> Failure:
    """Return a server's error as a failure, without its parts that can hold parameters or context."""
    if exc.sqlstate is None or connection.closed:
        # The server's last words say why it ended the session, if they arrived.
        reason = f" ({exc.diag.message_primary})" if exc.diag.message_primary else ""
        message = f"The connection to the server was lost{reason}; its transaction is not applied."
        return Failure("connection_failed", message, sqlstate=exc.sqlstate, plan=plan)
    code = _CODES.get(exc.sqlstate, "server_error")
    message = exc.diag.message_primary or "The server refused a statement"
    # An error that a block raises again has empty texts instead of none.
    hint = exc.diag.message_hint or None
    if exc.sqlstate in (_COLLISIONS if plan is not None else _ALWAYS_COLLISIONS):
        code, message = "concurrent_update", COLLISION.format(message)
    elif exc.sqlstate == "2BP01" and statement is not None and statement.startswith("DROP "):
        code = "drop_blocked"
    elif code == "lock_timeout":
        message = "timed out waiting for a lock that another session holds"
        if statement is not None:
            message += f": {truncate_text(statement, LONGEST_STATEMENT)}"
        hint = "Run again when that session, likely one that changes tables, is done."
    elif code == "insufficient_privilege" and statement is None:
        hint = hint or READS
    return Failure(
        code,
        message,
        problems=[Problem(message=message, hint=hint, code=code)],
        sqlstate=exc.sqlstate,
        statement=statement,
        detail=exc.diag.message_detail or None,
        hint=hint,
        plan=plan,
    )
