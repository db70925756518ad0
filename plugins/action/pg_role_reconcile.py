# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Read the manifest's files, run the engine on the controller or on the host, and print the summary."""

from __future__ import annotations

import getpass
import importlib.util
import json
import os
import select
import subprocess
import sys
from pathlib import Path
from typing import Any

from ansible import constants
from ansible.errors import AnsibleActionFail
from ansible.plugins.action.normal import ActionModule as ModuleAction
from ansible.utils.display import Display
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.tasks.argument_secrets import (
    find_maskable_secrets,
)
from ansible_collections.pg_access.reconcile.plugins.plugin_utils import plans
from ansible_collections.pg_access.reconcile.plugins.plugin_utils._awx_identity import add_awx_identities
from ansible_collections.pg_access.reconcile.plugins.plugin_utils._loading.file_reader import load_manifest_files

try:
    from ansible.module_utils.secrets import register_secrets
except ImportError:  # before ansible-core 2.22, the controller hides nothing
    register_secrets = None

COLLECTION = Path(__file__).absolute().parents[2]
WORKER = COLLECTION / "plugins" / "plugin_utils" / "_worker.py"


def _build_worker_environment(task_environment: dict[str, Any]) -> dict[str, str]:
    """Return the worker's environment, without PYTHONPATH entries that are relative to the playbook directory."""
    environment = {**os.environ, **{name: str(value) for name, value in task_environment.items()}}
    entries = environment.get("PYTHONPATH", "").split(os.pathsep)
    environment["PYTHONPATH"] = os.pathsep.join(entry for entry in entries if os.path.isabs(entry))
    return environment


def _to_text(value: Any) -> str:
    """Return a value that JSON does not have: a date, or before ansible-core 2.19 a vaulted value."""
    return str(value.isoformat() if hasattr(value, "isoformat") else value)


def _name_inventory_host(result: dict[str, Any], host: str) -> None:
    """Begin the summary of each database with the inventory host, which the module does not know."""
    if host in constants.LOCALHOST:
        return
    databases = result.get("databases")
    for each in [result] if databases is None else databases.values():
        if each["summary"]:
            each["summary"] = [f"[{host}] {each['summary'][0]}", *each["summary"][1:]]
    if databases is not None:
        result["summary"] = [line for each in databases.values() for line in each["summary"]]


