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
from ..db.queries import read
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
    tables = links.restricted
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
    """Chooses the entries that get ``allow_bypass``, which name only the relations that are bypasses today."""

    def __init__(self, state: Snapshot, bypasses: Bypasses) -> None:
        self._bypasses = bypasses.relations
        self._parents = {held: follow(oids, bypasses.links.parents) for held, oids in self._bypasses.items()}
        #: The schemas in which a pattern would grant a privilege on the next partition without consent.
        self._unsettled = {
            (family.schema, held)
            for held, oids in self._parents.items()
            for family in state.inheritance.families
            if family.parent.oid in oids
        }

    def __bool__(self) -> bool:
        return bool(self._bypasses)

    def is_bypass(self, held: Held, relation: int) -> bool:
        """Return whether a privilege on a relation gets around a restriction."""
        return relation in self._bypasses.get(held, ())

    def leads_to_bypass(self, held: Held, relation: int) -> bool:
        """Return whether a privilege on a relation, or on one of its descendants, gets around a restriction."""
        return relation in self._parents.get(held, ())

    def allows_pattern(self, held: Held, schema: str) -> bool:
        """Return whether a pattern can grant a privilege on the next partition in a schema, without a guard."""
        return (schema, held) not in self._unsettled
