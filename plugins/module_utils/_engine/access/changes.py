# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""What a plan changes about who can do what, and how to collect it."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from .effective import EffectiveAccess
from .grants import GroupKey
from .role_sets import AFTER_SET_ROLE, IMMEDIATE, PUBLIC_BIT, RoleSet

#: The role could do it without SET ROLE, and now needs that; or the other way round.
WITHOUT_SET_ROLE = 3

#: The role could use whole tables, and now only some columns.
ONLY_COLUMNS = 4

#: The role keeps the privilege, but row security starts or stops hiding every row from it.
ROW_VISIBILITY = 5

#: The role keeps the privilege and USAGE on the schema, but something that its statements need indirectly changes.
INDIRECT = 6

#: The role keeps EXECUTE on a function that stored expressions call, and only its USAGE on the schema changes.
BY_NAME = 7

#: What a member of a role can do: use its privileges, act as it, and with ADMIN OPTION add members to it.
MEMBER, SET_ROLE, ADMIN = "MEMBER", "SET ROLE", "ADMIN"

#: The key of attributes of roles, which are about no object.
ATTRIBUTES: GroupKey = ("", None, None)

#: The ability of a login to connect at all, which CONNECTION LIMIT 0 removes.
CONNECTION_LIMIT = "CONNECTION LIMIT"


class AccessChange(NamedTuple):
    """What the same roles lose or gain on objects that are alike.

    ``how``: HAS, AFTER_SET_ROLE, one of the constants above, or CAN_GET for SUPERUSER. ``names``: the
    objects, without their schema. ``creator``: the change is about objects that this role will create.
    ``no_policy``: the roles gain these privileges on tables whose row security has no permissive policy for them.
    ``grant_option``: the change is about the grant option of the privileges.
    """

    lost: bool
    qualifier: int
    roles: RoleSet
    privileges: tuple[str, ...]
    key: GroupKey
    object_count: int
    names: tuple[str, ...]
    creator: str | None = None
    no_policy: bool = False
    grant_option: bool = False


#: Who has a privilege, and who has it at least after SET ROLE.
Able = tuple[RoleSet, RoleSet]

_NONE: Able = (0, 0)


class Found:
    """Collects who loses and gains which privileges, so that each role is in one set only."""

    def __init__(self) -> None:
        self._sets: dict[tuple[bool, int], dict[RoleSet, tuple[str, ...]]] = defaultdict(dict)

    def add(
        self,
        privilege: str,
        sides: Sequence[Able],
        ignored: RoleSet,
        wider: Sequence[Able] = (_NONE, _NONE),
        columns: RoleSet = 0,
        indirect: RoleSet = 0,
        by_name: RoleSet = 0,
    ) -> None:
        """Add the roles that are able to do something only before or only after, which are the two ``sides``.

        ``wider``: who is able by a privilege that includes this one, and has a line of its own. ``columns``: who can
        still use some columns. ``indirect`` and ``by_name``: the roles to which INDIRECT and BY_NAME apply.
        """
        for lost in (True, False):
            mine, my_wider, others, others_wider = sides[not lost], wider[not lost], sides[lost], wider[lost]
            has, able = (one & ~other & ~ignored for one, other in zip(mine, my_wider))
            other_has, other_able = (one | other for one, other in zip(others, others_wider))
            gone = has & ~other_able
            partly = gone & columns if lost else 0
            for how, roles in (
                (IMMEDIATE, gone & ~(partly | indirect | by_name)),
                (ONLY_COLUMNS, partly),
                (INDIRECT, gone & indirect & ~partly),
                (BY_NAME, gone & by_name),
                (AFTER_SET_ROLE, able & ~has & ~other_able),
                (WITHOUT_SET_ROLE, has & other_able & ~other_has),
            ):
                _add(self._sets[lost, how], roles, privilege)

    def list_changes(
        self, key: GroupKey, names: tuple[str, ...] = (), object_count: int = 0, creator: str | None = None
    ) -> Iterator[AccessChange]:
        """Return what was found, as changes on the same objects."""
        for (lost, how), sets in self._sets.items():
            for roles, privileges in sets.items():
                yield AccessChange(lost, how, roles, privileges, key, object_count, names, creator)


def find_ignored(before: EffectiveAccess, after: EffectiveAccess, sides: Sequence[Able]) -> RoleSet:
    """Return the roles that are not compared. Superusers can do everything, and have a change of their own.

    A dropped role does not lose what PUBLIC had, and a new role does not gain what PUBLIC has all along.
    """
    ignored = after.roles.unreported
    for level in (IMMEDIATE, AFTER_SET_ROLE):
        supers: list[RoleSet] = [access.roles.superusers[level] for access in (before, after)]
        ignored |= supers[0] | supers[1] if level == IMMEDIATE else supers[0] ^ supers[1]
    if sides[0][1] & PUBLIC_BIT:
        ignored |= before.roles.all & ~after.roles.all
        if sides[1][1] & PUBLIC_BIT:
            ignored |= after.roles.all & ~before.roles.all
    return ignored


def _add(sets: dict[RoleSet, tuple[str, ...]], roles: RoleSet, privilege: str) -> None:
    """Add a privilege of some roles, so that each role is in one set only, together with those that have the same."""
    for known, privileges in list(sets.items()):
        both = known & roles
        if both:
            del sets[known]
            if known != both:
                sets[known ^ both] = privileges
            sets[both] = (*privileges, privilege)
            roles ^= both
    if roles:
        sets[roles] = (privilege,)
