# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Split the value of the manifest option into its parts."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any


def list_parts(manifest: Any) -> list[Any]:
    """Return the parts of a manifest: files that the controller has read, and dicts with sections."""
    return manifest if isinstance(manifest, list) else [] if manifest is None else [manifest]


def is_file(part: Any) -> bool:
    """Return whether a part of the manifest is a file that the controller has read."""
    return isinstance(part, Mapping) and part.keys() in ({"file", "content"}, {"file", "error"})
