# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Read objects and their privileges, with a number of queries that is independent of database and manifest size.

The server groups relations and routines by ACL, with one hash aggregate each (about 0.05 s for 10,000 tables). Columns
take one scan of pg_attribute. The number of rows returned grows with the number of distinct ACLs. The objects of a
group arrive as a single JSON value, which is decoded only if the plan has to name them.
"""

from __future__ import annotations

import json
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from typing import Any, NamedTuple

from ..common.driver import Connection
from ..common.grouping import group_by
from ..common.near_misses import list_readings
from ..common.privileges import DEFAULT_ACL_KINDS
from ..db.queries import EXPLODED, AclDecoder, Query, Reader, fetch
from ..model.object_id import ObjectId
from ..model.snapshot import DefaultAcl, Object, ObjectGroup, ObjectList, Trigger

# aclitem has no sort order, so the grouping must use hashing, which rules out ordered aggregates.
_GROUPS = """
WITH extension AS ({extension}), grouped AS (
    SELECT o.nsp, o.kind, o.owner, o.col, o.acl, x.objid IS NOT NULL AS extension,
           count(*) AS objects, {items}::text AS items, min(o.label COLLATE "C") AS first
    FROM ({objects}) AS o
    LEFT JOIN extension AS x ON x.objid = o.oid
    GROUP BY o.nsp, o.kind, o.owner, o.col, o.acl, x.objid IS NOT NULL
)
SELECT nsp::int8, kind, owner::int8, col, extension, objects, items, acl IS NOT NULL, {exploded}
FROM grouped JOIN pg_namespace AS n ON n.oid = nsp
ORDER BY n.nspname, kind, col, first
"""

_EXTENSION = """
    SELECT objid FROM pg_depend
    WHERE refclassid = 'pg_extension'::regclass AND classid = '{0}'::regclass AND deptype = 'e'
