# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Look up the ACL of one object or column. The state has groups of objects with equal ACLs."""

from __future__ import annotations

import json
from collections.abc import Iterator

from .acl import Acl
from .snapshot import ObjectGroup, ObjectList, Snapshot


def list_shared_groups(state: Snapshot) -> list[ObjectGroup]:
    """Return the objects outside schemas as groups of one object each."""

    def group_one(kind: str, oid: int, name: str, owner: int, acl: Acl) -> ObjectGroup:
        return ObjectGroup(kind, None, owner, acl, ObjectList(1, json.dumps([[oid, name]])))

    return [
        *(group_one("schema", s.oid, s.name, s.owner, s.acl) for s in state.schemas.values()),
        *(group_one("database", d.oid, d.name, d.owner, d.acl) for d in state.databases.values()),
        *state.named,
    ]


def select_groups(state: Snapshot, kind: str) -> Iterator[ObjectGroup]:
    """Return the groups of one kind of object."""
    for group in (*list_shared_groups(state), *state.groups):
        if group.kind == kind:
            yield group


class AclLookup:
    """Finds ACLs by object and column. The groups of a kind are decoded only when one of its objects is asked for."""

    def __init__(self, state: Snapshot) -> None:
        self._state = state
        self._known: dict[str, dict[tuple[int, str | None], Acl]] = {}

    def of(self, kind: str, oid: int, column: str | None = None) -> Acl:
        """Return the ACL of an object or of one of its columns; an empty one if the catalog has none."""
        if kind not in self._known:
            self._known[kind] = {
                (item.oid, group.column): group.acl
                for group in select_groups(self._state, kind)
                for item in group.members.objects()
            }
        return self._known[kind].get((oid, column)) or Acl()
