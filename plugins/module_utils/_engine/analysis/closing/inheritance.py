# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Find the roles that inherit the privileges of a group despite ``inherit: false``.

Since PostgreSQL 16, a role's attribute is only the default for its new memberships (AddRoleMems in user.c).
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from ...common.display_names import join_roles
from ...common.findings import Finding
from ...common.grouping import group_by
from ...model.desired_state import DesiredState
from ...model.memberships import Memberships
from ...model.policy import DesiredMembership, DesiredRole
from ...model.roles import Membership
from ...model.snapshot import Snapshot
from ...planner.diff.filters import is_specifically_ignored
from .openings import Sides, Status, describe_opening

_KEY = "inherit: false"


def restricts_inheritance(desired: DesiredState) -> bool:
    """Return whether a role or a membership of this part of a plan has ``inherit: false``."""
    if not desired.part.has_roles:
        return False
    on_membership = any(entry.inherit is False for entry in desired.memberships.values())
    return on_membership or any(map(_is_restricted, desired.roles.values()))


def _is_restricted(role: DesiredRole | None) -> bool:
    # The attributes of a directory user are copied from the server, and are not the manifest's.
    return role is not None and not role.login_only and role.attributes.get("inherit") is False


def find_inheritance(desired: DesiredState, sides: Sides) -> Iterator[tuple[Status, Finding]]:
    """Yield a finding for each membership that inherits although its entry does not say so, and its member must not."""
    after = sides.after.state
    memberships = sides.after.roles.memberships
    closed = group_by(
        (each for each in desired.memberships.values() if each.inherit is False), lambda each: each.member
    )
    # A role that grants itself a membership could do so again at any time.
    granted = [row for row in after.memberships if not row.self_granted]
    for (group, member), rows in group_by(granted, lambda row: (row.group, row.member)).items():
        name, group_name = after.ref(member).name, after.ref(group).name
        entry = desired.memberships.get((group_name, name))
        is_stated = entry is not None and entry.inherit is not None and not entry.inherit_omitted
        if is_stated or not any(row.inherit for row in rows) or is_specifically_ignored(group_name, desired):
            continue

        sources = {group: desired.roles[name].source} if _is_restricted(desired.roles.get(name)) else {}
        for other in closed.get(name, ()):
            oid = after.role_oid(other.group)
            if oid is not None and oid in memberships.find_inherited(group):
                sources.setdefault(oid, other.source)
        for oid, source in sources.items():
            status = _get_status(entry, member, oid, sides.before.roles.memberships)
            if desired.is_in_pgroles_file(source):
                status = Status.ACCEPTED  # There, the key only sets an attribute or an option.
            verb = "would inherit" if status is Status.NEW else "inherits"
            fact = f'role "{name}" {verb} from "{after.ref(oid).name}"'
            if oid != group:
                fact += f' through "{group_name}"'
            hint = _advise(entry, rows, after)
            yield status, describe_opening(source, _KEY, status, fact, hint, [name, after.ref(oid).name])


def _get_status(entry: DesiredMembership | None, member: int, group: int, before: Memberships) -> Status:
    if entry is not None and entry.inherit_omitted:
        return Status.ACCEPTED  # In a pgroles file, a membership without the option inherits.
    return Status.EXISTING if group in before.find_inherited(member) else Status.NEW


def _advise(entry: DesiredMembership | None, rows: Sequence[Membership], after: Snapshot) -> str:
    """Return advice that the entry's format can express, and that leaves the member a way to use the group."""
    membership = f'the membership in "{after.ref(rows[0].group).name}"'
    if entry is not None and (entry.from_operator or entry.from_directory) and entry.until is None:
        grantors = sorted(after.ref(row.grantor).name for row in rows if row.inherit and row.grantor)
        return (
            f"To require SET ROLE, revoke the INHERIT option in SQL, as its grantor {join_roles(grantors)}."
            " Otherwise, remove inherit: false from the role."
        )
    if rows[0].member in after.running_as or (entry is not None and entry.until is not None):
        return f"Because it has to inherit, declare {membership} with inherit: true."
    options = "inherit: false" if any(row.set for row in rows) else "inherit: false and set: true"
    return f"To require SET ROLE, declare {membership} with {options}. To keep inheriting, give it inherit: true."
