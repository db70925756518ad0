# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Plan the retirement of roles, and determine what happens to the objects that they own."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace

from ....common.findings import Finding, join_names
from ....common.grouping import select
from ....model.changes import Change, DropOwned, DropRole, ReassignOwned, RoleChange
from ....model.dependencies import Dependency, find_destroyed_objects, group_by_role
from ....model.objects import ObjectGroup, Schema
from ....model.policy import DesiredRetirement, Policy
from ....model.prediction.retirements import RetiringRoles
from ....model.roles import RoleRef
from ....model.snapshot import Snapshot

NO_RETIRING_ROLES = RetiringRoles()


def find_owners(
    groups: Iterable[ObjectGroup], snapshot: Snapshot, retiring: RetiringRoles = NO_RETIRING_ROLES
) -> dict[str, set[int]]:
    """Return the roles that own these objects after the plan, by schema name. Extension members do not count.

    The result is a ``defaultdict``, so any schema can be looked up.
    """
    owners: dict[str, set[int]] = defaultdict(set)
    for group in groups:
        if group.schema is not None and not group.extension:
            owners[snapshot.schemas[group.schema].name].add(retiring.get_final_owner(group.owner))
    return owners


def find_retired_roles(policy: Policy, snapshot: Snapshot) -> Mapping[int, str]:
    """Return the source location of each retirement whose role still exists, by the role's OID.

    This includes roles that cannot be dropped, such as the admin login, so that the checks can reject them.
    """
    sources: dict[int, str] = {}
    for retirement in policy.retirements.values():
        oid = snapshot.role_oid(retirement.name)
        if oid is not None:
            sources[oid] = retirement.source
    return sources


def find_retirement_changes(policy: Policy, snapshot: Snapshot) -> list[RoleChange]:
    """Return REASSIGN OWNED, DROP OWNED and DROP ROLE for each retired role, as its entry requires.

    Args:
        policy: The manifest.
        snapshot: Must include the roles that the plan creates, because they can be new owners.
    """
    all_dependencies = snapshot.role_dependencies.dependencies
    dependencies = group_by_role(entry for entry in all_dependencies if entry.database == snapshot.server.database)
    shared = group_by_role(entry for entry in all_dependencies if entry.database is None)
    changes: list[RoleChange] = []
    for oid, source in find_retired_roles(policy, snapshot).items():
        role = snapshot.ref(oid)
        retirement = policy.retirements[role.name]
        new_owner = _find_new_owner(retirement, snapshot.server.database, snapshot)
        if new_owner is not None:
            reassignment = ReassignOwned(role, new_owner, source, shared=_list_reassigned(shared[oid]))
            elsewhere = []
            for database in snapshot.other_databases:
                other = _find_new_owner(retirement, database, snapshot)
                if other is not None and other != new_owner:
                    elsewhere.append(replace(reassignment, new_owner=other, database=database))
            reassignment = replace(reassignment, elsewhere=tuple(elsewhere))
            changes.append(reassignment.with_objects([*dependencies[oid], *shared[oid]]))
        if retirement.drop_owned:
            policies = snapshot.role_dependencies.policies.get(oid, ())
            destroyed = find_destroyed_objects(dependencies[oid], new_owner is not None)
            changes.append(DropOwned(role, source, policies, *destroyed))
        drop = DropRole(
            role,
            source,
            terminate_sessions=retirement.terminate_sessions,
            in_all_databases=retirement.in_all_databases,
            security_labels=tuple(snapshot.roles[oid].security_labels.items()),
        )
        changes.append(drop)
    return changes


def _find_new_owner(retirement: DesiredRetirement, database: str, snapshot: Snapshot) -> RoleRef | None:
    """Return the new owner in a database. A name that does not exist is reported with the manifest's other roles."""
    name = retirement.new_owners.get(database, retirement.new_owner)
    oid = None if name is None else snapshot.role_oid(name)
    return None if oid is None else snapshot.ref(oid)


