# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Manifest entries after their names have been resolved, and the privileges that they declare in combination."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence, Set
from dataclasses import dataclass, field
from datetime import datetime, timezone
from functools import lru_cache
from typing import NamedTuple, Optional, Union

from ....common.findings import Finding
from ....model.changes import SkippedEntry
from ....model.inheritance import TableName
from ....model.objects import Object
from ....model.policy import GrantEntry

#: An object kind, a schema (empty for kinds outside schemas), and a column (None for the objects themselves).
Location = tuple[str, str, Optional[str]]
#: Identifies an object within its location: a routine by its OID, and any other object by its name.
ObjectKey = Union[str, int]
#: Positions in ``BoundEntries.entries``.
Indexes = tuple[int, ...]

#: The end of an entry without ``until``.
NEVER = datetime.max.replace(tzinfo=timezone.utc)


class TableGrant(NamedTuple):
    """A grantee's name, a table's OID, and a privilege on that table or on some of its columns."""

    grantee: str
    table: int
    privilege: str


@dataclass(frozen=True)
class Lookups:
    """Facts about the names in a manifest that the server must resolve, and that the snapshot does not contain.

    Attributes:
        arguments: The OIDs of the input types of each routine that an entry may name, by the routine's OID.
        types: The OID of each type name, or None if the type does not exist.
        columns: The OIDs of the relations that have a column, by its name.
        untrusted: The untrusted languages, on which no privileges can be granted.
        all_columns: The names of all columns, by the OID of each relation with one that an entry hides or reserves.
        table_names: The names of the users' tables among those relations, by OID.
        generated: By OID and column, the generated columns that are computed from a column that an entry hides.
        serials: The OIDs of the sequences behind a table's serial columns, by the table's OID.
        foreign_tables: The names of the foreign tables by schema, if the manifest has a pgroles file.
        harmless_partitions: The grants on new partitions that open no way around a restriction.
    """

    arguments: Mapping[int, tuple[int, ...]] = field(default_factory=dict)
    types: Mapping[str, int | None] = field(default_factory=dict)
    columns: Mapping[str, frozenset[int]] = field(default_factory=dict)
    untrusted: Set[str] = frozenset()
    all_columns: Mapping[int, Sequence[str]] = field(default_factory=dict)
    table_names: Mapping[int, TableName] = field(default_factory=dict)
    generated: Mapping[int, Mapping[str, Sequence[str]]] = field(default_factory=dict)
    serials: Mapping[int, tuple[int, ...]] = field(default_factory=dict)
    foreign_tables: Mapping[str, Set[str]] = field(default_factory=dict)
    harmless_partitions: Set[TableGrant] = frozenset()

    def find_tables(self, column: str) -> Set[int]:
        """Return the OIDs of the tables, in any schema, that have a column which an entry hides or reserves."""
        return self.table_names.keys() & self.columns.get(column, ())


