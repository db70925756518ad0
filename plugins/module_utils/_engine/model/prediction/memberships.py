# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""The order in which membership changes run, and the rows of ``pg_auth_members`` that they leave."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace
from typing import Any, NamedTuple

from ...common.privileges import BOOTSTRAP_OID
from ..changes import AddMember, Change, DropRole, RemoveMember
from ..desired_state import MembershipKey
from ..roles import Membership
from ..snapshot import Snapshot


class MembershipPhases(NamedTuple):
    """Membership changes in the four phases in which they run.

    Attributes:
        regrants: Grants that preserve memberships which the early revokes would otherwise remove.
        early_revokes: Revokes without which a grant would create a membership cycle.
        grants: All other grants.
        late_revokes: All other revokes. They run after the plan's privilege changes.
    """

    regrants: list[AddMember]
    early_revokes: list[RemoveMember]
    grants: list[AddMember]
    late_revokes: list[RemoveMember]

    @property
    def before_privileges(self) -> list[Change]:
        """The changes that have run when the plan grants and revokes privileges."""
        return [*self.regrants, *self.early_revokes, *self.grants]


def sort_into_phases(additions: Iterable[AddMember], removals: Iterable[RemoveMember]) -> MembershipPhases:
    """Assign membership changes to phases. Within a phase, a membership is revoked before those it depends on."""
    phases = MembershipPhases([], [], [], [])
    for removal in sorted(removals, key=_rank_removal):
        if removal.early:
            phases.early_revokes.append(removal)
        else:
            phases.late_revokes.append(removal)

    early_groups = {removal.group.oid for removal in phases.early_revokes}
    future_admins: set[tuple[int, int]] = set()
    for addition in additions:
        group = addition.group.oid
        grantor_is_pending = addition.grantor is not None and (group, addition.grantor.oid) in future_admins
        if addition.exists and group in early_groups and not grantor_is_pending:
            phases.regrants.append(addition)
            continue
        phases.grants.append(addition)
        if addition.options.get("admin"):
            future_admins.add((group, addition.member.oid))
    return phases


def _rank_removal(change: RemoveMember) -> tuple[Any, ...]:
    grantor = change.grantor.name if change.grantor else ""
    return change.late, -change.depth, change.group.name, grantor, change.option or "", change.member.name


def find_default_grantor(snapshot: Snapshot) -> int:
    """Return the grantor that a GRANT without GRANTED BY records, provided that the admin login may grant the group.

    PostgreSQL 16 and later record the bootstrap superuser for every superuser. The same is assumed for a service
    admin, and ``reconcile/apply/service_admin.py`` accepts the alternatives.
    """
    current_user = snapshot.server.current_user
    if snapshot.server.version >= 16 and (snapshot.roles[current_user].superuser or snapshot.server.is_service_admin):
        return BOOTSTRAP_OID
    return current_user


def get_row_key(change: RemoveMember) -> MembershipKey:
    """Return the ``Membership.key`` of the row that a change removes or revokes an option from."""
    grantor = change.grantor.oid if change.grantor else None
    return change.group.oid, change.member.oid, grantor


def apply_membership_changes(snapshot: Snapshot, changes: Iterable[Change]) -> Snapshot:
    """Return the snapshot with the memberships that these changes leave (AddRoleMems and DelRoleMems in user.c)."""
    rows = {row.key: row for row in snapshot.memberships}
    dropped: set[int] = set()
    for change in changes:
        if isinstance(change, AddMember):
            _apply_addition(rows, change, snapshot)
        elif isinstance(change, RemoveMember):
            _apply_removal(rows, change)
        elif isinstance(change, DropRole):
            dropped.add(change.role.oid)
    remaining = tuple(row for key, row in rows.items() if dropped.isdisjoint(key))
    return replace(snapshot, memberships=remaining)


def _apply_addition(rows: dict[MembershipKey, Membership], change: AddMember, snapshot: Snapshot) -> None:
    group = change.group.oid
    member = change.member.oid
    grantor = change.grantor.oid if change.grantor else find_default_grantor(snapshot)
    if snapshot.server.version >= 16:
        default = Membership(group, member, grantor, admin=False, inherit=snapshot.roles[member].inherit, set=True)
    else:
        default = Membership(group, member, grantor, admin=False)

    old = rows.get(default.key, default)
    new = old.with_options(change.options)
    if new != old:
        # Before PostgreSQL 16, the last role to change a membership becomes its grantor.
        new = replace(new, grantor=grantor)
    rows[default.key] = new


def _apply_removal(rows: dict[MembershipKey, Membership], change: RemoveMember) -> None:
    key = get_row_key(change)
    if key not in rows:
        return
    if change.option:
        rows[key] = rows[key].with_options({change.option: False})
    else:
        del rows[key]
