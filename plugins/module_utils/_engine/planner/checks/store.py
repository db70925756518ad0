# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Check that a plan can use the state store, and that creating or reassigning the store is safe."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from ...common.findings import FINGERPRINT_KEY_MISSING, Finding, join_names
from ...common.grouping import select
from ...common.privileges import PUBLIC_OID, STORE_SCHEMA
from ...model.changes import DropRole, Grant, Plan, ReassignOwned, RemoveMember, Revoke, SetPassword, Target
from ...model.memberships import Memberships
from ...model.options import DEFAULT_STATE_DB, EXPIRY_MODE
from ...model.prediction.predict import predict
from ...model.records import StoreStatus
from ...model.snapshot import Snapshot
from ...model.state_changes import CreateStore, StateChange
from ..decision import Decision
from ..diff.roles.passwords import get_declared_passwords

#: The only privileges on the store that a plan can grant to an untrusted role.
_READING_PRIVILEGES = frozenset({"USAGE", "SELECT"})

#: The privileges on the store that the admin login needs.
_NEEDED_PRIVILEGES = _READING_PRIVILEGES | {"INSERT", "UPDATE", "DELETE"}


def check_store_use(
    decision: Decision,
    status: StoreStatus,
    *,
    needed: bool,
    mode: str,
    keyed: bool,
    fails_on_problems: bool,
    assumed: Sequence[StateChange] = (),
) -> Decision:
    """Return the decision with the creation of the store, if necessary, and with the store's problems and warnings.

    Args:
        decision: The plan with its state changes.
        status: The condition of the store.
        needed: Whether the plan depends on the records.
        mode: The reconciliation mode, or ``EXPIRY_MODE``.
        keyed: Whether the run has a fingerprint key.
        fails_on_problems: Whether missing privileges make the run fail. In check mode, they only cause warnings.
        assumed: In check mode, the state changes that an apply would commit before this plan.
    """
    plan = decision.plan
    problems = _check_planned_trust(plan, status, decision.after)
    problems += _check_planned_privileges(plan, status, decision.prepared, decision.after, mode)
    is_review = decision.prepared.server.reviewer is not None
    # Once the task has a key, it will record fingerprints.
    lacks_key = any(problem.code == FINGERPRINT_KEY_MISSING for problem in decision.problems)
    needed = needed or lacks_key
    warnings = _warn_about_namesake(decision, status)
    if not keyed:
        warnings += _warn_about_stale_fingerprints(plan, status)

    if status.read_problem is not None:
        # A store that is merely locked may hold a fingerprint that the new password would invalidate.
        is_locked = status.read_problem.code == "lock_timeout"
        if needed or (is_locked and select(plan.changes, SetPassword)):
            problems.append(status.read_problem)
        if not (needed and fails_on_problems):
            # The admin login may be able to read records that change the plan.
            warnings += warn_about_unreadable_store(status, needed=needed or is_review)
    else:
        exists = status.exists or bool(select(assumed, CreateStore))
        if not exists and plan.state_changes:
            creation = CreateStore(status.database, status.publications)
            plan = replace(plan, state_changes=(creation, *plan.state_changes))
            warnings += _warn_about_dumps(status, "is created")
        elif is_review:
            warnings += _warn_reviewer(status)
        compares_fingerprints = keyed and not is_review and bool(get_declared_passwords(decision.desired))
        if status.fingerprint_problem is not None and compares_fingerprints:
            problems.append(status.fingerprint_problem)
        # Expired access is revoked even if that cannot be recorded. The task then fails afterward.
        elif status.write_problem is not None and (plan.state_changes or lacks_key) and mode != EXPIRY_MODE:
            problems.append(status.write_problem)
        elif status.write_problem is not None and is_review:
            # A reviewer has no passwords, so its plan lacks the writes for their fingerprints.
            warnings.append(
                Finding.warning(
                    "state_store_read_only",
                    f"an apply with passwords and a fingerprint_key would fail: {status.write_problem.message}",
                    hint=status.write_problem.hint,
                )
            )

    plan = replace(plan, findings=(*plan.findings, *warnings))
    return replace(decision, plan=plan, problems=(*decision.problems, *problems))


