# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""The changes that a plan makes to the state store."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import datetime

from ..common.timestamps import to_microseconds
from .inheritance import TableName
from .policy import TemporaryAccessPolicy
from .records import DirectoryUser, Expiry, Subject, TemporaryAccess, mark_privilege


def _to_key(time: datetime | None) -> int | None:
    """Return the form in which a time enters the plan digest."""
    if time is None:
        return None
    return to_microseconds(time)


class StateChange:
    """A planned write to the state store."""

    @property
    def approval_key(self) -> tuple[object, ...] | None:
        """The data that the plan digest covers, or None if the change needs no approval."""
        return None


@dataclass(frozen=True)
class CreateStore(StateChange):
    """Create the state tables, and their schema if it is missing.

    Attributes:
        database: Where they are created.
        publications: The publications that will include them.
    """

    database: str
    publications: tuple[str, ...] = ()

    @property
    def approval_key(self) -> tuple[object, ...]:
        return "store", self.database, self.publications


@dataclass(frozen=True)
class SetStateReader(StateChange):
    """Grant or revoke a role's read access to the store, which never includes the values of fingerprints."""

    role: str
    granted: bool

    @property
    def approval_key(self) -> tuple[object, ...]:
        return "reader", self.role, self.granted


@dataclass(frozen=True)
class SetExpiry(StateChange):
    """Add, move or remove an expiry.

    Attributes:
        subject: The access concerned.
        until: The new expiry, or None to make the access permanent.
        before: The current expiry, or None.
        replaces: The IDs of the subject's current rows.
        entry: The manifest entry that requires the change.
        object_oid: The object's OID, if it already exists.
        objects_in_schema: How many objects of the subject's type its schema contains.
        spared_children: See ``Expiry``.
        implied: See ``Expiry``.
    """

    subject: Subject
    until: datetime | None
    before: datetime | None = None
    replaces: tuple[str, ...] = ()
    entry: str = ""
    object_oid: int | None = None
    objects_in_schema: int = 0
    spared_children: frozenset[TableName] = frozenset()
    implied: bool = False

    @property
    def shortens(self) -> bool:
        """Whether the access expires earlier than it would without this change."""
        if self.until is None:
            return False
        return self.before is None or self.until < self.before

    @property
    def approval_key(self) -> tuple[object, ...]:
        spared = map(str, sorted(self.spared_children))
        kind, role, name, schema, column, _privilege, _future = self.subject
        privilege = mark_privilege(self.subject, implied=self.implied)
        return "expiry", kind, role, name, schema, column, privilege, _to_key(self.until), _to_key(self.before), *spared


@dataclass(frozen=True)
class CloseExpiry(StateChange):
    """Record that an expiry has been enforced, so that it is not enforced again.

    Attributes:
        allowed_set_role: If the plan revokes the record's membership, whether it had the SET option. Otherwise None.
    """

    record: Expiry
    allowed_set_role: bool | None = None


@dataclass(frozen=True)
class SetTemporaryAccessPolicy(StateChange):
    """Record which roles are eligible for temporary membership in a group, and for how long.

    Attributes:
        policy: The new policy, or None if no role remains eligible.
        before: The recorded policy, or None.
    """

    group: str
    policy: TemporaryAccessPolicy | None
    before: TemporaryAccessPolicy | None

    @property
    def approval_key(self) -> tuple[object, ...]:
        policies = [each and (each.eligible, each.max_duration.total_seconds()) for each in (self.policy, self.before)]
        return "policy", self.group, *policies


@dataclass(frozen=True)
class OpenTemporaryAccess(StateChange):
    """Record a new or renewed temporary membership.

    Attributes:
        replaces: The IDs of the rows that it supersedes.
        renews: Whether the membership is still active. See ``TemporaryAccess`` for the other attributes.
    """

    group: str
    member: str
    first_granted_at: datetime
    until: datetime
    reason: str | None
    requested_by: str | None
    approved_by: str | None
    replaces: tuple[str, ...] = ()
    renews: bool = False


@dataclass(frozen=True)
class ShortenTemporaryAccess(StateChange):
    """Move the expiry of a temporary membership to the earlier time ``until``."""

    record: TemporaryAccess
    until: datetime

    @property
    def approval_key(self) -> tuple[object, ...]:
        return "shorten", self.record.group, self.record.member, _to_key(self.until)


@dataclass(frozen=True)
class CloseTemporaryAccess(StateChange):
    """Close the record of a temporary membership.

    Attributes:
        declared: Whether the membership remains because the manifest now declares it. Otherwise it is revoked.
    """

    record: TemporaryAccess
    declared: bool = False

    @property
    def approval_key(self) -> tuple[object, ...]:
        return "close", self.record.group, self.record.member, self.declared


@dataclass(frozen=True)
class AddDirectoryUser(StateChange):
    """Record a directory user.

    Attributes:
        replaces: The IDs of the rows from the user's previous membership in the group.
    """

    group: str
    member: str
    replaces: tuple[str, ...] = ()

    @property
    def approval_key(self) -> tuple[object, ...]:
        return "add user", self.group, self.member


@dataclass(frozen=True)
class RemoveDirectoryUser(StateChange):
    """Record that a user has left a group. The row is kept if the login is ``disabled``, and deleted otherwise."""

    record: DirectoryUser
    disabled: bool

    @property
    def approval_key(self) -> tuple[object, ...]:
        return "remove user", self.record.group, self.record.member, self.disabled


@dataclass(frozen=True)
class AdoptPassword(StateChange):
    """Record that a login has ``managed_password``, after which its password can be rotated without approval.

    Attributes:
        created: Whether the same plan creates the login.
        replaces: The IDs of the rows about an earlier role of that name.
    """

    role: str
    created: bool = False
    replaces: tuple[str, ...] = ()

    @property
    def approval_key(self) -> tuple[object, ...]:
        return "adopt password", self.role


@dataclass(frozen=True)
class ReleasePassword(StateChange):
    """Delete the rows with these ``ids``, which record ``managed_password``. The password itself stays."""

    role: str
    ids: tuple[str, ...]

    @property
    def approval_key(self) -> tuple[object, ...]:
        return "release password", self.role


@dataclass(frozen=True)
class SetFingerprint(StateChange):
    """Record the fingerprint of the password that the plan sets. The value itself is never part of a plan."""

    role: str


@dataclass(frozen=True)
class DeleteFingerprint(StateChange):
    """Delete a fingerprint that no longer describes the role's password."""

    role: str
    role_oid: int
