# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Run a task as an ordinary Ansible module. With a local connection, ``plugin_utils/_worker.py`` usually does it."""

from __future__ import annotations

import json
import os
import sys
from dataclasses import replace
from typing import Any, NoReturn

from ansible.module_utils.basic import AnsibleModule

from ..common.garbage import tune_garbage_collector
from ..db.signals import restoring_handlers
from ..validation.options import to_argument_spec
from .failures import describe_failure
from .protocol import REQUEST_ARGUMENT, Output, Request, Response
from .task import Task


class _Module(AnsibleModule):  # type: ignore[misc]
    """An AnsibleModule that never sees the task's arguments, so it can neither log nor echo them.

    The controller has already validated them. Before ansible-core 2.22, AnsibleModule would also mask a ``no_log``
    value wherever it occurs in the result, including inside numbers and role names.

    Attributes:
        arguments: The arguments from the action plugin.
    """

    arguments: dict[str, Any]

    def _load_params(self) -> None:
        try:
            super()._load_params()
        except Exception:
            # ansible-core raises a plain Exception here, whose traceback could quote the arguments.
            _fail("could not read the module's arguments")
        if not isinstance(self.params, dict):
            _fail("could not read the module's arguments")
        self.arguments = {}
        for name in list(self.params):
            if not name.startswith("_ansible_"):
                self.arguments[name] = self.params.pop(name)
        # AnsibleModule would otherwise report the required options as missing.
        for name, option in self.argument_spec.items():
            if option.get("required"):
                self.params[name] = ""


def _fail(message: str) -> NoReturn:
    sys.stdout.write(json.dumps({"failed": True, "changed": False, "msg": message}))
    raise SystemExit(1)


def _execute(task_class: type[Task], request: Request) -> Response:
    if request.undo_first:
        arguments = {**request.arguments, "trial_apply": False}
        check = task_class(replace(request, check_mode=True, diff=False, arguments=arguments))
        check.run()
        if failure := check.journal.signals.failure:
            return Response(describe_failure(failure, check.journal.redactor))
        if scripts := [script for script in check.journal.scripts if script.undo_checksum is not None]:
            return Response({"changed": False}, Output(unsaved_undo=scripts))
        check.journal.signals.restore()
    return task_class(request).run()


def run_module(task_class: type[Task]) -> None:
    """Execute the request from the action plugin, print the result, and exit."""
    tune_garbage_collector()
    if not os.access(".", os.R_OK):
        # After become, this is often the SSH user's home. AnsibleModule would create a directory instead, and warn.
        os.chdir("/")
    module = _Module(argument_spec=to_argument_spec(task_class.SPEC), supports_check_mode=True)
    if REQUEST_ARGUMENT not in module.arguments:
        _fail("this module must be called through its action plugin")
    request = Request.from_module_arguments(module.arguments)
    if module.check_mode:
        request = replace(request, check_mode=True)
    # Mitogen runs later tasks in this process, and the programs that they start would inherit ignored signals.
    with restoring_handlers():
        result = _execute(task_class, request).to_module_result()
        for warning in result.pop("warnings", ()):
            module.warn(warning)
        try:
            module.exit_json(**result)
        finally:
            # Once the handlers are restored, a signal would discard a result that is still in the buffer.
            sys.stdout.flush()
