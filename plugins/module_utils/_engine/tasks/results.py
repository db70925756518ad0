# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Render the outcomes of a task's transactions as its result."""

from __future__ import annotations

import json
import sys
from collections.abc import Callable, Iterable, Sequence
from dataclasses import replace
from typing import Any

from ..analysis.impact.lines import PlanLine
from ..common.escaping import escape_invisible
from ..common.failure import MAX_RESULT_SIZE, Failure
from ..common.findings import Finding, add_line_numbers, join_names
from ..common.nested import iter_leaves
from ..common.redaction import Redactor
from ..db.database import Database
from ..model.changes import select_sent_passwords
from ..model.parts import Part
from ..output.layout import render
from ..output.outcome import Outcome
from ..output.plan_lines import collect_lines
from ..output.remaining import list_remaining_rows
from ..output.return_values import build_return_values
from ..output.rows import Row
from ..output.size_limit import FACTS, halve_until_fitting, measure
from ..output.state_changes import list_state_changes
from ..output.summary import add_footer, list_rows, list_temporary_access, write_header
from .commits import Commit, Step
from .failures import describe_failure

#: The maximum number of characters in the plan lines of one database's summary.
MAX_SUMMARY_LENGTH = 150_000

#: The return values that each part keeps in a result that is too large.
_ESSENTIAL = ("changed", "plan_digest", "suppressed_revoke_count")

#: The lists whose totals have the items of all parts.
_CONCATENATED = ("sql", "state_changes", "suppressed_revokes", "missing_databases", "diff")


class DatabaseResult:
    """The return values and the summary of one database.

    Args:
        db: The database.
        outcomes: Its preliminary transactions, followed by the main one.
        problems: Why the task fails after these transactions.
        diff: Whether to include a diff.
        has_files: Whether the controller writes the database's reports.

    Attributes:
        values: The return values. ``summary`` has the header and the plan, but not the remaining temporary access.
        statement_count: The number of statements, even if ``values`` is truncated.
    """

    def __init__(
        self,
        db: Database,
        outcomes: Sequence[Outcome],
        problems: Sequence[Finding],
        *,
        diff: bool,
        has_files: bool = False,
    ) -> None:
        *preliminary, main = outcomes
        outcomes = [outcome for outcome in preliminary if outcome.changed or outcome.plan.leftovers] + [main]
        self._redactor = db.journal.redactor
        self._applied = not db.settings.check_mode
        self._lines = self._collect_lines(outcomes, problems)
        self._outcomes = outcomes
        self._has_files = has_files
        self._body = render(self._lines, outcomes, applied=self._applied, limit=MAX_SUMMARY_LENGTH)
        self._expired = [add_line_numbers(entry, main.desired.line_numbers) for entry in main.desired.expired_entries]
        self._delays = [
            Row("=", each.message) for outcome in outcomes for each in outcome.findings if each.code == "expiry_late"
        ]
        self._remaining = [*self._delays, *list_remaining_rows(main.plan, main.snapshot, complete=False)]
        attention = [escape_invisible(row.text) for row in self._body.rows if row.sign == "!"]
        self.values = build_return_values(
            outcomes,
            self._lines,
            attention=attention,
            applied=self._applied,
            diff=diff,
            leaks=self._redactor.leaks,
            summary_size=self._body.size + sum(len(str(row)) for row in self._remaining),
        )
        if self._body.notice is not None:
            self.values["truncated"] = True
            db.report(Finding.warning("summary_incomplete", f"the summary is {self._body.notice}"))

        self.statement_count = sum(len(outcome.sql) for outcome in outcomes)
        self._header = write_header(self.values, db.address, self.statement_count, applied=self._applied)
        self.values["summary"] = self._format_summary([])
        self._exempt_plan_from_masking()

    def add_temporary_access(self) -> None:
        """List the temporary memberships that remain active in the summary. Their reasons are subject to masking."""
        self.values["summary"] = self._format_summary(list_temporary_access(self.values))

    def list_own_rows(self) -> list[Row]:
        """Return the summary without its header and footer, as a section in that of several databases."""
        remaining = [*self._remaining, *list_temporary_access(self.values)]
        rows = list_rows(self.values, self._body, self._expired, remaining, self._has_files)
        return rows if self._body.notice is None else [Row("!", self._body.notice), *rows]

    def list_all_rows(self) -> list[Row]:
        """Return the summary without its header and without a length limit, for the HTML report."""
        body = render(self._lines, self._outcomes, applied=self._applied)
        main = self._outcomes[-1]
        remaining = [*self._delays, *list_remaining_rows(main.plan, main.snapshot, complete=True)]
        rows = list_rows(self.values, body, self._expired, remaining, self._has_files, most=sys.maxsize)
        rows = self._add_footer(rows, None)
        self._redactor.allow(lambda: [escape_invisible(row.text) for row in rows])
        return [*rows, *list_temporary_access(self.values)]

    def _collect_lines(self, outcomes: Sequence[Outcome], problems: Sequence[Finding]) -> list[PlanLine]:
        if self._applied:
            return collect_lines(outcomes)
        # Problems can quote the server, which may repeat a secret.
        masked = [replace(problem, brief=self._redactor.mask_leaks(problem.text)) for problem in problems]
        return collect_lines(outcomes, masked)

    def _format_summary(self, temporary_access: Sequence[Row]) -> list[str]:
        rows = list_rows(self.values, self._body, self._expired, [*self._remaining, *temporary_access], self._has_files)
        return [self._header, *map(str, self._add_footer(rows, self._body.notice))]

    def _add_footer(self, rows: Sequence[Row], notice: str | None) -> list[Row]:
        # The digest of a part approves nothing.
        is_whole = self._outcomes[-1].desired.part == Part()
        return add_footer(self.values if is_whole else {**self.values, "plan_digest": ""}, rows, notice)

    def _exempt_plan_from_masking(self) -> None:
        # A mask must never hide part of the plan. Its only free text is also in the SQL, where a secret is an error.
        plan = [self.values[name] for name in ("summary", "needs_attention", "access_changes", "plan_digest", "server")]
        self._redactor.allow(lambda: iter_leaves(plan, keys=True))


