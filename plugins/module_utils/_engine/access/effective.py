# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Compute which roles can use the privileges that they hold, given views, policies and other dependencies."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence

from ..model.not_read import require
from ..model.object_id import ObjectId
from ..model.objects import Object, ObjectList
from ..model.snapshot import Snapshot
from .grants import TABLE_KINDS, UNCONDITIONAL, AccessGroup, Conditions, Grants, GroupKey
from .obstacles import NO_POLICY, Obstacle, measure_impact
from .prerequisites import Prerequisites
from .role_sets import IMMEDIATE, LEVELS, RoleSet

#: The privileges that can be granted but have no effect, by object kind.
NO_EFFECT = {
    "view": frozenset({"TRUNCATE", "REFERENCES", "MAINTAIN"}),
    "materialized_view": frozenset({"INSERT", "UPDATE", "DELETE", "TRUNCATE", "REFERENCES", "TRIGGER"}),
}

#: The privileges that can have prerequisites, by object kind.
_WITH_PREREQUISITES = {
    "table": ("SELECT", "INSERT", "UPDATE", "DELETE", "TRUNCATE"),
    "view": ("SELECT", "INSERT", "UPDATE", "DELETE"),
    "function": ("EXECUTE",),
}


class EffectiveAccess(Grants):
    """The privileges that roles hold, and the conditions under which they can use them.

    Attributes:
        code_use: See ``Snapshot``. Effective access cannot be computed without it.
        column_names: Likewise.
        lookup: The relations and functions by OID.
    """

    def __init__(self, state: Snapshot, names: list[str] | None = None) -> None:
        super().__init__(state, names)
        self.code_use = require(state.code_use)
        self.column_names = require(state.column_names)
        self._prerequisites = Prerequisites(self)
        self.lookup = self._prerequisites.lookup
        if any(self.code_use):
            self._split_by_conditions()

    def find_effective(self, level: int, key: GroupKey, group: AccessGroup, privilege: str) -> RoleSet:
        """Return the roles that can use a privilege, which also requires USAGE on the objects' schema.

        USAGE through one role and SELECT through another are enough, even if each requires SET ROLE: a session can
        PREPARE as the first and EXECUTE as the second. ``Conditions.failing`` is not considered, because some statement
        may still work.
        """
        roles = self.find_granted(level, group, privilege)
        if key.kind == "sequence" and privilege == "USAGE":
            # UPDATE is enough for nextval().
            roles |= self.find_granted(level, group, "UPDATE")
        for limited_privilege, by_level in group.conditions.limits:
            if limited_privilege == privilege:
                roles &= by_level[level]
        if key.schema is not None:
            roles &= self.find_schema_users(level, key.schema)
        return roles

    def list_obstacles(self, kind: str, oid: int, privilege: str, level: int = IMMEDIATE) -> Sequence[Obstacle]:
        """Return the reasons why roles with a privilege and with USAGE on the schema still cannot use an object."""
        if privilege not in _WITH_PREREQUISITES.get(kind, ()):
            return ()
        if kind == "function":
            return self._list_function_obstacles(oid)
        relation = self.lookup.find_relation(oid)
        if relation is None:
            return ()
        return self._prerequisites.check_relation(relation, privilege, level)

    @staticmethod
    def is_reachable_by_oid(key: GroupKey, group: AccessGroup) -> bool:
        """Return whether a privilege on the objects matters even without USAGE on their schema.

        This is true of all sequences, because nextval() accepts an OID, and of all types, because CREATE TABLE AS takes
        them from a query.
        """
        return key.kind in ("sequence", "type") or group.conditions.referenced

    def _list_function_obstacles(self, oid: int) -> Sequence[Obstacle]:
        if oid in self.code_use.trigger_functions:
            return (Obstacle("no_effect", "only a trigger can call it", self.roles.all, absolute=True),)
        function = self.lookup.find_function(oid)
        if function is None:
            return ()
        return self._prerequisites.check_function(function)

    def _split_by_conditions(self) -> None:
        """Split the groups whose objects have the same ACL but different conditions."""
        candidates = self._find_candidates()
        # Conditions are computed from the unsplit groups, so those are replaced only at the end.
        split: dict[GroupKey, list[AccessGroup]] = defaultdict(list)
        for key, groups in self.objects.items():
            if key.kind in TABLE_KINDS or key.kind == "function":
                for group in groups:
                    split[key].extend(self._split_group(key.kind, group, candidates))
        self.objects.update(split)
        self._indexes.clear()

    def _find_candidates(self) -> set[ObjectId]:
        """Return the objects that can have conditions."""
        code = self.code_use
        relations = set(code.view_needs)
        relations.update(code.row_security)
        for relation, _privilege in (*code.relation_calls, *code.foreign_keys):
            relations.add(relation)
        functions = (*code.trigger_functions, *code.function_calls)
        return {*code.referenced, *map(ObjectId.relation, relations), *map(ObjectId.function, functions)}

    def _split_group(self, kind: str, group: AccessGroup, candidates: set[ObjectId]) -> list[AccessGroup]:
        by_conditions: dict[Conditions, list[Object]] = defaultdict(list)
        for item in group.members.objects():
            conditions = UNCONDITIONAL
            if ObjectId.of(kind, item.oid) in candidates:
                conditions = self._find_conditions(kind, item.oid)
            by_conditions[conditions].append(item)

        if len(by_conditions) == 1:
            (conditions,) = by_conditions
            return [group._replace(conditions=conditions)]
        parts = []
        for conditions, items in by_conditions.items():
            parts.append(group._replace(members=ObjectList.of(items), conditions=conditions))
        return parts

    def _find_conditions(self, kind: str, oid: int) -> Conditions:
        limits = []
        failing = []
        no_policy = []
        for privilege in _WITH_PREREQUISITES.get(kind, ()):
            obstacles = self.list_obstacles(kind, oid, privilege)
            # A higher level has more privileges, so it has no obstacles that the first level lacks.
            if any(obstacle.absolute for obstacle in obstacles):
                limits.append((privilege, self._find_limits(kind, oid, privilege)))

            failing_roles = roles_without_policy = 0
            for obstacle in obstacles:
                if obstacle.raises and not obstacle.absolute:
                    failing_roles |= obstacle.roles
                if obstacle.code == NO_POLICY:
                    roles_without_policy |= obstacle.roles
            if failing_roles:
                failing.append((privilege, failing_roles))
            if roles_without_policy:
                no_policy.append((privilege, roles_without_policy))
        referenced = ObjectId.of(kind, oid) in self.code_use.referenced
        return Conditions(tuple(limits), tuple(failing), tuple(no_policy), referenced)

    def _find_limits(self, kind: str, oid: int, privilege: str) -> tuple[RoleSet, ...]:
        """Return, for each level, the roles that no absolute obstacle affects."""
        limits = []
        for level in LEVELS:
            impact = measure_impact(self.list_obstacles(kind, oid, privilege, level))
            limits.append(self.roles.all & ~impact.blocked)
        return tuple(limits)
