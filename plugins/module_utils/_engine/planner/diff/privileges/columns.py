# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Privileges on columns: what a REVOKE on their table does to them, and columns that one statement can name together.

REVOKE SELECT ON t FROM a also revokes SELECT (c) ON t from a, if the same role granted both (ExecGrant_Relation in
PostgreSQL's aclchk.c). So what a plan keeps on columns has to be granted again afterwards.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from typing import Any, TypeVar

from ....model.acl import Entry, MutableEntries, find_missing
from ....model.changes import Change, Grant, Revoke, Target
from ....model.snapshot import Object, ObjectGroup, Snapshot
from .acl_changes import apply_change, list_entries, make_grants

_Change = TypeVar("_Change", bound=Change)


class TableRevokes:
    """What a plan revokes on tables, views and the like, and thereby on their columns."""

    def __init__(self, changes: Iterable[Change]) -> None:
        #: The tables where an entry goes (with False), and those where its grant option does (with True).
        self._tables: dict[tuple[Entry, bool], set[int]] = defaultdict(set)
        for change in changes:
            if isinstance(change, Revoke) and not change.target.columns:
                tables = {item.oid for item in change.target.objects}
                for entry in list_entries(change):
                    for option in (True,) if change.option_only else (False, True):
                        self._tables[entry, option] |= tables

    def affects(self, entry: Entry, option: bool, tables: Iterable[int]) -> bool:
        """Return whether an entry loses something on one of these tables. ``option``: it has the grant option."""
        return not self._tables.get((entry, option), set()).isdisjoint(tables)


def preserve_column_privileges(changes: Sequence[Change], state: Snapshot) -> list[Change]:
    """Return the changes so that columns keep what a REVOKE on their table would take.

    It is granted again after the revokes, and new grants that would be lost wait for them too.
    """
    if not any(isinstance(change, Revoke) and not change.target.columns for change in changes):
        return list(changes)
    revokes = TableRevokes(changes)
    return [*(_delay_grant(change, revokes) for change in changes), *_compose_regrants(changes, revokes, state)]


def _delay_grant(change: Change, revokes: TableRevokes) -> Change:
    if isinstance(change, Grant) and change.target.columns and not change.transient:
        tables = [item.oid for item in change.target.objects]
        entries = list_entries(change)
        if any(revokes.affects(entry, change.with_grant_option, tables) for entry in entries):
            return replace(change, late=True)
    return change


def _compose_regrants(changes: Sequence[Change], revokes: TableRevokes, state: Snapshot) -> Iterator[Grant]:
    """Compose the GRANTs for what only the revokes on tables take from columns."""
    planned: dict[tuple[str, int], list[Grant | Revoke]] = defaultdict(list)
    for change in changes:
        if isinstance(change, (Grant, Revoke)):
            for column in change.target.columns:
                for item in change.target.objects:
                    planned[column, item.oid].append(change)
    for group in state.groups:
        if group.column is None or group.schema is None:
            continue
        #: The tables where the column loses the same entries.
        tables: dict[tuple[tuple[Entry, bool], ...], list[Object]] = defaultdict(list)
        for item in group.members.objects():
            on_column = planned.get((group.column, item.oid), ())
            tables[tuple(_find_lost_entries(group, item.oid, on_column, revokes))].append(item)
        schema, owner = state.schemas[group.schema].name, state.ref(group.owner)
        target = Target(group.kind, schema, (), owner, (group.column,), group.extension)
        for lost, objects in tables.items():
            yield from make_grants(
                target._replace(objects=tuple(objects)), dict(lost), state, compensating=True, late=True
            )


def _find_lost_entries(
    group: ObjectGroup, table: int, planned: Iterable[Grant | Revoke], revokes: TableRevokes
) -> Iterator[tuple[Entry, bool]]:
    """Return a column's entries that the plan keeps, and that only the revokes on its table take."""
    kept = dict(group.acl.entries)
    granted: MutableEntries = {}
    for change in planned:
        if isinstance(change, Grant) and not change.transient:
            apply_change(granted, change)
        elif isinstance(change, Revoke) and not change.cascade:  # that is only for a moment
            apply_change(kept, change)
    for entry, option in kept.items():
        by_owner = entry._replace(grantor=group.owner)
        if revokes.affects(entry, option, [table]) and find_missing({by_owner: option}, granted):
            yield entry, option


def merge_columns(changes: Sequence[_Change]) -> list[_Change]:
    """Make one change of those that differ only in the column."""
    alike: dict[Any, list[Any]] = {}
    for number, change in enumerate(changes):
        on_columns = isinstance(change, (Grant, Revoke)) and change.target.columns
        alike.setdefault(_replace_columns(change, ()) if on_columns else number, []).append(change)
    return [found[0] if len(found) == 1 else _merge(found) for found in alike.values()]


def _merge(changes: Sequence[Any]) -> Any:
    columns = {column for change in changes for column in change.target.columns}
    sources = dict.fromkeys(source for change in changes for source in change.sources)
    return replace(_replace_columns(changes[0], sorted(columns)), sources=tuple(sources))


def _replace_columns(change: Any, columns: Iterable[str]) -> Any:
    return replace(change, target=change.target._replace(columns=tuple(columns)))
