# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Turn an inspection into changes, and the changes into statements."""

from __future__ import annotations

from dataclasses import replace

from ..analysis.warnings.collect import add_warnings
from ..analysis.warnings.delays import report_delay
from ..analysis.warnings.superuser_code import find_superuser_code, select_gaining_users, warn_about_superuser_code
from ..catalog.built_in import read_initial_privileges
from ..catalog.superuser_code import read_owner_code
from ..common.failure import as_failure
from ..common.findings import WARNING, Finding, join_names
from ..common.grouping import select
from ..common.versions import SUPPORTED_SERVERS
from ..db.database import Database
from ..model.options import Mode, Options
from ..model.snapshot import Snapshot
from ..model.state_changes import CreateStore
from ..output.outcome import Outcome
from ..planner.checks.names import check_names
from ..planner.checks.passwords import check_verifier_logging
from ..planner.checks.permissions.databases import check_database_creation
from ..planner.checks.permissions.expiries import check_expiry_permissions
from ..planner.checks.store import check_store_use
from ..planner.decision import Decision
from ..planner.diff.privileges.extensions import omit_initial_privileges, skips_extension_revokes
from ..planner.diff.roles.passwords import plan_fingerprints, postpone_releases
from ..planner.diff.state_readers import plan_state_readers
from ..planner.diff.temporary_access import list_active_memberships
from ..planner.plan import make_plan
from ..planner.sql.digest import compute_digest
from ..planner.sql.locks import note_slow_form
from ..planner.sql.object_naming import ComposedPlan, compose_plan
from ..store.store import Store
from .cron_jobs import warn_about_cron_jobs
from .goals import Goal
from .initial_privileges import warn_about_initial_privileges
from .inspect.objects import Inspection
from .new_partitions import grant_new_partitions
from .progress import Progress
from .proposal import Proposal
from .validate.assessment import Assessment


def plan_changes(
    db: Database, store: Store, goal: Goal, inspection: Inspection, options: Options, progress: Progress
) -> Proposal:
    """Plan the changes to the database and to the state store.

    Raises:
        Failure: A name is a near miss. There is no plan then, because its statements must not be copied.
    """
    progress.start("plan")
    snapshot = inspection.snapshot
    planning = options.planning
    if goal.checks_names and planning.policy.mode != "expired_only":
        slips = check_names(goal.policy, inspection.desired, snapshot, inspection.lookups.all_columns)
        if slips:
            raise as_failure(slips)
    decision = make_plan(
        inspection.desired, snapshot, inspection.scope, inspection.lookups, planning.policy, planning.passwords
    )
    if goal.checks_closed_access:
        proposal = grant_new_partitions(db.connection, Proposal(inspection, decision, ()), planning)
        inspection, decision = proposal.inspection, proposal.decision
    if skips_extension_revokes(decision.plan):
        initial = read_initial_privileges(db.connection, snapshot)
        decision = replace(decision, plan=omit_initial_privileges(decision.plan, initial))
    decision = add_warnings(decision, inspection.scope)
    plan = goal.plan_state(decision, inspection, planning)
    fingerprints = plan_fingerprints(plan.changes, inspection.records, planning.passwords)
    decision = replace(decision, plan=replace(plan, state_changes=(*plan.state_changes, *fingerprints)))
    decision = plan_state_readers(decision, inspection.records.status, planning.policy.mode)
    decision = replace(decision, plan=postpone_releases(decision.plan, snapshot))
    decision = check_expiry_permissions(decision, inspection.records.expiries)
    for creation in options.creations:
        decision = replace(decision, problems=tuple(check_database_creation(creation, snapshot, decision.problems)))
    decision = check_store_use(
        decision,
        inspection.records.status,
        needed=goal.needs_store(planning),
        mode=planning.policy.mode,
        keyed=planning.passwords.keyed,
        fails_on_problems=not options.mode.is_check_mode,
        assumed=planning.assumed.state_changes,
    )
    decision = check_verifier_logging(decision, planning.passwords)

    warnings = _warn_about_superuser_code(db, inspection, decision)
    # A task with several parts searches once, after all of its previews.
    if options.part is None and select(decision.plan.state_changes, CreateStore):
        warnings += store.check_creation(inspection.records.status)
    warnings += _warn_about_server(snapshot)
    warnings += warn_about_cron_jobs(db, snapshot.server.database, plan.changes)
    warnings += warn_about_initial_privileges(db, snapshot, decision.desired, plan.changes)
    if options.mode is Mode.APPLY:
        warnings += report_delay(plan, snapshot.server.clock)
    notes = goal.list_notes(db, plan.changes, snapshot)
    plan = replace(decision.plan, findings=(*notes, *decision.plan.findings))
    return Proposal(inspection, replace(decision, plan=plan), tuple(warnings))