@dataclass
class DesiredPrivileges:
    """The privileges that the manifest declares for one grantee on an object.

    Attributes:
        granted: The privileges that it must have.
        absent: The privileges that it must not have.
        option: The privileges that it must have with the grant option.
        implied: The prerequisites of other privileges. It may keep them, and receives them unless PUBLIC has them.
        expired: The ``absent`` privileges that are absent only because their entries have expired.
        without_option: The privileges whose grant option is revoked even if the object is not managed.
        lasting: The ``granted`` and ``implied`` privileges that an entry without ``until`` requires.
        canceled: The ``absent`` privileges that another entry would imply.
        withheld: The ``absent`` privileges that another entry would grant.
        tolerated: The privileges that it may keep but does not receive, because an entry grants them on a parent table.
        tolerated_option: The ``tolerated`` privileges whose grant option it may keep too.
        excepted: The privileges that ``except`` withholds on this table or on a parent, and that no entry grants.
        ruled_out: The privileges that no default privilege permits, because of ``except``, ``columns`` or a parent.
        reclaimed: The source location of each privilege that ``except`` revokes even from an unmanaged object, unless
            another entry grants it.
        hidden: On a column, the ``absent`` privileges that an entry for that column hides, here or on a parent.
        unaccepted: The ``hidden`` privileges of a parent that an entry grants by name, but without ``allow_bypass``.
        ends: When the last entry that grants each privilege ends, here or on a parent.
        accepted: The same for the entries with ``allow_bypass``.
        sources: The source locations of the entries for each privilege.
    """

    granted: set[str] = field(default_factory=set)
    absent: set[str] = field(default_factory=set)
    option: set[str] = field(default_factory=set)
    implied: set[str] = field(default_factory=set)
    expired: set[str] = field(default_factory=set)
    without_option: set[str] = field(default_factory=set)
    lasting: set[str] = field(default_factory=set, compare=False)
    canceled: set[str] = field(default_factory=set, compare=False)
    withheld: set[str] = field(default_factory=set, compare=False)
    tolerated: set[str] = field(default_factory=set)
    tolerated_option: set[str] = field(default_factory=set)
    excepted: set[str] = field(default_factory=set)
    ruled_out: set[str] = field(default_factory=set)
    reclaimed: dict[str, str] = field(default_factory=dict, compare=False)
    hidden: set[str] = field(default_factory=set, compare=False)
    unaccepted: set[str] = field(default_factory=set, compare=False)
    ends: dict[str, datetime] = field(default_factory=dict, compare=False)
    accepted: dict[str, datetime] = field(default_factory=dict, compare=False)
    sources: dict[str, list[str]] = field(default_factory=dict, compare=False)

    def list_sources(self, privileges: Iterable[str]) -> tuple[str, ...]:
        """Return the distinct source locations of the entries for these privileges."""
        sources: list[str] = []
        for privilege in sorted(privileges):
            sources += self.sources.get(privilege, ())
        return tuple(dict.fromkeys(sources))


#: The declared privileges on an object, by the grantee's OID.
Grantees = Mapping[int, DesiredPrivileges]

#: Stands in for a grantee that no entry mentions. Must not be modified.
NO_PRIVILEGES = DesiredPrivileges()


class BoundEntry(NamedTuple):
    """A manifest entry with resolved grantees and privileges, independent of the objects that it applies to.

    Attributes:
        grantees: The OIDs of the grantees.
        privileges: The privileges, with ALL expanded.
        source: The entry's source location.
        present: Whether the privileges are granted rather than revoked.
        option: The value of ``with_grant_option``, or None if it is omitted.
        implied: Whether the privileges are only prerequisites of another entry.
        exclusive: Whether the privileges are revoked from all other roles.
        expired: Whether the entry revokes the privileges because they have expired.
        spares_columns: Whether it revokes the privileges only on a table as a whole. That is so for an expiry from the
            state store, where columns have their own records, and for a table with a hidden column.
        tolerated: Whether the entry only lets a child table keep the privileges, as during its parent's expiry.
        ruled_out: Whether the entry only keeps default privileges from permitting the privileges.
        reclaims: Whether such an entry stands for an ``except``, which revokes them on any object.
        expiring: Whether the entry has ``until``.
        ends: The time of that expiry, unless the entry is implied.
        hides: Whether the entry has ``state: absent`` for columns.
        allow_bypass: The entry's key of that name.
        accepts_names: As in ``GrantEntry``.
        yields: Whether it hides columns through a pattern, and so not where an entry has ``accepts_names``.
    """

    grantees: tuple[int, ...]
    privileges: frozenset[str]
    source: str
    present: bool = True
    option: bool | None = None
    implied: bool = False
    exclusive: bool = False
    expired: bool = False
    spares_columns: bool = False
    tolerated: bool = False
    ruled_out: bool = False
    reclaims: bool = False
    expiring: bool = False
    ends: datetime = NEVER
    hides: bool = False
    allow_bypass: bool = False
    accepts_names: bool = False
    yields: bool = False


