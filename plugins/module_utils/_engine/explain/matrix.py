# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Build the access matrix: the roles that have each level of access in each schema, before and after a plan."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence, Set
from dataclasses import dataclass
from typing import NamedTuple

from ..access.effective import EffectiveAccess
from ..access.grants import TABLE_KINDS, AccessGroup, GroupKey
from ..access.planned import PlannedAccess
from ..access.role_sets import AFTER_SET_ROLE, IMMEDIATE, PUBLIC_BIT, RoleGraph, RoleSet, Users, list_bits
from ..common.privileges import KINDS, is_system_schema
from .model import (
    ALL_OBJECTS,
    EVERYTHING,
    GAINED,
    LOST,
    NEEDS_SET_ROLE,
    OTHER_LEVEL,
    OWNER_LEVEL,
    OWNS,
    SOME_OBJECTS,
    SUPERUSER_LEVEL,
    Explanation,
)

#: With more roles than this, members are not repeated for the access of their groups, so that the matrix grows only
#: with the number of grants.
MAX_ROLES_WITH_MEMBERS = 300

_WRITES = ("INSERT", "UPDATE", "DELETE", "TRUNCATE")


class MatrixCell(NamedTuple):
    """A level of access in one schema.

    Attributes:
        schema: The schema, or None for the database and the other objects outside schemas.
        level: One of LEVELS.
        before: The names of the roles that have the level before the plan, by extent.
        after: The same after the plan.
    """

    schema: str | None
    level: str
    before: Mapping[str, Sequence[str]]
    after: Mapping[str, Sequence[str]]


class Matrix(NamedTuple):
    """The nonempty cells, and whether they include the roles that have privileges only through their groups."""

    cells: tuple[MatrixCell, ...]
    has_members: bool


class _Position(NamedTuple):
    schema: str | None
    level: str


@dataclass
class _Tally:
    """Accumulates the users of a level over groups of objects. ``on_all`` is None until there is a whole object."""

    on_all: RoleSet | None = None
    on_any: RoleSet = 0
    after_set_role: RoleSet = 0

    def add(self, users: Users, *, is_partial: bool) -> None:
        self.on_any |= users.immediate
        self.after_set_role |= users.after_set_role
        if is_partial:
            return
        if self.on_all is None:
            self.on_all = users.immediate
        else:
            self.on_all &= users.immediate

    def list_by_extent(self, names: Sequence[str], shown: RoleSet) -> dict[str, list[str]]:
        on_all = self.on_all or 0
        role_sets = {
            ALL_OBJECTS: on_all,
            SOME_OBJECTS: self.on_any & ~on_all,
            NEEDS_SET_ROLE: self.after_set_role & ~self.on_any,
        }
        by_extent = {}
        for extent, roles in role_sets.items():
            if roles & shown:
                by_extent[extent] = [names[number] for number in list_bits(roles & shown)]
        return by_extent


def get_level(kind: str, privilege: str) -> str:
    """Return the level to which a privilege on a kind of object belongs. ``privilege`` can be OWNS."""
    if privilege == OWNS:
        return OWNER_LEVEL
    if kind in TABLE_KINDS and privilege == "SELECT":
        return "read"
    if kind in ("table", "view") and privilege in _WRITES:
        return "write"
    if privilege in ("CONNECT", "EXECUTE") or (privilege == "CREATE" and kind != "tablespace"):
        return privilege.lower()
    return OTHER_LEVEL


def build_matrix(access: PlannedAccess, privileges: Sequence[Explanation], roles: Set[str]) -> Matrix:
    """Return the matrix. The privileges of PUBLIC are not repeated for other roles, and superusers have a single cell.

    Args:
        access: The effective access around the plan.
        privileges: The privileges that roles hold directly, excluding the initial ones on built-in objects.
        roles: The names of the roles to show.
    """
    has_members = len(roles) <= MAX_ROLES_WITH_MEMBERS
    if not has_members:
        roles = {item.held.role for item in privileges}
    names = access.after.roles.names
    shown = sum(1 << number for number, name in enumerate(names) if name in roles)

    before = _build_side(access.before, [item for item in privileges if item.held.plan != GAINED])
    after = before
    if access.after is not access.before:
        after = _build_side(access.after, [item for item in privileges if item.held.plan != LOST])
    cells = []
    for position in sorted(before.keys() | after.keys(), key=lambda item: (item.schema or "", item.level)):
        old_roles = before[position].list_by_extent(names, shown)
        new_roles = after[position].list_by_extent(names, shown)
        if old_roles or new_roles:
            cells.append(MatrixCell(position.schema, position.level, old_roles, new_roles))
    return Matrix(tuple(cells), has_members)


def _build_side(access: EffectiveAccess, privileges: Iterable[Explanation]) -> dict[_Position, _Tally]:
    superusers = access.roles.superusers
    tallies: dict[_Position, _Tally] = defaultdict(_Tally)
    superuser_access = Users(superusers[IMMEDIATE], superusers[AFTER_SET_ROLE])
    tallies[_Position(None, SUPERUSER_LEVEL)].add(superuser_access, is_partial=False)

    for key, schema, group in _list_user_objects(access):
        for level, holders in _find_holders(key, group).items():
            tallies[_Position(schema, level)].add(_find_shown_users(access.roles, holders), is_partial=bool(key.column))

    # On all other objects, only the privileges that differ from those of a new database count.
    for explanation in privileges:
        held = explanation.held
        holder = access.roles.bits.get(access.state.role_oid(held.role) or 0, 0)
        for schema in _list_other_locations(explanation):
            position = _Position(schema, get_level(held.kind, held.privilege))
            tallies[position].add(_find_shown_users(access.roles, holder), is_partial=True)
    return tallies


def _list_user_objects(access: EffectiveAccess) -> Iterator[tuple[GroupKey, str | None, AccessGroup]]:
    """Yield the connected database, and the schemas other than system schemas with their objects."""
    yield GroupKey("database"), None, access.get_database()
    for name, group in access.schemas.items():
        if not is_system_schema(name):
            yield GroupKey("schema"), name, group
    for key, groups in access.objects.items():
        if key.schema is not None and not is_system_schema(key.schema):
            for group in groups:
                yield key, key.schema, group


def _list_other_locations(explanation: Explanation) -> Sequence[str | None]:
    """Return the columns in which a privilege is on objects that ``_list_user_objects`` does not yield."""
    held = explanation.held
    if not explanation.objects or held.kind in (EVERYTHING, "database"):
        return []
    if held.kind == "schema":
        return [item.name for item in explanation.objects if is_system_schema(item.name)]
    if held.schema is None or is_system_schema(held.schema):
        return [held.schema]
    return []


def _find_holders(key: GroupKey, group: AccessGroup) -> dict[str, RoleSet]:
    holders: dict[str, RoleSet] = defaultdict(int)
    holders[OWNER_LEVEL] = group.owner
    for privilege in KINDS[key.kind].privileges:
        holders[get_level(key.kind, privilege)] |= group.holders.get(privilege, 0)
    return holders


def _find_shown_users(roles: RoleGraph, holders: RoleSet) -> Users:
    """Return the users of a privilege other than superusers, without expanding PUBLIC to all roles."""
    public = holders & PUBLIC_BIT
    members = roles.find_users(holders & ~PUBLIC_BIT).restrict(~roles.superusers[AFTER_SET_ROLE])
    return members.union(Users(public, public))
