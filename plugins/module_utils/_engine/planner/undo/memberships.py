# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Undo changes to memberships, restoring their options and, where the admin login is allowed to, their grantors."""

from __future__ import annotations

from collections.abc import Container, Mapping, Set
from dataclasses import replace
from typing import NamedTuple

from ...common.grouping import select
from ...model.changes import AddMember, Change, DropRole, Plan, RemoveMember
from ...model.desired_state import MembershipKey
from ...model.memberships import Memberships, find_admins
from ...model.prediction.memberships import apply_membership_changes, find_default_grantor
from ...model.roles import MEMBERSHIP_OPTIONS, Membership
from ...model.snapshot import Snapshot
from ..diff.roles.membership_cycles import prevent_cycles
from ..diff.roles.membership_grantors import order_removals
from ..diff.roles.memberships import make_removal


class MembershipUndo(NamedTuple):
    """The changes that restore memberships.

    Attributes:
        first: The changes that run at the start of the undo script.
        last: The revokes that run at its end, because its other statements may need those memberships.
        limitations: One sentence for each membership that is not restored exactly.
    """

    first: list[Change]
    last: list[Change]
    limitations: list[str]


def restore_memberships(plan: Plan, before: Snapshot, prepared: Snapshot) -> MembershipUndo:
    """Return the changes that restore the memberships in ``before``.

    Args:
        plan: The plan to undo.
        before: The snapshot that the plan was made for.
        prepared: The snapshot with the plan's roles, but without its membership changes.
    """
    if not any(isinstance(change, (AddMember, RemoveMember, DropRole)) for change in plan.changes):
        return MembershipUndo([], [], [])
    dropped = {change.role.oid for change in select(plan.changes, DropRole)}
    applied = apply_membership_changes(prepared, plan.changes)
    wanted, limitations = _find_restorable_rows(before, prepared, applied, dropped)
    # PostgreSQL adds these for the creator of a role, and removes them when the undo script drops that role.
    automatic = {row.key for row in prepared.memberships} - {row.key for row in before.memberships}
    additions, removals = _compare_rows(wanted, applied, automatic, prepared)

    admin_depths = find_admins(wanted.values())

    def get_grantor_depth(change: AddMember) -> int:
        if change.grantor is None:
            return 0
        return admin_depths.get((change.group.oid, change.grantor.oid), 0)

    # A grantor must regain its own ADMIN OPTION before it can grant the membership to others.
    additions.sort(key=get_grantor_depth)
    changes, cycles = prevent_cycles([*additions, *order_removals(removals, applied)], applied)

    undo = MembershipUndo([], [], limitations)
    for change in changes:
        if isinstance(change, RemoveMember) and not change.early:
            undo.last.append(change)
        else:
            undo.first.append(change)
    for problem in cycles:
        undo.limitations.append(problem.text)
    return undo


def _compare_rows(
    wanted: Mapping[MembershipKey, Membership], applied: Snapshot, ignored: Set[MembershipKey], prepared: Snapshot
) -> tuple[list[AddMember], list[RemoveMember]]:
    """Return the grants and revokes that turn the memberships in ``applied`` into the wanted ones."""
    current_rows = {row.key: row for row in applied.memberships}
    members = {(row.group, row.member) for row in applied.memberships}
    keys = (wanted.keys() | current_rows.keys()) - ignored

    def list_names(key: MembershipKey) -> list[str]:
        return [prepared.ref(oid).name for oid in key if oid is not None]

    additions = []
    removals = []
    for key in sorted(keys, key=list_names):
        original = wanted.get(key)
        current = current_rows.get(key)
        if original is None:
            removals.append(make_removal(current_rows[key], prepared))
            continue
        if current is None:
            exists = (original.group, original.member) in members
            additions.append(_make_grant(original, _list_all_options(original, prepared), prepared, exists=exists))
            continue

        surplus = current.options - original.options
        if surplus and current.grantor != original.grantor:
            # Before PostgreSQL 16, REVOKE ADMIN OPTION keeps the new grantor, so the membership must be recreated.
            removals.append(make_removal(current, prepared, early=True))
            additions.append(_make_grant(original, _list_all_options(original, prepared), prepared, exists=False))
            continue
        for option in sorted(surplus):
            removals.append(make_removal(original, prepared, option=option))
        missing = original.options - current.options
        if missing:
            additions.append(_make_grant(original, dict.fromkeys(missing, True), prepared, exists=True))
    return additions, removals


def _list_all_options(row: Membership, state: Snapshot) -> dict[str, bool]:
    """Return the options that a GRANT must specify to recreate a row."""
    if state.server.version < 16:
        return dict.fromkeys(row.options, True)
    return {name: name in row.options for name in MEMBERSHIP_OPTIONS}


def _make_grant(row: Membership, options: Mapping[str, bool], state: Snapshot, *, exists: bool) -> AddMember:
    grantor = None
    if row.grantor != find_default_grantor(state):
        grantor = state.ref(row.grantor)
    return AddMember(state.ref(row.group), state.ref(row.member), options, "", grantor, exists=exists)


def _find_restorable_rows(
    before: Snapshot, prepared: Snapshot, applied: Snapshot, dropped: Set[int]
) -> tuple[dict[MembershipKey, Membership], list[str]]:
    """Return the original rows as the admin login can restore them, and a limitation for each changed grantor."""
    rows = [row for row in before.memberships if row.group not in dropped and row.member not in dropped]
    unchanged = set(applied.memberships)
    admins = find_admins(rows)
    remaining_roles = before.roles.keys() - dropped
    inherited = Memberships(prepared).find_inherited(prepared.server.current_user)

    restorable: dict[MembershipKey, Membership] = {}
    limitations = []
    for row in rows:
        grantor = row.grantor
        if row not in unchanged:
            grantor = _select_grantor(row, prepared, remaining_roles, admins, inherited)
        if grantor != row.grantor:
            limitations.append(
                f"the membership of {prepared.ref(row.member).name} in {prepared.ref(row.group).name} is restored with "
                f"grantor {prepared.ref(grantor).name} instead of {prepared.ref(row.grantor).name}"
            )
            row = replace(row, grantor=grantor)
        # If the new grantor has its own row for this membership, that row gets the options of both.
        existing = restorable.get(row.key, row)
        restorable[row.key] = row.with_options(dict.fromkeys(existing.options, True))
    return restorable, limitations


def _select_grantor(
    row: Membership, state: Snapshot, remaining_roles: Set[int], admins: Container[tuple[int, int]], inherited: Set[int]
) -> int:
    """Return the original grantor if the admin login can grant in its name, and otherwise a substitute.

    Args:
        row: The membership to restore.
        state: The snapshot with the plan's roles.
        remaining_roles: The original roles that the plan does not drop.
        admins: The group and the role of each original ADMIN OPTION.
        inherited: The roles whose privileges the admin login has, nearest first.
    """
    default = find_default_grantor(state)
    if row.grantor == default:
        return default
    is_superuser = state.roles[state.server.current_user].superuser
    if state.server.version < 16:
        # Only a superuser can specify another grantor, which then needs no privileges of its own.
        if is_superuser and row.grantor in remaining_roles:
            return row.grantor
        return default
    for candidate in (row.grantor, *inherited):
        if (row.group, candidate) in admins and (is_superuser or candidate in inherited):
            return candidate
    return default
