# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Read the objects that a run does not manage. Only plans with changes and explanations need them."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from ..catalog.code_use import read_code_use
from ..catalog.objects import count_columns, read_all_schemaless_objects, read_objects
from ..catalog.uninspected import read_uninspected
from ..common.driver import Connection
from ..common.privileges import is_system_schema
from ..model.changes import AddMember, Change, Grant, RemoveMember
from ..model.memberships import Memberships
from ..model.snapshot import Snapshot
from ..planner.diff.scope import Scope


def with_everything(
    connection: Connection, state: Snapshot, scope: Scope, changes: Sequence[Change], *, views_optional: bool = False
) -> Snapshot:
    """Return the state with the objects of all schemas except PostgreSQL's own, with all objects outside schemas except
    large objects, and with what views use.

    This takes three round trips, one more if columns have privileges, and at 10,000 tables 0.3 s. ``scope``: which
    schemas the state already has the objects of. ``changes``: those of the plan. ``views_optional``: see
    ``read_code_use``.
    """
    others = [
        schema.oid
        for schema in state.schemas.values()
        if schema.name not in scope.inspected and not is_system_schema(schema.name)
    ]
    groups, *_rest = read_objects(connection, others)
    named = read_all_schemaless_objects(connection)
    told = {(group.kind, item.name) for group in state.named for item in group.members.objects()}
    more = [group for group in named if (group.kind, group.members.objects()[0].name) not in told]
    everything = (*state.groups, *groups)
    tables = {item.oid for group in everything if group.column for item in group.members.objects()}
    for change in changes:
        if isinstance(change, Grant) and change.target.columns:
            tables |= {item.oid for item in change.target.objects}
    state = replace(state, groups=everything, named=(*state.named, *more))
    return replace(
        _add_objects_of_groups(connection, state, scope, changes),
        code_use=read_code_use(connection, optional=views_optional),
        column_counts=count_columns(connection, tables) if tables else {},
    )


def _add_objects_of_groups(
    connection: Connection, state: Snapshot, scope: Scope, changes: Sequence[Change]
) -> Snapshot:
    """Add the system objects and large objects that are granted to groups whose members change."""
    changed = {change.group.oid for change in changes if isinstance(change, (AddMember, RemoveMember))}
    if not changed:
        return state
    memberships = Memberships(state)
    groups = {oid for group in changed & state.roles.keys() for oid in memberships.find_groups(group)}
    known = {schema.name for schema in state.schemas.values() if not is_system_schema(schema.name)}
    found = read_uninspected(connection, state, groups, {*known, *scope.inspected}).groups
    in_schemas = [group for group in found if group.schema is not None]
    outside_schemas = [group for group in found if group.schema is None]
    return replace(state, groups=(*state.groups, *in_schemas), named=(*state.named, *outside_schemas))
