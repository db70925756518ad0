# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Print the progress of a long task that runs on the controller.

The local worker writes its status to a pipe, and a thread in the action plugin prints the latest one at intervals.
Because the pipe never blocks and its errors are ignored, a slow or closed reader cannot delay a transaction. The lines
continue even while the worker is too busy to write.
"""

from __future__ import annotations

import os
import threading
import time
from collections.abc import Callable
from contextlib import suppress

#: Seconds before the first line, and between lines.
PRINT_INTERVAL = 5.0

#: Seconds between the worker's updates.
_SEND_INTERVAL = 0.25

#: The number of bytes to read at once.
_CHUNK_SIZE = 65536


class ProgressPrinter:
    """Prints a task's latest status at intervals, between ``start`` and ``close``.

    Args:
        print_line: Prints a line. It is called in another thread.
        interval: Seconds before the first line, and between lines.

    Attributes:
        pipe: The file descriptor to pass to ``send_status``, in this process or in a child.
    """

    def __init__(self, print_line: Callable[[str], None], interval: float = PRINT_INTERVAL) -> None:
        self._print_line = print_line
        self._interval = interval
        self._reader, self.pipe = os.pipe()
        os.set_blocking(self._reader, False)
        os.set_blocking(self.pipe, False)
        self._status = "compiling the task"
        self._finished = threading.Event()
        self._thread = threading.Thread(target=self._print_until_finished, daemon=True)

    def start(self) -> None:
        """Start printing, unless the system has no thread to spare."""
        with suppress(RuntimeError):
            self._thread.start()

    def close(self) -> None:
        """Stop printing. No line follows this call."""
        self._finished.set()
        if self._thread.is_alive():
            self._thread.join()
        os.close(self._reader)
        os.close(self.pipe)

    def _print_until_finished(self) -> None:
        start = time.monotonic()
        with suppress(OSError):
            while not self._finished.wait(self._interval):
                self._read_status()
                self._print_line(f"{self._status} ({time.monotonic() - start:.0f} s elapsed)")

    def _read_status(self) -> None:
        received = b""
        with suppress(BlockingIOError):
            while chunk := os.read(self._reader, _CHUNK_SIZE):
                received += chunk
        if received:
            self._status = received.splitlines()[-1].decode(errors="replace")


def send_status(pipe: int, status: str) -> None:
    """Send a line to a ``ProgressPrinter``, or drop it if the pipe is full or closed."""
    with suppress(OSError):
        os.write(pipe, status.encode(errors="replace") + b"\n")


def keep_sending_status(pipe: int, describe: Callable[[], str]) -> None:
    """Send the result of ``describe`` at short intervals until the process exits, if a thread is available."""

    def send_forever() -> None:
        while True:
            send_status(pipe, describe())
            time.sleep(_SEND_INTERVAL)

    with suppress(RuntimeError):
        threading.Thread(target=send_forever, daemon=True).start()
