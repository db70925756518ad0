# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Count the locks that a plan holds until its transactions end, and compare them with the server's lock table.

What locks what was measured with pg_locks on PostgreSQL 14 to 19 (test_lock_table.py). An object takes one
entry in the table, however often and in whatever mode it is locked. The count leaves out what does not grow with the
plan: the lock for runs, the transaction itself and some catalogs.

The table is sized for max_locks_per_transaction * (max_connections + max_prepared_transactions) locks of all sessions,
and has room for the server's own processes too. Until PostgreSQL 18 it also grows into spare shared memory: 53200 came
at 1.65 times its size with 500 connections, at 1.85 (14) to 2.33 (18) times with 100, and far later on servers with few
connections. From 19 on it never grows. Sessions keep some weak locks on relations to themselves (16 before 18, then
max_locks_per_transaction rounded up to a power of two), but the count does not rely on that.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from typing import NamedTuple

from ...common.failure import Failure
from ...common.grouping import group_by
from ...common.privileges import PUBLIC_OID
from ...common.problems import Problem
from ...model.changes import Change, DropOwned, Grant, ReassignOwned, Revoke, TransientUsage
from ...model.dependencies import OWNER, POLICY, RoleDependencies
from ...model.snapshot import LockTable, Snapshot
from ...model.statement import Statement
from .privileges import LOCKS_NAMED_OBJECTS

CODE = "too_many_locks"

#: Kinds of objects that share a catalog, and so their OIDs.
_RELATIONS = dict.fromkeys(("table", "view", "materialized_view", "sequence"), "pg_class")

#: Hints propose multiples of this for max_locks_per_transaction.
_STEP = 16


class Locks(NamedTuple):
    """The locks of one transaction: on objects that GRANT and REVOKE name, on relations that REASSIGN OWNED moves, on
    objects that DROP OWNED destroys, and on roles, default privileges and policies.
    """

    named: int = 0
    moved: int = 0
    destroyed: int = 0
    others: int = 0

    @property
    def total(self) -> int:
        return sum(self)

    def __str__(self) -> str:
        parts = (
            (self.named, "objects named in GRANT and REVOKE"),
            (self.moved, "tables, indexes and other relations that REASSIGN OWNED hands over"),
            (self.destroyed, "objects that DROP OWNED destroys, with their indexes and other parts"),
            (self.others, "roles, default privileges and policies"),
        )
        return ", ".join(f"{count} for {what}" for count, what in parts if count)


def count_locks(
    statements: Sequence[Statement], changes: Iterable[Change], state: Snapshot
) -> Mapping[str | None, Locks]:
    """Count the locks that a plan takes in each database; None is the connected one."""
    counts = {}
    for database, here in group_by(changes, lambda change: change.database).items():
        named = _named_objects(statements, database) if state.server.version >= LOCKS_NAMED_OBJECTS else set()
        belongings = state.role_dependencies if database is None else state.other_databases[database].role_dependencies
        counts[database] = _count(here, named, belongings, database or state.server.database, state.server.version)
    return counts


def _named_objects(statements: Iterable[Statement], database: str | None) -> set[tuple[str, int]]:
    """Return the catalog and OID of each object that GRANT and REVOKE name. Parameters are not locked."""
    # Many changes are about the same objects, and many statements share a change.
    targets = {
        id(change.target.objects): change.target
        for statement in statements
        if statement.database == database and not statement.all_in_schema
        for change in statement.changes
        if isinstance(change, (Grant, Revoke)) and change.target.kind != "parameter"
    }
    return {
        (_RELATIONS.get(target.kind, target.kind), item.oid) for target in targets.values() for item in target.objects
    }


