# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Read what the server knows about statements that have run, what earlier runs noted of them, and what code uses."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from typing import Any, NamedTuple
from zlib import crc32

from ..common.driver import Connection
from ..common.timestamps import to_microseconds
from ..db.queries import SYSTEM_IDENTIFIER, Query, fetch
from ..model.quoting import compose
from ..model.records import UsageSnapshot
from ..model.snapshot import Snapshot

#: From this version on, statements that only differ in a renamed table are one (seen in 18.6 and 19 beta).
MERGES_RENAMED = 18

#: The beginning of a constant. ``$1`` stands for one that the server left out.
_CONSTANT = re.compile(r"'|\$(?:[^\W\d]\w*)?\$")

_CONDITIONS = """
SELECT pg_is_in_recovery(), has_function_privilege('pg_control_system()', 'EXECUTE'),
    has_function_privilege('pg_stat_file(text, boolean)', 'EXECUTE'),
    n.nspname, v.info IS NOT NULL,
    has_schema_privilege(n.oid, 'USAGE') AND has_table_privilege(v.view, 'SELECT')
        AND has_table_privilege(v.info, 'SELECT') AND (SELECT bool_and(has_function_privilege(p.oid, 'EXECUTE'))
             FROM pg_proc AS p
             WHERE p.pronamespace = n.oid AND p.proname IN ('pg_stat_statements', 'pg_stat_statements_info')),
    current_setting('pg_stat_statements.track', true), current_setting('pg_stat_statements.track_utility', true),
    current_setting('compute_query_id', true),
    EXISTS (SELECT FROM pg_db_role_setting, unnest(setconfig) AS setting
            WHERE setdatabase IN (0, %s) AND setting ~ '^(pg_stat_statements\\.track|compute_query_id|track_counts)'),
    EXISTS (SELECT FROM pg_replication_slots WHERE slot_type = 'physical')
        OR EXISTS (SELECT FROM pg_stat_replication AS r
                   WHERE NOT EXISTS (SELECT FROM pg_replication_slots AS l WHERE l.active_pid = r.pid)),
    ARRAY(SELECT subowner::int8 FROM pg_subscription WHERE subdbid = %s)
FROM (SELECT) AS one
LEFT JOIN pg_extension AS e ON e.extname = 'pg_stat_statements'
LEFT JOIN pg_namespace AS n ON n.oid = e.extnamespace
-- Another role can have created something of that name, whose code would run with the admin's rights.
LEFT JOIN LATERAL (
    SELECT max(c.oid) FILTER (WHERE c.relname = 'pg_stat_statements') AS view,
        max(c.oid) FILTER (WHERE c.relname = 'pg_stat_statements_info') AS info
    FROM pg_depend AS d JOIN pg_class AS c ON c.oid = d.objid
    WHERE d.classid = 'pg_class'::regclass AND d.deptype = 'e' AND d.refclassid = 'pg_extension'::regclass
        AND d.refobjid = e.oid AND c.relnamespace = n.oid
) AS v ON true
"""

_CREATED = """
SELECT modification FROM pg_stat_file(regexp_replace(pg_relation_filepath('pg_class'), '[^/]+$', 'PG_VERSION'), true)
"""

# For logins that may not ask for the age of a file.
_FIRST_SEEN = "SELECT min(stats_since) FROM {}.pg_stat_statements WHERE dbid = %s"

_STATEMENTS = """
SELECT query, userid::int8, sum(calls)::int8 FROM {}.pg_stat_statements WHERE dbid = %s GROUP BY query, userid
"""

# A statement is only counted at its end. The server keeps the beginning of a long text.
_RUNNING = """
SELECT CASE WHEN octet_length(query) < pg_size_bytes(current_setting('track_activity_query_size')) - 1 THEN query END,
    usesysid::int8, 0
FROM pg_stat_activity
WHERE datid = %s AND usesysid IS NOT NULL AND state IS DISTINCT FROM 'idle' AND pid <> pg_backend_pid()
"""

