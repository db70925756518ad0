# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Inspect and clean up the objects and privileges that retired roles have in other databases of the cluster.

Each database gets its own transaction, which is committed before the main transaction writes. Two open transactions
that ran DROP OWNED for the same role would deadlock, because both revoke its privileges on shared objects.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import replace

from ..catalog.admin_login import assume_admin_login
from ..catalog.cluster import read_cluster
from ..catalog.default_acls import query_default_acls
from ..catalog.dependencies import compose_drop_checks, read_role_dependencies
from ..catalog.event_triggers import naming_event_triggers
from ..catalog.owners import read_foreign_views, read_owned_objects, read_shared_objects, read_subscribed_tables
from ..common.failure import Cause, Failure, as_failure
from ..common.findings import Finding
from ..common.grouping import select
from ..db.advisory_lock import acquire_advisory_lock
from ..db.commit import commit
from ..db.database import Database
from ..db.queries import fetch, read
from ..db.send import concurrent_update, run_plan
from ..model.changes import Change, DropOwned, DropRole, Plan, ReassignOwned, TransientMembership
from ..model.dependencies import COUNT_DROPPED, OWNER, group_by_role
from ..model.object_id import ObjectId
from ..model.policy import Policy
from ..model.roles import RoleRef
from ..model.snapshot import Snapshot
from ..planner.checks.other_databases import exclude_shared_objects, find_databases_to_clean, plan_database_cleanup
from ..planner.diff.roles.retirements import find_retired_roles
from .apply.sessions import run_watched
from .progress import Progress
from .proposal import Proposal

# A host name can resolve to several servers, and a pooler can route a database name anywhere.
_IDENTITY = "SELECT current_database(), (extract(epoch FROM pg_postmaster_start_time()) * 1000000)::int8"


def read_other_databases(db: Database, policy: Policy, snapshot: Snapshot) -> Snapshot:
    """Return the snapshot with the retired roles' dependencies in other databases, or the reason why one is unreadable.

    This opens one read-only connection at a time, and only to databases in which a retired role has dependencies.
    """
    readable: dict[str, Snapshot] = {}
    unreadable: dict[str, str] = {}
    for database, roles in find_databases_to_clean(policy, snapshot, find_retired_roles(policy, snapshot)).items():
        try:
            with open_transaction_in(db, database, read_only=True) as other:
                state = _read_dependencies(other, database, roles, policy)
                readable[database] = replace(state, default_acls=read(other.connection, query_default_acls()))
        except Failure as failure:
            unreadable[database] = failure.message
    return replace(snapshot, other_databases=readable, unreadable_databases=unreadable)


def clean_up_database(
    db: Database, database: str, sql: Sequence[str], proposal: Proposal, progress: Progress
) -> list[Finding]:
    """Run and commit the plan's statements for another database, and record the commit in ``progress``.

    Args:
        db: The managed database.
        database: The name of the other database.
        sql: The plan's statements for it.
        proposal: The whole plan.
        progress: Receives the commit.

    Returns:
        Warnings for the result.

    Raises:
        Failure: The other database is unchanged, unless the code is ``outcome_unknown``.
    """
    changes = [change for change in proposal.plan.changes if change.database == database]
    try:
        with open_transaction_in(db, database, read_only=False) as other:
            acquire_advisory_lock(other)
            _run_and_verify(other, database, sql, changes, proposal)
            if proposal.inspection.snapshot.server.synchronous:
                progress.start("synchronous_commit")
            commit_warnings = commit(other, changed=True)
    except Failure as failure:
        raise failure.in_database(database) from None
    warnings = [replace(warning, message=f"database {database}: {warning.message}") for warning in commit_warnings]
    progress.add_commit(database, changes, sql, warnings)
    return warnings


def _run_and_verify(
    other: Database, database: str, sql: Sequence[str], changes: Sequence[Change], proposal: Proposal
) -> None:
    policy = proposal.inspection.desired
    inspected = proposal.inspection.snapshot
    all_changes = proposal.plan.changes
    roles = find_databases_to_clean(policy, inspected, find_retired_roles(policy, inspected))[database]

    # The inspection used an earlier transaction, so the plan may be out of date.
    current = _read_dependencies(other, database, roles, policy)
    planned = [change for change in changes if isinstance(change, (ReassignOwned, DropOwned))]
    same_statements = plan_database_cleanup(database, current, all_changes) == planned
    now, then = current.role_dependencies, inspected.other_databases[database].role_dependencies
    if not (same_statements and (now.acls, now.restricted_views) == (then.acls, then.restricted_views)):
        raise concurrent_update("the dependencies of a retired role have changed")

    count = other.journal.activity.count_statement
    checks = compose_drop_checks(select(changes, DropOwned), now)
    with verifying_shared_transfers(other, proposal, database), naming_event_triggers(other):
        run_watched(other, current, all_changes, database, lambda: run_plan(other.connection, sql, {}, count, checks))
    check_nothing_was_acquired(other, select(changes, DropOwned), current, inspected)
    after = _read_dependencies(other, database, roles, policy)
    _check_nothing_remains(after, proposal.plan)
    # A service may ignore the REVOKE, and the retired role's groups could change how the admin login authenticates.
    joined = {(change.role.oid, change.member.oid) for change in select(changes, TransientMembership)}
    for row in set(after.memberships).difference(current.memberships):
        if (row.group, row.member) in joined:
            message = f'the server did not revoke the admin login\'s membership in "{after.ref(row.group).name}"'
            hint = "Declare that membership and apply it, before you retire the role."
            raise as_failure([Finding(message=message, hint=hint, code="not_converged")])


