# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""The outcome of one transaction, from which results, summaries, scripts and reports are rendered."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace

from ..analysis.closing.bypasses import Bypass
from ..analysis.impact.impact import Impact
from ..analysis.impact.lines import Action, EventLine, PlanLine
from ..common.findings import Finding
from ..common.remedies import Outstanding
from ..model.changes import Plan
from ..model.desired_state import DesiredState, TemporaryMembership
from ..model.parts import CLUSTER
from ..model.records import Records
from ..model.server import Server
from ..model.snapshot import Snapshot
from ..model.statement import Statement
from ..planner.sql.locks import Locks


@dataclass(frozen=True)
class Verdict:
    """The result of validating a plan.

    Attributes:
        problems: Why the admin login cannot run the plan, including missing privileges and a missing approval.
        errors: The problems that fail the task. In check mode, missing privileges do not, because a reviewer with a
            read-only login still needs the plan.
        guards: The findings of the guards. They are evaluated only if there are no errors.
        guards_approved: Whether the plan may run despite them.
        limits: The reasons to stop that no approval lifts: ``max_revokes``, and a standby server.
        lines: The summary lines about the guards and, in check mode, about the other findings.
    """

    problems: tuple[Finding, ...] = ()
    errors: tuple[Finding, ...] = ()
    guards: tuple[Finding, ...] = ()
    guards_approved: bool = False
    limits: tuple[Finding, ...] = ()
    lines: tuple[EventLine, ...] = ()

    @property
    def stops(self) -> tuple[Finding, ...]:
        """The guards and limits that stop an apply."""
        return self.limits if self.guards_approved else (*self.guards, *self.limits)

    @property
    def blocking(self) -> bool:
        """Whether the plan must not run."""
        return bool(self.problems or self.stops)


@dataclass(frozen=True)
class Outcome:
    """The result of one transaction, whether its plan was applied, only computed, or rejected.

    Attributes:
        snapshot: The database before the plan.
        plan: The changes, preceded by those that earlier attempts have committed in other databases.
        sql: The statements for ``plan``, with passwords masked.
        statements: The last attempt's part of ``sql``, with the changes behind each statement.
        digest: The plan digest.
        impact: The plan's effect on access.
        verdict: The problems and guards that stop the plan.
        desired: The desired state.
        prepared: The snapshot with the plan's roles and schemas.
        records: The state store's records before the plan.
        temporary_access: The temporary memberships that remain after the plan.
        open_access: The access that contradicts a closing entry both before and after the plan.
        bypasses: For a report, the ways around restrictions after the plan.
        unrevoked: Why some access may remain although the plan is committed. This fails the task afterward.
        outstanding: What suggested removals wait for, such as access that the plan gives and the SQL does not.
        unterminated_roles: After the commit, the roles with a planned termination that affected no session.
        findings: The findings for the result, without the database's address.
        locks: The locks that ``statements`` take, by database. None stands for the connected database.
    """

    snapshot: Snapshot
    plan: Plan
    sql: tuple[str, ...] = ()
    statements: tuple[Statement, ...] = ()
    digest: str = ""
    impact: Impact = field(default_factory=Impact)
    verdict: Verdict = field(default_factory=Verdict)
    desired: DesiredState = field(default_factory=DesiredState)
    prepared: Snapshot | None = None
    records: Records = field(default_factory=Records)
    temporary_access: tuple[TemporaryMembership, ...] = ()
    open_access: tuple[Finding, ...] = ()
    bypasses: Sequence[Bypass] = ()
    unrevoked: tuple[Finding, ...] = ()
    outstanding: Outstanding = field(default=Outstanding())
    unterminated_roles: frozenset[str] = frozenset()
    findings: tuple[Finding, ...] = ()
    locks: Mapping[str | None, Locks] = field(default_factory=dict)

    @property
    def server(self) -> Server:
        """The server and the connected database."""
        return self.snapshot.server

    @property
    def name(self) -> str:
        """The name of the database or, for the cluster part of a plan, ``CLUSTER``."""
        return self.server.database if self.desired.part.has_local_objects else CLUSTER

    @property
    def changed(self) -> bool:
        """Whether the plan has statements, state changes or sessions to terminate."""
        return bool(self.sql or self.plan.state_changes or self.plan.remaining_sessions)

    @property
    def has_drift(self) -> bool:
        """Whether the plan does more than grant new partitions to the roles that have their parents."""
        if any(finding.code == "only_new_partitions" for finding in self.plan.findings):
            return replace(self, sql=()).changed
        return self.changed

    def with_notes(self, notes: Sequence[Finding]) -> Outcome:
        """Return the outcome with further notes, which come first in the summary and do not affect the digest."""
        plan = replace(self.plan, findings=(*notes, *self.plan.findings))
        return replace(self, plan=plan, findings=(*notes, *self.findings))

    def should_report(self, line: PlanLine) -> bool:
        """Return False for a line that announced terminations, if the apply then terminated none of those sessions."""
        return line.action is not Action.TERMINATE or not self.unterminated_roles.issuperset(line.roles)
