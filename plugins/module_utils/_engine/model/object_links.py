# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""The links through which access to one object can lead to access to another."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import NamedTuple

from .rules import Rules

#: Objects in pg_catalog that expose the contents of any table.
DATA_READERS = ("lo_import", "pg_read_binary_file", "pg_read_file", "pg_statistic", "pg_statistic_ext_data")


#: Functions in pg_catalog that write server files. The last two are from the adminpack extension.
FILE_WRITERS = ("lo_export", "pg_file_rename", "pg_file_write")


class TriggerCall(NamedTuple):
    """A trigger function of a relation, and the statements that fire it: none if the trigger is disabled."""

    relation: int
    function: int
    events: tuple[str, ...]


class Cascade(NamedTuple):
    """A foreign key that turns ``event`` on the referenced table into ``action`` on the referencing table."""

    referenced: int
    event: str
    referencing: int
    action: str


class RelationDependency(NamedTuple):
    """A function or type on which a relation depends. ``kind`` is "function" or "type"."""

    relation: int
    kind: str
    oid: int


class SystemGrant(NamedTuple):
    """A privilege on one of ``DATA_READERS`` or ``FILE_WRITERS``. Only functions have ``arguments``."""

    name: str
    arguments: str | None
    privilege: str
    grantee: int


@dataclass(frozen=True)
class ObjectLinks:
    """The links between a database's objects, which are identified by OID.

    Attributes:
        definers: SECURITY DEFINER functions.
        aggregates: Pairs of an aggregate and one of its support functions.
        triggers: User-defined triggers.
        event_triggers: The functions of enabled event triggers.
        cascades: Foreign keys with a referential action that writes.
        inheritance: Pairs of a parent table and a partition or child table.
        rules: The relations that views and rules use.
        mentions: Pairs of a materialized view and a relation that it mentions, if only as a constant.
        dependencies: The functions and types on which relations depend.
        system_grants: Privileges in pg_catalog that bypass table privileges.
        secured: Tables with row security, and whether it is forced.
    """

    definers: frozenset[int] = frozenset()
    aggregates: tuple[tuple[int, int], ...] = ()
    triggers: tuple[TriggerCall, ...] = ()
    event_triggers: frozenset[int] = frozenset()
    cascades: tuple[Cascade, ...] = ()
    inheritance: tuple[tuple[int, int], ...] = ()
    rules: Rules = field(default_factory=Rules)
    mentions: tuple[tuple[int, int], ...] = ()
    dependencies: tuple[RelationDependency, ...] = ()
    system_grants: tuple[SystemGrant, ...] = ()
    secured: Mapping[int, bool] = field(default_factory=dict)
