# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Run the collection's modules against a test's database."""

from __future__ import annotations

import subprocess
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any, TypeAlias

import yaml
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.error_codes import ERROR_CODES
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.manifest.spec import SECTIONS

from tests.support.harness.advice import check_advice, list_declared_groups
from tests.support.harness.catalog import Catalog
from tests.support.harness.cluster import Cluster
from tests.support.harness.invariants import check_common_shape, check_shape
from tests.support.harness.results import Result, parse
from tests.support.harness.runners import MODULE, Runner, module_environment
from tests.support.module_program import Patch
from tests.support.task_program import LOCAL
from tests.support.unit.arguments import as_task_arguments, build_internal_arguments

#: Sections, as a dict or as YAML, or the paths of files.
Manifest: TypeAlias = "dict[str, Any] | str | list[str]"


def get_module(arguments: dict[str, Any]) -> str:
    """Return the name of the module that the result of `TaskDatabase.build_arguments` is for."""
    return str(arguments["ANSIBLE_MODULE_ARGS"]["_ansible_module_name"]).rpartition(".")[2]


class TaskDatabase(Catalog):
    """A database with methods that run a task once.

    Attributes:
        runner: Starts the modules.
    """

    def __init__(self, cluster: Cluster, runner: Runner) -> None:
        super().__init__(cluster)
        self.runner = runner
        self._processes: list[subprocess.Popen[str]] = []

    def close(self) -> None:
        """Kill the modules that are still running, then drop the database."""
        for process in self._processes:
            if process.poll() is None:
                process.kill()
                process.wait()
        super().close()

    def build_arguments(
        self,
        manifest: Manifest | None = None,
        *,
        check: bool = False,
        diff: bool = False,
        verbosity: int = 0,
        remote_tmp: str = "~/.ansible/tmp",
        approve: bool | str = False,
        local: bool = False,
        **options: Any,
    ) -> dict[str, Any]:
        """Return the arguments that Ansible would pass to the module. Options set to None are left out.

        ``approve``: the digest of the approved plan. True makes a plan first and approves it. It can stand in the
        manifest, too, and so can other options. ``local``: run as the controller's worker does, instead of as a module.
        A dict with the key ``module`` holds the options of that module.
        """
        if isinstance(manifest, dict) and "module" in manifest:
            mode = {"check": check, "diff": diff, "verbosity": verbosity, "remote_tmp": remote_tmp, "local": local}
            return self.build_task_arguments(**{**mode, **options, **manifest})
        given = yaml.safe_load(manifest) if isinstance(manifest, str) else manifest
        if isinstance(given, list):
            given = {"manifest": given}
        if given is not None:
            given = {**given, **{name: options.pop(name) for name in [*options] if name in SECTIONS}}
            approved_in_manifest = given.pop("approve", False)
            approve = approve or approved_in_manifest
        if approve and not check:
            if approve is True:
                # Bypass any proxy that the test uses.
                direct = {name: options[name] for name in options if name not in ("login_unix_socket", "login_host")}
                approve = self.reconcile(given, check=True, **direct).get("plan_digest", "")
            options["plan"] = {name: {"digest": approve} for name in (options.get("login_db") or self.name, "@cluster")}
            options["pg_access_approve"] = [approve]
        values = {
            "login_unix_socket": self.server.socket_directory,
            "login_port": self.server.port,
            "login_user": "postgres",
            "login_db": self.name,
            **({} if given is None else as_task_arguments(given)),
            **options,
        }
        if local:
            values[LOCAL] = True
        return {
            "ANSIBLE_MODULE_ARGS": {
                **{key: value for key, value in values.items() if value is not None},
                "_ansible_check_mode": check,
                "_ansible_diff": diff,
                "_ansible_module_name": f"pg_access.reconcile.{MODULE}",
                "_ansible_no_log": False,
                "_ansible_debug": False,
                "_ansible_verbosity": verbosity,
                # In recent releases of ansible-core, the result includes the invocation only on request, as with -vvv.
                **build_internal_arguments(inject_invocation=verbosity >= 3),
                "_ansible_keep_remote_files": False,
                "_ansible_remote_tmp": remote_tmp,
                "_ansible_syslog_facility": "LOG_USER",
                "_ansible_shell_executable": "/bin/sh",
                "_ansible_version": "2.0",
            }
        }

    def run_module(
        self,
        manifest: Manifest | None = None,
        *,
        process: bool = False,
        environment: dict[str, str] | None = None,
        blocked: tuple[str, ...] = (),
        prelude: Patch | None = None,
        patch: Patch | None = None,
        timeout: float = 60,
        started: Callable[[int], object] | None = None,
        **options: Any,
    ) -> tuple[str, str, int]:
        """Run the module once and return standard output, standard error and exit code.

        ``process`` runs it as a program of its own. Libraries in ``blocked`` are missing. ``prelude``: see
        `Runner.start_process`. ``patch`` runs after the module is imported, for this run only.
        ``started`` is called with the process ID.
        """
        arguments = self.build_arguments(manifest, **options)
        variables = module_environment(**(environment or {}))
        if process or blocked or prelude:
            program = self.runner.start_process(arguments, variables, get_module(arguments), blocked, prelude)
            self._processes.append(program)
            if started is not None:
                started(program.pid)
            stdout, stderr = program.communicate(timeout=timeout)
            return stdout, stderr, program.returncode
        return self.runner.run_forked(arguments, variables, get_module(arguments), timeout, patch, started)

    def reconcile(
        self,
        manifest: Manifest | None = None,
        *,
        check: bool = False,
        diff: bool = False,
        **options: Any,
    ) -> Result:
        """Run the module once and return its result. Takes the options of `run_module` and of the module."""
        result = parse(*self.run_module(manifest, check=check, diff=diff, **options))
        if isinstance(manifest, dict) and "module" in manifest:
            check_common_shape(result)
        else:
            check_shape(result, check=check, diff=diff)
        self._check_advice(result, manifest, options)
        return result

    def _check_advice(self, result: Result, manifest: Manifest | None, options: dict[str, Any]) -> None:
        admin = options.get("session_role") or options.get("plan_for") or options.get("login_user") or "postgres"
        declared = ""
        admin_groups = set()
        if "suggested_sql" in result:
            parts = manifest if isinstance(manifest, list) else []
            files = [Path(part).read_bytes() for part in parts if not isinstance(part, dict)]
            declared = str([manifest, files, options])
            if isinstance(manifest, dict):
                admin_groups = list_declared_groups(manifest, admin)
        check_advice(self, result, admin, declared, admin_groups)

    def run_export(
        self, *, environment: dict[str, str] | None = None, patch: Patch | None = None, **options: Any
    ) -> Result:
        """Run pg_role_export once."""
        arguments = self.build_arguments(None, **options)
        arguments["ANSIBLE_MODULE_ARGS"]["_ansible_module_name"] = "pg_access.reconcile.pg_role_export"
        variables = module_environment(**(environment or {}))
        result = parse(*self.runner.run_forked(arguments, variables, "pg_role_export", 60, patch))
        if result.failed:
            assert result.get("msg"), result
            assert result.error_code in ERROR_CODES, result
        return result

    def run_task(
        self,
        module: str,
        manifest: Manifest | None = None,
        *,
        environment: dict[str, str] | None = None,
        patch: Patch | None = None,
        **options: Any,
    ) -> Result:
        """Run one of the modules that have no plan to approve, and check what all of their results have in common."""
        arguments = self.build_task_arguments(module, manifest, **options)
        variables = module_environment(**(environment or {}))
        result = parse(*self.runner.run_forked(arguments, variables, module, 60, patch))
        check_common_shape(result)
        self._check_advice(result, manifest, options)
        return result

    def build_task_arguments(self, module: str, manifest: Manifest | None = None, **options: Any) -> dict[str, Any]:
        """Return the arguments for a module. Unlike in `build_arguments`, ``roles`` is an option and not a section."""
        roles = options.pop("roles", None)
        arguments = self.build_arguments(manifest, **options)
        arguments["ANSIBLE_MODULE_ARGS"]["_ansible_module_name"] = f"pg_access.reconcile.{module}"
        if roles is not None:
            arguments["ANSIBLE_MODULE_ARGS"]["roles"] = roles
        return arguments

    def access_info(self, manifest: Manifest | None = None, **options: Any) -> Result:
        """Run pg_access_info once."""
        return self.run_task("pg_access_info", manifest, **options)

    def temporary_access(self, manifest: Manifest | None = None, **options: Any) -> Result:
        """Run pg_temporary_access once."""
        return self.run_task("pg_temporary_access", manifest, **options)

    def start_reconcile(
        self, manifest: Manifest | None = None, *, check: bool = False, patch: Patch | None = None, **options: Any
    ) -> Background:
        """Start the module without waiting for it."""
        arguments = self.build_arguments(manifest, check=check, **options)
        program = self.runner.start_process(arguments, module_environment(), get_module(arguments), (), patch)
        self._processes.append(program)
        return Background(program)


class Background:
    """A module that runs in the background."""

    def __init__(self, program: subprocess.Popen[str]) -> None:
        self.program = program

    def running(self) -> bool:
        return self.program.poll() is None

    def wait_for(self, db: Catalog, query: str, seconds: float = 8) -> int:
        """Wait until the query returns a row, and return its first value as a number."""
        deadline = time.monotonic() + seconds
        while time.monotonic() < deadline:
            rows = db.query(query)
            if rows:
                return int(rows[0][0])
            assert self.running(), f"it did not wait: {self.result()}"
            time.sleep(0.02)
        raise AssertionError("nobody waits")

    def result(self, timeout: float = 60) -> Result:
        stdout, stderr = self.program.communicate(timeout=timeout)
        return parse(stdout, stderr, self.program.returncode)
