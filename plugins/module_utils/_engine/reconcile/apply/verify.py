# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Verify an applied plan before the commit: inspect the database again, and check that no changes remain."""

from __future__ import annotations

from collections.abc import Iterable, Sequence, Set
from dataclasses import replace

from ...catalog.objects import read_event_triggers
from ...common.driver import Connection
from ...common.failure import Failure
from ...common.grouping import select
from ...common.problems import Problem, join_names
from ...db.commit_status import read_login_access
from ...db.database import Database
from ...db.send import concurrent_update
from ...model.changes import AlterOwner, Change, CreateRole, CreateSchema, Grant, Plan, Revoke
from ...model.options import Options
from ...model.snapshot import ObjectGroup, Snapshot
from ...model.state_changes import DeleteFingerprint
from ...model.statement import Statement
from ...planner.checks.permissions.privileges import describe_target
from ...planner.diff.owners import index_new_owners
from ...planner.diff.roles.passwords import make_verification_options
from ...planner.plan import make_plan
from ...planner.sql.digest import list_schema_wide_changes
from ...planner.sql.order import compose_statements
from ...result.outcome import Outcome
from ..inspect.objects import Inspection, inspect_objects, read_roles
from ..progress import Progress
from ..proposal import Proposal
from .commit import compute_fingerprints


def verify_plan(db: Database, proposal: Proposal, outcome: Outcome, options: Options, progress: Progress) -> None:
    """Plan again in the same transaction, and check that the database has converged.

    Objects and roles that appeared since the first inspection are left to the next run, unless a statement of this
    plan may have affected them.

    Raises:
        Failure: With ``not_converged``, ``concurrent_update`` or ``self_protection``. The plan must be rolled back.
    """
    if not outcome.statements:
        return
    progress.start("verify")
    options = options.with_planning(passwords=make_verification_options(options.planning.passwords))
    planning = options.planning
    before = outcome.snapshot
    inspection = _inspect_again(db.connection, proposal.plan, outcome, options)
    after = inspection.snapshot
    _check_schema_wide_statements(before, after, outcome.statements)

    decision = make_plan(
        inspection.desired, after, inspection.scope, inspection.lookups, planning.policy, planning.passwords
    )
    remaining: Sequence[Statement] = []
    if decision.plan.changes:
        objects, roles = _find_known_oids(before, after, proposal.plan)
        remaining = compose_statements(limit_changes(decision.plan.changes, objects, roles), {}, after.server.version)
    if decision.problems or remaining:
        raise _describe_divergence(db.connection, outcome.statements, decision.problems, remaining)
    _check_login_access(db, outcome.sql)


def _inspect_again(connection: Connection, plan: Plan, outcome: Outcome, options: Options) -> Inspection:
    snapshot = read_roles(connection, outcome.desired, options)
    # The store receives the new fingerprints only after the commit.
    fingerprints = dict(outcome.snapshot.passwords.fingerprints)
    for deleted in select(plan.state_changes, DeleteFingerprint):
        fingerprints.pop(deleted.role, None)
    role_oids = {role.name: role.oid for role in snapshot.roles.values()}
    key = options.planning.passwords.key
    fingerprints.update(compute_fingerprints(plan, outcome.desired, snapshot, role_oids, key))
    return inspect_objects(connection, outcome.desired, snapshot.with_fingerprints(fingerprints), options)


def _check_schema_wide_statements(before: Snapshot, after: Snapshot, statements: Sequence[Statement]) -> None:
    """Raise Failure if ON ALL ... IN SCHEMA may have affected an object that the plan does not list."""
    schemas = {change.target.schema for change in list_schema_wide_changes(statements)}
    if not schemas:
        return
    known = _list_oids(before.groups)
    for group in after.groups:
        if group.schema is None:
            continue
        schema = after.schemas[group.schema].name
        if schema not in schemas:
            continue
        for item in group.members.objects():
            if item.oid not in known:
                raise concurrent_update(f"{schema}.{item.name} was created while the plan ran")


def _list_oids(groups: Iterable[ObjectGroup]) -> set[int]:
    oids: set[int] = set()
    for group in groups:
        oids.update(item.oid for item in group.members.objects())
    return oids


def _find_known_oids(before: Snapshot, after: Snapshot, plan: Plan) -> tuple[set[int], set[int]]:
    """Return the OIDs of the objects, and of the roles, that were inspected before the plan or created by it."""
    objects = _list_oids([*before.groups, *before.named, *after.named])
    objects.update(before.schemas, before.databases)
    objects.update(oid for _catalog, oid in index_new_owners(plan.changes))
    new_schemas = {change.name for change in select(plan.changes, CreateSchema)}
    objects.update(schema.oid for schema in after.schemas.values() if schema.name in new_schemas)

    roles = set(before.roles)
    new_roles = {change.role.name for change in select(plan.changes, CreateRole)}
    roles.update(role.oid for role in after.roles.values() if role.name in new_roles)
    return objects, roles


def limit_changes(changes: Iterable[Change], objects: Set[int], roles: Set[int]) -> list[Change]:
    """Return the changes, restricted to the objects and grantees with the given OIDs."""
    limited = []
    for change in changes:
        grantee = getattr(change, "grantee", None)
        # PUBLIC has OID 0, and a role that has yet to be created has a negative one.
        if grantee is not None and grantee.oid > 0 and grantee.oid not in roles:
            continue
        if isinstance(change, AlterOwner) and objects.isdisjoint(item.oid for _kind, item in change.list_objects()):
            continue
        if not isinstance(change, (Grant, Revoke)):
            limited.append(change)
            continue
        known = tuple(item for item in change.target.objects if item.oid in objects)
        if known:
            limited.append(replace(change, target=change.target._replace(objects=known)))
    return limited


def _describe_divergence(
    connection: Connection, executed: Sequence[Statement], problems: Sequence[Problem], remaining: Sequence[Statement]
) -> Failure:
    sql = [statement.text for statement in executed]
    message = "the plan was rolled back, because the database did not match the manifest afterward"
    hint = "No event trigger is involved, so this is a bug in the collection or in a server library. Please report it."
    triggers = read_event_triggers(connection, sql)
    if triggers:
        noun = "event trigger" if len(triggers) == 1 else "event triggers"
        message += f": {noun} {join_names(triggers)} may have made further changes"
        disable = "; ".join(f"ALTER EVENT TRIGGER {name} DISABLE" for name in triggers)
        hint = f"Declare the privileges that the trigger grants, or disable it for the run: {disable}"

    all_problems = list(problems)
    for statement in remaining:
        all_problems.append(_describe_remaining_statement(statement, hint))
    return Failure("not_converged", message, problems=all_problems, hint=hint, plan=sql)


def _describe_remaining_statement(statement: Statement, hint: str) -> Problem:
    problem = Problem(message=f"still required: {statement.text}", hint=hint, code="not_converged")
    for change in statement.changes:
        if isinstance(change, (Grant, Revoke)):
            return replace(problem, role=change.grantee.name, object=describe_target(change.target))
    return problem


def _check_login_access(db: Database, sql: Sequence[str]) -> None:
    """Raise Failure if the plan has locked out the admin login in a way that the planner could not foresee."""
    session_role = db.settings.session_role
    can_connect, can_set_role = read_login_access(db.connection, session_role)
    if not can_connect:
        lost = "connect to this database"
    elif not can_set_role:
        lost = f'switch to session_role "{session_role}"'
    else:
        return
    message = f"the plan was rolled back, because the admin login could no longer {lost}"
    problem = Problem(message=message, code="self_protection")
    raise Failure("self_protection", message, problems=[problem], plan=list(sql))
