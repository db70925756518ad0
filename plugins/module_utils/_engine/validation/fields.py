# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Validated values."""

from __future__ import annotations

from typing import Any, NamedTuple


class _Broken:
    """What a value becomes that was given and cannot be used: its problem is reported, so nothing else should be."""

    def __repr__(self) -> str:
        return "BROKEN"


BROKEN = _Broken()


class Item(NamedTuple):
    """One usable element of a list, with the path it had before unusable ones were left out."""

    path: str
    value: Any


class Fields:
    """The usable values of one dict by the options' own names, and in ``broken`` the names of the unusable ones."""

    def __init__(self, path: str, values: dict[str, Any] | None = None) -> None:
        self.path = path
        self._prefix = path if not path or path.endswith(": ") else f"{path}."
        self.values: dict[str, Any] = {} if values is None else values
        self.broken: set[str] = set()
        #: The paths of keys that stand elsewhere, or under another name.
        self.paths: dict[str, str] = {}

    def __getitem__(self, name: str) -> Any:
        """The value; None when it was omitted or unusable."""
        return self.values.get(name)

    def items(self, name: str) -> tuple[Item, ...]:
        """Return the usable elements of a list, or a single value as the only one."""
        value = self.values.get(name)
        if value is None or isinstance(value, tuple):
            return value or ()
        return (Item(self.path_of(name), value),)

    def texts(self, name: str) -> tuple[Any, ...]:
        """Return the usable elements of a list, without their paths."""
        return tuple(item.value for item in self.items(name))

    def omitted(self, name: str) -> bool:
        """Return whether nothing was given, not even something unusable."""
        return name not in self.values and name not in self.broken

    def path_of(self, name: str) -> str:
        """Return the path of one of the keys, as it was written."""
        return self.paths.get(name) or self._prefix + name

    def put(self, name: str, value: Any, path: str) -> None:
        """Add a value that the file gives elsewhere."""
        self.values[name] = value
        self.paths[name] = path
