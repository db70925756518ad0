# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Reject plans that would lock out or demote the admin login, the bootstrap superuser or the last superuser.

If the manifest merely omits an attribute of such a role, the change is skipped instead (see ``diff/filters.py``).
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Mapping, Sequence, Set
from datetime import datetime

from ...access.authentication import AuthenticationChange
from ...access.planned import PlannedAccess
from ...access.role_sets import AFTER_SET_ROLE
from ...common.findings import Finding
from ...common.grouping import group_by, select
from ...common.privileges import BOOTSTRAP_OID
from ...common.timestamps import is_past
from ...model.changes import AlterRole, Change, DropRole, RoleChange, SetConfig, SetSecurityLabel, SkippedChange
from ...model.memberships import Memberships
from ...model.roles import RoleRef
from ...model.snapshot import Snapshot

CODE = "self_protection"

#: The attributes that a protected role must keep, in the order in which messages list them.
_PROTECTED_ATTRIBUTES = ("superuser", "login", "createrole")

#: How a message describes a harmful change to each attribute.
_EFFECTS: Mapping[str, str] = {
    "superuser": "lose SUPERUSER",
    "login": "lose LOGIN",
    "createrole": "lose CREATEROLE",
    "valid_until": "be expired",
    "connection_limit": "have a connection limit of 0",
}

#: The units of idle_session_timeout in seconds. Without a unit, the value is in milliseconds.
_SECONDS: Mapping[str, float] = {"us": 1e-6, "": 1e-3, "ms": 1e-3, "min": 60, "h": 3600, "d": 86400}

_DURATION = re.compile(r"(\d+(?:\.\d*)?|\.\d+)\s*([a-z]*)")

_ADMIN_LOGIN = "which this run logs in as"
_LAST_SUPERUSER = "without which no superuser could log in"


def check_protected_roles(
    changes: Iterable[Change],
    skipped: Iterable[SkippedChange],
    before: Snapshot,
    after: Snapshot,
    drops: Sequence[DropRole] = (),
) -> list[Finding]:
    """Return a problem for each protected role that the plan would lock out or demote.

    Args:
        changes: The role changes that remain after the filters.
        skipped: The changes that the filters removed. Explicitly demoting the bootstrap superuser is an error anyway.
        before: The snapshot before the plan.
        after: The snapshot with ``changes`` applied.
        drops: The roles that the plan drops.
    """
    alterations = select(changes, AlterRole)
    for item in skipped:
        if isinstance(item.change, AlterRole) and item.change.role.oid == BOOTSTRAP_OID:
            alterations.append(item.change)

    problems = []
    reported = set()
    for change in alterations:
        harmed = _list_explicit_harm(change, before, after)
        if harmed:
            hint = "Remove this change from the manifest, or have another administrator make it manually."
            problems.append(_report_alteration(change, harmed, _describe_protection(change.role.oid, before), hint))
            reported.add(change.role.oid)

    superusers = _find_usable_superusers(before)
    dropped = {change.role.oid for change in drops}
    remaining_superusers = _find_usable_superusers(after) - dropped
    if not remaining_superusers:
        problems += _report_last_superusers(superusers - reported, alterations, drops, before)
    return problems


def _report_last_superusers(
    superusers: Set[int], alterations: Iterable[AlterRole], drops: Iterable[DropRole], before: Snapshot
) -> Iterator[Finding]:
    """Yield a problem for each of these superusers that the plan drops or makes unusable."""
    for drop in drops:
        # find_drop_blockers reports the roles that are never dropped.
        is_never_dropped = drop.role.oid == BOOTSTRAP_OID or drop.role.oid in before.running_as
        if drop.role.oid in superusers and not is_never_dropped:
            message = f'role "{drop.role.name}", {_LAST_SUPERUSER}, would be dropped'
            yield _report(drop, message, "Give another superuser LOGIN first.")

    # A role can have two changes: one for the attributes that the manifest sets, and one for those that it omits.
    for oid, changes in group_by(alterations, lambda change: change.role.oid).items():
        if oid not in superusers:
            continue
        harmed = []
        for change in changes:
            harmed += _list_superuser_harm(change, before.server.clock)
        if harmed:
            hint = "Declare it with superuser: true and login: true."
            yield _report_alteration(changes[0], harmed, _LAST_SUPERUSER, hint)


def _list_explicit_harm(change: AlterRole, before: Snapshot, after: Snapshot) -> list[str]:
    """Return the attributes of the admin login or bootstrap superuser that the manifest explicitly sets harmfully."""
    oid = change.role.oid
    if oid != BOOTSTRAP_OID and oid not in before.running_as:
        return []
    harmed = []
    for name in _PROTECTED_ATTRIBUTES:
        if change.attributes.get(name) is False and name not in change.omitted:
            harmed.append(name)
    if oid in (before.server.session_user, BOOTSTRAP_OID) and not change.external:
        if is_past(change.attributes.get("valid_until"), before.server.clock):
            harmed.append("valid_until")
        # Connection limits do not apply to superusers.
        if change.attributes.get("connection_limit") == 0 and not after.roles[oid].superuser:
            harmed.append("connection_limit")
    return harmed


def _list_superuser_harm(change: AlterRole, now: datetime) -> list[str]:
    """Return the attributes whose new values make a superuser unusable."""
    harmed = [name for name in ("superuser", "login") if change.attributes.get(name) is False]
    if is_past(change.attributes.get("valid_until"), now):
        harmed.append("valid_until")
    return harmed


