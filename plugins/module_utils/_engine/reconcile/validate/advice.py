# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Attach the suggested SQL to the problems, leftovers, warnings and drift of a plan."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from ...access.authentication import list_hba_groups
from ...catalog.cluster import query_built_in_grantees, query_restricted_grantees
from ...catalog.databases import list_databases
from ...catalog.hba_rules import read_hba_rules
from ...common.driver import Connection
from ...common.findings import FINGERPRINT_KEY_MISSING, INSUFFICIENT_PRIVILEGE, Finding, collect_steps
from ...common.grouping import select
from ...common.remedies import Stage
from ...db.queries import read
from ...model.changes import Change, DropOwned, Grant, ReassignOwned, SetConfig
from ...model.options import Mode, Options
from ...model.records import Subject
from ...model.state_changes import OpenTemporaryAccess, SetExpiry
from ...output.leftovers import report_leftovers, warn_about_leftovers
from ...output.outcome import Outcome
from ...planner.advice.advisor import Advisor
from ...planner.advice.delegation import Delegation
from ...planner.advice.statements import is_printable, plan_for_others, select_changes
from ...planner.decision import Decision
from ...planner.leftovers import removes_undeclared
from ...planner.plan import find_differences, make_plan
from ..proposal import Proposal

_NEW_OWNER = "Each new object of such an owner needs this again. To avoid that, give the objects an ordinary owner."
_EXPIRY = "No SQL is suggested for this, because the admin login could not enforce an expiry"
_SECRET = "Its password is never printed, so set it by hand and stop managing it"


def make_delegation(connection: Connection, proposal: Proposal) -> Delegation:
    """Return the rule for a plan's advice. It can query the connection, whose transaction must stay open."""
    # The snapshot of a database's part already has the changes of the cluster part.
    before = proposal.inspection.current or proposal.inspection.snapshot

    def read_restricted() -> set[str]:
        names = {before.ref(oid).name for oid, _local in read(connection, query_restricted_grantees())}
        names.update(before.ref(oid).name for oid in read(connection, query_built_in_grantees()))
        if before.server.can_read_hba:
            names |= list_hba_groups(read_hba_rules(connection), list_databases(connection))
        return names

    return Delegation(before, proposal.decision, read_restricted)


