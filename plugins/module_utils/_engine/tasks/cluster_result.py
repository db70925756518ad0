# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Combine the parts of a task for several databases into one result and one summary."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any

from ..analysis.impact.impact import list_inheriting
from ..common.address import Address
from ..common.display_names import format_count, quote_name
from ..common.escaping import escape_invisible
from ..common.findings import Finding, join_names
from ..output.cluster_summary import list_cluster_rows
from ..output.outcome import Outcome
from ..output.rows import STOPPED, Rank, Row, join_paragraphs
from ..output.summary import add_footer, write_header
from ..planner.plan import note_unneeded_overrides
from .manifest_run import ManifestRun
from .previews import Preview
from .results import MAX_SUMMARY_LENGTH, combine_results, compute_totals
from .unplanned_database import UnplannedDatabase


def build_cluster_result(
    all_runs: Sequence[ManifestRun],
    whole: Outcome | None,
    unplanned: Sequence[UnplannedDatabase],
    denied_rows: Mapping[str, list[Row]],
    address: Address,
    *,
    is_approvable: bool,
    check_mode: bool,
) -> dict[str, Any]:
    """Return the result for the finished parts. The cluster part must be finished."""
    cluster, *runs = all_runs
    if cluster.rendered is None or whole is None:
        raise RuntimeError("the cluster part is not finished")
    rendered = [*filter(None, (run.rendered for run in runs)), *cluster.visited]
    results = [*filter(None, (run.result for run in runs)), *(each.values for each in cluster.visited)]
    own = cluster.rendered.values
    values = {
        **compute_totals([own, *results]),
        "cluster": own,
        "server": own["server"],
        "state_store": own["state_store"],
        "plan_digest": whole.digest if is_approvable else "",
        "stopped_by_guard": bool(whole.verdict.stops),
    }
    by_database = {each.values["server"]["database"]: each.list_own_rows() for each in rendered}
    own_rows = [*_list_guard_rows(whole, unplanned, is_approvable, check_mode), *cluster.rendered.list_own_rows()]
    errors = {each.name: each.lines for each in unplanned}
    missing = values["missing_databases"]
    body = list_cluster_rows(own_rows, {**by_database, **denied_rows}, missing, errors, MAX_SUMMARY_LENGTH)
    values["needs_attention"] = [escape_invisible(row.text) for row in body.rows if row.sign == "!"]
    if body.notice is not None:
        values["truncated"] = True
    subject = f"the cluster and {format_count(len(results), 'database')}" if results else "the cluster"
    if errors:
        subject = f"the cluster and {len(runs)} of {format_count(len(runs) + len(errors), 'database')}"
    statements = sum(each.statement_count for each in (cluster.rendered, *rendered))
    header = write_header(values, address, statements, subject, applied=not check_mode)
    rows = join_paragraphs(body.failures, body.rows)
    rows = add_footer(values, join_paragraphs(rows, _list_next_steps(unplanned, check_mode)), body.notice)
    return combine_results(values, results, [header, *map(str, rows)])


def _list_next_steps(unplanned: Sequence[UnplannedDatabase], check_mode: bool) -> list[Row]:
    """Return the row that leads to the suggested SQL, which a reader should try before the approval below it."""
    names = join_names([quote_name(each.name) for each in unplanned if each.problem.remedy.steps])
    if not (names and check_mode):
        return []
    text = f'To include {names}, follow the instructions under "Suggested SQL". An approval applies only the rest.'
    return [Row("", text)]


def _list_guard_rows(
    whole: Outcome, unplanned: Sequence[UnplannedDatabase], is_approvable: bool, check_mode: bool
) -> list[Row]:
    """Return the rows for the guards that belong to no part."""
    label = "guard:" if check_mode else "approved despite guard:"
    rows = [Row("!", f"{label} {each.guard.message}", rank=Rank.GUARD) for each in unplanned]
    if not is_approvable:
        rows.append(
            Row("!", "this plan has no digest, because the admin login can read more databases", rank=Rank.GUARD)
        )
    return [*rows, STOPPED] if rows and whole.verdict.stops else rows


def omit_repeated(
    outcome: Outcome, preview: Preview, previews: Sequence[Preview], whole: Outcome, has_all_databases: bool
) -> Outcome:
    """Return a part's outcome as it is reported. Only the cluster part keeps whatever concerns the whole cluster."""
    first, *others = previews
    repeated = {finding for finding in outcome.findings if finding.code == "override_unneeded"}
    notes = []
    if preview is first:
        unneeded = set.intersection(*(_find_unneeded_overrides(each.outcome) for each in previews))
        # A database that is left out, or does not exist yet, may have a backlog.
        if others and has_all_databases:
            notes = note_unneeded_overrides(sorted(unneeded), "the managed schemas of these databases")
        in_use = {source for each in others for source in each.outcome.desired.list_expired_in_use()}
        expired = tuple(entry for entry in outcome.desired.expired_entries if entry not in in_use)
        outcome = replace(outcome, desired=replace(outcome.desired, expired_entries=expired))
    else:
        repeated.update(first.outcome.findings)
        known = set(first.outcome.desired.expired_entries)
        expired = tuple(entry for entry in outcome.desired.expired_entries if entry not in known)
        outcome = replace(outcome, temporary_access=(), desired=replace(outcome.desired, expired_entries=expired))

    def select_own(findings: Sequence[Finding]) -> tuple[Finding, ...]:
        return (*(finding for finding in findings if finding not in repeated), *notes)

    outcome = replace(
        outcome,
        findings=select_own(outcome.findings),
        plan=replace(outcome.plan, findings=select_own(outcome.plan.findings)),
        verdict=replace(outcome.verdict, guards_approved=whole.verdict.guards_approved),
    )
    if preview is first:
        inheriting = list_inheriting(line for each in others for line in each.outcome.impact.lines)
        outcome = replace(outcome, impact=replace(outcome.impact, inheriting=inheriting))
    return outcome


def include_cluster_part(applied: Outcome, preview: Preview) -> Outcome:
    """Return the outcome of a database with the effect of both parts, as it was planned and approved.

    Its transaction began after the cluster part was committed, so only the preview has seen the access before both.
    """
    cluster = preview.part.preceding
    if cluster is None or not ((cluster.changes or cluster.state_changes) and applied.changed):
        return applied
    planned = preview.outcome
    # A hint can differ once the cluster part has created its roles.
    by_subject = {replace(finding, hint=None): finding for finding in (*planned.findings, *applied.findings)}
    findings = tuple(by_subject.values())
    return replace(applied, impact=planned.impact, verdict=planned.verdict, digest=planned.digest, findings=findings)


def _find_unneeded_overrides(outcome: Outcome) -> set[str]:
    return {role for finding in outcome.findings if finding.code == "override_unneeded" for role in finding.roles}
