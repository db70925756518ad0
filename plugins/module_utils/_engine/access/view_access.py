# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Find the roles for which a view fails, because its owner or invoker lacks privileges on the underlying relations."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import Protocol

from ..model.not_read import require
from ..model.object_id import ObjectId
from .grants import Grants
from .object_lookup import LocatedObject, ObjectLookup
from .obstacles import MissingGrant, Obstacle, measure_impact
from .role_sets import EVERY_ROLE, IMMEDIATE, RoleSet

#: The bit of each command in the result of pg_relation_is_updatable().
UPDATABLE_BITS = {"UPDATE": 4, "INSERT": 8, "DELETE": 16}


def accepts_command(updatable: Mapping[int, int], relation: int, command: str) -> bool:
    """Return whether a relation accepts a command, given the ``UPDATABLE_BITS`` of the views in question."""
    return (
        relation not in updatable or command not in UPDATABLE_BITS or updatable[relation] & UPDATABLE_BITS[command] > 0
    )


class _Prerequisites(Protocol):
    """The part of ``Prerequisites`` that views need. That class calls ``ViewAccess`` in turn, for nested views."""

    lookup: ObjectLookup

    def check_relation(
        self, relation: LocatedObject, privilege: str, level: int, view_owner: RoleSet | None
    ) -> Sequence[Obstacle]:
        """Return the obstacles to a privilege on a relation."""

    def check_calls(self, relation: LocatedObject, privilege: str) -> Iterator[Obstacle]:
        """Yield the obstacles in the functions that a relation's own definition calls."""


class ViewAccess:
    """Finds the obstacles in the definitions of views."""

    def __init__(self, grants: Grants, prerequisites: _Prerequisites) -> None:
        self._roles = grants.roles
        self._code = require(grants.state.code_use)
        self._prerequisites = prerequisites
        self._lookup = prerequisites.lookup

    def check_view(self, level: int, view: LocatedObject, privilege: str) -> Iterator[Obstacle]:
        """Yield the reasons why holders of a privilege on a view cannot use it."""
        needs = self._code.view_needs.get(view.item.oid)
        if needs is None:
            return
        if privilege == "SELECT":
            for obstacles in self._check_sources(level, view, privilege):
                # A table without visible rows does not imply an empty view.
                yield from (obstacle for obstacle in obstacles if obstacle.raises)
        elif privilege in UPDATABLE_BITS:
            command = UPDATABLE_BITS[privilege]
            if not needs.updatable & command:
                yield Obstacle("not_updatable", f"view {view.label} is not updatable", self._roles.all, absolute=True)
                return
            if needs.instead & command:
                # A trigger or rule replaces the statement, and its requirements are unknown.
                return
            yield from _intersect(self._check_sources(level, view, privilege))
        else:
            return
        if level == IMMEDIATE:
            yield from self._prerequisites.check_calls(view, privilege)

    def _check_sources(self, level: int, view: LocatedObject, privilege: str) -> list[list[Obstacle]]:
        """Return the obstacles for each relation in the view's query, except system catalogs."""
        sources = filter(
            self._code.view_needs[view.item.oid].columns.__contains__, self._code.views.sources[view.item.oid]
        )
        return [list(self._check_source(level, view, oid, privilege)) for oid in sources]

    def _check_source(self, level: int, view: LocatedObject, oid: int, privilege: str) -> Iterator[Obstacle]:
        source = self._lookup.find_relation(oid)
        if source is None:
            return
        columns = self._code.view_needs[view.item.oid].columns[oid]
        if view.item.oid in self._code.views.invokers:
            owner = None
            permitted = self._lookup.find_permitted(level, source, privilege, columns)
        else:
            owner = view.group.owner
            permitted = self._lookup.find_permitted(IMMEDIATE, source, privilege, columns)

        failing = self._lookup.find_failing(permitted, owner)
        missing = MissingGrant(privilege, ObjectId.relation(oid), owner)
        if failing and owner is None:
            message = f"no {privilege} on {source.label}, which security_invoker view {view.label} uses"
            yield Obstacle("missing_privilege", message, failing, absolute=True, missing=missing)
        elif failing:
            name = self._roles.get_name(view.group.owner)
            message = f"{name}, the owner of view {view.label}, has no {privilege} on {source.label}"
            yield Obstacle("owner_lacks_privilege", message, failing, absolute=True, missing=missing)
        yield from self._prerequisites.check_relation(source, privilege, level, owner)


def _intersect(by_source: Sequence[Sequence[Obstacle]]) -> Iterator[Obstacle]:
    """Yield the obstacles, restricted to the roles that cannot write to any of the view's relations.

    A write goes to only one of them.
    """
    affected = failing = blocked = EVERY_ROLE
    for obstacles in by_source:
        impact = measure_impact(obstacles)
        affected &= impact.affected
        failing &= impact.failing
        blocked &= impact.blocked

    for obstacles in by_source:
        for obstacle in obstacles:
            in_all_sources = failing if obstacle.raises else affected
            roles = obstacle.roles & in_all_sources
            yield obstacle._replace(roles=roles & blocked)
            yield obstacle._replace(roles=roles & ~blocked, absolute=False)
