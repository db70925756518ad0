# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Look up the ACL of a single object or column in a snapshot, which stores objects grouped by ACL."""

from __future__ import annotations

import json
from collections.abc import Iterable, Iterator, Sequence

from .acl import Acl
from .objects import DatabaseRow, ObjectGroup, ObjectList, Schema
from .snapshot import Snapshot


def list_shared_groups(snapshot: Snapshot) -> list[ObjectGroup]:
    """Return the schemas, databases and other objects outside schemas, in one group each."""
    groups = []
    for schema in snapshot.schemas.values():
        groups.append(_make_group("schema", schema))
    for database in snapshot.databases.values():
        groups.append(_make_group("database", database))
    groups.extend(snapshot.named)
    return groups


def _make_group(kind: str, item: Schema | DatabaseRow) -> ObjectGroup:
    members = ObjectList(1, json.dumps([[item.oid, item.name]]))
    return ObjectGroup(kind, None, item.owner, item.acl, members)


def merge_schemaless(known: Sequence[ObjectGroup], others: Iterable[ObjectGroup]) -> tuple[ObjectGroup, ...]:
    """Return groups of objects outside schemas, followed by those of ``others`` whose one object is not among them."""
    names = {(group.kind, item.name) for group in known for item in group.members.objects()}
    return (*known, *(group for group in others if (group.kind, group.members.objects()[0].name) not in names))


def select_groups(snapshot: Snapshot, kind: str) -> Iterator[ObjectGroup]:
    """Yield the groups of one kind of object."""
    for group in (*list_shared_groups(snapshot), *snapshot.groups):
        if group.kind == kind:
            yield group


class AclLookup:
    """An index of ACLs by object and column. The groups of each kind are decoded on first use."""

    def __init__(self, snapshot: Snapshot) -> None:
        self._snapshot = snapshot
        self._by_kind: dict[str, dict[tuple[int, str | None], Acl]] = {}

    def of(self, kind: str, oid: int, column: str | None = None) -> Acl:
        """Return the ACL of an object or of one of its columns. It is empty if the snapshot has none."""
        if kind not in self._by_kind:
            self._by_kind[kind] = self._build_index(kind)
        return self._by_kind[kind].get((oid, column)) or Acl()

    def _build_index(self, kind: str) -> dict[tuple[int, str | None], Acl]:
        index = {}
        for group in select_groups(self._snapshot, kind):
            for item in group.members.objects():
                index[item.oid, group.column] = group.acl
        return index
