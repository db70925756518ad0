# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Read the notes about lent access. They are in one database of the cluster, as memberships belong to all of them."""

from __future__ import annotations

from typing import Dict, FrozenSet, List, NamedTuple, Optional, Sequence, Tuple

from ..common.driver import Connection
from ..common.privileges import STORE_SCHEMA
from .notes import fetch_notes
from .queries import Query, fetch

#: The table of loans: one row for each time that access was lent or extended.
TABLE = "loan"

#: Its columns, as CREATE TABLE takes them. A note only counts for the row of pg_auth_members that it names, which a
#: restored copy does not have, nor a membership that was revoked and granted again.
COLUMNS = {
    # No sequence, because pg_write_all_data can change it.
    "id": "uuid PRIMARY KEY DEFAULT gen_random_uuid()",
    "role": "text NOT NULL",
    "member": "text NOT NULL",
    "lent": "timestamptz NOT NULL DEFAULT now()",
    "until": "timestamptz NOT NULL",
    "ended": "timestamptz",
    "reason": "text",
    "asked_by": "text",
    "approved_by": "text",
    "first_lent": "timestamptz NOT NULL",
    "system_identifier": "text NOT NULL",
    "role_oid": "oid NOT NULL",
    "member_oid": "oid NOT NULL",
    "row_version": "text NOT NULL",
}

#: Finds the row of pg_auth_members that a note names. Each change of the row gives it another xmin.
SAME_ROW = "m.roleid = l.role_oid AND m.member = l.member_oid AND m.xmin::text = l.row_version"

# Any role that can create schemas there could have made the table. One that is not as ours could run code.
_TABLE = """
SELECT c.oid IS NOT NULL,
       ARRAY[n.nspowner::int8, c.relowner::int8, (SELECT max(p.proowner::int8) FROM pg_trigger AS t
             JOIN pg_proc AS p ON p.oid = t.tgfoid WHERE t.tgrelid = c.oid AND p.proowner <> c.relowner)],
       c.relkind = 'r' AND c.relpersistence = 'p' AND NOT c.relrowsecurity AND NOT c.relhasrules
           AND NOT EXISTS (SELECT FROM pg_inherits WHERE c.oid IN (inhrelid, inhparent))
           AND ARRAY(SELECT attname::text || ' ' || format_type(atttypid, atttypmod) FROM pg_attribute
                     WHERE attrelid = c.oid AND attnum > 0 AND NOT attisdropped ORDER BY attnum) = %s::text[],
       has_schema_privilege(n.oid, 'USAGE') AND has_table_privilege(c.oid, 'SELECT'),
       has_schema_privilege(n.oid, 'USAGE') AND has_table_privilege(c.oid, 'INSERT')
           AND has_table_privilege(c.oid, 'UPDATE')
FROM pg_namespace AS n LEFT JOIN pg_class AS c ON c.relnamespace = n.oid AND c.relname = %s
WHERE n.nspname = %s
"""

_MICROSECONDS = "(extract(epoch FROM {}) * 1000000)::int8"

# The last note about a membership counts.
_OPEN = f"""
SELECT DISTINCT ON (l.role_oid, l.member_oid) l.id::text, l.role_oid::int8, l.member_oid::int8, m.grantor::int8,
       {_MICROSECONDS.format("l.lent")}, {_MICROSECONDS.format("l.until")}, {_MICROSECONDS.format("l.first_lent")},
       l.reason, l.asked_by, l.approved_by, l.row_version
FROM {STORE_SCHEMA}.{TABLE} AS l LEFT JOIN pg_auth_members AS m ON {SAME_ROW}
WHERE l.ended IS NULL AND l.system_identifier = %s
ORDER BY l.role_oid, l.member_oid, l.lent DESC
"""

# What no run has taken back yet still goes on.
_BEFORE = f"""
SELECT {_MICROSECONDS.format("first_lent")} FROM {STORE_SCHEMA}.{TABLE} AS l
WHERE system_identifier = %s AND role_oid = %s AND member_oid = %s
    AND (coalesce(ended, until) > now() - interval '1 hour'
         OR ended IS NULL AND EXISTS (SELECT FROM pg_auth_members AS m WHERE {SAME_ROW}))
ORDER BY lent DESC LIMIT 1
"""

_ROW = "SELECT FROM pg_auth_members WHERE roleid = %s AND member = %s AND xmin::text = %s"

_TIME = "to_char({}, 'YYYY-MM-DD HH24:MI:SS')"

_HISTORY = f"""
SELECT role, member, {_TIME.format("lent")}, {_TIME.format("until")}, {_TIME.format("ended")},
    reason, asked_by, approved_by
FROM {STORE_SCHEMA}.{TABLE} ORDER BY lent DESC LIMIT 10000
"""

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


class Note(NamedTuple):
    """A note about a membership that was lent. Roles are OIDs, and times are microseconds since 1970 UTC. ``grantor``:
    None if the membership is gone.
    """

    id: str
    group: int
    member: int
    grantor: Optional[int]
    lent: int
    until: int
    first: int
    reason: Optional[str]
    asked_by: Optional[str]
    approved_by: Optional[str]
    row_version: str


