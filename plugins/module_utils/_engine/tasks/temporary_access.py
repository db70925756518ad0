# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""The ``pg_temporary_access`` task."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

from ..catalog.cluster import read_cluster
from ..common.durations import parse_duration
from ..common.failure import as_failure
from ..common.findings import Finding
from ..db.database import Database
from ..model.changes import Plan
from ..model.desired_state import TemporaryMembership
from ..model.options import Options
from ..model.records import Records
from ..model.snapshot import Snapshot
from ..model.temporary_access import AccessRequest
from ..output.outcome import Outcome
from ..output.server import list_names
from ..reconcile.temporary_access import GrantTemporaryAccess, find_active_records, list_recorded_memberships
from ..store.store import Store
from .database_run import DatabaseRun
from .options import choose_mode
from .results import DatabaseResult
from .specs.temporary_access import TEMPORARY_ACCESS_OPTIONS
from .writing_task import WritingTask


class TemporaryAccessTask(WritingTask):
    """Grants, renews or revokes one temporary membership. The group's recorded policy replaces plan approval."""

    SPEC = TEMPORARY_ACCESS_OPTIONS
    #: The return values of ``pg_role_reconcile`` that this task returns too.
    RETURNED = (
        "changed",
        "summary",
        "server",
        "missing_databases",
        "sql",
        "access_changes",
        "state_changes",
        "temporary_access",
        "truncated",
    )

    def make_changes(self) -> None:
        run = DatabaseRun(self, "", Options(choose_mode(self.request)))
        self.runs = [run]
        with run.connect() as (db, store):
            if self.params["state"] == "present":
                outcome = self._grant(db, store, run)
            else:
                outcome = self._revoke(db, store, run)
            # A digest identifies a plan for approval, so the summary omits it.
            outcomes = [*run.preliminary, replace(outcome, digest="")]
            result = DatabaseResult(db, outcomes, run.problems, diff=False)
            # The plan lines of a new grant already state its expiry.
            if not outcome.changed:
                result.add_temporary_access()
            run.result = result.values

    def build_result(self) -> dict[str, Any]:
        if not self.runs or self.runs[0].result is None:
            return {}
        return {name: value for name, value in self.runs[0].result.items() if name in self.RETURNED}

    def _grant(self, db: Database, store: Store, run: DatabaseRun) -> Outcome:
        params = self.params
        request = AccessRequest(
            group=params["group"],
            member=params["member"],
            duration=parse_duration(params["duration"]),
            reason=str(params["reason"]),
            renew=params["renew"],
            requested_by=params["requested_by"],
            approved_by=params["approved_by"],
        )
        outcome = run.run_main(db, store, GrantTemporaryAccess(run.policy, request), run.options)
        if outcome.changed:
            return outcome
        return replace(outcome, temporary_access=self._find_membership(outcome.records))

    def _revoke(self, db: Database, store: Store, run: DatabaseRun) -> Outcome:
        """Revoke the membership as if it had expired, and return an empty outcome that describes what remains."""
        with db.read_only():
            snapshot = read_cluster(db.connection, [])
        self.journal.redactor.allow(lambda: list_names(snapshot))
        records = store.read(snapshot)
        if records.status.read_problem is not None:
            raise as_failure([records.status.read_problem])

        active = find_active_records(records, self.params["group"], self.params["member"])
        if not active:
            self._warn_about_untracked(db, snapshot, records.status.database)
        earlier = [each for each in records.revocations if each.role.name == self.params["member"]]
        run.terminate_remaining_sessions(db, earlier)
        run.revoke(db, store, active)
        run.announce_problems(db)

        outcome = Outcome(snapshot, Plan(), records=records)
        if any(revocation.sql for revocation in run.preliminary):
            return outcome
        return replace(outcome, temporary_access=self._find_membership(records))

    def _find_membership(self, records: Records) -> tuple[TemporaryMembership, ...]:
        for membership in list_recorded_memberships(records):
            if membership.group == self.params["group"] and membership.member == self.params["member"]:
                return (membership,)
        return ()

    def _warn_about_untracked(self, db: Database, snapshot: Snapshot, state_db: str) -> None:
        """Warn if there is nothing to revoke although the caller probably expects someone to lose access."""
        group_name = self.params["group"]
        member_name = self.params["member"]
        for name in (group_name, member_name):
            if snapshot.role_oid(name) is None:
                db.report(
                    Finding.warning(
                        "nothing_to_revoke",
                        f'role "{name}" does not exist, so there is nothing to revoke',
                        roles=[name],
                    )
                )
        group = snapshot.role_oid(group_name)
        member = snapshot.role_oid(member_name)
        if any(row.group == group and row.member == member for row in snapshot.memberships):
            message = (
                f'role "{member_name}" remains a member of "{group_name}", because the membership is not recorded as'
                f' temporary in database "{state_db}"'
            )
            db.report(Finding.warning("membership_remains", message, roles=[member_name, group_name]))
