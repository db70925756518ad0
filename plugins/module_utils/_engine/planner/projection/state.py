# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Work out the state after a plan, to see who can do what then."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace

from ...common.privileges import SHARED_KINDS
from ...model.acl import Acl, drop_roles
from ...model.changes import AlterSchemaOwner, Change, CreateSchema, Grant, Plan, Revoke
from ...model.desired_state import DesiredState
from ...model.snapshot import Database, DefaultAcl, ObjectGroup, ObjectList, Schema, Snapshot
from ..checks.permissions.authority import Authority
from ..decision import Decision
from ..diff.privileges.defaults import change_layers, read_layers
from ..diff.roles.attributes import apply_role_changes
from ..diff.roles.memberships import with_membership_changes
from ..diff.roles.retirements import Leaving
from .acls import AclProjector, affects_connected_database, group_equivalent_objects, order_as_statements


def apply_plan(before: Snapshot, decision: Decision) -> Snapshot:
    """Return the state as the plan will leave it.

    ``before`` has all objects that matter. Groups that nothing changes stay as they are, so that their names are never
    decoded.
    """
    plan, after = decision.plan, decision.after
    leaving = Leaving.of(plan.changes)
    changes = [change for change in order_as_statements(plan.changes) if affects_connected_database(change)]
    resulting = AclProjector(plan.changes, after, decision.authority or Authority(after))
    created = {change.name for change in plan.changes if isinstance(change, CreateSchema)}
    new = {schema.oid: schema for schema in after.schemas.values() if schema.name in created}
    touched: set[tuple[str, object]] = {
        (change.target.kind, change.target.schema) for change in changes if not isinstance(change, AlterSchemaOwner)
    }

    def is_changed(group: ObjectGroup) -> bool:
        place = None if group.schema is None else before.schemas[group.schema].name
        return (group.kind, place) in touched or resulting.is_affected(group)

    def work_out(start: Snapshot) -> Iterator[ObjectGroup]:
        for alike in group_equivalent_objects(start, changes, unchanged=True):
            group = alike.group
            owner, acls = resulting.of(alike, alike.changes)
            members = ObjectList.of(alike.objects)
            if owner not in leaving.destroyed or group.kind in SHARED_KINDS:
                for column, entries in acls.items():
                    if column is None or entries:
                        yield replace(group, owner=owner, acl=Acl(entries), members=members, column=column)

    everything = (*before.groups, *before.named)
    # The columns of a table are worked out together with it.
    changed = {(group.kind, group.schema) for group in everything if is_changed(group)}
    moving = tuple(group for group in everything if (group.kind, group.schema) in changed)
    kept = [group for group in everything if (group.kind, group.schema) not in changed]
    start = replace(before, schemas={**before.schemas, **new}, groups=moving, named=(), _schema_names={})
    schemas, databases, groups = _split_by_type(work_out(start))
    state = with_membership_changes(after, plan.changes)
    return replace(
        state,
        default_acls=_apply_defaults(after, plan.changes, leaving),
        roles={oid: role for oid, role in after.roles.items() if oid not in leaving.roles},
        schemas=schemas,
        databases=databases,
        groups=tuple(group for group in (*kept, *groups) if group.schema is None or group.schema in schemas),
        named=(),
        code_use=before.code_use,
        column_counts=before.column_counts,
        _names={},
        _schema_names={},
    )


def _split_by_type(
    resulting: Iterable[ObjectGroup],
) -> tuple[dict[int, Schema], dict[int, Database], list[ObjectGroup]]:
    """Return the schemas and the databases by OID, and the groups of all other objects."""
    schemas: dict[int, Schema] = {}
    databases: dict[int, Database] = {}
    groups: list[ObjectGroup] = []
    for group in resulting:
        if group.kind == "schema":
            for item in group.members.objects():
                schemas[item.oid] = Schema(item.oid, item.name, group.owner, group.acl)
        elif group.kind == "database":
            for item in group.members.objects():
                databases[item.oid] = Database(item.oid, item.name, group.owner, group.acl)
        else:
            groups.append(group)
    return schemas, databases, groups


def assume_role_changes(state: Snapshot, changes: Sequence[Change]) -> Snapshot:
    """Return the state with the role attributes and memberships that an expiry plan leaves."""
    if not changes:
        return state
    return with_membership_changes(apply_role_changes(state, changes), changes)


def assume_privilege_changes(state: Snapshot, changes: Sequence[Change]) -> Snapshot:
    """Return the state with the ACLs that an expiry plan leaves. Objects that the state lacks are ignored."""
    on_objects = tuple(change for change in changes if isinstance(change, (Grant, Revoke)))
    if not on_objects:
        return state
    decision = Decision(Plan(on_objects), (), state, None, DesiredState())
    after = apply_plan(state, decision)
    uninspected = state.uninspected
    if uninspected is not None:
        others = apply_plan(replace(state, groups=uninspected.groups, named=()), decision)
        uninspected = replace(uninspected, groups=others.groups)
    return replace(
        state,
        uninspected=uninspected,
        schemas=after.schemas,
        databases=after.databases,
        groups=tuple(group for group in after.groups if group.schema is not None),
        named=tuple(group for group in after.groups if group.schema is None),
    )


def _apply_defaults(after: Snapshot, changes: Iterable[Change], leaving: Leaving) -> tuple[DefaultAcl, ...]:
    """Return the default privileges that the plan leaves, without those of dropped roles and of dropped schemas."""
    layers = read_layers(after)
    for layer, (_was, entries) in change_layers(layers, changes, after.server.version).items():
        layers[layer] = Acl(entries)
    found: list[DefaultAcl] = []
    for (owner, name, kind), acl in layers.items():
        schema = None if name is None else after.schema_named(name)
        if owner not in leaving.roles and (name is None or schema is not None):
            acl = Acl(drop_roles(acl.entries, leaving.roles))
            found.append(DefaultAcl(owner, schema.oid if schema else None, kind, acl))
    return tuple(found)
