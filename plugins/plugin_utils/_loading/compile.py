# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Compile a task's manifests into policies. This runs on the controller, and does not need psycopg."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import replace
from typing import Any

from ...module_utils._engine.common.findings import Finding, ManifestInvalid
from ...module_utils._engine.common.formatting import describe_value, join_path
from ...module_utils._engine.common.secrets import Secrets
from ...module_utils._engine.manifest.declarations import EntryCollector
from ...module_utils._engine.manifest.expand import expand
from ...module_utils._engine.manifest.passwords import add_passwords
from ...module_utils._engine.manifest.policy_checks import check_memberships, check_retirements
from ...module_utils._engine.model.policy import Policy
from .shared_roles import check_first_database, merge_roles, share_roles
from .sources import read_declarations


def compile_policies(arguments: Mapping[str, Any], secrets: Secrets) -> dict[str, Policy]:
    """Return the policy for each database of a task.

    Roles belong to the cluster, so every policy has the roles and memberships of all manifests. Only the first policy
    has the passwords.

    Args:
        arguments: The task's unvalidated arguments, with paths replaced by the result of ``read_manifest_files``. Only
            ``manifest``, ``databases`` and ``passwords`` are read.
        secrets: Receives the possible secrets in the files, even if compiling fails.

    Returns:
        The policies by database name. Without the ``databases`` option, the only key is the empty string.

    Raises:
        ManifestInvalid: A manifest has problems. The exception lists all of them.
    """
    databases = arguments.get("databases")
    if databases is None:
        return {"": compile_policy(arguments, secrets)}
    _check_databases_option(databases)

    declarations = []
    policies = {}
    for name in databases:
        declared = read_declarations(arguments, secrets, name)
        declarations.append(declared)
        policies[name] = expand(declared)
    _raise_problems(declarations)

    cluster = merge_roles(declarations)
    warnings = add_passwords(cluster, arguments.get("passwords"))
    check_memberships(cluster)
    check_retirements(cluster)
    first, *later = policies.values()
    check_first_database(first, later, cluster)
    _raise_problems([cluster])

    first_name = next(iter(policies))
    policies[first_name] = replace(first, warnings=(*first.warnings, *warnings))
    for name, policy in policies.items():
        policies[name] = share_roles(policy, cluster, with_passwords=name == first_name)
    return policies


def compile_policy(arguments: Mapping[str, Any], secrets: Secrets | None = None) -> Policy:
    """Return the policy for a task with a single manifest. See ``compile_policies``."""
    if secrets is None:
        secrets = Secrets()
    declared = read_declarations(arguments, secrets)
    policy = expand(declared, arguments.get("passwords"))
    _raise_problems([declared])
    return policy


def _check_databases_option(databases: Any) -> None:
    if not isinstance(databases, Mapping):
        message = f"must be a dict with a manifest for each database, not {describe_value(databases)}"
        raise ManifestInvalid([Finding(path="databases", message=message)])
    if not databases:
        raise ManifestInvalid([Finding(path="databases", message="must not be empty")])
    for name in databases:
        if not isinstance(name, str) or not name:
            message = f"the database name must be a nonempty string, not {describe_value(name)}"
            raise ManifestInvalid([Finding(path=join_path("databases", name), message=message, hint="Quote it.")])


def _raise_problems(declarations: Iterable[EntryCollector]) -> None:
    problems = []
    for declared in declarations:
        problems += declared.report.problems
    if problems:
        raise ManifestInvalid(problems)
