# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Grant temporary memberships, and find the ones that are active."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import replace
from datetime import datetime, timedelta

from ..access.planned import PlannedAccess
from ..analysis.guards.access_loss import AccessLossGuard
from ..analysis.guards.row_security import find_row_security_guards
from ..analysis.impact.impact import RoleMarks
from ..analysis.warnings.temporary_access import find_used_databases, warn_about_connect
from ..catalog import temporary_access as catalog
from ..catalog.cluster import read_databases
from ..common.failure import Failure, as_failure
from ..common.findings import INSUFFICIENT_PRIVILEGE, Finding, join_names
from ..common.grouping import select
from ..common.privileges import SHARED_KINDS
from ..db.database import Database
from ..db.queries import read
from ..db.visits import read_in_each
from ..model.changes import AddMember, Plan
from ..model.desired_state import DesiredState, TemporaryMembership
from ..model.memberships import Memberships
from ..model.objects import DatabaseRow
from ..model.options import Planning
from ..model.parts import Part
from ..model.policy import DesiredMembership, Policy
from ..model.prediction.predict import predict
from ..model.records import Records, TemporaryAccess
from ..model.snapshot import Snapshot
from ..model.state_changes import OpenTemporaryAccess
from ..model.temporary_access import AccessRequest, HeldPrivilege
from ..planner.advice.runners import grant_setup_groups
from ..planner.checks.access_requests import RequestContext, check_request
from ..planner.checks.permissions.hints import suggest_predefined_roles
from ..planner.decision import Decision
from ..planner.diff.expiries import expire_assertions
from ..planner.diff.roles.memberships import compare_memberships
from .goals import Goal
from .inspect.objects import Inspection

#: A grant starts a new series, with a new ``max_duration``, only after this much time without the membership.
_SERIES_GAP = timedelta(hours=1)

#: The hint for a request that would change how its member authenticates.
LOCKOUT_HINT = "Use a group that pg_hba.conf does not treat differently."


def check_member_views(access: PlannedAccess, sources: Sequence[tuple[int, int]]) -> list[Finding]:
    """Like ``find_row_security_guards``, but for a request, which cannot be approved despite a guard."""
    hint = "A view applies row security as its owner. Transfer these views to a role that is not eligible."
    return [replace(guard, hint=hint) for guard in find_row_security_guards(access, sources)]


