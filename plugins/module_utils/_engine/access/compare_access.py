# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Compare effective access before and after a plan."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from typing import NamedTuple

from ..common.privileges import KINDS
from .changes import (
    NO_TRANSITION,
    ROW_VISIBILITY,
    WITHOUT_SET_ROLE,
    AccessChange,
    ChangeCollector,
    Transition,
    find_ignored,
)
from .compare_defaults import compare_defaults
from .compare_roles import compare_roles
from .effective import NO_EFFECT, EffectiveAccess
from .grants import OWNS, AccessGroup, GroupKey
from .pairs import GroupPair, Side, pair_groups
from .role_sets import AFTER_SET_ROLE, EVERY_ROLE, IMMEDIATE, NO_USERS, PUBLIC_BIT, RoleSet, Users, partition_roles


class _Usability(NamedTuple):
    """The users of a privilege on one side of the plan, by three criteria.

    Attributes:
        direct: The roles that have the privilege and USAGE on the schema.
        working: The direct users that also have all indirectly required privileges.
        indirect: The direct users, and the roles that can use the objects by OID without USAGE on the schema.
    """

    direct: Users
    working: Users
    indirect: Users


def compare_access(before: EffectiveAccess, after: EffectiveAccess) -> list[AccessChange]:
    """Return the access that roles gain and lose.

    Access that remains through another privilege path is not lost. A role that becomes a superuser, or ceases to be
    one, has a change for SUPERUSER instead of changes for each privilege.

    Args:
        before: The access before the plan.
        after: The access after the plan. It must have been created with ``before.roles.names``.
    """
    regrouped = before.roles.find_regrouped(after.roles)
    unchanged_schemas = set()
    for name, schema in before.schemas.items():
        if _is_unchanged(schema, after.schemas.get(name), regrouped):
            unchanged_schemas.add(name)

    changes = list(compare_roles(before, after, regrouped))
    for key in sorted(before.objects.keys() | after.objects.keys(), key=str):
        same_schema_access = key.schema is None or key.schema in unchanged_schemas
        # A plan with a statement for each table has thousands of pairs that differ only in their objects.
        by_rules: dict[object, list[AccessChange]] = {}
        for pair in pair_groups(before, after, key):
            if same_schema_access and _is_pair_unchanged(pair, regrouped):
                continue
            rules = pair.rules
            if rules not in by_rules:
                by_rules[rules] = list(_compare_pair(before, after, pair))
            if found := by_rules[rules]:
                names = pair.list_names()
                changes += [change._replace(object_count=len(names), names=names) for change in found]
    changes.extend(compare_defaults(before, after, regrouped, unchanged_schemas))
    return changes


def _compare_pair(before: EffectiveAccess, after: EffectiveAccess, pair: GroupPair) -> Iterator[AccessChange]:
    """Yield the changes on a pair's objects, without their names. They depend only on its key and its ``rules``."""
    owner = pair.after.group.owner if pair.after.group else 0
    transferred = bool(pair.before.group and pair.before.group.owner != owner)
    for change in _compare_privileges(before, after, pair):
        yield from _split_by_policy(after, change._replace(owner=owner, transferred=transferred), pair.after)
    for change in _compare_grant_options(before, after, pair):
        yield change._replace(owner=owner)
    yield from _compare_row_visibility(before, after, pair)


def _is_pair_unchanged(pair: GroupPair, regrouped: RoleSet) -> bool:
    if not _is_unchanged(pair.before.group, pair.after.group, regrouped):
        return False
    return _is_unchanged(pair.before.table, pair.after.table, regrouped)


def _is_unchanged(old: AccessGroup | None, new: AccessGroup | None, regrouped: RoleSet) -> bool:
    """Return whether all roles certainly have the same access to two groups."""
    if old is None or new is None:
        return old is new
    if old.owner != new.owner or old.conditions != new.conditions:
        return False
    if old.holders != new.holders or old.grant_options != new.grant_options:
        return False
    if old.owner & regrouped:
        return False
    return not any(holders & regrouped for holders in old.holders.values())


# ---- privileges


def _compare_privileges(before: EffectiveAccess, after: EffectiveAccess, pair: GroupPair) -> Iterator[AccessChange]:
    key = pair.key
    # A view whose owner lacks a privilege fails even for superusers.
    reported_superusers = 0
    if key.kind == "view":
        reported_superusers = before.roles.superusers[IMMEDIATE] & after.roles.superusers[IMMEDIATE]

    collector = ChangeCollector()
    for privilege in _list_effective_privileges(key):
        users = _find_transition(before, after, pair, privilege)
        table_users = NO_TRANSITION
        if key.column:
            tables = GroupPair(GroupKey(key.kind, key.schema), Side(pair.before.table), Side(pair.after.table))
            table_users = _find_transition(before, after, tables, privilege)
        elif pair.before.group is None:
            # Access to an object that does not exist yet cannot be lost.
            users = Transition(users.before.intersection(users.after), users.after)
        if not users.changed and not table_users.changed:
            continue

        column_users = 0
        if privilege in KINDS[key.kind].column_privileges:
            column_users, _on_all_columns = _find_column_users(after, key, pair.after.columns, privilege)
        ignored = find_ignored(before, after, users) & ~reported_superusers
        indirect, by_name = _find_continuing_holders(before, after, pair, privilege)
        collector.add(
            privilege, users, ignored, table_users, column_users=column_users, indirect=indirect, by_name=by_name
        )
    return collector.list_changes(key)


