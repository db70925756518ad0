# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Run all three steps of a task without ``ansible-playbook``, and print the result as a module would.

By default, the step that talks to PostgreSQL is the real module, with JSON in both directions. It runs in this
process, so that patches and signals reach it.
"""

from __future__ import annotations

import contextlib
import importlib
import io
import json
import os
import subprocess
import sys
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

from ansible.module_utils import basic
from ansible.module_utils.common import warnings as ansible_warnings
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.db.signals import restoring_handlers
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.tasks import protocol
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.tasks.protocol import Request, Response
from ansible_collections.pg_access.reconcile.plugins.plugin_utils._controller.access_info import AccessInfoController
from ansible_collections.pg_access.reconcile.plugins.plugin_utils._controller.export import ExportController
from ansible_collections.pg_access.reconcile.plugins.plugin_utils._controller.reconcile import ReconcileController
from ansible_collections.pg_access.reconcile.plugins.plugin_utils._controller.task import (
    ControllerTask,
    Executor,
    Invocation,
)
from ansible_collections.pg_access.reconcile.plugins.plugin_utils._controller.temporary_access import (
    TemporaryAccessController,
)
from ansible_collections.pg_access.reconcile.plugins.plugin_utils._rendering.output_directory import OutputDirectory
from ansible_collections.pg_access.reconcile.tests.support.unit.arguments import read_files

COLLECTION = "ansible_collections.pg_access.reconcile"

#: Importing the action plugins would make Ansible print a module's warnings instead of returning them.
CONTROLLERS: dict[str, type[ControllerTask]] = {
    "pg_role_export": ExportController,
    "pg_role_reconcile": ReconcileController,
    "pg_access_info": AccessInfoController,
    "pg_temporary_access": TemporaryAccessController,
}

#: The inventory host of these tasks, and therefore the subdirectory of ``output_dir``.
HOST = "localhost"

#: The argument that selects ``LocalExecutor``. The harness sets it for ``local=True``.
LOCAL = "_test_local"


def run_task(module: str, module_arguments: Mapping[str, Any], blocked_libraries: Sequence[str] = ()) -> dict[str, Any]:
    """Run a task, and return its result.

    Args:
        module: The name of the module.
        module_arguments: The task's options, and the ``_ansible_*`` values that Ansible adds.
        blocked_libraries: If there are any, the module runs in a process of its own that cannot import them.
    """
    controller = CONTROLLERS[module]
    internal = {name: value for name, value in module_arguments.items() if name.startswith("_ansible_")}
    arguments = read_files({name: value for name, value in module_arguments.items() if name not in internal})

    executor: Executor = ModuleExecutor(module, internal, blocked_libraries)
    if arguments.pop(LOCAL, False):
        executor = LocalExecutor(controller.TASK)
    check_mode = internal.get("_ansible_check_mode", False)
    approved = tuple(arguments.pop("pg_access_approve", ()))
    in_workflow = arguments.pop("pg_access_workflow", False)
    diff = internal.get("_ansible_diff", False)
    invocation = Invocation(
        arguments, check_mode, diff, HOST, dict(os.environ), in_workflow=in_workflow, approved_digests=approved
    )
    result: dict[str, Any] = controller(invocation).run(executor)
    return result


class ModuleExecutor:
    """Executes requests as a managed host does."""

    is_local = False

    def __init__(self, module: str, internal: Mapping[str, Any], blocked_libraries: Sequence[str]) -> None:
        self._module = module
        self._internal = internal
        self._blocked_libraries = blocked_libraries

    def execute(self, request: Request, undo_directory: str | None = None) -> Response:
        payload = json.dumps({"ANSIBLE_MODULE_ARGS": {**request.to_module_arguments(), **self._internal}})
        if self._blocked_libraries:
            command = [sys.executable, str(Path(__file__).with_name("host_program.py")), self._module]
            process = subprocess.run(
                [*command, *self._blocked_libraries], input=payload, stdout=subprocess.PIPE, text=True, check=False
            )
            output = process.stdout
        else:
            output = self._run_here(payload)
        result = json.loads(output)
        result["warnings"] = [_get_warning_text(warning) for warning in result.get("warnings", ())]
        return Response.from_module_result(result)

    def _run_here(self, payload: str) -> str:
        basic._ANSIBLE_ARGS = payload.encode()
        basic._ANSIBLE_PROFILE = "legacy"  # Required since ansible-core 2.19, and ignored before.
        ansible_warnings._global_warnings.clear()
        module = importlib.import_module(f"{COLLECTION}.plugins.modules.{self._module}")
        with contextlib.redirect_stdout(io.StringIO()) as output, contextlib.suppress(SystemExit):
            module.main()
        return output.getvalue()


class LocalExecutor:
    """Executes requests as the controller's worker does."""

    is_local = True

    def __init__(self, task: str) -> None:
        module_name, class_name = task.split(".")
        self._task_class = getattr(importlib.import_module(f"{protocol.__package__}.{module_name}"), class_name)

    def execute(self, request: Request, undo_directory: str | None = None) -> Response:
        undo_log = None if undo_directory is None else OutputDirectory(undo_directory)
        request = Request.from_module_arguments(request.to_module_arguments())
        with restoring_handlers():
            response = self._task_class(request, undo_log).run()
        return Response.from_module_result(json.loads(json.dumps(response.to_module_result())))


def _get_warning_text(warning: Any) -> str:
    """Return the text of a warning, which ansible-core 2.19 and later wrap in dictionaries."""
    while isinstance(warning, dict):
        warning = warning.get("event") or warning.get("msg") or warning.get("message") or json.dumps(warning)
    return str(warning)