"""

_RELATION_KIND = """CASE {0}.relkind WHEN 'v' THEN 'view' WHEN 'm' THEN 'materialized_view' WHEN 'S' THEN 'sequence'
    ELSE 'table' END"""

_RELATIONS = _GROUPS.format(
    extension=_EXTENSION.format("pg_class"),
    # Relations can be numerous, and building an array for each would take 25% longer.
    items="json_object_agg(o.oid::int8, o.item)",
    objects="""
    SELECT c.oid, c.relnamespace AS nsp, {kind} AS kind, c.relowner AS owner, NULL::name AS col, c.relacl AS acl,
           c.relname AS item, c.relname AS label
    FROM pg_class AS c
    WHERE c.relnamespace = ANY(%s::oid[]) AND c.relkind IN ('r', 'p', 'f', 'v', 'm', 'S')
    """.format(kind=_RELATION_KIND.format("c")),
    exploded=EXPLODED.format(
        acl="coalesce(acl, acldefault(CASE kind WHEN 'sequence' THEN 's' ELSE 'r' END::\"char\", owner))"
    ),
)

_COLUMNS = _GROUPS.format(
    extension=_EXTENSION.format("pg_class"),
    items="json_agg(o.item)",
    objects="""
    SELECT c.oid, c.relnamespace AS nsp, {kind} AS kind, c.relowner AS owner, a.attname AS col, a.attacl AS acl,
           json_build_array(c.oid::int8, c.relname) AS item, c.relname AS label
    FROM pg_attribute AS a
    JOIN pg_class AS c ON c.oid = a.attrelid
    WHERE c.relnamespace = ANY(%s::oid[]) AND c.relkind IN ('r', 'p', 'f', 'v', 'm', 'S')
      AND a.attacl IS NOT NULL AND NOT a.attisdropped
    """.format(kind=_RELATION_KIND.format("c")),
    exploded=EXPLODED.format(acl="acl"),
)

# A range type's constructors are treated like extension members. They are internal to the type, and belong to the
# bootstrap superuser even if another role creates the type.
_ROUTINES = _GROUPS.format(
    extension=_EXTENSION.format("pg_proc")
    + """UNION
    SELECT objid FROM pg_depend
    WHERE refclassid = 'pg_type'::regclass AND classid = 'pg_proc'::regclass AND deptype = 'i'
    """,
    items="json_agg(o.item)",
    objects="""
    SELECT p.oid, p.pronamespace AS nsp, 'function' AS kind, p.proowner AS owner, NULL::name AS col, p.proacl AS acl,
           json_build_array(
               p.oid::int8, p.proname, oidvectortypes(p.proargtypes),
               count(*) OVER (PARTITION BY p.pronamespace, p.proname) > 1
           ) AS item,
           p.proname || '(' || oidvectortypes(p.proargtypes) || ')' AS label
    FROM pg_proc AS p
    WHERE p.pronamespace = ANY(%s::oid[])
    """,
    exploded=EXPLODED.format(acl="coalesce(acl, acldefault('f', owner))"),
)

# Array types, multirange types and the row types of tables have no privileges of their own. The test for arrays is the
# one that GRANT uses (IsTrueArrayType in pg_type.h). It has to be cheap, because every table has an array type.
_TYPES = _GROUPS.format(
    extension=_EXTENSION.format("pg_type"),
    items="json_agg(o.item)",
    objects="""
    SELECT t.oid, t.typnamespace AS nsp, 'type' AS kind, t.typowner AS owner, NULL::name AS col, t.typacl AS acl,
           json_build_array(t.oid::int8, t.typname) AS item, t.typname AS label
    FROM pg_type AS t
    WHERE t.typnamespace = ANY(%s::oid[]) AND t.typtype IN ('b', 'c', 'd', 'e', 'r')
      AND (t.typelem = 0 OR t.typsubscript <> 'array_subscript_handler'::regproc)
      AND (t.typrelid = 0 OR t.typrelid IN (SELECT oid FROM pg_class WHERE relkind = 'c'))
    """,
    exploded=EXPLODED.format(acl="coalesce(acl, acldefault('T', owner))"),
)

_DEFAULT_ACLS = """
SELECT defaclrole::int8, nullif(defaclnamespace, 0)::int8, defaclobjtype::text, {exploded}
FROM pg_default_acl LEFT JOIN pg_namespace AS n ON n.oid = defaclnamespace
ORDER BY pg_get_userbyid(defaclrole), n.nspname NULLS FIRST, defaclobjtype
""".format(exploded=EXPLODED.format(acl="defaclacl"))

_ROUTINE_TYPES = """
SELECT p.oid::int8, p.pronamespace::int8, p.proname, p.proargtypes::oid[]::int8[]
FROM pg_proc AS p
WHERE p.pronamespace = ANY(%s::oid[]) AND p.proname = ANY(%s)
"""


class SchemalessCatalog(NamedTuple):
    """The system catalog of an object type that does not belong to a schema.

    Attributes:
        table: The name of the catalog.
        name: The column that identifies an object.
        owner: The owner column.
        acl: The ACL column.
        type_code: The first argument of acldefault().
    """

    table: str
    name: str
    owner: str
    acl: str
    type_code: str

    @property
    def class_name(self) -> str:
        """The catalog by which pg_depend and pg_shdepend refer to these objects."""
        if self.table == "pg_largeobject_metadata":
            return "pg_largeobject"
        return self.table


#: By object type. Parameters are omitted, because their catalog has no owner column and lists only some of them.
SCHEMALESS_CATALOGS = {
    "language": SchemalessCatalog("pg_language", "lanname", "lanowner", "lanacl", "l"),
    "foreign_data_wrapper": SchemalessCatalog("pg_foreign_data_wrapper", "fdwname", "fdwowner", "fdwacl", "F"),
    "foreign_server": SchemalessCatalog("pg_foreign_server", "srvname", "srvowner", "srvacl", "S"),
    "tablespace": SchemalessCatalog("pg_tablespace", "spcname", "spcowner", "spcacl", "t"),
    "large_object": SchemalessCatalog("pg_largeobject_metadata", "oid", "lomowner", "lomacl", "L"),
}

_SCHEMALESS_OBJECTS = """
SELECT '{kind}', o.oid::int8, o.{name}::text, o.{owner}::int8, o.{acl} IS NOT NULL, {exploded}, x.objid IS NOT NULL
FROM {catalog} AS o
LEFT JOIN pg_depend AS x ON x.objid = o.oid AND x.classid = '{class_}'::regclass AND x.deptype = 'e'
     AND x.refclassid = 'pg_extension'::regclass
