# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Find the undeclared privileges of declared roles on unmanaged objects. A run reports them, but never revokes them."""

from __future__ import annotations

from collections.abc import Collection, Iterator

from ....model.acl_lookup import list_shared_groups
from ....model.changes import Revoke, SkippedChange
from ....model.desired_state import DesiredState
from ....model.not_read import NOT_READ
from ....model.objects import ObjectGroup, Uninspected
from ....model.prediction.retirements import RetiringRoles
from ....model.snapshot import Snapshot
from ..filters import is_in_part, skip_unmanaged
from ..roles.attributes import find_declared_roles
from ..roles.retirements import find_owners
from ..scope import Scope
from .bound_entries import NO_PRIVILEGES, BoundEntries, Grantees
from .declarations import Declarations
from .defaults import BoundDefaults, find_allowed
from .differences import compare_acl, sort_differences
from .objects import find_claims, get_schema_name, make_target


def find_unmanaged_privileges(
    policy: DesiredState,
    snapshot: Snapshot,
    scope: Scope,
    entries: BoundEntries,
    defaults: BoundDefaults,
    retiring: RetiringRoles,
) -> list[SkippedChange]:
    """Return the additional revocations from declared roles that the plan would contain if all objects were managed.

    The list is empty if the snapshot was read without ``uninspected``.
    """
    if snapshot.uninspected is NOT_READ:
        return []
    declared = find_declared_roles(policy, snapshot)
    owners = _find_object_owners(snapshot, snapshot.uninspected, retiring)
    declarations = Declarations(entries, snapshot.inheritance)
    skipped = []
    for group in (*list_shared_groups(snapshot), *snapshot.groups, *snapshot.uninspected.groups):
        if group.owner in retiring.destroyed:
            continue
        grantees = declared.intersection(group.acl.grantees())
        grantees -= {group.owner, retiring.get_final_owner(group.owner)}
        if group.kind == "schema":
            # As in a managed schema, the owners of its objects need no entry for the schema itself.
            grantees -= owners.get(group.members.objects()[0].name, set())
        if not grantees:
            continue
        for change in _compare_group(group, grantees, snapshot, scope, declarations, defaults):
            if not is_in_part(change, policy.part):
                continue
            # DROP OWNED revokes the privileges that a retired role has granted.
            if change.grantor == change.target.owner or change.grantor.oid not in retiring.with_drop_owned:
                skipped.append(skip_unmanaged(change, snapshot.server.database))
    return skipped


def _find_object_owners(snapshot: Snapshot, uninspected: Uninspected, retiring: RetiringRoles) -> dict[str, set[int]]:
    """Return the roles that own an object in each schema, by schema name."""
    owners = find_owners(snapshot.groups, snapshot, retiring)
    for schema, owner in uninspected.owners:
        if schema in snapshot.schemas:
            owners[snapshot.schemas[schema].name].add(owner)
    return owners


def _compare_group(
    group: ObjectGroup,
    grantees: Collection[int],
    snapshot: Snapshot,
    scope: Scope,
    declarations: Declarations,
    defaults: BoundDefaults,
) -> Iterator[Revoke]:
    """Yield the revocations of these grantees' undeclared privileges on the group's unmanaged objects."""
    schema = get_schema_name(group, snapshot)
    if schema in scope.schemas:
        return
    for subset in declarations.split(group, schema):
        if find_claims(group, schema, subset, scope) is not None:
            continue
        declared = subset.declared
        allowed: list[Grantees] = []
        if group.column is None:
            allowed = find_allowed(defaults, group.owner, schema, group.kind, declared.ancestry)
        differences = compare_acl(group.owner, group.acl, declared.grantees, managed=True, allowed=allowed)
        for difference in sort_differences(differences, snapshot):
            if difference.grantor is None or difference.explicit or difference.grantee not in grantees:
                continue
            privileges = difference.privileges
            if not difference.option:
                # The plan itself revokes exclusive and excepted privileges.
                reclaimed = declared.grantees.get(difference.grantee, NO_PRIVILEGES).reclaimed
                privileges = privileges.difference(declared.exclusive, reclaimed)
            if privileges:
                yield Revoke(
                    make_target(group, subset.objects, snapshot),
                    snapshot.ref(difference.grantee),
                    privileges,
                    grantor=snapshot.ref(difference.grantor),
                    option_only=difference.option,
                )
