# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""The first line of an exported file, by which a later export tells whether anyone has edited the file."""

from __future__ import annotations

import hashlib

_PREFIX = "# Written by pg_role_export, which replaces this file only while it has this checksum: "


def add_checksum(text: str) -> str:
    """Return a manifest with that line."""
    return f"{_PREFIX}{hashlib.sha256(text.encode()).hexdigest()[:16]}\n{text}"


def has_checksum(text: str) -> bool:
    """Return whether a file has that line anywhere."""
    return _PREFIX in text


def is_unedited(text: str) -> bool:
    """Return whether a file is a result of ``add_checksum``."""
    return text == add_checksum(text.partition("\n")[2])
