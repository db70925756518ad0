# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Reconcile one database: inspect it, plan, run the changes, and commit.

If other sessions change the same things meanwhile, it starts again from a new inspection.
"""

from __future__ import annotations

from typing import Collection, List, Optional

from ..catalog.state import State
from ..catalog.superuser_code import read_risky_users
from ..changes.loans import list_lasting
from ..changes.model import Change, CreateStore, DropOwned, Revoke, RevokeDefault
from ..changes.passwords import plan_records
from ..changes.retirements import candidates, leave_out_other_databases
from ..changes.superuser_code import find_superuser_code, granted_relations, superuser_code_warnings
from ..checks.decision import Decision
from ..common.driver import Connection
from ..common.failure import Failure, internal_failure
from ..common.grouping import select
from ..common.problems import MISSING_RIGHT, join_names
from ..common.records import replace
from ..common.versions import SUPPORTED_SERVERS
from ..db.send import COLLISION
from ..db.signals import Interrupted
from ..db.transaction import begin, ending, take_turn
from ..manifest.options import RunOptions
from ..manifest.policy import Policy
from ..report.run_result import Progress, RunResult
from .inspect import inspect
from .plan import make_plan

#: How often a run starts if other sessions keep changing the same things.
ATTEMPTS = 3

#: Changes in these sections of the manifest are about the cluster, not about one database.
_OF_CLUSTER = ("roles", "memberships", "retirements")


class EndsFirst(Exception):
    """Access has ended that only a note knows. It is taken before all else, in a run of its own."""


def only_ends(options: RunOptions) -> RunOptions:
    """Return the options for a run that only takes what has ended. It needs no approval, and writes no files."""
    policy_options = replace(options.policy_options, mode="ends_only")
    options = replace(options, policy_options=policy_options, approved=None, max_revokes=None, explain=None)
    return replace(options, plan_file=None, undo_file=None, page_file=None)


def reconcile(connection: Connection, policy: Policy, options: RunOptions) -> RunResult:
    """Make the connected database match the policy, or in check mode find out what that takes.

    If other sessions change the same things meanwhile, start again from a new inspection. Raises Failure. Nothing is
    applied then, but for what the failure names in other databases.
    """
    progress = Progress()
    earlier: Optional[Failure] = None
    for attempt in range(1, ATTEMPTS + 1):
        try:
            with ending(connection):
                run = _attempt(connection, policy, options, progress)
            break
        except Failure as failure:
            if connection.closed or failure.code not in ("collision", "not_converged"):
                raise progress.explain(failure) from None
            if attempt == ATTEMPTS:
                raise progress.explain(_blame_others(failure, earlier)) from None
            earlier = failure
        except Interrupted as interrupted:
            raise progress.explain(interrupted.failure) from None
        except EndsFirst:
            raise
        except Exception as exc:
            if not progress.sql:
                raise
            raise progress.explain(internal_failure(exc, "")) from None
    progress.start("")
    return run


def _blame_others(failure: Failure, earlier: Optional[Failure]) -> Failure:
    """Return the failure of the last attempt, as a collision if other sessions have caused it.

    An attempt leaves nothing behind. So a plan that never converges fails twice in the same words.
    """
    if failure.code != "not_converged":
        return failure
    if earlier is not None and (earlier.code, earlier.plan) == (failure.code, failure.plan):
        if earlier.problems == failure.problems:
            return failure
    message = COLLISION.format(failure.problems[0].message)
    return Failure("collision", message, problems=failure.problems, plan=failure.plan)


def _attempt(connection: Connection, policy: Policy, options: RunOptions, progress: Progress) -> RunResult:
    """Do everything in one transaction, from its beginning to its commit."""
    progress.start("begin")
    if begin(connection, options):
        progress.start("turn")
        take_turn(connection, options)

    progress.start("inspect")
    state, scope, policy, lookups = inspect(connection, policy, options)
    if policy.noted_ends and not options.policy_options.ends_done and options.policy_options.mode != "ends_only":
        raise EndsFirst
    if options.only_own:
        # The first run of the task empties all other databases of retired roles.
        state = leave_out_other_databases(state)
    elif candidates(policy, state):
        # Saves 55 ms if no role is to be dropped.
        from .other_databases import read_other_databases

        progress.start("elsewhere")
        state = read_other_databases(connection, policy, state, options)
    options.seen(state)

    progress.start("plan")
    decision = make_plan(policy, state, scope, lookups, options.policy_options, options.passwords)
    impossible = any(options.needs_rights or problem.code != MISSING_RIGHT for problem in decision.problems)
    lent = find_superuser_code(policy, decision.after, scope, decision.plan.changes)
    if lent:
        lent = read_risky_users(connection, lent, granted_relations(decision.plan.changes))
    warnings = [*progress.warnings, *decision.plan.warnings, *superuser_code_warnings(lent, decision.after)]
    warnings += _warn_about_server(state)
    run = RunResult(decision.plan, (), state.server, state, options.session_role, tuple(warnings), progress.timings)
    run = replace(run, after=decision.after, ended=policy.ended, ends=policy.ends)
    run = replace(run, loans=list_lasting(policy, decision.plan), unended=decision.unended)
    explains = options.explain is not None or options.page_file is not None or bool(policy.guarantees)
    if explains or (decision.plan.changes and not impossible):
        # Saves 20 ms if there is nothing to do.
        from ..checks.planned_access import PlannedAccess
        from ..report.reading import with_everything
        from .judge_access import judge_access

        progress.start("access")
        everything = with_everything(connection, state, scope, decision.plan.changes)
        options.seen(everything)
        access = None if impossible else PlannedAccess(everything, decision, options.taken)
        if access is not None and decision.plan.changes:
            judged = judge_access(connection, access, decision.plan, policy, options)
            decision = replace(decision, problems=(*decision.problems, *judged.problems))
            run = replace(run, access=judged.lines, guards=judged.guards, warnings=(*run.warnings, *judged.warnings))
    if policy.guarantees and access is not None:
        # Saves 10 ms without guarantees.
        from .judge_guarantees import judge_guarantees

        judged_guarantees = judge_guarantees(connection, policy, access)
        decision = replace(decision, problems=(*decision.problems, *judged_guarantees.problems))
        run = replace(run, warnings=(*run.warnings, *judged_guarantees.warnings))
    if options.explain is not None or options.page_file is not None:
        # Saves 20 ms without explain and output_dir.
        from ..report.explain import explain_access, survey

        progress.start("explain")
        if options.explain is not None:
            explained, problems = explain_access(options.explain, decision.policy, everything, decision, lookups)
            decision = replace(decision, problems=(*decision.problems, *problems))
            run = replace(run, explained=explained)
        if options.page_file is not None and access is not None:
            run = replace(run, survey=survey(decision.policy, access, decision, lookups))

    if decision.plan.suppressed or run.survey is not None:
        # Saves 10 ms if no override keeps anything.
        from ..report.usage import UsageReport
        from .usage import look_up_usage

        progress.start("usage")
        run = replace(run, usage=UsageReport(look_up_usage(connection, state, options), state))

    if options.only_own:
        swept = {change.role.oid for change in select(decision.plan.changes, DropOwned)}
        own = [change for change in decision.plan.changes if not _is_of_cluster(change, swept)]
        lines = [line for line in run.access if line.kind != "role" and (line.kind or line.object_count)]
        decision = replace(decision, plan=replace(decision.plan, changes=tuple(own)))
        run = replace(run, plan=decision.plan, access=tuple(lines))
    if run.access or run.guards or _is_something_to_do(policy, options, progress, decision, state):
        # Saves 80 ms if there is nothing to do.
        from .execute import execute

        run = execute(connection, policy, options, progress, decision, run)
    return run


def _is_of_cluster(change: Change, swept: Collection[int]) -> bool:
    """Return whether the run for the first of several databases makes a change. ``swept``: roles for which it runs DROP
    OWNED.
    """
    if isinstance(change, (Revoke, RevokeDefault)):
        return change.grantee.oid in swept
    return change.diff_section in _OF_CLUSTER or isinstance(change, CreateStore)


def _is_something_to_do(
    policy: Policy, options: RunOptions, progress: Progress, decision: Decision, state: State
) -> bool:
    if decision.plan.changes or decision.problems or progress.sql or options.plan_file or options.undo_file:
        return True
    # Fingerprints can be in the wrong store, or belong to dropped roles. That is no part of a plan.
    writable = options.writes and not state.server.in_recovery
    return writable and bool(plan_records((), policy, state, options.passwords, {}))


def _warn_about_server(state: State) -> List[str]:
    server, strays = state.server, state.stray_sessions
    warnings: List[str] = []
    if strays:
        many = f"{len(strays)} sessions belong to roles that no longer exist"
        who = many if len(strays) > 1 else "1 session belongs to a role that no longer exists"
        warnings.append(f"{who}: {join_names(strays)}")
    if not server.system_identifier:
        warnings.append("pg_control_system() may not be called: system_identifier is empty")
    if server.version > SUPPORTED_SERVERS[-1]:
        newest = SUPPORTED_SERVERS[-1]
        warnings.append(f"PostgreSQL {server.version} is newer than {newest}, the newest that is tested")
    return warnings
