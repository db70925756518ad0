# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Derive the fixed choices of `make test` (versions, cases and seeds) from test IDs."""

from __future__ import annotations

import hashlib


def derive_number(test_id: str) -> int:
    """Return a 64-bit number that depends only on the test ID."""
    digest = hashlib.sha256(test_id.encode()).digest()
    return int.from_bytes(digest[:8], "big")
