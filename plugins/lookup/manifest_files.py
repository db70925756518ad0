# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Give the collection's playbooks the same manifest reader as its modules."""

from __future__ import annotations

DOCUMENTATION = """
name: manifest_files
short_description: Read manifest files (internal)
version_added: 1.0.0
author: The pg_access.reconcile authors (!UNKNOWN)
description:
  - Reads manifests with the same rules for symbolic links as M(pg_access.reconcile.pg_role_reconcile).
  - This lookup is internal to the collection's playbooks and may change in any release.
options:
  _terms:
    description: Paths of manifest files or directories.
    type: list
    elements: str
    required: true
"""

EXAMPLES = """
- name: Read a manifest
  ansible.builtin.set_fact:
    manifest_files: "{{ lookup('pg_access.reconcile.manifest_files', 'access/shop.yml') }}"
"""

RETURN = """
_raw:
  description: One dictionary that maps each file's path to its content.
  type: list
  elements: dict
"""

import base64
from typing import Any

from ansible.errors import AnsibleLookupError
from ansible.plugins.lookup import LookupBase
from ansible_collections.pg_access.reconcile.plugins.plugin_utils._action import load_manifest_files


class LookupModule(LookupBase):  # type: ignore[misc]
    """The ``manifest_files`` lookup."""

    def run(self, terms: list[str], variables: Any = None, **kwargs: Any) -> list[dict[str, str]]:
        """Return the content of each file by path, or raise AnsibleLookupError if one cannot be read."""
        search_path = variables.get("ansible_search_path", [])
        contents = {}
        for part in load_manifest_files(list(terms), self._loader, search_path):
            path = part["file"]
            if "error" in part:
                raise AnsibleLookupError(f"{path!r} {part['error']}")
            contents[path] = base64.b64decode(part["content"]).decode("utf-8")
        return [contents]
