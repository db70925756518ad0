# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Undo changes to privileges on objects.

The ACL entries that the plan leaves are compared with the original ones. Missing entries are granted and surplus ones
are revoked, each as its grantor. For example, a had SELECT on t with grant option and had granted it to b, and the plan
revoked both. The undo is then::

    GRANT SELECT ON t TO a WITH GRANT OPTION        as the owner
    GRANT SELECT ON t TO b                          as a
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence, Set
from enum import IntEnum
from typing import NamedTuple

from ...common.findings import Finding
from ...model import acl
from ...model.acl import Acl, Entries, Entry, GrantOption, MutableEntries
from ...model.changes import Change, Grant, Plan, Revoke, Target
from ...model.objects import sort_objects
from ...model.prediction.acls import (
    AclProjector,
    EquivalentObjects,
    ObjectEntries,
    group_equivalent_objects,
    order_as_statements,
)
from ...model.prediction.retirements import RetiringRoles
from ...model.roles import RoleRef
from ...model.snapshot import Snapshot
from ..checks.permissions.authority import Authority
from ..checks.permissions.privileges import authorize_privileges, describe_target
from ..diff.privileges.acl_changes import make_grants, make_revokes
from ..diff.privileges.columns import merge_columns
from .chunks import project_chunks

#: The number of privileges that are listed for each combination of objects, grantee and changed grantor.
_MAX_SIMILAR_LIMITATIONS = 3

#: The phases of the statements, in order.
_SCHEMA_GRANTS, _OBJECTS, _CHUNKS, _SCHEMA_REVOKES = range(4)


class PrivilegeUndo(NamedTuple):
    """The changes that restore privileges on objects.

    Attributes:
        schema_grants: The batches that restore missing privileges on schemas. They run first.
        stages: The other changes, in batches that must run in this order.
        limitations: Sentences about privileges that are restored with a different grantor.
        problems: One problem for each change that is omitted because the admin login cannot make it.
    """

    schema_grants: list[list[Change]]
    stages: list[list[Change]]
    limitations: list[str]
    problems: list[Finding]


class _Stage(IntEnum):
    """The order of the statements. Columns are restored last, because a REVOKE on a table also affects them."""

    GRANT = 0
    REVOKE_DEPENDENT_COLUMNS = 1
    REVOKE = 2
    GRANT_COLUMNS = 3
    REVOKE_COLUMNS = 4


class _Step(NamedTuple):
    """Identifies the entries that one grantor grants or revokes together. ``level`` is the order within a stage."""

    stage: _Stage
    level: int
    column: str | None
    grantor: int
    option_only: bool = False


def restore_privileges(
    plan: Plan, before: Snapshot, prepared: Snapshot, authority: Authority, kept_owners: Sequence[Change]
) -> PrivilegeUndo:
    """Return the changes that restore the ACLs in ``before``.

    Args:
        plan: The plan to undo.
        before: The snapshot that the plan was made for.
        prepared: The same snapshot with the plan's roles and schemas.
        authority: The authority in effect when the undo script restores privileges.
        kept_owners: The plan's changes of ownership that the undo script does not reverse.
    """
    kept = set(map(id, kept_owners))
    projector = AclProjector(plan.changes, prepared)
    dropped = RetiringRoles.from_changes(plan.changes).roles
    by_position: dict[tuple[int, ...], list[Grant | Revoke]] = defaultdict(list)
    limitations: dict[tuple[str, ...], list[str]] = defaultdict(list)
    for objects in group_equivalent_objects(before, order_as_statements(plan.changes)):
        restores_owner = objects.group.owner not in dropped and kept.isdisjoint(map(id, objects.changes))
        owner, entries = _project(objects, projector, restores_owner=restores_owner)
        if owner in dropped:
            continue  # DROP OWNED has dropped the objects.
        restorer = _AclRestorer(objects, prepared.ref(owner), entries, dropped, prepared, authority)
        for step, change in restorer.restore():
            by_position[_get_position(objects.group.kind, step)].append(change)
        for key, text in restorer.limitations:
            limitations[key].append(text)

    for chunks, entries in project_chunks(plan.changes, before):
        if chunks.group.owner in dropped:
            continue
        restorer = _AclRestorer(chunks, prepared.ref(chunks.group.owner), entries, dropped, prepared, authority)
        for step, change in restorer.restore():
            by_position[_CHUNKS, step.stage, step.level].append(change)

    undo = PrivilegeUndo([], [], [], [])
    for position in sorted(by_position):
        merged = merge_columns(by_position[position])
        changes, denied = authorize_privileges(merged, prepared, authority, earlier_changes=plan.changes)
        problems = [item.problem for item in denied]
        stages = undo.schema_grants if position[0] == _SCHEMA_GRANTS else undo.stages
        stages.append(_omit_denied(changes, problems))
        undo.problems.extend(problems)
    for similar in limitations.values():
        undo.limitations.extend(similar[:_MAX_SIMILAR_LIMITATIONS])
    return undo


