# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Attribute changes in access to the changes that cause them, so that the summary can state each of them once."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from functools import cache

from ...access.effective import EffectiveAccess
from ...access.grants import OWNS
from ...access.role_sets import AFTER_SET_ROLE, IMMEDIATE, RoleSet
from ...common.grouping import group_by, select
from ...model.effects import Effect, MembershipEffect, SchemaEffect, TransferEffect
from .effective import list_role_names
from .grouping import Fact
from .holdings import Holdings
from .lines import ATTRIBUTE, MEMBERSHIP, Action, Cause

_Roles = frozenset[str]


class CauseFinder:
    """Sets the ``cause`` of facts about effective access.

    Args:
        effects: The effects of the plan's changes.
        after: The privileges after the plan.
        shown: The privileges after the plan, with only the memberships that the summary shows.

    Attributes:
        members: For each group, the roles that inherit its privileges after the plan, directly or indirectly.
    """

    def __init__(self, effects: Sequence[Effect], after: Holdings, shown: EffectiveAccess) -> None:
        self._after = after
        roles = shown.roles
        self.members: dict[str, _Roles] = {}
        for oid in {row.group for row in shown.state.memberships}:
            members = roles.find_reaching(IMMEDIATE, roles.bits[oid]) & ~roles.bits[oid]
            self.members[shown.state.ref(oid).name] = frozenset(list_role_names(roles, members))

        self._joined: dict[str, RoleSet] = defaultdict(int)
        #: The roles that statements name as members, by group.
        self._named_members: dict[str, set[str]] = defaultdict(set)
        for effect in select(effects, MembershipEffect):
            self._named_members[effect.group].add(effect.role)
            if effect.granted and effect.whole:
                self._joined[effect.role] |= after.get_bit(effect.group)
        self._owners = dict(_list_owners(effects))
        # Thousands of facts can share a large set of roles.
        self._find_inheriting = cache(self._collect_members)
        self._find_joining = cache(self._select_joining)
        self._divide = cache(_divide)

    def attribute(self, facts: Iterable[Fact]) -> list[Fact]:
        """Return the facts, split wherever their causes differ."""
        attributed = []
        for same in group_by(facts, lambda fact: (fact.form, fact.schema, fact.names, fact.qualifier)).values():
            for fact in same:
                privileges: dict[tuple[Cause, _Roles], set[str]] = defaultdict(set)
                for privilege in fact.privileges:
                    for part in self._split(fact, privilege, same):
                        privileges[part].add(privilege)
                for (cause, roles), found in privileges.items():
                    form = fact.form._replace(cause=cause)
                    attributed.append(fact._replace(form=form, roles=roles, privileges=frozenset(found)))
        return attributed

    def _split(self, fact: Fact, privilege: str, same: Sequence[Fact]) -> Iterator[tuple[Cause, _Roles]]:
        remaining = fact.roles
        for cause, roles in self._list_candidates(fact, privilege, same):
            if fact.form.kind == MEMBERSHIP:
                roles = roles - self._named_members[fact.names[0]]
            inside, remaining = self._divide(remaining, roles)
            if inside or not remaining:
                yield cause, inside
            if not remaining:
                return
        yield Cause.NONE, remaining

    def _list_candidates(self, fact: Fact, privilege: str, same: Sequence[Fact]) -> Iterator[tuple[Cause, _Roles]]:
        """Yield each cause with the roles to which it applies. ``same`` has the facts with this form and objects."""
        form = fact.form
        is_gain = form.action is Action.GAIN
        # The privileges that a previous owner loses are spelled out like any other loss.
        if self._owners and form.how == IMMEDIATE and not form.danger and (is_gain or privilege == OWNS):
            yield Cause.TRANSFER, self._find_transferred(fact, same)
        if not is_gain or form.kind == ATTRIBUTE:
            return
        if form.how == IMMEDIATE or (form.ordinary and form.how != AFTER_SET_ROLE):
            gaining = tuple(other.roles for other in same if privilege in other.privileges)
            yield Cause.GROUP, self._find_inheriting(gaining)
        if not self._joined.keys().isdisjoint(fact.roles):
            yield Cause.MEMBERSHIP, self._find_joining(fact.roles, self._after.find_users(fact, privilege))

    def _select_joining(self, roles: _Roles, users: RoleSet) -> _Roles:
        return frozenset(role for role in roles if self._joined.get(role, 0) & users)

    def _find_transferred(self, fact: Fact, same: Sequence[Fact]) -> _Roles:
        """Return the role from or to which statements transfer all of the fact's objects, if there is one."""
        owners = {self._owners.get((fact.schema, name, fact.form.action), "") for name in fact.names}
        if len(owners) == 1 and any(OWNS in other.privileges and owners <= other.roles for other in same):
            return frozenset(owners)
        return frozenset()

    def _collect_members(self, groups: tuple[_Roles, ...]) -> _Roles:
        members: set[str] = set()
        for names in groups:
            for name in names:
                members.update(self.members.get(name, ()))
        return frozenset(members)


def _divide(roles: _Roles, others: _Roles) -> tuple[_Roles, _Roles]:
    """Return the roles that are among ``others``, and the rest."""
    return roles & others, roles - others


def _list_owners(effects: Sequence[Effect]) -> Iterator[tuple[tuple[str, str, Action], str]]:
    """Yield the role that gains and the role that loses each object, keyed by schema, label and action."""
    for effect in select(effects, SchemaEffect):
        if effect.owner:
            yield ("", effect.schema, Action.GAIN), effect.owner.name
        if effect.before:
            yield ("", effect.schema, Action.LOSE), effect.before.name
    for transfer in select(effects, TransferEffect):
        for objects in (*transfer.objects.values(), transfer.sequences):
            for item in objects:
                yield (transfer.schema, item.label, Action.GAIN), transfer.owner
                yield (transfer.schema, item.label, Action.LOSE), transfer.before
