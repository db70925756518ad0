# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Evaluate a manifest's assertions before its plan runs, and report violations as problems or warnings."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import replace
from typing import NamedTuple

from ...access.planned import PlannedAccess
from ...common.findings import Finding
from ...model.object_links import ObjectLinks
from ...model.policy import Policy
from ..closing.openings import ACCESS_OPEN
from .baseline import Baseline
from .evaluate import NAMES_PER_MESSAGE, Violation, find_violations
from .selection import ObjectIndex, find_slips, list_missing_objects, widen

#: The maximum number of role and object pairs that get a problem each. More would not fit into a result.
_MAX_SEPARATE_PROBLEMS = 250


_NEW_HINT = "The plan introduces this access. Correct the manifest or the assertion."
MISSING_HINT = (
    "Correct the name, or delete it if the object was dropped. If it is yet to be created, or exists only in other "
    "databases, set if_exists: true on the assertion."
)
_EXISTING_HINT = "This is already the case, and does not block the plan."


class AssertionFindings(NamedTuple):
    """The outcome of evaluating a manifest's assertions.

    Attributes:
        problems: All violations if the plan introduces any, and the missing objects that it may open under a new name.
            If names have slips, only those are reported.
        missing: The other missing objects, which fail an apply after its commit.
        warnings: The existing violations, unless the plan introduces any.
    """

    problems: tuple[Finding, ...]
    missing: tuple[Finding, ...]
    warnings: tuple[Finding, ...]


def check_assertions(policy: Policy, access: PlannedAccess, links: ObjectLinks) -> AssertionFindings:
    """Evaluate a policy's assertions against the access after the plan.

    Args:
        policy: The policy.
        access: The access before and after the plan, including the objects of all schemas.
        links: The links between these objects.
    """
    index = ObjectIndex(access.after)
    if slips := find_slips(policy.assertions, index):
        return AssertionFindings(tuple(slips), (), ())

    before = Baseline(access.before, links)
    problems, missing = [], []
    for assertion in policy.assertions:
        for selector, message in list_missing_objects(assertion, index):
            message = f"{message}, so the assertion protects nothing"
            finding = Finding(assertion.source, message=message, hint=MISSING_HINT, code=ACCESS_OPEN)
            candidates = replace(policy, assertions=(replace(assertion, objects=widen(selector, index)),))
            found = find_violations(candidates, access.after, links, before) if access.changes else []
            if new := [each for each in found if each.new and each.roles]:
                problems.append(replace(finding, message=f"{message}, and after the plan {new[0].fact}"))
            else:
                missing.append(finding)

    violations = find_violations(policy, access.after, links, before)
    if any(violation.new for violation in violations):
        return AssertionFindings((*_list_problems(violations), *problems), tuple(missing), ())
    return AssertionFindings(tuple(problems), tuple(missing), tuple(_list_warnings(violations)))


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
