# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Traverse the graph of role memberships.

Names in parentheses are the corresponding functions in PostgreSQL's ``src/backend/utils/adt/acl.c``. Unlike those, the
functions here make no exception for superusers, so callers must check that attribute themselves.
"""

from __future__ import annotations

from collections import defaultdict, deque
from collections.abc import Collection, Iterable, Mapping, Sequence, Set
from dataclasses import replace
from typing import NamedTuple

from ..common.grouping import group_by
from ..common.privileges import BOOTSTRAP_OID, is_predefined
from .roles import Membership, Role
from .settings import parse_self_grant
from .snapshot import Snapshot

#: The predefined role whose only member is the owner of the connected database.
DATABASE_OWNER = "pg_database_owner"


class MembershipChain(NamedTuple):
    """A chain of memberships through which one role can use the privileges of another.

    Attributes:
        path: The OIDs of the groups in the chain, ending with the other role.
        set_role: The group that a session must first SET ROLE to, or None if the whole chain is inherited.
    """

    path: tuple[int, ...] = ()
    set_role: int | None = None


class Memberships:
    """The membership graph of a snapshot. Roles are OIDs.

    The ``by`` argument of some methods selects the memberships to follow: ``inherit`` for those that pass on
    privileges, ``set`` for those that allow SET ROLE, or ``member`` for all.
    """

    def __init__(self, snapshot: Snapshot) -> None:
        self._state = snapshot
        self._rows: dict[int, list[Membership]] = defaultdict(list)
        self._admin_rows: dict[tuple[int, int], list[Membership]] = defaultdict(list)
        self._reached: dict[tuple[int, str], dict[int, int]] = {}
        self._direct_groups: dict[tuple[int, str], list[int]] = {}
        self._grantor_candidates: dict[int, list[int]] = {}
        for row in snapshot.memberships:
            self._rows[row.member].append(row)
            if row.admin:
                self._admin_rows[row.member, row.group].append(row)
        database_owner = snapshot.role_oid(DATABASE_OWNER)
        if database_owner is not None:
            # This is the only membership that has no row in pg_auth_members.
            implicit = Membership(database_owner, snapshot.database.owner, BOOTSTRAP_OID, admin=False)
            if snapshot.server.version >= 16:
                implicit = implicit.with_options({"inherit": True, "set": True})
            self._rows[implicit.member].append(implicit)

    def find_inherited(self, role: int) -> Set[int]:
        """Return the roles whose privileges a role has: itself, then its groups, nearest first (has_privs_of_role)."""
        return self._reach(role, "inherit").keys()

    def list_grantor_candidates(self, role: int) -> Sequence[int]:
        """Return the result of ``find_inherited`` in the order in which the server tries grantors (roles_is_member_of).

        The server visits a role's groups by OID. This order is only for predictions: no statement may depend on it.
        """
        if role in self._grantor_candidates:
            return self._grantor_candidates[role]
        candidates = self._grantor_candidates[role] = [role]
        seen = {role}
        for member in candidates:
            # The roles that a plan creates will get the highest OIDs.
            groups = sorted(set(self.find_direct_groups(member, "inherit")) - seen, key=lambda oid: (oid < 0, abs(oid)))
            candidates += groups
            seen.update(groups)
        return candidates

    def find_settable(self, role: int) -> Set[int]:
        """Return the roles that a session of this role can SET ROLE to, including itself (member_can_set_role)."""
        return self._reach(role, "set").keys()

    def find_groups(self, role: int) -> Set[int]:
        """Return the role and all groups that it is a direct or indirect member of (is_member_of_role)."""
        return self._reach(role, "member").keys()

    def is_service_admin(self, role: int) -> bool:
        """Return whether a role has CREATEROLE, and is in the admin group of a service that waives ADMIN OPTION.

        Only public catalogs decide this, so a reviewer gets the same answer.
        """
        service = self._state.service
        attributes = self._state.roles[role]
        if service is None or not service.has_service_admins or attributes.superuser or not attributes.createrole:
            return False
        return self._state.role_oid(service.admin_group) in self.find_groups(role)

    def find_chains(self, role: int) -> dict[int, MembershipChain]:
        """Return a chain to each role whose privileges a role can use, including itself.

        Inherited chains take precedence over those that need SET ROLE.
        """
        chains = {}
        for group, path in self.find_paths(role, "inherit").items():
            chains[group] = MembershipChain(path)
        for target, path in self.find_paths(role, "set").items():
            if target in chains:
                continue
            for group, remainder in self.find_paths(target, "inherit").items():
                chains.setdefault(group, MembershipChain(path + remainder, set_role=target))
        return chains

    def find_reached(self, role: int) -> tuple[Set[int], Set[int]]:
        """Return the roles whose privileges a role inherits, and those whose privileges it can use with SET ROLE too.

        Both sets include the role itself. On long chains this is much faster than ``find_chains``, which builds paths.
        """
        inherited = self.find_inherited(role)
        reached = set(inherited)
        for other in self.find_settable(role):
            if other not in reached:
                reached |= self.find_inherited(other)
        return inherited, reached

    def find_self_grantable(self, role: int) -> set[int]:
        """Return the groups that a role can grant to itself, in any number of steps.

        Each step requires ADMIN OPTION or, before PostgreSQL 16, CREATEROLE. Neither suffices to grant a superuser.
        """
        found: set[int] = set()
        pending = deque([role])
        while pending:
            acquired = pending.popleft()
            if self._can_grant_any_group(acquired):
                return self._find_ordinary_roles() - {role}
            _inherited, usable = self.find_reached(acquired)
            administered: set[int] = set()
            for other in usable:
                administered |= self.find_administered(other)
            for group in sorted(administered - found - {role}):
                if not self._state.roles[group].superuser:
                    found.add(group)
                    pending.append(group)
        return found

    def _can_grant_any_group(self, role: int) -> bool:
        if self._state.server.version >= 16:
            return False
        return any(self._state.roles[other].createrole for other in self.find_settable(role))

    def _find_ordinary_roles(self) -> set[int]:
        """Return the roles that CREATEROLE could grant before PostgreSQL 16."""
        found = set()
        for role in self._state.roles.values():
            if not role.superuser and role.name != DATABASE_OWNER:
                found.add(role.oid)
        return found

    def find_paths(self, role: int, by: str) -> dict[int, tuple[int, ...]]:
        """Return the shortest path to each group that a role reaches.

        A path lists the groups along it, ending with its destination. The role itself has an empty path.
        """
        paths: dict[int, tuple[int, ...]] = {role: ()}
        for group, member in self._reach(role, by).items():
            if group != role:
                paths[group] = (*paths[member], group)
        return paths

    def find_direct_groups(self, role: int, by: str) -> Sequence[int]:
        """Return the groups that a role is a direct member of. A group appears once per grantor."""
        if (role, by) in self._direct_groups:
            return self._direct_groups[role, by]
        groups = self._direct_groups[role, by] = []
        for row in self._rows[role]:
            follows = by == "member" or getattr(row, by)
            if follows is None:
                # Before PostgreSQL 16, a role inherits from all of its groups or from none, and can SET ROLE to each.
                follows = by == "set" or self._state.roles[role].inherit
            if follows:
                groups.append(row.group)
        return groups

    def find_administered(self, role: int) -> set[int]:
        """Return the groups on which a role itself has ADMIN OPTION."""
        return {row.group for row in self._rows[role] if row.admin}

    def find_best_admin(self, role: int, group: int) -> int | None:
        """Return the grantor that PostgreSQL records when a role grants a group (select_best_admin).

        This is the nearest inherited role with ADMIN OPTION, starting with the role itself, or None if there is none.
        The bootstrap superuser needs no ADMIN OPTION.
        """
        if role == BOOTSTRAP_OID:
            return role
        return self.find_first_admin(self.list_grantor_candidates(role), group)

    def find_first_admin(self, candidates: Iterable[int], group: int) -> int | None:
        """Return the first candidate that itself has ADMIN OPTION on a group, or None."""
        return next((candidate for candidate in candidates if self.find_admin_rows(candidate, group)), None)

    def has_grant(self, role: int, group: int, grantor: int) -> bool:
        """Return whether a grantor has made a role a direct member of a group, with any options."""
        return any(row.group == group and row.grantor == grantor for row in self._rows[role])

    def find_admin_rows(self, role: int, group: int) -> list[Membership]:
        """Return the rows that grant a role itself ADMIN OPTION on a group, one per grantor."""
        return self._admin_rows.get((role, group), [])

    def _reach(self, role: int, by: str) -> dict[int, int]:
        """Return the role and its groups in breadth-first order, each mapped to its predecessor."""
        cached = self._reached.get((role, by))
        if cached is not None:
            return cached
        reached = {role: role}
        pending = deque([role])
        while pending:
            member = pending.popleft()
            for group in self.find_direct_groups(member, by):
                if group not in reached:
                    reached[group] = member
                    pending.append(group)
        self._reached[role, by] = reached
        return reached


def is_creator_row(row: Membership, rows: Sequence[Membership]) -> bool:
    """Return whether a row looks as if its member obtained it by creating the group (PostgreSQL 16 and later).

    Such a row has only ADMIN OPTION, or is a self-grant that accompanies one, as createrole_self_grant produces.

    Args:
        row: The row to test.
        rows: All rows with the same group and member.
    """
    if row.automatic:
        return True
    return row.self_granted and any(other.automatic for other in rows)


def may_have_created(member: Role, group: Role, *, complete: bool) -> bool:
    """Return whether rows that look like those of a group's creator are accepted as such.

    Otherwise, they only give the member control over the group. Nobody creates a predefined role, but only a
    ``complete`` manifest has to declare who administers one.
    """
    return member.createrole and not (complete and is_predefined(group.name))


def omit_creator_rows(snapshot: Snapshot, kept: Set[tuple[int, int]] = frozenset()) -> Snapshot:
    """Return the snapshot without the memberships that roles obtained by creating their groups, for display.

    If there are none, the result is the same object. A self-grant remains unless its member's createrole_self_grant
    accounts for it. ``kept`` has the group and the member of further self-grants to retain.
    """
    remaining = []
    for (group, member), rows in group_by(snapshot.memberships, lambda row: (row.group, row.member)).items():
        # A login without CREATEROLE can preview a plan, and then appears as the creator of its new roles.
        is_previewing = group < 0 and member == snapshot.server.current_user
        may_be_creator = is_previewing or (member in snapshot.roles and snapshot.roles[member].createrole)
        if not may_be_creator:
            remaining += rows
            continue
        configured = snapshot.server.self_grant
        if member != snapshot.server.current_user:
            configured = parse_self_grant(snapshot.roles[member].config.get("createrole_self_grant"))
        for row in rows:
            is_deliberate = row.self_granted and ((group, member) in kept or not row.options <= configured)
            if is_deliberate or not is_creator_row(row, rows):
                remaining.append(row)
    if len(remaining) == len(snapshot.memberships):
        return snapshot
    return replace(snapshot, memberships=tuple(remaining))


def index_inheriting(snapshot: Snapshot) -> dict[int, list[int]]:
    """Return the direct members that inherit each group's privileges."""
    members: dict[int, list[int]] = defaultdict(list)
    for row in snapshot.memberships:
        member = snapshot.roles.get(row.member)
        if member is None:
            continue
        inherits = row.inherit
        if inherits is None:
            inherits = member.inherit
        if inherits:
            members[row.group].append(row.member)
    return members


