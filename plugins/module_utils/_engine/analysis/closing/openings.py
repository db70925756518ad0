# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""The access that contradicts a closing entry, and the two sides of a plan on which it is looked up."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from enum import Enum, auto
from functools import cached_property
from typing import NamedTuple

from ...access.effective import EffectiveAccess
from ...access.grants import AccessGroup, Grants, GroupKey
from ...access.role_sets import AFTER_SET_ROLE, IMMEDIATE, RoleSet
from ...common.findings import Finding, join_names
from ...common.grouping import group_by
from ...model.desired_state import DesiredState
from ...model.objects import ObjectGroup
from ...model.snapshot import Snapshot
from ..chains import ChainDescriptions

ACCESS_OPEN = "access_open"

#: A message names this many objects.
_MAX_OBJECTS = 5


class Status(Enum):
    """What an opening means for a plan."""

    #: The plan would open the access, and is refused.
    NEW = auto()
    #: It is open already, so an apply commits the plan and then fails.
    EXISTING = auto()
    #: The entry does not rule it out.
    ACCEPTED = auto()
    #: The entry would not rule it out if the role had it already, so the plan that opens it stops at a guard.
    GUARDED = auto()


class Opening(NamedTuple):
    """A way in which roles use access that an entry closes.

    Attributes:
        source: The entry's source location.
        key: What closes the access, such as ``state: absent``.
        status: The consequence.
        roles: The roles that use the access.
        holder: The role that holds it, or PUBLIC.
        reason: Why the holder has it, as a suffix for the message.
        hint: The edits that close the access or accept it.
    """

    source: str
    key: str
    status: Status
    roles: RoleSet
    holder: RoleSet
    reason: str
    hint: str


class Sides:
    """The privileges before and after a plan, without temporary memberships, which open access on purpose.

    They are computed on first use, because most manifests need no check that reads them.
    """

    def __init__(self, before: Snapshot, after: Snapshot, desired: DesiredState) -> None:
        self._before = before
        self._after = after
        self._desired = desired

    @cached_property
    def before(self) -> Grants:
        """The privileges before the plan."""
        return Grants(_omit_temporary(self._before, self._desired))

    @cached_property
    def after(self) -> Grants:
        """The privileges after it, with the same numbering of roles. For an empty plan, this is ``before``."""
        if self._after is self._before:
            return self.before
        return Grants(_omit_temporary(self._after, self._desired), self.before.roles.names)

    def with_after(self, after: Snapshot) -> Sides:
        """Return the sides of a plan that has the same start and another result."""
        sides = Sides(self._before, after, self._desired)
        sides.before = self.before
        return sides

    def add_objects(self, before: Sequence[ObjectGroup], after: Sequence[ObjectGroup]) -> Sides:
        """Return the sides with further objects, as they are before and after the plan."""
        start = replace(self._before, groups=(*self._before.groups, *before))
        if self._after is self._before:
            return Sides(start, start, self._desired)
        return Sides(start, replace(self._after, groups=(*self._after.groups, *after)), self._desired)


def _omit_temporary(state: Snapshot, desired: DesiredState) -> Snapshot:
    rows = tuple(row for row in state.memberships if row.key not in desired.temporary_memberships)
    return replace(state, memberships=rows)


