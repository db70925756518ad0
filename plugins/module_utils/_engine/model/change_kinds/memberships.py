# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Changes to role memberships. ``planner/sql`` composes their statements, because many changes can share one."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field

from ..snapshot import RoleRef
from .base import Change, ChangeSubject, Reason, Sides


class _MembershipChange(Change):
    group: RoleRef
    member: RoleRef
    grantor: RoleRef | None
    diff_section = "memberships"
    locks = ("group",)
    locks_since = 16

    def get_subject(self) -> ChangeSubject:
        return ChangeSubject(self.member, "role", None, self.group.name)

    def list_named_roles(self) -> Sequence[RoleRef | None]:
        return self.group, self.member, self.grantor

    def _diff_options(self, options: Sequence[str], value: bool) -> Mapping[str, Mapping[str, bool]]:
        return {self.member.name: dict.fromkeys(options, value)}


@dataclass(frozen=True)
class AddMember(_MembershipChange):
    """Grant a membership, or add options to an existing one.

    Attributes:
        options: The options that the statement specifies: ``admin``, ``inherit`` or ``set``.
        grantor: The role for GRANTED BY, or None if the statement needs no such clause.
        exists: Whether the role is already a member.
        raised: The options that an existing member gains. Empty if the grant only replaces one that is revoked.
        lost_admins: The roles through which the admin login has ADMIN OPTION on the group, if it keeps none of them.
    """

    group: RoleRef
    member: RoleRef
    options: Mapping[str, bool]
    source: str = field()
    grantor: RoleRef | None = None
    exists: bool = False
    raised: frozenset[str] = frozenset()
    lost_admins: tuple[RoleRef, ...] = ()
    database: str | None = None

    result_name = "grant_membership"

    def explain(self) -> Reason:
        if self.exists and not self.raised:
            return "replaces a membership that is revoked", ()
        return super().explain()

    def diff(self) -> Sides:
        if self.raised:
            raised = sorted(self.raised)
            return self._diff_options(raised, False), self._diff_options(raised, True)
        if self.exists:
            return None, None
        nondefault = {}
        for option, value in self.options.items():
            default = option != "admin"
            if value != default:
                nondefault[option] = value
        return None, {self.member.name: nondefault}


@dataclass(frozen=True)
class RemoveMember(_MembershipChange):
    """Revoke one grantor's grant of a membership, or one option of it.

    Attributes:
        grantor: The grantor. None before PostgreSQL 16, which stores one row per member.
        option: The option to revoke, or None for the whole membership.
        claimed: Whether the manifest manages the group's members. If not, the membership is only reported.
        automatic: Whether PostgreSQL granted the membership to the group's creator.
        replaced: Whether the same membership remains through another grantor.
        lowered: The options that this remaining membership lacks.
        early: Whether it runs before the plan's grants, which would otherwise form a cycle.
        depth: The number of grantors above this one.
        late: A sort key that postpones the revocation for as long as the admin login needs the membership.
        temporary: Whether the membership was granted as temporary access.
        settable: Whether the membership has the SET option (PostgreSQL 16 and later).
    """

    group: RoleRef
    member: RoleRef
    grantor: RoleRef | None
    option: str | None = None
    claimed: bool = True
    automatic: bool = False
    replaced: bool = False
    lowered: frozenset[str] = frozenset()
    early: bool = False
    depth: int = 0
    late: int = 0
    entry_expired: bool = False
    record_expired: bool = False
    temporary: bool = False
    settable: bool = field(default=False, compare=False)
    source: str = ""
    database: str | None = None

    result_name = "revoke_membership"
    only_adds = False
    purpose = "not declared: "

    def explain(self) -> Reason:
        if self.replaced:
            return "replaced by the same membership of another grantor", ()
        return super().explain()

    def diff(self) -> Sides:
        if self.option is not None:
            return self._diff_options([self.option], True), self._diff_options([self.option], False)
        lost = sorted(self.lowered)
        if not self.replaced:
            return self._diff_options(lost, True), None
        if not lost:
            return None, None
        return self._diff_options(lost, True), self._diff_options(lost, False)
