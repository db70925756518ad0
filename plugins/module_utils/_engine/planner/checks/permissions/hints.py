# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""State what the admin login lacks. ``planner/advice`` decides whether to suggest granting it."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace
from typing import Any, NamedTuple

from ....common.findings import INSUFFICIENT_PRIVILEGE, Finding
from ....common.remedies import (
    MissingAttribute,
    MissingMembership,
    MissingSelfGrant,
    Remedy,
)
from ....model import quoting
from ....model.changes import Change
from ....model.memberships import DATABASE_OWNER
from ....model.roles import RoleRef
from ....model.snapshot import Snapshot
from .authority import Authority

#: The remedy if no grant to the admin login would help.
NO_PREREQUISITE = Remedy(advice="Change the manifest.")

_ADMIN = (("ADMIN", "TRUE"),)

#: The options of the membership that the creator of a role gets.
ADMIN_ONLY = (*_ADMIN, ("INHERIT", "FALSE"), ("SET", "FALSE"))


class DeniedChange(NamedTuple):
    """A change that the admin login cannot make, and one reason for that."""

    change: Change
    problem: Finding


def list_problems(denied: Iterable[DeniedChange]) -> list[Finding]:
    """Return the distinct problems of denied changes."""
    return list(dict.fromkeys(item.problem for item in denied))


def report_denied(role: RoleRef | None, label: str | None, message: str, hint: Remedy, source: str = "") -> Finding:
    """Return an ``insufficient_privilege`` problem.

    Args:
        role: The role that the denied change affects.
        label: The type and name of the object.
        message: The reason why the change is denied.
        hint: The remedy.
        source: The path of the manifest entry, if there is one.
    """
    name = role.name if role else None
    return Finding(
        path=source or None, role=name, object=label, message=message, hint=hint, code=INSUFFICIENT_PRIVILEGE
    )


def compose(template: str, *names: Any) -> str:
    """Return a statement with each ``{}`` replaced by a quoted name. A name is a RoleRef or a string."""
    try:
        return quoting.to_text(quoting.compose(template, *names))
    except UnicodeEncodeError:
        # A name that is not valid UTF-8 is reported as a separate problem.
        return template.format(*(getattr(name, "name", name) for name in names))


def suggest_attribute(admin: RoleRef, attribute: str) -> Remedy:
    """Return the remedy that gives the admin login a role attribute."""
    return Remedy.of(MissingAttribute(admin.name, attribute))


def suggest_admin_option(admin: RoleRef, group: RoleRef, version: int, authority: Authority) -> Remedy:
    """Return a remedy that gives the admin login ADMIN OPTION on a group.

    In PostgreSQL 16 and later, a new membership gets the same options as the automatic one of a role's creator, so
    that later runs do not revoke it. An existing membership keeps its other options.
    """
    if admin.oid in authority.find_groups(group.oid):
        return NO_PREREQUISITE  # The grant would create a membership cycle.
    if version < 16:
        return Remedy.of(MissingMembership(group.name, admin.name, (("ADMIN", "OPTION"),)))
    # If the membership has another grantor, GRANT adds a row, in which an omitted option is on by default.
    lacking = [name for name in ("inherit", "set") if group.oid not in authority.find_direct_groups(admin.oid, name)]
    options = (*_ADMIN, *((name.upper(), "FALSE") for name in lacking))
    return Remedy.of(MissingMembership(group.name, admin.name, options))


def suggest_predefined_roles(names: Iterable[str], state: Snapshot) -> Remedy:
    """Return a remedy that lets the admin login inherit the privileges of these predefined roles."""
    admin = state.roles[state.server.current_user]
    if state.server.version >= 16:
        return Remedy.of(*(MissingMembership(name, admin.name, (("INHERIT", "TRUE"),)) for name in names))
    memberships = [MissingMembership(name, admin.name) for name in names]
    if admin.inherit:
        return Remedy.of(*memberships)
    return Remedy.of(*memberships, MissingAttribute(admin.name, "inherit"))


def suggest_membership(admin: RoleRef, group: RoleRef, option: str, state: Snapshot, authority: Authority) -> Remedy:
    """Return a remedy that makes the admin login a member of a group, with the option ``inherit`` or ``set``."""
    if group.name == DATABASE_OWNER:
        # This role cannot have explicit members.
        group = state.ref(state.database.owner)
    if admin.oid in authority.find_groups(group.oid):
        return NO_PREREQUISITE  # The grant would create a membership cycle.
    if group.oid <= 0:
        return _suggest_membership_in_new_role(admin, group, option, state)

    membership = MissingMembership(group.name, admin.name)
    if state.server.version >= 16:
        return Remedy.of(replace(membership, options=((option.upper(), "TRUE"),)))
    if option == "inherit" and not authority.has_attribute(admin.oid, "inherit"):
        return Remedy.of(membership, MissingAttribute(admin.name, "inherit"))
    return Remedy.of(membership)


def _suggest_membership_in_new_role(admin: RoleRef, group: RoleRef, option: str, state: Snapshot) -> Remedy:
    """Return a remedy for a group that the plan creates, and that therefore cannot be granted in advance."""
    entry = f'"{admin.name}" as a member of "{group.name}" in memberships'
    if state.server.version < 16 or state.server.is_service_admin:
        return Remedy(advice=f"Declare {entry}.", only_advice=True)
    # A session keeps the settings of the role that logged in, even after SET ROLE.
    login = state.ref(state.server.session_user)
    return Remedy.of(MissingSelfGrant(login.name)).or_else(f"Declare {entry}, with {option}: true.")