class GrantTemporaryAccess(Goal):
    """Grant or renew one temporary membership, and change nothing else.

    Args:
        manifest: The compiled manifest, which defines who is eligible and for how long.
        request: The requested membership.
        part: The objects whose access the transaction reports.
        databases: The databases that the task covers.
    """

    def __init__(self, manifest: Policy, request: AccessRequest, part: Part, databases: Collection[str]) -> None:
        self._part = part
        self._databases = databases
        self._manifest = manifest
        self._request = request

    def resolve(self, db: Database, snapshot: Snapshot, records: Records) -> DesiredState:
        request = self._request
        self._validate(db, snapshot, records)
        if self._is_satisfied(records, snapshot.server.clock):
            return DesiredState(part=self._part)

        return DesiredState(
            memberships=declare_memberships(request.group, [request.member], snapshot),
            assertions=expire_assertions(self._manifest.assertions, snapshot.server.clock),
            named_roles={request.group: "group", request.member: "member"},
            line_numbers=self._manifest.line_numbers,
            part=self._part,
        )

    def plan_state(self, decision: Decision, inspection: Inspection, planning: Planning) -> Plan:
        request = self._request
        if self._is_satisfied(inspection.records, inspection.snapshot.server.clock):
            return decision.plan

        now = inspection.snapshot.server.clock.replace(microsecond=0)
        history = _find_history(inspection.records, request.group, request.member)
        superseded = [record.id for record in history if record.revoked_at is None and not record.in_flight]
        change = OpenTemporaryAccess(
            group=request.group,
            member=request.member,
            first_granted_at=_find_series_start(history, now) or now,
            until=now + request.duration,
            reason=request.reason,
            requested_by=request.requested_by,
            approved_by=request.approved_by,
            replaces=tuple(superseded),
            renews=any(map(_is_active, history)),
        )
        return replace(decision.plan, state_changes=(change,))

    def check_losses(self, losses: AccessLossGuard, lockouts: list[Finding]) -> tuple[list[Finding], RoleMarks]:
        # No request is approved despite a guard.
        return super().check_losses(losses, [replace(lockout, hint=LOCKOUT_HINT) for lockout in lockouts])

    def check_view_rows(self, access: PlannedAccess, sources: Sequence[tuple[int, int]]) -> list[Finding]:
        return check_member_views(access, sources)

    def _is_satisfied(self, records: Records, now: datetime) -> bool:
        """Return whether an existing membership satisfies the request. One that is due for revocation does not."""
        request = self._request
        active = find_active_records(records, request.group, request.member)
        if request.renew or not active:
            return False
        return all(record.until > now and not record.restored for record in active)

    def _validate(self, db: Database, snapshot: Snapshot, records: Records) -> None:
        """Raise Failure unless the request may be granted."""
        request = self._request
        granted: list[int] = []
        group = snapshot.role_oid(request.group)
        if group is not None:
            granted = sorted(Memberships(snapshot).find_groups(group))
        holdings = catalog.read_holdings(db.connection, granted)
        other_databases = sorted({each.name for each in holdings.databases if each.name and each.accepts_connections})
        elsewhere, failures = read_privileges_in(db, other_databases, granted)
        if failures:
            raise next(iter(failures.values()))

        history = _find_history(records, request.group, request.member)
        series_start = None
        if not self._is_satisfied(records, snapshot.server.clock):
            series_start = _find_series_start(history, snapshot.server.clock)
        context = RequestContext(
            store=records.status,
            recorded_policy=records.temporary_access_policies.get(request.group),
            is_temporary_member=any(map(_is_active, history)),
            series_start=series_start,
            holdings=replace(holdings, privileges=[*holdings.privileges, *elsewhere]),
        )

        problems: list[Finding] = []
        if records.status.read_problem is None:
            problems += check_request(request, self._manifest, snapshot, context)
        for problem in check_admin_login(snapshot):
            problems.append(replace(problem, hint=grant_setup_groups(problem.remedy, snapshot)))
        store_problem = records.status.read_problem or records.status.write_problem
        if store_problem is not None:
            problems.append(store_problem)
        if problems:
            raise as_failure(problems)
        used = find_used_databases(snapshot, granted, holdings, self._databases)
        joined = predict(snapshot, plan_memberships(request.group, [request.member], snapshot))
        db.report(*warn_about_connect(request.group, [request.member], joined, find_databases(db, snapshot, used)))
        # On a cluster, the task assesses the other databases itself.
        if self._part.has_local_objects:
            closed = sorted({each.name for each in holdings.databases if not each.accepts_connections})
            db.report(*warn_about_closed_databases(request.group, closed))
            db.report(*warn_about_unseen_databases(request.group, other_databases))


def declare_memberships(
    group: str, members: Iterable[str], state: Snapshot
) -> dict[tuple[str, str], DesiredMembership]:
    """Return the memberships that requests grant, as in ``Policy.memberships``."""
    # With SET ROLE, the member could create objects that the group owns. PostgreSQL 15 cannot withhold it.
    set_option = False if state.server.version >= 16 else None
    return {(group, member): DesiredMembership(group, member, "group", set=set_option) for member in members}


def plan_memberships(group: str, members: Iterable[str], state: Snapshot) -> list[AddMember]:
    """Return the changes with which requests would add these logins to a group."""
    desired = DesiredState(memberships=declare_memberships(group, members, state))
    # The rows of other groups would only yield removals.
    oid = state.role_oid(group)
    own_rows = tuple(row for row in state.memberships if row.group == oid)
    return select(compare_memberships(desired, replace(state, memberships=own_rows)), AddMember)


