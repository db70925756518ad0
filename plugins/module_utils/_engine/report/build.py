# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Collect the data from which the controller renders the HTML report and the review files."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from datetime import timedelta
from typing import Any, Callable

from ..analysis.closing.bypass_findings import index_accepted_bypasses
from ..common.address import Address
from ..common.escaping import escape_invisible
from ..common.findings import WARNING
from ..common.nested import iter_scalars
from ..common.secrets import MASK
from ..common.timestamps import format_timestamp
from ..explain.overview import AccessOverview
from ..model.policy import Policy
from ..output.backlog import build_backlog_manifest, list_backlog
from ..output.outcome import Outcome
from ..output.rows import Row
from .access import collect_access
from .expiries import complete_expiries
from .hidden_data import HiddenData
from .hidden_review import review_hidden_data
from .review import list_review_rows, make_schema_check


def build_report(
    outcome: Outcome,
    policy: Policy,
    overview: AccessOverview | None,
    *,
    mode: str,
    check_mode: bool,
    address: Address,
    leaks: Callable[[str], bool],
    summary_rows: Sequence[Row],
    history: Sequence[Sequence[str | None]] = (),
    has_expired_access: bool = False,
    hidden: HiddenData | None = None,
) -> dict[str, Any]:
    """Return the report of one database, for ``write_reports`` on the controller.

    Args:
        outcome: The main transaction.
        policy: The compiled manifest.
        overview: The access of all roles.
        mode: The value of ``reconciliation_mode``.
        check_mode: Whether the plan was only computed, and not applied.
        address: The database and its server.
        leaks: Returns whether a string contains a secret. Such strings are masked.
        summary_rows: The complete plan summary, without its header.
        history: The temporary memberships from ``Store.read_history``.
        has_expired_access: Whether earlier transactions of the task revoke expired access, which ``outcome`` lacks.
        hidden: The data that the manifest closes.

    Returns:
        Data for ``ReportData.pack``, with these keys:

        - ``access``: the content of the HTML report.
        - ``review``: the rows of the review, with the line numbers and last days of their entries.
        - ``hidden_data``: the result of ``review_hidden_data``.
        - ``backlog``: a manifest that declares the backlog, or None if there is no backlog.
        - ``temporary_access``: the rows of ``history``.

    Raises:
        ValueError: There is no overview.
    """
    if overview is None:
        raise ValueError("the run has no access overview")
    overview = complete_expiries(overview, outcome, policy)
    backlog = list_backlog(outcome.plan.suppressed, outcome.prepared or outcome.snapshot, brief=False)

    # A review is about the database as it is, so it includes the plan's effect only after an apply.
    reviewed = overview.before if check_mode else overview.after
    current = reviewed.state
    access = {
        "server": address.server,
        "time": format_timestamp(outcome.server.clock),
        "mode": mode,
        "check_mode": check_mode,
        "has_expired_access": has_expired_access,
        "warnings": [finding.complete_text for finding in outcome.findings if finding.severity == WARNING],
        "summary": [
            {"sign": row.sign, "text": escape_invisible(row.text), "depth": row.depth}
            for row in summary_rows
            if row.text
        ],
        **collect_access(outcome, overview, policy, backlog, current),
    }

    report = {
        "access": access,
        "review": _collect_review(outcome, overview, policy, applied=not check_mode),
        "hidden_data": review_hidden_data(hidden or HiddenData(), reviewed, outcome.bypasses, policy),
        "backlog": None,
        "temporary_access": history,
    }
    if backlog:
        report["backlog"] = build_backlog_manifest(backlog, make_schema_check(current))
    return _mask(report, leaks)


def _collect_review(outcome: Outcome, overview: AccessOverview, policy: Policy, *, applied: bool) -> dict[str, Any]:
    server = outcome.snapshot.server
    temporary = outcome.desired.temporary_memberships.values()
    accepted = index_accepted_bypasses(outcome.bypasses)
    last_days = {}
    for entry, expiry in outcome.desired.upcoming_expiries.items():
        # An entry that expires at midnight was last valid on the day before.
        last_days[entry] = format_timestamp(expiry - timedelta(microseconds=1))[:10]
    return {
        "database": server.database,
        "system_identifier": server.system_identifier,
        "time": format_timestamp(server.clock),
        "rows": list_review_rows(overview, policy, outcome.plan.changes, temporary, accepted, applied=applied),
        "last_days": last_days,
        "line_numbers": policy.line_numbers,
    }


def _mask(report: dict[str, Any], leaks: Callable[[str], bool]) -> dict[str, Any]:
    """Return the report with every string masked that contains a secret."""
    texts = {each for each in iter_scalars(list(report.values()), keys=True) if isinstance(each, str)}
    # A search takes time for each secret, so the strings are examined one by one only if there is a leak.
    if not leaks("\0".join(texts)):
        return report
    leaking = set(filter(leaks, texts))

    def mask(value: Any) -> Any:
        if isinstance(value, str):
            return MASK if value in leaking else value
        if isinstance(value, (list, tuple)):
            return list(map(mask, value))
        if isinstance(value, Mapping):
            return {mask(key): mask(item) for key, item in value.items()}
        return value

    return {key: mask(value) for key, value in report.items()}