def extend_times(times: dict[str, datetime], others: Mapping[str, datetime]) -> None:
    """Add the times of other privileges, and keep the later one where both have a time."""
    for privilege, time in others.items():
        times[privilege] = max(time, times.get(privilege, time))


def combine_entries(entries: Sequence[BoundEntry], table_entries: Sequence[BoundEntry] = ()) -> Grantees:
    """Return the privileges that several entries for the same object declare together.

    A revocation takes precedence over a grant, and a grant with the grant option over one without it. Callers must
    not modify the values of the result, which are shared.

    Args:
        entries: The entries for the object.
        table_entries: For a column, the entries for its table, since a REVOKE on a table covers its columns.
    """
    on_object = _index_by_grantee(entries)
    on_table = _index_by_grantee(entry for entry in table_entries if _affects_columns(entry))
    grantees = {}
    for grantee in (*on_object, *on_table):
        grantees[grantee] = _combine_for_grantee(tuple(on_object.get(grantee, ())), tuple(on_table.get(grantee, ())))
    return grantees


def _affects_columns(entry: BoundEntry) -> bool:
    """Return whether an entry for a table revokes privileges or grant options on its columns too."""
    if entry.present:
        return entry.option is False or entry.reclaims
    return not entry.spares_columns


def _index_by_grantee(entries: Iterable[BoundEntry]) -> dict[int, list[BoundEntry]]:
    """Return the entries for each grantee. They omit the grantees, so that those of different roles can be equal."""
    by_grantee: dict[int, list[BoundEntry]] = {}
    for entry in entries:
        anonymous = entry._replace(grantees=())
        for grantee in entry.grantees:
            by_grantee.setdefault(grantee, []).append(anonymous)
    return by_grantee


@lru_cache(maxsize=10_000)  # The results take several kilobytes each, and most objects and roles can share them.
def _combine_for_grantee(entries: tuple[BoundEntry, ...], table_entries: tuple[BoundEntry, ...]) -> DesiredPrivileges:
    wanted = DesiredPrivileges()
    table_revokes = [entry for entry in table_entries if not entry.present]
    is_accepted = any(entry.accepts_names and entry.present for entry in entries)
    for entry in (*entries, *table_revokes):
        yields = is_accepted and entry.yields
        _add_entry(wanted, entry._replace(privileges=entry.privileges - {"SELECT"}) if yields else entry)
    for entry in (*entries, *table_entries):
        if entry.reclaims:
            wanted.reclaimed.update(dict.fromkeys(entry.privileges, entry.source))
        if entry.present and entry.option is False:
            _deny_option(wanted, entry)

    # An expired entry has no effect on a privilege that another entry covers.
    wanted.expired -= wanted.granted | wanted.implied | wanted.absent
    wanted.absent |= wanted.expired
    wanted.canceled = wanted.implied & wanted.absent
    wanted.withheld = wanted.granted & wanted.absent
    wanted.granted -= wanted.absent
    wanted.option -= wanted.absent
    wanted.implied -= wanted.absent
    wanted.ruled_out -= wanted.granted
    return wanted


def _add_entry(wanted: DesiredPrivileges, entry: BoundEntry) -> None:
    if entry.ruled_out:
        wanted.ruled_out.update(entry.privileges)
        return
    if entry.expired:
        wanted.expired.update(entry.privileges)
    elif entry.tolerated:
        wanted.tolerated.update(entry.privileges)
    elif entry.implied:
        wanted.implied.update(entry.privileges)
    elif entry.present:
        wanted.granted.update(entry.privileges)
        ends = dict.fromkeys(entry.privileges, entry.ends)
        extend_times(wanted.ends, ends)
        extend_times(wanted.accepted, ends if entry.allow_bypass else {})
    else:
        wanted.absent.update(entry.privileges)
        wanted.hidden.update(entry.privileges if entry.hides else ())
    if entry.present and not (entry.expiring or entry.tolerated):
        wanted.lasting.update(entry.privileges)
    if entry.option:
        wanted.option.update(entry.privileges)
    for privilege in entry.privileges:
        wanted.sources.setdefault(privilege, []).append(entry.source)


