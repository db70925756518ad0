# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Guard against disabling or enabling a login by accident, as when its entry or ``passwords`` omits something."""

from __future__ import annotations

from collections.abc import Iterable

from ...common.findings import Finding
from ...common.grouping import select
from ...common.timestamps import EPOCH, format_iso_timestamp, is_past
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
    """Return a guard finding for each lock on a login that the plan may lift by accident.

    NOLOGIN together with CONNECTION LIMIT 0 is how a login is disabled in an incident, so its entry predates that lock.
    Any other lock counts only if the entry omits it. The VALID UNTIL of a role with a recorded expiry is no lock,
    because it came from ``until``.
    """
    changes = select(plan.changes, AlterRole)
    logins = {change.role: change.attributes["login"] for change in changes if "login" in change.attributes}
    expiring = {record.subject.role for record in expiries if record.subject.kind == ROLE}
    problems = []
    for change in changes:
        role = state.roles[change.role.oid]
        if not logins.get(change.role, role.login):
            continue
        has_expired = is_past(role.valid_until, state.server.clock) and role.name not in expiring
        if has_expired and "valid_until" in change.omitted:
            # A manifest cannot state -infinity, but any time in the past keeps the lock.
            kept = f'"{format_iso_timestamp(role.valid_until) or format_iso_timestamp(EPOCH)}"'
            lock = "its password has expired"
            problems.append(_report_omitted(change, lock, "password_valid_until", kept, "infinity"))
        if change.before.get("connection_limit") == 0:
            if role.is_locked_out:
                problems.append(_report_disabled(change))
            elif "connection_limit" in change.omitted:
                problems.append(_report_omitted(change, "its CONNECTION LIMIT is 0", "connection_limit", "0", "-1"))
    return problems


def _report_omitted(change: AlterRole, lock: str, key: str, kept: str, lifted: str) -> Finding:
    hint = f"To keep the lock, set {key}: {kept}. To lift it, set {key}: {lifted}."
    return _report_unlocked(change, f"{lock}, but its entry omits {key}", hint)


def _report_disabled(change: AlterRole) -> Finding:
    edit = "set login: false" if change.login_key == "login" else f"remove {change.login_key}"
    hint = f"To keep it disabled, {edit}. To enable it, approve the plan as check mode shows."
    return _report_unlocked(change, "it was disabled with NOLOGIN and CONNECTION LIMIT 0", hint)


def _report_unlocked(change: AlterRole, reason: str, hint: str) -> Finding:
    name = change.role.name
    message = f'role "{name}" could log in again: {reason}'
    return Finding(path=change.source, role=name, message=message, hint=hint, code="unsafe_plan")
