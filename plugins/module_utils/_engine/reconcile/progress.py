# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Track what a transaction and its retries have done so far."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, field

from ..analysis.warnings.roles import warn_about_drop_owned
from ..common.failure import Failure
from ..common.findings import Finding
from ..db.activity import Activity
from ..model.changes import Change


@dataclass
class Progress:
    """The current phase, and the commits in other databases, which a retry does not undo.

    Attributes:
        activity: Receives each phase, for progress reports.
        databases: The other databases in which REASSIGN OWNED and DROP OWNED are committed.
        changes: The changes committed there.
        sql: The statements committed there.
        warnings: The warnings about those commits.
        planned_sql: The statements of the latest plan, preceded by ``sql``.
    """

    activity: Activity = field(default_factory=Activity)
    databases: list[str] = field(default_factory=list)
    changes: list[Change] = field(default_factory=list)
    sql: list[str] = field(default_factory=list)
    warnings: list[Finding] = field(default_factory=list)
    planned_sql: list[str] = field(default_factory=list)

    def start(self, phase: str) -> None:
        """Report that the transaction has reached a phase."""
        self.activity.phase = phase

    def add_commit(
        self, database: str, changes: Sequence[Change], sql: Sequence[str], warnings: Sequence[Finding]
    ) -> None:
        """Record a commit in another database."""
        if database not in self.databases:
            self.databases.append(database)
        self.changes += changes
        self.sql += sql
        self.warnings += warn_about_drop_owned(changes)
        self.warnings += warnings

    def add_commits_to(self, failure: Failure) -> Failure:
        """Return the failure as ``partially_applied`` if anything is committed, and unchanged otherwise."""
        if not self.sql:
            return failure
        return failure.partially_applied(self.databases, self.sql, self.planned_sql)
