# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""The input and output of an export."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any, NamedTuple

from ..common.patterns import matches_any


@dataclass(frozen=True)
class ExportPatterns:
    """The schemas and roles to export, as patterns, and how to name their objects.

    Attributes:
        schemas: The schemas to export, or None for all.
        roles: The roles to export, or None for all.
        ignore_roles: The roles that the manifest must not mention.
        wildcards: The option of that name.
        database_owner: Whether to export the owner of the database.
        complete: Whether the manifest is to account for everything, as ``complete: true`` requires.
    """

    schemas: tuple[str, ...] | None = None
    roles: tuple[str, ...] | None = None
    ignore_roles: tuple[str, ...] = ()
    wildcards: bool = False
    database_owner: bool = False
    complete: bool = False

    def includes_schema(self, name: str) -> bool:
        """Return whether a schema is selected."""
        return self.schemas is None or matches_any(name, self.schemas)


class Omission(NamedTuple):
    """Something in the catalog that a manifest cannot express. It is an item of ``not_exported``.

    Attributes:
        kind: Its category, such as "grant" or "role".
        role: The role concerned, or None for PUBLIC or no role.
        object: The object concerned, as ``describe_object`` returns it.
        description: A description for the user.
        reason: A documented code.
    """

    kind: str
    role: str | None
    object: dict[str, Any] | None
    description: str
    reason: str


class ExportedManifest(NamedTuple):
    """A manifest, everything that it omits, and the relations that it accepts as ways around row security."""

    manifest: dict[str, Any]
    omissions: tuple[Omission, ...]
    bypasses: tuple[str, ...] = ()
