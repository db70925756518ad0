# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Find the schemas to create, and those to transfer to their declared owner."""

from __future__ import annotations

from ...model.changes import AlterSchemaOwner, Change, CreateSchema
from ...model.policy import Policy
from ...model.roles import RoleRef
from ...model.snapshot import Snapshot


def find_schema_changes(policy: Policy, snapshot: Snapshot) -> list[Change]:
    """Return the changes that create schemas or change their owners."""
    changes: list[Change] = []
    for declared in policy.schemas.values():
        schema = snapshot.schema_named(declared.name)
        if schema is None:
            initial_owner = _find_role(declared.create_owner, snapshot)
            changes.append(CreateSchema(declared.name, initial_owner, declared.source))
            continue
        owner = _find_role(declared.owner, snapshot)
        if owner is not None and owner.oid != schema.owner:
            current_owner = snapshot.ref(schema.owner)
            changes.append(AlterSchemaOwner(schema.oid, schema.name, owner, current_owner, declared.source))
    return changes


def _find_role(name: str | None, snapshot: Snapshot) -> RoleRef | None:
    if name is None:
        return None
    oid = snapshot.role_oid(name)
    if oid is None:
        return None
    return snapshot.ref(oid)
