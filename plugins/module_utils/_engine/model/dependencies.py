# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""The objects that depend on roles, and how REASSIGN OWNED and DROP OWNED treat them.

``pg_shdepend`` lists dependencies in every database of the cluster, but objects in other databases can only be counted.
"""

from __future__ import annotations

import hashlib
import json
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from itertools import zip_longest
from typing import NamedTuple

from ..common.findings import MAX_LISTED_NAMES
from ..common.grouping import group_by
from .acl import Acl
from .object_id import ObjectId

#: An ACL entry's grantee, privilege and grantor.
Row = tuple[int, str, int]

#: The catalog, OID and column number of an object, as in pg_depend. Whole objects have the column number 0.
ObjectAddress = tuple[str, int, int]

#: The values of pg_shdepend.deptype for roles.
INITIAL_ACL, OWNER, ACL, POLICY = "i", "o", "a", "r"


@dataclass(frozen=True)
class Dependency:
    """The objects of one catalog and one database that have the same type of dependency on a role.

    Attributes:
        role: The role's OID.
        deptype: The value of ``pg_shdepend.deptype``.
        catalog: The name of the objects' system catalog.
        database: The name of their database, or None for shared objects.
        count: The number of objects.
        objects: The OID and column number of each. Empty for databases other than the connected one.
        labels: The description of each, by which they are sorted.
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
        if self.deptype != OWNER:
            return True
        return self.database is not None and self.catalog != "pg_subscription"

    def list_ids(self) -> list[ObjectId]:
        """Return the identity of each object. That of a column is its table's."""
        return [ObjectId(self.catalog, oid) for oid, _column in self.objects]

    def describe(self) -> Iterator[tuple[ObjectAddress, str]]:
        """Yield the address and the description of each object."""
        for (oid, column), label in zip_longest(self.objects, self.labels):
            yield (self.catalog, oid, column), label or f"{self.catalog} {oid}"


def group_by_role(dependencies: Iterable[Dependency]) -> defaultdict[int, list[Dependency]]:
    """Group dependencies by role OID. Roles without any map to an empty list."""
    return defaultdict(list, group_by(dependencies, lambda dependency: dependency.role))


#: A query for a number that grows whenever the session drops an object that has an owner. It counts the rows deleted
#: from the catalogs with a column such as relowner, which policies, user mappings and default privileges do not have.
COUNT_DROPPED = (
    "SELECT sum(pg_stat_get_xact_tuples_deleted(attrelid)) FROM pg_attribute"
    " WHERE attrelid < 12000 AND attname LIKE '%owner'"
)


class DestroyedObjects(NamedTuple):
    """The objects that DROP OWNED drops.

    Attributes:
        labels: Their descriptions.
        total: Their number.
        hash: A hash of the labels if a comment in the statement cannot name them all, otherwise an empty string.
        has_data: Whether any of them is not a user mapping.
    """

    labels: tuple[str, ...]
    total: int
    hash: str
    has_data: bool


def find_destroyed_objects(dependencies: Iterable[Dependency], reassigned: bool) -> DestroyedObjects:
    """Return the objects that DROP OWNED drops for one role in one database.

    Args:
        dependencies: The role's dependencies in that database.
        reassigned: Whether REASSIGN OWNED runs first, which leaves only user mappings to drop.
    """
    labels: list[str] = []
    has_data = False
    for dependency in dependencies:
        if dependency.deptype != OWNER or not dependency.is_dropped or dependency.catalog == "pg_default_acl":
            continue
        if reassigned and dependency.is_reassigned:
            continue
        labels += (label for _address, label in dependency.describe())
        has_data |= dependency.is_reassigned
    digest = ""
    if len(labels) > MAX_LISTED_NAMES:
        digest = hashlib.sha256(json.dumps(labels).encode()).hexdigest()[:12]
    return DestroyedObjects(tuple(labels), len(labels), digest, has_data)


