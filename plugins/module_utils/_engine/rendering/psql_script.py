# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Write plans, and what undoes them, as scripts for psql.

Only the plan's SQL is not in comments. Nothing from the server or the manifest can end a comment: a line break in a
name must not let the rest of the name reach psql as a command. Inside quotes, psql takes text as it is.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from itertools import groupby
from typing import Callable

from ..common.driver import sql
from ..common.grouping import select
from ..common.problems import Problem, escape_invisible
from ..model.changes import ReassignOwned, select_sent_passwords
from ..model.options import PolicyOptions, RunOptions
from ..model.quoting import compose, quote, to_text
from ..model.session_settings import (
    PIN_SEARCH_PATH,
    TRY_ADVISORY_LOCK,
    compose_pinned_settings,
    compose_set_role,
    compose_timeouts,
)
from ..model.snapshot import Snapshot
from ..model.state_changes import OpenTemporaryAccess, SetExpiry, StateChange
from ..model.statement import Statement
from ..planner.undo.compose import DROP_ROLES, Undo
from ..result.reasons import list_reasons

#: The collection's version as in galaxy.yml, which is missing on the hosts where modules run.
VERSION = "1.0.0"

#: How many problems a comment names.
MOST_PROBLEMS = 20

#: Problems that stop a plan although it is complete.
_STOP_COMPLETE_PLANS = (
    "insufficient_privilege",
    "guard",
    "plan_too_large",
    "not_approved",
    "read_only_server",
    "self_protection",
    "too_many_locks",
)


@dataclass(frozen=True)
class Frame:
    """What a script needs beside its statements. ``encoding``: the client's. ``leaks``: whether a text has a secret."""

    state: Snapshot
    options: PolicyOptions
    digest: str
    settings: RunOptions = field(default_factory=RunOptions)
    encoding: str = "UTF8"
    leaks: Callable[[str], bool] = lambda _text: False


def write_plan_script(
    frame: Frame,
    statements: Sequence[Statement],
    refused: Sequence[Problem] = (),
    state_changes: Sequence[StateChange] = (),
    state_lines: Sequence[str] = (),
) -> str:
    """Return a plan as a script. ``refused``: why a run of the plan stops before its first statement.

    All statements are in comments if problems make the plan incomplete, or if it gives code to an heir with more
    rights, because only a run can check that code. The same goes for ``state_changes`` that record an expiry.
    ``state_lines`` describes the state changes.
    """
    problems = [f"An apply would fail ({problem.code}): {problem.text}" for problem in refused]
    lines = [*_heading(frame, "Plan"), *comments(problems[:MOST_PROBLEMS], more=len(problems) - MOST_PROBLEMS)]
    unchecked = [
        f"A script cannot check the code that {change.new_owner.name} would get from {change.role.name}"
        for statement in statements
        for change in select(statement.changes, ReassignOwned)
        if change.escalation
    ]
    lines += comments(f"An apply first revokes expired access: {text}" for text in frame.settings.assumed.sql)
    lines += comments(f"Only an apply makes this change to the state store: {text}" for text in state_lines)
    if any(isinstance(change, (SetExpiry, OpenTemporaryAccess)) for change in state_changes):
        unchecked.append("A script cannot record the plan's expiries")
    if any(problem.code not in _STOP_COMPLETE_PLANS for problem in refused):
        unchecked.insert(0, "The plan is incomplete")
    if unchecked:
        lines += comments([f"{unchecked[0]}, so its statements are only here to be read."])
    if not statements:
        is_empty = not (refused or state_lines or frame.settings.assumed.sql)
        return _join(
            frame, [*lines, *comments(["There is nothing to do." if is_empty else "There are no statements."])]
        )
    parts = [(database, _body(frame, part)) for database, part in groupby(statements, lambda item: item.database)]
    if unchecked:
        read_only = [line and f"-- {line}" for _database, body in parts for line in body]
        return _join(frame, [*lines, "", *read_only])
    if len(parts) > 1:
        lines += ["", *_set_variable(_HOME)]
    for database, body in parts:
        if database is not None:
            where = f"In database {database}, committed before the rest."
            lines += ["", *comments([where]), *_connect(frame, database)]
        elif len(parts) > 1:
            lines += ["", r"\connect -reuse-previous=on :home", rf"\encoding {frame.encoding}"]
        lines += [*_begin(frame, database), *body, "", "COMMIT;"]
    return _join(frame, lines)


def write_undo_script(frame: Frame, undo: Undo) -> str:
    """Return what undoes a plan as a script."""
    lines = [*_heading(frame, "Undo plan")]
    if undo.limitations:
        lines += [
            "--",
            *comments(["This script does not restore everything:", *(f"- {text}" for text in undo.limitations)]),
        ]
    if not undo.blocks:
        return _join(frame, [*lines, *comments(["There is nothing to undo."])])
    lines += _begin(frame)
    for title, blocks in groupby(undo.blocks, lambda block: block[0]):
        if title == DROP_ROLES:
            # A role that has got something since cannot be dropped. That must not prevent the rest.
            lines += ["", "COMMIT;", *_begin(frame)]
        lines += ["", *comments([title])]
        lines += [line for _title, statements in blocks for item in statements for line in _write(frame, item)]
    return _join(frame, [*lines, "", "COMMIT;"])


def comments(texts: Iterable[str], more: int = 0) -> list[str]:
    """Return texts as comments, with the number of texts that were left out."""
    lines = [f"-- {escape_invisible(text)}".rstrip() for text in texts]
    return [*lines, f"-- and {more} more"] if more > 0 else lines


