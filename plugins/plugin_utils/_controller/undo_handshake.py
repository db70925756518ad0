# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Get the undo scripts onto the controller's disk before a module on another host commits their plans.

Because a module cannot call back to the controller, its first call returns the undo scripts, if the plan has any. The
controller saves them, and calls it again with their checksums. It refuses any plan whose undo script is not among them.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from ...module_utils._engine.common.failure import Failure
from ...module_utils._engine.common.findings import WARNING
from ...module_utils._engine.model.scripts import Script
from ...module_utils._engine.tasks.protocol import Request, Response
from .._rendering.output_directory import OutputDirectory
from .task import Executor

#: The maximum number of attempts to apply a plan that keeps changing.
MAX_ATTEMPTS = 3


def apply_with_undo_scripts(request: Request, executor: Executor, directory: OutputDirectory) -> Response:
    """Execute a request that applies a plan, after saving the plan's undo scripts.

    The apply is attempted even if check mode fails or a script cannot be saved, because it must revoke expired access
    in any case. It then fails before its main plan. A module that was killed or interrupted is not called again.

    Args:
        request: The request, which must not be in check mode.
        executor: Runs the module.
        directory: Where to save the scripts. The caller discards those that turn out to be unnecessary.

    Returns:
        The response of the last attempt, with the warnings of every attempt.
    """
    responses = [executor.execute(replace(request, undo_first=True))]
    for _attempt in range(MAX_ATTEMPTS):
        scripts = _list_scripts_for_retry(responses[-1])
        if not scripts:
            break
        try:
            for script in scripts:
                directory.write_provisionally(script)
        except Failure as failure:
            responses.append(executor.execute(replace(request, output_error=failure.message)))
            break
        responses.append(executor.execute(replace(request, saved_undo=directory.list_provisional_checksums())))
    return _merge_warnings(responses)


def _list_scripts_for_retry(response: Response) -> list[Script]:
    """Return the undo scripts to save before another attempt, or none if there must not be another."""
    if response.output is None or response.result.get("error_code") not in (None, "concurrent_update"):
        return []
    # Another attempt would not report what this one has committed, such as an expiry or a part of the plan.
    if response.result["changed"]:
        return []
    return [script for script in response.output.unsaved_undo if script.undo_checksum is not None]


def _merge_warnings(responses: Sequence[Response]) -> Response:
    """Return the last response with the warnings of all. Even a refused attempt can have terminated a session."""
    warnings = []
    for response in responses:
        for warning in response.result.get("warnings", ()):
            if warning not in warnings:
                warnings.append(warning)
    last = responses[-1]
    if not warnings:
        return last
    findings = list(last.result.get("findings", ()))
    for response in responses[:-1]:
        earlier = response.result.get("findings", ())
        findings += [item for item in earlier if item["severity"] == WARNING and item not in findings]
    return replace(last, result={**last.result, "warnings": warnings, "findings": findings})
