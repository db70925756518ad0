# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Keep track of what a run has done, and of the time that it took."""

from __future__ import annotations

import time
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from datetime import datetime

from ..common.failure import Failure
from ..common.problems import Problem
from ..explain.model import Explanation
from ..explain.overview import AccessOverview
from ..model.changes import Change, Plan
from ..model.desired_state import TemporaryMembership
from ..model.records import Records
from ..model.snapshot import Server, Snapshot
from ..model.statement import Statement
from ..planner.diff.warnings import swept_away
from ..summary.impact import Impact
from ..summary.lines import EventLine
from ..usage.report import UsageReport


@dataclass(frozen=True)
class RunResult:
    """What a run did or would do. ``own``: whether it changes the connected database. ``explained``: the answer to the
    option ``explain``. ``survey`` and ``behind``: the access of all roles, and the statements with their changes, for
    ``report_file``. ``impact``: who loses and gains what. ``guards``: why the plan needs an approval. ``ended``: lines
    whose time is over. ``ends``: when other lines end. ``after``: the state with the plan's roles and schemas.
    ``usage``: what statements have used, if an override keeps anything. ``loans``: what is lent, or was until now.
    ``records``: the state store before the plan. ``unended``: why the task fails although the plan is committed.
    """

    plan: Plan
    sql: tuple[str, ...]
    server: Server
    state: Snapshot
    session_role: str | None = None
    warnings: tuple[str, ...] = ()
    timings: Mapping[str, float] = field(default_factory=dict)
    own: bool = False
    explained: tuple[Explanation, ...] | None = None
    survey: AccessOverview | None = None
    behind: tuple[Statement, ...] = ()
    impact: Impact = field(default_factory=Impact)
    guards: tuple[Problem, ...] = ()
    ended: tuple[str, ...] = ()
    ends: Mapping[str, datetime] = field(default_factory=dict)
    after: Snapshot | None = None
    usage: UsageReport | None = None
    loans: tuple[TemporaryMembership, ...] = ()
    records: Records = field(default_factory=Records)
    unrevoked: tuple[Problem, ...] = ()
    #: In check mode, the guards that the plan triggers, and what would make an apply fail.
    findings: tuple[EventLine, ...] = ()

    @property
    def changed(self) -> bool:
        return bool(self.sql or self.plan.state_changes)


@dataclass
class Progress:
    """The seconds of each stage, and what is already committed in other databases.

    ``plan`` has the statements of the latest plan, after those that earlier attempts have committed.
    """

    timings: dict[str, float] = field(default_factory=dict)
    databases: list[str] = field(default_factory=list)
    changes: list[Change] = field(default_factory=list)
    sql: list[str] = field(default_factory=list)
    warnings: list[str] = field(default_factory=list)
    plan: list[str] = field(default_factory=list)
    _stage: str = ""
    _since: float = 0

    def start(self, stage: str) -> None:
        """Start a stage, and end the one before it. The name "" only ends it."""
        now = time.monotonic()
        if self._stage:
            self.timings[self._stage] = round(self.timings.get(self._stage, 0) + now - self._since, 4)
        self._stage, self._since = stage, now

    def add_commit(self, database: str, changes: Sequence[Change], sql: Sequence[str], warnings: Sequence[str]) -> None:
        """Note what is committed in another database."""
        if database not in self.databases:
            self.databases.append(database)
        self.changes.extend(changes)
        self.sql.extend(sql)
        self.warnings.extend([*swept_away(changes), *warnings])

    def explain(self, failure: Failure) -> Failure:
        """Return the failure of the run, which says what is committed."""
        return failure.partially_applied(self.databases, self.sql, self.plan) if self.sql else failure