WHERE {condition}
ORDER BY 3
"""

# A parameter has a row only while some role has a privilege on it, and is owned by the bootstrap superuser (acldefault
# in acl.c). A custom parameter, whose name contains a dot, exists as soon as a statement names it.
# pg_settings hides some parameters from ordinary roles. pg_settings_get_flags() does not, but it also accepts former
# names (map_old_guc_names in guc.c).
_PARAMETERS = """
SELECT 'parameter', coalesce(p.oid::int8, -n.position), n.name, 10::int8, p.paracl IS NOT NULL, {exploded}, false
FROM unnest(%s::text[]) WITH ORDINALITY AS n(name, position)
LEFT JOIN pg_parameter_acl AS p ON p.parname = n.name
WHERE p.oid IS NOT NULL OR n.name LIKE '%%.%%'
   OR EXISTS (SELECT FROM pg_settings AS s WHERE lower(s.name) = n.name)
   OR 'NO_SHOW_ALL' <> ALL (pg_settings_get_flags(n.name))
      AND n.name NOT IN ('sort_mem', 'vacuum_mem', 'ssl_ecdh_curve')
""".format(exploded=EXPLODED.format(acl="coalesce(p.paracl, acldefault('p', 10))"))

_ALL_PARAMETERS = """
SELECT 'parameter', oid::int8, parname, 10::int8, true, {exploded}, false FROM pg_parameter_acl ORDER BY 3
""".format(exploded=EXPLODED.format(acl="paracl"))

# The relations that have columns with the given names. This takes one index scan per relation.
_ATTRIBUTES = """
SELECT a.attname, json_agg(a.attrelid::int8)::text
FROM pg_attribute AS a
JOIN pg_class AS c ON c.oid = a.attrelid
WHERE c.relnamespace = ANY(%s::oid[]) AND c.relkind IN ('r', 'p', 'f', 'v', 'm')
  AND a.attname = ANY(%s) AND NOT a.attisdropped
GROUP BY a.attname
"""

_ALL_COLUMNS = """
SELECT c.oid::int8, json_agg(a.attname ORDER BY a.attnum)::text
FROM pg_class AS c JOIN pg_attribute AS a ON a.attrelid = c.oid AND a.attnum > 0 AND NOT a.attisdropped
WHERE c.relkind IN ('r', 'p', 'f', 'v', 'm')
  AND c.oid IN (SELECT attrelid FROM pg_attribute WHERE attname = ANY(%s) OR lower(attname) = ANY(%s))
GROUP BY c.oid
"""

# The sequences behind serial columns. An INSERT that omits such a column needs USAGE on its sequence. This takes 20 ms
# for 10,000 tables.
_SERIALS = """
SELECT a.adrelid::int8, json_agg(s.oid::int8)::text
FROM pg_attrdef AS a
JOIN pg_class AS t ON t.oid = a.adrelid
JOIN pg_depend AS d ON d.classid = 'pg_attrdef'::regclass AND d.objid = a.oid AND d.refclassid = 'pg_class'::regclass
JOIN pg_class AS s ON s.oid = d.refobjid AND s.relkind = 'S'
WHERE t.relnamespace = ANY(%s::oid[])
GROUP BY a.adrelid
"""

_FOREIGN_TABLES = """
SELECT n.nspname, c.relname
FROM pg_foreign_table AS f JOIN pg_class AS c ON c.oid = f.ftrelid JOIN pg_namespace AS n ON n.oid = c.relnamespace
"""

UNTRUSTED_LANGUAGES = "SELECT lanname FROM pg_language WHERE NOT lanpltrusted"

# PostgreSQL refuses to look up a type in a schema on which the login lacks USAGE. Such a type is looked up by name in
# pg_type instead, so that a reviewer finds the same types as the admin login.
_TYPE_OIDS = """
SELECT t.position,
       CASE WHEN h.oid IS NOT NULL
            THEN (SELECT CASE WHEN t.name ~ '[]]$' THEN y.typarray ELSE y.oid END::int8 FROM pg_type AS y
                  WHERE y.typnamespace = h.oid AND y.typname = p.parts[2]::name)
            WHEN t.schema IS NULL
                 OR (SELECT has_schema_privilege(n.oid, 'USAGE') FROM pg_namespace AS n WHERE n.nspname = t.schema)
            THEN to_regtype(t.name)::oid::int8 END