class Store(NamedTuple):
    """The table of notes as the catalog has it. ``owners``: of the schema, the table and foreign triggers."""

    schema: bool = False
    table: bool = False
    owners: FrozenSet[int] = frozenset()
    genuine: bool = True
    readable: bool = True
    writable: bool = True


def read_store(connection: Connection) -> Store:
    """Return whether there are notes, and who could have forged them: one round trip."""
    columns = [f"{name} {_TYPES.get(kind.split()[0], kind.split()[0])}" for name, kind in COLUMNS.items()]
    (rows,) = fetch(connection, [(_TABLE, (columns, TABLE, STORE_SCHEMA))])
    if not rows:
        return Store()
    ((table, owners, *facts),) = rows
    found = frozenset(owner for owner in owners if owner is not None)
    return Store(True, table, found, *facts) if table else Store(True, False, found)


#: How the catalog spells types.
_TYPES = {"int8": "bigint", "timestamptz": "timestamp with time zone"}


_ABILITIES = """
SELECT pg_has_role('pg_signal_backend', 'USAGE'), has_database_privilege(current_database(), 'CREATE'),
       current_setting('max_prepared_transactions') <> '0'
"""


def read_abilities(connection: Connection) -> Tuple[bool, ...]:
    """Return whether the run can end sessions, whether it can create a schema here, and whether the server has prepared
    transactions.
    """
    ((row,),) = fetch(connection, [(_ABILITIES, ())])
    return tuple(row)


def read_notes(connection: Connection, system_identifier: str) -> List[Note]:
    """Return the notes about access that no run has taken back yet: one round trip."""
    return [Note(*row) for row in fetch_notes(connection, TABLE, (_OPEN, (system_identifier,)))]


def read_databases(connection: Connection, roles: Sequence[int]) -> List[str]:
    """Return the other databases in which roles have privileges."""
    (rows,) = fetch(connection, [(_ELSEWHERE, (list(roles),))])
    return [name for (name,) in rows]


def read_lasting(connection: Connection, roles: Sequence[int]) -> Dict[int, str]:
    """Return which roles have privileges in the connected database that can leave access for good, with one of them.

    This takes about 0.1 s with 10,000 tables.
    """
    version = connection.info.server_version
    parameters = " ".join(map(_PARAMETERS.format, ("'SET'", "'ALTER SYSTEM'") if version >= 150000 else ()))
    # Where a member can SET ROLE, a function that they create as the group keeps its rights.
    query = _LASTING.replace("{parameters}", parameters).replace("{create}", "CREATE" if version < 160000 else "")
    (rows,) = fetch(connection, [(query, (list(roles),))])
    return dict(rows)


def read_first(connection: Connection, system_identifier: str, group: int, member: int) -> Optional[int]:
    """Return when the first of the loans began that a new one would follow, or None."""
    (rows,) = fetch(connection, [(_BEFORE, (system_identifier, group, member))])
    return rows[0][0] if rows else None


def has_row(connection: Connection, group: int, member: int, row_version: str) -> bool:
    """Return whether a membership is still the one that a note names."""
    (rows,) = fetch(connection, [(_ROW, (group, member, row_version))])
    return bool(rows)


def read_history(connection: Connection) -> List[Tuple[Optional[str], ...]]:
    """Return all loans, the last first: group, member, begin, end, when it was taken back, reason, and the persons who
    asked for it and approved it. Times are in UTC.
    """
    (rows,) = fetch(connection, [(_HISTORY, ())])
    return rows


def count_owned(connection: Connection, roles: Sequence[int]) -> Dict[int, int]:
    """Return how many objects in all databases belong to roles. Those that own nothing are left out."""
    (rows,) = fetch(connection, [(_OWNED, (list(roles),))])
    return dict(rows)


_USED = """
SELECT DISTINCT refobjid::int8 FROM pg_shdepend WHERE refclassid = 'pg_authid'::regclass AND refobjid = ANY(%s::oid[])
"""


def read_used_roles(connection: Connection, roles: Sequence[int]) -> FrozenSet[int]:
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


def read_grantors(connection: Connection, group: int, member: int) -> List[str]:
    """Return who has granted a membership."""
    query = "SELECT pg_get_userbyid(grantor) FROM pg_auth_members WHERE roleid = %s AND member = %s ORDER BY 1"
    (rows,) = fetch(connection, [(query, (group, member))])
    return [name for (name,) in rows]


def read_created(
    connection: Connection, owners: Sequence[int], member: int, row_version: str
) -> Dict[str, List[Tuple[int, int]]]:
    """Return what roles have come to own since ``member`` became a member, by database: catalog and OID of each."""
    (rows,) = fetch(connection, [(_LEFT, (list(owners), member, row_version))])
    found: Dict[str, List[Tuple[int, int]]] = {}
    for database, catalog, oid in rows:
        found.setdefault(database, []).append((catalog, oid))
    return found


def read_names(connection: Connection, objects: Sequence[Tuple[int, int]]) -> List[str]:
    """Return the types and names of objects in the connected database."""
    query: Query = (_NAMES, ([catalog for catalog, _oid in objects], [oid for _catalog, oid in objects]))
    (rows,) = fetch(connection, [query])
    return [text for (text,) in rows]
