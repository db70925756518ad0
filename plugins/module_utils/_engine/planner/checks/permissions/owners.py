# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Choose the role that changes the owners of objects (ATExecChangeOwner and AlterObjectOwner_internal in PostgreSQL).

Unless it is a superuser, that role needs the privileges of the current owner, the ability to SET ROLE to the new owner,
and USAGE on the schema. The new owner needs CREATE on the schema.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from ....common.findings import Finding
from ....common.remedies import (
    MissingPrivilege,
    Remedy,
)
from ....model.changes import AlterOwner, Change
from ....model.roles import RoleRef
from ....model.snapshot import Snapshot
from . import hints
from .authority import Authority
from .privileges import describe_target, list_type_schemas
from .run_as import Denial, assign_roles, describe_denials


def authorize_transfers(
    changes: Sequence[Change], state: Snapshot, authority: Authority
) -> tuple[list[Change], list[hints.DeniedChange]]:
    """Choose the role that runs each transfer of objects. Other changes pass through unmodified.

    Args:
        changes: The planned changes.
        state: The snapshot with the plan's roles.
        authority: The authority with the memberships, schema owners and schema privileges at the time of the transfers.

    Returns:
        The changes with ``run_as`` set, and those that no available role can make.
    """
    return assign_roles(changes, (AlterOwner,), state, authority, _list_denials, _report_denied)


def _list_denials(change: AlterOwner, role: RoleRef, state: Snapshot, authority: Authority) -> Iterator[Denial]:
    if authority.is_superuser(role.oid):
        return
    if not authority.has_privileges_of(role.oid, change.before.oid):
        hint = hints.suggest_membership(role, change.before, "inherit", state, authority)
        yield Denial(f'it lacks the privileges of the current owner "{change.before.name}"', hint)
    if not authority.can_set_role(role.oid, change.owner.oid):
        hint = hints.suggest_membership(role, change.owner, "set", state, authority)
        yield Denial(f'it cannot SET ROLE to "{change.owner.name}"', hint)
    if not authority.can_create_in_schema(change.owner.oid, change.schema):
        hint = Remedy.of(MissingPrivilege("CREATE", "SCHEMA", change.schema, change.owner.name))
        yield Denial(f'"{change.owner.name}" lacks CREATE on schema "{change.schema}"', hint)
    for schema in sorted(_find_named_schemas(change)):
        if authority.can_use_schema(role.oid, schema):
            continue
        hint = Remedy.of(MissingPrivilege("USAGE", "SCHEMA", schema, role.name))
        if authority.can_use_schema(change.owner.oid, schema):
            # Unlike a grant on a managed schema, the membership survives the plan.
            hint = hints.suggest_membership(role, change.owner, "inherit", state, authority)
        yield Denial(f'it lacks USAGE on schema "{schema}"', hint)


def _find_named_schemas(change: AlterOwner) -> set[str]:
    """Return the schemas of the objects, and of the argument types that the statements have to name."""
    schemas = {change.schema}
    for kind, item in change.list_objects():
        if kind == "operator" or item.overloaded:
            schemas.update(list_type_schemas(item.arguments or ""))
    return schemas


def _report_denied(change: AlterOwner, admin: RoleRef, denials: Sequence[Denial]) -> Finding:
    action = f'transfer the objects of "{change.before.name}" in schema "{change.schema}" to "{change.owner.name}"'
    message, hint = describe_denials(admin, action, denials)
    return hints.report_denied(change.owner, describe_target(change.targets[0]), message, hint, change.source)
