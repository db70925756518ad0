# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""The pipeline's first step: read the catalogs and the state store, and resolve the goal against them."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from ...catalog.admin_login import assume_admin_login
from ...catalog.databases import check_destination
from ...common.failure import as_failure
from ...common.findings import INSUFFICIENT_PRIVILEGE
from ...db.database import Database
from ...expiry.due import assume_closed
from ...expiry.renames import follow_renames
from ...model.changes import Change, Grant, Revoke, RevokeDefault
from ...model.options import Options, Planning
from ...model.prediction.databases import copy_template
from ...model.prediction.predict import predict
from ...model.records import Records
from ...model.snapshot import Snapshot
from ...output.server import list_names
from ...planner.checks.drop_blockers import assume_expired
from ...planner.diff.roles.retirements import find_retired_roles
from ...store.store import Store
from ..goals import Goal
from ..other_databases import read_other_databases
from ..progress import Progress
from .cluster_part import predict_cluster_part
from .objects import Inspection, inspect_objects, read_roles

#: The changes that can be simulated only once the objects have been read.
_ON_OBJECTS = (Grant, Revoke, RevokeDefault)


def inspect_database(
    db: Database, store: Store, goal: Goal, assumed: Sequence[Change], options: Options, progress: Progress
) -> Inspection:
    """Read everything that the planner needs, within the open transaction.

    Args:
        db: The managed database.
        store: The state store.
        goal: The goal of the transaction.
        assumed: Uncommitted changes to simulate, so that check mode plans from the same state as an apply.
        options: The transaction's options.
        progress: Receives the phases.

    Raises:
        Failure: The cluster is the wrong one, the goal is invalid for it, or the goal needs an unusable store.
    """
    progress.start("inspect")
    connection = db.connection
    snapshot = assume_admin_login(connection, read_roles(connection, goal.policy, options), db.settings.plan_for)
    part = options.part
    if part is not None and part.creation is not None and part.digest is None:
        snapshot = copy_template(snapshot, part.creation)
    on_objects = [change for change in assumed if isinstance(change, _ON_OBJECTS)]
    snapshot = predict(snapshot, [change for change in assumed if not isinstance(change, _ON_OBJECTS)])
    # A record is committed before its grant. Reading the store second means that no grant is seen without its record.
    records = _read_records(db, store, goal, snapshot, options.planning)
    snapshot = snapshot.with_password_records(records.fingerprints, records.adopted_passwords)

    if part is not None:
        check_destination(snapshot.server.system_identifier, snapshot.server.database_oid, part.database)
    desired = goal.resolve(db, snapshot, records)
    if part is not None:
        desired = replace(desired, part=part.scope)
    inspection = inspect_objects(connection, desired, snapshot, options)
    snapshot = predict(goal.add_unmanaged_privileges(db, inspection), on_objects)
    snapshot = assume_expired(snapshot, assumed)

    inspection = replace(inspection, snapshot=snapshot, records=records, assumed=on_objects)
    if part is not None and part.preceding is not None:
        inspection = predict_cluster_part(inspection, part.preceding, in_template=part.creation is not None)
    elif goal.retires_roles and desired.part.has_roles and find_retired_roles(inspection.desired, snapshot):
        progress.start("other_databases")
        inspection = replace(inspection, snapshot=read_other_databases(db, inspection.desired, snapshot))
    db.journal.redactor.allow(lambda: list_names(inspection.snapshot))
    return inspection


def _read_records(db: Database, store: Store, goal: Goal, snapshot: Snapshot, planning: Planning) -> Records:
    needed = goal.needs_store(planning)
    records = Records(store.probe())
    if records.status.exists or needed:
        records = follow_renames(db.connection, store.read(snapshot))
    records = assume_closed(records, planning.assumed.state_changes)

    problem = records.status.read_problem
    if problem is None or not needed:
        return records
    # Missing privileges are reported with the plan, unless it must match another login's plan.
    if problem.code == INSUFFICIENT_PRIVILEGE and db.settings.plan_for is None:
        return records
    raise as_failure([problem])
