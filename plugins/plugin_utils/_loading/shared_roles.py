# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Combine the roles and memberships from the manifests of several databases in one cluster."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace

from ...module_utils._engine.common.formatting import show_value
from ...module_utils._engine.manifest.declarations import EntryCollector
from ...module_utils._engine.model.parts import CLUSTER
from ...module_utils._engine.model.policy import DesiredRole, Policy
from ...module_utils._engine.tasks.cluster_manifest import describe_generated_twice


def merge_roles(declarations: Mapping[str, EntryCollector]) -> EntryCollector:
    """Return the cluster-wide entries of expanded manifests, with a report of their conflicts. ``CLUSTER`` is first."""
    cluster = EntryCollector()
    references = []
    for key, declared in declarations.items():
        cluster.report.files.update(declared.report.files)
        cluster.report.lines.update(declared.report.lines)
        for role in declared.roles.values():
            if key == CLUSTER:
                cluster.add_role(role)
            elif role == DesiredRole(role.name, role.source, database_config=role.database_config or {}):
                references.append(role)
            elif not role.is_template:
                _merge_role(cluster, replace(role, database_config=None))
        _merge_memberships(cluster, declared)
        for retirement in declared.retirements.values():
            cluster.add_retirement(retirement)
        cluster.named_roles += declared.named_roles

    for role in references:
        if role.name not in cluster.roles:
            message = f"role {show_value(role.name)} has a database_config here, but is not declared"
            hint = "Remove this entry, or declare the role in the manifest option."
            cluster.report.add(role.source, message, hint, role=role.name)
    return cluster


def _merge_role(cluster: EntryCollector, role: DesiredRole) -> None:
    """Add a role, unless another manifest declares it identically."""
    first = cluster.roles.get(role.name)
    if first is not None and role.generated and role != first:
        cluster.report.problems.append(describe_generated_twice(role, first))
    elif first is None or replace(role, source=first.source, database_config=first.database_config) != first:
        cluster.add_role(role)


def _merge_memberships(cluster: EntryCollector, declared: EntryCollector) -> None:
    """Add a manifest's memberships, except those that another manifest declares identically."""
    for key, membership in declared.memberships.items():
        first = cluster.memberships.get(key)
        if (
            first is None
            or replace(membership, source=first.source, overrides_directory=first.overrides_directory) != first
        ):
            cluster.add_membership(membership)
    for group, path in declared.member_lists.items():
        cluster.member_lists.setdefault(group, path)
    for member, path in declared.member_of.items():
        cluster.member_of.setdefault(member, path)
    cluster.exclusive_groups |= declared.exclusive_groups
    for group, directory_group in declared.directory_groups.items():
        cluster.add_directory_group(group, directory_group)
    for group, path in declared.released_groups.items():
        cluster.released_groups.setdefault(group, path)


def move_roles_to_cluster(policies: Mapping[str, Policy], cluster: EntryCollector) -> dict[str, Policy]:
    """Return the policies with the entries from ``merge_roles`` under ``CLUSTER``, and nowhere else."""
    # An external role counts as declared only where it is listed. Elsewhere, ignore_roles and the guards protect it.
    external = _find_external(cluster.roles) - _find_external(policies[CLUSTER].roles)
    moved = {}
    nonmembers: set[str] = set()
    for key, policy in policies.items():
        roles = {
            name: role for name, role in policy.roles.items() if role.is_template or role.database_config is not None
        }
        elsewhere = external - _find_external(policy.roles)
        moved[key] = replace(_with_roles(policy, EntryCollector()), roles=roles, declared_elsewhere=elsewhere)
        nonmembers |= policy.named_as_nonmember

    shared = policies[CLUSTER]
    named_roles = {membership.member: membership.source for membership in cluster.memberships.values()}
    named_roles.update(shared.named_roles)
    named_roles.update((name, role.source) for name, role in cluster.roles.items() if not role.external)
    moved[CLUSTER] = replace(
        _with_roles(shared, cluster),
        named_roles=named_roles,
        named_as_nonmember=frozenset(nonmembers),
        declared_elsewhere=external,
    )
    return moved


def _find_external(roles: Mapping[str, DesiredRole]) -> frozenset[str]:
    return frozenset(name for name, role in roles.items() if role.external)


def _with_roles(policy: Policy, source: EntryCollector) -> Policy:
    return replace(
        policy,
        roles=source.roles,
        memberships=source.memberships,
        member_lists=source.member_lists,
        exclusive_groups=frozenset(source.exclusive_groups),
        member_of=source.member_of,
        directory_groups=source.directory_groups,
        released_groups=source.released_groups,
        retirements=source.retirements,
    )
