# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Validate a request for temporary access, and report what a member retains after its revocation."""

from __future__ import annotations

from collections.abc import Collection, Iterator
from dataclasses import replace
from datetime import datetime, timedelta

from ..catalog import temporary_access as catalog
from ..common.driver import Connection
from ..common.failure import Failure, as_failure
from ..common.grouping import select
from ..common.problems import INSUFFICIENT_PRIVILEGE, Problem, join_names
from ..db.database import Database
from ..model.changes import Plan
from ..model.desired_state import DesiredState
from ..model.memberships import Memberships
from ..model.options import LoanRequest, Planning
from ..model.policy import DesiredMembership, Policy
from ..model.quoting import compose, to_text
from ..model.records import Records, TemporaryAccess
from ..model.snapshot import Snapshot
from ..model.state_changes import CloseTemporaryAccess, OpenTemporaryAccess
from ..planner.decision import Decision
from ..planner.diff.temporary_access import validate_request
from ..result.outcome import Outcome
from .goals import Goal
from .inspect.objects import Inspection


class GrantTemporaryAccess(Goal):
    """Grant or renew one temporary membership, and change nothing else.

    Args:
        manifest: The compiled manifest, which says who is eligible and for how long.
        request: The value of the ``lend`` option.
    """

    def __init__(self, manifest: Policy, request: LoanRequest) -> None:
        self._manifest = manifest
        self._request = request

    def resolve(self, db: Database, snapshot: Snapshot, records: Records) -> DesiredState:
        connection = db.connection
        request = self._request
        group = snapshot.role_oid(request.group)
        reached = sorted(Memberships(snapshot).find_groups(group)) if group else []
        owned = catalog.count_owned(connection, reached)
        lasting = _describe_persistent_privileges(connection, reached)
        databases = catalog.read_databases(connection, reached)
        for database in databases:
            with db.connect_to(database) as other, other.read_only():
                for role, privilege in _describe_persistent_privileges(other.connection, reached).items():
                    lasting.setdefault(role, f"{privilege} in {database}")

        history = _find_history(records, request)
        renewal = any(_is_active(record) for record in history)
        first = _find_series_start(history, snapshot.server.clock)
        problems = list(validate_request(request, self._manifest, snapshot, renewal, first, owned, lasting))
        problems += _check_revocability(connection, snapshot, reached)
        store_problem = records.status.read_problem or records.status.write_problem
        if store_problem is not None:
            problems.append(store_problem)
        if problems:
            raise as_failure(problems)
        if databases:
            db.warn(f"{request.group} also has privileges in other databases: {join_names(databases)}")

        set_option = False if snapshot.server.version >= 16 else None
        return DesiredState(
            memberships={
                (request.group, request.to): DesiredMembership(request.group, request.to, "lend", set=set_option)
            },
            assertions=self._manifest.assertions,
            named_roles={request.group: "lend.group", request.to: "lend.to"},
            line_numbers=self._manifest.line_numbers,
        )

    def plan_state(self, decision: Decision, inspection: Inspection, planning: Planning) -> Plan:
        request = self._request
        now = inspection.snapshot.server.clock.replace(microsecond=0)
        history = _find_history(inspection.records, request)
        change = OpenTemporaryAccess(
            group=request.group,
            member=request.to,
            first_granted_at=_find_series_start(history, now) or now,
            until=now + timedelta(hours=request.hours),
            reason=str(request.reason),
            requested_by=request.asked_by,
            approved_by=request.approved_by,
            replaces=tuple(record.id for record in history if record.revoked_at is None and not record.in_flight),
        )
        return replace(decision.plan, state_changes=(change,))


def find_records_to_revoke(records: Records, request: LoanRequest) -> list[TemporaryAccess]:
    """Return the records of the active temporary membership that a request names. Raises Failure if there is none."""
    found = [record for record in _find_history(records, request) if _is_active(record)]
    if found:
        return found
    active = [f"{record.member} in {record.group}" for record in records.temporary_access if _is_active(record)]
    message = f'role "{request.to}" has no temporary membership in "{request.group}"'
    hint = f"Active temporary memberships: {join_names(active) or 'none'}."
    raise as_failure([Problem(path="lend", role=request.to, message=message, hint=hint)])


