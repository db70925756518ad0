# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Mark the privileges in an explanation that the server would not let the role use, with the reasons."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence

from ..access.effective import NO_EFFECT, EffectiveAccess
from ..access.grants import OWNS, AccessGroup, GroupKey
from ..access.role_sets import IMMEDIATE, RoleSet, list_bits
from ..common.grouping import group_by
from ..common.privileges import SHARED_KINDS
from ..model.snapshot import PUBLIC_REF, Object
from ..planner.projection.access import PlannedAccess
from .model import EVERYTHING, LOST, ROLE, Explanation, HeldPrivilege, Unusable
from .objects import ComparedObjects


def mark_unusable(
    items: Iterable[Explanation], access: PlannedAccess, asked: Sequence[ComparedObjects] = ()
) -> list[Explanation]:
    """Return the items with ``unusable`` set, split where the reasons differ between their objects.

    A privilege that the plan revokes is evaluated before the plan, and all others after it. A privilege on all objects
    of a kind is evaluated for the ``asked`` object.
    """
    before, after = _Usability(access.before), _Usability(access.after)
    marked: list[Explanation] = []
    for item in items:
        usability = before if item.held.plan == LOST else after
        marked += usability.mark(item, asked)
    return marked


class _Usability:
    """Evaluates answers against one state."""

    def __init__(self, access: EffectiveAccess) -> None:
        self._access = access
        self._connecting = access.find_connecting()

    def mark(self, item: Explanation, asked: Sequence[ComparedObjects]) -> Iterator[Explanation]:
        answer = item.held
        session = tuple(self._check_session(answer))
        if not item.objects:
            targets = [(group.schema, one) for group in asked if group.kind == answer.kind for one in group.objects]
            reasons = self._check_object(answer, *targets[0]) if len(targets) == 1 else ()
            yield item._replace(unusable=(*session, *reasons))
            return
        by_reasons = group_by(item.objects, lambda one: self._check_object(answer, answer.schema, one))
        for reasons, objects in by_reasons.items():
            whole = item.whole and len(by_reasons) == 1
            yield item._replace(objects=tuple(objects), whole=whole, unusable=(*session, *reasons))

    def _check_session(self, answer: HeldPrivilege) -> Iterator[Unusable]:
        """Return why no session can act as the role."""
        state, roles = self._access.state, self._access.roles
        oid = state.role_oid(answer.role)
        if oid is None:
            return
        role, bit = state.roles[oid], roles.bits[oid]
        in_database = answer.kind not in (ROLE, EVERYTHING, *SHARED_KINDS)
        if not role.login:
            sessions = roles.logins & self._connecting if in_database else roles.logins
            if not roles.find_members(bit) & sessions:
                yield Unusable("no_login", "NOLOGIN, and no member can connect")
            return
        if not bit & roles.logins:
            yield Unusable("connection_limit", "CONNECTION LIMIT 0")
        if in_database and not bit & self._connecting:
            yield Unusable("no_connect", f"no CONNECT on database {state.server.database}")

    def _check_object(self, answer: HeldPrivilege, schema: str | None, item: Object) -> tuple[Unusable, ...]:
        """Return why a statement on an object fails for the role, or for the role that it has to set."""
        access = self._access
        key = GroupKey(answer.kind, schema)
        alike = access.index(key).get(item.oid)
        if alike is None or schema is None:
            return ()
        acting = self._find_bit(answer.role if answer.set_role is None else answer.set_role)
        obstacles = list(self._list_obstacles(key, alike, item, answer.privilege))
        reasons = [reason for reason, affected in obstacles if affected & acting]
        if reasons:
            able = access.find_granted(IMMEDIATE, alike, answer.privilege)
            for _reason, affected in obstacles:
                able &= ~affected
            reasons += self._suggest_set_role(answer.role, able)
        return tuple(dict.fromkeys(reasons))

    def _list_obstacles(
        self, key: GroupKey, alike: AccessGroup, item: Object, privilege: str
    ) -> Iterator[tuple[Unusable, RoleSet]]:
        access = self._access
        kind, schema = key[0], str(key[1])
        message = f"no USAGE on schema {schema}"
        if access.is_reachable_by_oid(key, alike) and privilege != OWNS:
            message += " (indirect use is still possible)"
        yield Unusable("no_schema_usage", message), ~access.find_schema_users(IMMEDIATE, schema)
        if privilege in NO_EFFECT.get(kind, ()):
            yield Unusable("no_effect", f"no effect on a {kind.replace('_', ' ')}"), access.roles.all
        for obstacle in access.list_obstacles(kind, item.oid, privilege):
            yield Unusable(obstacle.code, obstacle.message), obstacle.roles

    def _suggest_set_role(self, name: str, able: RoleSet) -> list[Unusable]:
        """Return a note if the role avoids the obstacles by SET ROLE, so that it is not mistaken for locked out."""
        roles = self._access.roles
        bit = self._find_bit(name)
        if bit & able or bit & roles.superusers[IMMEDIATE]:
            return []
        for number in list_bits(able & roles.settable):
            if bit & roles.find_acting(1 << number):
                return [Unusable("needs_set_role", f"works after SET ROLE {roles.names[number]}")]
        return []

    def _find_bit(self, name: str) -> RoleSet:
        oid = self._access.state.role_oid(name)
        return self._access.roles.bits[PUBLIC_REF.oid if oid is None else oid]
