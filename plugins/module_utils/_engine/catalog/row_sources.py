# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Read the relations through which a role could get around a restriction on a table. No view is locked."""

from __future__ import annotations

import json
import re
from collections import defaultdict
from collections.abc import Collection, Iterator
from typing import NamedTuple

from ..common.failure import Failure
from ..db.queries import Reader, Rows
from ..model.row_sources import WHOLE_ROW, Catalog, Column, ColumnUse, RowSources, Rule, Use, ViewColumns
from .code_use import POLICIES, ROW_SECURITY, decode_row_security
from .rules import RANGE_TABLE_PARTS, SECURITY_INVOKER, SOURCES

# Most views share their options, and OFFSET 0 keeps the planner from parsing them again for each.
_VIEWS = f"""
WITH options AS (
    SELECT reloptions, {SECURITY_INVOKER} AS is_invoker
    FROM (SELECT DISTINCT reloptions FROM pg_class WHERE relkind = 'v') AS c OFFSET 0
)
SELECT json_agg(json_build_array(
    c.oid::int8, c.relowner::int8, c.relkind = 'm', o.is_invoker IS TRUE, {SOURCES}::int8[]
))::text
FROM pg_class AS c JOIN pg_rewrite AS r ON r.ev_class = c.oid AND r.ev_type = '1'
LEFT JOIN options AS o ON o.reloptions = c.reloptions
WHERE c.oid >= 16384 AND c.relpersistence <> 't'
"""

# The privileges that a rule needs on each relation. From PostgreSQL 16, they are in a list after the range table.
_USES = f"""(
    SELECT json_agg(json_build_array(
        split_part(part, ' ', 1)::int8, split_part(split_part(part, ' :requiredPerms ', 2), '}}', 1)
    ))::text
    FROM {RANGE_TABLE_PARTS} AND (strpos(part, ' :perminfoindex ') = 0 OR strpos(part, ' :requiredPerms ') > 0)
)"""

_PERMISSIONS = re.compile(
    r"(\d+) :checkAsUser \d+ :selectedCols \(b([ \d]*)\) :insertedCols \(b([ \d]*)\) :updatedCols \(b([ \d]*)\)"
)

#: A query tree adds this to the number of a column, to make room for the system columns.
_COLUMN_OFFSET = 7

#: The bits of requiredPerms (parsenodes.h).
_PRIVILEGE_BITS = {"SELECT": 2, "INSERT": 1, "UPDATE": 4, "DELETE": 8}

_RULE_COMMAND = "CASE r.ev_type WHEN '2' THEN 'UPDATE' WHEN '3' THEN 'INSERT' ELSE 'DELETE' END"

# The third column says whether one of the rule's actions is a SELECT, whose rows go to the client.
_RULES = f"""
SELECT r.ev_class::int8, {_RULE_COMMAND}, r.ev_action::text ~ '(^[(]|[}}] )[{{]QUERY :commandType 1 ', {_USES}
FROM pg_rewrite AS r JOIN pg_class AS c ON c.oid = r.ev_class
WHERE r.ev_type <> '1' AND c.oid >= 16384 AND c.relpersistence <> 't'
"""

# A trigger's function writes as the current user, unless it is SECURITY DEFINER.
_REPLACED = f"""
SELECT r.ev_class::int8, {_RULE_COMMAND} FROM pg_rewrite AS r
WHERE r.ev_type <> '1' AND r.is_instead AND r.ev_qual::text = '<>'
UNION
SELECT t.tgrelid::int8, e.command FROM pg_trigger AS t JOIN pg_proc AS p ON p.oid = t.tgfoid AND NOT p.prosecdef
JOIN (VALUES (4, 'INSERT'), (8, 'DELETE'), (16, 'UPDATE')) AS e(bit, command) ON t.tgtype & e.bit <> 0
WHERE t.tgtype & 64 <> 0
"""

# PostgreSQL does not promise a format for query trees, so one with a known meaning is read along with the others.
_SAMPLE = f"""
SELECT 'pg_authid'::regclass::int8, {SOURCES}::int8[], {_USES}
FROM pg_rewrite AS r WHERE r.ev_class = 'pg_shadow'::regclass
"""

