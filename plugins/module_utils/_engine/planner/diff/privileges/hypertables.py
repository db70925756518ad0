# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Compensate for TimescaleDB, which repeats each GRANT and REVOKE on a hypertable on all of its chunks.

See process_grant_and_revoke in TimescaleDB's process_utility.c.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence

from ....common.findings import Finding, join_names
from ....common.grouping import group_by, select
from ....model.acl import Acl
from ....model.changes import AlterOwner, Change, Grant, PrivilegeChange, Revoke, Target
from ....model.inheritance import TIMESCALEDB_SCHEMA, Parent, TableName
from ....model.snapshot import Snapshot
from .bound_entries import NO_PRIVILEGES, BoundEntries, DesiredPrivileges
from .declarations import Declarations
from .objects import make_target


def index_hypertable_changes(changes: Iterable[Change], state: Snapshot) -> Mapping[Parent, Sequence[PrivilegeChange]]:
    """Return the grants and revocations on each hypertable that has chunks."""
    hypertables = {family.parent.oid: family.parent for family in state.inheritance.get_families_in(TIMESCALEDB_SCHEMA)}
    index: dict[Parent, list[PrivilegeChange]] = defaultdict(list)
    if not hypertables:
        return index
    for change in changes:
        if not isinstance(change, (Grant, Revoke)) or change.target.kind != "table" or change.database is not None:
            continue
        for item in change.target.objects:
            if item.oid in hypertables:
                index[hypertables[item.oid]].append(change)
    return index


def note_hypertable_changes(changes: Sequence[Change], state: Snapshot) -> list[Finding]:
    """Return a note if the changes affect relations that their statements do not name."""
    hypertables = set(index_hypertable_changes(changes, state))
    for transfer in select(changes, AlterOwner):
        for chunk in transfer.chunks:
            hypertables.update(state.inheritance.find_parents(TableName(TIMESCALEDB_SCHEMA, chunk.name)))
    if not hypertables:
        return []
    names = sorted(str(hypertable.table) for hypertable in hypertables)
    return [
        Finding.info(
            "hypertable_chunks",
            f"TimescaleDB repeats these changes on the chunks and compressed data of {join_names(names)}",
            objects=names,
        )
    ]


def preserve_chunk_privileges(changes: Sequence[Change], state: Snapshot, entries: BoundEntries) -> list[Change]:
    """Return the changes that cancel those on a hypertable for the chunks whose own entries contradict them."""
    by_hypertable = index_hypertable_changes(changes, state)
    schema = state.schema_named(TIMESCALEDB_SCHEMA)
    if not by_hypertable or schema is None:
        return []
    parents = state.inheritance.index_parents(schema.name)
    declarations = Declarations(entries, state.inheritance)
    corrections: list[Change] = []
    for group in state.groups:
        if group.kind != "table" or group.schema != schema.oid or group.column is not None:
            continue
        if any(entry.grantor != group.owner for entry in group.acl.entries):
            continue  # resolve_grant_chains needs all changes to such objects to have the same target.
        for objects, declared in declarations.split(group, schema.name):
            chunks = [item for item in objects or group.members.objects() if item.name in parents]
            for hypertable, siblings in group_by(chunks, lambda chunk: parents[chunk.name][0]).items():
                target = make_target(group, siblings, state)
                for change in by_hypertable.get(hypertable, ()):
                    wanted = declared.grantees.get(change.grantee.oid, NO_PRIVILEGES)
                    corrections += _cancel(change, target, group.acl, wanted)
    return corrections


def _cancel(change: PrivilegeChange, chunks: Target, acl: Acl, wanted: DesiredPrivileges) -> Iterator[Change]:
    """Yield the changes that reverse the unwanted effects of a change to a hypertable on some of its chunks."""
    grantee = change.grantee
    held = acl.of(grantee.oid)
    if grantee == chunks.owner:
        return
    if isinstance(change, Grant):
        # The privileges that the chunks already have are revoked anyway.
        unwanted = (change.privileges & wanted.absent).difference(held)
        if unwanted:
            target = chunks._replace(columns=change.target.columns)
            sources = wanted.list_sources(unwanted)
            yield Revoke(target, grantee, unwanted, chunks.owner, explicit=True, compensating=True, sources=sources)
        return
    if change.target.columns or change.option_only:
        return
    kept = change.privileges & (wanted.granted | wanted.tolerated.intersection(held))
    with_option = kept & wanted.option
    for privileges, option in ((kept - with_option, False), (with_option, True)):
        if privileges:
            yield Grant(chunks, grantee, privileges, option, compensating=True, late=True)
