# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Read the traces of renames, and find the tables whose former name now belongs to a view.

PostgreSQL does not record a rename, but leaves the default names of the table's primary key and sequences as they were.
"""

from __future__ import annotations

import json
from collections.abc import Collection

from ..db.queries import UNSIGNED_AGE, Reader
from ..model.relation_history import RelationHistory

_FORMER_NAMES = """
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
)"""

_RENAMED_TABLES = f"""{_FORMER_NAMES}, renamed AS (
    SELECT t.oid AS relation, v.oid AS view
    FROM former JOIN pg_class AS t ON t.oid = former.relation
    JOIN pg_class AS v ON v.relnamespace = t.relnamespace AND v.relname = former.name::name AND v.relkind = 'v'
)
SELECT relation::int8, relation::int8, view::int8 FROM renamed
UNION ALL
SELECT sequence::int8, relation::int8, view::int8 FROM renamed JOIN owned USING (relation)
"""

_SINCE_CREATION = UNSIGNED_AGE.format(xid="d.xmin")

# A rename updates the relation's row type, but not the dependency that was inserted along with that type.
_HISTORIES = f"""{_FORMER_NAMES}, names AS (
    SELECT relation, array_agg(name::text) AS names FROM former WHERE name IS NOT NULL GROUP BY relation
)
SELECT c.oid::int8, coalesce(n.names, '{{}}'), c.relkind = 'p' OR c.relhassubclass, NOT t.xmin = d.xmin,
       NOT t.xmin = d.xmin AND NOT EXISTS (
           SELECT FROM pg_shdepend AS o JOIN pg_database AS b ON b.oid = o.dbid AND b.datname = current_database()
           WHERE o.classid = 'pg_class'::regclass AND o.objid = c.oid AND o.deptype = 'o' AND o.xmin = t.xmin
       ),
       EXISTS (
           SELECT FROM pg_depend AS m WHERE m.classid = 'pg_class'::regclass AND m.objid = c.oid
           AND m.refclassid = 'pg_namespace'::regclass AND NOT m.xmin = d.xmin
       ),
       (SELECT NOT xmin = d.xmin FROM pg_attribute WHERE attrelid = c.oid AND attnum = 1) IS NOT FALSE,
       CASE WHEN {_SINCE_CREATION} <= (SELECT age(relfrozenxid) FROM pg_class WHERE oid = 'pg_depend'::regclass)
            THEN {_SINCE_CREATION} END,
       {UNSIGNED_AGE.format(xid="c.xmin")}, (
    SELECT json_agg(json_build_array(attname, attnum, attisdropped, {UNSIGNED_AGE.format(xid="xmin")}))::text
    FROM pg_attribute WHERE attrelid = c.oid AND attnum > 0
)
FROM pg_class AS c JOIN pg_type AS t ON t.oid = c.reltype
JOIN pg_depend AS d ON d.classid = 'pg_type'::regclass AND d.objid = t.oid AND d.deptype = 'i'
LEFT JOIN names AS n ON n.relation = c.oid
WHERE c.oid = ANY(%s::oid[])
"""


def query_histories(relations: Collection[int]) -> Reader[dict[int, RelationHistory]]:
    """Read the history of each of these tables and views, by its OID."""
    if not relations:
        return {}
    (rows,) = yield [(_HISTORIES, (sorted(relations),))]
    histories = {}
    for oid, names, *facts, text in rows:
        columns = json.loads(text or "[]")
        numbers = {name: number for name, number, is_dropped, _age in columns if not is_dropped}
        ages = {name: age for name, _number, is_dropped, age in columns if not is_dropped}
        dropped = [age for _name, _number, is_dropped, age in columns if is_dropped]
        histories[oid] = RelationHistory(numbers, ages, dropped, frozenset(names), *facts)
    return histories


def query_renamed_tables() -> Reader[dict[int, tuple[int, int]]]:
    """Read the OIDs of each such table and of its view, by the OID of the table and of each of its sequences."""
    (rows,) = yield [(_RENAMED_TABLES, ())]
    return {oid: (table, view) for oid, table, view in rows}
