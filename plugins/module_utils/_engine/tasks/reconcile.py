# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""The ``pg_role_reconcile`` task, for one database or several."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace
from typing import Any

from ..common.failure import Failure, as_failure, internal_failure
from ..common.findings import Finding, join_names
from ..common.grouping import select
from ..db.connection import is_private
from ..db.database import Database
from ..db.driver_check import require_psycopg
from ..expiry.due import assume_closed, find_due
from ..model.options import AssumedChanges, Options, Selection
from ..model.records import Expiry
from ..model.state_changes import CreateStore
from ..output.outcome import Outcome
from ..planner.checks.passwords import check_fingerprint_key
from ..planner.sql.digest import compute_digest, list_to_approve
from ..planner.sql.order import compose_statements
from ..reconcile.expire import without_approval
from ..reconcile.goals import ApplyManifest, DisableRemovedUsers
from ..reconcile.retries import preview_apply, reconcile_with_retries
from ..reconcile.validate.approval import describe_for_approval, overrides_guards
from ..report.build import build_report
from ..store.store import Store
from .database_run import DatabaseRun, DatabaseSkipped, assume_committed
from .observed_manifest import ObservedManifest
from .options import find_saved_plans, make_options
from .protocol import ReportData
from .results import DatabaseResult, combine_databases, make_facts
from .specs.reconcile import RECONCILE_OPTIONS
from .writing_task import WritingTask