def _deny_option(wanted: DesiredPrivileges, entry: BoundEntry) -> None:
    """Record that the grantee must not have the grant option, unless another entry grants it."""
    for privilege in entry.privileges - wanted.option:
        wanted.without_option.add(privilege)
        wanted.sources.setdefault(privilege, [entry.source])


class UnresolvedEntry(NamedTuple):
    """An entry whose name was not found, and the problem that ``if_exists`` or a schema pattern has excused."""

    entry: GrantEntry
    problem: Finding


@dataclass(frozen=True)
class BoundEntries:
    """A manifest's grant entries, indexed by the objects that they apply to.

    Attributes:
        entries: The entries, including the implied ones.
        everywhere: The entries that apply to all objects in a location.
        named: The entries that name an object.
        matched: The entries whose pattern matches an object. Patterns never match extension members.
        excepted: The granting entries whose ``except`` matches a table that has a parent or children.
        columns: The columns that entries name, by object kind and schema.
        schema_usage: By schema and grantee, the source location and the end of each entry that implies USAGE there.
        skipped: The changes that entries with ``if_exists`` cannot make yet.
        unresolved: The entries that are errors only if their objects appear to have been renamed.
        missing_exceptions: The names under an entry's ``except`` that no object has, for each entry that has any.
        warnings: The warnings about names that have become ambiguous.
        foreign_tables: As in ``Lookups``.
    """

    entries: Sequence[BoundEntry] = ()
    everywhere: Mapping[Location, Indexes] = field(default_factory=dict)
    named: Mapping[Location, Mapping[ObjectKey, Indexes]] = field(default_factory=dict)
    matched: Mapping[Location, Mapping[ObjectKey, Indexes]] = field(default_factory=dict)
    excepted: Mapping[Location, Mapping[ObjectKey, Indexes]] = field(default_factory=dict)
    columns: Mapping[tuple[str, str], set[str]] = field(default_factory=dict)
    schema_usage: Mapping[tuple[str, int], Mapping[str, datetime]] = field(default_factory=dict)
    skipped: Sequence[SkippedEntry] = ()
    unresolved: Sequence[UnresolvedEntry] = ()
    missing_exceptions: Mapping[GrantEntry, Sequence[str]] = field(default_factory=dict)
    warnings: Sequence[Finding] = ()
    foreign_tables: Mapping[str, Set[str]] = field(default_factory=dict)
    _combined: dict[tuple[Indexes, Indexes], Grantees] = field(default_factory=dict, compare=False)

    def combine(self, indexes: Indexes, table_indexes: Indexes = ()) -> Grantees:
        """Return the cached result of ``combine_entries`` for these entries. Callers must not modify it."""
        key = (indexes, table_indexes)
        if key not in self._combined:
            entries = [self.entries[index] for index in indexes]
            table_entries = [self.entries[index] for index in table_indexes]
            self._combined[key] = combine_entries(entries, table_entries)
        return self._combined[key]

    def find_exclusive(self, indexes: Iterable[int]) -> Mapping[str, str]:
        """Return the privileges that these entries make exclusive, each with the first source location to do so."""
        sources: dict[str, str] = {}
        for index in indexes:
            entry = self.entries[index]
            if entry.exclusive:
                for privilege in entry.privileges:
                    sources.setdefault(privilege, entry.source)
        return sources


def get_object_key(kind: str, item: Object) -> ObjectKey:
    """Return the key that identifies an object within its location. Routine names can be overloaded."""
    if kind == "function":
        return item.oid
    return item.name
