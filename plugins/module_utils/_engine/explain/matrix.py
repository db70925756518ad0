# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Build the access matrix: the roles that have each privilege in each schema, before and after a plan."""

from __future__ import annotations

from collections import defaultdict
from dataclasses import dataclass
from typing import NamedTuple

from ..access.effective import EffectiveAccess
from ..access.grants import AccessGroup, GroupKey
from ..access.role_sets import AFTER_SET_ROLE, IMMEDIATE, PUBLIC_BIT, RoleGraph, RoleSet, Users
from ..common.privileges import ALL, KINDS
from ..planner.projection.access import PlannedAccess
from .model import EVERYTHING

#: The names of the fields of ``RolesByExtent`` in report data.
ALL_OBJECTS = "all"
SOME_OBJECTS = "some"
NEEDS_SET_ROLE = "set_role"
EXTENTS = (ALL_OBJECTS, SOME_OBJECTS, NEEDS_SET_ROLE)

#: The matrix column for objects outside schemas.
NO_SCHEMA = "*"


class RolesByExtent(NamedTuple):
    """Disjoint sets of the roles that have a privilege on all objects, on some objects, or only after SET ROLE."""

    all_objects: RoleSet = 0
    some_objects: RoleSet = 0
    needs_set_role: RoleSet = 0


class MatrixCell(NamedTuple):
    """The roles that have a privilege on the objects of one kind in one schema, before and after the plan."""

    schema: str
    kind: str
    privilege: str
    before: RolesByExtent
    after: RolesByExtent


class _Position(NamedTuple):
    schema: str
    kind: str
    privilege: str


@dataclass
class _Tally:
    """Accumulates the users of a privilege over groups of objects. ``on_all`` is None until there is a whole object."""

    on_all: RoleSet | None = None
    on_any: RoleSet = 0
    after_set_role: RoleSet = 0

    def add(self, users: Users, *, is_column: bool) -> None:
        self.on_any |= users.immediate
        self.after_set_role |= users.after_set_role
        if is_column:
            return
        if self.on_all is None:
            self.on_all = users.immediate
        else:
            self.on_all &= users.immediate

    def split_by_extent(self) -> RolesByExtent:
        on_all = self.on_all or 0
        return RolesByExtent(on_all, self.on_any & ~on_all, self.after_set_role & ~self.on_any)


def build_matrix(access: PlannedAccess) -> tuple[MatrixCell, ...]:
    """Return the nonempty cells, sorted.

    The privileges of PUBLIC are not repeated for other roles, and superusers appear in a single cell.
    """
    before = _build_side(access.before)
    after = _build_side(access.after)
    empty = RolesByExtent()
    cells = []
    for position in sorted(before.keys() | after.keys()):
        cell = MatrixCell(*position, before.get(position, empty), after.get(position, empty))
        if cell.before != empty or cell.after != empty:
            cells.append(cell)
    return tuple(cells)


def _build_side(access: EffectiveAccess) -> dict[_Position, RolesByExtent]:
    superusers = access.roles.superusers
    tallies: dict[_Position, _Tally] = defaultdict(_Tally)
    superuser_access = Users(superusers[IMMEDIATE], superusers[AFTER_SET_ROLE])
    tallies[_Position(NO_SCHEMA, EVERYTHING, ALL)].add(superuser_access, is_column=False)

    for key, groups in access.objects.items():
        for group in groups:
            if key.kind == "database" and _get_name(group) != access.state.server.database:
                continue
            schema = _get_schema(key, group)
            for privilege in KINDS[key.kind].privileges:
                users = _find_shown_users(access.roles, group.holders.get(privilege, 0))
                tallies[_Position(schema, key.kind, privilege)].add(users, is_column=bool(key.column))
    return {position: tally.split_by_extent() for position, tally in tallies.items()}


def _find_shown_users(roles: RoleGraph, holders: RoleSet) -> Users:
    """Return the users of a privilege other than superusers, without expanding PUBLIC to all roles."""
    public = holders & PUBLIC_BIT
    members = roles.find_users(holders & ~PUBLIC_BIT).restrict(~roles.superusers[AFTER_SET_ROLE])
    return members.union(Users(public, public))


def _get_schema(key: GroupKey, group: AccessGroup) -> str:
    if key.kind == "schema":
        return _get_name(group)
    return key.schema or NO_SCHEMA


def _get_name(group: AccessGroup) -> str:
    """Return the name of a schema or database, which is the only object in its group."""
    return group.members.objects()[0].name
