# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Commit a plan together with its state changes and session terminations, in an order that is safe after a crash."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace

from ...common.driver import Connection
from ...common.failure import Failure
from ...common.findings import Finding
from ...common.grouping import select
from ...db.commit import commit
from ...db.database import Database
from ...db.queries import Query, fetch
from ...db.send import concurrent_update
from ...db.signals import Interrupted
from ...expiry.renames import read_column_names
from ...model.changes import CreateSchema, Plan
from ...model.options import Options
from ...model.policy import Policy
from ...model.records import Records
from ...model.roles import RoleRef
from ...model.snapshot import Snapshot
from ...model.state_changes import OpenTemporaryAccess, SetExpiry, SetFingerprint
from ...model.terminations import plan_terminations
from ...output.outcome import Outcome
from ...planner.diff.roles.passwords import compute_fingerprint, get_declared_passwords
from ...store.store import Store
from ...store.writes import PendingWrite, is_effective_unconfirmed
from ..goals import Goal
from ..progress import Progress
from ..proposal import Proposal
from ..scripts import confirm_undo_script
from .sessions import read_commit_time, report_survivor, terminate_after_commit

_TRANSACTION_ID = "SELECT pg_current_xact_id()::text::int8"
_ROLE_OIDS = "SELECT rolname, oid::int8 FROM pg_roles"
_SCHEMA_OIDS = "SELECT nspname, oid::int8 FROM pg_namespace WHERE nspname = ANY(%s)"
_MEMBERSHIP_ROWS = "SELECT xmin::text, grantor::int8 FROM pg_auth_members WHERE roleid = %s::oid AND member = %s::oid"


def commit_plan(
    db: Database, store: Store, goal: Goal, proposal: Proposal, outcome: Outcome, options: Options, progress: Progress
) -> Outcome:
    """Commit the open transaction, in which the plan's statements have run.

    Returns:
        The outcome with the warnings and problems that arose during and after the commit.

    Raises:
        Failure: The transaction was not committed, or its outcome is unknown.
    """
    progress.start("synchronous_commit" if outcome.server.synchronous else "commit")
    plan = proposal.plan
    write = None
    if plan.state_changes:
        write = _read_pending_write(db.connection, plan, outcome, options.planning.passwords.key)
        store.prepare(write)

    terminations = plan_terminations(plan.changes, outcome.snapshot)
    signaled = goal.signal_before_commit(db, terminations)
    warnings = _commit(db, plan)
    committed = read_commit_time(db, terminations)
    confirm_undo_script(db, outcome, options)

    problems: list[Finding] = []
    if write is not None:
        try:
            store.confirm(write)
        except Failure as failure:
            problems += failure.as_problems()
            recorded = tuple(filter(is_effective_unconfirmed, plan.state_changes))
            outcome = replace(outcome, plan=replace(outcome.plan, state_changes=recorded))
    # This follows the records, so that they do not cover the new session of a client that reconnects at once.
    for session in terminate_after_commit(db, terminations, signaled, committed):
        problems.append(report_survivor(session, outcome.snapshot))
    unterminated = [terminations[oid].role.name for oid in terminations.keys() - db.journal.terminated_roles]
    return replace(
        outcome,
        findings=(*outcome.findings, *warnings),
        unrevoked=(*outcome.unrevoked, *problems),
        unterminated_roles=frozenset(unterminated),
    )


def _commit(db: Database, plan: Plan) -> list[Finding]:
    changed_here = any(change.database is None for change in plan.changes)
    try:
        return commit(db, changed=changed_here)
    except (Failure, Interrupted):
        if any(change.shortens for change in select(plan.state_changes, SetExpiry)):
            db.report(
                Finding.warning(
                    "expiries_recorded",
                    "the plan's new and shortened expiries were recorded before the failure, and remain in effect",
                )
            )
        raise


def compute_fingerprints(
    plan: Plan, policy: Policy, snapshot: Snapshot, role_oids: Mapping[str, int], key: bytes | None
) -> dict[str, bytes]:
    """Return the fingerprints that a plan records, by role name. ``role_oids`` must include the new roles."""
    if key is None:
        return {}
    passwords = get_declared_passwords(policy)
    fingerprints = {}
    for change in select(plan.state_changes, SetFingerprint):
        role = RoleRef(role_oids[change.role], change.role)
        fingerprints[role.name] = compute_fingerprint(passwords[role.name], role, snapshot, key)
    return fingerprints


def _read_pending_write(connection: Connection, plan: Plan, outcome: Outcome, key: bytes | None) -> PendingWrite:
    """Read the OIDs and row versions that the records refer to, which only the open transaction can see."""
    new_schemas = [change.name for change in select(plan.changes, CreateSchema)]
    queries: list[Query] = [(_TRANSACTION_ID, ()), (_ROLE_OIDS, ()), (_SCHEMA_OIDS, (new_schemas,))]
    id_rows, role_rows, schema_rows = fetch(connection, queries)
    transaction_id = id_rows[0][0]
    role_oids = dict(role_rows)
    # The plan refers to the roles that it saw, even if they have since been renamed or dropped.
    for role in outcome.snapshot.roles.values():
        role_oids[role.name] = role.oid

    row_versions = {}
    grantors = {}
    for grant in select(plan.state_changes, OpenTemporaryAccess):
        row_version, grantor = _read_membership_row(connection, grant, role_oids, transaction_id, outcome.records)
        row_versions[grant.group, grant.member] = row_version
        grantors[grant.group, grant.member] = grantor

    tables = {change.object_oid for change in select(plan.state_changes, SetExpiry) if change.subject.column}
    column_numbers = {}
    for (table, number), name in read_column_names(connection, tables).items():
        column_numbers[table, name] = number

    fingerprints = compute_fingerprints(plan, outcome.desired, outcome.snapshot, role_oids, key)
    schema_oids: dict[str, int] = dict(schema_rows)
    return PendingWrite(
        plan.state_changes, transaction_id, role_oids, row_versions, fingerprints, column_numbers, grantors, schema_oids
    )


def _read_membership_row(
    connection: Connection,
    grant: OpenTemporaryAccess,
    role_oids: Mapping[str, int],
    transaction_id: int,
    records: Records,
) -> tuple[str, int]:
    """Return the xmin and the grantor of the pg_auth_members row that this transaction wrote or is renewing."""
    (rows,) = fetch(connection, [(_MEMBERSHIP_ROWS, (role_oids[grant.group], role_oids[grant.member]))])
    # xmin has only the low 32 bits of the transaction ID.
    expected = {str(transaction_id % 2**32)}
    for record in records.temporary_access:
        if record.id in grant.replaces:
            expected.add(record.row_version)
    for row_version, grantor in rows:
        if row_version in expected or len(rows) == 1:
            return row_version, grantor
    raise concurrent_update(f"the membership of {grant.member} in {grant.group} changed")
