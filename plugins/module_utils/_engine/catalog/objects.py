# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Read objects and their privileges. The number of queries does not depend on the size of database and manifest.

Cost at 10,000 tables: relations and routines are grouped by their ACL in the server (one hash aggregate each, some
0.05 s), columns take one scan of pg_attribute. What comes back grows with the number of *different* ACLs; the objects
of a group come as one JSON text, which is only decoded if the plan has to name them.
"""

from __future__ import annotations

import json
from collections.abc import Iterable, Mapping, Sequence
from typing import Any

from ..common.driver import Connection
from ..common.privileges import DEFAULT_ACL_KINDS
from ..db.queries import EXPLODED, Acls, Query, fetch
from ..model.snapshot import DefaultAcl, Object, ObjectGroup, ObjectList, Trigger

# Grouping must hash, because aclitem has no order; so nothing inside the aggregates is ordered here.
_GROUPS = """
WITH extension AS ({extension}), alike AS (
    SELECT o.nsp, o.kind, o.owner, o.col, o.acl, x.objid IS NOT NULL AS extension,
           count(*) AS objects, {items}::text AS items
    FROM ({objects}) AS o
    LEFT JOIN extension AS x ON x.objid = o.oid
    GROUP BY o.nsp, o.kind, o.owner, o.col, o.acl, x.objid IS NOT NULL
)
SELECT nsp::int8, kind, owner::int8, col, extension, objects, items, acl IS NOT NULL, {exploded}
FROM alike
"""

_EXTENSION = """
    SELECT objid FROM pg_depend
    WHERE refclassid = 'pg_extension'::regclass AND classid = '{0}'::regclass AND deptype = 'e'
"""

_RELATION_KIND = """CASE {0}.relkind WHEN 'v' THEN 'view' WHEN 'm' THEN 'materialized_view' WHEN 'S' THEN 'sequence'
    ELSE 'table' END"""

_RELATIONS = _GROUPS.format(
    extension=_EXTENSION.format("pg_class"),
    # Where there may be very many: an array for each of them would take a quarter longer.
    items="json_object_agg(o.oid::int8, o.item)",
    objects="""
    SELECT c.oid, c.relnamespace AS nsp, {kind} AS kind, c.relowner AS owner, NULL::name AS col, c.relacl AS acl,
           c.relname AS item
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
           json_build_array(c.oid::int8, c.relname) AS item
    FROM pg_attribute AS a
    JOIN pg_class AS c ON c.oid = a.attrelid
    WHERE c.relnamespace = ANY(%s::oid[]) AND c.relkind IN ('r', 'p', 'f', 'v', 'm', 'S')
      AND a.attacl IS NOT NULL AND NOT a.attisdropped
    """.format(kind=_RELATION_KIND.format("c")),
    exploded=EXPLODED.format(acl="acl"),
)

# A range type's constructors belong to the type, as an extension's members do to the extension. PostgreSQL makes the
# bootstrap superuser their owner, even if another role creates the type.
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
           ) AS item
    FROM pg_proc AS p
    WHERE p.pronamespace = ANY(%s::oid[])
    """,
    exploded=EXPLODED.format(acl="coalesce(acl, acldefault('f', owner))"),
)

# Arrays, multiranges and the row types of tables take no grants of their own. What an array is GRANT asks like this
# (IsTrueArrayType in pg_type.h); every table has one, so it has to be cheap.
_TYPES = _GROUPS.format(
    extension=_EXTENSION.format("pg_type"),
    items="json_agg(o.item)",
    objects="""
    SELECT t.oid, t.typnamespace AS nsp, 'type' AS kind, t.typowner AS owner, NULL::name AS col, t.typacl AS acl,
           json_build_array(t.oid::int8, t.typname) AS item
    FROM pg_type AS t
    WHERE t.typnamespace = ANY(%s::oid[]) AND t.typtype IN ('b', 'c', 'd', 'e', 'r')
      AND (t.typelem = 0 OR t.typsubscript <> 'array_subscript_handler'::regproc)
      AND (t.typrelid = 0 OR t.typrelid IN (SELECT oid FROM pg_class WHERE relkind = 'c'))
    """,
    exploded=EXPLODED.format(acl="coalesce(acl, acldefault('T', owner))"),
)

