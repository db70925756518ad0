# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""The pipeline: reconcile one database in one transaction."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import ExitStack

from ..common.failure import Failure
from ..db.database import Database
from ..db.send import run_plan
from ..db.transaction import Transaction
from ..model.changes import Change
from ..model.options import Mode, Options
from ..output.outcome import Outcome
from ..store.store import Store
from .apply.commit import commit_plan
from .apply.statements import apply_plan
from .apply.verify import verify_plan
from .goals import Goal
from .inspect.database import inspect_database
from .planning import compose_outcome, plan_changes
from .progress import Progress
from .scripts import record_scripts, saving_undo_script
from .validate.assessment import assess_plan
from .validate.closed_access import assess_closed_access
from .validate.verdict import validate_plan


def reconcile(db: Database, store: Store, goal: Goal, options: Options, progress: Progress) -> Outcome:
    """Plan the changes that reach a goal and, depending on the mode, apply and commit them.

    Args:
        db: The managed database. It must not have an open transaction.
        store: The cluster's state store.
        goal: Supplies the desired state and the changes to the store.
        options: The mode, the planner's options and the guards.
        progress: Receives the phases and the commits in other databases. Retries share one instance.

    Returns:
        The outcome, even if the plan is rejected. The caller decides whether its findings fail the task.

    Raises:
        Failure: The transaction was not committed, or its outcome is unknown. ``progress`` lists any commits in other
            databases.
    """
    # Probing first means that a run without a store never has two open transactions, so one pooled connection suffices.
    store.probe()
    progress.start("begin")
    progress.activity.expect_statements(0)
    db.journal.signals.resume()

    # The reservation ends last, because the server keeps the locks until the transaction has ended.
    with ExitStack() as reservation, db.transaction(read_only=not options.mode.writes) as transaction:
        assumed = _establish_starting_point(db, transaction, goal, options, progress)
        inspection = inspect_database(db, store, goal, assumed, options, progress)
        proposal = plan_changes(db, store, goal, inspection, options, progress)
        assessment = assess_plan(db, goal, inspection, proposal.decision, options, progress)
        if goal.checks_closed_access:
            assess_closed_access(db.connection, proposal, assessment, options)
        assessment.open_access = goal.select_open_access(assessment.open_access)
        assessment.warnings += goal.list_warnings(db, proposal, assessment.access, options)

        goal.observe(db, proposal, assessment.access, progress)
        outcome = compose_outcome(db, proposal, assessment, options, progress)
        locks = sum(each.total for each in outcome.locks.values())
        budget = outcome.server.lock_table.budget
        if goal.is_divisible and locks > budget:
            raise Failure("too_many_locks", f"the plan takes about {locks} locks, and has to be divided")
        outcome = validate_plan(db, goal, proposal, assessment, outcome, options, progress)
        record_scripts(db, proposal, outcome, options, progress)
        if not options.mode.writes or outcome.verdict.blocking or not outcome.changed:
            return outcome

        progress.start("lock_budget")
        reservation.enter_context(db.journal.lock_budget.reserve(locks, budget, db.journal.signals))
        with saving_undo_script(db, proposal, outcome, options):
            outcome = apply_plan(db, proposal, outcome, progress)
            outcome = verify_plan(db, goal, proposal, assessment, outcome, progress)
        if options.mode is Mode.TRIAL_APPLY:
            return outcome  # Leaving the block rolls back.

        return commit_plan(db, store, goal, proposal, outcome, options, progress)


def _establish_starting_point(
    db: Database, transaction: Transaction, goal: Goal, options: Options, progress: Progress
) -> Sequence[Change]:
    """Wait for other runs, and return the uncommitted changes that the snapshot has to simulate."""
    assumed = options.planning.assumed
    if not options.mode.writes:
        return assumed.changes
    goal.wait_for_other_runs(db, progress)
    if not transaction.is_writable():
        return assumed.changes
    if assumed.sql:
        # A trial apply has rolled back its expiry plan, but its main plan builds on it.
        run_plan(db.connection, assumed.sql, {})
    return ()
