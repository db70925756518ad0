# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Add the grants on new partitions to a plan, except those that would open a way around a restriction.

The planner holds them all back. They are tried on the state after its plan, with the checks that would stop an apply.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace

from ..analysis.closing.findings import find_open_access
from ..analysis.closing.openings import Sides, Status
from ..analysis.warnings.entries import name_object
from ..common.driver import Connection
from ..common.error_codes import Trait, has_trait
from ..common.findings import Finding
from ..common.grouping import select
from ..common.privileges import PUBLIC_OID
from ..model.changes import Grant
from ..model.memberships import Memberships
from ..model.options import Planning
from ..model.prediction.predict import predict
from ..planner.diff.filters import NEW_PARTITION
from ..planner.diff.privileges.bound_entries import TableGrant
from ..planner.plan import make_plan
from .proposal import Proposal
from .validate.closed_access import find_bypasses


def grant_new_partitions(connection: Connection, proposal: Proposal, options: Planning) -> Proposal:
    """Return the proposal with the harmless grants on new partitions, and with a note if it has no other changes."""
    skipped = select([item.change for item in proposal.plan.skipped if item.reason == NEW_PARTITION], Grant)
    is_feasible = all(has_trait(problem.code, Trait.PREREQUISITE) for problem in proposal.decision.problems)
    harmless = _find_harmless(connection, proposal, skipped) if skipped and is_feasible else set()
    if not harmless:
        return proposal
    lookups = replace(proposal.inspection.lookups, harmless_partitions=harmless)
    inspection = replace(proposal.inspection, lookups=lookups)
    decision = make_plan(
        inspection.desired, inspection.snapshot, inspection.scope, lookups, options.policy, options.passwords
    )
    if not proposal.plan.changes:
        note = Finding.info("only_new_partitions", "the grants are on new partitions, which do not count as drift")
        decision = replace(decision, plan=replace(decision.plan, findings=(*decision.plan.findings, note)))
    return replace(proposal, inspection=inspection, decision=decision)


def _find_harmless(connection: Connection, proposal: Proposal, grants: Sequence[Grant]) -> set[TableGrant]:
    decision = proposal.decision
    trial = replace(proposal, decision=replace(decision, after=predict(decision.after, grants)))
    sides = Sides(decision.after, trial.decision.after, decision.desired)
    harmless = {
        TableGrant(grant.grantee.name, table.oid, privilege)
        for grant in grants
        for table in grant.target.objects
        for privilege in grant.privileges
    }
    for bypass in find_bypasses(connection, trial, sides):
        if bypass.status is not Status.ACCEPTED:
            harmless -= {TableGrant(bypass.holder, way.relation.item.oid, bypass.privilege) for way in bypass.ways}
    return harmless.difference(_find_closed_to_members(trial, sides, grants))


def _find_closed_to_members(trial: Proposal, sides: Sides, grants: Sequence[Grant]) -> Iterator[TableGrant]:
    """Yield the grants through which a member of the grantee would get a partition that an entry closes to it."""
    state = trial.decision.after
    memberships = Memberships(state)
    columns = {None, *(column for entry in trial.decision.desired.grants if entry.closes for column in entry.columns)}
    findings = find_open_access(trial.decision, trial.inspection.scope, sides)
    for finding in (*findings[Status.NEW], *findings[Status.GUARDED]):
        members = filter(None, map(state.role_oid, finding.roles))
        groups = {PUBLIC_OID}.union(*map(memberships.find_groups, members))
        closed = set(finding.objects)
        for grant in (each for each in grants if each.grantee.oid in groups):
            for table in grant.target.objects:
                if any(name_object("table", grant.target.schema, table, column) in closed for column in columns):
                    yield from (TableGrant(grant.grantee.name, table.oid, each) for each in grant.privileges)
