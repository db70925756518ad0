# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Make a policy for the run of each database.

Roles belong to the cluster, so every run knows the roles and memberships of all manifests. The first run changes them.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from ...module_utils._engine.common.formatting import describe_value, join_path, show_value
from ...module_utils._engine.common.problems import ManifestInvalid, Problem
from ...module_utils._engine.common.secrets import Secrets
from ...module_utils._engine.manifest.declarations import Declarations
from ...module_utils._engine.manifest.expand import expand
from ...module_utils._engine.manifest.passwords import add_passwords
from ...module_utils._engine.manifest.policy_checks import check_memberships, check_retirements
from ...module_utils._engine.model.policy import Policy
from .sources import read_declarations


def compile_policies(raw: Mapping[str, Any], secrets: Secrets) -> dict[str, Policy]:
    """Return the policy of each database by name. Without the option ``databases``, the only name is empty.

    Raises ManifestInvalid with all that is wrong.
    """
    databases = raw.get("databases")
    if databases is None:
        return {"": compile_policy(raw, secrets)}
    if not isinstance(databases, Mapping) or not databases:
        message = (
            "is empty"
            if databases == {}
            else f"must be a dict with a manifest for each database, not {describe_value(databases)}"
        )
        raise ManifestInvalid([Problem(path="databases", message=message)])
    wrong = [name for name in databases if not isinstance(name, str) or not name]
    if wrong:
        message = f"must be text, not {describe_value(wrong[0])}: quote it"
        raise ManifestInvalid([Problem(path=join_path("databases", wrong[0]), message=message)])
    declared = {name: read_declarations(raw, secrets, name) for name in databases}
    policies = {name: expand(each) for name, each in declared.items()}
    _raise_problems(*declared.values())

    shared = Declarations()
    for each in declared.values():
        _add_roles(shared, each)
    warnings = add_passwords(shared, raw.get("passwords"))
    check_memberships(shared)
    check_retirements(shared)
    _raise_problems(shared)
    first = next(iter(policies))
    policies[first] = replace(policies[first], warnings=(*policies[first].warnings, *warnings))
    return {name: _share_roles(policy, shared, with_passwords=name == first) for name, policy in policies.items()}


def compile_policy(raw: Mapping[str, Any], secrets: Secrets | None = None) -> Policy:
    """Return the policy that the module's raw arguments describe, or raise ManifestInvalid with all that is wrong.

    Secrets that are found on the way go into ``secrets``.
    """
    known = Secrets() if secrets is None else secrets
    declared = read_declarations(raw, known)
    policy = expand(declared, raw.get("passwords"))
    if declared.report.problems:
        raise ManifestInvalid(declared.report.problems)
    return policy


def _raise_problems(*declared: Declarations) -> None:
    problems = [problem for each in declared for problem in each.report.problems]
    if problems:
        raise ManifestInvalid(problems)


def _add_roles(shared: Declarations, declared: Declarations) -> None:
    """Add what a manifest says about the cluster."""
    shared.report.files.update(declared.report.files)
    shared.report.lines.update(declared.report.lines)
    for role in declared.roles.values():
        first = shared.roles.get(role.name)
        if first is not None and not role.generated and replace(role, source=first.source) == first:
            continue  # Exports of several databases have the same roles.
        if role.generated and first is not None and first != role:
            message = f"{show_value(role.name)} is also generated in {first.source}, and databases share their roles"
            shared.report.add(role.source, message, role=role.name, hint="Give one of them another role_pattern.")
        elif not role.external:
            shared.add_role(role)
    _add_memberships(shared, declared)
    for retirement in declared.retirements.values():
        shared.retirements.setdefault(retirement.name, retirement)
        shared.declare_once("retirement of", retirement.name, retirement.source, retirement.name)
    shared.exclusive |= declared.exclusive
    for group, people in declared.people.items():
        shared.people[group] = people.merge(shared.people.get(group))
    shared.named_roles += declared.named_roles


def _add_memberships(shared: Declarations, declared: Declarations) -> None:
    """Add a manifest's memberships, except those that another manifest declares identically."""
    for edge in declared.edges.values():
        known = shared.edges.get((edge.group, edge.member))
        if known is None or replace(edge, source=known.source) != known:
            shared.add_edge(edge)
    for group, path in declared.stanzas.items():
        shared.stanzas.setdefault(group, path)
    for member, path in declared.member_of.items():
        shared.member_of.setdefault(member, path)


def _share_roles(policy: Policy, shared: Declarations, *, with_passwords: bool) -> Policy:
    """Return the policy with the roles of all manifests. External ones are a matter of each database."""
    external = {name: role for name, role in policy.roles.items() if role.external}
    roles = {
        name: role if with_passwords else replace(role, password=None)
        for name, role in shared.roles.items()
        if name not in external
    }
    return replace(
        policy,
        roles={**roles, **external},
        memberships=shared.edges,
        member_lists=shared.stanzas,
        exclusive_groups=frozenset(shared.exclusive),
        member_of=shared.member_of,
        directory_groups=shared.people,
        retirements=shared.retirements,
        named_roles={
            **{edge.member: edge.source for edge in shared.edges.values()},
            **{role.name: role.source for role in roles.values()},
            **policy.named_roles,
        },
        line_numbers={**shared.report.lines, **policy.line_numbers},
    )
