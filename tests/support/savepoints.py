# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Try statements without aborting the transaction."""

from __future__ import annotations

from typing import Any

import psycopg


def run_under_savepoint(connection: psycopg.Connection[Any], statement: str) -> str | None:
    """Run a statement under a savepoint. Return its SQLSTATE if it fails or warns."""
    warnings: list[str] = []

    def record_warning(diagnostic: Any) -> None:
        if diagnostic.severity_nonlocalized == "WARNING":
            warnings.append(diagnostic.sqlstate)

    connection.add_notice_handler(record_warning)
    connection.execute("SAVEPOINT one")
    try:
        connection.execute(statement)
    except psycopg.Error as exc:
        connection.execute("ROLLBACK TO one")
        return exc.sqlstate
    finally:
        connection.remove_notice_handler(record_warning)
    connection.execute("RELEASE one")
    return warnings[0] if warnings else None
