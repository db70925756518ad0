# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Find out for whom a view works. A privilege on it is not enough: its owner needs privileges on what it uses."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Protocol

from ..model.snapshot import ViewUse
from .grants import Grants
from .obstacles import Located, ObjectLookup, Obstacle, unite
from .role_sets import IMMEDIATE, RoleSet

#: The bits of pg_relation_is_updatable().
_WRITES = {"UPDATE": 4, "INSERT": 8, "DELETE": 16}


class _Prerequisites(Protocol):
    """The part of ``Prerequisites`` that views need. That class calls ``ViewAccess`` in turn, for nested views."""

    lookup: ObjectLookup

    def for_relation(
        self, relation: Located, privilege: str, level: int, view_owner: RoleSet | None
    ) -> Sequence[Obstacle]:
        """Return the obstacles to a privilege on a relation."""

    def check_calls(self, relation: Located, privilege: str) -> Iterator[Obstacle]:
        """Return the obstacles in the functions that a relation's own definition calls."""


class ViewAccess:
    """Finds the obstacles that lie behind views."""

    def __init__(self, access: Grants, prerequisites: _Prerequisites) -> None:
        self._everyone = access.roles.all
        self._uses = {use.view: use for use in access.state.code_use.views}
        self._prerequisites = prerequisites
        self._lookup = prerequisites.lookup

    def list_obstacles(self, level: int, view: Located, privilege: str) -> Iterator[Obstacle]:
        """Return why holders of a privilege on a view cannot use it."""
        use = self._uses.get(view.item.oid)
        if use is None or privilege not in ("SELECT", *_WRITES):
            return
        if privilege in _WRITES:
            if not use.updatable[1] & _WRITES[privilege]:
                yield Obstacle("not_updatable", f"view {view.name} is not updatable", self._everyone, absolute=True)
                return
            if use.instead & _WRITES[privilege]:
                # A trigger or rule replaces the statement, and its needs are unknown.
                return
        by_source = [list(self._check_source(level, view, use, oid, privilege)) for oid in use.sources]
        if privilege in _WRITES:
            yield from _intersect(by_source)
        else:
            # An empty table does not imply an empty view.
            yield from (obstacle for obstacles in by_source for obstacle in obstacles if obstacle.raises)
        if level == IMMEDIATE:
            yield from self._prerequisites.check_calls(view, privilege)

    def _check_source(self, level: int, view: Located, use: ViewUse, oid: int, privilege: str) -> Iterator[Obstacle]:
        source = self._lookup.find_relation(oid)
        if source is None:
            return
        owner = None if use.security_invoker else view.alike.owner
        able = self._lookup.find_users(level if owner is None else IMMEDIATE, source, privilege, use.sources[oid])
        failing = self._lookup.find_failing(able, owner)
        if failing and owner is None:
            message = f"no {privilege} on {source.name}, which security_invoker view {view.name} uses"
            yield Obstacle("missing_privilege", message, failing, absolute=True)
        elif failing:
            name = self._lookup.name_role(view.alike.owner)
            message = f"{name}, the owner of view {view.name}, has no {privilege} on {source.name}"
            yield Obstacle("owner_lacks_privilege", message, failing, absolute=True)
        yield from self._prerequisites.for_relation(source, privilege, level, owner)


def _intersect(by_source: Sequence[Sequence[Obstacle]]) -> Iterator[Obstacle]:
    """Return the obstacles for the roles that can write to none of the sources.

    A write goes to one of the relations of a view, and pg_depend does not say to which.
    """
    affected = refused = excluded = -1
    for obstacles in by_source:
        affected &= unite(obstacles)
        refused &= unite(obstacle for obstacle in obstacles if obstacle.raises)
        excluded &= unite(obstacle for obstacle in obstacles if obstacle.absolute)
    for obstacles in by_source:
        for obstacle in obstacles:
            roles = obstacle.roles & (refused if obstacle.raises else affected)
            yield obstacle._replace(roles=roles & excluded)
            yield obstacle._replace(roles=roles & ~excluded, absolute=False)
