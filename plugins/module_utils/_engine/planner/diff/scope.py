# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Determine which schemas and shared objects a manifest manages."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Mapping
from dataclasses import dataclass, field

from ...common.privileges import is_system_schema
from ...model.policy import Policy

#: A few source locations are enough to explain why an object is managed, even if a thousand entries name it.
_MAX_SOURCES = 3


@dataclass(frozen=True)
class Scope:
    """The objects on which undeclared privileges are revoked, and the schemas that a run must read.

    Attributes:
        schemas: The source locations that make each schema managed, by name.
        shared: The same for objects outside schemas, by kind and name.
        inspected: The managed schemas, those that entries name without making them managed and, once the catalog
            has been read, those that hold partitions or inheritance children of their tables.
        spares_public: The managed schemas in which PUBLIC keeps its undeclared privileges.
    """

    schemas: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    shared: Mapping[tuple[str, str], tuple[str, ...]] = field(default_factory=dict)
    inspected: frozenset[str] = frozenset()
    spares_public: frozenset[str] = frozenset()

    def describe(self) -> Mapping[str, tuple[str, ...]]:
        """Return the source locations of each managed object, sorted by a label such as ``schema sales``."""
        managed = {}
        for name, sources in self.schemas.items():
            managed[f"schema {name}"] = sources
        for (kind, name), sources in self.shared.items():
            kind_label = kind.replace("_", " ")
            managed[f"{kind_label} {name}"] = sources
        return dict(sorted(managed.items()))


def compute_scope(policy: Policy, connected_database: str) -> Scope:
    """Return the scope of a policy whose schema patterns have been expanded."""
    managed: dict[str, list[str]] = defaultdict(list)
    shared: dict[tuple[str, str], list[str]] = defaultdict(list)
    for schema in policy.schemas.values():
        managed[schema.name].append(schema.source)
    for kind, name, source in policy.claims:
        if kind != "schema":
            shared[kind, name or connected_database].append(source)
        elif name is not None and not is_system_schema(name):
            managed[name].append(source)

    inspected = set(managed)
    for entry in policy.grants:
        if entry.schema is not None:
            inspected.add(entry.schema)

    spares_public = set()
    for name in managed:
        if name not in policy.schemas or policy.schemas[name].spares_public:
            spares_public.add(name)

    return Scope(
        schemas={name: _abbreviate(sources) for name, sources in sorted(managed.items())},
        shared={key: _abbreviate(sources) for key, sources in sorted(shared.items())},
        inspected=frozenset(inspected),
        spares_public=frozenset(spares_public),
    )


def _abbreviate(sources: list[str]) -> tuple[str, ...]:
    """Return the first distinct source locations, followed by the number of the others."""
    distinct = list(dict.fromkeys(sources))
    shown = distinct[:_MAX_SOURCES]
    if len(distinct) > _MAX_SOURCES:
        shown.append(f"and {len(distinct) - _MAX_SOURCES} more")
    return tuple(shown)
