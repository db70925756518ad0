# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Read what a temporary group owns and holds, and what its member has created."""

from __future__ import annotations

from collections.abc import Collection, Sequence

from ..common.driver import Connection
from ..common.privileges import DEFAULT_ACL_KINDS, STORE_SCHEMA
from ..db.queries import UNSIGNED_AGE, Reader, fetch, read_together
from ..model.object_id import ObjectId
from ..model.temporary_access import GroupHoldings, HeldPrivilege, UsedDatabase
from .databases import IS_INVALID

# An owner can grant permanent access to its objects. pg_shdepend covers all databases. Default privileges are excluded,
# because a temporary member can define them for the group, and would thereby block the next request.
_OWNED = f"""
SELECT refobjid::int8, CASE WHEN datname = current_database() THEN '' ELSE datname::text END, count(*)
FROM pg_shdepend
LEFT JOIN pg_database AS d ON d.oid = CASE WHEN classid = 'pg_database'::regclass THEN objid ELSE dbid END
WHERE refclassid = 'pg_authid'::regclass AND refobjid = ANY(%s::oid[]) AND deptype = 'o'
    AND classid <> 'pg_default_acl'::regclass AND ({IS_INVALID}) IS NOT TRUE
GROUP BY 1, 2
"""

_DATABASES = f"""
SELECT DISTINCT refobjid::int8, CASE WHEN datname = current_database() THEN '' ELSE datname::text END, datallowconn
FROM pg_shdepend JOIN pg_database AS d ON d.oid = dbid
WHERE refclassid = 'pg_authid'::regclass AND refobjid = ANY(%s::oid[]) AND deptype = 'a' AND NOT {IS_INVALID}
ORDER BY 2, 1
"""

_IS_TRIGGER_FUNCTION = "prosecdef AND prorettype = 'trigger'::regtype"

# Every login can grant privileges on its temporary objects, large objects and future objects. That must not block a
# request, so the first are ignored, and the other two count only if their owner can create tables. The last branch
# finds the ACLs in catalogs that a later PostgreSQL may add.
_PRIVILEGES = f"""
WITH permanent AS (SELECT oid FROM pg_namespace WHERE nspname !~ '^pg_temp_'),
relations AS (
    SELECT c.oid, relacl, CASE WHEN nspname IN ('pg_catalog', '{STORE_SCHEMA}') THEN 'system_table'
                               WHEN relkind = 'S' THEN 'sequence' ELSE 'table' END AS kind
    FROM pg_class AS c JOIN pg_namespace AS n ON n.oid = relnamespace WHERE relpersistence <> 't'
)
SELECT grantee::int8, privilege, grantable, kind, min(name)
FROM (
    SELECT (aclexplode(relacl)).*, kind, oid::regclass::text, 'pg_class', oid FROM relations
    UNION ALL SELECT (aclexplode(attacl)).*, kind, attrelid::regclass::text, 'pg_class', oid
        FROM pg_attribute JOIN relations ON oid = attrelid WHERE attacl IS NOT NULL
    UNION ALL SELECT (aclexplode(proacl)).*,
        CASE WHEN {_IS_TRIGGER_FUNCTION} THEN 'trigger_function' ELSE 'function' END,
        oid::regprocedure::text, 'pg_proc', oid FROM pg_proc WHERE pronamespace IN (TABLE permanent)
    UNION ALL SELECT (aclexplode(srvacl)).*, 'foreign_server', srvname::text, 'pg_foreign_server', oid
        FROM pg_foreign_server
    UNION ALL SELECT (aclexplode(fdwacl)).*, 'foreign_data_wrapper', fdwname::text, 'pg_foreign_data_wrapper', oid
        FROM pg_foreign_data_wrapper
    UNION ALL SELECT (aclexplode(nspacl)).*, 'schema', nspname::text, 'pg_namespace', oid FROM pg_namespace
    UNION ALL SELECT (aclexplode(datacl)).*, 'database', datname::text, 'pg_database', oid FROM pg_database
        WHERE NOT {IS_INVALID}
    UNION ALL SELECT (aclexplode(spcacl)).*, 'tablespace', spcname::text, 'pg_tablespace', oid FROM pg_tablespace
    UNION ALL SELECT (aclexplode(typacl)).*, 'type', format_type(oid, NULL), 'pg_type', oid FROM pg_type
        WHERE typnamespace IN (TABLE permanent)
    UNION ALL SELECT (aclexplode(lanacl)).*, 'language', lanname::text, 'pg_language', oid FROM pg_language
    UNION ALL SELECT (aclexplode(paracl)).*, 'parameter', parname, 'pg_parameter_acl', oid FROM pg_parameter_acl
    UNION ALL SELECT (aclexplode(lomacl)).*, 'large_object', oid::text, 'pg_largeobject', oid
        FROM pg_largeobject_metadata
        WHERE lomacl IS NOT NULL AND EXISTS (SELECT FROM permanent WHERE has_schema_privilege(lomowner, oid, 'CREATE'))
    UNION ALL SELECT (aclexplode(defaclacl)).*, defaclobjtype::text, NULL, 'pg_default_acl', oid FROM pg_default_acl
        WHERE EXISTS (SELECT FROM permanent WHERE has_schema_privilege(defaclrole, oid, 'CREATE'))
    UNION ALL SELECT 0::oid, refobjid, 'privileges', false, '', pg_describe_object(classid, objid, 0), '', objid
        FROM pg_shdepend
        WHERE deptype = 'a' AND dbid IN (0, (SELECT oid FROM pg_database WHERE datname = current_database()))
          AND classid <> ALL('{{pg_class, pg_proc, pg_foreign_server, pg_foreign_data_wrapper, pg_namespace,
                               pg_database, pg_tablespace, pg_type, pg_language, pg_parameter_acl, pg_largeobject,
                               pg_default_acl, pg_auth_members}}'::regclass[])
) AS a (grantor, grantee, privilege, grantable, kind, name, catalog, object)
WHERE grantee = ANY(%s::oid[]) AND NOT EXISTS (
    SELECT FROM unnest(%s::text[], %s::int8[]) AS o (catalog, object)
    WHERE o.catalog = a.catalog AND o.object = a.object::int8
)
GROUP BY grantee, privilege, grantable, kind, CASE kind WHEN 'database' THEN name END
"""

