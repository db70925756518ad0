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
from ..catalog.extensions import add_extension_schemas
from ..catalog.inheritance import query_inheritance
from ..catalog.objects import query_default_acls, query_objects, query_schemaless_objects_with_acl
from ..catalog.superuser_code import read_owner_code
from ..common.driver import Connection
from ..common.failure import Failure
from ..common.findings import Finding, ManifestInvalid
from ..common.nested import iter_leaves
from ..common.text_checks import is_evaluated
from ..db.queries import read, read_together
from ..manifest.sections import build_policy
from ..model.object_id import ObjectId
from ..model.options import Options, PolicyOptions
from ..model.policy import Policy
from ..model.settings import fold_name
from ..model.snapshot import Snapshot
from ..planner.decision import Decision
from ..planner.plan import make_plan
from ..planner.sql.order import format_sql
from ..reconcile.inspect.objects import inspect_policy
from .queries import ExportCatalog, read_extras


def read_catalog(connection: Connection) -> tuple[Snapshot, ExportCatalog]:
    """Read all roles and all objects of the connected database.

    This takes about 0.2 s for 10,000 tables with equal ACLs, because the server groups equivalent objects.
    """
    state = add_extension_schemas(connection, read_cluster(connection, []))
    state = replace(state, inheritance=read(connection, query_inheritance()))
    extras = read_extras(connection, list(state.schemas))
    groups, default_acls, named = read_together(
        connection,
        query_objects(state.schemas),
        query_default_acls(),
        query_schemaless_objects_with_acl(),
    )
    parameters: set[str] = set()
    for role in state.roles.values():
        parameters.update(map(fold_name, (*role.config, *role.database_config)))
    settings = read(connection, query_settings(parameters, state.server))
    state = replace(state, groups=groups, named=named, default_acls=default_acls, settings=settings)
    return state, replace(extras, superuser_code=_read_superuser_code(connection, state))


def _read_superuser_code(connection: Connection, state: Snapshot) -> dict[ObjectId, Set[int]]:
    """Return the users of the views and functions that a run would warn about if no entry named them."""
    candidates = find_superuser_code(Policy(), state, {schema.name for schema in state.schemas.values()}, ())
    if not candidates:
        return {}
    code = read_owner_code(connection, [each.object_id for each in candidates])
    return {each.object_id: users for each, users in select_gaining_users(candidates, code, state).items()}


def accounts_for_everything(connection: Connection, manifest: Mapping[str, Any]) -> bool:
    """Return whether a manifest that ``verify_export`` has accepted would also be free of drift with ``complete``."""
    decision = _plan(connection, replace(build_policy(manifest), complete=True))
    plan = decision.plan
    return not (plan.changes or plan.leftovers or decision.problems or any(item.drift for item in plan.skipped))


def _plan(connection: Connection, policy: Policy) -> Decision:
    inspection = inspect_policy(connection, policy, Options())
    return make_plan(inspection.desired, inspection.snapshot, inspection.scope, inspection.lookups, PolicyOptions())


def verify_export(connection: Connection, manifest: Mapping[str, Any]) -> None:
    """Verify that applying an exported manifest to its own database would change nothing.

    Args:
        connection: The connection, still in the transaction that read the catalog.
        manifest: The exported manifest.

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
    outcome = _plan(connection, policy)
    plan = outcome.plan
    changes = [*plan.changes, *plan.suppressed, *(item.change for item in plan.leftovers)]
    if not (changes or outcome.problems):
        return
    statements = [format_sql(change, brief=True) for change in changes]
    problems = list(outcome.problems)
    if not problems:
        problems = [Finding(message=f"applying the manifest would run: {statement}") for statement in statements]
    raise Failure("not_converged", message, problems=problems, hint=hint, plan=statements)
