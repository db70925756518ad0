# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""A plan before it is validated, and the part of it that belongs to one database."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass, replace

from ..common.findings import Finding
from ..common.grouping import select
from ..model.changes import (
    AlterOwner,
    Change,
    DropOwned,
    DropRole,
    Plan,
    Revoke,
    RevokeDefault,
    SetConfig,
    SkippedChange,
)
from ..model.options import Planning, Selection
from ..model.prediction.retirements import RetiringRoles, assume_retired, substitute_new_owner
from ..model.snapshot import Snapshot
from ..planner.decision import Decision
from .inspect.objects import Inspection


@dataclass(frozen=True)
class Proposal:
    """The result of planning.

    Attributes:
        inspection: The input from which the plan was made.
        decision: The planner's result, with all changes.
        plan: The plan of this transaction: the decision's plan, limited to ``Planning.selection``.
        warnings: Warnings about the server and about code that runs as a superuser.
    """

    inspection: Inspection
    decision: Decision
    plan: Plan
    warnings: tuple[Finding, ...]


def anticipate_first_database(decision: Decision, planning: Planning) -> Decision:
    """Adapt the preview of a task's later database to the changes that the first one will have committed."""
    if planning.selection is Selection.ALL:
        return decision
    if planning.policy.mode != "additive":
        return replace(decision, problems=(*decision.problems, *_check_late_transfers(decision.plan.changes)))
    # The new roles will exist, and this mode does not alter existing roles.
    changes = []
    skipped = list(decision.plan.skipped)
    for change in decision.plan.changes:
        if isinstance(change, SetConfig) and change.in_database is not None:
            skipped.append(SkippedChange(change, "mode"))
        else:
            changes.append(change)
    return replace(decision, plan=replace(decision.plan, changes=tuple(changes), skipped=tuple(skipped)))


def anticipate_shared_roles(proposal: Proposal, selection: Selection) -> tuple[Plan, Snapshot, Snapshot]:
    """Return the plan, the snapshot before it and ``Decision.prepared``, as the apply will have them.

    A later database is applied after the first one has created and retired the shared roles. Its undo script must
    restore that state, and not the one that check mode has inspected.
    """
    before = proposal.inspection.snapshot
    prepared = proposal.decision.prepared
    if selection is Selection.ALL:
        return proposal.plan, before, prepared

    retiring = RetiringRoles.from_changes(proposal.decision.plan.changes)
    changes: list[Change] = []
    for change in proposal.plan.changes:
        if isinstance(change, SetConfig):
            # This database's undo script does not drop a new role, so it has to reset the setting.
            changes.append(replace(change, created=False))
        else:
            changes.append(substitute_new_owner(change, retiring))
    plan = replace(proposal.plan, changes=tuple(changes))
    return plan, assume_retired(before, retiring), assume_retired(prepared, retiring)


def _check_late_transfers(changes: Sequence[Change]) -> Iterator[Finding]:
    """Yield a problem for each transfer of objects that a retirement would already have reassigned or dropped."""
    retired = {change.role.oid for change in select(changes, DropRole)}
    for change in select(changes, AlterOwner):
        if change.before.oid in retired:
            name = change.before.name
            message = (
                f'cannot transfer the objects of role "{name}" in schema "{change.schema}", because the plan of the '
                "first database retires that role"
            )
            hint = "Retire the role in a later run."
            yield Finding(path=change.source, role=name, message=message, hint=hint, code="drop_blocked")


def select_changes(changes: Sequence[Change], selection: Selection) -> tuple[Change, ...]:
    """Return the changes that belong to a selection, in their original order."""
    if selection is Selection.ALL:
        return tuple(changes)
    retired = {change.role.oid for change in select(changes, DropOwned)}
    return tuple(change for change in changes if not _is_cluster_wide(change, retired))


def _is_cluster_wide(change: Change, retired: Collection[int]) -> bool:
    if isinstance(change, (Revoke, RevokeDefault)):
        # The first database's plan runs DROP OWNED for these roles in every database.
        return change.grantee.oid in retired
    if isinstance(change, SetConfig):
        return change.in_database is None
    return change.cluster_wide
