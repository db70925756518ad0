# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Determine the privileges that a manifest declares on objects, from their entries and those of parent tables."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, replace
from typing import NamedTuple

from ....model.inheritance import Inheritance, Parent, TableName
from ....model.objects import Object, ObjectGroup
from .bound_entries import (
    NO_PRIVILEGES,
    BoundEntries,
    Grantees,
    Indexes,
    Location,
    ObjectKey,
    get_object_key,
)
from .children import follow_parents

#: The schema and the owner's OID of a table's ancestors, except for those that belong to an extension.
Ancestry = frozenset[tuple[str, int]]


@dataclass(frozen=True, eq=False)
class Declaration:
    """The privileges declared on an object or a column. Equivalent objects share one instance.

    Attributes:
        grantees: The declared privileges.
        named: The privileges declared by the entries that name the object, as opposed to matching it.
        exclusive: The source location of each privilege that other roles must not have.
        named_exclusive: Those of these privileges whose entries name the object.
        ancestry: For a partition or inheritance child, where its ancestors are and who owns them.
        is_foreign_table: Whether it is one of ``Lookups.foreign_tables``.
    """

    grantees: Grantees
    named: Grantees
    exclusive: Mapping[str, str]
    named_exclusive: frozenset[str]
    ancestry: Ancestry = frozenset()
    is_foreign_table: bool = False


class Subset(NamedTuple):
    """The objects of a group that have the same declaration. ``objects`` is None for the entire group."""

    objects: list[Object] | None
    declared: Declaration


class _Applicable(NamedTuple):
    """The entries that name an object, those whose pattern matches it, and those that except it."""

    named: Indexes = ()
    matched: Indexes = ()
    excepted: Indexes = ()


class _Lineage(NamedTuple):
    """The declarations on a table's direct parents, and its ancestry."""

    parents: tuple[Declaration, ...] = ()
    ancestry: Ancestry = frozenset()


class _LocationEntries:
    """The entries for one location."""

    def __init__(self, entries: BoundEntries, location: Location | None) -> None:
        location = location or ("", "", None)
        self._named = entries.named.get(location, {})
        self._matched = entries.matched.get(location, {})
        self._excepted = entries.excepted.get(location, {})
        self.everywhere = _Applicable(matched=entries.everywhere.get(location, ()))
        self.singles_out = bool(self._named or self._matched or self._excepted)

    def find(self, key: ObjectKey, *, extension: bool = False) -> _Applicable:
        """Return the entries for an object. With ``extension``, only those that name it count."""
        if extension:
            return _Applicable(self._named.get(key, ()))
        if not self.singles_out:
            return self.everywhere
        matched = self.everywhere.matched + self._matched.get(key, ())
        return _Applicable(self._named.get(key, ()), matched, self._excepted.get(key, ()))


