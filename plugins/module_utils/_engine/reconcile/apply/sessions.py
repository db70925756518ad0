# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Terminate the sessions that a plan names, and those that it may terminate for blocking it."""

from __future__ import annotations

import time
from collections.abc import Callable, Collection, Mapping, Sequence
from contextlib import ExitStack, suppress

from ...common.driver import Connection
from ...common.failure import Cause, Failure
from ...common.findings import INSUFFICIENT_PRIVILEGE, Finding
from ...db.blockers import watch_blockers
from ...db.database import Database
from ...db.exclusive_locks import BLOCKER_POLL, run_with_exclusive_locks
from ...db.sessions import Session, read_sessions, read_transaction_start, terminate_sessions
from ...model.changes import Change, DropOwned, ReassignOwned
from ...model.dependencies import OWNER
from ...model.prediction.owners import index_new_owners
from ...model.snapshot import Snapshot
from ...model.terminations import Termination, find_terminable_blockers
from ...planner.advice.runners import name_superuser

#: Seconds to wait for terminated sessions to exit.
EXIT_TIMEOUT = 5

#: Seconds between two checks of pg_stat_activity.
_POLL_INTERVAL = 0.05


def run_watched(
    db: Database, snapshot: Snapshot, changes: Sequence[Change], database: str | None, run: Callable[[], None]
) -> None:
    """Run a plan's statements for one database, while watching for blockers. See ``watch_blockers``.

    Args:
        db: The connection to that database.
        snapshot: Its state before the plan.
        changes: All changes of the plan.
        database: The ``database`` of the changes that the statements make.
        run: Runs the statements.
    """
    reasons = find_terminable_blockers(changes)
    exclusive = [change for change in changes if change.database == database and change.locks_exclusively]
    if exclusive:
        db = db.with_settings(blocker_poll=BLOCKER_POLL)
    process = snapshot.server.process
    with watch_blockers(db, lambda: process, lambda blocker: reasons.get(blocker.role_oid), db.journal.slots):
        if exclusive:
            run_with_exclusive_locks(db, _list_relations(exclusive, snapshot), run, terminates=bool(reasons))
        else:
            run()


def _list_relations(changes: Sequence[Change], snapshot: Snapshot) -> list[int]:
    """Return the OIDs of the relations that these changes transfer or drop."""
    relations = [oid for catalog, oid in index_new_owners(changes) if catalog == "pg_class"]
    retired = {change.role.oid for change in changes if isinstance(change, (DropOwned, ReassignOwned))}
    for dependency in snapshot.role_dependencies.dependencies:
        if dependency.role in retired and (dependency.deptype, dependency.catalog) == (OWNER, "pg_class"):
            relations += [oid for oid, _column in dependency.objects]
    return relations


def signal_sessions(db: Database, terminations: Mapping[int, Termination]) -> list[Session]:
    """Signal the planned sessions from within an open transaction, and return them."""
    return terminate_sessions(db, _find_sessions(db.connection, terminations))


def read_commit_time(db: Database, terminations: Mapping[int, Termination]) -> int | None:
    """Return the server's time in microseconds, right after a commit. It is None if it is not needed or not known."""
    if db.connection.closed or not any(each.only_in_transaction for each in terminations.values()):
        return None
    with suppress(Failure), db.read_only():
        return read_transaction_start(db.connection)
    return None


def terminate_after_commit(
    db: Database, terminations: Mapping[int, Termination], signaled: Sequence[Session], committed: int | None
) -> list[Session]:
    """Terminate the planned sessions, and wait briefly for them to exit.

    Errors become warnings, because the plan is committed.

    Args:
        db: The managed database, whose connection may have been lost during the commit.
        terminations: The planned terminations, by role OID.
        signaled: Sessions that were signaled before the commit, and are waited for too.
        committed: The result of ``read_commit_time``. A transaction that began later does not have the access.

    Returns:
        The sessions that the admin login was not allowed to terminate.
    """
    if not terminations:
        return []
    try:
        with ExitStack() as stack:
            if db.connection.closed:
                db = stack.enter_context(db.reconnect())
            with db.read_only():
                return _terminate_planned(db, terminations, signaled, committed)
    except Failure as failure:
        names = ", ".join(sorted(termination.role.name for termination in terminations.values()))
        reason = "the connection was lost" if failure.cause is Cause.LOST else failure.message
        db.report(Finding.warning("termination_failed", f"could not terminate the sessions of {names}: {reason}"))
        return []


