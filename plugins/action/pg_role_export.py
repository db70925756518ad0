# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The action plugin of ``pg_role_export``."""

from __future__ import annotations

from typing import Any

from ansible_collections.pg_access.reconcile.plugins.plugin_utils._action import CollectionAction
from ansible_collections.pg_access.reconcile.plugins.plugin_utils._controller.export import ExportController


class ActionModule(CollectionAction):
    """Exports a database's access as a manifest, and writes it to ``dest`` on the controller."""

    CONTROLLER = ExportController
    FILE_OPTIONS = ("dest",)

    def read_files(self, arguments: dict[str, Any]) -> None:
        """Read nothing. Here, ``databases`` has names instead of manifests."""