def _count(
    changes: Sequence[Change], named: set[tuple[str, int]], belongings: RoleDependencies, database: str, version: int
) -> Locks:
    roles = {getattr(change, name) for change in changes if version >= change.locks_since for name in change.locks}
    others = sum(role is not None and role.oid != PUBLIC_OID for role in roles)
    moved = destroyed = 0
    for change in changes:
        if isinstance(change, TransientUsage):
            others += version >= LOCKS_NAMED_OBJECTS  # the schema
        elif isinstance(change, ReassignOwned):
            moved += belongings.reassign_locks.get(change.role.oid, 0)
            for entry in belongings.dependencies:
                if (entry.role, entry.deptype, entry.catalog) == (change.role.oid, OWNER, "pg_class"):
                    named = named.difference((entry.catalog, oid) for oid, _column in entry.objects)
        elif isinstance(change, DropOwned):
            destroyed += belongings.drop_locks.get(change.role.oid, 0) if change.destroyed_count else 0
            others += _count_dependent_locks(change.role.oid, belongings, database)
    return Locks(len(named), moved, destroyed, others)


def _count_dependent_locks(role: int, belongings: RoleDependencies, database: str) -> int:
    """Count the locks that DROP OWNED takes besides those on the role's objects. Revoking privileges takes none."""
    count = 0
    for entry in belongings.dependencies:
        if (entry.role, entry.database) != (role, database):
            continue
        if entry.catalog in ("pg_default_acl", "pg_user_mapping"):
            count += entry.count
        elif entry.deptype == POLICY:
            count += 2 * entry.count  # The policy's table is locked as well.
    return count


# ---- compared with the lock table ------------------------------------------------------------------------------------


def find_lock_problems(counts: Mapping[str | None, Locks], table: LockTable) -> list[Problem]:
    """Return a problem for each transaction that does not fit into the lock table."""
    return [
        Problem(
            object=None if database is None else f"database {database}",
            message=f"{_describe(database, locks)}, and {_describe_table(table)}",
            hint=_hint(counts, table),
            code=CODE,
        )
        for database, locks in counts.items()
        if locks.total > table.capacity
    ]


def find_lock_warnings(counts: Mapping[str | None, Locks], table: LockTable) -> list[str]:
    """Return a warning for each transaction that takes more than half of the lock table."""
    return [
        f"{_describe(database, locks)}, and {_describe_table(table)}. If other sessions take many too, this run or "
        "they fail (out of shared memory). To prevent that, set max_locks_per_transaction to "
        f"{_propose(counts, table)} or more and restart the server"
        for database, locks in counts.items()
        if table.locks < 2 * locks.total and locks.total <= table.capacity
    ]


@contextmanager
def explain_lock_exhaustion(
    counts: Mapping[str | None, Locks], database: str | None, table: LockTable
) -> Iterator[None]:
    """Add the plan's locks to the hint of a failure, if the server fails because its lock table is full."""
    try:
        yield
    except Failure as failure:
        # The same SQLSTATE can mean that a process has no memory, which has nothing to do with locks.
        if failure.code != CODE or "max_locks_per_transaction" not in (failure.hint or ""):
            raise
        plan = _describe(database, counts.get(database, Locks()))
        hint = f"{plan}; {_describe_table(table)}, and other sessions hold the rest. {_hint(counts, table)}"
        raise failure.with_hint(hint[0].upper() + hint[1:]) from None


def _describe(database: str | None, locks: Locks) -> str:
    where = "" if database is None else f" in database {database}"
    return f"the plan takes about {locks.total} locks in one transaction{where} ({locks})"


def _describe_table(table: LockTable) -> str:
    return (
        f"the server's lock table is made for {table.locks} of all sessions together (max_locks_per_transaction = "
        f"{table.per_transaction}, times max_connections + max_prepared_transactions = {table.transactions})"
    )


def _propose(counts: Mapping[str | None, Locks], table: LockTable) -> int:
    """Return a higher value for max_locks_per_transaction, with which the plan takes at most half of the table."""
    most = max((locks.total for locks in counts.values()), default=0)
    steps = -(-2 * most // (table.transactions * _STEP))
    return max(steps, table.per_transaction // _STEP + 1) * _STEP


def _hint(counts: Mapping[str | None, Locks], table: LockTable) -> str:
    most = max(counts.values(), key=lambda locks: locks.total, default=Locks())
    parts = "apply the manifest in parts, a few schemas at a time"
    if most.moved + most.destroyed > most.named:
        parts = "first reassign or drop some of what the role owns by hand"
    value = _propose(counts, table)
    return f"Set max_locks_per_transaction to {value} or more and restart the server, its standbys first; or {parts}."
