# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Collect the plan lines of a database's transactions, for its summary and its scripts."""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from ..analysis.impact.events import WOULD_FAIL, list_findings, list_remaining_sessions
from ..analysis.impact.impact import list_plan_lines, sort_lines
from ..analysis.impact.lines import Action, EventLine, PlanLine, Tenses
from ..common.findings import Finding
from .leftovers import list_leftover_lines, list_open_access_lines
from .outcome import Outcome
from .state_changes import list_state_lines


def collect_lines(outcomes: Sequence[Outcome], failures: Iterable[Finding] = ()) -> list[PlanLine]:
    """Return the sorted plan lines of one database.

    Args:
        outcomes: Its transactions, such as the revocation of expired access and the main plan.
        failures: In check mode, further reasons why an apply would fail.
    """
    lines: list[PlanLine] = []
    for outcome in outcomes:
        lines += filter(outcome.should_report, list_plan_lines(outcome.plan.changes, outcome.snapshot, outcome.impact))
        lines += list_state_lines(outcome.plan.state_changes)
        lines += list_remaining_sessions(outcome.plan.remaining_sessions)
        lines += outcome.verdict.lines
    # The main plan can find the same leftovers as the revocation of expired access.
    lines += dict.fromkeys(line for each in outcomes for line in list_leftover_lines(each.plan, each.snapshot))
    lines += list_open_access_lines(outcomes[-1].open_access, outcomes[-1].desired)
    for note in outcomes[-1].plan.findings:
        if note.code == "database_owner_differs":
            text = Tenses(note.message, note.message)
            lines.append(EventLine(Action.DRIFT, "", text, note.roles, "database", note.objects, dangerous=True))
    return sort_lines([*lines, *list_findings(Action.FAILURE, WOULD_FAIL, failures)])
