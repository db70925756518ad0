# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Check that the admin login can create and alter roles (user.c in PostgreSQL).

Before PostgreSQL 16, CREATEROLE suffices for every role that has neither SUPERUSER nor REPLICATION. Later versions also
require ADMIN OPTION on the role, and allow some attributes to be changed only by roles that have them.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace

from ....common.findings import Finding
from ....common.remedies import (
    Remedy,
)
from ....model.changes import AlterRole, CreateRole, RoleChange, SetConfig, SetPassword
from ....model.snapshot import Snapshot
from . import hints
from .authority import Authority
from .hints import DeniedChange

#: The attributes that only a superuser can change before PostgreSQL 16.
_SUPERUSER_ONLY = ("superuser", "replication", "bypassrls")

#: The attributes that, in PostgreSQL 16 and later, a role can change only if it has them itself.
_HOLDER_ONLY = ("createdb", "replication", "bypassrls")


def check_roles(changes: Sequence[RoleChange], state: Snapshot, authority: Authority) -> list[DeniedChange]:
    """Return an item for each privilege that the admin login lacks to create or alter a role.

    Args:
        changes: The planned role changes. Every kind needs the privileges of ALTER ROLE unless it is excepted below.
        state: The snapshot before the plan.
        authority: The authority with the plan's roles.
    """
    if authority.is_superuser(state.server.current_user):
        return []
    found: list[DeniedChange] = []
    for change in changes:
        if isinstance(change, (CreateRole, AlterRole)):
            found += _check_attributes(change, state, authority)
        found += [DeniedChange(change, problem) for problem in _check_role(change, state, authority)]
    return found


def list_role_problems(denied: Sequence[DeniedChange]) -> list[Finding]:
    """Return the distinct problems from ``check_roles``. If a role requires a superuser, its others are irrelevant."""
    found = hints.list_problems(denied)
    superuser_required = {problem.role for problem in found if problem.hint == hints.NO_PREREQUISITE}
    problems: dict[tuple[str | None, str], Finding] = {}
    for problem in found:
        if problem.hint == hints.NO_PREREQUISITE or problem.role not in superuser_required:
            problems.setdefault((problem.role, problem.message), problem)
    return list(problems.values())


def _check_attributes(change: CreateRole | AlterRole, state: Snapshot, authority: Authority) -> Iterator[DeniedChange]:
    """Yield the part of the change for each attribute that the admin login cannot change."""
    name = change.role.name
    admin = state.ref(state.server.current_user)
    before_16 = state.server.version < 16
    for attribute, value in change.attributes.items():
        keyword = attribute.upper()
        if attribute == "superuser" or (before_16 and attribute in _SUPERUSER_ONLY):
            message = f'only a superuser can change {keyword} of role "{name}"'
            hint = hints.NO_PREREQUISITE
        elif not before_16 and attribute in _HOLDER_ONLY and not authority.has_attribute(admin.oid, attribute):
            message = f'role "{admin.name}" cannot change {keyword} of role "{name}" without {keyword}'
            hint = hints.suggest_attribute(admin, attribute)
        else:
            continue
        yield DeniedChange(replace(change, attributes={attribute: value}), _report(change, message, hint))


def _check_role(change: RoleChange, state: Snapshot, authority: Authority) -> Iterator[Finding]:
    """Yield a problem for each missing privilege on the role itself."""
    name = change.role.name
    admin = state.ref(state.server.current_user)
    has_createrole = authority.has_attribute(admin.oid, "createrole")
    role = state.roles.get(change.role.oid)
    if role is None:
        # The creator of a role can make all other changes to it.
        if isinstance(change, CreateRole) and not has_createrole:
            message = f'role "{admin.name}" cannot create role "{name}" without CREATEROLE'
            yield _report(change, message, _suggest_createrole(state, authority))
        return

    before_16 = state.server.version < 16
    protected_by_replication = before_16 and role.replication and isinstance(change, (AlterRole, SetPassword))
    if role.oid == admin.oid and isinstance(change, (SetConfig, SetPassword)) and not protected_by_replication:
        return  # A role can change its own settings and password.
    if role.superuser or protected_by_replication:
        kind = "superuser" if role.superuser else "replication"
        yield _report(change, f'only a superuser can alter the {kind} role "{name}"', hints.NO_PREREQUISITE)
        return

    denied = f'role "{admin.name}" cannot alter role "{name}"'
    if not has_createrole:
        yield _report(change, f"{denied} without CREATEROLE", _suggest_createrole(state, authority))
    if not before_16 and not authority.has_admin_option(admin.oid, role.oid):
        hint = hints.suggest_admin_option(admin, role.ref, state.server.version, authority)
        yield _report(change, f"{denied} without ADMIN OPTION on it", hint)


def _suggest_createrole(state: Snapshot, authority: Authority) -> Remedy:
    """Return a hint that gives the admin login CREATEROLE, either as an attribute or through ``session_role``."""
    hint = hints.suggest_attribute(state.ref(state.server.current_user), "createrole")
    candidates = []
    for role in authority.find_settable(state.server.session_user):
        if authority.has_attribute(role, "createrole"):
            candidates.append(state.ref(role).name)
    if candidates:
        return hint.or_else(f"Set session_role: {min(candidates)}, which has it.")
    return hint.or_else("Connect as an admin login that has CREATEROLE.")


def _report(change: RoleChange, message: str, hint: Remedy) -> Finding:
    return hints.report_denied(change.role, f"role {change.role.name}", message, hint, change.source)