@contextmanager
def verifying_shared_transfers(db: Database, proposal: Proposal, database: str | None) -> Iterator[None]:
    """Raise Failure if the block's REASSIGN OWNED transfers a shared object that the plan does not name.

    A retired role can create or receive a database at any time after the inspection.

    Args:
        db: The connection on which the block runs the plan's statements.
        proposal: The whole plan.
        database: The ``database`` of the changes that the statements make.
    """
    dependencies = group_by_role(proposal.inspection.snapshot.role_dependencies.dependencies)
    reassignments = [change for change in select(proposal.plan.changes, ReassignOwned) if change.database == database]
    if not reassignments:
        yield
        return
    new_owners = [change.new_owner.name for change in reassignments]
    expected = read_shared_objects(db.connection, new_owners)
    for change in reassignments:
        for dependency in dependencies[change.role.oid]:
            if dependency.database is None and dependency.is_reassigned:
                expected.update(dependency.list_ids())
    yield
    if not read_shared_objects(db.connection, new_owners) <= expected:
        raise concurrent_update("a retired role has received or created a shared object")


def check_nothing_was_acquired(db: Database, changes: Sequence[Change], *before: Snapshot) -> None:
    """Raise Failure if the open transaction has dropped a retired role's new object, or given it to an unfit owner.

    A role that owns nothing may have any new owner. Only another session still sees the previous owners.

    Args:
        db: The connection on which the changes have been made.
        changes: The changes to check.
        before: The snapshots with the objects that the plan knows. The first is that of the connected database.
    """
    roles = {drop.role.oid for drop in select(changes, DropOwned) if not drop.destroys_data}
    # This saves the connection in most runs. It proves nothing more, because an event trigger can drop objects too.
    if roles and not fetch(db.connection, [(COUNT_DROPPED, ())])[0][0][0]:
        roles.clear()
    for change in select(changes, ReassignOwned):
        if not (change.owns_objects or change.relation.trusted):
            roles.add(change.role.oid)
    if not roles:
        return
    # A role without objects can still own default privileges, user mappings, and what enforce_owner transfers.
    known: set[ObjectId] = set()
    for snapshot in before:
        for dependency in snapshot.role_dependencies.dependencies:
            if dependency.role in roles and dependency.deptype == OWNER:
                known.update(dependency.list_ids())
    with open_transaction_in(db, before[0].server.database, read_only=True) as observer:
        if not read_owned_objects(observer.connection, sorted(roles)) <= known:
            raise concurrent_update("a retired role has received or created an object")


@contextmanager
def open_transaction_in(db: Database, database: str, *, read_only: bool) -> Iterator[Database]:
    """Connect to another database of the same server, and run the block in a transaction there."""
    try:
        database.encode()
    except UnicodeEncodeError:
        raise Failure("not_supported", "its name is not valid UTF-8") from None
    (rows,) = fetch(db.connection, [(_IDENTITY, ())])
    _name, server_start = rows[0]
    with db.connect_to(database) as other, other.transaction(read_only=read_only):
        (rows,) = fetch(other.connection, [(_IDENTITY, ())])
        if rows[0] != (database, server_start):
            raise Failure(
                "connection_failed", "the connection leads to another server or database", cause=Cause.WRONG_DESTINATION
            )
        yield other


def _read_dependencies(db: Database, database: str, roles: Sequence[RoleRef], policy: Policy) -> Snapshot:
    losing_objects = [role.oid for role in roles if policy.retirements[role.name].destroys]
    snapshot = assume_admin_login(db.connection, read_cluster(db.connection, []), db.settings.plan_for)
    dependencies = read_role_dependencies(db.connection, [role.oid for role in roles], losing_objects)
    return replace(
        snapshot,
        role_dependencies=exclude_shared_objects(dependencies, database),
        subscribed_tables=read_subscribed_tables(db.connection),
        foreign_views=read_foreign_views(db.connection),
    )


def _check_nothing_remains(snapshot: Snapshot, plan: Plan) -> None:
    """Raise Failure if a role that the plan drops still has dependencies, so that DROP ROLE would fail later."""
    dropped = {change.role.oid for change in select(plan.changes, DropRole)}
    problems = []
    for dependency in snapshot.role_dependencies.dependencies:
        if dependency.role in dropped:
            role = snapshot.ref(dependency.role).name
            message = f'role "{role}" still has dependencies: {dependency.count} in {dependency.catalog}'
            location = f"database {snapshot.server.database}"
            problems.append(Finding(role=role, object=location, message=message, code="not_converged"))
    if problems:
        message = f"REASSIGN OWNED and DROP OWNED were rolled back, because {problems[0].message}"
        raise Failure("not_converged", message, problems=problems)
