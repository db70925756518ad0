# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The action plugin of ``pg_access_info``."""

from __future__ import annotations

from ansible_collections.pg_access.reconcile.plugins.plugin_utils._action import CollectionAction
from ansible_collections.pg_access.reconcile.plugins.plugin_utils._controller.access_info import AccessInfoController


class ActionModule(CollectionAction):
    """Reports current access."""

    CONTROLLER = AccessInfoController
