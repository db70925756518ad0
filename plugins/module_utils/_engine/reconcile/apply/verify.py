# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Verify an applied plan before the commit: read the catalogs again, and compare them with the prediction."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import replace

from ...catalog.cluster import query_cluster
from ...catalog.default_acls import query_default_acls
from ...catalog.event_triggers import query_event_triggers
from ...catalog.objects import query_objects
from ...catalog.schemaless import query_schemaless_objects
from ...common.driver import Connection
from ...common.failure import Failure, as_failure
from ...common.findings import Finding, join_names
from ...common.privileges import KINDS, is_system_schema
from ...common.services import CUSTOMER_GROUPS
from ...db.commit_status import query_login_access
from ...db.database import Database
from ...db.queries import Reader, combine, read, read_together
from ...db.send import concurrent_update
from ...model.acl import Acl
from ...model.inheritance import TIMESCALEDB_SCHEMA
from ...model.object_id import ObjectId
from ...model.prediction.comparison import CatalogFact, Discrepancy, compare_snapshots
from ...model.snapshot import Snapshot
from ...model.statement import Statement
from ...output.outcome import Outcome
from ...planner.checks.self_protection import check_admin_authentication
from ...planner.sql.digest import list_schema_wide_changes
from ..goals import Goal
from ..other_databases import open_transaction_in
from ..progress import Progress
from ..proposal import Proposal
from ..validate.assessment import Assessment, compare_authentication
from .service_admin import REFUSAL_HINT, hide_tolerated_differences, report_ignored_statements


def verify_plan(
    db: Database, goal: Goal, proposal: Proposal, assessment: Assessment, outcome: Outcome, progress: Progress
) -> Outcome:
    """Check that the open transaction has made the planned changes and no others.

    Returns:
        The outcome, with a warning about any unplanned changes that do not prevent the commit.

    Raises:
        Failure: With ``not_converged``, ``concurrent_update`` or ``self_protection``. The plan must be rolled back.
    """
    if not outcome.statements:
        return outcome
    if assessment.access is None:
        raise RuntimeError("a plan has run without a prediction")
    progress.start("verify")
    before = assessment.access.state
    predicted, actual, triggers = _read_effects(db, proposal, before, assessment.access.after.state, outcome.sql)
    _check_schema_wide_statements(before, actual, outcome.statements)
    if before.server.is_service_admin and before.server.version >= 16:
        # The plan has not predicted a creator's memberships, which can lead to rds_iam.
        if lockout := check_admin_authentication(compare_authentication(db.connection, before, actual), actual):
            raise as_failure(lockout, plan=list(outcome.sql))
        actual = hide_tolerated_differences(before, predicted, actual)
    differences = compare_snapshots(predicted, actual)
    if not differences:
        return outcome

    # A service can extend a statement just as an event trigger can.
    may_extend = triggers or before.server.is_service_admin
    triggered = _identify(differences) - _find_concurrent_changes(db, before, predicted) if may_extend else set()
    rejected, unplanned = _attribute(differences, before, predicted, triggered)
    rejected += goal.select_fatal(_select_preventable(unplanned, before, triggers))
    if rejected and before.server.is_service_admin and not triggers:
        if ignored := report_ignored_statements(rejected, outcome.statements):
            raise as_failure(ignored, plan=list(outcome.sql))
        raise _describe_failure(rejected, triggers, outcome.sql).with_hint(REFUSAL_HINT)
    if rejected:
        raise _describe_failure(rejected, triggers, outcome.sql)
    if not unplanned:
        return outcome
    warning = Finding.warning(
        "unplanned_change",
        f"the catalogs differ from the plan: {join_names(list(map(_describe, unplanned)), comma='; ')}",
        objects=sorted({difference.subject for difference in unplanned}),
    )
    return replace(outcome, findings=(*outcome.findings, warning))


