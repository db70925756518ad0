# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Summarize any number of problems in an error message that fits on a screen.

The SQL statements that grant missing privileges come first. Every other problem is either listed or counted as omitted.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace
from itertools import chain, repeat

from .display_names import format_count
from .escaping import escape_invisible
from .findings import INSUFFICIENT_PRIVILEGE, Finding, join_names
from .grouping import group_by
from .remedies import SUPERUSER, MissingPrivilege, Prerequisite, compose_statements, format_declarations

_MAX_LINES = 15
_MAX_STATEMENTS = 8
_MAX_CAUSES = 5


def summarize_problems(problems: Sequence[Finding], database: str = "", *, is_warning: bool = False) -> list[str]:
    """Return the lines of an error message: one for a single problem, and at most about fifteen otherwise.

    Args:
        problems: At least one problem.
        database: The database in which the statements from the hints must run.
        is_warning: Whether the task succeeds, so that Ansible does not print its ``findings``.
    """
    if len(problems) == 1:
        return [escape_invisible(problems[0].text)]

    by_runner: dict[str, list[Prerequisite]] = {}
    solved = []
    others = []
    for problem in problems:
        remedy = problem.remedy
        if not remedy.prerequisites or remedy.database is not None:
            others.append(problem)
            continue
        solved.append(problem)
        for prerequisite, runner in zip(remedy.prerequisites, chain(remedy.runners, repeat(SUPERUSER))):
            by_runner.setdefault(runner, []).append(prerequisite)

    reference = "" if is_warning else ' (see "findings")'
    if not solved:
        return [f"{len(problems)} problems:", *_list_problems(problems, _MAX_LINES - 2, reference)]

    lines = _describe_remedy(by_runner, database, reference)
    lines[0] = f"{_describe_causes(solved, is_warning=is_warning)}. Hint: {lines[0]}"
    declarations = format_declarations(problem.remedy for problem in problems)
    if declarations:
        lines.append("Also add these entries to the manifest, or the next run will undo the statements:")
        lines.append(declarations)
    if others:
        room = max(_MAX_LINES - len(lines) - 2, 2)
        lines.append(f"{format_count(len(others), 'other problem')}:")
        lines += _list_problems(others, room, reference)
    return lines


def _describe_causes(problems: Sequence[Finding], *, is_warning: bool) -> str:
    text = f"missing privileges cause {format_count(len(problems), 'problem')}"
    if not is_warning:
        return f'{text} (listed in "findings")'
    messages = list(dict.fromkeys(problem.message for problem in problems))
    return escape_invisible(f"{text}: {join_names(messages, most=_MAX_CAUSES, comma='; ')}")


def _describe_remedy(by_runner: Mapping[str, Sequence[Prerequisite]], database: str, reference: str) -> list[str]:
    """Return the lines that list the statements, under one heading for each role that can run them."""
    # Memberships and role attributes are the same in every database, and a new one does not exist yet.
    on_objects = any(isinstance(each, MissingPrivilege) for same in by_runner.values() for each in same)
    location = f' in database "{database}"' if database and on_objects else ""
    merged = []
    for runner, prerequisites in by_runner.items():
        merged += [(runner, statement) for statement in compose_statements(prerequisites)]

    lines = []
    for runner, shown in group_by(merged[:_MAX_STATEMENTS], lambda pair: pair[0]).items():
        lines.append(escape_invisible(f"Run as {runner}{location}:"))
        lines += [f"{statement};" for _runner, statement in shown]
    omitted = len(merged) - _MAX_STATEMENTS
    if omitted > 0:
        lines.append(f"and {format_count(omitted, 'more statement')}{reference}")
    return lines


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