_DEFAULT_ACLS = """
SELECT defaclrole::int8, nullif(defaclnamespace, 0)::int8, defaclobjtype::text, {exploded}
FROM pg_default_acl
""".format(exploded=EXPLODED.format(acl="defaclacl"))

_ROUTINE_TYPES = """
SELECT p.oid::int8, p.pronamespace::int8, p.proname, p.proargtypes::oid[]::int8[]
FROM pg_proc AS p
WHERE p.pronamespace = ANY(%s::oid[]) AND p.proname = ANY(%s)
"""

# Objects outside schemas, by name. A parameter has a row only while a role has a privilege on it. Its owner is the
# bootstrap superuser (acldefault in acl.c). A custom parameter, one with a dot, exists as soon as a statement names it.
_NAMED = {
    "language": ("pg_language", "lanname", "lanowner", "lanacl", "l"),
    "foreign_data_wrapper": ("pg_foreign_data_wrapper", "fdwname", "fdwowner", "fdwacl", "F"),
    "foreign_server": ("pg_foreign_server", "srvname", "srvowner", "srvacl", "S"),
    "tablespace": ("pg_tablespace", "spcname", "spcowner", "spcacl", "t"),
    "large_object": ("pg_largeobject_metadata", "oid", "lomowner", "lomacl", "L"),
}
_NAMED_QUERY = """
SELECT '{kind}', o.oid::int8, o.{name}::text, o.{owner}::int8, o.{acl} IS NOT NULL, {exploded}, x.objid IS NOT NULL
FROM {catalog} AS o
LEFT JOIN pg_depend AS x ON x.objid = o.oid AND x.classid = '{class_}'::regclass AND x.deptype = 'e'
     AND x.refclassid = 'pg_extension'::regclass
WHERE {which}
"""

_PARAMETERS = """
SELECT 'parameter', coalesce(p.oid::int8, -n.position), n.name, 10::int8, p.paracl IS NOT NULL, {exploded}, false
FROM unnest(%s::text[]) WITH ORDINALITY AS n(name, position)
LEFT JOIN pg_parameter_acl AS p ON p.parname = n.name
WHERE p.oid IS NOT NULL OR n.name LIKE '%%.%%'
   OR EXISTS (SELECT FROM pg_settings AS s WHERE lower(s.name) = n.name)
""".format(exploded=EXPLODED.format(acl="coalesce(p.paracl, acldefault('p', 10))"))

_ALL_PARAMETERS = """
SELECT 'parameter', oid::int8, parname, 10::int8, true, {exploded}, false FROM pg_parameter_acl
""".format(exploded=EXPLODED.format(acl="paracl"))

# The relations that have columns of these names, for rules on columns: one index scan for each relation.
_ATTRIBUTES = """
SELECT a.attname, json_agg(a.attrelid::int8)::text
FROM pg_attribute AS a
JOIN pg_class AS c ON c.oid = a.attrelid
WHERE c.relnamespace = ANY(%s::oid[]) AND c.relkind IN ('r', 'p', 'f', 'v', 'm')
  AND a.attname = ANY(%s) AND NOT a.attisdropped
GROUP BY a.attname
"""

# The sequences behind serial columns: an INSERT that leaves the column out needs USAGE on them. 20 ms for 10,000
# tables.
_SERIALS = """
SELECT a.adrelid::int8, json_agg(s.oid::int8)::text
FROM pg_attrdef AS a
JOIN pg_class AS t ON t.oid = a.adrelid
JOIN pg_depend AS d ON d.classid = 'pg_attrdef'::regclass AND d.objid = a.oid AND d.refclassid = 'pg_class'::regclass
JOIN pg_class AS s ON s.oid = d.refobjid AND s.relkind = 'S'
WHERE t.relnamespace = ANY(%s::oid[])
GROUP BY a.adrelid
"""

