# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""The databases, schemas and other objects of a snapshot, with their owners and ACLs."""

from __future__ import annotations

import json
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from typing import NamedTuple

from .acl import Acl
from .object_id import ObjectId


class Object(NamedTuple):
    """A database object that has an ACL.

    Attributes:
        oid: Its OID. To tell objects of different kinds apart, use ``ObjectId``.
        arguments: A routine's input types, as GRANT expects them. None for other objects.
        overloaded: Whether the schema has another routine of the same name.
    """

    oid: int
    name: str
    arguments: str | None = None
    overloaded: bool = False

    @property
    def label(self) -> str:
        """The unqualified name as a manifest spells it."""
        if self.arguments is None:
            return self.name
        return f"{self.name}({self.arguments})"


def sort_objects(objects: Iterable[Object]) -> list[Object]:
    """Return objects of one kind and schema in the order of their names."""
    return sorted(objects, key=lambda item: item.label)


@dataclass(frozen=True)
class ObjectList:
    """The objects of an ``ObjectGroup``. They are decoded on first use, because most plans never name them.

    Attributes:
        count: The number of objects.
        text: A JSON array of the fields of each ``Object``, or a JSON object that maps OIDs to names.
    """

    count: int
    text: str
    _decoded: list[Object] = field(default_factory=list, compare=False, repr=False)

    @classmethod
    def of(cls, objects: Iterable[Object]) -> ObjectList:
        """Return a list of objects that are already decoded."""
        decoded = sort_objects(objects)
        return cls(len(decoded), "", decoded)

    def objects(self) -> list[Object]:
        """Return the objects, sorted by name."""
        if not self._decoded and self.count:
            items = json.loads(self.text)
            if isinstance(items, dict):
                items = [(int(oid), name) for oid, name in items.items()]
            self._decoded.extend(sort_objects(Object(*item) for item in items))
        return self._decoded


@dataclass(frozen=True)
class ObjectGroup:
    """Objects of one schema and kind that have the same owner and ACL.

    Attributes:
        kind: A key of ``KINDS``.
        schema: The schema's OID, or None for kinds outside schemas.
        owner: The owner's OID.
        acl: The shared ACL.
        members: The objects.
        extension: Whether they belong to an extension.
        column: The column that the ACL applies to, or None for the objects themselves.
    """

    kind: str
    schema: int | None
    owner: int
    acl: Acl
    members: ObjectList
    extension: bool = False
    column: str | None = None

    def list_ids(self) -> list[ObjectId]:
        """Return the identities of the objects."""
        return [ObjectId.of(self.kind, item.oid) for item in self.members.objects()]


class Subscription(NamedTuple):
    """A subscription, with the name of its database and the OID of its owner."""

    name: str
    database: str
    owner: int


class SubscribedTable(NamedTuple):
    """A table that a subscription writes to.

    Attributes:
        subscription: The subscription's name.
        subscriber: The OID of the subscription's owner.
        oid: The table's OID.
        owner: The OID of the table's owner.
    """

    subscription: str
    subscriber: int
    oid: int
    owner: int


class ForeignView(NamedTuple):
    """A view or materialized view that reads a foreign table through its owner's user mapping.

    Attributes:
        label: Its qualified name.
        oid: Its OID.
        owner: The OID of its owner.
        server: The name of the foreign server.
        mapped: The OIDs of the roles that have a user mapping for that server, with 0 for PUBLIC.
    """

    label: str
    oid: int
    owner: int
    server: str
    mapped: list[int]


class StrayObjects(NamedTuple):
    """The objects of one role in a schema for which the manifest declares another owner.

    The attributes after ``objects`` are read only if the schema has ``enforce_owner``.

    Attributes:
        schema: The schema's OID.
        owner: The role's OID.
        objects: The objects by key of ``OWNED_KINDS``, without extension members and objects that follow another.
        sequences: The sequences that belong to columns of these objects, and change owners with them.
        aggregates: The views among the objects that are continuous aggregates of TimescaleDB.
        row_security: The tables whose row security does not apply to their owner.
        locks: The number of locks that a transfer takes.
    """

    schema: int
    owner: int
    objects: Mapping[str, tuple[Object, ...]]
    sequences: tuple[Object, ...] = ()
    aggregates: tuple[Object, ...] = ()
    row_security: tuple[Object, ...] = ()
    locks: int = 0


@dataclass(frozen=True)
class Schema:
    """A row of ``pg_namespace``. Schemas that the plan creates have negative OIDs."""

    oid: int
    name: str
    owner: int
    acl: Acl


@dataclass(frozen=True)
class DatabaseRow:
    """A row of ``pg_database``."""

    oid: int
    name: str
    owner: int
    acl: Acl


@dataclass(frozen=True)
class DefaultAcl:
    """A row of ``pg_default_acl``. ``schema`` is an OID, or None for the owner's global default privileges."""

    owner: int
    schema: int | None
    kind: str
    acl: Acl


class Trigger(NamedTuple):
    """A trigger whose function and table have different owners.

    Attributes:
        author: The OID of the function's owner.
        function: The function's name.
        table: The table's OID.
        label: Its name and table, as DROP TRIGGER expects them.
        function_oid: The function's OID.
    """

    author: int
    function: str
    table: int
    label: str
    function_oid: int


@dataclass(frozen=True)
class Uninspected:
    """The part of the catalog outside the inspected schemas that concerns the declared roles.

    Attributes:
        groups: The objects on which one of these roles has an ACL entry, except for schemas and databases.
        owners: The OIDs of each schema and each of these roles that owns an object in it.
    """

    groups: tuple[ObjectGroup, ...] = ()
    owners: frozenset[tuple[int, int]] = frozenset()
