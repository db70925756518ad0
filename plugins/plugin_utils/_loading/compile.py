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
from ...module_utils._engine.common.nested import as_list
from ...module_utils._engine.common.patterns import is_pattern
from ...module_utils._engine.common.secrets import Secrets
from ...module_utils._engine.common.text_checks import InvalidValue, check_key
from ...module_utils._engine.manifest.declarations import EntryCollector
from ...module_utils._engine.manifest.expand import expand, expand_profiles
from ...module_utils._engine.manifest.passwords import add_passwords
from ...module_utils._engine.manifest.policy_checks import check_memberships, check_retirements
from ...module_utils._engine.model.parts import CLUSTER
from ...module_utils._engine.model.policy import Policy
from ...module_utils._engine.tasks.cluster_manifest import ClusterManifest
from ...module_utils._engine.validation.blanks import is_blank
from .file_reader import ManifestFile
from .foreign.advice import NOTE
from .shared_roles import merge_roles, move_roles_to_cluster
from .sources import read_declarations


def compile_policies(arguments: Mapping[str, Any], secrets: Secrets) -> dict[str, Policy]:
    """Return the policies of a task.

    Args:
        arguments: The task's unvalidated arguments, with paths replaced by the result of ``read_manifest_files``. Only
            ``manifest``, ``manifest_format``, ``databases``, ``exclude_databases`` and ``passwords`` are read.
        secrets: Receives the possible secrets in the files, even if compiling fails.

    Returns:
        For one database, its policy under its name, or under the empty string without the ``databases`` option.
        Otherwise, the argument of ``ClusterManifest``.

    Raises:
        ManifestInvalid: A manifest has problems. The exception lists all of them.
    """
    databases = arguments.get("databases")
    if databases is None:
        policy = compile_policy(arguments, secrets)
        if policy.complete:
            message = "requires the databases option, because it is a statement about the whole cluster"
            hint = "For one database, replace login_db with databases: {shop: {}} and exclude_databases: [postgres]."
            raise ManifestInvalid([Finding(path="complete", message=message, hint=hint)])
        return {"": policy}
    policies = compile_cluster(arguments, secrets)
    name, *others = databases
    # A database with an owner may have to be created, which takes a connection to another one.
    if others or is_pattern(name) or arguments.get("exclude_databases") or policies[name].database_owner:
        return policies
    return {name: ClusterManifest(policies).combine(name)}


def compile_cluster(arguments: Mapping[str, Any], secrets: Secrets) -> dict[str, Policy]:
    """Return the argument of ``ClusterManifest`` for a task with the ``databases`` option. See ``compile_policies``."""
    databases = arguments["databases"]
    _check_databases_option(databases)

    manifest = arguments.get("manifest")
    file_format = arguments.get("manifest_format")
    parts = [part for each in (manifest, *databases.values()) for part in as_list(each)]
    paths = [part.path for part in parts if isinstance(part, ManifestFile)]
    shared = read_declarations("manifest", as_list(manifest) or {}, file_format, secrets, paths)
    declarations = {CLUSTER: shared}
    for key, own in databases.items():
        option = join_path("databases", key)
        declared = declarations[key] = read_declarations(
            option, as_list(own) or {}, file_format, secrets, paths, shared
        )
        if declared.complete is not None:
            hint = "Move it to the manifest option."
            declared.report.add(declared.complete_source, "is not allowed in the manifest of a database", hint)
    policies = {key: expand_profiles(declared) for key, declared in declarations.items()}
    _raise_problems(declarations.values())

    cluster = merge_roles(declarations)
    warnings = [warning for declared in (*declarations.values(), cluster) for warning in declared.warnings]
    warnings += add_passwords(cluster, arguments.get("passwords"))
    check_memberships(cluster)
    check_retirements(cluster)
    _raise_problems([cluster, *declarations.values()])
    policies = move_roles_to_cluster(policies, cluster)
    policies[CLUSTER] = replace(policies[CLUSTER], warnings=tuple(warnings))

    # Only the server knows which patterns overlap, but the entries for named databases can be validated now.
    combined = ClusterManifest(policies)
    for key in databases:
        if not is_pattern(key):
            combined.combine(key)
    return policies


def compile_policy(arguments: Mapping[str, Any], secrets: Secrets | None = None) -> Policy:
    """Return the policy for a task with a single manifest. See ``compile_policies``."""
    if secrets is None:
        secrets = Secrets()
    declared = read_declarations("manifest", arguments.get("manifest"), arguments.get("manifest_format"), secrets)
    policy = expand(declared, arguments.get("passwords"))
    _raise_problems([declared])
    return policy


def _check_databases_option(databases: Any) -> None:
    if not isinstance(databases, Mapping):
        message = f"must be a directory, or a dict with a manifest for each database, not {describe_value(databases)}"
        raise ManifestInvalid([Finding(path="databases", message=message)])
    if not databases:
        raise ManifestInvalid([Finding(path="databases", message="must not be empty")])
    for name in databases:
        if not isinstance(name, str) or not name:
            message = f"the database name must be a nonempty string, not {describe_value(name)}"
            raise ManifestInvalid([Finding(path=join_path("databases", name), message=message, hint="Quote it.")])
        try:
            check_key(name)
        except InvalidValue as error:
            problem = Finding(path=join_path("databases", name), message=error.message, hint=error.hint)
            raise ManifestInvalid([problem]) from None
        if any(map(is_blank, databases[name] if isinstance(databases[name], list) else [databases[name]])):
            hint = "Name its manifest, or write {} if the database has no entries of its own."
            raise ManifestInvalid([Finding(path=join_path("databases", name), message="has no value", hint=hint)])
    if CLUSTER in databases:
        raise ManifestInvalid([Finding(path="databases", message=f'the name "{CLUSTER}" is reserved')])


def _raise_problems(declarations: Iterable[EntryCollector]) -> None:
    problems = []
    formats: set[str] = set()
    for declared in declarations:
        problems += declared.report.problems
        formats.update(declared.formats.values())
    if problems:
        raise ManifestInvalid(problems, note=NOTE if formats else "")
