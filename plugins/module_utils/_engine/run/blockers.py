# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Find the sessions that the plan's statements wait for, and end those that must not hold up the run.

A server can name them only while a statement waits, so a second connection asks.
"""

from __future__ import annotations

import threading
from contextlib import contextmanager, suppress
from typing import Iterable, Iterator, List, Sequence, Set

from ..catalog.lock_waits import Blocker, end_session, read_blockers
from ..catalog.state import Server
from ..changes.model import AlterRole, Change, DropOwned, DropRole, ReassignOwned, RemoveMember, Revoke, SetPassword
from ..common.driver import Connection
from ..common.failure import Failure
from ..db.transaction import read_only
from ..manifest.options import RunOptions

#: Seconds before the second connection is opened, and between two queries. A statement waits STATEMENT_LOCK_TIMEOUT.
FIRST, INTERVAL = 1.0, 0.5

#: Seconds that the run waits at the end until the second connection has ended a session.
JOIN = 5.0


def _find_losers(changes: Iterable[Change]) -> List[int]:
    """Return the OIDs of the roles that lose something by the changes, or get another password."""
    losers: Set[int] = set()
    for change in changes:
        if isinstance(change, Revoke):
            losers.add(change.grantee.oid)
        elif isinstance(change, RemoveMember):
            losers.add(change.member.oid)
        elif isinstance(change, AlterRole):
            if False in change.attributes.values():
                losers.add(change.role.oid)
        elif isinstance(change, (SetPassword, ReassignOwned, DropOwned, DropRole)):
            losers.add(change.role.oid)
    return sorted(losers)


@contextmanager
def unblocked(connection: Connection, server: Server, changes: Iterable[Change], options: RunOptions) -> Iterator[None]:
    """Run the statements of the changes while a second connection looks for sessions that block them.

    A session that keeps blocking them is ended if its role loses something by the changes, also through a membership,
    or could do no run in this database. Otherwise such a role could keep what it has. A lock timeout names the others.
    """
    losers = _find_losers(changes)
    done = threading.Event()
    blockers: List[Blocker] = []
    ended: List[str] = []

    def watch() -> None:
        if done.wait(FIRST) or options.connect_to is None:
            return
        # Nothing is lost if the login cannot connect a second time or cannot end a session.
        with suppress(Failure), options.connect_to(connection.info.dbname) as other:
            before: Set[int] = set()
            while not done.wait(INTERVAL):
                with read_only(other, options):
                    current = read_blockers(other, server.process, server.clock or 0, losers)
                    blockers[:] = current or blockers
                    for blocker in current:
                        if blocker.ends and blocker.process in before and not done.is_set():
                            end_session(other, blocker.process)
                            ended.append(blocker.text)
                    before = {blocker.process for blocker in current}

    watcher = threading.Thread(target=watch, daemon=True)
    watcher.start()
    try:
        yield
    except Failure as failure:
        raise _with_blockers(failure, blockers) if failure.code == "lock_timeout" else failure from None
    finally:
        done.set()
        if blockers:
            watcher.join(JOIN)
        for text in ended:
            options.warn(f"{text} blocked the plan, so the run ended it")


def _with_blockers(failure: Failure, blockers: Sequence[Blocker]) -> Failure:
    """Return a lock timeout that names the sessions in the way."""
    if not blockers:
        return failure
    names = "; ".join(blocker.text for blocker in blockers)
    remedies = "; ".join(blocker.remedy for blocker in blockers if blocker.remedy)
    named = failure.with_message(f"{failure.message}. In the way: {names}")
    return named.with_hint(f"Run again when they are done, or end them: {remedies}") if remedies else named
