# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Judge lent access: which loans last, which are over, and whether a new one is allowed."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import replace
from datetime import datetime

from ...common.grouping import select
from ...model.changes import Change, DropRole, Plan, RemoveMember
from ...model.desired_state import DesiredState, TemporaryMembership
from ...model.policy import Policy
from ...model.records import TemporaryAccess
from ...model.snapshot import Snapshot
from ...model.state_changes import CloseTemporaryAccess, OpenTemporaryAccess, ShortenTemporaryAccess
from .roles.memberships import RowKey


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
