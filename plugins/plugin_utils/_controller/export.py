# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""The controller's part of ``pg_role_export``."""

from __future__ import annotations

import os
from typing import Any

from ...module_utils._engine.common.failure import Failure, as_failure
from ...module_utils._engine.common.findings import Finding
from ...module_utils._engine.common.patterns import is_pattern, matches_any
from ...module_utils._engine.common.text_checks import is_evaluated
from ...module_utils._engine.db.errors import errors_as_failures
from ...module_utils._engine.tasks.protocol import Response
from ...module_utils._engine.tasks.specs.export import EXPORT_OPTIONS
from .._rendering.export import write_export
from .._rendering.files import escape_file_name, expand_database
from .task import ControllerTask


class ExportController(ControllerTask):
    """Validates the patterns, and writes the exported manifest to ``dest``."""

    SPEC = EXPORT_OPTIONS
    TASK = "export.ExportTask"

    def check_params(self) -> list[Finding]:
        problems = []
        for index, pattern in enumerate(self.params["ignore_roles"] or ()):
            # The manifest repeats these patterns, and a playbook may have read them from a database.
            if is_evaluated(pattern):
                message = "would be evaluated as a template"
                hint = "Write [{] for { and [#] for #."
                problems.append(Finding(path=f"ignore_roles[{index}]", message=message, hint=hint))
        return problems

    def render(self, response: Response) -> dict[str, Any]:
        result = response.result
        if result.get("failed") or not self.params["dest"]:
            return result
        invocation = self.invocation
        try:
            with errors_as_failures():
                path = expand_database(self.params["dest"], self._get_database(result))
                self._claim(path, result["server"]["database"])
                files = self._list_files(result, path) if self.params["databases"] else {path: result["yaml"]}
                return write_export(result, path, files, check_mode=invocation.check_mode, diff=invocation.diff)
        except Failure as failure:
            return self.fail(failure)

    def _list_files(self, result: dict[str, Any], directory: str) -> dict[str, str]:
        """Return the content of a cluster's files by path."""
        files = {os.path.join(directory, "cluster.yml"): result["yaml"]}
        for name, exported in result["databases"].items():
            # A managed host supplies the names, and a file that is named like a pattern would apply to other databases.
            selected = matches_any(name, self.params["databases"]) and not matches_any(
                name, self.params["exclude_databases"] or ()
            )
            if is_pattern(name) or not selected:
                raise as_failure([Finding(path="dest", message="the module returned a database that was not selected")])
            files[os.path.join(directory, "databases", f"{escape_file_name(name)}.yml")] = exported["yaml"]
        return files

    def _claim(self, path: str, database: str) -> None:
        """Raise Failure if another host, server or database has exported to this file in the same playbook run."""
        if self.invocation.number_server(os.path.realpath(path), database) > 1:
            message = f'file "{path}" is already the destination of another export in this run'
            hint = "Include the inventory host or the loop item in dest."
            raise as_failure([Finding(path="dest", message=message, hint=hint)])

    def _get_database(self, result: dict[str, Any]) -> str:
        """Return the name that the task gives its database, if any, so that a host cannot choose the file."""
        connect_params = self.params["connect_params"] or {}
        return str(connect_params.get("dbname") or self.params["login_db"] or result["server"]["database"])
