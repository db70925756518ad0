# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Assess how a plan changes effective access, and whether that requires approval."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import NamedTuple

from ..catalog.hba_rules import AuthenticationChange, find_authentication_changes, read_hba_rules
from ..catalog.objects import read_role_usage
from ..common.driver import Connection
from ..common.privileges import KINDS
from ..common.problems import Problem
from ..model.changes import AddMember, Change, DropRole, Plan, RemoveMember
from ..model.desired_state import DesiredState
from ..model.options import RunOptions
from ..planner.checks.guards.access_loss import AccessLossGuard
from ..planner.checks.guards.omitted_login import find_omitted_logins
from ..planner.checks.guards.self_protection import check_admin_authentication, check_protected_roles, find_lockout
from ..planner.decision import Decision
from ..planner.diff.roles.attributes import apply_role_changes
from ..planner.projection.access import PlannedAccess
from ..summary.impact import Impact, RoleMarks, assess_impact


class JudgedAccess(NamedTuple):
    """The assessment of a plan.

    Attributes:
        guards: Why the plan requires approval.
        problems: Why the plan must not run at all.
        warnings: Warnings for the result.
        marks: Facts about the affected roles.
        authentication: The logins that ``pg_hba.conf`` will treat differently.
    """

    guards: tuple[Problem, ...] = ()
    problems: tuple[Problem, ...] = ()
    warnings: tuple[str, ...] = ()
    marks: RoleMarks = RoleMarks()
    authentication: Mapping[str, AuthenticationChange] = {}


def judge_access(
    connection: Connection, access: PlannedAccess, plan: Plan, policy: DesiredState, options: RunOptions
) -> JudgedAccess:
    """Assess a plan. The guards are evaluated even if the plan is approved, so that check mode can show them."""
    everything = access.before.state
    problems = find_lockout(access)
    moved: Mapping[str, AuthenticationChange] = {}
    if any(isinstance(change, (AddMember, RemoveMember, DropRole)) for change in plan.changes):
        after = access.after.state
        logins = [
            role.name for role in everything.roles.values() if role.login and after.role_oid(role.name) is not None
        ]
        moved = find_authentication_changes(read_hba_rules(connection), everything, after, logins)
        problems += check_admin_authentication(moved, everything)
    lost = any(change.lost for change in access.changes)
    losses = AccessLossGuard(access, plan, policy, *(read_role_usage(connection) if lost else ({}, {})))
    marks = losses.get_marks()
    if options.enforces_expiry:
        # The policy comes from the state store rather than from a manifest, so it does not declare other roles.
        marks = RoleMarks(connected_here=marks.connected_here, connected=marks.connected)
        return JudgedAccess((), tuple(problems), tuple(losses.list_warnings()), marks, moved)
    guards = [*losses.find_guards(), *find_omitted_logins(plan)]
    return JudgedAccess(tuple(guards), tuple(problems), tuple(losses.list_warnings()), marks, moved)


def summarize_access(
    access: PlannedAccess, judged: JudgedAccess, changes: Sequence[Change], *, only_own: bool
) -> Impact:
    """Return the privilege lines for the changes.

    With ``only_own``, role attributes and memberships are omitted, because the plan of another database lists them.
    """
    access_changes, authentication = access.changes, judged.authentication
    if only_own:
        access_changes = [change for change in access_changes if change.key[0] in KINDS]
        authentication = {}
    return assess_impact(changes, (access.before, access.after), access_changes, judged.marks, authentication)


def assess_scheduled_revokes(
    connection: Connection, access: PlannedAccess, plan: Plan, policy: DesiredState, options: RunOptions
) -> JudgedAccess:
    """Apply the guards and self-protection to the access that new or earlier expiries will revoke.

    This is the only opportunity, because a recorded expiry is later enforced without them.
    """
    before = access.after.state
    scheduled = Plan(plan.scheduled_revokes)
    after = apply_role_changes(before, scheduled.changes)
    later = PlannedAccess(before, Decision(scheduled, (), after, None, policy))
    assessed = judge_access(connection, later, scheduled, policy, options)

    def at_expiry(problem: Problem, hint: str) -> Problem:
        return replace(problem, message=f"once the new expiry passes, {problem.message}", hint=hint, brief=None)

    guards = [
        at_expiry(guard, "Check the date, then approve the plan with the plan option.") for guard in assessed.guards
    ]
    refused = [*check_protected_roles(scheduled.changes, (), before, after), *assessed.problems]
    problems = [at_expiry(problem, "Remove until, or connect as another role.") for problem in refused]
    return JudgedAccess(guards=tuple(guards), problems=tuple(problems))
