# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Run a task as an ordinary module of Ansible."""

from __future__ import annotations

import gc
import json
import sys
from typing import Any, Callable

from ansible.module_utils.basic import AnsibleModule

from ..db.signals import Signals
from ..validation.options import Options, to_argument_spec
from .task import Task


class _Module(AnsibleModule):  # type: ignore[misc]
    """AnsibleModule that does not see the arguments.

    Its own validation stops at the first problem, gives no list index and converts values silently. And before 2.22 it
    would mask secrets in numbers and names, too.
    """

    arguments: dict[str, Any]

    def _load_params(self) -> None:
        try:
            super()._load_params()
            names = [name for name in self.params if not name.startswith("_ansible_")]
        except Exception:
            # The arguments are no valid JSON. Ansible's own message could quote them.
            message = "The arguments of the module cannot be read"
            sys.stdout.write(json.dumps({"failed": True, "changed": False, "msg": message}))
            raise SystemExit(1) from None
        self.arguments = {name: self.params.pop(name) for name in names}

    def add_path_info(self, kwargs: dict[str, Any]) -> dict[str, Any]:
        """Do not add the owner, mode and size of ``dest``, so that the result is the same as from the local worker."""
        return kwargs


def run_module(options: Options, work: Callable[[Task, Signals], dict[str, Any]]) -> None:
    """Do the work of a module with these options, and print its result."""
    # What is imported stays until the end, so the garbage collector need not search it again and again.
    gc.freeze()
    module = _Module(argument_spec=to_argument_spec(options), supports_check_mode=True)
    task = Task(module.arguments, options, check_mode=module.check_mode, diff=module._diff)
    module.exit_json(**task.run(work))
