# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Share the server's capacity among the threads of a task, so that applications find the rest."""

from __future__ import annotations

import sys
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager

from .signals import Signals

#: How often a waiting thread checks whether it should give up, in seconds.
_POLL_INTERVAL = 0.05


class LockBudget:
    """The entries of the server's shared lock table that the plans of a task hold."""

    def __init__(self) -> None:
        self._held = 0
        self._released = threading.Condition()

    @contextmanager
    def reserve(self, locks: int, limit: int, signals: Signals) -> Iterator[None]:
        """Run the block once its locks and those of the other plans fit within a limit, or else alone.

        Raises:
            Interrupted: A signal arrived during the wait.
        """
        with self._released:
            while self._held and self._held + locks > limit:
                self._released.wait(_POLL_INTERVAL)
                signals.check()
            self._held += locks
        try:
            yield
        finally:
            with self._released:
                self._held -= locks
                self._released.notify_all()


class Slots:
    """The connections of visits, and of the observers that some of them need for a while. No limit is the default.

    Args:
        visits: How many visits may run at a time.
        total: How many connections they and their observers may have, which must be at least two.
    """

    def __init__(self, visits: int = sys.maxsize, total: int = sys.maxsize) -> None:
        self._max_visits = visits
        self._total = total
        self._visits = 0
        self._observers = 0
        self._released = threading.Condition()

    def begin_visit(self, seconds: float, *, needs_observer: bool) -> bool:
        """Return whether a visit has got a slot within this time. It leaves one for an observer, or one for each."""
        limit = self._total // 2 if needs_observer else self._total - 1

        def has_room() -> bool:
            return not self._visits or (self._visits < self._max_visits and self._visits + self._observers < limit)

        with self._released:
            if not self._released.wait_for(has_room, seconds):
                return False
            self._visits += 1
            return True

    def end_visit(self, *, was_refused: bool) -> None:
        """Release a visit's slot. After a refused login, one visit fewer runs at a time, but always at least one."""
        with self._released:
            self._visits -= 1
            if was_refused:
                self._max_visits -= 1
            self._released.notify_all()

    @contextmanager
    def observing(self, is_unneeded: Callable[[], bool]) -> Iterator[None]:
        """Run the block with an observer's slot. The wait for one also ends once ``is_unneeded`` returns true."""
        with self._released:
            while self._visits + self._observers >= self._total and not is_unneeded():
                self._released.wait(_POLL_INTERVAL)
            self._observers += 1
        try:
            yield
        finally:
            with self._released:
                self._observers -= 1
                self._released.notify_all()
