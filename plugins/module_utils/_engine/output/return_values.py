# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Turn the outcomes of one database's transactions into return values."""

from __future__ import annotations

import json
from collections.abc import Callable, Iterable, Sequence
from typing import Any

from ..analysis.impact.lines import PlanLine
from ..common.failure import MAX_RESULT_SIZE
from ..common.findings import MAX_FINDINGS_SIZE, format_warnings, limit_findings
from ..common.grouping import select
from ..common.timestamps import format_timestamp
from ..model.changes import Change, Grant, Revoke, SkippedEntry
from ..model.desired_state import TemporaryMembership
from ..model.records import StoreStatus
from ..model.state_changes import SetExpiry
from .backlog import list_backlog
from .counts import count_plan
from .difftext import format_diff
from .layout import make_item
from .outcome import Outcome
from .server import describe_server
from .size_limit import measure, truncate
from .skipped_changes import find_grouped_reasons, list_skipped_changes
from .state_changes import list_state_changes

#: The maximum number of characters that Ansible and the database's address add to a warning.
WARNING_OVERHEAD = 400

#: The minimum number of characters for each object in ``suppressed_revokes`` and in ``skipped_changes``.
_MIN_SUPPRESSED_SIZE = 5
_MIN_SKIPPED_SIZE = 90


def build_return_values(
    outcomes: Sequence[Outcome],
    lines: Sequence[PlanLine] = (),
    *,
    attention: Sequence[str] = (),
    applied: bool = False,
    diff: bool = False,
    leaks: Callable[[str], bool] = lambda _text: False,
    summary_size: int = 0,
) -> dict[str, Any]:
    """Return the return values of one database, except ``summary`` and the facts.

    If they would be too large, the lists are shortened and ``truncated`` is set.

    Args:
        outcomes: The transactions that revoke expired access, followed by the main transaction.
        lines: The plan lines of all these transactions.
        attention: The sentences about dangerous changes.
        applied: Whether the plan has been applied.
        diff: Whether to include ``diff``.
        leaks: Returns whether a string from the database contains a secret.
        summary_size: The number of characters to reserve for the summary.
    """
    main = outcomes[-1]
    values = _describe_database(outcomes)
    values["access_changes"] = [make_item(line, applied=applied) for line in lines]
    values["needs_attention"] = list(attention)
    values["state_changes"] = list_all_state_changes(outcomes)
    if diff:
        values["diff"] = []
        for outcome in outcomes:
            values["diff"] += format_diff(outcome.plan, outcome.name, leaks, outcome.snapshot)

    # Ansible adds the warnings to the result, and the AWX artifact repeats the summary.
    warnings_size = sum(len(text) + WARNING_OVERHEAD for text in format_warnings(main.findings))
    findings, _incomplete = limit_findings(main.findings, MAX_FINDINGS_SIZE)
    limit = MAX_RESULT_SIZE - warnings_size - len(json.dumps(findings)) - 2 * summary_size

    # The complete lists are expensive to build, so skip them if they cannot fit. The facts repeat most of them.
    if 2 * _estimate_minimum_size(outcomes) <= limit:
        values.update(_build_complete_lists(outcomes))
        if measure(values) <= limit:
            return values
    values.update(_build_brief_lists(outcomes, limit))
    return truncate(values, limit)


def list_all_state_changes(outcomes: Iterable[Outcome]) -> list[dict[str, object]]:
    """Return the ``state_changes`` return value for several transactions."""
    items = []
    for outcome in outcomes:
        items += list_state_changes(outcome.plan.state_changes)
    return items


def list_temporary_memberships(memberships: Iterable[TemporaryMembership]) -> list[dict[str, Any]]:
    """Return the ``temporary_access`` return value, ordered by expiry."""
    items = []
    for membership in sorted(memberships, key=lambda each: (each.until, each.group, each.member)):
        item = {
            "group": membership.group,
            "member": membership.member,
            "until": format_timestamp(membership.until),
            "reason": membership.reason,
            "requested_by": membership.requested_by,
            "approved_by": membership.approved_by,
        }
        items.append(item)
    return items


