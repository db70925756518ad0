# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Retry the pipeline after conflicts with other sessions, and turn rejected plans into failures."""

from __future__ import annotations

from collections.abc import Callable, Sequence

from ..common.error_codes import Trait, has_trait
from ..common.failure import Failure, as_failure, internal_failure
from ..db.blockers import name_read_blockers
from ..db.database import Database
from ..db.send import as_server_error, concurrent_update, is_presumed_conflict
from ..db.signals import Interrupted
from ..model.options import Options
from ..output.outcome import Outcome
from ..store.store import Store
from .goals import Goal
from .pipeline import reconcile
from .progress import Progress
from .validate.approval import list_stops
from .validate.verdict import READ_ONLY_SERVER

MAX_ATTEMPTS = 3


def reconcile_with_retries(
    db: Database, store: Store, goal: Goal, options: Options, observe: Callable[[Outcome], None] = lambda _outcome: None
) -> Outcome:
    """Reconcile one database, starting over if another session changes the same objects.

    Args:
        observe: Receives the outcome, even that of a rejected plan.

    Returns:
        The outcome of the committed plan or, in check mode, of the plan to show. The preview of a cluster part is
        returned despite its errors, so that the task can add those of the databases.

    Raises:
        Failure: The plan was rejected or failed. Nothing is committed, except as the failure itself reports.
    """
    progress = Progress(db.journal.activity)
    try:
        outcome = _retry(db, store, goal, options, progress)
        observe(outcome)
        _raise_if_rejected(outcome, options)
    except Failure as failure:
        raise progress.add_commits_to(failure) from None
    except Interrupted as interrupted:
        raise progress.add_commits_to(interrupted.failure) from None
    except Exception as bug:
        if not progress.sql:
            raise
        # Even a bug must not hide the commits in other databases.
        raise progress.add_commits_to(internal_failure(bug, "")) from None
    progress.activity.phase = "result"
    return outcome


def _retry(db: Database, store: Store, goal: Goal, options: Options, progress: Progress) -> Outcome:
    failures: list[Failure] = []
    while len(failures) < MAX_ATTEMPTS:
        try:
            return reconcile(db, store, goal, options, progress)
        except Failure as failure:
            if db.connection.closed or not has_trait(failure.code, Trait.RETRYABLE):
                raise name_read_blockers(failure, db) from None
            failures.append(failure)
    raise _attribute_failure(failures)


def _attribute_failure(failures: Sequence[Failure]) -> Failure:
    """Return the failure for all attempts. It blames another session unless the same problem has recurred."""
    *_earlier, previous, last = failures
    # Only an error from a function, such as that of an event trigger, has a context. Its message can vary.
    errors = {(each.statement, each.sqlstate, "" if each.context else each.message) for each in failures}
    if is_presumed_conflict(last) and len(errors) == 1:
        return as_server_error(last)
    if last.code != "not_converged":
        return last
    if (previous.code, previous.plan, previous.problems) == (last.code, last.plan, last.problems):
        return last
    return concurrent_update(last.problems[0].message, problems=last.problems, plan=last.plan)


def _raise_if_rejected(outcome: Outcome, options: Options) -> None:
    verdict = outcome.verdict
    if verdict.errors and options.part is not None and options.part.previews_cluster:
        return
    if verdict.errors:
        raise as_failure(verdict.errors, plan=list(outcome.sql) or None)
    if verdict.stops and not options.mode.is_check_mode:
        raise as_failure(list_stops(outcome, options), plan=list(outcome.sql))
    # Check mode must not save a plan that can never be applied. A plan from a standby can be applied on the primary.
    limits = [limit for limit in verdict.limits if limit.code != READ_ONLY_SERVER]
    if limits and options.guards.requires_approval:
        raise as_failure(limits, plan=list(outcome.sql))