def _read_effects(
    db: Database, proposal: Proposal, before: Snapshot, after: Snapshot, sql: Sequence[str]
) -> tuple[Snapshot, Snapshot, list[str]]:
    """Return the part of the prediction that the plan can have affected, its actual state, and the fired triggers."""
    # The prediction has only some of the ACLs in a system schema, unless the manifest names that schema.
    inspected = proposal.inspection.scope.inspected
    partial = {
        oid for oid, each in before.schemas.items() if is_system_schema(each.name) and each.name not in inspected
    }
    whole = replace(after, groups=tuple(group for group in after.groups if group.schema not in partial))
    # A statement changes only the objects that it names, unless it fires an event trigger.
    unaffected = set(map(id, (*before.groups, *before.named)))
    groups = tuple(group for group in whole.groups if id(group) not in unaffected)
    named = tuple(group for group in whole.named if id(group) not in unaffected)
    changed = replace(whole, groups=groups, named=named)

    session_role = db.settings.session_role
    login_access, fired, actual = read_together(
        db.connection,
        query_login_access(before.server.version, session_role),
        query_event_triggers(sql),
        _query_catalogs(db.connection, changed),
    )
    _check_login_access(login_access, session_role, sql)
    if not fired:
        return changed, actual, []
    return whole, read(db.connection, _query_catalogs(db.connection, whole)), [trigger.name for trigger in fired]


def _attribute(
    differences: Sequence[Discrepancy], before: Snapshot, predicted: Snapshot, triggered: set[tuple[str, CatalogFact]]
) -> tuple[list[Discrepancy], list[Discrepancy]]:
    """Return the planned changes that did not happen, and the unplanned ones that this transaction has made."""
    new_schemas = [replace(each, acl=Acl()) for oid, each in predicted.schemas.items() if oid not in before.schemas]
    changes = compare_snapshots(before.with_schemas(new_schemas), predicted)
    planned = _identify(changes)
    planned_subjects = {subject for subject, _fact in planned}
    granted = {change.fact for change in changes if change.added}
    losing = {change.fact.roles for change in changes if not change.added}
    # No other session can see a new role.
    created = {role.name for oid, role in predicted.roles.items() if oid not in before.roles}
    missed = []
    unplanned = []
    for difference in differences:
        subject, fact = difference.subject, difference.fact
        repeats_plan = fact in granted if difference.added else fact.roles in losing
        if (subject, fact) in planned:
            missed.append(difference)
        elif repeats_plan and _may_be_chunk(difference, before):
            continue  # The plan announces that TimescaleDB repeats its statements.
        elif subject in planned_subjects or created.intersection(fact.roles) or (subject, fact) in triggered:
            unplanned.append(difference)
    return missed, unplanned


def _identify(differences: Iterable[Discrepancy]) -> set[tuple[str, CatalogFact]]:
    return {(difference.subject, difference.fact) for difference in differences}


def _query_catalogs(connection: Connection, predicted: Snapshot) -> Reader[Snapshot]:
    """Return the current state of all roles, schemas and default privileges, and of a prediction's objects."""
    schemas = {group.schema for group in predicted.groups if group.schema is not None and group.schema > 0}
    names: dict[str, list[str]] = {}
    for group in predicted.named:
        names.setdefault(group.kind, []).extend(item.name for item in group.members.objects())
    snapshot, groups, default_acls, (named, _untrusted) = yield from combine(
        query_cluster(connection, [database.name for database in predicted.databases.values()]),
        query_objects(schemas),
        query_default_acls(),
        query_schemaless_objects(names),
    )
    groups = tuple(group for group in groups if group.schema in snapshot.schemas)
    actual: Snapshot = replace(snapshot, groups=groups, named=named, default_acls=default_acls)
    return actual


def _find_concurrent_changes(db: Database, before: Snapshot, predicted: Snapshot) -> set[tuple[str, CatalogFact]]:
    """Return what other sessions have changed. A second connection sees their changes, but not ours."""
    slot = db.journal.slots.observing(lambda: db.journal.signals.failure is not None)
    with slot, suppress(Failure), open_transaction_in(db, before.server.database, read_only=True) as observer:
        committed = read(observer.connection, _query_catalogs(observer.connection, predicted))
        return _identify(compare_snapshots(before, committed))
    return set()