def compute_totals(parts: Sequence[dict[str, Any]]) -> dict[str, Any]:
    """Return the return values that sum up those of several parts or databases."""
    totals: dict[str, Any] = {
        "changed": any(part["changed"] for part in parts),
        "has_drift": any(part["has_drift"] for part in parts),
        "suppressed_revoke_count": sum(part["suppressed_revoke_count"] for part in parts),
    }
    for name in _CONCATENATED:
        if name in parts[0]:
            totals[name] = [item for part in parts for item in part[name]]
    if any(part.get("truncated") for part in parts):
        totals["truncated"] = True
    return totals


def combine_results(values: dict[str, Any], databases: Sequence[dict[str, Any]], summary: list[str]) -> dict[str, Any]:
    """Return ``values``, which must include those from ``compute_totals``, with the return values of each database.

    If the result is too large, each database and any ``values["cluster"]`` keep only a few values.
    """
    parts = [values["cluster"], *databases] if "cluster" in values else list(databases)
    combined = {**values, "summary": summary}
    lists = {name: values[name] for name in _CONCATENATED if name in values}

    def add_parts(is_kept: Callable[[str], bool]) -> dict[str, Any]:
        kept = [{name: value for name, value in part.items() if is_kept(name)} for part in parts]
        cluster = {"cluster": kept.pop(0)} if "cluster" in values else {}
        names = [part["server"]["database"] for part in databases]
        return {**combined, **cluster, "databases": dict(zip(names, kept))}

    # The AWX artifact repeats the summary. Ansible shows only the diff at the top level.
    limit = MAX_RESULT_SIZE - len(json.dumps(summary))
    result = {**add_parts(lambda name: name != "diff"), **lists}
    lists["skipped_changes"] = [item for part in parts for item in part["skipped_changes"]]
    if measure(result) <= limit:
        # The parts have these items too, so they are no reason to drop anything else.
        skipped = {"skipped_changes": lists["skipped_changes"]}
        halve_until_fitting(skipped, limit - measure(result))
        if len(skipped["skipped_changes"]) < len(lists["skipped_changes"]):
            result["truncated"] = True
        return {**result, **skipped}
    result = {**add_parts(_ESSENTIAL.__contains__), **dict.fromkeys(lists, ()), "truncated": True}
    halve_until_fitting(lists, limit - measure(result))
    return {**result, **lists}


def make_facts(result: dict[str, Any]) -> dict[str, Any]:
    """Return the value of ``ansible_facts`` for a result."""
    return {"pg_role_reconcile": {name: result[name] for name in FACTS}}


def describe_partial_failure(
    failure: Failure,
    commits: Sequence[Commit],
    completed: dict[str, Any],
    redactor: Redactor,
    *,
    has_unfinished_part: bool,
    is_postponed: bool,
) -> dict[str, Any]:
    """Return the result of a task that failed, including everything that it committed before.

    Args:
        failure: Why the task failed. Its note, if it has one, says what was committed.
        commits: The task's commits.
        completed: The result for the parts that were finished. It is empty if there are none.
        redactor: Masks the secrets that the server quotes.
        has_unfinished_part: Whether ``completed`` lacks one of the task's parts.
        is_postponed: Whether the task has done everything else, and fails only because of problems that it postponed.
    """
    if not commits:
        return {**completed, **describe_failure(failure, redactor)}

    # The lists of the finished parts are already shortened to fit in a result.
    sql = list(completed.get("sql", ()))
    state_changes = list(completed.get("state_changes", ()))
    for commit in commits:
        if not commit.is_rendered:
            sql += commit.sql
            state_changes += list_state_changes(commit.plan.state_changes)

    parts = _list_names(each for each in commits if each.is_rendered or each.step is not Step.PRELIMINARY)
    if has_unfinished_part and any(each.is_rendered or each.step is Step.CREATION for each in commits):
        failure = failure.after_parts(parts, sql)
    elif is_postponed or (any(each.step is Step.MAIN for each in commits) and not failure.note):
        failure = failure.after_other_changes(sql)
    else:
        failure = failure.after_preliminary(_list_names(commits), sql, failure.note or _describe_preliminary(commits))

    # A retirement commits in other databases too, whether or not they have parts of their own.
    cleaned = [change.database for each in commits for change in each.plan.changes if change.database]
    failure = failure.with_databases([*parts, *_list_names(commits), *cleaned])
    return {**completed, "state_changes": state_changes, **describe_failure(failure, redactor), "changed": True}


def _list_names(commits: Iterable[Commit]) -> list[str]:
    return list(dict.fromkeys(each.name for each in commits))


def _describe_preliminary(commits: Sequence[Commit]) -> str:
    """Return the sentence that says what a task has committed although its plan failed."""
    sent = [select_sent_passwords(each.plan.changes) for each in commits]
    logins = [change.role.name for changes in sent for change in changes]
    facts = []
    if not all(sent):
        facts.append("expiries or directory user removals were applied")
    if len(logins) == 1:
        facts.append(f"the password of {logins[0]} was set")
    elif logins:
        facts.append(f"the passwords of {join_names(logins)} were set")
    return escape_invisible(f"Before this error, {', and '.join(facts)}.")
