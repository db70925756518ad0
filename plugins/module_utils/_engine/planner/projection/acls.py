# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Work out the ACLs after a plan. Undo scripts and explanations start from them."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from typing import Any, NamedTuple, Optional, Union

from ...common.grouping import select
from ...common.privileges import SHARED_KINDS
from ...model import acl
from ...model.acl import Acl, MutableEntries
from ...model.acl_lookup import list_shared_groups
from ...model.changes import AlterSchemaOwner, Change, Grant, Revoke
from ...model.snapshot import Object, ObjectGroup, Snapshot
from ..checks.permissions.authority import Authority
from ..diff.privileges.acl_changes import list_entries
from ..diff.roles.retirements import Leaving

#: An object's entries under None, and those of its columns by name.
ObjectEntries = dict[Optional[str], MutableEntries]

#: Changes that are about objects and their ACLs.
AclChange = Union[AlterSchemaOwner, Grant, Revoke]


class EquivalentObjects(NamedTuple):
    """Objects with the same owner and equal ACLs, on their columns too, and the changes that are about each of them."""

    group: ObjectGroup
    schema: str | None
    acls: Mapping[str | None, Acl]
    changes: Sequence[AclChange]
    objects: list[Object]


def order_as_statements(changes: Iterable[Change]) -> list[AclChange]:
    """Return the changes of ACLs in the order of their statements, without revokes that another statement does."""
    grants = select(changes, Grant)
    revokes = [change for change in changes if isinstance(change, Revoke) and not change.covered]
    # Columns before their tables, and what depends on a grantor before the grantor.
    revokes.sort(key=lambda change: (not change.target.columns, -change.depth))
    return [
        *(change for change in changes if isinstance(change, AlterSchemaOwner)),
        *(change for change in grants if not change.late),
        *revokes,
        *(change for change in grants if change.late),
    ]


def affects_connected_database(change: AclChange) -> bool:
    """Return whether a change is about the connected database or what all databases share."""
    return isinstance(change, AlterSchemaOwner) or change.database is None or change.target.kind in SHARED_KINDS


def group_equivalent_objects(
    state: Snapshot, changes: Sequence[AclChange], *, unchanged: bool = False
) -> Iterable[EquivalentObjects]:
    """Group the objects by their ACLs and by the changes that are about them, so that each group is looked at once.

    ``unchanged``: also return objects that no change is about.
    """
    numbers = _number_changes(changes)
    kinds = {kind for kind, _item in numbers}
    groups = [g for g in (*list_shared_groups(state), *state.groups) if unchanged or g.kind in kinds]
    one_of_equal: dict[object, Acl] = {}
    acls = {id(g): one_of_equal.setdefault(frozenset(g.acl.entries.items()), g.acl) for g in groups}
    columns: dict[tuple[str, Object], dict[str | None, Acl]] = defaultdict(dict)
    for group in groups:
        if group.column is not None:
            for item in group.members.objects():
                columns[group.kind, item][group.column] = acls[id(group)]
    alike: dict[Any, EquivalentObjects] = {}
    for group in groups:
        schema = None if group.schema is None else state.schemas[group.schema].name
        same = (group.kind, schema, group.owner, group.extension, group.acl.explicit, id(acls[id(group)]))
        for item in group.members.objects() if group.column is None else ():
            about = tuple(numbers.get((group.kind, item), ()))
            if about or unchanged:
                on_columns = columns.get((group.kind, item), {})
                key = (same, about, frozenset((column, id(one)) for column, one in on_columns.items()))
                if key not in alike:
                    found = {None: group.acl, **on_columns}
                    alike[key] = EquivalentObjects(group, schema, found, [changes[number] for number in about], [])
                alike[key].objects.append(item)
    return alike.values()


def _number_changes(changes: Sequence[AclChange]) -> dict[tuple[str, Object], list[int]]:
    """Return the positions of the changes that are about each object, by kind and object."""
    numbers: dict[tuple[str, Object], list[int]] = defaultdict(list)
    for number, change in enumerate(changes):
        if isinstance(change, AlterSchemaOwner):
            numbers["schema", Object(change.oid, change.name)].append(number)
        else:
            for item in change.target.objects:
                numbers[change.target.kind, item].append(number)
    return numbers


class AclProjector:
    """Applies a plan's statements to ACLs, as PostgreSQL does.

    ``after`` is the state with the plan's roles and schemas, ``authority`` who can act as whom when it grants.
    """

    def __init__(self, changes: Sequence[Change], after: Snapshot, authority: Authority) -> None:
        self._leaving = Leaving.of(changes)
        self._current_user = after.server.current_user
        self._authority = authority

    def is_affected(self, group: ObjectGroup) -> bool:
        """Return whether dropped roles change a group that no statement is about."""
        if not self._leaving.roles and not self._leaving.heirs:
            return False
        roles = {group.owner, *(oid for entry in group.acl.entries for oid in (entry.grantee, entry.grantor))}
        return not (self._leaving.roles | self._leaving.heirs.keys()).isdisjoint(roles)

    def of(self, alike: EquivalentObjects, changes: Iterable[AclChange]) -> tuple[int, ObjectEntries]:
        """Return the owner of the objects and their entries after these changes, and after roles are dropped.

        ``changes`` are in the order of their statements.
        """
        owner = alike.group.owner
        found: ObjectEntries = {column: dict(one.entries) for column, one in alike.acls.items()}
        for change in changes:
            if isinstance(change, AlterSchemaOwner):
                found = {None: acl.change_owner(found[None], owner, change.owner.oid)}
                owner = change.owner.oid
            elif isinstance(change, Grant):
                self._grant(found, owner, change)
            else:
                self._revoke(found, owner, change)
        heir, dropped = self._leaving.owner(owner), self._leaving.roles
        return heir, {
            column: acl.drop_roles(acl.change_owner(entries, owner, heir), dropped) for column, entries in found.items()
        }

    def _grant(self, found: ObjectEntries, owner: int, change: Grant) -> None:
        role = change.run_as.oid if change.run_as is not None else self._current_user
        inherited = (owner,) if self._authority.is_superuser(role) else self._authority.find_inherited(role)
        for column in change.target.columns or (None,):
            entries = found.setdefault(column, {})
            options = acl.find_grant_options(found[None]) | acl.find_grant_options(entries)
            grantor = acl.select_best_grantor(role, inherited, change.privileges, options, owner)
            for entry in list_entries(change, grantor):
                acl.grant(entries, entry, change.with_grant_option)

    def _revoke(self, found: ObjectEntries, owner: int, change: Revoke) -> None:
        # On a table it reaches the columns too (ExecGrant_Relation in aclchk.c).
        columns: Iterable[str | None] = change.target.columns or found
        for column in columns:
            entries = found.get(column, {})
            for entry in list_entries(change):
                lost_option = acl.revoke(entries, entry, option_only=change.option_only)
                if lost_option and change.cascade:
                    acl.cascade(entries, entry.gives, owner, self._authority.has_privileges_of)
