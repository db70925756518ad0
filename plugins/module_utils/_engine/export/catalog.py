# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Read the catalog for an export, and verify the exported manifest against the same transaction snapshot."""

from __future__ import annotations

from collections.abc import Mapping, Set
from dataclasses import replace
from typing import Any

from ..analysis.warnings.superuser_code import find_superuser_code, select_gaining_users
from ..catalog.cluster import query_settings, read_cluster
from ..catalog.default_acls import query_default_acls
from ..catalog.extensions import add_extension_schemas
from ..catalog.inheritance import query_inheritance
from ..catalog.objects import query_objects
from ..catalog.row_sources import query_row_sources
from ..catalog.schemaless import query_schemaless_objects_with_acl
from ..catalog.superuser_code import read_owner_code
from ..common.driver import Connection
from ..common.failure import Failure
from ..common.findings import Finding, ManifestInvalid, join_names
from ..common.grouping import select
from ..common.nested import iter_leaves
from ..common.text_checks import is_evaluated
from ..db.database import Database
from ..db.queries import read, read_together
from ..expiry.planning import plan_expiries
from ..manifest.sections import build_policy
from ..model.object_id import ObjectId
from ..model.options import Options, PolicyOptions
from ..model.policy import Policy
from ..model.records import Records
from ..model.settings import fold_name
from ..model.snapshot import Snapshot
from ..model.state_changes import SetExpiry
from ..planner.decision import Decision
from ..planner.plan import make_plan
from ..planner.sql.order import format_sql
from ..reconcile.goals import ApplyManifest
from ..reconcile.inspect.objects import Inspection, inspect_objects, read_roles
from .bypasses import read_bypasses
from .queries import ExportCatalog, read_extras


def read_catalog(connection: Connection) -> tuple[Snapshot, ExportCatalog]:
    """Read all roles and all objects of the connected database.

    This takes about 0.2 s for 10,000 tables with equal ACLs, because the server groups equivalent objects.
    """
    state = add_extension_schemas(connection, read_cluster(connection, []))
    state = replace(state, inheritance=read(connection, query_inheritance()))
    extras = read_extras(connection, list(state.schemas))
    groups, default_acls, named, links = read_together(
        connection,
        query_objects(state.schemas),
        query_default_acls(),
        query_schemaless_objects_with_acl(),
        query_row_sources(),
    )
    parameters: set[str] = set()
    for role in state.roles.values():
        parameters.update(map(fold_name, (*role.config, *role.database_config)))
    settings = read(connection, query_settings(parameters, state.server))
    state = replace(state, groups=groups, named=named, default_acls=default_acls, settings=settings)
    return state, replace(
        extras, superuser_code=_read_superuser_code(connection, state), bypasses=read_bypasses(connection, state, links)
    )


def _read_superuser_code(connection: Connection, state: Snapshot) -> dict[ObjectId, Set[int]]:
    """Return the users of the views and functions that a run would warn about if no entry named them."""
    candidates = find_superuser_code(Policy(), state, {schema.name for schema in state.schemas.values()}, ())
    if not candidates:
        return {}
    code = read_owner_code(connection, [each.object_id for each in candidates])
    return {each.object_id: users for each, users in select_gaining_users(candidates, code, state).items()}


def accounts_for_everything(db: Database, manifest: Mapping[str, Any], records: Records) -> bool:
    """Return whether a manifest that ``verify_export`` has accepted would also be free of drift with ``complete``."""
    decision, _inspection = _plan(db, replace(build_policy(manifest), complete=True), records)
    plan = decision.plan
    return not (plan.changes or plan.leftovers or decision.problems or any(item.drift for item in plan.skipped))


def _plan(db: Database, policy: Policy, records: Records) -> tuple[Decision, Inspection]:
    snapshot = read_roles(db.connection, policy, Options())
    desired = ApplyManifest(policy, snapshot.server.clock).resolve(db, snapshot, records)
    inspection = inspect_objects(db.connection, desired, snapshot, Options())
    decision = make_plan(inspection.desired, inspection.snapshot, inspection.scope, inspection.lookups, PolicyOptions())
    return decision, inspection


def verify_export(db: Database, manifest: Mapping[str, Any], records: Records) -> None:
    """Verify that applying an exported manifest to its own database would change nothing.

    Args:
        db: The database, still in the transaction that read the catalog.
        manifest: The exported manifest.
        records: The contents of the state store. Its expiries are left to ``compare_expiries``.

    Raises:
        Failure: The manifest is invalid, its plan is not empty, or it contains a string that Ansible would template.
    """
    message = "the exported manifest does not match the database"
    hint = "Please report this bug. As a workaround, export fewer schemas or roles."
    if any(map(is_evaluated, iter_leaves(manifest, keys=True))):
        raise Failure("not_converged", "the exported manifest contains a string that Ansible would template", hint=hint)
    try:
        policy = build_policy(manifest)
    except ManifestInvalid as invalid:
        raise Failure("not_converged", message, problems=invalid.problems, hint=hint) from None
    outcome, _inspection = _plan(db, policy, records)
    plan = outcome.plan
    changes = [*plan.changes, *plan.suppressed, *(item.change for item in plan.leftovers)]
    if not (changes or outcome.problems):
        return
    statements = [format_sql(change, brief=True) for change in changes]
    problems = list(outcome.problems)
    if not problems:
        problems = [Finding(message=f"applying the manifest would run: {statement}") for statement in statements]
    raise Failure("not_converged", message, problems=problems, hint=hint, plan=statements)


def compare_expiries(db: Database, manifest: Mapping[str, Any], records: Records) -> list[Finding]:
    """Return a warning if applying an export with ``until`` would change the catalog or the recorded expiries.

    That happens if access has expired without being revoked, or if expiring access was changed by hand.
    """
    try:
        decision, inspection = _plan(db, build_policy(manifest), records)
    except ManifestInvalid as invalid:
        differences = [problem.text for problem in invalid.problems]
    except Failure as failure:
        differences = [problem.text for problem in failure.as_problems()]
    else:
        differences = [problem.text for problem in decision.problems]
        differences += [format_sql(change, brief=True) for change in decision.plan.changes]
        recorded = {(record.subject, record.until, record.spared_children) for record in records.expiries}
        for change in plan_expiries(decision, inspection.scope, inspection.lookups, records):
            for expiry in select(change.state_changes, SetExpiry):
                if (expiry.subject, expiry.until, expiry.spared_children) not in recorded:
                    differences.append(f'another expiry for role "{expiry.subject.role}"')
    if not differences:
        return []
    listed = join_names(list(dict.fromkeys(differences)), comma="; ")
    message = f"the recorded expiries do not match the catalog, so applying the export would cause: {listed}"
    return [
        Finding.warning(
            "expiries_differ", message, hint="Run the export's manifests in check mode, and review the plan."
        )
    ]
