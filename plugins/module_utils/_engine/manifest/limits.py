# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""The limits on the size of a manifest, and what its lists would expand to. The manifest reference states them."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from math import prod

from ..common.expansion import ENTRIES_PER_ROLE, Expansion
from ..validation.fields import Fields

#: The keys, scalars, lists and dicts in all files of one manifest. A grant of one privilege on one table has 13.
MAX_VALUES = 1_000_000
MAX_DEPTH = 100

#: The number of values that a file's aliases may add. A few lines of nested aliases can otherwise exhaust any memory.
MAX_ALIASED_VALUES = 500_000

#: Planning a schema takes as much memory as this many further entries.
_EXTRA_PER_SCHEMA = 2


def measure_sections(fields: Fields) -> Iterator[Expansion]:
    """Yield the expansion of each entry with lists in a manifest part, without expanding any."""
    for entry in fields.elements("schemas"):
        yield Expansion(entry.path, _multiply(entry, "name", "profiles"), _multiply(entry, "creators", "keep_owner"))
        yield Expansion(entry.path, _EXTRA_PER_SCHEMA * _multiply(entry, "name"))
    for entry in fields.elements("roles"):
        yield Expansion(entry.path, ENTRIES_PER_ROLE + len(entry.items("member_of")[1:]))
    for entry in fields.elements("memberships"):
        yield Expansion(entry.path, _multiply(entry, "role", "members"), _multiply(entry, "except"))
    for holder in (fields, *(fields["profiles"] or {}).values()):
        for entry in holder.elements("grants"):
            yield from _measure_objects(entry.path, entry.elements("object"), _multiply(entry, "role", "columns"))
    for entry in fields.elements("default_privileges"):
        for grant in entry.elements("grant"):
            yield Expansion(grant.path, _multiply(entry, "owner", "schema") * _multiply(grant, "on_type", "role"))
    for entry in fields.elements("assertions"):
        yield from _measure_objects(entry.path, entry.elements("object") + entry.elements("allow"), 1)


def _measure_objects(path: str, objects: Iterable[Fields], width: int) -> Iterator[Expansion]:
    for target in objects:
        yield Expansion(path, _multiply(target, "type", "schema", "name"), width + len(target.items("except")))


def _multiply(fields: Fields, *keys: str) -> int:
    return prod(len(fields.items(key)) or 1 for key in keys)
