# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Find the retired roles, and what becomes of their possessions."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence, Set
from dataclasses import dataclass, field, replace
from typing import Callable

from ....common.grouping import select
from ....common.problems import Problem
from ....model.changes import Change, DropOwned, DropRole, ReassignOwned, RoleChange
from ....model.dependencies import find_destroyed_objects, group_by_role
from ....model.policy import Policy
from ....model.snapshot import ObjectGroup, RoleRef, Snapshot


@dataclass(frozen=True)
class RetiringRoles:
    """The roles that a plan drops, by OID, and what happens to their possessions in one database.

    ``new_owners``: the new owner of each role's objects. ``swept``: the roles for which DROP OWNED runs.
    """

    roles: Set[int] = frozenset()
    new_owners: Mapping[int, RoleRef] = field(default_factory=dict)
    with_drop_owned: Set[int] = frozenset()

    @classmethod
    def from_changes(cls, changes: Sequence[Change], database: str | None = None) -> RetiringRoles:
        """Find these roles in a plan. ``database``: None for the connected one."""
        here = [change for change in changes if change.database == database]
        return cls(
            frozenset(change.role.oid for change in select(changes, DropRole)),
            {change.role.oid: change.new_owner for change in select(here, ReassignOwned)},
            frozenset(change.role.oid for change in select(here, DropOwned)),
        )

    @property
    def destroyed(self) -> Set[int]:
        """The roles whose possessions are destroyed, because they have no heir."""
        return self.with_drop_owned - self.new_owners.keys()

    def owner(self, oid: int) -> int:
        """Return who owns after the plan what this role owns now."""
        return self.new_owners[oid].oid if oid in self.new_owners else oid


NO_RETIRING_ROLES = RetiringRoles()


def find_owners(
    groups: Iterable[ObjectGroup], state: Snapshot, leaving: RetiringRoles = NO_RETIRING_ROLES
) -> dict[str, set[int]]:
    """Return by schema who owns some of these objects after a plan, apart from those of extensions and ranges."""
    owners: dict[str, set[int]] = defaultdict(set)
    for group in groups:
        if group.schema is not None and not group.extension:
            owners[state.schemas[group.schema].name].add(leaving.owner(group.owner))
    return owners


def find_retired_roles(policy: Policy, state: Snapshot) -> Mapping[int, str]:
    """Return the OIDs of existing roles that the manifest wants to drop, each with the path that says so.

    This includes retired roles that cannot be dropped, such as the admin login, so that the run can refuse it.
    """
    found: dict[int, str] = {}
    for retirement in policy.retirements.values():
        oid = state.role_oid(retirement.name)
        if oid is not None:
            found[oid] = retirement.source
    return found


def exclude_other_databases(state: Snapshot) -> Snapshot:
    """Return the state without what roles have in other databases."""
    here = (None, state.server.database)
    kept = tuple(entry for entry in state.role_dependencies.dependencies if entry.database in here)
    return replace(state, role_dependencies=replace(state.role_dependencies, dependencies=kept))


def find_retirement_changes(policy: Policy, state: Snapshot) -> list[RoleChange]:
    """Return the changes that drop roles: reassign what they own, drop what is left, then drop the role.

    ``state`` has the roles that the plan creates, because they can be heirs.
    """
    changes: list[RoleChange] = []
    dependencies = group_by_role(
        entry for entry in state.role_dependencies.dependencies if entry.database == state.server.database
    )
    for oid, source in find_retired_roles(policy, state).items():
        role = state.ref(oid)
        retirement = policy.retirements[role.name]
        heir = None if retirement.new_owner is None else state.role_oid(retirement.new_owner)
        if heir is not None:
            changes.append(ReassignOwned(role, state.ref(heir), source))
        if retirement.drop_owned:
            destroyed = find_destroyed_objects(dependencies[oid], heir is not None)
            changes.append(DropOwned(role, source, state.role_dependencies.policies.get(oid, ()), *destroyed))
        terminate, everywhere = retirement.terminate_sessions, retirement.in_all_databases
        changes.append(DropRole(role, source, terminate_sessions=terminate, in_all_databases=everywhere))
    return changes


def exclude_dropped_objects(policy: Policy, state: Snapshot, leaving: RetiringRoles) -> tuple[Snapshot, list[Problem]]:
    """Return the state without the schemas, objects and default privileges that the plan destroys, and a problem for
    each declared schema among them.
    """
    if not leaving.with_drop_owned:
        return state, []
    destroyed = leaving.destroyed
    schemas = {}
    problems: list[Problem] = []
    for oid, schema in state.schemas.items():
        if schema.owner not in destroyed:
            schemas[oid] = schema
        elif schema.name in policy.schemas:
            schemas[oid] = schema  # one problem is enough, without another for each rule about it
            owner, path = state.ref(schema.owner).name, policy.schemas[schema.name].source
            message = f"drop_owned of the retired role {owner} would destroy the declared schema {schema.name}"
            hint = "Give the schema another owner, or the retirement reassign_owned_to."
            problems.append(
                Problem(
                    path=path,
                    role=owner,
                    object=f"schema {schema.name}",
                    message=message,
                    hint=hint,
                    code="drop_blocked",
                )
            )
    kept = {None, *schemas}
    state = replace(
        state,
        schemas=schemas,
        groups=tuple(group for group in state.groups if group.owner not in destroyed and group.schema in kept),
        named=tuple(group for group in state.named if group.owner not in destroyed),
        default_acls=tuple(
            row for row in state.default_acls if row.owner not in leaving.with_drop_owned and row.schema in kept
        ),
        _schema_names={},
    )
    return state, problems


def explain_missing(
    missing: Sequence[Problem], before: Callable[[], Sequence[Problem]], state: Snapshot, leaving: RetiringRoles
) -> list[Problem]:
    """Return the problems of missing objects, with another text if the plan itself destroys the object. ``before``:
    finds what is missing without that.
    """
    if not missing or not leaving.destroyed:
        return list(missing)
    known = {(problem.path, problem.message) for problem in before()}
    names = ", ".join(sorted(state.ref(oid).name for oid in leaving.destroyed))
    hint = "Give the retirement reassign_owned_to, or remove this rule."
    problems = []
    for problem in missing:
        if (problem.path, problem.message) not in known:
            message = f"after DROP OWNED BY {names}, {problem.message}"
            problem = replace(problem, message=message, hint=hint, code="drop_blocked")
        problems.append(problem)
    return problems
