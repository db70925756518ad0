# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Let a signal end a run in an orderly way: before the COMMIT it stops, during the COMMIT it waits."""

from __future__ import annotations

import signal
import threading
from typing import Any

from ..common.failure import Failure

#: A cancelled job, Ctrl-C, and a terminal that is closed.
_NAMES = ("SIGTERM", "SIGINT", "SIGHUP")


class Interrupted(KeyboardInterrupt):
    """A signal asked the process to end. psycopg cancels the running statement when it sees a KeyboardInterrupt."""

    def __init__(self, name: str) -> None:
        super().__init__(name)
        self.failure = Failure("connection_failed", f"The run was ended by {name}; its transaction is not applied.")


class Signals:
    """What signals do during a run. A second signal always ends the process at once."""

    def __init__(self) -> None:
        self._numbers: list[int] = []
        self._raising = True
        self._interrupted: Interrupted | None = None

    def listen(self) -> None:
        """Let signals raise Interrupted from now on."""
        if threading.current_thread() is not threading.main_thread():
            return
        for name in _NAMES:
            number = getattr(signal, name, None)
            # A signal that is ignored, as under nohup, stays ignored.
            if number is not None and signal.getsignal(number) is not signal.SIG_IGN:
                signal.signal(number, self._handle)
                self._numbers.append(number)

    def hold_back(self) -> None:
        """Let signals raise nothing while a COMMIT runs, so that its outcome is known.

        Raises Interrupted if a signal came before and a library has caught the exception.
        """
        self._raising = False
        self._raise_pending()

    def resume(self) -> None:
        """Let signals raise Interrupted again after a COMMIT in another database. Raises it if one came meanwhile."""
        self._raising = True
        self._raise_pending()

    def _raise_pending(self) -> None:
        if self._interrupted is not None:
            raise self._interrupted

    def cause_of(self, failure: Failure) -> Failure:
        """Return the failure, or the signal that caused it: psycopg turns some interruptions into connection errors."""
        if not self._raising or self._interrupted is None or failure.code not in ("connection_failed", "server_error"):
            return failure
        return self._interrupted.failure

    def ignore(self) -> None:
        """Ignore signals at the end of a run, when only the result is left to print."""
        for number in self._numbers:
            signal.signal(number, signal.SIG_IGN)

    def _handle(self, number: int, _frame: Any) -> None:
        for each in self._numbers:
            signal.signal(each, signal.SIG_DFL)
        self._interrupted = Interrupted(signal.Signals(number).name)
        if self._raising:
            raise self._interrupted
