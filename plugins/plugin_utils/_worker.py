# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Start the engine in a subprocess on the controller, without importing from the current directory.

This is a script because ``python -c`` and ``python -m`` put the working directory on the import path.
"""

from __future__ import annotations

import gc
import importlib
import os
import sys
import types


def main() -> None:
    """Run a task of the engine. The arguments are the collection's directory and the name of the task."""
    # Collecting garbage during imports frees nothing and takes 6% of the CPU time. _local_task enables it again.
    gc.disable()

    # The collections path can be inside the playbook directory, so expose only this collection, not that path.
    name = "ansible_collections.pg_access.reconcile"
    search_paths = {"ansible_collections": [], "ansible_collections.pg_access": [], name: [sys.argv[1]]}
    for package_name, search_path in search_paths.items():
        package = types.ModuleType(package_name)
        package.__path__ = search_path
        sys.modules[package_name] = package

    script_directory = os.path.dirname(os.path.realpath(__file__))
    if script_directory in sys.path:
        sys.path.remove(script_directory)
    local_task = importlib.import_module(f"{name}.plugins.plugin_utils._local_task")
    local_task.main(sys.argv[2])


if __name__ == "__main__":
    main()
