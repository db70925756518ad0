# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Say in a few lines what an export leaves out."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from ..common.problems import MAX_NAME_LENGTH, join_names, truncate_text
from .model import ExportedManifest, Skipped

#: How many schemas or other items are named.
_NAMED = 5


def list_warnings(flat: ExportedManifest) -> list[str]:
    """The texts of warnings."""
    return list(_schemas_left_out(flat))


def summarize_omissions(skipped: Sequence[Skipped]) -> list[str]:
    """What is not in the manifest as lines for people: of each reason the first few."""
    by_reason: dict[str, list[str]] = {}
    for item in skipped:
        names = by_reason.setdefault(item.reason, [])
        names.append(_name(item) if len(names) < _NAMED else "")
    return [f"{reason}: {join_names(names, most=_NAMED)}" for reason, names in sorted(by_reason.items())]


def _name(item: Skipped) -> str:
    """Whose it is and on what, in words where it has no name."""
    about = item.object
    if about is None:
        return truncate_text(item.description if item.role is None else f"role {item.role}", MAX_NAME_LENGTH) or ""
    dotted = ".".join(name for name in (about["schema"], about["name"]) if name is not None)
    columns = f" ({', '.join(about['columns'])})" if about["columns"] else ""
    who = "" if item.role is None else f"{item.role} on "
    return truncate_text(f"{who}{about['type'].replace('_', ' ')} {dotted}".rstrip() + columns, MAX_NAME_LENGTH) or ""


def _schemas_left_out(flat: ExportedManifest) -> Iterator[str]:
    found = [item for item in flat.skipped if item.kind == "schema" and item.object is not None]
    for item in found[:_NAMED]:
        name = (item.object or {})["name"]
        yield f"schema {name} is not in the manifest: {item.description}"
    more = len(found) - _NAMED
    if more > 0:
        yield "1 more schema is not in the manifest" if more == 1 else f"{more} more schemas are not in the manifest"
