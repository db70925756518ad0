# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Report the variables that the user's own plays have, but that an imported playbook of the collection lacks."""

from __future__ import annotations

DOCUMENTATION = """
name: _unseen_variables
short_description: Report the variables that an imported playbook does not see (private)
version_added: 2.0.0
author: The pg_access.reconcile authors (!UNKNOWN)
description:
  - Ansible reads C(group_vars) and C(host_vars) next to a play's own file, and not next to a playbook that imports it.
  - This lookup compares the variables of the current host in both directories. It evaluates none of them.
  - This lookup is private to the playbooks of the collection and may change in any release.
options:
  _terms:
    description: The names of the variables.
    type: list
    elements: str
    required: true
"""

EXAMPLES = """
- name: Check the variables, and then check for drift
  ansible.builtin.import_playbook: pg_access.reconcile.check_drift
"""

RETURN = """
_raw:
  description:
    - A line for each directory whose variables would make a difference, and a hint if there is any.
  type: list
  elements: str
"""

import os
import re
from collections.abc import Iterable, Iterator, Mapping
from copy import copy
from pathlib import Path
from typing import Any

from ansible import context
from ansible.errors import AnsibleError
from ansible.plugins.lookup import LookupBase
from ansible_collections.pg_access.reconcile.plugins.plugin_utils._templates import list_templates
from jinja2 import Environment, TemplateSyntaxError, nodes

_IMPORTS = ("import_playbook", "ansible.builtin.import_playbook", "ansible.legacy.import_playbook")

_HINT = (
    "Hint: Move them to the inventory, or to group_vars or host_vars next to the inventory. "
    "Rename any that are meant for something else."
)

#: Names that usually mean something else next to a playbook, and that select no server, manifest or safeguard.
_COMMON_NAMES = frozenset(
    {"ca_cert", "dest", "group", "playbook_dir", "role", "roles", "schemas", "ssl_rootcert", "table"}
)

_NOT_SET = object()


class LookupModule(LookupBase):  # type: ignore[misc]
    """The ``_unseen_variables`` lookup."""

    def run(self, terms: list[str], variables: Any = None, **kwargs: Any) -> list[str]:
        """Return the lines of the error message, or none if the play has the same values as the user's own plays."""
        playbooks = [path for path in context.CLIARGS.get("args", ()) if os.path.isfile(path)]
        directories = {each for path in playbooks for each in self._list_importers(os.path.abspath(path))}
        lines = []
        for directory in sorted(directories):
            if not any(os.path.isdir(os.path.join(directory, name)) for name in ("group_vars", "host_vars")):
                continue
            ours = _read_host_variables(variables, self._loader.get_basedir())
            theirs = _read_host_variables(variables, directory)
            unseen = [
                name
                for name in sorted((_add_references(terms, variables) - _COMMON_NAMES) & theirs.keys())
                # The vars of an import outrank those of the host in either directory.
                if _agree(name, ours, variables) and not _agree(name, ours, theirs)
            ]
            if unseen:
                lines.append(
                    f'an imported playbook cannot see these variables in the group_vars or host_vars of "{directory}": '
                    + ", ".join(unseen)
                )
        return [*lines, _HINT] if lines else []

    def _list_importers(self, playbook: str) -> Iterator[str]:
        """Yield the directories of the playbooks that lead from this one to the collection's."""
        directory = os.path.dirname(playbook)
        for entry in self._loader.load_from_file(playbook):
            for name in [entry[key] for key in _IMPORTS if key in entry]:
                path = os.path.join(directory, name)
                nested = list(self._list_importers(path)) if os.path.isfile(path) else []
                if nested or re.search(r"pg_access[./]reconcile[./]", name):
                    yield from (os.path.normpath(directory), *nested)


def _read_host_variables(variables: Mapping[str, Any], directory: str) -> Mapping[str, Any]:
    """Return the unevaluated variables that the current host has for a play in a directory, without the play's own.

    A vaulted file is skipped only if it cannot be decrypted, because a drift check may lack its password.
    """
    manager = copy(variables["hostvars"]._variable_manager)
    loader = variables["hostvars"]._loader
    manager._loader = copy(loader)
    manager._loader.set_basedir(directory)

    def load_if_readable(path: str, *_args: Any, **_kwargs: Any) -> Any:
        try:
            # With load_from_file, Ansible would mask all values of a vaulted file in its output.
            content, _was_plaintext = loader._decrypt_if_vault_data(Path(path).read_bytes())
            return loader.load(bytes(content).decode(errors="surrogateescape"), path, show_content=False)
        except (AnsibleError, OSError):
            return None

    manager._loader.load_from_file = load_if_readable
    host = manager._inventory.get_host(variables["inventory_hostname"])
    try:
        return dict(manager.get_vars(host=host, include_hostvars=False))
    except AnsibleError:  # Another vars plugin lacks its key.
        return {}


def _add_references(names: Iterable[str], variables: Mapping[str, Any]) -> set[str]:
    """Return the names, and those of the variables that their templates refer to."""
    found: set[str] = set()
    waiting = set(names)
    while waiting:
        found |= waiting
        templates = list_templates([variables.get(name) for name in waiting])
        waiting = {name for template in templates for name in _list_names(template)} - found
    return found


def _list_names(template: str) -> list[str]:
    try:
        return [node.name for node in Environment(autoescape=True).parse(template).find_all(nodes.Name)]
    except TemplateSyntaxError:  # Evaluating the variable reports that, without its value.
        return []


def _agree(name: str, first: Mapping[str, Any], second: Mapping[str, Any]) -> bool:
    """Return whether a variable has the same unevaluated value in both mappings, or that cannot be told."""
    values = first.get(name, _NOT_SET), second.get(name, _NOT_SET)
    try:
        return values[0] is values[1] or bool(values[0] == values[1])
    except AnsibleError:  # A comparison decrypts vaulted strings.
        return True
