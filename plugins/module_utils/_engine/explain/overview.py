# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Summarize the access of all roles for the HTML report and the review files."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence, Set
from datetime import datetime
from typing import NamedTuple

from ..access.effective import EffectiveAccess
from ..access.planned import PlannedAccess
from ..common.grouping import group_by
from ..common.privileges import BOOTSTRAP_OID, PUBLIC, is_predefined
from ..model.initial_privileges import InitialPrivilege
from ..model.memberships import DATABASE_OWNER
from ..model.snapshot import Snapshot
from ..planner.decision import Decision
from ..planner.diff.privileges.bound_entries import Lookups
from .compared_objects import ComparedObjects, compare_objects
from .explainer import Explainer, compare_roles
from .initial_privileges import InitialPrivilegeFilter
from .matrix import Matrix, build_matrix
from .model import PREDEFINED, ComparedRole, Explanation, MembershipOption
from .reasons import ReasonFinder


class AccessOverview(NamedTuple):
    """The privileges that all roles hold directly, and their direct memberships.

    It has the same information as an explanation of each role, but grows only with the number of grants, so nothing
    has to be omitted. It excludes the privileges and memberships that every new database has.

    Attributes:
        roles: PUBLIC and all roles, except predefined roles without members or grants.
        before: The effective access before the plan.
        after: The effective access after the plan.
        objects: The objects on both sides of the plan.
        privileges: Each role's own privileges. Those of PUBLIC are listed once.
        memberships: The options of all direct memberships.
        matrix: The levels of access by schema.
        reasons: Finds the manifest entries behind the access that is not listed here, such as default privileges.
        role_expiries: When roles expire, by name. This is filled in with the reports.
    """

    roles: tuple[ComparedRole, ...]
    before: EffectiveAccess
    after: EffectiveAccess
    objects: tuple[ComparedObjects, ...]
    privileges: tuple[Explanation, ...]
    memberships: tuple[MembershipOption, ...]
    matrix: Matrix
    reasons: ReasonFinder
    role_expiries: Mapping[str, datetime] = {}


def build_overview(
    state: Snapshot, access: PlannedAccess, decision: Decision, lookups: Lookups, initial: Set[InitialPrivilege]
) -> AccessOverview:
    """Return the access of all roles before and after a plan.

    Args:
        state: The snapshot before the plan, including the objects in system schemas.
        access: The effective access around the plan.
        decision: The plan.
        lookups: The resolved names of the manifest's objects.
        initial: The contents of ``pg_init_privs``.
    """
    names = {role.name for role in (*state.roles.values(), *decision.prepared.roles.values())}
    roles = compare_roles([PUBLIC, *sorted(names)], state, decision)
    explainer = Explainer(decision.desired, state, decision, lookups)
    objects = compare_objects(state, decision)
    privileges = InitialPrivilegeFilter(state, initial).apply(explainer.explain_direct(roles, objects))

    bootstrap = state.ref(BOOTSTRAP_OID).name
    memberships: list[MembershipOption] = []
    for role in roles:
        for option in explainer.list_membership_options(role):
            if (option.group, option.member) != (DATABASE_OWNER, bootstrap):
                memberships.append(option)

    shown = _find_shown_roles(names, privileges, memberships)
    privileges = [item for item in privileges if item.held.role in shown]
    return AccessOverview(
        roles=tuple(role for role in roles if role.name in shown),
        before=access.before,
        after=access.after,
        objects=tuple(objects),
        privileges=tuple(privileges),
        memberships=tuple(option for option in memberships if option.member in shown),
        matrix=build_matrix(access, privileges, shown),
        reasons=explainer.reasons,
    )


def _find_shown_roles(
    names: Iterable[str], privileges: Iterable[Explanation], memberships: Sequence[MembershipOption]
) -> set[str]:
    """Return PUBLIC, the ordinary roles, and the predefined roles that have been granted or have received a grant."""
    shown = {name for name in (*names, "PUBLIC") if not is_predefined(name)}
    shown.update(item.held.role for item in privileges if item.held.source != PREDEFINED)
    shown.update(option.member for option in memberships if not is_predefined(option.group))

    options_by_member = group_by(memberships, lambda option: option.member)
    pending = list(shown)
    while pending:
        groups = {option.group for option in options_by_member.get(pending.pop(), ())}
        pending += groups - shown
        shown |= groups
    return shown
