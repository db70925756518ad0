# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Find the directory users whose names conflict with the manifest or the cluster."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Container

from ....common.near_misses import ExistingNames, describe_pasting
from ....common.privileges import is_predefined
from ....common.services import API_ROLES, is_provider_role
from ....model.changes import AlterRole
from ....model.desired_state import DesiredState
from ....model.policy import Policy
from ....model.snapshot import Snapshot
from ...checks.names import list_declared_roles
from ...checks.permissions.authority import Authority
from ...checks.permissions.roles import check_roles, list_role_problems


def find_unusable_users(policy: DesiredState, snapshot: Snapshot) -> dict[str, str]:
    """Return the reason for each listed user who cannot get a login or its memberships, as a clause.

    Whoever can add an entry to the directory chooses its name, which must not block the removal of other users.
    """
    listed = {entry.member: entry.source for entry in policy.memberships.values() if entry.from_directory}
    circular = _find_circular_members(policy, snapshot)
    expired = policy.expired_directory_users
    existing = ExistingNames("role", (role.name for role in snapshot.roles.values()))
    declared = list_declared_roles(policy).union(listed)
    reasons = {}
    enablings = []
    for name, source in listed.items():
        oid = snapshot.role_oid(name)
        is_reserved = is_provider_role(name, snapshot.service) or name in API_ROLES
        if is_predefined(name) or (is_reserved and name not in policy.roles):
            reasons[name] = "the name belongs to PostgreSQL or a managed service"
        elif name in policy.retirements:
            reasons[name] = f"{policy.retirements[name].source} retires that role"
        elif name in circular:
            reasons[name] = "its memberships would form a cycle"
        elif oid is None and name in expired and name not in policy.roles:
            reasons[name] = "it does not exist, and its membership in the directory group has expired"
        elif oid is None and name not in policy.roles and (slip := _describe_slip(name, existing, declared)):
            reasons[name] = slip
        elif oid is not None and name not in policy.roles and not snapshot.roles[oid].login:
            enablings.append(AlterRole(snapshot.ref(oid), {"login": True}, {"login": False}, frozenset(), source))

    # A read-only login without plan_for cannot tell what the admin login may do.
    if enablings and snapshot.can_manage_roles:
        for problem in list_role_problems(check_roles(enablings, snapshot, Authority(snapshot))):
            reasons[str(problem.role)] = problem.message
    return reasons


def _describe_slip(name: str, existing: ExistingNames, declared: Container[str]) -> str | None:
    """Return why a new user's name is probably not the intended one, as a clause, or None."""
    for twin in existing.find_near(name):
        if twin not in declared:
            return f'role "{twin}" exists, and must be renamed or, if it is a different role, declared'
    cause = describe_pasting(name)
    return cause and f"its name {cause}"


def _find_circular_members(policy: Policy, snapshot: Snapshot) -> set[str]:
    """Return the listed users that one of their own groups is a member of, now or according to the manifest."""
    groups_by_member = defaultdict(set)
    for row in snapshot.memberships:
        groups_by_member[snapshot.ref(row.member).name].add(snapshot.ref(row.group).name)
    users_by_group = defaultdict(set)
    for entry in policy.memberships.values():
        groups_by_member[entry.member].add(entry.group)
        if entry.from_directory:
            users_by_group[entry.group].add(entry.member)

    circular = set()
    for group, users in users_by_group.items():
        reached = {group}
        pending = [group]
        while pending:
            further = groups_by_member[pending.pop()] - reached
            reached |= further
            pending += further
        circular |= users & reached
    return circular
