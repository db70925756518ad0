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

from ....common.findings import Finding
from ....common.remedies import (
    MissingPrivilege,
    Remedy,
)
from ....model.changes import AlterSchemaOwner, Change, CreateSchema
from ....model.roles import RoleRef
from ....model.snapshot import Snapshot
from . import hints
from .authority import Authority
from .run_as import Denial, assign_roles, describe_denials


def authorize_schemas(
    changes: Sequence[Change], state: Snapshot, authority: Authority
) -> tuple[list[Change], list[hints.DeniedChange]]:
    """Choose the role that runs each schema change. Other changes pass through unmodified.

    Args:
        changes: The planned changes.
        state: The snapshot with the plan's roles.
        authority: The authority with the plan's memberships, but without its grants.

    Returns:
        The changes with ``run_as`` set, and those that no available role can make.
    """
    kinds: tuple[type[CreateSchema | AlterSchemaOwner], ...] = (CreateSchema, AlterSchemaOwner)
    return assign_roles(changes, kinds, state, authority, _list_denials, _report_denied)


def _list_denials(
    change: CreateSchema | AlterSchemaOwner, role: RoleRef, state: Snapshot, authority: Authority
) -> list[Denial]:
    denials = []
    if not authority.can_create_schemas(role.oid):
        database = state.server.database
        hint = Remedy.of(MissingPrivilege("CREATE", "DATABASE", database, role.name))
        denials.append(Denial(f'it lacks CREATE on database "{database}"', hint))
    if isinstance(change, AlterSchemaOwner) and not authority.has_privileges_of(role.oid, change.before.oid):
        hint = hints.suggest_membership(role, change.before, "inherit", state, authority)
        denials.append(Denial(f'it lacks the privileges of the current owner "{change.before.name}"', hint))
    if change.owner is not None and not authority.can_set_role(role.oid, change.owner.oid):
        hint = hints.suggest_membership(role, change.owner, "set", state, authority)
        denials.append(Denial(f'it cannot SET ROLE to "{change.owner.name}"', hint))
    return denials


def _report_denied(change: CreateSchema | AlterSchemaOwner, admin: RoleRef, denials: Sequence[Denial]) -> Finding:
    action = f'create schema "{change.name}"'
    if isinstance(change, AlterSchemaOwner):
        action = f'make "{change.owner.name}" the owner of schema "{change.name}"'
    elif change.owner is not None and change.owner != admin:
        action += f' for "{change.owner.name}"'

    message, hint = describe_denials(admin, action, denials)
    return hints.report_denied(change.owner, f"schema {change.name}", message, hint, change.source)