class ActionModule(ModuleAction):  # type: ignore[misc]
    """The tasks of both modules, see meta/runtime.yml."""

    def run(self, tmp: Any = None, task_vars: dict[str, Any] | None = None) -> dict[str, Any]:
        """Run the task."""
        variables = task_vars or {}
        host = str(variables.get("inventory_hostname", ""))
        options = dict(self._task.args)
        if "pg_access_plan" in variables and "export" not in self._task.action:
            # In AWX, the role awx_job_template sets it, so that no playbook can avoid the approval. If it is empty,
            # nothing is approved.
            options["plan"] = variables["pg_access_plan"] or {}
        if options.get("lend") and "awx_job_id" in variables:
            options["lend"] = add_awx_identities(options["lend"], check_mode=self._task.check_mode)
        self._task.args = self._read_files(options, host)
        reason = self._find_reason_for_module(variables)
        Display().v(f"The engine runs {f'as a module ({reason})' if reason else 'on the controller'}", host=host)
        result: dict[str, Any] = {}
        secrets: list[str] | None = None
        try:
            if reason:
                result = dict(super().run(tmp, task_vars))
            else:
                answer = self._run_process()
                result, secrets = answer["result"], answer["secrets"]
        finally:
            # Even if the module fails, because Ansible then prints an error.
            if register_secrets is not None:
                register_secrets(self._find_secrets(result) if secrets is None else secrets)
        if "summary" in result:
            self._finish(result, options.get("plan"), host)
        return result

    def _read_files(self, options: dict[str, Any], host: str) -> dict[str, Any]:
        """Return the options with the content of the files that they name."""

        def read(manifest: Any) -> Any:
            return load_manifest_files(manifest, self._loader, self._task.get_search_path())

        options = dict(options)
        if options.get("manifest") is not None:
            options["manifest"] = read(options["manifest"])
        if isinstance(options.get("databases"), dict):
            options["databases"] = {name: read(manifest) for name, manifest in options["databases"].items()}
        if options.get("output_dir"):
            options["output_dir"] = self._loader.path_dwim(options["output_dir"])
        if options.get("plan") is not None:
            if self._task.async_val and isinstance(options["plan"], str):
                raise AnsibleActionFail("A task with async cannot save a plan. Remove async, or the option plan.")
            options["plan"] = self._read_plan(options["plan"], host)
        return options

    def _read_plan(self, plan: Any, host: str) -> dict[str, Any]:
        if plan == "":
            raise AnsibleActionFail("plan is an empty path. Name a file, or remove the option.")
        try:
            if not isinstance(plan, str):
                return plans.find_plan(plan, host)
            path = self._loader.path_dwim(plan)
            plans.check_writable(path)
            return plans.read_plan(path, host)
        except (OSError, ValueError) as error:
            raise AnsibleActionFail(f"The option plan cannot be used: {error}") from None

    def _find_reason_for_module(self, task_vars: dict[str, Any]) -> str:
        """Return why the engine has to run as an ordinary module, or an empty text."""
        if self._task.async_val:
            return "async"
        if self._connection.transport != "local":
            return f"connection {self._connection.transport}"
        if self._connection.become and self.get_become_option("become_user") != getpass.getuser():
            return f"become_user {self.get_become_option('become_user')}"
        delegated = task_vars.get("ansible_delegated_vars", {}).get(self._task.delegate_to, task_vars)
        python = self._templar.template(delegated.get("ansible_python_interpreter") or "auto")
        if python.startswith("auto"):
            return "" if importlib.util.find_spec("psycopg") else "this Python has no psycopg"
        # Real paths are not enough: the Python of a virtual environment links to one that lacks its packages.
        known = [(os.path.dirname(path), os.path.realpath(path)) for path in (python, sys.executable)]
        return "" if known[0] == known[1] else f"interpreter {python}"

    def _run_process(self) -> dict[str, Any]:
        """Run the engine in a process of its own, and return its answer."""
        environment: dict[str, Any] = {}
        self._compute_environment_string(environment)
        request = {
            # With ansible-core 2.16, resolved_action is this plugin, whatever the module.
            "module": self._task.action.rpartition(".")[2],
            "arguments": self._task.args,
            "check_mode": self._task.check_mode,
            "diff": self._task.diff,
        }
        line = json.dumps(request, default=_to_text)
        parent = os.getppid()
        with subprocess.Popen(
            [sys.executable, WORKER, COLLECTION],
            cwd=self._loader.get_basedir(),
            env=_build_worker_environment(environment),
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
        ) as started:
            process: Any = started
            process.stdin.write(line.encode() + b"\n")
            process.stdin.flush()
            # If Ansible is killed, this worker lives on with another parent. A closed pipe makes the engine roll back.
            while not select.select([process.stdout], [], [], 1)[0]:
                if os.getppid() != parent:
                    process.stdin.close()
                    break
            answer = process.stdout.read()
        if not answer:
            message = f"The engine ended with {process.returncode}. Check whether the plan was applied."
            raise AnsibleActionFail(message)
        return dict(json.loads(answer))

    def _find_secrets(self, result: dict[str, Any]) -> list[str]:
        """Return the secrets in a module's arguments. Its result has none, because ``async`` keeps that in a file."""
        return list(find_maskable_secrets(self._task.args, result))

    def _finish(self, result: dict[str, Any], plan: Any, host: str) -> None:
        """Print the summary, and save the plan of a check run."""
        _name_inventory_host(result, host)
        if not self._task.no_log:
            Display().display("\n".join(result["summary"]))
            # Ansible shows a diff only if the task has changed something.
            for diff in result.get("diff", ()):
                if "suppressed" in diff:
                    Display().display(diff["suppressed"])
        is_export = "manifest" in result
        if is_export or (result.get("failed") and self._task.check_mode):
            return
        path = self._loader.path_dwim(plan) if isinstance(plan, str) else None
        task = os.path.basename(self._task.get_path())
        if self._task.check_mode:
            saved = plans.make_plans(result, task)
            # Ansible creates this directory for each run, and removes it afterward.
            run = plans.RunCounter(os.path.join(constants.DEFAULT_LOCAL_TMP, f"pg_access_plans-{os.getppid()}.json"))
            # AWX passes the artifact on to the later jobs of a workflow.
            artifact = {"pg_access_plan": plans.make_artifact(host, saved, run)}
            result["ansible_stats"] = {"data": artifact, "per_host": False, "aggregate": True}
            if path is not None:
                plans.save_plans(path, host, saved, run)
        elif path is not None and os.path.exists(path):
            # After a failure, the result has only the databases that were applied.
            plans.remove_plans(path, host, plans.make_plans(result, task))
