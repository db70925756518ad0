# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Annotate explanations with the reasons why the server would not let a role use a privilege."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from functools import cached_property
from typing import NamedTuple

from ..access.effective import NO_EFFECT, EffectiveAccess
from ..access.grants import OWNS, AccessGroup, GroupKey
from ..access.obstacles import Obstacle, measure_impact
from ..access.role_sets import IMMEDIATE, PUBLIC_BIT, RoleSet, split_roles
from ..common.grouping import group_by
from ..common.privileges import SHARED_KINDS
from ..model.objects import Object
from .compared_objects import ComparedObjects
from .model import EVERYTHING, ROLE, Explanation, HeldPrivilege, Unusable


class _Conditions(NamedTuple):
    """What decides whether a role can use a privilege on an object.

    Attributes:
        obstacles: The obstacles.
        unobstructed: The roles that have the privilege and meet none of them.
    """

    obstacles: tuple[Obstacle, ...] = ()
    unobstructed: RoleSet = 0


class Usability:
    """The conditions for using a privilege on the objects of one explanation. They are the same for every role."""

    def __init__(self, checker: UsabilityChecker, explanation: Explanation) -> None:
        self._checker = checker
        self._explanation = explanation

    @property
    def is_uniform(self) -> bool:
        """Whether no role can have different reasons for different objects."""
        return len(self._explanation.objects) < 2 or len(self._positions) == 1

    def count_parts(self, held: HeldPrivilege) -> int:
        """Return the number of explanations that ``mark`` yields for a role's privilege."""
        return len({self._checker.list_reasons(held, conditions) for conditions in self._positions})

    def mark(self, explanation: Explanation, requested: Sequence[ComparedObjects] = ()) -> Iterator[Explanation]:
        """Yield an explanation with ``unusable`` set, split where the reasons differ between its objects.

        Args:
            explanation: The explanation that was passed to the constructor, or the same for another role.
            requested: The object that the user asked about. Privileges on all objects of a kind are evaluated for it.
        """
        held = explanation.held
        session_reasons = tuple(self._checker.check_session(held))
        if not explanation.objects:
            yield explanation._replace(unusable=session_reasons + self._checker.check_requested(held, requested))
            return
        by_reasons = group_by(self._positions, lambda conditions: self._checker.list_reasons(held, conditions))
        for reasons, cases in by_reasons.items():
            part = explanation._replace(unusable=session_reasons + reasons)
            if len(by_reasons) > 1:
                positions = sorted(position for conditions in cases for position in self._positions[conditions])
                part = part._replace(objects=tuple(part.objects[position] for position in positions), whole=False)
            yield part

    @cached_property
    def _positions(self) -> Mapping[_Conditions, Sequence[int]]:
        held = self._explanation.held
        conditions = list(self._checker.list_conditions(held, held.schema, self._explanation.objects))
        return group_by(range(len(conditions)), conditions.__getitem__)


class UsabilityChecker:
    """Evaluates privileges on one side of a plan."""

    def __init__(self, access: EffectiveAccess) -> None:
        self._access = access
        self._roles = access.roles
        self._connecting = access.find_connecting()

    def check_session(self, held: HeldPrivilege) -> Iterator[Unusable]:
        """Yield the reasons why no session can act as the role."""
        state = self._access.state
        oid = state.role_oid(held.role)
        if oid is None:
            return
        role = self._roles.bits[oid]
        needs_connect = held.kind not in (ROLE, EVERYTHING, *SHARED_KINDS)
        if not state.roles[oid].login:
            member_logins = self._roles.find_members(role) & self._roles.logins
            if needs_connect:
                member_logins &= self._connecting
            if not member_logins:
                yield Unusable("no_login", "NOLOGIN, and no member can connect")
            return
        if not role & self._roles.logins:
            yield Unusable("connection_limit", "CONNECTION LIMIT 0")
        if needs_connect and not role & self._connecting:
            yield Unusable("no_connect", f"no CONNECT on database {state.server.database}")

    def check_requested(self, held: HeldPrivilege, requested: Sequence[ComparedObjects]) -> tuple[Unusable, ...]:
        """Check a privilege on all objects of a kind against the requested object, if there is exactly one."""
        candidates: list[tuple[str | None, Object]] = []
        for compared in requested:
            if compared.kind == held.kind:
                candidates.extend((compared.schema, item) for item in compared.objects)
        if len(candidates) != 1:
            return ()
        schema, item = candidates[0]
        (conditions,) = self.list_conditions(held, schema, [item])
        return self.list_reasons(held, conditions)

    def list_conditions(
        self, held: HeldPrivilege, schema: str | None, objects: Iterable[Object]
    ) -> Iterator[_Conditions]:
        """Yield the conditions for using a privilege on each of some objects."""
        key = GroupKey(held.kind, schema)
        groups = self._access.index(key)
        known: dict[object, _Conditions] = {}
        for item in objects:
            group = groups.get(item.oid)
            if group is None or schema is None:
                yield _Conditions()
                continue
            own = self._access.list_obstacles(key.kind, item.oid, held.privilege)
            identity = id(group), *own
            if identity not in known:
                obstacles = (*self._list_group_obstacles(key, group, held.privilege), *own)
                holders = self._access.find_granted(IMMEDIATE, group, held.privilege)
                known[identity] = _Conditions(obstacles, holders & ~measure_impact(obstacles).affected)
            yield known[identity]

    def list_reasons(self, held: HeldPrivilege, conditions: _Conditions) -> tuple[Unusable, ...]:
        """Return the reasons why a statement on an object fails for the role, after any required SET ROLE."""
        current_user = self._get_bit(held.set_role or held.role)
        reasons = []
        for obstacle in conditions.obstacles:
            if obstacle.roles & current_user:
                reasons.append(Unusable(obstacle.code, obstacle.message))
        if not reasons:
            return ()

        workaround = self._find_set_role_target(held.role, conditions.unobstructed)
        if workaround is not None:
            # Without this remark, the role would appear to be locked out.
            reasons.append(Unusable("needs_set_role", f"works after SET ROLE {workaround}"))
        return tuple(dict.fromkeys(reasons))

    def _list_group_obstacles(self, key: GroupKey, group: AccessGroup, privilege: str) -> Iterator[Obstacle]:
        message = f"no USAGE on schema {key.schema}"
        if self._access.is_reachable_by_oid(key, group) and privilege != OWNS:
            message += " (indirect use is still possible)"
        yield Obstacle("no_schema_usage", message, ~self._access.find_schema_users(IMMEDIATE, str(key.schema)))
        if privilege in NO_EFFECT.get(key.kind, ()):
            yield Obstacle("no_effect", f"no effect on a {key.kind.replace('_', ' ')}", self._roles.all)

    def _find_set_role_target(self, name: str, unobstructed: RoleSet) -> str | None:
        """Return the name of an unobstructed role to which an obstructed role can SET ROLE, if there is one."""
        role = self._get_bit(name)
        if role & (unobstructed | self._roles.superusers[IMMEDIATE]):
            return None
        for target in split_roles(unobstructed & self._roles.settable):
            if role & self._roles.find_acting(target):
                return self._roles.get_name(target)
        return None

    def _get_bit(self, name: str) -> RoleSet:
        oid = self._access.state.role_oid(name)
        if oid is None:
            return PUBLIC_BIT
        return self._roles.bits[oid]
