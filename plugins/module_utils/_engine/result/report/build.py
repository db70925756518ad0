# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Collect the data from which the controller renders the HTML report and the review files."""

from __future__ import annotations

from collections.abc import Sequence
from datetime import timedelta
from typing import Any, Callable

from ...common.timestamps import format_timestamp
from ...model.options import PolicyOptions
from ...model.policy import Policy
from ...planner.diff.filters import is_ignored
from ...summary.output import Row
from ..backlog import build_backlog_manifest, list_backlog
from ..run_result import RunResult
from .access import collect_report, without_leaks
from .review import find_reach, list_review


def build_report(
    run: RunResult,
    policy: Policy,
    *,
    mode: str,
    check_mode: bool,
    address: str,
    leaks: Callable[[str], bool],
    summary_rows: Sequence[Row],
    history: Sequence[Sequence[str | None]] = (),
) -> dict[str, Any]:
    """Return the report of one database as JSON data, for ``write_reports`` on the controller.

    Args:
        run: The main transaction. It must include a survey of all roles' access.
        policy: The compiled manifest.
        mode: The value of ``reconciliation_mode``.
        check_mode: Whether the plan was only computed, and not applied.
        address: The database and its server, as ``database@host:port``.
        leaks: Returns whether a string contains a secret. Such strings are masked.
        summary_rows: The complete plan summary, without its header.
        history: The temporary memberships from ``Store.read_history``.
    """
    if run.survey is None:
        raise ValueError("the run has no survey")
    state = run.state if check_mode else run.survey.after
    changes = run.plan.changes if check_mode else ()
    backlog = list_backlog(run.plan.suppressed, run.after or run.state, run.usage, brief=False)
    server = run.state.server
    report = {
        "access": collect_report(run, PolicyOptions(mode), policy, summary_rows, check_mode=check_mode, where=address),
        "review": {
            "database": server.database,
            "system_identifier": server.system_identifier,
            "time": format_timestamp(server.clock),
            "usage_since": run.usage.since if run.usage else None,
            "rows": list_review(run.survey, run.usage, state, changes, planned=check_mode),
            "last_days": {
                entry: format_timestamp(end - timedelta(microseconds=1))[:10] for entry, end in run.ends.items()
            },
            "line_numbers": dict(policy.line_numbers),
            "additive_roles": [name for name, role in policy.roles.items() if role.additive],
            "ignored_roles": [role.name for role in state.roles.values() if is_ignored(role.name, policy)],
        },
        "backlog": build_backlog_manifest(backlog, find_reach(state)) if backlog else None,
        "temporary_access": history,
    }
    masked: dict[str, Any] = without_leaks(report, leaks)
    return masked
