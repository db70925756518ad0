# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Compare the declared memberships with those of the server, and tell which rows changes leave.

Before PostgreSQL 16 a membership is one row of pg_auth_members. Since then each grantor has a row of its own, and a
member has an option if any of the rows gives it. ``membership_grantors.py`` chooses the grantors afterwards.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Sequence
from dataclasses import replace
from typing import Any, Optional

from ....common.privileges import BOOTSTRAP_OID, is_predefined
from ....common.problems import Problem
from ....model.changes import AddMember, Change, DropRole, MemberChange, RemoveMember
from ....model.desired_state import DesiredState
from ....model.memberships import Memberships
from ....model.policy import DesiredMembership, Policy, TemporaryAccessPolicy
from ....model.snapshot import Membership, Role, Snapshot
from .attributes import is_external

#: Group and member.
Edge = tuple[int, int]
#: What a membership comes from that was lent.
LENT = "lent"
#: What identifies a row, see ``Membership.key``.
RowKey = tuple[int, int, Optional[int]]


def check_options(policy: Policy, state: Snapshot) -> list[Problem]:
    """Return a problem for each declared option that a server before PostgreSQL 16 does not have.

    ``state`` has the roles' declared attributes already.
    """
    problems: list[Problem] = []
    for edge in policy.memberships.values() if state.server.version < 16 else ():
        oid = state.role_oid(edge.member)
        inherits = oid is None or state.roles[oid].inherit
        if edge.set is False:
            message = "set: false needs PostgreSQL 16; before, every member can SET ROLE to the group"
            hint = "Remove the option, or the membership."
        elif edge.inherit is not None and not edge.inherit_omitted and edge.inherit != inherits:
            wanted = f"inherit: {str(edge.inherit).lower()}"
            message = (
                f"{wanted} needs PostgreSQL 16; before, a role inherits {'all' if inherits else 'none'} of its groups"
            )
            hint = f"Remove the option, or declare {wanted} for the role {edge.member}."
        else:
            continue
        problems.append(
            Problem(
                path=edge.source,
                role=edge.member,
                message=f'membership of "{edge.member}" in "{edge.group}": {message}',
                hint=hint,
                code="unsupported_version",
            )
        )
    return problems


def compare_memberships(policy: DesiredState, state: Snapshot) -> list[MemberChange]:
    """Return every difference of memberships. Those with ``claimed=False`` are only reported."""
    rows: dict[Edge, list[Membership]] = defaultdict(list)
    for row in state.memberships:
        rows[row.group, row.member].append(row)
    changes: list[MemberChange] = []
    for desired in policy.memberships.values():
        group, member = state.role_oid(desired.group), state.role_oid(desired.member)
        # Missing roles are reported elsewhere.
        if group is not None and member is not None:
            changes.extend(_compare(desired, (group, member), rows.pop((group, member), []), state))
    for surplus in rows.values():
        changes.extend(_remove(surplus, policy, state))
    return [
        replace(change, temporary=True)
        if isinstance(change, RemoveMember) and key_of(change) in policy.temporary_rows
        else change
        for change in (*changes, *_end_loans(changes, policy, state))
    ]


def _end_loans(changes: Iterable[MemberChange], policy: DesiredState, state: Snapshot) -> Iterable[MemberChange]:
    """Yield the removal of lent memberships whose members can no longer borrow the group after the other changes."""
    lent = [
        row
        for row in state.memberships
        if row.key in policy.temporary_memberships and not policy.temporary_memberships[row.key].expired
    ]
    if not lent:
        return
    reached = Memberships(apply_membership_changes(state, changes))
    for row in lent:
        role = policy.roles.get(state.ref(row.group).name)
        if (
            role is not None
            and role.temporary_access is not None
            and not can_borrow(reached, state, row.member, role.temporary_access)
        ):
            yield make_removal(row, state, source=role.source)


def can_borrow(reached: Memberships, state: Snapshot, member: int, lending: TemporaryAccessPolicy) -> bool:
    """Return whether a manifest lends a group to a role, or to a group of which it is a member."""
    return any(state.ref(role).name in lending.eligible for role in reached.find_groups(member))


def _compare(
    desired: DesiredMembership, edge: Edge, rows: Sequence[Membership], state: Snapshot
) -> Iterable[MemberChange]:
    """Yield the changes that give one declared membership its options."""
    group, member = state.ref(edge[0]), state.roles[edge[1]]
    before_16 = state.server.version < 16
    # A member that cannot create roles did not get such a row by creating the group, whatever it looks like.
    automatic = [row for row in rows if row.automatic and member.createrole]
    others = [row for row in rows if row not in automatic]
    granted = granted_options(rows)
    new = {
        "admin": desired.admin and "admin" not in granted,
        "inherit": desired.inherit
        if desired.inherit is not None
        else member.inherit or not desired.inherit_by_attribute,
        "set": desired.set is not False,
    }
    if not others:
        if before_16:
            yield AddMember(group, member.ref, {"admin": True} if desired.admin else {}, desired.source)
        elif not automatic or new["inherit"] or new["set"]:
            yield AddMember(group, member.ref, new, desired.source)
        return
    wanted: dict[str, bool | None] = {"admin": desired.admin}
    if not before_16:
        wanted.update(inherit=desired.inherit, set=desired.set)
        if member.createrole and desired.admin and not granted:
            # With nothing but ADMIN OPTION the row would look automatic to the next run.
            wanted.update(new)
    raised = {name: True for name, value in wanted.items() if value and name not in granted}
    if raised:
        yield AddMember(group, member.ref, raised, desired.source, exists=True, raised=frozenset(raised))
    for row in others:
        for name in sorted(row.options):
            if wanted.get(name) is False:
                # A member with ADMIN OPTION can grant itself what it likes.
                own = row.self_granted and (desired.admin or bool(automatic))
                yield make_removal(row, state, option=name, automatic=own, source=desired.source)


