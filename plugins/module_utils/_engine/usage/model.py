# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""The evidence from which privilege usage is determined.

A time that is unknown is ``EPOCH``, which sorts before all others.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence, Set
from dataclasses import dataclass, field
from datetime import datetime
from typing import NamedTuple

from ..common.timestamps import EPOCH
from .status import Period, Usage

#: The kinds of activity that the cumulative statistics show, or cannot rule out, for a relation. READ includes scans,
#: locks and recent planning. PLANNED also applies to all tables on which planning leaves no trace.
ANY_TABLE = "any"
PLANNED = "planned"
READ = "read"
INSERTED = "inserted"
INSERT_ABORTED = "insert_aborted"
UPDATED = "updated"
DELETED = "deleted"

#: The activity that shows a write, by privilege.
WRITTEN: Mapping[str, str] = {"INSERT": INSERTED, "UPDATE": UPDATED, "DELETE": DELETED}

#: Like ANY_TABLE, for statements that ran while table activity was not counted.
UNCOUNTED = "uncounted"

#: The prefix of activity that no statement explains, and of activity in a period in which statements were evicted.
UNEXPLAINED = "unexplained "
EVICTED = "evicted "

#: The kinds of records in a usage snapshot.
USE = "use"
MENTION = "mention"
SEEN = "seen"
PROBLEM = "problem"
BLIND_SPOT = "blind_spot"
ACTIVITY = "activity"

#: A relation's schema and name.
RelationKey = tuple[str, str]


class BlindSpot(NamedTuple):
    """Statements of a role that may be missing from ``pg_stat_statements``.

    Attributes:
        privilege: The privilege that they may have used. EXECUTE stands for all functions.
        activity: The activity that they would have caused on a table, such as READ.
        reason: Why they may be missing, as a key of ``REASONS``.
    """

    privilege: str
    activity: str
    reason: str


class TrackedStatement(NamedTuple):
    """A statement that a role has run.

    Attributes:
        text: Its text, or None if the server has lost or truncated it.
        role: The role's OID.
        calls: The number of completed executions. It is 0 for the current or last statement of a session.
        rows: The number of rows that these executions returned or changed.
        first_seen: When it first ran. This is unknown before PostgreSQL 17.
        server: The standby's address, or an empty string for the primary.
        top_level: Whether a client is known to have sent it, rather than a function.
        new: Whether it may have run since the last snapshot.
        counted: Whether the table statistics cover all of its executions.
    """

    text: str | None
    role: int
    calls: int = 0
    rows: int = 0
    first_seen: datetime = EPOCH
    server: str = ""
    top_level: bool = False
    new: bool = True
    counted: bool = True


class Counters(NamedTuple):
    """The state of a server's statistics. As long as it stays the same, no statement or activity has been lost.

    Attributes:
        reset_at: When ``pg_stat_statements`` was reset, in microseconds since the epoch. Snapshots store it as JSON.
        evictions: How often statements were evicted for lack of space.
        tracks_nested: Whether statements inside functions are tracked.
        tables_reset_at: When any table statistics of the database were reset, in microseconds, or 0.
    """

    reset_at: int
    evictions: int
    tracks_nested: bool
    tables_reset_at: int


class UsageRecord(NamedTuple):
    """A row of a usage snapshot. The names in a USE or a MENTION are case-folded.

    Attributes:
        kind: USE, MENTION, SEEN, PROBLEM, BLIND_SPOT or ACTIVITY.
        role: The role's name, or an empty string if the role is unknown or irrelevant.
        role_oid: Its OID. Without a name, this is 0 for any role, or else the highest OID of the former members.
        privilege: The privilege, or an empty string for those on functions, sequences and schemas.
        schema: The schema, if it is known.
        object: The object's name or keyword.
        detail: The reason of a PROBLEM, the reason and activity of a BLIND_SPOT, or the kind of ACTIVITY.
        last_seen: When the record was last written.
    """

    kind: str
    role: str = ""
    role_oid: int = 0
    privilege: str = ""
    schema: str = ""
    object: str = ""
    detail: str = ""
    last_seen: datetime = EPOCH


class TableCounters(NamedTuple):
    """The cumulative counters of a relation. Aborted transactions count too.

    Attributes:
        scans: The scans of the table and its indexes.
        blocks: The accesses to its indexes, or to a sequence.
        inserted: The inserted rows.
        updated: The updated rows.
        deleted: The deleted rows.
        live: The estimated number of rows, to which aborted inserts add nothing.
    """

    scans: int = 0
    blocks: int = 0
    inserted: int = 0
    updated: int = 0
    deleted: int = 0
    live: int = 0


class TableStatistics(NamedTuple):
    """The cumulative statistics of a relation on one server.

    Attributes:
        oid: Its OID.
        schema: Its schema.
        name: Its name.
        kind: Its ``relkind``.
        has_btree: Whether it has a valid B-tree index.
        locked: Whether a transaction is using it, whose activity is not counted yet.
        last_scan: When it was last scanned. This is unknown before PostgreSQL 16.
        unchanged_since: When it was analyzed, if no change has been committed since.
        counters: Its counters.
    """

    oid: int
    schema: str
    name: str
    kind: str
    has_btree: bool
    locked: bool
    last_scan: datetime
    unchanged_since: datetime
    counters: TableCounters


