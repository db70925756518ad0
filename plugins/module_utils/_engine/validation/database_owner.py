# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Combine the values of ``database_owner`` in the manifests for one database."""

from __future__ import annotations

from ..common.formatting import show_value
from ..model.policy import DatabaseOwner
from .report import Report


def merge_database_owners(
    first: DatabaseOwner | None, second: DatabaseOwner | None, report: Report
) -> DatabaseOwner | None:
    """Return the first owner that is declared, and report a problem if the two differ."""
    if first is not None and second is not None and first.role != second.role:
        message = f"{show_value(second.role)} differs from {show_value(first.role)} in {first.source}"
        report.add(second.source, message, "Remove one of them.")
    return first or second
