# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""The roles and memberships of a snapshot."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import NamedTuple

from ..common.privileges import BOOTSTRAP_OID, PUBLIC_OID
from ..common.timestamps import INFINITY, Timestamp


class RoleRef(NamedTuple):
    """A role's OID and name. Roles that the plan creates have negative OIDs."""

    oid: int
    name: str


#: The pseudo-role PUBLIC.
PUBLIC_REF = RoleRef(PUBLIC_OID, "PUBLIC")


@dataclass(frozen=True)
class Role:
    """A row of ``pg_roles``.

    Attributes:
        valid_until: The password's expiry. NULL is represented by the equivalent ``infinity``.
        config: The role's settings for all databases.
        database_config: Its settings for the connected database, which take precedence there.
        security_labels: Its security labels, by provider.
    """

    oid: int
    name: str
    superuser: bool = False
    inherit: bool = True
    createrole: bool = False
    createdb: bool = False
    login: bool = False
    replication: bool = False
    bypassrls: bool = False
    connection_limit: int = -1
    valid_until: Timestamp = INFINITY
    comment: str | None = None
    config: Mapping[str, str] = field(default_factory=dict)
    database_config: Mapping[str, str] = field(default_factory=dict)
    security_labels: Mapping[str, str] = field(default_factory=dict)

    @property
    def ref(self) -> RoleRef:
        """The role's OID and name."""
        return RoleRef(self.oid, self.name)

    @property
    def is_locked_out(self) -> bool:
        """Whether it has NOLOGIN and CONNECTION LIMIT 0, which is how a login is disabled in an incident."""
        return not self.login and self.connection_limit == 0


#: The options of a membership. Only the first exists before PostgreSQL 16.
MEMBERSHIP_OPTIONS = ("admin", "inherit", "set")


@dataclass(frozen=True)
class Membership:
    """A row of ``pg_auth_members``, with roles as OIDs. ``inherit`` and ``set`` are None before PostgreSQL 16."""

    group: int
    member: int
    grantor: int
    admin: bool
    inherit: bool | None = None
    set: bool | None = None

    @property
    def key(self) -> tuple[int, int, int | None]:
        """The row's unique key: the group, the member and, on PostgreSQL 16 and later, the grantor."""
        if self.inherit is None:
            return self.group, self.member, None
        return self.group, self.member, self.grantor

    @property
    def options(self) -> frozenset[str]:
        """The names of the options that are true."""
        return frozenset(name for name in MEMBERSHIP_OPTIONS if getattr(self, name))

    @property
    def automatic(self) -> bool:
        """Whether the row looks like the one that PostgreSQL 16 and later grant to the creator of a role."""
        has_only_admin = self.admin and self.inherit is False and self.set is False
        return has_only_admin and self.grantor == BOOTSTRAP_OID

    @property
    def self_granted(self) -> bool:
        """Whether the member is its own grantor, as with ``createrole_self_grant`` (PostgreSQL 16 and later)."""
        return self.inherit is not None and self.grantor == self.member

    def with_options(self, options: Mapping[str, bool]) -> Membership:
        """Return the row with the given options granted or revoked."""
        return Membership(
            self.group,
            self.member,
            self.grantor,
            admin=options.get("admin", self.admin),
            inherit=options.get("inherit", self.inherit),
            set=options.get("set", self.set),
        )
