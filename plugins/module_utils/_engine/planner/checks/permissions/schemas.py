# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Choose the role that creates a schema or changes its owner (schemacmds.c in PostgreSQL).

Both require CREATE on the database and the ability to SET ROLE to the new owner. If the admin login does not meet these
requirements, the statement may still succeed as the old or the new owner.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from typing import NamedTuple

from ....common.problems import Problem
from ....model.changes import AlterSchemaOwner, Change, CreateSchema
from ....model.snapshot import RoleRef, Snapshot
from . import hints
from .authority import Authority


class Denial(NamedTuple):
    """A reason why a role cannot make a change, and the hint that removes it."""

    reason: str
    hint: str


def authorize_schemas(
    changes: Sequence[Change], state: Snapshot, authority: Authority
) -> tuple[list[Change], list[Problem]]:
    """Choose the role that runs each schema change. Other changes pass through unmodified.

    Args:
        changes: The planned changes.
        state: The snapshot with the plan's roles.
        authority: The authority with the plan's memberships, but without its grants.

    Returns:
        The changes with ``run_as`` set, and a problem for each change that no available role can make.
    """
    admin = state.ref(state.server.current_user)
    authorized: list[Change] = []
    problems: list[Problem] = []
    for change in changes:
        if isinstance(change, (CreateSchema, AlterSchemaOwner)):
            role = _select_role(change, state, authority)
            if role is None:
                problems.append(_report_denied(change, state, authority))
            elif role != admin:
                change = replace(change, run_as=role)
        authorized.append(change)
    return authorized, problems


def _select_role(change: CreateSchema | AlterSchemaOwner, state: Snapshot, authority: Authority) -> RoleRef | None:
    """Return the first role that can make the change: the admin login, the old owner or the new owner."""
    candidates = [state.ref(state.server.current_user)]
    if isinstance(change, AlterSchemaOwner) and authority.can_become(change.before.oid):
        candidates.append(change.before)
    if change.owner is not None and authority.can_become(change.owner.oid):
        candidates.append(change.owner)
    for role in candidates:
        if not _list_denials(change, role, state, authority):
            return role
    return None


def _list_denials(
    change: CreateSchema | AlterSchemaOwner, role: RoleRef, state: Snapshot, authority: Authority
) -> list[Denial]:
    denials = []
    if not authority.can_create_schemas(role.oid):
        database = state.server.database
        hint = hints.compose("GRANT CREATE ON DATABASE {} TO {}", database, role)
        denials.append(Denial(f'it lacks CREATE on database "{database}"', hint))
    if isinstance(change, AlterSchemaOwner) and not authority.has_privileges_of(role.oid, change.before.oid):
        hint = hints.suggest_membership(role, change.before, "inherit", state, authority)
        denials.append(Denial(f'it lacks the privileges of the current owner "{change.before.name}"', hint))
    if change.owner is not None and not authority.can_set_role(role.oid, change.owner.oid):
        hint = hints.suggest_membership(role, change.owner, "set", state, authority)
        denials.append(Denial(f'it cannot SET ROLE to "{change.owner.name}"', hint))
    return denials


def _report_denied(change: CreateSchema | AlterSchemaOwner, state: Snapshot, authority: Authority) -> Problem:
    admin = state.ref(state.server.current_user)
    action = f'create schema "{change.name}"'
    if isinstance(change, AlterSchemaOwner):
        action = f'make "{change.owner.name}" the owner of schema "{change.name}"'
    elif change.owner is not None and change.owner != admin:
        action += f' for "{change.owner.name}"'

    message, hint = describe_denials(admin, action, _list_denials(change, admin, state, authority))
    return hints.report_denied(change.owner, f"schema {change.name}", message, hint, change.source)


def describe_denials(admin: RoleRef, action: str, denials: Sequence[Denial]) -> tuple[str, str]:
    """Return the message and the hint for an action that the admin login cannot perform."""
    reasons = " and ".join(denial.reason for denial in denials)
    remedies = dict.fromkeys(denial.hint for denial in denials)
    hint = "; ".join(remedies)
    # If no statement removes one of the reasons, the other statements are useless.
    other_logins = [remedy for remedy in remedies if remedy.startswith("Run as ")]
    if other_logins:
        hint = hints.RUN_AS_SUPERUSER if hints.RUN_AS_SUPERUSER in remedies else other_logins[0]
    return f'role "{admin.name}" cannot {action}: {reasons}', hint
