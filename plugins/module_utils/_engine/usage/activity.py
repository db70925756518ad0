# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Cross-check statements against table statistics, which also count the work of statements that were not recorded."""

from __future__ import annotations

from collections import defaultdict, deque
from collections.abc import Iterable, Iterator, Mapping, Set

from .code_index import CodeIndex
from .model import (
    ACTIVITY,
    ANY_TABLE,
    DELETED,
    EVICTED,
    INSERTED,
    PLANNED,
    READ,
    UNCOUNTED,
    UNEXPLAINED,
    UPDATED,
    BlindSpot,
    RelationKey,
    UsageEvidence,
)
from .statement_text import get_keyword

#: The activity that a use of each privilege causes. UPDATE and DELETE scan a table even if they change no row.
_CAUSED_ACTIVITY = (
    ("SELECT", READ),
    ("UPDATE", READ),
    ("DELETE", READ),
    ("INSERT", INSERTED),
    ("UPDATE", UPDATED),
    ("DELETE", DELETED),
)

#: Any role can have caused activity that no statement explains.
UNEXPLAINED_SPOTS = frozenset(
    BlindSpot(privilege, UNEXPLAINED + activity, "unexplained_activity") for privilege, activity in _CAUSED_ACTIVITY
)

#: Any role can have run the evicted statements. Some privileges leave no trace in the table statistics.
EVICTED_SPOTS = frozenset(
    [BlindSpot(privilege, EVICTED + activity, "evicted") for privilege, activity in _CAUSED_ACTIVITY]
    + [BlindSpot(privilege, UNCOUNTED, "evicted") for privilege in ("EXECUTE", "TRUNCATE", "REFERENCES", "TRIGGER")]
    + [BlindSpot("MAINTAIN", UNCOUNTED, "evicted"), BlindSpot("USAGE", EVICTED + READ, "evicted")]
)

#: A statement explains an activity if it needs one of these privileges. An UPDATE can move a row to a partition.
_EXPLAINING_PRIVILEGES = {
    READ: ("SELECT",),
    INSERTED: ("INSERT", "UPDATE", "MAINTAIN"),
    UPDATED: ("UPDATE", "DELETE"),
    DELETED: ("DELETE", "UPDATE", "MAINTAIN"),
}

_VIEW = "v"
_SEQUENCE = "S"

#: Partitioned and foreign tables have no scans of their own, and partition pruning can leave no trace at all.
_UNOBSERVABLE_KINDS = ("p", "f")


