# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""The exception that fails a task, and its conversion to the task's result."""

from __future__ import annotations

import json
import traceback
from collections.abc import Mapping, Sequence
from dataclasses import replace
from enum import Enum, auto
from typing import Any, Callable

from .error_codes import Trait, has_trait
from .escaping import escape_invisible
from .findings import MAX_TEXT_LENGTH, Finding, find_line, join_names, limit_findings, truncate_text
from .problem_summary import summarize_problems

#: The maximum size of a result, in characters of JSON. AWX drops the result of an event that exceeds 700,000.
MAX_RESULT_SIZE = 500_000

#: The maximum sizes of the lists in a failed result, in characters of JSON.
MAX_PROBLEMS_SIZE = 250_000
MAX_PLAN_SIZE = 150_000
MAX_SQL_SIZE = 50_000


class Cause(Enum):
    """Why there is no usable connection. The public error codes do not tell these cases apart."""

    #: The server has refused this login, and will do so again.
    REJECTED = auto()
    #: The login has failed in another way, for example at a connection limit, so a later one may succeed.
    UNREACHABLE = auto()
    #: The login has had no response, or a pooler had no server connection in time. Another wait would be as long.
    TIMED_OUT = auto()
    MISSING_DATABASE = auto()
    #: An open connection has ended.
    LOST = auto()
    #: A pooler has routed the connection to another server or database.
    WRONG_DESTINATION = auto()
    SIGNAL = auto()


