# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""The parts of a task's output that survive rollbacks, retries and failures."""

from __future__ import annotations

from ..common.escaping import escape_invisible
from ..common.findings import Finding
from ..common.redaction import Redactor
from ..model.scripts import Script, UndoLog
from .activity import Activity
from .capacity import LockBudget, Slots
from .signals import Signals


class Journal:
    """Collects findings and scripts for the whole task, across all of its connections.

    Args:
        redactor: Keeps the task's secrets out of its output.
        undo_log: Makes sure that an undo script is on the controller's disk before its plan is committed.

    Attributes:
        redactor: As above.
        undo_log: As above.
        activity: What the task is doing at this moment.
        signals: Decides when a signal may interrupt the task.
        lock_budget: Limits the locks that the task's plans hold at the same time.
        slots: Limits the observers, if this is the journal of a visit.
        findings: The findings so far, except for those of a failure.
        terminated_roles: The OIDs of the roles that have had a session terminated.
        scripts: The plan scripts and undo scripts for ``output_dir``, in the order in which they were composed.
    """

    def __init__(self, redactor: Redactor, undo_log: UndoLog) -> None:
        self.redactor = redactor
        self.undo_log = undo_log
        self.activity = Activity()
        self.signals = Signals()
        self.lock_budget = LockBudget()
        self.slots = Slots()
        self.findings: list[Finding] = []
        self.terminated_roles: set[int] = set()
        self.scripts: list[Script] = []

    def fork(self) -> Journal:
        """Return an empty journal for another thread, which has the same secrets, signals and lock budget."""
        forked = Journal(self.redactor, self.undo_log)
        forked.signals = self.signals.fork()
        forked.lock_budget = self.lock_budget
        return forked

    def merge(self, forked: Journal) -> None:
        """Add the contents of a journal whose thread has finished with it."""
        self.findings += forked.findings
        self.terminated_roles |= forked.terminated_roles
        self.scripts += forked.scripts

    def enter_database(self, name: str, phase: str) -> None:
        """Name a database in progress reports, with secrets masked as in warnings."""
        self.activity.enter_database(escape_invisible(self.redactor.mask_leaks(name)), phase)