_TRIGGER_FUNCTIONS = f"SELECT oid::int8 FROM pg_proc WHERE oid = ANY(%s::oid[]) AND {_IS_TRIGGER_FUNCTION}"

_GRANTORS = "SELECT pg_get_userbyid(grantor) FROM pg_auth_members WHERE roleid = %s AND member = %s ORDER BY 1"

# Rows of pg_shdepend that are newer than the membership belong to objects that were created since it was granted, or to
# default privileges that were granted to the member.
_CREATED_OBJECTS = f"""
SELECT coalesce(d.datname, current_database()), s.classid::int8, s.objid::int8
FROM pg_shdepend AS s LEFT JOIN pg_database AS d ON d.oid = s.dbid
WHERE s.refclassid = 'pg_authid'::regclass AND s.refobjid = ANY(%s::oid[]) AND ({IS_INVALID}) IS NOT TRUE
    AND (s.deptype = 'o' OR s.deptype = 'a' AND s.classid = 'pg_default_acl'::regclass AND s.refobjid = %s)
    AND {UNSIGNED_AGE.format(xid="s.xmin")} <= {UNSIGNED_AGE.format(xid="%s::xid")}
ORDER BY 1, 2, 3
LIMIT 1000
"""

_NAMES = """
SELECT o.type || ' ' || o.identity FROM unnest(%s::oid[], %s::oid[]) AS i (class, object),
    pg_identify_object(i.class, i.object, 0) AS o
WHERE o.identity IS NOT NULL ORDER BY 1
"""


def read_holdings(connection: Connection, roles: Sequence[int], omitted: Collection[ObjectId] = ()) -> GroupHoldings:
    """Return what these roles own and where they have privileges, with the result of ``query_privileges``."""
    (owned, databases), privileges = read_together(
        connection, _query_dependencies(roles), query_privileges(roles, omitted)
    )
    return GroupHoldings(owned, privileges, databases)


def _query_dependencies(roles: Sequence[int]) -> Reader[tuple[dict[tuple[int, str | None], int], list[UsedDatabase]]]:
    owned, databases = yield [(_OWNED, (list(roles),)), (_DATABASES, (list(roles),))]
    return {(role, database): count for role, database, count in owned}, [UsedDatabase(*row) for row in databases]


def query_privileges(roles: Sequence[int], omitted: Collection[ObjectId] = ()) -> Reader[list[HeldPrivilege]]:
    """Return the privileges that these roles hold in the connected database or on shared objects.

    ``omitted`` has the objects to ignore. This takes about 0.1 s for 10,000 tables.
    """
    catalogs = [catalog for catalog, _oid in omitted]
    oids = [oid for _catalog, oid in omitted]
    (rows,) = yield [(_PRIVILEGES, (list(roles), catalogs, oids))]
    held = []
    for role, privilege, grantable, kind, name in rows:
        known_kind = DEFAULT_ACL_KINDS.get(kind, "object") if name is None else kind
        held.append(HeldPrivilege(role, privilege, grantable, known_kind, name))
    return held


def read_trigger_functions(connection: Connection, functions: Sequence[int]) -> set[int]:
    """Return the OIDs of those functions that are trigger functions with SECURITY DEFINER."""
    if not functions:
        return set()
    (rows,) = fetch(connection, [(_TRIGGER_FUNCTIONS, (list(functions),))])
    return {oid for (oid,) in rows}


def read_grantors(connection: Connection, group: int, member: int) -> list[str]:
    """Return the names of the roles that have granted a membership."""
    (rows,) = fetch(connection, [(_GRANTORS, (group, member))])
    return [name for (name,) in rows]


def read_created(
    connection: Connection, owners: Sequence[int], member: int, row_version: str
) -> dict[str, list[tuple[int, int]]]:
    """Return up to 1,000 objects that roles have acquired since a membership was granted.

    Args:
        connection: A connection with an open transaction.
        owners: The OIDs of the roles whose objects to find.
        member: The OID of the temporary member.
        row_version: The ID of the transaction that granted the membership.

    Returns:
        The catalog OID and the object OID of each object, by database name.
    """
    (rows,) = fetch(connection, [(_CREATED_OBJECTS, (list(owners), member, row_version))])
    objects: dict[str, list[tuple[int, int]]] = {}
    for database, catalog, oid in rows:
        objects.setdefault(database, []).append((catalog, oid))
    return objects


def read_names(connection: Connection, objects: Sequence[tuple[int, int]]) -> list[str]:
    """Return the type and identity of objects from ``read_created`` that are in the connected database."""
    catalogs = [catalog for catalog, _oid in objects]
    oids = [oid for _catalog, oid in objects]
    (rows,) = fetch(connection, [(_NAMES, (catalogs, oids))])
    return [identity for (identity,) in rows]
