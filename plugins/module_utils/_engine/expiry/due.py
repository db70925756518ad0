# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Find the recorded expiries that are due, and describe their revocation as a policy."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Collection, Sequence
from dataclasses import replace
from datetime import datetime
from typing import Any, Union

from ..common.grouping import group_by
from ..common.privileges import KINDS
from ..model.desired_state import DesiredState
from ..model.policy import ATTRIBUTE_DEFAULTS, DesiredRole, GrantEntry
from ..model.records import MEMBERSHIP, ROLE, Expiry, Records, Subject, TemporaryAccess
from ..model.snapshot import Snapshot
from ..model.state_changes import CloseExpiry, CloseTemporaryAccess, StateChange
from ..planner.diff.temporary_access import apply_loans

#: Stands in messages where a manifest entry would.
SOURCE = "recorded expiry"

DueRecord = Union[Expiry, TemporaryAccess]


def find_due(records: Records, cutoff: datetime) -> list[DueRecord]:
    """Return the records to enforce or close at ``cutoff``.

    A record whose grant has yet to commit is not due: closing it would leave that grant without an expiry.
    """
    due: list[DueRecord] = []
    for access in records.open_temporary_access:
        is_over = access.until <= cutoff or access.restored or not access.grantors
        if is_over and not access.in_flight:
            due.append(access)
    for expiry in records.expiries:
        if expiry.until <= cutoff and not expiry.revoked and not expiry.in_flight:
            due.append(expiry)
    return due


def get_holder(record: DueRecord) -> str:
    """Return the name of the role that loses access."""
    if isinstance(record, TemporaryAccess):
        return record.member
    return record.subject.role


def _catalog_row(record: DueRecord) -> tuple[int, str, str]:
    """Return what a revocation has to lock: a role, a membership or an object. They sort in that order."""
    if isinstance(record, TemporaryAccess):
        return 2, record.member, record.group
    subject = record.subject
    if subject.kind == ROLE:
        return 1, subject.role, ""
    if subject.kind == MEMBERSHIP:
        return 2, subject.role, subject.name
    return 3, subject.schema, subject.name


def _halve(batch: Sequence[DueRecord], key: Callable[[DueRecord], Any]) -> list[list[DueRecord]]:
    groups = group_by(batch, key)
    if len(groups) < 2:
        return []
    halves: list[list[DueRecord]] = [[], []]
    for position, name in enumerate(sorted(groups)):
        halves[2 * position // len(groups)] += groups[name]
    return halves


def split_by_holder(batch: Sequence[DueRecord]) -> list[list[DueRecord]]:
    """Return two halves of a batch that share no role, or an empty list if the batch concerns only one."""
    return _halve(batch, get_holder)


def split_by_object(batch: Sequence[DueRecord]) -> list[list[DueRecord]]:
    """Return two halves of a batch that share no role, membership or object, or an empty list if it has only one."""
    return _halve(batch, _catalog_row)


def group_by_holders(records: Sequence[DueRecord]) -> list[list[DueRecord]]:
    """Return batches in which the same roles lose access on every object. Expired roles come first."""
    batches: dict[object, list[DueRecord]] = defaultdict(list)
    by_row = group_by(records, _catalog_row)
    for row in sorted(by_row):
        holders = frozenset(map(get_holder, by_row[row]))
        batches[row[0], holders] += by_row[row]
    return list(batches.values())


def make_revocation_policy(ids: Collection[str], state: Snapshot, records: Records) -> DesiredState:
    """Return a policy that revokes the access behind the records with these IDs, and manages nothing else."""
    roles = {}
    edges = set()
    privileges = []
    for record in records.expiries:
        if record.id not in ids or record.orphaned or record.revoked:
            continue
        subject = record.subject
        oid = state.role_oid(subject.role)
        if subject.is_privilege:
            privileges.append(subject)
        elif subject.kind == MEMBERSHIP:
            edges.add((subject.name, subject.role))
        elif oid is not None:
            attributes = {name: getattr(state.roles[oid], name) for name in ATTRIBUTE_DEFAULTS}
            attributes["login"] = False
            roles[subject.role] = DesiredRole(
                subject.role, SOURCE, attributes=attributes, expired=True, login_only=True
            )
    policy = DesiredState(
        roles=roles,
        member_of=dict.fromkeys(roles, SOURCE),
        expired_memberships=frozenset(edges),
        grants=tuple(_make_rules(privileges)),
    )
    return apply_loans(policy, state, records.open_temporary_access, ids)


def _make_rules(subjects: Sequence[Subject]) -> list[GrantEntry]:
    names: dict[Subject, set[str]] = defaultdict(set)
    for subject in subjects:
        shared = subject._replace(name="") if KINDS[subject.kind].in_schema else subject
        names[shared].add(subject.name)
    return [
        GrantEntry(
            roles=(subject.role,),
            privileges=frozenset({subject.privilege}),
            kinds=(subject.kind,),
            schema=subject.schema or None,
            name=subject.name,
            source=SOURCE,
            present=False,
            columns=(subject.column,) if subject.column else (),
            expired=True,
            recorded_objects=frozenset(labels),
        )
        for subject, labels in names.items()
    ]


def assume_closed(records: Records, changes: Sequence[StateChange]) -> Records:
    """Return the records as they will be after the state changes of an expiry plan."""
    closed = {change.record.id for change in changes if isinstance(change, (CloseExpiry, CloseTemporaryAccess))}
    expiries = []
    for record in records.expiries:
        if record.id not in closed:
            expiries.append(record)
        elif record.subject.kind == ROLE:
            expiries.append(replace(record, revoked=True))
    temporary = tuple(record for record in records.temporary_access if record.id not in closed)
    return replace(records, expiries=tuple(expiries), temporary_access=temporary)