def _describe_database(outcomes: Sequence[Outcome]) -> dict[str, Any]:
    *earlier, main = outcomes
    counts = count_plan(main.plan, [outcome.plan for outcome in earlier])
    return {
        "changed": any(outcome.changed for outcome in outcomes),
        "has_drift": any(outcome.has_drift for outcome in outcomes),
        "missing_databases": [],
        "suppressed_revoke_count": sum(counts["suppressed_revokes"].values()),
        "counts": counts,
        "temporary_access": list_temporary_memberships(main.temporary_access),
        "next_expiry": _find_next_expiry(main),
        "plan_digest": main.digest,
        "stopped_by_guard": bool(main.verdict.guards) and not main.verdict.guards_approved,
        "server": describe_server(main.snapshot),
        "state_store": _describe_store(main.records.status),
    }


def _find_next_expiry(outcome: Outcome) -> str | None:
    """Return the earliest future expiry of a manifest entry, a deleted entry or a temporary membership."""
    times = list(outcome.desired.upcoming_expiries.values())
    times += [membership.until for membership in outcome.temporary_access]
    replaced: set[str] = set()
    for change in select(outcome.plan.state_changes, SetExpiry):
        replaced.update(change.replaces)
        if change.until is not None:
            times.append(change.until)
    for record in outcome.records.expiries:
        if record.id not in replaced and not record.orphaned:
            times.append(record.until)

    future = [time for time in times if time > outcome.server.clock]
    if not future:
        return None
    return format_timestamp(min(future))


def _describe_store(status: StoreStatus) -> dict[str, Any]:
    problem = None
    if status.read_problem is not None:
        problem = status.read_problem.text
    return {"database": status.database, "exists": status.exists, "problem": problem}


def _estimate_minimum_size(outcomes: Sequence[Outcome]) -> int:
    size = 0
    for outcome in outcomes:
        size += sum(map(len, outcome.sql))
    plan = outcomes[-1].plan
    for change in plan.suppressed:
        size += _MIN_SUPPRESSED_SIZE * _count_objects(change)
    grouped_reasons = find_grouped_reasons(plan.skipped)
    for skipped in plan.skipped:
        if skipped.reason not in grouped_reasons:
            size += _MIN_SKIPPED_SIZE * _count_objects(skipped.change)
    return size


def _count_objects(change: Change | SkippedEntry) -> int:
    if isinstance(change, (Grant, Revoke)):
        return len(change.target.objects)
    return 1


def _build_complete_lists(outcomes: Sequence[Outcome]) -> dict[str, Any]:
    main = outcomes[-1]
    lists: dict[str, Any] = {"suppressed_revokes": _list_suppressed_revokes(main, brief=False)}
    lists["sql"] = []
    for outcome in outcomes:
        lists["sql"] += outcome.sql
    skipped = list_skipped_changes(main.plan.skipped, brief=False)
    lists["skipped_changes"] = skipped.first(len(skipped))
    return lists


def _build_brief_lists(outcomes: Sequence[Outcome], limit: int) -> dict[str, Any]:
    main = outcomes[-1]
    lists: dict[str, Any] = {"suppressed_revokes": _list_suppressed_revokes(main, brief=True)}
    lists["sql"] = []
    for outcome in outcomes:
        # The statements that earlier attempts committed in other databases have no brief form.
        lists["sql"] += outcome.sql[: len(outcome.sql) - len(outcome.statements)]
        lists["sql"] += [statement.brief for statement in outcome.statements]
    skipped = list_skipped_changes(main.plan.skipped, brief=True)
    count = len(skipped)
    while count > 1 and 2 * _MIN_SKIPPED_SIZE * count > limit:
        count //= 2
    lists["skipped_changes"] = skipped.first(count)
    return lists


def _list_suppressed_revokes(outcome: Outcome, *, brief: bool) -> list[dict[str, Any]]:
    if not outcome.plan.suppressed:
        return []
    snapshot = outcome.prepared or outcome.snapshot
    return list_backlog(outcome.plan.suppressed, snapshot, brief=brief)
