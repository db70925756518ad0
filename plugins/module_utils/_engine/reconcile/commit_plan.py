# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Commit a plan together with its state changes and session terminations, in an order that is safe after a crash."""

from __future__ import annotations

from ..common.driver import Connection
from ..common.failure import Failure
from ..common.grouping import select
from ..common.problems import INSUFFICIENT_PRIVILEGE, Problem
from ..db.commit import commit
from ..db.queries import fetch
from ..db.send import COLLISION
from ..db.signals import Interrupted
from ..expiry.renames import read_column_names
from ..model.changes import CreateSchema, Plan
from ..model.options import RunOptions
from ..model.policy import Policy
from ..model.snapshot import RoleRef, Snapshot
from ..model.state_changes import OpenTemporaryAccess, SetExpiry, SetFingerprint
from ..model.terminations import plan_terminations
from ..planner.diff.roles.passwords import compute_fingerprint, declared
from ..result.run_result import RunResult
from ..store.store import Store
from ..store.writes import PendingWrite
from .sessions import signal_sessions, terminate_after_commit

_ROW_VERSIONS = "SELECT xmin::text, grantor::int8 FROM pg_auth_members WHERE roleid = %s::oid AND member = %s::oid"
_SCHEMA_OIDS = "SELECT nspname, oid::int8 FROM pg_namespace WHERE nspname = ANY(%s)"


def commit_plan(
    connection: Connection, store: Store, policy: Policy, run: RunResult, options: RunOptions
) -> tuple[list[str], list[Problem]]:
    """Commit the open transaction, in which the plan's statements have run.

    Returns:
        Warnings, and problems that arose after the commit.

    Raises:
        Failure: The transaction was not committed, or its outcome is unknown.
    """
    plan = run.plan
    write = None
    if plan.state_changes:
        write = _read_pending_write(connection, run, policy, options)
        store.prepare(write)

    terminations = plan_terminations(plan.changes, run.server.version)
    signaled = []
    if options.enforces_expiry:
        # After a crash just past the commit, no later run would find a reason to terminate these sessions.
        signaled = signal_sessions(connection, terminations, options)
    changed = any(change.database is None for change in plan.changes)
    try:
        warnings = commit(connection, options, changed=changed)
    except (Failure, Interrupted):
        if any(change.shortens for change in select(plan.state_changes, SetExpiry)):
            options.warn("the plan's new and shortened expiries were recorded before the failure, and remain in effect")
        raise
    problems = []
    for session in terminate_after_commit(connection, terminations, signaled, options):
        message = f"{session.description} could not be terminated, and may still have the revoked access"
        hint = f"Run as a superuser: SELECT pg_terminate_backend({session.process})"
        problems.append(Problem(message=message, hint=hint, code=INSUFFICIENT_PRIVILEGE))

    if write is not None:
        try:
            store.confirm(write)
        except Failure as failure:
            problems += failure.as_problems()
    return warnings, problems


def compute_fingerprints(
    plan: Plan, policy: Policy, state: Snapshot, role_oids: dict[str, int], key: bytes | None
) -> dict[str, bytes]:
    """Return the fingerprints that the plan records, by role name. ``role_oids`` must include the new roles."""
    if key is None:
        return {}
    passwords = declared(policy)
    fingerprints = {}
    for change in select(plan.state_changes, SetFingerprint):
        role = RoleRef(role_oids[change.role], change.role)
        fingerprints[role.name] = compute_fingerprint(passwords[role.name], role, state, key)
    return fingerprints


def _read_pending_write(connection: Connection, run: RunResult, policy: Policy, options: RunOptions) -> PendingWrite:
    new_schemas = [change.name for change in select(run.plan.changes, CreateSchema)]
    queries: list[tuple[str, tuple[object, ...]]] = [
        ("SELECT pg_current_xact_id()::text::int8", ()),
        ("SELECT rolname, oid::int8 FROM pg_roles", ()),
        (_SCHEMA_OIDS, (new_schemas,)),
    ]
    ((transaction_id,),), roles, schemas = fetch(connection, queries)
    role_oids = dict(roles)
    # The plan refers to the roles that it saw, even if they have since been renamed or dropped.
    role_oids.update((role.name, role.oid) for role in run.state.roles.values())

    row_versions = {}
    grantors = {}
    for grant in select(run.plan.state_changes, OpenTemporaryAccess):
        (rows,) = fetch(connection, [(_ROW_VERSIONS, (role_oids[grant.group], role_oids[grant.member]))])
        # The row is either the one that this transaction wrote, or the one being renewed.
        expected = {str(transaction_id % 2**32)}
        expected.update(record.row_version for record in run.records.temporary_access if record.id in grant.replaces)
        matching = [row for row in rows if row[0] in expected or len(rows) == 1]
        if not matching:
            raise Failure(
                "concurrent_update", COLLISION.format(f"the membership of {grant.member} in {grant.group} changed")
            )
        membership = grant.group, grant.member
        row_versions[membership], grantors[membership] = matching[0]

    tables = {change.object_oid for change in select(run.plan.state_changes, SetExpiry) if change.subject.column}
    columns = {(table, name): number for (table, number), name in read_column_names(connection, tables).items()}
    fingerprints = compute_fingerprints(run.plan, policy, run.state, role_oids, options.passwords.key)
    return PendingWrite(
        run.plan.state_changes, transaction_id, role_oids, row_versions, fingerprints, columns, grantors, dict(schemas)
    )
