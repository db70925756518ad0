# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Read the statement and table statistics of one server."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, NamedTuple

from ..common.driver import Connection
from ..common.timestamps import EPOCH, from_microseconds
from ..db.queries import SYSTEM_IDENTIFIER, fetch
from ..model.quoting import compose
from ..model.snapshot import Snapshot
from .model import Counters, ServerStatistics, TableCounters, TableStatistics, TrackedStatement
from .status import Usage

_CONDITIONS = """
SELECT pg_is_in_recovery(), has_function_privilege('pg_control_system()', 'EXECUTE'),
    has_function_privilege('pg_stat_file(text, boolean)', 'EXECUTE'),
    n.nspname, v.info IS NOT NULL,
    has_schema_privilege(n.oid, 'USAGE') AND has_table_privilege(v.view, 'SELECT')
        AND has_table_privilege(v.info, 'SELECT') AND (SELECT bool_and(has_function_privilege(p.oid, 'EXECUTE'))
             FROM pg_proc AS p
             WHERE p.pronamespace = n.oid AND p.proname IN ('pg_stat_statements', 'pg_stat_statements_info')),
    current_setting('pg_stat_statements.track', true), current_setting('pg_stat_statements.track_utility', true),
    current_setting('compute_query_id', true), current_setting('track_counts'),
    (SELECT json_agg(json_build_array(setrole::int8, lower(setting)))
     FROM pg_db_role_setting, unnest(setconfig) AS setting
     WHERE setdatabase IN (0, %s) AND setting ~* '^(pg_stat_statements\\.track|compute_query_id|track_counts)'),
    EXISTS (SELECT FROM pg_settings WHERE name = 'pg_stat_statements.track'
                AND source IN ('user', 'database user', 'client', 'session')),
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
SELECT query, userid::int8, sum(calls)::int8, sum(rows)::int8, {first_seen}, bool_or(toplevel)
FROM {{}}.pg_stat_statements WHERE dbid = %s GROUP BY query, userid
"""

# pg_stat_statements counts a statement only when it finishes. pg_stat_activity truncates long texts, at a character
# boundary. An idle session reports its table activity after at most 10 seconds (PGSTAT_IDLE_INTERVAL).
_SESSIONS = """
SELECT CASE WHEN state = 'idle' OR octet_length(query) < pg_size_bytes(current_setting('track_activity_query_size')) - 4
            THEN query END,
    usesysid::int8, coalesce(state <> 'idle' OR state_change > clock_timestamp() - interval '11 seconds', true)
FROM pg_stat_activity
WHERE datid = %s AND usesysid IS NOT NULL AND pid <> pg_backend_pid()
"""

# The tracking period starts no earlier than the last configuration reload, because the settings may have differed
# before it, and no earlier than the database's creation, because a restored or copied database has no older statements.
_TIMES = """
SELECT i.dealloc, (extract(epoch FROM i.stats_reset) * 1000000)::int8,
    coalesce((extract(epoch FROM d.stats_reset) * 1000000)::int8, 0),
    (extract(epoch FROM greatest(i.stats_reset, d.stats_reset, pg_conf_load_time(), %s)) * 1000000)::int8
FROM {}.pg_stat_statements_info AS i, pg_stat_database AS d
WHERE d.datname = current_database()
"""

# Returns TableStatistics rows, with the counters flattened. A transaction reports its counters only when it ends, but
# holds its locks until then.
_TABLES = """
SELECT c.oid::int8, n.nspname, c.relname, c.relkind::text, i.ordered, l.relation IS NOT NULL,
    coalesce((extract(epoch FROM greatest({last_scan}, i.last_scan)) * 1000000)::int8, 0),
    CASE WHEN pg_stat_get_mod_since_analyze(c.oid) = 0 THEN coalesce((extract(epoch FROM greatest(
        pg_stat_get_last_analyze_time(c.oid), pg_stat_get_last_autoanalyze_time(c.oid))) * 1000000)::int8, 0)
        ELSE 0 END,
    pg_stat_get_numscans(c.oid) + i.scans,
    CASE WHEN c.relkind = 'S' THEN pg_stat_get_blocks_fetched(c.oid) ELSE i.blocks END,
    pg_stat_get_tuples_inserted(c.oid), pg_stat_get_tuples_updated(c.oid), pg_stat_get_tuples_deleted(c.oid),
    pg_stat_get_live_tuples(c.oid)
FROM pg_class AS c JOIN pg_namespace AS n ON n.oid = c.relnamespace
LEFT JOIN (
    SELECT DISTINCT relation FROM pg_locks
    WHERE locktype = 'relation' AND database = %s AND mode <> 'ShareUpdateExclusiveLock' AND pid <> pg_backend_pid()
) AS l ON l.relation = c.oid, LATERAL (
    SELECT coalesce(sum(pg_stat_get_numscans(x.oid)), 0)::int8 AS scans,
        coalesce(sum(pg_stat_get_blocks_fetched(x.oid)), 0)::int8 AS blocks,
        coalesce(bool_or(i.indisvalid AND a.amname = 'btree'), false) AS ordered, max({last_index_scan}) AS last_scan
    FROM pg_index AS i JOIN pg_class AS x ON x.oid = i.indexrelid JOIN pg_am AS a ON a.oid = x.relam
    WHERE i.indrelid = c.oid
) AS i
WHERE c.oid >= 16384 AND c.relkind IN ('r', 'p', 'f', 'v', 'm', 'S') AND c.relpersistence <> 't'
"""

