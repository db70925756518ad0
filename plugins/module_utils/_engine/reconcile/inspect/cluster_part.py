# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Plan a database from the state that the cluster part of a plan will leave."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from ...common.failure import as_failure
from ...common.findings import Finding
from ...common.grouping import select
from ...db.send import concurrent_update
from ...model.changes import TEMPLATE, AddMember, Change, DropOwned, Grant, Plan, ReassignOwned, Revoke, RoleChange
from ...model.desired_state import DesiredState
from ...model.not_read import NOT_READ
from ...model.prediction.predict import predict
from ...model.prediction.retirements import RetiringRoles
from ...model.snapshot import Snapshot
from ...planner.diff.roles.retirements import exclude_dropped_objects
from .objects import Inspection


def predict_cluster_part(inspection: Inspection, cluster: Plan, *, in_template: bool) -> Inspection:
    """Return the inspection of a database as it will be once the cluster part is committed.

    ``in_template`` is whether the inspection is that of a new database, which was read from its template.

    Raises:
        Failure: A role of the cluster part no longer exists, or a retirement conflicts with the database's manifest.
    """
    current = inspection.snapshot
    changes = tuple(_list_changes_in(TEMPLATE if in_template else current.server.database, cluster))
    if in_template:
        changes = tuple(change for change in changes if not _is_on_template(change))
    roles = [change.role for change in select(changes, RoleChange)]
    roles += [role for change in select(changes, AddMember) for role in (change.group, change.member)]
    if any(role.oid > 0 and role.oid not in current.roles for role in roles):
        raise concurrent_update("a role was dropped after the cluster part was planned")
    retiring = RetiringRoles.from_changes(changes)
    _check_retirements(inspection.desired, current, retiring)
    strays = tuple(stray for stray in current.stray_objects if stray.owner not in retiring.roles)
    subscribed = current.subscribed_tables
    if subscribed is not NOT_READ:
        # The cluster part already guards the subscriptions of the logins that it drops.
        retired_logins = {role.oid for role in current.roles.values() if role.login and role.oid in retiring.roles}
        subscribed = tuple(table for table in subscribed if table.subscriber not in retired_logins)
    predicted = replace(predict(current, changes), stray_objects=strays, subscribed_tables=subscribed)
    return replace(inspection, snapshot=predicted, current=current, preceding=replace(cluster, changes=changes))


def _list_changes_in(database: str, cluster: Plan) -> Iterator[Change]:
    """Yield the changes of the cluster part as if it were connected to this database."""
    for change in cluster.changes:
        if isinstance(change, (ReassignOwned, DropOwned)) and change.database is not None:
            continue  # Only the new owner differs between databases.
        if isinstance(change, ReassignOwned):
            change = replace(change, new_owner=change.for_database(database).new_owner)
        yield change


def _is_on_template(change: Change) -> bool:
    """Return whether a change concerns the template's own ACL, which a copy does not get."""
    if not isinstance(change, (Grant, Revoke)) or change.target.kind != "database":
        return False
    return change.target.objects[0].name == TEMPLATE


def _check_retirements(desired: DesiredState, current: Snapshot, retiring: RetiringRoles) -> None:
    """Raise Failure if the cluster part would drop or reassign objects before this database can transfer them."""
    _remaining, problems = exclude_dropped_objects(desired, current, retiring)
    for stray in current.stray_objects:
        schema = desired.schemas[current.schemas[stray.schema].name]
        new_owner = retiring.new_owners.get(stray.owner)
        reaches_owner = new_owner is not None and new_owner.name == schema.object_owner
        if schema.enforce_owner and stray.owner in retiring.roles and not reaches_owner:
            role = current.ref(stray.owner).name
            message = f'role "{role}" would be retired before its objects in schema "{schema.name}" are transferred'
            problems.append(Finding(path=schema.source, role=role, message=message, code="drop_blocked"))
    if problems:
        hint = "Set reassign_owned_to to the owner of the schema, or retire the role in a later run."
        raise as_failure([replace(problem, hint=hint) for problem in problems])
