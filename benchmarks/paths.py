# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The directories that the benchmark uses."""

from __future__ import annotations

from pathlib import Path

from layout import BUILD, ROOT

__all__ = ["BENCH", "ROOT", "SCRATCH"]

#: Holds every file that the benchmark creates.
BENCH = BUILD / "bench"

#: Holds the servers' data. It must be on disk, because fsync costs nothing in memory.
SCRATCH = Path("/var/tmp")
