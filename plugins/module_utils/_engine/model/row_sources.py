# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""The relations through which the rows of a table can be read: views, materialized views, parents and children."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence, Set
from dataclasses import dataclass, field
from functools import cached_property
from typing import NamedTuple

from .code_use import RowSecurity
from .rules import WHOLE_ROW, Link, Rules, follow, invert

__all__ = ["WHOLE_ROW", "Catalog", "Column", "ColumnUse", "Definer", "Link", "RowSources", "ViewColumns", "follow"]

#: A relation's OID and the number of one of its columns.
Column = tuple[int, int]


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


class Definer(NamedTuple):
    """A SECURITY DEFINER routine, with the OIDs of its schema and of the views that call it."""

    schema: int
    views: Sequence[int]


@dataclass(frozen=True)
class RowSources(Rules):
    """The views and rules of a database, with the tables that they lead to, by OID.

    Attributes:
        row_security: The policies of each table with row security, without the objects that they use.
        disabled: The same for each table that has policies while its row security is disabled.
        parents: The direct parents of each partition or inheritance child, unless no table is restricted.
        catalogs: The closed system catalogs that a view or a rule uses.
        definers: The SECURITY DEFINER routines other than those of triggers, policies and extensions, if a manifest
            restricts a table.
        is_complete: Whether ``parents`` and ``definers`` were read as for such a manifest.
    """

    row_security: Mapping[int, RowSecurity] = field(default_factory=dict)
    disabled: Mapping[int, RowSecurity] = field(default_factory=dict)
    parents: Mapping[int, Sequence[int]] = field(default_factory=dict)
    catalogs: Mapping[int, Catalog] = field(default_factory=dict)
    definers: Mapping[int, Definer] = field(default_factory=dict)
    is_complete: bool = False

    @cached_property
    def children(self) -> Mapping[int, Sequence[int]]:
        """The inverse of ``parents``."""
        return invert(self.parents)

    @property
    def restricted(self) -> set[int]:
        """The tables that have restrictions regardless of a manifest."""
        return {*self.row_security, *self.disabled, *self.catalogs}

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

    def is_linked(self, table: int) -> bool:
        """Return whether another relation can show or change a table's rows."""
        return table in self.users or table in self.parents or table in self.children

    def find_relatives(self, tables: Collection[int]) -> set[int]:
        """Return the tables, their descendants and the ancestors of both, which all show some of their rows."""
        return follow(follow(tables, self.children), self.parents)

    def find_between(self, tables: Collection[int], relations: Collection[int]) -> set[int]:
        """Return the relations through which one of ``relations`` reaches rows of ``tables``, including both ends."""
        above = follow(self.find_relatives(tables), self.users)
        return above & self.find_relatives(follow(above.intersection(relations), self.used))
