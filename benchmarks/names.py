# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Names of the tools in the results."""

COLLECTION = "collection"
AS_SENT = "collection as sent"
PSQL = "psql"
PYTHON = "python"


def name_delayed(tool: str, delay: int) -> str:
    """Return the name of a tool that runs with a delay in milliseconds."""
    return f"{tool} {delay} ms"
