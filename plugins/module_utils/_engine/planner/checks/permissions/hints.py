# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Compose the hints for missing privileges.

Where possible, a hint begins with statements that can be run verbatim, separated by semicolons. ``runners.py`` finds
the roles that can run them, and the failure summary merges them (see ``extract_statements``).
"""

from __future__ import annotations

import json
import re
from collections.abc import Iterable, Iterator, Mapping, Set
from dataclasses import replace
from typing import Any, NamedTuple

from ....common.privileges import SHARED_KINDS
from ....common.problem_summary import extract_statements, format_declarations
from ....common.problems import INSUFFICIENT_PRIVILEGE, Problem
from ....model import quoting
from ....model.memberships import DATABASE_OWNER
from ....model.options import PolicyOptions
from ....model.policy import Policy
from ....model.snapshot import RoleRef, Snapshot
from ...diff.roles.retirements import find_owners
from .authority import Authority

RUN_AS_SUPERUSER = "Run as a superuser."

_WITH_ADMIN = " WITH ADMIN TRUE"
_WITH_ADMIN_ONLY = " WITH ADMIN TRUE, INHERIT FALSE, SET FALSE"
_NAME = '"(?:[^"]|"")+"'
_USABLE_MEMBERSHIP = re.compile(f"(GRANT {_NAME} TO {_NAME}) WITH (?:INHERIT|SET) TRUE")
_ALTER_ROLE = re.compile(f"ALTER ROLE ({_NAME}) ([A-Z]+)")
_GRANT_ON = re.compile(rf"GRANT (\w+) ON ([A-Z ]+) ({_NAME}) TO ({_NAME})")


class _SuggestedGrant(NamedTuple):
    """A GRANT on an object, parsed from a hint. ``kind`` is its SQL keyword in lowercase."""

    privilege: str
    kind: str
    name: str
    grantee: str


def report_denied(role: RoleRef | None, label: str | None, message: str, hint: str, source: str = "") -> Problem:
    """Return an ``insufficient_privilege`` problem.

    Args:
        role: The role that the denied change affects.
        label: The type and name of the object.
        message: The reason why the change is denied.
        hint: The remedy.
        source: The path of the manifest entry, if there is one.
    """
    name = role.name if role else None
    return Problem(
        path=source or None, role=name, object=label, message=message, hint=hint, code=INSUFFICIENT_PRIVILEGE
    )


def compose(template: str, *names: Any) -> str:
    """Return a statement with each ``{}`` replaced by a quoted name. A name is a RoleRef or a string."""
    try:
        return quoting.to_text(quoting.compose(template, *names))
    except UnicodeEncodeError:
        # A name that is not valid UTF-8 is reported as a separate problem.
        return template.format(*(getattr(name, "name", name) for name in names))


def suggest_attribute(admin: RoleRef, attribute: str) -> str:
    """Return the statement that gives the admin login a role attribute."""
    return compose(f"ALTER ROLE {{}} {attribute.upper()}", admin)


def suggest_admin_option(admin: RoleRef, group: RoleRef, version: int, authority: Authority) -> str:
    """Return a hint that gives the admin login ADMIN OPTION on a group.

    In PostgreSQL 16 and later, a new membership gets the same options as the automatic one of a role's creator, so
    that later runs do not revoke it. An existing membership keeps its other options.
    """
    if admin.oid in authority.find_groups(group.oid):
        # The grant would create a membership cycle.
        if authority.has_ordinary_admin(group.oid):
            return f'Run as a role that has ADMIN OPTION on "{group.name}".'
        return RUN_AS_SUPERUSER
    grant = compose("GRANT {} TO {}", group, admin)
    if version < 16:
        return grant + " WITH ADMIN OPTION"
    if group.oid in authority.find_direct_groups(admin.oid, "member"):
        return grant + _WITH_ADMIN
    return grant + _WITH_ADMIN_ONLY


def suggest_membership(admin: RoleRef, group: RoleRef, option: str, state: Snapshot, authority: Authority) -> str:
    """Return a hint that makes the admin login a member of a group, with the option ``inherit`` or ``set``.

    Membership in a superuser role is never suggested, because it amounts to being a superuser.
    """
    if group.name == DATABASE_OWNER:
        # This role cannot have explicit members.
        group = state.ref(state.database.owner)
    if authority.is_superuser(group.oid):
        return RUN_AS_SUPERUSER
    if admin.oid in authority.find_groups(group.oid):
        return f'Run as "{group.name}" or a superuser.'  # The grant would create a membership cycle.
    if group.oid <= 0:
        return _suggest_membership_in_new_role(admin, group, option, state)

    grant = compose("GRANT {} TO {}", group, admin)
    if state.server.version >= 16:
        return f"{grant} WITH {option.upper()} TRUE"
    if option == "inherit" and not authority.has_attribute(admin.oid, "inherit"):
        return f"{grant}; {suggest_attribute(admin, 'inherit')}"
    return grant


def _suggest_membership_in_new_role(admin: RoleRef, group: RoleRef, option: str, state: Snapshot) -> str:
    """Return a hint for a group that the plan creates, and that therefore cannot be granted in advance."""
    entry = f'"{admin.name}" as a member of "{group.name}" in memberships'
    if state.server.version < 16:
        return f"Declare {entry}."
    # A session keeps the settings of the role that logged in, even after SET ROLE.
    login = state.ref(state.server.session_user)
    statement = compose("ALTER ROLE {} SET createrole_self_grant = 'set, inherit'", login)
    return f"{statement}; or declare {entry}, with {option}: true"


def harmonize_hints(problems: Iterable[Problem]) -> list[Problem]:
    """Return the problems without duplicates, and with hints that do not cancel each other.

    If one hint grants a group WITH SET TRUE, another must not grant it WITH ADMIN TRUE, INHERIT FALSE, SET FALSE.
    """
    unique = list(dict.fromkeys(problems))
    usable_memberships: set[str] = set()
    for problem in unique:
        usable_memberships.update(_USABLE_MEMBERSHIP.findall(problem.hint or ""))

    harmonized = []
    for problem in unique:
        grant, admin_only, rest = (problem.hint or "").partition(_WITH_ADMIN_ONLY)
        if admin_only and grant in usable_memberships:
            problem = replace(problem, hint=grant + _WITH_ADMIN + rest)
        harmonized.append(problem)
    return harmonized


def add_declarations(
    problems: Iterable[Problem], managed: Mapping[str, object], policy: Policy, options: PolicyOptions, state: Snapshot
) -> list[Problem]:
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
        for statement in extract_statements(problem):
            conflict = _describe_attribute_conflict(statement, policy)
            if conflict is not None:
                problem = replace(problem, hint=conflict)
            grant = _parse_grant(statement)
            if grant is None or f"{grant.kind} {grant.name}" not in managed:
                continue
            if _would_be_revoked(grant, owners, policy, options.mode, state):
                entries.update(dict.fromkeys(_write_entries(grant, policy)))
        if entries:
            problem = replace(problem, declare=tuple(entries))
            declarations = format_declarations([problem])
            hint = f"{problem.hint}; and add to the manifest, or the next run revokes it: {declarations}"
            problem = replace(problem, hint=hint)
        extended.append(problem)
    return extended


def _describe_attribute_conflict(statement: str, policy: Policy) -> str | None:
    """Return a replacement hint if the statement sets a role attribute that the manifest turns off."""
    match = _ALTER_ROLE.fullmatch(statement)
    if match is None:
        return None
    name = _unquote(match[1])
    attribute = match[2].lower()
    if name in policy.roles and policy.roles[name].attributes.get(attribute) is False:
        return f'Run as a role with {match[2]}, because the manifest sets {attribute}: false for "{name}".'
    return None


def _parse_grant(statement: str) -> _SuggestedGrant | None:
    match = _GRANT_ON.fullmatch(statement)
    if match is None:
        return None
    return _SuggestedGrant(match[1], match[2].lower(), _unquote(match[3]), _unquote(match[4]))


def _unquote(name: str) -> str:
    return name[1:-1].replace('""', '"')


def _would_be_revoked(
    grant: _SuggestedGrant, owners: Mapping[str, Set[int]], policy: Policy, mode: str, state: Snapshot
) -> bool:
    """Return whether the next run revokes an undeclared grant on a managed object (see ``planner/diff/filters.py``)."""
    if mode == "additive":
        return False
    if grant.kind == "schema":
        # A role that owns objects in a schema keeps its privileges on it. CREATE is suggested only for such a role.
        is_owner = state.role_oid(grant.grantee) in owners[grant.name]
        if is_owner or grant.privilege == "CREATE":
            return False
    role = policy.roles.get(grant.grantee)
    if role is not None:
        return not role.additive
    is_connected_database = grant.kind == "database" and grant.name == state.server.database
    return is_connected_database or grant.kind not in SHARED_KINDS


def _write_entries(grant: _SuggestedGrant, policy: Policy) -> Iterator[tuple[str, str]]:
    """Yield the manifest section and the YAML of each entry that is needed to declare a grant."""
    grantee = json.dumps(grant.grantee)
    if grant.grantee not in policy.roles:
        yield "roles", f"{{name: {grantee}, external: true}}"
    target = f"{{type: {grant.kind.replace(' ', '_')}, name: {json.dumps(grant.name)}}}"
    yield "grants", f"{{role: {grantee}, privileges: [{grant.privilege}], object: {target}}}"
