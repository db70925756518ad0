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
from collections.abc import Iterator, Mapping, Sequence, Set
from functools import cache

from ...common.patterns import is_pattern, matches_any
from ...model.inheritance import TableName
from ...model.objects import Object
from ...model.policy import GrantEntry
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
        self._twins: dict[frozenset[str], dict[str, list[Member]]] = defaultdict(lambda: defaultdict(list))
        self._parents: set[frozenset[str]] = set()
        for table in standing.closed:
            # One column proves nothing, except for a former partition.
            if (history := histories.get(table.item.oid)) and len(history.columns) > (0 if history.is_parent else 1):
                self._twins[frozenset(history.columns)][table.schema].append(table)
                self._parents.update([frozenset(history.columns)] if history.is_parent else ())

        gained = [each.item for each in standing.gained if each.item.oid in histories]
        explained = {name for each in gained for name in histories[each.oid].original_names - {each.name}}
        self._names: dict[str | None, _ClosedNames] = defaultdict(_ClosedNames)
        for schema, entries in standing.entries.items():
            for name, entry in entries.list_closed_names(standing.type, standing.privilege):
                # Not every tenant need have the object, and only a relation shows whether it was renamed.
                is_shared = bool(entry.schema_pattern or entry.profile)
                is_telling = name not in explained and bool(histories or (entry.is_absent and not is_shared))
                bearer = standing.index(standing.type, schema).get(name)
                oid = bearer.item.oid if bearer else math.inf
                self._names[schema].add(name, oid if is_telling else 0)
                self._names[None].add(name, oid if is_telling and not is_shared else 0)

    def search(self) -> Iterator[Reopening]:
        """Yield the suspicious objects and columns. A role that has nothing yet is at its first apply."""
        standing = self._standing
        for member, parts in standing.gained.items() if any(map(self._find_newest, standing.entries)) else ():
            granting = standing.entries[member.schema].list_granting(member.kind, member.item.name, standing.privilege)
            history, is_held = self._histories.get(member.item.oid), standing.holds_part(member)
            parents = standing.before.state.inheritance.find_ancestors(TableName(member.schema, member.item.name))
            ancestors = [Member(Object(each.oid, each.table.name), member.kind, each.table.schema) for each in parents]
            follows = any(each in standing.gained or (standing.holds_part(each) and not is_held) for each in ancestors)
            if follows or not granting:
                continue  # The verdict on an ancestor covers its descendants.
            entry = min(granting, key=lambda each: bool(each.columns))
            columns = list(examine_columns(standing, member, history)) if history and is_held else []
            yield from (Reopening(standing, member, entry, reason, column) for column, reason in columns)
            if columns or (is_held and None not in parts) or _singles_out(granting, parts):
                continue
            if (
                sign := self._examine(member, history, entry, bool(ancestors))
                if history
                else self._examine_other(member)
            ):
                yield Reopening(standing, member, entry, sign)

    def _examine_other(self, member: Member) -> str | None:
        """Return the sign on a routine, a sequence or a type. A routine keeps its name when its arguments change."""
        names, name = self._names[member.schema], member.item.name
        if self._find_newest(member.schema) and (name in names.exact or names.newest[0] == math.inf):
            return f'{name} may have been closed as "{name if name in names.exact else names.newest[1]}"'
        return None

    def _examine(self, member: Member, history: RelationHistory, entry: GrantEntry, is_child: bool) -> str | None:
        """Return the first sign on a relation that the role gains as a whole."""
        standing, name, oid = self._standing, member.item.name, member.item.oid
        newest, shape = self._find_newest(member.schema), frozenset(history.columns)
        names = self._names[None if history.was_moved else member.schema]
        twins = self._twins.get(shape, {}) if member.kind == "table" else {}
        older_twins = [each for each in twins.get(member.schema, ()) if each.item.oid < oid]
        if any(all(standing.holds(each, part) for part in standing.gained[member]) for each in older_twins):
            return None  # It replaces an open table, whose old copy the plan closes.
        for original in sorted(history.original_names - {name} | ({name} if history.was_moved else set())):
            if original in names.exact or matches_any(original, names.patterns):
                return f'it seems to have been created as "{original}"'
        if shape and history.may_be_detached and any(each < shape or shape < each for each in self._parents):
            return "it may have been detached from a closed table"
        same_name = filter(None, (standing.index("table", schema).get(name) for schema in twins))
        is_new_schema = newest is None and not history.was_moved
        if twins and not (is_new_schema and (member.schema in twins or any(map(standing.holds_part, same_name)))):
            return f'it has the columns of "{next(iter(twins.values()))[0].item.name}"'

        other = self._histories.get(newest.item.oid) if newest and newest.item.oid > oid else None
        # After an OID wraparound, a relation with a lower one can have been created after the other's last GRANT.
        is_older = other and (history.since_creation is None or history.since_creation >= other.since_change)
        successor, lost = max(names.newest, self._names[member.schema].newest)
        is_renamed = history.was_renamed or (history.was_altered and is_older)
        if successor > oid and is_renamed and (history.was_moved or self._find_newest(member.schema, str(entry.name))):
            return f'{name} may have been renamed from "{lost}"'
        has_left = (history.was_altered and names.patterns) or (history.may_be_detached and self._parents)
        has_left = has_left or ((is_child or history.was_renamed) and self._names[member.schema].exact)
        if is_older and has_left and self._find_newest(member.schema, str(entry.name)):
            return f"{name} is older than an object that the role has"
        hiding = standing.entries[member.schema].list_closing(member.kind, standing.privilege)
        own = [each for each in hiding if each.is_absent and not (each.schema_pattern or each.profile)]
        missing = sorted({column for each in own if each.name == name for column in each.columns} - shape)
        return (
            f'its hidden column "{missing[0]}" is missing'
            if missing and newest and not standing.holds_part(member)
            else None
        )


class _ClosedNames:
    """The names and patterns that entries close, and the name whose object is the newest, after its OID."""

    def __init__(self) -> None:
        self.exact: set[str] = set()
        self.patterns: set[str] = set()
        self.newest: tuple[float, str] = (0, "")

    def add(self, name: str, oid: float) -> None:
        """Add a name or pattern. ``oid`` is infinite if the object is missing."""
        (self.patterns if is_pattern(name) else self.exact).add(name)
        self.newest = max(self.newest, (0 if is_pattern(name) else oid, name))


def _singles_out(granting: Sequence[GrantEntry], parts: Set[str | None]) -> bool:
    """Return whether an entry names an object, or has a pattern that would be needless beside a wider one."""
    names = [str(each.name) for each in granting if parts <= set(each.columns or parts)]
    return any(not is_pattern(name) or matches_any(name, set(names) - {name}) for name in names)
