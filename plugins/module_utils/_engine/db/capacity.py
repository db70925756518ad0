# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Share the server's capacity among the threads of a task, so that applications find the rest."""

from __future__ import annotations

import threading
from collections.abc import Iterator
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
