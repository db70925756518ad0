# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Stop a plan that would disarm the admin login, the bootstrap superuser or the last superuser.

If the manifest only leaves an attribute out, the run skips that change instead, see ``filters.py``.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping, Sequence, Set
from datetime import datetime

from ....access.role_sets import AFTER_SET_ROLE
from ....catalog.hba_rules import AuthenticationChange
from ....common.grouping import select
from ....common.privileges import BOOTSTRAP_OID
from ....common.problems import Problem
from ....common.timestamps import is_past
from ....model.changes import AlterRole, Change, DropRole, SetConfig, SkippedChange
from ....model.snapshot import RoleRef, Snapshot
from ...projection.access import PlannedAccess

CODE = "self_protection"

#: What a protected role keeps, in the order in which messages name it.
ARMS = ("superuser", "login", "createrole")

_WORDS: Mapping[str, str] = {
    **{name: f"lose {name.upper()}" for name in ARMS},
    "valid_until": "be expired",
    "connection_limit": "have a connection limit of 0",
}

#: PostgreSQL's units of time.
_SECONDS: Mapping[str, float] = {"us": 1e-6, "": 1e-3, "ms": 1e-3, "min": 60, "h": 3600, "d": 86400}

_LAST = "without whom no superuser could log in any more"


def check_protected_roles(
    changes: Iterable[Change],
    withheld: Iterable[SkippedChange],
    before: Snapshot,
    after: Snapshot,
    drops: Sequence[DropRole] = (),
) -> list[Problem]:
    """Return a problem for each role that would be disarmed.

    ``changes``: those that remain after the filters. ``withheld``: those that do not, because a manifest that disarms
    the bootstrap superuser by name is refused, too. ``after``: the state with the changes. ``drops``: the roles to
    drop.
    """
    altered = select(changes, AlterRole)
    altered += [
        item.change for item in withheld if isinstance(item.change, AlterRole) and item.change.role.oid == BOOTSTRAP_OID
    ]
    problems: list[Problem] = []
    told: set[int] = set()
    for change in altered:
        lost = _by_name(change, before, after)
        if lost:
            hint = "Leave that out of the manifest; another superuser can still do it by hand."
            problems.append(_problem(change, lost, _who(change.role.oid, before), hint))
            told.add(change.role.oid)
    able = _able(before)
    dropped = {change.role.oid for change in drops}
    if not able or _able(after) - dropped:
        return problems
    problems += [
        Problem(
            path=change.source,
            role=change.role.name,
            object=f"role {change.role.name}",
            message=f"role {change.role.name} is to be dropped, {_LAST}",
            hint="Give another superuser LOGIN first.",
            code=CODE,
        )
        for change in drops
        # These are never dropped, and another problem says so.
        if change.role.oid in able - told - {BOOTSTRAP_OID, *before.running_as}
    ]
    last: dict[int, tuple[AlterRole, list[str]]] = {}
    for change in altered:
        if change.role.oid in able - told:
            # What the manifest names and what it leaves out are two changes.
            last.setdefault(change.role.oid, (change, []))[1].extend(_lost(change, before.server.clock))
    who = _LAST
    hint = "Declare it with superuser: true and login: true."
    return problems + [_problem(change, lost, who, hint) for change, lost in last.values() if lost]


def find_unusable_settings(changes: Iterable[Change], state: Snapshot) -> list[Problem]:
    """Return a problem for each setting with which the server could refuse the next login of this run, or end it at
    once.
    """
    return [
        Problem(
            path=change.source,
            role=change.role.name,
            object=f"role {change.role.name}",
            message=f"{change.name} = {', '.join(change.value)} could keep role {change.role.name}, which this run "
            "logs in as, from logging in again",
            hint=f"Leave {change.name} out for this role; another superuser can still set it by hand.",
            code=CODE,
        )
        for change in changes
        if isinstance(change, SetConfig) and change.value and change.role.oid == state.server.session_user
        if change.name.lower().endswith("_preload_libraries") or _ends_at_once(change.name, change.value[0])
    ]