def find_inheriting(members: Mapping[int, Collection[int]], groups: Set[int]) -> set[int]:
    """Return the given roles and all roles that inherit their privileges, directly or indirectly.

    Args:
        members: The result of ``index_inheriting``.
        groups: The roles to start from.
    """
    found = set(groups)
    pending = list(groups)
    while pending:
        new = set(members.get(pending.pop(), ())) - found
        found |= new
        pending += new
    return found


def find_admins(rows: Collection[Membership]) -> dict[tuple[int, int], int]:
    """Return the distance of each ADMIN OPTION from the bootstrap superuser, by group and holder.

    Every chain of grants starts at the bootstrap superuser. If postgres granted ADMIN OPTION on g to a, and a
    granted it to b, the result is ``{(g, postgres): 0, (g, a): 1, (g, b): 2}``.
    """
    granted: dict[tuple[int, int], list[int]] = defaultdict(list)
    for row in rows:
        if row.admin:
            granted[row.group, row.grantor].append(row.member)
    admins = {(row.group, BOOTSTRAP_OID): 0 for row in rows}
    pending = list(admins)
    for group, grantor in pending:
        for member in granted[group, grantor]:
            if (group, member) not in admins:
                admins[group, member] = admins[group, grantor] + 1
                pending.append((group, member))
    return admins
