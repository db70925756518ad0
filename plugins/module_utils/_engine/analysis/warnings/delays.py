# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Say how late a run revokes expired access. A scheduler that skips runs fails no job, so nothing else shows it."""

from __future__ import annotations

from datetime import datetime, timedelta

from ...common.display_names import format_count, join_roles
from ...common.findings import Finding
from ...common.timestamps import format_timestamp
from ...model.change_kinds.privileges import name_grantee
from ...model.changes import AlterRole, Plan, RemoveMember, Revoke, RevokeDefault
from ...model.state_changes import CloseExpiry, CloseTemporaryAccess

#: A longer delay causes a warning. The starter's job has then missed a run.
_TOLERATED = timedelta(minutes=30)

_UNITS = (("day", 86400), ("hour", 3600), ("minute", 60))


def report_delay(plan: Plan, now: datetime) -> list[Finding]:
    """Return a note or a warning with the longest delay among the recorded expiries that a plan enforces."""
    due = []
    for change in plan.state_changes:
        if isinstance(change, CloseExpiry):
            due.append((change.record.until, change.record.subject.role))
        elif isinstance(change, CloseTemporaryAccess) and change.record.until <= now:
            due.append((change.record.until, change.record.member))
    # A record is closed even if its access has long been revoked by hand.
    affected = _find_affected_roles(plan)
    due = [(until, role) for until, role in due if role in affected]
    if not due:
        return []

    first, _role = min(due)
    roles = sorted({role for _until, role in due})
    delay = _describe_delay(now - first)
    if any(until != first for until, _role in due):
        delay = f"up to {delay}"
    message = f"expired access of {join_roles(roles)} was revoked {delay} late (due {format_timestamp(first)})"
    if now - first <= _TOLERATED:
        return [Finding.info("expiry_late", message, roles=roles)]
    hint = "Check that the revoke_expired playbook runs as often as it is scheduled, and that it succeeds."
    return [Finding.warning("expiry_late", message, roles=roles, hint=hint)]


def _find_affected_roles(plan: Plan) -> set[str]:
    names = set()
    for change in plan.changes:
        if isinstance(change, (Revoke, RevokeDefault)):
            names.add(name_grantee(change.grantee))
        elif isinstance(change, RemoveMember):
            names.add(change.member.name)
        elif isinstance(change, AlterRole):
            names.add(change.role.name)
    return names


def _describe_delay(delay: timedelta) -> str:
    """Return a delay to the minute or, if it is shorter than that, to the second."""
    seconds = max(1, int(delay.total_seconds()))
    parts = []
    for noun, length in _UNITS:
        count, seconds = divmod(seconds, length)
        if count:
            parts.append(format_count(count, noun))
    return " ".join(parts) or format_count(seconds, "second")
