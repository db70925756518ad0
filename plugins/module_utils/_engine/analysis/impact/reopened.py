# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""List the access that a login already has, and can use again once a plan lets it log in."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from ...access.changes import filter_changes
from ...access.compare_access import compare_access
from ...access.effective import EffectiveAccess
from ...access.planned import PlannedAccess
from ...model.changes import Change
from ...model.parts import Part
from .effective import list_effective_facts
from .gains import classify_gains
from .grouping import Inventory, merge_facts
from .holdings import Holdings
from .lines import Cause, PrivilegeLine
from .openings import list_reopened_logins


def list_reopened_access(changes: Sequence[Change], access: PlannedAccess, part: Part) -> list[PrivilegeLine]:
    """Return the lines for the logins that can log in again, without their gains and the privileges of PUBLIC.

    Args:
        changes: The plan's changes, including those of the cluster part.
        access: The access before and after them.
        part: The part of the plan whose objects to report.
    """
    after = access.after
    state = after.state
    names = {opening.role for opening in list_reopened_logins(changes, access.before.state)}
    candidates = [role for role in state.roles.values() if role.name in names]
    logins = [role for role in candidates if after.roles.bits[role.oid] & after.roles.logins]
    if not logins:
        return []

    # Roles are compared by name, so renaming a login in the earlier state makes all its access appear as a gain.
    renamed = state.with_roles(replace(role, name=f"\0{role.name}") for role in logins)
    roles = after.roles.collect(role.oid for role in logins)
    held = [
        change._replace(roles=change.roles & roles)
        for change in compare_access(EffectiveAccess(renamed, list(after.roles.names)), after)
        if change.roles & roles and change.privileges != ("LOGIN",)
        if any(part.has_object(change.key.kind, name) for name in change.names or [""])
    ]
    # The line about a partial loss already states what remains.
    stated = [change._replace(lost=False) for change in access.changes]
    kept = list(filter_changes(held, roles, stated, shared=False))
    holdings = Holdings(after, {})
    facts = classify_gains(list_effective_facts(kept, after.roles), holdings, holdings)
    return merge_facts([fact._replace(form=fact.form._replace(cause=Cause.LOGIN)) for fact in facts], Inventory(state))
