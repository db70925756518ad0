# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Summarize any number of problems in a short error message.

The SQL statements that grant missing privileges come first. Every other problem is either listed or counted as omitted.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence
from dataclasses import replace
from itertools import chain, repeat

from .display_names import format_count
from .escaping import escape_invisible
from .findings import INSUFFICIENT_PRIVILEGE, Finding, join_names
from .grouping import group_by
from .privileges import SHARED_KINDS
from .remedies import SUPERUSER, MissingPrivilege, Prerequisite, compose_statements, format_declarations

_MAX_LINES = 15
_MAX_SQL_LINES = 100
_MAX_CAUSES = 5


def summarize_problems(problems: Sequence[Finding], database: str = "", *, is_warning: bool = False) -> list[str]:
    """Return the lines of an error message: one for a single problem, and otherwise the SQL and at most fifteen more.

    Args:
        problems: At least one problem.
        database: The database in which the statements must run, unless their remedy names another one.
        is_warning: Whether the task succeeds, so that Ansible does not print its ``findings``.
    """
    if len(problems) == 1:
        return [escape_invisible(problems[0].text)]

    solved = [problem for problem in problems if problem.remedy.prerequisites]
    others = [problem for problem in problems if not problem.remedy.prerequisites]
    reference = "" if is_warning else ' (see "findings")'
    if not solved:
        return [f"{len(problems)} problems:", *_list_problems(problems, _MAX_LINES - 2, reference)]

    lines = describe_remedies(solved, database)
    lines[0] = f"{_describe_causes(solved)}. Hint: {lines[0]}"
    if others:
        lines.append(f"{format_count(len(others), 'other problem')}:")
        lines += _list_problems(others, _MAX_LINES - 3, reference)
    return lines


def summarize_causes(problems: Sequence[Finding]) -> list[str]:
    """Return the lines of a warning about problems, without the part that ``describe_remedies`` returns."""
    solved = [problem for problem in problems if problem.remedy.prerequisites]
    others = [problem for problem in problems if not problem.remedy.prerequisites]
    lines = summarize_problems(others, is_warning=True) if others else []
    if len(solved) == 1:
        lines.append(escape_invisible(replace(solved[0], hint=None).text))
    elif solved:
        lines.append(_describe_causes(solved))
    return lines


def _describe_causes(problems: Sequence[Finding]) -> str:
    text = f"missing privileges cause {format_count(len(problems), 'problem')}"
    messages = list(dict.fromkeys(problem.message for problem in problems))
    return escape_invisible(f"{text}: {join_names(messages, most=_MAX_CAUSES, comma='; ')}")


def describe_remedies(problems: Sequence[Finding], database: str = "") -> list[str]:
    """Return the SQL that grants all missing privileges, under headings that say who can run it, and where.

    ``database`` is as in ``summarize_problems``. The result is empty if no problem has such SQL.
    """
    lines: list[str] = []
    omitted = 0
    for (runner, statements), databases in _group_statements(problems, database).items():
        shown = statements[: max(_MAX_SQL_LINES - len(lines), 0)]
        omitted += len(statements) - len(shown)
        if shown:
            lines.append(escape_invisible(f"Run as {runner}{_name_databases(databases)}:"))
            lines += [f"{statement};" for statement in shown]
    if omitted:
        lines.append(f"and {format_count(omitted, 'more statement')}, which the next run prints")

    declaring = [problem.remedy for problem in problems if problem.remedy.declarations]
    for name, remedies in group_by(declaring, lambda remedy: remedy.database).items():
        manifest = "the manifest" if name is None else escape_invisible(f'the manifest of database "{name}"')
        lines.append(f"Also add these entries to {manifest}, or the next run will undo the statements:")
        lines.append(format_declarations(remedies))
    return lines


def _group_statements(problems: Sequence[Finding], database: str) -> dict[tuple[str, tuple[str, ...]], list[str]]:
    """Return the databases in which a runner has to run the same statements. An empty name stands for any database."""
    places = {each.remedy.database or database for each in problems if any(map(_is_local, each.remedy.prerequisites))}
    # If only one database is concerned, all statements of a runner can be pasted into one session.
    anywhere = places.pop() if len(places) == 1 else ""
    missing: dict[tuple[str, str], list[Prerequisite]] = defaultdict(list)
    for problem in problems:
        remedy = problem.remedy
        for item, runner in zip(remedy.prerequisites, chain(remedy.runners, repeat(SUPERUSER))):
            missing[runner, (remedy.database or database) if _is_local(item) else anywhere].append(item)
    databases = defaultdict(list)
    for (runner, name), prerequisites in missing.items():
        databases[runner, tuple(compose_statements(prerequisites))].append(name)
    return databases


def _is_local(missing: Prerequisite) -> bool:
    return isinstance(missing, MissingPrivilege) and missing.kind.lower() not in SHARED_KINDS


def _name_databases(names: Sequence[str]) -> str:
    quoted = ", ".join(f'"{name}"' for name in names if name)
    if not quoted:
        return ""
    return f" in database {quoted}" if len(names) == 1 else f" in each of the databases {quoted}"


def _list_problems(problems: Sequence[Finding], limit: int, reference: str) -> list[str]:
    """Return a line for each of at most ``limit`` problems, and one that counts the rest. No hint is repeated."""
    shown = problems
    if len(problems) > limit:
        # One mistake in many entries must not crowd out the other mistakes.
        groups = group_by(problems, _get_similarity_key)
        shown = [similar[0] for similar in groups.values()][:limit]

    lines = []
    given_hints = set()
    for problem in shown:
        if problem.hint in given_hints:
            problem = replace(problem, hint=None)
        given_hints.add(problem.hint)
        lines.append(escape_invisible(problem.text))
    omitted = len(problems) - len(shown)
    if omitted:
        lines.append(f"and {omitted} more{reference}")
    return lines


def _get_similarity_key(problem: Finding) -> tuple[object, ...]:
    if problem.code == INSUFFICIENT_PRIVILEGE and problem.hint:
        return (problem.hint,)
    # With a message such as "is required", only the end of the path says which key is meant.
    key = (problem.path or "").rpartition("]")[2]
    return (problem.message, problem.hint or "", key)