def _omit_denied(changes: Sequence[Change], problems: Sequence[Finding]) -> list[Change]:
    """Return the changes that no problem is about. One refused statement would roll back the whole script."""
    denied = {(problem.role, problem.object) for problem in problems}
    permitted = []
    for change in changes:
        if denied and isinstance(change, (Grant, Revoke)):
            if (change.grantee.name, describe_target(change.target)) in denied:
                continue
        permitted.append(change)
    return permitted


def _project(objects: EquivalentObjects, projector: AclProjector, *, restores_owner: bool) -> tuple[int, ObjectEntries]:
    """Return the owner and ACL entries after the plan, once the undo script has restored the owner if it does."""
    owner, by_column = projector.project(objects, objects.changes)
    if not restores_owner:
        return owner, by_column
    original_owner = objects.group.owner
    restored = {}
    for column, entries in by_column.items():
        restored[column] = acl.change_owner(entries, owner, original_owner)
    return original_owner, restored


def _get_position(kind: str, step: _Step) -> tuple[int, ...]:
    """Return a sort key. Schemas are granted first and revoked last, because naming their objects requires USAGE."""
    if kind != "schema":
        phase = _OBJECTS
    elif step.stage == _Stage.GRANT:
        phase = _SCHEMA_GRANTS
    else:
        phase = _SCHEMA_REVOKES
    return phase, step.stage, step.level


