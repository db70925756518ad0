# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Sum up problems in a few lines: first the statements that solve most of them, then the rest."""

from __future__ import annotations

import re
from collections.abc import Sequence
from dataclasses import replace

from .problems import INSUFFICIENT_PRIVILEGE, Problem, escape_invisible

#: The most lines of a summary, and the most statements in it.
_LINES = 15
_STATEMENTS = 8

_NAME = r'"(?:[^"]|"")+"(?:\."(?:[^"]|"")+")*'
#: One statement at the beginning of a hint. A name may hold anything, so what is quoted counts as one word.
_STATEMENT = re.compile(r"""((?:GRANT|ALTER ROLE) (?:"(?:[^"]|"")*"|'[^']*'|[^"';])+)(?:; |$)""")
_GRANT = re.compile(rf"(GRANT (?:[A-Z ]+ ON [A-Z ]+ )?)({_NAME})( TO {_NAME})(?: WITH ([A-Z, ]+))?")
_ALTER = re.compile(rf"(ALTER ROLE {_NAME})((?: [A-Z]+)+)")


def summarize_problems(problems: Sequence[Problem], database: str = "") -> list[str]:
    """Return the lines of a summary: one for one problem, and about fifteen for any larger number.

    ``database`` is the one in which the statements have to run.
    """
    if len(problems) == 1:
        return [escape_invisible(problems[0].text)]
    solutions = [extract_statements(problem) for problem in problems]
    statements = merge_statements([statement for solution in solutions for statement in solution])
    rest = [problem for problem, solution in zip(problems, solutions) if not solution]
    if not statements:
        return [f"{len(problems)} problems:", *_grouped(rest, _LINES - 2)]
    solved = len(problems) - len(rest)
    count = f"{len(statements)} statements solve" if len(statements) > 1 else "1 statement solves"
    which = f"{solved} of {len(problems)}" if rest else f"all {solved}"
    where = f" in database {escape_invisible(database)}" if database else ""
    lines = [
        f"{count} {which} problems. Run as a superuser{where}:",
        *(f"{text};" for text in statements[:_STATEMENTS]),
    ]
    if len(statements) > _STATEMENTS:
        lines.append(f"and {len(statements) - _STATEMENTS} more, which are the hints in 'problems'")
    entries = format_declarations(problems)
    if entries:
        lines += ["Add to the manifest, or the next run revokes it:", entries]
    return lines + (["Not solved by that:", *_grouped(rest, max(_LINES - len(lines) - 2, 2))] if rest else [])


def extract_statements(problem: Problem) -> list[str]:
    """Return the statements at the beginning of the hint, if the problem is a missing right."""
    statements: list[str] = []
    match = _STATEMENT.match(problem.hint or "") if problem.code == INSUFFICIENT_PRIVILEGE else None
    while match is not None:
        statements.append(escape_invisible(match.group(1)))
        match = _STATEMENT.match(problem.hint or "", match.end())
    return statements


def format_declarations(problems: Sequence[Problem]) -> str:
    """Return the entries that the manifest needs, as one line of YAML."""
    sections: dict[str, dict[str, None]] = {}
    for problem in problems:
        for section, entry in problem.declare:
            sections.setdefault(section, {}).setdefault(entry)
    return ", ".join(f"{section}: [{', '.join(entries)}]" for section, entries in sections.items())


def merge_statements(statements: Sequence[str]) -> list[str]:
    """Merge statements into as few as possible: one GRANT for all roles, schemas and options that fit together."""
    options: dict[tuple[str, str, str], dict[str, str]] = {}
    attributes: dict[str, dict[str, None]] = {}
    others: dict[str, None] = {}
    for statement in statements:
        grant, alter = _GRANT.fullmatch(statement), _ALTER.fullmatch(statement)
        if grant:
            verb, name, member, words = grant.groups()
            given = options.setdefault((verb, name, member), {})
            for option, value in re.findall(r"(\w+) (\w+)", words or ""):
                if value != "FALSE" or option not in given:
                    given[option] = value
        elif alter:
            attributes.setdefault(alter.group(1), {}).update(dict.fromkeys(alter.group(2).split()))
        else:
            others.setdefault(statement)
    together: dict[tuple[str, str, str], list[str]] = {}
    for (verb, name, member), given in options.items():
        words = ", ".join(f"{option} {value}" for option, value in sorted(given.items()))
        together.setdefault((verb, member, f" WITH {words}" if words else ""), []).append(name)
    return [
        *(f"{verb}{', '.join(names)}{member}{words}" for (verb, member, words), names in together.items()),
        *(f"{who} {' '.join(words)}" for who, words in attributes.items()),
        *others,
    ]


def _grouped(problems: Sequence[Problem], most: int) -> list[str]:
    """Return one line for problems with the same message, or with the same hint if rights are missing.

    After ``most`` lines another one counts the remaining problems.
    """
    groups: dict[tuple[str, str, str], list[Problem]] = {}
    for problem in problems:
        about = "" if problem.code == INSUFFICIENT_PRIVILEGE and problem.hint else problem.message
        # Only the path says which key is missing.
        key = (problem.path or "").rpartition("]")[2] if about else ""
        groups.setdefault((about, problem.hint or "", key), []).append(problem)
    lines = []
    for (about, _hint, _key), same in list(groups.items())[:most]:
        first, others = same[0], len(same) - 1
        if others and about and first.path:
            first = replace(first, path=f"{first.path} and {others} more place{'s' if others > 1 else ''}")
            others = 0
        lines.append(escape_invisible(first.text + (f" - and {others} more like it" if others else "")))
    left = sum(len(same) for same in list(groups.values())[most:])
    return lines + ([f"and {left} more, see 'problems'"] if left else [])
