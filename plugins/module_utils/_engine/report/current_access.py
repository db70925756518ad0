# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Read the access that roles have now, and compare it with a manifest without applying that manifest."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from datetime import datetime

from ..common.failure import MAX_RESULT_SIZE
from ..common.findings import Finding
from ..db.database import Database
from ..explain.model import PENDING, Explanation
from ..explain.questions import explain_access, select_existing_tables
from ..model.changes import Plan, SkippedChange
from ..model.options import Options, Planning
from ..model.policy import Policy
from ..model.records import Records
from ..model.snapshot import Snapshot
from ..output.server import list_names
from ..planner.checks.store import warn_about_unreadable_store
from ..planner.decision import Decision
from ..planner.plan import find_differences
from ..reconcile.goals import ApplyManifest
from ..reconcile.inspect.all_objects import add_unmanaged_objects
from ..reconcile.inspect.database import inspect_database
from ..reconcile.inspect.objects import Inspection
from ..reconcile.progress import Progress
from ..store.store import Store

#: More privileges than this never fit in a result, because the keys of an item alone take 200 characters.
_MAX_PRIVILEGES = MAX_RESULT_SIZE // 200


@dataclass(frozen=True)
class CurrentAccess:
    """The access in one database.

    Attributes:
        snapshot: The roles, and the objects of all schemas.
        records: The state store's records. They are empty if it cannot be read.
        privileges: The selected privileges and memberships, or at least as many as a result can hold.
        omitted: The number of those that ``privileges`` lacks.
        tables: The selected tables that exist.
    """

    snapshot: Snapshot
    records: Records
    privileges: Sequence[Explanation]
    omitted: int
    tables: Sequence[str]


class _CompareManifest(ApplyManifest):
    """Resolves a manifest that will not be applied, and can therefore do without the state store."""

    # Retirements do not change who has access here.
    retires_roles = False

    def needs_store(self, planning: Planning) -> bool:
        return False


def read_current_access(
    db: Database,
    store: Store,
    policy: Policy,
    cutoff: datetime,
    roles: Sequence[str] | None,
    tables: Sequence[str] | None,
    *,
    missing_ok: bool = False,
    is_wanted: Callable[[str], bool] = lambda kind: True,
) -> CurrentAccess:
    """Read the selected privileges in one read-only transaction.

    Args:
        db: The database.
        store: The state store.
        policy: The manifest that determines each privilege's status. It may be empty.
        cutoff: The time against which the manifest's expiries are compared.
        roles: The roles to report, or None for all.
        tables: The tables to report, or None for all objects.
        missing_ok: Whether to skip the tables that do not exist.
        is_wanted: Without ``tables``, tells which kinds of objects to report.

    Raises:
        Failure: The catalog could not be read, or a selected role or table does not exist.
    """
    progress = Progress(db.journal.activity)
    store.probe()
    with db.read_only():
        inspection = inspect_database(db, store, _CompareManifest(policy, cutoff), (), Options(), progress)
        snapshot = add_unmanaged_objects(db.connection, inspection.snapshot, inspection.scope, ())
        db.journal.redactor.allow(lambda: list_names(snapshot))
    for warning in warn_about_unreadable_store(inspection.records.status, needed=store.read_traces().usable):
        db.report(warning)

    progress.start("explain")
    decision = _compare_with_manifest(db, inspection, snapshot)
    if tables and missing_ok:
        tables = select_existing_tables(tables, snapshot, decision)
    privileges, omitted = explain_access(
        roles, tables, snapshot, decision, inspection.lookups, is_wanted=is_wanted, limit=_MAX_PRIVILEGES
    )
    return CurrentAccess(snapshot, inspection.records, privileges, omitted, tables or ())


def _compare_with_manifest(db: Database, inspection: Inspection, snapshot: Snapshot) -> Decision:
    """Return a decision that changes nothing, and lists the differences from the manifest as pending.

    Guards, assertions and permissions are not evaluated, because nothing will be applied.
    """
    planning = Planning()
    differences = find_differences(
        inspection.desired,
        inspection.snapshot,
        inspection.scope,
        inspection.lookups,
        planning.policy,
        planning.passwords,
    )
    if differences.problems:
        db.report(
            Finding.warning(
                "manifest_mismatch", f"the manifest does not match this database: {differences.problems[0].text}"
            )
        )

    skipped = list(differences.skipped)
    for change in (*differences.members, *differences.privileges, *differences.retired):
        skipped.append(SkippedChange(change, PENDING))
    plan = Plan(suppressed=differences.suppressed, skipped=tuple(skipped))
    return Decision(plan, (), snapshot, snapshot, None, differences)
