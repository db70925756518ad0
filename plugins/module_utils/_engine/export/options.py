# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""The selection of schemas and roles to export."""

from __future__ import annotations

from dataclasses import dataclass


@dataclass(frozen=True)
class Selection:
    """What is asked for, as patterns; None means all."""

    schemas: tuple[str, ...] | None = None
    roles: tuple[str, ...] | None = None
    ignore_roles: tuple[str, ...] = ()
