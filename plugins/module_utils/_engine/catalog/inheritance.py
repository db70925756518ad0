# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Read the partitions and inheritance children of all tables, as one row for each parent and schema."""

from __future__ import annotations

from ..db.queries import Reader
from ..model.inheritance import Family, Inheritance, Parent, TableName

# pg_inherits also lists partitioned indexes. A temporary table can inherit from a permanent one, but is never managed.
_FAMILIES = """
WITH families AS (
    SELECT i.inhparent, c.relnamespace, json_agg(c.relname)::text AS names
    FROM pg_inherits AS i
    JOIN pg_class AS c ON c.oid = i.inhrelid
    WHERE c.relkind IN ('r', 'p', 'f') AND c.relpersistence <> 't'
    GROUP BY i.inhparent, c.relnamespace
)
SELECT p.oid::int8, pn.nspname, p.relname, p.relowner::int8, x.objid IS NOT NULL, p.relkind = 'p',
       cn.nspname, f.names
FROM families AS f
JOIN pg_class AS p ON p.oid = f.inhparent
JOIN pg_namespace AS pn ON pn.oid = p.relnamespace
JOIN pg_namespace AS cn ON cn.oid = f.relnamespace
LEFT JOIN pg_depend AS x ON x.classid = 'pg_class'::regclass AND x.objid = p.oid AND x.deptype = 'e'
"""


def query_inheritance() -> Reader[Inheritance]:
    """Return the children of all tables in the connected database."""
    (rows,) = yield [(_FAMILIES, ())]
    families = []
    for oid, schema, name, owner, extension, is_partitioned, child_schema, names in rows:
        parent = Parent(oid, TableName(schema, name), owner, extension, is_partitioned)
        families.append(Family(parent, child_schema, names))
    return Inheritance(families)
