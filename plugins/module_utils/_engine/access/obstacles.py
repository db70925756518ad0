# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Reasons why a role cannot use a privilege that it holds."""

from __future__ import annotations

from collections.abc import Iterable
from typing import NamedTuple

from ..model.object_id import ObjectId
from .role_sets import RoleSet

#: The obstacle code for row security without a permissive policy for a role and a command.
NO_POLICY = "no_policy"


class MissingGrant(NamedTuple):
    """A privilege on a relation or function, which ``owner`` needs or, if that is None, the current user."""

    privilege: str
    object: ObjectId
    owner: RoleSet | None = None


class Obstacle(NamedTuple):
    """A reason why some roles cannot use a privilege on an object.

    Attributes:
        code: One of the documented values of ``unusable[].reason``.
        message: The reason, with the names of the objects.
        roles: The affected roles, whether or not they hold the privilege.
        absolute: True if every statement fails. Otherwise the ordinary statement fails, but another one may work, such
            as a query that omits the view column that calls a function.
        raises: False if the statement succeeds and finds no rows.
        missing: The privilege that would remove it, if a single one would.
    """

    code: str
    message: str
    roles: RoleSet
    absolute: bool = False
    raises: bool = True
    missing: MissingGrant | None = None


class AffectedRoles(NamedTuple):
    """The roles that a list of obstacles affects, by severity.

    Attributes:
        affected: The roles that any obstacle affects.
        failing: The roles whose ordinary statement raises an error.
        blocked: The roles for which every statement fails.
    """

    affected: RoleSet
    failing: RoleSet
    blocked: RoleSet


def measure_impact(obstacles: Iterable[Obstacle]) -> AffectedRoles:
    """Return the roles that the obstacles affect."""
    affected = failing = blocked = 0
    for obstacle in obstacles:
        affected |= obstacle.roles
        if obstacle.raises:
            failing |= obstacle.roles
        if obstacle.absolute:
            blocked |= obstacle.roles
    return AffectedRoles(affected, failing, blocked)