# Settings may have been others before they were last read, so nothing is certain about the time before. A database that
# was restored or copied has no statements from before.
_TIMES = """
SELECT dealloc, (extract(epoch FROM stats_reset) * 1000000)::int8,
    (extract(epoch FROM greatest(stats_reset, pg_conf_load_time(), %s)) * 1000000)::int8,
    (SELECT (extract(epoch FROM stats_reset) * 1000000)::int8 FROM pg_stat_database WHERE datname = current_database()),
    current_setting('track_counts')::bool
FROM {}.pg_stat_statements_info
"""

# What views read, what rules do, and what indexes and aggregates call is checked for their owners, all else for the
# user of the table. What has no name of its own, such as an operator or a domain, can be used by any statement: then
# the name is empty.
_USES = """
WITH holder (classid, objid, name, owner, tables, functions, writes, written) AS MATERIALIZED (
    SELECT 'pg_rewrite'::regclass::oid, r.oid, c.relname, c.relowner,
        r.ev_type <> '1' OR coalesce(c.reloptions::text, '') !~ 'security_invoker=(true|on|1|yes)', c.relkind = 'm',
        r.ev_type <> '1' OR r.ev_action::text LIKE '%:rowMarks ({%', false
    FROM pg_rewrite AS r JOIN pg_class AS c ON c.oid = r.ev_class WHERE r.oid >= 16384
    UNION ALL
    SELECT 'pg_attrdef'::regclass, d.oid, c.relname, 0, false, false, false, true
    FROM pg_attrdef AS d JOIN pg_class AS c ON c.oid = d.adrelid
    UNION ALL
    SELECT 'pg_policy'::regclass, p.oid, c.relname, 0, false, false, false, false
    FROM pg_policy AS p JOIN pg_class AS c ON c.oid = p.polrelid
    UNION ALL
    SELECT 'pg_trigger'::regclass, t.oid, c.relname, 0, false, false, false, true
    FROM pg_trigger AS t JOIN pg_class AS c ON c.oid = t.tgrelid WHERE NOT t.tgisinternal
    UNION ALL
    -- ON DELETE CASCADE and its like fire triggers as the owner of the other table.
    SELECT 'pg_trigger'::regclass, t.oid, r.relname, c.relowner, false, true, false, true
    FROM pg_trigger AS t JOIN pg_class AS c ON c.oid = t.tgrelid JOIN pg_constraint AS o ON o.conrelid = c.oid
    JOIN pg_class AS r ON r.oid = o.confrelid
    WHERE NOT t.tgisinternal
    UNION ALL
    SELECT 'pg_constraint'::regclass, o.oid, c.relname, 0, false, false, false, true
    FROM pg_constraint AS o JOIN pg_class AS c ON c.oid = o.conrelid WHERE o.contype = 'c'
    UNION ALL
    SELECT 'pg_class'::regclass, oid, relname, 0, false, false, false, false FROM pg_class WHERE relkind = 'p'
    UNION ALL
    SELECT 'pg_class'::regclass, i.indexrelid, n.name, c.relowner, false, n.name = '', false, false
    FROM pg_index AS i JOIN pg_class AS c ON c.oid = i.indrelid, LATERAL (VALUES (c.relname), ('')) AS n (name)
    WHERE i.indexprs IS NOT NULL OR i.indpred IS NOT NULL
    UNION ALL
    SELECT 'pg_proc'::regclass, p.oid, p.proname, p.proowner, false, p.prokind = 'a', false, false
    FROM pg_proc AS p WHERE p.oid >= 16384
)
SELECT h.name, CASE WHEN (c.oid IS NOT NULL AND h.tables) OR h.functions THEN h.owner::int8 END, h.writes, h.written,
    array_agg(DISTINCT coalesce(c.relname, p.proname)::text)
FROM holder AS h
JOIN pg_depend AS d ON d.classid = h.classid AND d.objid = h.objid AND d.refobjid >= 16384
LEFT JOIN pg_class AS c ON d.refclassid = 'pg_class'::regclass AND d.deptype = 'n' AND c.oid = d.refobjid
LEFT JOIN pg_proc AS p ON d.refclassid = 'pg_proc'::regclass AND p.oid = d.refobjid
WHERE c.oid IS NOT NULL OR p.oid IS NOT NULL
GROUP BY 1, 2, 3, 4
UNION ALL
SELECT '', NULL, false, false, array_agg(o.name)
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

# A function can change the role, and a parallel worker runs statements that are not counted. The arguments of a trigger
# can name a sequence, and so can a default that is only a text. A column can turn a text into an object.
_SOURCES = r"""
SELECT p.proname, CASE WHEN l.lanname IN ('c', 'internal') THEN ''
                       WHEN p.prosqlbody IS NOT NULL THEN pg_get_function_sqlbody(p.oid)
                       ELSE p.prosrc END
        || CASE WHEN p.prosrc ~* '\mset\s+(local\s+|session\s+)?(role|session\s+authorization)\M'
                THEN ' set_config' ELSE '' END,
    CASE WHEN p.prosecdef THEN p.proowner::int8 END, p.proparallel = 's' AND p.prosrc ~* '\mexecute\M', true
