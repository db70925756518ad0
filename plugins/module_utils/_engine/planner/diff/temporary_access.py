# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Judge lent access: which loans last, which are over, and whether a new one is allowed."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import replace
from datetime import datetime, timedelta

from ...common.durations import format_duration
from ...common.grouping import select
from ...common.patterns import matches_any
from ...common.privileges import is_predefined
from ...common.problems import Problem, join_names
from ...common.timestamps import format_timestamp
from ...model.changes import Change, DropRole, Plan, RemoveMember
from ...model.desired_state import DesiredState, TemporaryMembership
from ...model.memberships import Memberships
from ...model.options import LoanRequest
from ...model.policy import Policy
from ...model.records import TemporaryAccess
from ...model.snapshot import Snapshot
from ...model.state_changes import CloseTemporaryAccess, OpenTemporaryAccess, ShortenTemporaryAccess
from .roles.memberships import RowKey, can_borrow

#: Predefined roles with which a login can make itself a superuser, and so keep its access.
_TOO_STRONG = {"pg_execute_server_program", "pg_write_server_files", "pg_read_server_files", "pg_create_subscription"}


def resolve_temporary_memberships(
    policy: DesiredState, state: Snapshot, records: Sequence[TemporaryAccess], revoked_ids: Collection[str] = ()
) -> DesiredState:
    """Return the policy with the temporary memberships that exist.

    Those in ``revoked_ids`` are marked for revocation, and the others are protected from it. A membership that the
    manifest declares or no longer allows is left to the ordinary comparison.
    """
    loans: dict[RowKey, TemporaryMembership] = {}
    lent: set[RowKey] = set()
    # An interrupted renewal leaves two records, of which the earlier one applies.
    for record in sorted(records, key=lambda record: (record.id not in revoked_ids, record.until)):
        group, member = state.role_oid(record.group), state.role_oid(record.member)
        if group is None or member is None:
            continue
        for grantor in record.grantors:
            row = group, member, grantor if state.server.version >= 16 else None
            lent.add(row)
            if _remains_temporary(record, policy, state.server.clock):
                loans.setdefault(row, replace(_as_loan(record), expired=record.id in revoked_ids))
    return replace(policy, temporary_memberships=loans, temporary_rows=frozenset(lent))


def _as_loan(record: TemporaryAccess | OpenTemporaryAccess) -> TemporaryMembership:
    request = record.reason, record.requested_by, record.approved_by
    return TemporaryMembership(record.group, record.member, record.first_granted_at, record.until, *request)


def _remains_temporary(record: TemporaryAccess, policy: DesiredState, now: datetime) -> bool:
    if (record.group, record.member) in policy.memberships or record.member in policy.removed_users:
        return False
    if _is_declared(record.member, policy) and not policy.roles[record.member].attributes.get("login"):
        return False
    group = policy.roles.get(record.group)
    if group is None or group.temporary_access is None:
        # Only the manifest that declares a group says whether it can be granted temporarily.
        return not _is_declared(record.group, policy)
    limit = group.temporary_access.latest_expiry(record.first_granted_at)
    return limit >= record.until or limit > now


def close_revoked(changes: Sequence[Change], records: Sequence[TemporaryAccess]) -> list[CloseTemporaryAccess]:
    """Return the state changes that close the records of the temporary memberships that ``changes`` remove."""
    dropped = {change.role.name for change in select(changes, DropRole)}
    revoked = set()
    for change in select(changes, RemoveMember):
        if change.temporary and not change.option:
            revoked.add((change.group.name, change.member.name))
    closed = []
    for record in records:
        roles = record.group, record.member
        if record.grantors and (roles in revoked or dropped.intersection(roles)):
            closed.append(CloseTemporaryAccess(record))
    return closed


def _is_declared(name: str, policy: Policy) -> bool:
    return name in policy.roles and not policy.roles[name].external


def list_active_memberships(policy: DesiredState, plan: Plan) -> tuple[TemporaryMembership, ...]:
    """Return the temporary memberships that exist after a plan."""
    lasting = {(loan.group, loan.member): loan for loan in policy.temporary_memberships.values() if not loan.expired}
    for grant in select(plan.state_changes, OpenTemporaryAccess):
        lasting[grant.group, grant.member] = _as_loan(grant)
    for shortened in select(plan.state_changes, ShortenTemporaryAccess):
        record = shortened.record
        lasting[record.group, record.member] = replace(_as_loan(record), until=shortened.until)
    for closed in select(plan.state_changes, CloseTemporaryAccess):
        lasting.pop((closed.record.group, closed.record.member), None)
    return tuple(lasting.values())


