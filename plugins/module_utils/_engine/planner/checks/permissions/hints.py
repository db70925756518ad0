# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Compose hints about missing rights: statements that a superuser can run as they stand."""

from __future__ import annotations

import json
import re
from collections.abc import Iterable, Mapping
from dataclasses import replace
from typing import Any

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

SUPERUSER = "Run as a superuser."

_WITH_ADMIN = " WITH ADMIN TRUE"
_NOTHING_ELSE = ", INHERIT FALSE, SET FALSE"
_NAME = '"(?:[^"]|"")+"'
_MORE_THAN_ADMIN = re.compile(f"(GRANT {_NAME} TO {_NAME}) WITH (?:INHERIT|SET) TRUE")
_ALTER_ROLE = re.compile(f"ALTER ROLE ({_NAME}) ([A-Z]+)")
_GRANT_ON = re.compile(rf"GRANT (\w+) ON ([A-Z ]+) ({_NAME}) TO ({_NAME})")


def problem(ref: RoleRef | None, on: str | None, message: str, hint: str, source: str = "") -> Problem:
    """Return a problem about a missing right."""
    return Problem(
        path=source or None,
        role=ref.name if ref else None,
        object=on,
        message=message,
        hint=hint,
        code=INSUFFICIENT_PRIVILEGE,
    )


def compose(template: str, *names: Any) -> str:
    """Return a statement with names in the places of the template: roles, or texts for other objects."""
    try:
        return quoting.to_text(quoting.compose(template, *names))
    except UnicodeEncodeError:
        # No statement can spell such a name, which is a problem of its own.
        return template.format(*(getattr(name, "name", name) for name in names))


def attribute(current_user: RoleRef, name: str) -> str:
    """Return the statement that gives the admin login an attribute."""
    return compose(f"ALTER ROLE {{}} {name.upper()}", current_user)


def admin_option(current_user: RoleRef, group: RoleRef, version: int, authority: Authority) -> str:
    """Return how the admin login gets ADMIN OPTION on a group.

    From PostgreSQL 16 on the new membership looks like that of the role's creator, so that no run revokes it. An
    existing membership keeps its other options.
    """
    if current_user.oid in authority.find_groups(group.oid):
        return SUPERUSER  # No role can become a member of itself.
    if version < 16:
        return compose("GRANT {} TO {} WITH ADMIN OPTION", group, current_user)
    is_member = group.oid in authority.find_direct_groups(current_user.oid, "member")
    return compose("GRANT {} TO {}", group, current_user) + _WITH_ADMIN + ("" if is_member else _NOTHING_ELSE)


def membership(current_user: RoleRef, group: RoleRef, option: str, state: Snapshot, authority: Authority) -> str:
    """Return how the admin login becomes a member of a group with an option, ``inherit`` or ``set``.

    No hint makes it a member of a superuser, which would make it one as well.
    """
    before_16 = state.server.version < 16
    if group.name == DATABASE_OWNER:
        # No other role can become a member of it.
        group = state.ref(state.database.owner)
    if authority.is_superuser(group.oid) or current_user.oid in authority.find_groups(group.oid):
        return SUPERUSER
    if group.oid > 0:
        grant = compose("GRANT {} TO {}", group, current_user)
        if not before_16:
            return f"{grant} WITH {option.upper()} TRUE"
        inherits = option != "inherit" or authority.has(current_user.oid, "inherit")
        return grant if inherits else f"{grant}; {attribute(current_user, 'inherit')}"
    # The run creates the group, so it cannot be granted before.
    entry = f"{current_user.name} as a member of {group.name} in memberships"
    if before_16:
        return f"Declare {entry}"
    # A session has the settings of the role that logged in, even after SET ROLE.
    setting = compose("ALTER ROLE {} SET createrole_self_grant =", state.ref(state.server.session_user))
    return f"{setting} 'set, inherit'; or declare {entry}, with {option}: true"


def reconcile_hints(problems: Iterable[Problem]) -> list[Problem]:
    """Return each problem once, with hints that do not revoke what others grant.

    If one hint grants a group WITH SET TRUE, another must not grant it WITH ADMIN TRUE, INHERIT FALSE, SET FALSE.
    """
    unique = list(dict.fromkeys(problems))
    granted = {grant for problem in unique for grant in _MORE_THAN_ADMIN.findall(problem.hint or "")}
    result: list[Problem] = []
    for problem in unique:
        grant, only_admin, rest = (problem.hint or "").partition(_WITH_ADMIN + _NOTHING_ELSE)
        if only_admin and grant in granted:
            problem = replace(problem, hint=grant + _WITH_ADMIN + rest)
        result.append(problem)
    return result


def add_declarations(
    problems: Iterable[Problem], managed: Mapping[str, object], policy: Policy, options: PolicyOptions, state: Snapshot
) -> list[Problem]:
    """Return the problems with what the manifest has to declare so that the next run does not undo their hints.

    ``managed``: the managed schemas and shared objects by their names in the result.
    """
    owners = find_owners(state.groups, state)
    result: list[Problem] = []
    for problem in problems:
        declare: dict[tuple[str, str], None] = {}
        for statement in extract_statements(problem):
            alter, grant = _ALTER_ROLE.fullmatch(statement), _GRANT_ON.fullmatch(statement)
            if alter:
                name, attribute = _unquote(alter.group(1)), alter.group(2).lower()
                if name in policy.roles and policy.roles[name].attributes.get(attribute) is False:
                    hint = f"{SUPERUSER} The manifest says {attribute}: false for {name}."
                    problem = replace(problem, hint=hint)
            elif grant:
                privilege, kind = grant.group(1), grant.group(2).lower()
                name, grantee = _unquote(grant.group(3)), _unquote(grant.group(4))
                elsewhere = kind in SHARED_KINDS and (kind, name) != ("database", state.server.database)
                # An owner of something in a schema keeps what it needs for that.
                if (
                    f"{kind} {name}" in managed
                    and (kind, privilege) != ("schema", "CREATE")
                    and not (kind == "schema" and state.role_oid(grantee) in owners[name])
                    and _is_revoked(grantee, elsewhere, policy, options)
                ):
                    if grantee not in policy.roles:
                        declare["roles", f"{{name: {json.dumps(grantee)}, external: true}}"] = None
                    target = f"{{type: {kind.replace(' ', '_')}, name: {json.dumps(name)}}}"
                    rule = f"{{role: {json.dumps(grantee)}, privileges: [{privilege}], object: {target}}}"
                    declare["grants", rule] = None
        if declare:
            problem = replace(problem, declare=tuple(declare))
            hint = (
                f"{problem.hint}; and add to the manifest, or the next run revokes it: {format_declarations([problem])}"
            )
            problem = replace(problem, hint=hint)
        result.append(problem)
    return result


def _unquote(name: str) -> str:
    return name[1:-1].replace('""', '"')


def _is_revoked(grantee: str, elsewhere: bool, policy: Policy, options: PolicyOptions) -> bool:
    """Return whether the next run revokes a role's undeclared privileges (see ``planner/diff/filters.py``)."""
    role = policy.roles.get(grantee)
    if options.mode == "additive" or (role is not None and role.additive):
        return False
    return role is not None or not elsewhere
