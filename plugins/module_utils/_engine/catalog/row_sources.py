# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Read the relations through which a role could get around row security or a hidden column. No view is locked."""

from __future__ import annotations

import json
from collections import defaultdict
from collections.abc import Collection, Mapping

from ..db.queries import Reader
from ..model.row_sources import Column, RowSources, ViewColumns
from .code_use import POLICIES, ROW_SECURITY, decode_row_security
from .rules import MENTIONS, SECURITY_INVOKER

_IS_NEEDED = "(%s OR EXISTS (SELECT FROM pg_class WHERE relrowsecurity))"

# A view with security_invoker gives its readers nothing, so it matters only as the source of another relation. Most
# views share their options, and OFFSET 0 keeps the planner from parsing them again for each.
_VIEWS = f"""
WITH options AS (
    SELECT reloptions, {SECURITY_INVOKER} AS is_invoker
    FROM (SELECT DISTINCT reloptions FROM pg_class WHERE relkind = 'v' AND {_IS_NEEDED}) AS c OFFSET 0
)
SELECT json_agg(json_build_array(c.oid::int8, o.is_invoker IS TRUE, ARRAY(
    SELECT DISTINCT d.refobjid::int8 FROM pg_depend AS d WHERE {MENTIONS} AND d.refobjid <> c.oid
)))::text
FROM pg_class AS c JOIN pg_rewrite AS r ON r.ev_class = c.oid AND r.ev_type = '1'
LEFT JOIN options AS o ON o.reloptions = c.reloptions
WHERE c.oid >= 16384 AND c.relpersistence <> 't' AND {_IS_NEEDED}
  AND (o.is_invoker IS NOT TRUE OR EXISTS (
      SELECT FROM pg_depend
      WHERE refclassid = 'pg_class'::regclass AND refobjid = c.oid
        AND classid = 'pg_rewrite'::regclass AND objid <> r.oid
  ))
"""

_PARENTS = f"""
SELECT json_agg(json_build_array(inhrelid::int8, inhparent::int8))::text
FROM pg_inherits JOIN pg_class AS c ON c.oid = inhrelid
WHERE c.relkind IN ('r', 'p', 'f') AND c.relpersistence <> 't' AND {_IS_NEEDED}
"""

# pg_depend has no row for a reference to a whole row. The stored query marks it as column 0 in selectedCols, which is
# offset by 7. Each item of a target list has its position and, if it is a plain column, its origin. The lists of
# subqueries cannot be told from the view's own, so they add further candidates.
_VIEW_COLUMNS = f"""
SELECT r.ev_class::int8,
       (SELECT json_agg(json_build_array(a.attrelid::int8, a.attname))::text
        FROM pg_depend AS d JOIN pg_attribute AS a ON a.attrelid = d.refobjid AND a.attnum = d.refobjsubid
        WHERE {MENTIONS}),
       ARRAY(SELECT substring(part FROM '^[0-9]+')::int8
             FROM unnest((string_to_array(r.ev_action::text, ':relid '))[2:]) AS part
             WHERE part ~ ':selectedCols [(]b( [1-6])* 7[ )]'),
       (SELECT json_agg(json_build_array(own.attname, origin.attrelid::int8, origin.attname))::text
        FROM unnest((string_to_array(r.ev_action::text, ':resno '))[2:]) AS part
        CROSS JOIN regexp_match(left(part, 300), '^([0-9]+) .* :resorigtbl ([0-9]+) :resorigcol (-?[0-9]+) ') AS m
        JOIN pg_attribute AS own ON own.attrelid = r.ev_class AND own.attnum = m[1]::int2
        LEFT JOIN pg_attribute AS origin ON origin.attrelid = m[2]::oid AND origin.attnum = m[3]::int2)
FROM pg_rewrite AS r
WHERE r.ev_class = ANY(%s::oid[]) AND r.ev_type = '1'
"""


def query_row_sources(*, needed: bool = True, hides_columns: bool = False) -> Reader[RowSources]:
    """Return the links between relations if they are ``needed``, and a table has row security or a hidden column."""
    if not (needed or hides_columns):
        return RowSources()
    secured, policies, ((views,),), ((inheritance,),) = yield [
        (ROW_SECURITY, ()),
        (POLICIES, ()),
        (_VIEWS, (hides_columns, hides_columns)),
        (_PARENTS, (hides_columns,)),
    ]
    definitions = json.loads(views or "[]")
    parents = defaultdict(list)
    for child, parent in json.loads(inheritance or "[]"):
        parents[child].append(parent)
    return RowSources(
        row_security=decode_row_security(secured, policies, ()),
        sources={view: sources for view, _is_invoker, sources in definitions},
        invokers=frozenset(view for view, is_invoker, _sources in definitions if is_invoker),
        parents=dict(parents),
    )


def query_view_columns(views: Collection[int]) -> Reader[Mapping[int, ViewColumns]]:
    """Return the columns that the views and materialized views with these OIDs use and return."""
    if not views:
        return {}
    (rows,) = yield [(_VIEW_COLUMNS, (sorted(views),))]
    columns = {}
    for view, used, whole_rows, targets in rows:
        origins: dict[str, set[Column | None]] = defaultdict(set)
        for name, relation, origin in json.loads(targets or "[]"):
            origins[name].add(None if relation is None else (relation, origin))
        columns[view] = ViewColumns(frozenset(map(tuple, json.loads(used or "[]"))), frozenset(whole_rows), origins)
    return columns
