# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The filters of the collection. Each is documented in the YAML file of the same name."""

from __future__ import annotations

import os
from collections.abc import Callable, Mapping, Sequence
from typing import Any

from ansible.errors import AnsibleFilterError
from ansible.utils.display import Display
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.escaping import escape_commands
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.findings import ManifestInvalid
from ansible_collections.pg_access.reconcile.plugins.plugin_utils._awx_job import check_job
from ansible_collections.pg_access.reconcile.plugins.plugin_utils._awx_variables import validate_variables
from ansible_collections.pg_access.reconcile.plugins.plugin_utils._check_results import (
    describe_failed_check,
    format_comment,
)
from ansible_collections.pg_access.reconcile.plugins.plugin_utils._console import show_sql
from ansible_collections.pg_access.reconcile.plugins.plugin_utils._hosts import require_hosts
from ansible_collections.pg_access.reconcile.plugins.plugin_utils._ldap import InvalidSearchResults, build_manifest


def check_awx_job(value: Any) -> Any:
    """Return the input, or raise AnsibleError if the current AWX job must not run."""
    check_job()
    return value


def from_cwd(value: Any) -> Any:
    """Return a path, or those in a list, as absolute paths. A blank value stays as it is, for the module to refuse."""
    if isinstance(value, list):
        return [path for item in value for path in (from_cwd(item) if isinstance(item, list) else [from_cwd(item)])]
    return os.path.join(os.getcwd(), value) if isinstance(value, str) and value else value


def print_sql(script: str, host: str) -> str:
    """Print a result's ``suggested_sql``, which a callback would escape, and return a message that refers to it."""
    show_sql(str(script), "" if host == "localhost" else f"[{host}] ")
    return "Review the suggested SQL above, and follow its comments."


def failed_assertions(manifests: Mapping[str, str]) -> list[str]:
    """Return the assertion failures in manifest files, given as their contents by path."""
    # Every bundled playbook loads this file, and should not spend time importing the planner.
    from ansible_collections.pg_access.reconcile.plugins.plugin_utils import offline_assertions  # noqa: PLC0415
    from ansible_collections.pg_access.reconcile.plugins.plugin_utils._loading import file_reader  # noqa: PLC0415

    # Before ansible-core 2.19, str() keeps the subclass of a lookup's result, which the C parser of PyYAML refuses.
    files = [file_reader.ManifestFile(path, "".join(text)) for path, text in manifests.items()]
    try:
        return list(map(escape_commands, offline_assertions.evaluate_assertions(files).failures))
    except ManifestInvalid as error:
        raise AnsibleFilterError(escape_commands("; ".join(problem.text for problem in error.problems))) from None


def ldap_manifest(
    results: Sequence[Mapping[str, Any]],
    groups: Mapping[str, str],
    users_group: str,
    ignore: str | Sequence[str] = (),
    terminate_sessions: bool = False,
) -> dict[str, Any]:
    """Return a manifest for LDAP search results, and warn about each user that it omits as invalid."""
    try:
        return build_manifest(results, groups, users_group, ignore, terminate_sessions, warn=_warn)
    except InvalidSearchResults as error:
        raise AnsibleFilterError(escape_commands(f"ldap_manifest: {error}")) from None


def _warn(message: str) -> None:
    Display().warning(escape_commands(message))


class FilterModule:
    """The entry point through which Ansible loads the filters."""

    def filters(self) -> dict[str, Callable[..., Any]]:
        return {
            "_awx_problems": validate_variables,
            "_check_awx_job": check_awx_job,
            "_check_problems": describe_failed_check,
            "_from_cwd": from_cwd,
            "_print_sql": print_sql,
            "_pull_request_comment": format_comment,
            "_require_hosts": require_hosts,
            "failed_assertions": failed_assertions,
            "ldap_manifest": ldap_manifest,
        }
