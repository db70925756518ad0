# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Look up relations and functions by OID, and evaluate the privilege checks of stored queries."""

from __future__ import annotations

from collections.abc import Container, Iterator, Sequence
from functools import cached_property
from typing import NamedTuple

from ..model.objects import Object
from .grants import RELATION_KINDS, AccessGroup, Grants, GroupKey
from .role_sets import EVERY_ROLE, RoleSet


class LocatedObject(NamedTuple):
    """An object or one of its columns, with the group that has its owner and ACL."""

    key: GroupKey
    group: AccessGroup
    item: Object

    @property
    def label(self) -> str:
        """The object's name in messages, such as ``sales.orders`` or ``schema sales``."""
        if self.key.schema is None:
            return f"{self.key.kind.replace('_', ' ')} {self.item.label}"
        return f"{self.key.schema}.{self.item.label}"


def list_objects(grants: Grants, kinds: Container[str]) -> Iterator[LocatedObject]:
    """Yield the objects of these kinds, and those of their columns that have an ACL."""
    for key, groups in grants.objects.items():
        if key.kind not in kinds:
            continue
        for group in groups:
            for item in group.members.objects():
                yield LocatedObject(key, group, item)


class ObjectLookup:
    """An index of the relations and functions that were read from the catalog, built on first use."""

    def __init__(self, grants: Grants) -> None:
        self._grants = grants

    def find_relation(self, oid: int) -> LocatedObject | None:
        """Return a relation, or None if it was not read, as is usual for system catalogs."""
        return self._relations.get(oid)

    def find_function(self, oid: int) -> LocatedObject | None:
        """Return a function, or None if it was not read, as is usual for built-in functions."""
        return self._functions.get(oid)

    def find_permitted(
        self, level: int, relation: LocatedObject, privilege: str, columns: Sequence[str] = ()
    ) -> RoleSet:
        """Return the roles that pass the privilege check for a relation in a stored query that names these columns.

        SELECT is required on all of the columns, whereas one column is enough to write. Without ``columns``, any column
        is enough. USAGE on the schema is not checked.
        """
        by_column = {}
        for name, group in self._columns.get(relation.item.oid, {}).items():
            by_column[name] = self._grants.find_granted(level, group, privilege)

        on_any_column = 0
        on_all_columns = EVERY_ROLE
        for name in columns or by_column:
            roles = by_column.get(name, 0)
            on_any_column |= roles
            on_all_columns &= roles

        on_table = self._grants.find_granted(level, relation.group, privilege)
        if columns and privilege == "SELECT":
            return on_table | on_all_columns
        return on_table | on_any_column

    def find_failing(self, permitted: RoleSet, checked_as: RoleSet | None) -> RoleSet:
        """Return the roles whose statements fail a privilege check.

        Args:
            permitted: The roles that pass the check.
            checked_as: The owner whose privileges PostgreSQL checks, or None for the current user.
        """
        all_roles = self._grants.roles.all
        if checked_as is None:
            return all_roles & ~permitted
        if permitted & checked_as:
            return 0
        return all_roles

    @cached_property
    def _relations(self) -> dict[int, LocatedObject]:
        return self._index(RELATION_KINDS)

    @cached_property
    def _functions(self) -> dict[int, LocatedObject]:
        return self._index(("function",))

    @cached_property
    def _columns(self) -> dict[int, dict[str, AccessGroup]]:
        columns: dict[int, dict[str, AccessGroup]] = {}
        for key, groups in self._grants.objects.items():
            if key.kind not in RELATION_KINDS or key.column is None:
                continue
            for group in groups:
                for relation in group.members.objects():
                    columns.setdefault(relation.oid, {})[key.column] = group
        return columns

    def _index(self, kinds: Container[str]) -> dict[int, LocatedObject]:
        by_oid = {}
        for located in list_objects(self._grants, kinds):
            if located.key.column is None:
                by_oid[located.item.oid] = located
        return by_oid