FROM pg_proc AS p JOIN pg_language AS l ON l.oid = p.prolang
WHERE p.oid >= 16384
UNION ALL
SELECT c.relname, encode(t.tgargs, 'escape'), NULL, false, false
FROM pg_trigger AS t JOIN pg_class AS c ON c.oid = t.tgrelid
WHERE t.tgnargs > 0 AND NOT t.tgisinternal
UNION ALL
SELECT c.relname, 'nextval', NULL, false, false
FROM pg_attrdef AS d JOIN pg_class AS c ON c.oid = d.adrelid
WHERE d.adbin::text LIKE '%:funcid 1574 %' AND d.adbin::text NOT LIKE '%:consttype 2205 %'
UNION ALL
SELECT c.relname, 'regclass', NULL, false, false
FROM (
    SELECT attrelid FROM pg_attribute
    WHERE atttypid = ANY('{regclass,regproc,regprocedure,regoper,regoperator,regtype}'::regtype[]::oid[])
        AND attrelid >= 16384
    OFFSET 0
) AS a JOIN pg_class AS c ON c.oid = a.attrelid
"""

# These find an object by a constant, and constants are not in the texts.
_FINDERS = """
SELECT p.proname, p.oid >= 16384 AND l.lanname = 'c'
FROM pg_proc AS p JOIN pg_language AS l ON l.oid = p.prolang
WHERE p.proargtypes::oid[]
        && '{regclass,regproc,regprocedure,regoper,regoperator,regtype,regcollation}'::regtype[]::oid[]
    OR p.proname ~ '^(to_reg|has_.+_privilege$|pg_get_serial_sequence$|pg_(clear|restore)_.+_stats$|currtid2$)'
"""

_NAMES = """
SELECT n.nspname, array_agg(o.name)
FROM (
    SELECT relnamespace AS nsp, relname AS name FROM pg_class WHERE relkind IN ('r', 'p', 'f', 'v', 'm', 'S', 'c')
    UNION ALL SELECT pronamespace, proname FROM pg_proc
    UNION ALL SELECT typnamespace, typname FROM pg_type WHERE typrelid = 0 AND typelem = 0
    -- These are used without a name.
    UNION ALL SELECT oprnamespace, '' FROM pg_operator
    UNION ALL SELECT cfgnamespace, '' FROM pg_ts_config
    UNION ALL SELECT dictnamespace, '' FROM pg_ts_dict
    UNION ALL SELECT collnamespace, '' FROM pg_collation
) AS o JOIN pg_namespace AS n ON n.oid = o.nsp
WHERE n.oid >= 16384 OR n.nspname = 'public'
GROUP BY n.nspname
"""

# A table uses what its partitions and children use: triggers, defaults and checks. Foreign keys read both tables.
_RELATED = """
SELECT p.relname, c.relname, true
FROM pg_inherits AS i JOIN pg_class AS p ON p.oid = i.inhparent JOIN pg_class AS c ON c.oid = i.inhrelid
WHERE p.relkind IN ('r', 'p', 'f')
UNION
SELECT c.relname, r.relname, false
FROM pg_constraint AS o JOIN pg_class AS c ON c.oid = o.conrelid JOIN pg_class AS r ON r.oid = o.confrelid
"""

# The planner reads the first page of each valid B-tree index of a table that a statement reads. So if no page was read,
# the table was in no plan. The counters are only written at the end of a transaction, which keeps its locks till then.
_ACTIVITY = """
SELECT n.nspname, c.relname,
    CASE WHEN c.relkind IN ('v', 'm') THEN 0
         WHEN c.relkind <> 'r' OR pg_stat_get_numscans(c.oid) > 0 OR i.touched OR l.relation IS NOT NULL THEN 1
         WHEN i.ordered THEN 3 ELSE 2 END, {last}, i.last
