# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Gather the evidence of privilege usage: server statistics, earlier snapshots and the dependencies of stored code."""

from __future__ import annotations

from collections.abc import Sequence
from datetime import datetime
from itertools import starmap

from ..catalog.rules import CHECKS_INVOKER
from ..common.driver import Connection
from ..db.queries import fetch
from ..model.records import UsageSnapshot
from ..model.snapshot import Snapshot
from .history import GAP_MEMORY, History
from .model import (
    EVICTED,
    UNCOUNTED,
    CodeDependency,
    ServerStatistics,
    SourceCode,
    TableLink,
    UsageEvidence,
    UsageRecord,
)
from .statistics import read_statistics

# Returns CodeDependency rows. PostgreSQL checks the owner's privileges for the relations in views and rules and for the
# functions in aggregates, and otherwise the current user's. The owner becomes the current user for materialized views,
# index maintenance and referential actions. Operators, domains and similar objects can be used without being named, so
# their dependencies have an empty name.
_DEPENDENCIES = f"""
WITH on_write (classid, objid, relid) AS (
    SELECT 'pg_attrdef'::regclass::oid, oid, adrelid FROM pg_attrdef
    UNION ALL SELECT 'pg_trigger'::regclass, oid, tgrelid FROM pg_trigger WHERE NOT tgisinternal
    UNION ALL SELECT 'pg_constraint'::regclass, oid, conrelid FROM pg_constraint WHERE contype = 'c'
), holder (classid, objid, name, owner, checked_for, writes, only_on_write) AS MATERIALIZED (
    SELECT 'pg_rewrite'::regclass::oid, r.oid, c.relname, c.relowner,
        CASE WHEN c.relkind = 'm' THEN 'everything'
             WHEN NOT {CHECKS_INVOKER} THEN 'tables'
        END,
        r.ev_type <> '1' OR r.ev_action::text LIKE '%:rowMarks ({{%', false
    FROM pg_rewrite AS r JOIN pg_class AS c ON c.oid = r.ev_class WHERE r.oid >= 16384
    UNION ALL
    SELECT 'pg_policy'::regclass, p.oid, c.relname, 0, NULL,
        concat(p.polqual, p.polwithcheck) LIKE '%:rowMarks ({{%', false
    FROM pg_policy AS p JOIN pg_class AS c ON c.oid = p.polrelid
    UNION ALL
    SELECT w.classid, w.objid, c.relname, 0, NULL, false, true
    FROM on_write AS w JOIN pg_class AS c ON c.oid = w.relid
    UNION ALL
    -- Referential actions such as ON DELETE CASCADE write to the referencing table.
    SELECT w.classid, w.objid, r.relname, c.relowner, 'everything', false, true
    FROM on_write AS w JOIN pg_class AS c ON c.oid = w.relid JOIN pg_constraint AS o ON o.conrelid = c.oid
    JOIN pg_class AS r ON r.oid = o.confrelid
    WHERE o.confdeltype IN ('c', 'd', 'n') OR o.confupdtype IN ('c', 'd', 'n')
    UNION ALL
    -- TRUNCATE ... CASCADE fires the triggers of tables that it does not name (TRIGGER_TYPE_TRUNCATE).
    SELECT 'pg_trigger'::regclass, oid, 'cascade', 0, NULL, false, true FROM pg_trigger WHERE tgtype & 32 <> 0
    UNION ALL
    SELECT 'pg_class'::regclass, oid, relname, 0, NULL, false, false FROM pg_class WHERE relkind = 'p'
    UNION ALL
    SELECT 'pg_class'::regclass, i.indexrelid, n.name, c.relowner, n.checked_for, false, false
    FROM pg_index AS i JOIN pg_class AS c ON c.oid = i.indrelid,
        LATERAL (VALUES (c.relname, NULL), ('', 'everything')) AS n (name, checked_for)
    WHERE i.indexprs IS NOT NULL OR i.indpred IS NOT NULL
    UNION ALL
    SELECT 'pg_proc'::regclass, oid, proname, proowner, CASE WHEN prokind = 'a' THEN 'functions' END, false, false
    FROM pg_proc WHERE oid >= 16384
)
SELECT h.name,
    CASE WHEN h.checked_for IN ('everything', CASE WHEN c.oid IS NULL THEN 'functions' ELSE 'tables' END)
         THEN h.owner::int8 END,
    h.checked_for IS NOT DISTINCT FROM 'everything', h.writes, h.only_on_write,
    array_agg(DISTINCT coalesce(c.relname, p.proname)::text)
FROM holder AS h
JOIN pg_depend AS d ON d.classid = h.classid AND d.objid = h.objid AND d.refobjid >= 16384
LEFT JOIN pg_class AS c ON d.refclassid = 'pg_class'::regclass AND d.deptype = 'n' AND c.oid = d.refobjid
LEFT JOIN pg_proc AS p ON d.refclassid = 'pg_proc'::regclass AND p.oid = d.refobjid
WHERE c.oid IS NOT NULL OR p.oid IS NOT NULL
GROUP BY 1, 2, 3, 4, 5
UNION ALL
SELECT '', NULL, false, false, false, array_agg(o.name)
FROM (
    SELECT p.proname::text AS name
    FROM pg_depend AS d JOIN pg_proc AS p ON p.oid = d.refobjid
    WHERE d.refclassid = 'pg_proc'::regclass AND d.refobjid >= 16384
        AND d.classid NOT IN ('pg_rewrite'::regclass, 'pg_attrdef'::regclass, 'pg_policy'::regclass,
                              'pg_trigger'::regclass, 'pg_class'::regclass, 'pg_proc'::regclass)
        AND NOT EXISTS (SELECT FROM pg_constraint AS o
                        WHERE d.classid = 'pg_constraint'::regclass AND o.oid = d.objid AND o.conrelid <> 0)
    UNION
    SELECT c.relname
    FROM pg_type AS t JOIN pg_depend AS d ON d.classid = 'pg_type'::regclass AND d.objid = t.oid
    JOIN pg_class AS c ON d.refclassid = 'pg_class'::regclass AND c.oid = d.refobjid
    WHERE t.typtype = 'd' AND c.relkind = 'S'
) AS o
HAVING count(*) > 0
"""