_PARENTS = """
SELECT json_agg(json_build_array(inhrelid::int8, inhparent::int8))::text
FROM pg_inherits JOIN pg_class AS c ON c.oid = inhrelid
WHERE c.relkind IN ('r', 'p', 'f') AND c.relpersistence <> 't'
  AND (%s OR EXISTS (SELECT FROM pg_class WHERE relrowsecurity))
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

_COLUMN_NAMES = """
SELECT attrelid::int8, json_agg(json_build_array(attnum, attname))::text FROM pg_attribute
WHERE attrelid = ANY(%s::oid[]) AND NOT attisdropped
GROUP BY attrelid
"""

# Each item of a target list has its position and, if it is a plain column, its origin. The lists of subqueries cannot
# be told from the view's own, so they add further candidates.
_VIEW_COLUMNS = f"""
SELECT r.ev_class::int8, {_USES}, (
    SELECT json_agg(regexp_match(left(part, 300), '^([0-9]+) .* :resorigtbl ([0-9]+) :resorigcol (-?[0-9]+) ')::int8[])
    FROM unnest((string_to_array(r.ev_action::text, ':resno '))[2:]) AS part
)::text
FROM pg_rewrite AS r
WHERE r.ev_class = ANY(%s::oid[]) AND r.ev_type = '1'
"""


class _View(NamedTuple):
    oid: int
    owner: int
    is_materialized: bool
    is_invoker: bool
    sources: list[int]


def query_row_sources(*, needed: bool = True, restricts: bool = False) -> Reader[RowSources]:
    """Return the links between relations if they are ``needed``.

    Parents and children are read only if a table has row security, or if the manifest ``restricts`` one.

    Raises:
        Failure: The server stores its queries in an unknown format.
    """
    if not needed:
        return RowSources()
    secured, policies, ((views,),), rules, replaced, catalogs, sample, ((inheritance,),) = yield [
        *((query, ()) for query in (ROW_SECURITY, POLICIES, _VIEWS, _RULES, _REPLACED, _CATALOGS, _SAMPLE)),
        (_PARENTS, (restricts,)),
    ]
    _check_format(*sample[0])
    definitions = [_View(*row) for row in json.loads(views or "[]")]
    parents = defaultdict(list)
    for child, parent in json.loads(inheritance or "[]"):
        parents[child].append(parent)
    decoded = tuple(_decode_rules(rules))
    used = {oid for view in definitions for oid in view.sources} | {rule.use.relation for rule in decoded}
    invokers = {view.oid for view in definitions if view.is_invoker}
    invokers.update(oid for oid, _schema, calls_function, _columns in catalogs if calls_function)
    return RowSources(
        row_security=decode_row_security(secured, policies, ()),
        sources={view.oid: [oid for oid in dict.fromkeys(view.sources) if oid != view.oid] for view in definitions},
        owners={view.oid: view.owner for view in definitions},
        invokers=frozenset(invokers),
        materialized=frozenset(view.oid for view in definitions if view.is_materialized),
        rules=decoded,
        replaced=frozenset(replaced),
        parents=dict(parents),
        catalogs={oid: Catalog(schema, tuple(columns)) for oid, schema, _calls, columns in catalogs if oid in used},
    )


def _check_format(table: int, sources: list[int], uses: str | None) -> None:
    """Check that the query of pg_shadow is understood to read some columns of pg_authid, which is ``table``."""
    decoded = [(use.privilege, WHOLE_ROW in use.columns) for use in _decode_uses(uses) if use.relation == table]
    if table not in sources or decoded != [("SELECT", False)]:
        raise Failure(
            "not_supported",
            "cannot tell which tables the views read, because this server stores queries in an unknown format",
            hint="Upgrade this collection, or report the server's version.",
        )


def _decode_rules(rows: Rows) -> Iterator[Rule]:
    for relation, command, returns_rows, uses in rows:
        for use in _decode_uses(uses):
            # OLD and NEW count as reading the rule's own relation.
            if returns_rows or (use.relation, use.privilege) != (relation, "SELECT"):
                yield Rule(relation, command, use)


def _decode_uses(text: str | None) -> Iterator[Use]:
    """Yield the uses in a value of ``_USES``. A form that is not understood counts as every use of the relation."""
    for relation, permissions in json.loads(text or "[]"):
        match = _PERMISSIONS.match(permissions)
        columns = dict(zip(_PRIVILEGE_BITS, match.groups()[1:])) if match else {}
        for privilege, bit in _PRIVILEGE_BITS.items():
            if match is None or int(match[1]) & bit:
                numbers = columns.get(privilege, str(WHOLE_ROW + _COLUMN_OFFSET)).split()
                yield Use(relation, privilege, frozenset(int(number) - _COLUMN_OFFSET for number in numbers))


def query_column_use(relations: Collection[int]) -> Reader[ColumnUse]:
    """Return the columns of the relations with these OIDs, and those that the views among them use and return."""
    if not relations:
        return ColumnUse()
    columns, definitions = yield [(query, (sorted(relations),)) for query in (_COLUMN_NAMES, _VIEW_COLUMNS)]
    names = {oid: dict(json.loads(text)) for oid, text in columns}
    views = {}
    for view, uses, text in definitions:
        used: dict[int, set[int]] = defaultdict(set)
        for use in _decode_uses(uses):
            used[use.relation] |= use.columns
        targets = json.loads(text or "[]")
        origins: dict[int, set[Column | None]] = defaultdict(set)
        for number, relation, column in targets if all(targets) else ():
            if number in names.get(view, ()):
                origins[number].add((relation, column) if relation else None)
        views[view] = ViewColumns(dict(used), dict(origins))
    return ColumnUse(names, views)
