# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Plan what retirements with ``all_databases`` do in other databases, and find what would fail there.

Each of these databases is emptied of the retired roles and committed before the connected one changes.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence, Set
from dataclasses import replace

from ...common.privileges import SHARED_KINDS
from ...common.problems import Problem, escape_invisible
from ...model.changes import AddMember, Change, DropOwned, DropRole, Grant, ReassignOwned, RemoveMember, Revoke
from ...model.dependencies import RoleDependencies, find_destroyed_objects, group_by_role
from ...model.policy import Policy
from ...model.snapshot import RoleRef, Snapshot
from ..diff.roles.retirements import Leaving
from .drop_blockers import find_drop_blockers
from .new_owners import add_code
from .permissions.authority import Authority
from .permissions.retirements import check_retirement_permissions

#: Dependencies on these catalogs are checked with the connected database.
_SHARED = frozenset({"pg_database", "pg_tablespace", "pg_parameter_acl", "pg_auth_members"})


def find_databases_to_clean(
    policy: Policy, state: Snapshot, candidates: Mapping[int, str]
) -> Mapping[str, tuple[RoleRef, ...]]:
    """Return the other databases with dependencies on roles that are retired everywhere, with these roles.

    Databases that allow no connections are left out.
    """
    roles: dict[str, list[RoleRef]] = {}
    dependencies = group_by_role(state.role_dependencies.dependencies)
    for oid in candidates:
        ref = state.ref(oid)
        retirement = policy.retirements.get(ref.name)
        if retirement is not None and retirement.in_all_databases:
            names = {dependency.database for dependency in dependencies[oid] if dependency.database is not None}
            for name in names - {state.server.database} - state.role_dependencies.closed_databases:
                roles.setdefault(name, []).append(ref)
    return {name: tuple(refs) for name, refs in sorted(roles.items())}


def exclude_shared_objects(belongings: RoleDependencies, database: str) -> RoleDependencies:
    """Return what was read in a database without what all databases share."""
    return replace(
        belongings,
        dependencies=tuple(entry for entry in belongings.dependencies if entry.database == database),
        acls=tuple(group for group in belongings.acls if group.catalog not in _SHARED),
        sessions={},
        first_sessions={},
        closed_databases=frozenset(),
    )


def plan_database_cleanup(database: str, other: Snapshot, changes: Sequence[Change]) -> list[Change]:
    """Return the changes that empty another database as the plan empties the connected one."""
    reassigned: list[Change] = []
    dropped: list[Change] = []
    dependencies = group_by_role(other.role_dependencies.dependencies)
    heirs = Leaving.of(changes).heirs
    for change in changes:
        if isinstance(change, ReassignOwned) and change.database is None:
            if any(dependency.is_reassigned for dependency in dependencies[change.role.oid]):
                reassigned.append(add_code(replace(change, database=database), other, changes))
        elif isinstance(change, DropOwned) and change.database is None:
            role = change.role
            if dependencies[role.oid]:
                destroyed = find_destroyed_objects(dependencies[role.oid], role.oid in heirs)
                policies = other.role_dependencies.policies.get(role.oid, ())
                dropped.append(DropOwned(role, change.source, policies, *destroyed, database=database))
    return [*reassigned, *dropped]


def add_other_databases(changes: Sequence[Change], state: Snapshot) -> tuple[Change, ...]:
    """Add the changes of other databases. ``state`` is as the plan will have made it.

    The first DROP OWNED of a role, in whichever database, also removes what the role has or granted on shared objects,
    and memberships that it granted (PostgreSQL 16). The plan's changes of these have to come first, so they move there.
    """
    added = [
        change
        for name, other in state.other_databases.items()
        for change in plan_database_cleanup(name, other, changes)
    ]
    emptying = [change for change in added if isinstance(change, (ReassignOwned, DropOwned))]
    if not emptying:
        return (*changes, *added)
    emptied = {change.role.oid for change in emptying}
    dropped = {change.role.oid for change in emptying if isinstance(change, DropOwned)}
    groups = {row.group for row in state.memberships if row.grantor in dropped and state.server.version >= 16}
    shared = [("database", database.owner, database.acl, [database.oid]) for database in state.databases.values()]
    for group in state.named:
        if group.kind in SHARED_KINDS:
            shared.append((group.kind, group.owner, group.acl, [item.oid for item in group.members.objects()]))
    objects = {
        (kind, oid)
        for kind, owner, acl, oids in shared
        if owner in emptied or any(dropped & {entry.grantee, entry.grantor} for entry in acl.entries)
        for oid in oids
    }
    moved = [
        replace(change, database=emptying[0].database)
        if isinstance(change, (AddMember, RemoveMember, Grant, Revoke)) and _comes_first(change, groups, objects)
        else change
        for change in changes
    ]
    return (*moved, *added)


