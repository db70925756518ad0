# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Check that a plan leaves closed what ``state: absent``, ``exclusive: true`` and ``inherit: false`` close."""

from __future__ import annotations

from ...common.findings import Finding, sort_findings
from ...model.changes import AlterRole, RemoveMember, Revoke, RevokeDefault
from ...model.desired_state import DesiredState
from ...model.prediction.predict import predict
from ...planner.decision import Decision
from ...planner.diff.scope import Scope
from .future_objects import FutureOpenings
from .inheritance import find_inheritance, restricts_inheritance
from .objects import ObjectOpenings
from .openings import Openings, Sides, Status
from .rules import ClosingRules


def has_closing_entries(desired: DesiredState) -> bool:
    """Return whether ``find_open_access`` has anything to check."""
    on_defaults = any(not (entry.present or entry.expired) for entry in desired.default_privileges)
    return on_defaults or any(entry.closes for entry in desired.grants) or restricts_inheritance(desired)


def find_open_access(decision: Decision, scope: Scope, sides: Sides) -> dict[Status, list[Finding]]:
    """Return the access that contradicts the closing entries after a plan, by its status.

    Args:
        decision: The plan.
        scope: The managed schemas and objects.
        sides: The privileges around the plan. The first side includes any earlier part of it.
    """
    findings = _search(decision, scope, sides)
    removals = (AlterRole, RemoveMember, Revoke, RevokeDefault)
    postponed = [each.change for each in decision.plan.skipped if each.reason == "mode"]
    if postponed := [change for change in postponed if isinstance(change, removals)]:
        # Additive mode postpones removals on purpose, and reports them as skipped.
        intended = predict(decision.after, postponed)
        findings[Status.EXISTING] = _search(decision, scope, sides.with_after(intended))[Status.EXISTING]
    return findings


def _search(decision: Decision, scope: Scope, sides: Sides) -> dict[Status, list[Finding]]:
    desired = decision.desired
    rules = ClosingRules.classify(sides.after, desired)
    openings = Openings()
    ObjectOpenings(decision, scope, sides, rules, openings).search()
    FutureOpenings(scope, sides, rules, openings).search()

    findings = {status: list(openings.list_findings(status, sides.after)) for status in Status}
    if restricts_inheritance(desired):
        for status, finding in find_inheritance(desired, sides):
            findings[status].append(finding)
    return {status: sort_findings(found) for status, found in findings.items()}
