# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Plan and check the REASSIGN OWNED and DROP OWNED statements that retirements need in other databases.

Each of these databases is changed in its own transaction, which commits before the connected database changes.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence, Set
from dataclasses import replace

from ...common.escaping import escape_invisible
from ...common.findings import Finding
from ...common.grouping import select
from ...common.privileges import SHARED_KINDS
from ...common.remedies import Remedy
from ...model.acl import Acl
from ...model.changes import (
    AddMember,
    Change,
    DropOwned,
    DropRole,
    Grant,
    ReassignOwned,
    RemoveMember,
    Revoke,
    TransientMembership,
)
from ...model.dependencies import RoleDependencies, find_destroyed_objects, group_by_role
from ...model.object_id import ObjectId
from ...model.policy import Policy
from ...model.prediction.retirements import RetiringRoles
from ...model.roles import RoleRef
from ...model.snapshot import Snapshot
from .drop_blockers import find_drop_blockers
from .permissions.authority import Authority
from .permissions.retirements import check_retirement_permissions

#: Dependencies in these catalogs are checked together with the connected database.
_SHARED_CATALOGS = frozenset({"pg_database", "pg_tablespace", "pg_parameter_acl", "pg_auth_members"})


def find_databases_to_clean(
    policy: Policy, state: Snapshot, candidates: Mapping[int, str]
) -> Mapping[str, tuple[RoleRef, ...]]:
    """Return the retired roles that need REASSIGN OWNED or DROP OWNED in each other database, by database name.

    Databases that do not allow connections are omitted.

    Args:
        policy: Supplies the retirements.
        state: The snapshot of the connected database, with the candidates' dependencies.
        candidates: The roles that the run may drop, keyed by OID.
    """
    excluded = {state.server.database} | state.role_dependencies.closed_databases
    dependencies = group_by_role(state.role_dependencies.dependencies)
    roles: dict[str, list[RoleRef]] = {}
    for oid in candidates:
        role = state.ref(oid)
        retirement = policy.retirements.get(role.name)
        if retirement is None or not retirement.in_all_databases:
            continue
        databases = {dependency.database for dependency in dependencies[oid]}
        for database in databases:
            if database is not None and database not in excluded:
                roles.setdefault(database, []).append(role)
    return {database: tuple(roles[database]) for database in sorted(roles)}


def exclude_shared_objects(dependencies: RoleDependencies, database: str) -> RoleDependencies:
    """Return the dependencies that were read in a database, without those that concern the whole cluster."""
    return replace(
        dependencies,
        dependencies=tuple(entry for entry in dependencies.dependencies if entry.database == database),
        acls=tuple(group for group in dependencies.acls if group.catalog not in _SHARED_CATALOGS),
        sessions={},
        first_sessions={},
        closed_databases=frozenset(),
    )


def plan_database_cleanup(database: str, other: Snapshot, changes: Sequence[Change]) -> list[Change]:
    """Return the counterparts of the plan's REASSIGN OWNED and DROP OWNED changes for another database.

    Args:
        database: The name of that database.
        other: Its snapshot.
        changes: All changes of the plan.
    """
    dependencies = group_by_role(other.role_dependencies.dependencies)
    cleanup: list[Change] = []
    for reassignment in select(changes, ReassignOwned):
        counterpart = reassignment.for_database(database).with_objects(dependencies[reassignment.role.oid])
        if reassignment.database is None and counterpart.owns_objects:
            cleanup.append(counterpart)

    new_owners = RetiringRoles.from_changes(changes).new_owners
    for drop in select(changes, DropOwned):
        role = drop.role
        if drop.database is None and dependencies[role.oid]:
            destroyed = find_destroyed_objects(dependencies[role.oid], role.oid in new_owners)
            policies = other.role_dependencies.policies.get(role.oid, ())
            cleanup.append(DropOwned(role, drop.source, policies, *destroyed, database=database))
    return cleanup


def add_other_databases(changes: Sequence[Change], state: Snapshot) -> tuple[Change, ...]:
    """Return the changes together with those for other databases. ``state`` includes the plan's roles.

    The first DROP OWNED for a role, in any database, also removes the privileges that it has or granted on shared
    objects and, in PostgreSQL 16 and later, the memberships that it granted. The plan's own changes to these must run
    before that, so they move to the first of the other databases.
    """
    cleanup: list[Change] = []
    for database, other in state.other_databases.items():
        cleanup += plan_database_cleanup(database, other, changes)
    if not cleanup:
        return tuple(changes)

    dropped = {change.role.oid for change in select(cleanup, DropOwned)}
    reassigned = {change.role.oid for change in select(cleanup, ReassignOwned)}
    groups: set[int] = set()
    if state.server.version >= 16:
        groups = {row.group for row in state.memberships if row.grantor in dropped}
    objects = _find_affected_shared_objects(state, dropped | reassigned, dropped)

    placed = []
    for change in changes:
        if isinstance(change, (AddMember, RemoveMember, Grant, Revoke)) and _must_run_first(change, groups, objects):
            change = replace(change, database=cleanup[0].database)
        placed.append(change)
    return (*placed, *cleanup)


