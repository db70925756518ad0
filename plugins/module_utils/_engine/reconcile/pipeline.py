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
from typing import NamedTuple

from ..assertions.findings import check_assertions
from ..catalog.superuser_code import read_risky_users
from ..common.driver import Connection
from ..common.failure import Failure, as_failure, internal_failure
from ..common.grouping import select
from ..common.problems import INSUFFICIENT_PRIVILEGE, join_names
from ..common.versions import SUPPORTED_SERVERS
from ..db.blockers import name_read_blockers
from ..db.send import COLLISION, run_plan
from ..db.signals import Interrupted
from ..db.transaction import begin, ending, take_turn
from ..expiry.due import assume_closed
from ..expiry.renames import follow_renames
from ..explain.overview import build_overview
from ..explain.questions import explain_access
from ..model.changes import Change, DropOwned, Plan, Revoke, RevokeDefault
from ..model.desired_state import DesiredState
from ..model.options import RunOptions
from ..model.records import Records
from ..model.snapshot import Snapshot
from ..planner.checks.drop_blockers import assume_expired
from ..planner.checks.permissions.expiries import check_expiry_permissions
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
from ..usage.lookup import look_up_usage, plan_snapshot
from ..usage.model import UsageEvidence
from ..usage.report import UsageReport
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


class _Projection(NamedTuple):
    """The input to every question about effective access.

    Attributes:
        state: The state before the plan, including the objects that the run does not manage.
        planned: Effective access before and after the plan, or None if the plan cannot be applied.
    """

    state: Snapshot
    planned: PlannedAccess | None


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
            if connection.closed or failure.code not in ("concurrent_update", "not_converged"):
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
    return Failure("concurrent_update", message, problems=failure.problems, plan=failure.plan)


def _begin(connection: Connection, options: RunOptions, progress: Progress) -> Sequence[Change]:
    """Begin the transaction. Return the changes of earlier expiry plans that the plan still has to assume."""
    progress.start("begin")
    options.resume()
    if not begin(connection, options):
        return options.assumed.changes
    # A run that is stuck while it holds the advisory lock must not delay an expiry.
    if not options.enforces_expiry:
        progress.start("lock")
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
    if (
        problem is not None
        and goal.needs_store(options)
        and (problem.code != INSUFFICIENT_PRIVILEGE or options.records_usage)
    ):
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
    inspected, records = _read(connection, store, goal, assumed, options)
    inspected = _include_other_databases(connection, inspected, options, progress)
    options.seen(inspected.state)

    progress.start("plan")
    decision = _plan(goal, inspected, records, options)
    usage = _read_usage(connection, store, inspected.state, decision.plan, records, options, progress)
    decision = _complete_state_changes(decision, goal, inspected.state, records, usage, options)
    run = _start_result(connection, inspected, decision, records, usage, options, progress)

    access = _project_access(connection, inspected, decision, assumed, options, progress)
    if access is not None:
        decision, run = _assess(connection, access, inspected.policy, decision, run, options)
        decision, run = _explain(access, inspected, decision, run, options, progress)

    if options.only_own:
        decision = replace(decision, plan=replace(decision.plan, changes=_select_own_changes(decision.plan.changes)))
        run = replace(run, plan=decision.plan)
    if run.impact.lines or run.guards or _is_something_to_do(options, progress, decision):
        run = execute(connection, store, inspected.policy, options, progress, decision, run)
    return run


def _include_other_databases(
    connection: Connection, inspected: Inspected, options: RunOptions, progress: Progress
) -> Inspected:
    """Add what retired roles own or hold in other databases, unless another pass of the task handles that."""
    if options.only_own:
        # The first run of the task empties all other databases of retired roles.
        return inspected._replace(state=leave_out_other_databases(inspected.state))
    if not candidates(inspected.policy, inspected.state):
        return inspected
    progress.start("elsewhere")
    return inspected._replace(state=read_other_databases(connection, inspected.policy, inspected.state, options))


def _plan(goal: Goal, inspected: Inspected, records: Records, options: RunOptions) -> Decision:
    """Plan the changes to the database, and the changes to the state store that the goal implies."""
    state, scope, policy, lookups = inspected
    decision = make_plan(policy, state, scope, lookups, options.policy_options, options.passwords)
    return replace(decision, plan=goal.plan_state(decision, state, lookups, records, options))


def _read_usage(
    connection: Connection,
    store: Store,
    state: Snapshot,
    plan: Plan,
    records: Records,
    options: RunOptions,
    progress: Progress,
) -> UsageEvidence | None:
    """Return the usage evidence, or None if there is no backlog, report or snapshot that needs it."""
    if not (plan.suppressed or options.page_file is not None or options.records_usage):
        return None
    progress.start("usage")
    usage = look_up_usage(connection, store, records.status, state, options)
    progress.start("plan")
    return usage


