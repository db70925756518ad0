# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""A request for temporary access, and the privileges that it would convey."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from datetime import timedelta
from typing import NamedTuple

from ..common.privileges import COVERS, STORE_SCHEMA


@dataclass(frozen=True)
class AccessRequest:
    """The options of ``pg_temporary_access`` with ``state: present``.

    Attributes:
        group: The group to grant.
        member: The login that receives it.
        duration: How long the membership lasts from now.
        reason: Why it is needed.
        renew: Whether an active temporary membership gets a new expiry.
        requested_by: Who requested it.
        approved_by: Who approved it.
    """

    group: str
    member: str
    duration: timedelta
    reason: str
    renew: bool = False
    requested_by: str | None = None
    approved_by: str | None = None


class HeldPrivilege(NamedTuple):
    """A privilege that a role holds on at least one object of a kind.

    Attributes:
        role: The role's OID.
        privilege: The SQL keyword.
        grantable: Whether it includes the grant option.
        kind: The object type, or an empty string if it is unknown. ``system_table`` stands for system catalogs and
            state tables, and ``trigger_function`` for trigger functions with SECURITY DEFINER.
        name: One of the objects, or None for a default privilege.
        database: The database of that object, or an empty string for the connected one and for shared objects.
    """

    role: int
    privilege: str
    grantable: bool
    kind: str
    name: str | None
    database: str = ""


def classify_object(kind: str, schema: str | None) -> str:
    """Return the ``HeldPrivilege.kind`` of an object in a plan, unless it is a trigger function."""
    if schema in ("pg_catalog", STORE_SCHEMA) and kind in (*COVERS["table"], "sequence"):
        return "system_table"
    return "table" if kind in COVERS["table"] else kind


class UsedDatabase(NamedTuple):
    """A valid database in which a role has privileges. The connected one has an empty ``name``."""

    role: int
    name: str
    accepts_connections: bool


@dataclass(frozen=True)
class GroupHoldings:
    """The objects and privileges that temporary groups and their own groups have, outside invalid databases.

    Attributes:
        owned: The number of objects by owner's OID and database. The database is an empty string for the connected
            one, and None for a tablespace. A database counts as an object in itself.
        privileges: Their privileges in the databases that were read, beginning with those in the connected one.
        databases: The databases in which they have privileges.
    """

    owned: Mapping[tuple[int, str | None], int]
    privileges: Sequence[HeldPrivilege]
    databases: Sequence[UsedDatabase]
