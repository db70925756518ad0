# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""The hierarchy of tables. Both partitions and inheritance children are called children here."""

from __future__ import annotations

import json
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import NamedTuple

#: The schema of the relations that TimescaleDB generates. The chunks there are inheritance children of a hypertable.
#: Those for compressed data and continuous aggregates are not, but they get its privileges in the same way.
TIMESCALEDB_SCHEMA = "_timescaledb_internal"


class TableName(NamedTuple):
    """The schema and name of a table."""

    schema: str
    name: str

    def __str__(self) -> str:
        return f"{self.schema}.{self.name}"


class Parent(NamedTuple):
    """A table that has children.

    Attributes:
        oid: Its OID.
        table: Its schema and name.
        owner: The OID of its owner.
        extension: Whether it belongs to an extension.
        is_partitioned: Whether its children are partitions.
    """

    oid: int
    table: TableName
    owner: int
    extension: bool = False
    is_partitioned: bool = False


@dataclass(frozen=True)
class Family:
    """The direct children that a table has in one schema.

    Attributes:
        parent: The table.
        schema: The name of the children's schema.
        text: Their names as a JSON array, which is decoded on first use.
    """

    parent: Parent
    schema: str
    text: str

    @cached_property
    def names(self) -> Sequence[str]:
        """The names of the children."""
        return sorted(json.loads(self.text))


class Inheritance:
    """The contents of ``pg_inherits`` for tables. The children in a schema are decoded when one is first looked up.

    Attributes:
        families: All children, grouped by parent and schema.
    """

    def __init__(self, families: Iterable[Family] = ()) -> None:
        self.families = sorted(families, key=lambda family: (family.parent.table, family.schema))
        self._by_schema: dict[str, list[Family]] = defaultdict(list)
        self._by_parent: dict[TableName, list[Family]] = defaultdict(list)
        for family in self.families:
            self._by_schema[family.schema].append(family)
            self._by_parent[family.parent.table].append(family)
        self._parents: dict[str, dict[str, tuple[Parent, ...]]] = {}
        self._ancestors: dict[tuple[Parent, ...], Sequence[Parent]] = {}

    def get_families_in(self, schema: str) -> Sequence[Family]:
        """Return the families whose children are in a schema."""
        return self._by_schema.get(schema, ())

    def has_children(self, table: TableName) -> bool:
        """Return whether a table is a parent."""
        return table in self._by_parent

    def is_hypertable(self, table: TableName) -> bool:
        """Return whether a table has chunks, on which TimescaleDB repeats each GRANT and REVOKE."""
        return any(family.schema == TIMESCALEDB_SCHEMA for family in self._by_parent.get(table, ()))

    def index_parents(self, schema: str) -> Mapping[str, tuple[Parent, ...]]:
        """Return the direct parents of each child in a schema, by the child's name."""
        if schema not in self._parents:
            parents: dict[str, tuple[Parent, ...]] = {}
            for family in self.get_families_in(schema):
                for name in family.names:
                    parents[name] = (*parents.get(name, ()), family.parent)
            self._parents[schema] = parents
        return self._parents[schema]

    def find_parents(self, table: TableName) -> tuple[Parent, ...]:
        """Return the direct parents of a table. Only an inheritance child can have several."""
        return self.index_parents(table.schema).get(table.name, ())

    def find_ancestors(self, table: TableName) -> Sequence[Parent]:
        """Return the parents of a table, their parents and so on, nearest first."""
        parents = self.find_parents(table)
        if parents not in self._ancestors:
            ancestors = list(parents)
            seen = set(parents)
            for ancestor in ancestors:
                unseen = [parent for parent in self.find_parents(ancestor.table) if parent not in seen]
                seen.update(unseen)
                ancestors.extend(unseen)  # The list is also the queue of the search.
            self._ancestors[parents] = ancestors
        return self._ancestors[parents]

    def list_descendants(
        self, table: TableName, stop_at: Callable[[TableName], bool] | None = None
    ) -> Iterator[TableName]:
        """Yield the children of a table and their descendants, but none below a table for which ``stop_at`` is true."""
        pending = [table]
        seen = set()
        while pending:
            for family in self._by_parent.get(pending.pop(), ()):
                for name in family.names:
                    child = TableName(family.schema, name)
                    if child in seen:
                        continue
                    seen.add(child)
                    yield child
                    if stop_at is None or not stop_at(child):
                        pending.append(child)

    def add_child_schemas(self, schemas: Iterable[str]) -> frozenset[str]:
        """Return the given schema names and, recursively, those of the schemas that hold children of their tables."""
        child_schemas: dict[str, set[str]] = defaultdict(set)
        for family in self.families:
            child_schemas[family.parent.table.schema].add(family.schema)
        found = set(schemas)
        pending = list(found)
        while pending:
            unseen = child_schemas[pending.pop()] - found
            found |= unseen
            pending += unseen
        return frozenset(found)
