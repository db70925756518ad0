# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Read the statement and table statistics of one server."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, NamedTuple

from ..common.driver import Connection
from ..common.timestamps import from_microseconds
from ..db.queries import SYSTEM_IDENTIFIER, fetch
from ..model.quoting import compose
from ..model.snapshot import Snapshot
from .model import POSSIBLY_SCANNED, Counters, ServerStatistics, Statement, TableActivity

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
-- Another role may have created an object with that name, whose code would run with the admin login's privileges.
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

# The fallback for logins that cannot call pg_stat_file().
_FIRST_SEEN = "SELECT min(stats_since) FROM {}.pg_stat_statements WHERE dbid = %s"

_STATEMENTS = """
SELECT query, userid::int8, sum(calls)::int8 FROM {}.pg_stat_statements WHERE dbid = %s GROUP BY query, userid
"""

# pg_stat_statements counts a statement only when it finishes. pg_stat_activity truncates long texts.
_RUNNING = """
SELECT CASE WHEN octet_length(query) < pg_size_bytes(current_setting('track_activity_query_size')) - 1 THEN query END,
    usesysid::int8, 0
FROM pg_stat_activity
WHERE datid = %s AND usesysid IS NOT NULL AND state IS DISTINCT FROM 'idle' AND pid <> pg_backend_pid()
"""

# The tracking period starts no earlier than the last configuration reload, because the settings may have differed
# before it, and no earlier than the database's creation, because a restored or copied database has no older statements.
_TIMES = """
SELECT dealloc, (extract(epoch FROM stats_reset) * 1000000)::int8,
    (extract(epoch FROM greatest(stats_reset, pg_conf_load_time(), %s)) * 1000000)::int8,
    (SELECT (extract(epoch FROM stats_reset) * 1000000)::int8 FROM pg_stat_database WHERE datname = current_database()),
    current_setting('track_counts')::bool
FROM {}.pg_stat_statements_info
"""

# The third column is TableActivity.level. The planner reads the metapage of each valid B-tree index of a table, so a
# table whose indexes were never read was not part of any query plan. A transaction reports its counters only when it
# ends, but holds its locks until then.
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


class _Conditions(NamedTuple):
    """The row that ``_CONDITIONS`` returns. The settings are None if ``pg_stat_statements`` is not loaded."""

    in_recovery: bool
    can_read_system_identifier: bool
    can_stat_files: bool
    extension_schema: str
    has_info_view: bool
    can_read_statistics: bool
    track: str | None
    track_utility: str | None
    compute_query_id: str | None
    settings_overridden: bool
    has_standbys: bool
    subscribers: list[int]


def read_statistics(connection: Connection, state: Snapshot, standby: str = "") -> ServerStatistics:
    """Return a server's statistics about the statements in the database. This takes two to four round trips.

    Args:
        connection: A connection to the server.
        state: A snapshot of the primary.
        standby: The server's address if it is expected to be a standby.
    """
    database = state.server.database_oid
    conditions = _Conditions(*_fetch_row(connection, _CONDITIONS, (database, database)))
    problem = _check_identity(connection, state, conditions, standby)
    if problem is not None:
        return ServerStatistics(standby, problem)
    problem = _check_tracking(conditions)
    if problem is not None:
        return ServerStatistics(standby, f'{problem} on standby "{standby}"' if standby else problem)

    schema = conditions.extension_schema
    queries = [
        (compose(_TIMES, schema), _read_creation_time(connection, state, conditions)),
        (compose(_STATEMENTS, schema), (database,)),
        (_RUNNING, (database,)),
        (_compose_activity_query(state.server.version), ()),
    ]
    times, completed, running, activity = fetch(connection, queries)
    evictions, reset_at, since, table_counters_reset_at, track_counts = times[0]

    # Table statistics prove nothing unless they cover the whole tracking period.
    conclusive = track_counts and (table_counters_reset_at or 0) <= since
    tables = []
    for table_schema, name, level, last_table_scan, last_index_scan in activity:
        if not conclusive:
            level = min(level, POSSIBLY_SCANNED)
        last_scan = from_microseconds(max(last_table_scan or 0, last_index_scan or 0))
        tables.append(TableActivity(table_schema, name, level, last_scan))
    return ServerStatistics(
        name=standby,
        since=from_microseconds(since),
        completed=[Statement(text, role, calls, server=standby) for text, role, calls in completed],
        running=[Statement(text, role, calls, server=standby) for text, role, calls in running],
        tables=tables,
        counters=Counters(reset_at, evictions, tracks_nested=conditions.track == "all"),
        has_standbys=conditions.has_standbys,
        subscribers=conditions.subscribers,
    )


def _check_identity(connection: Connection, state: Snapshot, conditions: _Conditions, standby: str) -> str | None:
    """Return a problem unless the server is the primary or one of its standbys, as expected."""
    if not standby:
        return "this server is a standby" if conditions.in_recovery else None
    if not conditions.in_recovery:
        return f'server "{standby}" is not a standby'
    if conditions.can_read_system_identifier:
        system_identifier = _fetch_row(connection, SYSTEM_IDENTIFIER)[0]
        if system_identifier != state.server.system_identifier:
            return f'standby "{standby}" belongs to another cluster'
    return None


def _check_tracking(conditions: _Conditions) -> str | None:
    """Return a problem unless ``pg_stat_statements`` is readable and tracks all statements."""
    if conditions.track is None:
        return "pg_stat_statements is not in shared_preload_libraries"
    if not conditions.extension_schema:
        return 'extension "pg_stat_statements" is not installed in the database'
    if not conditions.has_info_view:
        return 'extension "pg_stat_statements" needs an update'
    if not conditions.can_read_statistics:
        return "permission denied for pg_stat_statements"
    disabled = conditions.track == "none" or conditions.compute_query_id == "off"
    if disabled or conditions.track_utility != "on" or conditions.settings_overridden:
        return "pg_stat_statements does not track all statements"
    return None


def _read_creation_time(connection: Connection, state: Snapshot, conditions: _Conditions) -> Sequence[Any]:
    """Return a row with the earliest time at which the database is known to have existed, or with None."""
    if conditions.can_stat_files:
        return _fetch_row(connection, _CREATED)
    if state.server.version >= 17:
        return _fetch_row(connection, compose(_FIRST_SEEN, conditions.extension_schema), (state.server.database_oid,))
    return (None,)


def _compose_activity_query(version: int) -> str:
    last_scan = "0"
    if version >= 16:
        last_scan = "(extract(epoch FROM pg_stat_get_lastscan({}.oid)) * 1000000)::int8"
    return _ACTIVITY.format(last=last_scan.format("c"), indexes=f"max({last_scan.format('x')})")


def _fetch_row(connection: Connection, query: str, parameters: Sequence[Any] = ()) -> Sequence[Any]:
    (rows,) = fetch(connection, [(query, parameters)])
    return rows[0]
