# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Read the planner's input from a server, without running a task."""

from __future__ import annotations

from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.driver import Connection
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.options import Options
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.policy import Policy
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.planner.diff.schema_patterns import (
    expand_schema_patterns,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.reconcile.inspect.objects import (
    Inspection,
    inspect_objects,
    read_roles,
)


def inspect_policy(connection: Connection, policy: Policy, options: Options) -> Inspection:
    """Inspect the database for a policy that involves neither expiries nor directory users."""
    snapshot = read_roles(connection, policy, options)
    return inspect_objects(connection, expand_schema_patterns(policy, snapshot), snapshot, options)
