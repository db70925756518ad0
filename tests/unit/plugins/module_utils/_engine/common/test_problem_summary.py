# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Test the summary of a failure with many problems: the suggested SQL, then the remaining problems."""

from __future__ import annotations

import pytest
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.findings import Finding, join_names
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.problem_summary import (
    describe_remedies,
    summarize_problems,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.remedies import (
    MissingAttribute,
    MissingMembership,
    MissingPrivilege,
    Prerequisite,
    Remedy,
    compose_statements,
)


def make_problem(what: str, missing: Prerequisite) -> Finding:
    return Finding(message=f"adm may not {what}", hint=Remedy.of(missing), code="insufficient_privilege")


def test_statements_that_solve_most_problems_come_first() -> None:
    problems = [
        make_problem(f"grant SELECT on table t{number}", MissingMembership("o", "adm", (("SET", "TRUE"),)))
        for number in range(15)
    ]
    problems += [
        make_problem("create role a", MissingAttribute("adm", "createrole")),
        make_problem("create role b", MissingAttribute("adm", "createdb")),
        Finding(path="grants[3].object", message="table s.x does not exist", code="object_missing"),
    ]
    first, *rest = summarize_problems(problems, "shop")
    assert first.startswith(f"missing privileges cause 17 problems: {problems[0].message}; ")
    assert first.endswith(" and 12 more. Hint: Run as a superuser:")
    assert rest == [
        'GRANT "o" TO "adm" WITH SET TRUE;',
        'ALTER ROLE "adm" CREATEROLE CREATEDB;',
        "1 other problem:",
        "grants[3].object: table s.x does not exist",
    ]


def test_compatible_statements_are_merged() -> None:
    missing: list[Prerequisite] = [
        MissingMembership('a; or "b', "x"),
        MissingMembership("c\n", "x"),
        MissingMembership("a", "y", (("SET", "TRUE"),)),
        MissingMembership("a", "y", (("ADMIN", "TRUE"), ("INHERIT", "FALSE"), ("SET", "FALSE"))),
        MissingMembership("a", "z", (("ADMIN", "OPTION"),)),
        MissingMembership("a", "z"),
        MissingPrivilege("USAGE", "SCHEMA", "a", "x"),
        MissingPrivilege("CREATE", "SCHEMA", "a", "x"),
        MissingPrivilege("USAGE", "SCHEMA", "b.c", "x"),
        MissingPrivilege("SET", "PARAMETER", "b.c", "x"),
    ]
    assert compose_statements(missing) == [
        r'GRANT "a; or ""b", U&"c\000A" TO "x"',
        'GRANT "a" TO "y" WITH ADMIN TRUE, INHERIT FALSE, SET TRUE',
        'GRANT "a" TO "z" WITH ADMIN OPTION',
        'GRANT USAGE ON SCHEMA "a", "b.c" TO "x"',
        'GRANT CREATE ON SCHEMA "a" TO "x"',
        'GRANT SET ON PARAMETER "b"."c" TO "x"',
    ]


def test_statements_are_grouped_by_database() -> None:
    schema = make_problem("use s", MissingPrivilege("USAGE", "SCHEMA", "s", "o"))
    problems = [schema.in_database(name) for name in "ab"]
    problems += [make_problem("use t", MissingPrivilege("USAGE", "SCHEMA", "t", "o"))]
    for name in "ab":
        problems.append(make_problem("create", MissingPrivilege("CREATE", "DATABASE", name, "adm")).in_database(name))
    assert describe_remedies(problems, "shop") == [
        'Run as a superuser in each of the databases "a", "b":',
        'GRANT USAGE ON SCHEMA "s" TO "o";',
        'Run as a superuser in database "shop":',
        'GRANT USAGE ON SCHEMA "t" TO "o";',
        "Run as a superuser:",
        'GRANT CREATE ON DATABASE "a", "b" TO "adm";',
    ]


def test_any_number_of_problems_has_a_limited_message() -> None:
    problems = [make_problem(f"do {n}", MissingMembership("o", f"adm{n}")) for n in range(500)]
    problems += [Finding(path=f"roles[{n}]", message=f"wrong\n{n}") for n in range(50)]
    lines = summarize_problems(problems)
    assert len(lines) <= 120
    assert not any("\n" in line for line in lines)
    assert lines[-1] == 'and 38 more (see "findings")'


def test_repeated_error_does_not_hide_other_errors() -> None:
    problems = [Finding(path=f"grants[{n}].role", message="is required") for n in range(30)]
    problems.append(Finding(path="grants[30].object", message="is required"))
    assert summarize_problems(problems) == [
        "31 problems:",
        "grants[0].role: is required",
        "grants[30].object: is required",
        'and 29 more (see "findings")',
    ]


def test_few_problems_are_all_listed_with_one_hint() -> None:
    problems = [Finding(path=f"roles[{n}].name", message="must be a string", hint="Quote it.") for n in range(3)]
    assert summarize_problems(problems) == [
        "3 problems:",
        "roles[0].name: must be a string. Hint: Quote it.",
        "roles[1].name: must be a string",
        "roles[2].name: must be a string",
    ]


@pytest.mark.parametrize("count", [2, 13, 14, 100])
@pytest.mark.parametrize("distinct", [1, 2, 100])
def test_listed_and_omitted_problems_add_up(count: int, distinct: int) -> None:
    problems = [Finding(path=f"roles[{n}]", message=f"mistake {n % distinct}") for n in range(count)]
    heading, *lines = summarize_problems(problems)
    listed = sum(line.startswith("roles[") for line in lines)
    omitted = sum(int(line.split()[1]) for line in lines if line.startswith("and "))
    assert heading == f"{count} problems:"
    assert listed + omitted == count


@pytest.mark.parametrize(
    ("names", "count", "text"),
    [
        ("ab", None, "a, b"),
        ("abc", None, "a, b and 1 more"),
        ("ab", 2, "a, b"),
        ("a", 4, "a and 3 more"),
        ("", None, ""),
    ],
)
def test_long_lists_are_abbreviated_with_a_count(names: str, count: int | None, text: str) -> None:
    assert join_names(names, count, most=2) == text