def _list_effective_privileges(key: GroupKey) -> list[str]:
    without_effect = NO_EFFECT.get(key.kind, ())
    privileges = [name for name in KINDS[key.kind].privileges if name not in without_effect]
    if not key.column:
        privileges.append(OWNS)
    return privileges


def _find_transition(before: EffectiveAccess, after: EffectiveAccess, pair: GroupPair, privilege: str) -> Transition:
    """Return the users of a privilege, choosing for each role the criterion that reveals its change.

    A change in direct access always counts, so that a missing prerequisite never hides a gain. For all other roles, a
    change in whether their statements succeed counts, or else a change in a privilege that they use only indirectly.
    """
    old = _find_usability(before, pair, pair.before, privilege)
    new = _find_usability(after, pair, pair.after, privilege)
    direct = Transition(old.direct, new.direct)
    working = Transition(old.working, new.working)
    indirect = Transition(old.indirect, new.indirect)
    if pair.key.kind == "type" and privilege != OWNS:
        # PUBLIC has USAGE on nearly all types, which would repeat each change of USAGE on a schema.
        return indirect
    if direct == working == indirect:
        return direct
    if old.indirect.immediate & new.indirect.immediate & PUBLIC_BIT:
        # Creating or dropping a role does not change what every role can do.
        indirect = NO_TRANSITION
    fallback = _prefer_changed(working, _prefer_changed(indirect, direct))
    return _prefer_changed(direct, fallback)


def _prefer_changed(preferred: Transition, fallback: Transition) -> Transition:
    """Combine ``preferred`` for the roles that change in it with ``fallback`` for all other roles."""
    changed = preferred.changed
    before = preferred.before.restrict(changed).union(fallback.before.restrict(~changed))
    after = preferred.after.restrict(changed).union(fallback.after.restrict(~changed))
    return Transition(before, after)


def _find_usability(access: EffectiveAccess, pair: GroupPair, side: Side, privilege: str) -> _Usability:
    key = pair.key
    direct = _find_direct_users(access, key, side.group, privilege)
    all_columns_have_acl = len(side.columns) == pair.column_count
    if all_columns_have_acl and privilege in KINDS[key.kind].column_privileges:
        _on_any_column, on_all_columns = _find_column_users(access, key, side.columns, privilege)
        direct = direct.union(Users(on_all_columns, on_all_columns))
    if side.group is None:
        return _Usability(direct, direct, direct)

    working = _find_working_users(access, side.group, privilege, direct)
    indirect = direct
    if privilege != OWNS and access.is_reachable_by_oid(key, side.group):
        indirect = direct.union(access.find_granted_users(side.group, privilege))
    return _Usability(direct, working, indirect)


def _find_direct_users(access: EffectiveAccess, key: GroupKey, group: AccessGroup | None, privilege: str) -> Users:
    # A role that cannot connect cannot run SET ROLE.
    highest_level = IMMEDIATE if privilege == "CONNECT" else AFTER_SET_ROLE
    if group is not None:
        immediate = access.find_effective(IMMEDIATE, key, group, privilege)
        return Users(immediate, access.find_effective(highest_level, key, group, privilege))
    if key.column is not None:
        return NO_USERS
    # Predefined roles also cover objects that do not exist.
    immediate = access.find_predefined_users(IMMEDIATE, key.kind, privilege)
    return Users(immediate, access.find_predefined_users(highest_level, key.kind, privilege))


def _find_working_users(access: EffectiveAccess, group: AccessGroup, privilege: str, direct: Users) -> Users:
    """Return the direct users that also have all indirectly required privileges."""
    failing = dict(group.conditions.failing).get(privilege, 0)
    if not failing:
        return direct
    holders = direct.immediate | access.find_granted(IMMEDIATE, group, privilege)
    acting = access.roles.find_acting(holders & ~failing)
    return Users(direct.immediate & ~failing, direct.after_set_role & acting)


def _find_column_users(
    access: EffectiveAccess, key: GroupKey, columns: Iterable[AccessGroup], privilege: str
) -> tuple[RoleSet, RoleSet]:
    """Return the roles that can use any of these columns of a table, and those that can use all of them."""
    on_any_column = 0
    on_all_columns = EVERY_ROLE
    for column in columns:
        users = access.find_effective(IMMEDIATE, key, column, privilege)
        on_any_column |= users
        on_all_columns &= users
    # The intersection is empty if there are no columns.
    return on_any_column, on_all_columns & on_any_column


