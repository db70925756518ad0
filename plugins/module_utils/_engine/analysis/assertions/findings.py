# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Evaluate a manifest's assertions before its plan runs, and report violations as problems or warnings."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import NamedTuple

from ...access.planned import PlannedAccess
from ...common.findings import Finding
from ...model.object_links import ObjectLinks
from ...model.policy import Policy
from .evaluate import NAMES_PER_MESSAGE, Violation, find_violations
from .selection import list_missing_object_warnings

#: The maximum number of role and object pairs that get a problem each. More would not fit into a result.
_MAX_SEPARATE_PROBLEMS = 250


_NEW_HINT = "The plan introduces this access. Correct the manifest or the assertion."
_EXISTING_HINT = "This is already the case, and does not block the plan."


class AssertionFindings(NamedTuple):
    """The outcome of evaluating a manifest's assertions.

    Attributes:
        problems: All violations, if the plan introduces any. Otherwise empty.
        warnings: Missing objects, and the existing violations if there are no problems.
    """

    problems: tuple[Finding, ...]
    warnings: tuple[Finding, ...]


def check_assertions(policy: Policy, access: PlannedAccess, links: ObjectLinks) -> AssertionFindings:
    """Evaluate a policy's assertions against the access after the plan.

    Args:
        policy: The policy.
        access: The access before and after the plan, including the objects of all schemas.
        links: The links between these objects.
    """
    violations = find_violations(policy, access.after, links, access.before)
    warnings = list(list_missing_object_warnings(policy, access.after))
    if any(violation.new for violation in violations):
        return AssertionFindings(_list_problems(violations), tuple(warnings))
    warnings.extend(_list_warnings(violations))
    return AssertionFindings((), tuple(warnings))


def _list_problems(violations: Sequence[Violation]) -> tuple[Finding, ...]:
    """Return the problems, new violations first so that they survive a truncation."""
    pairs = 0
    for violation in violations:
        pairs += max(len(violation.roles), 1) * max(len(violation.objects), 1)
    size = 1 if pairs <= _MAX_SEPARATE_PROBLEMS else NAMES_PER_MESSAGE
    new_first = sorted(violations, key=lambda violation: not violation.new)
    return tuple(map(_make_problem, _split_all(new_first, size)))


def _make_problem(violation: Violation) -> Finding:
    return Finding(
        path=violation.assertion.source,
        role=_get_only(violation.roles),
        object=_get_only(violation.objects),
        roles=tuple(violation.roles),
        objects=tuple(violation.objects),
        message=violation.message,
        hint=_NEW_HINT if violation.new else _EXISTING_HINT,
        code="assertion_failed",
    )


def _get_only(names: Sequence[str]) -> str | None:
    return names[0] if len(names) == 1 else None


def _list_warnings(violations: Sequence[Violation]) -> list[Finding]:
    warnings = []
    for part in _split_all(violations, NAMES_PER_MESSAGE):
        message = f"{part.message} ({part.assertion.source})"
        warnings.append(Finding.warning("assertion_failed", message, roles=part.roles, objects=part.objects))
    return warnings


def _split_all(violations: Iterable[Violation], size: int) -> list[Violation]:
    parts: list[Violation] = []
    for violation in violations:
        parts.extend(violation.split(size))
    return parts
