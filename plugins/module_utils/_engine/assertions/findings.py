# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Evaluate a manifest's assertions before its plan runs."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from ..common.driver import Connection
from ..common.problems import Problem, add_line_numbers
from ..model.policy import Policy
from ..planner.projection.access import PlannedAccess
from .evaluate import NAMES_PER_MESSAGE, Violation, find_unknown, find_violations
from .links import read_object_links

#: Up to this many, each pair of a role and an object is a problem of its own. More would not fit into a result.
_SEPARATE_PROBLEMS = 250

#: The most characters of all warnings about failed assertions. They count toward the size limit of a result.
_WARNING_SIZE = 100_000

_NEW_HINT = "The plan introduces this access. Correct the manifest or the assertion."
_EXISTING_HINT = "This is already the case, and does not block the plan."


class AssertionFindings(NamedTuple):
    """If the plan introduces a violation, ``problems`` has all violations. Otherwise, ``warnings`` has them."""

    problems: tuple[Problem, ...]
    warnings: tuple[str, ...]


def check_assertions(connection: Connection, policy: Policy, access: PlannedAccess) -> AssertionFindings:
    """Evaluate the assertions against the state after the plan."""
    violations = find_violations(policy, access.after, read_object_links(connection), access.before)
    unknown = tuple(find_unknown(policy, access.after))
    if any(violation.new for violation in violations):
        return AssertionFindings(_list_problems(violations), unknown)
    return AssertionFindings((), (*unknown, *_list_warnings(violations, policy)))


def _list_problems(violations: Sequence[Violation]) -> tuple[Problem, ...]:
    """Return the problems, new violations first so that they survive a truncation."""
    pairs = sum((len(violation.roles) or 1) * (len(violation.objects) or 1) for violation in violations)
    size = 1 if pairs <= _SEPARATE_PROBLEMS else NAMES_PER_MESSAGE
    return tuple(
        Problem(
            path=part.guarantee.source,
            role=part.roles[0] if len(part.roles) == 1 else None,
            object=part.objects[0] if len(part.objects) == 1 else None,
            message=part.message,
            hint=_NEW_HINT if part.new else _EXISTING_HINT,
            code="assertion_failed",
        )
        for violation in sorted(violations, key=lambda violation: not violation.new)
        for part in violation.split(size)
    )


def _list_warnings(violations: Sequence[Violation], policy: Policy) -> list[str]:
    parts = [part for violation in violations for part in violation.split(NAMES_PER_MESSAGE)]
    warnings: list[str] = []
    room = _WARNING_SIZE
    for part in parts:
        warning = f"{part.message} ({add_line_numbers(part.guarantee.source, policy.line_numbers)})"
        room -= len(warning)
        if room < 0:
            warnings.append(f"assertion failed: INCOMPLETE: showing {len(warnings)} of {len(parts)} violations")
            break
        warnings.append(warning)
    return warnings