def _terminate_planned(
    db: Database, terminations: Mapping[int, Termination], signaled: Sequence[Session], committed: int | None
) -> list[Session]:
    def find_remaining(*, only_in_transaction: bool) -> dict[Session, str]:
        selected = {oid: each for oid, each in terminations.items() if each.only_in_transaction == only_in_transaction}
        exiting = {session.process for session in signaled}
        found = _find_sessions(db.connection, selected)
        return {session: reason for session, reason in found.items() if session.process not in exiting}

    # These come first, because a transaction of unknown age counts as one that began before the commit.
    transactions = {
        session: reason
        for session, reason in find_remaining(only_in_transaction=True).items()
        if committed is None or (session.transaction_start or 0) < committed
    }
    signaled = [*signaled, *terminate_sessions(db, transactions)]
    # A login that was accepted just before the commit needs a moment to appear in pg_stat_activity.
    time.sleep(_POLL_INTERVAL)
    sessions = find_remaining(only_in_transaction=False)
    signaled += terminate_sessions(db, sessions)
    wait_for_exit(db, signaled)

    # A transaction that has ended in the meantime no longer has the access.
    survivors = find_survivors(db.connection, {*transactions, *sessions}.difference(signaled))
    return [each for each in survivors if each.in_transaction or not terminations[each.role_oid].only_in_transaction]


def wait_for_exit(db: Database, signaled: Sequence[Session]) -> None:
    """Wait for signaled sessions to exit, and warn about those that still exist after ``EXIT_TIMEOUT``."""
    deadline = time.monotonic() + EXIT_TIMEOUT
    role_oids = [session.role_oid for session in signaled]
    while signaled and time.monotonic() < deadline:
        time.sleep(_POLL_INTERVAL)
        running = {session.process for session in read_sessions(db.connection, role_oids)}
        signaled = [session for session in signaled if session.process in running]
    for session in signaled:
        db.report(
            Finding.warning("session_not_exited", f"{session.description} did not exit within {EXIT_TIMEOUT} seconds")
        )


def find_survivors(connection: Connection, missed: Collection[Session]) -> list[Session]:
    """Return the current state of sessions that were not signaled, unless they or their transactions have ended."""
    if not missed:
        return []
    starts = {session.process: session.transaction_start for session in missed}
    current = read_sessions(connection, [session.role_oid for session in missed])
    return [
        each for each in current if each.process in starts and starts[each.process] in (None, each.transaction_start)
    ]


def report_survivor(session: Session, snapshot: Snapshot) -> Finding:
    """Return the problem for a session that the admin login was not allowed to terminate."""
    message = f"{session.description} could not be terminated, and may still have the revoked access"
    role = snapshot.roles.get(session.role_oid)
    runner = name_superuser(snapshot) if role is not None and role.superuser else "a member of pg_signal_backend"
    hint = f"Run as {runner}: SELECT pg_terminate_backend({session.process})"
    return Finding(message=message, hint=hint, code=INSUFFICIENT_PRIVILEGE)


def _find_sessions(connection: Connection, terminations: Mapping[int, Termination]) -> dict[Session, str]:
    """Return the current sessions that the terminations cover, each with the reason."""
    if not terminations:
        return {}
    reasons = {}
    for session in read_sessions(connection, list(terminations)):
        termination = terminations[session.role_oid]
        if not termination.only_in_transaction:
            reasons[session.in_any_state()] = termination.reason
        elif session.in_transaction:
            reasons[session] = termination.reason
    return reasons
