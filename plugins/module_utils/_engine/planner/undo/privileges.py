# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Undo changes of privileges on objects.

This compares the entries that the plan leaves with those from before it. What is missing is granted, and what is
surplus is revoked, each entry in its grantor's name. An example: a had SELECT on t with grant option and had granted it
to b, and the plan revoked both. Then the undo is::

    GRANT SELECT ON t TO a WITH GRANT OPTION        as the owner
    GRANT SELECT ON t TO b                          as a
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Mapping, Sequence, Set
from dataclasses import dataclass, field
from typing import Any, NamedTuple

from ...common.problems import Problem
from ...model import acl
from ...model.acl import Acl, Entries, Entry, GrantOption, MutableEntries
from ...model.changes import Change, Grant, Plan, Revoke, Target
from ...model.snapshot import RoleRef, Snapshot
from ..checks.permissions.authority import Authority
from ..checks.permissions.privileges import authorize_privileges, describe_target
from ..diff.privileges.acl_changes import make_grants, make_revokes
from ..diff.privileges.columns import merge_columns
from ..diff.roles.retirements import Leaving
from ..projection.acls import (
    AclProjector,
    EquivalentObjects,
    ObjectEntries,
    group_equivalent_objects,
    order_as_statements,
)

#: The stages of the undo. Columns come after their table, because a REVOKE there reaches them.
_GRANT, _FREE_COLUMNS, _REVOKE, _GRANT_COLUMNS, _REVOKE_COLUMNS = range(5)


class _Step(NamedTuple):
    """Entries that one grantor grants or revokes at the same time. ``level``: the order within a stage."""

    stage: int
    level: int
    column: str | None
    grantor: int
    option_only: bool = False


def restore_privileges(
    plan: Plan, before: Snapshot, after: Snapshot, authority: Authority
) -> tuple[list[list[Change]], list[str], list[Problem]]:
    """Return the changes in stages, what comes back otherwise than it was, and what this login cannot do."""
    resulting = AclProjector(plan.changes, after, authority)
    dropped = Leaving.of(plan.changes).roles
    steps: dict[tuple[int, int, int], list[Grant | Revoke]] = defaultdict(list)
    notes: dict[tuple[str, ...], list[str]] = defaultdict(list)
    for alike in group_equivalent_objects(before, order_as_statements(plan.changes)):
        owner, now = resulting.of(alike, alike.changes)
        if alike.group.owner not in dropped:
            now = {column: acl.change_owner(found, owner, alike.group.owner) for column, found in now.items()}
            owner = alike.group.owner
        if owner in dropped:
            continue  # the objects go with it
        undo = _Undo(alike, after.ref(owner), now, dropped, after, authority)
        for step, change in undo.changes():
            # A schema's USAGE comes first and goes last, because what lies in the schema is named through it.
            place = 1 if alike.group.kind != "schema" else 0 if step.stage == _GRANT else 2
            steps[place, step.stage, step.level].append(change)
        for key, note in undo.notes:
            notes[key].append(note)
    stages: list[list[Change]] = []
    problems: list[Problem] = []
    for _key, found in sorted(steps.items()):
        changes, refused = authorize_privileges(merge_columns(found), after, authority, given=plan.changes)
        stages.append(changes)
        problems += refused
    return stages, [note for found in notes.values() for note in found[:3]], problems


