# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Check before the commit that the plan did what it says: inspect again, and find nothing of it left to do."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence, Set
from contextlib import contextmanager, suppress
from dataclasses import replace

from ..catalog.objects import read_event_triggers
from ..catalog.owner_code import read_reassigned_code
from ..common.driver import Connection
from ..common.failure import Failure
from ..common.grouping import select
from ..common.problems import Problem, join_names
from ..db.commit_status import read_access
from ..db.send import COLLISION
from ..db.transaction import read_only
from ..model.changes import Change, CreateRole, CreateSchema, DropOwned, Grant, Plan, ReassignOwned, Revoke
from ..model.dependencies import AUTOMATIC, OWNER, OwnedCode
from ..model.desired_state import DesiredState
from ..model.options import RunOptions
from ..model.snapshot import Snapshot
from ..model.state_changes import DeleteFingerprint
from ..model.statement import Statement
from ..planner.checks.guards.self_protection import CODE as SELF_PROTECTION
from ..planner.checks.permissions.privileges import describe_target
from ..planner.diff.roles.passwords import verifying
from ..planner.plan import make_plan
from ..planner.sql.digest import list_schema_wide_changes
from ..planner.sql.order import compose_statements
from .commit_plan import compute_fingerprints
from .inspect import inspect_objects, read_roles


def verify(
    connection: Connection,
    policy: DesiredState,
    options: RunOptions,
    before: Snapshot,
    plan: Plan,
    statements: Sequence[Statement],
) -> None:
    """Inspect again after the plan's statements, and raise Failure if something of the plan is left to do.

    What appeared since the first inspection is the next run's work. But if a statement has reached it, this run has to
    start again. The codes are ``not_converged`` and ``concurrent_update``.
    """
    options = replace(options, passwords=verifying(options.passwords))
    state = read_roles(connection, policy, options)
    # The store gets the new fingerprints only after the commit.
    fingerprints = dict(before.passwords.fingerprints)
    for deleted in select(plan.state_changes, DeleteFingerprint):
        fingerprints.pop(deleted.role, None)
    role_oids = {role.name: role.oid for role in state.roles.values()}
    fingerprints.update(compute_fingerprints(plan, policy, state, role_oids, options.passwords.key))
    state, scope, policy, lookups = inspect_objects(connection, policy, state.with_fingerprints(fingerprints), options)
    _check_reach(before, state, statements)
    decision = make_plan(policy, state, scope, lookups, options.policy_options, passwords=options.passwords)
    if not decision.problems and not decision.plan.changes:
        return
    changes = only_known(decision.plan.changes, *_known_oids(before, state, plan))
    left = compose_statements(changes, {}, state.server.version)
    if not decision.problems and not left:
        return
    sql = [statement.text for statement in statements]
    triggers = read_event_triggers(connection, sql)
    message = "The plan was rolled back, because the database was not as declared after it"
    hint = "No event trigger does this, so it is a fault of the collection or of a library of the server. Report it."
    if triggers:
        kind = "event trigger" if len(triggers) == 1 else "event triggers"
        names = join_names(triggers)
        message += f": something in the database changed more than the plan. It has the {kind} {names}"
        disable = "; ".join(f"ALTER EVENT TRIGGER {name} DISABLE" for name in triggers)
        hint = f"Declare what the trigger grants, or disable it for the run: {disable}"
    problems = [*decision.problems, *(_still_to_do(statement, hint) for statement in left)]
    raise Failure("not_converged", message, problems=problems, hint=hint, plan=sql)


def _still_to_do(statement: Statement, hint: str) -> Problem:
    change = next((change for change in statement.changes if isinstance(change, (Grant, Revoke))), None)
    return Problem(
        role=change.grantee.name if change else None,
        object=describe_target(change.target) if change else None,
        message=f"still to do: {statement.text}",
        hint=hint,
        code="not_converged",
    )


def _check_reach(before: Snapshot, after: Snapshot, statements: Sequence[Statement]) -> None:
    """Raise Failure if ALL ... IN SCHEMA may have reached objects that the plan does not know."""
    schemas = {change.target.schema for change in list_schema_wide_changes(statements)}
    if not schemas:
        return
    known = _object_oids(before)
    for group in after.groups:
        schema = "" if group.schema is None else after.schemas[group.schema].name
        new = [item.name for item in group.members.objects() if item.oid not in known] if schema in schemas else []
        if new:
            raise Failure("concurrent_update", COLLISION.format(f"{schema}.{new[0]} was created while the plan ran"))


def _object_oids(state: Snapshot) -> set[int]:
    return {item.oid for group in state.groups for item in group.members.objects()}


