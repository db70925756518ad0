# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Find schemas to create, and schemas whose declared owner is another one."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace

from ...model.acl import Acl, change_owner, default_acl
from ...model.changes import AlterSchemaOwner, Change, CreateSchema
from ...model.policy import Policy
from ...model.snapshot import RoleRef, Schema, Snapshot


def find_schema_changes(policy: Policy, state: Snapshot) -> list[Change]:
    """Return the changes of schemas themselves. ``default_owner`` only counts for new schemas."""

    def find(name: str | None) -> RoleRef | None:
        oid = state.role_oid(name) if name is not None else None
        return None if oid is None else state.ref(oid)

    changes: list[Change] = []
    for desired in policy.schemas.values():
        schema, owner = state.schema_named(desired.name), find(desired.owner)
        if schema is None:
            changes.append(CreateSchema(desired.name, find(desired.create_owner), desired.source))
        elif owner is not None and owner.oid != schema.owner:
            changes.append(AlterSchemaOwner(schema.oid, schema.name, owner, state.ref(schema.owner), desired.source))
    return changes


def apply_schema_changes(state: Snapshot, changes: Iterable[Change]) -> Snapshot:
    """Return the state after these changes of schemas."""
    schemas: list[Schema] = []
    for change in changes:
        if isinstance(change, CreateSchema):
            owner = change.owner.oid if change.owner else state.server.current_user
            acl = default_acl("schema", owner, state.server.version)
            for row in state.default_acls:
                if (row.kind, row.schema, row.owner) == ("schema", None, owner):
                    acl = replace(row.acl, explicit=True)
            schemas.append(Schema(-1 - len(schemas), change.name, owner, acl))
        elif isinstance(change, AlterSchemaOwner):
            schema = state.schemas[change.oid]
            entries = change_owner(schema.acl.entries, schema.owner, change.owner.oid)
            schemas.append(replace(schema, owner=change.owner.oid, acl=Acl(entries, schema.acl.explicit)))
    return state.with_schemas(schemas)