class Failure(Exception):
    """The task cannot continue. The methods return modified copies.

    Attributes:
        code: The documented error code.
        message: The first line of the error message: a statement of fact. Advice belongs in ``hint``.
        cause: Why there is no usable connection, or None for any other failure, and once something is committed.
        problems: The individual problems, if the failure has any.
        sqlstate: The server's error code, if it rejected a statement.
        statement: The rejected statement.
        detail: The server's detail message.
        hint: How to fix the failure, from the server or from this collection.
        plan: The planned statements, if planning had finished.
        databases: The databases in which part of the plan was committed.
        sql: The statements that were committed before the failure.
        related: The findings of other failures, which only the message and the suggested SQL include.
        more: The remaining lines of the error message.
        note: A sentence that ends the error message, after the hint.
        blockers: The sessions that have caused a lock timeout, if they are known.
        context: The call stack of the server's error. It can contain parameter values, so it must never be shown.
        original: After ``in_database``, the failure whose message does not name the database.
    """

    def __init__(
        self,
        code: str,
        message: str,
        *,
        cause: Cause | None = None,
        problems: Sequence[Finding] = (),
        sqlstate: str | None = None,
        statement: str | None = None,
        detail: str | None = None,
        hint: str | None = None,
        plan: Sequence[str] | None = None,
        databases: Sequence[str] = (),
        sql: Sequence[str] = (),
        related: Sequence[Finding] = (),
        more: Sequence[str] = (),
        note: str = "",
        blockers: Sequence[str] = (),
        context: str = "",
        original: Failure | None = None,
    ) -> None:
        super().__init__(message)
        self.code = code
        self.message = message
        self.cause = cause
        self.problems = tuple(problems)
        self.sqlstate = sqlstate
        self.statement = statement
        self.detail = detail
        self.hint = hint
        self.plan = plan
        self.databases = databases
        self.sql = sql
        self.related = related
        self.more = more
        self.note = note
        self.blockers = blockers
        self.context = context
        self.original = original

    @property
    def text(self) -> str:
        """The complete error message, in which the hint appears once. Line breaks in names are escaped.

        The hint has a line of its own. In a list of several problems, each hint stays on the line of its problem.
        """
        lines = [escape_invisible(line) for line in (self.message, *self.more)]
        text = "\n".join(lines)
        if len(self.problems) == 1 and not self.more:
            text = _move_hint_to_own_line(text, self.problems[0])
        hint = escape_invisible(self.hint or "")
        if hint not in text:
            text += f"\nHint: {hint}"
        if self.note:
            text += f"\nNote: {self.note}"
        return text

    @property
    def may_reconnect(self) -> bool:
        """Whether a new connection may succeed where this one has failed."""
        return self.cause in (Cause.UNREACHABLE, Cause.TIMED_OUT, Cause.LOST)

    def _copy(self, **changes: Any) -> Failure:
        attributes = {**vars(self), **changes}
        return Failure(**attributes)

    def in_database(self, name: str) -> Failure:
        """Return the failure with a message that names the database in which it occurred."""
        return self._copy(message=f'database "{name}": {self.message}', original=self)

    def with_blockers(self, blockers: Sequence[str]) -> Failure:
        """Return the failure with these descriptions of sessions, which its message lists too."""
        return self._copy(message=f"{self.message}. Blocked by: {'; '.join(blockers)}", blockers=blockers)

    def with_problems(self, others: Sequence[Finding]) -> Failure:
        """Return the failure with an additional message line for each of these problems."""
        lines = dict.fromkeys(problem.text for problem in others)
        return self._copy(more=[*self.more, *lines], related=[*self.related, *others])

    def with_hint(self, hint: str) -> Failure:
        """Return the failure with a different hint, which also replaces the hints of its problems."""
        problems = [replace(problem, hint=hint) for problem in self.problems]
        return self._copy(hint=hint, problems=problems)

    def with_lines(self, lines: Mapping[str, int]) -> Failure:
        """Return the failure with line numbers in its problems and message. ``lines`` maps paths to line numbers."""
        texts = [self.message, *self.more]
        problems = []
        for problem in self.problems:
            located = problem
            if problem.line is None:
                located = replace(problem, line=find_line(problem.path, lines))
            problems.append(located)
            if located != problem:
                # A summary omits repeated hints, so the hint cannot be part of the text to search for.
                old_text = replace(problem, hint=None).text
                new_text = replace(located, hint=None).text
                texts = [text.replace(old_text, new_text) for text in texts]
        return self._copy(message=texts[0], more=texts[1:], problems=problems)

    def as_problem(self, problem: Finding) -> Failure:
        """Return the failure with the code, message and hint of a problem that explains it better."""
        return self._copy(
            code=problem.code, message=problem.message, hint=str(problem.hint or "") or None, problems=[problem]
        )

    def as_problems(self) -> list[Finding]:
        """Return the failure as problems that a task can report after it has done its remaining work."""
        if self.problems and self.sqlstate is None:
            return list(self.problems)
        return [self.to_problem()]

    def to_problem(self) -> Finding:
        """Return the failure as a single problem."""
        return Finding(message=self.message, hint=self.hint, code=self.code)

    def partially_applied(self, databases: Sequence[str], sql: Sequence[str], plan: Sequence[str]) -> Failure:
        """Return the failure of a task that has already committed ``sql``, part of ``plan``, in other databases."""
        noun = "database" if len(databases) == 1 else "databases"
        names = ", ".join(f'"{name}"' for name in databases)
        progress = f"changes in {noun} {names} were committed, but the rest of the plan was not applied"
        return self._after_commit(progress, sql, plan=plan, databases=databases)

    def after_preliminary(self, databases: Sequence[str], sql: Sequence[str], note: str) -> Failure:
        """Return the failure of a task that has committed ``sql`` to revoke expired access or to rotate passwords.

        Every run does that whatever its plan, so the message still begins with the cause, and a refusal keeps its code.
        """
        if has_trait(self.code, Trait.GUARD):
            return self._copy(sql=sql, note=note)
        return self._after_commit("", [*sql, *self.sql], databases=[*databases, *self.databases], note=note)

    def after_parts(self, parts: Sequence[str], sql: Sequence[str]) -> Failure:
        """Return the failure of a task that has already committed ``sql`` in these parts of its plan."""
        progress = f"only these parts of the plan were committed: {join_names(parts)}"
        return self._after_commit(progress, [*sql, *self.sql], databases=[*parts, *self.databases])

    def after_other_changes(self, sql: Sequence[str]) -> Failure:
        """Return the failure of a task that has already applied all that it could, by committing ``sql``."""
        return self._after_commit("all other changes were applied", sql)

    def with_databases(self, names: Sequence[str]) -> Failure:
        """Return the failure with further databases in which changes were committed."""
        return self._copy(databases=list(dict.fromkeys([*self.databases, *names])))

    def _after_commit(self, progress: str, sql: Sequence[str], **changes: Any) -> Failure:
        return self._copy(
            code="partially_applied",
            cause=None,
            message=f"{progress}; {self.message}" if progress else self.message,
            problems=self.problems or [self.to_problem()],
            sql=sql,
            **changes,
        )

    def masked(self, mask: Callable[[str], str]) -> Failure:
        """Return the failure with ``mask`` applied to every string in which the server can repeat a secret."""

        def mask_optional(text: str | None) -> str | None:
            if not text:
                return text
            return mask(text)

        problems = []
        for problem in self.problems:
            problems.append(replace(problem, message=mask(problem.message), hint=mask(str(problem.hint or "")) or None))
        return self._copy(
            message=mask(self.message),
            more=list(map(mask, self.more)),
            problems=problems,
            detail=mask_optional(self.detail),
            hint=mask_optional(self.hint),
        )

    def as_result(self) -> dict[str, Any]:
        """Return the keys of a failed result other than ``msg``.

        A failure without problems is listed as its only problem. If a list had to be shortened, the
        result has ``truncated``.
        """
        problems = self.problems or (self.to_problem(),)
        listed, incomplete = limit_findings(problems, MAX_PROBLEMS_SIZE)
        omitted = len(problems) - len(listed)
        if omitted:
            notice = Finding(
                message=f"{omitted} of {len(problems)} problems omitted", hint="Fix these first.", code=self.code
            )
            listed.append(notice.as_dict())

        sql = _limit_size(self.sql, MAX_SQL_SIZE)
        truncated = incomplete or len(sql) < len(self.sql)
        result: dict[str, Any] = {"error_code": self.code, "findings": listed, "sql": sql}
        if self.code == "partially_applied":
            result["committed_databases"] = list(self.databases)
        details = {"sqlstate": self.sqlstate, "statement": self.statement, "detail": self.detail}
        for key, text in details.items():
            if text is not None:
                result[key] = truncate_text(text, MAX_TEXT_LENGTH)
        if self.plan is not None:
            result["planned_sql"] = _limit_size(self.plan, MAX_PLAN_SIZE)
            truncated = truncated or len(result["planned_sql"]) < len(self.plan)
        if truncated:
            result["truncated"] = True
        return result


