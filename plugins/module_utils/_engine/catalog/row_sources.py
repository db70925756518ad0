# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Read the relations through which a role could get around a restriction on a table. No view is locked."""

from __future__ import annotations

import json
from collections import defaultdict
from collections.abc import Collection
from dataclasses import replace

from ..common.grouping import group_by
from ..db.queries import Reader, combine, query_rows
from ..model.row_sources import Catalog, Column, ColumnUse, Definer, RowSources, ViewColumns
from .code_use import POLICIES, decode_row_security
from .rules import RETURNED_COLUMNS, SOURCES, USES, decode_uses, query_rules

_PARENTS = """
SELECT json_agg(json_build_array(inhrelid::int8, inhparent::int8))::text
FROM pg_inherits JOIN pg_class AS c ON c.oid = inhrelid
WHERE c.relkind IN ('r', 'p', 'f') AND c.relpersistence <> 't'
  AND (%s OR EXISTS (SELECT FROM pg_policy) OR EXISTS (SELECT FROM pg_class WHERE relrowsecurity))
"""

_SECURED = """
SELECT oid::int8, relforcerowsecurity, relrowsecurity FROM pg_class
WHERE relrowsecurity OR oid IN (SELECT polrelid FROM pg_policy)
"""

# A system view without sources only calls a function, on which PostgreSQL checks the current user's privilege.
_CATALOGS = f"""
SELECT c.oid::int8, c.relnamespace::int8, r.oid IS NOT NULL AND c.oid = ALL({SOURCES}), ARRAY(
    SELECT attname::text FROM pg_attribute
    WHERE has_any_column_privilege('public', c.oid, 'SELECT') AND attrelid = c.oid AND attnum > 0
      AND NOT has_column_privilege('public', c.oid, attnum, 'SELECT')
)
FROM pg_class AS c LEFT JOIN pg_rewrite AS r ON r.ev_class = c.oid AND r.ev_type = '1'
WHERE c.oid < 16384 AND c.relkind IN ('r', 'v') AND NOT has_table_privilege('public', c.oid, 'SELECT')
"""

_DEFINERS = """
SELECT p.oid::int8, p.pronamespace::int8, ARRAY(
    SELECT r.ev_class::int8 FROM pg_depend AS d JOIN pg_rewrite AS r ON r.oid = d.objid AND r.ev_type = '1'
    JOIN pg_class AS c ON c.oid = r.ev_class AND c.relkind = 'v'
    WHERE d.classid = 'pg_rewrite'::regclass AND d.refclassid = 'pg_proc'::regclass AND d.refobjid = p.oid
)
FROM pg_proc AS p
WHERE p.oid >= 16384 AND p.prosecdef AND p.prorettype NOT IN ('trigger'::regtype, 'event_trigger'::regtype)
  AND NOT EXISTS (
      SELECT FROM pg_depend
      WHERE refclassid = 'pg_proc'::regclass AND refobjid = p.oid AND classid = 'pg_policy'::regclass
  )
  AND NOT EXISTS (SELECT FROM pg_depend WHERE classid = 'pg_proc'::regclass AND objid = p.oid AND deptype = 'e')
"""

_COLUMN_NAMES = """
SELECT attrelid::int8, json_agg(json_build_array(attnum, attname))::text FROM pg_attribute
WHERE attrelid = ANY(%s::oid[]) AND NOT attisdropped
GROUP BY attrelid
"""

# Each item of a target list has its position and, if it is a plain column, its origin. The lists of subqueries cannot
# be told from the view's own, so they add further candidates.
_VIEW_COLUMNS = f"""
SELECT r.ev_class::int8, {USES}, (
    SELECT json_agg(regexp_match(left(part, 300), '^([0-9]+) .* :resorigtbl ([0-9]+) :resorigcol (-?[0-9]+) ')::int8[])
    FROM unnest((string_to_array(r.ev_action::text, ':resno '))[2:]) AS part
)::text
FROM pg_rewrite AS r
WHERE r.ev_class = ANY(%s::oid[]) AND r.ev_type = '1'
"""


def query_row_sources(*, needed: bool = True, restricts: bool = False) -> Reader[RowSources]:
    """Return the links between relations if they are ``needed``.

    Parents and children are read only if a table has row security or policies, or if the manifest ``restricts`` one.

    Raises:
        Failure: The server stores its queries in an unknown format.
    """
    if not needed:
        return RowSources()
    queries = [(_SECURED, ()), (POLICIES, ()), (_CATALOGS, ()), (_PARENTS, (restricts,))]
    queries += [(_DEFINERS, ())] if restricts else []
    rules, results = yield from combine(query_rules(), query_rows(queries))
    tables, policies, catalogs, ((inheritance,),), *definers = results
    secured = [(oid, is_forced) for oid, is_forced, is_enabled in tables if is_enabled]
    disabled = [(oid, is_forced) for oid, is_forced, is_enabled in tables if not is_enabled]
    parents = defaultdict(list)
    for child, parent in json.loads(inheritance or "[]"):
        parents[child].append(parent)
    rules = replace(rules, invokers=rules.invokers | {oid for oid, _schema, calls, _columns in catalogs if calls})
    closed = {oid: Catalog(schema, tuple(columns)) for oid, schema, _calls, columns in catalogs}
    return RowSources(
        **rules.get_fields(),
        row_security=decode_row_security(secured, policies, ()),
        disabled=decode_row_security(disabled, policies, ()),
        parents=dict(parents),
        catalogs={oid: catalog for oid, catalog in closed.items() if oid in rules.users},
        definers={oid: Definer(schema, views) for rows in definers for oid, schema, views in rows},
        is_complete=restricts,
    )


def query_column_use(relations: Collection[int]) -> Reader[ColumnUse]:
    """Return the columns of the relations with these OIDs, and those that the views among them use and return."""
    if not relations:
        return ColumnUse()
    columns, definitions, returned = yield [
        *((query, (sorted(relations),)) for query in (_COLUMN_NAMES, _VIEW_COLUMNS)),
        (RETURNED_COLUMNS, ()),
    ]
    from_functions = group_by(returned, lambda row: row[0])
    names = {oid: dict(json.loads(text)) for oid, text in columns}
    views = {}
    for view, uses, text in definitions:
        used: dict[int, set[int]] = defaultdict(set)
        for use in decode_uses(uses):
            used[use.relation] |= use.columns
        for _view, relation, numbers in from_functions.get(view, ()):
            used[relation].update(numbers)
        targets = json.loads(text or "[]")
        origins: dict[int, set[Column | None]] = defaultdict(set)
        for number, relation, column in targets if all(targets) else ():
            if number in names.get(view, ()):
                origins[number].add((relation, column) if relation else None)
        views[view] = ViewColumns(dict(used), dict(origins))
    return ColumnUse(names, views)
