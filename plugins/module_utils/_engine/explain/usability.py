# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Annotate explanations with the reasons why the server would not let a role use a privilege."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence

from ..access.effective import NO_EFFECT, EffectiveAccess
from ..access.grants import OWNS, AccessGroup, GroupKey
from ..access.obstacles import Obstacle, measure_impact
from ..access.planned import PlannedAccess
from ..access.role_sets import IMMEDIATE, PUBLIC_BIT, RoleSet, split_roles
from ..common.grouping import group_by
from ..common.privileges import SHARED_KINDS
from ..model.snapshot import Object
from .compared_objects import ComparedObjects
from .model import EVERYTHING, LOST, ROLE, Explanation, HeldPrivilege, Unusable


def mark_unusable(
    explanations: Iterable[Explanation], access: PlannedAccess, requested: Sequence[ComparedObjects] = ()
) -> list[Explanation]:
    """Return the explanations with ``unusable`` set, split where the reasons differ between their objects.

    Args:
        explanations: The explanations. Lost privileges are evaluated before the plan, and all others after it.
        access: The effective access around the plan.
        requested: The object that the user asked about. Privileges on all objects of a kind are evaluated for it.
    """
    before = _UsabilityChecker(access.before)
    after = _UsabilityChecker(access.after)
    marked: list[Explanation] = []
    for explanation in explanations:
        checker = before if explanation.held.plan == LOST else after
        marked.extend(checker.mark(explanation, requested))
    return marked


class _UsabilityChecker:
    """Evaluates privileges on one side of a plan."""

    def __init__(self, access: EffectiveAccess) -> None:
        self._access = access
        self._roles = access.roles
        self._connecting = access.find_connecting()

    def mark(self, explanation: Explanation, requested: Sequence[ComparedObjects]) -> Iterator[Explanation]:
        held = explanation.held
        session_reasons = tuple(self._check_session(held))
        if not explanation.objects:
            yield explanation._replace(unusable=session_reasons + self._check_requested(held, requested))
            return
        by_reasons = group_by(explanation.objects, lambda item: self._check_object(held, held.schema, item))
        whole = explanation.whole and len(by_reasons) == 1
        for reasons, objects in by_reasons.items():
            yield explanation._replace(objects=tuple(objects), whole=whole, unusable=session_reasons + reasons)

    def _check_session(self, held: HeldPrivilege) -> Iterator[Unusable]:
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

    def _check_requested(self, held: HeldPrivilege, requested: Sequence[ComparedObjects]) -> tuple[Unusable, ...]:
        """Check a privilege on all objects of a kind against the requested object, if there is exactly one."""
        candidates: list[tuple[str | None, Object]] = []
        for compared in requested:
            if compared.kind == held.kind:
                candidates.extend((compared.schema, item) for item in compared.objects)
        if len(candidates) != 1:
            return ()
        schema, item = candidates[0]
        return self._check_object(held, schema, item)

    def _check_object(self, held: HeldPrivilege, schema: str | None, item: Object) -> tuple[Unusable, ...]:
        """Return the reasons why a statement on an object fails for the role, after any required SET ROLE."""
        key = GroupKey(held.kind, schema)
        group = self._access.index(key).get(item.oid)
        if group is None or schema is None:
            return ()
        current_user = self._get_bit(held.set_role or held.role)
        obstacles = list(self._list_obstacles(key, group, item, held.privilege))
        reasons = []
        for obstacle in obstacles:
            if obstacle.roles & current_user:
                reasons.append(Unusable(obstacle.code, obstacle.message))
        if not reasons:
            return ()

        holders = self._access.find_granted(IMMEDIATE, group, held.privilege)
        workaround = self._find_set_role_target(held.role, holders & ~measure_impact(obstacles).affected)
        if workaround is not None:
            # Without this remark, the role would appear to be locked out.
            reasons.append(Unusable("needs_set_role", f"works after SET ROLE {workaround}"))
        return tuple(dict.fromkeys(reasons))

    def _list_obstacles(self, key: GroupKey, group: AccessGroup, item: Object, privilege: str) -> Iterator[Obstacle]:
        message = f"no USAGE on schema {key.schema}"
        if self._access.is_reachable_by_oid(key, group) and privilege != OWNS:
            message += " (indirect use is still possible)"
        yield Obstacle("no_schema_usage", message, ~self._access.find_schema_users(IMMEDIATE, str(key.schema)))
        if privilege in NO_EFFECT.get(key.kind, ()):
            yield Obstacle("no_effect", f"no effect on a {key.kind.replace('_', ' ')}", self._roles.all)
        yield from self._access.list_obstacles(key.kind, item.oid, privilege)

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
