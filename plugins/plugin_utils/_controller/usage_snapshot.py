# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""The controller's part of ``pg_usage_snapshot``."""

from __future__ import annotations

from collections.abc import Mapping

from ...module_utils._engine.model.policy import Policy
from ...module_utils._engine.tasks.specs.usage_snapshot import USAGE_SNAPSHOT_OPTIONS
from .task import ControllerTask


class UsageSnapshotController(ControllerTask):
    """Validates the options. A usage snapshot involves no manifest."""

    SPEC = USAGE_SNAPSHOT_OPTIONS
    TASK = "usage_snapshot.UsageSnapshotTask"

    def compile_manifests(self) -> Mapping[str, Policy]:
        return {"": Policy()}
