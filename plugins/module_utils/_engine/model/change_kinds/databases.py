# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""The creation of a database, which is the only change that a run makes to one."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import Any

from ..effects import DatabaseEffect, Effect
from ..quoting import compose, to_text
from ..roles import RoleRef
from .base import Change

#: The database that CREATE DATABASE copies by default.
TEMPLATE = "template1"


@dataclass(frozen=True)
class CreateDatabase(Change):
    """Create a database from ``TEMPLATE``.

    The statement cannot run in a transaction. It precedes that of the database's part, so the planner never sees it.
    """

    name: str
    owner: RoleRef
    source: str = field()

    @property
    def text(self) -> str:
        """The statement."""
        return to_text(next(self.to_sql()))

    def to_sql(self) -> Iterator[Any]:
        yield compose("CREATE DATABASE {} OWNER {}", self.name, self.owner)

    def describe(self) -> Iterator[Effect]:
        yield DatabaseEffect(self.name, self.owner.name)

    def describe_irreversible(self) -> str:
        return f"database {self.name} is not dropped, and is left as a copy of {TEMPLATE} to which PUBLIC can connect"
