# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Paths of the benchmark. Importing this module also makes those of the test servers importable."""

from __future__ import annotations

import sys
from pathlib import Path

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[1]
for folder in (HERE, ROOT, ROOT / "tools"):
    if str(folder) not in sys.path:
        sys.path.insert(0, str(folder))

from layout import BUILD

#: All files that the benchmark creates.
BENCH = BUILD / "bench"

#: Data of the servers. On disk, because fsync costs nothing in memory.
SCRATCH = Path("/var/tmp")


def link_collection() -> Path:
    """Return a folder in which Python and Ansible find the checkout as ansible_collections.pg_access.reconcile."""
    folder = BENCH / "collections" / "ansible_collections" / "pg_access"
    folder.mkdir(parents=True, exist_ok=True)
    # Without __init__.py, an installed package ansible_collections later in the path would win.
    for package in (folder.parent, folder):
        (package / "__init__.py").touch()
    link = folder / "reconcile"
    if not link.is_symlink():
        link.symlink_to(ROOT)
    return folder.parents[1]
