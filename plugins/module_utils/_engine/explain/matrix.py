# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""The matrix of roles and schemas: who can do what where, before and after a plan."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping
from typing import NamedTuple

from ..access.effective import EffectiveAccess
from ..access.role_sets import AFTER_SET_ROLE, IMMEDIATE, PUBLIC_BIT, RoleSet
from ..common.privileges import KINDS
from ..planner.projection.access import PlannedAccess

#: Whether a role has a privilege on all objects of a kind in a place, on some, or only after SET ROLE.
EXTENTS = ALL_OBJECTS, SOME_OBJECTS, NEEDS_SET_ROLE = "all", "some", "set_role"

#: The place of what lies in no schema. What superusers can do is of no kind.
NO_SCHEMA = EVERYTHING = "*"


class MatrixCell(NamedTuple):
    """Who has a privilege on objects of a kind in a place: sets of roles, one for each of REACHES."""

    place: str
    kind: str
    privilege: str
    before: tuple[RoleSet, RoleSet, RoleSet]
    after: tuple[RoleSet, RoleSet, RoleSet]


_Place = tuple[str, str, str]


def read_matrix(access: PlannedAccess) -> tuple[MatrixCell, ...]:
    """Return all cells in which there is a role. Only PUBLIC has what everybody has, and superusers have one cell."""
    sides = [_read(side) for side in (access.before, access.after)]
    empty = (0, 0, 0)
    return tuple(
        MatrixCell(*place, *(side.get(place, empty) for side in sides)) for place in sorted({*sides[0], *sides[1]})
    )


def _read(access: EffectiveAccess) -> Mapping[_Place, tuple[RoleSet, RoleSet, RoleSet]]:
    found: dict[_Place, list[tuple[RoleSet, RoleSet, bool]]] = defaultdict(list)
    for place, has, able, whole in _list_holders(access):
        found[place].append((has, able, whole))
    supers = access.roles.superusers
    cells = {(NO_SCHEMA, EVERYTHING, "ALL"): (supers[IMMEDIATE], 0, supers[AFTER_SET_ROLE] & ~supers[IMMEDIATE])}
    for place, parts in found.items():
        everywhere, some, later = -1, 0, 0
        for has, able, whole in parts:
            everywhere &= has if whole else -1
            some, later = some | has, later | able
        everywhere &= some if any(whole for _has, _able, whole in parts) else 0
        if later:
            cells[place] = everywhere, some & ~everywhere, later & ~some
    return {place: sets for place, sets in cells.items() if any(sets)}


def _list_holders(access: EffectiveAccess) -> Iterator[tuple[_Place, RoleSet, RoleSet, bool]]:
    """Return who has each privilege on groups of objects, at once and after SET ROLE; False for single columns."""
    roles = access.roles
    unseen = roles.superusers[AFTER_SET_ROLE]
    for (kind, schema, column), groups in access.objects.items():
        for alike in groups:
            name = alike.members.objects()[0].name if kind in ("schema", "database") else ""
            if kind == "database" and name != access.state.server.database:
                continue
            for privilege in KINDS[kind].privileges:
                holders = alike.holders.get(privilege, 0)
                has, able = (
                    roles.reach(level, holders & ~PUBLIC_BIT) & ~unseen for level in (IMMEDIATE, AFTER_SET_ROLE)
                )
                public = holders & PUBLIC_BIT
                yield (
                    (schema or (name if kind == "schema" else NO_SCHEMA), kind, privilege),
                    has | public,
                    able | public,
                    not column,
                )
