# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Complete the expiries in an overview with those in the state store, which outlive their manifest entries."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from datetime import datetime

from ..common.grouping import group_by, select
from ..common.privileges import PUBLIC
from ..explain.model import Explanation
from ..explain.overview import AccessOverview
from ..model.objects import Object
from ..model.policy import Policy
from ..model.records import MEMBERSHIP, ROLE, Subject, find_earliest_expiries
from ..model.roles import PUBLIC_REF
from ..model.state_changes import SetExpiry
from ..output.outcome import Outcome


def complete_expiries(overview: AccessOverview, outcome: Outcome, policy: Policy) -> AccessOverview:
    """Return the overview with the expiries of roles, and with the recorded ones that the manifest does not declare."""
    recorded = _collect_recorded(outcome)
    role_expiries = {subject.role: until for subject, until in recorded.items() if subject.kind == ROLE}
    for name, role in policy.roles.items():
        if role.until is not None:
            role_expiries[name] = role.until

    memberships = []
    for option in overview.memberships:
        until = option.until or recorded.get(Subject(MEMBERSHIP, option.member, option.group))
        memberships.append(option._replace(until=until))

    grantees = {subject.role for subject in recorded if subject.is_privilege}
    privileges: list[Explanation] = []
    for explanation in overview.privileges:
        if explanation.objects and explanation.held.until is None and _get_grantee(explanation) in grantees:
            privileges += _split_by_expiry(explanation, recorded)
        else:
            privileges.append(explanation)
    return overview._replace(role_expiries=role_expiries, memberships=tuple(memberships), privileges=tuple(privileges))


def _collect_recorded(outcome: Outcome) -> dict[Subject, datetime]:
    """Return the earliest pending expiry of each subject, except for those that the plan replaces."""
    replaced = {change.subject for change in select(outcome.plan.state_changes, SetExpiry)}
    return find_earliest_expiries(
        record
        for record in outcome.records.expiries
        if not (record.revoked or record.orphaned or record.subject in replaced)
    )


def _get_grantee(explanation: Explanation) -> str:
    if explanation.held.role == PUBLIC_REF.name:
        return PUBLIC
    return explanation.held.role


def _split_by_expiry(explanation: Explanation, recorded: Mapping[Subject, datetime]) -> Iterator[Explanation]:
    held = explanation.held
    grantee = _get_grantee(explanation)

    def find_expiry(item: Object) -> datetime | None:
        """Return when the privilege has expired on the object, or on all of the explanation's columns."""
        times = []
        for column in explanation.columns or ("",):
            subject = Subject(held.kind, grantee, item.label, held.schema or "", column, held.privilege)
            if subject not in recorded:
                return None
            times.append(recorded[subject])
        return max(times)

    by_expiry = group_by(explanation.objects, find_expiry)
    whole = explanation.whole and len(by_expiry) == 1
    for until, objects in by_expiry.items():
        yield explanation._replace(held=held._replace(until=until), objects=tuple(objects), whole=whole)
