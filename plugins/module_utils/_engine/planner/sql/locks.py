# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Estimate the locks that a plan holds until it commits, and compare them with the size of the shared lock table.

The locks that each statement takes were measured with pg_locks on PostgreSQL 15 to 19. An object occupies one entry in
the table, regardless of how often and in which mode it is locked. The estimate omits locks that do not grow with the
plan: the advisory lock, the transaction's own locks and those on system catalogs.

The table is sized for max_locks_per_transaction * (max_connections + max_prepared_transactions) locks, plus those of
background processes. In PostgreSQL 18 and earlier, it can also grow into spare shared memory: SQLSTATE 53200 occurred
at 1.65 times its size with 500 connections, at 1.85 to 2.33 times with 100, and much later
with few connections. In PostgreSQL 19, it cannot grow. The estimate does not rely on fast-path locks, which stay out
of the table (16 per session before PostgreSQL 18, then max_locks_per_transaction rounded up to a power of two).
"""

from __future__ import annotations

import math
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from typing import NamedTuple

from ...common.failure import Failure
from ...common.findings import Finding
from ...common.grouping import group_by
from ...common.privileges import PUBLIC_OID
from ...model.changes import AlterOwner, Change, DropOwned, Grant, ReassignOwned, Revoke, Target, TransientUsage
from ...model.dependencies import OWNER, POLICY, RoleDependencies
from ...model.object_id import ObjectId
from ...model.server import LockTable
from ...model.snapshot import Snapshot
from ...model.statement import Statement
from .privileges import LOCKS_NAMED_OBJECTS

CODE = "too_many_locks"

#: Suggested values of max_locks_per_transaction are multiples of this.
_SETTING_STEP = 16


class Locks(NamedTuple):
    """The estimated number of locks in one transaction.

    Attributes:
        named: Locks on objects that GRANT and REVOKE name.
        reassigned: Locks on relations whose owner REASSIGN OWNED changes.
        dropped: Locks on objects that DROP OWNED drops.
        others: Locks on roles, default privileges and policies.
        transferred: Locks on objects whose owner ALTER ... OWNER TO changes, and on their indexes.
        avoided: The locks that the plan does not take, because it uses the slower ALL ... IN SCHEMA instead.
    """

    named: int = 0
    reassigned: int = 0
    dropped: int = 0
    others: int = 0
    transferred: int = 0
    avoided: int = 0

    @property
    def total(self) -> int:
        return sum(self) - self.avoided

    def __str__(self) -> str:
        parts = (
            (self.named, "objects named in GRANT and REVOKE"),
            (self.reassigned, "tables, indexes and other relations in REASSIGN OWNED"),
            (self.transferred, "objects and their indexes in ALTER ... OWNER TO"),
            (self.dropped, "objects and their dependents in DROP OWNED"),
            (self.others, "roles, default privileges and policies"),
        )
        return ", ".join(f"{count} for {objects}" for count, objects in parts if count)


def count_locks(
    statements: Sequence[Statement], changes: Iterable[Change], state: Snapshot
) -> Mapping[str | None, Locks]:
    """Estimate the locks that a plan takes.

    Args:
        statements: The plan's statements, which determine the objects that GRANT and REVOKE name.
        changes: The plan's changes.
        state: The snapshot, with the dependencies of the retired roles in every database.

    Returns:
        The locks by database name. The key None stands for the connected database.
    """
    version = state.server.version
    counts: dict[str | None, Locks] = {}
    for database, local_changes in group_by(changes, lambda change: change.database).items():
        named: set[ObjectId] = set()
        if version >= LOCKS_NAMED_OBJECTS:
            named = _find_named_objects(statements, database)
        if database is None:
            counts[database] = _count_in_database(
                local_changes, named, state.role_dependencies, state.server.database, version
            )
        else:
            other = state.other_databases[database]
            counts[database] = _count_in_database(local_changes, named, other.role_dependencies, database, version)
    return counts


def _find_named_objects(statements: Iterable[Statement], database: str | None) -> set[ObjectId]:
    """Return the objects that GRANT and REVOKE name. Parameters are not locked."""
    # Many changes share one tuple of objects, so visit each tuple only once.
    targets: dict[int, Target] = {}
    for statement in statements:
        if statement.database != database or statement.all_in_schema:
            continue
        for change in statement.changes:
            if isinstance(change, (Grant, Revoke)) and change.target.kind != "parameter":
                targets[id(change.target.objects)] = change.target

    named: set[ObjectId] = set()
    for target in targets.values():
        named.update(target.list_ids())
    return named


def _count_in_database(
    changes: Sequence[Change],
    named: set[ObjectId],
    role_dependencies: RoleDependencies,
    database: str,
    version: int,
) -> Locks:
    reassigned = 0
    dropped = 0
    transferred = 0
    others = _count_locked_roles(changes, version)
    for change in changes:
        if isinstance(change, TransientUsage):
            if version >= LOCKS_NAMED_OBJECTS:
                others += 1  # Its GRANT names the schema.
        elif isinstance(change, AlterOwner):
            transferred += change.lock_count
            named.difference_update(ObjectId.of(kind, item.oid) for kind, item in change.list_objects())
        elif isinstance(change, ReassignOwned):
            reassigned += role_dependencies.reassign_locks.get(change.role.oid, 0)
            # A relation that is both named and reassigned occupies only one entry.
            named.difference_update(_list_owned_relations(change.role.oid, role_dependencies))
        elif isinstance(change, DropOwned):
            if change.destroyed_count:
                dropped += role_dependencies.drop_locks.get(change.role.oid, 0)
            others += _count_dependent_locks(change.role.oid, role_dependencies, database)
    return Locks(len(named), reassigned, dropped, others, transferred)


def _count_locked_roles(changes: Iterable[Change], version: int) -> int:
    roles = set()
    for change in changes:
        if version < change.locks_since:
            continue
        for field_name in change.locks:
            role = getattr(change, field_name)
            if role is not None and role.oid != PUBLIC_OID:
                roles.add(role)
    return len(roles)


def _list_owned_relations(role: int, role_dependencies: RoleDependencies) -> Iterator[ObjectId]:
    for dependency in role_dependencies.dependencies:
        if dependency.role == role and dependency.deptype == OWNER and dependency.catalog == "pg_class":
            yield from dependency.list_ids()


def _count_dependent_locks(role: int, role_dependencies: RoleDependencies, database: str) -> int:
    """Count the locks that DROP OWNED takes besides those on the role's objects. Revoking privileges takes none."""
    count = 0
    for dependency in role_dependencies.dependencies:
        if dependency.role != role or dependency.database != database:
            continue
        if dependency.catalog in ("pg_default_acl", "pg_user_mapping"):
            count += dependency.count
        elif dependency.deptype == POLICY:
            count += 2 * dependency.count  # The policy's table is locked as well.
    return count


