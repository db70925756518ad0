# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Query the catalogs for ways in which a member could keep temporary access."""

from __future__ import annotations

from collections.abc import Sequence

from ..common.driver import Connection
from ..db.queries import Query, fetch

# An owner can give things away for good. These entries cover all databases. Default privileges are left out: a borrower
# can set some for the group, and could so prevent the next loan.
_OWNED = """
SELECT refobjid::int8, count(*) FROM pg_shdepend
WHERE refclassid = 'pg_authid'::regclass AND refobjid = ANY(%s::oid[]) AND deptype = 'o'
    AND classid <> 'pg_default_acl'::regclass
GROUP BY refobjid
"""

# The other databases in which roles have privileges.
_ELSEWHERE = """
SELECT DISTINCT d.datname FROM pg_shdepend AS s JOIN pg_database AS d ON d.oid = s.dbid
WHERE s.refclassid = 'pg_authid'::regclass AND s.refobjid = ANY(%s::oid[]) AND s.deptype = 'a'
    AND d.datname <> current_database()
ORDER BY 1
"""

# What a role can make of these is not checked again later: a trigger and a foreign table go on working, a setting of a
# role stays, and so does what was granted to others. Each login can grant something on temporary objects, large
# objects and later objects. That must not prevent a loan, so the last two only count for those who can create tables.
_LASTING = """
WITH permanent AS (SELECT oid FROM pg_namespace WHERE nspname !~ '^pg_temp_')
SELECT grantee::int8, min(privilege || CASE WHEN onward THEN ' with grant option' ELSE '' END || ' on ' || name)
FROM (
    SELECT (aclexplode(relacl)).*, 'table ' || oid::regclass, 'TRIGGER' FROM pg_class WHERE relpersistence <> 't'
    UNION ALL SELECT (aclexplode(attacl)).*, 'table ' || attrelid::regclass, '' FROM pg_attribute
        WHERE attrelid NOT IN (SELECT oid FROM pg_class WHERE relpersistence = 't')
    UNION ALL SELECT (aclexplode(proacl)).*, 'function ' || oid::regprocedure,
        CASE WHEN prosecdef AND prorettype = 'trigger'::regtype THEN 'EXECUTE' ELSE '' END FROM pg_proc
        WHERE pronamespace IN (TABLE permanent)
    UNION ALL SELECT (aclexplode(srvacl)).*, 'foreign server ' || srvname, 'USAGE' FROM pg_foreign_server
    UNION ALL SELECT (aclexplode(fdwacl)).*, 'foreign data wrapper ' || fdwname, 'USAGE' FROM pg_foreign_data_wrapper
    UNION ALL SELECT (aclexplode(nspacl)).*, 'schema ' || nspname, '{create}' FROM pg_namespace
    UNION ALL SELECT (aclexplode(datacl)).*, 'database ' || datname, '{create}' FROM pg_database
    UNION ALL SELECT (aclexplode(spcacl)).*, 'tablespace ' || spcname, '' FROM pg_tablespace
    UNION ALL SELECT (aclexplode(typacl)).*, 'type ' || format_type(oid, NULL), '' FROM pg_type
        WHERE typnamespace IN (TABLE permanent)
    UNION ALL SELECT (aclexplode(lanacl)).*, 'language ' || lanname, '' FROM pg_language
    UNION ALL SELECT (aclexplode(lomacl)).*, 'large object ' || oid, '' FROM pg_largeobject_metadata
        WHERE lomacl IS NOT NULL AND EXISTS (SELECT FROM permanent WHERE has_schema_privilege(lomowner, oid, 'CREATE'))
    UNION ALL SELECT (aclexplode(defaclacl)).*, 'later objects', 'TRIGGER' FROM pg_default_acl
        WHERE EXISTS (SELECT FROM permanent WHERE has_schema_privilege(defaclrole, oid, 'CREATE'))
    {parameters}
) AS a (grantor, grantee, privilege, onward, name, lasting)
WHERE grantee = ANY(%s::oid[]) AND (onward OR privilege = lasting)
GROUP BY grantee
"""

_PARAMETERS = "UNION ALL SELECT (aclexplode(paracl)).*, 'parameter ' || parname, {} FROM pg_parameter_acl"


