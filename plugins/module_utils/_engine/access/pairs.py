# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Match the groups of objects before a plan with those after it."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from typing import NamedTuple

from ..model.objects import Object
from .effective import EffectiveAccess
from .grants import AccessGroup, GroupKey
from .role_sets import to_key


class Side(NamedTuple):
    """The groups that determine access to some objects, either before or after the plan.

    Attributes:
        group: The objects' own group, or None if they do not exist.
        table: For columns, the group of their tables, because a table privilege covers all columns.
        columns: For tables, the groups of their columns that have an ACL.
    """

    group: AccessGroup | None
    table: AccessGroup | None = None
    columns: tuple[AccessGroup, ...] = ()

    @property
    def identity(self) -> tuple[int, ...]:
        """A hashable value that is equal for sides with identical groups."""
        return (id(self.group), id(self.table), *map(id, self.columns))


@dataclass
class GroupPair:
    """Objects that are equivalent both before and after the plan.

    Attributes:
        key: Their kind and location.
        before: Their groups before the plan.
        after: Their groups after the plan.
        column_count: The number of columns of each table, if any column has an ACL.
        objects: The objects. It is empty if they are all members of both groups, to avoid decoding their names.
    """

    key: GroupKey
    before: Side
    after: Side
    column_count: int | None = None
    objects: list[Object] = field(default_factory=list)

    @property
    def rules(self) -> tuple[object, ...]:
        """A hashable value. Pairs under one key for which it is equal have the same changes in access."""
        return self._describe(self.before), self._describe(self.after)

    def _describe(self, side: Side) -> tuple[object, ...]:
        columns = frozenset(map(_get_rules, side.columns))
        return _get_rules(side.group), _get_rules(side.table), columns, len(side.columns) == self.column_count

    def list_names(self) -> tuple[str, ...]:
        """Return the names of the objects, without their schema."""
        objects = self.objects
        if not objects and self.before.group is not None:
            objects = self.before.group.members.objects()
        return tuple(item.label for item in objects)


def _get_rules(group: AccessGroup | None) -> object:
    # Groups that share an ``Acl`` share its holders, and its grant options with them.
    return group and (to_key(group.owner), id(group.holders), group.conditions)


def pair_groups(before: EffectiveAccess, after: EffectiveAccess, key: GroupKey) -> Iterable[GroupPair]:
    """Partition the objects under a key by their groups before and after the plan."""
    pairs = _pair_whole_groups(before, after, key)
    if pairs is not None:
        return pairs

    old = _SideIndex(before, key)
    new = _SideIndex(after, key)
    by_identity: dict[object, GroupPair] = {}
    for oid, item in {**new.objects, **old.objects}.items():
        old_side = old.get_side(oid)
        new_side = new.get_side(oid)
        column_count = None
        if (old_side.columns or new_side.columns) and oid in after.column_names:
            column_count = len(after.column_names[oid])
        identity = (old_side.identity, new_side.identity, column_count)
        if identity not in by_identity:
            by_identity[identity] = GroupPair(key, old_side, new_side, column_count)
        by_identity[identity].objects.append(item)
    return by_identity.values()


def _pair_whole_groups(before: EffectiveAccess, after: EffectiveAccess, key: GroupKey) -> list[GroupPair] | None:
    """Pair the groups without decoding their members, or return None if objects must be matched one by one."""
    if key.column or before.find_columns(key.kind, key.schema) or after.find_columns(key.kind, key.schema):
        return None
    old_groups = before.objects.get(key, [])
    new_by_members = {group.members.text: group for group in after.objects.get(key, [])}
    # A group that was split has no encoded member list.
    if "" in new_by_members:
        return None
    if new_by_members.keys() != {group.members.text for group in old_groups}:
        return None
    return [GroupPair(key, Side(group), Side(new_by_members[group.members.text])) for group in old_groups]


class _SideIndex:
    """The objects under a key on one side of the plan, by OID."""

    def __init__(self, access: EffectiveAccess, key: GroupKey) -> None:
        self.objects: dict[int, Object] = {}
        self._groups: dict[int, AccessGroup] = {}
        for group in access.objects.get(key, ()):
            for item in group.members.objects():
                self.objects[item.oid] = item
                self._groups[item.oid] = group

        self._tables: Mapping[int, AccessGroup] = {}
        self._columns: Mapping[int, tuple[AccessGroup, ...]] = {}
        if key.column:
            self._tables = access.index(GroupKey(key.kind, key.schema))
        else:
            self._columns = access.find_columns(key.kind, key.schema)

    def get_side(self, oid: int) -> Side:
        return Side(self._groups.get(oid), self._tables.get(oid), self._columns.get(oid, ()))
