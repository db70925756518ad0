# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Combine the roles and memberships from the manifests of several databases in one cluster."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace

from ...module_utils._engine.common.formatting import show_value
from ...module_utils._engine.manifest.declarations import EntryCollector
from ...module_utils._engine.model.policy import DesiredRole, Policy


def merge_roles(declarations: Iterable[EntryCollector]) -> EntryCollector:
    """Return the cluster-wide entries of several expanded manifests, with a report of their conflicts."""
    cluster = EntryCollector()
    for declared in declarations:
        cluster.report.files.update(declared.report.files)
        cluster.report.lines.update(declared.report.lines)
        for role in declared.roles.values():
            _merge_role(cluster, replace(role, database_config=None))
        _merge_memberships(cluster, declared)
        for retirement in declared.retirements.values():
            cluster.add_retirement(retirement)
        cluster.named_roles += declared.named_roles
    return cluster


def _merge_role(cluster: EntryCollector, role: DesiredRole) -> None:
    first = cluster.roles.get(role.name)
    if first is not None:
        if role.generated and role != first:
            message = (
                f"role {show_value(role.name)} is also generated in {first.source}, and databases share their roles"
            )
            cluster.report.add(role.source, message, "Give one of them a different role_pattern.", role=role.name)
            return
        if replace(role, source=first.source) == first:
            # Exports of several databases declare the same roles.
            return
    if not role.external:
        cluster.add_role(role)


def _merge_memberships(cluster: EntryCollector, declared: EntryCollector) -> None:
    """Add a manifest's memberships, except those that another manifest declares identically."""
    for key, membership in declared.memberships.items():
        first = cluster.memberships.get(key)
        if first is None or replace(membership, source=first.source) != first:
            cluster.add_membership(membership)
    for group, path in declared.member_lists.items():
        cluster.member_lists.setdefault(group, path)
    for member, path in declared.member_of.items():
        cluster.member_of.setdefault(member, path)
    cluster.exclusive_groups |= declared.exclusive_groups
    for group, directory_group in declared.directory_groups.items():
        cluster.add_directory_group(group, directory_group)


def check_first_database(first: Policy, later: Iterable[Policy], cluster: EntryCollector) -> None:
    """Report the entries of later databases that would change a role, which only the first plan can show."""
    for policy in later:
        for name, role in policy.roles.items():
            planned = first.roles.get(name) or cluster.roles.get(name)
            if planned is not None and planned.external and not role.external:
                message = f"role {show_value(name)} is external in the first database, whose plan changes the roles"
            elif role.temporary_access not in (None, planned and planned.temporary_access):
                message = f"temporary_access of role {show_value(name)} differs from that in the first database"
            else:
                continue
            cluster.report.add(role.source, message, "Declare the role once, in the manifest option.", role=name)


def share_roles(policy: Policy, cluster: EntryCollector, *, with_passwords: bool) -> Policy:
    """Return one database's policy with the entries from ``merge_roles``.

    External roles and ``database_config`` are not shared between databases.
    """
    external_roles = {name: role for name, role in policy.roles.items() if role.external}
    named_roles = {membership.member: membership.source for membership in cluster.memberships.values()}
    roles = {}
    for name, role in cluster.roles.items():
        if name in external_roles:
            continue
        named_roles[name] = role.source
        if name in policy.roles:
            role = replace(role, database_config=policy.roles[name].database_config)
        roles[name] = role if with_passwords else replace(role, password=None)
    roles.update(external_roles)
    named_roles.update(policy.named_roles)
    return replace(
        policy,
        roles=roles,
        memberships=cluster.memberships,
        member_lists=cluster.member_lists,
        exclusive_groups=frozenset(cluster.exclusive_groups),
        member_of=cluster.member_of,
        directory_groups=cluster.directory_groups,
        retirements=cluster.retirements,
        named_roles=named_roles,
        line_numbers={**cluster.report.lines, **policy.line_numbers},
        reasons={**cluster.reasons, **policy.reasons},
    )
