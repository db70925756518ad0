# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Divide a plan for several databases into parts, each of which has its own transaction."""

from __future__ import annotations

from dataclasses import dataclass

from ..common.privileges import KINDS, SHARED_KINDS

#: Stands for the cluster part wherever a database name is expected, such as in file names.
CLUSTER = "@cluster"


@dataclass(frozen=True)
class Part:
    """What a transaction may change. This base class includes everything, as in a task for one database."""

    has_roles = True
    has_local_objects = True

    def has_object(self, kind: str, name: str) -> bool:
        """Return whether the part includes an object. Kinds that are not in ``KINDS`` are properties of roles."""
        return self.has_local_objects if kind in KINDS and kind not in SHARED_KINDS else self.has_roles


@dataclass(frozen=True)
class ClusterPart(Part):
    """Roles, memberships, tablespaces, parameters, and the privileges on ``databases`` without parts of their own."""

    databases: frozenset[str]

    has_local_objects = False

    def has_object(self, kind: str, name: str) -> bool:
        return name in self.databases if kind == "database" else super().has_object(kind, name)


@dataclass(frozen=True)
class DatabasePart(Part):
    """One database, the objects in it, and the settings that roles have there."""

    database: str

    has_roles = False

    def has_object(self, kind: str, name: str) -> bool:
        return name == self.database if kind == "database" else super().has_object(kind, name)
