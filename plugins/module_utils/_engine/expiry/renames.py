# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Follow objects that were renamed or moved after their privileges' expiry was recorded."""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import replace

from ..common.driver import Connection
from ..common.privileges import KINDS
from ..db.queries import fetch
from ..model.records import Records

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


def read_column_names(connection: Connection, tables: Collection[int | None]) -> dict[tuple[int | None, int], str]:
    """Return the current column names of these tables, by table OID and ``attnum``."""
    oids = [oid for oid in tables if oid is not None]
    if not oids:
        return {}
    (rows,) = fetch(connection, [(_COLUMNS, (oids,))])
    return {(table, number): name for table, number, name in rows}


def follow_renames(connection: Connection, records: Records) -> Records:
    """Return the records with the current names of their objects, which ``connection`` looks up by OID.

    A record whose OID no longer exists keeps its name, and so applies to an object that was re-created or restored.
    """
    oids = {record.object_oid for record in records.expiries if record.object_oid is not None}
    if not oids:
        return records
    (rows,) = fetch(connection, [(_NAMES, (sorted(oids),))])
    names = {(catalog, oid): (schema, name) for catalog, oid, schema, name in rows}
    columns = read_column_names(connection, {record.object_oid for record in records.expiries if record.column_number})
    expiries = []
    for record in records.expiries:
        subject = record.subject
        if subject.is_privilege:
            key = KINDS[subject.kind].catalog, record.object_oid
            schema, name = names.get(key, (subject.schema, subject.name))
            column = columns.get((record.object_oid, record.column_number or 0), subject.column)
            subject = subject._replace(schema=schema, name=name, column=column)
        outdated = record.outdated or subject != record.subject
        expiries.append(replace(record, subject=subject, outdated=outdated))
    return replace(records, expiries=tuple(expiries))
