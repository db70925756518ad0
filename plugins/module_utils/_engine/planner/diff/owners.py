# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Find the objects to transfer to the declared owner of their schema, and predict the result."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Mapping, Sequence

from ...model.changes import AlterOwner, Target
from ...model.inheritance import TIMESCALEDB_SCHEMA
from ...model.policy import Policy
from ...model.snapshot import Object, Snapshot, sort_objects


def find_owner_changes(policy: Policy, snapshot: Snapshot) -> list[AlterOwner]:
    """Return a change for each schema and each role other than its declared owner that has objects in it."""
    changes: list[AlterOwner] = []
    chunks_by_hypertable = _index_chunks(snapshot) if snapshot.stray_objects else {}
    for stray in snapshot.stray_objects:
        declared = policy.schemas[snapshot.schemas[stray.schema].name]
        owner = snapshot.role_oid(str(declared.object_owner))
        if owner is None:
            continue  # find_missing_roles reports it.
        before = snapshot.ref(stray.owner)
        chunks: list[Object] = []
        for table in stray.objects.get("table", ()):
            chunks += chunks_by_hypertable.get((table.oid, stray.owner), ())
        change = AlterOwner(
            schema=declared.name,
            targets=tuple(Target(kind, declared.name, objects, before) for kind, objects in stray.objects.items()),
            owner=snapshot.ref(owner),
            before=before,
            source=declared.source,
            enforced=declared.enforce_owner,
            sequences=stray.sequences,
            chunks=tuple(sort_objects(chunks)),
            aggregates=frozenset(view.oid for view in stray.aggregates),
            row_security=stray.row_security,
            lock_count=stray.locks + len(chunks),
        )
        changes.append(change)
    return sorted(changes, key=lambda change: (change.schema, change.before.name))


def _index_chunks(snapshot: Snapshot) -> Mapping[tuple[int, int], Sequence[Object]]:
    """Return TimescaleDB's chunks by the OIDs of their hypertable and their owner."""
    chunks: dict[tuple[int, int], list[Object]] = defaultdict(list)
    schema = snapshot.schema_named(TIMESCALEDB_SCHEMA)
    if schema is None:
        return chunks
    parents = snapshot.inheritance.index_parents(schema.name)
    for group in snapshot.groups:
        if group.kind != "table" or group.schema != schema.oid or group.column is not None:
            continue
        for item in group.members.objects():
            for parent in parents.get(item.name, ()):
                chunks[parent.oid, group.owner].append(item)
    return chunks
