# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""List the hidden data for an access review: from whom it is hidden, and which logins can still read it.

The result grows with the number of tables and of grants, but not with their product. A list of logins appears once,
and so does a route that many tables share, as with a support team and a schema for each tenant.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import chain
from typing import Any, NamedTuple

from ..access.effective import EffectiveAccess
from ..access.object_lookup import LocatedObject
from ..access.role_sets import RoleSet, list_bits, to_key
from ..analysis.closing.bypasses import Bypass
from ..common.grouping import group_by
from ..model.policy import Policy
from .hidden_data import Closure, Data, HiddenData
from .readers import Readers, Route
from .review import find_reason

#: Up to this many tables with the same column each have all their routes.
_MAX_REPEATED_TABLES = 10

#: So many names fit in a cell of a spreadsheet.
_TABLES_PER_ITEM = 100

#: Stands for the table of a hidden name that only namesakes have.
_MISSING_TABLE = "(missing)"


class _Row(NamedTuple):
    """The routes that differ only in their objects. ``logins`` is a position in the lists of logins."""

    route: str
    role: str
    logins: int
    through: tuple[str, ...]
    consent: str


class _LoginLists:
    """Numbers the distinct sets of logins."""

    def __init__(self, access: EffectiveAccess) -> None:
        self._names = access.roles.names
        self._positions: dict[bytes, int] = {}
        self.lists: list[list[str]] = []

    def add(self, logins: RoleSet) -> int:
        position = self._positions.setdefault(to_key(logins), len(self.lists))
        if position == len(self.lists):
            self.lists.append(sorted(self._names[each] for each in list_bits(logins)))
        return position


def review_hidden_data(
    hidden: HiddenData, access: EffectiveAccess, bypasses: Iterable[Bypass], policy: Policy
) -> dict[str, Any]:
    """Return the hidden data with its readers in the state ``access``.

    Returns:
        ``logins`` has lists of names. Each of the ``items`` has ``tables``, a ``column`` or an empty string,
        ``closures`` and ``rows``. An item without tables has further rows of the items with its column, which then
        have ``has_shared_rows``.
    """
    found = {data: access.lookup.find_relation(data.oid) for data in hidden.closures}
    tables = {data: table for data, table in found.items() if table is not None}
    if not (tables or hidden.missing):
        return {"items": [], "logins": []}
    readers = Readers(access, hidden, bypasses)
    logins = _LoginLists(access)
    unlimited = _merge(readers.list_unlimited(), logins)
    labels = {data: table.label for data, table in tables.items()}
    items = []
    ordered = sorted(tables, key=lambda data: (not data.column, data.column, labels[data]))
    for column, same in group_by(ordered, lambda data: data.column).items():
        shares = len(same) > _MAX_REPEATED_TABLES
        namesakes = _locate_namesakes(column, hidden, access)
        routes, to_all = _assign_routes(readers, column, {data: tables[data] for data in same}, namesakes)
        rows = {data: tuple(_merge(routes[data], logins)) for data in same}
        common = [*_merge(to_all, logins), *unlimited]
        if shares:
            counts = Counter(row for own in rows.values() for row in own)
            shared = [row for row, count in counts.items() if count == len(same)]
            items.append({**_make_item([], column, (), [*shared, *common], policy), "has_shared_rows": False})
            rows = {data: tuple(row for row in own if counts[row] < len(same)) for data, own in rows.items()}
        else:
            rows = {data: (*own, *common) for data, own in rows.items()}
        items += [{**item, "has_shared_rows": shares} for item in _list_items(rows, hidden.closures, labels, policy)]
    for column, closure in sorted(hidden.missing.items()):
        to_namesakes = readers.list_namesake_routes(column, _locate_namesakes(column, hidden, access), ())
        item = _make_item([_MISSING_TABLE], column, [closure], [*_merge(to_namesakes, logins), *unlimited], policy)
        items.append({**item, "has_shared_rows": False})
    return {"items": items, "logins": logins.lists}


def _locate_namesakes(column: str, hidden: HiddenData, access: EffectiveAccess) -> list[LocatedObject]:
    return list(filter(None, map(access.lookup.find_relation, hidden.namesakes.get(column, ()))))


def _assign_routes(
    readers: Readers, column: str, tables: Mapping[Data, LocatedObject], namesakes: Iterable[LocatedObject]
) -> tuple[Mapping[Data, Sequence[Route]], Sequence[Route]]:
    """Return the routes to each of the columns with one name, and those that count for all of them.

    A namesake or a routine only might show the data. Where it would be repeated for many tables, it counts for all.
    """
    routes = {data: list(readers.list_routes(data)) for data in tables}
    by_schema = group_by(namesakes, lambda table: table.key.schema)
    if len(tables) > _MAX_REPEATED_TABLES:
        # A tenant's namesakes belong to the hidden columns in its own schema.
        for schema, neighbors in group_by(tables, lambda data: tables[data].key.schema).items():
            if len(neighbors) <= _MAX_REPEATED_TABLES:
                near = list(readers.list_namesake_routes(column, by_schema.pop(schema, ()), neighbors))
                for data in neighbors:
                    routes[data] += near
    to_all = list(readers.list_namesake_routes(column, list(chain(*by_schema.values())), list(tables)))

    readable = defaultdict(list)
    for data in tables:
        for owner in readers.list_definer_owners(data):
            readable[owner].append(data)
    for owner, its_data in readable.items():
        if len(its_data) > _MAX_REPEATED_TABLES:
            to_all += readers.list_definer_routes(owner, its_data)
        else:
            for data in its_data:
                routes[data] += readers.list_definer_routes(owner, [data])
    return routes, to_all


def _merge(routes: Iterable[Route], logins: _LoginLists) -> list[_Row]:
    """Return a row for the routes that differ only in their objects, starting with those on the table itself."""
    ordered = sorted(routes, key=lambda each: (bool(each.through), each.kind, each.role, each.through, each.consent))
    by_row = group_by(ordered, lambda each: _Row(each.kind, each.role, logins.add(each.logins), (), each.consent))
    return [
        row._replace(through=tuple(dict.fromkeys(each.through for each in same if each.through)))
        for row, same in by_row.items()
    ]


def _list_items(
    rows: Mapping[Data, tuple[_Row, ...]],
    closures: Mapping[Data, Sequence[Closure]],
    labels: Mapping[Data, str],
    policy: Policy,
) -> Iterator[dict[str, Any]]:
    """Yield an item for the tables that have the same closures and rows."""
    for (its_closures, its_rows), same in group_by(rows, lambda data: (tuple(closures[data]), rows[data])).items():
        for start in range(0, len(same), _TABLES_PER_ITEM):
            tables = [labels[data] for data in same[start : start + _TABLES_PER_ITEM]]
            yield _make_item(tables, same[0].column, its_closures, its_rows, policy)


def _make_item(
    tables: list[str], column: str, closures: Iterable[Closure], rows: Iterable[_Row], policy: Policy
) -> dict[str, Any]:
    return {
        "tables": tables,
        "column": column,
        "closures": [{**each._asdict(), "reason": find_reason(", ".join(each.sources), policy)} for each in closures],
        "rows": [row._asdict() for row in rows],
    }
