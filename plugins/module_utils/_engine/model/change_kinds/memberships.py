# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Changes to role memberships. ``planner/sql`` composes their statements, because many changes can share one."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field

from ..effects import (
    Effect,
    MembershipEffect,
)
from ..roles import RoleRef
from .base import Change, ChangeSubject, Reason

_DEFAULT_OPTIONS = {"admin": False, "inherit": True, "set": True}


class _MembershipChange(Change):
    group: RoleRef
    member: RoleRef
    grantor: RoleRef | None
    cluster_wide = True
    locks = ("group",)
    locks_since = 16

    def get_subject(self) -> ChangeSubject:
        return ChangeSubject(self.member, "role", None, self.group.name)


@dataclass(frozen=True)
class AddMember(_MembershipChange):
    """Grant a membership, or add options to an existing one.

    Attributes:
        options: The options that the statement specifies: ``admin``, ``inherit`` or ``set``.
        grantor: The role for GRANTED BY, or None if the statement needs no such clause.
        exists: Whether the role is already a member.
        gained: The options that an existing member gains. Empty if the grant only replaces one that is revoked.
        lost_admins: The roles through which the admin login has ADMIN OPTION on the group, if it keeps none of them.
        only_adds: False for the INHERIT option that replaces SET when a membership gets an expiry.
    """

    group: RoleRef
    member: RoleRef
    options: Mapping[str, bool]
    source: str = field()
    grantor: RoleRef | None = None
    exists: bool = False
    gained: frozenset[str] = frozenset()
    lost_admins: tuple[RoleRef, ...] = ()
    database: str | None = None
    only_adds: bool = True

    result_name = "grant_membership"

    def explain(self) -> Reason:
        if self.exists and not self.gained:
            return "replaces a membership that is revoked", ()
        return super().explain()

    def describe(self) -> Iterator[Effect]:
        options = dict.fromkeys(sorted(self.gained), True)
        if not self.exists:
            options = {name: value for name, value in self.options.items() if value != _DEFAULT_OPTIONS[name]}
        yield MembershipEffect(
            self.member.name,
            self.group.name,
            granted=True,
            whole=not self.exists,
            options=options,
            regranted=self.exists and not self.gained,
            database=self.database or "",
        )


@dataclass(frozen=True)
class RemoveMember(_MembershipChange):
    """Revoke one grantor's grant of a membership, or one option of it.

    Attributes:
        grantor: The grantor. None before PostgreSQL 16, which stores one row per member.
        option: The option to revoke, or None for the whole membership.
        claimed: Whether the manifest manages the group's members. If not, the membership is only reported.
        synchronized: Whether it is left to the directory that has given it.
        automatic: Whether PostgreSQL granted the membership to the group's creator.
        replaced: Whether the same membership remains through another grantor.
        lowered: The options that this remaining membership lacks.
        early: Whether it runs before the plan's grants, which would otherwise form a cycle.
        depth: The number of grantors above this one.
        late: A sort key that postpones the revocation for as long as the admin login needs the membership.
        temporary: Whether the membership was granted as temporary access.
        settable: Whether the membership has the SET option (PostgreSQL 16 and later).
        names_grantor: Whether the statement has GRANTED BY. A service admin must not name the bootstrap superuser.
    """

    group: RoleRef
    member: RoleRef
    grantor: RoleRef | None
    option: str | None = None
    claimed: bool = True
    synchronized: bool = False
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
    names_grantor: bool = True

    result_name = "revoke_membership"
    only_adds = False
    purpose = "not declared: "

    def explain(self) -> Reason:
        if self.replaced:
            return "replaced by the same membership of another grantor", ()
        return super().explain()

    def describe(self) -> Iterator[Effect]:
        options = [self.option] if self.option else sorted(self.lowered)
        yield MembershipEffect(
            self.member.name,
            self.group.name,
            granted=False,
            whole=not (self.option or self.replaced),
            options=dict.fromkeys(options, True),
            regranted=self.replaced and not self.option,
            temporary=self.temporary,
            database=self.database or "",
        )
