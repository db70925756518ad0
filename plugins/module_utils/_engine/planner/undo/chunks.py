# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Predict the ACLs of TimescaleDB's chunks once an undo script has restored the privileges on their hypertable."""

from __future__ import annotations

from collections.abc import Iterator, Sequence, Set
from dataclasses import replace

from ...common.grouping import group_by
from ...model.acl import Acl
from ...model.changes import Change
from ...model.inheritance import TIMESCALEDB_SCHEMA
from ...model.prediction.acls import EquivalentObjects, ObjectEntries, group_equivalent_objects
from ...model.snapshot import Snapshot
from ..diff.privileges.hypertables import index_hypertable_changes


def project_chunks(changes: Sequence[Change], before: Snapshot) -> Iterator[tuple[EquivalentObjects, ObjectEntries]]:
    """Yield the chunks of the hypertables that a plan changes, each with the entries that undoing those changes leaves.

    TimescaleDB repeats the statements on all chunks, which end up like the hypertable even if they differed from it.
    """
    by_hypertable = index_hypertable_changes(changes, before)
    if not by_hypertable:
        return
    tables = replace(before, groups=tuple(group for group in before.groups if group.kind == "table"))
    equivalents = list(group_equivalent_objects(tables, [], unchanged=True))
    by_oid = {}
    for objects in equivalents:
        if objects.group.kind == "table":
            by_oid.update(dict.fromkeys((item.oid for item in objects.objects), objects))

    parents = before.inheritance.index_parents(TIMESCALEDB_SCHEMA)
    for objects in equivalents:
        if objects.schema != TIMESCALEDB_SCHEMA:
            continue
        chunks = [item for item in objects.objects if item.name in parents]
        for hypertable, siblings in group_by(chunks, lambda chunk: parents[chunk.name][0]).items():
            changed: set[tuple[int, str]] = set()
            for change in by_hypertable.get(hypertable, ()):
                changed.update((change.grantee.oid, privilege) for privilege in change.privileges)
            if changed:
                yield objects._replace(objects=siblings), _overwrite(objects, by_oid[hypertable.oid], changed)


def _overwrite(
    chunks: EquivalentObjects, hypertable: EquivalentObjects, changed: Set[tuple[int, str]]
) -> ObjectEntries:
    """Return the chunks' ACL entries, with the hypertable's in their place for each changed grantee and privilege."""
    by_column: ObjectEntries = {}
    for column in chunks.acls.keys() | hypertable.acls.keys():
        entries = by_column.setdefault(column, {})
        for entry, grantable in chunks.acls.get(column, Acl()).entries.items():
            if (entry.grantee, entry.privilege) not in changed:
                entries[entry] = grantable
        for entry, grantable in hypertable.acls.get(column, Acl()).entries.items():
            if (entry.grantee, entry.privilege) in changed:
                entries[entry] = grantable
    return by_column
