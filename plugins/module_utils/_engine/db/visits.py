# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Visit several databases at the same time, with the same results as if they had been visited in order."""

from __future__ import annotations

import time
from collections import deque
from collections.abc import Callable, Mapping, Sequence
from contextlib import AbstractContextManager, suppress
from dataclasses import replace
from functools import partial
from typing import Any, Generic, TypeVar

from ..common.driver import Connection
from ..common.failure import Cause, Failure
from .background import Background
from .batch import get_channel
from .capacity import Slots
from .database import Database
from .errors import errors_as_failures
from .journal import Journal
from .signals import Interrupted

#: The most databases that a task visits at a time, directly and behind a pooler.
_MAX_VISITS, _MAX_POOLED_VISITS = 24, 4

#: The seconds after which the server has released the slot of a closed connection.
_SLOT_DELAY = 0.5

#: How often the main thread looks for a signal and updates the progress report, in seconds.
_POLL_INTERVAL = 0.05

#: How long a signal waits for the visits that have not begun to commit, in seconds. They can only roll back.
_GRACE = 2

_QUERY_CANCELED = "57014"

_Value = TypeVar("_Value")


class Visit(Generic[_Value]):
    """One call of a function in a database, in a thread of its own.

    Args:
        journal: The task's journal.
        connect: Connects to the database with a journal.
        function: Its ``Database`` is closed afterward, and has the visit's journal.
        writes: Whether the function commits. It must not resume signals after its commit.
        first_attempt: Called instead of the function, for which it can ask by returning None. That then gets a new
            connection, once all other visits have begun.

    Attributes:
        journal: The findings and scripts of the call.
        result: The value or failure. It is None if the visit has not taken place, or a signal has rolled it back.
        is_postponed: Whether the first attempt has asked for the function.
    """

    def __init__(
        self,
        journal: Journal,
        connect: Callable[[Journal], AbstractContextManager[Database]],
        function: Callable[[Database], _Value],
        *,
        writes: bool = False,
        first_attempt: Callable[[Database], _Value | None] | None = None,
    ) -> None:
        self.journal = journal.fork()
        self.result: _Value | Failure | None = None
        self.is_postponed = False
        self._first_attempt = first_attempt
        self._connect = connect
        self._function = function
        self._writes = writes
        self._has_begun = False
        self._canceler: Any = None

    @property
    def has_no_connection(self) -> bool:
        """Whether it has failed for want of a connection, and could safely be repeated."""
        # A writing session may have been terminated on purpose.
        return isinstance(self.result, Failure) and self.result.may_reconnect and not (self._writes and self._has_begun)

    @property
    def has_timed_out(self) -> bool:
        """Whether its login or its wait in a pooler has timed out."""
        return isinstance(self.result, Failure) and self.result.cause is Cause.TIMED_OUT

    @property
    def was_refused(self) -> bool:
        """Whether it has failed in a way that a connection limit can cause, which libpq does not reveal."""
        return self.has_no_connection and not self.has_timed_out

    @property
    def may_succeed_alone(self) -> bool:
        """Whether the others can have made it fail. Verifying the work of event triggers takes a second connection."""
        is_unverified = isinstance(self.result, Failure) and self.result.code == "not_converged"
        return self.was_refused or is_unverified

    @property
    def is_connected(self) -> bool:
        """Whether the function is running."""
        return self._canceler is not None

    def perform(self, on_finished: Callable[[], None]) -> None:
        """Connect, set ``result``, call ``on_finished`` once, and disconnect."""
        self.result = None
        self._has_begun = False
        attempt = self._function if self.is_postponed or self._first_attempt is None else self._first_attempt
        is_finished = False
        try:
            with errors_as_failures(), self._connect(self.journal) as db:
                self._canceler = db.connection.pgconn.get_cancel()
                try:
                    self.journal.signals.resume()
                    self.result = attempt(db)
                finally:
                    self._has_begun = db.has_begun
                    self._canceler = None
                self.is_postponed |= self.result is None
                is_finished = True
                on_finished()
        except Failure as failure:
            if not is_finished:
                self.result = None if self._is_interruption(failure) else failure
                on_finished()

    def _is_interruption(self, failure: Failure) -> bool:
        """Return whether a signal explains the failure. A commit with an unknown outcome has a code of its own."""
        signal = self.journal.signals.failure
        return signal is not None and (failure.sqlstate == _QUERY_CANCELED or failure.cause is not None)

    def cancel(self) -> None:
        """After a signal, cancel the running statement, unless that could be the COMMIT."""
        canceler = self._canceler
        if canceler is not None and not self.journal.signals.are_deferred:
            Background(canceler.cancel)


