# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Tell who loses and gains access by a plan, and whether that needs an approval."""

from __future__ import annotations

from typing import List, NamedTuple, Tuple

from ..catalog.access_text import AccessLine, describe_login_changes
from ..catalog.login_rules import find_login_changes, read_login_rules
from ..catalog.objects import read_role_usage
from ..changes.model import AddMember, DropRole, Plan, RemoveMember
from ..changes.roles import apply_role_changes
from ..checks.decision import Decision
from ..checks.guards import Losses
from ..checks.omitted_login import find_omitted_logins
from ..checks.planned_access import PlannedAccess
from ..checks.self_protection import find_disarmed_roles, find_lockout, find_login_problem
from ..common.driver import Connection
from ..common.problems import Problem
from ..common.records import replace
from ..manifest.options import RunOptions
from ..manifest.policy import Policy


class JudgedAccess(NamedTuple):
    """``lines``: who loses and gains what. ``guards``: why a plan needs an approval, ``problems``: what forbids it."""

    lines: Tuple[AccessLine, ...] = ()
    guards: Tuple[Problem, ...] = ()
    problems: Tuple[Problem, ...] = ()
    warnings: Tuple[str, ...] = ()


def judge_access(
    connection: Connection, access: PlannedAccess, plan: Plan, policy: Policy, options: RunOptions
) -> JudgedAccess:
    """Judge what a plan changes."""
    everything = access.before.state
    problems = find_lockout(access)
    lines: List[AccessLine] = []
    if any(isinstance(change, (AddMember, RemoveMember, DropRole)) for change in plan.changes):
        after = access.after.state
        logins = [
            role.name for role in everything.roles.values() if role.login and after.role_oid(role.name) is not None
        ]
        moved = find_login_changes(read_login_rules(connection), everything, after, logins)
        problems += find_login_problem(moved, everything)
        lines = describe_login_changes(moved)
    lost = any(change.lost for change in access.changes)
    losses = Losses(access, plan, policy, *(read_role_usage(connection) if lost else ({}, {})))
    guards = [*losses.find_guards(), *find_omitted_logins(plan)] if options.guarded else []
    return JudgedAccess((*losses.describe(), *lines), tuple(guards), tuple(problems), tuple(losses.warn()))


def assess_scheduled_revokes(
    connection: Connection, access: PlannedAccess, plan: Plan, policy: Policy, options: RunOptions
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
        return replace(problem, message=f"once the new expiry passes, {problem.message}", hint=hint)

    guards = [at_expiry(guard, "Check the date, then approve the plan (option plan).") for guard in assessed.guards]
    refused = [*find_disarmed_roles(scheduled.changes, (), before, after), *assessed.problems]
    problems = [at_expiry(problem, "Remove until, or connect as another role.") for problem in refused]
    return JudgedAccess(guards=tuple(guards), problems=tuple(problems))
