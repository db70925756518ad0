# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Terminate the sessions that a plan names, and those that it may terminate for blocking it."""

from __future__ import annotations

import time
from collections.abc import Mapping, Sequence
from contextlib import AbstractContextManager, ExitStack

from ..common.driver import Connection
from ..common.failure import Failure
from ..db.blockers import watch_blockers
from ..db.sessions import Session, read_sessions, terminate_sessions
from ..db.transaction import read_only
from ..model.changes import Change
from ..model.options import RunOptions
from ..model.snapshot import Server
from ..model.terminations import Termination, find_terminable_blockers

#: Seconds to wait for terminated sessions to exit, and between two checks.
SECONDS, INTERVAL = 5, 0.05


def watch_plan(
    connection: Connection, server: Server, changes: Sequence[Change], options: RunOptions
) -> AbstractContextManager[None]:
    """Return the context in which the statements for ``changes`` run. See ``watch_blockers``."""
    reasons = find_terminable_blockers(changes)
    database = connection.info.dbname
    return watch_blockers(database, server.process, options, lambda blocker: reasons.get(blocker.role_oid))


def signal_sessions(
    connection: Connection, terminations: Mapping[int, Termination], options: RunOptions
) -> list[Session]:
    """Signal the planned sessions from within an open transaction, and return them."""
    return terminate_sessions(connection, _find_sessions(connection, terminations), options)


def _find_sessions(connection: Connection, terminations: Mapping[int, Termination]) -> dict[Session, str]:
    if not terminations:
        return {}
    reasons = {}
    for session in read_sessions(connection, list(terminations)):
        termination = terminations[session.role_oid]
        if session.in_transaction or not termination.only_in_transaction:
            reasons[session] = termination.reason
    return reasons


def terminate_after_commit(
    connection: Connection, terminations: Mapping[int, Termination], signaled: list[Session], options: RunOptions
) -> list[Session]:
    """Terminate the planned sessions and wait briefly for them to exit, along with those already ``signaled``.

    Problems become warnings, because the plan is committed.

    Returns:
        The sessions that the admin login was not allowed to terminate.
    """
    if not terminations:
        return []
    try:
        with ExitStack() as stack:
            if connection.closed and options.reconnect is not None:
                connection = stack.enter_context(options.reconnect())
            # A login that was accepted just before the commit needs a moment to appear in pg_stat_activity.
            time.sleep(INTERVAL)
            with read_only(connection, options):
                planned = _find_sessions(connection, terminations)
                signaled = [*signaled, *terminate_sessions(connection, planned, options)]
                remaining = _wait_for_exit(connection, signaled)
                unsignaled = {session.process for session in planned} - {session.process for session in signaled}
                refused = [
                    session for session in _find_sessions(connection, terminations) if session.process in unsignaled
                ]
    except Failure as failure:
        names = ", ".join(sorted(termination.role.name for termination in terminations.values()))
        reason = "the connection was lost" if failure.code == "connection_failed" else failure.message
        options.warn(f"could not terminate the sessions of {names}: {reason}")
        return []
    for session in remaining:
        options.warn(f"{session.description} did not exit within {SECONDS} seconds")
    return refused


def _wait_for_exit(connection: Connection, sessions: list[Session]) -> list[Session]:
    """Return the sessions that still exist after ``SECONDS``."""
    deadline = time.monotonic() + SECONDS
    role_oids = [session.role_oid for session in sessions]
    while sessions and time.monotonic() < deadline:
        time.sleep(INTERVAL)
        running = {session.process for session in read_sessions(connection, role_oids)}
        sessions = [session for session in sessions if session.process in running]
    return sessions