_ABILITIES = """
SELECT pg_has_role('pg_signal_backend', 'USAGE'), current_setting('max_prepared_transactions') <> '0'
"""


def read_revocation_support(connection: Connection) -> tuple[bool, ...]:
    """Return whether the admin login can terminate sessions, and whether prepared transactions are enabled."""
    ((row,),) = fetch(connection, [(_ABILITIES, ())])
    return tuple(row)


def read_databases(connection: Connection, roles: Sequence[int]) -> list[str]:
    """Return the other databases in which roles have privileges."""
    (rows,) = fetch(connection, [(_ELSEWHERE, (list(roles),))])
    return [name for (name,) in rows]


def read_persistent_privileges(connection: Connection, roles: Sequence[int]) -> dict[int, str]:
    """Return which roles have privileges in the connected database that can leave access for good, with one of them.

    This takes about 0.1 s with 10,000 tables.
    """
    version = connection.info.server_version
    parameters = " ".join(map(_PARAMETERS.format, ("'SET'", "'ALTER SYSTEM'") if version >= 150000 else ()))
    # Where a member can SET ROLE, a function that they create as the group keeps its rights.
    query = _LASTING.replace("{parameters}", parameters).replace("{create}", "CREATE" if version < 160000 else "")
    (rows,) = fetch(connection, [(query, (list(roles),))])
    return dict(rows)


def count_owned(connection: Connection, roles: Sequence[int]) -> dict[int, int]:
    """Return how many objects in all databases belong to roles. Those that own nothing are left out."""
    (rows,) = fetch(connection, [(_OWNED, (list(roles),))])
    return dict(rows)


_USED = """
SELECT DISTINCT refobjid::int8 FROM pg_shdepend WHERE refclassid = 'pg_authid'::regclass AND refobjid = ANY(%s::oid[])
"""


def read_used_roles(connection: Connection, roles: Sequence[int]) -> frozenset[int]:
    """Return the roles that own something or have privileges on something, in any database."""
    (rows,) = fetch(connection, [(_USED, (list(roles),))])
    return frozenset(oid for (oid,) in rows)


# Entries of pg_shdepend that are newer than the membership belong to what its member has created since then, or to
# default privileges that are for this member.
_LEFT = """
SELECT coalesce(d.datname, current_database()), s.classid::int8, s.objid::int8
FROM pg_shdepend AS s LEFT JOIN pg_database AS d ON d.oid = s.dbid
WHERE s.refclassid = 'pg_authid'::regclass AND s.refobjid = ANY(%s::oid[])
    AND (s.deptype = 'o' OR s.deptype = 'a' AND s.classid = 'pg_default_acl'::regclass AND s.refobjid = %s)
    AND age(s.xmin) BETWEEN 0 AND age(%s::xid)
ORDER BY 1, 2, 3
LIMIT 1000
"""

_NAMES = """
SELECT o.type || ' ' || o.identity FROM unnest(%s::oid[], %s::oid[]) AS i (class, object),
    pg_identify_object(i.class, i.object, 0) AS o
WHERE o.identity IS NOT NULL ORDER BY 1
"""


def read_grantors(connection: Connection, group: int, member: int) -> list[str]:
    """Return who has granted a membership."""
    query = "SELECT pg_get_userbyid(grantor) FROM pg_auth_members WHERE roleid = %s AND member = %s ORDER BY 1"
    (rows,) = fetch(connection, [(query, (group, member))])
    return [name for (name,) in rows]


def read_created(
    connection: Connection, owners: Sequence[int], member: int, row_version: str
) -> dict[str, list[tuple[int, int]]]:
    """Return what roles have come to own since ``member`` became a member, by database: catalog and OID of each."""
    (rows,) = fetch(connection, [(_LEFT, (list(owners), member, row_version))])
    found: dict[str, list[tuple[int, int]]] = {}
    for database, catalog, oid in rows:
        found.setdefault(database, []).append((catalog, oid))
    return found


def read_names(connection: Connection, objects: Sequence[tuple[int, int]]) -> list[str]:
    """Return the types and names of objects in the connected database."""
    query: Query = (_NAMES, ([catalog for catalog, _oid in objects], [oid for _catalog, oid in objects]))
    (rows,) = fetch(connection, [query])
    return [text for (text,) in rows]
