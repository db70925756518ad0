# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Import psycopg if it is installed. Otherwise ``PSYCOPG_PROBLEM`` holds the error, which the task reports."""

from __future__ import annotations

from typing import Any

__all__ = ["PSYCOPG_PROBLEM", "Connection", "psycopg", "sql"]

try:
    import psycopg
    from psycopg import sql

    Connection = psycopg.Connection[Any]
    PSYCOPG_PROBLEM: str | None = None
except ImportError as exc:
    psycopg = sql = Connection = None  # type: ignore[assignment]
    PSYCOPG_PROBLEM = str(exc)
