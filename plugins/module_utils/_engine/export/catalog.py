# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Everything that an export reads, in one transaction that sees one snapshot, and the proof of what came out of it."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from ..catalog.cluster import read_cluster, read_settings
from ..catalog.objects import read_objects, read_schemaless_objects_with_acl
from ..common.driver import Connection
from ..common.failure import Failure
from ..common.nested import iter_leaves
from ..common.problems import ManifestInvalid, Problem
from ..common.text_checks import is_evaluated
from ..manifest.sections import build_policy
from ..model.options import PolicyOptions, RunOptions
from ..model.settings import fold_name
from ..model.snapshot import Snapshot
from ..planner.plan import make_plan
from ..planner.sql.order import write_sql
from ..reconcile.inspect import inspect
from .queries import Extras, read_extras


def read_catalog(connection: Connection) -> tuple[Snapshot, Extras]:
    """The whole state of the connected database: five or six round trips. With 10,000 tables that have equal ACLs they
    take some 0.2 s, because the server groups what is alike.
    """
    state = read_cluster(connection, [])
    extras = read_extras(connection, list(state.schemas))
    groups, default_acls, _triggers = read_objects(connection, list(state.schemas))
    named = read_schemaless_objects_with_acl(connection)
    asked = {fold_name(name) for role in state.roles.values() for name in role.config}
    settings = read_settings(connection, asked) if asked else {}
    state = replace(state, groups=groups, named=named, default_acls=default_acls, settings=settings)
    return state, extras


def verify_export(connection: Connection, manifest: Mapping[str, Any]) -> None:
    """Make the plan that a reconcile would make of the manifest, on the same snapshot.

    Raises Failure unless it is empty, and where Ansible would evaluate a text from the database.
    """
    message = "The exported manifest does not describe the database exactly, so it is not returned"
    hint = "This is a fault of the collection: please report it. Exporting fewer schemas or roles may help meanwhile."
    if any(map(is_evaluated, iter_leaves(manifest, keys=True))):
        raise Failure("not_converged", "Ansible would evaluate a text in the exported manifest", hint=hint)
    try:
        policy = build_policy(manifest)
    except ManifestInvalid as invalid:
        raise Failure("not_converged", message, problems=invalid.problems, hint=hint) from None
    state, scope, policy, lookups = inspect(connection, policy, RunOptions())
    outcome = make_plan(policy, state, scope, lookups, PolicyOptions())
    plan = outcome.plan
    if not (plan.changes or plan.suppressed or outcome.problems):
        return
    left = [write_sql(change, brief=True) for change in (*plan.changes, *plan.suppressed)]
    problems = list(outcome.problems) or [Problem(message=f"a run would do this: {text}") for text in left]
    raise Failure("not_converged", message, problems=problems, hint=hint, plan=left)
