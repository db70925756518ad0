# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The action plugin of ``pg_temporary_access``."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from ansible_collections.pg_access.reconcile.plugins.plugin_utils._action import CollectionAction
from ansible_collections.pg_access.reconcile.plugins.plugin_utils._awx_identity import add_awx_identities
from ansible_collections.pg_access.reconcile.plugins.plugin_utils._controller.temporary_access import (
    TemporaryAccessController,
)


class ActionModule(CollectionAction):
    """Grants or revokes a temporary membership. In AWX, the job determines the requester and the approver."""

    CONTROLLER = TemporaryAccessController

    def prepare_arguments(self, arguments: dict[str, Any], variables: Mapping[str, Any], host: str) -> dict[str, Any]:
        if arguments.get("state") == "absent":
            # A missing or unreadable manifest must not prevent a revocation.
            arguments.pop("manifest", None)
        if "awx_job_id" in variables:
            return add_awx_identities(arguments, check_mode=self.check_mode)
        return arguments