# This is empty unless track_functions is set. Calling a trigger function requires no privilege.
_CALLED_FUNCTIONS = """
SELECT n.nspname, p.proname FROM pg_proc AS p JOIN pg_namespace AS n ON n.oid = p.pronamespace
WHERE p.oid >= 16384 AND pg_stat_get_function_calls(p.oid) > 0 AND p.prorettype <> 'trigger'::regtype
"""

_TRACK = "pg_stat_statements.track"

#: The settings without which evidence is missing, each with the values that turn it off.
_OFF = ("off", "of", "false", "f", "no", "n", "0")
_DISABLING_VALUES = {_TRACK: ("none",), f"{_TRACK}_utility": _OFF, "compute_query_id": _OFF, "track_counts": _OFF}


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
    track_counts: str
    overrides: list[tuple[int, str]] | None
    has_own_track_setting: bool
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
    version = state.server.version
    (created_at,) = _read_creation_time(connection, state, conditions)
    # In this order, activity that ends between two queries is seen by at least one of them, and can be explained.
    queries = [
        (_SESSIONS, (database,)),
        (_compose_tables_query(version), (database,)),
        (_CALLED_FUNCTIONS, ()),
        (_compose_statements_query(version, schema), (database,)),
        (compose(_TIMES, schema), (created_at,)),
    ]
    sessions, tables, functions, completed, times = fetch(connection, queries)
    evictions, reset_at, tables_reset_at, since = times[0]

    statements = []
    for text, role, calls, rows, first_seen, top_level in completed:
        statements.append(TrackedStatement(text, role, calls, rows, from_microseconds(first_seen), standby, top_level))
    return ServerStatistics(
        name=standby,
        limit=_find_limit(conditions, standby),
        untracked_roles=[role for role, setting in conditions.overrides or () if role and _disables_tracking(setting)],
        since=from_microseconds(since),
        # The fallback is merely the time of the first statement.
        created_at=created_at if conditions.can_stat_files and created_at else EPOCH,
        completed=statements,
        sessions=[TrackedStatement(text, role, server=standby) for text, role, _unflushed in sessions],
        unflushed_roles=[role for _text, role, unflushed in sessions if unflushed],
        tables=list(map(_decode_table, tables)),
        called_functions=functions,
        counters=Counters(reset_at, evictions, _tracks_nested(conditions), tables_reset_at),
        has_standbys=conditions.has_standbys,
        subscribers=conditions.subscribers,
    )


def _decode_table(row: Sequence[Any]) -> TableStatistics:
    oid, schema, name, kind, has_btree, locked, last_scan, unchanged_since, *counters = row
    scanned_at = from_microseconds(last_scan)
    analyzed_at = from_microseconds(unchanged_since)
    return TableStatistics(
        oid, schema, name, kind, has_btree, locked, scanned_at, analyzed_at, TableCounters(*counters)
    )


def _find_limit(conditions: _Conditions, standby: str) -> Usage | None:
    """Return the usage of privileges without a recorded use if a setting omits evidence for all roles, or else None."""
    values = (conditions.track, conditions.track_utility, conditions.compute_query_id, conditions.track_counts)
    settings = [f"{name}={value}" for name, value in zip(_DISABLING_VALUES, values)]
    settings += [setting for role, setting in conditions.overrides or () if not role]
    for setting in filter(_disables_tracking, settings):
        name = setting.partition("=")[0]
        place = f' on standby "{standby}"' if standby else ""
        return Usage("tracking_disabled", f"{name} is not {'all' if name == _TRACK else 'on'}{place}")
    return None


def _disables_tracking(setting: str) -> bool:
    name, _equals, value = setting.partition("=")
    return value in _DISABLING_VALUES.get(name, ())


def _tracks_nested(conditions: _Conditions) -> bool:
    """Return whether all roles track nested statements. The admin login's own setting says nothing about the others."""
    is_lowered = any(setting == f"{_TRACK}=top" for _role, setting in conditions.overrides or ())
    return conditions.track == "all" and not is_lowered and not conditions.has_own_track_setting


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
    """Return a problem unless ``pg_stat_statements`` is readable."""
    if conditions.track is None:
        return "pg_stat_statements is not in shared_preload_libraries"
    if not conditions.extension_schema:
        return 'extension "pg_stat_statements" is not installed in the database'
    if not conditions.has_info_view:
        return 'extension "pg_stat_statements" needs an update'
    if not conditions.can_read_statistics:
        return "permission denied for pg_stat_statements"
    return None


def _read_creation_time(connection: Connection, state: Snapshot, conditions: _Conditions) -> Sequence[Any]:
    """Return a row with the earliest time at which the database is known to have existed, or with None."""
    if conditions.can_stat_files:
        return _fetch_row(connection, _CREATED)
    if state.server.version >= 17:
        return _fetch_row(connection, compose(_FIRST_SEEN, conditions.extension_schema), (state.server.database_oid,))
    return (None,)


def _compose_statements_query(version: int, schema: str) -> Any:
    first_seen = "(extract(epoch FROM min(stats_since)) * 1000000)::int8" if version >= 17 else "0"
    return compose(_STATEMENTS.format(first_seen=first_seen), schema)


def _compose_tables_query(version: int) -> str:
    last_scan = "pg_stat_get_lastscan({}.oid)" if version >= 16 else "NULL::timestamptz"
    return _TABLES.format(last_scan=last_scan.format("c"), last_index_scan=last_scan.format("x"))


def _fetch_row(connection: Connection, query: str, parameters: Sequence[Any] = ()) -> Sequence[Any]:
    (rows,) = fetch(connection, [(query, parameters)])
    return rows[0]
