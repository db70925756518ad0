# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Determine which temporary memberships a plan keeps, and which it revokes."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from dataclasses import replace
from datetime import datetime

from ...common.grouping import select
from ...model.changes import Change, DropRole, Plan, RemoveMember
from ...model.desired_state import DesiredState, MembershipKey, TemporaryMembership
from ...model.policy import Policy, TemporaryAccessPolicy
from ...model.records import TemporaryAccess
from ...model.snapshot import Snapshot
from ...model.state_changes import (
    CloseTemporaryAccess,
    OpenTemporaryAccess,
    SetTemporaryAccessPolicy,
    ShortenTemporaryAccess,
)


def resolve_temporary_memberships(
    desired: DesiredState, snapshot: Snapshot, records: Sequence[TemporaryAccess], revoked_ids: Collection[str] = ()
) -> DesiredState:
    """Return the desired state with the recorded temporary memberships.

    Those in ``revoked_ids`` are marked for revocation, and the others are protected from it. A membership that the
    manifest declares or no longer allows is left to the ordinary comparison.
    """
    memberships: dict[MembershipKey, TemporaryMembership] = {}
    rows: set[MembershipKey] = set()
    # An interrupted renewal leaves two records, of which the earlier one applies.
    for record in sorted(records, key=lambda record: (record.id not in revoked_ids, record.until)):
        group = snapshot.role_oid(record.group)
        member = snapshot.role_oid(record.member)
        if group is None or member is None:
            continue
        for grantor in record.grantors:
            key = (group, member, grantor if snapshot.server.version >= 16 else None)
            rows.add(key)
            if _remains_temporary(record, desired, snapshot.server.clock):
                memberships.setdefault(key, replace(_to_membership(record), expired=record.id in revoked_ids))
    return replace(desired, temporary_memberships=memberships, temporary_rows=frozenset(rows))


def _to_membership(record: TemporaryAccess | OpenTemporaryAccess) -> TemporaryMembership:
    return TemporaryMembership(
        group=record.group,
        member=record.member,
        first_granted_at=record.first_granted_at,
        until=record.until,
        reason=record.reason,
        requested_by=record.requested_by,
        approved_by=record.approved_by,
    )


def _remains_temporary(record: TemporaryAccess, desired: DesiredState, now: datetime) -> bool:
    """Return whether the manifest still allows a temporary membership, and has not made it permanent."""
    if (record.group, record.member) in desired.memberships or record.member in desired.removed_users:
        return False
    if _is_managed(record.member, desired) and not desired.roles[record.member].attributes.get("login"):
        return False
    group = desired.roles.get(record.group)
    if group is None or group.temporary_access is None:
        # Only the manifest that manages a group determines whether it can be granted temporarily.
        return not _is_managed(record.group, desired)
    limit = group.temporary_access.latest_expiry(record.first_granted_at)
    return limit >= record.until or limit > now


def _is_managed(name: str, policy: Policy) -> bool:
    return name in policy.roles and not policy.roles[name].external


def plan_policies(
    desired: DesiredState, prepared: Snapshot, recorded: Mapping[str, TemporaryAccessPolicy], mode: str
) -> list[SetTemporaryAccessPolicy]:
    """Return the changes that make the recorded policies match the ``temporary_access`` keys of the manifest.

    Unless the manifest is complete, omitting the key removes a policy only where it would also reset a role attribute.
    """
    changes = []
    for group in dict.fromkeys([*desired.roles, *sorted(recorded)]):
        policy = desired.roles[group].temporary_access if group in desired.roles else None
        removable = mode != "additive" and (desired.complete or _is_managed(group, desired))
        if prepared.role_oid(group) is None or (policy is None and not removable):
            continue
        if policy is not None:
            eligible = sorted({name for name in policy.eligible if prepared.role_oid(name) is not None})
            policy = replace(policy, eligible=tuple(eligible)) if eligible else None
        if policy != recorded.get(group):
            changes.append(SetTemporaryAccessPolicy(group, policy, recorded.get(group)))
    return changes


def close_revoked(changes: Sequence[Change], records: Sequence[TemporaryAccess]) -> list[CloseTemporaryAccess]:
    """Return the state changes that close the records of the temporary memberships that ``changes`` remove."""
    dropped = {change.role.name for change in select(changes, DropRole)}
    revoked = set()
    for change in select(changes, RemoveMember):
        if change.temporary and not change.option:
            revoked.add((change.group.name, change.member.name))
    closed = []
    for record in records:
        roles = (record.group, record.member)
        if record.grantors and (roles in revoked or dropped.intersection(roles)):
            closed.append(CloseTemporaryAccess(record))
    return closed


def list_active_memberships(desired: DesiredState, plan: Plan) -> tuple[TemporaryMembership, ...]:
    """Return the temporary memberships that are active after a plan."""
    active = {}
    for membership in desired.temporary_memberships.values():
        if not membership.expired:
            active[membership.group, membership.member] = membership
    for opened in select(plan.state_changes, OpenTemporaryAccess):
        active[opened.group, opened.member] = _to_membership(opened)
    for shortened in select(plan.state_changes, ShortenTemporaryAccess):
        record = shortened.record
        active[record.group, record.member] = replace(_to_membership(record), until=shortened.until)
    for closed in select(plan.state_changes, CloseTemporaryAccess):
        active.pop((closed.record.group, closed.record.member), None)
    return tuple(active.values())
