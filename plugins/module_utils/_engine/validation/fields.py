# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Validated values, with the paths at which the user wrote them."""

from __future__ import annotations

from typing import Any, NamedTuple


class _Invalid:
    def __repr__(self) -> str:
        return "INVALID"


#: Replaces a value whose problem has been reported, so that it causes no follow-up errors.
INVALID = _Invalid()


class Item(NamedTuple):
    """A valid list element. Its path has the original index, even if invalid elements were dropped."""

    path: str
    value: Any


class Fields:
    """The validated content of a dict, by canonical option name.

    Attributes:
        path: The path of the dict.
        values: The valid values. A list is a tuple of ``Item``, and a nested dict is another ``Fields``.
        invalid: The options for which a problem has been reported.
        paths: The paths of values that were written under an alias, or elsewhere in the file.
    """

    def __init__(self, path: str) -> None:
        self.path = path
        self.values: dict[str, Any] = {}
        self.invalid: set[str] = set()
        self.paths: dict[str, str] = {}
        self._prefix = path
        if path and not path.endswith(": "):
            self._prefix += "."

    def __getitem__(self, name: str) -> Any:
        """Return an option's value, or None if it is omitted or invalid."""
        return self.values.get(name)

    def items(self, name: str) -> tuple[Item, ...]:
        """Return the valid elements of a list. A single value counts as a list of one."""
        value = self.values.get(name)
        if value is None:
            return ()
        if isinstance(value, tuple):
            return value
        return (Item(self.path_of(name), value),)

    def elements(self, name: str) -> tuple[Any, ...]:
        """Return the values of ``items``, without their paths."""
        return tuple(item.value for item in self.items(name))

    def is_omitted(self, name: str) -> bool:
        """Return whether an option has neither a valid nor an invalid value."""
        return name not in self.values and name not in self.invalid

    def path_of(self, name: str) -> str:
        """Return the path at which an option was written, or would have to be."""
        return self.paths.get(name) or self._prefix + name

    def put(self, name: str, value: Any, path: str) -> None:
        """Set an option to a value that was written at another path."""
        self.values[name] = value
        self.paths[name] = path
