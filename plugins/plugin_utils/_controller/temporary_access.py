# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""The controller's part of ``pg_temporary_access``."""

from __future__ import annotations

from collections.abc import Mapping

from ...module_utils._engine.common.durations import parse_duration
from ...module_utils._engine.common.findings import Finding
from ...module_utils._engine.model.parts import CLUSTER
from ...module_utils._engine.model.policy import Policy
from ...module_utils._engine.tasks.specs.temporary_access import TEMPORARY_ACCESS_OPTIONS
from .._loading.compile import compile_cluster, compile_policy
from .task import ControllerTask

#: The options that a grant requires, each with the hint for when it is missing.
_REQUIRED_FOR_GRANT = {
    "manifest": "Name the manifest that allows temporary access to the group.",
    "duration": "Set it to a value such as 30m, 2h or 7d.",
    "reason": "State why the access is needed, for example with a ticket number.",
}


class TemporaryAccessController(ControllerTask):
    """Validates a request, and compiles the manifest that has to allow it."""

    SPEC = TEMPORARY_ACCESS_OPTIONS
    TASK = "temporary_access.TemporaryAccessTask"

    def check_params(self) -> list[Finding]:
        if not self._is_grant():
            return []
        problems = []
        for name, hint in _REQUIRED_FOR_GRANT.items():
            is_optional = name == "manifest" and "databases" in self.arguments
            if not is_optional and not str(self.arguments.get(name, "")).strip():
                problems.append(Finding(path=name, message='is required if state is "present"', hint=hint))

        duration = self.params["duration"]
        if duration is not None and str(duration).strip():
            try:
                parse_duration(str(duration))
            except ValueError as error:
                problems.append(Finding(path="duration", message=str(error)))
        return problems

    def compile_manifests(self) -> Mapping[str, Policy]:
        # An error in the manifest must not prevent a revocation.
        if self.params["databases"] is not None:
            return compile_cluster(self.params, self.secrets) if self._is_grant() else {CLUSTER: Policy()}
        if not self._is_grant() or self.params["manifest"] is None:
            return {"": Policy()}
        return {"": compile_policy(self.params, self.secrets)}

    def _is_grant(self) -> bool:
        # Unlike params, the arguments do not replace an invalid state with the default.
        return bool(self.arguments.get("state", "present") == "present")
