# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Predict the expiries that the state store will hold after a plan, and the access that outlasts them."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Set
from dataclasses import replace
from datetime import datetime

from ...common.grouping import group_by
from ...common.privileges import PUBLIC, PUBLIC_OID
from ..acl import Acl
from ..objects import ObjectGroup, ObjectList
from ..records import MEMBERSHIP, ROLE, Expiry, Subject, find_earliest_expiries
from ..snapshot import Snapshot
from ..state_changes import SetExpiry

#: The OID of a grantee, and a privilege.
_Grant = tuple[int, str]


def predict_expiries(recorded: Iterable[Expiry], changes: Iterable[SetExpiry]) -> dict[Subject, datetime]:
    """Return each subject's expiry after the changes. It differs from the declared one if a mode skips a change."""
    expiries = find_earliest_expiries(recorded)
    for change in changes:
        if change.until is None:
            expiries.pop(change.subject, None)
        else:
            expiries[change.subject] = change.until
    return expiries


def remove_expired(state: Snapshot, subjects: Iterable[Subject]) -> Snapshot:
    """Return the snapshot without the logins, memberships and privileges in schemas and databases that expire."""
    roles, memberships = set(), set()
    # By kind, schema and column, and then by the object's label.
    grants: dict[tuple[str, str, str], dict[str, set[_Grant]]] = defaultdict(lambda: defaultdict(set))
    for subject in subjects:
        oid = PUBLIC_OID if subject.role == PUBLIC else state.role_oid(subject.role)
        if oid is None or subject.future:
            continue
        if subject.kind == ROLE:
            roles.add(oid)
        elif subject.kind == MEMBERSHIP:
            memberships.add((state.role_oid(subject.name), oid))
        else:
            grants[subject.kind, subject.schema, subject.column][subject.name].add((oid, subject.privilege))

    groups: list[ObjectGroup] = []
    for group in state.groups:
        schema = "" if group.schema is None else state.schemas[group.schema].name
        by_label = grants.get((group.kind, schema, group.column or ""))
        groups += _split_group(group, by_label) if by_label else [group]
    on_schemas, on_databases = grants["schema", "", ""], grants["database", "", ""]
    return replace(
        state.with_roles(replace(state.roles[oid], login=False) for oid in roles),
        memberships=tuple(
            row for row in state.memberships if row.member not in roles and (row.group, row.member) not in memberships
        ),
        groups=tuple(groups),
        schemas={oid: replace(row, acl=_revoke(row.acl, on_schemas[row.name])) for oid, row in state.schemas.items()},
        databases={
            oid: replace(row, acl=_revoke(row.acl, on_databases[row.name])) for oid, row in state.databases.items()
        },
    )


def _split_group(group: ObjectGroup, by_label: Mapping[str, Set[_Grant]]) -> Iterator[ObjectGroup]:
    alike = group_by(group.members.objects(), lambda item: frozenset(by_label.get(item.label, ())))
    for grants, objects in alike.items():
        yield replace(group, acl=_revoke(group.acl, grants), members=ObjectList.of(objects))


def _revoke(acl: Acl, grants: Set[_Grant]) -> Acl:
    if not grants:
        return acl
    return Acl(
        {entry: option for entry, option in acl.entries.items() if (entry.grantee, entry.privilege) not in grants}
    )
