# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Write the entry with ``allow_bypass`` that a hint offers."""

from __future__ import annotations

from collections.abc import Sequence
from datetime import datetime
from typing import Any, NamedTuple

from ...common.names import can_be_named
from ...common.yaml_text import format_value
from ...planner.diff.privileges.bound_entries import NEVER

#: An entry lists this many roles and this many objects, which keeps a hint below ``MAX_TEXT_LENGTH``.
MAX_ENTRY_NAMES = 60


class Acceptance(NamedTuple):
    """The keys of an entry other than its roles and names. It must give no more than those roles have already."""

    schema: str
    privileges: tuple[str, ...]
    columns: tuple[str, ...] = ()
    ends: datetime = NEVER


def format_entry(acceptance: Acceptance, roles: Sequence[str], names: Sequence[str]) -> str | None:
    """Return an entry for the first roles and objects on one line, or None if a manifest cannot name any of them."""
    names = list(filter(can_be_named, names))
    if not (names and can_be_named(acceptance.schema)):
        return None
    entry: dict[str, Any] = {
        "role": _unwrap(roles[:MAX_ENTRY_NAMES]),
        "privileges": _unwrap(acceptance.privileges),
        "object": {"type": "table", "schema": acceptance.schema, "name": _unwrap(names[:MAX_ENTRY_NAMES])},
    }
    if acceptance.columns:
        entry["columns"] = _unwrap(acceptance.columns)
    if acceptance.ends != NEVER:
        entry["until"] = acceptance.ends.isoformat()
    return format_value({**entry, "if_exists": True, "allow_bypass": True})


def _unwrap(values: Sequence[str]) -> str | Sequence[str]:
    return values[0] if len(values) == 1 else values
