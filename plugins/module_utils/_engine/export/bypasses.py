# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Find the ways around restrictions that an export's roles have, and the entries that accept no more than these."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterator, Mapping, Set
from typing import NamedTuple

from ..access.exposure import Exposure, Exposures
from ..access.grants import TABLE_KINDS, Grants
from ..access.view_access import accepts_command
from ..catalog.code_use import query_updatable
from ..catalog.row_sources import query_column_use
from ..common.driver import Connection
from ..common.names import can_be_named
from ..db.queries import read
from ..model.inheritance import Parent
from ..model.objects import ObjectGroup
from ..model.row_sources import RowSources, follow
from ..model.snapshot import Snapshot


class Held(NamedTuple):
    """A grantee's privilege on relations, or on one column of them."""

    grantee: int
    privilege: str
    column: str | None = None


class Bypasses(NamedTuple):
    """The OIDs of the relations through which each privilege gets around a restriction, and the links between them."""

    relations: Mapping[Held, Set[int]] = {}
    links: RowSources = RowSources()


def read_bypasses(connection: Connection, state: Snapshot, links: RowSources) -> Bypasses:
    """Return the bypasses that a run would report unless an entry accepts them. ``state`` has all objects."""
    tables = {*links.row_security, *links.catalogs}
    groups = [group for group in state.groups if group.kind in TABLE_KINDS and not group.extension and tables]
    known = {item.oid for group in groups for item in group.members.objects()}
    relations = links.find_between(tables, known)
    if not relations:
        return Bypasses()
    columns = read(connection, query_column_use(links.find_between(links.partly_closed_catalogs, known)))
    exposures = Exposures(Grants(state), links, relations, columns)
    exposed = exposures.index([each for each in exposures.list_restrictions() if each.privilege != "TRUNCATE"])

    found: dict[Held, set[int]] = defaultdict(set)
    for group in groups:
        for held, oids in _search_group(group, exposures, exposed):
            found[held] |= oids
    written = {oid for held, oids in found.items() if held.privilege != "SELECT" for oid in oids}
    updatable = read(connection, query_updatable(written & links.sources.keys()))
    for held, oids in found.items():
        oids -= {oid for oid in oids & updatable.keys() if not accepts_command(updatable, oid, held.privilege)}
    return Bypasses(dict(found), links)


def _search_group(
    group: ObjectGroup, exposures: Exposures, exposed: Mapping[int, Collection[Exposure]]
) -> Iterator[tuple[Held, set[int]]]:
    alike = defaultdict(list)
    for item in group.members.objects():
        for exposure in exposed.get(item.oid, ()):
            if exposure.applies_to(group.column):
                alike[exposure.generalize()].append(exposure)
    for same in alike.values():
        oids = {each.relation for each in same}
        for grantee, privilege, _grantor in group.acl.entries:
            if privilege == same[0].privilege and exposures.find_users(same[0], grantee):
                yield Held(grantee, privilege, group.column), oids


class AcceptedBypasses:
    """Chooses the entries that get ``allow_bypass``.

    That is the entry for a parent if all of its descendants are bypasses, because it then covers the next partition
    too. Otherwise, it is the entry for each relation.

    Args:
        state: The snapshot.
        bypasses: The ways around restrictions.
        exported: The names of the schemas whose privileges the manifest declares.
    """

    def __init__(self, state: Snapshot, bypasses: Bypasses, exported: Collection[str]) -> None:
        self._bypasses = bypasses.relations
        self._links = links = bypasses.links
        self._accepted: dict[Held, set[int]] = {}
        #: The schemas in which a pattern would grant a privilege on the next partition without consent.
        self._unsettled: set[tuple[str, Held]] = set()
        if not self._bypasses:
            return
        self._by_default = {
            Held(entry.grantee, entry.privilege)
            for row in state.default_acls
            if row.kind == "table"
            for entry in row.acl.entries
        }
        schemas: dict[Parent, set[str]] = defaultdict(set)
        for family in state.inheritance.families:
            schemas[family.parent].add(family.schema)
        descendants = {parent: follow(links.children.get(parent.oid, ()), links.children) for parent in schemas}
        holders = _index_holders(state, {parent.oid for parent in schemas if _can_have_entry(parent, exported)})

        for held, oids in self._bypasses.items():
            parents = [parent for parent in schemas if not oids.isdisjoint(descendants[parent])]
            whole = [each for each in parents if each.oid in holders[held] and self._has_all(held, descendants[each])]
            covered = set().union(*(descendants[parent] for parent in whole))
            self._accepted[held] = {*oids, *(parent.oid for parent in whole)} - covered
            for parent in parents:
                if parent not in whole and parent.oid not in covered:
                    self._unsettled.update((schema, held) for schema in schemas[parent])

    def __bool__(self) -> bool:
        return bool(self._bypasses)

    def is_bypass(self, held: Held, relation: int) -> bool:
        """Return whether a privilege on a relation gets around a restriction."""
        return relation in self._bypasses.get(held, ())

    def needs_key(self, held: Held, relation: int) -> bool:
        """Return whether the entry for a privilege on a relation has ``allow_bypass``."""
        return relation in self._accepted.get(held, ())

    def allows_pattern(self, held: Held, schema: str) -> bool:
        """Return whether a pattern can grant a privilege on the next partition in a schema, without a guard."""
        return (schema, held) not in self._unsettled

    def _has_all(self, held: Held, tables: Set[int]) -> bool:
        """Return whether all tables are bypasses, or only predate the default privilege that makes new ones so."""
        others = tables - self._bypasses[held]
        return not others or (held in self._by_default and others.isdisjoint(self._links.row_security))


def _can_have_entry(parent: Parent, exported: Collection[str]) -> bool:
    return parent.table.schema in exported and not parent.extension and can_be_named(parent.table.name)


def _index_holders(state: Snapshot, tables: Set[int]) -> Mapping[Held, set[int]]:
    """Return those of the tables on which each privilege is granted to a role other than their owner."""
    holders: dict[Held, set[int]] = defaultdict(set)
    for group in state.groups:
        oids = tables & {item.oid for item in group.members.objects()} if group.kind == "table" else ()
        for grantee, privilege, _grantor in group.acl.entries if oids else ():
            if grantee != group.owner:
                holders[Held(grantee, privilege, group.column)].update(oids)
    return holders
