# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Describe what depends on roles, and what REASSIGN OWNED and DROP OWNED do with it.

pg_shdepend lists the dependencies of all databases of the cluster. Objects of other databases can only be counted.
"""

from __future__ import annotations

import hashlib
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from itertools import zip_longest
from typing import NamedTuple

from ..common.grouping import group_by
from ..common.problems import MAX_LISTED_NAMES
from .acl import Acl

#: An ACL entry's grantee, privilege and grantor.
Row = tuple[int, str, int]

#: The catalog, OID and column number of an object, as in pg_depend. Whole objects have the column number 0.
ObjectAddress = tuple[str, int, int]

#: The values of pg_shdepend.deptype for roles.
INITIAL_ACL, OWNER, ACL, POLICY = "i", "o", "a", "r"

#: Kinds of code that PostgreSQL runs by itself as the owner of a table.
AUTOMATIC = frozenset({"automatically called function", "automatically checked domain", "partition", "table"})


@dataclass(frozen=True)
class Dependency:
    """Objects of one catalog and one database that depend on a role in the same way (``deptype``).

    ``database`` is None for shared objects. In other databases than the connected one there is only a ``count``.
    ``objects``: OIDs and column numbers. ``labels``: their descriptions.
    """

    role: int
    deptype: str
    catalog: str
    database: str | None
    count: int
    objects: tuple[tuple[int, int], ...] = ()
    labels: tuple[str, ...] = ()

    @property
    def is_reassigned(self) -> bool:
        """Whether REASSIGN OWNED changes the owner. It skips default privileges and user mappings."""
        return self.deptype == OWNER and self.catalog not in ("pg_default_acl", "pg_user_mapping")

    @property
    def is_dropped(self) -> bool:
        """Whether DROP OWNED removes the dependency. It keeps databases, tablespaces and subscriptions."""
        return self.deptype != OWNER or (self.database is not None and self.catalog != "pg_subscription")

    def describe(self) -> Iterator[tuple[ObjectAddress, str]]:
        """Yield the address and the description of each object."""
        for (oid, column), label in zip_longest(self.objects, self.labels):
            yield (self.catalog, oid, column), label or f"{self.catalog} {oid}"


def group_by_role(dependencies: Iterable[Dependency]) -> defaultdict[int, list[Dependency]]:
    """Group dependencies by role."""
    return defaultdict(list, group_by(dependencies, lambda dependency: dependency.role))


def find_destroyed_objects(dependencies: Iterable[Dependency], reassigned: bool) -> tuple[tuple[str, ...], int, str]:
    """Return what DROP OWNED destroys of a role's objects in one database: the names, the number, and a hash of
    all objects if they are too many for a comment in the statement.

    ``reassigned``: REASSIGN OWNED runs first, which leaves only user mappings.
    """
    destroyed = [
        dependency
        for dependency in dependencies
        if dependency.deptype == OWNER
        and dependency.is_dropped
        and dependency.catalog != "pg_default_acl"
        and not (reassigned and dependency.is_reassigned)
    ]
    objects = [described for dependency in destroyed for described in dependency.describe()]
    addresses = sorted(address for address, _label in objects)
    mark = hashlib.sha256(repr(addresses).encode()).hexdigest()[:12] if len(objects) > MAX_LISTED_NAMES else ""
    return tuple(label for _address, label in objects), len(objects), mark


class AclGroup(NamedTuple):
    """Objects of one catalog and owner whose ACLs are equal, in the connected database or shared.

    ``acl`` has only the entries that these roles have or granted. ``objects``: OID, column number and column name.
    """

    catalog: str
    owner: int
    acl: Acl
    objects: tuple[tuple[int, int, str | None], ...]


class DefaultAclKey(NamedTuple):
    """What identifies a row of pg_default_acl. ``schema`` is None for the owner's global default privileges."""

    owner: int
    schema: str | None
    kind: str


