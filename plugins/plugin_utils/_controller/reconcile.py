# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""The controller's part of ``pg_role_reconcile``."""

from __future__ import annotations

import os
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from dataclasses import replace
from typing import Any

from ...module_utils._engine.common.failure import Failure
from ...module_utils._engine.common.findings import Finding
from ...module_utils._engine.common.formatting import describe_value
from ...module_utils._engine.db.errors import errors_as_failures
from ...module_utils._engine.model.policy import Policy
from ...module_utils._engine.tasks.arguments import read_fingerprint_key
from ...module_utils._engine.tasks.failures import add_findings
from ...module_utils._engine.tasks.protocol import Output, Request, Response
from ...module_utils._engine.tasks.specs.reconcile import RECONCILE_OPTIONS
from .._loading.compile import compile_policies, compile_policy
from .._rendering.output_directory import OutputDirectory
from .plans import DIGEST, number_name
from .task import ControllerTask, Executor, Invocation
from .undo_handshake import apply_with_undo_scripts

#: The private argument with which the drift check leaves the scripts in ``output_dir`` alone. Only check mode obeys it.
_REPORTS_ONLY_ARGUMENT = "_reports_only"

#: The private argument with which ``ldap_sync`` says that the last item of ``manifest`` is its directory.
_SYNC_ARGUMENT = "_sync"


class ReconcileController(ControllerTask):
    """Compiles the manifests, and writes the scripts and reports to ``output_dir``."""

    SPEC = RECONCILE_OPTIONS
    TASK = "reconcile.ReconcileTask"

    _directory: OutputDirectory | None = None

    def __init__(self, invocation: Invocation) -> None:
        super().__init__(invocation)
        self._reports_only = bool(self.arguments.pop(_REPORTS_ONLY_ARGUMENT, False)) and invocation.check_mode
        self._is_sync = bool(self.arguments.pop(_SYNC_ARGUMENT, False))

    def check_params(self) -> list[Finding]:
        params = self.params
        _key, problems = read_fingerprint_key(params["fingerprint_key"], {})
        plan = params["plan"]
        if not (plan is None or isinstance(plan, Mapping) or DIGEST.fullmatch(str(plan))):
            message = f"must be a path, a complete digest or a dict, not {describe_value(plan)}"
            problems.append(Finding(path="plan", message=message))
        return problems

    def compile_manifests(self) -> Mapping[str, Policy]:
        has_manifest = "manifest" in self.arguments or "databases" in self.arguments
        if not has_manifest and self.params["reconciliation_mode"] == "expired_only":
            return compile_policies({**self.arguments, "manifest": {}}, self.secrets)
        return compile_policies(self.arguments, self.secrets)

    def complete_request(self, request: Request) -> Request:
        if self._is_sync and self.params["plan"] is None:
            request = replace(request, directory=compile_policy({"manifest": self.arguments["manifest"][-1:]}))
        if not self.params["output_dir"]:
            return request
        try:
            self._directory = OutputDirectory.create(self.params["output_dir"], self.invocation.host)
        except Failure as failure:
            if request.check_mode:
                raise
            # A full or read-only disk on the controller must not prolong expired access.
            return replace(request, output_error=failure.problems[0].message)
        return replace(request, report=True)

    def execute(self, request: Request, executor: Executor) -> Response:
        if self._directory is None or request.check_mode:
            return executor.execute(request)
        if executor.is_local:
            return executor.execute(request, self._directory.path)
        return apply_with_undo_scripts(request, executor, self._directory)

    def render(self, response: Response) -> dict[str, Any]:
        result = response.result
        if self._directory is None or response.output is None:
            return result
        failures = self._write_output(result, response.output, self._directory)
        committed = result["changed"] and not self.invocation.check_mode
        if failures and not (committed or result.get("failed")):
            return self.fail(failures[0])
        # The result must still report what was applied, or why the task failed in the first place.
        for failure in failures:
            self._warn_in(result, failure.message)
        return result

    def _write_output(self, result: dict[str, Any], output: Output, directory: OutputDirectory) -> list[Failure]:
        """Write every file that can be written, and return the failures of the others."""
        from .._rendering.reports import write_reports

        failures: list[Failure] = []
        scripts = () if self._reports_only else output.scripts
        # The name of an undo script is unique already, because it includes the plan digest.
        for script in [each for each in scripts if each.undo_checksum is not None]:
            with _collecting(failures):
                directory.write_script(script)
        if not failures:
            # The undo script of every plan that may have been committed is now on disk, so any other one is obsolete.
            with _collecting(failures):
                directory.discard_provisional(output.scripts)
        for script in [each for each in scripts if each.undo_checksum is None]:
            with _collecting(failures):
                directory.write_script(replace(script, database=self._name_files(script.database, directory)))
        for report in output.reports:
            with _collecting(failures):
                name = self._name_files(report.database, directory)
                written = write_reports(directory.path, name, report.unpack(), self.invocation.host)
                for warning in written.warnings:
                    self._warn_in(result, warning, report.address)
                failures += written.bugs
        return failures

    def _name_files(self, database: str, directory: OutputDirectory) -> str:
        """Return the name of a database's files, with a number if another server's database has the same name."""
        number = self.invocation.number_server(os.path.join(directory.path, database), database)
        return number_name(database, number)

    def _warn_in(self, result: dict[str, Any], text: str, address: str | None = None) -> None:
        finding = replace(Finding.warning("file_error", text), address=address)
        add_findings(result, [finding], self.redactor, self.invocation.label)


@contextmanager
def _collecting(failures: list[Failure]) -> Iterator[None]:
    """Add the block's error to the list instead of raising it."""
    try:
        with errors_as_failures():
            yield
    except Failure as failure:
        failures.append(failure)
