# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Terminate the sessions that have outlasted an expiry.

The run that revokes access can miss a session: the termination can fail, and pg_stat_activity does not show the role
of a session that is still starting, which ``post_auth_delay`` lets any login prolong. Every run therefore looks again.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from ..catalog.cluster import read_cluster
from ..common.findings import ERROR, INSUFFICIENT_PRIVILEGE, Finding, join_names
from ..common.grouping import group_by
from ..common.timestamps import format_timestamp, to_microseconds
from ..db.database import Database
from ..db.sessions import Session, read_sessions, terminate_sessions
from ..model.changes import Plan
from ..model.memberships import Memberships
from ..model.records import Revocation
from ..model.snapshot import Snapshot
from ..output.outcome import Outcome
from ..planner.advice.runners import grant_setup_groups
from ..planner.checks.permissions.hints import suggest_predefined_roles
from .apply.sessions import find_survivors, report_survivor, wait_for_exit


def terminate_remaining_sessions(db: Database, revocations: Sequence[Revocation]) -> Outcome | None:
    """Terminate the sessions that could still use revoked access or, in check mode, only plan that.

    A session of unknown age is spared. It causes a finding, unless a reviewer is connected.

    Returns:
        The outcome, or None if no session is old enough.

    Raises:
        Failure: The sessions or the roles could not be read.
    """
    candidates = _find_older_sessions(db, revocations)
    if not candidates:
        return None

    # The roles are read second, so that a session which began after a reinstatement is seen together with it.
    with db.read_only():
        snapshot = read_cluster(db.connection, [])
        memberships = Memberships(snapshot)
        reasons = {}
        undecided = []
        untracked = {}
        for session, revocation in candidates:
            role = revocation.role.name
            if _is_reinstated(revocation, snapshot, memberships):
                continue
            if revocation.group is None:
                reasons[session] = f'role "{role}" has expired'
            elif _has_known_age(session, revocation):
                reasons[session] = f'role "{role}" could keep using its membership in "{revocation.group.name}"'
            elif session.start is None:
                undecided.append(revocation)
            else:
                untracked[session.process] = revocation

        survivors = []
        if not db.settings.check_mode:
            signaled = terminate_sessions(db, reasons)
            wait_for_exit(db, signaled)
            survivors = find_survivors(db.connection, reasons.keys() - signaled)
            reasons = {session: reasons[session] for session in signaled}

    problems = [report_survivor(session, snapshot) for session in survivors]
    if undecided:
        warning = _warn_about_unknown_age(undecided, snapshot)
        # Any other session was visible when its access was revoked, so that run has reported it if it survived.
        if any(revocation.allowed_set_role for revocation in undecided):
            problems.append(replace(warning, severity=ERROR, code=INSUFFICIENT_PRIVILEGE))
        else:
            db.report(warning)
    db.report(*(_warn_about_untracked(process, revocation) for process, revocation in untracked.items()))
    roles = {revocation.role.name for session, revocation in candidates if session in reasons}
    return Outcome(snapshot, Plan(remaining_sessions=tuple(sorted(roles))), unrevoked=tuple(problems))


def _warn_about_unknown_age(revocations: Sequence[Revocation], snapshot: Snapshot) -> Finding:
    roles = sorted({revocation.role.name for revocation in revocations})
    message = f"cannot tell whether sessions of {join_names(roles)} have outlasted a revoked membership"
    remedy = grant_setup_groups(suggest_predefined_roles(["pg_read_all_stats"], snapshot), snapshot)
    return Finding.warning("session_age_unknown", message, roles=roles, hint=remedy)


def _warn_about_untracked(process: int, revocation: Revocation) -> Finding:
    role = revocation.role.name
    message = f"cannot tell whether session {process} of {role} has outlasted a revoked membership"
    hint = (
        "The server does not report when its transaction began. If that was before "
        f"{format_timestamp(revocation.revoked_at)}, terminate it with pg_terminate_backend({process})."
    )
    return Finding.warning("session_age_unknown", message, roles=[role], hint=hint)


def _find_older_sessions(db: Database, revocations: Sequence[Revocation]) -> list[tuple[Session, Revocation]]:
    """Return the sessions that are not known to be newer than a revocation, each with that revocation.

    A reviewer gets only those that are known to be older. What it cannot see says nothing about the admin login, whose
    own runs check the others.
    """
    if not revocations:
        return []
    by_role = group_by(revocations, lambda revocation: revocation.role.oid)
    with db.read_only():
        sessions = read_sessions(db.connection, list(by_role))
    found = []
    for session in sessions:
        for revocation in by_role[session.role_oid]:
            if not _affects_only_transactions(revocation):
                if _may_predate(session.start, revocation):
                    found.append((session.in_any_state(), revocation))
            # A transaction of unknown age is at most as old as its session.
            elif session.in_transaction and _may_predate(session.transaction_start or session.start, revocation):
                found.append((session, revocation))
    if db.settings.plan_for is not None:
        return [(session, revocation) for session, revocation in found if _has_known_age(session, revocation)]
    return found


def _has_known_age(session: Session, revocation: Revocation) -> bool:
    """Return whether the server shows enough of a session to compare it with a revocation."""
    if revocation.group is None:
        return True  # An expired login cannot have started it since.
    start = session.transaction_start if _affects_only_transactions(revocation) else session.start
    return start is not None


def _affects_only_transactions(revocation: Revocation) -> bool:
    """Apply the rule of ``plan_terminations``."""
    return revocation.group is not None and not revocation.allowed_set_role


def _may_predate(start: int | None, revocation: Revocation) -> bool:
    return start is None or start < to_microseconds(revocation.revoked_at)


def _is_reinstated(revocation: Revocation, snapshot: Snapshot, memberships: Memberships) -> bool:
    role = snapshot.roles.get(revocation.role.oid)
    if role is None:
        return False
    if revocation.group is None:
        return role.login
    _inherited, usable = memberships.find_reached(role.oid)
    return role.superuser or revocation.group.oid in usable