def check_new_owners_by_database(policy: Policy, snapshot: Snapshot, changes: Sequence[Change]) -> list[Finding]:
    """Return a problem for each of these retirements whose ``databases`` key could send objects to the wrong role."""
    existing = {database.name for database in snapshot.databases.values()}
    problems = []
    for change in select(changes, ReassignOwned):
        role = change.role.name
        named = policy.retirements[role].new_owners
        problem = Finding(path=f"{change.source}.databases", role=role)
        for name in sorted(named.keys() - existing):
            problems.append(replace(problem, message=f'database "{name}" does not exist', code="object_missing"))
        if named and change.shared:
            # The first REASSIGN OWNED would transfer them, in whichever database it happens to run.
            message = (
                f'role "{role}" cannot have a new owner for each database, because it owns {join_names(change.shared)}'
            )
            hint = "Change the owner of these objects first, or remove databases from the retirement."
            problems.append(replace(problem, message=message, hint=hint, code="drop_blocked"))
    return problems


def _list_reassigned(dependencies: Iterable[Dependency]) -> tuple[str, ...]:
    reassigned = [dependency for dependency in dependencies if dependency.is_reassigned]
    return tuple(sorted(label for dependency in reassigned for _address, label in dependency.describe()))


def exclude_dropped_objects(
    policy: Policy, snapshot: Snapshot, retiring: RetiringRoles
) -> tuple[Snapshot, list[Finding]]:
    """Remove the schemas, objects and default privileges that DROP OWNED drops from a snapshot.

    Returns:
        The reduced snapshot, and a problem for each declared schema that would be dropped.
    """
    if not retiring.with_drop_owned:
        return snapshot, []
    destroyed = retiring.destroyed
    schemas = {}
    problems = []
    for oid, schema in snapshot.schemas.items():
        if schema.owner not in destroyed:
            schemas[oid] = schema
        elif schema.name in policy.schemas:
            # The schema stays in the snapshot, or every entry that names it would cause another problem.
            schemas[oid] = schema
            problems.append(_report_dropped_schema(schema, policy, snapshot))

    remaining = {None, *schemas}
    groups = [group for group in snapshot.groups if group.owner not in destroyed and group.schema in remaining]
    named = [group for group in snapshot.named if group.owner not in destroyed]
    default_acls = []
    for row in snapshot.default_acls:
        if row.owner not in retiring.with_drop_owned and row.schema in remaining:
            default_acls.append(row)
    reduced = replace(
        snapshot,
        schemas=schemas,
        groups=tuple(groups),
        named=tuple(named),
        default_acls=tuple(default_acls),
        _schema_names={},
    )
    return reduced, problems


def _report_dropped_schema(schema: Schema, policy: Policy, snapshot: Snapshot) -> Finding:
    owner = snapshot.ref(schema.owner).name
    return Finding(
        path=policy.schemas[schema.name].source,
        role=owner,
        object=f"schema {schema.name}",
        message=f'retiring role "{owner}" would drop declared schema "{schema.name}"',
        hint="Declare another owner for the schema, or set reassign_owned_to on the retirement.",
        code="drop_blocked",
    )


def explain_missing(
    missing: Sequence[Finding], missing_anyway: Sequence[Finding], snapshot: Snapshot, retiring: RetiringRoles
) -> list[Finding]:
    """Return the problems about missing objects, reworded where the plan itself drops the object.

    Args:
        missing: The problems that were found without the objects that DROP OWNED drops.
        missing_anyway: The problems that were found with those objects.
        snapshot: Supplies the role names.
        retiring: The roles that the plan drops.
    """
    unrelated = {(problem.path, problem.message) for problem in missing_anyway}
    owners = ", ".join(sorted(snapshot.ref(oid).name for oid in retiring.destroyed))
    hint = "Set reassign_owned_to on the retirement, or remove this entry."
    problems = []
    for problem in missing:
        if (problem.path, problem.message) in unrelated:
            problems.append(problem)
        else:
            message = f"after DROP OWNED BY {owners}, {problem.message}"
            problems.append(replace(problem, message=message, hint=hint, code="drop_blocked"))
    return problems