def _limit_size(items: Sequence[Any], size: int) -> list[Any]:
    """Return as many leading items as fit into ``size`` characters of JSON."""
    kept = []
    for item in items:
        size -= len(json.dumps(item))
        if size < 0:
            break
        kept.append(item)
    return kept


def _move_hint_to_own_line(text: str, problem: Finding) -> str:
    """Return a message that ends with the text of a problem, with a line break before the problem's hint."""
    inline = escape_invisible(problem.text)
    if not problem.hint or not text.endswith(inline):
        return text
    statement = escape_invisible(replace(problem, hint=None).text)
    return f"{text.removesuffix(inline)}{statement}\nHint: {escape_invisible(str(problem.hint))}"


def as_failure(
    problems: Sequence[Finding], plan: Sequence[str] | None = None, code: str | None = None, note: str = ""
) -> Failure:
    """Return one failure for several problems.

    Args:
        problems: At least one problem. Duplicates are dropped.
        plan: The planned statements, if planning had finished.
        code: The error code. The default is the code of the first problem.
        note: A sentence that ends the message.
    """
    distinct = list(dict.fromkeys(problems))
    lines = summarize_problems(distinct)
    return Failure(code or distinct[0].code, lines[0], problems=distinct, plan=plan, more=lines[1:], note=note)


def internal_failure(exc: Exception, applied: str = "Nothing was applied. ") -> Failure:
    """Return the failure for a bug in this collection.

    The message has the exception's type and location, but not its text, which could contain a secret.

    Args:
        exc: The unexpected exception.
        applied: A sentence about the state of the database, with a trailing space. Empty if the state is not known.
    """
    message = f"internal error: {type(exc).__name__}"
    frames = traceback.extract_tb(exc.__traceback__)
    if frames:
        file_name = frames[-1].filename.rpartition("/")[2]
        message += f" at {file_name}:{frames[-1].lineno}"
    return Failure("internal_error", message, hint=f"{applied}Please report this bug.")
