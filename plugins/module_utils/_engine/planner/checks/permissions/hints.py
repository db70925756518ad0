# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Find the remedies for missing privileges. ``runners.py`` adds the roles that can grant them."""

from __future__ import annotations

import json
from collections.abc import Iterable, Iterator, Mapping, Set
from dataclasses import replace
from typing import Any, NamedTuple

from ....common.findings import INSUFFICIENT_PRIVILEGE, Finding
from ....common.grouping import select
from ....common.privileges import SHARED_KINDS
from ....common.remedies import (
    MissingAttribute,
    MissingMembership,
    MissingPrivilege,
    MissingSelfGrant,
    Prerequisite,
    Remedy,
)
from ....model import quoting
from ....model.changes import Change
from ....model.memberships import DATABASE_OWNER
from ....model.options import PolicyOptions
from ....model.policy import Policy
from ....model.snapshot import RoleRef, Snapshot
from ...diff.roles.retirements import find_owners
from ...diff.scope import COMPLETE
from .authority import Authority

RUN_AS_SUPERUSER = Remedy(advice="Run as a superuser.", needs_other_login=True)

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


def report_denied(
    role: RoleRef | None, label: str | None, message: str, hint: str | Remedy, source: str = ""
) -> Finding:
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


def suggest_login(role: RoleRef) -> Remedy:
    """Return the advice to connect as another role."""
    return Remedy(advice=f'Run as "{role.name}" or a superuser.', needs_other_login=True)


def suggest_attribute(admin: RoleRef, attribute: str) -> Remedy:
    """Return the remedy that gives the admin login a role attribute."""
    return Remedy.of(MissingAttribute(admin.name, attribute))


def suggest_admin_option(admin: RoleRef, group: RoleRef, version: int, authority: Authority) -> Remedy:
    """Return a hint that gives the admin login ADMIN OPTION on a group.

    In PostgreSQL 16 and later, a new membership gets the same options as the automatic one of a role's creator, so
    that later runs do not revoke it. An existing membership keeps its other options.
    """
    if admin.oid in authority.find_groups(group.oid):
        # The grant would create a membership cycle.
        if authority.has_ordinary_admin(group.oid):
            return Remedy(advice=f'Run as a role that has ADMIN OPTION on "{group.name}".', needs_other_login=True)
        return RUN_AS_SUPERUSER
    options: tuple[tuple[str, str], ...] = ADMIN_ONLY
    if version < 16:
        options = (("ADMIN", "OPTION"),)
    elif group.oid in authority.find_direct_groups(admin.oid, "member"):
        options = _ADMIN
    return Remedy.of(MissingMembership(group.name, admin.name, options))


def suggest_predefined_roles(names: Iterable[str], state: Snapshot) -> Remedy:
    """Return a hint that lets the admin login inherit the privileges of these predefined roles."""
    admin = state.roles[state.server.current_user]
    if state.server.version >= 16:
        return Remedy.of(*(MissingMembership(name, admin.name, (("INHERIT", "TRUE"),)) for name in names))
    memberships = [MissingMembership(name, admin.name) for name in names]
    if admin.inherit:
        return Remedy.of(*memberships)
    return Remedy.of(*memberships, MissingAttribute(admin.name, "inherit"))


def suggest_membership(admin: RoleRef, group: RoleRef, option: str, state: Snapshot, authority: Authority) -> Remedy:
    """Return a hint that makes the admin login a member of a group, with the option ``inherit`` or ``set``.

    Membership in a superuser role is never suggested, because it amounts to being a superuser.
    """
    if group.name == DATABASE_OWNER:
        # This role cannot have explicit members.
        group = state.ref(state.database.owner)
    if authority.is_superuser(group.oid):
        return RUN_AS_SUPERUSER
    if admin.oid in authority.find_groups(group.oid):
        return suggest_login(group)  # The grant would create a membership cycle.
    if group.oid <= 0:
        return _suggest_membership_in_new_role(admin, group, option, state)

    membership = MissingMembership(group.name, admin.name)
    if state.server.version >= 16:
        return Remedy.of(replace(membership, options=((option.upper(), "TRUE"),)))
    if option == "inherit" and not authority.has_attribute(admin.oid, "inherit"):
        return Remedy.of(membership, MissingAttribute(admin.name, "inherit"))
    return Remedy.of(membership)


