# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Recognize the privileges that initdb or an extension's own script has granted, which are not differences."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Set
from dataclasses import replace

from ....common.grouping import group_by
from ....common.privileges import KINDS, PUBLIC_OID
from ....model.acl_lookup import AclLookup
from ....model.changes import Change, Plan, Revoke
from ....model.initial_privileges import InitialPrivilege
from ....model.not_read import require
from ....model.object_id import ObjectId
from ....model.objects import Object
from ....model.snapshot import Snapshot
from ..scope import Scope


def skips_extension_revokes(plan: Plan) -> bool:
    """Return whether ``omit_initial_privileges`` could change the plan."""
    return any(isinstance(item.change, Revoke) and item.change.target.extension for item in plan.skipped)


def omit_initial_privileges(plan: Plan, initial: Set[InitialPrivilege]) -> Plan:
    """Return the plan without the skipped revokes of privileges that ``pg_init_privs`` records for an extension."""
    skipped = []
    for item in plan.skipped:
        if isinstance(item.change, Revoke) and item.change.target.extension:
            skipped += [replace(item, change=part) for part in _subtract(item.change, initial)]
        else:
            skipped.append(item)
    return replace(plan, skipped=tuple(skipped))


def omit_built_in_privileges(changes: Iterable[Change], scope: Scope, snapshot: Snapshot) -> list[Change]:
    """Return the changes of a complete manifest without the revokes of undeclared privileges that are initial ones.

    An object of PostgreSQL or an extension that has no initial privileges on record began with its built-in ACL.
    """
    initial = require(snapshot.initial_privileges)
    recorded = {ObjectId(each.catalog, each.oid) for each in initial if each.column is None}
    acls = AclLookup(snapshot)
    remaining: list[Change] = []
    for change in changes:
        if not isinstance(change, Revoke) or change.explicit or change.exclusive:
            remaining.append(change)
            continue
        target = change.target
        if not (target.extension or target.containing_schema in scope.built_in):
            remaining.append(change)
            continue
        unrecorded = [item for item in target.objects if ObjectId.of(target.kind, item.oid) not in recorded]
        public = KINDS[target.kind].public
        built_in = {
            InitialPrivilege(KINDS[target.kind].catalog, item.oid, None, PUBLIC_OID, privilege)
            for item in unrecorded
            for privilege in public
        }
        for part in _subtract(change, initial):
            remaining += _subtract(part, built_in)
        if not change.option_only:
            remaining += _revoke_later_options(change, initial, acls)
    return remaining


def _revoke_later_options(change: Revoke, initial: Set[InitialPrivilege], acls: AclLookup) -> Iterator[Revoke]:
    """Yield the revokes of the grant options that have been added to the initial privileges among those of a revoke."""
    target = change.target
    (column,) = target.columns or (None,)

    def find_options(item: Object) -> frozenset[str]:
        held = acls.of(target.kind, item.oid, column).of(change.grantee.oid)
        return frozenset(
            privilege
            for privilege in change.privileges
            if InitialPrivilege(KINDS[target.kind].catalog, item.oid, column, change.grantee.oid, privilege) in initial
            and held.get(privilege, {}).get(change.grantor.oid)
        )

    for privileges, objects in group_by(target.objects, find_options).items():
        narrowed = target._replace(objects=tuple(objects))
        yield from _subtract(replace(change, target=narrowed, privileges=privileges, option_only=True), initial)


def _subtract(change: Revoke, initial: Set[InitialPrivilege]) -> Iterator[Revoke]:
    target = change.target
    catalog = KINDS[target.kind].catalog

    def find_granted_later(item: Object) -> frozenset[str]:
        return frozenset(
            privilege
            for privilege in change.privileges
            for column in target.columns or (None,)
            if InitialPrivilege(catalog, item.oid, column, change.grantee.oid, privilege, change.option_only)
            not in initial
        )

    for privileges, objects in group_by(target.objects, find_granted_later).items():
        if privileges:
            yield replace(change, target=target._replace(objects=tuple(objects)), privileges=privileges)