class AclGroup(NamedTuple):
    """Objects in the connected database, or shared ones, that have the same catalog, owner and ACL.

    Attributes:
        acl: Only the entries that the roles to drop hold or have granted.
        objects: The OID, column number and column name of each object.
    """

    catalog: str
    owner: int
    acl: Acl
    objects: tuple[tuple[int, int, str | None], ...]


class DefaultAclKey(NamedTuple):
    """The key of a row in ``pg_default_acl``. ``schema`` is None for the owner's global default privileges."""

    owner: int
    schema: str | None
    kind: str


class Wrapper(NamedTuple):
    """The foreign-data wrapper of a server that a role owns. The server's owner needs USAGE on it."""

    role: int
    name: str
    acl: Acl


class ServerSubscription(NamedTuple):
    """A role's subscription that connects through a foreign server (PostgreSQL 19 and later).

    Its owner or PUBLIC needs a user mapping for that server. ``mapped`` holds the OIDs of the roles that have one.
    """

    role: int
    name: str
    server: str
    mapped: frozenset[int]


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


class RestrictedView(NamedTuple):
    """A view or materialized view that may show more rows if it, or a relation that it reads, gets another owner.

    Attributes:
        name: Its qualified name.
        owner: The OID of its owner.
        source_owner: The OID of the owner of that relation, or 0 if a function reads it.
    """

    name: str
    owner: int
    source_owner: int


@dataclass(frozen=True)
class RoleDependencies:
    """Everything that affects dropping a set of roles. Mappings are keyed by role OID unless stated otherwise.

    Attributes:
        dependencies: The roles' rows in ``pg_shdepend``, grouped.
        acls: The ACLs in which they appear.
        default_acls: The rows of ``pg_default_acl`` among the dependencies, by the row's OID.
        policies: The policies that name no other role, as ``policy on table``. DROP OWNED drops them.
        policy_owners: All policies that name the role, each preceded by the OID of its table's owner.
        sessions: The number of open sessions in the cluster.
        first_sessions: The first few of these sessions.
        closed_databases: The databases that do not allow connections.
        schemas: The schemas on which a new owner of the role's objects needs CREATE.
        superuser_objects: The publications and subscriptions that only a superuser can reassign.
        wrappers: The foreign-data wrappers of the roles' servers.
        server_subscriptions: The roles' subscriptions that connect through a foreign server.
        restricted_views: Those among the roles' views, and among the views on their relations.
        dependents: The number of objects that would block DROP OWNED or be dropped although another role owns them,
            and the first few of them.
        reassign_locks: The number of relations that REASSIGN OWNED locks.
        drop_locks: The number of objects that DROP OWNED locks and drops.
    """

    dependencies: tuple[Dependency, ...] = ()
    acls: tuple[AclGroup, ...] = ()
    default_acls: Mapping[int, DefaultAclKey] = field(default_factory=dict)
    policies: Mapping[int, tuple[str, ...]] = field(default_factory=dict)
    policy_owners: Mapping[int, tuple[tuple[int, str], ...]] = field(default_factory=dict)
    sessions: Mapping[int, int] = field(default_factory=dict)
    first_sessions: Mapping[int, tuple[OpenSession, ...]] = field(default_factory=dict)
    closed_databases: frozenset[str] = frozenset()
    schemas: Mapping[int, tuple[int, ...]] = field(default_factory=dict)
    superuser_objects: Mapping[int, tuple[str, ...]] = field(default_factory=dict)
    wrappers: tuple[Wrapper, ...] = ()
    server_subscriptions: tuple[ServerSubscription, ...] = ()
    restricted_views: tuple[RestrictedView, ...] = ()
    dependents: Mapping[int, tuple[int, tuple[DependentObject, ...]]] = field(default_factory=dict)
    reassign_locks: Mapping[int, int] = field(default_factory=dict)
    drop_locks: Mapping[int, int] = field(default_factory=dict)
