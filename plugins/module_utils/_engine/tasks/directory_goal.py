# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""The goal of a scheduled sync, which applies only what its directory decides."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import replace
from datetime import datetime

from ..common.findings import Finding
from ..common.grouping import select
from ..db.database import Database
from ..model.changes import Plan, RemoveMember
from ..model.desired_state import DesiredState
from ..model.options import Planning
from ..model.policy import Policy
from ..model.records import MEMBERSHIP, Records
from ..model.snapshot import Snapshot
from ..model.state_changes import AddDirectoryUser, CloseTemporaryAccess, RemoveDirectoryUser, SetExpiry, StateChange
from ..planner.decision import Decision
from ..planner.diff.roles.directory_sync import DirectorySync
from ..planner.diff.roles.directory_users import exclude_expired_users
from ..planner.diff.roles.passwords import find_rotatable_logins
from ..reconcile.inspect.objects import Inspection
from .observed_manifest import ObservedManifest


class SyncDirectory(ObservedManifest):
    """Synchronizes a directory's users and rotates passwords, and leaves the rest of the manifest for an apply.

    It makes no report, which would take the rest for undeclared.

    Args:
        directory: The directory's part of ``policy``.
    """

    checks_names = False

    def __init__(self, policy: Policy, directory: Policy, cutoff: datetime, databases: Collection[str]) -> None:
        self._directory = exclude_expired_users(directory, cutoff)
        # A retirement keeps a listed name from being created again, but a leaver must not wait for its own.
        retirements = {name: each for name, each in policy.retirements.items() if name in self._directory.named_members}
        closing = tuple(entry for entry in policy.grants if entry.is_absent)
        relevant = replace(
            policy, retirements=retirements, grants=closing, default_privileges=(), databases=(), complete=None
        )
        super().__init__(relevant, cutoff, databases, report=False)

    def resolve(self, db: Database, snapshot: Snapshot, records: Records) -> DesiredState:
        whole = super().resolve(db, snapshot, records)
        rotations = find_rotatable_logins(whole, snapshot, records, self._cutoff)
        return DirectorySync(whole, self._directory, snapshot, records).resolve(rotations)

    def add_unmanaged_privileges(self, db: Database, inspection: Inspection) -> Snapshot:
        return inspection.snapshot

    def plan_state(self, decision: Decision, inspection: Inspection, planning: Planning) -> Plan:
        plan = super().plan_state(decision, inspection, planning)
        own = decision.desired.only_memberships or frozenset()
        revokes = select(plan.scheduled_revokes, RemoveMember)
        return replace(
            plan,
            state_changes=tuple(change for change in plan.state_changes if _concerns(change, own)),
            scheduled_revokes=tuple(each for each in revokes if (each.group.name, each.member.name) in own),
        )

    def select_open_access(self, findings: Sequence[Finding]) -> list[Finding]:
        return []


def _concerns(change: StateChange, memberships: Collection[tuple[str, str]]) -> bool:
    """Return whether a state change is about the directory's users, or about one of these memberships."""
    if isinstance(change, SetExpiry):
        return change.subject.kind == MEMBERSHIP and (change.subject.name, change.subject.role) in memberships
    if isinstance(change, CloseTemporaryAccess):
        return (change.record.group, change.record.member) in memberships
    return isinstance(change, (AddDirectoryUser, RemoveDirectoryUser))
