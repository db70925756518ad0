# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Undo changes of memberships: restore their options and, as far as the admin login can, their grantors."""

from __future__ import annotations

from collections.abc import Set
from dataclasses import replace

from ...model.changes import AddMember, Change, DropRole, Plan, RemoveMember
from ...model.memberships import Memberships, find_admins
from ...model.snapshot import MEMBERSHIP_OPTIONS, Membership, Snapshot
from ..diff.roles.membership_cycles import prevent_cycles
from ..diff.roles.membership_grantors import in_order
from ..diff.roles.memberships import RowKey, find_default_grantor, remove_row, with_membership_changes


def restore_memberships(plan: Plan, before: Snapshot, after: Snapshot) -> tuple[list[Change], list[Change], list[str]]:
    """Return the changes that restore memberships, those that remove new ones at the end, and what does not come back.

    ``after`` has the roles as the plan leaves them, and the memberships as they were.
    """
    dropped = {change.role.oid for change in plan.changes if isinstance(change, DropRole)}
    if not dropped and not any(isinstance(change, (AddMember, RemoveMember)) for change in plan.changes):
        return [], [], []
    changed = with_membership_changes(after, plan.changes)
    new = {row.key: row for row in changed.memberships}
    members = {(row.group, row.member) for row in changed.memberships}
    old, notes = _restorable_rows(before, after, changed, dropped)
    # These came with roles that the plan created, and go with them.
    automatic = {row.key for row in after.memberships} - {row.key for row in before.memberships}
    additions: list[AddMember] = []
    removals: list[RemoveMember] = []
    for key in sorted({*old, *new} - automatic, key=lambda key: (key[0], key[1], key[2] or 0)):
        was, now = old.get(key), new.get(key)
        if was is None:
            removals.append(remove_row(new[key], after))
            continue
        exists = (was.group, was.member) in members
        surplus = now.options - was.options if now else frozenset()
        if now and surplus and now.grantor != was.grantor:
            # Before PostgreSQL 16 REVOKE ADMIN OPTION leaves the new grantor, so the membership is made anew.
            removals.append(remove_row(now, after, early=True))
            now, exists = None, False
        if now:
            removals += [remove_row(was, after, option=name) for name in sorted(surplus)]
            options = dict.fromkeys(was.options - now.options, True)
        elif after.server.version < 16:
            options = dict.fromkeys(was.options, True)
        else:
            options = {name: name in was.options for name in MEMBERSHIP_OPTIONS}
        if options or not now:
            grantor = None if was.grantor == find_default_grantor(after) else after.ref(was.grantor)
            refs = after.ref(was.group), after.ref(was.member)
            additions.append(AddMember(*refs, options, "", grantor, exists=exists))
    admins = find_admins(old.values())
    # A grantor needs its own ADMIN OPTION first.
    additions.sort(key=lambda change: admins.get((change.group.oid, change.grantor.oid), 0) if change.grantor else 0)
    changes, cycles = prevent_cycles([*additions, *in_order(removals, changed)], changed)
    last: list[Change] = [change for change in changes if isinstance(change, RemoveMember) and not change.early]
    first = [change for change in changes if change not in last]
    return first, last, [*notes, *(problem.text for problem in cycles)]


def _restorable_rows(
    before: Snapshot, after: Snapshot, changed: Snapshot, dropped: Set[int]
) -> tuple[dict[RowKey, Membership], list[str]]:
    """Return the old rows as the admin login can restore them, and a note for each that gets another grantor."""
    rows = [row for row in before.memberships if dropped.isdisjoint((row.group, row.member))]
    unchanged = set(changed.memberships)
    admins = find_admins(rows)
    default = find_default_grantor(after)
    superuser = after.roles[after.server.current_user].superuser
    inherited = Memberships(after).find_inherited(after.server.current_user)
    restorable: dict[RowKey, Membership] = {}
    notes: list[str] = []
    for row in rows:
        if row in unchanged or row.grantor == default:
            grantor = row.grantor
        elif before.server.version < 16:
            # Only a superuser can name another grantor, who needs no rights.
            grantor = row.grantor if superuser and row.grantor in before.roles.keys() - dropped else default
        else:
            able = [role for role in (row.grantor, *inherited) if (row.group, role) in admins]
            grantor = next((role for role in able if superuser or role in inherited), default)
        if grantor != row.grantor:
            group, member, old, new = (after.ref(oid).name for oid in (row.group, row.member, row.grantor, grantor))
            notes.append(
                f"the membership of {member} in {group} was granted by {old}; it comes back as granted by {new}"
            )
            row = replace(row, grantor=grantor)
        # If the new grantor has a row of its own for the same membership, that one gives the options of both.
        other = restorable.get(row.key, row)
        restorable[row.key] = row.with_options(dict.fromkeys(other.options, True))
    return restorable, notes
