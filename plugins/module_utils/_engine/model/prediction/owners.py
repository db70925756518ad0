# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Predict new schemas, and the owners of schemas and objects."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace

from ...common.grouping import group_by, select
from ..acl import Acl, change_owner, default_acl
from ..changes import AlterOwner, AlterSchemaOwner, Change, CreateSchema
from ..dependencies import OWNER, AclGroup, Dependency, RoleDependencies
from ..inheritance import TIMESCALEDB_SCHEMA
from ..object_id import ObjectId
from ..objects import ObjectGroup, ObjectList, Schema, Trigger
from ..snapshot import Snapshot

#: The OID of the new owner of each transferred object.
NewOwners = Mapping[ObjectId, int]


def index_new_owners(changes: Iterable[Change]) -> NewOwners:
    """Return the new owner of each object that these changes transfer."""
    new_owners = {}
    for change in select(changes, AlterOwner):
        new_owners.update(dict.fromkeys(change.list_ids(), change.owner.oid))
    return new_owners


def apply_owner_changes(snapshot: Snapshot, changes: Sequence[Change]) -> Snapshot:
    """Return the snapshot with the owners, ACLs and role dependencies that these changes leave."""
    new_owners = index_new_owners(changes)
    if not new_owners:
        return snapshot
    transferred = {(change.schema, change.before.oid) for change in select(changes, AlterOwner)}
    with_chunks = [change for change in select(changes, AlterOwner) if change.chunks]
    affected = transferred | {(TIMESCALEDB_SCHEMA, change.before.oid) for change in with_chunks}
    groups: list[ObjectGroup] = []
    for group in snapshot.groups:
        if group.schema is not None and (snapshot.schemas[group.schema].name, group.owner) in affected:
            groups += _transfer_group(group, new_owners)
        else:
            groups.append(group)

    dependencies = _transfer_dependencies(snapshot.role_dependencies, new_owners)
    schemas = {}
    for role, oids in dependencies.schemas.items():
        emptied = {oid for oid in oids if oid in snapshot.schemas and (snapshot.schemas[oid].name, role) in transferred}
        schemas[role] = tuple(oid for oid in oids if oid not in emptied)
    return replace(
        snapshot,
        groups=tuple(groups),
        triggers=tuple(_transfer_trigger(trigger, new_owners) for trigger in snapshot.triggers),
        role_dependencies=replace(dependencies, schemas=schemas),
    )


def _transfer_acl(acl: Acl, old: int, new: int) -> Acl:
    return Acl(change_owner(acl.entries, old, new), acl.explicit)


def _transfer_group(group: ObjectGroup, new_owners: NewOwners) -> Iterator[ObjectGroup]:
    by_owner = group_by(
        group.members.objects(), lambda item: new_owners.get(ObjectId.of(group.kind, item.oid), group.owner)
    )
    for owner, objects in by_owner.items():
        acl = _transfer_acl(group.acl, group.owner, owner)
        yield replace(group, owner=owner, acl=acl, members=ObjectList.of(objects))


def _transfer_trigger(trigger: Trigger, new_owners: NewOwners) -> Trigger:
    return trigger._replace(author=new_owners.get(ObjectId.function(trigger.function_oid), trigger.author))


def _transfer_dependencies(dependencies: RoleDependencies, new_owners: NewOwners) -> RoleDependencies:
    """Return the dependencies that remain for the retirements, which run after the transfers."""
    remaining = [_exclude_objects(dependency, new_owners) for dependency in dependencies.dependencies]
    acls: list[AclGroup] = []
    for group in dependencies.acls:
        acls += _transfer_acl_group(group, new_owners)
    return replace(
        dependencies,
        dependencies=tuple(dependency for dependency in remaining if dependency.count),
        acls=tuple(acls),
    )


def _exclude_objects(dependency: Dependency, new_owners: NewOwners) -> Dependency:
    if dependency.deptype != OWNER or not dependency.objects:
        return dependency
    objects = []
    labels = []
    for (catalog, oid, column), label in dependency.describe():
        if ObjectId(catalog, oid) not in new_owners:
            objects.append((oid, column))
            labels.append(label)
    return replace(dependency, count=len(objects), objects=tuple(objects), labels=tuple(labels))


def _transfer_acl_group(group: AclGroup, new_owners: NewOwners) -> Iterator[AclGroup]:
    by_owner = group_by(group.objects, lambda item: new_owners.get(ObjectId(group.catalog, item[0]), group.owner))
    for owner, objects in by_owner.items():
        yield AclGroup(group.catalog, owner, _transfer_acl(group.acl, group.owner, owner), tuple(objects))


def apply_schema_changes(snapshot: Snapshot, changes: Iterable[Change]) -> Snapshot:
    """Return the snapshot after these schema changes. New schemas get negative placeholder OIDs."""
    schemas: list[Schema] = []
    for change in changes:
        if isinstance(change, CreateSchema):
            owner = change.owner.oid if change.owner else snapshot.server.current_user
            placeholder_oid = -1 - len(schemas)
            schemas.append(Schema(placeholder_oid, change.name, owner, _compute_initial_acl(owner, snapshot)))
        elif isinstance(change, AlterSchemaOwner):
            schema = snapshot.schemas[change.oid]
            acl = _transfer_acl(schema.acl, schema.owner, change.owner.oid)
            schemas.append(replace(schema, owner=change.owner.oid, acl=acl))
    if not schemas:
        return snapshot
    return snapshot.with_schemas(schemas)


def _compute_initial_acl(owner: int, snapshot: Snapshot) -> Acl:
    """Return the ACL of a new schema, which depends on its owner's default privileges."""
    acl = default_acl("schema", owner, snapshot.server.version)
    for row in snapshot.default_acls:
        if row.kind == "schema" and row.schema is None and row.owner == owner:
            acl = replace(row.acl, explicit=True)
    return acl
