# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Describe the membership chains through which roles use the privileges of another role."""

from __future__ import annotations

from collections import defaultdict

from ..access.grants import Grants
from ..access.role_sets import PUBLIC_BIT, RoleSet, split_roles
from ..model.memberships import MembershipChain


class ChainDescriptions:
    """The membership chains on one side of a plan, as phrases for a message."""

    def __init__(self, grants: Grants) -> None:
        self._roles = grants.roles
        self._state = grants.state
        self._chains: dict[str, dict[int, MembershipChain]] = {}

    def group(self, roles: RoleSet, holder: RoleSet) -> dict[str, list[str]]:
        """Return the names of roles, keyed by a suffix such as `` through "team"``. That of ``holder`` is empty."""
        by_chain: dict[str, list[str]] = defaultdict(list)
        for role in split_roles(roles):
            name = self._roles.get_name(role)
            chain = ""
            if holder and holder != role:
                chain = self._describe(name, holder)
            by_chain[chain].append(name)
        return by_chain

    def _describe(self, member: str, holder: RoleSet) -> str:
        if holder == PUBLIC_BIT:
            return " through PUBLIC"
        state = self._state
        if member not in self._chains:
            self._chains[member] = self._roles.memberships.find_chains(state.role_oid(member) or 0)

        holder_name = self._roles.get_name(holder)
        chain = self._chains[member].get(state.role_oid(holder_name) or 0)
        if chain is None:
            return f' through "{holder_name}" (reachable with ADMIN OPTION)'
        groups = " > ".join(f'"{state.ref(group).name}"' for group in chain.path)
        if chain.set_role is None:
            return f" through {groups}"
        return f" through {groups} after SET ROLE"
