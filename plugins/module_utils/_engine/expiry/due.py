# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Find the recorded expiries that are due, and describe their revocation as a desired state."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Collection, Sequence
from dataclasses import replace
from datetime import datetime
from enum import IntEnum
from typing import Any, NamedTuple, Union

from ..common.findings import Finding, join_names
from ..common.grouping import group_by
from ..common.privileges import KINDS
from ..model.desired_state import DesiredState
from ..model.inheritance import TableName
from ..model.policy import ATTRIBUTE_DEFAULTS, DefaultPrivilegeEntry, DesiredRole, GrantEntry
from ..model.records import MEMBERSHIP, ROLE, Expiry, Records, Subject, TemporaryAccess
from ..model.roles import Role
from ..model.snapshot import Snapshot
from ..model.state_changes import CloseExpiry, CloseTemporaryAccess, StateChange
from ..planner.diff.temporary_access import resolve_temporary_memberships
from .holdings import Holdings

#: The source location that messages show for a recorded expiry.
SOURCE = "recorded expiry"

DueRecord = Union[Expiry, TemporaryAccess]


def find_due(records: Records, cutoff: datetime) -> list[DueRecord]:
    """Return the records to enforce or close at ``cutoff``.

    A record whose grant has yet to commit is not due: closing it would leave that grant without an expiry.
    """
    due: list[DueRecord] = []
    for access in records.open_temporary_access:
        is_due = access.until <= cutoff or access.restored or not access.grantors
        if is_due and not access.in_flight:
            due.append(access)
    for expiry in records.expiries:
        if expiry.until <= cutoff and not expiry.revoked and not expiry.in_flight:
            due.append(expiry)
    return due


def report_unknown(records: Records, cutoff: datetime) -> list[Finding]:
    """Return a problem if access has expired whose record this release does not understand."""
    roles = sorted(
        {each.subject.role for each in records.unknown_expiries if each.until <= cutoff and not each.revoked}
    )
    if not roles:
        return []
    message = f"expired access may remain, because a later release has recorded it for {join_names(roles)}"
    hint = "Install the same version of the collection in all jobs."
    return [Finding(message=message, hint=hint, code="state_store_unusable", roles=tuple(roles))]


def get_holder(record: DueRecord) -> str:
    """Return the name of the role that loses access."""
    if isinstance(record, TemporaryAccess):
        return record.member
    return record.subject.role


class _LockLevel(IntEnum):
    """The types of catalog row that a revocation locks, in the order in which they are revoked."""

    ROLE = 1
    MEMBERSHIP = 2
    OBJECT = 3


class _CatalogRow(NamedTuple):
    """The role, membership or object that a revocation must lock."""

    level: _LockLevel
    names: tuple[str, str]


def _get_catalog_row(record: DueRecord) -> _CatalogRow:
    if isinstance(record, TemporaryAccess):
        return _CatalogRow(_LockLevel.MEMBERSHIP, (record.member, record.group))
    subject = record.subject
    if subject.kind == ROLE:
        return _CatalogRow(_LockLevel.ROLE, (subject.role, ""))
    if subject.kind == MEMBERSHIP:
        return _CatalogRow(_LockLevel.MEMBERSHIP, (subject.role, subject.name))
    return _CatalogRow(_LockLevel.OBJECT, (subject.schema, subject.name))


def _halve(batch: Sequence[DueRecord], key: Callable[[DueRecord], Any]) -> list[list[DueRecord]]:
    """Return two halves of a batch that share no key, or an empty list if all records have the same key."""
    groups = group_by(batch, key)
    if len(groups) < 2:
        return []
    first: list[DueRecord] = []
    second: list[DueRecord] = []
    for position, group_key in enumerate(sorted(groups)):
        if position < len(groups) / 2:
            first += groups[group_key]
        else:
            second += groups[group_key]
    return [first, second]


def split_by_holder(batch: Sequence[DueRecord]) -> list[list[DueRecord]]:
    """Return two halves of a batch that share no role, or an empty list if the batch concerns only one."""
    return _halve(batch, get_holder)


