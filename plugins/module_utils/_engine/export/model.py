# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""What an export hands from room to room, as plain data."""

from __future__ import annotations

from typing import Any, NamedTuple


class Skipped(NamedTuple):
    """Something that a manifest cannot express. ``object`` is as in results: type, schema, name, columns."""

    kind: str
    role: str | None
    object: dict[str, Any] | None
    description: str
    reason: str


class ExportedManifest(NamedTuple):
    """The manifest, and what is not in it."""

    manifest: dict[str, Any]
    skipped: tuple[Skipped, ...]