def _ends_at_once(name: str, value: str) -> bool:
    """Return whether a session would have less than a second for its first statement. Then it could not change its
    timeouts.

    Without a unit the value is in milliseconds.
    """
    if name.lower() != "idle_session_timeout":
        return False
    found = re.fullmatch(r"\s*(\d+\.?\d*|\.\d+)\s*([a-z]*)\s*", value)
    return found is not None and 0 < float(found[1]) * _SECONDS.get(found[2], 1) < 1


def _by_name(change: AlterRole, before: Snapshot, after: Snapshot) -> list[str]:
    """Return what the manifest takes by name from the admin login or the bootstrap superuser."""
    oid = change.role.oid
    if oid != BOOTSTRAP_OID and oid not in before.running_as:
        return []
    lost = [name for name in ARMS if change.attributes.get(name) is False and name not in change.omitted]
    if oid == before.server.session_user and not change.external:
        if is_past(change.attributes.get("valid_until"), before.server.clock):
            lost.append("valid_until")
        # A superuser's connections are not limited.
        if change.attributes.get("connection_limit") == 0 and not after.roles[oid].superuser:
            lost.append("connection_limit")
    return lost


def _lost(change: AlterRole, clock: datetime) -> list[str]:
    """Return what makes a superuser useless: lost attributes, and an expiry in the past."""
    lost = [name for name in ("superuser", "login") if change.attributes.get(name) is False]
    return lost + (["valid_until"] if is_past(change.attributes.get("valid_until"), clock) else [])


def _able(state: Snapshot) -> Set[int]:
    """Return the superusers that can log in. The admin login just did, whatever its expiry says."""
    clock, login = state.server.clock, state.server.session_user
    return {
        role.oid
        for role in state.roles.values()
        if role.superuser and role.login and (role.oid == login or not is_past(role.valid_until, clock))
    }


def _who(oid: int, state: Snapshot) -> str:
    if oid == state.server.session_user:
        return "which this run logs in as"
    return "which is session_role" if oid in state.running_as else "the superuser that initdb made"


def _problem(change: AlterRole, lost: Sequence[str], who: str, hint: str) -> Problem:
    words = " and ".join(_WORDS[name] for name in lost)
    return Problem(
        path=change.source,
        role=change.role.name,
        object=f"role {change.role.name}",
        message=f"role {change.role.name}, {who}, would {words}",
        hint=hint,
        code=CODE,
    )


def find_lockout(access: PlannedAccess) -> list[Problem]:
    """Return a problem if the login could no longer connect to this database, or set its session_role."""
    before, after = access.before, access.after
    server = before.state.server
    login, current_user = before.state.ref(server.session_user), before.state.ref(server.current_user)
    bit = before.roles.bits[login.oid]
    problems: list[Problem] = []
    if (
        after.state.role_oid(current_user.name)
        and not after.roles.find_becoming(AFTER_SET_ROLE, current_user.oid) & bit
    ):
        name = current_user.name
        problems.append(_locked(login, f"role {name}", f"set session_role {name}", f"Keep its membership in {name}."))
    if before.find_connecting() & ~after.find_connecting() & bit:
        hint = "Declare CONNECT on the database for it."
        problems.append(_locked(login, f"database {server.database}", "connect to this database", hint))
    return problems


def check_admin_authentication(moved: Mapping[str, AuthenticationChange], state: Snapshot) -> list[Problem]:
    """Return a problem if pg_hba.conf would treat the login differently. ``moved``: see ``find_authentication_changes``."""
    login = state.ref(state.server.session_user)
    if login.name not in moved:
        return []
    groups = ", ".join(moved[login.name].groups)
    verb = "become" if moved[login.name].joined else "no longer be"
    rules = f"the pg_hba.conf rules for members of {groups}"
    message = f"{login.name}, which this run logs in as, will {verb} subject to {rules}"
    hint = "Keep its memberships as they are, or run as another login."
    return [Problem(role=login.name, object=f"role {groups}", message=message, hint=hint, code=CODE)]


def _locked(login: RoleRef, label: str, what: str, hint: str) -> Problem:
    message = f"after the plan {login.name}, which this run logs in as, could not {what} any more"
    return Problem(role=login.name, object=label, message=message, hint=hint, code=CODE)
