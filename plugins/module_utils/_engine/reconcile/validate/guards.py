# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""The guards that depend on a plan's changes rather than on their effect on access."""

from __future__ import annotations

from ...analysis.guards.directories import find_directory_guards
from ...analysis.guards.limits import (
    check_member_removals,
    find_adopted_roles,
    find_unlisted_members,
)
from ...analysis.guards.omitted_login import find_omitted_logins, find_unlocked_logins
from ...analysis.guards.retirements import find_dropped_objects, find_opened_views
from ...common.findings import Finding
from ...model.options import Options
from ...output.outcome import Outcome
from ...planner.checks.access_requests import find_lasting_access_guards
from ...planner.checks.new_owners import find_transfer_guards
from ...planner.checks.permissions.authority import Authority
from ...planner.checks.store import find_publication_guards


def find_plan_guards(outcome: Outcome, authority: Authority | None, options: Options) -> list[Finding]:
    """Return the guards that follow from the changes themselves, such as an omitted LOGIN or an unsafe transfer."""
    plan, snapshot, desired = outcome.plan, outcome.snapshot, outcome.desired
    guards = find_omitted_logins(plan)
    guards += find_unlocked_logins(plan, snapshot, outcome.records.expiries)
    guards += check_member_removals(plan, snapshot, desired, options.guards.max_member_removals)
    guards += find_unlisted_members(plan, desired)
    guards += find_adopted_roles(plan, snapshot, desired)
    guards += find_directory_guards(plan, desired)
    guards += find_publication_guards(plan)
    guards += find_lasting_access_guards(plan.changes, snapshot, outcome.temporary_access)
    guards += find_dropped_objects(plan.changes, snapshot)
    if authority is not None:
        managed = (snapshot.server.database,) if options.part is None else options.part.databases
        guards += find_opened_views(plan.changes, snapshot, authority, managed)
        guards += find_transfer_guards(plan.changes, snapshot, authority)
    return guards
