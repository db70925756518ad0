# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Run a task in a process of its own on the controller: a request on standard input, the result on standard output.

Ansible's library is not imported, which takes longer than most runs. A crash of a library only ends this process.
"""

from __future__ import annotations

import gc
import json
import os
import signal
import sys
import threading

from .tasks import export
from .tasks import reconcile as entry
from .tasks.argument_secrets import find_maskable_secrets
from .tasks.task import Task


def main() -> None:
    """Answer one request, a line of JSON: ``module``, ``arguments``, ``check_mode`` and ``diff``.

    The answer has the ``result``, and the ``secrets`` that Ansible should hide.
    """
    request = json.loads(sys.stdin.buffer.readline())
    threading.Thread(target=_watch_caller, daemon=True).start()
    options, work = entry.OPTIONS, entry.reconcile_access
    if request["module"] == "pg_role_export":
        options, work = export.OPTIONS, export.export_manifest
    # What is imported stays until the end, so the garbage collector need not search it again and again.
    gc.freeze()
    gc.enable()
    task = Task(request["arguments"], options, check_mode=request["check_mode"], diff=request["diff"])
    result = task.run(work)
    print(json.dumps({"result": result, "secrets": sorted(find_maskable_secrets(task.raw, result))}), flush=True)


def _watch_caller() -> None:
    """End the run in an orderly way if the caller closes standard input, because the job was cancelled."""
    if not os.read(0, 1):
        os.kill(os.getpid(), signal.SIGTERM)
