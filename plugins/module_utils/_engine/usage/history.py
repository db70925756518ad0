# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Compare the current statistics with the last snapshot to find the fully observed periods and the new activity."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Mapping, Sequence
from datetime import datetime, timedelta

from ..common.timestamps import EPOCH, from_microseconds
from ..model.records import UsageSnapshot
from ..model.snapshot import Snapshot
from .model import (
    DELETED,
    INSERT_ABORTED,
    INSERTED,
    PLANNED,
    READ,
    UPDATED,
    Counters,
    Coverage,
    RelationKey,
    ServerStatistics,
    TableCounters,
    TableStatistics,
    TrackedStatement,
)
from .statement_text import contains_constant, find_copied_table, find_words, make_statement_key
from .status import Period

#: How long activity during a gap in the evidence keeps a privilege unknown. Monthly jobs have run again by then.
GAP_MEMORY = timedelta(days=35)

#: Every result repeats the periods, so only the latest are kept.
_MAX_PERIODS = 12

#: Table statistics that were reset at most this long before ``pg_stat_statements`` count as equally old.
_SAME_RESET = timedelta(minutes=1)

#: The activity of each relation.
Activity = dict[RelationKey, set[str]]


class History:
    """The last snapshot, to the extent that it can be compared with the current statistics."""

    def __init__(self, snapshot: UsageSnapshot | None, state: Snapshot) -> None:
        self._now = state.server.clock
        self._snapshot = None
        self._counters: dict[str, Counters] = {}
        # A snapshot from the future was taken while the clock was wrong.
        if snapshot is not None and snapshot.local and snapshot.since <= self._now:
            self._snapshot = snapshot
            self._counters = {server: Counters(*values) for server, values in snapshot.counters.items()}

    def find_coverage(self, servers: Sequence[ServerStatistics]) -> Coverage:
        """Return the periods in which all statements on these servers were observed."""
        evicted = any(map(self._has_new_evictions, servers))
        since = max(server.since for server in servers)
        snapshot = self._snapshot
        if snapshot is None:
            return Coverage(None if evicted else since)

        closed = [Period(*map(from_microseconds, period)) for period in snapshot.periods]
        if self._counters == {server.name: server.counters for server in servers}:
            if not _lacks_statements(snapshot, servers):
                return Coverage(snapshot.since, tuple(closed))
            since = self._now
        if snapshot.since < snapshot.recorded_at:
            closed.append(Period(snapshot.since, snapshot.recorded_at))
        return Coverage(None if evicted else max(since, snapshot.recorded_at), tuple(closed[-_MAX_PERIODS:]))

    def classify(self, statement: TrackedStatement, server: ServerStatistics) -> TrackedStatement:
        """Return a statement with the fields ``new`` and ``counted`` set."""
        reset_at = from_microseconds(server.counters.tables_reset_at)
        first_seen = max(statement.first_seen, from_microseconds(server.counters.reset_at))
        recorded = self._counters.get(server.name)
        is_known_reset = recorded is not None and recorded.tables_reset_at == server.counters.tables_reset_at
        counted = not statement.calls or is_known_reset or reset_at <= first_seen or reset_at < self._now - GAP_MEMORY
        return statement._replace(new=self._is_new(statement, server), counted=counted)

    def find_activity(self, servers: Sequence[ServerStatistics]) -> tuple[Activity, Activity]:
        """Return the possible and the certain activity since the snapshot, or else since the statements were reset."""
        possible: Activity = defaultdict(set)
        certain: Activity = defaultdict(set)
        for server in servers:
            baseline = self._get_baseline(server)
            start = from_microseconds(server.counters.reset_at)
            counted_since = max(server.created_at, from_microseconds(server.counters.tables_reset_at))
            is_recent = counted_since >= start - _SAME_RESET or _was_partly_reset(server)
            copies = self._count_copies(server, since_snapshot=baseline is not None)
            for table in server.tables:
                key = (table.schema, table.name)
                if baseline is None and not is_recent:
                    activity, recent = _interpret_old_counters(table, start)
                else:
                    before = TableCounters(*(baseline or {}).get(str(table.oid), ()))
                    activity, recent = _interpret_change(table, before, copies[key])
                if EPOCH < table.last_scan < start:
                    recent.discard(READ)
                if table.locked:
                    activity |= {PLANNED, READ}
                    recent.add(READ)
                possible[key] |= activity
                certain[key] |= recent
        return possible, certain

    def _count_copies(self, server: ServerStatistics, *, since_snapshot: bool) -> Counter[RelationKey]:
        """Count the scans by COPY in the table counters. Otherwise, pg_dump would make all tables look read."""
        recorded = self._snapshot.calls if self._snapshot and since_snapshot else {}
        tables_reset_at = from_microseconds(server.counters.tables_reset_at)
        reset_at = from_microseconds(server.counters.reset_at)
        copies: Counter[RelationKey] = Counter()
        for statement in server.completed:
            table = find_copied_table(statement.text or "")
            is_counted = since_snapshot or tables_reset_at <= max(statement.first_seen, reset_at)
            if table is not None and is_counted and not contains_constant(statement.text):
                key = make_statement_key(statement.server, statement.text, statement.role)
                copies[table] += max(0, statement.calls - recorded.get(key, 0))
        return copies

    def _has_new_evictions(self, server: ServerStatistics) -> bool:
        recorded = self._counters.get(server.name)
        if recorded is None or recorded.reset_at != server.counters.reset_at:
            return server.counters.evictions > 0
        return server.counters.evictions != recorded.evictions

    def _is_new(self, statement: TrackedStatement, server: ServerStatistics) -> bool:
        recorded = self._counters.get(server.name)
        if self._snapshot is None or recorded is None or recorded.reset_at != server.counters.reset_at:
            # A reset restarts the call counts.
            return True
        if statement.first_seen > self._snapshot.recorded_at or contains_constant(statement.text):
            # The former was evicted and has run again. A role's statements with constants share one key.
            return True
        key = make_statement_key(statement.server, statement.text, statement.role)
        return self._snapshot.calls.get(key) != statement.calls

    def _get_baseline(self, server: ServerStatistics) -> Mapping[str, Sequence[int]] | None:
        """Return the table counters of the snapshot by OID, unless they were reset since."""
        recorded = self._counters.get(server.name)
        if self._snapshot is None or recorded is None or recorded.tables_reset_at != server.counters.tables_reset_at:
            return None
        return self._snapshot.tables.get(server.name)


