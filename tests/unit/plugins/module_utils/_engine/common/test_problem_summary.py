# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Test the summary of a failure with many problems: the suggested SQL, then the remaining problems."""

from __future__ import annotations

import pytest
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.findings import Finding, join_names
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.problem_summary import (
    join_problems,
    summarize_problems,
)


def test_any_number_of_problems_has_a_limited_message() -> None:
    problems = [Finding(path=f"roles[{n}]", message=f"wrong\n{n}") for n in range(50)]
    lines = summarize_problems(problems)
    assert len(lines) <= 15
    assert not any("\n" in line for line in lines)
    assert lines[-1] == 'and 37 more (see "findings")'


@pytest.mark.parametrize(
    ("count", "line"),
    [(1, "wrong"), (2, "2 problems: (1) wrong (2) wrong"), (20, "20 problems: (1) wrong and 19 more")],
)
def test_listed_problems_are_numbered_in_a_warning(count: int, line: str) -> None:
    assert join_problems([Finding(message="wrong")] * count) == line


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
