# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Evaluate the assertions with ``must``, and report the result as problems and warnings."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from datetime import datetime

from ...common.findings import Finding, join_names
from ...common.timestamps import format_timestamp
from ...model.policy import Requirement
from ...planner.decision import Decision
from ..closing.openings import ACCESS_OPEN
from .findings import MISSING_HINT
from .gap_findings import GapReport
from .gaps import Gap, find_gaps
from .needs import Needs
from .selection import describe_mismatch, is_literal, widen
from .withheld import Withholdings


class Requirements:
    """A manifest's assertions with ``must``, and the state that its plan leaves.

    Args:
        decision: The plan.
        after: The state after the plan.
        logins: The names of the roles that need sessions of their own.
    """

    def __init__(self, decision: Decision, after: Needs, logins: set[str]) -> None:
        self._after = after
        self._logins = logins
        self._withholdings = Withholdings(decision, after.index)
        # A run that skips the creation of a role has nothing to say about it.
        self._all = [each for each in decision.desired.requirements if after.get_role(each.role)]

    def list_violations(self, before: Needs, state: Needs) -> Iterator[Finding]:
        """Yield a problem for the access that ``state`` has lost since ``before``, and a warning for other gaps."""
        for requirement in self._all:
            report = GapReport(requirement, state, self._withholdings)
            yield from report.list_findings(self._find_gaps(requirement, before, state))

    def list_missing_objects(self, before: Needs) -> Iterator[tuple[Finding, bool]]:
        """Yield a problem for each name that covers nothing, and whether it must stop the plan.

        It must if the plan drops the object, or takes away access to what a migration may have renamed it to.
        """
        after = self._after
        for requirement in self._all:
            for selector in () if requirement.if_exists else requirement.objects:
                is_found = not is_literal(selector.name) or any(after.select(requirement.verb, selector))
                message = describe_mismatch(requirement.verb, selector, after.index, is_found=is_found)
                if message is None:
                    continue
                finding = Finding(requirement.source, hint=MISSING_HINT, code=ACCESS_OPEN)
                candidates = replace(requirement, objects=widen(selector, after.index))
                gaps = self._find_gaps(candidates, before, after) if before is not after else []
                if lost := [gap.use.located.label for gap in gaps if gap.new and gap.use]:
                    fact = (
                        f'after the plan role "{requirement.role}" cannot use {join_names(list(dict.fromkeys(lost)))}'
                    )
                    yield replace(finding, message=f"{message}, and {fact}"), True
                elif any(before.select(requirement.verb, selector)):
                    yield replace(finding, message=f"after the plan, {message}", code="assertion_failed"), True
                else:
                    yield replace(finding, message=f"{message}, so the assertion protects nothing"), False

    def warn_about_row_security(self) -> Iterator[Finding]:
        """Yield a warning for each role that has to read tables whose policies apply to it."""
        access = self._after.access
        security = access.code_use.row_security
        for requirement in self._all:
            if requirement.verb != "read" or not security:
                continue
            role = self._after.get_role(requirement.role)
            tables = []
            for use in self._after.cover(requirement).uses:
                _key, group, item = use.located
                if item.oid in security and not self._after.is_excepted(requirement, use.located):
                    if not role & access.roles.find_bypassing(group.owner, forced=security[item.oid].forced):
                        tables.append(use.located.label)
            if tables:
                yield Finding.warning(
                    "assertion_row_security",
                    f'row security limits role "{requirement.role}" on {join_names(tables)}, so its pg_dump would fail',
                    roles=[requirement.role],
                    objects=tables,
                    path=requirement.source,
                    hint="If the role needs every row, set bypassrls: true on it.",
                )

    def warn_about_expiries(self, times: Sequence[datetime], predict: Callable[[datetime], Needs]) -> Iterator[Finding]:
        """Yield a warning for each assertion that an expiry will break, with the first time at which one does.

        Args:
            times: The sorted times of the expiries. There must be at least one.
            predict: Returns the state once a time has passed.
        """
        for requirement in self._all:

            def find_losses(position: int, requirement: Requirement = requirement) -> list[Gap]:
                return [gap for gap in self._find_gaps(requirement, self._after, predict(times[position])) if gap.new]

            first, last = 0, len(times) - 1
            if not find_losses(last):
                continue
            while first < last:
                middle = (first + last) // 2
                first, last = (first, middle) if find_losses(middle) else (middle + 1, last)
            objects = list(dict.fromkeys(gap.use.located.label for gap in find_losses(last) if gap.use))
            yield Finding.warning(
                "assertion_expires",
                f"the assertion that {requirement} will fail at {format_timestamp(times[last])}, "
                f'when an expiry ends the access of role "{requirement.role}"'
                + (f" to {join_names(objects)}" if objects else ""),
                roles=[requirement.role],
                objects=objects,
                path=requirement.source,
                hint="Remove until from the entry that provides the access, or delete the assertion by then.",
            )

    def _find_gaps(self, requirement: Requirement, before: Needs, after: Needs) -> list[Gap]:
        return list(find_gaps(requirement, before, after, is_login=requirement.role in self._logins))
