# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Read and empty what retired roles have in other databases of the cluster.

Each database is emptied in a transaction of its own, which is committed before the main transaction writes. Two open
transactions that empty one role in two databases would wait for each other, because both change the role's entries on
shared objects.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import replace

from ..catalog.cluster import read_cluster
from ..catalog.dependencies import read_role_dependencies
from ..common.driver import Connection
from ..common.failure import Failure
from ..common.problems import Problem
from ..db.commit import commit
from ..db.queries import fetch
from ..db.send import run_plan
from ..db.transaction import begin, ending, take_turn
from ..model.changes import DropOwned, DropRole, Plan, ReassignOwned
from ..model.options import RunOptions
from ..model.policy import Policy
from ..model.snapshot import RoleRef, Snapshot
from ..planner.checks.other_databases import exclude_shared_objects, find_databases_to_clean, plan_database_cleanup
from ..planner.diff.roles.retirements import candidates
from ..result.run_result import Progress, RunResult
from .sessions import watch_plan
from .verify import verify_handed_code

# The database and its server: a host's name can lead to several servers, and a pooler's database to any.
_IDENTITY = "SELECT current_database(), (extract(epoch FROM pg_postmaster_start_time()) * 1000000)::int8"


def read_other_databases(connection: Connection, policy: Policy, state: Snapshot, options: RunOptions) -> Snapshot:
    """Add to the state what other databases have of the roles that are to be emptied there.

    This opens one read-only connection after the other, with six round trips each, and none if there is nothing.
    """
    elsewhere: dict[str, Snapshot] = {}
    unread: dict[str, str] = {}
    for database, roles in find_databases_to_clean(policy, state, candidates(policy, state)).items():
        try:
            with _connect(connection, database, replace(options, check_mode=True, trial_apply=False)) as other:
                elsewhere[database] = _read(other, database, roles, policy)
        except Failure as failure:
            unread[database] = failure.message
    return replace(state, other_databases=elsewhere, unreadable_databases=unread)


def empty_roles(
    connection: Connection,
    database: str,
    sql: Sequence[str],
    policy: Policy,
    run: RunResult,
    options: RunOptions,
    progress: Progress,
) -> list[str]:
    """Run the plan's statements for another database, and commit there. Return warnings.

    ``connection`` is the main one. Raises Failure; then nothing is changed in the other database.
    """
    changes = [change for change in run.plan.changes if getattr(change, "database", None) == database]
    planned = [change for change in changes if isinstance(change, (ReassignOwned, DropOwned))]
    roles = find_databases_to_clean(policy, run.state, candidates(policy, run.state))[database]
    try:
        with _connect(connection, database, options) as other:
            take_turn(other, options)
            state = _read(other, database, roles, policy)
            acls = run.state.other_databases[database].role_dependencies.acls
            if (
                plan_database_cleanup(database, state, run.plan.changes) != planned
                or state.role_dependencies.acls != acls
            ):
                raise Failure("concurrent_update", "Another session changed what the plan is about, run again")
            with watch_plan(other, state.server, run.plan.changes, options):
                run_plan(other, sql, {})
            verify_handed_code(other, changes, state)
            _verify(_read(other, database, roles, policy), run.plan)
            warnings = commit(other, options, changed=True)
    except Failure as failure:
        raise failure.with_message(f"Database {database}: {failure.message}") from None
    warnings = [f"database {database}: {warning}" for warning in warnings]
    progress.add_commit(database, changes, sql, warnings)
    return warnings


@contextmanager
def _connect(main: Connection, database: str, options: RunOptions) -> Iterator[Connection]:
    """Connect to another database of the same server, and begin a transaction. Both end afterwards. Raises Failure."""
    try:
        database.encode()
    except UnicodeEncodeError:
        raise Failure("not_supported", "its name holds bytes that are not UTF-8") from None
    ((expected,),) = fetch(main, [(_IDENTITY, ())])
    other: Connection = options.connect_to(database)
    try:
        with ending(other):
            begin(other, options)
            ((identity,),) = fetch(other, [(_IDENTITY, ())])
            if identity != (database, expected[1]):
                raise Failure("connection_failed", "the connection leads to another server, or to another database")
            yield other
    finally:
        other.close()


def _read(connection: Connection, database: str, roles: Sequence[RoleRef], policy: Policy) -> Snapshot:
    destroyed = [role.oid for role in roles if policy.retirements[role.name].destroys]
    state = read_cluster(connection, [])
    belongings = read_role_dependencies(connection, [role.oid for role in roles], destroyed)
    return replace(state, role_dependencies=exclude_shared_objects(belongings, database))


def _verify(state: Snapshot, plan: Plan) -> None:
    """Raise Failure if the database still has something of a dropped role: a run commits only what it showed."""
    dropped = {change.role.oid for change in plan.changes if isinstance(change, DropRole)}
    problems = [
        Problem(
            role=state.ref(dependency.role).name,
            object=f"database {state.server.database}",
            message=f"still there of {state.ref(dependency.role).name}: {dependency.count} in {dependency.catalog}",
            code="not_converged",
        )
        for dependency in state.role_dependencies.dependencies
        if dependency.role in dropped
    ]
    if problems:
        message = f"REASSIGN OWNED and DROP OWNED left something, so they were rolled back: {problems[0].message}"
        raise Failure("not_converged", message, problems=problems)


def refuse_rehearsal(databases: Iterable[str]) -> Problem:
    """Return the problem of a rehearsal that would have to commit in other databases: it is always rolled back."""
    return Problem(
        path="trial_apply",
        message=f"a rehearsal cannot drop roles that have something in other databases: {', '.join(databases)}",
        hint="Check without trial_apply.",
        code="not_supported",
    )