class _AclRestorer:
    """Finds the statements that restore the ACLs of equivalent objects.

    Args:
        objects: The objects, with their original ACLs.
        owner: Their owner when the statements run.
        current: Their entries after the plan. They are updated in place as each step is found.
        dropped: The roles that the plan drops.
        state: The snapshot with the plan's roles and schemas.
        authority: The authority in effect when the statements run.

    Attributes:
        limitations: A sentence for each entry that gets a different grantor, with a key that similar ones share.
    """

    def __init__(
        self,
        objects: EquivalentObjects,
        owner: RoleRef,
        current: ObjectEntries,
        dropped: Set[int],
        state: Snapshot,
        authority: Authority,
    ) -> None:
        self.limitations: list[tuple[tuple[str, ...], str]] = []
        self._objects = objects
        self._owner = owner
        self._current = current
        self._dropped = dropped
        self._state = state
        self._authority = authority
        self._steps: dict[_Step, MutableEntries] = defaultdict(dict)

    def restore(self) -> Iterator[tuple[_Step, Grant | Revoke]]:
        """Yield each change with the step that it belongs to."""
        self._restore_acl(None)
        columns = self._current.keys() | self._objects.acls.keys()
        for column in sorted(name for name in columns if name is not None):
            self._restore_acl(column)

        for step, entries in self._steps.items():
            target = self._make_target(step.column)
            run_as = self._select_role(step.grantor)
            changes: Sequence[Grant | Revoke]
            if step.stage in (_Stage.GRANT, _Stage.GRANT_COLUMNS):
                changes = make_grants(target, entries, self._state, run_as=run_as)
            else:
                changes = make_revokes(target, entries, self._state, option_only=step.option_only, run_as=run_as)
            for change in changes:
                yield step, change

    def _select_role(self, grantor: int) -> RoleRef | None:
        """Return the role that must run a grantor's statements, or None to let ``authorize_privileges`` decide."""
        owner = self._owner.oid
        if grantor != owner:
            return self._state.ref(grantor)
        inherits_owner = self._authority.has_privileges_of(self._state.server.current_user, owner)
        if not inherits_owner and self._authority.can_become(owner):
            return self._owner
        return None

    def _make_target(self, column: str | None) -> Target:
        objects = tuple(sort_objects(self._objects.objects))
        columns = () if column is None else (column,)
        return Target(self._objects.group.kind, self._objects.schema, objects, self._owner, columns)

    def _restore_acl(self, column: str | None) -> None:
        """Grant the missing entries of the objects or of one column, and then revoke the surplus ones."""
        current = self._current.setdefault(column, {})
        original = self._find_original_entries(column)
        table_options: Set[GrantOption] = frozenset()
        if column is not None:
            table_options = acl.find_grant_options(self._current[None])
        substitutes = self._grant_missing(column, original, table_options)

        # The value indicates whether only the grant option is surplus.
        surplus = {}
        for entry in acl.find_missing(current, original):
            if entry not in substitutes:
                surplus[entry] = entry in original

        if column is None:
            self._revoke_dependent_columns(surplus)
            stage = _Stage.REVOKE
            affected_acls = list(self._current.values())
        else:
            stage = _Stage.REVOKE_COLUMNS
            affected_acls = [current]
        depths = acl.measure_depths(current, self._owner.oid, table_options)
        for entry, option_only in sorted(surplus.items()):
            step = _Step(stage, -depths.get(entry.needs, 0), column, entry.grantor, option_only)
            self._steps[step][entry] = True
            for entries in affected_acls:
                acl.revoke(entries, entry, option_only=option_only)

    def _find_original_entries(self, column: str | None) -> Entries:
        """Return the entries to restore: the original ones under the current owner, without dropped grantees."""
        original = self._objects.acls.get(column, Acl())
        entries = acl.change_owner(original.entries, self._objects.group.owner, self._owner.oid)
        return {entry: grantable for entry, grantable in entries.items() if entry.grantee not in self._dropped}

    def _grant_missing(self, column: str | None, original: Entries, table_options: Set[GrantOption]) -> Entries:
        """Grant the missing entries in rounds, starting from the owner and following the grant options.

        Returns:
            The entries that the owner grants as substitutes for those whose grantor is unavailable.
        """
        stage = _Stage.GRANT if column is None else _Stage.GRANT_COLUMNS
        current = self._current[column]
        missing = acl.find_missing(original, current)
        level = 0
        while ready := self._find_grantable(missing, current, table_options):
            for entry in ready:
                self._record_grant(_Step(stage, level, column, entry.grantor), entry, missing.pop(entry))
            level += 1

        substitutes = acl.merge_grantors(self._owner.oid, missing)
        for entry, grantable in acl.find_missing(substitutes, current).items():
            self._record_grant(_Step(stage, level, column, entry.grantor), entry, grantable)
        for entry in sorted(missing, key=self._rank_entry):
            self._record_changed_grantor(column, entry)
        return substitutes

    def _rank_entry(self, entry: Entry) -> tuple[str, str, str]:
        return self._state.ref(entry.grantee).name, entry.privilege, self._state.ref(entry.grantor).name

    def _record_grant(self, step: _Step, entry: Entry, grantable: bool) -> None:
        acl.grant(self._current[step.column], entry, grantable)
        self._steps[step][entry] = grantable

    def _find_grantable(self, missing: Entries, current: Entries, table_options: Set[GrantOption]) -> list[Entry]:
        """Return the missing entries that their grantors can grant in the next round."""
        options = acl.find_grant_options(current) | table_options
        to_others = []
        to_self = []
        for entry in sorted(missing):
            if not self._can_grant(entry, missing[entry], current, options):
                continue
            if entry.grantee == entry.grantor:
                to_self.append(entry)
            else:
                to_others.append(entry)
        # A role can grant itself a grant option only through one that it inherits, so such entries go last.
        return to_others or to_self

    def _can_grant(self, entry: Entry, grantable: bool, current: Entries, options: Set[GrantOption]) -> bool:
        """Return whether an entry can be granted now, with its original grantor."""
        grantor = entry.grantor
        if grantor == self._owner.oid:
            return True
        if entry.needs not in options or grantor not in self._state.roles or grantor in self._dropped:
            return False
        if self._authority.is_superuser(grantor):
            return False  # A superuser's GRANT is recorded as the owner's.
        if not self._authority.can_become(grantor):
            return False
        if not grantable:
            return True
        return not acl.is_circular(current, entry, self._owner.oid, self._authority.has_privileges_of)

    def _revoke_dependent_columns(self, surplus: Mapping[Entry, bool]) -> None:
        """Revoke the column entries that depend on grant options which are about to be lost.

        Those that existed originally are granted again in a later stage.
        """
        table = self._current[None]
        owner = self._owner.oid
        kept_table_options = acl.find_grant_options(acl.remove_entries(table, surplus))
        for column, entries in self._current.items():
            if column is None:
                continue
            remaining = dict(entries)
            for entry, option_only in surplus.items():
                # PostgreSQL also revokes the matching column entry, and then considers only the column's options.
                lost_column_option = acl.revoke(remaining, entry, option_only=option_only)
                if lost_column_option or entry.gives not in kept_table_options:
                    acl.cascade(remaining, entry.gives, owner, self._authority.has_privileges_of)

            # Once a grant that relied on the table's option is restored, it would depend on one on the column too.
            original = self._find_original_entries(column)
            from_table = {each.needs for each in original if each.grantor != owner} - acl.find_grant_options(original)
            for entry in [each for each, grantable in remaining.items() if grantable and each.gives in from_table]:
                acl.revoke(remaining, entry, option_only=False)
                acl.cascade(remaining, entry.gives, owner, self._authority.has_privileges_of)

            depths = acl.measure_depths(entries, owner, acl.find_grant_options(table))
            for entry in sorted(entries.keys() - remaining.keys() - surplus.keys()):
                step = _Step(_Stage.REVOKE_DEPENDENT_COLUMNS, -depths.get(entry.needs, 0), column, entry.grantor)
                self._steps[step][entry] = True
                del entries[entry]

    def _record_changed_grantor(self, column: str | None, entry: Entry) -> None:
        label = describe_target(self._make_target(column))
        grantee = self._state.ref(entry.grantee).name
        grantor = self._state.ref(entry.grantor).name
        text = (
            f"{entry.privilege} on {label} is restored to {grantee} with grantor {self._owner.name} "
            f"instead of {grantor}"
        )
        self.limitations.append(((label, grantee, grantor), text))
