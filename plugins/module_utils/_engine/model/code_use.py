# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""The part of a snapshot that describes indirect access through views, functions, policies and constraints."""

from __future__ import annotations

from collections.abc import Mapping
from typing import NamedTuple

from .acl import Acl
from .object_id import ObjectId
from .rules import Views


class ViewNeeds(NamedTuple):
    """The commands that a view accepts, and the columns on which it needs privileges.

    Attributes:
        updatable: The bit mask from ``pg_relation_is_updatable``, with triggers.
        instead: A mask of the commands that an INSTEAD trigger or rule handles.
        columns: The names of the columns that its query mentions, by the OID of each relation but the system catalogs.
    """

    updatable: int
    instead: int
    columns: Mapping[int, tuple[str, ...]]


class Clause(NamedTuple):
    """The USING or WITH CHECK expression of a row security policy.

    Attributes:
        always_true: Whether it accepts every row.
        functions: The OIDs of the functions that it calls.
        relations: The columns that it reads from other relations, by relation OID.
    """

    always_true: bool
    functions: tuple[int, ...]
    relations: Mapping[int, tuple[str, ...]]


class RowPolicy(NamedTuple):
    """A row of ``pg_policy``. As in PostgreSQL, ``check`` defaults to ``using``."""

    name: str
    commands: tuple[str, ...]
    permissive: bool
    roles: tuple[int, ...]
    using: Clause | None
    check: Clause | None


class RowSecurity(NamedTuple):
    """The policies of a table with row security enabled. If ``forced``, they also apply to its owner."""

    forced: bool
    policies: tuple[RowPolicy, ...]


class ForeignKeyCheck(NamedTuple):
    """The OID of the table that a foreign key queries, and the name of the constraint."""

    queried: int
    name: str


class RelationCall(NamedTuple):
    """A function that a relation's own definition calls.

    Attributes:
        function: The OID of the function.
        caller_type: The type of the calling object, such as ``constraint``, ``index`` or ``partition_key``.
        caller_name: Its name, or None for a partition key.
    """

    function: int
    caller_type: str
    caller_name: str | None


class CodeUse(NamedTuple):
    """The objects that views, functions and constraints depend on at run time, by OID.

    Attributes:
        views: The relations that views read.
        view_needs: By view, without the materialized ones.
        trigger_functions: Functions that only triggers call.
        definers: SECURITY DEFINER routines.
        referenced: Functions and relations that stored expressions use, which needs no USAGE on their schemas.
        relation_calls: By relation and privilege, the functions that such a statement calls.
        function_calls: By function, each function that it calls, and whether it does so as its owner.
        foreign_keys: By table and privilege, the checks that the statement runs.
        row_security: By table.
        parents: By table, each table that it inherits from, and whether it is a partition of that table.
    """

    views: Views = Views()
    view_needs: Mapping[int, ViewNeeds] = {}
    trigger_functions: frozenset[int] = frozenset()
    referenced: frozenset[ObjectId] = frozenset()
    relation_calls: Mapping[tuple[int, str], list[RelationCall]] = {}
    function_calls: Mapping[int, list[tuple[int, bool]]] = {}
    foreign_keys: Mapping[tuple[int, str], list[ForeignKeyCheck]] = {}
    row_security: Mapping[int, RowSecurity] = {}
    parents: Mapping[int, list[tuple[int, bool]]] = {}
    definers: frozenset[int] = frozenset()


class ViewSource(NamedTuple):
    """A relation that a view reads. ``acl`` is for relations that a snapshot lacks, such as system catalogs."""

    oid: int
    row_security: bool
    acl: Acl


class OwnerCode(NamedTuple):
    """SECURITY DEFINER functions, and the relations that each view reads as its owner."""

    definers: frozenset[ObjectId]
    views: Mapping[ObjectId, list[ViewSource]]