def _remove(rows: Sequence[Membership], policy: DesiredState, state: Snapshot) -> Iterable[MemberChange]:
    """Yield the removal of each row of an undeclared membership, unless the manifest has nothing to do with it."""
    group, member = state.roles.get(rows[0].group), state.roles.get(rows[0].member)
    if group is None or member is None or (is_predefined(group.name) and is_predefined(member.name)):
        return
    for row in rows:
        loan = policy.temporary_memberships.get(row.key)
        if loan is not None and loan.expired:
            yield make_removal(row, state, entry_expired=True, source=LENT)
    rows = [row for row in rows if row.key not in policy.temporary_memberships]
    if not rows:
        return
    role = policy.roles.get(member.name)
    loses_all = role is not None and role.expired and member.name in policy.member_of
    if (group.name, member.name) in policy.expired_memberships or loses_all:
        source = role.source if role is not None and role.expired else policy.member_lists.get(group.name, "")
        for row in rows:
            yield make_removal(row, state, entry_expired=True, source=source)
        return
    yield from _remove_undeclared(rows, group, member, policy, state)


def _remove_undeclared(
    rows: Sequence[Membership], group: Role, member: Role, policy: Policy, state: Snapshot
) -> Iterable[MemberChange]:
    """Yield the removal of a membership that has no expiry, if the manifest mentions the group or the member."""
    declared = policy.roles.get(group.name)
    by_group = group.name in policy.exclusive_groups or (
        declared is not None and not (declared.login_only or is_external(declared, group.oid))
    )
    claimed = by_group or member.name in policy.member_of
    if not claimed and group.name not in policy.member_lists and member.name not in policy.roles:
        return
    if claimed and not by_group:
        source = policy.member_of[member.name]
    else:
        declared = declared or policy.roles.get(member.name)
        source = policy.member_lists.get(group.name) or (declared.source if declared else "")
    for row in rows:
        # A member that cannot create roles did not get such a row by creating the group. It can take the group.
        if not (member.createrole and is_creator_row(row, rows)):
            yield make_removal(row, state, claimed=claimed, source=source)


def is_creator_row(row: Membership, rows: Sequence[Membership]) -> bool:
    """Return whether a row looks as if its member got it by creating the group (PostgreSQL 16).

    That is a row with only ADMIN OPTION, and what the member then granted itself, as createrole_self_grant does.
    ``rows``: all of the same group and member.
    """
    return row.automatic or (row.self_granted and any(other.automatic for other in rows))


def granted_options(rows: Iterable[Membership]) -> set[str]:
    """Return the options that a membership has, because one of its rows gives them."""
    return {name for row in rows for name in row.options}


def make_removal(row: Membership, state: Snapshot, **fields: Any) -> RemoveMember:
    """Return the change that removes a row, or with ``option`` only that option of it."""
    grantor = None if row.key[2] is None else state.ref(row.grantor)
    return RemoveMember(state.ref(row.group), state.ref(row.member), grantor, settable=bool(row.set), **fields)


def find_default_grantor(state: Snapshot) -> int:
    """Return the role that a GRANT without GRANTED BY is recorded for, if the admin login itself may grant the group.

    For every superuser that is the bootstrap superuser from PostgreSQL 16 on.
    """
    current_user = state.server.current_user
    return BOOTSTRAP_OID if state.server.version >= 16 and state.roles[current_user].superuser else current_user


def key_of(change: RemoveMember) -> RowKey:
    """Return the key of the row that a change removes or lowers, see ``Membership.key``."""
    return change.group.oid, change.member.oid, change.grantor.oid if change.grantor else None


def apply_membership_changes(state: Snapshot, changes: Iterable[Change]) -> Snapshot:
    """Return the state with the memberships that these changes leave (AddRoleMems and DelRoleMems in user.c)."""
    rows = {row.key: row for row in state.memberships}
    dropped: set[int] = set()
    for change in changes:
        if isinstance(change, AddMember):
            grantor = change.grantor.oid if change.grantor else find_default_grantor(state)
            # What a new membership has if the statement does not say otherwise.
            options = (state.roles[change.member.oid].inherit, True) if state.server.version >= 16 else (None, None)
            new = Membership(change.group.oid, change.member.oid, grantor, False, *options)
            old = rows.get(new.key, new)
            row = old.with_options(change.options)
            # Before PostgreSQL 16 the last one who changed a membership becomes its grantor.
            rows[new.key] = row if row == old else replace(row, grantor=grantor)
        elif isinstance(change, RemoveMember):
            key = key_of(change)
            if key in rows and change.option:
                rows[key] = rows[key].with_options({change.option: False})
            elif key in rows:
                del rows[key]
        elif isinstance(change, DropRole):
            dropped.add(change.role.oid)
    return replace(state, memberships=tuple(row for key, row in rows.items() if dropped.isdisjoint(key)))
