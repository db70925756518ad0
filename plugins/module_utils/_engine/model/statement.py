# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""The SQL statements of a plan, grouped by the role that runs them."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from typing import Any, NamedTuple

from .changes import Change
from .quoting import to_text
from .roles import RoleRef

#: The changes in one database, by class.
ByKind = Mapping[type[Change], list[Any]]

#: The number of objects that an abbreviated statement names.
SHOWN = 3


class Statement(NamedTuple):
    """One statement of a plan.

    Attributes:
        text: The SQL as it is sent, except that a password is masked.
        changes: The changes that it makes. Empty if it only switches roles or grants transient USAGE.
        database: Another database in which it runs, or None for the connected one.
        all_in_schema: Whether it uses ALL ... IN SCHEMA instead of naming its objects.
        shortened: An abbreviation with ``SHOWN`` objects and a count, if it names more.
    """

    text: str
    changes: Sequence[Change] = ()
    database: str | None = None
    all_in_schema: bool = False
    shortened: str | None = None

    @property
    def brief(self) -> str:
        """The abbreviated text if there is one, otherwise the full text."""
        if self.shortened is None:
            return self.text
        return self.shortened

    @classmethod
    def of(cls, composed: Any, changes: Sequence[Change] = ()) -> Statement:
        """Return a statement for composed SQL.

        Raises:
            UnicodeEncodeError: A name is not valid UTF-8.
        """
        return cls(to_text(composed), changes)


class Section(NamedTuple):
    """Consecutive statements that run as the same role.

    Attributes:
        run_as: That role, or None for the admin login.
        statements: The statements.
        schemas: The schemas of the objects that they name.
    """

    run_as: RoleRef | None
    statements: Sequence[Statement]
    schemas: frozenset[str] = frozenset()


def sort_roles(roles: Iterable[RoleRef]) -> tuple[RoleRef, ...]:
    """Return roles in the order in which statements name them."""
    return tuple(sorted(roles, key=lambda role: role.name))


def sort_by_role(sections: Iterable[Section]) -> list[Section]:
    """Return sections in an order that switches to each role only once: the admin login, then the others by name.

    OIDs must not determine the order, because a role that a plan creates gets its OID only when the plan is applied.
    """

    def sort_key(section: Section) -> str:
        if section.run_as is None:
            return ""
        return section.run_as.name

    return sorted(sections, key=sort_key)