class CodeDependency(NamedTuple):
    """Objects that stored code uses according to pg_depend.

    Attributes:
        name: The relation or function to which the code belongs. It is empty if any statement can run the code.
        owner: The OID of the role whose privileges are checked, or None for the current user.
        runs_as_owner: Whether that role also becomes the current user, for all code that this code runs.
        writes: Whether the code can require more than SELECT.
        only_on_write: Whether only statements that write run the code.
        used: The names of the relations and functions that it uses.
    """

    name: str
    owner: int | None
    runs_as_owner: bool
    writes: bool
    only_on_write: bool
    used: list[str]


class SourceCode(NamedTuple):
    """Code that is stored as text, so that its dependencies are not recorded.

    Attributes:
        name: The function or relation to which it belongs.
        text: The code. It is empty for C functions.
        definer: The OID of the owner of a SECURITY DEFINER function, otherwise None.
        opaque: Whether it can run statements and is written in a language other than SQL and PL/pgSQL.
        parallel: Whether it can run in a parallel worker, whose statements are not tracked.
        is_callable: Whether it is the body of a function that a query can call.
    """

    name: str
    text: str
    definer: int | None
    opaque: bool
    parallel: bool
    is_callable: bool


class TableLink(NamedTuple):
    """A table and its child, or else a table and the table that one of its foreign keys references."""

    schema: str
    table: str
    owner: int
    other_schema: str
    other: str
    other_owner: int
    is_inheritance: bool


@dataclass(frozen=True)
class ServerStatistics:
    """One server's statistics about the statements in a database.

    Attributes:
        name: The standby's address, or an empty string for the primary.
        problem: Why the statistics are unavailable, or None.
        limit: The result for every privilege without a recorded use, if the settings omit statements of all roles.
        untracked_roles: The OIDs of the roles whose own settings omit statements.
        since: The time since which the server has tracked all statements.
        created_at: The earliest time at which the database is known to have existed.
        completed: The statements in ``pg_stat_statements``.
        sessions: The current or last statement of each session.
        unflushed_roles: The OIDs of the roles with sessions that may not have reported their table activity yet.
        tables: The statistics of each relation.
        called_functions: The schema and name of each function with counted calls.
        counters: The state of the statistics.
        has_standbys: Whether the server has standbys.
        subscribers: The OIDs of the owners of subscriptions.
    """

    name: str = ""
    problem: str | None = None
    limit: Usage | None = None
    untracked_roles: Sequence[int] = ()
    since: datetime = EPOCH
    created_at: datetime = EPOCH
    completed: Sequence[TrackedStatement] = ()
    sessions: Sequence[TrackedStatement] = ()
    unflushed_roles: Sequence[int] = ()
    tables: Sequence[TableStatistics] = ()
    called_functions: Sequence[RelationKey] = ()
    counters: Counters = Counters(0, 0, tracks_nested=False, tables_reset_at=0)  # noqa: RUF009
    has_standbys: bool = False
    subscribers: Sequence[int] = ()


@dataclass(frozen=True)
class Coverage:
    """The periods in which all statements were observed.

    Attributes:
        since: The start of the current period, or None if statements have been evicted since the last snapshot.
        closed: The earlier periods, oldest first.
    """

    since: datetime | None = None
    closed: tuple[Period, ...] = ()


@dataclass(frozen=True)
class UsageEvidence:
    """The combined evidence of privilege usage in a database.

    Attributes:
        problem: Why there is no evidence, or None.
        limit: The result for every privilege without a recorded use, if the settings omit statements of all roles.
        coverage: The fully observed periods.
        has_snapshot: Whether the state store has a snapshot.
        is_copy: Whether that snapshot came from another database or cluster, where roles had other OIDs.
        records: The rows of that snapshot.
        servers: The statistics of each queried server.
        statements: The statements on these servers.
        tracks_nested: Whether all servers track statements inside functions.
        has_unqueried_standbys: Whether there are standbys although none were listed.
        role_problems: The reasons why the statements of some roles are incomplete, by OID.
        dependencies: The recorded dependencies of stored code.
        sources: The stored code that is only text.
        lookup_functions: The functions that find an object by a constant, each with whether it may read the object.
        names_by_schema: The names of the objects in each schema.
        table_links: Inheritance relationships and foreign keys.
        possible_activity: For each relation, the activity that cannot be ruled out since the last snapshot.
        certain_activity: The part of it that is known to be recent.
    """

    problem: str | None = None
    limit: Usage | None = None
    coverage: Coverage = field(default_factory=Coverage)
    has_snapshot: bool = False
    is_copy: bool = False
    records: Sequence[UsageRecord] = ()
    servers: Sequence[ServerStatistics] = ()
    statements: Sequence[TrackedStatement] = ()
    tracks_nested: bool = False
    has_unqueried_standbys: bool = False
    role_problems: Mapping[int, str] = field(default_factory=dict)
    dependencies: Sequence[CodeDependency] = ()
    sources: Sequence[SourceCode] = ()
    lookup_functions: Mapping[str, bool] = field(default_factory=dict)
    names_by_schema: Mapping[str, list[str]] = field(default_factory=dict)
    table_links: Sequence[TableLink] = ()
    possible_activity: Mapping[RelationKey, Set[str]] = field(default_factory=dict)
    certain_activity: Mapping[RelationKey, Set[str]] = field(default_factory=dict)
