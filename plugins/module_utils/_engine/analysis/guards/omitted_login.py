# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Guard against disabling or enabling a login only because its entry, or ``passwords``, omits something."""

from __future__ import annotations

from collections.abc import Iterable

from ...common.findings import Finding
from ...common.grouping import select
from ...common.timestamps import is_past
from ...model.changes import AlterRole, Plan
from ...model.records import ROLE, Expiry
from ...model.snapshot import Snapshot

_HINT = (
    "Add its password to the passwords option or set login: true to keep it. "
    "To remove it, set login: false, or approve the plan as check mode shows."
)


def find_omitted_logins(plan: Plan) -> list[Finding]:
    """Return a guard finding for each role that loses LOGIN although the manifest does not set ``login: false``.

    Sessions and privileges do not matter, because the role may be in use in any database of the cluster.
    """
    problems = []
    for change in select(plan.changes, AlterRole):
        if change.removes_login_by_omission:
            name = change.role.name
            message = f'role "{name}" will lose LOGIN, because it has neither login: true nor an entry in passwords'
            problems.append(Finding(path=change.source, role=name, message=message, hint=_HINT, code="unsafe_plan"))
    return problems


def find_unlocked_logins(plan: Plan, state: Snapshot, expiries: Iterable[Expiry]) -> list[Finding]:
    """Return a guard finding for each lock on a login that the plan lifts only because the entry omits it.

    The VALID UNTIL of a role with a recorded expiry is no such lock, because it came from ``until``.
    """
    changes = select(plan.changes, AlterRole)
    logins = {change.role: change.attributes["login"] for change in changes if "login" in change.attributes}
    expiring = {record.subject.role for record in expiries if record.subject.kind == ROLE}
    problems = []
    for change in changes:
        if not change.omitted or not logins.get(change.role, state.roles[change.role.oid].login):
            continue
        before = {key: change.before[key] for key in change.omitted}
        locks = {}
        if is_past(before.get("valid_until"), state.server.clock) and change.role.name not in expiring:
            locks["password_valid_until"] = "its password has expired", "infinity"
        if before.get("connection_limit") == 0:
            locks["connection_limit"] = "its CONNECTION LIMIT is 0", "-1"
        for key, (lock, unlimited) in locks.items():
            name = change.role.name
            message = f'role "{name}" could log in again: {lock}, but its entry omits {key}'
            hint = f"To keep the lock, set {key} to its current value. To lift it, set {key}: {unlimited}."
            problems.append(Finding(path=change.source, role=name, message=message, hint=hint, code="unsafe_plan"))
    return problems
