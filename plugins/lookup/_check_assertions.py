# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Evaluate the assertions in manifest files for the ``check_assertions`` playbook."""

from __future__ import annotations

DOCUMENTATION = """
name: _check_assertions
short_description: Evaluate the assertions in manifest files (private)
version_added: 1.0.0
author: The pg_access.reconcile authors (!UNKNOWN)
description:
  - Reads manifests with the same rules for symbolic links as M(pg_access.reconcile.pg_role_reconcile), and
    evaluates their assertions like P(pg_access.reconcile.failed_assertions#filter).
  - It returns its errors, because Ansible prints an error in a template three times.
  - This lookup is private to the playbooks of the collection and may change in any release.
options:
  _terms:
    description: Paths of manifest files or directories.
    type: list
    elements: str
  databases:
    description: The manifests of a cluster's databases, as a directory or a dict.
    type: raw
  exclude_databases:
    description: The names or patterns of the keys of O(databases) to leave out.
    type: list
    elements: str
"""

EXAMPLES = """
- name: Check the assertions of a manifest
  ansible.builtin.import_playbook: pg_access.reconcile.check_assertions
"""

RETURN = """
_raw:
  description:
    - One dictionary, in which C(failures) lists the violations or the reasons why the manifest is invalid.
    - Its C(assertions) is the number of evaluated assertions, and C(unevaluated) that of those which need a server.
  type: list
  elements: dict
"""

from typing import Any

from ansible.plugins.lookup import LookupBase
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.escaping import escape_commands
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.findings import ManifestInvalid
from ansible_collections.pg_access.reconcile.plugins.plugin_utils._loading.ansible_files import (
    find_unread_directories,
    load_database_files,
    load_manifest_files,
)
from ansible_collections.pg_access.reconcile.plugins.plugin_utils.offline_assertions import evaluate_assertions


class LookupModule(LookupBase):  # type: ignore[misc]
    """The ``_check_assertions`` lookup."""

    def run(self, terms: list[str], variables: Any = None, **kwargs: Any) -> list[dict[str, Any]]:
        """Return the failures and the number of assertions."""
        search_path = variables.get("ansible_search_path", [])
        databases = kwargs.get("databases") or {}
        if not terms and not databases:
            return _answer(["The manifest variable is required. Add -e manifest=FILE."])
        if not isinstance(databases, (str, dict)):
            return _answer(["The databases variable must be a directory, or a dict with a manifest for each database."])

        unread = find_unread_directories(list(terms), databases, self._loader, search_path)
        shared = load_manifest_files([*terms, *unread], self._loader, search_path)
        by_database = load_database_files(databases, self._loader, search_path)
        try:
            return _answer(*evaluate_assertions(shared, by_database, kwargs.get("exclude_databases") or ()))
        except ManifestInvalid as error:
            return _answer([problem.text for problem in error.problems])


def _answer(failures: list[str], assertions: int = 0, unevaluated: int = 0) -> list[dict[str, Any]]:
    return [{"failures": list(map(escape_commands, failures)), "assertions": assertions, "unevaluated": unevaluated}]
