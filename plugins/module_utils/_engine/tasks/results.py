# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Render the outcomes of a task's transactions as its result."""

from __future__ import annotations

import sys
from collections.abc import Sequence
from dataclasses import replace
from typing import Any

from ..analysis.impact.lines import PlanLine
from ..common.escaping import escape_invisible
from ..common.failure import Failure
from ..common.findings import Finding
from ..common.nested import iter_leaves
from ..common.redaction import Redactor
from ..db.database import Database
from ..output.layout import render
from ..output.outcome import Outcome
from ..output.plan_lines import collect_lines
from ..output.remaining import list_remaining_rows
from ..output.return_values import build_return_values, list_all_state_changes
from ..output.rows import Row
from ..output.size_limit import FACTS
from ..output.summary import list_rows, list_temporary_access, write_header
from ..usage.report import UsageReport
from .database_run import DatabaseRun
from .failures import describe_failure

#: The maximum number of characters in the plan lines of one database's summary.
MAX_SUMMARY_LENGTH = 150_000


class DatabaseResult:
    """The return values and the summary of one database.

    Args:
        db: The database.
        outcomes: Its preliminary transactions, followed by the main one.
        problems: Why the task fails after these transactions.
        diff: Whether to include a diff.
        usage: The usage of the privileges in the backlog.

    Attributes:
        values: The return values. ``summary`` has the header and the plan, but not the remaining temporary access.
    """

    def __init__(
        self,
        db: Database,
        outcomes: Sequence[Outcome],
        problems: Sequence[Finding],
        *,
        diff: bool,
        usage: UsageReport | None = None,
    ) -> None:
        *preliminary, main = outcomes
        outcomes = [outcome for outcome in preliminary if outcome.changed] + [main]
        self._redactor = db.journal.redactor
        self._applied = not db.settings.check_mode
        self._lines = self._collect_lines(outcomes, problems)
        self._outcomes = outcomes
        self._body = render(self._lines, outcomes, applied=self._applied, limit=MAX_SUMMARY_LENGTH)
        self._remaining = list_remaining_rows(main.plan, main.snapshot, complete=False)
        attention = [escape_invisible(row.text) for row in self._body.rows if row.sign == "!"]
        self.values = build_return_values(
            outcomes,
            self._lines,
            attention=attention,
            applied=self._applied,
            diff=diff,
            usage=usage,
            leaks=self._redactor.leaks,
            summary_size=self._body.size + sum(len(str(row)) for row in self._remaining),
        )
        if self._body.notice is not None:
            self.values["truncated"] = True
            db.report(Finding.warning("summary_incomplete", f"the summary is {self._body.notice}"))

        statement_count = sum(len(outcome.sql) for outcome in outcomes)
        self._header = write_header(self.values, db.address.rpartition("@")[2], statement_count)
        self.values["summary"] = self._format_summary([])
        self._exempt_plan_from_masking()

    def add_temporary_access(self) -> None:
        """List the temporary memberships that remain active in the summary. Their reasons are subject to masking."""
        self.values["summary"] = self._format_summary(list_temporary_access(self.values))

    def list_all_rows(self) -> list[Row]:
        """Return the summary without its header and without a length limit, for the HTML report."""
        body = render(self._lines, self._outcomes, applied=self._applied)
        main = self._outcomes[-1]
        remaining = list_remaining_rows(main.plan, main.snapshot, complete=True)
        rows = list_rows(self.values, body, remaining, most=sys.maxsize)
        self._redactor.allow(lambda: [escape_invisible(row.text) for row in rows])
        return [*rows, *list_temporary_access(self.values)]

    def _collect_lines(self, outcomes: Sequence[Outcome], problems: Sequence[Finding]) -> list[PlanLine]:
        if self._applied:
            return collect_lines(outcomes)
        # Problems can quote the server, which may repeat a secret.
        masked = [replace(problem, brief=self._redactor.mask_leaks(problem.text)) for problem in problems]
        return collect_lines(outcomes, masked)

    def _format_summary(self, temporary_access: Sequence[Row]) -> list[str]:
        rows = list_rows(self.values, self._body, [*self._remaining, *temporary_access])
        return [self._header, *map(str, rows)]

    def _exempt_plan_from_masking(self) -> None:
        # A mask must never hide part of the plan. Its only free text is also in the SQL, where a secret is an error.
        plan = [self.values[name] for name in ("summary", "needs_attention", "access_changes", "plan_digest", "server")]
        self._redactor.allow(lambda: iter_leaves(plan, keys=True))


def combine_databases(results: Sequence[dict[str, Any]]) -> dict[str, Any]:
    """Return the result of a task with the ``databases`` option: the totals, and each database's return values."""
    combined: dict[str, Any] = {
        "changed": any(result["changed"] for result in results),
        "check_mode": any(result["check_mode"] for result in results),
        "suppressed_revoke_count": sum(result["suppressed_revoke_count"] for result in results),
        "databases": {},
    }
    for result in results:
        for name in ("summary", "sql", "state_changes", "suppressed_revokes", "missing_databases"):
            combined.setdefault(name, []).extend(result[name])
        own_values = dict(result)
        # Ansible shows only the diff at the top level.
        diff = own_values.pop("diff", None)
        if diff:
            combined.setdefault("diff", []).extend(diff)
        combined["databases"][result["server"]["database"]] = own_values
    return combined


def make_facts(result: dict[str, Any]) -> dict[str, Any]:
    """Return the value of ``ansible_facts`` for a result."""
    return {"pg_role_reconcile": {name: result[name] for name in FACTS}}


def describe_partial_failure(
    failure: Failure, runs: Sequence[DatabaseRun], completed: dict[str, Any], redactor: Redactor
) -> dict[str, Any]:
    """Return the result of an apply that failed, including everything that it committed before.

    Args:
        failure: Why the task failed.
        runs: The task's databases.
        completed: The result for the databases that were finished. It is empty if there are none.
        redactor: Masks the secrets that the server quotes.
    """
    committed = []
    for run in runs:
        if run.result is None:
            committed += [outcome for outcome in (*run.preliminary, run.main) if outcome and outcome.changed]
    sql: list[str] = []
    for outcome in committed:
        sql += outcome.sql

    result = dict(completed)
    has_unfinished_database = any(run.result is None for run in runs)
    if completed.get("changed") and has_unfinished_database:
        result["state_changes"] = [*completed["state_changes"], *list_all_state_changes(committed)]
        failure = failure.after_databases([*completed["sql"], *sql])
    elif committed:
        result["state_changes"] = list_all_state_changes(committed)
        if any(run.main is committed[-1] for run in runs):
            failure = failure.after_other_changes(sql)
        else:
            failure = failure.after_expiries(sql)
    result.update(describe_failure(failure, redactor))
    if committed or completed.get("changed"):
        result["changed"] = True
    return result
