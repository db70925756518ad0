# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Execute one request in the local worker: a line of JSON on standard input, and the result on standard output."""

from __future__ import annotations

import importlib
import json
import os
import signal
import sys
import threading

from ..module_utils._engine.common.garbage import tune_garbage_collector
from ..module_utils._engine.tasks import protocol
from ._progress import keep_sending_status
from ._rendering.output_directory import OutputDirectory


def main(task_name: str) -> None:
    """Import a task, read ``arguments``, ``undo_directory`` and ``status_pipe``, and print the module's result."""
    # Only the requested task is imported, as in a module.
    module_name, class_name = task_name.split(".")
    task_module = importlib.import_module(f"{protocol.__package__}.{module_name}")
    task_class = getattr(task_module, class_name)
    line = sys.stdin.buffer.readline()
    if not line:
        return  # The job was canceled while the manifest was compiled.
    message = json.loads(line)
    del line
    threading.Thread(target=_watch_caller, daemon=True).start()
    tune_garbage_collector()

    undo_log = None
    if message["undo_directory"] is not None:
        undo_log = OutputDirectory(message["undo_directory"])
    # The encoded request can take tens of megabytes, so it is not kept.
    request = protocol.Request.from_module_arguments(message.pop("arguments"))
    task = task_class(request, undo_log)
    keep_sending_status(message["status_pipe"], task.journal.activity.describe)
    response = task.run()
    print(json.dumps(response.to_module_result()), flush=True)


def _watch_caller() -> None:
    """Interrupt the task if the action plugin closes standard input, which means that the job was canceled."""
    if not os.read(0, 1):
        os.kill(os.getpid(), signal.SIGTERM)