class ReconcileTask(WritingTask):
    """Revokes expired access, and then makes each database match its manifest."""

    SPEC = RECONCILE_OPTIONS

    _report_failure: Failure | None = None

    def make_changes(self) -> None:
        options = make_options(self.request, self.params)
        self.runs = [DatabaseRun(self, name, options) for name in self.request.policies]
        first = self.runs[0]
        passwords = options.planning.passwords
        missing_key = check_fingerprint_key(first.policy, passwords, readable=passwords.update == "on_drift")
        if missing_key is not None:
            raise as_failure([missing_key])
        require_psycopg(self.request.runs_on)

        try:
            if self._has_several_databases():
                self._reconcile_several(self.runs)
            else:
                self._reconcile_one(first)
        except Failure as failure:
            stopped_by_guards = {problem.code for problem in failure.problems} == {"unsafe_plan"}
            if stopped_by_guards and not self.request.check_mode:
                self._disable_removed_users(first)
            raise
        # Unlike an apply, check mode does not fail for the problems of its runs.
        if self._report_failure is not None and self.request.check_mode:
            raise self._report_failure

    def build_result(self) -> dict[str, Any]:
        results = [run.result for run in self.runs if run.result is not None]
        if not results:
            return {}
        if self._has_several_databases():
            result = combine_databases(results)
        elif len(self.runs) > 1:
            result = {**(self.runs[0].result or {}), **combine_databases(results)}
        else:
            result = dict(results[0])
        if self.params["facts"]:
            result["ansible_facts"] = make_facts(result)
        return result

    def _has_several_databases(self) -> bool:
        return "" not in self.request.policies

    def _reconcile_one(self, run: DatabaseRun) -> None:
        with run.connect() as (db, store):
            self._enforce_expiries(db, store, run)
            options = self._complete_options(db, run)
            goal = ObservedManifest(run.policy, run.get_cutoff(), self.request.policies, report=options.report)
            outcome = run.run_main(db, store, goal, options)
            self._render(db, store, run, goal, outcome)

    def _reconcile_several(self, runs: Sequence[DatabaseRun]) -> None:
        """Plan all databases before changing the first one. Only the first plan that needs the store creates it."""
        self._revoke_expired_everywhere(runs)

        previews: list[Outcome | None] = [None] * len(runs)
        if not self.request.check_mode:
            store_creation = AssumedChanges()
            for number, run in enumerate(runs):
                with run.connect() as (db, store):
                    options = self._complete_options(db, run).assuming(store_creation)
                    planned = preview_apply(db, store, ApplyManifest(run.policy, run.get_cutoff()), options)
                previews[number] = planned
                store_creation += _find_store_creation(planned)

        store_creation = AssumedChanges()
        for run, preview in zip(runs, previews):
            with suppress(DatabaseSkipped), run.connect() as (db, store):
                options = self._complete_options(db, run).assuming(store_creation)
                goal = ObservedManifest(run.policy, run.get_cutoff(), self.request.policies, report=options.report)
                outcome = self._run_after_preview(db, store, run, goal, options, preview)
                self._render(db, store, run, goal, outcome)
                store_creation += _find_store_creation(outcome)

    def _run_after_preview(
        self,
        db: Database,
        store: Store,
        run: DatabaseRun,
        goal: ApplyManifest,
        options: Options,
        preview: Outcome | None,
    ) -> Outcome:
        if preview is None:
            return run.run_main(db, store, goal, options)

        # The first database has changed the shared roles since the preview, so the digest no longer applies.
        previewed = describe_for_approval(preview, preview.plan.state_changes)
        if options.guards.requires_approval:
            options = options.with_guards(saved_plans=(previewed,))
        if overrides_guards(preview, options):
            options = options.with_guards(overriding_plans=(previewed,))
        outcome = run.run_main(db, store, goal, options.with_planning(selection=Selection.ALL))

        is_first = run.options.planning.selection is Selection.ALL
        as_previewed = list_to_approve(outcome.sql, outcome.statements) == previewed["sql"]
        if is_first or not as_previewed:
            return outcome
        # Only the preview shows how the changes to the shared roles affect this database.
        digest = compute_digest(
            outcome.server,
            options.planning.policy,
            outcome.sql,
            outcome.statements,
            preview.impact.digest,
            outcome.plan.state_changes,
            outcome.plan.changes,
        )
        return replace(outcome, impact=preview.impact, digest=digest)

    def _revoke_expired_everywhere(self, runs: Sequence[DatabaseRun]) -> None:
        """Revoke expired access in every available database, and only then raise the first failure, if any.

        The first available database handles the roles and memberships, and sets the cutoff time for the others.
        """
        first = None
        failures = []
        for run in runs:
            if first is not None:
                self._follow(run, first)
            try:
                with run.connect() as (db, store):
                    self._enforce_expiries(db, store, run)
            except DatabaseSkipped:
                continue
            except Failure as failure:
                failures.append(failure)
            else:
                first = first or run
        if failures:
            raise failures[0]

    def _follow(self, run: DatabaseRun, first: DatabaseRun) -> None:
        """Make a run leave the roles and memberships to the first database, and share its cutoff time."""
        run.cutoff = first.cutoff
        run.options = run.options.with_planning(selection=Selection.DATABASE_ONLY)
        if self.request.check_mode:
            run.options = run.options.assuming(_assume_cluster_wide(first.preliminary))

    def _enforce_expiries(self, db: Database, store: Store, run: DatabaseRun) -> None:
        """Terminate the sessions that have outlasted earlier expiries, and revoke the access that has expired since.

        Raises:
            Failure: The server cannot be used, or the mode is ``expired_only`` and the store cannot be read.
        """
        planning = run.options.planning
        only_revokes = planning.policy.mode == "expired_only"
        records = assume_closed(store.read(), planning.assumed.state_changes)
        if only_revokes and records.status.read_problem is not None:
            raise as_failure([records.status.read_problem])
        if only_revokes and not records.status.exists:
            db.report(
                Finding.warning(
                    "state_store_missing",
                    f'database "{records.status.database}" has no state store, so no expiries are recorded there',
                )
            )
        overdue = [name for name in records.overdue_databases if name not in self.request.policies]
        if overdue and not only_revokes:
            db.report(
                Finding.warning(
                    "expiry_overdue",
                    f"expired privileges remain in other databases: {join_names(overdue)}",
                    objects=overdue,
                )
            )

        due = find_due(records, run.get_cutoff())
        if planning.selection is Selection.DATABASE_ONLY:
            due = [record for record in select(due, Expiry) if record.subject.is_privilege]
        else:
            run.terminate_remaining_sessions(db, records.revocations)
        run.revoke(db, store, due)
        if only_revokes and planning.selection is Selection.ALL:
            for name in overdue:
                self._revoke_expired_in(name, run)

    def _revoke_expired_in(self, name: str, first: DatabaseRun) -> None:
        """Revoke expired privileges in a database that the task does not name. A failure is postponed to the end."""
        run = DatabaseRun(self, name, first.options)
        self._follow(run, first)
        try:
            with suppress(DatabaseSkipped), run.connect() as (db, store):
                if run.database != name:
                    raise Failure("connection_failed", f'the connection leads to database "{run.database}"')
                try:
                    self._enforce_expiries(db, store, run)
                finally:
                    if run.preliminary:
                        run.result = DatabaseResult(db, run.preliminary, (), diff=self.request.diff).values
                        # A caller may be iterating over the list.
                        self.runs = [*self.runs, run]
        except Failure as failure:
            self.journal.signals.resume()  # Raises if the failure came from a signal.
            run.problems += failure.as_problems()
        for problem in run.problems:
            first.problems.append(replace(problem, message=f'database "{name}": {problem.message}'))
        run.problems = []

    def _disable_removed_users(self, run: DatabaseRun) -> None:
        """Remove LOGIN from removed directory users after a guard has stopped the plan, as check mode announces.

        Otherwise, one disputed name in the directory would block all offboarding. The users keep their memberships
        until the plan is applied, because their views can depend on them.
        """
        mode = run.options.planning.policy.mode
        if not run.policy.directory_groups or mode in ("additive", "expired_only"):
            return
        try:
            with run.connect() as (db, store):
                goal = DisableRemovedUsers(run.policy, run.get_cutoff())
                outcome = reconcile_with_retries(db, store, goal, without_approval(run.options, mode))
                run.add_preliminary(db, outcome)
                run.problems += outcome.unrevoked
        except Failure as failure:
            run.problems += failure.as_problems()

    def _complete_options(self, db: Database, run: DatabaseRun) -> Options:
        """Return a run's options, with those that depend on the connection."""
        saved = find_saved_plans(self.params, run.database)
        # The saved form of a reviewer's plan also says what the apply may add to it.
        by_digest = {plan["digest"]: plan for plan in saved or ()}
        approved = tuple(by_digest.get(digest, {"digest": digest}) for digest in self.request.approved_digests)
        options = run.options.with_guards(saved_plans=saved, overriding_plans=approved)
        if db.settings.plan_for is not None:
            # A reviewer cannot compare passwords, and changing one needs no approval.
            options = options.with_planning(passwords=replace(options.planning.passwords, update="on_create"))
        if is_private(db.connection):
            options = options.with_planning(passwords=replace(options.planning.passwords, cleartext=True))
        return options

    def _render(self, db: Database, store: Store, run: DatabaseRun, goal: ObservedManifest, outcome: Outcome) -> None:
        """Set the database's result, and collect its report data."""
        options = run.options
        if run.policy.is_empty and options.planning.policy.mode != "expired_only":
            # An undefined variable must not look like a database without drift.
            db.report(Finding.warning("manifest_empty", "the manifest is empty, so this run manages nothing"))

        history = self._read_history(store, run, outcome)
        result = DatabaseResult(db, [*run.preliminary, outcome], run.problems, usage=goal.usage, diff=self.request.diff)
        result.add_temporary_access()
        run.result = result.values

        if not options.report:
            return
        try:
            content = build_report(
                outcome,
                run.policy,
                goal.overview,
                goal.usage,
                mode=options.planning.policy.mode,
                check_mode=self.request.check_mode,
                address=db.address,
                leaks=self.journal.redactor.leaks,
                summary_rows=result.list_all_rows(),
                history=history,
                has_expired_access=any(earlier.sql for earlier in run.preliminary),
            )
        except Exception as bug:
            failure = internal_failure(bug, "The reports in output_dir are missing or out of date. ")
            # A failed report must not prevent changes to the other databases, so the task fails only at the end.
            self._report_failure = failure
            run.problems += failure.as_problems()
        else:
            self.reports.append(ReportData(outcome.server.database, db.address, content))

    def _read_history(self, store: Store, run: DatabaseRun, outcome: Outcome) -> Sequence[Any]:
        if not run.options.report or outcome.records.status.read_problem is not None:
            return ()
        try:
            return store.read_history()
        except Failure as failure:
            # The plan is committed, so the result must still report it.
            run.problems += failure.as_problems()
            return ()


def _find_store_creation(outcome: Outcome) -> AssumedChanges:
    return AssumedChanges(state_changes=tuple(select(outcome.plan.state_changes, CreateStore)))


def _assume_cluster_wide(outcomes: Sequence[Outcome]) -> AssumedChanges:
    """Return the part of planned expiry transactions that other databases see."""
    assumed = assume_committed(outcomes)
    changes = tuple(change for change in assumed.changes if change.cluster_wide)
    sql = tuple(statement.text for statement in compose_statements(changes, {}, version=0))
    return replace(assumed, changes=changes, sql=sql)
