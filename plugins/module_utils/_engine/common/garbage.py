# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Configure the garbage collector of a process that runs a single task."""

from __future__ import annotations

import gc

#: The number of new objects that triggers a collection. Snapshots and plans are large and contain almost no cycles, so
#: with Python's default, a plan for 2,000 tenants spends a fifth of its time on collections that free nothing.
_THRESHOLD = 200_000


def tune_garbage_collector() -> None:
    """Make collections infrequent. Call this after the imports, whose objects live until the process exits."""
    gc.freeze()
    gc.set_threshold(_THRESHOLD)
    gc.enable()
