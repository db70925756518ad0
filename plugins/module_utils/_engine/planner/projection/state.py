# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Predict the snapshot that a plan will leave, without running it."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace

from ...common.grouping import select
from ...common.privileges import SHARED_KINDS
from ...model.acl import Acl, drop_roles
from ...model.changes import (
    AlterOwner,
    AlterSchemaOwner,
    Change,
    CommentRole,
    CreateSchema,
    Grant,
    Plan,
    Revoke,
    SetConfig,
)
from ...model.desired_state import DesiredState
from ...model.inheritance import TIMESCALEDB_SCHEMA
from ...model.settings import fold_name, format_value
from ...model.snapshot import Database, DefaultAcl, ObjectGroup, ObjectList, Role, Schema, Snapshot
from ..checks.permissions.authority import Authority
from ..decision import Decision
from ..diff.privileges.defaults import change_layers, read_layers
from ..diff.roles.attributes import apply_role_changes
from ..diff.roles.memberships import apply_membership_changes
from ..diff.roles.retirements import RetiringRoles
from .acls import AclChange, AclProjector, affects_connected_database, group_equivalent_objects, order_as_statements


def project_snapshot(before: Snapshot, decision: Decision) -> Snapshot:
    """Return the snapshot as the plan will leave it.

    In the result, ``groups`` also holds the objects outside schemas, and ``named`` is empty. Unaffected groups are
    reused, so that their objects never have to be decoded.

    Args:
        before: The current snapshot, with all objects of interest.
        decision: The plan.
    """
    plan = decision.plan
    after = decision.after
    retiring = RetiringRoles.from_changes(plan.changes)
    changes = [change for change in order_as_statements(plan.changes) if affects_connected_database(change)]
    projector = AclProjector(plan.changes, after, decision.authority or Authority(after))
    affected, unaffected = _partition_groups(before, changes, projector)

    created = {change.name for change in select(plan.changes, CreateSchema)}
    start = before.with_schemas(schema for schema in after.schemas.values() if schema.name in created)
    start = replace(start, groups=tuple(affected), named=())

    schemas: dict[int, Schema] = {}
    databases: dict[int, Database] = {}
    groups = unaffected
    for group in _project_groups(start, changes, projector, retiring):
        if group.kind == "schema":
            for item in group.members.objects():
                schemas[item.oid] = Schema(item.oid, item.name, group.owner, group.acl)
        elif group.kind == "database":
            for item in group.members.objects():
                databases[item.oid] = Database(item.oid, item.name, group.owner, group.acl)
        else:
            groups.append(group)

    return replace(
        apply_membership_changes(after, plan.changes),
        default_acls=_project_default_acls(after, plan.changes, retiring),
        roles=_project_roles(after, plan.changes, retiring),
        schemas=schemas,
        databases=databases,
        groups=tuple(group for group in groups if group.schema is None or group.schema in schemas),
        named=(),
        code_use=before.code_use,
        column_counts=before.column_counts,
        _names={},
        _schema_names={},
    )


def _project_roles(after: Snapshot, changes: Sequence[Change], retiring: RetiringRoles) -> dict[int, Role]:
    """Return the roles that remain, with their new comments and settings."""
    roles = dict(after.roles)
    for comment in select(changes, CommentRole):
        roles[comment.role.oid] = replace(roles[comment.role.oid], comment=comment.comment or None)
    for change in select(changes, SetConfig):
        role = roles[change.role.oid]
        current = role.config if change.in_database is None else role.database_config
        settings = {name: value for name, value in current.items() if fold_name(name) != fold_name(change.name)}
        if change.value is not None:
            settings[change.name] = format_value(change.name, change.value)
        if change.in_database is None:
            roles[role.oid] = replace(role, config=settings)
        else:
            roles[role.oid] = replace(role, database_config=settings)
    return {oid: role for oid, role in roles.items() if oid not in retiring.roles}


