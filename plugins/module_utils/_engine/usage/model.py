# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""The evidence from which privilege usage is determined.

A time that is unknown is ``EPOCH``, which sorts before all others.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from datetime import datetime
from typing import NamedTuple

from ..common.timestamps import EPOCH

#: The levels of evidence that a table was not used, from weakest to strongest. Views have no statistics of their own.
VIEW = 0
POSSIBLY_SCANNED = 1
NOT_SCANNED = 2
NOT_PLANNED = 3


class Statement(NamedTuple):
    """A statement that a role has run.

    Attributes:
        text: Its text, or None if the server has lost or truncated it.
        role: The role's OID.
        calls: The number of completed executions.
        new: Whether it may have run since the last snapshot.
        server: The standby's address, or an empty string for the primary.
    """

    text: str | None
    role: int
    calls: int
    new: bool = True
    server: str = ""


class Counters(NamedTuple):
    """The state of ``pg_stat_statements``. As long as it stays the same, no statement has been evicted.

    Attributes:
        reset_at: When the statistics were last reset, in microseconds since the epoch. Snapshots store it as JSON.
        evictions: How often statements were evicted for lack of space.
        tracks_nested: Whether statements inside functions are tracked.
    """

    reset_at: int
    evictions: int
    tracks_nested: bool


class UsageRecord(NamedTuple):
    """A row of a usage snapshot. Object names are case-folded.

    Without ``object``, the record is a caveat: ``statements`` is then the level from ``find_merged_privileges`` or, if
    there is no ``privilege`` either, the reason why the role's usage is unknown.

    Attributes:
        role: The role's name, or an empty string for any role.
        privilege: The privilege, or an empty string for those on functions, sequences and schemas.
        schema: The schema, if the statement named it.
        object: The object's name or keyword.
        statements: The commands that certainly used the privilege, separated by commas. Empty if use is only possible.
        last_seen: When the record was last written.
    """

    role: str
    privilege: str
    schema: str
    object: str
    statements: str
    last_seen: datetime = EPOCH


class TableActivity(NamedTuple):
    """The activity of a table or view, according to the cumulative statistics.

    Attributes:
        schema: Its schema.
        name: Its name.
        level: VIEW, POSSIBLY_SCANNED, NOT_SCANNED or NOT_PLANNED.
        last_scan: When it was last scanned. This is unknown before PostgreSQL 16.
    """

    schema: str
    name: str
    level: int
    last_scan: datetime


class CodeDependency(NamedTuple):
    """Objects that stored code uses according to pg_depend.

    Attributes:
        name: The relation or function to which the code belongs. It is empty if any statement can run the code.
        owner: The OID of the role whose privileges are checked, or None for the current user.
        writes: Whether the code can require more than SELECT.
        only_on_write: Whether only statements that write run the code.
        used: The names of the relations and functions that it uses.
    """

    name: str
    owner: int | None
    writes: bool
    only_on_write: bool
    used: list[str]


class SourceCode(NamedTuple):
    """Code that is stored as text, so that its dependencies are not recorded.

    Attributes:
        name: The function or relation to which it belongs.
        text: The code. It is empty for C functions.
        definer: The OID of the owner of a SECURITY DEFINER function, otherwise None.
        untracked: Whether it can run statements that ``pg_stat_statements`` misses.
        is_function: Whether it is a function's body.
    """

    name: str
    text: str
    definer: int | None
    untracked: bool
    is_function: bool


class TableLink(NamedTuple):
    """A table and its child, or else a table and the table that one of its foreign keys references."""

    table: str
    other: str
    is_inheritance: bool


@dataclass(frozen=True)
class ServerStatistics:
    """One server's statistics about the statements in a database.

    Attributes:
        name: The standby's address, or an empty string for the primary.
        problem: Why the statistics are unavailable, or None.
        since: The time since which the server has tracked all statements.
        completed: The statements in ``pg_stat_statements``.
        running: The statements that are still running.
        tables: The activity of each table and view.
        counters: The state of ``pg_stat_statements``.
        has_standbys: Whether the server has standbys.
        subscribers: The OIDs of the owners of subscriptions.
    """

    name: str = ""
    problem: str | None = None
    since: datetime = EPOCH
    completed: Sequence[Statement] = ()
    running: Sequence[Statement] = ()
    tables: Sequence[TableActivity] = ()
    counters: Counters | None = None
    has_standbys: bool = False
    subscribers: Sequence[int] = ()


@dataclass(frozen=True)
class UsageEvidence:
    """The combined evidence of privilege usage in a database.

    Attributes:
        problem: Why usage cannot be determined, or None.
        since: The start of the tracking period, in which all statements are known.
        first_snapshot_at: The start of the period that snapshots cover, if there are any.
        last_snapshot_at: When the last snapshot was taken, if there is one.
        has_snapshot: Whether the state store has a snapshot.
        records: The rows of that snapshot.
        statements: The statements on all queried servers.
        counters: The state of ``pg_stat_statements`` by server, or None if it could not be read.
        tracks_nested: Whether all servers track statements inside functions.
        has_unqueried_standbys: Whether there are standbys although none were listed.
        subscribers: The OIDs of the owners of subscriptions.
        dependencies: The recorded dependencies of stored code.
        sources: The stored code that is only text.
        lookup_functions: The functions that find an object by a constant, each with whether it may read the object.
        names_by_schema: The names of the objects in each schema.
        table_links: Inheritance relationships and foreign keys.
        tables: The activity of each table and view on all queried servers.
    """

    problem: str | None = None
    since: datetime = EPOCH
    first_snapshot_at: datetime = EPOCH
    last_snapshot_at: datetime = EPOCH
    has_snapshot: bool = False
    records: Sequence[UsageRecord] = ()
    statements: Sequence[Statement] = ()
    counters: Mapping[str, Counters] | None = None
    tracks_nested: bool = False
    has_unqueried_standbys: bool = False
    subscribers: frozenset[int] = frozenset()
    dependencies: Sequence[CodeDependency] = ()
    sources: Sequence[SourceCode] = ()
    lookup_functions: Mapping[str, bool] = field(default_factory=dict)
    names_by_schema: Mapping[str, list[str]] = field(default_factory=dict)
    table_links: Sequence[TableLink] = ()
    tables: Sequence[TableActivity] = ()