class Wrapper(NamedTuple):
    """The foreign-data wrapper of a server that a role owns. The server's owner needs USAGE on it."""

    role: int
    name: str
    acl: Acl


class ServerSubscription(NamedTuple):
    """A subscription of a role that connects through a foreign server (PostgreSQL 19). Its owner, or PUBLIC, needs a
    user mapping there. ``mapped``: the roles that have one.
    """

    role: int
    name: str
    server: str
    mapped: frozenset[int]


class OwnedCode(NamedTuple):
    """Objects of a role in one schema that run code with their owner's rights, and that the same roles can use.

    ``sort`` is what they are called; empty for other routines, which these may call. ``opens``: the privileges that let
    others do more than the owner has agreed to: EXECUTE on a SECURITY DEFINER routine, SELECT on a view of what the
    owner cannot read. ``rows``: who can use them; for AUTOMATIC kinds who wrote them, or can change them at any time.
    None if only the owner's own statements run them. ``objects``: OID, name, and a hash of what they do.
    """

    role: int
    kind: str
    schema: str | None
    elevating_privileges: frozenset[str]
    rows: frozenset[Row] | None
    objects: tuple[tuple[int, str, str], ...]


class OpenSession(NamedTuple):
    """A row of pg_stat_activity, limited to the columns that every login can read."""

    pid: int
    database: str | None
    application: str | None

    def __str__(self) -> str:
        text = f"session {self.pid}"
        if self.database is not None:
            text += f" in database {self.database}"
        if self.application:
            text += f", application {self.application}"
        return text


class DependentObject(NamedTuple):
    """An object that DROP OWNED is not meant to drop, but that depends on one that it drops.

    Attributes:
        label: The result of pg_describe_object(), or None if the object was dropped concurrently.
        depends_on: The same for the object that it depends on.
        partition_owner: The name of its owner if it is a partition of that object, otherwise None.
    """

    label: str | None
    depends_on: str | None
    partition_owner: str | None


@dataclass(frozen=True)
class RoleDependencies:
    """What depends on some roles, and what dropping them needs. Mappings are by the role's OID."""

    dependencies: tuple[Dependency, ...] = ()
    acls: tuple[AclGroup, ...] = ()
    #: The rows of pg_default_acl among the dependencies, by OID.
    default_acls: Mapping[int, DefaultAclKey] = field(default_factory=dict)
    #: The policies that name no other roles, as ``policy on table``: DROP OWNED deletes them.
    policies: Mapping[int, tuple[str, ...]] = field(default_factory=dict)
    #: All policies that name a role, each with the owner of its table.
    policy_owners: Mapping[int, tuple[tuple[int, str], ...]] = field(default_factory=dict)
    #: The number of open sessions in the whole cluster, and descriptions of the first ones.
    sessions: Mapping[int, int] = field(default_factory=dict)
    first_sessions: Mapping[int, tuple[OpenSession, ...]] = field(default_factory=dict)
    #: Databases that allow no connections.
    closed_databases: frozenset[str] = frozenset()
    #: The schemas in which a new owner of the role's objects needs CREATE.
    schemas: Mapping[int, tuple[int, ...]] = field(default_factory=dict)
    #: Publications and subscriptions that only a superuser can give to another owner.
    superuser_objects: Mapping[int, tuple[str, ...]] = field(default_factory=dict)
    wrappers: tuple[Wrapper, ...] = ()
    server_subscriptions: tuple[ServerSubscription, ...] = ()
    #: What keeps DROP OWNED from destroying the role's objects, or would be destroyed although another role owns it:
    #: the number, and the first descriptions.
    dependents: Mapping[int, tuple[int, tuple[DependentObject, ...]]] = field(default_factory=dict)
    #: How many relations REASSIGN OWNED locks, and how many objects DROP OWNED destroys and locks.
    reassign_locks: Mapping[int, int] = field(default_factory=dict)
    drop_locks: Mapping[int, int] = field(default_factory=dict)
    code: tuple[OwnedCode, ...] = ()
