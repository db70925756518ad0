# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Compare the owners and ACLs of objects before and after a plan.

Equivalent objects are compared once, so this takes about 0.1 s for 10,000 tables.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field, replace
from typing import NamedTuple

from ..common.grouping import select
from ..common.privileges import SHARED_KINDS, is_system_schema
from ..model.acl_lookup import list_shared_groups
from ..model.changes import AlterOwner, CreateSchema, Grant, Plan, Revoke
from ..model.objects import Object, ObjectGroup
from ..model.prediction.acls import (
    AclChange,
    AclProjector,
    EquivalentObjects,
    ObjectEntries,
    affects_connected_database,
    group_equivalent_objects,
    order_as_statements,
)
from ..model.prediction.retirements import RetiringRoles
from ..model.snapshot import Snapshot
from ..planner.decision import Decision

#: Only superusers have these privileges on system catalogs, regardless of ACLs (pg_class_aclmask in aclchk.c).
_DENIED_ON_CATALOGS = frozenset({"INSERT", "UPDATE", "DELETE", "TRUNCATE"})


class OmittedRevoke(NamedTuple):
    """A revoke that the plan omits. ``reason`` is why it is skipped, or None if an override suppresses it."""

    revoke: Revoke
    reason: str | None


@dataclass
class ComparedObjects:
    """Objects that are equivalent both before and after a plan.

    Attributes:
        kind: Their kind.
        schema: The name of their schema, if any.
        extension: Whether they belong to an extension.
        old_owner: Their owner before the plan, or None if the plan creates them.
        before: Their ACL entries before the plan, by column.
        new_owner: Their owner after the plan, or None if the plan drops them.
        after: Their ACL entries after the plan, by column.
        changes: The planned changes to their ACLs.
        omitted_revokes: The suppressed and skipped revokes on them.
        objects: The objects.
    """

    kind: str
    schema: str | None
    extension: bool
    old_owner: int | None
    before: ObjectEntries
    new_owner: int | None
    after: ObjectEntries
    changes: tuple[AclChange, ...]
    omitted_revokes: tuple[OmittedRevoke, ...]
    objects: list[Object] = field(default_factory=list)


def compare_objects(before: Snapshot, decision: Decision) -> list[ComparedObjects]:
    """Return all objects in ``before``, and the schemas that the plan creates.

    The thousands of objects in system schemas are omitted, unless they have an explicit ACL or the plan changes it.
    """
    comparer = _Comparer(decision)
    changes = [change for change in order_as_statements(decision.plan.changes) if affects_connected_database(change)]
    omitted = [item.revoke for item in comparer.omitted_revokes]
    groups = _select_groups(before, [*changes, *omitted])
    compared = []
    for equivalent in group_equivalent_objects(before, [*changes, *omitted], groups=groups, unchanged=True):
        if equivalent.changes or equivalent.group.acl.explicit or not is_system_schema(equivalent.schema or ""):
            compared.append(comparer.compare(equivalent))

    for equivalent in _find_created_schemas(decision, changes):
        schemas = comparer.compare(equivalent)
        for schema in equivalent.objects:
            compared.append(replace(schemas, old_owner=None, before={}, objects=[schema]))
    return compared


def separate_acls(objects: Iterable[ComparedObjects]) -> Iterator[tuple[ComparedObjects, str | None]]:
    """Yield each ACL with its column, for all the objects that are equivalent as far as that ACL is concerned.

    Tables with different column grants still share the ACL of the table itself, and those of some columns.
    """
    merged: dict[object, tuple[ComparedObjects, str | None]] = {}
    for compared in objects:
        # The status of a privilege on a schema can depend on its name.
        location = compared.kind, compared.schema or id(compared), compared.extension
        changes = tuple(map(id, (*compared.changes, *compared.omitted_revokes)))
        for column in compared.before.keys() | compared.after.keys():
            before, after = (tuple(side.get(column, {}).items()) for side in (compared.before, compared.after))
            key = location, column, compared.old_owner, compared.new_owner, before, after, changes
            if key not in merged:
                merged[key] = replace(compared, objects=[]), column
            merged[key][0].objects.extend(compared.objects)
    yield from merged.values()


def _select_groups(state: Snapshot, changes: Sequence[AclChange]) -> list[ObjectGroup]:
    """Return the groups, except for the built-in objects without an ACL or a change, to avoid decoding their names."""
    changed = {change.target.schema for change in changes if isinstance(change, (Grant, Revoke))}
    changed.update(change.schema for change in select(changes, AlterOwner))
    ignored = {oid for oid, each in state.schemas.items() if is_system_schema(each.name) and each.name not in changed}
    groups = [group for group in state.groups if group.acl.explicit or group.schema not in ignored]
    return [*list_shared_groups(state), *groups]


def _find_created_schemas(decision: Decision, changes: Sequence[AclChange]) -> Iterator[EquivalentObjects]:
    names = {change.name for change in decision.plan.changes if isinstance(change, CreateSchema)}
    if not names:
        return
    schemas = {schema.oid: schema for schema in decision.prepared.schemas.values() if schema.name in names}
    only_created = replace(decision.prepared, schemas=schemas, databases={}, groups=(), named=(), _schema_names={})
    yield from group_equivalent_objects(only_created, changes, unchanged=True)


class _Comparer:
    def __init__(self, decision: Decision) -> None:
        plan = decision.plan
        self._projector = AclProjector(plan.changes, decision.prepared)
        self._dropped_owners = RetiringRoles.from_changes(plan.changes).destroyed
        self.omitted_revokes = _list_omitted_revokes(plan)
        self._omitted_by_id = {id(item.revoke): item for item in self.omitted_revokes}

    def compare(self, equivalent: EquivalentObjects) -> ComparedObjects:
        planned = []
        omitted = []
        for change in equivalent.changes:
            if id(change) in self._omitted_by_id:
                omitted.append(self._omitted_by_id[id(change)])
            else:
                planned.append(change)

        group = equivalent.group
        before: ObjectEntries = {column: dict(acl.entries) for column, acl in equivalent.acls.items()}
        new_owner: int | None
        new_owner, after = self._projector.project(equivalent, planned)
        if new_owner in self._dropped_owners and group.kind not in SHARED_KINDS:
            new_owner = None
            after = {}
        if group.kind == "table" and equivalent.schema == "pg_catalog":
            _remove_catalog_writes(before)
            _remove_catalog_writes(after)
        return ComparedObjects(
            kind=group.kind,
            schema=equivalent.schema,
            extension=group.extension,
            old_owner=group.owner,
            before=before,
            new_owner=new_owner,
            after=after,
            changes=tuple(planned),
            omitted_revokes=tuple(omitted),
            objects=equivalent.objects,
        )


def _list_omitted_revokes(plan: Plan) -> list[OmittedRevoke]:
    omitted = []
    for change in plan.suppressed:
        if isinstance(change, Revoke):
            omitted.append(OmittedRevoke(change, None))
    for skipped in plan.skipped:
        if isinstance(skipped.change, Revoke):
            omitted.append(OmittedRevoke(skipped.change, skipped.reason))
    return omitted


def _remove_catalog_writes(entries: ObjectEntries) -> None:
    on_table = entries.get(None, {})
    entries[None] = {entry: option for entry, option in on_table.items() if entry.privilege not in _DENIED_ON_CATALOGS}