def warn_about_unreadable_store(status: StoreStatus, *, needed: bool) -> list[Finding]:
    """Return a warning if the store cannot be read. ``needed`` is whether records may matter to the task."""
    # Many logins cannot use the "postgres" database, which must not affect users who do not need the store.
    is_relevant = needed or status.reachable or status.database != DEFAULT_STATE_DB
    if status.read_problem is None or not is_relevant:
        return []
    return [
        Finding.warning(
            "state_store_unreadable",
            f"recorded expiries and temporary access were not evaluated: {status.read_problem.message}",
            hint=status.read_problem.hint,
        )
    ]


def _warn_about_namesake(decision: Decision, status: StoreStatus) -> list[Finding]:
    """Warn about a schema that only has the store's name. ``complete`` and assertions skip it, so it is drift."""
    desired, state = decision.desired, decision.prepared
    if not ((desired.complete or desired.all_assertions) and desired.part.has_local_objects):
        return []
    is_store = state.server.database == status.database and status.owners <= status.trusted
    if is_store or state.schema_named(STORE_SCHEMA) is None:
        return []
    message = f"schema {STORE_SCHEMA} is not the state store of this task, and no check covers the access in it"
    hint = "If your applies use it as their store, set the same state_db and state_owner. Otherwise, rename it."
    return [Finding.warning("schema_reserved", message, objects=[STORE_SCHEMA], hint=hint)]


def _warn_about_stale_fingerprints(plan: Plan, status: StoreStatus) -> list[Finding]:
    """Warn if a run without a key changes passwords whose fingerprints it cannot delete."""
    is_inaccessible = status.read_problem is not None or status.password_record_problem is not None
    if not status.exists or not is_inaccessible:
        return []
    names = [change.role.name for change in select(plan.changes, SetPassword) if not change.created]
    if not names:
        return []
    return [
        Finding.warning(
            "fingerprints_stale",
            f"runs that compare fingerprints will not notice the password change for {join_names(names)}",
            roles=names,
        )
    ]


def _warn_reviewer(status: StoreStatus) -> list[Finding]:
    """Warn about the effects of passwords that a reviewer's plan cannot show."""
    if not status.exists:
        return _warn_about_dumps(status, "may be created")
    if status.password_record_problem is None:
        return []
    return [
        Finding.warning(
            "password_records_unreadable",
            f"the plan may omit the removal of passwords: {status.password_record_problem.message}",
            hint=status.password_record_problem.hint,
        )
    ]


def _warn_about_dumps(status: StoreStatus, verb: str) -> list[Finding]:
    if not status.shares_database:
        return []
    return [
        Finding.warning(
            "state_store_affects_dumps",
            f'the state store {verb} in database "{status.database}", which has application tables: pg_dump will fail '
            f"for roles that cannot read it, unless they pass --exclude-schema={STORE_SCHEMA}",
        )
    ]


def find_publication_guards(plan: Plan) -> list[Finding]:
    """Return a problem if the plan creates state tables that a publication includes.

    Logical replication does not copy DDL, so a subscriber stops at the first row for a table that it lacks.
    """
    problems = []
    for change in select(plan.state_changes, CreateStore):
        if change.publications:
            names = join_names([f'"{name}"' for name in change.publications])
            message = (
                f'publication {names} would include the state store in database "{change.database}", '
                "which stops every subscriber that lacks its tables"
            )
            hint = (
                "Set state_db to another database, or approve the plan as check mode shows,"
                " and then create the tables on each subscriber."
            )
            problems.append(Finding(path="state_db", message=message, hint=hint, code="unsafe_plan"))
    return problems


