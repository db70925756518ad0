# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Find the objects that are closed to a role. An export declares them, and a run warns about undeclared ones."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence, Set

from ..common.privileges import PUBLIC_OID
from ..model.acl import Acl
from ..model.memberships import Memberships
from ..model.objects import Object, ObjectGroup
from ..model.snapshot import Snapshot
from .grants import list_predefined_privileges


class ClosedObjects:
    """Finds the objects for which ``state: absent`` would neither revoke anything nor fail a run.

    Such an entry covers a table's columns and children too, and fails if the role has the privilege from
    another source. A table therefore counts only if the role can use no part of it, and it has no parent or child.
    """

    def __init__(self, state: Snapshot) -> None:
        self._state = state
        self._memberships = Memberships(state)
        self._predefined = set(list_predefined_privileges(state))
        self._parents = {family.parent.oid for family in state.inheritance.families}
        self._column_acls: dict[int, list[Acl]] = defaultdict(list)
        for group in state.groups:
            if group.column is not None:
                for item in group.members.objects():
                    self._column_acls[item.oid].append(group.acl)

    def can_migrate(self, role: int, creator: int) -> bool:
        """Return whether a role can alter a creator's tables, and so may have run a migration in its place."""
        is_superuser = role in self._state.roles and self._state.roles[role].superuser
        memberships = self._memberships
        return is_superuser or creator in memberships.find_inherited(role) or creator in memberships.find_settable(role)

    def find(
        self, group: ObjectGroup, expected: Mapping[int, Set[str]], objects: Sequence[Object] | None = None
    ) -> Iterator[tuple[int, frozenset[str], Sequence[Object]]]:
        """Yield a grantee, some of its expected privileges, and the objects on which it lacks exactly those.

        Args:
            group: Objects in a schema. They are decoded only if a privilege is lacking.
            expected: The privileges to look for, by grantee.
            objects: The objects to consider, by default the whole group.
        """
        roles = self._state.roles
        lacking = {}
        for grantee, privileges in expected.items():
            _inherited, reached = self._memberships.find_reached(grantee)
            if group.owner in reached or any(oid in roles and roles[oid].superuser for oid in reached):
                continue
            unheld = {
                name for name in privileges if all((oid, group.kind, name) not in self._predefined for oid in reached)
            }
            if remaining := self._subtract_held(unheld, grantee, [group.acl]):
                lacking[grantee] = remaining
        if not lacking or group.schema is None:
            return

        candidates = objects or group.members.objects()
        if group.kind == "table":
            children = self._state.inheritance.index_parents(self._state.schemas[group.schema].name)
            candidates = [item for item in candidates if item.name not in children and item.oid not in self._parents]
        # A function can have the OID of a table, but none of the privileges that its columns have.
        with_columns = [item for item in candidates if item.oid in self._column_acls]
        plain = [item for item in candidates if item.oid not in self._column_acls]
        for grantee, privileges in lacking.items():
            if plain:
                yield grantee, privileges, plain
            for item in with_columns:
                if remaining := self._subtract_held(privileges, grantee, self._column_acls[item.oid]):
                    yield grantee, remaining, [item]

    def _subtract_held(self, privileges: Set[str], grantee: int, acls: Sequence[Acl]) -> frozenset[str]:
        """Return the privileges that these ACLs grant neither to a role, nor to its groups or PUBLIC."""
        sources = (PUBLIC_OID, *self._memberships.find_reached(grantee)[1])
        return frozenset(privileges).difference(*(acl.of(source) for acl in acls for source in sources))
