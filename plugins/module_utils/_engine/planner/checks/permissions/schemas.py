# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Choose the role that creates a schema or changes its owner (schemacmds.c in PostgreSQL).

That takes CREATE on the database and the ability to SET ROLE to the new owner. If the admin login lacks something, the
old or new owner may be able to do it.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from ....common.problems import Problem
from ....model.changes import AlterSchemaOwner, Change, CreateSchema
from ....model.snapshot import RoleRef, Snapshot
from . import hints
from .authority import Authority


def authorize_schemas(
    changes: Sequence[Change], state: Snapshot, authority: Authority
) -> tuple[list[Change], list[Problem]]:
    """Return the changes with the roles that run them, and a problem for each that no available role can run.

    ``authority`` are those with the plan's memberships, but without its grants.
    """
    result: list[Change] = []
    problems: list[Problem] = []
    current_user = state.ref(state.server.current_user)
    for change in changes:
        if isinstance(change, (CreateSchema, AlterSchemaOwner)):
            owners = [change.before, change.owner] if isinstance(change, AlterSchemaOwner) else [change.owner]
            others = [owner for owner in owners if owner is not None and authority.can_become(owner.oid)]
            able = [role for role in (current_user, *others) if not _missing_rights(change, role, state, authority)]
            if not able:
                problems.append(_problem(change, state, authority))
            elif able[0] != current_user:
                change = replace(change, run_as=able[0])
        result.append(change)
    return result, problems


def _missing_rights(
    change: CreateSchema | AlterSchemaOwner, role: RoleRef, state: Snapshot, authority: Authority
) -> list[tuple[str, str]]:
    """Return what keeps a role from making the change itself, each with a hint."""
    missing: list[tuple[str, str]] = []
    database, owner = state.server.database, change.owner
    if not authority.can_create_schemas(role.oid):
        hint = hints.compose("GRANT CREATE ON DATABASE {} TO {}", database, role)
        missing.append((f"it lacks CREATE on database {database}", hint))
    if isinstance(change, AlterSchemaOwner) and not authority.has_privileges_of(role.oid, change.before.oid):
        hint = hints.membership(role, change.before, "inherit", state, authority)
        missing.append((f"it lacks the privileges of {change.before.name}, who owns it", hint))
    if owner is None:
        if role.oid != state.server.current_user:
            missing.append(("it would own the schema", ""))
    elif not authority.can_set_role(role.oid, owner.oid):
        missing.append((f"it cannot SET ROLE to {owner.name}", hints.membership(role, owner, "set", state, authority)))
    return missing


def _problem(change: CreateSchema | AlterSchemaOwner, state: Snapshot, authority: Authority) -> Problem:
    current_user = state.ref(state.server.current_user)
    reasons, remedies = zip(*_missing_rights(change, current_user, state, authority))
    what = f"create schema {change.name}"
    if isinstance(change, AlterSchemaOwner):
        what = f"make {change.owner.name} the owner of schema {change.name}"
    elif change.owner is not None and change.owner != current_user:
        what += f" for {change.owner.name}"
    return hints.problem(
        change.owner,
        f"schema {change.name}",
        f"{current_user.name} cannot {what}: {' and '.join(reasons)}",
        hints.SUPERUSER if hints.SUPERUSER in remedies else "; ".join(dict.fromkeys(remedies)),
        change.source,
    )
