# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The filters of the collection. Each one is documented in the YAML file with its name."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Callable

from ansible.errors import AnsibleFilterError
from ansible.utils.display import Display
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.problems import ManifestInvalid
from ansible_collections.pg_access.reconcile.plugins.plugin_utils.awx import find_problems
from ansible_collections.pg_access.reconcile.plugins.plugin_utils.ldap import BadAnswer, make_manifest
from ansible_collections.pg_access.reconcile.plugins.plugin_utils.offline_assertions import evaluate_assertions


def broken_guarantees(manifests: Mapping[str, str]) -> list[str]:
    try:
        return evaluate_assertions(manifests)
    except ManifestInvalid as invalid:
        raise AnsibleFilterError("; ".join(problem.text for problem in invalid.problems)) from None


def ldap_people(
    results: Any, groups: Any, everybody: str, ignore: Any = (), terminate_sessions: bool = False
) -> dict[str, Any]:
    try:
        return make_manifest(results, groups, everybody, ignore, terminate_sessions, warn=Display().warning)
    except BadAnswer as problem:
        raise AnsibleFilterError(f"ldap_people: {problem}") from None


class FilterModule:
    """Ansible loads the filters from this class."""

    def filters(self) -> dict[str, Callable[..., Any]]:
        return {
            "awx_problems": find_problems,
            "broken_guarantees": broken_guarantees,
            "ldap_people": ldap_people,
        }
