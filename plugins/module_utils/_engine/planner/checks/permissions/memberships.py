# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Check whether the admin login can grant and revoke memberships, each in the state in which its statement will run.

Before PostgreSQL 16 CREATEROLE is enough for every group that is no superuser. Since then it takes ADMIN OPTION on the
group, and the privileges of the role in whose name a membership is granted or revoked (check_role_grantor in user.c).
"""

from __future__ import annotations

from collections.abc import Sequence

from ....common.grouping import select
from ....common.problems import Problem
from ....model.changes import AddMember, Change, RemoveMember
from ....model.snapshot import Snapshot
from ...sql.memberships import sort_into_phases
from . import hints
from .authority import Authority


def authorize_members(
    changes: Sequence[Change], state: Snapshot, authority: Authority
) -> tuple[list[Change], list[Problem], Authority]:
    """Return the changes in an order in which the admin login can make them, and a problem for each that it cannot.

    The authority are those once all members are added, before the late removals.
    """
    additions = select(changes, AddMember)
    removals = select(changes, RemoveMember)
    ahead, early, others, late = sort_into_phases(additions, removals)
    if authority.is_superuser(state.server.current_user):
        return list(changes), [], authority.after([*ahead, *early, *others])
    ahead, problems, authority = _add(ahead, state, authority)
    early_problems, authority = _remove(early, state, authority)
    others, other_problems, authority = _add(others, state, authority)
    late_problems, _after = _remove(late, state, authority)
    problems += [*early_problems, *other_problems, *late_problems]
    return [*ahead, *early, *others, *late], problems, authority


def _add(
    changes: list[AddMember], state: Snapshot, authority: Authority
) -> tuple[list[AddMember], list[Problem], Authority]:
    """Put additions in order, because one can give the admin login the right to make another."""
    ordered: list[AddMember] = []
    while changes:
        judged = [(change, _find_problem(change, state, authority)) for change in changes]
        allowed = [change for change, problem in judged if problem is None]
        if not allowed:
            return [*ordered, *changes], [problem for _change, problem in judged if problem], authority
        ordered += allowed
        authority = authority.after(allowed)
        changes = [change for change, problem in judged if problem]
    return ordered, [], authority


def _remove(changes: Sequence[RemoveMember], state: Snapshot, authority: Authority) -> tuple[list[Problem], Authority]:
    """Check removals in their order, because one can cost the admin login the right to make another."""
    problems: list[Problem] = []
    allowed: list[RemoveMember] = []
    for change in changes:
        problem = _find_problem(change, state, authority)
        if problem:
            problems.append(problem)
            continue
        allowed.append(change)
        if change.member.oid in authority.find_groups(state.server.current_user):
            authority = authority.after([change])
    return problems, authority.after(allowed)


def _find_problem(change: AddMember | RemoveMember, state: Snapshot, authority: Authority) -> Problem | None:
    """Return why the admin login cannot make the change, or None if it can."""
    group, member, grantor = change.group, change.member.name, change.grantor
    user, before_16 = state.ref(state.server.current_user), state.server.version < 16
    verb = "grant" if isinstance(change, AddMember) else "revoke"
    hint = ""
    if group.oid < 0:
        return None  # The role that creates a group can do all this.
    if grantor and not authority.has_privileges_of(user.oid, grantor.oid):
        message = (
            f"only {grantor.name} can {verb} the membership of {member} in {group.name}, "
            f"and {user.name} does not have its privileges"
        )
        hint = hints.membership(user, grantor, "inherit", state, authority)
        if hint == hints.SUPERUSER and isinstance(change, RemoveMember):
            hint += f" Or declare {f'{change.option}: true' if change.option else 'the membership'} to keep it."
    elif authority.is_superuser(group.oid):
        message, hint = f"only a superuser can {verb} membership in {group.name}, which is one", hints.SUPERUSER
    elif not authority.can_add_members(user.oid, group.oid):
        needed = "CREATEROLE or ADMIN OPTION" if before_16 else "ADMIN OPTION"
        message = f"{user.name} cannot {verb} membership in {group.name} without {needed} on it"
    elif before_16 or isinstance(change, RemoveMember):
        return None
    elif change.lost_admins:
        through = " and ".join(role.name for role in change.lost_admins)
        message = (
            f"{user.name} has ADMIN OPTION on {group.name} only through {through} and the plan ends that, "
            f"so it cannot grant the membership of {member} again"
        )
    elif authority.find_best_admin((grantor or user).oid, group.oid) is None:
        message = f"{(grantor or user).name} cannot grant membership in {group.name}: it does not inherit ADMIN OPTION"
    else:
        return None
    hint = hint or _suggest_admin_option(change, state, authority)
    return hints.problem(change.member, f"role {group.name}", message, hint, change.source)


def _suggest_admin_option(change: AddMember | RemoveMember, state: Snapshot, authority: Authority) -> str:
    """Return a hint on how to let the admin login manage the group's members."""
    user = state.ref(state.server.current_user)
    hint = hints.admin_option(user, change.group, state.server.version, authority)
    if state.server.version < 16:
        hint += f"; or {hints.attribute(user, 'createrole')}"
    return hint
