# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Find undeclared privileges of declared roles outside managed schemas. A run reports them, and never revokes them."""

from __future__ import annotations

from collections.abc import Collection, Iterator

from ....model.acl_lookup import list_shared_groups
from ....model.changes import Revoke, SkippedChange, Target
from ....model.policy import Policy
from ....model.snapshot import ObjectGroup, Snapshot, Uninspected
from ..filters import skip_unmanaged
from ..roles.attributes import find_declared_roles
from ..roles.retirements import RetiringRoles, find_owners
from ..scope import Scope
from .bound_entries import BoundEntries
from .defaults import BoundDefaults, bind_defaults, find_allowed
from .differences import compare_acl
from .objects import find_claims, split_by_entries


def find_unmanaged_privileges(
    policy: Policy, state: Snapshot, scope: Scope, rules: BoundEntries, leaving: RetiringRoles
) -> list[SkippedChange]:
    """Return the revokes for declared roles that a plan would have if all objects were managed.

    The list is empty if the state was read without ``uninspected``.
    """
    if state.uninspected is None:
        return []
    declared = find_declared_roles(policy, state)
    defaults = bind_defaults(policy, state)[0]
    owners = _find_object_owners(state, state.uninspected, leaving)
    skipped = []
    for group in (*list_shared_groups(state), *state.groups, *state.uninspected.groups):
        if group.owner in leaving.destroyed:
            continue
        grantees = declared.intersection(group.acl.grantees()) - {group.owner, leaving.owner(group.owner)}
        if group.kind == "schema":
            # As in a managed schema, the owners of its objects need no entry for the schema itself.
            grantees -= owners.get(group.members.objects()[0].name, set())
        if not grantees:
            continue
        for change in _compare_group(group, grantees, state, scope, rules, defaults):
            # DROP OWNED revokes the privileges that a retired role has granted.
            if change.grantor == change.target.owner or change.grantor.oid not in leaving.with_drop_owned:
                skipped.append(skip_unmanaged(change, state.server.database))
    return skipped


def _find_object_owners(state: Snapshot, uninspected: Uninspected, leaving: RetiringRoles) -> dict[str, set[int]]:
    """Return the roles that own an object in each schema, by the name of the schema."""
    owners = find_owners(state.groups, state, leaving)
    for schema, owner in uninspected.owners:
        if schema in state.schemas:
            owners.setdefault(state.schemas[schema].name, set()).add(owner)
    return owners


def _compare_group(
    group: ObjectGroup,
    grantees: Collection[int],
    state: Snapshot,
    scope: Scope,
    rules: BoundEntries,
    defaults: BoundDefaults,
) -> Iterator[Revoke]:
    """Yield a revoke for the privileges of these grantees that no entry mentions, on the group's unmanaged objects."""
    schema = None if group.schema is None else state.schemas[group.schema].name
    if schema in scope.schemas:
        return
    columns = () if group.column is None else (group.column,)
    allowed = [] if columns else find_allowed(defaults, group.owner, schema, group.kind)
    for objects, wanted, _named, exclusive in split_by_entries(group, schema, rules):
        if find_claims(group, schema, objects, scope) is not None:
            continue
        for found in compare_acl(group.owner, group.acl, wanted, managed=True, allowed=allowed):
            if found.grantor is None or found.explicit or found.grantee not in grantees:
                continue
            # The plan itself revokes exclusive privileges.
            privileges = found.privileges if found.option else found.privileges.difference(exclusive)
            if privileges:
                members = tuple(objects or group.members.objects())
                target = Target(group.kind, schema, members, state.ref(group.owner), columns)
                yield Revoke(target, state.ref(found.grantee), privileges, state.ref(found.grantor), found.option)