def split_by_object(batch: Sequence[DueRecord]) -> list[list[DueRecord]]:
    """Return two halves of a batch that share no role, membership or object, or an empty list if it has only one."""
    return _halve(batch, _get_catalog_row)


def group_by_holders(records: Sequence[DueRecord]) -> list[list[DueRecord]]:
    """Return batches in which the same roles lose access on every object. Expired roles come first."""
    batches: dict[object, list[DueRecord]] = defaultdict(list)
    by_row = group_by(records, _get_catalog_row)
    for row in sorted(by_row):
        holders = frozenset(map(get_holder, by_row[row]))
        batches[row.level, holders] += by_row[row]
    return list(batches.values())


def make_revocation_policy(
    ids: Collection[str], snapshot: Snapshot, records: Records, holdings: Holdings | None = None
) -> DesiredState:
    """Return a desired state that revokes the access behind some records, and manages nothing else.

    Args:
        ids: The IDs of rows in ``entry_expiry`` and ``temporary_access``. Rows that are no longer open are ignored.
        snapshot: The cluster's roles and memberships.
        records: The contents of the store.
        holdings: The database's privileges, if any of the rows depends on them.
    """
    roles = {}
    memberships = set()
    privileges = []
    for record in records.expiries:
        if record.id not in ids or record.orphaned or record.revoked:
            continue
        subject = record.subject
        oid = snapshot.role_oid(subject.role)
        if subject.is_privilege:
            privileges.append(record)
        elif subject.kind == MEMBERSHIP:
            memberships.add((subject.name, subject.role))
        elif oid is not None:
            roles[subject.role] = _make_expired_role(snapshot.roles[oid])
    defaults: list[DefaultPrivilegeEntry] = []
    if holdings is not None:
        privileges, defaults = holdings.resolve(privileges, records.expiries, SOURCE)
    desired = DesiredState(
        roles=roles,
        member_of=dict.fromkeys(roles, SOURCE),
        expired_memberships=frozenset(memberships),
        grants=tuple(_make_revocation_entries(privileges)),
        default_privileges=tuple(defaults),
    )
    return resolve_temporary_memberships(desired, snapshot, records.open_temporary_access, ids)


def _make_expired_role(role: Role) -> DesiredRole:
    """Return an entry that removes a role's LOGIN and keeps its other attributes."""
    attributes = {name: getattr(role, name) for name in ATTRIBUTE_DEFAULTS}
    attributes["login"] = False
    return DesiredRole(role.name, SOURCE, attributes=attributes, expired=True, login_only=True)


def _make_revocation_entries(records: Sequence[Expiry]) -> list[GrantEntry]:
    """Return entries that revoke these privileges. Records that differ only by object within a schema share one."""
    labels: dict[tuple[Subject, frozenset[TableName]], set[str]] = defaultdict(set)
    for record in records:
        subject = record.subject
        if KINDS[subject.kind].in_schema:
            subject = subject._replace(name="")
        labels[subject, record.spared_children].add(record.subject.name)

    entries = []
    for (subject, spared_children), objects in labels.items():
        entry = GrantEntry(
            roles=(subject.role,),
            privileges=frozenset({subject.privilege}),
            kinds=(subject.kind,),
            schema=subject.schema or None,
            name=subject.name,
            source=SOURCE,
            present=False,
            columns=(subject.column,) if subject.column else (),
            expired=True,
            recorded_objects=frozenset(objects),
            spared_children=spared_children,
        )
        entries.append(entry)
    return entries


def assume_closed(records: Records, changes: Sequence[StateChange]) -> Records:
    """Return the records as they will be after the state changes of an expiry plan."""
    closed = set()
    for change in changes:
        if isinstance(change, (CloseExpiry, CloseTemporaryAccess)):
            closed.add(change.record.id)

    expiries = []
    for record in records.expiries:
        if record.id not in closed:
            expiries.append(record)
        elif record.subject.kind == ROLE:
            expiries.append(replace(record, revoked=True))
    temporary = tuple(record for record in records.temporary_access if record.id not in closed)
    return replace(records, expiries=tuple(expiries), temporary_access=temporary)