UNTRUSTED_LANGUAGES = "SELECT lanname FROM pg_language WHERE NOT lanpltrusted"

# PostgreSQL refuses to look up a type in a schema that the login cannot use. There only its own spelling is found.
_TYPE_OIDS = """
SELECT t.position,
       CASE WHEN h.oid IS NOT NULL
            THEN (SELECT y.oid::int8 FROM pg_type AS y
                  WHERE y.typnamespace = h.oid AND format_type(y.oid, NULL) = t.name)
            WHEN t.schema IS NULL
                 OR (SELECT has_schema_privilege(n.oid, 'USAGE') FROM pg_namespace AS n WHERE n.nspname = t.schema)
            THEN to_regtype(t.name)::oid::int8 END
FROM unnest(%s::text[], %s::text[]) WITH ORDINALITY AS t(name, schema, position)
LEFT JOIN pg_namespace AS h ON starts_with(t.name, quote_ident(h.nspname) || '.')
     AND NOT has_schema_privilege(h.oid, 'USAGE')
"""

_COLUMN_COUNTS = """
SELECT attrelid::int8, count(*) FROM pg_attribute
WHERE attrelid = ANY(%s::oid[]) AND attnum > 0 AND NOT attisdropped
GROUP BY attrelid
"""

_SESSIONS = """
SELECT usesysid::int8, bool_or(datname = current_database()) FROM pg_stat_activity
WHERE usesysid IS NOT NULL AND pid <> pg_backend_pid()
GROUP BY usesysid
"""

# Others run such code with its owner's privileges. code_use.py covers the queries of views.
_OWNER_CODE = """
SELECT DISTINCT ON (owner) owner::int8, name FROM (
    SELECT proowner, oid::regprocedure::text FROM pg_proc WHERE prosecdef AND oid >= 16384
    UNION ALL
    SELECT relowner, 'a rule on ' || oid::regclass FROM pg_class
    WHERE oid >= 16384 AND oid IN (SELECT ev_class FROM pg_rewrite WHERE ev_type <> '1')
) AS code(owner, name)
ORDER BY owner, name
"""

# The server checks a foreign key by querying either table as its owner, who needs USAGE on the schema for that.
_KEY_OWNERS = """
SELECT DISTINCT c.relowner::int8, n.nspname FROM pg_constraint AS f
CROSS JOIN unnest(ARRAY[f.conrelid, f.confrelid]) AS t(oid)
JOIN pg_class AS c ON c.oid = t.oid JOIN pg_namespace AS n ON n.oid = c.relnamespace WHERE f.contype = 'f'
"""

_USED = """
SELECT EXISTS (
    SELECT FROM (SELECT 'pg_class'::regclass, oid, relnamespace FROM pg_class
                 UNION ALL SELECT 'pg_proc'::regclass, oid, pronamespace FROM pg_proc) AS o(catalog, oid, schema)
    WHERE o.oid >= 16384 AND o.schema <> 'pg_toast'::regnamespace
      AND NOT EXISTS (SELECT FROM pg_depend AS d WHERE d.classid = o.catalog AND d.objid = o.oid AND d.deptype = 'e')
)
"""

_EVENT_TRIGGERS = """
SELECT quote_ident(evtname), evttags FROM pg_event_trigger
WHERE evtenabled <> 'D' AND evtevent IN ('ddl_command_start', 'ddl_command_end') ORDER BY evtname
"""

# The trigger of a partitioned table stands for those of its partitions.
_TRIGGERS = """
SELECT p.proowner::int8, p.oid::regprocedure::text, c.oid::int8, c.relnamespace::int8, c.relowner::int8,
       (SELECT json_agg(json_build_array(e.grantee::int8, e.privilege_type, e.grantor::int8))
        FROM aclexplode(c.relacl) AS e),
       'DROP TRIGGER ' || quote_ident(t.tgname) || ' ON ' || c.oid::regclass
FROM pg_trigger AS t
JOIN pg_class AS c ON c.oid = t.tgrelid
JOIN pg_proc AS p ON p.oid = t.tgfoid
WHERE NOT t.tgisinternal AND t.tgenabled <> 'D' AND t.tgparentid = 0 AND c.relnamespace = ANY(%s::oid[])
  AND p.proowner <> c.relowner AND p.proowner NOT IN (SELECT oid FROM pg_roles WHERE rolsuper)
"""


