# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Find the objects to transfer to the declared owner of their schema, and predict the result."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace

from ...common.grouping import group_by, select
from ...common.privileges import KINDS
from ...model.acl import Acl, change_owner
from ...model.changes import AlterOwner, Change, Target
from ...model.dependencies import OWNER, AclGroup, Dependency, RoleDependencies
from ...model.inheritance import TIMESCALEDB_SCHEMA
from ...model.policy import Policy
from ...model.snapshot import Object, ObjectGroup, ObjectList, Snapshot, Trigger

#: The OID of the new owner of each transferred object, by system catalog and OID.
NewOwners = Mapping[tuple[str, int], int]


def find_owner_changes(policy: Policy, snapshot: Snapshot) -> list[AlterOwner]:
    """Return a change for each schema and each role other than its declared owner that has objects in it."""
    changes: list[AlterOwner] = []
    chunks_by_hypertable = _index_chunks(snapshot) if snapshot.stray_objects else {}
    for stray in snapshot.stray_objects:
        declared = policy.schemas[snapshot.schemas[stray.schema].name]
        owner = snapshot.role_oid(str(declared.object_owner))
        if owner is None:
            continue  # find_missing_roles reports it.
        before = snapshot.ref(stray.owner)
        chunks: list[Object] = []
        for table in stray.objects.get("table", ()):
            chunks += chunks_by_hypertable.get((table.oid, stray.owner), ())
        change = AlterOwner(
            schema=declared.name,
            targets=tuple(Target(kind, declared.name, objects, before) for kind, objects in stray.objects.items()),
            owner=snapshot.ref(owner),
            before=before,
            source=declared.source,
            enforced=declared.enforce_owner,
            sequences=stray.sequences,
            chunks=tuple(sorted(chunks)),
            aggregates=frozenset(view.oid for view in stray.aggregates),
            row_security=stray.row_security,
            lock_count=stray.locks + len(chunks),
        )
        changes.append(change)
    return sorted(changes, key=lambda change: (change.schema, change.before.name))


def _index_chunks(snapshot: Snapshot) -> Mapping[tuple[int, int], Sequence[Object]]:
    """Return TimescaleDB's chunks by the OIDs of their hypertable and their owner."""
    chunks: dict[tuple[int, int], list[Object]] = defaultdict(list)
    schema = snapshot.schema_named(TIMESCALEDB_SCHEMA)
    if schema is None:
        return chunks
    parents = snapshot.inheritance.index_parents(schema.name)
    for group in snapshot.groups:
        if group.kind != "table" or group.schema != schema.oid or group.column is not None:
            continue
        for item in group.members.objects():
            for parent in parents.get(item.name, ()):
                chunks[parent.oid, group.owner].append(item)
    return chunks


def index_new_owners(changes: Iterable[Change]) -> NewOwners:
    """Return the new owner of each object that these changes transfer."""
    new_owners = {}
    for change in select(changes, AlterOwner):
        new_owners.update(dict.fromkeys(change.list_addresses(), change.owner.oid))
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
    catalog = KINDS[group.kind].catalog
    by_owner = group_by(group.members.objects(), lambda item: new_owners.get((catalog, item.oid), group.owner))
    for owner, objects in by_owner.items():
        acl = _transfer_acl(group.acl, group.owner, owner)
        yield replace(group, owner=owner, acl=acl, members=ObjectList.of(objects))


def _transfer_trigger(trigger: Trigger, new_owners: NewOwners) -> Trigger:
    author = new_owners.get(("pg_proc", trigger.function_oid), trigger.author)
    owner = new_owners.get(("pg_class", trigger.table), trigger.owner)
    rows = set()
    for grantee, privilege, grantor in trigger.rows:
        if grantee != trigger.owner:
            rows.add((grantee, privilege, owner if grantor == trigger.owner else grantor))
    return trigger._replace(author=author, owner=owner, rows=frozenset(rows))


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
        if (catalog, oid) not in new_owners:
            objects.append((oid, column))
            labels.append(label)
    return replace(dependency, count=len(objects), objects=tuple(objects), labels=tuple(labels))


def _transfer_acl_group(group: AclGroup, new_owners: NewOwners) -> Iterator[AclGroup]:
    by_owner = group_by(group.objects, lambda item: new_owners.get((group.catalog, item[0]), group.owner))
    for owner, objects in by_owner.items():
        yield AclGroup(group.catalog, owner, _transfer_acl(group.acl, group.owner, owner), tuple(objects))