FROM unnest(%s::text[], %s::text[]) WITH ORDINALITY AS t(name, schema, position)
CROSS JOIN LATERAL (SELECT CASE WHEN strpos(t.name, '.') > 0 THEN parse_ident(t.name, false) END AS parts) AS p
LEFT JOIN pg_namespace AS h ON cardinality(p.parts) = 2 AND h.nspname = p.parts[1]::name
     AND NOT has_schema_privilege(h.oid, 'USAGE')
"""

_COLUMN_NAMES = """
SELECT attrelid::int8, json_agg(attname)::text FROM pg_attribute
WHERE attrelid = ANY(%s::oid[]) AND attnum > 0 AND NOT attisdropped
GROUP BY attrelid
"""

_SESSIONS = """
SELECT usesysid::int8, bool_or(datname = current_database()) FROM pg_stat_activity
WHERE usesysid IS NOT NULL AND pid <> pg_backend_pid()
GROUP BY usesysid
"""

# SECURITY DEFINER routines and rules run with their owner's privileges. code_use.py covers the queries of views.
# The objects of one catalog that the plan transfers, with their new owners.
_TRANSFERS = "LEFT JOIN unnest(%s::oid[], %s::int8[]) AS transfer(object, owner)"

_DEFINER_ROUTINES = f"""
SELECT DISTINCT ON (1) coalesce(transfer.owner, proowner::int8), oid::regprocedure::text
FROM pg_proc {_TRANSFERS} ON transfer.object = oid
WHERE prosecdef AND oid >= 16384
ORDER BY 1, 2
"""

_RULE_TABLES = f"""
SELECT DISTINCT ON (1) coalesce(transfer.owner, relowner::int8), oid::regclass::text
FROM pg_class {_TRANSFERS} ON transfer.object = oid
WHERE oid >= 16384 AND oid IN (SELECT ev_class FROM pg_rewrite WHERE ev_type <> '1')
ORDER BY 1, 2
"""

# The server checks a foreign key by querying each table as its owner, who therefore needs USAGE on the schema.
_KEY_OWNERS = f"""
SELECT DISTINCT coalesce(transfer.owner, c.relowner::int8), n.nspname FROM pg_constraint AS f
CROSS JOIN unnest(ARRAY[f.conrelid, f.confrelid]) AS t(oid)
JOIN pg_class AS c ON c.oid = t.oid JOIN pg_namespace AS n ON n.oid = c.relnamespace
{_TRANSFERS} ON transfer.object = c.oid
WHERE f.contype = 'f'
"""

_HAS_USER_OBJECTS = """
SELECT EXISTS (
    SELECT FROM (SELECT 'pg_class'::regclass, oid, relnamespace FROM pg_class
                 UNION ALL SELECT 'pg_proc'::regclass, oid, pronamespace FROM pg_proc) AS o(catalog, oid, schema)
    WHERE o.oid >= 16384 AND o.schema NOT IN (SELECT oid FROM pg_namespace WHERE nspname ~ '^pg_(toast|temp_)')
      AND NOT EXISTS (SELECT FROM pg_depend AS d WHERE d.classid = o.catalog AND d.objid = o.oid AND d.deptype = 'e')
)
"""

# Triggers that partitions inherit are represented by the trigger on the partitioned table.
_TRIGGERS = """
SELECT p.proowner::int8, p.oid::regprocedure::text, c.oid::int8,
       quote_ident(t.tgname) || ' ON ' || c.oid::regclass, p.oid::int8
