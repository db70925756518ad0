# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""The relations through which the rows of a table can be read: views, materialized views, parents and children."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence, Set
from dataclasses import dataclass, field
from functools import cached_property
from typing import NamedTuple

from ..common.grouping import group_by
from .code_use import RowSecurity

#: A relation's OID and the number of one of its columns.
Column = tuple[int, int]

#: The column number that stands for all columns.
WHOLE_ROW = 0


class Use(NamedTuple):
    """A privilege that a stored query needs on a relation, with the numbers of the columns that it needs it on."""

    relation: int
    privilege: str
    columns: frozenset[int]


class Rule(NamedTuple):
    """A rule for INSERT, UPDATE or DELETE on a table or view, with one of the uses that it makes as their owner."""

    relation: int
    command: str
    use: Use


class Link(NamedTuple):
    """A command on a relation that uses another one. ``rule`` is None if the query of a view does so."""

    relation: int
    privilege: str
    rule: Rule | None = None


class ViewColumns(NamedTuple):
    """The columns that a view or a materialized view uses and returns, by their numbers.

    Attributes:
        used: By source, the columns that its query names anywhere.
        origins: By its own columns, those that each may be a plain copy of. None stands for any other expression.
            It is empty if the form of the query is not understood.
    """

    used: Mapping[int, Set[int]]
    origins: Mapping[int, Collection[Column | None]]


@dataclass(frozen=True)
class ColumnUse:
    """How some relations depend on each other's columns, by OID.

    Attributes:
        names: The names of their columns, by number.
        views: The columns of the views among them.
        generated: By the name of a column, the generated columns that are computed from it.
    """

    names: Mapping[int, Mapping[int, str]] = field(default_factory=dict)
    views: Mapping[int, ViewColumns] = field(default_factory=dict)
    generated: Mapping[int, Mapping[str, Sequence[str]]] = field(default_factory=dict)


class Catalog(NamedTuple):
    """A system catalog that PUBLIC cannot read. ``columns`` has the closed ones, if PUBLIC can read the others."""

    schema: int
    columns: tuple[str, ...]


@dataclass(frozen=True)
class RowSources:
    """The links between relations, by OID.

    Attributes:
        row_security: The policies of each table with row security, without the objects that they use.
        sources: The relations that each view or materialized view reads. An updatable view writes to the first.
        owners: The owner of each view or materialized view.
        invokers: The views with ``security_invoker``.
        materialized: The materialized views.
        rules: The rules other than the queries of views.
        replaced: The views and commands for which a rule or a trigger writes instead of the view.
        parents: The direct parents of each partition or inheritance child, unless no table is restricted.
        catalogs: The closed system catalogs that a view or a rule uses.
    """

    row_security: Mapping[int, RowSecurity] = field(default_factory=dict)
    sources: Mapping[int, Sequence[int]] = field(default_factory=dict)
    owners: Mapping[int, int] = field(default_factory=dict)
    invokers: frozenset[int] = frozenset()
    materialized: frozenset[int] = frozenset()
    rules: Sequence[Rule] = ()
    replaced: frozenset[tuple[int, str]] = frozenset()
    parents: Mapping[int, Sequence[int]] = field(default_factory=dict)
    catalogs: Mapping[int, Catalog] = field(default_factory=dict)

    @cached_property
    def _used(self) -> Mapping[int, Sequence[int]]:
        """The relations that each relation uses, in its query or in another rule."""
        used = dict(self.sources)
        for relation, rules in group_by(self.rules, lambda rule: rule.relation).items():
            used[relation] = [*used.get(relation, ()), *(rule.use.relation for rule in rules)]
        return used

    @cached_property
    def _users(self) -> Mapping[int, Sequence[int]]:
        return _invert(self._used)

    @cached_property
    def _readers(self) -> Mapping[int, Sequence[int]]:
        return _invert(self.sources)

    @cached_property
    def _rules_by_use(self) -> Mapping[tuple[int, str], Sequence[Rule]]:
        return group_by(self.rules, lambda rule: (rule.use.relation, rule.use.privilege))

    @cached_property
    def children(self) -> Mapping[int, Sequence[int]]:
        """The inverse of ``parents``."""
        return _invert(self.parents)

    @property
    def partly_closed_catalogs(self) -> set[int]:
        """Those of ``catalogs`` of which PUBLIC can read some columns."""
        return {oid for oid, catalog in self.catalogs.items() if catalog.columns}

    def list_secured_sources(self) -> list[tuple[int, int]]:
        """Return each view or materialized view with each table with row security that it uses as its owner."""
        if not self.row_security:
            return []
        pairs = {(rule.relation, rule.use.relation) for rule in self.rules if rule.relation in self.sources}
        views = {oid: sources for oid, sources in self.sources.items() if oid not in self.materialized}
        for view in self.sources.keys() - self.invokers:
            readers = {view}
            if view in self.materialized:
                # REFRESH runs as the owner, which is then the invoker of every view below it.
                readers |= follow(self.sources[view], views) & views.keys() & self.invokers
            pairs.update((view, table) for reader in readers for table in self.sources[reader])
        return sorted(pair for pair in pairs if pair[1] in self.row_security)

    def list_links(self, relation: int, privilege: str) -> Iterator[Link]:
        """Yield the commands that use a privilege on a relation. A view that is not updatable is among them."""
        for view in self._readers.get(relation, ()) if privilege != "TRUNCATE" else ():
            writes_to_it = self.sources[view][0] == relation and view not in self.materialized
            if privilege == "SELECT" or (writes_to_it and (view, privilege) not in self.replaced):
                yield Link(view, privilege)
        for rule in self._rules_by_use.get((relation, privilege), ()):
            yield Link(rule.relation, rule.command, rule)

    def is_linked(self, table: int) -> bool:
        """Return whether another relation can show or change a table's rows."""
        return table in self._users or table in self.parents or table in self.children

    def find_relatives(self, tables: Collection[int]) -> set[int]:
        """Return the tables, their descendants and the ancestors of both, which all show some of their rows."""
        return follow(follow(tables, self.children), self.parents)

    def find_between(self, tables: Collection[int], relations: Collection[int]) -> set[int]:
        """Return the relations through which one of ``relations`` reaches rows of ``tables``, including both ends."""
        above = follow(self.find_relatives(tables), self._users)
        return above & self.find_relatives(follow(above.intersection(relations), self._used))


def follow(start: Iterable[int], links: Mapping[int, Sequence[int]]) -> set[int]:
    """Return some relations, and all that links lead to from them."""
    found = set(start)
    pending = list(found)
    while pending:
        for oid in links.get(pending.pop(), ()):
            if oid not in found:
                found.add(oid)
                pending.append(oid)
    return found


def _invert(links: Mapping[int, Sequence[int]]) -> Mapping[int, Sequence[int]]:
    inverse = defaultdict(list)
    for oid, others in links.items():
        for other in others:
            inverse[other].append(oid)
    return dict(inverse)