def _find_usable_superusers(state: Snapshot) -> set[int]:
    """Return the superusers that can log in. The admin login evidently can, regardless of its VALID UNTIL."""
    superusers = set()
    for role in state.roles.values():
        if not (role.superuser and role.login):
            continue
        if role.oid == state.server.session_user or not is_past(role.valid_until, state.server.clock):
            superusers.add(role.oid)
    return superusers


def _describe_protection(oid: int, state: Snapshot) -> str:
    if oid == state.server.session_user:
        return _ADMIN_LOGIN
    if oid in state.running_as:
        return "which is the session_role"
    return "the bootstrap superuser"


def _report_alteration(change: AlterRole, harmed: Sequence[str], protection: str, hint: str) -> Finding:
    effects = " and ".join(_EFFECTS[name] for name in harmed)
    return _report(change, f'role "{change.role.name}", {protection}, would {effects}', hint)


def _report(change: RoleChange, message: str, hint: str) -> Finding:
    name = change.role.name
    return Finding(path=change.source, role=name, object=f"role {name}", message=message, hint=hint, code=CODE)


def check_admin_settings(changes: Iterable[Change], state: Snapshot) -> list[Finding]:
    """Return a problem for each setting that could make the admin login's next session fail or end immediately."""
    problems = []
    for change in select(changes, SetConfig):
        if not change.value or change.role.oid != state.server.session_user:
            continue
        if _can_prevent_login(change.name.lower(), change.value[0]):
            setting = f"{change.name} = {', '.join(change.value)}"
            message = f'{setting} could prevent role "{change.role.name}", {_ADMIN_LOGIN}, from logging in again'
            hint = f"Remove {change.name} from this role's entry, or have another administrator set it manually."
            problems.append(_report(change, message, hint))
    return problems


def _can_prevent_login(name: str, value: str) -> bool:
    if name.endswith("_preload_libraries"):
        return True
    if name != "idle_session_timeout":
        return False
    match = _DURATION.fullmatch(value.strip())
    if match is None:
        return False
    # With less than a second, the session might end before its first statement can override the timeout.
    seconds = float(match[1]) * _SECONDS.get(match[2], 1)
    return 0 < seconds < 1


def check_admin_labels(changes: Iterable[Change], state: Snapshot) -> list[Finding]:
    """Return a problem for each change to the admin login's security labels, whose meaning only the provider knows."""
    problems = []
    for change in select(changes, SetSecurityLabel):
        if change.role.oid == state.server.session_user:
            label = f'a change to its security label for "{change.provider}"'
            message = f'role "{change.role.name}", {_ADMIN_LOGIN}, could be locked out by {label}'
            hint = "Remove the provider from this role's entry, or have another administrator change the label."
            problems.append(_report(change, message, hint))
    return problems


def find_lockout(access: PlannedAccess) -> list[Finding]:
    """Return a problem if the admin login could no longer set its ``session_role`` or connect to the database."""
    before = access.before
    after = access.after
    server = before.state.server
    login = before.state.ref(server.session_user)
    login_bit = before.roles.bits[login.oid]
    session_role = before.state.ref(server.current_user)

    problems = []
    if after.state.role_oid(session_role.name):
        can_set_role = after.roles.find_becoming(AFTER_SET_ROLE, session_role.oid) & login_bit
        if not can_set_role:
            action = f'set session_role "{session_role.name}"'
            hint = f'Keep its membership in "{session_role.name}".'
            problems.append(_report_lockout(login, f"role {session_role.name}", action, hint))

    locked_out = before.find_connecting() & ~after.find_connecting()
    if locked_out & login_bit:
        action = f'connect to database "{server.database}"'
        hint = "Declare CONNECT on the database for it."
        problems.append(_report_lockout(login, f"database {server.database}", action, hint))
    return problems


def _report_lockout(login: RoleRef, label: str, action: str, hint: str) -> Finding:
    message = f'role "{login.name}", {_ADMIN_LOGIN}, could no longer {action}'
    return Finding(role=login.name, object=label, message=message, hint=hint, code=CODE)


def check_admin_authentication(changes: Mapping[str, AuthenticationChange], state: Snapshot) -> list[Finding]:
    """Return a problem if the admin login is among the logins that a change in authentication would lock out.

    ``state`` is the snapshot after the plan.
    """
    login = state.ref(state.server.session_user)
    change = changes.get(login.name)
    if change is None or not change.locks_out:
        return []
    groups = ", ".join(change.groups)
    verb = "become" if change.joined else "no longer be"
    message = (
        f'role "{login.name}", {_ADMIN_LOGIN}, would {verb} subject to the pg_hba.conf rules for members of {groups}'
    )
    hint = "Keep its memberships unchanged, or run as another login."
    path = Memberships(state).find_paths(login.oid, "member").get(state.role_oid(change.groups[0]) or 0, ())
    chain = (login.name, *(state.ref(oid).name for oid in path))
    if len(path) > 1:
        # From PostgreSQL 16, a login with CREATEROLE is a member of every role that it creates.
        message += f", through the memberships {' -> '.join(chain)}"
        method = "IAM" if change.groups[0] == "rds_iam" else "those rules"
        hint = f'Create and manage "{chain[1]}" with an admin login that itself authenticates with {method}.'
    return [Finding(role=login.name, roles=chain, object=f"role {groups}", message=message, hint=hint, code=CODE)]
