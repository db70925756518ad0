# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Read the objects in schemas and their privileges, with a fixed number of queries.

The server groups relations and routines by ACL, with one hash aggregate each (about 0.05 s for 10,000 tables). Columns
take one scan of pg_attribute. The number of rows returned grows with the number of distinct ACLs. The objects of a
group arrive as a single JSON value, which is decoded only if the plan has to name them.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace

from ..common.grouping import group_by
from ..db.queries import EXPLODED, AclDecoder, Reader
from ..model.objects import ObjectGroup, ObjectList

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

_FOREIGN_TABLES = """
SELECT n.nspname, c.relname
FROM pg_foreign_table AS f JOIN pg_class AS c ON c.oid = f.ftrelid JOIN pg_namespace AS n ON n.oid = c.relnamespace
"""

_HAS_USER_OBJECTS = """
SELECT EXISTS (
    SELECT FROM (SELECT 'pg_class'::regclass, oid, relnamespace FROM pg_class
                 UNION ALL SELECT 'pg_proc'::regclass, oid, pronamespace FROM pg_proc) AS o(catalog, oid, schema)
    WHERE o.oid >= 16384 AND o.schema NOT IN (SELECT oid FROM pg_namespace WHERE nspname ~ '^pg_(toast|temp_)')
      AND NOT EXISTS (SELECT FROM pg_depend AS d WHERE d.classid = o.catalog AND d.objid = o.oid AND d.deptype = 'e')
)
"""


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
