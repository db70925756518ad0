# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Follow objects that were renamed or moved after their privileges' expiry was recorded."""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import replace
from typing import Optional

from ..common.driver import Connection
from ..db.queries import fetch
from ..model.object_id import ObjectId
from ..model.records import Expiry, Records

#: The schema and name of objects.
_ObjectNames = dict[ObjectId, tuple[str, str]]

#: The names of columns, by table OID and ``attnum``.
_ColumnNames = dict[tuple[Optional[int], int], str]

_NAMES = """
WITH wanted AS (SELECT unnest(%s::oid[]) AS oid)
SELECT o.catalog, o.oid::int8, coalesce(n.nspname::text, ''), o.name
FROM (
    SELECT 'pg_class', oid, relnamespace, relname::text FROM pg_class JOIN wanted USING (oid)
    UNION ALL SELECT 'pg_proc', oid, pronamespace, proname || '(' || oidvectortypes(proargtypes) || ')'
              FROM pg_proc JOIN wanted USING (oid)
    UNION ALL SELECT 'pg_type', oid, typnamespace, typname FROM pg_type JOIN wanted USING (oid)
    UNION ALL SELECT 'pg_namespace', oid, 0, nspname FROM pg_namespace JOIN wanted USING (oid)
    UNION ALL SELECT 'pg_database', oid, 0, datname FROM pg_database JOIN wanted USING (oid)
    UNION ALL SELECT 'pg_language', oid, 0, lanname FROM pg_language JOIN wanted USING (oid)
    UNION ALL SELECT 'pg_tablespace', oid, 0, spcname FROM pg_tablespace JOIN wanted USING (oid)
    UNION ALL SELECT 'pg_foreign_server', oid, 0, srvname FROM pg_foreign_server JOIN wanted USING (oid)
    UNION ALL SELECT 'pg_foreign_data_wrapper', oid, 0, fdwname FROM pg_foreign_data_wrapper JOIN wanted USING (oid)
) AS o (catalog, oid, schema, name)
LEFT JOIN pg_namespace AS n ON n.oid = o.schema
"""

_COLUMNS = (
    "SELECT attrelid::int8, attnum, attname FROM pg_attribute WHERE attrelid = ANY(%s::oid[]) AND NOT attisdropped"
)


def read_column_names(connection: Connection, tables: Collection[int | None]) -> _ColumnNames:
    """Return the current column names of these tables, by table OID and ``attnum``. None is ignored."""
    oids = [oid for oid in tables if oid is not None]
    if not oids:
        return {}
    (rows,) = fetch(connection, [(_COLUMNS, (oids,))])
    names: _ColumnNames = {}
    for table, number, name in rows:
        names[table, number] = name
    return names


def _read_object_names(connection: Connection, oids: Collection[int]) -> _ObjectNames:
    (rows,) = fetch(connection, [(_NAMES, (sorted(oids),))])
    names: _ObjectNames = {}
    for catalog, oid, schema, name in rows:
        names[ObjectId(catalog, oid)] = (schema, name)
    return names


def follow_renames(connection: Connection, records: Records) -> Records:
    """Return the records with the current names of their objects, which ``connection`` looks up by OID.

    A record whose OID no longer exists keeps its name, and so applies to an object that was re-created or restored.
    """
    oids = set()
    tables_with_columns = set()
    for record in records.expiries:
        if record.object_oid is not None:
            oids.add(record.object_oid)
            if record.column_number:
                tables_with_columns.add(record.object_oid)
    if not oids:
        return records
    objects = _read_object_names(connection, oids)
    columns = read_column_names(connection, tables_with_columns)
    expiries = [_rename(record, objects, columns) for record in records.expiries]
    return replace(records, expiries=tuple(expiries))


def _rename(record: Expiry, objects: _ObjectNames, columns: _ColumnNames) -> Expiry:
    """Return the record with the current names of its object and column, marked as outdated if they have changed."""
    subject = record.subject
    if record.object_id is None:
        return record
    schema, name = objects.get(record.object_id, (subject.schema, subject.name))
    if subject.future and record.object_id in objects:
        schema, name = name, subject.name
    column = columns.get((record.object_oid, record.column_number or 0), subject.column)
    current = subject._replace(schema=schema, name=name, column=column)
    if current == subject:
        return record
    return replace(record, subject=current, outdated=True)
