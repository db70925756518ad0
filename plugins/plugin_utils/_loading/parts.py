# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Split a manifest option into its parts: inline dicts of sections, and files from ``read_manifest_files``."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any


def list_parts(manifest: Any) -> list[Any]:
    """Return the parts of a manifest, which can be a list, a single part or None."""
    if manifest is None:
        return []
    if isinstance(manifest, list):
        return manifest
    return [manifest]


def is_file(part: Any) -> bool:
    """Return whether a part stands for a file, with either its content or the reason why it is unreadable."""
    return isinstance(part, Mapping) and part.keys() in ({"file", "content"}, {"file", "error"})