FROM pg_trigger AS t
JOIN pg_class AS c ON c.oid = t.tgrelid
JOIN pg_proc AS p ON p.oid = t.tgfoid
WHERE NOT t.tgisinternal AND t.tgenabled <> 'D' AND t.tgparentid = 0 AND c.relnamespace = ANY(%s::oid[])
  AND p.proowner <> c.relowner AND p.proowner NOT IN (SELECT oid FROM pg_roles WHERE rolsuper)
ORDER BY 4
"""


class RoutineSignature(NamedTuple):
    """A routine, with the OIDs of its schema and of its input argument types."""

    oid: int
    schema: int
    name: str
    argument_types: tuple[int, ...]


class RoleUsage(NamedTuple):
    """Evidence that roles are in use. Roles are identified by OID.

    Attributes:
        sessions: For each connected role, whether one of its sessions is in this database.
        routines: For each owner of SECURITY DEFINER routines, the signature of one of them.
        foreign_key_owners: The owner and the schema name of each table that takes part in a foreign key.
        rule_tables: For each owner of relations with rules, the name of one of them.
    """

    sessions: Mapping[int, bool]
    routines: Mapping[int, str]
    foreign_key_owners: Sequence[tuple[int, str]]
    rule_tables: Mapping[int, str]


def query_objects(schemas: Iterable[int]) -> Reader[tuple[ObjectGroup, ...]]:
    """Return the objects in the schemas with these OIDs, grouped by schema, type, owner and ACL."""
    oids = sorted(schemas)
    if not oids:
        return ()
    relations, columns, routines, types = yield [
        (query, (oids,)) for query in (_RELATIONS, _COLUMNS, _ROUTINES, _TYPES)
    ]
    decode_acl = AclDecoder()
    groups = []
    for schema, kind, owner, column, extension, count, items, explicit, acl in relations + columns + routines + types:
        groups.append(
            ObjectGroup(kind, schema, owner, decode_acl(acl, explicit), ObjectList(count, items), extension, column)
        )
    return tuple(map(_merge_groups, group_by(groups, _describe_group).values()))


def _describe_group(group: ObjectGroup) -> object:
    """Return what a group's objects have in common. Unlike the server, this ignores the order of ACL entries."""
    entries = frozenset(group.acl.entries.items())
    return group.kind, group.schema, group.owner, group.extension, group.column, group.acl.explicit, entries


def _merge_groups(groups: Sequence[ObjectGroup]) -> ObjectGroup:
    if len(groups) == 1:
        return groups[0]
    return replace(groups[0], members=ObjectList.of(item for group in groups for item in group.members.objects()))


def query_default_acls() -> Reader[tuple[DefaultAcl, ...]]:
    """Return all default privileges in the database."""
    (rows,) = yield [(_DEFAULT_ACLS, ())]
    decode_acl = AclDecoder()
    default_acls = []
    for owner, schema, type_code, acl in rows:
        kind = DEFAULT_ACL_KINDS.get(type_code, type_code)
        default_acls.append(DefaultAcl(owner, schema, kind, decode_acl(acl)))
    return tuple(default_acls)


def query_triggers(schemas: Sequence[int]) -> Reader[tuple[Trigger, ...]]:
    """Return the triggers in these schemas whose function belongs to neither the table's owner nor a superuser."""
    if not schemas:
        return ()
    (rows,) = yield [(_TRIGGERS, (list(schemas),))]
    return tuple(Trigger(*row) for row in rows)


