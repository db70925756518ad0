# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Compose the statements that undo a plan, and list what they cannot restore.

Changes to roles and schemas are inverted one by one. That does not work for privileges, default privileges and
memberships, because their statements merge, cascade and affect columns. The other modules in this package therefore
predict the entries after the plan, compare them with the original ones, and restore each as its original grantor.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from types import MappingProxyType
from typing import NamedTuple

from ...common.findings import Finding
from ...common.grouping import group_by, select
from ...model.changes import (
    BATCH,
    AlterOwner,
    AlterSchemaOwner,
    Change,
    CreateRole,
    CreateSchema,
    GrantDefault,
    Plan,
    RemoveMember,
    RevokeDefault,
)
from ...model.effects import PropertyEffect
from ...model.prediction.retirements import RetiringRoles
from ...model.quoting import compose
from ...model.roles import RoleRef
from ...model.snapshot import Snapshot
from ...model.state_changes import SetStateReader
from ...model.statement import Section, Statement
from ..checks.permissions.authority import Authority
from ..checks.permissions.defaults import authorize_defaults
from ..checks.permissions.hints import DeniedChange, list_problems
from ..checks.permissions.owners import authorize_transfers
from ..checks.permissions.schemas import authorize_schemas
from ..sql.order import compose_statements, format_sql, switch_roles
from .defaults import restore_defaults
from .memberships import restore_memberships
from .privileges import restore_privileges

#: The heading of the last block.
DROP_ROLES = "drop new roles"


@dataclass(frozen=True)
class Undo:
    """The contents of an undo script.

    Attributes:
        blocks: The statements in execution order, in blocks with a heading each. Headings can repeat.
        limitations: One sentence for each effect of the plan that the statements do not fully reverse.
        denied: Why the admin login cannot reverse some of them. Their statements are omitted.
    """

    blocks: tuple[tuple[str, tuple[Statement, ...]], ...] = ()
    limitations: tuple[str, ...] = ()
    denied: tuple[Finding, ...] = ()


def compose_undo(
    plan: Plan,
    before: Snapshot,
    prepared: Snapshot,
    authority: Authority | None,
    *,
    session_role: str | None = None,
    new_owners: Mapping[str, str] = MappingProxyType({}),
) -> Undo:
    """Return the statements that undo a plan in the connected database.

    Args:
        plan: The plan to undo.
        before: The snapshot that the plan was made for.
        prepared: The same snapshot with the plan's roles and schemas.
        authority: The authority in effect for the plan's grants and revokes, or None if it has none.
        session_role: The role to return to after each SET ROLE, or None for the login itself.
        new_owners: The roles that will own a database that a later part of the plan creates, each with one of those.
    """

    def to_statements(changes: Iterable[Change]) -> list[Statement]:
        # Without an inventory, statements name each object, and so do not affect objects that were created since.
        return compose_statements(changes, {}, before.server.version, session_role=session_role)

    limitations = list(_describe_irreversible_changes(plan.changes))
    plan = replace(plan, changes=tuple(filter(_is_reversible, plan.changes)))
    limitations += _describe_dropped_owners(plan)

    authority = authority or Authority(prepared)
    memberships = restore_memberships(plan, before, prepared)
    schema_owners = _restore_owners(_invert_schema_owners(plan, prepared), authorize_schemas, prepared, authority)
    # From here on, schemas that existed before the plan have their original owners and privileges again.
    not_restored = {change.oid for change in select(schema_owners.kept, AlterSchemaOwner)}
    restored = [schema for schema in before.schemas.values() if schema.oid not in not_restored]
    authority = authority.with_changes([], prepared.with_schemas(restored))
    object_owners = _restore_owners(_invert_object_owners(plan), authorize_transfers, prepared, authority)
    privileges = restore_privileges(plan, before, prepared, authority, [*schema_owners.kept, *object_owners.kept])
    defaults = authorize_defaults(restore_defaults(plan, before), prepared, authority)
    default_problems = list_problems(defaults.denied)
    denied_owners = {problem.role for problem in default_problems}
    permitted_defaults = []
    for change in defaults.changes:
        if not (isinstance(change, (GrantDefault, RevokeDefault)) and change.owner.name in denied_owners):
            permitted_defaults.append(change)
    created_roles, kept_roles = _list_new_roles(plan, new_owners)
    inverses, invalid = _invert_changes(plan.changes)
    limitations += [*kept_roles, *invalid]

    blocks = [
        ("restore memberships", to_statements(memberships.first)),
        ("restore the owners of schemas", to_statements(schema_owners.changes)),
    ]
    # The previous owner of an object needs CREATE on its schema again.
    for stage in privileges.schema_grants:
        blocks.append(("restore privileges", to_statements(stage)))
    blocks.append(("restore the owners of objects", to_statements(object_owners.changes)))
    for stage in privileges.stages:
        blocks.append(("restore privileges", to_statements(stage)))
    blocks += [
        ("restore default privileges", to_statements(permitted_defaults)),
        ("drop new schemas", list(switch_roles(_drop_schemas(plan, before, authority), session_role))),
        ("remove new memberships", to_statements(memberships.last)),
        ("restore roles", to_statements(inverses)),
        (DROP_ROLES, _compose_drops("ROLE", created_roles)),
    ]

    limitations += memberships.limitations
    limitations += privileges.limitations
    denied = (*schema_owners.problems, *object_owners.problems, *privileges.problems, *default_problems)
    for problem in denied:
        limitations.append(f"the admin login cannot restore this: {replace(problem, hint=None).text}")
    nonempty_blocks = tuple((heading, tuple(statements)) for heading, statements in blocks if statements)
    return Undo(nonempty_blocks, tuple(dict.fromkeys(limitations)), denied)


