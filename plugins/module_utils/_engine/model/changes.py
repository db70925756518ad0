# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Plans, and the changes that they consist of.

Each kind of change is one class in ``change_kinds``, and other packages import it from here. To add a kind, write its
class, export it below, add it to the execution order in ``planner/sql/order.py``, and add an example to
``test_change_kinds.py``.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import NamedTuple, Union

from ..common.findings import Finding
from ..common.grouping import select
from .change_kinds.base import BATCH, Change, ChangeSubject
from .change_kinds.databases import TEMPLATE, CreateDatabase
from .change_kinds.memberships import AddMember, RemoveMember
from .change_kinds.owners import AlterOwner
from .change_kinds.privileges import Grant, GrantDefault, Revoke, RevokeDefault, Target, TransientUsage
from .change_kinds.retirements import DropOwned, DropRole, OwnerRelation, ReassignOwned, TransientMembership
from .change_kinds.roles import (
    AlterRole,
    CommentRole,
    CreateRole,
    RoleChange,
    SetConfig,
    SetPassword,
    SetSecurityLabel,
    Value,
)
from .change_kinds.schemas import AlterSchemaOwner, CreateSchema
from .effects import Effect
from .roles import RoleRef
from .state_changes import StateChange

__all__ = [
    "BATCH",
    "TEMPLATE",
    "AddMember",
    "AlterOwner",
    "AlterRole",
    "AlterSchemaOwner",
    "Change",
    "CommentRole",
    "CreateDatabase",
    "CreateRole",
    "CreateSchema",
    "DefaultChange",
    "DropOwned",
    "DropRole",
    "Grant",
    "GrantDefault",
    "Leftover",
    "MemberChange",
    "OwnerRelation",
    "Plan",
    "PrivilegeChange",
    "ReassignOwned",
    "RemoveMember",
    "Revoke",
    "RevokeDefault",
    "RoleChange",
    "SetConfig",
    "SetPassword",
    "SetSecurityLabel",
    "SkippedChange",
    "SkippedEntry",
    "Target",
    "TransientMembership",
    "TransientUsage",
    "Value",
    "count_privileges",
    "describe_changes",
    "select_sent_passwords",
]

MemberChange = Union[AddMember, RemoveMember]
PrivilegeChange = Union[Grant, Revoke]
DefaultChange = Union[GrantDefault, RevokeDefault]


@dataclass(frozen=True)
class SkippedEntry:
    """An entry with ``if_exists`` whose object is missing. It is only reported, so it has no SQL, undo or diff.

    Attributes:
        grants: Whether it grants the privileges, as opposed to revoking them.
        grantee: The grantee, or None for an exclusive entry that has none.
        privileges: The privileges, with ALL expanded.
        kind: The kind of object.
        schema: The object's schema, if any.
        name: The object's name, signature or pattern, as the entry writes it.
        columns: The columns that do not exist, for column privileges.
    """

    grants: bool
    grantee: RoleRef | None
    privileges: frozenset[str]
    kind: str
    schema: str | None
    name: str | None
    columns: tuple[str, ...]

    @property
    def result_name(self) -> str:
        """The name of the change that the entry will cause once its object exists."""
        return Grant.result_name if self.grants else Revoke.result_name

    def get_subject(self) -> ChangeSubject:
        """Return the role and the object under which the result lists this entry."""
        return ChangeSubject(self.grantee, self.kind, self.schema, self.name)


@dataclass(frozen=True)
class SkippedChange:
    """A change that the run reports but does not make. ``planner/diff/filters.py`` defines the reasons.

    Attributes:
        drift: Whether the change would remove access that a complete manifest does not account for.
    """

    change: Change | SkippedEntry
    reason: str
    drift: bool = False


class Leftover(NamedTuple):
    """A removal of undeclared access that the plan omits, and the reason why the admin login cannot make it."""

    change: Change
    reason: Finding


@dataclass(frozen=True)
class Plan:
    """The changes that a run makes in one database, and those that it only reports.

    Attributes:
        changes: The changes to make.
        suppressed: The revocations that a role's ``privilege_reconciliation: additive`` prevents.
        skipped: The changes that are not made for any other reason.
        findings: The planner's warnings, and its notes for the summary.
        managed: The source locations that make each schema or shared object managed.
        state_changes: The writes to the state store.
        scheduled_revokes: The existing access that these writes cause to expire earlier.
        remaining_sessions: The roles whose sessions are terminated because they have outlasted an earlier revocation.
        former_members: The logins whose sessions are terminated because they could keep acting as a group.
        leftovers: The undeclared access that stays. It fails an apply after the commit.
    """

    changes: tuple[Change, ...] = ()
    suppressed: tuple[Revoke | RevokeDefault, ...] = ()
    skipped: tuple[SkippedChange, ...] = ()
    findings: tuple[Finding, ...] = ()
    managed: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    state_changes: tuple[StateChange, ...] = ()
    scheduled_revokes: tuple[Change, ...] = ()
    remaining_sessions: tuple[str, ...] = ()
    leftovers: tuple[Leftover, ...] = ()
    former_members: tuple[RoleRef, ...] = ()


def select_sent_passwords(changes: Sequence[object]) -> Sequence[SetPassword]:
    """Return the changes that set a password, excluding those that remove one."""
    return [change for change in select(changes, SetPassword) if not change.clear]


def count_privileges(change: PrivilegeChange | DefaultChange) -> int:
    """Return the number of privileges in a change, counting each once per object or column."""
    if isinstance(change, (GrantDefault, RevokeDefault)):
        return len(change.privileges)
    columns = len(change.target.columns) or 1
    return len(change.privileges) * len(change.target.objects) * columns


def describe_changes(changes: Iterable[Change]) -> list[Effect]:
    """Return the effects of all the changes, in order."""
    return [effect for change in changes for effect in change.describe()]
