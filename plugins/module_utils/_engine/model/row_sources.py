# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""The relations through which the rows of a table can be read: views, materialized views, parents and children."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cached_property
from typing import NamedTuple

from .code_use import RowSecurity

#: A relation's OID and the name of one of its columns.
Column = tuple[int, str]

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


class ViewColumns(NamedTuple):
    """The columns that a view or a materialized view uses and returns.

    Attributes:
        used: The columns that its query names anywhere.
        whole_rows: The relations whose whole rows it refers to.
        origins: By its own columns, those that each may be a plain copy of. None stands for any other expression.
    """

    used: frozenset[Column]
    whole_rows: frozenset[int]
    origins: Mapping[str, Collection[Column | None]]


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
    """

    row_security: Mapping[int, RowSecurity] = field(default_factory=dict)
    sources: Mapping[int, Sequence[int]] = field(default_factory=dict)
    owners: Mapping[int, int] = field(default_factory=dict)
    invokers: frozenset[int] = frozenset()
    materialized: frozenset[int] = frozenset()
    rules: Sequence[Rule] = ()
    replaced: frozenset[tuple[int, str]] = frozenset()
    parents: Mapping[int, Sequence[int]] = field(default_factory=dict)

    @cached_property
    def readers(self) -> Mapping[int, Sequence[int]]:
        """The inverse of ``sources``."""
        return _invert(self.sources)

    @cached_property
    def children(self) -> Mapping[int, Sequence[int]]:
        """The inverse of ``parents``."""
        return _invert(self.parents)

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
                readers |= follow(self.sources[view], views) & self.invokers
            pairs.update((view, table) for reader in readers for table in self.sources[reader])
        return sorted(pair for pair in pairs if pair[1] in self.row_security)

    def find_relatives(self, tables: Collection[int]) -> set[int]:
        """Return the tables, their ancestors and their descendants, which all show some of their rows."""
        return follow(tables, self.parents) | follow(tables, self.children)

    def find_between(self, tables: Collection[int], relations: Collection[int]) -> set[int]:
        """Return the relations through which one of ``relations`` shows rows of ``tables``, including both ends."""
        above = follow(self.find_relatives(tables), self.readers)
        linked = [oid for oid in relations if oid in self.sources or oid in self.parents or oid in self.children]
        return above & self.find_relatives(follow(linked, self.sources))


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
