# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Run only the module, as a managed host does, with its arguments on standard input.

Usage: ``python host_program.py MODULE [BLOCKED_LIBRARY...]``
"""

from __future__ import annotations

import runpy
import sys


def main() -> None:
    module, *blocked_libraries = sys.argv[1:]
    for name in blocked_libraries:
        sys.modules[name] = None  # type: ignore[assignment]
    sys.argv = [module]
    runpy.run_module(f"ansible_collections.pg_access.reconcile.plugins.modules.{module}", run_name="__main__")


if __name__ == "__main__":
    main()
