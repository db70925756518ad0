# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Write the entries that hints offer."""

from __future__ import annotations

from collections.abc import Sequence
from datetime import datetime
from typing import Any, NamedTuple

from ...common.names import can_be_named
from ...common.yaml_text import format_value
from ...planner.diff.privileges.bound_entries import NEVER

#: An entry lists this many roles and this many objects, which keeps a hint below ``MAX_TEXT_LENGTH``.
MAX_ENTRY_NAMES = 60


class Coverage(NamedTuple):
    """What an entry covers, apart from its roles and the names of its objects."""

    schema: str
    privileges: tuple[str, ...]
    columns: tuple[str, ...] = ()
    ends: datetime = NEVER
    type: str = "table"


def format_entry(coverage: Coverage, roles: Sequence[str], names: Sequence[str], **keys: object) -> str | None:
    """Return an entry for the first roles and objects and with further keys, or None if it can name no object."""
    names = list(filter(can_be_named, names))
    if not (names and can_be_named(coverage.schema)):
        return None
    entry: dict[str, Any] = {
        "role": _unwrap(roles[:MAX_ENTRY_NAMES]),
        "privileges": _unwrap(coverage.privileges),
        "object": {"type": coverage.type, "schema": coverage.schema, "name": _unwrap(names[:MAX_ENTRY_NAMES])},
    }
    if coverage.columns:
        entry["columns"] = _unwrap(coverage.columns)
    if coverage.ends != NEVER:
        entry["until"] = coverage.ends.isoformat()
    return format_value({**entry, "if_exists": True, **keys})


def _unwrap(values: Sequence[str]) -> str | Sequence[str]:
    return values[0] if len(values) == 1 else values
