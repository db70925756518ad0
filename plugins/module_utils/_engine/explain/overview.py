# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Summarize the access of all roles for the HTML report and the review files."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import NamedTuple

from ..common.privileges import PUBLIC, is_predefined
from ..model.desired_state import DesiredState
from ..model.memberships import MembershipChain
from ..model.snapshot import Snapshot
from ..planner.decision import Decision
from ..planner.diff.privileges.bound_entries import Lookups
from ..planner.projection.access import PlannedAccess
from .chains import ChainFinder, ChainLimit
from .compared_objects import compare_objects
from .explainer import Explainer, compare_roles
from .matrix import MatrixCell, build_matrix
from .model import PREDEFINED, ComparedRole, Explanation, MembershipOption, RoleChain

#: The maximum number of indirect memberships, and of chains, in an overview. With nested groups, these grow with the
#: number of members times the nesting depth.
MAX_CHAINS = 60_000


class AccessOverview(NamedTuple):
    """The privileges that all roles hold themselves, and the membership chains between the roles.

    It has the same information as an explanation of each role, but does not grow with the product of roles and
    privileges.

    Attributes:
        roles: PUBLIC and all roles, except predefined roles without members or grants.
        after: The snapshot with the roles as the plan leaves them.
        privileges: Each role's memberships and its own privileges. Those of PUBLIC are listed once.
        chains: Each role's chains to other roles, except to PUBLIC.
        memberships: The options of all direct memberships.
        names: The role names by their bit position in ``matrix``.
        matrix: The access by schema, kind and privilege.
        omitted: The number of items that exceeded MAX_CHAINS, by list. The longest chains are omitted.
    """

    roles: tuple[ComparedRole, ...]
    after: Snapshot
    privileges: tuple[Explanation, ...]
    chains: tuple[RoleChain, ...]
    memberships: tuple[MembershipOption, ...]
    names: tuple[str, ...]
    matrix: tuple[MatrixCell, ...]
    omitted: Mapping[str, int] = {}


def build_overview(policy: DesiredState, access: PlannedAccess, decision: Decision, lookups: Lookups) -> AccessOverview:
    """Return the access of all roles before and after a plan. This takes 0.3 s for 10,000 tables and 120 roles.

    Args:
        policy: The desired state.
        access: The effective access around the plan, including the objects of all schemas.
        decision: The plan.
        lookups: The resolved names of the manifest's objects.
    """
    before = access.before.state
    names = {role.name for role in (*before.roles.values(), *decision.after.roles.values())}
    roles = compare_roles([PUBLIC, *sorted(names)], before, decision)
    explainer = Explainer(policy, before, decision, lookups)

    membership_limit = ChainLimit.fit(_list_group_chains(explainer.new_chains, roles), MAX_CHAINS)
    privileges = explainer.explain_direct(roles, compare_objects(before, decision), membership_limit)
    chain_limit = ChainLimit.fit(_list_holder_chains(explainer.new_chains, roles), MAX_CHAINS)
    chains: list[RoleChain] = []
    memberships: list[MembershipOption] = []
    for role in roles:
        chains.extend(explainer.list_chains(role, chain_limit))
        memberships.extend(explainer.list_membership_options(role))

    shown = {role.name for role in roles if not is_predefined(role.name)}
    shown.update(item.held.role for item in privileges if item.held.source != PREDEFINED)
    shown.update(chain.via[-1] for chain in chains)
    return AccessOverview(
        roles=tuple(role for role in roles if role.name in shown),
        after=decision.after,
        privileges=tuple(item for item in privileges if item.held.role in shown),
        chains=tuple(chains),
        memberships=tuple(memberships),
        names=tuple(access.after.roles.names),
        matrix=build_matrix(access),
        omitted={"privileges": membership_limit.omitted, "chains": chain_limit.omitted},
    )


def _list_group_chains(finder: ChainFinder, roles: Sequence[ComparedRole]) -> Iterator[MembershipChain]:
    for role in roles:
        yield from finder.find_groups(role.after).values()


def _list_holder_chains(finder: ChainFinder, roles: Sequence[ComparedRole]) -> Iterator[MembershipChain]:
    for role in roles:
        yield from finder.find_holders(role.after).values()
