# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Run the same short read in several databases at a time."""

from __future__ import annotations

import time
from collections import deque
from collections.abc import Callable, Sequence
from contextlib import suppress
from typing import TypeVar

from ..common.driver import Connection
from ..common.failure import Failure
from .background import MAX_VISITS, SLOT_DELAY, Background
from .database import Database

_Value = TypeVar("_Value")


def read_in_each(
    db: Database, names: Sequence[str], function: Callable[[Connection], _Value]
) -> dict[str, _Value | Failure]:
    """Call a function in a read-only transaction in each database, and return its values or failures in that order.

    A thread stops at its first failure, which a connection limit may have caused. The rest is then read in order.

    Raises:
        Interrupted: A signal has arrived.
    """
    results: dict[str, _Value | Failure] = {}
    waiting = deque(names)

    def read_in(name: str) -> _Value:
        with db.connect_to(name) as other, other.read_only():
            return function(other.connection)

    def work() -> None:
        with suppress(IndexError, Failure):
            while db.journal.signals.failure is None:
                name = waiting.popleft()
                results[name] = read_in(name)

    if len(names) > 1:
        for thread in [Background(work) for _number in range(min(MAX_VISITS, len(names)))]:
            thread.result()
        if len(results) < len(names):
            time.sleep(SLOT_DELAY)
    for name in names:
        db.journal.signals.resume()
        try:
            if name not in results:
                results[name] = read_in(name)
        except Failure as failure:
            db.journal.signals.resume()  # Raises if the failure came from a signal.
            results[name] = failure
    return {name: results[name] for name in names}
