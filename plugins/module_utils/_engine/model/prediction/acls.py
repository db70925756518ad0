# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Predict the ACLs that a plan will leave."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from functools import cached_property
from typing import NamedTuple, Optional, Union

from ...common.grouping import select
from ...common.privileges import KINDS, SHARED_KINDS
from .. import acl
from ..acl import Acl, Entry, MutableEntries, grant, revoke
from ..acl_lookup import list_shared_groups
from ..changes import (
    AddMember,
    AlterOwner,
    AlterSchemaOwner,
    Change,
    DefaultChange,
    Grant,
    GrantDefault,
    PrivilegeChange,
    RemoveMember,
    Revoke,
)
from ..memberships import Memberships
from ..object_id import ObjectId
from ..objects import Object, ObjectGroup
from ..snapshot import Snapshot
from .memberships import apply_membership_changes, sort_into_phases
from .retirements import RetiringRoles

#: The ACL entries of an object's columns by name, and of the object itself under the key None.
ObjectEntries = dict[Optional[str], MutableEntries]

#: A change that modifies the ACL of an object.
AclChange = Union[AlterSchemaOwner, AlterOwner, Grant, Revoke]


class EquivalentObjects(NamedTuple):
    """Objects that have the same owner, equal object and column ACLs, and the same planned changes.

    Attributes:
        group: The group of the first object, which supplies the type and owner.
        schema: The name of their schema, if any.
        acls: The ACLs of their columns by name, and of the objects themselves under the key None.
        changes: The changes that apply to each of them, in statement order.
        objects: The objects.
    """

    group: ObjectGroup
    schema: str | None
    acls: Mapping[str | None, Acl]
    changes: Sequence[AclChange]
    objects: list[Object]


def order_as_statements(changes: Sequence[Change]) -> list[AclChange]:
    """Return the ACL changes in statement order, without the revokes that another statement covers."""
    grants = select(changes, Grant)
    revokes = [change for change in select(changes, Revoke) if not change.covered]
    # Columns precede their tables, and dependent privileges precede those of their grantors.
    revokes.sort(key=lambda change: (not change.target.columns, -change.depth))

    ordered: list[AclChange] = []
    ordered += select(changes, AlterSchemaOwner)
    ordered += select(changes, AlterOwner)
    ordered += [grant for grant in grants if not grant.late]
    ordered += revokes
    ordered += [grant for grant in grants if grant.late]
    return ordered


def affects_connected_database(change: AclChange) -> bool:
    """Return whether a change applies to an object in the connected database, or to a shared object."""
    if isinstance(change, (AlterSchemaOwner, AlterOwner)):
        return True
    return change.database is None or change.target.kind in SHARED_KINDS


def group_equivalent_objects(
    state: Snapshot,
    changes: Sequence[AclChange],
    *,
    groups: Sequence[ObjectGroup] | None = None,
    unchanged: bool = False,
) -> Iterable[EquivalentObjects]:
    """Group objects by their ACLs and changes, so that each combination has to be projected only once.

    Args:
        state: The snapshot before the changes.
        changes: The changes, in statement order.
        groups: The objects to group. None selects all that the snapshot has.
        unchanged: Also return the objects to which no change applies.
    """
    positions = _index_changes(changes)
    if groups is None:
        groups = [*list_shared_groups(state), *state.groups]
    if not unchanged:
        changed_catalogs = {object_id.catalog for object_id in positions}
        groups = [group for group in groups if KINDS[group.kind].catalog in changed_catalogs]
    acls = _intern_acls(groups)
    column_acls = _index_column_acls(groups, acls)

    equivalents: dict[object, EquivalentObjects] = {}
    for group, group_acl in zip(groups, acls):
        if group.column is not None:
            continue
        schema = None if group.schema is None else state.schemas[group.schema].name
        group_key = (group.kind, schema, group.owner, group.extension, group.acl.explicit, id(group_acl))
        for item in group.members.objects():
            object_id = ObjectId.of(group.kind, item.oid)
            item_positions = tuple(positions.get(object_id, ()))
            if not item_positions and not unchanged:
                continue
            on_columns = column_acls.get(object_id, {})
            columns_key = frozenset((column, id(column_acl)) for column, column_acl in on_columns.items())
            key = (group_key, item_positions, columns_key)
            if key not in equivalents:
                item_changes = [changes[position] for position in item_positions]
                equivalents[key] = EquivalentObjects(group, schema, {None: group.acl, **on_columns}, item_changes, [])
            equivalents[key].objects.append(item)
    return equivalents.values()


def _index_changes(changes: Sequence[AclChange]) -> dict[ObjectId, list[int]]:
    """Return the positions of the changes that apply to each object."""
    positions: dict[ObjectId, list[int]] = defaultdict(list)
    for position, change in enumerate(changes):
        if isinstance(change, AlterSchemaOwner):
            positions[ObjectId.of("schema", change.oid)].append(position)
        elif isinstance(change, AlterOwner):
            for object_id in change.list_ids():
                positions[object_id].append(position)
        else:
            for object_id in change.target.list_ids():
                positions[object_id].append(position)
    return positions


def _intern_acls(groups: Iterable[ObjectGroup]) -> list[Acl]:
    """Return the ACL of each group, using one instance for equal ACLs so that they can be compared by identity."""
    instances: dict[object, Acl] = {}
    acls = []
    for group in groups:
        entries = frozenset(group.acl.entries.items())
        acls.append(instances.setdefault(entries, group.acl))
    return acls