def make_slots(leader: Database) -> Slots:
    """Return a quarter of the free connection slots, but at least those for one visit and its observer.

    A pooler has limits of its own, which the server does not know.
    """
    channel = get_channel(leader.connection)
    if channel.is_pooled:
        return Slots(_MAX_POOLED_VISITS)
    total = max(channel.free_slots // 4, 2)
    return Slots(min(total - 1, _MAX_VISITS), total)


def read_in_each(
    leader: Database, names: Sequence[str], function: Callable[[Connection], _Value]
) -> dict[str, _Value | Failure]:
    """Call a function in a read-only transaction in each database, and return its values or failures in that order.

    Raises:
        Interrupted: A signal has arrived.
    """

    def connect(name: str, journal: Journal) -> Database:
        journal.enter_database(name, "inspect")
        return replace(leader, journal=journal).connect_to(name)

    def read(db: Database) -> _Value:
        with db.read_only():
            return function(db.connection)

    visits = [Visit(leader.journal, partial(connect, name), read) for name in names]
    try:
        return dict(zip(names, read_databases(leader, visits)))
    except Failure as failure:
        return {name: failure if visit.result is None else visit.result for name, visit in zip(names, visits)}


def read_databases(leader: Database, visits: Sequence[Visit[_Value]]) -> list[_Value | Failure]:
    """Perform visits that write nothing, and return their values or failures in the same order.

    The journal of ``leader`` receives their findings and scripts in that order too. See ``run_visits`` for details.

    Raises:
        Failure: The server is no longer reachable.
        Interrupted: A signal has arrived.
    """
    journal = leader.journal
    try:
        run_visits(journal, leader, visits, make_slots(leader))
    finally:
        journal.signals.resume()
    for visit in visits:
        journal.merge(visit.journal)
    return [visit.result for visit in visits if visit.result is not None]


def run_visits(journal: Journal, leader: Database, visits: Sequence[Visit[Any]], slots: Slots) -> None:
    """Perform the visits, of which a connection limit only lowers the number that run at a time.

    Signals are deferred from here on, until the caller resumes them. After one has arrived, no further commit begins,
    and this returns as soon as the outcome of those that have begun is known.

    Args:
        journal: The task's journal.
        leader: The connection of the cluster part, used to check whether the server is still reachable.
        visits: The visits, which start in this order.
        slots: Their connections.

    Raises:
        Failure: The server is no longer reachable. At least one visit has failed because of that.
    """
    with suppress(Interrupted):
        journal.signals.defer()
    positions = {visit: f"{number} of {len(visits)}" for number, visit in enumerate(visits, 1)}
    run = partial(_run_in_threads, journal, leader, positions, slots)
    run(visits)
    for visit in visits:
        if visit.may_succeed_alone:
            run([visit])
    if refused := [visit for visit in visits if visit.was_refused]:
        time.sleep(_SLOT_DELAY)
        for visit in refused:
            run([visit])
    if any(visit.was_refused for visit in visits):
        time.sleep(_SLOT_DELAY)
        if failure := _try_login(journal, leader):
            raise failure


def _run_in_threads(
    journal: Journal, leader: Database, positions: Mapping[Visit[Any], str], slots: Slots, visits: Sequence[Visit[Any]]
) -> None:
    """Perform visits until none is left or a signal arrives. One that is postponed goes to the end of the queue.

    Raises:
        Failure: The server no longer responds. No visit is running by then.
    """
    waiting = deque(visits)
    running: dict[Visit[Any], Background[None]] = {}
    no_response = None

    def release_slot(visit: Visit[Any]) -> None:
        # The next login overlaps the wait for this session to end.
        slots.end_visit(was_refused=visit.was_refused)

    while (waiting or running) and journal.signals.failure is None:
        if waiting and slots.begin_visit(_POLL_INTERVAL, needs_observer=waiting[0].is_postponed):
            visit = waiting.popleft()
            visit.journal.slots = slots
            running[visit] = Background(partial(visit.perform, partial(release_slot, visit)))
        oldest, thread = next(iter(running.items()))
        journal.activity.follow(oldest.journal.activity, positions[oldest])
        thread.wait(0 if waiting else _POLL_INTERVAL)

        finished = [visit for visit, thread in running.items() if thread.wait(0)]
        running = {visit: thread for visit, thread in running.items() if visit not in finished}
        waiting += [visit for visit in finished if visit.is_postponed and visit.result is None]
        if no_response is None and any(visit.has_timed_out for visit in finished):
            # If the server is gone, each database would wait for its own timeout.
            failure = _try_login(journal, leader)
            no_response = failure if failure is not None and failure.cause is Cause.TIMED_OUT else None
        if no_response is not None:
            waiting.clear()

    _stop(running)
    journal.activity.follow(None, "")
    if no_response is not None:
        raise no_response


def _try_login(journal: Journal, leader: Database) -> Failure | None:
    """Return why the leader's database accepts no further connection, unless a signal arrives first."""
    login = Background(lambda: leader.reconnect().close())
    while journal.signals.failure is None:
        if login.wait(_POLL_INTERVAL):
            try:
                login.result()
            except Failure as failure:
                return failure
            break
    return None


def _stop(running: Mapping[Visit[Any], Background[None]]) -> None:
    """After a signal, cancel the visits' statements, and wait for the outcome of their commits."""
    deadline = time.monotonic() + _GRACE
    while connected := [visit for visit in running if visit.is_connected]:
        for visit in connected:
            visit.cancel()
        time.sleep(_POLL_INTERVAL)
        if time.monotonic() >= deadline:
            break  # A long calculation cannot be canceled, and is abandoned like a login.
    for visit, thread in running.items():
        while visit.journal.signals.are_deferred and not thread.wait(_POLL_INTERVAL):
            pass
