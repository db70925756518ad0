# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Find the privileges on partitions and inheritance children that an export leaves to the entries for their parents.

Retention drops children and maintenance creates them, so an entry that names one would soon fail or be incomplete.
A privilege on every child is kept nevertheless, because pg_dump, for example, reads the children directly.
"""

from __future__ import annotations

import re
from collections import Counter, defaultdict
from collections.abc import Collection, Iterator, Sequence
from dataclasses import replace
from typing import NamedTuple

from ..common.grouping import group_by
from ..common.names import describe_object
from ..common.privileges import COVERS
from ..model.acl import Acl
from ..model.inheritance import TIMESCALEDB_SCHEMA, Parent, TableName
from ..model.not_read import require
from ..model.objects import Object, ObjectGroup, ObjectList
from ..model.snapshot import Snapshot
from .initial_acls import Privileges, get_privileges
from .model import Omission


class Copy(NamedTuple):
    """Privileges that children have in common with an ancestor. ``parent`` is None if TimescaleDB generated them."""

    parent: TableName | None
    privileges: tuple[str, ...]


class Copies(NamedTuple):
    """One grantee's privileges on some tables, divided into those that need an entry and those that do not.

    ``kept`` has the privileges that an ancestor shares with all of its descendants.
    """

    objects: list[Object]
    remaining: Privileges
    omitted: tuple[Copy, ...]
    kept: tuple[tuple[TableName, Privileges], ...] = ()


class ChildGrants:
    """Compares the privileges on child tables with those on their ancestors.

    Args:
        state: The snapshot.
        exported: The names of the schemas whose privileges the manifest declares.
        supertypes: See ``ExportCatalog``. Applications query such children by name, so they need entries of their own.
    """

    def __init__(self, state: Snapshot, exported: Collection[str], supertypes: Collection[int]) -> None:
        self._supertypes = supertypes
        self._state = state
        self._inheritance = state.inheritance
        self._extension_schemas = require(state.extension_schemas)
        self._exported = exported
        parents = {family.parent.oid for family in self._inheritance.families}
        schemas = {family.parent.table.schema for family in self._inheritance.families}
        self._parents_by_name = group_by(
            {family.parent.table for family in self._inheritance.families}, lambda table: table.name
        )
        #: The grantees and privileges of the default privileges on tables.
        self._by_default: set[tuple[int, str]] = set()
        for row in state.default_acls:
            if row.kind == "table":
                self._by_default.update((entry.grantee, entry.privilege) for entry in row.acl.entries)
        #: The group of each parent and of its columns, by OID and column name.
        self._parent_groups: dict[tuple[int, str | None], ObjectGroup] = {}
        for group in state.groups:
            if group.kind != "table" or self._get_schema(group) not in schemas:
                continue
            for item in group.members.objects():
                if item.oid in parents:
                    self._parent_groups[item.oid, group.column] = group

        self._descendant_acls: dict[TableName, dict[int, Acl]] = defaultdict(dict)
        #: The number of relations in a schema, and of a table's descendants there, whose names have a given prefix.
        self._matches: Counter[tuple[str, str]] = Counter()
        self._matching_descendants: Counter[tuple[str, str, TableName]] = Counter()
        for group in state.groups:
            schema = self._get_schema(group)
            if group.kind in COVERS["table"] and group.column is None and self._inheritance.get_families_in(schema):
                for item in group.members.objects():
                    self._index_relation(TableName(schema, item.name), group.acl)

    def _index_relation(self, table: TableName, acl: Acl) -> None:
        prefixes = [table.name[: century.end()] for century in re.finditer("20", table.name)]
        self._matches.update((table.schema, prefix) for prefix in prefixes)
        for ancestor in self._inheritance.find_ancestors(table):
            self._descendant_acls[ancestor.table][id(acl)] = acl
            self._matching_descendants.update((table.schema, prefix, ancestor.table) for prefix in prefixes)

    def find_pattern(self, parent: TableName, group: ObjectGroup, item: Object) -> str | None:
        """Return a pattern such as ``events_p20*`` for a descendant that is named after its parent and a date.

        It matches no unrelated relation today. A wider one could well match a future table, such as ``events_secrets``.
        """
        dated = re.match(rf"({re.escape(parent.name)}\D*20)\d\d", item.name)
        if dated is None:
            return None
        schema, prefix = self._get_schema(group), dated[1]
        is_exact = self._matches[schema, prefix] == self._matching_descendants[schema, prefix, parent]
        return f"{prefix}*" if is_exact else None

    def can_be_excepted(self, name: str, grantee: int, privilege: str) -> bool:
        """Return whether ``except`` can list a name, given that it also covers the children of any table of that name.

        None of them may have the privilege, and no default privilege may grant it on the next one.
        """
        for parent in self._parents_by_name.get(name, ()):
            if (grantee, privilege) in self._by_default:
                return False
            if any(privilege in acl.of(grantee) for acl in self._descendant_acls[parent].values()):
                return False
        return True

    def has_ancestor_named(self, group: ObjectGroup, item: Object, names: Collection[str]) -> bool:
        """Return whether a table has an ancestor with one of these names, in whichever schema."""
        ancestors = self._inheritance.find_ancestors(TableName(self._get_schema(group), item.name))
        return any(ancestor.table.name in names for ancestor in ancestors)

    def is_child(self, group: ObjectGroup, item: Object) -> bool:
        """Return whether an object is a partition or an inheritance child."""
        return group.kind == "table" and item.name in self._inheritance.index_parents(self._get_schema(group))

    def bypasses_parent(self, group: ObjectGroup, item: Object, grantee: int, privileges: Collection[str]) -> bool:
        """Return whether an object is a child, and none of these privileges is granted to the role on an ancestor."""
        if not self.is_child(group, item):
            return False
        for ancestor in self._inheritance.find_ancestors(TableName(self._get_schema(group), item.name)):
            # A privilege on the whole table covers the column.
            for column in dict.fromkeys((None, group.column)):
                parent = self._parent_groups.get((ancestor.oid, column))
                if parent is not None and not parent.acl.of(grantee).keys().isdisjoint(privileges):
                    return False
        return True

    def select_managed(self, group: ObjectGroup) -> ObjectGroup:
        """Return a group with only those tables that are managed because an ancestor is in a declared schema."""
        objects = []
        schema = self._get_schema(group)
        if group.kind == "table" and not group.extension and self._inheritance.get_families_in(schema):
            objects = [item for item in group.members.objects() if self._is_managed(TableName(schema, item.name))]
        return replace(group, members=ObjectList.of(objects))

    def split(
        self, group: ObjectGroup, objects: Sequence[Object], grantee: int, privileges: Privileges
    ) -> Iterator[Copies]:
        """Split a group's objects by the privileges that they share with their ancestors."""
        schema = self._get_schema(group)
        is_relation = group.kind in ("table", "view")
        is_internal = is_relation and self._state.is_timescaledb_schema(group.schema)
        has_children = group.kind == "table" and self._inheritance.get_families_in(schema)
        if group.extension or not (has_children or is_internal):
            yield Copies(list(objects), privileges, ())
            return

        parents = self._inheritance.index_parents(schema)
        siblings: dict[tuple[Parent, ...], list[Object]] = defaultdict(list)
        for item in objects:
            siblings[parents.get(item.name, ())].append(item)
        for direct_parents, items in siblings.items():
            table = TableName(schema, items[0].name)
            if is_internal and not self._is_managed(table):
                yield Copies(items, {}, (Copy(None, tuple(sorted(privileges))),))
            elif any(parent.oid in self._supertypes for parent in direct_parents):
                yield Copies(items, privileges, ())
            else:
                yield self._compare(table, items, group.column, grantee, privileges)

    def _compare(
        self, table: TableName, siblings: list[Object], column: str | None, grantee: int, privileges: Privileges
    ) -> Copies:
        """Divide the privileges on a table and its siblings, attributing each to the topmost ancestor that has it."""
        remaining = dict(privileges)
        copies = []
        kept = []
        for ancestor in reversed(self._inheritance.find_ancestors(table)):
            group = self._parent_groups.get((ancestor.oid, column))
            if group is None or grantee == ancestor.owner:
                continue
            if not (self._is_exported(ancestor) or self._is_left_to_extension(table, ancestor)):
                continue
            held = get_privileges(group.acl, grantee)
            copied = tuple(name for name, option in remaining.items() if name in held and option <= held[name])
            common = {}
            # TimescaleDB repeats a GRANT on the chunks by itself.
            if column is None and self._is_exported(ancestor) and table.schema != TIMESCALEDB_SCHEMA:
                acls = self._descendant_acls[ancestor.table].values()
                others = [get_privileges(acl, grantee) for acl in acls]
                common = {name: remaining[name] for name in set(copied).intersection(*others)}
                kept.append((ancestor.table, common))
            if omitted := sorted(set(copied).difference(common)):
                copies.append(Copy(ancestor.table, tuple(omitted)))
            for name in copied:
                del remaining[name]
        return Copies(siblings, remaining, tuple(copies), tuple(kept))

    def _is_exported(self, parent: Parent) -> bool:
        schema = parent.table.schema
        return schema in self._exported and schema != TIMESCALEDB_SCHEMA and not parent.extension

    def _is_left_to_extension(self, table: TableName, ancestor: Parent) -> bool:
        """Return whether a child of an extension's table is unmanaged, so that it needs no entry to keep privileges."""
        schema = self._state.schema_named(table.schema)
        if schema is None or not ancestor.extension:
            return False
        return schema.oid in self._extension_schemas and not self._is_managed(table)

    def _is_managed(self, table: TableName) -> bool:
        for ancestor in self._inheritance.find_ancestors(table):
            schema = self._state.schema_named(ancestor.table.schema)
            if schema and self._is_exported(ancestor) and schema.oid not in self._extension_schemas:
                return True
        return False

    def _get_schema(self, group: ObjectGroup) -> str:
        if group.schema is None:
            return ""
        return self._state.schemas[group.schema].name


class OmittedCopies:
    """Counts the omitted privileges on the children in one schema, so that each parent is reported once."""

    def __init__(self) -> None:
        self._counts: Counter[tuple[str | None, str, str | None, Copy]] = Counter()

    def add(self, role: str | None, schema: str, column: str | None, copies: Copies) -> None:
        """Count a role's omitted privileges. ``role`` is None for PUBLIC."""
        for copy in copies.omitted:
            self._counts[role, schema, column, copy] += len(copies.objects)

    def list_omissions(self) -> Iterator[Omission]:
        """Yield one omission for each role, parent and set of privileges."""
        for (role, schema, column, copy), count in self._counts.items():
            privileges = ", ".join(copy.privileges)
            columns = [] if column is None else [column]
            if copy.parent is None:
                target = describe_object("table", schema, None, columns)
                noun = "relation" if count == 1 else "relations"
                description = f"{privileges} on {count} {noun} that TimescaleDB generated"
            else:
                target = describe_object("table", copy.parent.schema, copy.parent.name, columns)
                noun = "partition or child" if count == 1 else "partitions or children"
                description = f'{privileges} on {count} {noun} in schema "{schema}", as on this table'
            yield Omission("grant", role, target, description, "partition")
