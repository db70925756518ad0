# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Stop a plan in which a pattern gives a role data that was closed to it before a migration.

Entries follow names, so whatever a migration renames or detaches looks new to a pattern. Once the role has something
through that pattern, the catalogs still show the difference: by an object's age, its columns and the names of its keys.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence, Set
from functools import cached_property, partial
from typing import NamedTuple

from ...common.findings import Finding, join_names
from ...common.grouping import group_by
from ...common.patterns import is_pattern, matches, matches_any
from ...model.inheritance import TableName
from ...model.policy import GrantEntry
from ...model.relation_history import RelationHistory
from ...model.snapshot import Snapshot
from ...planner.diff.privileges.restricted_grantees import get_plain_name, matches_name
from .offered_entries import Coverage, format_entry
from .openings import name_roles
from .standing import Member, Standing

_APPROVE = "If the role should have it, approve the plan as check mode shows."


class _Suspicion(NamedTuple):
    """Why an object seems to have been closed, and its columns in question, unless it was closed as a whole."""

    reason: str
    columns: tuple[str, ...] = ()


def list_needed_histories(standings: Sequence[Standing]) -> set[int]:
    """Return the OIDs of the relations whose histories ``find_reopenings`` needs."""
    tables = [each for each in standings if each.type == "table"]
    distinct = {id(parts): parts for each in tables for parts in (each.gained, each.closed, each.held)}
    return {member.item.oid for parts in distinct.values() for member in parts}


def find_reopenings(
    standings: Sequence[Standing], histories: Mapping[int, RelationHistory], before: Snapshot
) -> Iterator[Finding]:
    """Yield a guard for the objects and columns that a plan grants although they seem to have been closed."""
    privileges: dict[tuple[str, str, str, _Suspicion, str], list[str]] = defaultdict(list)
    for standing in sorted(standings, key=lambda each: each.privilege):
        signs = _Signs(standing, histories, before)
        role = before.ref(standing.grantee).name
        for member in standing.gained:
            if suspicion := signs.examine(member):
                privileges[role, standing.schema, standing.type, suspicion, member.item.label].append(
                    standing.privilege
                )

    for key, same in group_by(privileges, lambda each: (*each[:4], tuple(privileges[each]))).items():
        role, schema, type_, suspicion, gained = key
        names = sorted(each[4] for each in same)
        objects = tuple(f"{schema}.{name}" for name in names)
        columns = f" ({join_names(suspicion.columns)})" if suspicion.columns else ""
        message = (
            f"{name_roles([role])} would gain {', '.join(gained)} on {join_names(objects)}{columns}, "
            f"which may have been closed until a migration: {suspicion.reason}"
        )
        entry = format_entry(Coverage(schema, gained, suspicion.columns, type=type_), [role], names, state="absent")
        advice = f"add to grants: {entry}" if entry else "match it with a pattern under except."
        hint = f"{_APPROVE} To keep it closed, {advice}"
        yield Finding(message=message, hint=hint, code="unsafe_plan", roles=(role,), objects=objects)