def _complete_state_changes(
    decision: Decision, goal: Goal, state: Snapshot, records: Records, usage: UsageEvidence | None, options: RunOptions
) -> Decision:
    """Add the fingerprints and the usage snapshot to the plan, and check that the login can record all of it."""
    plan = decision.plan
    state_changes = [*plan.state_changes, *plan_fingerprints(plan.changes, records, options.passwords)]
    if usage is not None and options.records_usage:
        state_changes.append(plan_snapshot(usage, state))
    if options.only_own:
        state_changes = [change for change in state_changes if not change.cluster_wide]
    decision = replace(decision, plan=replace(plan, state_changes=tuple(state_changes)))
    decision = check_expiry_permissions(decision)
    return check_store_use(
        decision,
        records.status,
        needed=goal.needs_store(options),
        mode=options.policy_options.mode,
        keyed=options.passwords.keyed,
        fails_on_problems=options.needs_rights,
        assumed=options.assumed.state_changes,
    )


def _start_result(
    connection: Connection,
    inspected: Inspected,
    decision: Decision,
    records: Records,
    usage: UsageEvidence | None,
    options: RunOptions,
    progress: Progress,
) -> RunResult:
    """Return the result of planning, with its warnings and without statements."""
    state, policy, plan = inspected.state, inspected.policy, decision.plan
    superuser_code = find_superuser_code(policy, decision.after, inspected.scope, plan.changes)
    if superuser_code:
        superuser_code = read_risky_users(connection, superuser_code, granted_relations(plan.changes))
    warnings = [*progress.warnings, *plan.warnings, *superuser_code_warnings(superuser_code, decision.after)]
    warnings += _warn_about_server(state)
    return RunResult(
        plan=plan,
        sql=(),
        server=state.server,
        state=state,
        session_role=options.session_role,
        warnings=tuple(warnings),
        timings=progress.timings,
        after=decision.after,
        ended=policy.expired_entries,
        ends=policy.upcoming_expiries,
        loans=list_lasting(policy, plan),
        unrevoked=decision.unrevoked,
        records=records,
        usage=None if usage is None else UsageReport(usage, state),
    )


def _project_access(
    connection: Connection,
    inspected: Inspected,
    decision: Decision,
    assumed: Sequence[Change],
    options: RunOptions,
    progress: Progress,
) -> _Projection | None:
    """Read the unmanaged objects, and project effective access. Return None if nothing in the run needs it."""
    plan = decision.plan
    impossible = any(options.needs_rights or problem.code != INSUFFICIENT_PRIVILEGE for problem in decision.problems)
    requested = options.explain is not None or options.page_file is not None or bool(inspected.policy.assertions)
    changes_access = bool(plan.changes or plan.scheduled_revokes) and not impossible
    if not (requested or changes_access):
        return None
    progress.start("access")
    # A locked view must not delay an expiry, for which the analysis only adds detail to the report.
    everything = with_everything(
        connection, inspected.state, inspected.scope, plan.changes, views_optional=options.enforces_expiry
    )
    everything = assume_privilege_changes(everything, assumed)
    options.seen(everything)
    if impossible:
        return _Projection(everything, None)
    return _Projection(everything, PlannedAccess(everything, decision))


def _assess(
    connection: Connection,
    projection: _Projection,
    policy: DesiredState,
    decision: Decision,
    run: RunResult,
    options: RunOptions,
) -> tuple[Decision, RunResult]:
    """Add the plan's effect on access, and the findings of the guards and the access assertions."""
    access, plan = projection.planned, decision.plan
    if access is None:
        return decision, run
    problems = list(decision.problems)
    if plan.changes:
        judged = judge_access(connection, access, plan, policy, options)
        own = _select_own_changes(plan.changes) if options.only_own else plan.changes
        impact = summarize_access(access, judged, own, only_own=options.only_own)
        problems += judged.problems
        run = replace(run, impact=impact, guards=judged.guards, warnings=(*run.warnings, *judged.warnings))
    if plan.scheduled_revokes:
        scheduled = assess_scheduled_revokes(connection, access, plan, policy, options)
        problems += scheduled.problems
        run = replace(run, guards=(*run.guards, *scheduled.guards))
    if policy.assertions:
        asserted = check_assertions(connection, policy, access)
        problems += asserted.problems
        run = replace(run, warnings=(*run.warnings, *asserted.warnings))
    return replace(decision, problems=tuple(problems)), run


def _explain(
    access: _Projection,
    inspected: Inspected,
    decision: Decision,
    run: RunResult,
    options: RunOptions,
    progress: Progress,
) -> tuple[Decision, RunResult]:
    """Add the answers to ``explain`` and the data for the access report, if the task asks for them."""
    if options.explain is None and options.page_file is None:
        return decision, run
    progress.start("explain")
    lookups = inspected.lookups
    if options.explain is not None:
        explained, problems = explain_access(options.explain, access.state, decision, lookups, access.planned)
        decision = replace(decision, problems=(*decision.problems, *problems))
        run = replace(run, explained=explained)
    if options.page_file is not None and access.planned is not None:
        run = replace(run, survey=build_overview(decision.policy, access.planned, decision, lookups))
    return decision, run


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


def _warn_about_server(state: Snapshot) -> list[str]:
    server = state.server
    strays = [str(session) for session in state.stray_sessions]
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