def add_advice(
    connection: Connection,
    proposal: Proposal,
    outcome: Outcome,
    problems: Sequence[Finding],
    guards: Sequence[Finding],
    options: Options,
) -> tuple[Outcome, list[Finding]]:
    """Return the outcome with its leftovers reported, and both it and the problems with the suggested SQL.

    Every finding that the SQL resolves gets all of it, because a rejected plan reports only its problems.
    """
    decision = proposal.decision
    plan = decision.plan
    drift = select(
        [item.change for item in plan.skipped if item.drift and not isinstance(item.change, SetConfig)], Change
    )
    if not (problems or plan.leftovers or drift or any(each.remedy.prerequisites for each in outcome.findings)):
        return outcome, []
    if problems and options.mode.is_check_mode and not outcome.snapshot.can_manage_roles:
        return outcome, list(problems)  # This may be a reviewer, who is not meant to get any privileges.

    inspection = proposal.inspection
    arguments = (inspection.scope, inspection.lookups, options.planning.policy, options.planning.passwords)
    # The SQL is for the state in which the task leaves the server.
    commits = options.mode is Mode.APPLY and not problems
    creations = () if commits else options.creations
    advisor = Advisor(decision, make_delegation(connection, proposal), _list_expiring(proposal), creations)
    resolved = advisor.grant_for([*problems, *outcome.findings])
    final, denied = advisor.grant_until_stable(lambda state: make_plan(inspection.desired, state, *arguments))
    reasons = {item.problem: _SECRET for item in denied if not is_printable(item.change)}

    differences = find_differences(
        inspection.desired, decision.after if commits else final.differences.before, *arguments
    )
    leftovers = [change for change, reason in final.plan.leftovers if not advisor.can_remove(reason)]
    removals = [change for change in differences.changes if removes_undeclared(change) or change.compensating]
    changes = select_changes(removals, leftovers)
    preceding = inspection.preceding.changes
    planned = [*preceding, *differences.changes, *(options.part.following if options.part else ())]
    # An apply does not repeat the preview of a part without changes.
    is_final = commits or (options.mode is Mode.PREVIEW and not (outcome.changed or problems))
    # Revoking a leftover before the plan has granted its replacement would cause an outage.
    postponed = bool(changes and not is_final and advisor.list_waiting(changes, planned))
    changes = [] if postponed else changes

    unresolved = [each for each in problems if each not in resolved and not each.remedy.steps]
    all_changes = select_changes(differences.changes, [*changes, *(item.change for item in denied)])
    hands_over = bool(problems and (unresolved or denied)) and _is_otherwise_valid(unresolved, decision, options)
    if hands_over and (select(plan.state_changes, OpenTemporaryAccess) or advisor.loses_expiry(all_changes)):
        reasons.update(dict.fromkeys(unresolved, _EXPIRY))
        hands_over = False
    changes = all_changes if hands_over else changes
    steps = advisor.hand_over(changes, differences, preceding, planned) if changes or hands_over else []
    if hands_over and steps:
        resolved.update(each for each in unresolved if each.code == INSUFFICIENT_PRIVILEGE)
        notes = _list_notes(changes, guards)
        steps = [step._replace(notes=(*step.notes, *notes)) for step in steps]
    advisor.steps += steps

    if drift and not creations and (found := plan_for_others(drift, differences, Stage.DRIFT)):
        advisor.steps += found
        resolved.update(
            each for each in plan.findings if each.code == "access_undeclared" and not each.remedy.only_advice
        )
    all_steps = (*dict.fromkeys(advisor.steps), *collect_steps([*problems, *outcome.findings]))

    def attach(finding: Finding) -> Finding:
        if finding not in resolved and finding not in reasons:
            return finding
        if finding in reasons:
            finding = replace(finding, message=f"{finding.message}. {reasons[finding]}")
        return replace(finding, hint=replace(finding.remedy, steps=all_steps if finding in resolved else ()))

    leftover_steps = all_steps if not postponed and (steps or not leftovers) else ()
    warnings = warn_about_leftovers(plan, decision.desired, leftover_steps, postponed=postponed)
    unrevoked = report_leftovers(plan, outcome.snapshot, warnings)
    if options.mode.is_check_mode:
        # The summary announces this failure, which must not fail the check of a pull request.
        warnings += unrevoked
        unrevoked = []
    outcome = replace(
        outcome,
        plan=replace(outcome.plan, findings=tuple(map(attach, outcome.plan.findings))),
        findings=(*map(attach, outcome.findings), *warnings),
        unrevoked=tuple(unrevoked),
    )
    return outcome, list(map(attach, problems))


def _is_otherwise_valid(unresolved: Sequence[Finding], decision: Decision, options: Options) -> bool:
    """Return whether only denied statements stop the plan. Running them must not bypass an assertion, for example."""
    denials = {item.problem for item in decision.denied}
    databases = {f"database {creation.name}" for creation in options.creations}
    for problem in unresolved:
        is_denial = problem.code == INSUFFICIENT_PRIVILEGE and (problem in denials or problem.object in databases)
        if problem.code != FINGERPRINT_KEY_MISSING and (problem.remedy.only_advice or not is_denial):
            return False
    return True


def _list_expiring(proposal: Proposal) -> set[Subject]:
    planned = {each.subject for each in select(proposal.plan.state_changes, SetExpiry) if each.until}
    return planned | {each.subject for each in proposal.inspection.records.expiries if not each.revoked}


def _list_notes(changes: Sequence[Change], guards: Sequence[Finding]) -> list[str]:
    notes = list(dict.fromkeys(f"The plan stops at a guard: {guard.brief or guard.message}." for guard in guards))
    if any(grant.target.schema and not grant.target.extension for grant in select(changes, Grant)):
        notes.append(_NEW_OWNER)
    if {each.role for each in select(changes, DropOwned)} - {each.role for each in select(changes, ReassignOwned)}:
        notes.append("DROP OWNED also destroys whatever the role has acquired since this plan. Use only a fresh plan.")
    return notes
