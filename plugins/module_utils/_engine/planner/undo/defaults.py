# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Undo changes to default privileges."""

from __future__ import annotations

from ...common.grouping import select
from ...model.acl import drop_roles, find_missing
from ...model.changes import Change, CreateSchema, GrantDefault, Plan, RevokeDefault
from ...model.prediction.defaults import change_layers, read_layers
from ...model.prediction.retirements import RetiringRoles
from ...model.snapshot import Snapshot
from ..diff.privileges.acl_changes import group_by_grantee


def restore_defaults(plan: Plan, before: Snapshot) -> list[Change]:
    """Return the changes that restore the default privileges in ``before``, except in new schemas."""
    created_schemas = {change.name for change in select(plan.changes, CreateSchema)}
    dropped = RetiringRoles.from_changes(plan.changes).roles
    planned = []
    roles = {}  # The snapshot lacks the roles that the plan creates.
    for change in plan.changes:
        if isinstance(change, (GrantDefault, RevokeDefault)):
            planned.append(change)
            roles[change.owner.oid] = change.owner
            roles[change.grantee.oid] = change.grantee

    changes: list[Change] = []
    layers = change_layers(read_layers(before), planned, before.server.version)
    for (owner, schema, kind), (old_entries, new_entries) in layers.items():
        if schema in created_schemas or owner in dropped:
            continue
        original = drop_roles(old_entries, dropped)
        current = drop_roles(new_entries, dropped)
        for grantee, privileges, grantable in group_by_grantee(find_missing(original, current)):
            changes.append(GrantDefault(roles[owner], schema, kind, roles[grantee], privileges, grantable))
        # An entry that existed before has gained only its grant option.
        surplus = {entry: entry in original for entry in find_missing(current, original)}
        for grantee, privileges, option_only in group_by_grantee(surplus):
            changes.append(RevokeDefault(roles[owner], schema, kind, roles[grantee], privileges, option_only))
    return changes
