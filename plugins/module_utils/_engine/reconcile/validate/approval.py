# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Compare a plan with the approved one, and explain how a stale plan differs."""

from __future__ import annotations

import json
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from typing import Any

from ...analysis.impact.lines import Action
from ...common.escaping import escape_invisible
from ...common.findings import Finding, join_names
from ...common.grouping import select
from ...model.changes import AlterRole, DropRole
from ...model.options import Options, PolicyOptions
from ...model.state_changes import CreateStore, SetFingerprint, StateChange
from ...output.layout import make_item
from ...output.outcome import Outcome, Verdict
from ...output.plan_lines import collect_lines
from ...planner.sql.digest import compute_digest, list_state_to_approve, list_to_approve, needs_approval

#: The error message lists this many differences, and counts the rest. Check mode shows the whole new plan.
_MAX_DIFFERENCES = 12

#: Why a plan is stale if the approval has no details to compare.
_OTHER_DIGEST = "the current plan has another digest"

_INCIDENT_PROCEDURE = 'see "Disable a login" in the guide "Offboard a user or remove a role"'

_FINDINGS = (Action.GUARD.value, Action.FAILURE.value, Action.LEFTOVER.value)


def check_approval(outcome: Outcome, options: Options) -> list[Finding]:
    """Return a problem unless this plan is the approved one or needs no approval. A part must repeat its preview.

    Only the ``digest`` of a saved plan is compared. Its ``access_changes`` and ``sql``, if present, explain a mismatch.
    """
    if options.part is not None:
        return _check_part(outcome, options.part.digest, options.planning.policy)
    approved = options.guards.saved_plans
    if approved is None or not has_changes_to_approve(outcome):
        return []
    if not approved:
        problem = _describe_missing_plan(outcome)
    elif matches_any(outcome, approved, options.planning.policy):
        return []
    else:
        problem = _describe_stale_plan(outcome, approved)
    return [_adapt_hint(problem, outcome, options)]


def _adapt_hint(problem: Finding, outcome: Outcome, options: Options) -> Finding:
    """Return the problem with the hint for a workflow, and for a login that can keep its own offboarding stale."""
    hint = str(problem.hint)
    if options.guards.in_workflow:
        hint = "Approve the plan if the workflow asks for it. Otherwise, launch the workflow."
    problem = replace(problem, hint=hint)
    return _mention_incident(problem, outcome) if options.guards.saved_plans else problem


def list_stops(outcome: Outcome, options: Options) -> list[Finding]:
    """Return why guards and limits stop an apply, with the same hint if the digest in pg_access_approve is stale."""
    stops = list(outcome.verdict.stops)
    if stops and options.guards.guard_approvals and not outcome.verdict.guards_approved:
        stops[-1] = _mention_incident(stops[-1], outcome)
    return stops


def _mention_incident(problem: Finding, outcome: Outcome) -> Finding:
    """Return the problem with a pointer to the incident procedure, if the plan disables or retires a login."""
    changes = outcome.plan.changes
    roles = {change.role for change in select(changes, DropRole)}
    roles.update(change.role for change in select(changes, AlterRole) if change.before.get("login"))
    logins = sorted(f'"{role.name}"' for role in roles if outcome.snapshot.roles[role.oid].login)
    if not logins:
        return problem
    advice = (
        f"{problem.remedy.advice} In an incident, first disable {join_names(logins)} by hand: {_INCIDENT_PROCEDURE}."
    )
    return replace(problem, hint=replace(problem.remedy, advice=advice.lstrip()))


def _check_part(outcome: Outcome, previewed: str | None, policy: PolicyOptions) -> list[Finding]:
    if previewed is None or not has_changes_to_approve(outcome) or identify_part(outcome, policy) == previewed:
        return []
    message = "the catalogs changed after this part was planned"
    return [Finding(message=message, hint="Run the task again.", code="concurrent_update")]


def approves_guards(outcome: Outcome, options: Options) -> bool:
    """Return whether this plan may run despite its guards. A saved plan is not enough: any pipeline can save one."""
    if options.part is not None:
        return options.part.guards_approved
    guards = options.guards
    if guards.in_workflow:
        # There, a plan counts as saved only once a person has approved it.
        return guards.requires_approval
    return bool(guards.guard_approvals) and matches_any(outcome, guards.guard_approvals, options.planning.policy)


