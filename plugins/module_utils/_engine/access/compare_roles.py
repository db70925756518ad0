# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Compare role attributes and memberships before and after a plan."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator

from ..model.memberships import DATABASE_OWNER
from ..model.roles import Role
from .changes import ADMIN, ATTRIBUTES, CONNECTION_LIMIT, MEMBER, SET_ROLE, AccessChange, ChangeCollector, Transition
from .effective import EffectiveAccess
from .grants import GroupKey
from .role_sets import AFTER_SET_ROLE, IMMEDIATE, LEVELS, RoleGraph, RoleSet, Users

#: Attributes that count only for the role that logs in.
_LOGIN_ATTRIBUTES = ("login", "replication")

#: Attributes that a session acquires with SET ROLE.
_SET_ROLE_ATTRIBUTES = ("createrole", "createdb", "bypassrls")


def compare_roles(before: EffectiveAccess, after: EffectiveAccess, regrouped: RoleSet) -> Iterator[AccessChange]:
    """Yield the gains and losses of superuser status, other role attributes and memberships.

    Args:
        before: The access before the plan.
        after: The access after the plan.
        regrouped: The roles whose effective members change. See ``RoleGraph.find_regrouped``.
    """
    yield from _compare_superusers(before.roles, after.roles, lost=True)
    yield from _compare_superusers(after.roles, before.roles, lost=False)
    superusers = before.roles.superusers[AFTER_SET_ROLE] | after.roles.superusers[AFTER_SET_ROLE]
    ignored = after.roles.unreported | superusers
    yield from _compare_attributes(before, after, ignored)
    yield from _compare_memberships(before, after, regrouped, ignored)


def _compare_superusers(present: RoleGraph, other_side: RoleGraph, *, lost: bool) -> Iterator[AccessChange]:
    """Yield the roles that have superuser access only in ``present``, each at the lowest level that differs."""
    reported: RoleSet = 0
    for level in LEVELS:
        roles = present.superusers[level] & ~other_side.superusers[level] & ~reported
        reported |= roles
        if roles:
            yield AccessChange(lost, level, roles, ("SUPERUSER",), ATTRIBUTES, 0, ())


def _compare_attributes(before: EffectiveAccess, after: EffectiveAccess, ignored: RoleSet) -> Iterator[AccessChange]:
    transitions = {}
    for attribute in (*_LOGIN_ATTRIBUTES, *_SET_ROLE_ATTRIBUTES):
        users = Transition(_find_attribute_users(before, attribute), _find_attribute_users(after, attribute))
        transitions[attribute] = users
        # Even a superuser needs LOGIN.
        omitted = 0 if attribute == "login" else ignored
        yield from _list_attribute_changes(attribute.upper(), users, omitted)

    keeping_login = transitions["login"].before.immediate & transitions["login"].after.immediate
    could_connect = before.roles.logins & keeping_login
    can_connect = after.roles.logins & keeping_login
    users = Transition(Users(could_connect, could_connect), Users(can_connect, can_connect))
    yield from _list_attribute_changes(CONNECTION_LIMIT, users, 0)


def _find_attribute_users(access: EffectiveAccess, attribute: str) -> Users:
    holders = after_set_role = 0
    for role in access.state.roles.values():
        if not getattr(role, attribute):
            continue
        holders |= access.roles.bits[role.oid]
        if attribute in _SET_ROLE_ATTRIBUTES:
            after_set_role |= access.roles.find_becoming(AFTER_SET_ROLE, role.oid)
    return Users(holders, holders | after_set_role)


def _list_attribute_changes(attribute: str, users: Transition, ignored: RoleSet) -> Iterator[AccessChange]:
    collector = ChangeCollector()
    collector.add(attribute, users, ignored)
    return collector.list_changes(ATTRIBUTES)


def _compare_memberships(
    before: EffectiveAccess, after: EffectiveAccess, regrouped: RoleSet, ignored: RoleSet
) -> Iterator[AccessChange]:
    old_admins = _find_admins(before)
    new_admins = _find_admins(after)
    roles = {**before.state.roles, **after.state.roles}
    for role in roles.values():
        if role.name == DATABASE_OWNER:
            continue
        bit = after.roles.bits.get(role.oid) or before.roles.bits[role.oid]
        if bit & regrouped:
            members = Transition(before.roles.find_users(bit), after.roles.find_users(bit))
            yield from _list_membership_changes(MEMBER, role, members, ignored | bit)

        if role.oid not in after.state.roles:
            continue
        had_admin = old_admins.get(role.name, 0)
        has_admin = new_admins.get(role.name, 0)
        if had_admin != has_admin or had_admin & regrouped:
            admins = Transition(before.roles.find_users(had_admin), after.roles.find_users(has_admin))
            yield from _list_membership_changes(ADMIN, role, admins, ignored | bit)

        if role.oid in before.state.roles:
            yield from _compare_set_role(before.roles, after.roles, role, ignored)


def _compare_set_role(before: RoleGraph, after: RoleGraph, role: Role, ignored: RoleSet) -> Iterator[AccessChange]:
    could_set = before.find_becoming(AFTER_SET_ROLE, role.oid)
    can_set = after.find_becoming(AFTER_SET_ROLE, role.oid)
    if could_set == can_set:
        return
    # For members that do not inherit on both sides of the plan, this is already reported as a MEMBER change.
    bit = after.bits[role.oid]
    inheriting = before.reach(IMMEDIATE, bit) & after.reach(IMMEDIATE, bit)
    users = Transition(Users(could_set, could_set), Users(can_set, can_set))
    yield from _list_membership_changes(SET_ROLE, role, users, ignored | ~inheriting)


def _find_admins(access: EffectiveAccess) -> dict[str, RoleSet]:
    """Return, by role name, its direct members that have ADMIN OPTION."""
    bits = access.roles.bits
    admins: dict[str, RoleSet] = defaultdict(int)
    for membership in access.state.memberships:
        if membership.admin:
            admins[access.state.roles[membership.group].name] |= bits[membership.member]
    return admins


def _list_membership_changes(
    privilege: str, group: Role, users: Transition, ignored: RoleSet
) -> Iterator[AccessChange]:
    collector = ChangeCollector()
    collector.add(privilege, users, ignored)
    return collector.list_changes(GroupKey("role"), names=(group.name,), object_count=1)
