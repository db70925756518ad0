# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Wait for the server in a thread, while the caller does something else."""

from __future__ import annotations

import threading
from collections.abc import Callable
from typing import Generic, TypeVar

_Value = TypeVar("_Value")


class Background(Generic[_Value]):
    """Calls a function in a thread that does not keep the process alive, as a ThreadPoolExecutor would."""

    def __init__(self, function: Callable[[], _Value]) -> None:
        self._error: BaseException | None = None
        self._finished = threading.Event()
        threading.Thread(target=self._run, args=(function,), daemon=True).start()

    def _run(self, function: Callable[[], _Value]) -> None:
        try:
            self._value = function()
        except BaseException as error:
            self._error = error
        self._finished.set()

    def wait(self, seconds: float | None = None) -> bool:
        """Return whether the call has finished within this time."""
        return self._finished.wait(seconds)

    def result(self) -> _Value:
        """Wait for the call, and return its value or raise its exception."""
        self.wait()
        if self._error is not None:
            raise self._error
        return self._value
