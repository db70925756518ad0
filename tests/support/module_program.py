# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Run a task as a program, with its arguments on standard input.

Usage: ``python module_program.py MODULE ENCODED_PATCH [BLOCKED_LIBRARY...]``
"""

from __future__ import annotations

import importlib
import json
import pickle
import sys
import zlib
from collections.abc import Callable

COLLECTION = "ansible_collections.pg_access.reconcile"

#: A function of ``patches`` or ``preludes``, or a ``functools.partial`` of one. It runs in the module's process.
Patch = Callable[[], object]


def encode_patch(patch: Patch | None) -> str:
    """Return a string from which another process can apply the patch."""
    # Compressed, because Linux limits the length of a command-line argument to 128 kB.
    return zlib.compress(pickle.dumps(patch)).hex()


def apply_patch(encoded: str) -> None:
    """Call the patch that ``encode_patch`` encoded, if there is one."""
    patch = pickle.loads(zlib.decompress(bytes.fromhex(encoded)))  # noqa: S301
    if patch is not None:
        patch()


def main() -> None:
    module, encoded_patch, *blocked_libraries = sys.argv[1:]
    apply_patch(encoded_patch)
    # A prelude must take effect before the engine is imported.
    task_program = importlib.import_module("tests.support.task_program")
    arguments = json.load(sys.stdin)["ANSIBLE_MODULE_ARGS"]
    print(json.dumps(task_program.run_task(module, arguments, blocked_libraries)))


if __name__ == "__main__":
    main()
