# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Number the objects and the lists of objects in the report data, so that each name is stored once."""

from __future__ import annotations

from collections.abc import Hashable, Iterable
from typing import Any, Generic, TypeVar

from ..explain.compared_objects import ComparedObjects
from ..model.code_use import CodeUse
from ..model.objects import Object

Value = TypeVar("Value", bound=Hashable)


class Numbering(Generic[Value]):
    """Assigns consecutive numbers to distinct values.

    Attributes:
        numbers: The number of each value, in ascending order.
    """

    def __init__(self) -> None:
        self.numbers: dict[Value, int] = {}

    def add(self, value: Value) -> int:
        """Return the number of a value, which need not be new."""
        return self.numbers.setdefault(value, len(self.numbers))


class ObjectIndex:
    """The objects on which roles have privileges."""

    def __init__(self) -> None:
        self._objects: Numbering[tuple[str, str | None, Object]] = Numbering()
        self._lists: Numbering[tuple[int, ...]] = Numbering()

    def add_all(self, objects: Iterable[ComparedObjects]) -> None:
        """Add objects, even if no privilege names them."""
        for compared in objects:
            for item in compared.objects:
                self._objects.add((compared.kind, compared.schema, item))

    def add_list(self, kind: str, schema: str | None, objects: Iterable[Object]) -> int:
        """Return the number of a list of objects."""
        return self._lists.add(tuple(self._objects.add((kind, schema, item)) for item in objects))

    def to_data(self, code_use: CodeUse) -> dict[str, Any]:
        """Return ``objects`` as kind, schema and name, ``object_lists``, and the facts that affect access to tables."""
        objects = []
        tables = {}
        for (kind, schema, item), number in self._objects.numbers.items():
            objects.append([kind, schema, item.label])
            if kind == "table":
                tables[item.oid] = number

        parents = []
        for oid, number in tables.items():
            for parent, is_partition in code_use.parents.get(oid, ()):
                if parent in tables:
                    parents.append([number, tables[parent], is_partition])
        return {
            "objects": objects,
            "object_lists": list(self._lists.numbers),
            "parents": parents,
            "row_security": [number for oid, number in tables.items() if oid in code_use.row_security],
        }
