# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Predict how a retirement that another database's plan has committed changes this database and its plan."""

from __future__ import annotations

from dataclasses import replace
from typing import TypeVar

from ...model.acl import Acl, change_owner, drop_roles
from ...model.changes import AlterSchemaOwner, Change, Grant, Revoke
from ...model.snapshot import Database, ObjectGroup, Schema, Snapshot
from ..diff.roles.retirements import RetiringRoles

_Owned = TypeVar("_Owned", Database, ObjectGroup, Schema)


def assume_retired(state: Snapshot, retiring: RetiringRoles) -> Snapshot:
    """Return the snapshot with the owners and ACLs that REASSIGN OWNED and DROP OWNED leave on its objects."""
    if not retiring.roles:
        return state

    def reassign(item: _Owned) -> _Owned:
        owner = retiring.get_final_owner(item.owner)
        entries = drop_roles(change_owner(item.acl.entries, item.owner, owner), retiring.roles)
        return replace(item, owner=owner, acl=Acl(entries, item.acl.explicit))

    return replace(
        state.with_schemas(map(reassign, state.schemas.values())),
        databases={oid: reassign(database) for oid, database in state.databases.items()},
        groups=tuple(map(reassign, state.groups)),
        named=tuple(map(reassign, state.named)),
    )


def substitute_new_owner(change: Change, retiring: RetiringRoles) -> Change:
    """Return a change as it is planned after REASSIGN OWNED has given its objects a new owner."""
    new_owners = retiring.new_owners
    if isinstance(change, AlterSchemaOwner):
        return replace(change, before=new_owners.get(change.before.oid, change.before))
    if not isinstance(change, (Grant, Revoke)) or change.target.owner.oid not in new_owners:
        return change

    previous = change.target.owner
    owner = new_owners[previous.oid]
    target = change.target._replace(owner=owner)
    if isinstance(change, Revoke) and change.grantor == previous:
        return replace(change, target=target, grantor=owner)
    return replace(change, target=target)
