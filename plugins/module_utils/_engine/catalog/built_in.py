# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Read the objects in system schemas, large objects with an ACL, and the privileges that objects had initially."""

from __future__ import annotations

from dataclasses import replace

from ..common.driver import Connection
from ..common.privileges import STORE_SCHEMA
from ..db.queries import Reader, read, read_together
from ..model.initial_privileges import InitialPrivilege
from ..model.not_read import NOT_READ
from ..model.objects import ObjectList
from ..model.snapshot import Snapshot
from .extensions import query_extension_schemas
from .objects import query_objects
from .schemaless import query_schemaless_objects_with_acl

#: The system schemas whose objects are permanent and accept grants.
_SYSTEM_SCHEMAS = ("pg_catalog", "information_schema", STORE_SCHEMA)

#: A subquery with the rows of ``pg_init_privs``, and those that it lacks: initdb creates information_schema after it
#: has filled that catalog, and lets PUBLIC read most of its relations (measured on PostgreSQL 15 to 19).
INITIAL_ACLS = """(
    SELECT classoid, objoid, objsubid, initprivs FROM pg_init_privs
    UNION ALL
    SELECT tableoid, oid, 0, ARRAY[makeaclitem(0, nspowner, 'USAGE', false)]
    FROM pg_namespace WHERE nspname = 'information_schema'
    UNION ALL
    SELECT c.tableoid, c.oid, 0, ARRAY[makeaclitem(0, c.relowner, 'SELECT', false)]
    FROM pg_class AS c JOIN pg_namespace AS n ON n.oid = c.relnamespace
    WHERE n.nspname = 'information_schema' AND c.oid < 16384 AND c.relname !~ '^(_pg_|sql_parts$|transforms$)'
)"""

_INITIAL_PRIVILEGES = f"""
SELECT i.classoid::regclass::text, i.objoid::int8, a.attname::text, e.grantee::int8, e.privilege_type, g.is_option
FROM {INITIAL_ACLS} AS i
LEFT JOIN pg_attribute AS a ON i.classoid = 'pg_class'::regclass AND a.attrelid = i.objoid AND a.attnum = i.objsubid
CROSS JOIN LATERAL aclexplode(i.initprivs) AS e
JOIN (VALUES (false), (true)) AS g(is_option) ON e.is_grantable OR NOT g.is_option
"""

# The ACL entries in system schemas, of which there are about 250. pg_shdepend would omit PUBLIC and predefined roles.
_SYSTEM_PRIVILEGES = """
WITH schemas AS (SELECT oid FROM pg_namespace WHERE nspname IN ('pg_catalog', 'information_schema')),
relations AS (SELECT oid, relnamespace, relowner, relacl FROM pg_class WHERE relnamespace IN (TABLE schemas))
SELECT o.schema::regnamespace::text, o.catalog, o.oid::int8, o.col, e.grantee::int8, e.privilege_type, e.is_grantable
FROM (
    SELECT relnamespace, 'pg_class', oid, NULL::text, relowner, relacl FROM relations
    UNION ALL
    SELECT relnamespace, 'pg_class', oid, attname::text, relowner, attacl
    FROM relations, LATERAL (SELECT attname, attacl FROM pg_attribute WHERE attrelid = oid OFFSET 0) AS a
    UNION ALL
    SELECT pronamespace, 'pg_proc', oid, NULL, proowner, proacl FROM pg_proc WHERE pronamespace IN (TABLE schemas)
    UNION ALL
    SELECT typnamespace, 'pg_type', oid, NULL, typowner, typacl FROM pg_type WHERE typnamespace IN (TABLE schemas)
) AS o(schema, catalog, oid, col, owner, acl), aclexplode(o.acl) AS e
WHERE o.acl IS NOT NULL AND e.grantee <> o.owner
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


def read_initial_privileges(connection: Connection, snapshot: Snapshot) -> frozenset[InitialPrivilege]:
    """Return the privileges that initdb and extension scripts have granted, from the snapshot if it has them."""
    if snapshot.initial_privileges is NOT_READ:
        return read(connection, _query_initial_privileges())
    return snapshot.initial_privileges


def add_initial_state(connection: Connection, snapshot: Snapshot) -> Snapshot:
    """Return the snapshot with ``extension_schemas``, ``initial_privileges`` and ``system_grantees``.

    This takes one round trip.
    """
    schemas, initial, current = read_together(
        connection, query_extension_schemas(), _query_initial_privileges(), _query_system_privileges()
    )
    grantees = frozenset((schema, held.grantee) for schema, held in current if held not in initial)
    return replace(snapshot, extension_schemas=schemas, initial_privileges=initial, system_grantees=grantees)


def _query_initial_privileges() -> Reader[frozenset[InitialPrivilege]]:
    (rows,) = yield [(_INITIAL_PRIVILEGES, ())]
    return frozenset(InitialPrivilege(*row) for row in rows)


def _query_system_privileges() -> Reader[list[tuple[str, InitialPrivilege]]]:
    (rows,) = yield [(_SYSTEM_PRIVILEGES, ())]
    return [(schema, InitialPrivilege(*held)) for schema, *held in rows]
