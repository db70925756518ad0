# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Predict the objects and privileges that temporary groups will have after a plan.

They are read with the queries of a request, except for those that the plan changes, which come from its prediction.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import replace

from ...access.grants import Grants
from ...access.role_sets import IMMEDIATE
from ...catalog.temporary_access import read_holdings, read_trigger_functions
from ...common.display_names import quote_name
from ...common.driver import Connection
from ...common.grouping import select
from ...common.privileges import KINDS
from ...model.acl import Acl
from ...model.acl_lookup import list_shared_groups
from ...model.changes import (
    AlterOwner,
    AlterSchemaOwner,
    Change,
    CreateDatabase,
    CreateSchema,
    Grant,
    ReassignOwned,
    Revoke,
)
from ...model.not_read import NOT_READ
from ...model.object_id import ObjectId
from ...model.objects import ObjectGroup
from ...model.snapshot import Snapshot
from ...model.temporary_access import GroupHoldings, HeldPrivilege, classify_object


def predict_holdings(
    connection: Connection, roles: Collection[int], changes: Sequence[Change], before: Snapshot, after: Snapshot
) -> GroupHoldings:
    """Return the result that ``read_holdings`` will have once some changes are committed.

    Args:
        connection: A connection in the transaction in which the snapshots were read.
        roles: The OIDs of the roles in ``after``.
        changes: All uncommitted changes.
        before: A snapshot with the previous owners of the schemas that the changes transfer.
        after: The snapshot that the changes leave.
    """
    changed = _find_changed_objects(changes, roles)
    retired = [change.role.oid for change in select(changes, ReassignOwned)]
    holdings = read_holdings(connection, sorted(oid for oid in {*roles, *retired} if oid > 0), changed)
    if not changes:
        return holdings

    privileges = [held for held in holdings.privileges if held.name is not None]
    privileges += _list_predicted_privileges(connection, roles, changed, after)
    privileges.sort(key=lambda held: held.name or "")
    return replace(holdings, owned=_predict_owners(holdings.owned, changes, before), privileges=privileges)


def _find_changed_objects(changes: Sequence[Change], roles: Collection[int]) -> set[ObjectId]:
    """Return the objects on which the privileges of these roles change."""
    changed: set[ObjectId] = set()
    for change in changes:
        if isinstance(change, (Grant, Revoke)) and change.grantee.oid in roles and change.database is None:
            changed.update(change.target.list_ids())
        elif isinstance(change, AlterOwner) and change.before.oid in roles:
            changed.update(change.list_ids())
        elif isinstance(change, AlterSchemaOwner):
            changed.add(ObjectId.of("schema", change.oid))
    return changed


def _list_predicted_privileges(
    connection: Connection, roles: Collection[int], changed: Collection[ObjectId], state: Snapshot
) -> Iterator[HeldPrivilege]:
    """Yield the privileges of these roles on the ``changed`` objects and on all future objects."""

    def list_held(acl: Acl, kind: str, name: str | None) -> Iterator[HeldPrivilege]:
        for entry, grantable in acl.entries.items():
            if entry.grantee in roles:
                yield HeldPrivilege(entry.grantee, entry.privilege, grantable, kind, name)

    creators = _find_creators(state)
    for row in state.default_acls:
        if row.owner in creators:
            yield from list_held(row.acl, row.kind, None)

    functions = [oid for catalog, oid in changed if catalog == KINDS["function"].catalog]
    trigger_functions = read_trigger_functions(connection, functions)
    uninspected = () if state.uninspected is NOT_READ else state.uninspected.groups
    for group in (*list_shared_groups(state), *state.groups, *uninspected):
        if not changed or group.acl.grantees().keys().isdisjoint(roles):
            continue
        if group.kind == "large_object" and group.owner not in creators:
            continue
        for kind, name in _name_examples(group, changed, trigger_functions, state).items():
            yield from list_held(group.acl, kind, name)


def _name_examples(
    group: ObjectGroup, changed: Collection[ObjectId], trigger_functions: Collection[int], state: Snapshot
) -> dict[str, str]:
    """Return the name of the first ``changed`` object in a group, by ``HeldPrivilege.kind``."""
    schema = None if group.schema is None else state.schemas[group.schema].name
    labels: dict[str, str] = {}
    for item in group.members.objects():
        if ObjectId.of(group.kind, item.oid) in changed:
            is_trigger_function = group.kind == "function" and item.oid in trigger_functions
            kind = "trigger_function" if is_trigger_function else classify_object(group.kind, schema)
            labels[kind] = min(item.label, labels.get(kind, item.label))
    if schema is None:
        return labels
    return {kind: f"{quote_name(schema)}.{quote_name(label, group.kind)}" for kind, label in labels.items()}


def _find_creators(state: Snapshot) -> set[int]:
    """Return the roles with CREATE on any schema. A request ignores the large and future objects of all others."""
    grants = Grants(replace(state, groups=(), named=()))
    creators = 0
    for schema in grants.schemas.values():
        creators |= grants.find_granted(IMMEDIATE, schema, "CREATE")
    return {oid for oid, bit in grants.roles.bits.items() if bit & creators}


def _predict_owners(
    current: Mapping[tuple[int, str | None], int], changes: Sequence[Change], before: Snapshot
) -> dict[tuple[int, str | None], int]:
    """Return ``GroupHoldings.owned`` after the changes."""
    owned = Counter(current)
    for change in changes:
        if isinstance(change, (CreateDatabase, CreateSchema)) and change.owner is not None:
            owned[change.owner.oid, ""] += 1
        elif isinstance(change, AlterSchemaOwner):
            owned[before.schemas[change.oid].owner, ""] -= 1
            owned[change.owner.oid, ""] += 1
        elif isinstance(change, AlterOwner):
            count = len(list(change.list_ids()))
            owned[change.before.oid, ""] -= count
            owned[change.owner.oid, ""] += count

    retirements = {change.role.oid: change for change in select(changes, ReassignOwned) if change.database is None}
    for (owner, database), count in list(owned.items()):
        if owner in retirements:
            new_owner = retirements[owner].for_database(database or before.server.database).new_owner
            owned[new_owner.oid, database] += count
    return {key: count for key, count in owned.items() if count > 0}