def _lacks_statements(snapshot: UsageSnapshot, servers: Sequence[ServerStatistics]) -> bool:
    """Return whether statements were removed individually since a snapshot, which no counter reveals."""
    present = set()
    for server in servers:
        for statement in server.completed:
            present.add(make_statement_key(statement.server, statement.text, statement.role))
    return not snapshot.calls.keys() <= present


def _was_partly_reset(server: ServerStatistics) -> bool:
    """Return whether the statements of a single role or query may have been removed."""
    for statement in server.completed:
        text = statement.text or ""
        if "_reset" in text.lower() and "pg_stat_statements_reset" in find_words(text) and "$" in text:
            return True
    return False


def _interpret_change(table: TableStatistics, before: TableCounters, copies: int) -> tuple[set[str], set[str]]:
    """Return the possible and the certain activity since the counters had earlier values, apart from some scans."""
    change = TableCounters(*(now - earlier for now, earlier in zip(table.counters, before)))
    if min(change._replace(live=0)) < 0:
        # A crash discards the counters without recording a reset.
        change = table.counters
    certain = _list_writes(change)
    # More copies than scans mean that the statements were about another table of this name.
    if change.scans and change.scans != copies:
        certain.add(READ)
    possible = certain | _list_aborted_inserts(change)
    if READ in certain or change.blocks:
        possible |= {PLANNED, READ}
    if table.counters.blocks:
        # A session reads an index's metapage only once, so the absence of a change does not rule out planning.
        possible.add(PLANNED)
    return possible, certain


def _interpret_old_counters(table: TableStatistics, start: datetime) -> tuple[set[str], set[str]]:
    """Return the possible and the certain activity in a period that began after the counters were reset."""
    counters = table.counters
    possible = _list_aborted_inserts(counters)
    if not EPOCH < table.unchanged_since < start:
        possible |= _list_writes(counters)
    if counters.scans or counters.blocks:
        possible.add(PLANNED)
    if table.last_scan >= start:
        return possible | {READ}, {READ}
    if (counters.scans and table.last_scan == EPOCH) or (counters.blocks and table.kind == "S"):
        return possible | {READ}, set()
    if table.last_scan > EPOCH:
        # These commands scan the table, except for INSERT ... ON CONFLICT, which scans an index.
        possible -= {UPDATED, DELETED}
    return possible, set()


def _list_writes(counters: TableCounters) -> set[str]:
    counts = {INSERTED: counters.inserted, UPDATED: counters.updated, DELETED: counters.deleted}
    return {activity for activity, count in counts.items() if count}


def _list_aborted_inserts(counters: TableCounters) -> set[str]:
    # An aborted delete would offset an aborted insert.
    if counters.inserted and (counters.deleted or counters.live != counters.inserted):
        return {INSERT_ABORTED}
    return set()