def _comes_first(
    change: AddMember | RemoveMember | Grant | Revoke,
    groups: Set[int],
    objects: Set[tuple[str, int]],
) -> bool:
    """Return whether a change is about these groups or shared objects, and about no role that the plan creates."""
    if isinstance(change, RemoveMember):
        return change.group.oid in groups
    if isinstance(change, AddMember):
        return change.exists and change.group.oid in groups
    roles_exist = change.grantee.oid >= 0 and (change.run_as is None or change.run_as.oid > 0)
    return roles_exist and any((change.target.kind, item.oid) in objects for item in change.target.objects)


# ---- problems --------------------------------------------------------------------------------------------------------


def check_other_databases(
    changes: Sequence[Change], state: Snapshot, first: Snapshot, known: Sequence[Problem]
) -> list[Problem]:
    """Return everything that would fail in other databases, without problems that are ``known`` from the connected one.

    ``state`` is as the plan will have made it, ``first`` as it is: these databases come before the rest of the plan.
    """
    problems = []
    for name, reason in state.unreadable_databases.items():
        dependent = {
            dependency.role for dependency in state.role_dependencies.dependencies if dependency.database == name
        }
        roles = ", ".join(c.role.name for c in changes if isinstance(c, DropRole) and c.role.oid in dependent)
        database = f"database {escape_invisible(name)}"
        message = f"{database} has objects that depend on {roles}, and cannot be read: {reason}"
        hint = "Let this login connect to it, or run REASSIGN OWNED and DROP OWNED there yourself."
        problems.append(Problem(object=database, message=message, hint=hint, code="drop_blocked"))
    for change in changes:
        if isinstance(change, ReassignOwned) and change.database is not None and change.new_owner.oid < 0:
            heir, database, path = (
                change.new_owner.name,
                f"database {change.database}",
                f"{change.source}.reassign_owned_to",
            )
            message = f"{heir} does not exist yet, so it cannot take over what {change.role.name} owns in {database}"
            hint, code = "Create the role in a separate run first.", "object_missing"
            problems.append(Problem(path=path, role=heir, object=database, message=message, hint=hint, code=code))
    authority = Authority(first)
    for name, other in state.other_databases.items():
        dependent = {dependency.role for dependency in other.role_dependencies.dependencies}
        emptying = [
            replace(change, database=None)
            for change in changes
            if isinstance(change, (ReassignOwned, DropOwned)) and change.database == name
        ]
        drops = [change for change in changes if isinstance(change, DropRole) and change.role.oid in dependent]
        # The connected database's check covers memberships that a role granted.
        other = replace(other, roles=state.roles, memberships=())
        found = [
            *find_drop_blockers([*emptying, *drops], other),
            *check_retirement_permissions([*emptying, *drops], other, authority),
        ]
        # A problem about a role is the same in every database.
        problems += [
            _name_database(name, problem)
            for problem in found
            if problem not in known or not (problem.object or "").startswith("role ")
        ]
    return problems


def _name_database(name: str, problem: Problem) -> Problem:
    """Say in which database a problem is."""
    if problem.code == "dependent_privileges":
        # The manifest is about the connected database, so it cannot declare them.
        problem = replace(problem, hint=f"Let the owner grant them to {problem.role}, or revoke them first.")
    elif " ON " in (problem.hint or ""):
        problem = replace(problem, hint=f"In database {name}: {problem.hint}")
    return problem if name in problem.message else replace(problem, message=f"in database {name}, {problem.message}")
