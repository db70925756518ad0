# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Merge privileges on individual objects into explanations, and sort those."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterable, Mapping
from typing import Any

from ..common.privileges import KINDS, is_system_schema
from ..model.objects import Object
from .compared_objects import ComparedObjects
from .model import EVERYTHING, ROLE, Explanation, HeldPrivilege

#: Stands for all objects of a kind.
_ANY_OBJECT = Object(0, "")

_KIND_ORDER = {kind: position for position, kind in enumerate((EVERYTHING, ROLE, *KINDS))}


class ExplanationCollector:
    """Collects the objects on which each privilege is held."""

    def __init__(self) -> None:
        self._objects: dict[HeldPrivilege, list[Object]] = defaultdict(list)

    def add(self, held: HeldPrivilege, objects: Iterable[Object]) -> None:
        """Add a privilege on specific objects."""
        self._objects[held].extend(objects)

    def add_global(self, held: HeldPrivilege) -> None:
        """Add a privilege on all objects of its kind."""
        self._objects[held].append(_ANY_OBJECT)

    def list_explanations(self, counts: Mapping[tuple[str, str | None], int]) -> list[Explanation]:
        """Return the explanations. ``counts`` comes from ``count_objects``, and tells which cover a whole schema."""
        explanations = []
        for (held, objects), columns in self._merge_columns().items():
            held = held._replace(column=None)
            if objects == (_ANY_OBJECT,):
                explanations.append(Explanation(held, (), whole=True))
                continue
            whole = not columns and 1 < len(objects) == counts.get((held.kind, held.schema))
            explanations.append(Explanation(held, objects, tuple(sorted(columns)), whole))
        return explanations

    def _merge_columns(self) -> dict[tuple[HeldPrivilege, tuple[Object, ...]], set[str]]:
        """Return the columns on which each privilege is held, keyed by the privilege and its objects."""
        columns: dict[tuple[HeldPrivilege, tuple[Object, ...]], set[str]] = {}
        for held, objects in self._objects.items():
            distinct = tuple(sorted(set(objects), key=lambda item: (item.label, item.oid)))
            if held.column is None:
                columns[held, distinct] = set()
            else:
                # The empty name keeps column privileges apart from the same privilege on the whole relation.
                columns.setdefault((held._replace(column=""), distinct), set()).add(held.column)
        return columns


def count_objects(examined: Iterable[ComparedObjects]) -> Mapping[tuple[str, str | None], int]:
    """Return the number of objects by kind and schema, except for system schemas, which are examined only in part."""
    counts: Counter[tuple[str, str | None]] = Counter()
    for compared in examined:
        if compared.schema is not None and not is_system_schema(compared.schema):
            counts[compared.kind, compared.schema] += len(compared.objects)
    return counts


def sort_explanations(explanations: Iterable[Explanation]) -> list[Explanation]:
    """Return the explanations of one role, ordered by kind, schema, objects and privilege."""
    return sorted(explanations, key=lambda item: (get_sort_key(item), get_tiebreaker(item.held)))


def get_sort_key(explanation: Explanation) -> tuple[Any, ...]:
    """Return the part of the order of ``sort_explanations`` that is the same for every role."""
    held = explanation.held
    labels = [item.label for item in explanation.objects]
    return _KIND_ORDER[held.kind], held.schema or "", labels, explanation.columns, _rank_privilege(held)


def get_tiebreaker(held: HeldPrivilege) -> list[str]:
    """Return the order of explanations whose ``get_sort_key`` is equal."""
    return [str(value or "") for value in held]


def _rank_privilege(held: HeldPrivilege) -> int:
    """Return a privilege's position in PostgreSQL's documentation. Pseudo-privileges come last."""
    if held.kind not in KINDS:
        return 0
    privileges = list(KINDS[held.kind].privileges)
    if held.privilege in privileges:
        return privileges.index(held.privilege)
    return len(privileges)
