# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Preserve column privileges across revocations on their tables, and merge changes that differ only in the column.

REVOKE SELECT ON t FROM a also revokes SELECT (c) ON t from a, if the same role granted both (ExecGrant_Relation in
aclchk.c). Column privileges that are to remain must therefore be granted again afterward.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Any, TypeVar

from ....common.grouping import select
from ....model.acl import Entry, MutableEntries, find_missing
from ....model.changes import Change, Grant, Revoke, Target
from ....model.object_id import ObjectId
from ....model.objects import Object, ObjectGroup
from ....model.prediction.acls import apply_change, list_entries
from ....model.snapshot import Snapshot
from .acl_changes import make_grants

_Change = TypeVar("_Change", bound=Change)


class TableRevokes:
    """An index of a plan's revocations on whole relations, which also affect the relations' columns."""

    def __init__(self, changes: Iterable[Change]) -> None:
        #: The affected objects, by ACL entry and by whether that entry has the grant option.
        self._objects: dict[tuple[Entry, bool], set[ObjectId]] = defaultdict(set)
        for revoke in select(changes, Revoke):
            if revoke.target.columns:
                continue
            objects = set(revoke.target.list_ids())
            for entry in list_entries(revoke):
                self._objects[entry, True] |= objects
                if not revoke.option_only:
                    self._objects[entry, False] |= objects

    def affects(self, entry: Entry, has_option: bool, tables: Iterable[int]) -> bool:
        """Return whether a column's ACL entry loses its privilege or its grant option on any of these tables."""
        affected = self._objects.get((entry, has_option), set())
        return not affected.isdisjoint(map(ObjectId.relation, tables))


def preserve_column_privileges(changes: Sequence[Change], snapshot: Snapshot) -> list[Change]:
    """Return the changes, adjusted so that a revocation on a table does not remove column privileges that must remain.

    Existing column privileges are granted again after the revocations, and new ones are postponed until then.
    """
    if all(revoke.target.columns for revoke in select(changes, Revoke)):
        return list(changes)
    revokes = TableRevokes(changes)
    adjusted = [_postpone_grant(change, revokes) for change in changes]
    adjusted += _make_regrants(changes, revokes, snapshot)
    return adjusted


def _postpone_grant(change: Change, revokes: TableRevokes) -> Change:
    """Return the change, marked as late if it is a column grant that a revocation on the table would undo."""
    if not isinstance(change, Grant) or not change.target.columns or change.transient:
        return change
    tables = [item.oid for item in change.target.objects]
    for entry in list_entries(change):
        if revokes.affects(entry, change.with_grant_option, tables):
            return replace(change, late=True)
    return change


def _make_regrants(changes: Sequence[Change], revokes: TableRevokes, snapshot: Snapshot) -> Iterator[Grant]:
    """Yield the grants that restore column privileges lost as a side effect of revocations on tables."""
    column_changes = _index_by_column(changes)
    for group in snapshot.groups:
        if group.column is None or group.schema is None:
            continue
        tables_by_loss: dict[tuple[tuple[Entry, bool], ...], list[Object]] = defaultdict(list)
        for table in group.members.objects():
            planned = column_changes.get((group.column, table.oid), ())
            lost = tuple(_find_lost_entries(group, table.oid, planned, revokes))
            tables_by_loss[lost].append(table)

        schema = snapshot.schemas[group.schema].name
        owner = snapshot.ref(group.owner)
        for lost, tables in tables_by_loss.items():
            target = Target(group.kind, schema, tuple(tables), owner, (group.column,), group.extension)
            yield from make_grants(target, dict(lost), snapshot, compensating=True, late=True)


def _index_by_column(changes: Iterable[Change]) -> Mapping[tuple[str, int], Sequence[Grant | Revoke]]:
    """Return the changes to column privileges, by column name and table OID."""
    index: dict[tuple[str, int], list[Grant | Revoke]] = defaultdict(list)
    for change in changes:
        if not isinstance(change, (Grant, Revoke)):
            continue
        for column in change.target.columns:
            for table in change.target.objects:
                index[column, table.oid].append(change)
    return index


def _find_lost_entries(
    group: ObjectGroup, table: int, planned: Iterable[Grant | Revoke], revokes: TableRevokes
) -> Iterator[tuple[Entry, bool]]:
    """Yield the column's ACL entries, with their grant option, that are lost only to the revocations on its table."""
    kept = dict(group.acl.entries)
    granted: MutableEntries = {}
    for change in planned:
        if isinstance(change, Grant) and not change.transient:
            apply_change(granted, change)
        elif isinstance(change, Revoke) and not change.cascade:  # A cascading revocation is only temporary.
            apply_change(kept, change)
    for entry, option in kept.items():
        from_owner = entry._replace(grantor=group.owner)
        if revokes.affects(entry, option, [table]) and find_missing({from_owner: option}, granted):
            yield entry, option


def merge_columns(changes: Sequence[_Change]) -> list[_Change]:
    """Merge the changes that differ only in their columns. A merged change takes the position of its first part."""
    groups: dict[object, list[_Change]] = defaultdict(list)
    for position, change in enumerate(changes):
        if isinstance(change, (Grant, Revoke)) and change.target.columns:
            groups[_replace_columns(change, ())].append(change)
        else:
            groups[position].append(change)
    return [_merge(group) for group in groups.values()]


def _merge(changes: Sequence[Any]) -> Any:
    if len(changes) == 1:
        return changes[0]
    columns: set[str] = set()
    sources: list[str] = []
    for change in changes:
        columns.update(change.target.columns)
        sources += change.sources
    merged = _replace_columns(changes[0], sorted(columns))
    return replace(merged, sources=tuple(dict.fromkeys(sources)))


def _replace_columns(change: Any, columns: Iterable[str]) -> Any:
    return replace(change, target=change.target._replace(columns=tuple(columns)))
