# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Read the names of columns, and the sequences that their defaults use."""

from __future__ import annotations

import json
from collections.abc import Iterable, Mapping, Sequence

from ..common.driver import Connection
from ..common.near_misses import list_readings
from ..db.queries import Reader, fetch
from ..model.inheritance import TableName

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
SELECT c.oid::int8, json_agg(a.attname ORDER BY a.attnum)::text,
       c.relkind IN ('r', 'p', 'f') AND c.oid >= 16384 AND c.relpersistence <> 't', n.nspname, c.relname
FROM pg_class AS c JOIN pg_attribute AS a ON a.attrelid = c.oid AND a.attnum > 0 AND NOT a.attisdropped
JOIN pg_namespace AS n ON n.oid = c.relnamespace
WHERE c.relkind IN ('r', 'p', 'f', 'v', 'm')
  AND c.oid IN (SELECT attrelid FROM pg_attribute WHERE attname = ANY(%s) OR lower(attname) = ANY(%s))
GROUP BY c.oid, n.oid
"""

# Before PostgreSQL 15, the dependent object is the generated column itself, and not its expression.
_GENERATED = """
SELECT g.attrelid::int8, s.attname, g.attname
FROM pg_attrdef AS e JOIN pg_attribute AS g ON g.attrelid = e.adrelid AND g.attnum = e.adnum AND g.attgenerated <> ''
CROSS JOIN LATERAL (
    SELECT refclassid, refobjid, refobjsubid FROM pg_depend WHERE classid = 'pg_attrdef'::regclass AND objid = e.oid
    UNION
    SELECT refclassid, refobjid, refobjsubid FROM pg_depend
    WHERE classid = 'pg_class'::regclass AND objid = g.attrelid AND objsubid = g.attnum
) AS d
JOIN pg_attribute AS s ON d.refclassid = 'pg_class'::regclass AND s.attrelid = d.refobjid AND s.attnum = d.refobjsubid
WHERE s.attrelid = g.attrelid AND s.attnum <> g.attnum AND s.attname = ANY(%s)
ORDER BY g.attnum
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

_COLUMN_NAMES = """
SELECT attrelid::int8, json_agg(attname)::text FROM pg_attribute
WHERE attrelid = ANY(%s::oid[]) AND attnum > 0 AND NOT attisdropped
GROUP BY attrelid
"""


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


def query_all_columns(names: Sequence[str]) -> Reader[tuple[Mapping[int, Sequence[str]], Mapping[int, TableName]]]:
    """Find the relations, in any schema, that have a column with one of these names or a near miss.

    Returns:
        By OID, the names of all their columns, and the names of those that are users' tables.
    """
    if not names:
        return {}, {}
    (rows,) = yield [(_ALL_COLUMNS, (list(names), sorted({each for name in names for each in list_readings(name)})))]
    tables = {oid: TableName(*name) for oid, _columns, is_table, *name in rows if is_table}
    return {oid: json.loads(columns) for oid, columns, *_rest in rows}, tables


def query_generated_columns(names: Sequence[str]) -> Reader[Mapping[int, Mapping[str, Sequence[str]]]]:
    """Return the generated columns that are computed from a column with one of these names, by OID and that name."""
    if not names:
        return {}
    (rows,) = yield [(_GENERATED, (list(names),))]
    generated: dict[int, dict[str, list[str]]] = {}
    for table, source, column in rows:
        generated.setdefault(table, {}).setdefault(source, []).append(column)
    return generated


def query_serial_sequences(schemas: Sequence[int]) -> Reader[Mapping[int, tuple[int, ...]]]:
    """Return the OIDs of the sequences that column defaults use, by table OID."""
    if not schemas:
        return {}
    (rows,) = yield [(_SERIALS, (schemas,))]
    sequences = {}
    for table, oids in rows:
        sequences[table] = tuple(sorted(set(json.loads(oids))))
    return sequences
