# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""The options of ``pg_usage_snapshot``."""

from __future__ import annotations

from ...validation.options import Options
from .shared import CONNECTION_OPTIONS, STORE_OPTIONS, TIMEOUT_OPTIONS, USAGE_OPTIONS

USAGE_SNAPSHOT_OPTIONS: Options = {**USAGE_OPTIONS, **STORE_OPTIONS, **TIMEOUT_OPTIONS, **CONNECTION_OPTIONS}
