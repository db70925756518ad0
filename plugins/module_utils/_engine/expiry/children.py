# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Determine which partitions and inheritance children the expiry of a privilege on their parent covers.

Children have no records for their parent's expiry, because they are created and dropped between runs. The parent's
record covers all of its descendants at the time of the revocation, except for those that it lists.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterable, Sequence
from datetime import datetime
from functools import cached_property, partial

from ..model.changes import Change, Revoke
from ..model.inheritance import TableName
from ..model.objects import Object, ObjectGroup
from ..model.records import Subject
from ..model.snapshot import Snapshot
from ..model.state_changes import SetExpiry
from ..planner.diff.privileges.bound_entries import NO_PRIVILEGES
from ..planner.diff.privileges.declarations import Declarations
from ..planner.diff.privileges.objects import make_target


class ChildExpiries:
    """Applies the expiries of table privileges to descendants.

    Args:
        snapshot: The snapshot with the plan's roles and schemas.
        declarations: The manifest's declarations.
        find_expiry: Returns when a role loses a privilege that the entries at some locations grant, or None for never.
    """

    def __init__(
        self,
        snapshot: Snapshot,
        declarations: Declarations,
        find_expiry: Callable[[str, Iterable[str]], datetime | None],
    ) -> None:
        self._snapshot = snapshot
        self._inheritance = snapshot.inheritance
        self._declarations = declarations
        self._find_expiry = find_expiry

    def find_spared(self, subject: Subject, grantee: int, until: datetime | None) -> frozenset[TableName]:
        """Return the topmost descendants of a subject's table on which an entry grants its privilege for longer."""
        table = TableName(subject.schema, subject.name)
        if until is None or subject.kind != "table" or not self._inheritance.has_children(table):
            return frozenset()
        outlasts = partial(self._outlasts, subject, grantee, until)
        return frozenset(filter(outlasts, self._inheritance.list_descendants(table, outlasts)))

    def list_revocations(self, changes: Sequence[SetExpiry], grantee: int) -> list[Change]:
        """Return the revocations that expiries of one privilege will make on the descendants that exist now."""
        subject = changes[0].subject
        if subject.kind != "table":
            return []
        covered: set[TableName] = set()
        for change in changes:
            table = TableName(change.subject.schema, change.subject.name)
            descendants = self._inheritance.list_descendants(table, change.spared_children.__contains__)
            covered |= set(descendants) - change.spared_children
        covered -= {TableName(change.subject.schema, change.subject.name) for change in changes}

        objects_by_group: dict[int, list[Object]] = defaultdict(list)
        for table in sorted(covered):
            if (table, subject.column) in self._positions:
                position, item = self._positions[table, subject.column]
                objects_by_group[position].append(item)
        revocations: list[Change] = []
        for position, objects in objects_by_group.items():
            revocations += self._revoke(self._snapshot.groups[position], objects, grantee, subject.privilege)
        return revocations

    def _revoke(self, group: ObjectGroup, objects: Sequence[Object], grantee: int, privilege: str) -> list[Revoke]:
        if grantee == group.owner or group.extension:
            return []
        snapshot = self._snapshot
        target = make_target(group, objects, snapshot)
        privileges = frozenset({privilege})
        revocations = []
        for grantor in map(snapshot.ref, group.acl.of(grantee).get(privilege, ())):
            revoke = Revoke(target, snapshot.ref(grantee), privileges, grantor, run_as=grantor, entry_expired=True)
            revocations.append(revoke)
        return revocations

    def _outlasts(self, subject: Subject, grantee: int, until: datetime, child: TableName) -> bool:
        declared = self._declarations.find_on_table(child, subject.column or None)
        wanted = declared.grantees.get(grantee, NO_PRIVILEGES)
        if subject.privilege not in wanted.granted:
            return False
        expiry = self._find_expiry(subject.role, wanted.sources[subject.privilege])
        return expiry is None or expiry > until

    @cached_property
    def _positions(self) -> dict[tuple[TableName, str], tuple[int, Object]]:
        """The position of each table's group in the snapshot and its object, by name and column ("" for none)."""
        positions = {}
        for position, group in enumerate(self._snapshot.groups):
            if group.kind != "table" or group.schema is None:
                continue
            schema = self._snapshot.schemas[group.schema].name
            for item in group.members.objects():
                positions[TableName(schema, item.name), group.column or ""] = (position, item)
        return positions
