# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Assemble the summary of one database: a header, every plan line, the differences that remain, and the digest."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any

from ..common.problems import Problem, escape_invisible, join_names
from ..summary.events import WOULD_FAIL, list_findings
from ..summary.impact import list_plan_lines, sort_lines
from ..summary.lines import Action, PlanLine
from ..summary.names import quote_role
from ..summary.output import Body, Row
from .run_result import RunResult
from .state_changes import list_state_lines


def collect_lines(runs: Sequence[RunResult], failures: Iterable[Problem] = ()) -> list[PlanLine]:
    """Return the sorted plan lines of one database.

    Args:
        runs: Its transactions, such as the revocation of expired access and the main plan.
        failures: In check mode, further reasons why an apply would fail.
    """
    lines: list[PlanLine] = []
    for run in runs:
        lines += list_plan_lines(run.plan.changes, run.state, run.impact)
        lines += list_state_lines(run.plan.state_changes)
        lines += run.findings
    return sort_lines([*lines, *list_findings(Action.FAILURE, WOULD_FAIL, failures)])


def write_header(result: Mapping[str, Any], address: str, statement_count: int) -> str:
    """Return the first line of a summary. ``address`` is the host or socket directory, followed by the port."""
    host = "localhost" if address.startswith("/") else address.removesuffix(":5432")
    server = result["server"]
    where = escape_invisible(f"{server['database']} on {host} as {server['executor']}")
    if not result["changed"] and any(item["privileges"] for item in result["access_changes"]):
        return f"{where}: no statements, but changes to shared roles affect this database"
    if not result["changed"]:
        return f"{where}: no changes"
    work, verb = _count(statement_count, "statement"), "run"
    if not statement_count:
        work, verb = _count(len(result["state_changes"]), "state change"), "record"
    return f"Plan for {where}: {work} to {verb}" if result["check_mode"] else f"Applied to {where}: {work}"


def list_rows(result: Mapping[str, Any], body: Body, temporary_access: Iterable[Row] = ()) -> list[Row]:
    """Return the rows that follow the header."""
    # The notice is repeated at the end, where the reader of a long plan looks for the digest.
    notice = [] if body.notice is None else [Row("", body.notice)]
    remaining = [Row("=", escape_invisible(text)) for text in _describe_remaining(result)]
    rows = [*notice, *body.changes, *remaining, *temporary_access, *body.findings, *notice]
    if result["changed"]:
        rows.append(Row("", f"Plan digest: {result['plan_digest']}"))
    return rows


def list_temporary_access(result: Mapping[str, Any]) -> list[Row]:
    """Return a row for each temporary membership that remains active."""
    rows = []
    for access in result["temporary_access"]:
        member, group = quote_role(access["member"]), quote_role(access["group"])
        reason = f" ({access['reason']})" if access["reason"] else ""
        rows.append(
            Row("=", escape_invisible(f"{member} has temporary membership in {group} until {access['until']}{reason}"))
        )
    return rows


def _describe_remaining(result: Mapping[str, Any]) -> Iterator[str]:
    """Describe the differences from the manifest that the plan leaves in place."""
    suppressed: Mapping[str, int] = result["counts"]["suppressed_revokes"]
    if suppressed:
        ranked = sorted(suppressed.items(), key=lambda item: (-item[1], item[0]))
        backlog = [f"{quote_role(role)} keeps {_count(count, 'undeclared privilege')}" for role, count in ranked]
        yield f"{join_names(backlog)}{_count_unused(result)} (see suppressed_revokes)"
    if result["skipped_changes"]:
        reasons = ", ".join(sorted({change["reason"] for change in result["skipped_changes"]}))
        at_least = "at least " if result.get("truncated") else ""
        yield f"{at_least}{_count(len(result['skipped_changes']), 'change')} skipped: {reasons} (see skipped_changes)"
    if result["expired"]:
        yield f"expired entries that can be removed from the manifest: {join_names(result['expired'])}"


def _count_unused(result: Mapping[str, Any]) -> str:
    """Return how many of the undeclared privileges were not seen in use, and since when."""
    unused = [entry for entry in result["suppressed_revokes"] if entry["usage"].startswith("not_seen")]
    if not unused or result.get("truncated"):
        return ""
    number = 0
    for entry in unused:
        number += len(entry["privileges"]) * _width(entry["object"]["name"]) * _width(entry.get("columns", ""))
    return f": {number} {unused[0]['usage'].replace('not_seen', 'not seen')}"


def _width(names: Any) -> int:
    return len(names) if isinstance(names, list) else 1


def _count(number: int, noun: str) -> str:
    return f"{number} {noun}{'' if number == 1 else 's'}"
