# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Find the tables whose former name now belongs to a view.

PostgreSQL does not record a rename, but leaves the default names of the table's primary key and sequences as they were.
"""

from __future__ import annotations

from ..db.queries import Reader

_RENAMED_TABLES = """
WITH owned AS (
    SELECT a.attrelid AS relation, s.oid AS sequence, left(s.relname, -length('_' || a.attname || '_seq')) AS name
    FROM pg_depend AS d
    JOIN pg_class AS s ON d.classid = 'pg_class'::regclass AND s.oid = d.objid AND s.relkind = 'S'
    JOIN pg_attribute AS a
      ON d.refclassid = 'pg_class'::regclass AND a.attrelid = d.refobjid AND a.attnum = d.refobjsubid
), former (relation, name) AS (
    SELECT conrelid, substring(conname FROM '^(.*)_pkey$') FROM pg_constraint WHERE contype = 'p'
    UNION
    SELECT relation, name FROM owned
), renamed AS (
    SELECT t.oid AS relation, v.oid AS view
    FROM former JOIN pg_class AS t ON t.oid = former.relation
    JOIN pg_class AS v ON v.relnamespace = t.relnamespace AND v.relname = former.name::name AND v.relkind = 'v'
)
SELECT relation::int8, relation::int8, view::int8 FROM renamed
UNION ALL
SELECT sequence::int8, relation::int8, view::int8 FROM renamed JOIN owned USING (relation)
"""


def query_renamed_tables() -> Reader[dict[int, tuple[int, int]]]:
    """Read the OIDs of each such table and of its view, by the OID of the table and of each of its sequences."""
    (rows,) = yield [(_RENAMED_TABLES, ())]
    return {oid: (table, view) for oid, table, view in rows}
