# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Reconcile one database: inspect it, plan, run the changes, and commit.

If other sessions change the same things meanwhile, it starts again from a new inspection.
"""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import replace

from ..assertions.findings import judge_guarantees
from ..catalog.superuser_code import read_risky_users
from ..common.driver import Connection
from ..common.failure import Failure, as_failure, internal_failure
from ..common.grouping import select
from ..common.problems import MISSING_RIGHT, join_names
from ..common.versions import SUPPORTED_SERVERS
from ..db.blockers import name_read_blockers
from ..db.send import COLLISION, run_plan
from ..db.signals import Interrupted
from ..db.transaction import begin, ending, take_turn
from ..expiry.due import assume_closed
from ..expiry.renames import follow_renames
from ..explain.explain import explain_access, survey
from ..model.changes import Change, DropOwned, Revoke, RevokeDefault
from ..model.options import RunOptions
from ..model.records import Records
from ..model.state import State
from ..planner.checks.drop_blockers import assume_expired
from ..planner.checks.permissions.expiries import check_expiry_rights
from ..planner.checks.store import check_store_use
from ..planner.decision import Decision
from ..planner.diff.roles.passwords import plan_fingerprints
from ..planner.diff.roles.retirements import candidates, leave_out_other_databases
from ..planner.diff.superuser_code import find_superuser_code, granted_relations, superuser_code_warnings
from ..planner.diff.temporary_access import list_lasting
from ..planner.plan import make_plan
from ..planner.projection.access import PlannedAccess
from ..planner.projection.state import assume_privilege_changes, assume_role_changes
from ..result.run_result import Progress, RunResult
from ..store.store import Store
from ..usage.evidence import UsageReport
from ..usage.lookup import look_up_usage, plan_snapshot
from .all_objects import with_everything
from .assess_access import assess_scheduled_revokes, judge_access, summarize_access
from .execute import execute
from .goals import Goal
from .inspect import Inspected, add_uninspected, inspect_objects, read_roles
from .other_databases import read_other_databases

#: How often a run starts if other sessions keep changing the same things.
ATTEMPTS = 3

#: Changes in these sections of the manifest are about the cluster, not about one database.
_OF_CLUSTER = ("roles", "memberships", "retirements")


def reconcile(connection: Connection, store: Store, goal: Goal, options: RunOptions) -> RunResult:
    """Make the connected database match the goal, or in check mode find out what that takes.

    If other sessions change the same things meanwhile, start again from a new inspection. Raises Failure. Nothing is
    applied then, but for what the failure names in other databases.
    """
    progress = Progress()
    earlier: Failure | None = None
    for attempt in range(1, ATTEMPTS + 1):
        try:
            with ending(connection):
                run = _attempt(connection, store, goal, options, progress)
            break
        except Failure as failure:
            if connection.closed or failure.code not in ("collision", "not_converged"):
                raise progress.explain(name_read_blockers(failure, connection, options)) from None
            if attempt == ATTEMPTS:
                raise progress.explain(_blame_others(failure, earlier)) from None
            earlier = failure
        except Interrupted as interrupted:
            raise progress.explain(interrupted.failure) from None
        except Exception as exc:
            if not progress.sql:
                raise
            raise progress.explain(internal_failure(exc, "")) from None
    progress.start("")
    return run


def _blame_others(failure: Failure, earlier: Failure | None) -> Failure:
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


def _begin(connection: Connection, options: RunOptions, progress: Progress) -> Sequence[Change]:
    """Begin the transaction. Return the changes of earlier expiry plans that the plan still has to assume."""
    progress.start("begin")
    options.resume()
    if not begin(connection, options):
        return options.assumed.changes
    # A run that is stuck while it holds the advisory lock must not delay an expiry.
    if not options.enforces_expiry:
        progress.start("turn")
        take_turn(connection, options)
    if options.assumed.sql:
        # A trial apply has rolled these statements back, but its main plan builds on them.
        run_plan(connection, options.assumed.sql, {})
    return ()


def _read(
    connection: Connection, store: Store, goal: Goal, assumed: Sequence[Change], options: RunOptions
) -> tuple[Inspected, Records]:
    """Read the catalogs and the store, and resolve the goal against them. Raises Failure."""
    state = assume_role_changes(read_roles(connection, goal.policy, options), assumed)
    records = Records(store.probe())
    if records.status.exists or goal.needs_store(options):
        # A record is committed before its grant, so in this order no grant is ever seen without its record.
        records = follow_renames(connection, store.read(state))
    records = assume_closed(records, options.assumed.state_changes)
    problem = records.status.read_problem
    # Missing privileges are reported with the plan, which a reviewer may still want to see.
    if problem is not None and goal.needs_store(options) and (problem.code != MISSING_RIGHT or options.records_usage):
        raise as_failure([problem])
    state = state.with_fingerprints(records.fingerprints)
    inspected = inspect_objects(connection, goal.resolve(connection, state, records), state, options)
    if not options.enforces_expiry:
        inspected = add_uninspected(connection, inspected)
    state = assume_expired(assume_privilege_changes(inspected.state, assumed), assumed)
    return inspected._replace(state=state), records


def _attempt(connection: Connection, store: Store, goal: Goal, options: RunOptions, progress: Progress) -> RunResult:
    """Do everything in one transaction, from its beginning to its commit."""
    # A run without state never has two transactions open, which a pooler with one connection could not serve.
    store.probe()
    assumed = _begin(connection, options, progress)

    progress.start("inspect")
    (state, scope, policy, lookups), records = _read(connection, store, goal, assumed, options)
    if options.only_own:
        # The first run of the task empties all other databases of retired roles.
        state = leave_out_other_databases(state)
    elif candidates(policy, state):
        progress.start("elsewhere")
        state = read_other_databases(connection, policy, state, options)
    options.seen(state)

    progress.start("plan")
    decision = make_plan(policy, state, scope, lookups, options.policy_options, options.passwords)
    plan = goal.plan_state(decision, state, lookups, records, options)
    state_changes = [*plan.state_changes, *plan_fingerprints(plan.changes, records, options.passwords)]
    usage = None
    if plan.suppressed or options.page_file is not None or options.records_usage:
        progress.start("usage")
        usage = look_up_usage(connection, store, records.status, state, options)
        if options.records_usage:
            state_changes.append(plan_snapshot(usage, state))
        progress.start("plan")
    if options.only_own:
        state_changes = [change for change in state_changes if not change.cluster_wide]
    decision = replace(decision, plan=replace(plan, state_changes=tuple(state_changes)))
    decision = check_store_use(check_expiry_rights(decision), records.status, options, needed=goal.needs_store(options))
    impossible = any(options.needs_rights or problem.code != MISSING_RIGHT for problem in decision.problems)
    lent = find_superuser_code(policy, decision.after, scope, decision.plan.changes)
    if lent:
        lent = read_risky_users(connection, lent, granted_relations(decision.plan.changes))
    warnings = [*progress.warnings, *decision.plan.warnings, *superuser_code_warnings(lent, decision.after)]
    warnings += _warn_about_server(state)
    run = RunResult(decision.plan, (), state.server, state, options.session_role, tuple(warnings), progress.timings)
    run = replace(run, after=decision.after, ended=policy.ended, ends=policy.ends)
    run = replace(run, loans=list_lasting(policy, decision.plan), unended=decision.unended, records=records)
    if usage is not None:
        run = replace(run, usage=UsageReport(usage, state))
    own = _select_own_changes(decision.plan.changes) if options.only_own else decision.plan.changes
    explains = options.explain is not None or options.page_file is not None or bool(policy.guarantees)
    if explains or ((plan.changes or plan.scheduled_revokes) and not impossible):
        progress.start("access")
        # A locked view must not delay an expiry, for which the analysis only adds detail to the report.
        everything = with_everything(connection, state, scope, plan.changes, views_optional=options.enforces_expiry)
        everything = assume_privilege_changes(everything, assumed)
        options.seen(everything)
        access = None if impossible else PlannedAccess(everything, decision)
        if access is not None and decision.plan.changes:
            judged = judge_access(connection, access, decision.plan, policy, options)
            decision = replace(decision, problems=(*decision.problems, *judged.problems))
            impact = summarize_access(access, judged, own, only_own=options.only_own)
            run = replace(run, impact=impact, guards=judged.guards, warnings=(*run.warnings, *judged.warnings))
        if access is not None and plan.scheduled_revokes:
            scheduled = assess_scheduled_revokes(connection, access, plan, policy, options)
            decision = replace(decision, problems=(*decision.problems, *scheduled.problems))
            run = replace(run, guards=(*run.guards, *scheduled.guards))
    if policy.guarantees and access is not None:
        judged_guarantees = judge_guarantees(connection, policy, access)
        decision = replace(decision, problems=(*decision.problems, *judged_guarantees.problems))
        run = replace(run, warnings=(*run.warnings, *judged_guarantees.warnings))
    if options.explain is not None or options.page_file is not None:
        progress.start("explain")
        if options.explain is not None:
            explained, problems = explain_access(options.explain, everything, decision, lookups, access)
            decision = replace(decision, problems=(*decision.problems, *problems))
            run = replace(run, explained=explained)
        if options.page_file is not None and access is not None:
            run = replace(run, survey=survey(decision.policy, access, decision, lookups))

    if options.only_own:
        decision = replace(decision, plan=replace(decision.plan, changes=own))
        run = replace(run, plan=decision.plan)
    if run.impact.lines or run.guards or _is_something_to_do(options, progress, decision):
        run = execute(connection, store, policy, options, progress, decision, run)
    return run


def _select_own_changes(changes: Sequence[Change]) -> tuple[Change, ...]:
    """Return the changes that the run for the first of several databases does not make."""
    swept = {change.role.oid for change in select(changes, DropOwned)}
    return tuple(change for change in changes if not _is_of_cluster(change, swept))


def _is_of_cluster(change: Change, swept: Collection[int]) -> bool:
    """Return whether the run for the first of several databases makes a change. ``swept``: roles for which it runs DROP
    OWNED.
    """
    if isinstance(change, (Revoke, RevokeDefault)):
        return change.grantee.oid in swept
    return change.diff_section in _OF_CLUSTER


def _is_something_to_do(options: RunOptions, progress: Progress, decision: Decision) -> bool:
    if decision.plan.changes or decision.plan.state_changes or decision.problems:
        return True
    return bool(progress.sql or options.plan_file or options.undo_file)


def _warn_about_server(state: State) -> list[str]:
    server, strays = state.server, state.stray_sessions
    warnings: list[str] = []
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
