# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Handle signals so that an interrupted task either rolls back or reports its commit."""

from __future__ import annotations

import signal
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

from ..common.failure import Cause, Failure

#: A canceled job, Ctrl-C, and a closed terminal.
_NAMES = ("SIGTERM", "SIGINT", "SIGHUP")


class Interrupted(KeyboardInterrupt):
    """A termination signal arrived. psycopg cancels the running statement when it sees a KeyboardInterrupt."""

    def __init__(self, name: str) -> None:
        super().__init__(name)
        self.failure = Failure(
            "connection_failed",
            f"the run was interrupted by {name}, and its transaction was rolled back",
            cause=Cause.SIGNAL,
        )


@contextmanager
def restoring_handlers() -> Iterator[None]:
    """Give the signals their current handlers again after the block, which can run tasks."""
    numbers = [getattr(signal, name) for name in _NAMES if hasattr(signal, name)]
    handlers = {number: signal.getsignal(number) for number in numbers}
    try:
        yield
    finally:
        for number, handler in handlers.items():
            # Outside the main thread, nothing has changed, and nothing can.
            if signal.getsignal(number) is not handler:
                # None stands for a handler that Python has not installed, and cannot install again.
                signal.signal(number, signal.SIG_DFL if handler is None else handler)


class Signals:
    """Decides when a signal raises ``Interrupted``. A second signal always terminates the process immediately."""

    def __init__(self) -> None:
        self._numbers: list[int] = []
        self._raising = True
        self._received: list[Interrupted] = []

    def fork(self) -> Signals:
        """Return a view for another thread, in which only ``defer``, ``resume`` and ``check`` raise ``Interrupted``."""
        forked = Signals()
        forked._received = self._received
        return forked

    @contextmanager
    def handled(self) -> Iterator[None]:
        """Let signals interrupt the block, and only record them afterward, so that the result is complete."""
        try:
            self.listen()
            yield
        finally:
            for number in self._numbers:
                signal.signal(number, self._record)

    def listen(self) -> None:
        """Install the signal handlers. Python allows this only in the main thread."""
        if threading.current_thread() is not threading.main_thread():
            return
        for name in _NAMES:
            number = getattr(signal, name, None)
            # A signal that is ignored, as under nohup, stays ignored.
            if number is not None and signal.getsignal(number) is not signal.SIG_IGN:
                signal.signal(number, self._handle)
                self._numbers.append(number)

    @property
    def failure(self) -> Failure | None:
        """The failure to report, if a signal has asked the task to stop."""
        return self._received[-1].failure if self._received else None

    @property
    def are_deferred(self) -> bool:
        """Whether a COMMIT may have been sent. If this is false after a signal, none will be."""
        return not self._raising

    def restore(self) -> None:
        """Give the signals that ``ignore`` has disabled their default action, so that another task can listen."""
        for number in self._numbers:
            signal.signal(number, signal.SIG_DFL)

    def defer(self) -> None:
        """Defer signals from just before a COMMIT, so that the task learns and reports its outcome.

        Raises:
            Interrupted: A signal has already arrived, and a library swallowed the exception.
        """
        self._raising = False
        self._raise_pending()

    def resume(self) -> None:
        """Stop deferring signals, because the task is about to begin more work.

        Raises:
            Interrupted: A signal arrived while signals were deferred.
        """
        self._raising = True
        self._raise_pending()

    def check(self) -> None:
        """Raise ``Interrupted`` if a signal has arrived, unless signals are deferred."""
        if self._raising:
            self._raise_pending()

    def _raise_pending(self) -> None:
        if self._received:
            raise self._received[-1]

    def find_cause(self, failure: Failure) -> Failure:
        """Return the failure, or the signal that caused it: psycopg turns some interruptions into connection errors."""
        if not self._raising or failure.code not in ("connection_failed", "server_error"):
            return failure
        return self.failure or failure

    def ignore(self) -> None:
        """Ignore signals, so that the caller can write the result. ``restoring_handlers`` reverses this."""
        for number in self._numbers:
            signal.signal(number, signal.SIG_IGN)

    def _record(self, number: int, _frame: Any) -> None:
        self._received.append(Interrupted(signal.Signals(number).name))

    def _handle(self, number: int, frame: Any) -> None:
        for each in self._numbers:
            signal.signal(each, signal.SIG_DFL)
        self._record(number, frame)
        self.check()