@dataclass
class _Undo:
    """Find the undo for objects with equal entries.

    ``now``: the entries by column, which change with each step that is found. ``notes``: what comes back with another
    grantor; of those with an equal key a few are enough.
    """

    alike: EquivalentObjects
    owner: RoleRef
    now: ObjectEntries
    dropped: Set[int]
    after: Snapshot
    authority: Authority
    notes: list[tuple[tuple[str, ...], str]] = field(default_factory=list)
    steps: dict[_Step, MutableEntries] = field(default_factory=lambda: defaultdict(dict))

    def changes(self) -> list[tuple[_Step, Grant | Revoke]]:
        """Return the changes with the steps that they belong to."""
        self._restore(None)
        for column in sorted(column for column in {*self.now, *self.alike.acls} if column is not None):
            self._restore(column)
        found: list[tuple[_Step, Grant | Revoke]] = []
        current_user, owner = self.after.server.current_user, self.owner.oid
        for step, entries in self.steps.items():
            flags: dict[str, Any] = {}
            # Whether the admin login acts as an owner that it inherits is found out later.
            if step.grantor != owner or (
                self.authority.can_become(owner) and not self.authority.has_privileges_of(current_user, owner)
            ):
                flags["run_as"] = self.after.ref(step.grantor)
            target = self._target(step.column)
            if step.stage in (_GRANT, _GRANT_COLUMNS):
                changes: Sequence[Grant | Revoke] = make_grants(target, entries, self.after, **flags)
            else:
                changes = make_revokes(target, entries, self.after, option_only=step.option_only, **flags)
            found += [(step, change) for change in changes]
        return found

    def _target(self, column: str | None) -> Target:
        objects, columns = tuple(sorted(self.alike.objects)), () if column is None else (column,)
        return Target(self.alike.group.kind, self.alike.schema, objects, self.owner, columns)

    def _restore(self, column: str | None) -> None:
        """Grant what is missing on the objects or on one of their columns, and then revoke what is surplus."""
        now, was = self.now.setdefault(column, {}), self._find_entries_before(column)
        by_table = set() if column is None else acl.find_grant_options(self.now[None])
        replaced = self._grant_missing(column, now, was, by_table)
        surplus = {entry: entry in was for entry in acl.find_missing(now, was) if entry not in replaced}
        if column is None:
            self._free_columns(surplus)
        stage = _REVOKE if column is None else _REVOKE_COLUMNS
        depths = acl.measure_depths(now, self.owner.oid, by_table)
        for entry, option_only in sorted(surplus.items()):
            self.steps[_Step(stage, -depths.get(entry.needs, 0), column, entry.grantor, option_only)][entry] = True
            for entries in self.now.values() if column is None else [now]:
                acl.revoke(entries, entry, option_only=option_only)

    def _find_entries_before(self, column: str | None) -> Entries:
        found = self.alike.acls.get(column, Acl())
        entries = acl.change_owner(found.entries, self.alike.group.owner, self.owner.oid)
        return acl.remove_entries(entries, {entry for entry in entries if entry.grantee in self.dropped})

    def _grant_missing(
        self, column: str | None, now: MutableEntries, was: Entries, by_table: Set[GrantOption]
    ) -> set[Entry]:
        """Grant what is missing, the owner first. Return the owner's entries that replace those of other grantors."""
        stage = _GRANT if column is None else _GRANT_COLUMNS
        lacking = acl.find_missing(was, now)
        level = 0
        while lacking:
            options = acl.find_grant_options(now) | by_table
            ready = [entry for entry in sorted(lacking) if self._is_ready(entry, lacking[entry], now, options)]
            # Only the option of another role, which it inherits, lets a role grant itself one.
            ready = [entry for entry in ready if entry.grantee != entry.grantor] or ready
            if not ready:
                break
            for entry in ready:
                option = lacking.pop(entry)
                acl.grant(now, entry, option)
                self.steps[_Step(stage, level, column, entry.grantor)][entry] = option
            level += 1
        replaced = acl.merge_grantors(self.owner.oid, lacking)
        for entry, option in acl.find_missing(replaced, now).items():
            acl.grant(now, entry, option)
            self.steps[_Step(stage, level, column, entry.grantor)][entry] = option
        for entry in sorted(lacking):
            self._note(column, entry)
        return set(replaced)

    def _is_ready(self, entry: Entry, option: bool, now: Entries, options: Set[GrantOption]) -> bool:
        """Return whether an entry can be granted already, and in its grantor's name."""
        grantor, authority = entry.grantor, self.authority
        if grantor == self.owner.oid:
            return True
        if entry.needs not in options or grantor not in self.after.roles or grantor in self.dropped:
            return False
        # A superuser's GRANT is the owner's.
        if authority.is_superuser(grantor) or not authority.can_become(grantor):
            return False
        return not (option and acl.is_circular(now, entry, self.owner.oid, authority.has_privileges_of))

    def _free_columns(self, surplus: Mapping[Entry, bool]) -> None:
        """Revoke on columns what depends on grant options that the table loses. What was there comes back later."""
        table, owner = self.now[None], self.owner.oid
        by_table = acl.find_grant_options(acl.remove_entries(table, surplus))
        for column, entries in self.now.items():
            if column is None:
                continue
            left = dict(entries)
            for entry, option_only in surplus.items():
                # PostgreSQL takes the column's entry along, and asks only for options on the column.
                goes_along = acl.revoke(left, entry, option_only=option_only)
                if goes_along or entry.gives not in by_table:
                    acl.cascade(left, entry.gives, owner, self.authority.has_privileges_of)
            depths = acl.measure_depths(entries, owner, acl.find_grant_options(table))
            for entry in sorted(entries.keys() - left.keys() - surplus.keys()):
                self.steps[_Step(_FREE_COLUMNS, -depths.get(entry.needs, 0), column, entry.grantor)][entry] = True
                del entries[entry]

    def _note(self, column: str | None, entry: Entry) -> None:
        grantee, grantor = self.after.ref(entry.grantee).name, self.after.ref(entry.grantor).name
        label, owner = describe_target(self._target(column)), self.owner.name
        note = (
            f"{entry.privilege} on {label} was granted to {grantee} by {grantor}; it comes back as granted by {owner}"
        )
        self.notes.append(((label, grantee, grantor), note))
