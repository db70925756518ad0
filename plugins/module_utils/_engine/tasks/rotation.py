# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Rotate passwords after a plan has been refused or, in check mode, announce that an apply would."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from ..common.display_names import pluralize
from ..common.error_codes import Trait, has_trait
from ..common.failure import Failure, as_failure
from ..common.findings import INSUFFICIENT_PRIVILEGE, Finding, join_names
from ..common.problem_summary import join_problems
from ..db.database import Database
from ..db.journal import Journal
from ..model.changes import select_sent_passwords
from ..model.options import Mode, Options
from ..output.outcome import Outcome
from ..reconcile.expire import without_approval
from ..reconcile.retries import reconcile_with_retries
from ..reconcile.rotate import RotatePasswords
from ..reconcile.validate.approval import matches_any
from ..store.store import Store
from .database_run import assume_committed
from .manifest_run import ManifestRun


def is_refusal(failure: Failure) -> bool:
    """Return whether a failure only rejects the plan, and says nothing against the manifest or the server."""
    codes = (failure.code, *(each.code for each in failure.problems))
    return failure.sqlstate is None and all(has_trait(code, Trait.REFUSAL) for code in codes)


class Rotation:
    """Sets the passwords that need no approval, in a transaction of its own. Check mode only names their logins.

    Args:
        run: The run that manages the roles. The committed transaction becomes one of its preliminary ones.
        name: The name under which its plans are saved.
        journal: The task's journal.
        reported: The problems that the task reports anyway. Any other that prevents a rotation becomes a warning.
    """

    def __init__(self, run: ManifestRun, name: str, journal: Journal, reported: Sequence[Finding]) -> None:
        self._run = run
        self._name = name
        self._journal = journal
        self._reported = {problem.message for problem in reported}

    def perform(self) -> None:
        """Connect, and rotate or announce.

        Raises:
            Failure: The outcome of the commit is unknown.
        """
        run = self._run
        try:
            with run.connect() as (db, store):
                options = run.complete_options(db, self._name)
                # A check that has made a plan replaces the saved ones.
                if run.main is None:
                    _check_approved_cluster(run, options)
                outcome = self._attempt(db, store, options)
                if outcome.changed and options.mode.is_check_mode:
                    _announce(db, outcome)
                elif outcome.changed:
                    run.add_preliminary(db, outcome)
                    run.problems += outcome.unrevoked
        except Failure as failure:
            if failure.code == "outcome_unknown":
                raise
            self._warn(failure)

    def _attempt(self, db: Database, store: Store, options: Options) -> Outcome:
        """Run or preview the transaction, if necessary without the logins that the admin login cannot alter."""
        run = self._run
        options = without_approval(options, options.planning.policy.mode)
        if options.mode.is_check_mode:
            options = replace(options, mode=Mode.PREVIEW).assuming(assume_committed(run.preliminary))
        keyed = options.planning.passwords.keyed
        goal = RotatePasswords(run.policy, run.get_cutoff(), keyed=keyed)
        try:
            return reconcile_with_retries(db, store, goal, options)
        except Failure as failure:
            denied = {each.role for each in failure.problems if each.code == INSUFFICIENT_PRIVILEGE}
            if denied.isdisjoint(goal.policy.roles):
                raise
            self._warn(failure)
        others = {name: role for name, role in run.policy.roles.items() if name not in denied}
        goal = RotatePasswords(replace(run.policy, roles=others), run.get_cutoff(), keyed=keyed)
        return reconcile_with_retries(db, store, goal, options)

    def _warn(self, failure: Failure) -> None:
        if failure.sqlstate is not None:
            failure = failure.masked(self._journal.redactor.mask_secrets)
        # The suggested SQL is composed for the whole plan, so these problems must not refer to it.
        problems = [
            replace(problem, hint=None) if problem.remedy.steps else problem
            for problem in failure.as_problems()
            if problem.message not in self._reported
        ]
        if problems:
            message = f"passwords cannot be rotated without the rest of the plan: {join_problems(problems)}"
            self._journal.findings.append(Finding.warning("rotation_delayed", message))


def _check_approved_cluster(run: ManifestRun, options: Options) -> None:
    """Raise Failure if the task's approvals may all be for another cluster, because its passwords would be too."""
    guards = options.guards
    approvals = (*(guards.saved_plans or ()), *guards.guard_approvals)
    # Connecting has verified the expected identifier.
    if not approvals or guards.expected_system_identifier is not None:
        return
    # A digest covers the system identifier, but does not reveal it.
    if run.planned is not None and matches_any(run.planned, approvals, options.planning.policy):
        return
    saved = {str(plan["system_identifier"] or "") for plan in approvals if "system_identifier" in plan}
    identifier = run.get_identity().system_identifier
    if not saved:
        message = "the approved digest is not that of this plan, so it may be for another cluster"
        hint = "If the cluster is the right one, set expected_system_identifier, or approve its current plan."
    elif identifier and saved.isdisjoint({"", identifier}):
        message = "the saved plan is for another cluster"
        hint = "Check login_host. If the cluster is the right one, run with --check to save a plan for it."
    else:
        return
    raise as_failure([Finding(message=message, hint=hint, code="wrong_cluster")])


def _announce(db: Database, outcome: Outcome) -> None:
    logins = [change.role.name for change in select_sent_passwords(outcome.plan.changes)]
    passwords = f"the {pluralize('password', len(logins))} of {join_names(logins)}"
    message = f"an apply that is refused or stopped would still set {passwords}"
    db.report(Finding.warning("rotation_proceeds", message, roles=logins))
