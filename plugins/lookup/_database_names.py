# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""List the databases that have manifests, for the ``export`` playbook."""

from __future__ import annotations

DOCUMENTATION = """
name: _database_names
short_description: List the databases that have manifests (private)
version_added: 1.0.0
author: The pg_access.reconcile authors (!UNKNOWN)
description:
  - Returns the names and patterns that the C(databases) option of M(pg_access.reconcile.pg_role_reconcile) selects.
  - This lookup is private to the playbooks of the collection and may change in any release.
options:
  _terms:
    description: A directory, or a dict with a manifest for each database.
    type: raw
    required: true
"""

EXAMPLES = """
- name: Export the databases that have manifests
  ansible.builtin.import_playbook: pg_access.reconcile.export
  vars:
    databases: access/databases
"""

RETURN = """
_raw:
  description: The names and patterns.
  type: list
  elements: str
"""

from typing import Any

from ansible.errors import AnsibleLookupError
from ansible.plugins.lookup import LookupBase
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.escaping import escape_commands
from ansible_collections.pg_access.reconcile.plugins.plugin_utils._loading.ansible_files import load_database_files
from ansible_collections.pg_access.reconcile.plugins.plugin_utils._loading.file_reader import ManifestFile


class LookupModule(LookupBase):  # type: ignore[misc]
    """The ``_database_names`` lookup."""

    def run(self, terms: list[Any], variables: Any = None, **kwargs: Any) -> list[str]:
        """Return the names, or raise AnsibleLookupError if a manifest cannot be read."""
        (databases,) = terms
        by_name = load_database_files(databases, self._loader, variables.get("ansible_search_path", []))
        for parts in by_name.values():
            for part in parts:
                if isinstance(part, ManifestFile) and part.error:
                    raise AnsibleLookupError(escape_commands(f"{part.path!r} {part.error}"))
        return list(by_name)