def find_databases(db: Database, state: Snapshot, names: Collection[str]) -> list[DatabaseRow]:
    """Return the databases with these names, ordered by name. Only those that the snapshot lacks are read."""
    rows = dict(state.databases)
    if not {row.name for row in rows.values()}.issuperset(names):
        rows = {**read_databases(db.connection, names), **rows}
    return sorted((row for row in rows.values() if row.name in names), key=lambda row: row.name)


def warn_about_unseen_databases(group: str, names: Sequence[str]) -> list[Finding]:
    """Return a warning if a request gives access in these databases, which the task does not assess."""
    if not names:
        return []
    message = f'role "{group}" also has privileges in other databases: {join_names(names)}'
    return [Finding.warning("privileges_in_other_databases", message, roles=[group], objects=names)]


def warn_about_closed_databases(group: str, names: Sequence[str]) -> list[Finding]:
    """Return a warning if a group has privileges in these databases, which accept no connections."""
    if not names:
        return []
    message = (
        f'could not check the privileges of role "{group}" in databases that accept no connections: {join_names(names)}'
    )
    hint = "Drop each database, or allow connections to it at least until you have revoked those privileges."
    return [Finding.warning("privileges_unchecked", message, roles=[group], objects=names, hint=hint)]


def find_active_records(records: Records, group: str, member: str) -> list[TemporaryAccess]:
    """Return the open records of a temporary membership that exists. An interrupted renewal leaves two."""
    return [record for record in _find_history(records, group, member) if _is_active(record)]


def list_recorded_memberships(records: Records) -> list[TemporaryMembership]:
    """Return the temporary memberships that exist, including expired ones that no task has revoked yet."""
    memberships: dict[tuple[str, str], TemporaryMembership] = {}
    # Of the two records that an interrupted renewal leaves, the earlier expiry applies.
    for record in sorted(records.temporary_access, key=lambda record: record.until):
        if not _is_active(record):
            continue
        membership = TemporaryMembership(
            record.group,
            record.member,
            record.first_granted_at,
            record.until,
            record.reason,
            record.requested_by,
            record.approved_by,
        )
        memberships.setdefault((record.group, record.member), membership)
    return list(memberships.values())


def _is_active(record: TemporaryAccess) -> bool:
    return record.revoked_at is None and bool(record.grantors)


def _find_history(records: Records, group: str, member: str) -> list[TemporaryAccess]:
    return [record for record in records.temporary_access if record.group == group and record.member == member]


def _find_series_start(history: Sequence[TemporaryAccess], now: datetime) -> datetime | None:
    """Return the start of the series that a new grant would continue, or None if it would start a new one."""
    for record in reversed(history):
        end = record.revoked_at or record.until
        if _is_active(record) or end > now - _SERIES_GAP:
            return record.first_granted_at
    return None


def read_privileges_in(
    db: Database, databases: Sequence[str], roles: Sequence[int]
) -> tuple[list[HeldPrivilege], dict[str, Failure]]:
    """Return the privileges of these roles on the objects in other databases, and why any could not be read."""
    privileges = []
    failures = {}
    results = read_in_each(db, databases, lambda connection: read(connection, catalog.query_privileges(roles)))
    for name, held in results.items():
        if isinstance(held, Failure):
            failures[name] = held
        else:
            privileges += [each._replace(database=name) for each in held if each.kind not in SHARED_KINDS]
    return privileges, failures


def check_admin_login(snapshot: Snapshot) -> Iterator[Finding]:
    """Yield a problem for each predefined role that the admin login will need to revoke the access."""
    admin = snapshot.roles[snapshot.server.current_user]
    inherited = Memberships(snapshot).find_inherited(admin.oid)
    for name, verb in (("pg_read_all_stats", "identify"), ("pg_signal_backend", "terminate")):
        if not admin.superuser and snapshot.role_oid(name) not in inherited:
            message = f'role "{admin.name}" cannot {verb} sessions that outlast temporary access'
            hint = suggest_predefined_roles([name], snapshot)
            yield Finding(message=message, hint=hint, code=INSUFFICIENT_PRIVILEGE)
