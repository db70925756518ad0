# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Say how a role comes to what others hold: by inheriting it, or by SET ROLE."""

from __future__ import annotations

from collections.abc import Mapping

from ..common.privileges import PUBLIC_OID
from ..model.memberships import MembershipChain
from ..model.snapshot import Snapshot
from ..planner.checks.permissions.authority import Authority

#: What a membership lets its member do, as GRANT and pg_has_role() call it. MEMBER: nothing of the others.
WORDS = INHERITS, SETS, ADMINISTERS, IS_MEMBER = "INHERIT", "SET", "ADMIN", "MEMBER"


class Ways:
    """The ways of roles before or after a plan. ``state`` has their attributes, ``authority`` the memberships."""

    def __init__(self, state: Snapshot, authority: Authority) -> None:
        self._state = state
        self._authority = authority

    def of(self, role: int | None) -> Mapping[int, MembershipChain]:
        """Return whose privileges a role has, itself included, with the shortest way to each. A superuser needs no SET
        ROLE.
        """
        if role is None:
            return {}
        if role == PUBLIC_OID:
            return {PUBLIC_OID: MembershipChain()}
        ways = self._authority.find_chains(role)
        if self.is_superuser(role):
            ways = {group: way for group, way in ways.items() if way.set_role is None}
        return {**ways, PUBLIC_OID: MembershipChain((PUBLIC_OID,))}

    def is_superuser(self, role: int) -> bool:
        return role in self._state.roles and self._state.roles[role].superuser

    def superuser(self, role: int | None) -> MembershipChain | None:
        """Return how a role is a superuser: by its own attribute, which no member inherits, or by SET ROLE. None if it
        is none.
        """
        if role is None or role == PUBLIC_OID:
            return None
        if self.is_superuser(role):
            return MembershipChain()
        able = [other for other in self._authority.find_settable(role) if self.is_superuser(other)]
        return MembershipChain(self._authority.find_paths(role, "set")[able[0]], able[0]) if able else None

    def memberships(self, role: int | None) -> Mapping[tuple[int, str], tuple[int, ...]]:
        """Return the shortest way to each group of a role, by what the role can do with the group."""
        if role is None or role == PUBLIC_OID:
            return {}
        authority = self._authority
        found: dict[tuple[int, str], tuple[int, ...]] = {}
        for word, way in ((INHERITS, "inherit"), (SETS, "set")):
            found.update(
                ((group, word), path) for group, path in authority.find_paths(role, way).items() if group != role
            )
        reached = authority.find_paths(role, "member")
        for member, path in reached.items():
            for group in authority.find_administered(member):
                found.setdefault((group, ADMINISTERS), (*path, group))
        for group, path in reached.items():
            if group != role and not any((group, word) in found for word in (INHERITS, SETS, ADMINISTERS)):
                found[group, IS_MEMBER] = path
        return found

    def direct(self, role: int | None) -> Mapping[int, set[str]]:
        """Return the groups of a role's own memberships, with the options of these memberships."""
        if role is None or role == PUBLIC_OID:
            return {}
        authority = self._authority
        found: dict[int, set[str]] = {}
        for way, word in (("member", IS_MEMBER), ("inherit", INHERITS), ("set", SETS)):
            for group in authority.find_direct_groups(role, way):
                found.setdefault(group, set()).add(word)
        for group in authority.find_administered(role):
            found.setdefault(group, set()).add(ADMINISTERS)
        return {group: words - {IS_MEMBER} or words for group, words in found.items()}

    @staticmethod
    def last_edge(role: int, path: tuple[int, ...]) -> tuple[int, int]:
        """Return the membership that a path ends with: group and member."""
        return path[-1], path[-2] if len(path) > 1 else role

    def edges(self, role: int, path: tuple[int, ...]) -> list[tuple[int, int]]:
        """Return the memberships of a path: group and member."""
        return list(zip(path, (role, *path)))
