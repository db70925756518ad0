# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""The two ways to execute a request: with the task's module, or in the local worker."""

from __future__ import annotations

import json
import os
import select
import subprocess
import sys
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path
from typing import Any

from ansible.errors import AnsibleActionFail
from ansible.plugins.action import ActionBase

from ..module_utils._engine.tasks.protocol import Request, Response
from ._progress import send_status

_COLLECTION = Path(__file__).absolute().parents[2]
_WORKER = Path(__file__).absolute().with_name("_worker.py")

#: The facts that a module may set: our own, and the one that Ansible adds after looking for the host's Python.
_FACTS = ("pg_role_reconcile", "discovered_interpreter_python")


class ModuleExecutor:
    """Executes requests with the task's module, over the task's connection."""

    is_local = False

    def __init__(self, action: ActionBase, variables: dict[str, Any]) -> None:
        self._action = action
        self._variables = variables

    def execute(self, request: Request, undo_directory: str | None = None) -> Response:
        action = self._action
        wrap_async = bool(action._task.async_val) and not action._connection.has_native_async
        arguments = request.to_module_arguments()
        # A local connection starts the module in the playbook's directory, which can be inside this collection. A path
        # such as PGSSLROOTCERT=ca.pem must mean the same in every playbook, and in the local worker.
        playbook_directory = action._loader.get_basedir()
        if action._connection.transport == "local":
            action._loader.set_basedir(os.getcwd())
        try:
            result = action._execute_module(module_args=arguments, task_vars=self._variables, wrap_async=wrap_async)
        finally:
            action._loader.set_basedir(playbook_directory)
        return Response.from_module_result(_keep_only_data(result))


def _keep_only_data(result: Mapping[str, Any]) -> dict[str, Any]:
    """Return a host's result without the keys that Ansible acts on, such as ``ansible_stats`` for AWX's artifacts."""
    data = {key: value for key, value in result.items() if not key.startswith("ansible_") or key == "ansible_job_id"}
    facts = {name: value for name, value in result.get("ansible_facts", {}).items() if name in _FACTS}
    if facts:
        data["ansible_facts"] = facts
    return data


class WorkerExecutor:
    """Executes one request in a subprocess on the controller.

    This skips packaging the module, which takes longer than most runs. A crash in libpq ends only the subprocess.
    """

    is_local = True

    def __init__(self, task: str, environment: Mapping[str, str], status_pipe: int) -> None:
        """Start the worker, so that it imports the engine while the manifest is compiled."""
        self._status_pipe = status_pipe
        # Relative entries would import from the current directory.
        python_path = filter(os.path.isabs, environment.get("PYTHONPATH", "").split(os.pathsep))
        self._worker = subprocess.Popen(
            [sys.executable, str(_WORKER), str(_COLLECTION), task],
            env={**environment, "PYTHONPATH": os.pathsep.join(python_path)},
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            pass_fds=[status_pipe],
        )
        self._has_request = False

    def close(self) -> None:
        """End the worker if it has not received a request."""
        if not self._has_request:
            with self._worker:
                self._worker.kill()

    def execute(self, request: Request, undo_directory: str | None = None) -> Response:
        message = {
            "arguments": request.to_module_arguments(),
            "undo_directory": undo_directory,
            "status_pipe": self._status_pipe,
        }
        self._has_request = True
        with self._worker as worker:
            answer = _converse(worker, json.dumps(message))
        send_status(self._status_pipe, "writing the result")
        if not answer:
            raise AnsibleActionFail(
                f"the worker process exited with status {worker.returncode} and no result\n"
                "Hint: Plan again to see whether the changes were applied."
            )
        return Response.from_module_result(json.loads(answer))


def _converse(worker: Any, message: str) -> bytes:
    """Send a line to the worker, and return its output. Standard input stays open for as long as Ansible is running."""
    parent = os.getppid()
    # If the worker has failed to start, the caller reports its exit status.
    with suppress(BrokenPipeError):
        worker.stdin.write(message.encode() + b"\n")
        worker.stdin.flush()
    while not select.select([worker.stdout], [], [], 1)[0]:
        # If Ansible is killed, this process is adopted by another parent. Closing the pipe makes the worker roll back.
        if os.getppid() != parent:
            worker.stdin.close()
            break
    return bytes(worker.stdout.read())
