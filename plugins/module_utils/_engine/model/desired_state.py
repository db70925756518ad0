# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""The desired state: a policy resolved against the cluster, the state store and the current time."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field, fields
from datetime import datetime
from typing import Optional

from ..common.timestamps import format_timestamp
from .parts import Part
from .policy import DesiredMembership, GrantEntry, Policy

#: The value of ``Membership.key``: the OIDs of the group, the member and, on PostgreSQL 16 and later, the grantor.
MembershipKey = tuple[int, int, Optional[int]]


@dataclass(frozen=True)
class TemporaryMembership:
    """A membership that was granted temporarily.

    Attributes:
        group: The group that was granted.
        member: The login that received it.
        first_granted_at: The start of the series of grants and renewals that it belongs to.
        until: When it expires.
        reason: Why it was requested.
        requested_by: Who requested it.
        approved_by: Who approved it.
        expired: Whether the plan must revoke it.
    """

    group: str
    member: str
    first_granted_at: datetime
    until: datetime
    reason: str | None = None
    requested_by: str | None = None
    approved_by: str | None = None
    expired: bool = False

    def __str__(self) -> str:
        return f"until {format_timestamp(self.until)}, {self.reason}"


@dataclass(frozen=True)
class DesiredState(Policy):
    """The planner's input: a policy whose entries have been resolved for one database at one point in time.

    Resolution expands schema patterns, turns expired entries into revocations, and adds a role for each directory user.
    The inherited fields hold the result, and the fields below hold the facts that no manifest can state.

    Attributes:
        removed_users: The members of directory groups that the manifest no longer lists, and that lose LOGIN.
        unrecorded_users: The ``removed_users`` that were never recorded as directory users.
        declared_removed_users: The ``removed_users`` that have an entry.
        present_users: The roles that are members of groups with ``manage_logins`` before the plan.
        former_users: The roles that have lost LOGIN by leaving a directory, in an earlier run.
        synchronized: The group and member of each membership that is left to the directory of another task.
        contested: The key and the source location that rule out each other membership of such a directory.
        only_memberships: For a plan that only follows a directory, the memberships that it may change. It then changes
            no objects, and removes no password.
        admin_logins: The role whose authority the run uses, and the owners of the state store. The latter identify
            the usual admin login to a superuser or a reviewer.
        expired_roles: The roles that have expired, whether the manifest declares or only names them.
        expired_memberships: The group and member of each declared or recorded membership that has expired.
        expired_entries: The source locations of the expired entries that can be deleted without restoring any access.
        upcoming_expiries: The earliest expiry of each other entry that has one, by source location.
        temporary_memberships: The temporary memberships that the plan must keep or, if they have expired, revoke.
        temporary_rows: All temporary memberships, including those that the manifest no longer allows.
        unreached_entries: The entries with ``state: absent`` for the unlisted schemas that their schema patterns miss.
        part: Which of the differences belong to this transaction.
    """

    removed_users: frozenset[str] = frozenset()
    unrecorded_users: frozenset[str] = frozenset()
    declared_removed_users: frozenset[str] = frozenset()
    present_users: frozenset[str] = frozenset()
    former_users: frozenset[str] = frozenset()
    synchronized: frozenset[tuple[str, str]] = frozenset()
    contested: Mapping[tuple[str, str], tuple[str, str]] = field(default_factory=dict)
    only_memberships: frozenset[tuple[str, str]] | None = None
    admin_logins: frozenset[str] = frozenset()
    expired_roles: frozenset[str] = frozenset()
    expired_memberships: frozenset[tuple[str, str]] = frozenset()
    expired_entries: tuple[str, ...] = ()
    upcoming_expiries: Mapping[str, datetime] = field(default_factory=dict)
    temporary_memberships: Mapping[MembershipKey, TemporaryMembership] = field(default_factory=dict)
    temporary_rows: frozenset[MembershipKey] = frozenset()
    unreached_entries: tuple[GrantEntry, ...] = ()
    part: Part = field(default_factory=Part)

    @classmethod
    def from_policy(cls, policy: Policy) -> DesiredState:
        """Return the starting point of a resolution: the policy's entries, unchanged."""
        values = {item.name: getattr(policy, item.name) for item in fields(policy)}
        return cls(**values)

    def list_limiting_roles(self, membership: DesiredMembership) -> tuple[str, ...]:
        """Return the roles whose expiry ends a membership.

        The admin login stays in an expired group, because it still has to manage that role's objects and members.
        """
        if membership.member in self.admin_logins:
            return (membership.member,)
        return membership.member, membership.group

    def list_expired_in_use(self) -> set[str]:
        """Return the source locations of the expired roles that are not among ``expired_entries``."""
        return {role.source for role in self.roles.values() if role.expired}.difference(self.expired_entries)

    @property
    def expired_directory_users(self) -> frozenset[str]:
        """The members whose memberships in groups with ``manage_logins`` have all expired."""
        expired = frozenset(member for group, member in self.expired_memberships if group in self.directory_groups)
        return expired - {member for group, member in self.memberships if group in self.directory_groups}

    @property
    def recorded_removed_users(self) -> frozenset[str]:
        """The ``removed_users`` that lose LOGIN even if a guard stops the plan."""
        return self.removed_users - self.unrecorded_users
