# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Look up which privileges are used, and note it, because the server forgets it at some time."""

from __future__ import annotations

from typing import Dict, List, Tuple

from ..catalog.cluster import read_cluster
from ..catalog.quoting import to_text
from ..catalog.state import State
from ..catalog.usage import COMPLETE, Seen, Statements, Usage, read_statements, read_usage
from ..common.driver import Connection
from ..common.failure import Failure
from ..common.records import replace
from ..db.commit import commit
from ..db.send import send
from ..db.transaction import begin, ending, read_only, take_turn
from ..manifest.options import RunOptions
from ..report.usage import UsageReport
from ..sql.usage_notes import create_tables, write_notes


def look_up_usage(connection: Connection, state: State, options: RunOptions) -> Usage:
    """Return what is known about statements, also from the standbys that the options name. Raises Failure."""
    if options.standbys is None or options.connect_standby is None:
        return read_usage(connection, state)
    found: List[Statements] = []
    for address in options.standbys:
        try:
            with options.connect_standby(address) as other, read_only(other, options):
                found.append(read_statements(other, state, address))
        except Failure as failure:
            found.append(Statements(address, f"{address} cannot be asked: {failure.message}"))
    return read_usage(connection, state, found)


def note_usage(connection: Connection, options: RunOptions) -> int:
    """Write the notes in a transaction of their own, or in check mode find out whether that works.

    Return since when all statements are known, in microseconds since 1970 UTC. Raises Failure.
    """
    with ending(connection):
        if begin(connection, replace(options, rehearse=False)):
            take_turn(connection, options)
        state = read_cluster(connection, [])
        usage = look_up_usage(connection, state, options)
        clock = int(state.server.clock or 0)
        if usage.counters is None or usage.foreign:
            reason = usage.foreign or usage.problem
            raise Failure("not_supported", f"The use of privileges cannot be noted: {reason}")
        # If statements got lost, all are known from now on, as long as no others do.
        since = clock if usage.problem else usage.since
        if options.check_mode:
            return since
        known = {row[:4]: row.statements for row in usage.seen}
        seen: Dict[Tuple[str, ...], Seen] = {}
        for row in UsageReport(usage, state).list_seen():
            kinds = {*row.statements.split(", "), *known.get(row[:4], "").split(", ")} - {""}
            seen[row[:4]] = row._replace(statements=", ".join(sorted(kinds)))
        statements = [] if usage.stored == COMPLETE else create_tables(schema=not usage.stored)
        statements += write_notes(seen.values(), usage, state.server.system_identifier, since, clock)
        send(connection, [to_text(statement) for statement in statements])
        commit(connection, options, changed=True)
    return since
