# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Derive the snapshots right after and right before CREATE DATABASE."""

from __future__ import annotations

from dataclasses import replace

from ...common.privileges import BOOTSTRAP_OID, SHARED_KINDS, is_system_schema
from ..acl import Acl, default_acl
from ..changes import CreateDatabase
from ..code_use import CodeUse
from ..inheritance import Inheritance
from ..objects import DatabaseRow
from ..snapshot import Snapshot


def copy_template(template: Snapshot, creation: CreateDatabase) -> Snapshot:
    """Return a snapshot of the template as one of the new database.

    The copy has neither the template's ACL nor its settings (createdb in dbcommands.c). It keeps the template's OID,
    by which later queries find its contents.
    """
    oid = template.server.database_oid
    owner = creation.owner.oid
    row = DatabaseRow(oid, creation.name, owner, default_acl("database", owner, template.server.version))
    roles = [replace(role, database_config={}) for role in template.roles.values() if role.database_config]
    return replace(
        template.with_roles(roles),
        server=replace(template.server, database=creation.name),
        databases={**template.databases, oid: row},
    )


def remove_database(state: Snapshot) -> Snapshot:
    """Return the snapshot as if its database did not exist: with no privileges on it, and only built-in contents."""
    row = replace(state.database, owner=BOOTSTRAP_OID, acl=Acl())
    schemas = {oid: schema for oid, schema in state.schemas.items() if is_system_schema(schema.name)}
    return replace(
        state,
        databases={**state.databases, row.oid: row},
        schemas=schemas,
        groups=tuple(group for group in state.groups if group.schema in schemas),
        named=tuple(group for group in state.named if group.kind in (*SHARED_KINDS, "language")),
        default_acls=(),
        triggers=(),
        code_use=CodeUse(),
        inheritance=Inheritance(),
        _schema_names={},
    )
