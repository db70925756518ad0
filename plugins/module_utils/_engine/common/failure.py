# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Describe a failed run in the form in which the module returns it."""

from __future__ import annotations

import json
import traceback
from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any, Callable

from .problem_summary import summarize_problems
from .problems import MAX_TEXT_LENGTH, Problem, escape_invisible, find_line, truncate_text

#: The most characters of a serialized result. AWX drops the result of an event with more than 700,000.
MAX_RESULT_SIZE = 500_000

#: The most characters of the lists of a failed result, as JSON.
MAX_PROBLEMS_SIZE = 250_000
MAX_PLAN_SIZE = 150_000
MAX_SQL_SIZE = 50_000


class Failure(Exception):
    """The run cannot go on. ``code`` is one of the documented error codes.

    ``sqlstate``, ``statement``, ``detail`` and ``hint`` describe what the server refused. ``plan`` has the statements
    of the plan, if there was one. If a part of it is committed in other databases, ``databases`` and ``sql`` say which,
    and ``cause`` is the code of what failed afterwards. ``more`` has further lines of the message.
    """

    def __init__(
        self,
        code: str,
        message: str,
        *,
        problems: Sequence[Problem] = (),
        sqlstate: str | None = None,
        statement: str | None = None,
        detail: str | None = None,
        hint: str | None = None,
        plan: Sequence[str] | None = None,
        databases: Sequence[str] = (),
        sql: Sequence[str] = (),
        cause: str | None = None,
        more: Sequence[str] = (),
    ) -> None:
        super().__init__(message)
        self.code = code
        self.message = message
        self.problems = tuple(problems)
        self.sqlstate = sqlstate
        self.statement = statement
        self.detail = detail
        self.hint = hint
        self.plan = plan
        self.databases = databases
        self.sql = sql
        self.cause = cause
        self.more = more

    @property
    def text(self) -> str:
        """The message with all its lines and the hint. Line breaks in names are escaped."""
        hint = [f"Hint: {self.hint}"] if self.hint and self.hint not in self.message else []
        return "\n".join(map(escape_invisible, (self.message, *self.more, *hint)))

    def _with(self, **changes: Any) -> Failure:
        return Failure(**{**vars(self), **changes})

    def with_message(self, message: str) -> Failure:
        """Return the failure with another message."""
        return self._with(message=message)

    def with_problems(self, others: Sequence[Problem]) -> Failure:
        """Return the failure with a further line for each of these problems."""
        return self._with(more=[*self.more, *dict.fromkeys(problem.text for problem in others)])

    def with_hint(self, hint: str) -> Failure:
        """Return the failure with another hint, also in its problems."""
        return self._with(hint=hint, problems=[replace(problem, hint=hint) for problem in self.problems])

    def with_lines(self, lines: Mapping[str, int]) -> Failure:
        """Return the failure with the lines of its problems in the manifest. ``lines``: by path."""
        problems = [
            replace(problem, line=find_line(problem.path, lines)) if problem.line is None else problem
            for problem in self.problems
        ]
        message, more = self.message, list(self.more)
        for old, new in zip(self.problems, problems):
            if old != new:
                message = message.replace(old.text, new.text)
                more = [text.replace(old.text, new.text) for text in more]
        return self._with(message=message, more=more, problems=problems)

    def as_problem(self, problem: Problem) -> Failure:
        """Return the failure with the code and the words of a problem."""
        return self._with(code=problem.code, message=problem.message, hint=problem.hint, problems=[problem])

    def as_problems(self) -> list[Problem]:
        """Return the failure as problems that a task can report after it has done its remaining work."""
        if self.problems and self.sqlstate is None:
            return list(self.problems)
        return [Problem(message=self.message, hint=self.hint, code=self.code)]

    def partially_applied(self, databases: Sequence[str], sql: Sequence[str], plan: Sequence[str]) -> Failure:
        """Return the failure of a run that has committed ``sql``, a part of its plan, in other databases."""
        names = f"database {databases[0]} was" if len(databases) == 1 else f"databases {', '.join(databases)} were"
        done = f"The {names} emptied before something failed, and the rest is not applied"
        return self._after(done, sql, plan=plan, databases=databases)

    def after_ends(self, sql: Sequence[str]) -> Failure:
        """Return the failure of a run that has committed ``sql`` before, which removed access whose time was over."""
        return self._after("Only expiries and directory user removals were applied", [*sql, *self.sql])

    def after_all_else(self, sql: Sequence[str]) -> Failure:
        """Return the failure of a run that has committed ``sql``, all that was possible."""
        return self._after("All else was applied", sql)

    def _after(self, done: str, sql: Sequence[str], **changes: Any) -> Failure:
        return self._with(
            code="partially_applied",
            message=f"{done}. {self.message}",
            problems=self.problems or [Problem(message=self.message, hint=self.hint, code=self.code)],
            sql=sql,
            cause=self.cause or self.code,
            **changes,
        )

    def masked(self, mask: Callable[[str], str]) -> Failure:
        """Return the failure without the secrets that the server repeats. ``mask`` removes them from a text."""
        return self._with(
            message=mask(self.message),
            more=[mask(line) for line in self.more],
            problems=[
                replace(problem, message=mask(problem.message), hint=problem.hint and mask(problem.hint))
                for problem in self.problems
            ],
            detail=self.detail and mask(self.detail),
            hint=self.hint and mask(self.hint),
        )

    def as_result(self) -> dict[str, Any]:
        """Return the keys of a failed result but ``msg``. ``truncated`` is there if not all problems or statements fit.

        A failure without problems is one itself.
        """
        problems = self.problems or (Problem(message=self.message, hint=self.hint, code=self.code),)
        shown = _fitting([problem.as_dict() for problem in problems], MAX_PROBLEMS_SIZE)
        left = len(problems) - len(shown)
        if left:
            more = f"{left} more problem{'s are' if left > 1 else ' is'} not shown: correct these first"
            shown.append(Problem(message=more).as_dict())
        result: dict[str, Any] = {"error_code": self.code, "problems": shown, "sql": _fitting(self.sql, MAX_SQL_SIZE)}
        if self.cause:
            result.update(committed_databases=list(self.databases), cause=self.cause)
        texts = {"sqlstate": self.sqlstate, "statement": self.statement, "detail": self.detail, "hint": self.hint}
        result.update({name: truncate_text(text, MAX_TEXT_LENGTH) for name, text in texts.items() if text is not None})
        if self.plan is not None:
            result["planned_sql"] = _fitting(self.plan, MAX_PLAN_SIZE)
        if left or len(result.get("planned_sql", ())) < len(self.plan or ()) or len(result["sql"]) < len(self.sql):
            result["truncated"] = True
        return result


def _fitting(items: Sequence[Any], room: int) -> list[Any]:
    """Return the first items, as many as fit into so many characters."""
    shown: list[Any] = []
    for item in items:
        room -= len(json.dumps(item))
        if room < 0:
            break
        shown.append(item)
    return shown


def as_failure(
    problems: Sequence[Problem], plan: Sequence[str] | None = None, code: str | None = None, database: str = ""
) -> Failure:
    """Return one failure for all problems, with the code of the first unless another is given.

    ``database`` is the one in which hints have to be followed.
    """
    distinct = list(dict.fromkeys(problems))
    message, *more = summarize_problems(distinct, database)
    return Failure(code or distinct[0].code, message, problems=distinct, plan=plan, more=more)


def internal_failure(exc: Exception, applied: str = "Nothing was applied. ") -> Failure:
    """Return the failure for a fault of the collection: its type and line, not its text, which could hold a secret."""
    frames = traceback.extract_tb(exc.__traceback__)
    line = f"{frames[-1].filename.rpartition('/')[2]}:{frames[-1].lineno}" if frames else None
    return Failure("internal_error", f"Internal error: {type(exc).__name__} at {line}. {applied}Please report it.")
