# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""The ``pg_temporary_access`` task."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from dataclasses import replace
from typing import Any

from ..catalog.cluster import read_cluster
from ..catalog.databases import list_databases, select_databases
from ..common.durations import parse_duration
from ..common.failure import MAX_RESULT_SIZE, Failure, as_failure
from ..common.findings import Finding
from ..db.database import Database
from ..model.changes import Plan
from ..model.desired_state import TemporaryMembership
from ..model.options import Mode, Options
from ..model.parts import CLUSTER, ClusterPart, Part
from ..model.records import Records
from ..model.snapshot import Snapshot
from ..model.temporary_access import AccessRequest
from ..output.cluster_summary import list_cluster_rows
from ..output.outcome import Outcome
from ..output.rows import join_paragraphs
from ..output.server import list_names
from ..output.size_limit import measure
from ..output.summary import add_footer, list_temporary_access, write_header
from ..reconcile.gained_access import assess_gained_access, find_affected_databases
from ..reconcile.temporary_access import (
    GrantTemporaryAccess,
    find_active_records,
    list_recorded_memberships,
    warn_about_closed_databases,
    warn_about_unseen_databases,
)
from ..reconcile.validate.verdict import check_primary
from ..store.store import Store
from ..store.trust import report_missing_store
from .cluster_manifest import ClusterManifest
from .database_run import DatabaseRun
from .options import choose_mode
from .read_only_visit import visit_read_only
from .results import MAX_SUMMARY_LENGTH, DatabaseResult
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
        "databases",
        "state_changes",
        "temporary_access",
        "truncated",
    )

    _runs: Sequence[DatabaseRun] = ()

    @property
    def runs(self) -> Sequence[DatabaseRun]:
        return self._runs

    def make_changes(self) -> None:
        on_cluster = CLUSTER in self.request.policies
        run = DatabaseRun(
            self, self.get_maintenance_database() if on_cluster else "", Options(choose_mode(self.request))
        )
        self._runs = [run]
        with run.connect() as (db, store):
            if self.params["state"] == "absent":
                self._render(db, run, self._revoke(db, store, run))
            elif on_cluster:
                self._grant_on_cluster(db, store, run)
            else:
                self._render(db, run, self._grant(db, store, run, self._make_goal(run, Part(), [run.database])))

    def build_result(self) -> dict[str, Any]:
        if not self.runs or self.runs[0].result is None:
            return {}
        return {name: value for name, value in self.runs[0].result.items() if name in self.RETURNED}

    def _render(self, db: Database, run: DatabaseRun, outcome: Outcome) -> DatabaseResult:
        # A digest identifies a plan for approval, so the summary omits it.
        result = DatabaseResult(db, [*run.preliminary, replace(outcome, digest="")], run.problems, diff=False)
        # The plan lines of a new grant already state its expiry.
        if not outcome.changed:
            result.add_temporary_access()
        run.result = result.values
        run.mark_rendered(outcome.name)
        return result

    def _make_goal(self, run: DatabaseRun, part: Part, databases: Collection[str]) -> GrantTemporaryAccess:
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
        return GrantTemporaryAccess(run.policy, request, part, databases)

    def _grant(self, db: Database, store: Store, run: DatabaseRun, goal: GrantTemporaryAccess) -> Outcome:
        outcome = run.run_main(db, store, goal, run.options)
        if outcome.changed:
            return outcome
        return replace(outcome, temporary_access=self._find_membership(outcome.records))

    def _grant_on_cluster(self, db: Database, store: Store, run: DatabaseRun) -> None:
        """Grant the membership after assessing it in each affected database. Unaffected ones cannot block it."""
        manifest = ClusterManifest(self.request.policies)
        excluded = self.params["exclude_databases"] or ()
        with db.read_only():
            listed = list_databases(db.connection)
        selected, warnings = select_databases(listed, manifest.keys, excluded)
        db.report(*warnings)
        managed = [name for name in selected if name in listed]
        run.policy = manifest.for_cluster(managed, excluded, ())

        goal = self._make_goal(run, ClusterPart(frozenset()), managed)
        mode = Mode.CHECK if self.request.check_mode else Mode.PREVIEW
        preview = run.attempt(db, store, goal, replace(run.options, mode=mode))
        affected = find_affected_databases(db, preview.snapshot, self.params["group"], managed)
        closed = [name for name in affected if name in listed and not listed[name].accepts_connections]
        db.report(*warn_about_closed_databases(self.params["group"], closed))
        affected = [name for name in affected if name not in closed]
        policies = {name: manifest.combine(name) for name in sorted(set(affected).intersection(managed))}

        def assess(other: Database, _store: Store) -> DatabaseResult:
            outcome = assess_gained_access(other, policies[other.address.database], preview.plan.changes)
            return DatabaseResult(other, [outcome], (), diff=False)

        gains = {}
        databases = [listed[name] for name in policies]
        for name, result in visit_read_only(db, store, run.get_identity(), databases, assess).items():
            if isinstance(result, Failure):
                raise result
            gains[name] = result
        db.report(*warn_about_unseen_databases(self.params["group"], [name for name in affected if name not in gains]))

        cluster = self._render(db, run, self._grant(db, store, run, goal))
        run.result = _add_databases(db, cluster, gains)

    def _revoke(self, db: Database, store: Store, run: DatabaseRun) -> Outcome:
        """Revoke the membership as if it had expired, and return an empty outcome that describes what remains."""
        with db.read_only():
            snapshot = read_cluster(db.connection, [])
        self.journal.redactor.allow(lambda: list_names(snapshot))
        records = store.read(snapshot)
        if records.status.read_problem is not None:
            raise as_failure([records.status.read_problem])

        outcome = Outcome(snapshot, Plan(), records=records)
        if problems := check_primary(outcome, run.options):
            raise as_failure(problems)
        if not records.status.exists:
            raise as_failure([report_missing_store(records.status.database)])
        active = find_active_records(records, self.params["group"], self.params["member"])
        if not active:
            run.problems += self._check_untracked(snapshot, records.status.database)
        earlier = [each for each in records.revocations if each.role.name == self.params["member"]]
        run.terminate_remaining_sessions(db, earlier)
        run.revoke(db, store, active)
        if active and not (db.settings.check_mode or run.problems):
            with db.read_only():
                remaining = read_cluster(db.connection, [])
            run.problems += self._check_untracked(remaining, records.status.database)
        run.announce_problems(db)

        if any(revocation.sql for revocation in run.preliminary):
            return outcome
        return replace(outcome, temporary_access=self._find_membership(records))

    def _find_membership(self, records: Records) -> tuple[TemporaryMembership, ...]:
        for membership in list_recorded_memberships(records):
            if membership.group == self.params["group"] and membership.member == self.params["member"]:
                return (membership,)
        return ()

    def _check_untracked(self, snapshot: Snapshot, state_db: str) -> list[Finding]:
        """Return problems if a name may be misspelled, or if the member is in the group without a record."""
        group, member = self.params["group"], self.params["member"]
        problems = []
        for option, name in (("group", group), ("member", member)):
            if snapshot.role_oid(name) is None:
                message = f'role "{name}" does not exist, so nothing was revoked'
                problems.append(Finding(path=option, role=name, message=message, code="object_missing"))
        pair = snapshot.role_oid(group), snapshot.role_oid(member)
        if any((row.group, row.member) == pair for row in snapshot.memberships):
            message = (
                f'role "{member}" remains a member of "{group}", because the membership is not recorded as'
                f' temporary in database "{state_db}"'
            )
            hint = "If it is temporary, correct state_db. Otherwise, apply a manifest that does not declare it."
            problems.append(Finding(path="member", role=member, message=message, hint=hint))
        return problems


def _add_databases(db: Database, cluster: DatabaseResult, gains: Mapping[str, DatabaseResult]) -> dict[str, Any]:
    """Return the values of the cluster part, with the access gained in each database."""
    rows = {name: result.list_own_rows() for name, result in gains.items()}
    # The plan lines of a new grant already state its expiry.
    repeated = list_temporary_access(cluster.values) if cluster.values["changed"] else []
    own = [row for row in cluster.list_own_rows() if row not in repeated]
    body = list_cluster_rows(own, rows, (), {}, MAX_SUMMARY_LENGTH)
    values = dict(cluster.values)
    header = write_header(
        values, db.address, cluster.statement_count, "the cluster", applied=not db.settings.check_mode
    )
    values["summary"] = [header, *map(str, add_footer(values, join_paragraphs(body.failures, body.rows), body.notice))]
    values["databases"] = {name: {"access_changes": each.values["access_changes"]} for name, each in gains.items()}
    if body.notice is not None or any(result.values.get("truncated") for result in gains.values()):
        values["truncated"] = True
    if measure(values) > MAX_RESULT_SIZE:
        values.update(databases={name: {"access_changes": []} for name in gains}, truncated=True)
    return values
