# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Find the membership chains through which a role has the privileges of others, by inheritance or SET ROLE."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping

from ..common.privileges import PUBLIC_OID
from ..model.memberships import MembershipChain, Memberships
from ..model.snapshot import Snapshot
from .model import GAINED, LOST, UNCHANGED

#: The options of a membership, as GRANT names them. MEMBER stands for a membership that has none of the others.
INHERIT = "INHERIT"
SET = "SET"
ADMIN = "ADMIN"
MEMBER = "MEMBER"
OPTIONS = (INHERIT, SET, ADMIN, MEMBER)

#: A direct membership, as the OIDs of the group and the member.
Edge = tuple[int, int]


class ChainFinder:
    """Finds membership chains on one side of a plan.

    Roles are given by OID, or as None if they do not exist on that side.
    """

    def __init__(self, state: Snapshot) -> None:
        self._state = state
        self._memberships = Memberships(state)

    def find_holders(self, role: int | None) -> Mapping[int, MembershipChain]:
        """Return the shortest chain to each role whose privileges a role has, including itself and PUBLIC."""
        if role is None:
            return {}
        if role == PUBLIC_OID:
            return {PUBLIC_OID: MembershipChain()}
        chains = self._memberships.find_chains(role)
        if self._is_superuser(role):
            # A superuser gains nothing from SET ROLE.
            chains = {group: chain for group, chain in chains.items() if chain.set_role is None}
        return {**chains, PUBLIC_OID: MembershipChain((PUBLIC_OID,))}

    def find_superuser_chain(self, role: int | None) -> MembershipChain | None:
        """Return an empty chain for a superuser, the chain to a superuser that a role can SET ROLE to, or None."""
        if role is None or role == PUBLIC_OID:
            return None
        if self._is_superuser(role):
            return MembershipChain()
        for group in self._memberships.find_settable(role):
            if self._is_superuser(group):
                return MembershipChain(self._memberships.find_paths(role, "set")[group], set_role=group)
        return None

    def find_groups(self, role: int | None) -> Mapping[tuple[int, str], MembershipChain]:
        """Return the shortest chain to each of a role's direct and indirect groups, by group and option."""
        if role is None or role == PUBLIC_OID:
            return {}
        chains: dict[tuple[int, str], MembershipChain] = {}
        for option in (INHERIT, SET):
            for group, path in self._memberships.find_paths(role, option.lower()).items():
                if group != role:
                    chains[group, option] = MembershipChain(path)

        paths = self._memberships.find_paths(role, "member")
        for member, path in paths.items():
            for group in self._memberships.find_administered(member):
                chains.setdefault((group, ADMIN), MembershipChain((*path, group)))
        without_option = paths.keys() - {role} - {group for group, _option in chains}
        for group in sorted(without_option):
            chains[group, MEMBER] = MembershipChain(paths[group])
        return chains

    def find_direct_options(self, role: int | None) -> Mapping[int, set[str]]:
        """Return the options of a role's direct memberships, by group."""
        if role is None or role == PUBLIC_OID:
            return {}
        options: dict[int, set[str]] = defaultdict(set)
        for option in (INHERIT, SET):
            for group in self._memberships.find_direct_groups(role, option.lower()):
                options[group].add(option)
        for group in self._memberships.find_administered(role):
            options[group].add(ADMIN)
        for group in self._memberships.find_direct_groups(role, "member"):
            options.setdefault(group, {MEMBER})
        return options

    def _is_superuser(self, role: int) -> bool:
        return role in self._state.roles and self._state.roles[role].superuser


def compare_chains(
    before: MembershipChain | None, after: MembershipChain | None
) -> Iterator[tuple[MembershipChain, str]]:
    """Yield the chains to a privilege, each with the plan's effect on it.

    A chain that is replaced by another counts as unchanged, unless only one of them requires SET ROLE.
    """
    if before is not None and after is not None:
        needed_set_role = before.set_role is not None
        needs_set_role = after.set_role is not None
        if needed_set_role == needs_set_role:
            yield after, UNCHANGED
            return
    if after is not None:
        yield after, GAINED
    if before is not None:
        yield before, LOST


def list_edges(role: int | None, chain: MembershipChain) -> list[Edge]:
    """Return the direct memberships that make up a role's chain."""
    members = (role or PUBLIC_OID, *chain.path)
    return list(zip(chain.path, members))


def get_last_edge(role: int | None, chain: MembershipChain) -> Edge:
    """Return the last direct membership of a role's nonempty chain."""
    if len(chain.path) > 1:
        return chain.path[-1], chain.path[-2]
    return chain.path[-1], role or PUBLIC_OID
