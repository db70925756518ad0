# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Collect the columns and tables whose SELECT a manifest restricts, and read how other relations lead to them."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence, Set
from dataclasses import dataclass, field, replace
from typing import NamedTuple

from ..access.grants import TABLE_KINDS
from ..analysis.closing.namesakes import find_namesakes
from ..catalog.row_sources import query_column_use, query_row_sources
from ..common.driver import Connection
from ..common.grouping import group_by
from ..common.privileges import is_system_schema
from ..db.queries import read
from ..model.policy import GrantEntry, Policy
from ..model.row_sources import ColumnUse, RowSources, follow
from ..model.snapshot import Snapshot
from ..planner.decision import Decision
from ..planner.diff.privileges.bound_entries import Lookups
from ..planner.diff.privileges.declarations import Declaration


class Data(NamedTuple):
    """A column of the relation with an OID or, if ``column`` is empty, the whole relation."""

    oid: int
    column: str


class Closure(NamedTuple):
    """The entries that close some data, by their source locations, and the names of their roles.

    With ``is_exclusive``, it is closed to all other roles instead.
    """

    is_exclusive: bool
    roles: tuple[str, ...]
    sources: tuple[str, ...]


@dataclass(frozen=True)
class HiddenData:
    """The data that a manifest closes in one database.

    Attributes:
        closures: The entries that close each column or table, except those that it only shares with a parent table.
        missing: The entries that hide each name which no column in ``closures`` has, as under ``if_exists``.
        namesakes: By the name of a hidden column, the OIDs of the other tables that have such a column.
        links: The links between relations.
        relations: The OIDs of the relations that lead to the data or to a namesake, in any schema.
        columns: The columns of those that lead to a column.
    """

    closures: Mapping[Data, Sequence[Closure]] = field(default_factory=dict)
    missing: Mapping[str, Closure] = field(default_factory=dict)
    namesakes: Mapping[str, Set[int]] = field(default_factory=dict)
    links: RowSources = field(default_factory=RowSources)
    relations: Set[int] = frozenset()
    columns: ColumnUse = field(default_factory=ColumnUse)


def read_hidden_data(
    connection: Connection, decision: Decision, lookups: Lookups, links: RowSources, state: Snapshot
) -> HiddenData:
    """Return the data that a plan's manifest closes.

    ``state`` must have the objects of all schemas. The run's ``links`` are read again only if they are incomplete.
    """
    declared = dict(_list_closures(decision))
    with_hidden_name = {name: tables for name, tables in find_namesakes(decision.desired, lookups).items() if tables}
    if not (declared or with_hidden_name):
        return HiddenData()
    if not links.is_complete:
        links = read(connection, query_row_sources(restricts=True))
    closures = {}
    for data, each in declared.items():
        ancestors = follow(links.parents.get(data.oid, ()), links.parents)
        if all(declared.get(data._replace(oid=oid)) != each for oid in ancestors):
            closures[data] = each

    groups = [group for group in state.groups if group.kind in TABLE_KINDS]
    known = {item.oid for group in groups for item in group.members.objects()}
    by_column = group_by(closures, lambda data: data.column)
    namesakes = {
        name: known.intersection(tables) - links.find_relatives([data.oid for data in by_column.get(name, ())])
        for name, tables in with_hidden_name.items()
    }
    missing = {name: _describe_name(name, decision.desired) for name in namesakes if name not in by_column}
    with_columns = {data.oid for data in closures if data.column}.union(*namesakes.values())
    columns = read(connection, query_column_use(links.find_between(with_columns, known)))
    relations = links.find_between(with_columns.union(data.oid for data in closures), known)
    return HiddenData(closures, missing, namesakes, links, relations, replace(columns, generated=lookups.generated))


def _describe_name(name: str, policy: Policy) -> Closure:
    entries = [entry for entry in policy.grants if name in entry.hidden_names]
    roles = {role for entry in entries for role in entry.roles}
    return Closure(False, tuple(sorted(roles)), tuple(sorted({entry.source for entry in entries})))


def _list_closures(decision: Decision) -> Iterator[tuple[Data, Sequence[Closure]]]:
    desired = decision.desired
    entries = {
        entry.source: entry
        for entry in desired.grants
        if entry.exclusive or entry.source in desired.hiding_sources or entry.source in desired.closing_sources
    }
    for group, schema, subset in decision.differences.comparison.compared if entries else ():
        # An export revokes the initial privileges on built-in objects with such entries.
        if group.kind in TABLE_KINDS and not is_system_schema(schema or ""):
            closures = list(_describe(subset.declared, group.column, entries, decision.after, named=group.extension))
            for item in (subset.objects or group.members.objects()) if closures else ():
                yield Data(item.oid, group.column or ""), closures


def _describe(
    declared: Declaration, column: str | None, entries: Mapping[str, GrantEntry], state: Snapshot, *, named: bool
) -> Iterator[Closure]:
    """Yield what closes a column or a table itself. With ``named``, patterns do not count."""

    def is_about_it(source: str) -> bool:
        return source in entries and (column in entries[source].columns if column else not entries[source].columns)

    roles: dict[bool, set[str]] = defaultdict(set)
    sources: dict[bool, set[str]] = defaultdict(set)
    for oid, wanted in (declared.named if named else declared.grantees).items():
        for source in filter(is_about_it, wanted.sources.get("SELECT", ())):
            is_exclusive = entries[source].exclusive
            if "SELECT" in (wanted.granted | wanted.tolerated if is_exclusive else wanted.absent):
                roles[is_exclusive].add(state.ref(oid).name)
                sources[is_exclusive].add(source)
    for is_exclusive in sorted(roles):
        yield Closure(is_exclusive, tuple(sorted(roles[is_exclusive])), tuple(sorted(sources[is_exclusive])))
