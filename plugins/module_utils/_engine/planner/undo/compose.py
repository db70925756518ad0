# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Compose the statements that undo a plan, and list what they cannot restore.

Roles and schemas are restored change by change. Privileges, default privileges and memberships are not, because
statements merge, cascade and reach columns: the modules ``undo_...`` work out which entries there are after the plan,
compare them with those that were found before it, and restore each in its grantor's name.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace

from ...common.grouping import group_by, select
from ...common.problems import Problem
from ...model.changes import BATCH, AlterSchemaOwner, Change, CreateRole, CreateSchema, Plan, RemoveMember
from ...model.quoting import compose
from ...model.snapshot import RoleRef, Snapshot
from ...model.statement import Section, Statement
from ..checks.permissions.authority import Authority
from ..checks.permissions.defaults import authorize_defaults
from ..checks.permissions.schemas import authorize_schemas
from ..diff.roles.retirements import Leaving
from ..sql.order import compose_statements, switch_roles
from .defaults import restore_defaults
from .memberships import restore_memberships
from .privileges import restore_privileges

#: The heading of the last block.
DROP_ROLES = "drop new roles"


@dataclass(frozen=True)
class Undo:
    """The statements that undo a plan, in blocks with a heading each, and a sentence for each thing that they cannot
    restore.
    """

    blocks: tuple[tuple[str, tuple[Statement, ...]], ...] = ()
    left: tuple[str, ...] = ()


def compose_undo(
    plan: Plan, before: Snapshot, after: Snapshot, authority: Authority | None, *, session_role: str | None = None
) -> Undo:
    """Return what undoes a plan.

    ``before``: the state that the plan was made for. ``after``: the same with the plan's roles and schemas. ``authority``:
    who can act as whom when the plan grants and revokes; None if it had no rights to check.
    """

    def statements(changes: Iterable[Change]) -> list[Statement]:
        # Without an inventory they name each object, and leave alone what others have created since.
        return compose_statements(changes, {}, before.server.version, session_role=session_role)

    authority = authority or Authority(after)
    # A role that the plan created is dropped with all that belongs to it.
    lasting = [change.describe_irreversible() for change in plan.changes if not change.created]
    reversible = []
    for change in plan.changes:
        if isinstance(change, RemoveMember) and change.temporary:
            # A script cannot record an expiry, so the membership would come back permanently.
            lasting.append(f"the temporary membership of {change.member.name} in {change.group.name} is not restored")
        elif change.database is None:
            reversible.append(change)
    plan = replace(plan, changes=tuple(reversible))
    first_members, last_members, notes = restore_memberships(plan, before, after)
    owners, refused = _restore_schema_owners(plan, after, authority)
    # Until its privileges are restored, a role can use a schema by those from before the plan and by those from after
    # it.
    authority = authority.after([], replace(after, schemas={**after.schemas, **before.schemas}, _schema_names={}))
    privileges, more_notes, problems = restore_privileges(plan, before, after, authority)
    defaults, more_problems, _left_out = authorize_defaults(restore_defaults(plan, before), after, authority)
    restored = [change.undo() for change in plan.changes if not change.created]
    created = [change.role.name for change in select(plan.changes, CreateRole)]
    blocks = (
        ("restore memberships", statements(first_members)),
        ("restore the owners of schemas", statements(owners)),
        *(("restore privileges", statements(stage)) for stage in privileges),
        ("restore default privileges", statements(defaults)),
        ("drop new schemas", list(switch_roles(_drop_schemas(plan, before, authority), session_role))),
        ("remove new memberships", statements(last_members)),
        ("restore roles", statements(change for change in restored if change is not None)),
        (DROP_ROLES, _drop("ROLE", created)),
    )
    dropped = Leaving.of(plan.changes).roles
    lasting += [
        f"schema {change.name} belonged to {change.before.name}, which is dropped"
        for change in select(plan.changes, AlterSchemaOwner)
        if change.before.oid in dropped
    ]
    lasting += [*notes, *more_notes]
    lasting += [f"this login cannot restore it: {problem.text}" for problem in (*refused, *problems, *more_problems)]
    lasting = list(dict.fromkeys(filter(None, lasting)))
    return Undo(tuple((title, tuple(found)) for title, found in blocks if found), tuple(lasting))


def _drop(keyword: str, names: Sequence[str]) -> list[Statement]:
    parts = [names[start : start + BATCH] for start in range(0, len(names), BATCH)]
    return [Statement.of(compose(f"DROP {keyword} {{}}", part)) for part in parts]


def _drop_schemas(plan: Plan, before: Snapshot, authority: Authority) -> list[Section]:
    """Drop the schemas that the plan created. If one is no longer empty, this fails, and with it the whole undo."""
    current_user = before.server.current_user

    def doer(change: CreateSchema) -> RoleRef | None:
        return (
            None
            if change.owner is None or authority.has_privileges_of(current_user, change.owner.oid)
            else change.owner
        )

    by_role = group_by(select(plan.changes, CreateSchema), doer)
    return [Section(role, _drop("SCHEMA", [change.name for change in same])) for role, same in by_role.items()]


def _restore_schema_owners(plan: Plan, after: Snapshot, authority: Authority) -> tuple[list[Change], list[Problem]]:
    leaving = Leaving.of(plan.changes)
    restored: list[Change] = []
    for change in reversed(select(plan.changes, AlterSchemaOwner)):
        if change.before.oid not in leaving.roles:
            owner = after.ref(leaving.owner(change.owner.oid))
            restored.append(replace(change, owner=change.before, before=owner, run_as=None))
    return authorize_schemas(restored, after, authority)
