# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Run a module's script in a process that outlives it, as Mitogen does, and report the effect on signals.

Usage: ``SIGNAL_REPORT=FILE python reused_interpreter.py SCRIPT``

The process receives SIGTERM while the module writes its result, and is killed afterward without flushing its output.
"""

from __future__ import annotations

import contextlib
import json
import os
import runpy
import signal
import subprocess
import sys
from pathlib import Path
from typing import Any


class InterruptedOutput:
    """Standard output, with a signal before each write and flush."""

    def __getattr__(self, name: str) -> Any:
        if name in ("write", "flush"):
            os.kill(os.getpid(), signal.SIGTERM)
        return getattr(sys.__stdout__, name)


def main() -> None:
    handlers: dict[signal.Signals, Any] = {
        signal.SIGTERM: signal.SIG_DFL,
        signal.SIGINT: signal.default_int_handler,
        signal.SIGHUP: lambda _number, _frame: None,
    }
    for number, handler in handlers.items():
        signal.signal(number, handler)

    sys.argv = sys.argv[1:]
    with contextlib.redirect_stdout(InterruptedOutput()), contextlib.suppress(SystemExit):
        runpy.run_path(sys.argv[0], run_name="__main__")

    report: dict[str, list[str]] = {"changed_handlers": [], "ignored_by_programs": []}
    for number, handler in handlers.items():
        if signal.getsignal(number) is not handler:
            report["changed_handlers"].append(number.name)
        if subprocess.run(["/bin/sh", "-c", f"kill -{number.value} $$"], check=False).returncode == 0:
            report["ignored_by_programs"].append(number.name)
    Path(os.environ["SIGNAL_REPORT"]).write_text(json.dumps(report), encoding="utf-8")
    os.kill(os.getpid(), signal.SIGKILL)


if __name__ == "__main__":
    main()