def _is_reversible(change: Change) -> bool:
    if isinstance(change, RemoveMember) and change.temporary:
        return False  # A script cannot record an expiry, so the membership would become permanent.
    return change.database is None


def _describe_irreversible_changes(changes: Sequence[Change]) -> Iterator[str]:
    for change in changes:
        description = change.describe_irreversible()
        # Changes to a new role need no undo, because the role is dropped.
        if description and not change.created:
            yield description
    for removal in select(changes, RemoveMember):
        if removal.temporary:
            yield f"the temporary membership of {removal.member.name} in {removal.group.name} is not restored"


def _describe_dropped_owners(plan: Plan) -> Iterator[str]:
    dropped = RetiringRoles.from_changes(plan.changes).roles
    for change in select(plan.changes, AlterSchemaOwner):
        if change.before.oid in dropped:
            yield f"schema {change.name} belonged to {change.before.name}, which is dropped"
    for transfer in select(plan.changes, AlterOwner):
        if transfer.before.oid in dropped:
            yield f"objects in schema {transfer.schema} belonged to {transfer.before.name}, which is dropped"


def _list_new_roles(plan: Plan, new_owners: Mapping[str, str]) -> tuple[list[str], list[str]]:
    """Return the new roles to drop, and a limitation for each that would make the one DROP ROLE fail for all."""
    # A script changes neither the state store nor a database.
    readers = {change.role for change in select(plan.state_changes, SetStateReader) if change.granted}
    kept = "remains with its attributes and password"
    dropped = []
    limitations = []
    for name in (creation.role.name for creation in select(plan.changes, CreateRole)):
        if name in readers:
            limitations.append(f"role {name} {kept}, because it can read the state store")
        elif name in new_owners:
            limitations.append(f"role {name} {kept}, because it is to own the new database {new_owners[name]}")
        else:
            dropped.append(name)
    return dropped, limitations


def _invert_changes(changes: Iterable[Change]) -> tuple[list[Change], list[str]]:
    """Return the inverses of the changes to existing roles, and a limitation for each that SQL cannot express."""
    inverses = []
    limitations = []
    for change in changes:
        inverse = None if change.created else change.undo()
        if inverse is None:
            continue
        if format_sql(inverse):
            inverses.append(inverse)
            continue
        # A database with another encoding may have written the comment, setting or label.
        for effect in select(list(inverse.describe()), PropertyEffect):
            limitations.append(f"the previous {effect.label} of role {effect.role} is not valid UTF-8")
    return inverses, limitations


def _invert_schema_owners(plan: Plan, prepared: Snapshot) -> Iterator[tuple[Change, Change]]:
    retiring = RetiringRoles.from_changes(plan.changes)
    for change in reversed(select(plan.changes, AlterSchemaOwner)):
        if change.before.oid not in retiring.roles:
            current_owner = prepared.ref(retiring.get_final_owner(change.owner.oid))
            yield change, replace(change, owner=change.before, before=current_owner, run_as=None)


def _invert_object_owners(plan: Plan) -> Iterator[tuple[Change, Change]]:
    dropped = RetiringRoles.from_changes(plan.changes).roles
    for change in select(plan.changes, AlterOwner):
        if change.before.oid not in dropped:
            yield change, replace(change, owner=change.before, before=change.owner, run_as=None)


class _OwnerUndo(NamedTuple):
    """The changes that restore owners, the plan's changes that the admin login cannot reverse, and the reasons."""

    changes: list[Change]
    kept: list[Change]
    problems: list[Finding]


def _restore_owners(
    inversions: Iterable[tuple[Change, Change]],
    authorize: Callable[[Sequence[Change], Snapshot, Authority], tuple[list[Change], list[DeniedChange]]],
    prepared: Snapshot,
    authority: Authority,
) -> _OwnerUndo:
    undo = _OwnerUndo([], [], [])
    for change, inverse in inversions:
        authorized, denied = authorize([inverse], prepared, authority)
        if denied:
            undo.kept.append(change)
            undo.problems.extend(item.problem for item in denied)
        else:
            undo.changes.extend(authorized)
    return undo


def _drop_schemas(plan: Plan, before: Snapshot, authority: Authority) -> Iterator[Section]:
    """Drop the schemas that the plan created. If one of them is no longer empty, the whole undo script fails."""

    def select_role(change: CreateSchema) -> RoleRef | None:
        if change.owner is None or authority.has_privileges_of(before.server.current_user, change.owner.oid):
            return None
        return change.owner

    for role, changes in group_by(select(plan.changes, CreateSchema), select_role).items():
        yield Section(role, _compose_drops("SCHEMA", [change.name for change in changes]))


def _compose_drops(keyword: str, names: Sequence[str]) -> list[Statement]:
    statements = []
    for start in range(0, len(names), BATCH):
        statements.append(Statement.of(compose(f"DROP {keyword} {{}}", names[start : start + BATCH])))
    return statements