def _known_oids(before: Snapshot, after: Snapshot, plan: Plan) -> tuple[Set[int], Set[int]]:
    """Return the OIDs of the objects and roles that were inspected before the plan, or that it created."""
    schemas = {change.name for change in plan.changes if isinstance(change, CreateSchema)}
    roles = {change.role.name for change in plan.changes if isinstance(change, CreateRole)}
    objects = _object_oids(before).union(before.schemas, before.databases)
    objects |= {item.oid for group in (*before.named, *after.named) for item in group.members.objects()}
    objects |= {schema.oid for schema in after.schemas.values() if schema.name in schemas}
    return objects, before.roles.keys() | {role.oid for role in after.roles.values() if role.name in roles}


def only_known(changes: Iterable[Change], objects: Set[int], roles: Set[int]) -> list[Change]:
    """Return the changes as far as they are about these objects and roles."""
    return [known for change in changes for known in [_limit(change, objects, roles)] if known is not None]


def _limit(change: Change, objects: Set[int], roles: Set[int]) -> Change | None:
    grantee = getattr(change, "grantee", None)
    if grantee is not None and grantee.oid > 0 and grantee.oid not in roles:
        return None
    if not isinstance(change, (Grant, Revoke)):
        return change
    known = tuple(item for item in change.target.objects if item.oid in objects)
    return replace(change, target=change.target._replace(objects=known)) if known else None


def verify_handed_code(connection: Connection, changes: Sequence[Change], before: Snapshot) -> None:
    """Check that heirs got the code that the plan names, and that no more roles can use it than before.

    Until REASSIGN OWNED the owner can change the code and grant privileges on it. Raises Failure ``concurrent_update``.
    """
    moved = select(changes, ReassignOwned)
    if not moved:
        return
    owners = {change.role.oid for change in moved}
    heirs = {change.new_owner.oid for change in moved}
    known = [code for code in before.role_dependencies.code if code.role in owners]
    owned = {oid for code in known for oid, _name, _body in code.objects}
    handed = read_reassigned_code(connection, {change.new_owner.name for change in moved})
    touched = _touched_oids(changes, before)
    written = {item for code in handed for item in code.objects} - {item for code in known for item in code.objects}
    granted = _uses(handed) - _uses(known)
    changed = sorted(
        {name for oid, name, _body in written if oid in owned or oid not in touched}
        | {name for oid, name, grantee, _privilege in granted if oid not in touched and grantee not in heirs}
    )
    if changed:
        raise Failure("concurrent_update", COLLISION.format(f"{join_names(changed)} changed before its owner did"))


def _touched_oids(changes: Sequence[Change], before: Snapshot) -> set[int]:
    """Return the OIDs on which the plan changes privileges. DROP OWNED does so on objects of others, too."""
    granted = {item.oid for change in changes if isinstance(change, (Grant, Revoke)) for item in change.target.objects}
    emptied = {change.role.oid for change in changes if isinstance(change, DropOwned)}
    entries = [
        entry for entry in before.role_dependencies.dependencies if entry.role in emptied and entry.deptype != OWNER
    ]
    return granted | {oid for entry in entries for oid, _column in entry.objects}


def _uses(codes: Iterable[OwnedCode]) -> set[tuple[int, str, int, str]]:
    """Return who can use which code, without what PostgreSQL calls by itself: that takes no privileges."""
    return {
        (oid, name, grantee, privilege)
        for code in codes
        if code.kind == "table" or code.kind not in AUTOMATIC
        for grantee, privilege, _grantor in code.rows or ()
        for oid, name, _body in code.objects
    }


def check_access(connection: Connection, session_role: str | None, sql: Sequence[str]) -> None:
    """Raise Failure if the login is locked out of this database or of its session_role.

    ``planner/checks/guards/self_protection.py`` has judged the plan. This finds what the plan could not know.
    """
    connects, sets = read_access(connection, session_role)
    if connects and sets:
        return
    lost = f"set session_role {session_role}" if connects else "connect to this database"
    message = f"After the plan this login could not {lost} any more, so it was rolled back"
    problem = Problem(message=message, code=SELF_PROTECTION)
    raise Failure(SELF_PROTECTION, message, problems=[problem], plan=list(sql))


@contextmanager
def name_event_triggers(connection: Connection, options: RunOptions) -> Iterator[None]:
    """Let a failure name the event triggers that run with the refused statement, because they can be what fails."""
    try:
        yield
    except Failure as failure:
        triggers: list[str] = []
        refused = failure.code in ("insufficient_privilege", "server_error") and failure.hint is None
        if refused and failure.statement and not connection.closed:
            with suppress(Failure), read_only(connection, options):
                triggers = read_event_triggers(connection, [failure.statement])
        if not triggers:
            raise
        hint = f"The event trigger {', '.join(triggers)} runs with this statement, and can be what fails."
        raise failure.with_hint(hint) from None