def _suggest_membership_in_new_role(admin: RoleRef, group: RoleRef, option: str, state: Snapshot) -> Remedy:
    """Return a hint for a group that the plan creates, and that therefore cannot be granted in advance."""
    entry = f'"{admin.name}" as a member of "{group.name}" in memberships'
    if state.server.version < 16 or state.server.is_service_admin:
        return Remedy(advice=f"Declare {entry}.")
    # A session keeps the settings of the role that logged in, even after SET ROLE.
    login = state.ref(state.server.session_user)
    return Remedy.of(MissingSelfGrant(login.name)).or_else(f"declare {entry}, with {option}: true")


def harmonize_hints(problems: Iterable[Finding]) -> list[Finding]:
    """Return the problems without duplicates, and with hints that do not cancel each other.

    If one hint grants a group WITH SET TRUE, another must not grant it WITH ADMIN TRUE, INHERIT FALSE, SET FALSE.
    """
    unique = list(dict.fromkeys(problems))
    replacements: dict[Prerequisite, Prerequisite] = {}
    for problem in unique:
        for membership in select(problem.remedy.prerequisites, MissingMembership):
            if membership.options != ADMIN_ONLY:
                replacements[replace(membership, options=ADMIN_ONLY)] = replace(membership, options=_ADMIN)

    harmonized = []
    for problem in unique:
        prerequisites = tuple(replacements.get(item, item) for item in problem.remedy.prerequisites)
        if prerequisites:
            problem = replace(problem, hint=replace(problem.remedy, prerequisites=prerequisites))
        harmonized.append(problem)
    return harmonized


def add_declarations(
    problems: Iterable[Finding], managed: Mapping[str, object], policy: Policy, options: PolicyOptions, state: Snapshot
) -> list[Finding]:
    """Extend hints with the manifest entries that keep the next run from reverting their statements.

    Args:
        problems: The problems of a plan.
        managed: The managed schemas and shared objects, keyed by type and name (``Plan.managed``).
        policy: The compiled manifest.
        options: Supplies the reconciliation mode.
        state: The snapshot before the plan.
    """
    owners = find_owners(state.groups, state)
    extended = []
    for problem in problems:
        entries: dict[tuple[str, str], None] = {}
        remedy = problem.remedy
        for grant in select(remedy.prerequisites, MissingPrivilege):
            claims = managed.get(f"{grant.kind.lower()} {grant.name}") if remedy.database is None else None
            is_managed = claims is not None
            if policy.complete and claims in (None, COMPLETE):
                is_managed = state.role_oid(grant.grantee) not in state.running_as
            if is_managed and _would_be_revoked(grant, owners, policy, options.mode, state):
                entries.update(dict.fromkeys(_write_entries(grant, policy)))
        if entries:
            problem = replace(problem, hint=replace(remedy, declarations=tuple(entries)))

        for missing in select(remedy.prerequisites, MissingAttribute):
            role = policy.roles.get(missing.role)
            if role is not None and role.attributes.get(missing.attribute) is False:
                reason = f'the manifest sets {missing.attribute}: false for "{role.name}"'
                problem = replace(problem, hint=f"Run as a role with {missing.attribute.upper()}, because {reason}.")
        extended.append(problem)
    return extended


def _would_be_revoked(
    grant: MissingPrivilege, owners: Mapping[str, Set[int]], policy: Policy, mode: str, state: Snapshot
) -> bool:
    """Return whether the next run revokes an undeclared grant on a managed object (see ``planner/diff/filters.py``)."""
    if mode == "additive":
        return False
    if grant.kind == "SCHEMA":
        # A role that owns objects in a schema keeps its privileges on it. CREATE is suggested only for such a role.
        is_owner = state.role_oid(grant.grantee) in owners[grant.name]
        if is_owner or grant.privilege == "CREATE":
            return False
    role = policy.roles.get(grant.grantee)
    if role is not None:
        return not role.additive
    is_connected_database = grant.kind == "DATABASE" and grant.name == state.server.database
    return is_connected_database or grant.kind.lower() not in SHARED_KINDS


def _write_entries(grant: MissingPrivilege, policy: Policy) -> Iterator[tuple[str, str]]:
    """Yield the manifest section and the YAML of each entry that is needed to declare a grant."""
    grantee = json.dumps(grant.grantee)
    if grant.grantee not in policy.roles:
        yield "roles", f"{{name: {grantee}, external: true}}"
    target = f"{{type: {grant.kind.lower().replace(' ', '_')}, name: {json.dumps(grant.name)}}}"
    yield "grants", f"{{role: {grantee}, privileges: [{grant.privilege}], object: {target}}}"