def _select_preventable(
    differences: Sequence[Discrepancy], before: Snapshot, triggers: Sequence[str]
) -> Iterator[Discrepancy]:
    """Yield the differences other than additions for the objects of an extension or the roles of a cloud provider."""
    providers = {role.name for role in before.roles.values() if before.is_provider(role.name)} - CUSTOMER_GROUPS
    if before.server.is_service_admin:
        providers.clear()  # Its plan already rests on assumptions, so nothing further is taken on trust.
    for difference in differences:
        # Membership in a provider's group is the provider's doing only if no event trigger can have granted it.
        roles = difference.fact.roles[:1] if triggers else difference.fact.roles
        if not difference.added or not (difference.extension or providers.intersection(roles)):
            yield difference


def _may_be_chunk(difference: Discrepancy, before: Snapshot) -> bool:
    if difference.name is None or before.schema_named(TIMESCALEDB_SCHEMA) is None:
        return False
    return difference.name.schema == TIMESCALEDB_SCHEMA or bool(before.inheritance.find_parents(difference.name))


def _describe(difference: Discrepancy) -> str:
    return f"{difference.subject}: {'unplanned' if difference.added else 'missing'} {difference.fact.text}"


def _describe_failure(differences: Sequence[Discrepancy], triggers: Sequence[str], sql: Sequence[str]) -> Failure:
    hint = "No event trigger is involved, so this is a bug in the collection or in a server library. Please report it."
    if triggers:
        disable = "; ".join(f"ALTER EVENT TRIGGER {name} DISABLE" for name in triggers)
        hint = f"Declare the changes of event trigger {join_names(triggers)}, or disable it for the run: {disable}"
    problems = []
    for difference in differences:
        role = difference.fact.roles[0]
        problems.append(
            Finding(
                role=role, object=difference.subject, message=_describe(difference), hint=hint, code="not_converged"
            )
        )
    details = join_names([problem.message for problem in problems], most=5, comma="; ")
    message = f"the plan was rolled back, because the catalogs differed from it: {details}"
    return Failure("not_converged", message, problems=problems, hint=hint, plan=list(sql))


def _check_schema_wide_statements(before: Snapshot, after: Snapshot, statements: Sequence[Statement]) -> None:
    """Raise Failure if ON ALL ... IN SCHEMA may have affected an object that the plan does not list."""
    targets = [change.target for change in list_schema_wide_changes(statements)]
    covered = {(KINDS[target.kind].all_in_schema, target.schema) for target in targets}
    if not covered:
        return
    known_schemas: dict[ObjectId, int | None] = {}
    for group in before.groups:
        known_schemas.update(dict.fromkeys(group.list_ids(), group.schema))
    for group in after.groups:
        if group.schema is None:
            continue
        schema = after.schemas[group.schema].name
        if (KINDS[group.kind].all_in_schema, schema) not in covered:
            continue
        for item in group.members.objects():
            if known_schemas.get(ObjectId.of(group.kind, item.oid)) != group.schema:
                raise concurrent_update(f"{schema}.{item.name} was created or moved while the plan ran")


def _check_login_access(access: tuple[bool, bool], session_role: str | None, sql: Sequence[str]) -> None:
    """Raise Failure if the plan has locked out the admin login in a way that the planner could not foresee."""
    can_connect, can_set_role = access
    if not can_connect:
        lost = "connect to this database"
    elif not can_set_role:
        lost = f'switch to session_role "{session_role}"'
    else:
        return
    message = f"the plan was rolled back, because the admin login could no longer {lost}"
    problem = Finding(message=message, code="self_protection")
    raise Failure("self_protection", message, problems=[problem], plan=list(sql))