def _index_column_acls(groups: Iterable[ObjectGroup], acls: Iterable[Acl]) -> dict[ObjectId, dict[str | None, Acl]]:
    column_acls: dict[ObjectId, dict[str | None, Acl]] = defaultdict(dict)
    for group, group_acl in zip(groups, acls):
        if group.column is not None:
            for object_id in group.list_ids():
                column_acls[object_id][group.column] = group_acl
    return column_acls


class AclProjector:
    """Applies a plan's statements to ACLs in the same way as PostgreSQL.

    Args:
        changes: All changes of the plan.
        state: A snapshot with the plan's roles, and with the memberships from before its other changes.
    """

    def __init__(self, changes: Sequence[Change], state: Snapshot) -> None:
        self._retiring = RetiringRoles.from_changes(changes)
        self._retired = self._retiring.roles | self._retiring.new_owners.keys()
        self._current_user = state.server.current_user
        self._superusers = {role.oid for role in state.roles.values() if role.superuser}
        self._changes = changes
        self._state = state

    @cached_property
    def _memberships(self) -> Memberships:
        phases = sort_into_phases(select(self._changes, AddMember), select(self._changes, RemoveMember))
        return Memberships(apply_membership_changes(self._state, phases.before_privileges))

    def involves_retired_role(self, group: ObjectGroup) -> bool:
        """Return whether a retirement changes a group's owner or ACL, even if no statement names its objects."""
        if not self._retired:
            return False
        if group.owner in self._retired:
            return True
        return any(entry.grantee in self._retired or entry.grantor in self._retired for entry in group.acl.entries)

    def project(self, objects: EquivalentObjects, changes: Iterable[AclChange]) -> tuple[int, ObjectEntries]:
        """Return the owner and the ACL entries of the objects after these changes and the plan's retirements.

        The changes must be in statement order.
        """
        owner = objects.group.owner
        by_column: ObjectEntries = {column: dict(current.entries) for column, current in objects.acls.items()}
        # Most ACLs have no grant option, and searching them for each grantee would take quadratic time.
        has_options = any(any(entries.values()) for entries in by_column.values())
        for change in changes:
            if isinstance(change, (AlterSchemaOwner, AlterOwner)):
                for column, entries in by_column.items():
                    by_column[column] = acl.change_owner(entries, owner, change.owner.oid)
                owner = change.owner.oid
            elif isinstance(change, Grant):
                has_options |= change.with_grant_option
                self._grant(by_column, owner, change, has_options)
            else:
                self._revoke(by_column, owner, change)

        new_owner = self._retiring.get_final_owner(owner)
        projected: ObjectEntries = {}
        for column, entries in by_column.items():
            reassigned = entries if new_owner == owner else acl.change_owner(entries, owner, new_owner)
            projected[column] = acl.drop_roles(reassigned, self._retiring.roles)
        return new_owner, projected

    def _grant(self, by_column: ObjectEntries, owner: int, change: Grant, has_options: bool) -> None:
        role = self._current_user if change.run_as is None else change.run_as.oid
        # A superuser's GRANT is recorded as the owner's.
        candidates = (owner,) if role in self._superusers else self._memberships.list_grantor_candidates(role)
        for column in change.target.columns or (None,):
            entries = by_column.setdefault(column, {})
            options = acl.find_grant_options(by_column[None]) | acl.find_grant_options(entries) if has_options else ()
            grantor = acl.select_best_grantor(role, candidates, change.privileges, options, owner)
            for entry in list_entries(change, grantor):
                acl.grant(entries, entry, change.with_grant_option)

    def _revoke(self, by_column: ObjectEntries, owner: int, change: Revoke) -> None:
        # A REVOKE on a table also applies to all of its columns (ExecGrant_Relation in aclchk.c).
        columns: Iterable[str | None] = change.target.columns or by_column.keys()
        for column in columns:
            entries = by_column.get(column, {})
            for entry in list_entries(change):
                lost_option = acl.revoke(entries, entry, option_only=change.option_only)
                if lost_option and change.cascade:
                    acl.cascade(entries, entry.gives, owner, self._has_privileges_of)

    def _has_privileges_of(self, role: int, other: int) -> bool:
        return role in self._superusers or other in self._memberships.find_inherited(role)


def list_entries(change: PrivilegeChange | DefaultChange, grantor: int | None = None) -> list[Entry]:
    """Return the ACL entries that a change grants or revokes.

    Args:
        change: The change.
        grantor: Overrides the entries' grantor, which is otherwise that of a ``Revoke``, or the owner.
    """
    if grantor is None:
        grantor = _get_grantor(change)
    return [Entry(change.grantee.oid, privilege, grantor) for privilege in change.privileges]


def _get_grantor(change: PrivilegeChange | DefaultChange) -> int:
    if isinstance(change, Revoke):
        return change.grantor.oid
    if isinstance(change, Grant):
        return change.target.owner.oid
    return change.owner.oid


def apply_change(entries: MutableEntries, change: PrivilegeChange | DefaultChange) -> None:
    """Apply a change to ACL entries in place, without cascading to dependent privileges."""
    for entry in list_entries(change):
        if isinstance(change, (Grant, GrantDefault)):
            grant(entries, entry, change.with_grant_option)
        else:
            revoke(entries, entry, option_only=change.option_only)