def _find_affected_shared_objects(state: Snapshot, owners: Set[int], dropped: Set[int]) -> set[ObjectId]:
    """Return the shared objects that belong to ``owners`` or have ``dropped`` in their ACL."""

    def is_affected(owner: int, acl: Acl) -> bool:
        if owner in owners:
            return True
        return any(entry.grantee in dropped or entry.grantor in dropped for entry in acl.entries)

    objects = set()
    for database in state.databases.values():
        if is_affected(database.owner, database.acl):
            objects.add(ObjectId.of("database", database.oid))
    for group in state.named:
        if group.kind in SHARED_KINDS and is_affected(group.owner, group.acl):
            objects.update(group.list_ids())
    return objects


def _must_run_first(
    change: AddMember | RemoveMember | Grant | Revoke, groups: Set[int], objects: Set[ObjectId]
) -> bool:
    """Return whether a change affects these groups or shared objects, and involves no role that the plan creates."""
    if isinstance(change, RemoveMember):
        return change.group.oid in groups
    if isinstance(change, AddMember):
        return change.exists and change.group.oid in groups
    if change.grantee.oid < 0:
        return False
    if change.run_as is not None and change.run_as.oid <= 0:
        return False
    return not objects.isdisjoint(change.target.list_ids())


def check_other_databases(
    changes: Sequence[Change], state: Snapshot, before: Snapshot, known: Sequence[Finding]
) -> list[Finding]:
    """Return a problem for everything that would fail in other databases.

    Args:
        changes: All changes of the plan.
        state: The snapshot with the plan's roles.
        before: The snapshot before the plan. It determines the permissions, because other databases are changed first.
        known: The problems in the connected database. Those that concern only a role are not repeated.
    """
    problems = list(_check_unreadable_databases(changes, state))
    missing = list(_check_missing_new_owners(changes))
    problems += missing
    # No privilege can be granted to, or on, a role that does not exist.
    missing_roles = {problem.role for problem in missing}
    authority = Authority(before)
    for database, other in state.other_databases.items():
        local_changes = _localize_changes(changes, database, other)
        # The check of the connected database covers the memberships that a role granted.
        other = replace(other, roles=state.roles, memberships=())
        found = find_drop_blockers(local_changes, other)
        found += check_retirement_permissions(local_changes, other, authority)
        for problem in found:
            concerns_role = (problem.object or "").startswith("role ")
            if problem.role not in missing_roles and not (concerns_role and problem in known):
                problems.append(_mention_database(problem, database))
    return problems


def _check_unreadable_databases(changes: Sequence[Change], state: Snapshot) -> Iterator[Finding]:
    for database, reason in state.unreadable_databases.items():
        dependent_roles = set()
        for dependency in state.role_dependencies.dependencies:
            if dependency.database == database:
                dependent_roles.add(dependency.role)
        roles = ", ".join(f'"{drop.role.name}"' for drop in _select_drops(changes, dependent_roles))
        name = escape_invisible(database)
        hint = Remedy(advice="Allow the admin login to connect to it, or retire the role there by hand.")
        # libpq reports no SQLSTATE for a refused connection, but the server does not translate this keyword.
        if "CONNECT" in reason:
            login = state.server.reviewer or state.ref(state.server.session_user).name
            hint = Remedy.for_connect(database, login)
        yield Finding(
            object=f"database {name}",
            message=f'could not read database "{name}", which has objects that depend on {roles}: {reason}',
            hint=hint,
            code="drop_blocked",
        )


def _check_missing_new_owners(changes: Iterable[Change]) -> Iterator[Finding]:
    """Report new owners that the plan creates, which happens only after the other databases have been changed."""
    for change in select(changes, ReassignOwned):
        if change.database is not None and change.new_owner.oid < 0:
            message = (
                f'cannot reassign the objects of "{change.role.name}" in database "{change.database}" because role '
                f'"{change.new_owner.name}" does not exist yet'
            )
            yield Finding(
                path=f"{change.source}.reassign_owned_to",
                role=change.new_owner.name,
                object=f"database {change.database}",
                message=message,
                hint="Create the role in a separate run first.",
                code="object_missing",
            )


def _localize_changes(changes: Sequence[Change], database: str, other: Snapshot) -> list[Change]:
    """Return the retirement changes that concern another database, as if it were the connected one."""
    local: list[Change] = []
    for change in changes:
        if isinstance(change, (TransientMembership, ReassignOwned, DropOwned)) and change.database == database:
            local.append(replace(change, database=None))
    dependent_roles = {dependency.role for dependency in other.role_dependencies.dependencies}
    local += _select_drops(changes, dependent_roles)
    return local


def _select_drops(changes: Iterable[Change], roles: Set[int]) -> list[DropRole]:
    return [drop for drop in select(changes, DropRole) if drop.role.oid in roles]


def _mention_database(problem: Finding, database: str) -> Finding:
    """Return the problem with a message and hint that name the database."""
    if problem.code == "dependent_privileges":
        # The retirement comes before any other change to that database.
        hint = (
            f'As the owner, grant "{problem.role}" the privileges that it needs, and then revoke them as the retired'
            " role; or revoke the grant option in one run, and add the retirement in the next."
        )
        problem = replace(problem, hint=hint)
    return problem.in_database(database)