def read_objects(
    connection: Connection, schemas: Sequence[int]
) -> tuple[tuple[ObjectGroup, ...], tuple[DefaultAcl, ...], tuple[Trigger, ...]]:
    """Return the objects of some schemas in groups, all default privileges, and the triggers that call a function of
    another role than the table's owner. This takes one round trip.
    """
    oids = sorted(schemas)
    *families, defaults, triggers = fetch(
        connection,
        [
            (_RELATIONS, (oids,)),
            (_COLUMNS, (oids,)),
            (_ROUTINES, (oids,)),
            (_TYPES, (oids,)),
            (_DEFAULT_ACLS, ()),
            (_TRIGGERS, (oids,)),
        ],
    )
    acls = Acls()
    groups = tuple(
        ObjectGroup(
            kind=kind,
            schema=schema,
            owner=owner,
            acl=acls(exploded, explicit),
            members=ObjectList(count, items),
            extension=extension,
            column=column,
        )
        for rows in families
        for schema, kind, owner, column, extension, count, items, explicit, exploded in rows
    )
    default_acls = tuple(
        DefaultAcl(owner, schema, DEFAULT_ACL_KINDS.get(letter, letter), acls(exploded))
        for owner, schema, letter, exploded in defaults
    )
    strange = tuple(
        Trigger(author, function, table, schema, owner, frozenset(map(tuple, rows or ())), drop)
        for author, function, table, schema, owner, rows, drop in triggers
    )
    return groups, default_acls, strange


def read_schemaless_objects(
    connection: Connection, names: Mapping[str, Sequence[str]]
) -> tuple[tuple[ObjectGroup, ...], set[str]]:
    """Return objects outside schemas by kind and name, and the untrusted languages. This takes one round trip."""
    queries: list[Query] = []
    for kind, wanted in names.items():
        if kind == "parameter":
            queries.append((_PARAMETERS, (list(wanted),)))
            continue
        name = _NAMED[kind][1]
        which = f"o.{name} = ANY(%s::{'oid' if name == 'oid' else 'name'}[])"
        queries.append((_named_query(kind, which), (list(wanted),)))
    if not queries:
        return (), set()
    *families, untrusted = fetch(connection, [*queries, (UNTRUSTED_LANGUAGES, ())])
    return _named_groups(families), {row[0] for row in untrusted}


def read_all_schemaless_objects(connection: Connection) -> tuple[ObjectGroup, ...]:
    """Return all objects outside schemas that can have grants, in one round trip. Large objects are left out, and
    parameters without a grant.
    """
    kinds = [kind for kind in _NAMED if kind != "large_object"]
    return _named_where(connection, {kind: "o.lanpltrusted" if kind == "language" else "true" for kind in kinds})


def read_schemaless_objects_with_acl(connection: Connection) -> tuple[ObjectGroup, ...]:
    """Return all objects outside schemas that have an ACL, large objects included. This takes one round trip."""
    return _named_where(connection, {kind: f"o.{acl} IS NOT NULL" for kind, (*_names, acl, _letter) in _NAMED.items()})


def _named_where(connection: Connection, which: Mapping[str, str]) -> tuple[ObjectGroup, ...]:
    """Return the objects of each kind that fulfil its condition, and all parameters with an ACL."""
    queries: list[Query] = [(_named_query(kind, condition), ()) for kind, condition in which.items()]
    if connection.info.server_version >= 150000:
        queries.append((_ALL_PARAMETERS, ()))
    return _named_groups(fetch(connection, queries))


