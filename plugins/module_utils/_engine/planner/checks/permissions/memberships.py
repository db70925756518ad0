# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Check that the admin login can grant and revoke memberships, each in the state in which its statement will run.

Before PostgreSQL 16, CREATEROLE suffices for every group that is not a superuser. Later versions require ADMIN OPTION
on the group, and the privileges of the role that is recorded as the grantor (check_role_grantor in user.c).
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from typing import NamedTuple

from ....common.findings import Finding
from ....common.grouping import select
from ....common.privileges import BOOTSTRAP_OID
from ....common.remedies import (
    Remedy,
)
from ....model.changes import AddMember, Change, RemoveMember
from ....model.prediction.memberships import find_default_grantor, sort_into_phases
from ....model.roles import RoleRef
from ....model.snapshot import Snapshot
from . import hints
from .authority import Authority
from .hints import DeniedChange


class AuthorizedMemberships(NamedTuple):
    """The result of ``authorize_members``.

    Attributes:
        changes: The changes, in an order in which the admin login can make them.
        denied: The changes that it cannot make.
        authority: The authority after all grants, but before the late revokes.
    """

    changes: list[Change]
    denied: list[DeniedChange]
    authority: Authority


def authorize_members(changes: Sequence[Change], state: Snapshot, authority: Authority) -> AuthorizedMemberships:
    """Order membership changes so that the admin login can make them, and report those that it cannot make."""
    phases = sort_into_phases(select(changes, AddMember), select(changes, RemoveMember))
    if authority.is_superuser(state.server.current_user):
        authority = authority.with_changes(phases.before_privileges)
        return AuthorizedMemberships(list(changes), [], authority)

    regrants = _authorize_grants(phases.regrants, state, authority)
    early_revokes = _authorize_revokes(phases.early_revokes, state, regrants.authority)
    grants = _authorize_grants(phases.grants, state, early_revokes.authority)
    late_revokes = _authorize_revokes(phases.late_revokes, state, grants.authority)

    ordered: list[Change] = []
    denied: list[DeniedChange] = []
    for phase in (regrants, early_revokes, grants, late_revokes):
        ordered += phase.changes
        denied += phase.denied
    return AuthorizedMemberships(ordered, denied, grants.authority)


def _authorize_grants(changes: list[AddMember], state: Snapshot, authority: Authority) -> AuthorizedMemberships:
    """Order grants in rounds, because one grant can authorize the admin login to make another."""
    ordered: list[Change] = []
    pending = changes
    while pending:
        allowed = []
        waiting = []
        denied = []
        for change in pending:
            problem = _check_change(change, state, authority)
            if problem is None:
                allowed.append(_name_grantor(change, state, authority))
            else:
                waiting.append(change)
                denied.append(DeniedChange(change, problem))
        if not allowed:
            return AuthorizedMemberships([*ordered, *waiting], denied, authority)
        ordered += allowed
        authority = authority.with_changes(allowed)
        pending = waiting
    return AuthorizedMemberships(ordered, [], authority)


def _name_grantor(change: AddMember, state: Snapshot, authority: Authority) -> AddMember:
    """Add GRANTED BY if the ADMIN OPTION comes from a group that the admin login joins earlier in the plan."""
    admin = state.server.current_user
    if change.grantor or state.server.version < 16 or find_default_grantor(state) == BOOTSTRAP_OID:
        return change
    grantor = authority.find_first_admin(authority.find_inherited(admin), change.group.oid)
    if grantor is None or grantor == admin:
        return change
    options = change.options
    if change.exists and any(row.key == (change.group.oid, change.member.oid, grantor) for row in state.memberships):
        options = {name: value for name, value in options.items() if value}  # That row keeps its other options.
    return replace(change, grantor=state.ref(grantor), options=options)


def _authorize_revokes(changes: Sequence[RemoveMember], state: Snapshot, authority: Authority) -> AuthorizedMemberships:
    """Check revokes in sequence, because one revoke can cost the admin login the permission for another."""
    allowed = []
    denied = []
    for change in changes:
        problem = _check_change(change, state, authority)
        if problem is None:
            allowed.append(change)
        else:
            denied.append(DeniedChange(change, problem))

    # Rebuilding the authority after each revoke would take quadratic time. Revokes only reduce it, so those that are
    # still allowed after all of them are allowed at any point. Otherwise, bisect to find where a permission is lost.
    after = authority.with_changes(allowed)
    if len(changes) == 1 or all(_check_change(change, state, after) is None for change in allowed):
        return AuthorizedMemberships(list(changes), denied, after)
    middle = len(changes) // 2
    first = _authorize_revokes(changes[:middle], state, authority)
    second = _authorize_revokes(changes[middle:], state, first.authority)
    return AuthorizedMemberships(list(changes), first.denied + second.denied, second.authority)


def _check_change(change: AddMember | RemoveMember, state: Snapshot, authority: Authority) -> Finding | None:
    """Return the reason why the admin login cannot make a change, or None if it can."""
    group = change.group
    if group.oid < 0:
        return None  # The admin login creates the group, and so administers it.

    admin = state.ref(state.server.current_user)
    names_grantor = isinstance(change, AddMember) or change.names_grantor
    if change.grantor and names_grantor and not authority.has_privileges_of(admin.oid, change.grantor.oid):
        return _report_other_grantor(change, change.grantor, state, authority)
    if authority.is_superuser(group.oid):
        message = f'only a superuser can {_get_verb(change)} membership in the superuser role "{group.name}"'
        return _report(change, message, hints.NO_PREREQUISITE)

    reason = _describe_missing_admin_option(change, state, authority)
    if reason is None:
        return None
    hint = hints.suggest_admin_option(admin, group, state.server.version, authority)
    return _report(change, reason, hint)


def _describe_missing_admin_option(
    change: AddMember | RemoveMember, state: Snapshot, authority: Authority
) -> str | None:
    group = change.group
    admin = state.ref(state.server.current_user)
    before_16 = state.server.version < 16
    if not authority.can_add_members(admin.oid, group.oid):
        required = "CREATEROLE or ADMIN OPTION" if before_16 else "ADMIN OPTION"
        return f'role "{admin.name}" cannot {_get_verb(change)} membership in "{group.name}" without {required} on it'
    if before_16 or isinstance(change, RemoveMember):
        return None

    if change.lost_admins:
        sources = " and ".join(f'"{role.name}"' for role in change.lost_admins)
        return (
            f'role "{admin.name}" cannot regrant the membership of "{change.member.name}" in "{group.name}", '
            f"because the plan revokes the ADMIN OPTION that it has through {sources}"
        )
    grantor = change.grantor or admin
    if authority.find_best_admin(grantor.oid, group.oid) is None:
        return f'role "{grantor.name}" cannot grant membership in "{group.name}": it does not inherit ADMIN OPTION'
    return None


def _report_other_grantor(
    change: AddMember | RemoveMember, grantor: RoleRef, state: Snapshot, authority: Authority
) -> Finding:
    admin = state.ref(state.server.current_user)
    message = (
        f'role "{admin.name}" cannot {_get_verb(change)} the membership of "{change.member.name}" in '
        f'"{change.group.name}" without the privileges of its grantor "{grantor.name}"'
    )
    hint = hints.suggest_membership(admin, grantor, "inherit", state, authority)
    return _report(change, message, hint)


def _get_verb(change: AddMember | RemoveMember) -> str:
    return "grant" if isinstance(change, AddMember) else "revoke"


def _report(change: AddMember | RemoveMember, message: str, hint: Remedy) -> Finding:
    return hints.report_denied(change.member, f"role {change.group.name}", message, hint, change.source)
