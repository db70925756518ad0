# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""What REASSIGN OWNED, DROP OWNED and DROP ROLE do to the objects of a role."""

from __future__ import annotations

from collections.abc import Mapping, Sequence, Set
from dataclasses import dataclass, field, replace

from ...common.grouping import select
from ..changes import Change, DropOwned, DropRole, ReassignOwned, Revoke
from ..roles import RoleRef


@dataclass(frozen=True)
class RetiringRoles:
    """The roles that a plan drops, and what happens to their objects in the connected database, by OID.

    Attributes:
        roles: The roles that are dropped.
        new_owners: The target of REASSIGN OWNED for each role that has one.
        with_drop_owned: The roles for which DROP OWNED runs.
    """

    roles: Set[int] = frozenset()
    new_owners: Mapping[int, RoleRef] = field(default_factory=dict)
    with_drop_owned: Set[int] = frozenset()

    @classmethod
    def from_changes(cls, changes: Sequence[Change]) -> RetiringRoles:
        """Collect the retirements in a plan."""
        local_changes = [change for change in changes if change.database is None]
        return cls(
            roles=frozenset(change.role.oid for change in select(changes, DropRole)),
            new_owners={change.role.oid: change.new_owner for change in select(local_changes, ReassignOwned)},
            with_drop_owned=frozenset(change.role.oid for change in select(local_changes, DropOwned)),
        )

    @property
    def destroyed(self) -> Set[int]:
        """The roles whose objects are dropped, because DROP OWNED runs without REASSIGN OWNED."""
        return self.with_drop_owned - self.new_owners.keys()

    def get_final_owner(self, owner: int) -> int:
        """Return the role that owns the objects of ``owner`` after the plan."""
        if owner in self.new_owners:
            return self.new_owners[owner].oid
        return owner


def substitute_new_owner(change: Change, retiring: RetiringRoles) -> Change:
    """Return a revocation as it is planned after REASSIGN OWNED has given its objects a new owner."""
    new_owners = retiring.new_owners
    if not isinstance(change, Revoke) or change.target.owner.oid not in new_owners:
        return change

    previous = change.target.owner
    owner = new_owners[previous.oid]
    target = change.target._replace(owner=owner)
    if change.grantor == previous:
        return replace(change, target=target, grantor=owner)
    return replace(change, target=target)