def query_schemaless_objects(names: Mapping[str, Sequence[str]]) -> Reader[tuple[tuple[ObjectGroup, ...], set[str]]]:
    """Look up objects that do not belong to a schema.

    Args:
        names: The names to look up, by object type.

    Returns:
        One group for each object found, and the names of the untrusted languages. Both are empty without ``names``.
    """
    if not names:
        return (), set()
    queries: list[Query] = []
    for kind, wanted in names.items():
        if kind == "parameter":
            query = _PARAMETERS
        elif kind == "large_object":
            query = _compose_schemaless_query(kind, "o.oid = ANY(%s::oid[])")
        else:
            query = _compose_schemaless_query(kind, f"o.{SCHEMALESS_CATALOGS[kind].name} = ANY(%s::name[])")
        queries.append((query, (list(wanted),)))
    queries.append((UNTRUSTED_LANGUAGES, ()))

    *results, untrusted = yield queries
    return _decode_schemaless(results), {name for (name,) in untrusted}


def query_all_schemaless_objects() -> Reader[tuple[ObjectGroup, ...]]:
    """Return all objects outside schemas that accept grants.

    Large objects, and parameters without an ACL, are omitted.
    """
    conditions = dict.fromkeys(SCHEMALESS_CATALOGS, "true")
    conditions["language"] = "o.lanpltrusted"
    del conditions["large_object"]
    return _query_schemaless_where(conditions)


def query_schemaless_objects_with_acl(*, needed: bool = True) -> Reader[tuple[ObjectGroup, ...]]:
    """Return all objects outside schemas that have an explicit ACL, including large objects, if ``needed``."""
    if not needed:
        return ()
    conditions = {}
    for kind, catalog in SCHEMALESS_CATALOGS.items():
        conditions[kind] = f"o.{catalog.acl} IS NOT NULL"
    return (yield from _query_schemaless_where(conditions))


def _query_schemaless_where(conditions: Mapping[str, str]) -> Reader[tuple[ObjectGroup, ...]]:
    """Return the objects that satisfy the SQL condition for their type, and all parameters that have an ACL."""
    queries: list[Query] = []
    for kind, condition in conditions.items():
        queries.append((_compose_schemaless_query(kind, condition), ()))
    queries.append((_ALL_PARAMETERS, ()))
    results = yield queries
    return _decode_schemaless(results)


def _compose_schemaless_query(kind: str, condition: str) -> str:
    catalog = SCHEMALESS_CATALOGS[kind]
    effective_acl = f"coalesce(o.{catalog.acl}, acldefault('{catalog.type_code}', o.{catalog.owner}))"
    return _SCHEMALESS_OBJECTS.format(
        kind=kind,
        catalog=catalog.table,
        class_=catalog.class_name,
        name=catalog.name,
        owner=catalog.owner,
        exploded=EXPLODED.format(acl=effective_acl),
        acl=catalog.acl,
        condition=condition,
    )


def _decode_schemaless(results: Iterable[Sequence[tuple[Any, ...]]]) -> tuple[ObjectGroup, ...]:
    decode_acl = AclDecoder()
    groups = []
    for rows in results:
        for kind, oid, name, owner, explicit, acl, extension in rows:
            members = ObjectList.of([Object(oid, name)])
            groups.append(ObjectGroup(kind, None, owner, decode_acl(acl, explicit), members, extension))
    return tuple(groups)


def read_column_names(connection: Connection, tables: Iterable[int]) -> Mapping[int, tuple[str, ...]]:
    """Return the sorted names of the user columns of each table, by OID."""
    (rows,) = fetch(connection, [(_COLUMN_NAMES, (sorted(tables),))])
    return {table: tuple(sorted(json.loads(names))) for table, names in rows}


def query_relations_by_column(schemas: Sequence[int], names: Sequence[str]) -> Reader[Mapping[str, frozenset[int]]]:
    """Return, for each column name, the OIDs of the relations in these schemas that have such a column."""
    if not schemas:
        return {}
    (rows,) = yield [(_ATTRIBUTES, (list(schemas), list(names)))]
    return {name: frozenset(json.loads(oids)) for name, oids in rows}