# Each of the following queries returns SourceCode rows: name, text, definer, opaque, parallel and is_callable.

# The body of each user-defined function. One that changes the role is treated like a call of set_config(). A C
# function such as crosstab() can run a statement that it is passed. The statements of parallel workers are not tracked.
_FUNCTION_BODIES = r"""
SELECT p.proname, CASE WHEN l.lanname IN ('c', 'internal') THEN ''
                       WHEN p.prosqlbody IS NOT NULL THEN pg_get_function_sqlbody(p.oid)
                       ELSE p.prosrc END
        || CASE WHEN p.prosrc ~* '\mset\s+(local\s+|session\s+)?(role|session\s+authorization)\M'
                THEN ' set_config' ELSE '' END,
    CASE WHEN p.prosecdef THEN p.proowner::int8 END,
    CASE WHEN l.lanname IN ('c', 'internal')
         THEN p.provolatile <> 'i' AND p.proargtypes::oid[] && '{text,varchar,cstring}'::regtype[]::oid[]
         ELSE l.lanname NOT IN ('sql', 'plpgsql') END,
    p.proparallel = 's', p.prorettype NOT IN ('trigger'::regtype, 'event_trigger'::regtype)
FROM pg_proc AS p JOIN pg_language AS l ON l.oid = p.prolang
WHERE p.oid >= 16384
"""

# A trigger's arguments can name a sequence.
_TRIGGER_ARGUMENTS = """
SELECT c.relname, encode(t.tgargs, 'escape'), NULL, false, false, false
FROM pg_trigger AS t JOIN pg_class AS c ON c.oid = t.tgrelid
WHERE t.tgnargs > 0 AND NOT t.tgisinternal
"""

# A column default can name a sequence in a string. It then calls nextval() (OID 1574) without a constant of type
# regclass (OID 2205), so no dependency is recorded.
_DEFAULTS_WITH_SEQUENCE_NAMES = """
SELECT c.relname, 'nextval', NULL, false, false, false
FROM pg_attrdef AS d JOIN pg_class AS c ON c.oid = d.adrelid
WHERE d.adbin::text LIKE '%:funcid 1574 %' AND d.adbin::text NOT LIKE '%:consttype 2205 %'
"""

# A view calls nextval() as the current user.
_VIEWS_WITH_SEQUENCES = """
SELECT c.relname, 'nextval', NULL, false, false, false
FROM pg_class AS s JOIN pg_depend AS d ON d.refclassid = 'pg_class'::regclass AND d.refobjid = s.oid
JOIN pg_rewrite AS r ON d.classid = 'pg_rewrite'::regclass AND r.oid = d.objid JOIN pg_class AS c ON c.oid = r.ev_class
WHERE s.relkind = 'S'
"""

# A materialized view uses operators and domains as its owner.
_MATERIALIZED_VIEWS = """
SELECT relname, '', relowner::int8, false, false, false FROM pg_class WHERE relkind = 'm'
"""

# A reg* column resolves names on input. OFFSET 0 keeps the planner from merging the subquery into the join.
_TABLES_WITH_REG_COLUMNS = """
SELECT c.relname, 'regclass', NULL, false, false, false
FROM (
    SELECT attrelid FROM pg_attribute
    WHERE atttypid = ANY('{regclass,regproc,regprocedure,regoper,regoperator,regtype}'::regtype[]::oid[])
        AND attrelid >= 16384
    OFFSET 0
) AS a JOIN pg_class AS c ON c.oid = a.attrelid
"""

_SOURCE_QUERIES = (
    _FUNCTION_BODIES,
    _TRIGGER_ARGUMENTS,
    _DEFAULTS_WITH_SEQUENCE_NAMES,
    _VIEWS_WITH_SEQUENCES,
    _MATERIALIZED_VIEWS,
    _TABLES_WITH_REG_COLUMNS,
)
_SOURCES = "UNION ALL".join(_SOURCE_QUERIES)