def _partition_groups(
    state: Snapshot, changes: Iterable[AclChange], projector: AclProjector
) -> tuple[list[ObjectGroup], list[ObjectGroup]]:
    """Return the groups that the plan may affect, and those that it does not.

    The unit is an object type within a schema, so that a table and its columns are projected together.
    """
    targeted: set[tuple[str, str | None]] = set()
    for change in changes:
        if isinstance(change, AlterOwner):
            targeted.update((kind, change.schema) for kind, _item in change.list_objects())
            if change.chunks:
                targeted.add(("table", TIMESCALEDB_SCHEMA))
        elif not isinstance(change, AlterSchemaOwner):
            targeted.add((change.target.kind, change.target.schema))

    groups = (*state.groups, *state.named)
    affected_units = set()
    for group in groups:
        schema = None if group.schema is None else state.schemas[group.schema].name
        if (group.kind, schema) in targeted or projector.involves_retired_role(group):
            affected_units.add((group.kind, group.schema))

    affected = []
    unaffected = []
    for group in groups:
        if (group.kind, group.schema) in affected_units:
            affected.append(group)
        else:
            unaffected.append(group)
    return affected, unaffected


def _project_groups(
    state: Snapshot, changes: Sequence[AclChange], projector: AclProjector, retiring: RetiringRoles
) -> Iterator[ObjectGroup]:
    """Yield the snapshot's objects, including schemas and databases, as the plan leaves them."""
    destroyed_owners = retiring.destroyed
    for objects in group_equivalent_objects(state, changes, unchanged=True):
        owner, entries_by_column = projector.project(objects, objects.changes)
        if owner in destroyed_owners and objects.group.kind not in SHARED_KINDS:
            continue  # DROP OWNED drops them.
        members = ObjectList.of(objects.objects)
        for column, entries in entries_by_column.items():
            if column is None or entries:
                yield replace(objects.group, owner=owner, acl=Acl(entries), members=members, column=column)


def _project_default_acls(
    after: Snapshot, changes: Iterable[Change], retiring: RetiringRoles
) -> tuple[DefaultAcl, ...]:
    """Return the default privileges that the plan leaves, without those of dropped roles and dropped schemas."""
    layers = read_layers(after)
    for layer, (_old_entries, new_entries) in change_layers(layers, changes, after.server.version).items():
        layers[layer] = Acl(new_entries)

    default_acls = []
    for (owner, schema_name, kind), acl in layers.items():
        if owner in retiring.roles:
            continue
        schema_oid = None
        if schema_name is not None:
            schema = after.schema_named(schema_name)
            if schema is None:
                continue
            schema_oid = schema.oid
        default_acls.append(DefaultAcl(owner, schema_oid, kind, Acl(drop_roles(acl.entries, retiring.roles))))
    return tuple(default_acls)


def assume_role_changes(state: Snapshot, changes: Sequence[Change]) -> Snapshot:
    """Return the snapshot with the role attributes and memberships that an expiry plan leaves."""
    if not changes:
        return state
    return apply_membership_changes(apply_role_changes(state, changes), changes)


def assume_privilege_changes(state: Snapshot, changes: Sequence[Change]) -> Snapshot:
    """Return the snapshot with the ACLs that an expiry plan leaves. Objects that the snapshot lacks are ignored."""
    on_objects = tuple(change for change in changes if isinstance(change, (Grant, Revoke)))
    if not on_objects:
        return state
    decision = Decision(Plan(on_objects), (), state, None, DesiredState())
    after = project_snapshot(state, decision)

    uninspected = state.uninspected
    if uninspected is not None:
        projected = project_snapshot(replace(state, groups=uninspected.groups, named=()), decision)
        uninspected = replace(uninspected, groups=projected.groups)
    return replace(
        state,
        uninspected=uninspected,
        schemas=after.schemas,
        databases=after.databases,
        groups=tuple(group for group in after.groups if group.schema is not None),
        named=tuple(group for group in after.groups if group.schema is None),
    )
