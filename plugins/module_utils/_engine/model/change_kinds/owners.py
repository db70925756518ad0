# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Changes to the owners of the objects in a schema. ``planner/sql/owners.py`` composes their statements."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, field

from ..effects import (
    Effect,
    TransferEffect,
)
from ..object_id import ObjectId
from ..objects import Object
from ..roles import RoleRef
from .base import Change, ChangeSubject
from .privileges import Target
from .retirements import OwnerRelation


@dataclass(frozen=True)
class AlterOwner(Change):
    """Transfer the objects of one role in one schema from ``before`` to ``owner``.

    Attributes:
        schema: The name of the schema.
        targets: The objects that the statements name, by kind. The kinds are keys of ``OWNED_KINDS``.
        enforced: Whether the schema has ``enforce_owner``. If not, the change is only reported.
        sequences: The sequences that change owners with their tables.
        chunks: The chunks that TimescaleDB transfers with their hypertables. They are in its own schema.
        aggregates: The OIDs of the views that are continuous aggregates of TimescaleDB.
        row_security: The tables whose row security does not apply to their owner.
        lock_count: The number of locks that the statements take on objects.
    """

    schema: str
    targets: tuple[Target, ...]
    owner: RoleRef
    before: RoleRef
    source: str = field()
    enforced: bool = True
    sequences: tuple[Object, ...] = ()
    chunks: tuple[Object, ...] = ()
    aggregates: frozenset[int] = frozenset()
    row_security: tuple[Object, ...] = ()
    lock_count: int = 0
    relation: OwnerRelation = field(default=OwnerRelation())
    run_as: RoleRef | None = None

    result_name = "alter_owner"
    only_adds = False
    locks = ("owner",)

    @property
    def locks_exclusively(self) -> bool:
        return True

    @property
    def object_count(self) -> int:
        """The number of objects that the statements name."""
        return sum(len(target.objects) for target in self.targets)

    def list_objects(self) -> Iterator[tuple[str, Object]]:
        """Yield the kind of each object in the schema whose owner changes, and the object. Includes ``sequences``."""
        for target in self.targets:
            for item in target.objects:
                yield target.kind, item
        for item in self.sequences:
            yield "sequence", item

    def get_statement_kind(self, kind: str, item: Object) -> str:
        """Return the kind to use in an object's ALTER statement. TimescaleDB rejects ALTER VIEW for its aggregates."""
        if kind == "view" and item.oid in self.aggregates:
            return "materialized_view"
        return kind

    def list_with_chunks(self) -> Iterator[tuple[str, Object]]:
        """Yield the result of ``list_objects``, followed by the chunks."""
        yield from self.list_objects()
        for item in self.chunks:
            yield "table", item

    def list_ids(self) -> Iterator[ObjectId]:
        """Yield the identity of each object whose owner changes."""
        for kind, item in self.list_with_chunks():
            yield ObjectId.of(kind, item.oid)

    def get_subject(self) -> ChangeSubject:
        return ChangeSubject(self.owner, "schema", None, self.schema)

    def describe(self) -> Iterator[Effect]:
        objects: dict[str, list[Object]] = {}
        for target in self.targets:
            for item in target.objects:
                objects.setdefault(self.get_statement_kind(target.kind, item), []).append(item)
        yield TransferEffect(self.schema, self.before.name, self.owner.name, objects, self.sequences, self.row_security)
