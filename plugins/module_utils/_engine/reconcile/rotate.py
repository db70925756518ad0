# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""The goal that rotates passwords on their own, so that a plan which cannot run does not lock a login out."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from datetime import datetime

from ..db.database import Database
from ..model.changes import Change, Plan
from ..model.code_use import CodeUse
from ..model.desired_state import DesiredState
from ..model.options import Planning
from ..model.policy import Policy
from ..model.records import Records
from ..model.snapshot import Snapshot
from ..planner.decision import Decision
from ..planner.diff.roles.passwords import find_rotatable_logins
from ..planner.diff.scope import Scope
from .goals import Goal
from .inspect.objects import Inspection


class RotatePasswords(Goal):
    """Set those passwords of existing logins that need no approval, and change nothing else.

    Args:
        policy: The compiled manifest, with its passwords.
        cutoff: The time against which the task compares every expiry.
        keyed: Whether the task records fingerprints.
    """

    guards_subscriptions = False

    def __init__(self, policy: Policy, cutoff: datetime, *, keyed: bool) -> None:
        self.policy = Policy(roles={name: role for name, role in policy.roles.items() if role.password is not None})
        self._cutoff = cutoff
        self._keyed = keyed

    def add_unmanaged_privileges(self, db: Database, inspection: Inspection) -> Snapshot:
        return inspection.snapshot

    def read_all_objects(self, db: Database, snapshot: Snapshot, scope: Scope, changes: Sequence[Change]) -> Snapshot:
        # A password changes nobody's privileges, so the assessment would be the same with any other values.
        return replace(
            snapshot, code_use=CodeUse(), column_names={}, database_owners={}, restricted_grantees=frozenset()
        )

    def needs_store(self, planning: Planning) -> bool:
        return self._keyed or any(role.managed_password for role in self.policy.roles.values())

    def resolve(self, db: Database, snapshot: Snapshot, records: Records) -> DesiredState:
        if self._keyed and not records.status.exists:
            return DesiredState()  # The fingerprints need the store, whose creation needs approval.
        roles = find_rotatable_logins(self.policy, snapshot, records, self._cutoff)
        if db.connection.pgconn.used_password:
            # The task is about to fail, and its next attempt must still be able to connect.
            roles.pop(snapshot.ref(snapshot.server.session_user).name, None)
        return DesiredState(roles=roles)

    def plan_state(self, decision: Decision, inspection: Inspection, planning: Planning) -> Plan:
        # These would describe a manifest that declares nothing but the logins.
        return replace(decision.plan, skipped=(), findings=())