FROM pg_class AS c JOIN pg_namespace AS n ON n.oid = c.relnamespace
LEFT JOIN (SELECT DISTINCT relation FROM pg_locks WHERE locktype = 'relation') AS l ON l.relation = c.oid, LATERAL (
    SELECT coalesce(max(pg_stat_get_numscans(x.oid) + pg_stat_get_blocks_fetched(x.oid)) > 0, false) AS touched,
        coalesce(bool_or(i.indisvalid AND a.amname = 'btree'), false) AS ordered, {indexes} AS last
    FROM pg_index AS i JOIN pg_class AS x ON x.oid = i.indexrelid JOIN pg_am AS a ON a.oid = x.relam
    WHERE i.indrelid = c.oid
) AS i
WHERE c.oid >= 16384 AND c.relkind IN ('r', 'p', 'f', 'v', 'm')
"""


class Statement(NamedTuple):
    """A statement that a role ran. ``text``: None if it is lost. ``new``: it has run since the last note of it.

    ``server``: the name of a standby, empty for the primary.
    """

    text: str | None
    role: int
    calls: int
    new: bool = True
    server: str = ""


class Counters(NamedTuple):
    """As long as these stay the same, ``pg_stat_statements`` has every statement.

    ``reset``: in microseconds since 1970 UTC. ``lost``: how often there was no room. ``all_levels``: whether statements
    inside functions are there.
    """

    reset: int
    lost: int
    all_levels: bool


class Seen(NamedTuple):
    """A note of an earlier run: what a role used, or can have used. Names are in lower case.

    ``statements``: their kinds, empty if they may not have used it. ``last``: in microseconds since 1970 UTC.
    """

    role: str
    privilege: str
    schema: str
    object: str
    statements: str
    last: int = 0


class Table(NamedTuple):
    """What the statistics say about a table or view.

    ``sign``: 1 if it was read, or may have been; 2 if it was not read; 3 if it was not even in a plan; 0 for a view.
    ``last``: when it was last read, in microseconds since 1970 UTC; 0 before PostgreSQL 16.
    """

    schema: str
    name: str
    sign: int
    last: int


class Statements(NamedTuple):
    """What one server knows about statements.

    ``name``: of a standby, empty for the primary. ``problem``: why it knows nothing. ``since``: from when on it has all
    statements, in microseconds since 1970 UTC. ``rows``: text, role and calls. ``running``: the same for those that
    have not ended. ``standby``: whether it has standbys. ``subscribers``: owners of subscriptions.
    """

    name: str = ""
    problem: str | None = None
    since: int = 0
    rows: Sequence[tuple[str | None, int, int]] = ()
    running: Sequence[tuple[str | None, int, int]] = ()
    tables: Sequence[Table] = ()
    counters: Counters | None = None
    standby: bool = False
    subscribers: Sequence[int] = ()


class UsageEvidence(NamedTuple):
    """What a database knows about the use of privileges.

    ``problem``: why nothing is known. ``since``: from when on all statements are known, in microseconds since 1970 UTC.
    ``began`` and ``noted``: when the first and the last note was, 0 without notes. ``all_levels``: whether statements
    inside functions are there. ``standby``: whether there are standbys that were not asked. ``subscribers``: owners of
    subscriptions.

    ``uses``: what code uses, by the name of the table or function that it belongs to: with its owner if that needs the
    privileges, whether it can do more than read, and whether only statements that write run it. ``sources``: texts of
    code, by such names, with the owner if they run with its rights, whether their statements may be missing, and
    whether it is a function. ``finders``: functions that find objects by constants, and whether they may read them.

    ``names``: of the objects in each schema. ``related``: tables with their partitions (true) and referenced tables.
    ``counters``: what tells later whether statements got lost, by server. ``stored``: whether there is a snapshot.
    """

    problem: str | None = None
    since: int = 0
    began: int = 0
    noted: int = 0
    statements: tuple[Statement, ...] = ()
    seen: tuple[Seen, ...] = ()
    all_levels: bool = False
    standby: bool = False
    subscribers: frozenset[int] = frozenset()
    uses: tuple[tuple[str, int | None, bool, bool, list[str]], ...] = ()
    sources: tuple[tuple[str, str, int | None, bool, bool], ...] = ()
    finders: Mapping[str, bool] = {}
    names: Mapping[str, list[str]] = {}
    related: tuple[tuple[str, str, bool], ...] = ()
    tables: tuple[Table, ...] = ()
    counters: Mapping[str, Counters] | None = None
    stored: bool = False


def read_statements(connection: Connection, state: Snapshot, name: str = "") -> Statements:
    """Return what a server knows about statements in the database. This takes two round trips.

    ``name``: that of a standby. ``state``: that of the primary.
    """
    database, identifier = state.server.database_oid, state.server.system_identifier
    (row,) = fetch(connection, [(_CONDITIONS, (database, database))])[0]
    recovers, may_identify, finds_age, schema, has_info, readable, track, track_utility, query_id, *more = row
    overridden, standby, subscribers = more
    problem = None
    if recovers != bool(name):
        problem = f"{name} is no standby" if name else "this server is a standby"
    elif name and may_identify and fetch(connection, [(SYSTEM_IDENTIFIER, ())])[0][0][0] != identifier:
        problem = f"{name} belongs to another cluster"
    elif track is None:
        problem = "pg_stat_statements is not in shared_preload_libraries"
    elif schema is None:
        problem = "the database has no extension pg_stat_statements"
    elif not has_info:
        problem = "the extension pg_stat_statements needs an update"
    elif not readable:
        problem = "the admin login may not read pg_stat_statements"
    elif track == "none" or track_utility != "on" or query_id == "off" or overridden:
        problem = "pg_stat_statements does not track everything"
    if problem:
        return Statements(name, problem if not name or name in problem else f"{problem} on {name}")
    last = "(extract(epoch FROM pg_stat_get_lastscan({}.oid)) * 1000000)::int8" if state.server.version >= 16 else "0"
    created = _read_creation_time(connection, state, schema, finds_age=finds_age)
    (times,), rows, running, activity = fetch(
        connection,
        [
            (compose(_TIMES, schema), created),
            (compose(_STATEMENTS, schema), (database,)),
            (_RUNNING, (database,)),
            (_ACTIVITY.format(last=last.format("c"), indexes=f"max({last.format('x')})"), ()),
        ],
    )
    lost, reset, since, counted_since, counts = times
    # Statistics of another time prove nothing.
    proves = counts and (counted_since or 0) <= since
    tables = [
        Table(schema, table, sign if proves else min(sign, 1), max(last or 0, index or 0))
        for schema, table, sign, last, index in activity
    ]
    counters = Counters(reset, lost, track == "all")
    return Statements(name, None, since, rows, running, tables, counters, standby, subscribers)


def _read_creation_time(connection: Connection, state: Snapshot, schema: str, *, finds_age: bool) -> Sequence[Any]:
    """Return a row with the earliest time at which the database is known to have existed, or with None."""
    if finds_age:
        return fetch(connection, [(_CREATED, ())])[0][0]
    if state.server.version >= 17:
        return fetch(connection, [(compose(_FIRST_SEEN, schema), (state.server.database_oid,))])[0][0]
    return (None,)


def read_usage(
    connection: Connection,
    state: Snapshot,
    snapshot: UsageSnapshot | None,
    standbys: Sequence[Statements] | None = None,
) -> UsageEvidence:
    """Return what is known about statements. ``standbys``: what they know, None if they were not asked.

    ``snapshot`` is the recorded usage, if any. This takes three round trips, and 0.5 s at 10,000 tables.
    """
    primary = read_statements(connection, state)
    servers = [primary, *(standbys or ())]
    problem = next((server.problem for server in servers if server.problem), None)
    if problem:
        return UsageEvidence(problem)
    queries: dict[str, Query] = {
        "uses": (_USES, ()),
        "sources": (_SOURCES, ()),
        "finders": (_FINDERS, ()),
        "names": (_NAMES, ()),
        "related": (_RELATED, ()),
    }
    found = dict(zip(queries, fetch(connection, list(queries.values()))))
    counters = {server.name: server.counters for server in servers if server.counters is not None}
    since, lost = max(server.since for server in servers), any(one.lost for one in counters.values())
    recorded = snapshot or UsageSnapshot(seen=(), began=0, recorded_at=0, since=0, counters={}, calls={})
    began, noted_since, noted, calls = recorded.began, recorded.since, recorded.counters, recorded.calls
    clock = to_microseconds(state.server.clock)
    if not began or noted_since > clock:
        # They came with a copy of the database, or from a clock that was wrong.
        began, noted = 0, {}
    then = {name: Counters(*values) for name, values in noted.items()}
    if then and then == counters:
        # Statements can also be removed one by one, which no counter tells.
        keys = {key_of(server.name, text, role) for server in servers for text, role, _calls in server.rows}
        since, lost = (noted_since if calls.keys() <= keys else clock), False
    # After a reset, the calls count anew. A renamed role has no notes.
    counted = {name for name, now in counters.items() if name in then and then[name].reset == now.reset}
    noted_roles = {state.role_oid(row[0]) for row in recorded.seen}

    def is_new(server: str, text: str | None, role: int, number: int) -> bool:
        known = server in counted and (role in noted_roles or role not in state.roles)
        return not known or bool(_CONSTANT.search(text or "")) or calls.get(key_of(server, text, role)) != number

    return UsageEvidence(
        "statements got lost, because pg_stat_statements.max is too low" if lost else None,
        since=since,
        began=began,
        noted=recorded.recorded_at,
        statements=tuple(
            Statement(text, role, number, is_new(server.name, text, role, number), server.name)
            for server in servers
            for text, role, number in (*server.rows, *server.running)
        ),
        seen=tuple(Seen(*row) for row in recorded.seen),
        all_levels=all(one.all_levels for one in counters.values()),
        standby=standbys is None and primary.standby,
        subscribers=frozenset(primary.subscribers),
        uses=tuple(found["uses"]),
        sources=tuple(found["sources"]),
        finders=dict(found["finders"]),
        names=dict(found["names"]),
        related=tuple(found["related"]),
        tables=_join_tables(servers),
        counters=counters,
        stored=snapshot is not None,
    )


def _join_tables(servers: Sequence[Statements]) -> tuple[Table, ...]:
    """Return what the statistics of all servers together say."""
    tables: dict[tuple[str, str], Table] = {}
    for server in servers:
        for table in server.tables:
            other = tables.get(table[:2], table)
            tables[table[:2]] = Table(*table[:2], min(table.sign, other.sign), max(table.last, other.last))
    return tuple(tables.values())


def key_of(server: str, text: str | None, role: int) -> str:
    """Return what stands for a statement of a role in the notes, which have no texts.

    A constant can be a password, and a checksum would tell who guesses right.
    """
    content = b"" if _CONSTANT.search(text or "") else (text or "").encode("utf-8", "surrogateescape")
    return f"{server} {role} {crc32(content):x} {len(content)}".lstrip()
