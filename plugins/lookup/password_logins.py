# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""List the logins whose passwords a playbook has to look up."""

from __future__ import annotations

DOCUMENTATION = """
name: password_logins
short_description: List the logins that need a password
version_added: 1.0.0
author: The pg_access.reconcile authors (!UNKNOWN)
description:
  - "Returns the logins that a manifest declares with C(managed_password: true), so that a playbook can look up their
    passwords without naming them."
  - A login whose C(until) has passed, by the controller's clock, needs no password and is omitted.
  - The names contain only lowercase letters, digits and underscores. Manifest authors choose them, so always add a
    prefix under which you keep nothing but these passwords.
  - Unreadable files and invalid entries are skipped, because M(pg_access.reconcile.pg_role_reconcile) reports them.
options:
  _terms:
    description: The value of the module's C(manifest) option.
    type: raw
    required: true
  databases:
    description: The value of the module's C(databases) option, if those manifests declare such logins too.
    type: raw
"""

EXAMPLES = """
- name: Read the password of each login from a file with its name
  pg_access.reconcile.pg_role_reconcile:
    login_db: shop
    manifest: access/shop.yml
    passwords: "{{ dict(logins | zip(query('ansible.builtin.file', *paths), strict=true)) }}"
  vars:
    logins: "{{ query('pg_access.reconcile.password_logins', 'access/shop.yml') }}"
    paths: "{{ logins | map('regex_replace', '^', '/run/secrets/logins/') | list }}"
"""

RETURN = """
_raw:
  description: The names of the logins, sorted.
  type: list
  elements: str
"""

import os
from typing import Any

from ansible.plugins.lookup import LookupBase
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.secrets import Secrets
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.manifest.passwords import requires_password
from ansible_collections.pg_access.reconcile.plugins.plugin_utils._loading.ansible_files import (
    load_database_files,
    load_manifest_files,
)
from ansible_collections.pg_access.reconcile.plugins.plugin_utils._loading.sources import read_declarations


class LookupModule(LookupBase):  # type: ignore[misc]
    """The ``password_logins`` lookup."""

    def run(self, terms: list[Any], variables: Any = None, **kwargs: Any) -> list[str]:
        """Return the names of the unexpired logins with ``managed_password``."""
        self.set_options(direct=kwargs)
        search_path = variables.get("ansible_search_path", [])
        if "_pg_access_cwd" in variables:
            # The collection's own playbooks resolve paths against the current directory.
            search_path = [os.getcwd()]
        manifests = [load_manifest_files(term, self._loader, search_path) for term in terms]
        # Several databases can have an entry for the same role.
        manifests += load_database_files(self.get_option("databases") or {}, self._loader, search_path).values()
        logins: set[str] = set()
        for parts in manifests:
            declared = read_declarations("manifest", parts, None, Secrets())
            logins.update(name for name, role in declared.roles.items() if requires_password(role))
        return sorted(logins)
