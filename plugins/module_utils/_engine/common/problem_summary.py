# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Summarize any number of problems in an error message that fits on a screen.

The SQL statements that grant missing privileges come first. Every other problem is either listed or counted as omitted.
"""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from dataclasses import replace
from itertools import chain, repeat

from .escaping import escape_invisible
from .grouping import group_by
from .problems import INSUFFICIENT_PRIVILEGE, SUPERUSER, Problem, join_names

_MAX_LINES = 15
_MAX_STATEMENTS = 8
_MAX_CAUSES = 5

_NAME = r'"(?:[^"]|"")+"(?:\."(?:[^"]|"")+")*'

#: One statement at the start of a hint. A quoted name counts as one word, because it can contain a semicolon. A doubled
#: quote simply starts another word: allowing it within a word as well would make a failed match exponential.
_STATEMENT = re.compile(r"""((?:GRANT|ALTER ROLE) (?:"[^"]*"|'[^']*'|[^"';])+)(?:; |$)""")
_GRANT = re.compile(rf"(GRANT (?:[A-Z ]+ ON [A-Z ]+ )?)({_NAME})( TO {_NAME})(?: WITH ([A-Z, ]+))?")
_ALTER_ROLE = re.compile(rf"(ALTER ROLE {_NAME})((?: [A-Z]+)+)")


def summarize_problems(problems: Sequence[Problem], database: str = "", *, is_warning: bool = False) -> list[str]:
    """Return the lines of an error message: one for a single problem, and at most about fifteen otherwise.

    Args:
        problems: At least one problem.
        database: The database in which the statements from the hints must run.
        is_warning: Whether the task succeeds, and thus has no ``problems`` return value to refer to.
    """
    if len(problems) == 1:
        return [escape_invisible(problems[0].text)]

    statements: dict[str, list[str]] = {}
    solved = []
    others = []
    for problem in problems:
        remedy = extract_statements(problem)
        for statement, runner in zip(remedy, chain(problem.runners, repeat(SUPERUSER))):
            statements.setdefault(runner, []).append(statement)
        if remedy:
            solved.append(problem)
        else:
            others.append(problem)
    reference = "" if is_warning else ' (see "problems")'
    if not statements:
        return [f"{len(problems)} problems:", *_list_problems(problems, _MAX_LINES - 2, reference)]

    lines = _describe_remedy(statements, database, reference)
    lines[0] = f"{_describe_causes(solved, is_warning=is_warning)}. Hint: {lines[0]}"
    declarations = format_declarations(problems)
    if declarations:
        lines.append("Also add these entries to the manifest, or the next run will undo the statements:")
        lines.append(declarations)
    if others:
        room = max(_MAX_LINES - len(lines) - 2, 2)
        lines.append(f"{_count(len(others), 'other problem')}:")
        lines += _list_problems(others, room, reference)
    return lines


def _count(number: int, noun: str) -> str:
    if number == 1:
        return f"1 {noun}"
    return f"{number} {noun}s"


def _describe_causes(problems: Sequence[Problem], *, is_warning: bool) -> str:
    text = f"missing privileges cause {_count(len(problems), 'problem')}"
    if not is_warning:
        return f'{text} (listed in "problems")'
    messages = list(dict.fromkeys(problem.message for problem in problems))
    return escape_invisible(f"{text}: {join_names(messages, most=_MAX_CAUSES, comma='; ')}")


def _describe_remedy(statements: Mapping[str, Sequence[str]], database: str, reference: str) -> list[str]:
    """Return the lines that list the statements, under one heading for each role that can run them."""
    location = f' in database "{database}"' if database else ""
    merged = []
    for runner, own_statements in statements.items():
        merged += [(runner, statement) for statement in merge_statements(own_statements)]

    lines = []
    for runner, shown in group_by(merged[:_MAX_STATEMENTS], lambda pair: pair[0]).items():
        lines.append(escape_invisible(f"Run as {runner}{location}:"))
        lines += [f"{statement};" for _runner, statement in shown]
    omitted = len(merged) - _MAX_STATEMENTS
    if omitted > 0:
        lines.append(f"and {_count(omitted, 'more statement')}{reference}")
    return lines


def _list_problems(problems: Sequence[Problem], limit: int, reference: str) -> list[str]:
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


def _get_similarity_key(problem: Problem) -> tuple[str, ...]:
    if problem.code == INSUFFICIENT_PRIVILEGE and problem.hint:
        return (problem.hint,)
    # With a message such as "is required", only the end of the path says which key is meant.
    key = (problem.path or "").rpartition("]")[2]
    return (problem.message, problem.hint or "", key)


def extract_statements(problem: Problem) -> list[str]:
    """Return the SQL statements with which the hint starts, if the problem is a missing privilege."""
    if problem.code != INSUFFICIENT_PRIVILEGE or not problem.hint:
        return []
    statements = []
    match = _STATEMENT.match(problem.hint)
    while match is not None:
        statements.append(escape_invisible(match.group(1)))
        match = _STATEMENT.match(problem.hint, match.end())
    return statements


def format_declarations(problems: Sequence[Problem]) -> str:
    """Return the manifest entries that the problems ask for, as one line of YAML without duplicates."""
    sections: dict[str, dict[str, None]] = {}
    for problem in problems:
        for section, entry in problem.declare:
            sections.setdefault(section, {})[entry] = None
    return ", ".join(f"{section}: [{', '.join(entries)}]" for section, entries in sections.items())


def merge_statements(statements: Sequence[str]) -> list[str]:
    """Return as few statements as possible with the same effect: GRANT first, then ALTER ROLE, then all others."""
    grants = []
    attributes: dict[str, list[str]] = {}
    others = []
    for statement in statements:
        grant = _GRANT.fullmatch(statement)
        alter = _ALTER_ROLE.fullmatch(statement)
        if grant:
            grants.append(grant)
        elif alter:
            prefix, keywords = alter.groups()
            attributes.setdefault(prefix, []).extend(keywords.split())
        else:
            others.append(statement)

    merged = _merge_grants(grants)
    for prefix, words in attributes.items():
        merged.append(f"{prefix} {' '.join(dict.fromkeys(words))}")
    merged += dict.fromkeys(others)
    return merged


def _merge_grants(grants: Sequence[re.Match[str]]) -> list[str]:
    """Combine the options of grants on the same role or object, and then the names of otherwise equal grants."""
    options_by_grant: dict[tuple[str, str, str], dict[str, str]] = {}
    for grant in grants:
        prefix, name, to_clause, option_list = grant.groups()
        options = options_by_grant.setdefault((prefix, name, to_clause), {})
        for option, value in re.findall(r"(\w+) (\w+)", option_list or ""):
            # The merged statement needs every option that one of its parts needs.
            if value != "FALSE" or option not in options:
                options[option] = value

    names_by_form: dict[tuple[str, str], list[str]] = {}
    for (prefix, name, to_clause), options in options_by_grant.items():
        suffix = to_clause
        if options:
            suffix += " WITH " + ", ".join(map(" ".join, sorted(options.items())))
        names_by_form.setdefault((prefix, suffix), []).append(name)
    return [prefix + ", ".join(names) + suffix for (prefix, suffix), names in names_by_form.items()]
