# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""The contents of the state store, as plain data.

Roles appear under their current names.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from datetime import datetime
from typing import NamedTuple

from ..common.findings import Finding
from ..common.privileges import KINDS
from .inheritance import TableName
from .object_id import ObjectId
from .policy import TemporaryAccessPolicy
from .roles import RoleRef

#: The values of ``Subject.kind`` that belong to the cluster. Every other value is an object type.
ROLE = "role"
MEMBERSHIP = "membership"


class Subject(NamedTuple):
    """The smallest unit of access that can expire: a role, a membership, or one privilege on one object.

    Attributes:
        kind: ``ROLE``, ``MEMBERSHIP`` or an object type such as ``table``.
        role: The role, member or grantee. PUBLIC is ``public``.
        name: The group or the object. A routine's name includes its argument types.
        schema: The object's schema, or an empty string.
        column: The column, or an empty string.
        privilege: The privilege, or an empty string.
        future: Whether it stands for an expiring role's default privilege, and for the objects that have received it.
            ``name`` is then the creator, or empty for any, and ``schema`` is empty for a global default privilege.
    """

    kind: str
    role: str
    name: str = ""
    schema: str = ""
    column: str = ""
    privilege: str = ""
    future: bool = False

    @property
    def roles(self) -> tuple[str, ...]:
        """The role that has the access and, for a membership, its group."""
        return (self.role, self.name) if self.kind == MEMBERSHIP else (self.role,)

    @property
    def is_privilege(self) -> bool:
        """Whether the subject is a privilege, and so belongs to one database."""
        return self.kind not in (ROLE, MEMBERSHIP)

    @property
    def is_known(self) -> bool:
        """Whether this release can enforce its expiry. A later one may have recorded other kinds or privileges."""
        if not self.is_privilege:
            return not (self.privilege or self.future)
        return self.kind in KINDS and self.privilege in KINDS[self.kind].privileges


#: The words that can precede a privilege in ``entry_expiry``, for ``Expiry.implied`` and for ``Subject.future``.
IMPLIED = "IMPLIED "
DEFAULT = "DEFAULT "


def mark_privilege(subject: Subject, *, implied: bool) -> str:
    """Return a subject's privilege as ``entry_expiry`` has it."""
    mark = DEFAULT if subject.future else IMPLIED if implied else ""
    return mark + subject.privilege


@dataclass(frozen=True)
class Expiry:
    """A row of ``entry_expiry``. If a subject has several rows, the earliest one applies.

    Attributes:
        id: The row's primary key.
        subject: The access that expires.
        until: When it expires.
        object_oid: The OID of the object or, for future objects, of their schema, if it was recorded in this database
            and not in a copy of it.
        column_number: The ``attnum`` of the column in that object.
        revoked: Whether the expiry has been enforced. Only the rows of roles are read after that.
        in_flight: Whether the transaction that this row precedes is still running.
        orphaned: Whether the role or the group no longer exists.
        outdated: Whether a name or an OID in the row is out of date. The next restore or rename would then detach it.
        spared_children: The descendants of the subject's table that another entry covers for longer.
        implied: Whether the subject is a USAGE that only serves other privileges, and stays as long as any needs it.
    """

    id: str
    subject: Subject
    until: datetime
    object_oid: int | None = None
    column_number: int | None = None
    revoked: bool = False
    in_flight: bool = False
    orphaned: bool = False
    outdated: bool = False
    spared_children: frozenset[TableName] = frozenset()
    implied: bool = False

    @property
    def object_id(self) -> ObjectId | None:
        """The object of a privilege, or None if the subject is no privilege or ``object_oid`` is unknown."""
        if self.object_oid is None or not self.subject.is_privilege:
            return None
        return ObjectId.of("schema" if self.subject.future else self.subject.kind, self.object_oid)


def find_earliest_expiries(records: Iterable[Expiry]) -> dict[Subject, datetime]:
    """Return the expiry that applies to each subject, which is the earliest of its records."""
    earliest: dict[Subject, datetime] = {}
    for record in records:
        earliest[record.subject] = min(record.until, earliest.get(record.subject, record.until))
    return earliest


@dataclass(frozen=True)
class TemporaryAccess:
    """A row of ``temporary_access``.

    Attributes:
        id: The row's primary key.
        group: The group that was granted.
        member: The login that received it.
        first_granted_at: The start of the series of grants and renewals that this row belongs to.
        until: When the membership expires.
        revoked_at: When the row was closed, or None while it is open.
        reason: Why the membership was requested.
        requested_by: Who requested it.
        approved_by: Who approved it.
        row_version: The ``xmin`` of the membership's row in ``pg_auth_members``.
        grantors: The grantor OID of each matching row in ``pg_auth_members``; empty if the membership is gone.
        restored: Whether the row came from another cluster, through a restore or an upgrade.
        in_flight: Whether the transaction that grants the membership is still running.
    """

    id: str
    group: str
    member: str
    first_granted_at: datetime
    until: datetime
    revoked_at: datetime | None
    reason: str | None
    requested_by: str | None
    approved_by: str | None
    row_version: str
    grantors: Sequence[int]
    restored: bool
    in_flight: bool


