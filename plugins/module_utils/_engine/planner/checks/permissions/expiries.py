# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Check, when an expiry is recorded, that the admin login will be able to enforce it."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace
from datetime import datetime

from ....common.findings import Finding, join_names
from ....common.grouping import select
from ....model.changes import RemoveMember, Revoke
from ....model.prediction.expiries import predict_expiries
from ....model.records import MEMBERSHIP, ROLE, Expiry, Subject
from ....model.state_changes import SetExpiry
from ...decision import Decision
from .authority import Authority
from .hints import list_problems, suggest_predefined_roles
from .memberships import authorize_members
from .privileges import authorize_privileges


def check_expiry_permissions(decision: Decision, recorded: Sequence[Expiry]) -> Decision:
    """Return the decision with a problem for each scheduled revoke that would fail.

    A warning is added if sessions could outlast an expiry because of the plan's changes to the ``recorded`` ones.
    """
    plan = decision.plan
    if not select(plan.state_changes, SetExpiry) and not plan.scheduled_revokes:
        return decision
    state = decision.after
    authority = Authority(state)

    removals = list(dict.fromkeys(select(plan.scheduled_revokes, RemoveMember)))
    denied_removals = authorize_members(removals, state, authority).denied
    revokes = [replace(change, run_as=None) for change in select(plan.scheduled_revokes, Revoke)]
    _changes, denied_revokes = authorize_privileges(revokes, state, authority)

    problems = list(decision.problems)
    for problem in list_problems(denied_removals + denied_revokes):
        problems.append(replace(problem, message=f"the expiry could not be enforced: {problem.message}"))
    warnings = (*plan.findings, *_warn_about_sessions(decision, authority), *_warn_about_set_role(decision, recorded))
    return replace(decision, plan=replace(plan, findings=warnings), problems=tuple(problems))


def _warn_about_sessions(decision: Decision, authority: Authority) -> list[Finding]:
    """Warn if the admin login cannot terminate the sessions of a login whose access expires."""
    state = decision.after
    admin = state.ref(state.server.current_user)
    logins = set()
    needed = {"pg_signal_backend"}
    for change in select(decision.plan.state_changes, SetExpiry):
        oid = state.role_oid(change.subject.role)
        if change.until is None or change.subject.is_privilege or oid is None:
            continue
        if state.roles[oid].login and not authority.has_privileges_of(admin.oid, oid):
            logins.add(change.subject.role)
            if change.subject.kind == MEMBERSHIP:
                needed.add("pg_read_all_stats")

    missing = needed - {state.ref(oid).name for oid in authority.find_inherited(admin.oid)}
    if not logins or not missing:
        return []
    message = f"sessions of {join_names(sorted(logins))} cannot be terminated at their expiry"
    remedy = suggest_predefined_roles(sorted(missing), state)
    return [Finding.warning("cannot_terminate_sessions", message, roles=sorted(logins), hint=remedy)]


def _warn_about_set_role(decision: Decision, recorded: Sequence[Expiry]) -> list[Finding]:
    """Warn if a group's membership expires, but its own members can keep it in a session that has run SET ROLE."""
    state = decision.after
    # Before PostgreSQL 16, every membership allows SET ROLE.
    settable = {
        (state.ref(row.group).name, state.ref(row.member).name) for row in state.memberships if row.set is not False
    }
    members: dict[str, list[str]] = {}
    for group, member in settable:
        # An admin login is often a member of the logins that it has created.
        if member not in decision.desired.admin_logins:
            members.setdefault(group, []).append(member)
    changes = select(decision.plan.state_changes, SetExpiry)
    changed = {change.subject for change in changes}
    expiries = predict_expiries([record for record in recorded if not record.orphaned], changes)

    groups = set()
    for group, member in settable:
        membership = Subject(MEMBERSHIP, member, group)
        # Extending only the member does not change the expiry of its membership.
        is_affected = membership in changed or Subject(ROLE, member) in changed
        until = expiries.get(membership)
        if is_affected and until is not None and _has_lasting_members(member, until, members, expiries):
            groups.add(member)

    if not groups:
        return []
    message = f"members of {join_names(sorted(groups))} can keep an expired membership in a session with SET ROLE"
    hint = (
        "Replace the expiring membership with one for each login. "
        "After the apply, terminate their sessions, which may already have run SET ROLE."
    )
    return [Finding.warning("sessions_outlast_expiry", message, roles=sorted(groups), hint=hint)]


def _has_lasting_members(
    role: str, until: datetime, members: Mapping[str, Sequence[str]], expiries: Mapping[Subject, datetime]
) -> bool:
    """Return whether a role has a direct or nested member whose sessions can last beyond a time.

    A group's own expiry terminates the sessions of the direct members for which it is recorded.
    """
    pending = [role]
    seen = {role}
    while pending:
        group = pending.pop()
        for member in members.get(group, ()):
            for subject in (Subject(ROLE, group), Subject(MEMBERSHIP, member, group)):
                if subject not in expiries or expiries[subject] > until:
                    return True
            if member not in seen:
                seen.add(member)
                pending.append(member)
    return False
