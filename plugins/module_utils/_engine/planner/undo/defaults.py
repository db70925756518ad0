# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Undo changes of default privileges."""

from __future__ import annotations

from ...common.grouping import select
from ...model.acl import drop_roles, find_missing
from ...model.changes import Change, CreateSchema, GrantDefault, Plan, RevokeDefault
from ...model.snapshot import Snapshot
from ..diff.privileges.acl_changes import group_by_grantee
from ..diff.privileges.defaults import change_layers, read_layers
from ..diff.roles.retirements import Leaving


def restore_defaults(plan: Plan, before: Snapshot) -> list[Change]:
    """Return the changes that make the default privileges what they were before the plan."""
    created = {change.name for change in select(plan.changes, CreateSchema)}
    dropped = Leaving.of(plan.changes).roles
    made = [change for change in plan.changes if isinstance(change, (GrantDefault, RevokeDefault))]
    #: Roles by OID, because the plan may have created them.
    roles = {role.oid: role for change in made for role in (change.owner, change.grantee)}
    changes: list[Change] = []
    for (owner, schema, kind), entries in change_layers(read_layers(before), made, before.server.version).items():
        if schema in created or owner in dropped:
            continue
        layer = roles[owner], schema, kind
        was, now = (drop_roles(side, dropped) for side in entries)
        surplus = {entry: entry in was for entry in find_missing(now, was)}
        for grantee, privileges, option in group_by_grantee(find_missing(was, now)):
            changes.append(GrantDefault(*layer, roles[grantee], privileges, option))
        for grantee, privileges, option_only in group_by_grantee(surplus):
            changes.append(RevokeDefault(*layer, roles[grantee], privileges, option_only))
    return changes
