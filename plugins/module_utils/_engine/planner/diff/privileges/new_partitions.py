# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Hold back the grants on a new partition for a role that has its parent through the same pattern.

A role with closed tables or columns needs ``future: false``, so each daily partition would otherwise be drift, or stop
the apply at a guard. ``reconcile/new_partitions.py`` then determines which of these grants the plan makes after all.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence, Set
from dataclasses import replace
from functools import cached_property, partial

from ....common.grouping import group_by
from ....common.patterns import is_pattern
from ....model.acl import Acl
from ....model.changes import Change, Grant, SkippedChange
from ....model.inheritance import TableName
from ....model.objects import Object
from ....model.policy import GrantEntry, Policy
from ....model.snapshot import Snapshot
from ..filters import NEW_PARTITION
from .bound_entries import TableGrant
from .restricted_grantees import index_restricted_grantees, matches_name


def skip_new_partitions(
    changes: Iterable[Change], policy: Policy, snapshot: Snapshot, harmless: Set[TableGrant]
) -> tuple[list[Change], list[SkippedChange]]:
    """Return the changes to make, and the grants to skip, which exclude those that are known to be ``harmless``."""
    partitions = _Partitions(policy, snapshot, harmless)
    kept: list[Change] = []
    skipped = []
    for change in changes:
        if not (isinstance(change, Grant) and partitions.may_concern(change)):
            kept.append(change)
            continue
        for needless, items in group_by(change.target.objects, partial(partitions.find_needless, change)).items():
            part = replace(change, target=change.target._replace(objects=tuple(items)))
            if needless:
                skipped.append(SkippedChange(replace(part, privileges=needless), NEW_PARTITION))
            if change.privileges - needless:
                kept.append(replace(part, privileges=change.privileges - needless))
    return kept, skipped


class _Partitions:
    """Compares the privileges on partitions with those on their ancestors."""

    def __init__(self, policy: Policy, snapshot: Snapshot, harmless: Set[TableGrant]) -> None:
        self._snapshot = snapshot
        self._harmless = harmless
        self._entries = index_restricted_grantees(policy, snapshot) if snapshot.inheritance.families else {}

    def may_concern(self, grant: Grant) -> bool:
        """Return whether a grant is on tables, for a role that has closed objects, and entries for their schema."""
        return grant.target.kind == "table" and grant.target.schema in self._entries.get(grant.grantee.oid, ())

    def find_needless(self, grant: Grant, table: Object) -> frozenset[str]:
        """Return those of a grant's privileges that its role lacks on a partition, but has on an ancestor."""
        schema, grantee = str(grant.target.schema), grant.grantee.oid
        entries = self._entries[grantee][schema]
        ancestors = self._snapshot.inheritance.find_ancestors(TableName(schema, table.name))
        parents = [each for each in ancestors if each.is_partitioned and each.table.schema == schema]
        needless = set()
        for privilege in grant.privileges if parents else ():
            if TableGrant(grant.grantee.name, table.oid, privilege) in self._harmless:
                continue
            if not entries.list_closing("table", privilege) or self._holds(table.oid, grantee, privilege):
                continue
            granting = entries.list_granting("table", table.name, privilege)
            held = [each.table.name for each in parents if self._holds(each.oid, grantee, privilege)]
            if granting and all(_reaches_through_parent(entry, held) for entry in granting):
                needless.add(privilege)
        return frozenset(needless)

    def _holds(self, table: int, grantee: int, privilege: str) -> bool:
        return any(privilege in acl.of(grantee) for acl in self._acls[table])

    @cached_property
    def _acls(self) -> Mapping[int, Sequence[Acl]]:
        """The ACLs of each table and of its columns."""
        acls = defaultdict(list)
        for group in self._snapshot.groups:
            for item in group.members.objects() if group.kind == "table" else ():
                acls[item.oid].append(group.acl)
        return acls


def _reaches_through_parent(entry: GrantEntry, parents: Sequence[str]) -> bool:
    is_lasting_pattern = is_pattern(entry.name) and entry.future is False and entry.until is None
    return is_lasting_pattern and any(matches_name(entry, name) for name in parents)
