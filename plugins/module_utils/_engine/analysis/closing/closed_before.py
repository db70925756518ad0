# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Find the objects that a pattern would grant a role although they were closed to it before a migration.

Entries follow names, so whatever a migration renames or detaches looks new to a pattern. The catalogs still show the
difference: by an object's age, its columns and the names of its keys. ``namesakes.py`` covers the tables that have a
hidden column, and needs no such signs.
"""

from __future__ import annotations

import math
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from functools import cache

from ...common.patterns import is_pattern, matches_any
from ...model.inheritance import TableName
from ...model.objects import Object
from ...model.relation_history import RelationHistory
from .renamed_columns import examine_columns
from .reopenings import Reopening
from .standing import Member, Standing


def list_needed_histories(standings: Sequence[Standing]) -> set[int]:
    """Return the OIDs of the relations whose histories ``Signs`` needs."""
    members: list[Member | None] = []
    for each in (standing for standing in standings if standing.type == "table"):
        members += (*each.gained, *each.closed, *map(each.find_newest, {member.schema for member in each.gained}))
    return {member.item.oid for member in members if member}


class Signs:
    """Looks for the signs that what one role gains is not new."""

    def __init__(self, standing: Standing, histories: Mapping[int, RelationHistory]) -> None:
        self._standing = standing
        self._histories = histories = histories if standing.type == "table" else {}
        self._find_newest = cache(standing.find_newest)
        self._twins: dict[object, dict[str, list[Member]]] = defaultdict(lambda: defaultdict(list))
        self._parents: set[frozenset[tuple[str, int]]] = set()
        for table in standing.closed:
            # One column proves nothing, except for a former partition.
            if (history := histories.get(table.item.oid)) and (history.is_parent or len(history.shape) > 1):
                self._twins[history.shape][table.schema].append(table)
                self._parents.update([history.shape] if history.is_parent else ())

        gained = [each.item for each in standing.gained if each.item.oid in histories]
        explained = {name for each in gained for name in histories[each.oid].original_names - {each.name}}
        self._names: set[str] = set()
        #: By schema, the closed name whose object is the newest or missing. Under None, it is that of any schema.
        self._successors: dict[str | None, tuple[float, str]] = defaultdict(lambda: (0, ""))
        for schema, entries in standing.entries.items():
            for name, entry in entries.list_closed_names(standing.type, standing.privilege):
                self._names.add(name)
                # Not every tenant need have the object, and only a relation shows whether it was renamed.
                is_shared = entry.schema_pattern or entry.profile
                if is_pattern(name) or name in explained or not (histories or (entry.is_absent and not is_shared)):
                    continue
                bearer = standing.index(standing.type, schema).get(name)
                for key in (schema,) if is_shared else (schema, None):
                    self._successors[key] = max(self._successors[key], (bearer.item.oid if bearer else math.inf, name))
        self._patterns = list(filter(is_pattern, self._names))

    def search(self) -> Iterator[Reopening]:
        """Yield the suspicious objects and columns. A role that has nothing yet is at its first apply."""
        standing = self._standing
        for member, parts in standing.gained.items() if any(map(self._find_newest, standing.entries)) else ():
            granting = standing.entries[member.schema].list_granting(member.kind, member.item.name, standing.privilege)
            is_named = any(not is_pattern(each.name) and parts <= set(each.columns or parts) for each in granting)
            history, is_held = self._histories.get(member.item.oid), standing.holds(member)
            parents = standing.before.state.inheritance.find_ancestors(TableName(member.schema, member.item.name))
            ancestors = [Member(Object(each.oid, each.table.name), member.kind, each.table.schema) for each in parents]
            if not granting or any(
                each in standing.gained or (standing.holds(each) and not is_held) for each in ancestors
            ):
                continue  # The verdict on an ancestor covers its descendants.
            entry = min(granting, key=lambda each: bool(each.columns))
            columns = list(examine_columns(standing, member, history)) if history and is_held else []
            yield from (Reopening(standing, member, entry, reason, column) for column, reason in columns)
            is_whole = not (is_named or columns) and (None in parts or not is_held)
            if is_whole and (sign := self._examine(member, history, is_child=bool(ancestors))):
                yield Reopening(standing, member, entry, sign)

    def _examine(self, member: Member, history: RelationHistory | None, *, is_child: bool) -> str | None:
        """Return the first sign on an object that the role gains as a whole. Only a relation has a history."""
        standing, (oid, name, *_signature) = self._standing, member.item
        newest = self._find_newest(member.schema)
        successor, lost = max(self._successors[member.schema], self._successors[None] if history else (0, ""))
        if history is None:
            if newest and name in self._names:
                return f'it seems to have been created as "{name}"'  # It is a routine with other arguments.
            return f'{name} may have been renamed from "{lost}"' if newest and successor == math.inf else None

        twins = self._twins.get(history.shape, {}) if member.kind == "table" else {}
        if any(standing.holds(each) and each.item.oid < oid for each in twins.get(member.schema, ())):
            return None  # It replaces an open table, whose old copy the plan closes.
        for original in sorted(history.original_names - {name} | ({name} if history.was_renamed else set())):
            if original in self._names or matches_any(original, self._patterns):
                return f'it seems to have been created as "{original}"'
        if history.may_be_detached and any(shape < history.shape or history.shape < shape for shape in self._parents):
            return "it may have been detached from a closed table"
        is_new_tenant = newest is None and member.schema in twins and not history.was_renamed
        if twins and not is_new_tenant:
            return f'it has the columns of "{next(iter(twins.values()))[0].item.name}"'

        other = self._histories.get(newest.item.oid) if newest and newest.item.oid > oid else None
        # After an OID wraparound, a relation with a lower one can have been created after the other's last GRANT.
        is_older = other and (history.since_creation is None or history.since_creation >= other.since_change)
        if successor > oid and (history.was_renamed or (history.was_altered and is_older)):
            return f'{name} may have been renamed from "{lost}"'
        may_be_detached = history.may_be_detached and bool(self._parents)
        if is_older and (may_be_detached or ((is_child or history.was_renamed) and self._names)):
            return f"{name} is older than an object that the role has"
        hiding = standing.entries[member.schema].list_closing(member.kind, standing.privilege)
        hidden = {column for each in hiding if each.is_absent and each.name == name for column in each.columns}
        missing = sorted(hidden - history.columns.keys())
        return (
            f'its hidden column "{missing[0]}" is missing'
            if missing and newest and not standing.holds(member)
            else None
        )
