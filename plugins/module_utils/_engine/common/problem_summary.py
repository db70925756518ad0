# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Summarize any number of problems in a short error message. Each is either listed or counted as omitted."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from .escaping import escape_invisible
from .findings import INSUFFICIENT_PRIVILEGE, Finding
from .grouping import group_by

_MAX_LINES = 15


def summarize_problems(problems: Sequence[Finding], *, is_warning: bool = False, numbered: bool = False) -> list[str]:
    """Return the lines of an error message: one for a single problem, and otherwise at most fifteen.

    Args:
        problems: At least one problem.
        is_warning: Whether the task succeeds, so that Ansible does not print its ``findings``.
        numbered: Whether each of several listed problems gets a number.
    """
    if len(problems) == 1:
        return [escape_invisible(problems[0].text)]
    reference = "" if is_warning else ' (see "findings")'
    return [f"{len(problems)} problems:", *_list_problems(problems, _MAX_LINES - 2, reference, numbered=numbered)]


def join_problems(problems: Sequence[Finding]) -> str:
    """Return the summary of at least one problem as a single line for a warning. Several problems are numbered."""
    return " ".join(summarize_problems(problems, is_warning=True, numbered=True))


def _list_problems(problems: Sequence[Finding], limit: int, reference: str, *, numbered: bool) -> list[str]:
    """Return a line for each of at most ``limit`` problems, and one that counts the rest. No hint is repeated."""
    shown = problems
    if len(problems) > limit:
        # One mistake in many entries must not crowd out the other mistakes.
        groups = group_by(problems, _get_similarity_key)
        shown = [similar[0] for similar in groups.values()][:limit]

    lines = []
    given_hints = set()
    for problem in shown:
        if str(problem.hint) in given_hints:
            problem = replace(problem, hint=None)
        given_hints.add(str(problem.hint))
        lines.append(escape_invisible(problem.text))
    if numbered:
        lines = [f"({number}) {line}" for number, line in enumerate(lines, 1)]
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
