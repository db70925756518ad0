# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Read the objects that a run does not manage. They are needed only to compute effective access."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from typing import Any

from ...catalog.cluster import query_database_owners, query_restricted_grantees
from ...catalog.code_use import query_code_use
from ...catalog.columns import read_column_names
from ...catalog.objects import query_objects
from ...catalog.schemaless import query_all_schemaless_objects
from ...catalog.uninspected import read_uninspected
from ...common.driver import Connection, psycopg
from ...common.grouping import select
from ...common.privileges import is_system_schema
from ...db.queries import Reader, read, read_together
from ...model.acl_lookup import merge_schemaless
from ...model.changes import AddMember, AlterRole, Change, Grant, RemoveMember
from ...model.code_use import CodeUse
from ...model.memberships import Memberships
from ...model.objects import ObjectGroup
from ...model.snapshot import Snapshot
from ...planner.diff.scope import Scope


def add_unmanaged_objects(
    connection: Connection, snapshot: Snapshot, scope: Scope, changes: Sequence[Change], *, views_optional: bool = False
) -> Snapshot:
    """Return the snapshot with all user objects except large objects, and with the dependencies of views.

    Args:
        connection: A connection in the transaction in which the snapshot was read.
        snapshot: The snapshot of the managed objects.
        scope: The schemas whose objects the snapshot already has.
        changes: The plan's changes.
        views_optional: Whether to omit the dependencies of views if a view is locked, instead of failing.
    """
    other_schemas = list_uninspected_schemas(snapshot, scope)
    readers: list[Reader[Any]] = [query_objects(other_schemas), query_all_schemaless_objects()]
    readers += [query_database_owners(), query_restricted_grantees()]
    if views_optional:
        other_groups, schemaless, database_owners, restricted = read_together(connection, *readers)
        code_use = CodeUse()
        with suppress(psycopg.errors.LockNotAvailable):
            code_use = read(connection, query_code_use(), recover=True)
    else:
        readers.append(query_code_use())
        other_groups, schemaless, database_owners, restricted, code_use = read_together(connection, *readers)

    groups = (*snapshot.groups, *other_groups)
    named = merge_schemaless(snapshot.named, schemaless)
    snapshot = replace(
        snapshot, groups=groups, named=named, database_owners=database_owners, restricted_grantees=restricted
    )
    snapshot = _add_objects_of_changed_groups(connection, snapshot, scope, changes)

    column_names: Mapping[int, tuple[str, ...]] = {}
    tables = _find_tables_with_column_privileges(groups, changes)
    if tables:
        column_names = read_column_names(connection, tables)
    return replace(snapshot, code_use=code_use, column_names=column_names)


def list_uninspected_schemas(snapshot: Snapshot, scope: Scope) -> list[int]:
    """Return the OIDs of the existing schemas, other than system schemas, whose objects a run has not read."""
    others = [schema for schema in snapshot.schemas.values() if schema.name not in scope.inspected]
    return [schema.oid for schema in others if schema.oid > 0 and not is_system_schema(schema.name)]


def _find_tables_with_column_privileges(groups: Iterable[ObjectGroup], changes: Sequence[Change]) -> set[int]:
    tables: set[int] = set()
    for group in groups:
        if group.column:
            tables.update(item.oid for item in group.members.objects())
    for grant in select(changes, Grant):
        if grant.target.columns:
            tables.update(item.oid for item in grant.target.objects)
    return tables


def _add_objects_of_changed_groups(
    connection: Connection, snapshot: Snapshot, scope: Scope, changes: Sequence[Change]
) -> Snapshot:
    """Add the system objects and large objects that are granted to roles whose members or attributes change."""
    changed = {change.group.oid for change in changes if isinstance(change, (AddMember, RemoveMember))}
    changed.update(change.role.oid for change in select(changes, AlterRole))
    if not changed:
        return snapshot
    memberships = Memberships(snapshot)
    grantees: set[int] = set()
    for oid in changed & snapshot.roles.keys():
        grantees.update(memberships.find_groups(oid))
    known_schemas = {schema.name for schema in snapshot.schemas.values() if not is_system_schema(schema.name)}
    known_schemas.update(scope.inspected)

    groups = list(snapshot.groups)
    named = list(snapshot.named)
    for group in read_uninspected(connection, snapshot, grantees, known_schemas).groups:
        if group.schema is None:
            named.append(group)
        else:
            groups.append(group)
    return replace(snapshot, groups=tuple(groups), named=tuple(named))
