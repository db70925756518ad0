# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""The controller's part of ``pg_access_info``."""

from __future__ import annotations

from collections.abc import Mapping

from ...module_utils._engine.model.policy import Policy
from ...module_utils._engine.tasks.specs.access_info import ACCESS_INFO_OPTIONS
from .._loading.compile import compile_cluster, compile_policy
from .task import ControllerTask


class AccessInfoController(ControllerTask):
    """Compiles the optional manifest."""

    SPEC = ACCESS_INFO_OPTIONS
    TASK = "access_info.AccessInfoTask"

    def compile_manifests(self) -> Mapping[str, Policy]:
        databases = self.params["databases"]
        if isinstance(databases, list) and all(isinstance(name, str) for name in databases):
            databases = {name: {} for name in databases}
        if databases is not None:
            return compile_cluster({**self.params, "databases": databases}, self.secrets)
        if self.params["manifest"] is None:
            return {"": Policy()}
        return {"": compile_policy(self.params, self.secrets)}
