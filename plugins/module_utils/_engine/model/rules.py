# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""The relations that views, materialized views and other rules use, and as whom."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, fields
from functools import cached_property
from typing import Any, NamedTuple

from ..common.grouping import group_by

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


@dataclass(frozen=True)
class Views:
    """The queries of a database's views and materialized views, by OID.

    Attributes:
        sources: The relations that each view or materialized view reads. An updatable view writes to the first.
            A materialized view also reads a relation whose rows it takes from a function.
        owners: The owner of each view or materialized view.
        invokers: The views with ``security_invoker``.
        materialized: The materialized views.
    """

    sources: Mapping[int, Sequence[int]] = field(default_factory=dict)
    owners: Mapping[int, int] = field(default_factory=dict)
    invokers: frozenset[int] = frozenset()
    materialized: frozenset[int] = frozenset()

    @cached_property
    def readers(self) -> Mapping[int, Sequence[int]]:
        """The inverse of ``sources``."""
        return invert(self.sources)

    def get_fields(self) -> dict[str, Any]:
        """Return the arguments with which a subclass describes the same relations."""
        return {each.name: getattr(self, each.name) for each in fields(self)}


@dataclass(frozen=True)
class Rules(Views):
    """The queries of the views, and the rules for INSERT, UPDATE and DELETE.

    Attributes:
        rules: The rules other than the queries of views.
        replaced: The views and commands for which a rule or a trigger writes instead of the view.
    """

    rules: Sequence[Rule] = ()
    replaced: frozenset[tuple[int, str]] = frozenset()

    @cached_property
    def used(self) -> Mapping[int, Sequence[int]]:
        """The relations that each relation uses, in its query or in another rule."""
        used = dict(self.sources)
        for relation, rules in group_by(self.rules, lambda rule: rule.relation).items():
            used[relation] = [*used.get(relation, ()), *(rule.use.relation for rule in rules)]
        return used

    @cached_property
    def users(self) -> Mapping[int, Sequence[int]]:
        """The inverse of ``used``."""
        return invert(self.used)

    @cached_property
    def _rules_by_use(self) -> Mapping[tuple[int, str], Sequence[Rule]]:
        return group_by(self.rules, lambda rule: (rule.use.relation, rule.use.privilege))

    def list_links(self, relation: int, privilege: str) -> Iterator[Link]:
        """Yield the commands that use a privilege on a relation. A view that is not updatable is among them."""
        for view in self.readers.get(relation, ()) if privilege != "TRUNCATE" else ():
            writes_to_it = self.sources[view][0] == relation and view not in self.materialized
            if privilege == "SELECT" or (writes_to_it and (view, privilege) not in self.replaced):
                yield Link(view, privilege)
        for rule in self._rules_by_use.get((relation, privilege), ()):
            yield Link(rule.relation, rule.command, rule)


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


def invert(links: Mapping[int, Sequence[int]]) -> Mapping[int, Sequence[int]]:
    """Return the relations that link to each relation."""
    inverse = defaultdict(list)
    for oid, others in links.items():
        for other in others:
            inverse[other].append(oid)
    return dict(inverse)