def is_harmless(locks: Locks, table: LockTable) -> bool:
    """Return whether a transaction leaves at least half of the lock table to other sessions."""
    return locks.total <= table.budget


def find_lock_problems(counts: Mapping[str | None, Locks], table: LockTable) -> list[Finding]:
    """Return a problem for each transaction whose locks cannot fit in the lock table."""
    problems = []
    for database, locks in counts.items():
        if locks.total > table.capacity:
            label = None if database is None else f"database {database}"
            message = _describe_usage(database, locks, table)
            problems.append(Finding(object=label, message=message, hint=_write_hint(counts, table), code=CODE))
    return problems


def find_lock_warnings(counts: Mapping[str | None, Locks], table: LockTable) -> list[Finding]:
    """Return a warning for each transaction that fits in the lock table but fills more than half of it."""
    warnings = []
    for database, locks in counts.items():
        if not is_harmless(locks, table) and locks.total <= table.capacity:
            warnings.append(
                Finding.warning(
                    "many_locks",
                    f"{_describe_usage(database, locks, table)}. This run or other sessions may run out of shared "
                    f"memory unless you set max_locks_per_transaction to {_suggest_setting(counts, table)} or more "
                    "and restart the server.",
                )
            )
    return warnings


def note_slow_form(counts: Mapping[str | None, Locks], table: LockTable) -> list[Finding]:
    """Return a note if a larger lock table would let the plan name its objects, instead of scanning for them."""
    if not any(locks.avoided for locks in counts.values()):
        return []
    message = f"this plan would run faster with max_locks_per_transaction = {_suggest_setting(counts, table)}"
    return [Finding.info("small_lock_table", message)]


@contextmanager
def explain_lock_exhaustion(
    counts: Mapping[str | None, Locks], database: str | None, table: LockTable
) -> Iterator[None]:
    """Add the plan's lock counts to the hint if the enclosed block fails because the lock table is full."""
    try:
        yield
    except Failure as failure:
        # The same SQLSTATE can report a shortage of memory that is unrelated to locks.
        if failure.code != CODE or "max_locks_per_transaction" not in (failure.hint or ""):
            raise
        usage = _describe_usage(database, counts.get(database, Locks()), table)
        hint = f"Other sessions hold too many locks: {usage}. {_write_hint(counts, table)}"
        raise failure.with_hint(hint) from None


def _describe_usage(database: str | None, locks: Locks, table: LockTable) -> str:
    location = "" if database is None else f' in database "{database}"'
    return (
        f"the plan takes about {locks.total} locks in one transaction{location} ({locks}), "
        f"and the shared lock table is sized for {table.locks} (max_locks_per_transaction = {table.per_transaction}, "
        f"times max_connections + max_prepared_transactions = {table.transactions})"
    )


def _find_largest(counts: Mapping[str | None, Locks]) -> Locks:
    return max(counts.values(), key=lambda locks: locks.total, default=Locks())


def _suggest_setting(counts: Mapping[str | None, Locks], table: LockTable) -> int:
    """Return a higher max_locks_per_transaction, with which the fastest form fills at most half of the table."""
    required_size = 2 * max((locks.total + locks.avoided for locks in counts.values()), default=0)
    required_steps = math.ceil(required_size / (table.transactions * _SETTING_STEP))
    current_steps = table.per_transaction // _SETTING_STEP
    return max(required_steps, current_steps + 1) * _SETTING_STEP


def _write_hint(counts: Mapping[str | None, Locks], table: LockTable) -> str:
    largest = _find_largest(counts)
    if largest.reassigned + largest.dropped > largest.named + largest.transferred:
        alternative = "first reassign or drop some of the role's objects manually"
    else:
        alternative = "apply the manifest a few schemas at a time"
    value = _suggest_setting(counts, table)
    return (
        f"Set max_locks_per_transaction to {value} or more and restart the server (standbys first), or {alternative}."
    )