class Acls(NamedTuple):
    """An object or a column on one side of a plan.

    Attributes:
        grants: That side.
        key: The object's kind and location.
        own: Its group, unless it does not exist or is a column without an ACL.
        table: For a column, the group of its table.
    """

    grants: Grants
    key: GroupKey
    own: AccessGroup | None
    table: AccessGroup | None

    @classmethod
    def look_up(cls, grants: Grants, key: GroupKey, oid: int) -> Acls:
        """Return the groups of an object, or of the column in ``key``."""
        table = grants.index(key._replace(column=None)).get(oid) if key.column else None
        return cls(grants, key, grants.index(key).get(oid), table)

    @property
    def owner(self) -> RoleSet:
        """The object's owner, or no role if it does not exist."""
        group = self.table or self.own
        return group.owner if group else 0

    def find_holders(self, privilege: str) -> RoleSet:
        """Return the roles that hold a privilege on the object itself."""
        return self.own.holders.get(privilege, 0) if self.own else 0

    def find_table_holders(self, privilege: str) -> RoleSet:
        """Return the roles that hold a privilege on the whole table of a column."""
        return self.table.holders.get(privilege, 0) if self.table else 0

    def select_users(self, roles: RoleSet) -> RoleSet:
        """Return those of the roles that can look up the object."""
        if self.key.schema is None or (self.own and EffectiveAccess.is_reachable_by_oid(self.key, self.own)):
            return roles
        return roles & self.grants.find_schema_users(AFTER_SET_ROLE, self.key.schema)

    def find_members(self, holder: RoleSet, privilege: str) -> RoleSet:
        """Return the roles that can use one holder's privilege, other than as superusers."""
        return self.select_users(self.grants.roles.find_reaching(_get_level(privilege), holder))

    def find_users(self, privilege: str) -> RoleSet:
        """Return all roles that can use a privilege."""
        if not (self.own or self.table):
            return 0
        holders = self.find_holders(privilege) | self.find_table_holders(privilege)
        return self.select_users(self.grants.roles.reach(_get_level(privilege), holders))


def _get_level(privilege: str) -> int:
    # A role that cannot connect cannot run SET ROLE.
    return IMMEDIATE if privilege == "CONNECT" else AFTER_SET_ROLE


class Openings:
    """Collects openings with their privileges and objects, and merges them into findings."""

    def __init__(self) -> None:
        self._privileges: dict[Opening, dict[str, set[str]]] = defaultdict(lambda: defaultdict(set))

    def add(self, opening: Opening, had_access: RoleSet, privilege: str, labels: Iterable[str]) -> None:
        """Record an opening on some objects. Unless it is accepted, ``had_access`` decides its status for each role."""
        parts = [opening]
        if opening.status is not Status.ACCEPTED:
            new, old = (
                (Status.GUARDED, Status.ACCEPTED) if opening.status is Status.GUARDED else (Status.NEW, Status.EXISTING)
            )
            parts = [
                opening._replace(status=new, roles=opening.roles & ~had_access),
                opening._replace(status=old, roles=opening.roles & had_access),
            ]
        for label in labels:
            for part in parts:
                if part.roles:
                    self._privileges[part][label].add(privilege)

    def list_findings(self, status: Status, after: Grants) -> Iterator[Finding]:
        """Yield the openings with a status, as errors. ``after`` numbers their roles."""
        chains = ChainDescriptions(after)
        for opening, by_label in self._privileges.items():
            if opening.status is not status:
                continue
            for privileges, labels in group_by(sorted(by_label), lambda label: frozenset(by_label[label])).items():  # noqa: B023
                access = f"{', '.join(sorted(privileges))} on {join_names(labels, most=_MAX_OBJECTS)}"
                for chain, names in chains.group(opening.roles, opening.holder).items():
                    fact = f"{name_roles(names)} {_conjugate(status, names)} {access}{chain}{opening.reason}"
                    yield describe_opening(opening.source, opening.key, status, fact, opening.hint, names, labels)


def name_roles(names: list[str]) -> str:
    """Return the subject of a message about some roles."""
    if names == ["PUBLIC"]:
        return "PUBLIC"
    return f"{'roles' if len(names) > 1 else 'role'} " + join_names([f'"{name}"' for name in sorted(names)])


def _conjugate(status: Status, names: list[str]) -> str:
    if status in (Status.NEW, Status.GUARDED):
        return "would have"
    return "have" if len(names) > 1 else "has"


def describe_opening(
    source: str, key: str, status: Status, fact: str, hint: str, roles: Iterable[str], objects: Iterable[str] = ()
) -> Finding:
    """Return the error for a fact that contradicts the ``key`` of an entry or, if that is accepted, a note."""
    if status is Status.ACCEPTED:
        return Finding.info(
            "access_accepted", f"{fact}, which {source} does not rule out", roles=roles, objects=objects
        )
    message = f"{fact}, despite {key}"
    code = "unsafe_plan" if status is Status.GUARDED else ACCESS_OPEN
    return Finding(source, message=message, hint=hint, code=code, roles=tuple(roles), objects=tuple(objects))