class _Signs:
    """Looks for the signs that what one role gains in a schema is not new."""

    def __init__(self, standing: Standing, histories: Mapping[int, RelationHistory], before: Snapshot) -> None:
        self._standing = standing
        self._histories = histories if standing.type == "table" else {}
        self._before = before
        self._newest: dict[tuple[GrantEntry, bool], int | None] = {}
        self._oldest: dict[str, int | None] = {}

    def examine(self, member: Member) -> _Suspicion | None:
        """Return the first sign on one of the gained objects, if any."""
        standing = self._standing
        granting = standing.entries.list_granting(member.kind, member.item.name, standing.privilege)
        closing = standing.entries.list_closing(member.kind, standing.privilege)
        is_named = not all(is_pattern(entry.name) for entry in granting)
        if member in standing.held:
            # The columns beside a hidden one are a pattern too, even if the entry names their table.
            names = {member.item.name, *self._histories[member.item.oid].original_names}
            hiding = [entry for entry in closing if entry.columns and any(matches_name(entry, each) for each in names)]
            listed = {column for entry in granting for column in entry.columns}
            return self._examine_columns(member, hiding, listed) if hiding or not is_named else None

        if missing := self._list_missing_columns(member, [each for each in closing if each.name == member.item.name]):
            return _Suspicion(f'the hidden column "{missing[0]}" is missing')

        references = [oid for oid in (self._find_newest(entry, member) for entry in granting) if oid is not None]
        if is_named or not references or self._repeats(member, self._replaced):
            return None
        suspicion = self._compare_with_closed(member) or self._examine_names(member, closing)
        if (
            suspicion is None
            and self._is_older(member, max(references))
            and not self._repeats(member, self._partitioned)
        ):
            return _Suspicion("it is older than an object that the role has through the same pattern")
        return suspicion

    # ---- a table of which the role has some columns

    def _examine_columns(self, member: Member, hiding: Sequence[GrantEntry], listed: Set[str]) -> _Suspicion | None:
        standing, numbers = self._standing, self._histories[member.item.oid].columns
        opened = [name for name in self._list_columns(member, standing.gained) if name not in listed]
        opened = [name for name in opened if name not in standing.held[member]]
        missing = self._list_missing_columns(member, hiding)
        if None in standing.gained[member]:
            reason = "the role has only the table's other columns"
        elif missing:
            reason = f'the hidden column "{missing[0]}" is missing'
        else:
            known = standing.held[member] | {column for entry in hiding for column in entry.columns}
            newest = max((numbers[name] for name in numbers if name in known), default=0)
            opened = [name for name in opened if numbers[name] < newest]
            reason = "it is older than a column that is granted or hidden"
        return _Suspicion(reason, tuple(opened)) if opened else None

    def _list_missing_columns(self, member: Member, entries: Sequence[GrantEntry]) -> list[str]:
        """Return the columns that some entries hide, and that neither this relation nor a pattern's others have."""
        hiding = [(entry, column) for entry in entries if entry.is_absent for column in entry.columns]
        hidden = {column for columns in self._standing.closed.values() for column in columns} if hiding else set()
        missing = [
            (entry, column) for entry, column in hiding if column not in self._histories[member.item.oid].columns
        ]
        return [column for entry, column in missing if not is_pattern(entry.name) or column not in hidden]

    def _list_columns(self, member: Member, parts: Mapping[Member, Set[str | None]]) -> list[str]:
        """Return the columns of a relation that some parts include, from the oldest to the newest."""
        numbers, included = self._histories[member.item.oid].columns, parts.get(member, frozenset())
        return [name for name in sorted(numbers, key=numbers.__getitem__) if None in included or name in included]

    # ---- a table that has the columns of another one

    @cached_property
    def _replaced(self) -> Sequence[Member]:
        """The tables that the role has and that the plan closes, as it does the old copy of a rebuilt table."""
        closed, held = self._standing.closed, self._standing.held
        return [each for each in self._list_tables(closed) if closed[each] == {None} and each in held]

    @cached_property
    def _partitioned(self) -> Sequence[Member]:
        """The partitioned tables that the role has, whose partitions are open even after they are detached."""
        tables = self._list_tables(self._standing.held)
        return [each for each in tables if self._histories[each.item.oid].is_partitioned]

    def _list_tables(self, members: Mapping[Member, object]) -> list[Member]:
        return [member for member in members if member.kind == "table"]

    def _repeats(self, member: Member, tables: Sequence[Member]) -> bool:
        """Return whether a table has the columns of one of ``tables``, and the role gains only those it has there."""
        if member.kind != "table" or not tables:
            return False
        shape = self._histories[member.item.oid].shape
        gained = set(self._list_columns(member, self._standing.gained))
        alike = [table for table in tables if self._histories[table.item.oid].shape == shape]
        return any(gained.issubset(self._list_columns(table, self._standing.held)) for table in alike)

    def _compare_with_closed(self, member: Member) -> _Suspicion | None:
        """Return the sign of a detached partition, a former child or a copy of a closed table."""
        standing = self._standing
        for table in self._list_tables(standing.closed) if member.kind == "table" else ():
            if table == member or not self._is_derived(member, table):
                continue
            hidden = standing.closed[table] - {None}
            gained = self._list_columns(member, standing.gained)
            held = self._list_columns(table, standing.held)
            if opened := [name for name in gained if name not in held and (name in hidden or not hidden)]:
                reason = f"it has the columns of {standing.schema}.{table.item.name}"
                return _Suspicion(reason, tuple(opened) if hidden or held else ())
        return None

    def _is_derived(self, member: Member, table: Member) -> bool:
        """Return whether a table has the columns of another, or half of them and a further sign of coming from it."""
        history, original = self._histories[member.item.oid], self._histories[table.item.oid]
        is_parent = original.is_partitioned or original.has_children
        if history.shape == original.shape:
            return is_parent or len(original.shape) > 1  # One column proves nothing.
        shared, both = (
            history.columns.keys() & original.columns.keys(),
            history.columns.keys() | original.columns.keys(),
        )
        is_related = table.item.name in member.item.name or (is_parent and history.may_be_detached)
        return is_related and len(shared) > 1 and 2 * len(shared) >= len(both)

    # ---- an object that had another name

    def _examine_names(self, member: Member, closing: Sequence[GrantEntry]) -> _Suspicion | None:
        history = self._histories.get(member.item.oid)
        gained = self._list_columns(member, self._standing.gained) if history else []
        # A routine keeps its name when its arguments change.
        originals = history.original_names - {member.item.name} if history else {member.item.name}
        for entry in closing:
            columns = tuple(name for name in gained if name in entry.columns) if entry.is_absent else ()
            if entry.is_absent and entry.columns and not columns:
                continue
            for name in sorted(originals):
                if matches_name(entry, name) if entry.is_absent else matches_any(name, entry.excepted):
                    return _Suspicion(f'it seems to have been created as "{name}"', columns)
            for name in [get_plain_name(entry)] if entry.is_absent else entry.excepted:
                if self._may_have_lost(member, entry, name):
                    return _Suspicion(f'it may have been renamed from "{name}"', columns)
        return None

    def _may_have_lost(self, member: Member, entry: GrantEntry, name: str) -> bool:
        """Return whether a name or pattern that an entry closes has lost its object, and that could be this one."""
        history = self._histories.get(member.item.oid)
        if history is None:
            # Only a relation shows whether it was renamed.
            is_certain = entry.is_absent and not (entry.schema_pattern or is_pattern(name))
            return is_certain and self._find_oldest(name) is None
        # A pattern can be a precaution that never matched, so the name of a key outweighs it.
        if not history.was_renamed or (is_pattern(name) and history.original_names - {member.item.name}):
            return False
        oldest = self._find_oldest(name)
        return oldest is None or oldest > member.item.oid

    def _find_oldest(self, name: str) -> int | None:
        if name not in self._oldest:
            oids = (each.item.oid for each in self._standing.members if matches(each.item.name, name))
            self._oldest[name] = min(oids, default=None)
        return self._oldest[name]

    # ---- a relation that is older than another one

    def _is_older(self, member: Member, other: int) -> bool:
        """Return whether a relation predates another, and may have been renamed or detached since."""
        history = self._histories.get(member.item.oid)
        if history is None or other not in self._histories:
            return False
        # After an OID wraparound, a relation with a lower one can have been created after the other's last GRANT.
        is_recent = history.since_creation is not None and history.since_creation < self._histories[other].since_change
        has_moved = history.was_altered or history.may_be_detached or self._is_child(member)
        return member.item.oid < other and has_moved and not is_recent

    def _is_child(self, member: Member) -> bool:
        return bool(self._before.inheritance.find_parents(TableName(self._standing.schema, member.item.name)))

    def _find_newest(self, entry: GrantEntry, member: Member) -> int | None:
        """Return the OID of the newest object that shows when a pattern was last applied.

        The result is None if the role has nothing through the pattern, and 0 if all that it has says nothing.
        """
        is_automatic = member.owner in self._automatic_owners
        if is_pattern(entry.name) and (entry, is_automatic) not in self._newest:
            newest = None
            for each in filter(partial(self._is_held_through, entry), self._standing.held):
                # A default privilege gives the role one owner's objects before an apply grants it another's.
                newest = each.item.oid if is_automatic or each.owner not in self._automatic_owners else 0
                if newest:
                    break
            self._newest[entry, is_automatic] = newest
        return self._newest.get((entry, is_automatic))

    def _is_held_through(self, pattern: GrantEntry, member: Member) -> bool:
        if member.kind not in pattern.kinds or not matches_name(pattern, member.item.name):
            return False
        granting = self._standing.entries.list_granting(member.kind, member.item.name, self._standing.privilege)
        return all(is_pattern(entry.name) for entry in granting)

    @cached_property
    def _automatic_owners(self) -> set[int]:
        """The roles whose default privileges give the role this privilege in the schema."""
        standing, schemas = self._standing, self._before.schemas
        return {
            row.owner
            for row in self._before.default_acls
            if row.kind == standing.type
            and (row.schema is None or schemas[row.schema].name == standing.schema)
            and standing.privilege in row.acl.of(standing.grantee)
        }