def has_changes_to_approve(outcome: Outcome) -> bool:
    """Return whether a plan does more than rotate passwords and enforce recorded expiries."""
    statements = list_to_approve(outcome.sql, outcome.statements)
    return bool(statements or list_state_to_approve(outcome.plan.state_changes) or outcome.impact.digest)


def identify_part(outcome: Outcome, policy: PolicyOptions) -> str:
    """Return the digest of a part without the creation of the store, which can fall to any part of a plan."""
    others = [change for change in outcome.plan.state_changes if not isinstance(change, CreateStore)]
    return _compute_digest_with(outcome, policy, others)


def combine_parts(parts: Sequence[Outcome], unplanned: Mapping[str, Finding], policy: PolicyOptions) -> Outcome:
    """Return an outcome that stands for a whole plan in ``check_approval`` and ``approves_guards``.

    It is the first of ``parts``, the cluster part, with the guards of all. Its digest covers every database, including
    those without changes, so that an additional one makes the plan stale.

    ``unplanned`` has the guard of each database that could not be planned. The digest covers their names.
    """
    cluster, *databases = parts
    state_changes = list(cluster.plan.state_changes)
    guards = [*unplanned.values(), *cluster.verdict.guards]
    for part in databases:
        state_changes += select(part.plan.state_changes, CreateStore)
        guards += [guard.in_database(part.server.database) for guard in part.verdict.guards]
    digests = [identify_part(part, policy) for part in parts]
    digests += [f"without {name!a}" for name in sorted(unplanned)]
    whole = replace(
        cluster,
        plan=replace(cluster.plan, state_changes=tuple(state_changes)),
        impact=replace(cluster.impact, digest=" ".join(digests)),
        verdict=Verdict(guards=tuple(guards)),
    )
    return replace(whole, digest=_compute_digest_with(whole, policy, state_changes))


def check_approval_of_parts(
    whole: Outcome, parts: Sequence[Outcome], unplanned: Iterable[str], options: Options
) -> list[Finding]:
    """Like ``check_approval``, but name the parts that differ. ``whole`` is the result of ``combine_parts``."""
    pending = [part.name for part in parts if has_changes_to_approve(part)] + list(unplanned)
    problems = check_approval(whole, options) if pending else []
    if not problems:
        return []
    if not options.guards.saved_plans:
        message = f"there is no approved plan for the cluster, and these parts need approval: {join_names(pending)}"
        return [replace(problems[0], message=message)]

    listed = _choose_saved_plan(whole, options.guards.saved_plans).get("parts")
    current = {part.name: part.digest for part in parts}
    saved = {str(name): digest for name, digest in listed.items()} if isinstance(listed, Mapping) else current
    differences = [f"added: {name}" for name in current if name not in saved]
    differences += [f"removed: {name}" for name in saved if name not in current]
    differences += [f"changed: {name}" for name, digest in current.items() if saved.get(name, digest) != digest]
    message = f"the approved plan for the cluster is stale: {join_names(differences, comma='; ') or _OTHER_DIGEST}"
    return [_adapt_hint(_make_problem(message, "Run with --check, and review the new plan."), whole, options)]


def _choose_saved_plan(outcome: Outcome, approved: Sequence[Mapping[str, Any]]) -> Mapping[str, Any]:
    same_cluster = [plan for plan in approved if plan.get("system_identifier") == outcome.server.system_identifier]
    return (same_cluster or approved)[0]


def matches_any(outcome: Outcome, approved: Sequence[Mapping[str, Any]], policy: PolicyOptions) -> bool:
    """Return whether one of these saved plans has the digest of this plan."""
    # The plans of several databases can each include creating the store, which only the first apply then does.
    store = outcome.records.status
    planned = outcome.plan.state_changes
    with_creation = (CreateStore(store.database, store.publications), *planned)
    for state_changes in (planned, with_creation):
        digest = _compute_digest_with(outcome, policy, state_changes)
        if any(saved.get("digest") == digest for saved in approved):
            return True
    return _matches_review(outcome, approved, policy)


