# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Replace a privilege on a whole table with the same privilege on the columns that no entry hides.

A privilege on a table covers all of its columns, so a REVOKE on one column alone would have no effect. A generated
column repeats the columns that it is computed from, so it is hidden with them.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace

from ....common.privileges import KINDS
from ....model.objects import Object, ObjectGroup, ObjectList
from ....model.policy import Policy
from ....model.snapshot import Snapshot
from .bound_entries import NEVER, NO_PRIVILEGES, BoundEntries, BoundEntry, Indexes, Location, Lookups, ObjectKey
from .declarations import Declaration, Declarations

_EntryIndex = dict[Location, dict[ObjectKey, Indexes]]


def list_closed_columns(policy: Policy) -> list[str]:
    """Return the sorted names of the columns in entries with ``state: absent`` or ``exclusive: true``."""
    return sorted({column for entry in policy.grants if entry.closes for column in entry.columns})


def hide_columns(entries: BoundEntries, policy: Policy, snapshot: Snapshot, lookups: Lookups) -> BoundEntries:
    """Return the entries with those that narrow each grant on a table from which ``state: absent`` hides a column."""
    if not lookups.all_columns:
        return entries
    narrowing = _Narrowing(entries, policy, snapshot, lookups)
    for group in snapshot.groups:
        if group.column is None and group.schema is not None and KINDS[group.kind].column_privileges:
            narrowing.add_group(group, snapshot.schemas[group.schema].name)
    return narrowing.finish()


class _Narrowing:
    """Adds entries to a copy of ``BoundEntries``, one group of relations at a time."""

    def __init__(self, entries: BoundEntries, policy: Policy, snapshot: Snapshot, lookups: Lookups) -> None:
        self._original = entries
        self._declarations = Declarations(entries, snapshot.inheritance)
        self._all_columns = lookups.all_columns
        self._generated = lookups.generated
        self._closed = list_closed_columns(policy)
        self._hiding_sources = policy.hiding_sources
        # Equal entries share a position, so that equivalent tables still share a declaration and a statement.
        self._positions: dict[BoundEntry, int] = {}
        self._named = _copy(entries.named)
        self._matched = _copy(entries.matched)
        self._columns = defaultdict(set, {key: set(names) for key, names in entries.columns.items()})

    def add_group(self, group: ObjectGroup, schema: str) -> None:
        """Narrow the privileges on those of a group's relations that have a hidden column."""
        hidden: dict[Object, dict[tuple[int, str], str]] = defaultdict(dict)
        for column in self._closed:
            tables = [item for item in group.members.objects() if column in self._all_columns.get(item.oid, ())]
            for item, declared in self._list_declarations(replace(group, column=column), schema, tables):
                # No entry may name the schema of a partition.
                self._columns[group.kind, schema].add(column)
                sources = dict(self._list_hidden(declared, extension=group.extension))
                hidden[item].update(sources)
                for generated in self._generated.get(item.oid, {}).get(column, ()):
                    self._hide_generated(replace(group, column=generated), schema, item, sources)

        for item, declared in self._list_declarations(group, schema, list(hidden)):
            for (grantee, privilege), source in hidden[item].items():
                revoke = BoundEntry((grantee,), frozenset({privilege}), source, present=False, spares_columns=True)
                self._narrow(group, schema, item, declared, revoke)

    def finish(self) -> BoundEntries:
        """Return the original entries together with the added ones."""
        entries = [*self._original.entries, *self._positions]
        return replace(self._original, entries=entries, named=self._named, matched=self._matched, columns=self._columns)

    def _list_declarations(
        self, group: ObjectGroup, schema: str, tables: Sequence[Object]
    ) -> Iterator[tuple[Object, Declaration]]:
        for objects, declared in self._declarations.split(replace(group, members=ObjectList.of(tables)), schema):
            for item in objects or tables:
                yield item, declared

    def _list_hidden(self, declared: Declaration, *, extension: bool) -> Iterator[tuple[tuple[int, str], str]]:
        """Yield each grantee and privilege that an entry hides a column from, and that entry's source location."""
        # Wildcards do not match extension members.
        for grantee, wanted in (declared.named if extension else declared.grantees).items():
            for privilege in sorted(wanted.absent):
                for source in wanted.sources.get(privilege, ()):
                    if source in self._hiding_sources:
                        yield (grantee, privilege), source

    def _hide_generated(
        self, group: ObjectGroup, schema: str, item: Object, sources: Mapping[tuple[int, str], str]
    ) -> None:
        """Hide a generated column from the grantees in ``sources``, unless an entry for it has ``allow_bypass``."""
        ((_item, declared),) = self._list_declarations(group, schema, [item])
        for (grantee, privilege), source in sources.items():
            if privilege == "SELECT" and privilege not in declared.grantees.get(grantee, NO_PRIVILEGES).accepted:
                revoke = BoundEntry((grantee,), frozenset({privilege}), source, present=False)
                self._register(self._named, (group.kind, schema, group.column), item, [revoke])
                self._columns[group.kind, schema].add(str(group.column))

    def _narrow(self, group: ObjectGroup, schema: str, item: Object, declared: Declaration, revoke: BoundEntry) -> None:
        """Add ``revoke`` for a table and a grant for each column, if the manifest gives its grantee the whole table."""
        (grantee,), (privilege,) = revoke.grantees, revoke.privileges
        is_named = privilege in declared.named.get(grantee, NO_PRIVILEGES).granted
        wanted = declared.grantees.get(grantee, NO_PRIVILEGES)
        if privilege not in wanted.granted | wanted.tolerated or (group.extension and not is_named):
            return

        option = None
        if privilege in wanted.option | wanted.without_option:
            option = privilege in wanted.option
        # A partition that merely may have its parent's privilege gets the columns only in exchange for it.
        tolerated = privilege not in wanted.granted and privilege not in group.acl.of(grantee)
        ends = wanted.ends.get(privilege, NEVER)
        grants = [
            BoundEntry(revoke.grantees, revoke.privileges, source, option=option, tolerated=tolerated, ends=ends)
            for source in wanted.list_sources([privilege])
        ]
        index = self._named if is_named else self._matched
        self._register(index, (group.kind, schema, None), item, [revoke])
        for column in self._all_columns[item.oid]:  # On the hidden ones, state: absent takes precedence.
            self._register(index, (group.kind, schema, column), item, grants)
            self._columns[group.kind, schema].add(column)

    def _register(self, index: _EntryIndex, location: Location, item: Object, entries: Sequence[BoundEntry]) -> None:
        by_name = index.setdefault(location, {})
        for entry in entries:
            position = self._positions.setdefault(entry, len(self._original.entries) + len(self._positions))
            by_name[item.name] = (*by_name.get(item.name, ()), position)


def _copy(index: Mapping[Location, Mapping[ObjectKey, Indexes]]) -> _EntryIndex:
    return {location: dict(by_key) for location, by_key in index.items()}
