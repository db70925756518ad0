# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Convert the shorthand that tests write into a task's arguments."""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import Path
from typing import Any

from ansible.module_utils.common.parameters import PASS_VARS
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.secrets import Secrets
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.policy import Policy
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.tasks.specs.reconcile import MODULE_OPTIONS
from ansible_collections.pg_access.reconcile.plugins.plugin_utils._loading.compile import compile_policy
from ansible_collections.pg_access.reconcile.plugins.plugin_utils._loading.file_reader import read_manifest_files


def as_arguments(given: Mapping[str, Any]) -> dict[str, Any]:
    """Return the result of ``as_task_arguments``, with its files read."""
    return read_files(as_task_arguments(given))


def as_task_arguments(given: Mapping[str, Any]) -> dict[str, Any]:
    """Return the arguments as a playbook has them. Keys that are not options become sections of the manifest.

    A role's ``password`` moves to the ``passwords`` option, and implies LOGIN unless the role specifies otherwise.
    """
    given = _move_passwords(given)
    options = {name: given[name] for name in given if name in MODULE_OPTIONS or name.startswith("_ansible_")}
    sections = {name: value for name, value in given.items() if name not in options}
    manifest = options.pop("manifest", [])
    parts = list(manifest) if isinstance(manifest, list) else [manifest]
    if sections or not parts:
        parts.append(sections)
    return {**options, "manifest": parts if parts[1:] else parts[0]}


def read_files(arguments: Mapping[str, Any]) -> dict[str, Any]:
    """Return the arguments with the paths in ``manifest`` and in the lists of ``databases`` read, as actions do."""

    def read(manifest: Any) -> Any:
        parts = read_manifest_files(manifest, str, lambda path: Path(path).read_bytes())
        return parts if isinstance(manifest, list) or len(parts) != 1 else parts[0]

    arguments = dict(arguments)
    if "manifest" in arguments:
        arguments["manifest"] = read(arguments["manifest"])
    if isinstance(databases := arguments.get("databases"), dict):
        arguments["databases"] = {key: read(own) if isinstance(own, list) else own for key, own in databases.items()}
    return arguments


def _move_passwords(given: Mapping[str, Any]) -> Mapping[str, Any]:
    roles, passwords = given.get("roles"), given.get("passwords", {})
    if not isinstance(roles, list) or not isinstance(passwords, dict):
        return given
    if not any(isinstance(role, dict) and "password" in role for role in roles):
        return given
    passwords = dict(passwords)
    moved: list[Any] = []
    for role in roles:
        if isinstance(role, dict) and "password" in role and isinstance(role.get("name"), str):
            passwords[role["name"]] = role["password"]
            role = {"login": True, **{key: role[key] for key in role if key != "password"}}
        moved.append(role)
    return {**given, "roles": moved, "passwords": passwords}


def read_policy(given: Mapping[str, Any], secrets: Secrets | None = None) -> Policy:
    """Compile these arguments into a policy, or raise ManifestInvalid."""
    return compile_policy(as_arguments(given), secrets)


def build_internal_arguments(**settings: Any) -> dict[str, Any]:
    """Return the ``_ansible_*`` arguments for the settings that the installed ansible-core release supports."""
    return {f"_ansible_{name}": value for name, value in settings.items() if name in PASS_VARS}
