# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Read the objects that only the reports need: those in system schemas, and large objects with an ACL."""

from __future__ import annotations

from dataclasses import replace

from ..common.driver import Connection
from ..common.privileges import STORE_SCHEMA
from ..db.queries import fetch, read_together
from ..model.initial_privileges import InitialPrivilege
from ..model.snapshot import ObjectList, Snapshot
from .objects import query_objects, query_schemaless_objects_with_acl

#: The system schemas whose objects are permanent and accept grants.
_SYSTEM_SCHEMAS = ("pg_catalog", "information_schema", STORE_SCHEMA)

_INITIAL_PRIVILEGES = """
SELECT i.classoid::regclass::text, i.objoid::int8, a.attname::text, e.grantee::int8, e.privilege_type
FROM pg_init_privs AS i
LEFT JOIN pg_attribute AS a ON i.classoid = 'pg_class'::regclass AND a.attrelid = i.objoid AND a.attnum = i.objsubid
CROSS JOIN LATERAL aclexplode(i.initprivs) AS e
"""


def add_built_in_objects(connection: Connection, snapshot: Snapshot) -> Snapshot:
    """Return the snapshot with all objects in system schemas, and with the large objects that have an ACL."""
    schemas = [schema.oid for schema in snapshot.schemas.values() if schema.name in _SYSTEM_SCHEMAS]
    system_groups, schemaless = read_together(connection, query_objects(schemas), query_schemaless_objects_with_acl())
    other_groups = [group for group in snapshot.groups if group.schema not in schemas]

    known: set[int] = set()
    for group in snapshot.named:
        if group.kind == "large_object":
            known.update(item.oid for item in group.members.objects())
    named = list(snapshot.named)
    for group in schemaless:
        if group.kind != "large_object":
            continue
        members = ObjectList.of(item for item in group.members.objects() if item.oid not in known)
        if members.count:
            named.append(replace(group, members=members))
    return replace(snapshot, groups=(*other_groups, *system_groups), named=tuple(named))


def read_initial_privileges(connection: Connection) -> frozenset[InitialPrivilege]:
    """Return the privileges that initdb and extension scripts have granted."""
    (rows,) = fetch(connection, [(_INITIAL_PRIVILEGES, ())])
    return frozenset(InitialPrivilege(*row) for row in rows)