class Declarations:
    """Looks up the declarations on objects. Each combination of entries is evaluated once.

    Args:
        entries: The manifest's grant entries.
        inheritance: The partitions and inheritance children in the database.
    """

    def __init__(self, entries: BoundEntries, inheritance: Inheritance) -> None:
        self._entries = entries
        self._inheritance = inheritance
        self._declarations: dict[tuple[_Applicable, _Applicable, _Lineage, bool], Declaration] = {}
        self._lineages: dict[tuple[tuple[Parent, ...], str | None], _Lineage] = {}
        self._on_parents: dict[tuple[Parent, str | None], Declaration] = {}
        # A child with its parents in its own schema differs from them only if an entry singles out one of the tables.
        self._with_outside_parents = set()
        for family in inheritance.families:
            if family.schema != family.parent.table.schema:
                self._with_outside_parents.add(family.schema)

    def split(self, group: ObjectGroup, schema: str | None) -> Iterator[Subset]:
        """Split a group by declaration. Its objects are decoded only if their declarations can differ."""
        own, on_table = self._locate(group.kind, schema or "", group.column)
        has_outside_parents = group.kind == "table" and schema in self._with_outside_parents
        foreign_tables = self._entries.foreign_tables.get(schema or "", ()) if group.kind == "table" else ()
        if not (own.singles_out or on_table.singles_out or has_outside_parents or foreign_tables):
            yield Subset(None, self._declare(own.everywhere, on_table.everywhere, _Lineage()))
            return

        parents: Mapping[str, tuple[Parent, ...]] = {}
        if group.kind == "table":
            parents = self._inheritance.index_parents(schema or "")
        subsets: dict[Declaration, list[Object]] = defaultdict(list)
        for item in group.members.objects():
            key = get_object_key(group.kind, item)
            lineage = self._find_lineage(parents.get(item.name, ()), group.column)
            subsets[self._declare(own.find(key), on_table.find(key), lineage, item.name in foreign_tables)].append(item)
        for declared, objects in subsets.items():
            yield Subset(objects, declared)

    def find_on_table(self, table: TableName, column: str | None = None, *, extension: bool = False) -> Declaration:
        """Return the declaration on a table or one of its columns. ``extension`` is true for an extension's member."""
        own, on_table = self._locate("table", table.schema, column)
        lineage = self._find_lineage(self._inheritance.find_parents(table), column)
        return self._declare(
            own.find(table.name, extension=extension), on_table.find(table.name, extension=extension), lineage
        )

    def _locate(self, kind: str, schema: str, column: str | None) -> tuple[_LocationEntries, _LocationEntries]:
        """Return the entries for a location and, if it is a column, those for its table."""
        table_location = None if column is None else (kind, schema, None)
        return _LocationEntries(self._entries, (kind, schema, column)), _LocationEntries(self._entries, table_location)

    def _find_lineage(self, parents: tuple[Parent, ...], column: str | None) -> _Lineage:
        if (parents, column) in self._lineages:
            return self._lineages[parents, column]
        self._declare_parents(parents, column)
        declarations = []
        ancestry: set[tuple[str, int]] = set()
        for parent in parents:
            declared = self._on_parents[parent, column]
            declarations.append(declared)
            ancestry |= declared.ancestry
            if not parent.extension:
                ancestry.add((parent.table.schema, parent.owner))
        lineage = _Lineage(tuple(declarations), frozenset(ancestry))
        self._lineages[parents, column] = lineage
        return lineage

    def _declare_parents(self, parents: tuple[Parent, ...], column: str | None) -> None:
        """Evaluate some tables after their own ancestors. This is iterative, because a chain can be very long."""
        pending = [parent for parent in parents if (parent, column) not in self._on_parents]
        while pending:
            parent = pending[-1]
            above = self._inheritance.find_parents(parent.table)
            unknown = [ancestor for ancestor in above if (ancestor, column) not in self._on_parents]
            if unknown:
                pending += unknown
                continue
            self._on_parents[parent, column] = self.find_on_table(parent.table, column, extension=parent.extension)
            pending.pop()

    def _declare(
        self, own: _Applicable, on_table: _Applicable, lineage: _Lineage, is_foreign_table: bool = False
    ) -> Declaration:
        key = (own, on_table, lineage, is_foreign_table)
        if key not in self._declarations:
            self._declarations[key] = replace(self._evaluate(own, on_table, lineage), is_foreign_table=is_foreign_table)
        return self._declarations[key]

    def _evaluate(self, own: _Applicable, on_table: _Applicable, lineage: _Lineage) -> Declaration:
        entries = self._entries
        indexes = own.matched + own.named
        table_indexes = on_table.matched + on_table.named
        grantees = entries.combine(indexes, table_indexes)
        named = entries.combine(own.named, on_table.named)
        exclusive = dict(entries.find_exclusive(indexes + table_indexes))
        if own.excepted or on_table.excepted:
            grantees = self._add_exceptions(grantees, entries.combine(table_indexes), own.excepted + on_table.excepted)
        if lineage.parents:
            parents = [(parent.grantees, parent.exclusive) for parent in lineage.parents]
            grantees = follow_parents(grantees, [named, entries.combine(on_table.named)], parents)
            for parent in lineage.parents:
                exclusive = {**parent.exclusive, **exclusive}
        named_exclusive = frozenset(entries.find_exclusive(own.named + on_table.named))
        return Declaration(grantees, named, exclusive, named_exclusive, lineage.ancestry)

    def _add_exceptions(self, grantees: Grantees, on_table: Grantees, excepting: Indexes) -> Grantees:
        """Return the declared privileges, with those that ``except`` withholds and that no other entry grants."""
        extended = dict(grantees)
        for index in excepting:
            entry = self._entries.entries[index]
            for grantee in entry.grantees:
                wanted = extended.get(grantee, NO_PRIVILEGES)
                excepted = entry.privileges - wanted.granted - on_table.get(grantee, NO_PRIVILEGES).granted
                extended[grantee] = replace(wanted, excepted=wanted.excepted | excepted)
        return extended


class ComparedSubset(NamedTuple):
    """Objects that entries apply to, with their group before the plan's grants and revokes, and its schema's name."""

    group: ObjectGroup
    schema: str | None
    subset: Subset
