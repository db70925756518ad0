# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Look up which privileges are used, and plan a snapshot, because the server's statistics do not last."""

from __future__ import annotations

from ..common.driver import Connection
from ..common.failure import Failure
from ..common.timestamps import to_microseconds
from ..db.transaction import read_only
from ..model.options import RunOptions
from ..model.records import StoreStatus, UsageSnapshot
from ..model.snapshot import Snapshot
from ..model.state_changes import RecordUsage
from ..store.store import Store
from .evidence import Seen, Statements, UsageEvidence, key_of, read_statements, read_usage
from .report import UsageReport


def look_up_usage(
    connection: Connection, store: Store, status: StoreStatus, state: Snapshot, options: RunOptions
) -> UsageEvidence:
    """Return the usage evidence from the primary, the standbys and earlier snapshots. Raises Failure."""
    if status.read_problem is not None and status.reachable:
        # Without the snapshots, a privilege that is in use could look unused.
        return UsageEvidence(status.read_problem.message)
    snapshot = store.read_usage() if status.exists else None
    if options.standbys is None or options.connect_standby is None:
        return read_usage(connection, state, snapshot)
    found: list[Statements] = []
    for address in options.standbys:
        try:
            with options.connect_standby(address) as other, read_only(other, options):
                found.append(read_statements(other, state, address))
        except Failure as failure:
            found.append(Statements(address, f"{address} cannot be asked: {failure.message}"))
    return read_usage(connection, state, snapshot, found)


def plan_snapshot(usage: UsageEvidence, state: Snapshot) -> RecordUsage:
    """Return the change that records the usage. Raises Failure if the server has no statement statistics."""
    if usage.counters is None:
        raise Failure("not_supported", f"could not take a usage snapshot: {usage.problem}")
    clock = to_microseconds(state.server.clock)
    # After lost statements, the tracking period starts again.
    since = clock if usage.problem else usage.since
    known = {row[:4]: row.statements for row in usage.seen}
    seen: dict[tuple[str, ...], Seen] = {}
    for row in UsageReport(usage, state).list_seen():
        kinds = {*row.statements.split(", "), *known.get(row[:4], "").split(", ")} - {""}
        seen[row[:4]] = row._replace(statements=", ".join(sorted(kinds)))
    calls = {key_of(row.server, row.text, row.role): row.calls for row in usage.statements if row.calls}
    return RecordUsage(UsageSnapshot(list(seen.values()), usage.began or since, clock, since, usage.counters, calls))
