# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Compare the expiries that a manifest declares with the recorded ones.

Expiries are recorded per role, membership and object privilege, after patterns and overlapping entries have been
resolved. Enforcing them therefore needs no manifest, and an unapproved edit can neither delay nor trigger them.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from ..common.grouping import group_by, select
from ..model.changes import AlterRole, Change
from ..model.desired_state import DesiredState
from ..model.policy import DesiredRole
from ..model.records import MEMBERSHIP, ROLE, Records, Subject, TemporaryAccess
from ..model.snapshot import Snapshot
from ..model.state_changes import CloseTemporaryAccess, SetExpiry, ShortenTemporaryAccess
from ..planner.decision import Decision
from ..planner.diff.privileges.bound_entries import Lookups
from ..planner.diff.roles.memberships import make_removal
from ..planner.diff.scope import Scope
from .default_privileges import compare_default_privileges
from .privileges import PrivilegeExpiries
from .recorded import ExpiryChange, RecordedExpiries, limit_to_role


def plan_expiries(
    decision: Decision, scope: Scope, lookups: Lookups, records: Records, *, additive: bool = False
) -> list[ExpiryChange]:
    """Return the changes that make the recorded expiries match the manifest. Deleted entries keep their records.

    Args:
        decision: The plan, in which entries with a past date have become revocations.
        scope: The objects on which undeclared privileges are revoked.
        lookups: The OIDs that the server has resolved for names in the manifest.
        records: The contents of the store.
        additive: Whether the run is in additive mode, which sets no expiry on existing access.
    """
    desired = decision.desired
    before = decision.differences.before
    if desired.first_expiry is None and not records.expiries and not records.temporary_access:
        return []
    recorded = RecordedExpiries(desired, records)
    changes: list[ExpiryChange] = []
    if desired.part.has_roles:
        roles = _RoleComparison(desired, before, recorded, records)
        changes += [*roles.compare_roles(), *roles.compare_memberships(), *roles.compare_temporary_access()]
    privileges = PrivilegeExpiries(decision, scope, recorded, additive=additive)
    on_objects = list(privileges.compare(lookups))
    if desired.part.has_local_objects:
        defaults = compare_default_privileges(decision, recorded, additive=additive)
        changes += privileges.add_revocations(defaults, on_objects)
    for change in on_objects:
        subjects = [each.subject for each in select(change.state_changes, SetExpiry)]
        if all(desired.part.has_object(subject.kind, subject.name) for subject in subjects):
            changes.append(change)
    return changes


class _RoleComparison:
    """Compares the declared and recorded expiries of roles and memberships."""

    def __init__(self, desired: DesiredState, before: Snapshot, recorded: RecordedExpiries, records: Records) -> None:
        self._desired = desired
        self._before = before
        self._recorded = recorded
        self._rows_by_member = group_by(before.memberships, lambda row: row.member)
        self._temporary: dict[tuple[str, str], list[TemporaryAccess]] = {}
        for record in records.open_temporary_access:
            if record.grantors:
                self._temporary.setdefault((record.group, record.member), []).append(record)

    def compare_roles(self) -> Iterator[ExpiryChange]:
        """Yield the changes to the expiries of declared roles."""
        for name, role in self._desired.roles.items():
            if role.external or role.expired or name in self._desired.removed_users:
                continue
            oid = self._before.role_oid(name)
            change = self._recorded.compare(Subject(ROLE, name), role.until, role.source, granting=oid is None)
            if change is None:
                continue
            if oid is None:
                yield ExpiryChange([change])
                continue
            if role.until is not None and self._is_reinstated(name, oid):
                change = replace(change, before=None)
            if change.shortens:
                yield ExpiryChange([change], self._list_role_revocations(role, oid))
            else:
                yield ExpiryChange([change])

    def compare_memberships(self) -> Iterator[ExpiryChange]:
        """Yield the changes to the expiries of declared memberships, which supersede temporary ones."""
        for (group, member), membership in self._desired.memberships.items():
            subject = Subject(MEMBERSHIP, member, group)
            temporary = self._temporary.get((group, member), [])
            until = membership.until
            for name in self._desired.list_limiting_roles(membership):
                until = limit_to_role(self._desired, name, until)
            if until is None and subject not in self._recorded.by_subject and not temporary:
                continue
            closed = [CloseTemporaryAccess(record, declared=True) for record in temporary]
            revocations = self._list_membership_revocations(member, group)
            change = self._recorded.compare(subject, until, membership.source, granting=not revocations)
            if change is None or self._recorded.outlives_role_entry(change):
                yield ExpiryChange(closed)
                continue
            if temporary:
                change = replace(change, before=min(record.until for record in temporary))
            if change.shortens:
                yield ExpiryChange([change, *closed], revocations)
            else:
                yield ExpiryChange([change, *closed])

    def compare_temporary_access(self) -> Iterator[ExpiryChange]:
        """Yield the changes that shorten temporary memberships to the maximum duration that is now allowed."""
        for (group, member), records in self._temporary.items():
            role = self._desired.roles.get(group)
            if role is None or role.temporary_access is None or (group, member) in self._desired.memberships:
                continue
            earliest = min(records, key=lambda record: record.until)
            limit = role.temporary_access.latest_expiry(earliest.first_granted_at)
            if self._before.server.clock < limit < earliest.until:
                revocations = self._list_membership_revocations(member, group)
                yield ExpiryChange([ShortenTemporaryAccess(earliest, limit)], revocations)

    def _is_reinstated(self, name: str, oid: int) -> bool:
        """Return whether a role has regained LOGIN or a membership since its expiry was enforced."""
        records = self._recorded.by_subject.get(Subject(ROLE, name))
        if not records or not all(record.revoked for record in records):
            return False
        return self._before.roles[oid].login or oid in self._rows_by_member

    def _list_role_revocations(self, role: DesiredRole, oid: int) -> list[Change]:
        """Return the changes that an existing role's expiry will eventually make."""
        disable_login = AlterRole(
            self._before.ref(oid),
            attributes={"login": False},
            before={"login": True},
            omitted=frozenset(),
            source=role.source,
            entry_expired=True,
        )
        return [*self._list_membership_revocations(role.name), disable_login]

    def _list_membership_revocations(self, member: str, group: str | None = None) -> list[Change]:
        """Return the revocations of a role's current membership in one group or, by default, in all."""
        oid = self._before.role_oid(member)
        if oid is None:
            return []
        revocations: list[Change] = []
        for row in self._rows_by_member.get(oid, ()):
            if group is None or group == self._before.ref(row.group).name:
                revocations.append(make_removal(row, self._before, entry_expired=True))
        return revocations