def _describe_persistent_privileges(connection: Connection, roles: list[int]) -> dict[int, str]:
    """Describe one privilege of each role that would let a temporary member retain access."""
    descriptions = {}
    for role, found in catalog.read_persistent_privileges(connection, roles).items():
        privilege = found.privilege
        if found.grantable:
            privilege += " with grant option"
        target = "future objects"
        if found.name is not None:
            target = f"{found.kind.replace('_', ' ')} {found.name}"
        descriptions[role] = f"{privilege} on {target}"
    return descriptions


def _is_active(record: TemporaryAccess) -> bool:
    return record.revoked_at is None and bool(record.grantors)


def _find_history(records: Records, request: LoanRequest) -> list[TemporaryAccess]:
    wanted = request.group, request.to
    return [record for record in records.temporary_access if (record.group, record.member) == wanted]


def _find_series_start(history: list[TemporaryAccess], now: datetime) -> datetime | None:
    """Return the start of the series that a new grant would continue. An hour without access ends a series."""
    for record in reversed(history):
        end = record.revoked_at or record.until
        if _is_active(record) or end > now - timedelta(hours=1):
            return record.first_granted_at
    return None


def _check_revocability(connection: Connection, snapshot: Snapshot, reached: Collection[int]) -> Iterator[Problem]:
    """Report what would prevent revoking the membership later. ``reached`` holds the group and its own groups."""
    can_terminate, has_prepared_transactions = catalog.read_revocation_support(connection)
    login = snapshot.ref(snapshot.server.current_user).name
    if not can_terminate:
        message = f'role "{login}" cannot terminate sessions that outlast temporary access'
        yield Problem(
            message=message, hint=to_text(compose("GRANT pg_signal_backend TO {}", login)), code=INSUFFICIENT_PRIVILEGE
        )
    for name in ("pg_write_all_data", "pg_maintain"):
        if has_prepared_transactions and snapshot.role_oid(name) in reached:
            message = f"{name} can lock the state store in a prepared transaction, which would prevent the revocation"
            yield Problem(path="lend.group", message=message, hint="Use a group with table privileges instead.")


def check_retained_access(db: Database, outcome: Outcome) -> list[Problem]:
    """Warn about the objects and memberships that members retain after the run closes their temporary access.

    Returns:
        A problem for each member who may still be able to use the group's privileges.
    """
    snapshot = outcome.snapshot
    problems = []
    for change in select(outcome.plan.state_changes, CloseTemporaryAccess):
        record = change.record
        group, member = snapshot.role_oid(record.group), snapshot.role_oid(record.member)
        if change.declared or group is None or member is None:
            continue
        owned = _describe_created(db, record, member, [member])
        if owned:
            db.warn(f"{record.member} keeps what came while they had {record.group}: {owned}")
        if not db.settings.check_mode:
            with db.read_only():
                grantors = join_names(catalog.read_grantors(db.connection, group, member))
            if grantors:
                db.warn(f"{record.member} is still a member of {record.group}, because {grantors} granted it, too")
        if snapshot.server.version >= 16:
            continue
        # Before PostgreSQL 16, a member can make the group own a view or function, which then has its privileges.
        given = _describe_created(db, record, member, Memberships(snapshot).find_groups(group))
        if given:
            message = f"{record.member} may still have access through objects that {record.group} now owns: {given}"
            hint = "Drop them, or change their owner."
            problems.append(Problem(role=record.member, message=message, hint=hint, code="unsafe_plan"))
    return problems


def _describe_created(db: Database, record: TemporaryAccess, member: int, owners: Collection[int]) -> str:
    """Name the objects that ``owners`` have acquired since the membership was granted."""
    if record.restored:
        return ""  # Transaction IDs from another cluster cannot be compared.
    with db.read_only():
        created = catalog.read_created(db.connection, sorted(owners), member, record.row_version)
    names = []
    for database, objects in created.items():
        try:
            with db.connect_to(database) as other, other.read_only():
                names += [f"{name} in {database}" for name in catalog.read_names(other.connection, objects)]
        except Failure:
            names.append(f"{len(objects)} objects in {database}")
    return join_names(names, most=10)