def _join(frame: Frame, lines: Iterable[str]) -> str:
    hidden = "-- (left out: it would show a secret)"
    return "".join(f"{hidden if line.startswith('--') and frame.leaks(line) else line}\n" for line in lines)


def _heading(frame: Frame, title: str) -> Iterator[str]:
    server, options = frame.state.server, frame.options
    yield "-- Written by pg_access.reconcile.pg_role_reconcile for psql."
    # The start-up file of psql can have changed these.
    yield r"\set ON_ERROR_STOP on"
    yield r"\set ON_ERROR_ROLLBACK off"
    yield r"\set AUTOCOMMIT on"
    yield r"\set SINGLELINE off"
    yield rf"\encoding {frame.encoding}"
    login = f"login: {frame.state.ref(server.session_user).name}"
    policy = [f"reconciliation_mode: {options.mode}"]
    if options.adopt_schema_owners:
        policy.append("adopt_schema_owners: true")
    yield from comments(
        [
            "",
            f"{title} {frame.digest}",
            f"collection: pg_access.reconcile {VERSION}",
            f"database: {server.database}",
            f"server: {frame.settings.where or 'unknown'}, PostgreSQL {server.version}",
            f"cluster: {server.system_identifier or 'unknown'}",
            f"{login}, session_role: {frame.settings.session_role}" if frame.settings.session_role else login,
            ", ".join(policy),
            "",
            "Run it as this login: psql -X -f FILE. For a copy with another name or in another cluster, add",
            "-v elsewhere=1. Statements that name the database then mean the one with that name there.",
            "A WARNING from GRANT or REVOKE means that the statement had no effect.",
        ]
    )


#: Asks for the connected database, as a connection string in double quotes, which psql removes.
_HOME = (
    r"SELECT format('%I', format('dbname=''%s''', regexp_replace(current_database(), '([''\\])', '\\\1', 'g'))) AS home"
)


def _set_variable(query: str) -> Iterator[str]:
    """Set a variable of psql by a query, in a transaction with standard settings."""
    yield "BEGIN READ ONLY;"
    yield f"{PIN_SEARCH_PATH};"
    yield "SET LOCAL standard_conforming_strings = on;"
    yield rf"{query} \gset"
    yield "COMMIT;"


def _connect(frame: Frame, database: str) -> Iterator[str]:
    """Connect to another database as the same login. psql takes a variable literally, line breaks included."""
    escaped = re.sub(r"(['\\])", r"\\\1", database)
    # For psql, which knows no escapes in a name.
    quoted = sql.Identifier(f"dbname='{escaped}'").as_string(None)
    yield from _set_variable(f"{to_text(compose('SELECT {}', sql.Literal(quoted)))} AS other")
    yield r"\connect -reuse-previous=on :other"
    yield rf"\encoding {frame.encoding}"


def _begin(frame: Frame, database: str | None = None) -> Iterator[str]:
    """Begin the transaction in ``database``, or in the connected one, after a check that this is the right place."""
    server = frame.state.server
    yield ""
    yield "BEGIN ISOLATION LEVEL READ COMMITTED READ WRITE;"
    for statement in compose_pinned_settings(server.version, sql_ascii=frame.encoding == "SQL_ASCII"):
        yield statement + (r" \gset" if statement.startswith("SELECT") else ";")
    yield r"\if :{?elsewhere}"
    yield r"\else"
    yield rf"{_check('database', 'current_database()', database or server.database)} \gset"
    if server.system_identifier:
        check = _check("cluster", "system_identifier::text", server.system_identifier)
        yield rf"{check} FROM pg_control_system() \gset"
    yield r"\endif"
    yield compose_set_role(frame.settings.session_role) + ";"
    yield rf"{TRY_ADVISORY_LOCK} AS turn \gset"
    yield r"\if :turn"
    yield r"\else"
    yield r"\warn 'Another session holds the lock that lets one run work at a time. If it is a run, this can fail.'"
    yield r"\endif"
    yield from (
        f"{statement};" for statement in compose_timeouts(frame.settings.statement_timeout, frame.settings.lock_wait)
    )


def _check(what: str, actual: str, expected: str) -> str:
    """Compose a query that fails unless ``actual`` is as expected. The reason is in its text that is no integer."""
    wrong = f"this script is for {what} {expected}, and this is "
    query = f"SELECT CASE WHEN {actual} = {{}} THEN 1 ELSE ({{}} || {actual})::integer END AS right_{what}"
    return to_text(compose(query, sql.Literal(expected), sql.Literal(wrong)))


def _body(frame: Frame, statements: Iterable[Statement]) -> list[str]:
    """Write statements, each with the reasons for it unless they are those of the one before."""
    lines: list[str] = []
    before: tuple[str, ...] = ()
    for statement in statements:
        reasons = list_reasons(statement.changes)
        if reasons and reasons != before:
            lines += ["", *comments(reasons)]
        before = reasons or before
        lines += _write(frame, statement)
    return lines


def _write(frame: Frame, statement: Statement) -> list[str]:
    text = statement.text
    for password in select_sent_passwords(statement.changes):
        # psql asks for it and sends a hash, as the server's password_encryption says.
        return comments([rf"\password {to_text(quote(password.role))}"])
    if frame.leaks(text):
        return comments(["A statement is left out here: it would show a secret."])
    return [text + ";"]
