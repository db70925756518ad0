# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Read several databases at the same time, with the same results as if they had been read in order."""

from __future__ import annotations

import threading
import time
from collections import deque
from collections.abc import Callable, Sequence
from typing import Generic, TypeVar

from ..common.failure import Failure
from ..db.database import Database
from ..store.store import Store
from .failures import errors_as_failures
from .manifest_run import ManifestRun
from .task import Task

#: Each thread takes a connection slot that applications may need. More would mostly wait for the store or the GIL.
MAX_THREADS = 4

#: How often the main thread updates the progress report, in seconds.
_POLL_INTERVAL = 0.1

#: The seconds before each sequential attempt. The server releases the slot of a closed connection only after a moment.
_DELAYS = (0, 0.5)

_Value = TypeVar("_Value")


class _Read(Generic[_Value]):
    """One call of the function, with its own journal and result. Only the thread that runs the call modifies them."""

    def __init__(
        self, task: Task, store: Store, run: ManifestRun, function: Callable[[ManifestRun, Database, Store], _Value]
    ) -> None:
        self._store = store.share()
        self._run = run
        self._function = function
        self.journal = task.journal.fork()
        self.result: _Value | Failure = Failure("connection_failed", "no thread has reached the database")

    @property
    def is_pending(self) -> bool:
        """Whether no connection has succeeded yet. The cause may be a connection limit, which libpq does not reveal."""
        return isinstance(self.result, Failure) and self.result.code == "connection_failed"

    def run(self) -> None:
        """Connect, and set ``result``. This never raises."""
        try:
            with errors_as_failures(), self._run.visit(self._store, self.journal) as db:
                self.result = self._function(self._run, db, self._store)
        except Failure as failure:
            self.result = failure


def read_databases(
    task: Task,
    leader: Database,
    store: Store,
    runs: Sequence[ManifestRun],
    function: Callable[[ManifestRun, Database, Store], _Value],
) -> list[_Value | Failure]:
    """Call a function in the database of each run, and return the values or failures in the order of ``runs``.

    A thread stops when it cannot connect, and the remaining databases are read sequentially afterward. A connection
    limit therefore slows the task down, but does not fail it.

    Args:
        task: The task, whose journal receives the findings and scripts of the calls in the order of ``runs``.
        leader: The connection of the cluster part, used to check whether the server is still reachable.
        store: The state store of the cluster part. The calls share its connection, one at a time.
        runs: The databases to read. ``DatabaseRun.follow`` must have been called on each.
        function: Reads one database. It must not write to the server or change its arguments. Its ``Database`` is
            closed afterward, and later reports to that object's journal are lost.

    Raises:
        Failure: The server is no longer reachable.
        Interrupted: A signal has arrived.
    """
    journal = task.journal
    reads = [_Read(task, store, run, function) for run in runs]
    journal.signals.resume()
    if len(reads) > 1:
        _run_in_threads(task, reads)

    for number, read in enumerate(reads, 1):
        journal.activity.follow(read.journal.activity, f"{number} of {len(reads)}")
        for delay in _DELAYS:
            if read.is_pending:
                time.sleep(delay)
                read.run()
                journal.signals.resume()  # Raises if a failure came from a signal.
        if read.is_pending:
            # If the server is gone, each database would wait for its own timeouts.
            time.sleep(_DELAYS[-1])
            leader.reconnect().connection.close()
        journal.merge(read.journal)
    journal.activity.follow(None, "")
    return [read.result for read in reads]


def _run_in_threads(task: Task, reads: Sequence[_Read[_Value]]) -> None:
    waiting = deque(reads)
    finished = {read: threading.Event() for read in reads}

    def work() -> None:
        while task.journal.signals.failure is None:
            try:
                read = waiting.popleft()
            except IndexError:
                return
            read.run()
            finished[read].set()
            if read.is_pending:
                return

    # Only the main thread sees a signal. It abandons the others, which hold nothing but read-only transactions, whereas
    # a ThreadPoolExecutor would keep the process alive until their lock waits and connection attempts have timed out.
    threads = [threading.Thread(target=work, daemon=True) for _number in range(min(MAX_THREADS, len(reads)))]
    for thread in threads:
        thread.start()
    for number, read in enumerate(reads, 1):
        task.journal.activity.follow(read.journal.activity, f"{number} of {len(reads)}")
        while any(thread.is_alive() for thread in threads) and not finished[read].wait(_POLL_INTERVAL):
            pass
    for thread in threads:
        thread.join()
