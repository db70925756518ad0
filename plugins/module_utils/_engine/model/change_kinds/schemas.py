# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Changes to schemas and their owners."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import Any

from ..effects import (
    Effect,
    SchemaEffect,
)
from ..quoting import compose
from ..roles import RoleRef
from .base import Change, ChangeSubject


class _SchemaChange(Change):
    name: str
    owner: RoleRef | None
    locks = ("owner",)

    def get_subject(self) -> ChangeSubject:
        return ChangeSubject(self.owner, "schema", None, self.name)


@dataclass(frozen=True)
class CreateSchema(_SchemaChange):
    """Create a schema. If ``owner`` is None, the admin login owns it."""

    name: str
    owner: RoleRef | None
    source: str = field()
    run_as: RoleRef | None = None

    result_name = "create_schema"

    def to_sql(self) -> Iterator[Any]:
        if self.owner is None:
            yield compose("CREATE SCHEMA {}", self.name)
        else:
            yield compose("CREATE SCHEMA {} AUTHORIZATION {}", self.name, self.owner)

    def describe(self) -> Iterator[Effect]:
        yield SchemaEffect(self.name, self.owner)


@dataclass(frozen=True)
class AlterSchemaOwner(_SchemaChange):
    """Change a schema's owner from ``before`` to ``owner``."""

    oid: int
    name: str
    owner: RoleRef
    before: RoleRef
    source: str = field()
    run_as: RoleRef | None = None

    result_name = "alter_schema_owner"
    only_adds = False

    def to_sql(self) -> Iterator[Any]:
        yield compose("ALTER SCHEMA {} OWNER TO {}", self.name, self.owner)

    def describe(self) -> Iterator[Effect]:
        yield SchemaEffect(self.name, self.owner, self.before)
