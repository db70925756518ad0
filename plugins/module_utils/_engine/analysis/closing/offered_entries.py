# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Write the entries that hints offer."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from datetime import datetime
from typing import Any, NamedTuple

from ...common.formatting import show_value
from ...common.names import can_be_named
from ...common.yaml_text import format_value
from ...model.policy import GrantEntry
from ...planner.diff.privileges.bound_entries import NEVER

#: An entry lists this many roles and this many objects, which keeps a hint below ``MAX_TEXT_LENGTH``.
MAX_ENTRY_NAMES = 60

#: The pattern for all objects, as opposed to an object whose name is an asterisk.
EVERY_NAME = ("*",)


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
    return format_value(_build_entry(coverage, [coverage.schema], roles, names, keys))


def _build_entry(
    coverage: Coverage, schemas: Sequence[str], roles: Sequence[str], names: Sequence[str], keys: Mapping[str, object]
) -> dict[str, Any]:
    target = {"type": coverage.type, "schema": _unwrap(schemas), "name": _unwrap(names)}
    entry = {
        "role": _unwrap(roles),
        "privileges": _unwrap(coverage.privileges),
        "object": {key: value for key, value in target.items() if value},
        "columns": _unwrap(coverage.columns),
        "until": coverage.ends != NEVER and coverage.ends.isoformat(),
    }
    return {**{key: value for key, value in entry.items() if value}, "if_exists": True, **keys}


def _unwrap(values: Sequence[str]) -> str | Sequence[str]:
    return values[0] if len(values) == 1 else list(values[:MAX_ENTRY_NAMES])


class Placement(NamedTuple):
    """Where an offered entry goes, so that it applies to the next tenant too if a granting entry does.

    Attributes:
        schemas: The names or patterns of its schemas. A profile needs none.
        profile: The name of its profile, if it does not go into ``grants``.
        open_source: The source location of the granting entry, if that grants future objects at once.
    """

    schemas: tuple[str, ...]
    profile: str | None = None
    open_source: str | None = None

    @classmethod
    def beside(cls, entry: GrantEntry) -> Placement:
        """Return the placement that follows a resolved entry."""
        # The source of a generated entry is "<entry in the profile> for <role>".
        source = entry.source.partition(" for ")[0] if entry.present and entry.covers_future else None
        if entry.profile and not entry.without_implied:
            return cls((), entry.profile, source)
        return cls((entry.schema_pattern or str(entry.schema),), None, source)

    def offer(self, coverage: Coverage, roles: Sequence[str], names: Sequence[str], **keys: object) -> str | None:
        """Return the instruction to add an entry, or None if it can name no object.

        It ends with the entry, so that this can be copied without any punctuation. ``names`` can be ``EVERY_NAME``.
        """
        names = names if names is EVERY_NAME else list(filter(can_be_named, names))
        if not names or not (self.profile or self.schemas):
            return None
        entry = _build_entry(coverage, self.schemas, () if self.profile else roles, names, keys)
        section = f"the grants of profile {show_value(self.profile)}" if self.profile else "grants"
        is_closing = self.open_source and keys.get("state") == "absent"
        first = f"set future: false on {self.open_source}, and " if is_closing else ""
        return f"{first}add to {section}: {format_value(entry)}"
