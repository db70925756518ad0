# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Select the changes in access that a plan's digest covers, so that an approval survives new tables and partitions."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from ...access.changes import AccessChange
from ...access.effective import EffectiveAccess
from ...access.role_sets import AFTER_SET_ROLE, IMMEDIATE, PUBLIC_BIT, RoleSet
from ...common.grouping import group_by
from ...common.privileges import COVERS, is_system_schema


def omit_routine_objects(
    changes: Sequence[AccessChange], before: EffectiveAccess, after: EffectiveAccess
) -> Iterator[AccessChange]:
    """Omit what a dropped role loses, and what a role also gains or loses on future objects of that type and schema.

    The reviewer has accepted both for objects that do not exist yet. Omit nothing else: without the names of objects,
    a plan that adds a member to a group would remain approved after another plan has given that group more tables.
    """
    future = group_by((each for each in changes if each.creator), lambda each: _make_key(each, each.key.schema))
    for change in changes:
        if change.transferred:
            # Code in these objects will run as the new owner, even if it inherits them today and so gains nothing.
            yield change
            continue
        roles = change.roles & (after.roles.all | PUBLIC_BIT)
        schema = change.key.schema
        if change.creator or not schema or is_system_schema(schema):
            if roles:
                yield change._replace(roles=roles)
            continue

        defaults = [*future.get(_make_key(change, schema), ()), *future.get(_make_key(change, None), ())]
        if defaults and not change.lost:
            # Any login can set default privileges for itself, and these say nothing about another owner's objects.
            owners = after.roles.find_users(change.owner).after_set_role | after.roles.superusers[IMMEDIATE]
            defaults = [
                each for each in defaults if owners & after.roles.bits[after.state.role_oid(str(each.creator)) or 0]
            ]
        for privilege in change.privileges:
            remaining = roles & ~_find_changed_everywhere(change, privilege, before, after)
            for default in defaults:
                if privilege in default.privileges:
                    remaining &= ~default.roles
            if remaining:
                yield change._replace(roles=remaining, privileges=(privilege,))


def _make_key(change: AccessChange, schema: str | None) -> tuple[object, ...]:
    kind = "table" if change.key.kind in COVERS["table"] else change.key.kind
    return change.lost, change.qualifier, change.grant_option, kind, schema


def _find_changed_everywhere(
    change: AccessChange, privilege: str, before: EffectiveAccess, after: EffectiveAccess
) -> RoleSet:
    """Return the roles that gain or lose the privilege on all objects, through a role such as pg_read_all_data."""
    if change.grant_option or change.qualifier not in (IMMEDIATE, AFTER_SET_ROLE):
        return 0
    old, new = (side.find_predefined_users(change.qualifier, change.key.kind, privilege) for side in (before, after))
    return old & ~new if change.lost else new & ~old