def _matches_review(outcome: Outcome, approved: Sequence[Mapping[str, Any]], policy: PolicyOptions) -> bool:
    """Return whether a reviewer's plan differs only in that it does not create the store.

    A reviewer has no passwords, so its summary announces that the apply may create the store for their fingerprints.
    The saved plan names that database in ``may_create_store``. Any other reason to create the store is in the
    reviewer's plan, and a publication of the store is not announced.
    """
    planned = outcome.plan.state_changes
    store = outcome.records.status
    if store.publications or not select(planned, SetFingerprint):
        return False
    digest = identify_part(outcome, policy)
    return any(saved.get("may_create_store") == store.database and saved.get("digest") == digest for saved in approved)


def _compute_digest_with(outcome: Outcome, policy: PolicyOptions, state_changes: Sequence[StateChange]) -> str:
    access = outcome.impact.digest
    plan = outcome.plan
    return compute_digest(
        outcome.server,
        policy,
        outcome.sql,
        outcome.statements,
        access,
        state_changes,
        plan.changes,
        plan.former_members,
    )


def _describe_missing_plan(outcome: Outcome) -> Finding:
    """List the changes that need approval, which may be unrelated to the reason for the run."""
    changes = tuple(filter(needs_approval, outcome.plan.changes))
    state_changes = tuple(change for change in outcome.plan.state_changes if change.approval_key is not None)
    plan = replace(outcome.plan, changes=changes, state_changes=state_changes, leftovers=())
    texts = [make_item(line, applied=False)["text"] for line in collect_lines([replace(outcome, plan=plan)])]
    message = f'there is no approved plan for database "{outcome.server.database}"'
    if texts:
        message += f", and these changes need approval: {join_names(texts, most=_MAX_DIFFERENCES, comma='; ')}"
    return _make_problem(message, "Run with --check, review the plan, and run again.")


def _describe_stale_plan(outcome: Outcome, approved: Sequence[Mapping[str, Any]]) -> Finding:
    saved = _choose_saved_plan(outcome, approved)
    items = [make_item(line, applied=False) for line in collect_lines([outcome])]
    added, removed = _compare(saved.get("access_changes"), items)
    if not (added or removed):
        added, removed = _compare(saved.get("sql"), outcome.sql)

    differences = [f"added: {text}" for text in added] + [f"removed: {text}" for text in removed]
    if differences:
        detail = join_names(differences, most=_MAX_DIFFERENCES, comma="; ")
    elif "sql" in saved:
        detail = "its options or the objects that its statements affect have changed"
    else:
        detail = _OTHER_DIGEST
    hint = "Run with --check, and review the new plan."
    if removed and not added:
        hint += " If an earlier task made these changes to shared roles, use one task with the databases option."
    return _make_problem(f'the approved plan for database "{outcome.server.database}" is stale: {detail}', hint)


def _make_problem(message: str, hint: str) -> Finding:
    return Finding(path="plan", message=message, hint=hint, code="not_approved")


def _compare(saved: Any, current: Iterable[Any]) -> tuple[list[str], list[str]]:
    """Return the statements or summary lines that only the current plan has, and those that only the saved one has."""
    if not isinstance(saved, list):
        return [], []
    saved_texts = _index(saved)
    current_texts = _index(current)
    added = [escape_invisible(text) for key, text in current_texts.items() if key not in saved_texts]
    removed = [escape_invisible(text) for key, text in saved_texts.items() if key not in current_texts]
    return added, removed


def _index(entries: Iterable[Any]) -> dict[str, str]:
    """Return the text of each statement or item, by a key that does not depend on who is connected."""
    texts = {}
    for entry in entries:
        if not isinstance(entry, Mapping):
            texts[str(entry)] = str(entry)
        elif entry.get("action") not in _FINDINGS:
            data = {str(name): value for name, value in entry.items()}
            # The details of other lines, such as a new expiry time, are only in their text.
            if entry.get("privileges"):
                data.pop("connected", None)
                data.pop("text", None)
            texts[json.dumps(data, sort_keys=True, default=str)] = str(entry.get("text"))
    return texts