class TableActivity:
    """The activity that cannot be ruled out for each relation.

    Attributes:
        new: The activity since the last snapshot that the statistics show, which the next snapshot records.
    """

    def __init__(self, usage: UsageEvidence, code: CodeIndex, words: Mapping[str, Set[str]]) -> None:
        """Combine the statistics with the snapshots. ``words`` has the words of all roles' traces by privilege."""
        self._usage = usage
        self._code = code
        self.new: dict[RelationKey, set[str]] = defaultdict(set)
        for key, activity in usage.possible_activity.items():
            self.new[key].update(activity)
            if usage.coverage.since is None:
                self.new[key].update(EVICTED + kind for kind in activity)
        if usage.coverage.since is not None:
            for key, kind in _find_unexplained(usage, words):
                self.new[key].add(UNEXPLAINED + kind)

        self._activity: dict[RelationKey, set[str]] = defaultdict(set)
        for key, activity in self.new.items():
            self._activity[key].update(activity)
        for record in usage.records:
            if record.kind == ACTIVITY:
                self._activity[record.schema, record.object].add(record.detail)
        self._add_unobservable()
        self._add_to_parents()
        self._add_to_views()

        self._with_code = [key for key in self._activity if code.find_reached(get_keyword(key[1]))]
        self._by_schema: dict[str, set[str]] = defaultdict(set)
        for (schema, _name), activity in self._activity.items():
            self._by_schema[schema] |= activity

    def includes(self, schema: str, name: str | None, kind: str) -> bool:
        """Return whether a relation, or any relation in a schema if ``name`` is None, may have had some activity."""
        if kind in (ANY_TABLE, UNCOUNTED):
            return True
        if name is None:
            return kind in self._by_schema.get(schema, ())
        return kind in self._activity.get((schema, name), ())

    def list_keywords(self, kind: str) -> set[str]:
        """Return the keywords of the relations that have code and may have had some activity."""
        return {get_keyword(name) for schema, name in self._with_code if self.includes(schema, name, kind)}

    def _add_unobservable(self) -> None:
        for table in self._usage.servers[0].tables:
            activity = self._activity[table.schema, table.name]
            if table.kind in _UNOBSERVABLE_KINDS:
                activity.update((PLANNED, READ))
            elif table.kind not in (_VIEW, _SEQUENCE) and not table.has_btree:
                # The planner reads the metapage of each valid B-tree index, and nothing else that is counted.
                activity.add(PLANNED)
            if table.kind == "f":
                activity.update(self._list_all_writes())

    def _list_all_writes(self) -> list[str]:
        kinds = [INSERTED, UPDATED, DELETED]
        if self._usage.coverage.since is None:
            kinds += [EVICTED + kind for kind in (READ, *kinds)]
        return kinds

    def _add_to_parents(self) -> None:
        """A statement on a parent needs privileges on the parent only, but its activity is counted for the children."""
        parents: dict[RelationKey, list[RelationKey]] = defaultdict(list)
        for link in self._usage.table_links:
            if link.is_inheritance:
                parents[link.other_schema, link.other].append((link.schema, link.table))
        pending = deque(parents)
        while pending:
            child = pending.popleft()
            for parent in parents.get(child, ()):
                if not self._activity[child] <= self._activity[parent]:
                    self._activity[parent] |= self._activity[child]
                    pending.append(parent)

    def _add_to_views(self) -> None:
        by_keyword: dict[str, set[str]] = defaultdict(set)
        views = []
        for table in self._usage.servers[0].tables:
            if table.kind == _VIEW:
                views.append(table)
            elif table.kind != _SEQUENCE:
                by_keyword[get_keyword(table.name)] |= self._activity[table.schema, table.name]

        for view in views:
            reached = set().union(*self._code.find_reached(get_keyword(view.name)).values())
            sources = [by_keyword[word] for word in reached if word in by_keyword]
            activity = self._activity[view.schema, view.name]
            activity.update(*sources)
            # A query on a view may not scan all of its tables, as with a subquery whose result is not selected.
            activity.add(PLANNED)
            if not sources or PLANNED in set().union(*sources):
                activity.add(READ)
            if not sources:
                activity.update(self._list_all_writes())


def _find_unexplained(usage: UsageEvidence, words: Mapping[str, Set[str]]) -> Iterator[tuple[RelationKey, str]]:
    """Yield each relation and activity for which no statement of any role can account."""
    sequences = {(table.schema, table.name) for table in usage.servers[0].tables if table.kind == _SEQUENCE}
    for kind, privileges in _EXPLAINING_PRIVILEGES.items():
        explained = set().union(*(words.get(privilege, ()) for privilege in privileges))
        if kind != INSERTED:
            explained |= _find_foreign_key_neighbors(usage, words)
        _add_descendants(explained, usage)
        for key, activity in usage.certain_activity.items():
            if kind in activity and get_keyword(key[1]) not in explained and key not in sequences:
                yield key, kind


def _find_foreign_key_neighbors(usage: UsageEvidence, words: Mapping[str, Set[str]]) -> set[str]:
    """Return the keywords of the tables that foreign key checks and actions access, with their owners' privileges."""
    neighbors = set()
    for link in usage.table_links:
        if link.is_inheritance:
            continue
        referencing = get_keyword(link.table)
        referenced = get_keyword(link.other)
        if _is_written(referencing, words, ("INSERT", "UPDATE")):
            neighbors.add(referenced)
        if _is_written(referenced, words, ("UPDATE", "DELETE")):
            neighbors.add(referencing)
    return neighbors


def _is_written(keyword: str, words: Mapping[str, Set[str]], privileges: Iterable[str]) -> bool:
    return any(keyword in words.get(privilege, ()) for privilege in privileges)


def _add_descendants(keywords: set[str], usage: UsageEvidence) -> None:
    children: dict[str, list[str]] = defaultdict(list)
    for link in usage.table_links:
        if link.is_inheritance:
            children[get_keyword(link.table)].append(get_keyword(link.other))
    pending = deque(keywords & children.keys())
    while pending:
        for child in children[pending.popleft()]:
            if child not in keywords:
                keywords.add(child)
                pending.append(child)
