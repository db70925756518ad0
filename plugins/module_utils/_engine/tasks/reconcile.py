# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""The ``pg_role_reconcile`` task, for one database or several."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace
from typing import TYPE_CHECKING, Any

from ..analysis.guards.limits import check_member_removals
from ..catalog.databases import list_databases, list_undeclared
from ..common.display_names import pluralize
from ..common.escaping import escape_invisible
from ..common.failure import Cause, Failure, as_failure
from ..common.findings import FINGERPRINT_KEY_MISSING, MANIFEST_INVALID, Finding, join_names
from ..db.driver_check import require_psycopg
from ..db.errors import errors_as_failures
from ..model.changes import select_sent_passwords
from ..model.parts import CLUSTER
from ..model.policy import Policy
from ..output.outcome import Outcome
from ..planner.diff.roles.passwords import get_declared_passwords
from ..reconcile.validate.approval import has_changes_to_approve
from .manifest_run import ManifestRun
from .options import make_options
from .results import combine_results, compute_totals, make_facts
from .rotation import Rotation, is_refusal
from .specs.reconcile import RECONCILE_OPTIONS
from .writing_task import WritingTask

if TYPE_CHECKING:
    from .cluster_run import ClusterRun


class ReconcileTask(WritingTask):
    """Revokes expired access, and then makes each database match its manifest."""

    SPEC = RECONCILE_OPTIONS

    #: The runs that do not belong to ``_cluster``.
    _own_runs: Sequence[ManifestRun] = ()
    _cluster: ClusterRun | None = None

    @property
    def runs(self) -> Sequence[ManifestRun]:
        return self._own_runs if self._cluster is None else [*self._own_runs, *self._cluster.runs]

    def make_changes(self) -> None:
        options = make_options(self.request, self.params)
        policies = self.request.policies
        name = CLUSTER if CLUSTER in policies else next(iter(policies))
        require_psycopg(self.request.runs_on)

        try:
            if name == CLUSTER:
                from .cluster_run import ClusterRun

                self._cluster = ClusterRun(self, options)
                self._cluster.reconcile()
            else:
                self._reconcile_one(ManifestRun(self, name, options))
        except Failure as failure:
            if not self.request.check_mode:
                self._remove_access_despite(failure)
            self._rotate_despite(failure)
            raise
        # Unlike an apply, check mode does not fail for the problems of its runs.
        for run in self.runs:
            if run.report_failure is not None and self.request.check_mode:
                raise run.report_failure
        self._require_fingerprint_key()
        if self.request.directory is not None:
            self._report_waiting_changes(self.request.directory)
        if self.request.check_mode:
            self._announce_rotation()
        elif not (self.runs[0].only_revokes or self.runs[0].policy.directory_groups):
            self._warn_about_skipped_passwords()

    def _report_waiting_changes(self, directory: Policy) -> None:
        """Plan the whole manifest once a scheduled sync is finished, so that nothing in it can delay that.

        Raises:
            Failure: The directory maps a group that does not exist.
        """
        from .waiting_changes import require_mapped_groups, warn_about_waiting_changes

        own = self._list_main_outcomes()
        require_mapped_groups(directory, self.runs[0].policy, own[0], applied=not self.request.check_mode)

        check = ReconcileTask(replace(self.request, check_mode=True, diff=False, report=False, directory=None))
        check.params = {**self.params, "update_password": "on_create"}
        check.journal.signals = self.journal.signals
        failure = None
        try:
            with errors_as_failures():
                check.perform()
        except Failure as error:
            failure = error.masked(check.journal.redactor.mask_secrets)
        whole = check._list_main_outcomes()
        uncommitted = own if self.request.check_mode else []
        self.journal.findings += warn_about_waiting_changes(whole, uncommitted, check.journal.findings, failure)

    def _list_main_outcomes(self) -> list[Outcome]:
        return [run.main for run in self.runs if run.main is not None]

    def _warn_about_skipped_passwords(self) -> None:
        """Warn if the task has no ``passwords``, so that "no changes" does not pass for a rotation."""
        main = self.runs[0].main
        roles = () if main is None else main.desired.roles.values()
        names = sorted(
            role.name
            for role in roles
            if role.managed_password and not (role.password or role.expired or role.login_disabled)
        )
        if names:
            message = f"logins with managed_password were skipped, because passwords is not set: {join_names(names)}"
            hint = "To set or rotate their passwords, pass the option or the variable passwords."
            self.journal.findings.append(Finding.warning("passwords_skipped", message, roles=names, hint=hint))

    def _require_fingerprint_key(self) -> None:
        """Raise Failure if check mode could not compare the passwords, and list the other prerequisites with it."""
        outcomes = [each for each in self._list_main_outcomes() if each.verdict.problems]
        if not any(problem.code == FINGERPRINT_KEY_MISSING for each in outcomes for problem in each.verdict.problems):
            return
        problems = [problem for outcome in outcomes for problem in outcome.verdict.problems]
        raise as_failure(problems, code=FINGERPRINT_KEY_MISSING)

    def build_result(self) -> dict[str, Any]:
        if not self.runs:
            return {}
        first = self.runs[0]
        results = [*filter(None, [first.result]), *(each.values for each in first.visited)]
        if self._cluster is not None and first.rendered is not None:
            result = self._cluster.build_result()
        elif not results:
            return {}
        elif first.visited or "" not in self.request.policies:
            summary = [line for each in results for line in each["summary"]]
            result = combine_results({**results[0], **compute_totals(results)}, results, summary)
        else:
            result = dict(results[0])
        if "" not in self.request.policies:
            result["complete"] = next(iter(self.request.policies.values())).complete
        result["scope"] = self._describe_scope(result)
        if self.params["facts"]:
            result["ansible_facts"] = make_facts(result)
        return result

    def _describe_scope(self, result: dict[str, Any]) -> str:
        """Return the ``scope`` return value, from the task's options and manifests alone."""
        policies = self.request.policies.values()
        names = list(result.get("databases") or [result["server"]["database"]])
        databases = f"{pluralize('database', len(names))} {join_names(names)}"
        text = f"the declared roles and grants and the listed schemas, in {databases}"
        if result.get("complete"):
            text = f"the whole cluster, with {databases}"
        mode = self.params["reconciliation_mode"]
        limits = {
            "reconciliation_mode": [] if mode == "authoritative" else [mode],
            "exclude_databases": self.params["exclude_databases"] or (),
            "ignore_roles": [pattern for each in policies for pattern in each.ignore_roles],
            "ignore_schemas": [pattern for each in policies for pattern in each.ignore_schemas],
            "overrides": [name for each in policies for name, role in each.roles.items() if role.additive],
        }
        stated = [f"{name}: {', '.join(sorted(set(values)))}" for name, values in limits.items() if values]
        return escape_invisible(f"{text} ({'; '.join(stated)})" if stated else text)

    def _reconcile_one(self, run: ManifestRun) -> None:
        self._own_runs = [run]
        with run.connect() as (db, store):
            run.handle_overdue(db, store, run.enforce_expiries(db, store))
            options = run.complete_options(db, run.database)
            goal = run.make_goal([run.database], report=options.report)
            if "" in self.request.policies:
                outcome = run.run_main(db, store, goal, options)
            else:
                # With the databases option, the task is for a cluster even if it needs only one transaction.
                with db.read_only():
                    others = list_undeclared(list_databases(db.connection), [run.database], ())
                outcome = run.accept(db, run.note_undeclared(run.attempt(db, store, goal, options), others))
            run.warn_if_empty(db)
            run.render(db, store, goal, outcome)

    def _is_held_by_must(self, failure: Failure) -> bool:
        """Return whether only assertions with ``must`` keep a plan's removals of members from being applied."""
        sources = {each.source for policy in self.request.policies.values() for each in policy.requirements}
        reasons = {(problem.code, problem.path in sources) for problem in failure.problems}
        outcome = self.runs[0].planned
        if reasons != {("assertion_failed", True)} or self.params["plan"] is not None or outcome is None:
            return False
        # A refused plan has not reached the limit that protects against an incomplete directory.
        limit = self.runs[0].options.guards.max_member_removals
        return not check_member_removals(outcome.plan, outcome.snapshot, outcome.desired, limit)

    def _remove_access_despite(self, failure: Failure) -> None:
        """After a failed apply, still disable removed directory users or revoke expired access."""
        first = self.runs[0]
        if {problem.code for problem in failure.problems} == {"unsafe_plan"} or self._is_held_by_must(failure):
            first.disable_removed_users()
        elif first.only_revokes and first.result is None and failure.code != MANIFEST_INVALID:
            # The owner of login_db can make it unreachable, which must not prolong access anywhere else.
            self.journal.signals.resume()  # Raises if the failure came from a signal.
            run = ManifestRun(self, self.params["state_db"], first.options)
            run.visited = first.visited
            self._own_runs = [run, *self._own_runs]
            with suppress(Failure), run.connect() as (db, store):
                run.handle_overdue(db, store, run.enforce_expiries(db, store))

    def _rotate_despite(self, failure: Failure) -> None:
        """After a refused plan, still set the passwords that need no approval. Check mode announces that."""
        first = self.runs[0]
        is_refused = is_refusal(failure) or failure.cause is Cause.MISSING_DATABASE
        # Once the main transaction is committed, so are the passwords.
        if is_refused and first.identity is not None and first.main is None and get_declared_passwords(first.policy):
            self._rotate(failure.problems)

    def _announce_rotation(self) -> None:
        """In check mode, name the passwords that an apply would set although it can be refused."""
        outcomes = self._list_main_outcomes()
        if not (outcomes and select_sent_passwords(outcomes[0].plan.changes)):
            return
        problems = [problem for each in outcomes for problem in (*each.verdict.problems, *each.verdict.stops)]
        needs_approval = self.params["plan"] is not None and any(map(has_changes_to_approve, outcomes))
        if problems or needs_approval or (self._cluster is not None and self._cluster.would_stop):
            self._rotate(problems)

    def _rotate(self, reported: Sequence[Finding]) -> None:
        first = self.runs[0]
        if self._cluster is None:
            Rotation(first, first.database, self.journal, reported).perform()
        elif not self._cluster.has_invalid_manifest:
            Rotation(first, CLUSTER, self.journal, reported).perform()