def _find_continuing_holders(
    before: EffectiveAccess, after: EffectiveAccess, pair: GroupPair, privilege: str
) -> tuple[RoleSet, RoleSet]:
    """Return the roles that keep a privilege and to which INDIRECT applies, and those to which BY_NAME applies."""
    old = pair.before.group
    new = pair.after.group
    schema = pair.key.schema
    if old is None or new is None or schema is None:
        return 0, 0
    holders = before.find_granted(IMMEDIATE, old, privilege) & after.find_granted(IMMEDIATE, new, privilege)
    had_usage = before.find_schema_users(IMMEDIATE, schema)
    has_usage = after.find_schema_users(IMMEDIATE, schema)
    indirect = holders & had_usage & has_usage
    by_name = 0
    if pair.key.kind == "function" and privilege == "EXECUTE" and new.conditions.referenced:
        by_name = holders & (had_usage ^ has_usage)
    return indirect, by_name


# ---- grant options


def _compare_grant_options(before: EffectiveAccess, after: EffectiveAccess, pair: GroupPair) -> Iterator[AccessChange]:
    """Yield the gains and losses of grant options. An owner's are implicit, and are reported with the ownership."""
    old = pair.before.group
    new = pair.after.group
    old_options = old.grant_options if old else {}
    new_options = new.grant_options if new else {}
    privileges = sorted(old_options.keys() | new_options.keys())
    if not privileges:
        return

    owners = Transition(_find_owners(before, old), _find_owners(after, new))
    collector = ChangeCollector()
    for privilege in privileges:
        had_option = before.roles.find_users(old_options.get(privilege, 0))
        has_option = after.roles.find_users(new_options.get(privilege, 0))
        users = Transition(had_option, has_option)
        collector.add(privilege, users, find_ignored(before, after, users), owners)
    for change in collector.list_changes(pair.key):
        yield change._replace(grant_option=True)


def _find_owners(access: EffectiveAccess, group: AccessGroup | None) -> Users:
    if group is None:
        return access.roles.find_users(0)
    return access.roles.find_users(group.owner)


# ---- row security


def _compare_row_visibility(before: EffectiveAccess, after: EffectiveAccess, pair: GroupPair) -> Iterator[AccessChange]:
    """Yield the roles that keep a privilege on tables while row security starts or stops hiding every row from them."""
    old = pair.before.group
    new = pair.after.group
    if old is None or new is None:
        return
    hidden_before = dict(old.conditions.no_policy)
    hidden_after = dict(new.conditions.no_policy)
    created = after.roles.all & ~before.roles.all
    for privilege in sorted(hidden_before.keys() | hidden_after.keys()):
        had_privilege = before.find_effective(IMMEDIATE, pair.key, old, privilege)
        has_privilege = after.find_effective(IMMEDIATE, pair.key, new, privilege)
        was_hidden = hidden_before.get(privilege, 0)
        is_hidden = hidden_after.get(privilege, 0)
        # Until it is created, a role counts as PUBLIC.
        if had_privilege & PUBLIC_BIT:
            had_privilege |= created
        if was_hidden & PUBLIC_BIT:
            was_hidden |= created

        keeping = had_privilege & has_privilege & ~find_ignored(before, after)
        losing_rows = keeping & is_hidden & ~was_hidden
        gaining_rows = keeping & was_hidden & ~is_hidden
        for lost, roles in ((True, losing_rows), (False, gaining_rows)):
            if roles:
                yield AccessChange(lost, ROW_VISIBILITY, roles, (privilege,), pair.key, 0, ())


def _split_by_policy(after: EffectiveAccess, change: AccessChange, side: Side) -> Iterator[AccessChange]:
    """Split a gain on tables by the roles and privileges for which row security has no permissive policy."""
    group = side.group or side.table
    if change.lost or change.key.kind != "table" or group is None or not group.conditions.no_policy:
        yield change
        return

    without_rows = _find_roles_without_rows(after, change, side, dict(group.conditions.no_policy))
    for roles in partition_roles(change.roles, without_rows.values()):
        by_flag: dict[bool, list[str]] = {False: [], True: []}
        for privilege, affected in without_rows.items():
            by_flag[bool(roles & affected)].append(privilege)
        for no_policy, privileges in by_flag.items():
            if privileges:
                yield change._replace(roles=roles, privileges=tuple(privileges), no_policy=no_policy)


def _find_roles_without_rows(
    after: EffectiveAccess, change: AccessChange, side: Side, no_policy: Mapping[str, RoleSet]
) -> dict[str, RoleSet]:
    """Return, for each privilege of a gain, the roles that cannot reach any row with it."""
    without_rows = dict.fromkeys(change.privileges, 0)
    for privilege in change.privileges:
        if privilege not in no_policy:
            continue
        holders: RoleSet = 0
        for group in (side.group, side.table, *side.columns):
            if group is not None:
                holders |= after.find_granted(IMMEDIATE, group, privilege)
        with_rows = holders & ~no_policy[privilege]
        if change.qualifier != WITHOUT_SET_ROLE:
            with_rows = after.roles.find_acting(with_rows)

        roles = change.roles & ~with_rows
        if roles != change.roles:
            # PUBLIC stands for all roles, so flagging it would suggest that none of them sees a row.
            roles &= ~PUBLIC_BIT
        without_rows[privilege] = roles
    return without_rows
