# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""The base class of the tasks that change a database or the state store."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress
from typing import Any

from ..common.failure import Failure, as_failure
from ..common.findings import Finding
from ..common.grouping import select
from ..model.changes import CreateRole
from .database_run import DatabaseRun, DatabaseSkipped
from .results import describe_partial_failure
from .task import Task


class WritingTask(Task):
    """A task that reports everything it has committed, even if it fails afterward.

    Subclasses implement ``runs``, ``make_changes`` and ``build_result``.
    """

    #: Whether every database was finished, and the task fails only because of problems that it postponed.
    _finished = False

    @property
    def writes(self) -> bool:
        return not self.request.check_mode or bool(self.params.get("trial_apply"))

    @property
    def runs(self) -> Sequence[DatabaseRun]:
        """The runs of the task's databases so far. ``make_changes`` must add each one before it connects."""
        raise NotImplementedError

    def make_changes(self) -> None:
        """Run the task's transactions, and set the result of each database.

        Raises:
            Failure: The task cannot continue. Other problems go into ``DatabaseRun.problems``.
            DatabaseSkipped: In check mode, the task's only database does not exist.
        """
        raise NotImplementedError

    def perform(self) -> None:
        for policy in self.request.policies.values():
            self.journal.redactor.allow(policy.named_roles.keys)
        with suppress(DatabaseSkipped):
            self.make_changes()
        self._finished = True
        problems = self._list_problems()
        if problems and not self.request.check_mode:
            raise as_failure(problems).with_lines(self.runs[0].policy.line_numbers)

    def list_created_roles(self) -> set[str]:
        outcomes = [] if self.request.check_mode else [run.main for run in self.runs if run.main]
        return {change.role.name for each in outcomes for change in select(each.plan.changes, CreateRole)}

    def build_failed_result(self, failure: Failure) -> dict[str, Any]:
        completed = self.build_result()
        if not self._finished:
            failure = failure.with_problems(self._list_problems())
        return describe_partial_failure(
            failure,
            self.commits.list_commits(),
            completed,
            self.journal.redactor,
            has_unfinished_part=any(run.result is None for run in self.runs),
            is_postponed=self._finished,
        )

    def _list_problems(self) -> list[Finding]:
        problems = []
        for run in self.runs:
            problems += run.problems
        return problems
