# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""The goals for the parts of a plan for several databases."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import replace
from datetime import datetime

from ..catalog.databases import check_destination
from ..common.failure import as_failure
from ..common.findings import Finding
from ..common.grouping import select
from ..db.database import Database
from ..db.send import concurrent_update
from ..model.changes import AddMember, Change, DropOwned, Plan, ReassignOwned, RoleChange
from ..model.desired_state import DesiredState
from ..model.options import Options
from ..model.parts import ClusterPart, DatabasePart, Part
from ..model.policy import Policy
from ..model.prediction.predict import predict
from ..model.prediction.retirements import RetiringRoles
from ..model.records import Records
from ..model.snapshot import Identity, Snapshot
from ..output.outcome import Outcome
from ..planner.diff.roles.retirements import exclude_dropped_objects
from ..planner.sql.digest import needs_approval
from ..reconcile.inspect.objects import Inspection
from ..reconcile.progress import Progress
from ..reconcile.unseen_databases import note_unseen_databases
from ..reconcile.validate.approval import has_changes_to_approve, identify_part
from .observed_manifest import ObservedManifest


class PartGoal(ObservedManifest):
    """Applies one part. The task checks the approval of all parts together, and then holds each one to its preview.

    Attributes:
        preview: The outcome that the apply must repeat. None while the part is being planned.
        overridden: Whether the task expects consent to the guards. It verifies that before it applies any part.
    """

    part: Part
    preview: Outcome | None = None
    overridden = False

    def resolve(self, db: Database, snapshot: Snapshot, records: Records) -> DesiredState:
        return replace(super().resolve(db, snapshot, records), part=self.part)

    def check_approval(self, outcome: Outcome, options: Options) -> list[Finding]:
        if self.preview is None or not has_changes_to_approve(outcome):
            return []
        policy = options.planning.policy
        if identify_part(outcome, policy) == identify_part(self.expect(self.preview), policy):
            return []
        message = "the catalogs changed after this part was planned"
        return [Finding(message=message, hint="Run the task again.", code="concurrent_update")]

    def overrides_guards(self, outcome: Outcome, options: Options) -> bool:
        return self.overridden

    def expect(self, preview: Outcome) -> Outcome:
        """Return the preview as the apply must find it."""
        return preview

    def as_previewed(self, outcome: Outcome) -> Outcome:
        """Return the outcome of the apply with whatever only the preview could determine."""
        return outcome


class ClusterGoal(PartGoal):
    """Reconciles roles, memberships, passwords and shared objects. ``databases`` have parts of their own."""

    def __init__(self, policy: Policy, cutoff: datetime, databases: Collection[str]) -> None:
        super().__init__(policy, cutoff, report=False)
        self._databases = databases
        self.part = ClusterPart(frozenset(str(entry.name) for entry in policy.grants if entry.kind == "database"))

    def list_notes(self, db: Database, changes: Sequence[Change], before: Snapshot) -> list[Finding]:
        return note_unseen_databases(db.connection, changes, before, self._databases)


class DatabaseGoal(PartGoal):
    """Reconciles one database, starting from the state that the cluster part leaves.

    Args:
        identity: The database, as the cluster part's connection sees it.
        cluster: The plan of the cluster part. The preview predicts it, and the apply finds it committed.
    """

    def __init__(self, policy: Policy, identity: Identity, cluster: Plan, *, report: bool) -> None:
        super().__init__(policy, identity.clock, report=report)
        self.part = DatabasePart(identity.database)
        self._identity = identity
        self._cluster = cluster

    def resolve(self, db: Database, snapshot: Snapshot, records: Records) -> DesiredState:
        check_destination(snapshot.server.system_identifier, snapshot.server.database_oid, self._identity)
        return super().resolve(db, snapshot, records)

    def complete_inspection(self, db: Database, inspection: Inspection, progress: Progress) -> Inspection:
        if self.preview is not None:
            return inspection
        current = inspection.snapshot
        # A retirement has the same effect in every database, so its statements for the others add nothing.
        changes = tuple(
            change
            for change in self._cluster.changes
            if change.database is None or not isinstance(change, (ReassignOwned, DropOwned))
        )
        roles = [change.role for change in select(changes, RoleChange)]
        roles += [role for change in select(changes, AddMember) for role in (change.group, change.member)]
        if any(role.oid > 0 and role.oid not in current.roles for role in roles):
            raise concurrent_update("a role was dropped after the cluster part was planned")
        retiring = RetiringRoles.from_changes(changes)
        _check_retirements(inspection.desired, current, retiring)
        strays = tuple(stray for stray in current.stray_objects if stray.owner not in retiring.roles)
        predicted = replace(predict(current, changes), stray_objects=strays)
        return replace(
            inspection, snapshot=predicted, current=current, preceding=replace(self._cluster, changes=changes)
        )

    def overrides_guards(self, outcome: Outcome, options: Options) -> bool:
        # The guards concern the whole plan. A loss since the cluster part can be one that the plan as a whole lacks.
        return self.overridden or (self.preview is not None and any(map(needs_approval, self._cluster.changes)))

    def expect(self, preview: Outcome) -> Outcome:
        if not self._cluster.changes:
            return preview
        return replace(preview, impact=replace(preview.impact, digest=preview.impact.own_digest))

    def as_previewed(self, outcome: Outcome) -> Outcome:
        preview = self.preview
        if preview is None or not ((self._cluster.changes or self._cluster.state_changes) and outcome.changed):
            return outcome
        findings = tuple(dict.fromkeys((*preview.findings, *outcome.findings)))
        return replace(
            outcome, impact=preview.impact, verdict=preview.verdict, digest=preview.digest, findings=findings
        )


def _check_retirements(desired: DesiredState, current: Snapshot, retiring: RetiringRoles) -> None:
    """Raise Failure if the cluster part would drop or reassign objects before this database can transfer them."""
    _remaining, problems = exclude_dropped_objects(desired, current, retiring)
    for stray in current.stray_objects:
        schema = desired.schemas[current.schemas[stray.schema].name]
        new_owner = retiring.new_owners.get(stray.owner)
        reaches_owner = new_owner is not None and new_owner.name == schema.object_owner
        if schema.enforce_owner and stray.owner in retiring.roles and not reaches_owner:
            role = current.ref(stray.owner).name
            message = f'role "{role}" would be retired before its objects in schema "{schema.name}" are transferred'
            problems.append(Finding(path=schema.source, role=role, message=message, code="drop_blocked"))
    if problems:
        hint = "Set reassign_owned_to to the owner of the schema, or retire the role in a later run."
        raise as_failure([replace(problem, hint=hint) for problem in problems])