class Revocation(NamedTuple):
    """Recorded access that has expired or was revoked, and that an existing session may still be using.

    Attributes:
        role: The login, which may since have been dropped.
        group: The group whose membership it lost, or None if the login itself has expired.
        revoked_at: When the revocation was recorded, which is just after its commit.
        allowed_set_role: Whether the membership had the SET option.
    """

    role: RoleRef
    group: RoleRef | None
    revoked_at: datetime
    allowed_set_role: bool


@dataclass(frozen=True)
class DirectoryUser:
    """A row of ``directory_user``: a membership that was listed for a member of a group with ``manage_logins``.

    Attributes:
        id: The row's primary key.
        group: The group.
        member: The login.
        removed: Whether an apply has since disabled the login and revoked the membership.
    """

    id: str
    group: str
    member: str
    removed: bool


class ManagedPassword(NamedTuple):
    """A row of ``managed_password``: a login whose password a manifest has adopted.

    Attributes:
        id: The row's primary key.
        role: The recorded name, from which playbooks derive the name of the secret.
        current: Whether the recorded role still exists under that name.
    """

    id: str
    role: str
    current: bool


@dataclass(frozen=True)
class StoreStatus:
    """Whether the admin login can use the store.

    Attributes:
        database: The value of ``state_db``.
        reachable: Whether that database accepted the connection, or the task has found the store there before.
        exists: Whether the state tables exist.
        read_problem: Why the store must not or cannot be read.
        password_record_problem: Why the login cannot tell which roles have a password fingerprint.
        fingerprint_problem: Why the values of the fingerprints cannot be read.
        write_problem: Why the store cannot be created or written to.
        owners: The owners of the schema and its objects.
        code_grantees: The roles whose privileges let them add code to it.
        grantees: For each privilege that a run needs on the store, the OIDs of the roles that have been granted it.
        readers: The OIDs of the roles to which the owners have granted all privileges of ``state_reader``.
        partial_readers: The OIDs of the roles to which they have granted only some of them.
        superusers: The cluster's superusers, all of which are trusted.
        trusted_by_name: The other trusted roles: the admin login, its ``session_role`` and ``state_owner``.
        publications: The publications that would include new state tables.
        shares_database: Whether the database also holds application tables.
    """

    database: str = ""
    reachable: bool = True
    exists: bool = False
    read_problem: Finding | None = None
    password_record_problem: Finding | None = None
    fingerprint_problem: Finding | None = None
    write_problem: Finding | None = None
    owners: frozenset[str] = frozenset()
    code_grantees: frozenset[str] = frozenset()
    grantees: frozenset[frozenset[int]] = frozenset()
    readers: frozenset[int] = frozenset()
    partial_readers: frozenset[int] = frozenset()
    superusers: frozenset[str] = frozenset()
    trusted_by_name: frozenset[str] = frozenset()
    publications: tuple[str, ...] = ()
    shares_database: bool = False

    @property
    def trusted(self) -> frozenset[str]:
        """The roles that may own the store or add code to it."""
        return self.superusers | self.trusted_by_name


@dataclass(frozen=True)
class Records:
    """The records of the cluster and of one database. They are empty if the store is missing or unusable.

    Attributes:
        status: The condition of the store.
        expiries: The expiries of roles, memberships and this database's privileges.
        unknown_expiries: Those that a later release has recorded, and that this one must neither enforce nor close.
        overdue_databases: Other databases in which recorded privileges have expired.
        temporary_access: Open rows and those closed within the last hour, oldest first.
        temporary_access_policies: The policy that an apply has recorded for each group, with sorted role names.
        revocations: The latest revocations of the roles that have a session.
        directory_users: The directory users whose login and group still exist.
        managed_passwords: The passwords that were adopted through this database.
        fingerprints: By role name. None means that the collection set the password, but its value is uncertain
            or not readable.
        orphaned_fingerprints: The recorded name of each role that no longer exists, by its recorded OID.
    """

    status: StoreStatus = field(default_factory=StoreStatus)
    expiries: tuple[Expiry, ...] = ()
    unknown_expiries: tuple[Expiry, ...] = ()
    overdue_databases: tuple[str, ...] = ()
    temporary_access: tuple[TemporaryAccess, ...] = ()
    temporary_access_policies: Mapping[str, TemporaryAccessPolicy] = field(default_factory=dict)
    revocations: tuple[Revocation, ...] = ()
    directory_users: tuple[DirectoryUser, ...] = ()
    managed_passwords: tuple[ManagedPassword, ...] = ()
    fingerprints: Mapping[str, bytes | None] = field(default_factory=dict, repr=False)
    orphaned_fingerprints: Mapping[int, str] = field(default_factory=dict)

    @property
    def open_temporary_access(self) -> list[TemporaryAccess]:
        """The rows of ``temporary_access`` that have not been closed."""
        return [record for record in self.temporary_access if record.revoked_at is None]

    @property
    def adopted_passwords(self) -> frozenset[str]:
        """The logins whose passwords can be rotated without approval."""
        return frozenset(record.role for record in self.managed_passwords if record.current)
