# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Plan the cluster part and the database parts of a task, before any of them is applied."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from typing import NamedTuple

from ..common.failure import as_failure
from ..db.database import Database
from ..model.options import AssumedChanges, Mode, Options, PartOptions, PasswordOptions
from ..model.parts import CLUSTER, ClusterPart, DatabasePart
from ..model.state_changes import CreateStore
from ..output.outcome import Outcome
from ..planner.advice.delegation import list_role_removals
from ..store.store import Store
from .manifest_run import ManifestRun
from .new_database import plan_creation
from .observed_manifest import ObservedManifest
from .results import DatabaseResult


class Preview(NamedTuple):
    """A planned part.

    Attributes:
        goal: The goal that was planned, which keeps the data for the part's reports.
        db: The database in which the part was planned. Its connection may be closed by now.
        options: The task's options for the part, without ``part``.
        part: The part's scope and database, and the cluster part's changes that its plan assumes.
    """

    run: ManifestRun
    goal: ObservedManifest
    db: Database
    options: Options
    part: PartOptions
    outcome: Outcome


def preview_cluster(run: ManifestRun, db: Database, store: Store, others: Sequence[ManifestRun]) -> Preview:
    """Plan the roles, memberships, passwords and shared objects. ``others`` are the runs of the databases."""
    options = run.complete_options(db, CLUSTER)
    guards = options.guards
    # pg_access_approve names the digest of the whole plan, so it can be verified only once all parts are planned.
    guards_approved = guards.requires_approval if guards.in_workflow else bool(guards.guard_approvals)
    scope = ClusterPart(frozenset(str(entry.name) for entry in run.policy.grants if entry.kind == "database"))
    databases = [each.database for each in others]
    goal = run.make_goal(databases, report=False)
    new_owners = {each.future_owner.role: each.database for each in others if each.future_owner}
    part = PartOptions(scope, run.get_identity(), guards_approved, new_owners=new_owners, databases=databases)
    return _preview(run, goal, db, store, options, part)


def preview_database(
    first: Preview, store_creation: Sequence[CreateStore], run: ManifestRun, db: Database, store: Store
) -> Preview:
    """Plan a database, given the cluster part and any creation of the store in an earlier part."""
    options = replace(run.options, guards=first.options.guards).with_planning(passwords=PasswordOptions())
    options = options.assuming(AssumedChanges(state_changes=tuple(store_creation)))
    part = PartOptions(DatabasePart(run.database), run.get_identity(), first.part.guards_approved, first.outcome.plan)
    part = replace(part, cluster_removals=list_role_removals(first.outcome.plan))
    if run.future_owner is not None:
        roles = first.outcome.prepared or first.outcome.snapshot
        part = replace(part, creation=plan_creation(run.database, run.future_owner, roles))
    goal = run.make_goal([run.database], report=options.report)
    preview = _preview(run, goal, db, store, options, part)
    # Check mode goes on despite missing privileges, but an apply leaves such a database out, and both must agree. If no
    # apply can run anyway, the whole plan and all its prerequisites are more useful.
    problems = preview.outcome.verdict.problems
    if problems and first.outcome.snapshot.can_manage_roles and not first.outcome.verdict.problems:
        # The journal is this database's own. No apply would replace an undo script for a part that it leaves out.
        db.journal.scripts = [script for script in db.journal.scripts if script.undo_checksum is None]
        run.denied = DatabaseResult(db, [preview.outcome], (), diff=False)
        db.report(*(each for each in preview.outcome.findings if each.code == "leftover"))
        raise as_failure(problems)
    return preview


def _preview(
    run: ManifestRun, goal: ObservedManifest, db: Database, store: Store, options: Options, part: PartOptions
) -> Preview:
    if options.mode.is_check_mode:
        planning = replace(options, mode=Mode.CHECK, part=part)
    else:
        # Guards must not stop an apply before the approval of the whole plan has been checked, because a run that
        # stops at a guard still disables removed directory users.
        planning = replace(options, mode=Mode.PREVIEW, part=replace(part, guards_approved=True))
    return Preview(run, goal, db, options, part, run.attempt(db, store, goal, planning))