def _named_query(kind: str, which: str) -> str:
    catalog, name, owner, acl, letter = _NAMED[kind]
    return _NAMED_QUERY.format(
        kind=kind,
        catalog=catalog,
        class_="pg_largeobject" if kind == "large_object" else catalog,
        name=name,
        owner=owner,
        exploded=EXPLODED.format(acl=f"coalesce(o.{acl}, acldefault('{letter}', o.{owner}))"),
        acl=acl,
        which=which,
    )


def _named_groups(families: Iterable[Sequence[tuple[Any, ...]]]) -> tuple[ObjectGroup, ...]:
    acls = Acls()
    return tuple(
        ObjectGroup(kind, None, owner, acls(exploded, explicit), ObjectList.of([Object(oid, name)]), extension)
        for rows in families
        for kind, oid, name, owner, explicit, exploded, extension in rows
    )


def count_columns(connection: Connection, tables: Iterable[int]) -> Mapping[int, int]:
    """Return how many columns these tables have, by OID. This takes one round trip."""
    (rows,) = fetch(connection, [(_COLUMN_COUNTS, (sorted(tables),))])
    return dict(map(tuple, rows))


def read_relations_by_column(
    connection: Connection, schemas: Sequence[int], names: Sequence[str]
) -> Mapping[str, frozenset[int]]:
    """Return the relations with each of these columns. This takes one round trip."""
    (rows,) = fetch(connection, [(_ATTRIBUTES, (list(schemas), list(names)))])
    return {name: frozenset(json.loads(oids)) for name, oids in rows}


def read_routine_types(
    connection: Connection, schemas: Sequence[int], names: Sequence[str], types: Mapping[str, str | None]
) -> tuple[list[tuple[int, int, str, tuple[int, ...]]], Mapping[str, int | None]]:
    """Return the routines with these names and their input types, and the OID of each type name. This takes one round
    trip. Types in schemas that the admin login cannot use are not found.

    Raises psycopg.Error if a text cannot be the name of a type. The transaction stays usable.
    """
    texts = sorted(types)
    routines, oids = fetch(
        connection,
        [(_ROUTINE_TYPES, (list(schemas), list(names))), (_TYPE_OIDS, (texts, [types[text] for text in texts]))],
        recover=True,
    )
    return (
        [(oid, schema, name, tuple(arguments)) for oid, schema, name, arguments in routines],
        {texts[position - 1]: oid for position, oid in oids},
    )


def read_serial_sequences(connection: Connection, schemas: Sequence[int]) -> Mapping[int, tuple[int, ...]]:
    """Return the sequences that column defaults use, by table. This takes one round trip."""
    (rows,) = fetch(connection, [(_SERIALS, (schemas,))])
    return {table: tuple(sorted(set(json.loads(sequences)))) for table, sequences in rows}


def read_event_triggers(connection: Connection, statements: Sequence[str]) -> list[str]:
    """Return the event triggers that fire for any of these statements, as SQL names them."""
    (rows,) = fetch(connection, [(_EVENT_TRIGGERS, ())])
    return [name for name, tags in rows if tags is None or any(sql.startswith(tuple(tags)) for sql in statements)]


def has_user_objects(connection: Connection) -> bool:
    """Return whether the database has relations or routines, apart from those of PostgreSQL and extensions."""
    (rows,) = fetch(connection, [(_USED, ())])
    return bool(rows[0][0])


def read_role_usage(
    connection: Connection,
) -> tuple[Mapping[int, bool], Mapping[int, str], Sequence[tuple[int, str]]]:
    """Return the connected roles, each with whether a session of it is in this database, and the name of a SECURITY
    DEFINER routine or a rule of each role that owns one. The third are the owners of the tables of foreign keys,
    each with the schema. This takes one round trip.
    """
    sessions, code, keys = fetch(connection, [(_SESSIONS, ()), (_OWNER_CODE, ()), (_KEY_OWNERS, ())])
    return dict(map(tuple, sessions)), dict(map(tuple, code)), [(owner, schema) for owner, schema in keys]