def _check_planned_trust(plan: Plan, status: StoreStatus, after: Snapshot) -> list[Finding]:
    """Refuse a plan that would drop the store or make it untrusted, or that reassigns an untrusted one.

    No run enforces the expiries in an untrusted store, so no approval lifts this.
    """
    if not (plan.changes and status.owners):
        return []
    superusers = frozenset(role.name for role in after.roles.values() if role.superuser)
    trusted_after = replace(status, superusers=superusers).trusted
    store = _describe_store(status)
    new_owners = {}
    for change in select(plan.changes, ReassignOwned):
        if change.database is None:
            new_owners[change.role.name] = change.for_database(status.database).new_owner.name
    dropped = {change.role.name: change for change in select(plan.changes, DropRole)}

    problems = []
    for name in sorted(status.owners & dropped.keys()):
        if name not in status.trusted:
            hint = f'If "{name}" was your admin login, set state_owner: {name}. Otherwise, inspect and drop the schema.'
        elif new_owners.get(name) not in trusted_after:
            hint = "First transfer the schema and its objects to the admin login."
        else:
            continue
        message = f'role "{name}" owns {store}'
        problems.append(Finding(path=dropped[name].source, role=name, message=message, hint=hint, code="drop_blocked"))

    demoted = status.trusted - trusted_after - dropped.keys()
    for name in sorted(demoted & (status.owners | status.code_grantees)):
        message = f'without SUPERUSER, role "{name}" would make {store} untrusted, and no access would expire'
        hint = (
            f'First transfer the schema and its objects to the admin login, and revoke the privileges of "{name}" on'
            f" them. Or set state_owner: {name} in every task."
        )
        problems.append(Finding(role=name, message=message, hint=hint, code="self_protection"))
    return problems


def _check_planned_privileges(
    plan: Plan, status: StoreStatus, state: Snapshot, predicted: Snapshot, mode: str
) -> list[Finding]:
    """Refuse a plan that lets another role do more than read the store, or revokes the admin login's access to it.

    A new expiry counts as a revoke. ``state`` has the plan's roles, but not its membership changes.
    """
    changes = (*plan.changes, *plan.scheduled_revokes)
    if mode == EXPIRY_MODE or not (changes and status.exists):
        return []
    store = _describe_store(status)
    admin = state.roles[state.server.current_user]
    expired = predict(predicted, select(plan.scheduled_revokes, RemoveMember))
    before = {PUBLIC_OID, *Memberships(state).find_inherited(admin.oid)}
    after = {PUBLIC_OID, *Memberships(expired).find_inherited(admin.oid)}
    loses_access = any(grantees & before and not grantees & after for grantees in status.grantees)

    problems = []
    for change in changes if state.server.database == status.database else ():
        if not (isinstance(change, (Grant, Revoke)) and _is_in_store(change.target)):
            continue
        if isinstance(change, Revoke):
            loses_access |= bool(change.privileges & _NEEDED_PRIVILEGES) and change.grantee.oid in before
        elif (unsafe := change.privileges - _READING_PRIVILEGES) and change.grantee.name not in status.trusted:
            message = f'with {", ".join(sorted(unsafe))}, role "{change.grantee.name}" could tamper with {store}'
            hint = "To let it read the store, set state_reader: true."
            problems.append(Finding(role=change.grantee.name, message=message, hint=hint, code="self_protection"))
    if loses_access and not admin.superuser:
        message = f'role "{admin.name}" would lose privileges on {store}, and no access would expire'
        hint = "Keep the membership or the grant through which it has them."
        problems.append(Finding(role=admin.name, message=message, hint=hint, code="self_protection"))
    return problems


def _is_in_store(target: Target) -> bool:
    if target.kind == "schema":
        return any(schema.name == STORE_SCHEMA for schema in target.objects)
    return target.schema == STORE_SCHEMA


def _describe_store(status: StoreStatus) -> str:
    return f'the state store (schema {STORE_SCHEMA} in database "{status.database}")'
