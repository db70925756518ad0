# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""End the sessions of dropped roles after the commit. Problems are only warnings then."""

from __future__ import annotations

import time
from collections import Counter
from typing import List, Mapping, Optional

from ..catalog.queries import fetch
from ..changes.model import AlterRole, DropRole, Plan, RemoveMember
from ..common.driver import Connection
from ..common.failure import Failure
from ..common.grouping import select
from ..db.transaction import read_only
from ..manifest.options import RunOptions

#: Seconds that sessions have to end. A busy one ends when it next checks for interrupts.
SECONDS = 5

#: Seconds between two queries.
INTERVAL = 0.05

# The roles are gone, so only their OIDs find them. A later query finds a session that began just before the commit.
_END = """
SELECT usesysid::int8, pg_terminate_backend(pid)
FROM pg_stat_activity
WHERE pid <> pg_backend_pid() AND (usesysid = ANY(%s::oid[])
    OR usesysid = ANY(%s::oid[]) AND pid IN (SELECT pid FROM pg_locks WHERE locktype = 'relation'))
"""


def end_sessions(connection: Connection, plan: Plan, options: RunOptions, version: int) -> List[str]:
    """End the sessions of roles that are dropped or whose time is over, and wait a moment until they are gone.

    Return warnings about sessions that remain, or about what kept the run from ending them. This takes one round trip
    if there are no sessions, and none if the retirements do not ask for it.
    """
    roles = {
        change.role.oid: change.role.name
        for change in plan.changes
        if (isinstance(change, DropRole) and change.terminate)
        or (isinstance(change, AlterRole) and change.ends_sessions)
    }
    if version < 16:
        # A session that has set the role keeps it. From 16 on, members with an end cannot do that.
        roles.update(
            (change.member.oid, change.member.name)
            for change in select(plan.changes, RemoveMember)
            if change.ended or change.lent
        )
    # A prepared statement in an open transaction does not notice a REVOKE, so such sessions of borrowers end, too.
    borrowers = {change.member.oid: change.member.name for change in select(plan.changes, RemoveMember) if change.lent}
    names = {**roles, **borrowers}
    if not names:
        return []
    other: Optional[Connection] = None
    try:
        if connection.closed and options.reconnect is not None:
            # It broke during COMMIT.
            connection = other = options.reconnect()
        left = _end(connection, list(roles), list(borrowers), options)
    except Failure as failure:
        why = "the connection was lost" if failure.code == "connection_failed" else failure.message
        return [f"the sessions of {', '.join(sorted(names.values()))} could not be ended: {why}"]
    finally:
        if other is not None:
            other.close()
    return [
        f"{count} session{'s' if count > 1 else ''} of {names[oid]} "
        f"{'have' if count > 1 else 'has'} not ended within {SECONDS} seconds"
        for oid, count in left.items()
    ]


def _end(connection: Connection, roles: List[int], borrowers: List[int], options: RunOptions) -> Mapping[int, int]:
    """Return how many sessions of each role remain."""
    deadline = time.monotonic() + SECONDS
    while True:
        # Each query needs a transaction of its own, in which the server shows the present sessions. It also needs the
        # session role, which may be the one with the right to end them.
        with read_only(connection, options):
            (sessions,) = fetch(connection, [(_END, (roles, borrowers))])
        if not sessions or time.monotonic() > deadline:
            return Counter(oid for oid, _signalled in sessions)
        time.sleep(INTERVAL)