def query_all_columns(names: Sequence[str]) -> Reader[Mapping[int, Sequence[str]]]:
    """Return the names of all columns of the relations, in any schema, with one of these or a near miss, by OID."""
    if not names:
        return {}
    (rows,) = yield [(_ALL_COLUMNS, (list(names), sorted({each for name in names for each in list_readings(name)})))]
    return {oid: json.loads(columns) for oid, columns in rows}


def read_routine_types(
    connection: Connection, schemas: Sequence[int], names: Sequence[str], types: Mapping[str, str | None]
) -> tuple[list[RoutineSignature], Mapping[str, int | None]]:
    """Look up routines and type names, in one round trip.

    Args:
        connection: A connection with an open transaction.
        schemas: The OIDs of the schemas to search for routines.
        names: The routine names.
        types: The type names to resolve, each with the schema on which the lookup needs USAGE, or None.

    Returns:
        The matching routines, and the OID for each type name, which is None if the type was not found.

    Raises:
        psycopg.Error: A type name is syntactically invalid. The transaction remains usable.
    """
    type_names = sorted(types)
    type_schemas = [types[name] for name in type_names]
    queries: list[Query] = [(_ROUTINE_TYPES, (list(schemas), list(names))), (_TYPE_OIDS, (type_names, type_schemas))]
    routine_rows, type_rows = fetch(connection, queries, recover=True)

    routines = []
    for oid, schema, name, argument_types in routine_rows:
        routines.append(RoutineSignature(oid, schema, name, tuple(argument_types)))
    type_oids = {}
    for position, oid in type_rows:
        type_oids[type_names[position - 1]] = oid
    return routines, type_oids


def query_serial_sequences(schemas: Sequence[int]) -> Reader[Mapping[int, tuple[int, ...]]]:
    """Return the OIDs of the sequences that column defaults use, by table OID."""
    if not schemas:
        return {}
    (rows,) = yield [(_SERIALS, (schemas,))]
    sequences = {}
    for table, oids in rows:
        sequences[table] = tuple(sorted(set(json.loads(oids))))
    return sequences


def query_foreign_tables(*, needed: bool) -> Reader[Mapping[str, frozenset[str]]]:
    """Return the names of the foreign tables by the name of their schema, or none unless they are ``needed``."""
    if not needed:
        return {}
    (rows,) = yield [(_FOREIGN_TABLES, ())]
    by_schema = group_by(rows, lambda row: row[0])
    return {schema: frozenset(name for _schema, name in tables) for schema, tables in by_schema.items()}


def query_has_user_objects(*, needed: bool = True) -> Reader[bool | None]:
    """Return whether the database has relations or routines that are not built in, temporary or in an extension.

    Unless ``needed``, the result is None.
    """
    if not needed:
        return None
    (rows,) = yield [(_HAS_USER_OBJECTS, ())]
    return bool(rows[0][0])


def read_role_usage(connection: Connection, new_owners: Mapping[ObjectId, int]) -> RoleUsage:
    """Return the sessions, code and foreign keys that rely on the privileges of roles, in one round trip.

    Args:
        connection: A connection with an open transaction.
        new_owners: The new owner of each object that the plan transfers.
    """
    functions = _list_transfers(new_owners, "pg_proc")
    relations = _list_transfers(new_owners, "pg_class")
    sessions, routines, key_owners, rule_tables = fetch(
        connection,
        [(_SESSIONS, ()), (_DEFINER_ROUTINES, functions), (_KEY_OWNERS, relations), (_RULE_TABLES, relations)],
    )
    return RoleUsage(dict(sessions), dict(routines), key_owners, dict(rule_tables))


def _list_transfers(new_owners: Mapping[ObjectId, int], catalog: str) -> tuple[list[int], list[int]]:
    """Return the parameters of ``_TRANSFERS``."""
    owners = {object_id.oid: owner for object_id, owner in new_owners.items() if object_id.catalog == catalog}
    return list(owners), list(owners.values())
