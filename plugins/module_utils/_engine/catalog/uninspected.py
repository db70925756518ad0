# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Read the objects outside the inspected schemas on which certain roles have privileges.

pg_shdepend has a row for each object and each role in its ACL, except for the owner. Objects on which these roles have
no privileges are therefore never sent to the client.
"""

from __future__ import annotations

from collections.abc import Collection

from ..common.driver import Connection
from ..db.queries import EXPLODED, AclDecoder, fetch
from ..model.object_id import ObjectId
from ..model.objects import ObjectGroup, ObjectList, Uninspected
from ..model.snapshot import Snapshot
from .schemaless import SCHEMALESS_CATALOGS, SchemalessCatalog

# The bootstrap superuser (OID 10) owns all parameters.
_CATALOGS = {
    **SCHEMALESS_CATALOGS,
    "parameter": SchemalessCatalog("pg_parameter_acl", "parname", "10::oid", "paracl", "p"),
}

_SCHEMALESS_BRANCH = """
    UNION ALL
    SELECT NULL, '{kind}', {owner}, NULL, {acl}, json_build_array(oid::int8, {name}::text)
    FROM {catalog} WHERE oid IN (SELECT objid FROM granted WHERE classid = '{class_}'::regclass)
"""

_GROUPS = """
WITH arguments(roles, schemas) AS (SELECT %s::oid[], %s::oid[]), granted AS (
    SELECT classid, objid, objsubid FROM pg_shdepend
    WHERE refclassid = 'pg_authid'::regclass AND refobjid IN (SELECT unnest(roles) FROM arguments) AND deptype = 'a'
      AND dbid IN (0, %s::oid)
), schemas AS (
    SELECT unnest(schemas) FROM arguments
), relations AS (
    SELECT oid, relnamespace, relowner, relacl, relname,
           CASE relkind WHEN 'v' THEN 'view' WHEN 'm' THEN 'materialized_view' WHEN 'S' THEN 'sequence'
                ELSE 'table' END AS kind
    FROM pg_class
    WHERE relnamespace IN (TABLE schemas) AND oid IN (SELECT objid FROM granted WHERE classid = 'pg_class'::regclass)
), objects(nsp, kind, owner, col, acl, item) AS (
    SELECT relnamespace, kind, relowner, NULL::name, relacl, json_build_array(oid::int8, relname)
    FROM relations WHERE relacl IS NOT NULL
    UNION ALL
    SELECT r.relnamespace, r.kind, r.relowner, a.attname, a.attacl, json_build_array(r.oid::int8, r.relname)
    FROM relations AS r JOIN pg_attribute AS a ON a.attrelid = r.oid
    WHERE a.attacl IS NOT NULL AND NOT a.attisdropped
    UNION ALL
    SELECT pronamespace, 'function', proowner, NULL, proacl,
           json_build_array(oid::int8, proname, oidvectortypes(proargtypes), EXISTS (
               SELECT FROM pg_proc AS o WHERE o.proname = p.proname AND o.pronamespace = p.pronamespace
                 AND o.oid <> p.oid))
    FROM pg_proc AS p
    WHERE pronamespace IN (TABLE schemas) AND oid IN (SELECT objid FROM granted WHERE classid = 'pg_proc'::regclass)
    UNION ALL
    SELECT typnamespace, 'type', typowner, NULL, typacl, json_build_array(oid::int8, typname)
    FROM pg_type
    WHERE typnamespace IN (TABLE schemas) AND oid IN (SELECT objid FROM granted WHERE classid = 'pg_type'::regclass)
    {outside_schemas}
), grouped AS (
    SELECT nsp, kind, owner, col, acl, count(*) AS objects, json_agg(item)::text AS items,
           min(concat(item ->> 1, item ->> 2) COLLATE "C") AS first
    FROM objects GROUP BY nsp, kind, owner, col, acl
)
SELECT nsp::int8, kind, owner::int8, col, objects, items, {exploded}
FROM grouped LEFT JOIN pg_namespace AS n ON n.oid = nsp
ORDER BY n.nspname, kind, col, first
"""

_OWNERS = """
SELECT DISTINCT nsp::int8, owner::int8
FROM (SELECT relnamespace, relowner FROM pg_class
      UNION ALL SELECT pronamespace, proowner FROM pg_proc
      UNION ALL SELECT typnamespace, typowner FROM pg_type) AS o(nsp, owner)
WHERE owner = ANY(%s::oid[]) AND nsp = ANY(%s::oid[])
"""


def read_uninspected(
    connection: Connection, state: Snapshot, roles: Collection[int], inspected: Collection[str]
) -> Uninspected:
    """Return the objects that ``state`` lacks and on which these roles have privileges, in one round trip.

    Args:
        connection: A connection with an open transaction.
        state: The inspected snapshot.
        roles: The OIDs of the roles.
        inspected: The names of the schemas whose objects are already in the snapshot.
    """
    if not roles:
        return Uninspected()
    schemas = sorted(schema.oid for schema in state.schemas.values() if schema.name not in inspected)
    role_oids = sorted(roles)
    query = _compose_groups_query()
    rows, owners = fetch(
        connection, [(query, (role_oids, schemas, state.server.database_oid)), (_OWNERS, (role_oids, schemas))]
    )

    known: set[ObjectId] = set()
    for group in state.named:
        known.update(group.list_ids())

    decode_acl = AclDecoder()
    groups = []
    for schema, kind, owner, column, count, items, acl in rows:
        members = ObjectList(count, items)
        if schema is None:
            members = ObjectList.of(item for item in members.objects() if ObjectId.of(kind, item.oid) not in known)
        if members.count:
            groups.append(ObjectGroup(kind, schema, owner, decode_acl(acl), members, column=column))
    return Uninspected(tuple(groups), frozenset(owners))


def _compose_groups_query() -> str:
    branches = []
    for kind, catalog in _CATALOGS.items():
        branch = _SCHEMALESS_BRANCH.format(
            kind=kind,
            catalog=catalog.table,
            class_=catalog.class_name,
            name=catalog.name,
            owner=catalog.owner,
            acl=catalog.acl,
        )
        branches.append(branch)
    return _GROUPS.format(outside_schemas="".join(branches), exploded=EXPLODED.format(acl="acl"))
