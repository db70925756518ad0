# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Hold the statements of a plan, and the roles that run them."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from typing import Any, NamedTuple

from .changes import Change
from .quoting import to_text
from .snapshot import RoleRef

#: The changes in one database, by their kind.
ByKind = Mapping[type[Change], list[Any]]

#: How many objects a statement names if it is only there to be read.
SHOWN = 3


class Statement(NamedTuple):
    """A statement of a plan, and the changes that it makes: none if it only sets a role or lends a schema.

    ``text``: as it is sent, but with a mask instead of a password. ``database``: as in the changes. ``whole``: it has
    ALL ... IN SCHEMA instead of names. ``shortened``: with three names and a count, if it names more objects.
    """

    text: str
    changes: Sequence[Change] = ()
    database: str | None = None
    all_in_schema: bool = False
    shortened: str | None = None

    @property
    def brief(self) -> str:
        """The statement as people read it."""
        return self.text if self.shortened is None else self.shortened

    @classmethod
    def of(cls, composed: Any, changes: Sequence[Change] = ()) -> Statement:
        """Make a statement of composed SQL. Raises UnicodeEncodeError if a name is not valid UTF-8."""
        return cls(to_text(composed), changes)


class Section(NamedTuple):
    """Statements that run as the same role, None for the admin login. ``schemas``: where the objects are that they
    name.
    """

    run_as: RoleRef | None
    statements: Sequence[Statement]
    schemas: frozenset[str] = frozenset()


def sort_roles(roles: Iterable[RoleRef]) -> tuple[RoleRef, ...]:
    """Return roles in the order in which statements name them."""
    return tuple(sorted(roles, key=lambda role: role.name))


def sort_by_role(sections: Iterable[Section]) -> list[Section]:
    """Return sections in an order that switches to each role once. Those of the admin login come first."""
    return sorted(sections, key=lambda section: [section.run_as.oid] if section.run_as else [])
