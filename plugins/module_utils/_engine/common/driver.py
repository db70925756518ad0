# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Import psycopg if it is installed, and hide the differences between its versions.

If it is missing, ``PSYCOPG_PROBLEM`` holds the error, which the task reports.
"""

from __future__ import annotations

from typing import Any

__all__ = ["OLDEST_PSYCOPG", "PSYCOPG_PROBLEM", "Connection", "get_psycopg_version", "psycopg", "sql"]

#: The version in Debian 12.
OLDEST_PSYCOPG = (3, 1, 7)

try:
    import psycopg
    import psycopg.sql
except ImportError as exc:
    PSYCOPG_PROBLEM: str | None = str(exc)
else:
    PSYCOPG_PROBLEM = None

if PSYCOPG_PROBLEM is None:
    Connection = psycopg.Connection[Any]

    class sql:  # noqa: N801 - stands in for the module psycopg.sql
        """The classes of ``psycopg.sql``, all of which work without a connection, because the planner has none."""

        Composable = psycopg.sql.Composable
        Composed = psycopg.sql.Composed
        Literal = psycopg.sql.Literal
        SQL = psycopg.sql.SQL

        class Identifier(psycopg.sql.Identifier):
            """A quoted, possibly qualified name in UTF-8. Before psycopg 3.2, the base class needs a connection."""

            def as_bytes(self, context: Any = None) -> bytes:
                quoted = ['"' + part.replace('"', '""') + '"' for part in self._obj]
                return ".".join(quoted).encode()

else:
    psycopg = sql = Connection = None  # type: ignore[assignment,misc]


def get_psycopg_version() -> tuple[int, ...]:
    """Return the version of the installed psycopg, such as ``(3, 1, 7)``."""
    return tuple(int(part) for part in psycopg.__version__.split(".")[:3] if part.isdigit())
