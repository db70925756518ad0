# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""The guards for what a retirement does to objects: it can drop them, or let a view show more rows."""

from __future__ import annotations

from collections.abc import Collection, Sequence

from ...common.findings import Finding, join_names
from ...common.grouping import group_by, select
from ...model.changes import Change, DropOwned, ReassignOwned
from ...model.snapshot import Snapshot
from ...planner.checks.permissions.authority import Authority


def find_dropped_objects(changes: Sequence[Change], snapshot: Snapshot) -> list[Finding]:
    """Return a problem for each DROP OWNED that drops an object.

    A retirement is no consent to that: it may have been written for an earlier role of the same name.
    """
    guards = []
    for change in select(changes, DropOwned):
        objects = (*change.destroyed, *(f"policy {policy}" for policy in change.policies))
        if not objects:
            continue
        database = change.database or snapshot.server.database
        message = f'retiring role "{change.role.name}" drops objects in database "{database}": {join_names(objects)}'
        hint = "If they may be lost, approve the plan as check mode shows."
        if change.destroys_data:
            hint = f"To keep them, set reassign_owned_to, or remove the retirement. {hint}"
        role = change.role.name
        guards.append(
            Finding(path=change.source, role=role, objects=objects, message=message, hint=hint, code="unsafe_plan")
        )
    return guards


def find_opened_views(
    changes: Sequence[Change], snapshot: Snapshot, authority: Authority, managed: Collection[str]
) -> list[Finding]:
    """Return a problem for each database outside the task in which REASSIGN OWNED may let a view show more rows.

    Args:
        changes: The plan's changes, in all databases.
        snapshot: The state before the plan.
        authority: The memberships after the plan.
        managed: The task's databases, in which effective access and ``row_security.py`` show exactly what changes.
    """
    guards = []
    for database, reassignments in group_by(select(changes, ReassignOwned), lambda change: change.database).items():
        state = snapshot if database is None else snapshot.other_databases.get(database)
        # A database is missing if an earlier attempt has committed its changes.
        if state is None or state.server.database in managed:
            continue
        new_owners = {change.role.oid: change.new_owner.oid for change in reassignments}
        views = set()
        for name, owner, source_owner in state.role_dependencies.restricted_views:
            gains_source = source_owner in new_owners and authority.has_privileges_of(owner, new_owners[source_owner])
            if owner in new_owners or gains_source:
                views.add(name)
        if views:
            names = tuple(sorted(views))
            message = (
                f'a change of owner can alter which rows these views in database "{state.server.database}" show: '
                f"{join_names(names)}"
            )
            hint = (
                "A view reads its tables as its owner. First give each view to a role that sees the same rows. "
                "If the new rows are correct, approve the plan as check mode shows."
            )
            guards.append(Finding(objects=names, message=message, hint=hint, code="unsafe_plan"))
    return guards
