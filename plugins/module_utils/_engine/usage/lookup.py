# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Look up privilege usage on the primary and its standbys, and plan usage snapshots."""

from __future__ import annotations

from ..common.failure import Failure
from ..db.database import Database
from ..model.records import StoreStatus
from ..model.snapshot import Snapshot
from ..model.state_changes import RecordUsage
from ..store.store import Store
from .evidence import read_usage
from .model import ServerStatistics, UsageEvidence
from .snapshots import build_snapshot
from .statistics import read_statistics


def look_up_usage(db: Database, store: Store, status: StoreStatus, state: Snapshot) -> UsageEvidence:
    """Return the usage evidence from the primary, the standbys and earlier snapshots.

    Raises:
        Failure: The state store became unusable.
    """
    if status.read_problem is not None and status.reachable:
        # Without the snapshots, a privilege that is in use could look unused.
        return UsageEvidence(status.read_problem.message)
    snapshot = None
    if status.exists:
        snapshot = store.read_usage()
    if db.settings.standbys is None:
        return read_usage(db.connection, state, snapshot)

    statistics: list[ServerStatistics] = []
    for address in db.settings.standbys:
        try:
            with db.connect_to_standby(address) as standby, standby.read_only():
                statistics.append(read_statistics(standby.connection, state, address))
        except Failure as failure:
            statistics.append(ServerStatistics(address, f'could not query standby "{address}": {failure.message}'))
    return read_usage(db.connection, state, snapshot, statistics)


def plan_snapshot(usage: UsageEvidence, state: Snapshot) -> RecordUsage:
    """Return the change that records a usage snapshot in the state store.

    Raises:
        Failure: The statement statistics could not be read, or a setting disables them.
    """
    problem = usage.limit.detail if usage.limit else usage.problem
    if problem is not None:
        raise Failure("not_supported", f"could not take a usage snapshot: {problem}")
    return RecordUsage(build_snapshot(usage, state), after_eviction=usage.coverage.since is None)
