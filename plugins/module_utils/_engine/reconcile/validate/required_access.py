# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Check that the access which assertions with ``must`` require outlasts a plan."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence, Set
from dataclasses import replace
from datetime import datetime
from functools import cache
from typing import NamedTuple

from ...access.effective import EffectiveAccess
from ...access.planned import PlannedAccess
from ...analysis.assertions.needs import Needs
from ...analysis.assertions.requirements import Requirements
from ...analysis.assertions.selection import find_slips
from ...catalog.columns import query_serial_sequences
from ...common.driver import Connection
from ...common.findings import ERROR, Finding
from ...db.queries import read
from ...model.changes import AlterRole, Change, RemoveMember
from ...model.desired_state import DesiredState, MembershipKey
from ...model.prediction.expiries import remove_expired
from ...model.prediction.predict import predict
from ...model.records import ROLE, Subject
from ...model.snapshot import Snapshot
from ...planner.decision import Decision
from ..inspect.objects import Inspection


class RequiredFindings(NamedTuple):
    """The outcome of evaluating the assertions with ``must``.

    Attributes:
        problems: The slips among their names, or the required access that the plan takes away.
        between_parts: The required access that only the cluster part takes away.
        missing: The missing objects, which fail an apply after its commit.
        warnings: The other violations, and the row security and the expiries that limit the access.
    """

    problems: Sequence[Finding] = ()
    between_parts: Sequence[Finding] = ()
    missing: Sequence[Finding] = ()
    warnings: Sequence[Finding] = ()


def check_required_access(
    connection: Connection,
    inspection: Inspection,
    decision: Decision,
    access: PlannedAccess,
    expiries: Mapping[Subject, datetime],
    *,
    can_stop: bool,
) -> RequiredFindings:
    """Evaluate the assertions with ``must``.

    Args:
        connection: A connection in the transaction that made the plan.
        inspection: What the plan was made from.
        decision: The plan, or a database's part of it.
        access: The access before and after the whole plan.
        expiries: When access expires after the plan.
        can_stop: Whether a loss can stop the plan. Otherwise it causes a warning, like an existing violation.
    """
    desired = decision.desired
    has_writers = any(requirement.verb == "write" for requirement in desired.requirements)
    schemas = [oid for oid in access.state.schemas if oid > 0 and has_writers]
    serials = read(connection, query_serial_sequences(schemas))

    def evaluate(state: Snapshot, temporary: Set[MembershipKey], expired: Set[str] = desired.expired_roles) -> Needs:
        if temporary:
            state = replace(state, memberships=tuple(row for row in state.memberships if row.key not in temporary))
        known = (side for side in (access.before, access.after) if side.state is state)
        return Needs(next(known, None) or EffectiveAccess(state, access.after.roles.names), serials, expired)

    temporary = _list_remaining_temporary(desired, access.state)
    before = after = evaluate(access.after.state, temporary)
    preceding = inspection.preceding.changes
    if can_stop and access.before is not access.after:
        # Losses are measured from the state after the removals that must not wait, so that these excuse no others.
        urgent = list(_select_urgent((*preceding, *decision.plan.changes), inspection))
        before = evaluate(predict(access.before.state, urgent), desired.temporary_rows)
    if can_stop and (slips := find_slips(desired.requirements, after.index)):
        return RequiredFindings(slips)

    requirements = Requirements(decision, after, _list_logins(desired, access))
    violations = list(requirements.list_violations(before, after))
    missing = list(requirements.list_missing_objects(before))
    problems = [each for each in violations if each.severity == ERROR] + [each for each, stops in missing if stops]
    warnings = [each for each in violations if each.severity != ERROR]
    warnings += requirements.warn_about_row_security()

    @cache
    def predict_expiry(time: datetime) -> Needs:
        due = [subject for subject, until in expiries.items() if until <= time]
        expired = desired.expired_roles.union(subject.role for subject in due if subject.kind == ROLE)
        return evaluate(remove_expired(after.access.state, due), frozenset(), expired)

    # The store keeps the records of past expiries.
    if times := sorted({until for until in expiries.values() if until > access.state.server.clock}):
        warnings += requirements.warn_about_expiries(times, predict_expiry)

    between_parts = []
    if before is not after and preceding and decision.plan.changes and not problems:
        between = evaluate(predict(access.state, preceding), temporary)
        between_parts = [each for each in requirements.list_violations(before, between) if each.severity == ERROR]
    return RequiredFindings(problems, between_parts, [each for each, stops in missing if not stops], warnings)


def _list_remaining_temporary(desired: DesiredState, state: Snapshot) -> set[MembershipKey]:
    """Return the temporary memberships that the manifest does not make permanent."""
    return {
        key
        for key in desired.temporary_rows
        if (state.ref(key[0]).name, state.ref(key[1]).name) not in desired.memberships
    }


def _list_logins(desired: DesiredState, access: PlannedAccess) -> set[str]:
    """Return the roles that have LOGIN on either side of the plan or in the manifest, or had it from a directory."""
    logins = {role.name for side in (access.before, access.after) for role in side.state.roles.values() if role.login}
    logins.update(name for name, role in desired.roles.items() if role.attributes.get("login"))
    return logins | desired.removed_users | desired.former_users


def _select_urgent(changes: Sequence[Change], inspection: Inspection) -> Iterator[Change]:
    """Yield the changes that enforce an expiry, follow a directory or disable a login explicitly."""
    removed_users = inspection.desired.removed_users
    from_directory = {
        (record.group, record.member) for record in inspection.records.directory_users if not record.removed
    }
    for change in changes:
        if change.entry_expired or change.record_expired:
            yield change
        elif isinstance(change, AlterRole):
            if change.attributes.get("login") is False and "login" not in change.omitted:
                yield replace(change, attributes={"login": False})
        elif isinstance(change, RemoveMember) and not (change.option or change.replaced):
            if change.member.name in removed_users or (change.group.name, change.member.name) in from_directory:
                yield change
