# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Read which relations a view or another rule uses, and with whose privileges. No view is locked.

A rule uses the relations in its range tables. It only mentions one that it names in a constant, as in
``pg_relation_size('t')``, because a function checks the privileges of whoever calls it. For a materialized view, that
is the owner, and the readers differ on purpose. Assertions and the guard for user mappings must not miss a use, and
count every mention. The check of closed access fails without having been asked for, so it counts only
``RETURNED_COLUMNS``.

Each SQL fragment expects ``pg_rewrite AS r``, joined with the rule's relation as ``pg_class AS c``.
"""

from __future__ import annotations

import json
import re
from collections.abc import Iterator
from typing import NamedTuple

from ..common.failure import Failure
from ..db.queries import Reader, Rows, combine, query_rows
from ..model.rules import WHOLE_ROW, Rule, Rules, Use, Views

#: Whether the relation is a view with ``security_invoker``. CASE keeps other options from being cast.
SECURITY_INVOKER = """EXISTS (
    SELECT FROM pg_options_to_table(c.reloptions)
    WHERE CASE option_name WHEN 'security_invoker' THEN option_value::bool END
)"""

#: Whether the rule's relations are checked against the current user instead of the owner. ``security_invoker`` affects
#: only a view's query, and not its other rules (RelationBuildRuleLock in relcache.c).
CHECKS_INVOKER = f"(r.ev_type = '1' AND {SECURITY_INVOKER})"

#: Joins ``pg_depend AS d`` for the relations and columns that the rule may use. It includes those that only appear as
#: constants, and omits system catalogs.
MENTIONS = "d.classid = 'pg_rewrite'::regclass AND d.objid = r.oid AND d.refclassid = 'pg_class'::regclass"

#: A FROM item with each ``part`` of the rule's query tree that starts with the OID of a relation in a range table. A
#: name cannot pass for one, because the tree escapes its spaces and never has a number after it.
_RANGE_TABLE_PARTS = "unnest((string_to_array(r.ev_action::text, ':relid '))[2:]) AS part WHERE left(part, 1) ~ '[1-9]'"

#: The OIDs of these relations, including system catalogs, with repetitions. The outermost query's come first.
SOURCES = f"ARRAY(SELECT split_part(part, ' ', 1)::oid FROM {_RANGE_TABLE_PARTS})"

#: Each materialized view with the columns that it takes from the results of functions that return the rows of a
#: relation. REFRESH calls them as the owner, also in the views below, whereas a view's reader calls them itself.
#: pg_depend has no row for a use of the whole result, which the query tree shows as a variable without a column number,
#: or as a call outside FROM from which no field is selected.
RETURNED_COLUMNS = f"""
WITH RECURSIVE returned(view, relation, number) AS (
    SELECT r.ev_class, t.typrelid, used.number
    FROM pg_proc AS p
    JOIN pg_type AS result ON result.oid = p.prorettype
    JOIN pg_type AS t ON t.oid IN (result.oid, result.typelem, result.typbasetype)
    JOIN pg_depend AS f ON f.refclassid = 'pg_proc'::regclass AND f.refobjid = p.oid
    JOIN pg_rewrite AS r ON f.classid = 'pg_rewrite'::regclass AND r.oid = f.objid AND r.ev_type = '1'
    CROSS JOIN LATERAL (
        SELECT d.refobjsubid FROM pg_depend AS d WHERE {MENTIONS} AND d.refobjid = t.typrelid AND d.refobjsubid > 0
        UNION ALL
        SELECT {WHOLE_ROW} WHERE strpos(r.ev_action::text, ':varattno 0 :vartype ' || t.oid || ' ') > 0
           OR r.ev_action::text ~ ('(?<!:funcexpr |FIELDSELECT :arg )[{{]FUNCEXPR :funcid ' || p.oid || ' ')
    ) AS used(number)
    WHERE p.oid >= 16384 AND t.typrelid <> 0
    UNION
    SELECT r.ev_class, relation, number
    FROM returned JOIN pg_class AS c ON c.oid = view AND c.relkind = 'v'
    JOIN pg_depend AS d ON d.refobjid = view JOIN pg_rewrite AS r ON {MENTIONS} AND r.ev_type = '1'
    WHERE view = ANY({SOURCES})
)
SELECT view::int8, relation::int8, array_agg(number)
FROM returned JOIN pg_class AS c ON c.oid = view AND c.relkind = 'm'
JOIN pg_class AS s ON s.oid = relation AND s.relkind <> 'c'
GROUP BY view, relation
"""

# Most views share their options, and OFFSET 0 keeps the planner from parsing them again for each.
_VIEWS = f"""
WITH options AS (
    SELECT reloptions, {SECURITY_INVOKER} AS is_invoker
    FROM (SELECT DISTINCT reloptions FROM pg_class WHERE relkind = 'v') AS c OFFSET 0
)
SELECT json_agg(json_build_array(
    c.oid::int8, c.relowner::int8, c.relkind = 'm', o.is_invoker IS TRUE, {SOURCES}::int8[]
))::text, (SELECT json_agg(json_build_array(view, relation)) FROM ({RETURNED_COLUMNS}) AS returned)::text
FROM pg_class AS c JOIN pg_rewrite AS r ON r.ev_class = c.oid AND r.ev_type = '1'
LEFT JOIN options AS o ON o.reloptions = c.reloptions
WHERE c.oid >= 16384 AND c.relpersistence <> 't'
"""

#: The privileges that a rule needs on each relation. From PostgreSQL 16, they are in a list after the range table.
USES = f"""(
    SELECT json_agg(json_build_array(
        split_part(part, ' ', 1)::int8, split_part(split_part(part, ' :requiredPerms ', 2), '}}', 1)
    ))::text
    FROM {_RANGE_TABLE_PARTS} AND (strpos(part, ' :perminfoindex ') = 0 OR strpos(part, ' :requiredPerms ') > 0)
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
SELECT r.ev_class::int8, {_RULE_COMMAND}, r.ev_action::text ~ '(^[(]|[}}] )[{{]QUERY :commandType 1 ', {USES}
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
SELECT 'pg_authid'::regclass::int8, {SOURCES}::int8[], {USES}
FROM pg_rewrite AS r WHERE r.ev_class = 'pg_shadow'::regclass
"""


class _View(NamedTuple):
    oid: int
    owner: int
    is_materialized: bool
    is_invoker: bool
    sources: list[int]


def query_views() -> Reader[Views]:
    """Return the queries of the views and materialized views, as far as their format is understood."""
    (((text, returned),),) = yield [(_VIEWS, ())]
    views = [_View(*row) for row in json.loads(text or "[]")]
    sources = {view.oid: view.sources for view in views}
    for view, relation in json.loads(returned or "[]"):
        sources[view].append(relation)
    return Views(
        sources={view: [oid for oid in dict.fromkeys(oids) if oid != view] for view, oids in sources.items()},
        owners={view.oid: view.owner for view in views},
        invokers=frozenset(view.oid for view in views if view.is_invoker),
        materialized=frozenset(view.oid for view in views if view.is_materialized),
    )


def query_rules(*, strict: bool = True) -> Reader[Rules]:
    """Return the views and the other rules.

    Raises:
        Failure: The server stores its queries in an unknown format, and the caller is ``strict``.
    """
    commands = [(query, ()) for query in (_RULES, _REPLACED, _SAMPLE)]
    views, (rules, replaced, (sample,)) = yield from combine(query_views(), query_rows(commands))
    if strict:
        _check_format(*sample)
    return Rules(**views.get_fields(), rules=tuple(_decode_commands(rules)), replaced=frozenset(replaced))


def _check_format(table: int, sources: list[int], uses: str | None) -> None:
    """Check that the query of pg_shadow is understood to read some columns of pg_authid, which is ``table``."""
    decoded = [(use.privilege, WHOLE_ROW in use.columns) for use in decode_uses(uses) if use.relation == table]
    if table not in sources or decoded != [("SELECT", False)]:
        raise Failure(
            "not_supported",
            "cannot tell which tables the views read, because this server stores queries in an unknown format",
            hint="Upgrade this collection, or report the server's version.",
        )


def _decode_commands(rows: Rows) -> Iterator[Rule]:
    for relation, command, returns_rows, uses in rows:
        for use in decode_uses(uses):
            # OLD and NEW count as reading the rule's own relation.
            if returns_rows or (use.relation, use.privilege) != (relation, "SELECT"):
                yield Rule(relation, command, use)


def decode_uses(text: str | None) -> Iterator[Use]:
    """Yield the uses in a value of ``USES``. A form that is not understood counts as every use of the relation."""
    for relation, permissions in json.loads(text or "[]"):
        match = _PERMISSIONS.match(permissions)
        columns = dict(zip(_PRIVILEGE_BITS, match.groups()[1:])) if match else {}
        for privilege, bit in _PRIVILEGE_BITS.items():
            if match is None or int(match[1]) & bit:
                numbers = columns.get(privilege, str(WHOLE_ROW + _COLUMN_OFFSET)).split()
                yield Use(relation, privilege, frozenset(int(number) - _COLUMN_OFFSET for number in numbers))