def validate_request(
    request: LoanRequest,
    policy: Policy,
    state: Snapshot,
    renewal: bool,
    first: datetime | None,
    owned: Mapping[int, int],
    lasting: Mapping[int, str],
) -> Iterator[Problem]:
    """Return what speaks against lending a group.

    ``renewal``: whether the membership is active. ``first``: when the first of the loans began that it follows.
    ``owned``: how many objects roles own. ``lasting``: a privilege of each role that can leave access for good.
    """
    group, member = state.role_oid(request.group), state.role_oid(request.to)
    role = policy.roles.get(request.group)
    lending = role.temporary_access if role is not None else None
    if lending is None:
        known = sorted(name for name, other in policy.roles.items() if other.temporary_access is not None)
        hint = f"It lends {join_names(known)}." if known else "Set temporary_access on the role."
        message = f"the manifest does not lend it in {state.server.database}"
        yield Problem(path="lend.group", role=request.group, message=message, hint=hint)
        return
    for key, name, oid in (("group", request.group, group), ("to", request.to, member)):
        if oid is None:
            message, hint = f'role "{name}" does not exist', "Apply the manifest first, or correct the name."
            yield Problem(path=f"lend.{key}", role=name, message=message, hint=hint, code="object_missing")
    if group is None or member is None:
        return
    reached = Memberships(state)
    if not state.roles[member].login:
        yield Problem(path="lend.to", role=request.to, message=f"{request.to} cannot log in")
    elif not can_borrow(reached, state, member, lending):
        message = f"{request.to} is not in {join_names(lending.eligible)}, to which the manifest lends {request.group}"
        yield Problem(path="lend.to", role=request.to, message=message)
    if not renewal and any((row.group, row.member) == (group, member) for row in state.memberships):
        message = f"{request.to} is a member of {request.group} already"
        yield Problem(path="lend.to", role=request.to, message=message)
    yield from _check_duration(request, lending.max_duration, first, state.server.clock)
    yield from _check_justification(request)
    schemas = [schema.name for schema in state.schemas.values()]
    if policy.assertions and policy.schemas and not any(matches_any(name, [*policy.schemas]) for name in schemas):
        message = f"{state.server.database} has none of the manifest's schemas, so its assertions cannot be checked"
        yield Problem(path="login_db", message=message, hint="Name the database that the manifest is about.")
    yield from _find_ways_to_keep(request, state, reached.find_groups(group), owned, lasting)


def _check_duration(
    request: LoanRequest, max_duration: timedelta, first: datetime | None, now: datetime
) -> Iterator[Problem]:
    """Yield a problem if the access would exceed ``max_duration``, counted from the first grant that it extends."""
    began = now if first is None else first
    left = (began + max_duration - now) // timedelta(hours=1)
    if request.hours > left:
        message = f"{request.group} can be lent for {format_duration(max_duration)} at most"
        if first is not None:
            message += f", and {request.to} has had it since {format_timestamp(first)[:16]} UTC"
        most = f"{left} hours or less" if left > 1 else "1 hour"
        hint = f"Ask for {most}." if left > 0 else "Lend it again an hour after it was taken back."
        yield Problem(path="lend.hours", role=request.to, message=message, hint=hint)


def _check_justification(request: LoanRequest) -> Iterator[Problem]:
    """Yield a problem if the request has no reason, or if its approver benefits from it."""
    if not request.reason:
        yield Problem(path="lend.reason", message="is required", hint="Say why, for example with a ticket's number.")
    if request.approved_by and request.approved_by.lower() in {
        (name or "").lower() for name in (request.asked_by, request.to)
    }:
        message = f"{request.approved_by} cannot approve their own request"
        yield Problem(path="lend.approved_by", message=message, hint="Ask another person.")


def _find_ways_to_keep(
    request: LoanRequest,
    state: Snapshot,
    reached: Collection[int],
    owned: Mapping[int, int],
    lasting: Mapping[int, str],
) -> Iterator[Problem]:
    """Return problems with a group whose members can give themselves something that stays."""
    administered: set[int] = {row.member for row in state.memberships if row.admin}
    for oid in reached:
        role = state.roles[oid]
        reasons: list[str] = []
        if owned.get(oid):
            reasons.append(f"owns {owned[oid]} object{'s' if owned[oid] > 1 else ''}")
        if oid in lasting:
            reasons.append(f"has {lasting[oid]}")
        if oid in administered:
            reasons.append("can add members to a group")
        if is_predefined(role.name) and role.name in _TOO_STRONG:
            reasons.append("can become a superuser")
        if state.server.version < 16:
            # Its members can SET ROLE.
            reasons += [f"has {word}" for word in ("superuser", "createrole") if getattr(role, word)]
        if reasons:
            message = f"{role.name} {join_names(reasons)}, so {request.to} could keep access after the end"
            hint = "Take that from the role, or lend another one."
            yield Problem(path="lend.group", role=request.group, message=message, hint=hint)