def _warn_about_superuser_code(db: Database, inspection: Inspection, decision: Decision) -> list[Finding]:
    users = find_superuser_code(inspection.desired, decision.after, inspection.scope.schemas, decision.plan.changes)
    if not users:
        return []
    code = read_owner_code(db.connection, [each.object_id for each in users])
    return warn_about_superuser_code(select_gaining_users(users, code, decision.after), decision.after)


def _warn_about_server(snapshot: Snapshot) -> list[Finding]:
    server = snapshot.server
    warnings = []
    sessions = [str(session) for session in snapshot.stray_sessions]
    if sessions:
        fact = f"{len(sessions)} sessions belong to roles that no longer exist"
        if len(sessions) == 1:
            fact = "1 session belongs to a role that no longer exists"
        warnings.append(Finding.warning("sessions_without_role", f"{fact}: {join_names(sessions)}", objects=sessions))
    if not server.system_identifier:
        warnings.append(
            Finding.warning(
                "system_identifier_unreadable",
                "system_identifier is empty, because the login lacks EXECUTE on pg_control_system()",
            )
        )
    newest = SUPPORTED_SERVERS[-1]
    if server.version > newest:
        warnings.append(
            Finding.warning(
                "version_untested", f"PostgreSQL {server.version} is newer than {newest}, the newest tested version"
            )
        )
    return warnings


def compose_outcome(
    db: Database, proposal: Proposal, assessment: Assessment, options: Options, progress: Progress
) -> Outcome:
    """Compose the plan's statements and digest, and return an outcome that has not been validated yet."""
    inspection = proposal.inspection
    snapshot = inspection.snapshot
    statements, locks = _compose_statements(proposal, db.settings.plan_session_role)
    findings = (*assessment.notes, *note_slow_form(locks, snapshot.server.lock_table), *proposal.plan.findings)

    # The creation of the database, and the commits of earlier attempts in other databases, belong to the plan too.
    changes = (*options.creations, *progress.changes, *proposal.plan.changes)
    plan = replace(proposal.plan, changes=changes, findings=findings)
    sql = [*(each.text for each in options.creations), *progress.sql, *(each.text for each in statements)]
    progress.planned_sql = sql
    impact = assessment.impact
    digest = compute_digest(
        snapshot.server,
        options.planning.policy,
        sql,
        statements,
        impact.digest,
        plan.state_changes,
        plan.changes,
        plan.former_members,
    )

    # Check mode only announces open access, because the plan is still to be approved and applied.
    warnings = [*proposal.warnings, *assessment.warnings]
    unrevoked = []
    if options.mode.is_check_mode:
        warnings += [replace(each, severity=WARNING) for each in assessment.open_access]
    elif options.part is not None and inspection.desired.part.has_local_objects:
        unrevoked = [each.in_database(snapshot.server.database) for each in assessment.open_access]
    else:
        unrevoked = assessment.open_access
    return Outcome(
        snapshot=snapshot,
        plan=plan,
        sql=tuple(sql),
        statements=tuple(statements),
        locks=locks,
        digest=digest,
        impact=impact,
        desired=inspection.desired,
        prepared=proposal.decision.prepared,
        records=inspection.records,
        temporary_access=list_active_memberships(inspection.desired, proposal.decision.plan),
        open_access=tuple(assessment.open_access),
        bypasses=assessment.bypasses,
        unrevoked=tuple(unrevoked),
        findings=(*progress.warnings, *plan.findings, *warnings),
    )


def _compose_statements(proposal: Proposal, session_role: str | None) -> ComposedPlan:
    changes = proposal.plan.changes
    if not changes:
        return ComposedPlan([], {})
    try:
        return compose_plan(changes, proposal.inspection.snapshot, session_role)
    except UnicodeEncodeError:
        # The planner reports names that are not valid UTF-8, and that report is more useful than this error.
        if not proposal.decision.problems:
            raise
        return ComposedPlan([], {})
