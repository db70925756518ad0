# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Find out which roles can use the privileges that they hold, given views, policies and other dependencies."""

from __future__ import annotations

from collections.abc import Sequence

from ..common.grouping import group_by
from ..model.snapshot import ObjectList, Snapshot
from .grants import TABLE_KINDS, UNCONDITIONAL, AccessGroup, Conditions, Grants, GroupKey
from .obstacles import NO_POLICY, Obstacle, unite
from .prerequisites import Prerequisites
from .role_sets import IMMEDIATE, LEVELS, RoleSet

#: Privileges that can be granted on these kinds, but do nothing.
NO_EFFECT = {
    "view": frozenset({"TRUNCATE", "REFERENCES", "MAINTAIN"}),
    "materialized_view": frozenset({"INSERT", "UPDATE", "DELETE", "TRUNCATE", "REFERENCES", "TRIGGER"}),
}

#: The privileges that can have prerequisites, by kind.
_WITH_PREREQUISITES = {
    "table": ("SELECT", "INSERT", "UPDATE", "DELETE", "TRUNCATE"),
    "view": ("SELECT", "INSERT", "UPDATE", "DELETE"),
    "function": ("EXECUTE",),
}


class EffectiveAccess(Grants):
    """Effective access in a state: the privileges that roles hold, and the conditions under which they can use them."""

    def __init__(self, state: Snapshot, names: list[str] | None = None) -> None:
        super().__init__(state, names)
        self._prerequisites = Prerequisites(self)
        if any(state.code_use):
            self._split_by_conditions()

    def _split_by_conditions(self) -> None:
        """Split groups with the same ACL whose objects have different conditions."""
        code = self.state.code_use
        candidates = {use.view for use in code.views}
        candidates.update(code.trigger_functions, code.referenced, code.function_calls, code.row_security)
        candidates.update(relation for relation, _privilege in (*code.relation_calls, *code.foreign_keys))
        split: dict[GroupKey, list[AccessGroup]] = {}
        for key, groups in self.objects.items():
            if key[0] in (*TABLE_KINDS, "function"):
                split[key] = [part for alike in groups for part in self._split(key[0], alike, candidates)]
        self.objects.update(split)
        self._indexes.clear()

    def _split(self, kind: str, alike: AccessGroup, candidates: set[int]) -> list[AccessGroup]:
        by_conditions = group_by(
            alike.members.objects(),
            lambda item: self._find_conditions(kind, item.oid) if item.oid in candidates else UNCONDITIONAL,
        )
        if len(by_conditions) == 1:
            return [alike._replace(conditions=next(iter(by_conditions)))]
        return [
            alike._replace(members=ObjectList.of(items), conditions=conditions)
            for conditions, items in by_conditions.items()
        ]

    def _find_conditions(self, kind: str, oid: int) -> Conditions:
        limits, failing, no_policy = [], [], []
        for privilege in _WITH_PREREQUISITES.get(kind, ()):
            obstacles = self.list_obstacles(kind, oid, privilege)
            if not obstacles:
                continue
            # A higher level reaches more privileges, so it has no obstacles that the first one lacks.
            if any(obstacle.absolute for obstacle in obstacles):
                by_level = [self.list_obstacles(kind, oid, privilege, level) for level in LEVELS]
                excluded = [unite(obstacle for obstacle in found if obstacle.absolute) for found in by_level]
                limits.append((privilege, tuple(self.roles.all & ~roles for roles in excluded)))
            refused = unite(obstacle for obstacle in obstacles if obstacle.raises and not obstacle.absolute)
            if refused:
                failing.append((privilege, refused))
            without_rows = unite(obstacle for obstacle in obstacles if obstacle.code == NO_POLICY)
            if without_rows:
                no_policy.append((privilege, without_rows))
        return Conditions(tuple(limits), tuple(failing), tuple(no_policy), oid in self.state.code_use.referenced)

    def list_obstacles(self, kind: str, oid: int, privilege: str, level: int = IMMEDIATE) -> Sequence[Obstacle]:
        """Return why roles that hold a privilege, and USAGE on the schema, still cannot use an object."""
        if privilege not in _WITH_PREREQUISITES.get(kind, ()):
            return ()
        prerequisites = self._prerequisites
        if kind != "function":
            relation = prerequisites.lookup.find_relation(oid)
            return prerequisites.for_relation(relation, privilege, level) if relation else ()
        if oid in self.state.code_use.trigger_functions:
            return (Obstacle("no_effect", "only a trigger can call it", self.roles.all, absolute=True),)
        function = prerequisites.lookup.find_function(oid)
        return prerequisites.for_function(function) if function else ()

    @staticmethod
    def is_reachable_by_oid(key: GroupKey, alike: AccessGroup) -> bool:
        """Return whether a privilege on the objects matters even without USAGE on their schema.

        That holds for all sequences, because nextval() takes an OID, and for all types, because CREATE TABLE AS takes
        them from a query.
        """
        return key[0] in ("sequence", "type") or alike.conditions.referenced

    def find_able(self, level: int, key: GroupKey, alike: AccessGroup, privilege: str) -> RoleSet:
        """Return who can use a privilege: what lies in a schema also takes USAGE there.

        USAGE of one role and SELECT of another are enough, even if each takes SET ROLE: PREPARE as the first one, and
        EXECUTE as the second. ``Conditions.failing`` does not count here, because some statement may still work.
        """
        able = self.find_granted(level, alike, privilege)
        if key[0] == "sequence" and privilege == "USAGE":
            # UPDATE is enough for nextval().
            able |= self.find_granted(level, alike, "UPDATE")
        for name, sets in alike.conditions.limits:
            able &= sets[level] if name == privilege else able
        return able if key[1] is None else able & self.find_schema_users(level, key[1])