# Functions that find an object by a constant, which statement texts omit.
_LOOKUP_FUNCTIONS = """
SELECT p.proname, p.oid >= 16384 AND l.lanname = 'c'
FROM pg_proc AS p JOIN pg_language AS l ON l.oid = p.prolang
WHERE p.proargtypes::oid[]
        && '{regclass,regproc,regprocedure,regoper,regoperator,regtype,regcollation}'::regtype[]::oid[]
    OR p.proname ~ '^(to_reg|has_.+_privilege$|pg_get_serial_sequence$|pg_(clear|restore)_.+_stats$|currtid2$)'
"""

# Of the built-in functions, only those are included that make another name ambiguous.
_NAMES = """
SELECT n.nspname, array_agg(o.name)
FROM (
    SELECT relnamespace AS nsp, relname AS name FROM pg_class WHERE relkind IN ('r', 'p', 'f', 'v', 'm', 'S', 'c')
    UNION ALL SELECT pronamespace, proname FROM pg_proc
    UNION ALL SELECT typnamespace, typname FROM pg_type WHERE typrelid = 0 AND typelem = 0
    -- These can be used without being named.
    UNION ALL SELECT oprnamespace, '' FROM pg_operator
    UNION ALL SELECT cfgnamespace, '' FROM pg_ts_config
    UNION ALL SELECT dictnamespace, '' FROM pg_ts_dict
    UNION ALL SELECT collnamespace, '' FROM pg_collation
) AS o JOIN pg_namespace AS n ON n.oid = o.nsp
WHERE n.oid >= 16384 OR n.nspname = 'public'
    OR (n.nspname = 'pg_catalog' AND o.name IN (SELECT proname FROM pg_proc WHERE oid >= 16384))
GROUP BY n.nspname
"""

# Returns TableLink rows. A statement on a parent runs its children's triggers, defaults and checks, and a foreign key
# check reads both tables.
_TABLE_LINKS = """
SELECT n.nspname, t.relname, t.relowner::int8, m.nspname, o.relname, o.relowner::int8, l.inherits
FROM (
    SELECT inhparent AS oid, inhrelid AS other, true AS inherits FROM pg_inherits
    UNION SELECT conrelid, confrelid, false FROM pg_constraint WHERE contype = 'f'
) AS l
JOIN pg_class AS t ON t.oid = l.oid JOIN pg_namespace AS n ON n.oid = t.relnamespace
JOIN pg_class AS o ON o.oid = l.other JOIN pg_namespace AS m ON m.oid = o.relnamespace
WHERE t.relkind IN ('r', 'p', 'f')
"""


def read_usage(
    connection: Connection,
    state: Snapshot,
    snapshot: UsageSnapshot | None,
    standbys: Sequence[ServerStatistics] | None = None,
) -> UsageEvidence:
    """Return the evidence of privilege usage in the connected database.

    Args:
        connection: A connection to the primary.
        state: The snapshot.
        snapshot: The recorded usage, if any.
        standbys: The statistics of the standbys, or None if the task does not set ``standbys``.
    """
    primary = read_statistics(connection, state)
    servers = [primary, *(standbys or ())]
    for server in servers:
        if server.problem:
            return UsageEvidence(server.problem)
    queries = (_DEPENDENCIES, _SOURCES, _LOOKUP_FUNCTIONS, _NAMES, _TABLE_LINKS)
    dependencies, sources, lookup_functions, names, links = fetch(connection, [(query, ()) for query in queries])

    history = History(snapshot, state)
    statements = []
    limit = None
    role_problems = dict.fromkeys(primary.subscribers, "subscription")
    for server in servers:
        limit = limit or server.limit
        role_problems.update(dict.fromkeys(server.untracked_roles, "tracking_disabled"))
        for statement in (*server.completed, *server.sessions):
            statements.append(history.classify(statement, server))
    possible_activity, certain_activity = history.find_activity(servers)
    return UsageEvidence(
        limit=limit,
        coverage=history.find_coverage(servers),
        has_snapshot=snapshot is not None,
        is_copy=snapshot is not None and not snapshot.local,
        records=_list_records(snapshot, state.server.clock),
        servers=servers,
        statements=statements,
        tracks_nested=all(server.counters.tracks_nested for server in servers),
        has_unqueried_standbys=standbys is None and primary.has_standbys,
        role_problems=role_problems,
        dependencies=list(starmap(CodeDependency, dependencies)),
        sources=list(starmap(SourceCode, sources)),
        lookup_functions=dict(lookup_functions),
        names_by_schema=dict(names),
        table_links=list(starmap(TableLink, links)),
        possible_activity=possible_activity,
        certain_activity=certain_activity,
    )


def _list_records(snapshot: UsageSnapshot | None, now: datetime) -> list[UsageRecord]:
    """Return the records of a snapshot, except for those about gaps in the evidence that are long past."""
    records = []
    for record in starmap(UsageRecord, snapshot.seen if snapshot else ()):
        is_about_gap = record.detail.startswith(EVICTED) or record.detail.endswith(UNCOUNTED)
        if not is_about_gap or record.last_seen > now - GAP_MEMORY:
            records.append(record)
    return records
