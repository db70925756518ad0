# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Predict the snapshot that changes will leave, without running them.

``predict`` is the entry point of this package. Every apply compares its result with the catalogs before it commits.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace

from ...common.privileges import SHARED_KINDS
from ..acl import Acl
from ..acl_lookup import list_shared_groups
from ..changes import Change, Grant, GrantDefault, Revoke, RevokeDefault
from ..not_read import NOT_READ
from ..objects import DatabaseRow, ObjectGroup, ObjectList, Schema
from ..snapshot import Snapshot
from .acls import AclProjector, affects_connected_database, group_equivalent_objects, order_as_statements
from .defaults import predict_default_acls
from .memberships import apply_membership_changes
from .owners import apply_owner_changes, apply_schema_changes
from .retirements import RetiringRoles
from .roles import apply_role_changes, apply_setting_changes


def predict(before: Snapshot, changes: Sequence[Change]) -> Snapshot:
    """Return the snapshot after a plan or, given only its first changes, at that point of the plan.

    Changes to objects that the snapshot lacks are ignored. Unaffected groups are reused, so that their objects never
    have to be decoded. Passwords are not predicted, and ``role_dependencies`` follows only transfers of objects.
    """
    if not changes:
        return before
    state = apply_role_changes(before, changes)
    state = apply_setting_changes(state, changes)
    state = apply_owner_changes(state, changes)
    state = apply_schema_changes(state, changes)

    retiring = RetiringRoles.from_changes(changes)
    if retiring.roles or any(isinstance(change, (Grant, Revoke)) for change in changes):
        state = _AclPredictor(state, changes, retiring).predict()
    if retiring.roles or any(isinstance(change, (GrantDefault, RevokeDefault)) for change in changes):
        state = replace(state, default_acls=predict_default_acls(state, changes, retiring))
    state = apply_membership_changes(state, changes)
    if not retiring.roles:
        return state
    dropped = retiring.roles - state.running_as  # DropRole in user.c refuses these.
    roles = {oid: role for oid, role in state.roles.items() if oid not in dropped}
    triggers = tuple(each._replace(author=retiring.get_final_owner(each.author)) for each in state.triggers)
    return replace(state, roles=roles, triggers=triggers, _names={})


class _AclPredictor:
    """Applies the grants, revokes and retirements to a snapshot that already has the plan's roles and owners."""

    def __init__(self, state: Snapshot, changes: Sequence[Change], retiring: RetiringRoles) -> None:
        self._state = state
        self._destroyed_owners = retiring.destroyed
        self._projector = AclProjector(changes, state)
        self._changes = [
            change
            for change in order_as_statements(changes)
            if isinstance(change, (Grant, Revoke)) and affects_connected_database(change)
        ]
        self._targeted = {(change.target.kind, change.target.schema) for change in self._changes}

    def predict(self) -> Snapshot:
        state = self._state
        schemas: dict[int, Schema] = {}
        databases: dict[int, DatabaseRow] = {}
        for group in self._project(list_shared_groups(replace(state, named=()))):
            for item in group.members.objects():
                if group.kind == "schema":
                    schemas[item.oid] = Schema(item.oid, item.name, group.owner, group.acl)
                else:
                    databases[item.oid] = DatabaseRow(item.oid, item.name, group.owner, group.acl)

        def project_remaining(groups: Sequence[ObjectGroup]) -> tuple[ObjectGroup, ...]:
            return tuple(group for group in self._project(groups) if group.schema is None or group.schema in schemas)

        uninspected = state.uninspected
        if uninspected is not NOT_READ:
            uninspected = replace(uninspected, groups=project_remaining(uninspected.groups))
        return replace(
            state,
            schemas=schemas,
            databases=databases,
            groups=project_remaining(state.groups),
            named=project_remaining(state.named),
            uninspected=uninspected,
            _schema_names={},
        )

    def _project(self, groups: Sequence[ObjectGroup]) -> Iterator[ObjectGroup]:
        # The unit is an object type within a schema, so that a table and its columns are projected together.
        units = set()
        for group in groups:
            schema = None if group.schema is None else self._state.schemas[group.schema].name
            if (group.kind, schema) in self._targeted or self._projector.involves_retired_role(group):
                units.add((group.kind, group.schema))
        yield from (group for group in groups if (group.kind, group.schema) not in units)

        affected = [group for group in groups if (group.kind, group.schema) in units]
        kinds = {kind for kind, _schema in units}
        changes = [change for change in self._changes if change.target.kind in kinds]
        # As in a snapshot from the catalogs, equal ACLs are one instance, and are therefore evaluated once.
        acls: dict[object, Acl] = {}
        for objects in group_equivalent_objects(self._state, changes, groups=affected, unchanged=True):
            owner, entries_by_column = self._projector.project(objects, objects.changes)
            group = objects.group
            if owner in self._destroyed_owners and group.kind not in SHARED_KINDS:
                continue  # DROP OWNED drops them.
            members = ObjectList.of(objects.objects)
            for column, entries in entries_by_column.items():
                if column is None or entries:
                    acl = acls.setdefault(tuple(entries.items()), Acl(entries))
                    yield ObjectGroup(group.kind, group.schema, owner, acl, members, group.extension, column)
