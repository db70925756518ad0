# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Compare who can do what before and after a plan, whatever the way."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from typing import NamedTuple

from ..common.privileges import KINDS
from ..model.snapshot import Object
from .changes import ROW_VISIBILITY, WITHOUT_SET_ROLE, Able, AccessChange, Found, find_ignored
from .compare_defaults import compare_defaults
from .compare_roles import compare_roles
from .effective import NO_EFFECT, EffectiveAccess
from .grants import OWNS, AccessGroup, GroupKey
from .role_sets import AFTER_SET_ROLE, IMMEDIATE, PUBLIC_BIT, RoleSet


class _Pair(NamedTuple):
    """Objects that are alike before and after. None: they are not there then.

    For columns, ``tables`` are the tables, because a privilege on a table is one on its columns, too. For tables,
    ``columns`` are their columns with an ACL, and ``column_count`` is the number of all their columns. ``objects``
    is empty if they are all the members of a side.
    """

    sides: tuple[AccessGroup | None, AccessGroup | None]
    tables: tuple[AccessGroup | None, AccessGroup | None]
    columns: tuple[tuple[AccessGroup, ...], tuple[AccessGroup, ...]]
    column_count: int | None
    object_count: int
    objects: list[Object]


def compare_access(before: EffectiveAccess, after: EffectiveAccess) -> list[AccessChange]:
    """Return what everybody loses and gains. ``after`` was made with the names of ``before``.

    Access that remains by another way is not lost. Who becomes a superuser, or stops being one, has a change for
    SUPERUSER and no others.
    """
    moved = before.roles.find_moved(after.roles)
    same_schemas = {
        name
        for name, old in before.schemas.items()
        if name in after.schemas and _is_same(old, after.schemas[name], moved)
    }
    changes = list(compare_roles(before, after, moved))
    for key in sorted({*before.objects, *after.objects}, key=str):
        for pair in _pair(before, after, key):
            same_place = key[1] is None or key[1] in same_schemas
            if not (same_place and _is_same(*pair.sides, moved) and _is_same(*pair.tables, moved)):
                for change in _compare_pair(before, after, key, pair):
                    changes += _split_by_policy(after, change, pair)
                changes += _compare_grant_options(before, after, key, pair)
                changes += _compare_visible_rows(before, after, key, pair)
    return [*changes, *compare_defaults(before, after)]


def _is_same(old: AccessGroup | None, new: AccessGroup | None, moved: RoleSet) -> bool:
    """Return whether everybody can do the same with objects. ``moved``: the roles that others reach before or after."""
    if old is None or new is None:
        return old is new
    if (old.owner, old.holders, old.conditions) != (new.owner, new.holders, new.conditions):
        return False
    if old.grant_options != new.grant_options:
        return False
    return not (old.owner & moved or any(holders & moved for holders in old.holders.values()))


def _pair(before: EffectiveAccess, after: EffectiveAccess, key: GroupKey) -> Iterable[_Pair]:
    """Pair the groups that share objects. Names are only decoded in schemas whose groups differ."""
    old, new = before.objects.get(key, []), after.objects.get(key, [])
    same = {alike.members.text: alike for alike in new}
    kind, schema, column = key
    columns = [{} if column else access.find_columns(kind, schema) for access in (before, after)]
    if not (column or any(columns) or "" in same) and same.keys() == {alike.members.text for alike in old}:
        for alike in old:
            yield _Pair((alike, same[alike.members.text]), (None, None), ((), ()), None, alike.members.count, [])
        return
    sides = [{item.oid: (alike, item) for alike in side for item in alike.members.objects()} for side in (old, new)]
    tables = [access.index((kind, schema, None)) if column else {} for access in (before, after)]
    found: dict[tuple[int | None, ...], _Pair] = {}
    for oid, (_alike, item) in {**sides[1], **sides[0]}.items():
        was, will = (side[oid][0] if oid in side else None for side in sides)
        table_was, table_will = (side.get(oid) for side in tables)
        with_acl = columns[0].get(oid, ()), columns[1].get(oid, ())
        count = after.state.column_counts.get(oid) if any(with_acl) else None
        number = (
            id(was),
            id(will),
            id(table_was),
            id(table_will),
            count,
            *(id(one) for side in with_acl for one in side),
        )
        pair = found.get(number) or _Pair((was, will), (table_was, table_will), with_acl, count, 0, [])
        pair.objects.append(item)
        found[number] = pair._replace(object_count=pair.object_count + 1)
    yield from found.values()


def _compare_pair(
    before: EffectiveAccess, after: EffectiveAccess, key: GroupKey, pair: _Pair
) -> Iterator[AccessChange]:
    found, kind = Found(), KINDS[key[0]]
    # A view whose owner lacks a privilege fails even for superusers.
    superusers = before.roles.superusers[IMMEDIATE] & after.roles.superusers[IMMEDIATE] if key[0] == "view" else 0
    for privilege in (*kind.privileges, *(() if key[2] else (OWNS,))):
        if privilege in NO_EFFECT.get(key[0], ()):
            continue
        sides = _find_sides(before, after, key, pair.sides, privilege, pair)
        if pair.sides[0] is None and not key[2]:
            # What does not exist yet cannot be lost.
            sides[0] = sides[0][0] & sides[1][0], sides[0][1] & sides[1][1]
        tables = [(0, 0), (0, 0)]
        if key[2]:
            tables = _find_sides(before, after, (key[0], key[1], None), pair.tables, privilege, pair)
        some: RoleSet = 0
        if any(pair.columns) and privilege in kind.column_privileges:
            some, _every = _find_column_users(after, key, pair.columns[1], privilege)
        if sides[0] != sides[1] or tables[0] != tables[1]:
            ignored = find_ignored(before, after, sides) & ~superusers
            found.add(privilege, sides, ignored, tables, some, *_find_keeping(before, after, key, pair, privilege))
    return found.list_changes(key, _list_names(pair), pair.object_count)


def _find_keeping(
    before: EffectiveAccess, after: EffectiveAccess, key: GroupKey, pair: _Pair, privilege: str
) -> tuple[RoleSet, RoleSet]:
    """Return the roles that hold a privilege before and after the plan: those for INDIRECT, and those for BY_NAME."""
    old, new = pair.sides
    kind, schema, _column = key
    if old is None or new is None or schema is None:
        return 0, 0
    holding = before.find_granted(IMMEDIATE, old, privilege) & after.find_granted(IMMEDIATE, new, privilege)
    had_usage, has_usage = before.find_schema_users(IMMEDIATE, schema), after.find_schema_users(IMMEDIATE, schema)
    is_called = kind == "function" and privilege == "EXECUTE" and new.conditions.referenced
    return holding & had_usage & has_usage, holding & (had_usage ^ has_usage) if is_called else 0


def _list_names(pair: _Pair) -> tuple[str, ...]:
    alike = pair.sides[0] or pair.sides[1]
    objects = pair.objects or (alike.members.objects() if alike else [])
    return tuple(item.label for item in objects)


def _compare_grant_options(
    before: EffectiveAccess, after: EffectiveAccess, key: GroupKey, pair: _Pair
) -> Iterator[AccessChange]:
    """Return who gains and loses grant options. Those of owners are implicit, and part of the owner's privileges."""
    groups = [alike for alike in pair.sides if alike is not None]
    privileges = sorted({privilege for alike in groups for privilege in alike.grant_options})
    if not privileges:
        return
    found = Found()
    for privilege in privileges:
        sides = []
        owners = []
        for access, alike in zip((before, after), pair.sides):
            sides.append(access.roles.find_able(alike.grant_options.get(privilege, 0) if alike else 0))
            owners.append(access.roles.find_able(alike.owner if alike else 0))
        found.add(privilege, sides, find_ignored(before, after, sides), owners)
    for change in found.list_changes(key, _list_names(pair), pair.object_count):
        yield change._replace(grant_option=True)


def _compare_visible_rows(
    before: EffectiveAccess, after: EffectiveAccess, key: GroupKey, pair: _Pair
) -> Iterator[AccessChange]:
    """Return who keeps a privilege on tables while row security starts or stops hiding every row from them."""
    old, new = pair.sides
    if old is None or new is None or not (old.conditions.no_policy or new.conditions.no_policy):
        return
    hidden_before, hidden_after = dict(old.conditions.no_policy), dict(new.conditions.no_policy)
    created = after.roles.all & ~before.roles.all
    for privilege in sorted({*hidden_before, *hidden_after}):
        had = before.find_able(IMMEDIATE, key, old, privilege)
        was_hidden = hidden_before.get(privilege, 0)
        # Until it is created, a role counts as PUBLIC.
        had |= created if had & PUBLIC_BIT else 0
        was_hidden |= created if was_hidden & PUBLIC_BIT else 0
        keeping = had & after.find_able(IMMEDIATE, key, new, privilege) & ~find_ignored(before, after, [(0, 0), (0, 0)])
        is_hidden = hidden_after.get(privilege, 0)
        for lost, roles in ((True, is_hidden & ~was_hidden), (False, was_hidden & ~is_hidden)):
            if roles & keeping:
                yield AccessChange(
                    lost, ROW_VISIBILITY, roles & keeping, (privilege,), key, pair.object_count, _list_names(pair)
                )


def _find_sides(
    before: EffectiveAccess,
    after: EffectiveAccess,
    key: GroupKey,
    groups: Sequence[AccessGroup | None],
    privilege: str,
    pair: _Pair,
) -> list[Able]:
    """Return who can use a privilege before and after the plan, in a way that shows each kind of change.

    A change in direct access always counts, so that a missing prerequisite never hides a gain. For all other roles, a
    change counts in whether their statements succeed, or else in a privilege that they can use only indirectly.
    """
    direct, working, indirect = [], [], []
    for access, alike, columns in zip((before, after), groups, pair.columns):
        has, able = _find_able(access, key, alike, privilege)
        if len(columns) == pair.column_count and privilege in KINDS[key[0]].column_privileges:
            _some, every = _find_column_users(access, key, columns, privilege)
            has, able = has | every, able | every
        direct.append((has, able))
        working.append(_find_working(access, alike, privilege, (has, able)))
        if alike is not None and privilege != OWNS and access.is_reachable_by_oid(key, alike):
            has |= access.find_granted(IMMEDIATE, alike, privilege)
            able |= access.find_granted(AFTER_SET_ROLE, alike, privilege)
        indirect.append((has, able))
    if key[0] == "type" and privilege != OWNS:
        # PUBLIC has USAGE on nearly all types, which would repeat each change of USAGE on a schema.
        return indirect
    return _prefer_changed(direct, _prefer_changed(working, _prefer_changed(indirect, direct)))


def _find_working(access: EffectiveAccess, alike: AccessGroup | None, privilege: str, direct: Able) -> Able:
    """Return those of the roles with direct access that also have all privileges that are needed indirectly."""
    failing = dict(alike.conditions.failing).get(privilege, 0) if alike else 0
    if alike is None or not failing:
        return direct
    has, able = direct
    holding = has | access.find_granted(IMMEDIATE, alike, privilege)
    return has & ~failing, able & access.roles.find_acting(holding & ~failing)


def _prefer_changed(preferred: Sequence[Able], fallback: Sequence[Able]) -> list[Able]:
    """Return the sides from ``preferred`` for the roles that change there, and from ``fallback`` for all others."""
    (had, could), (has, can) = preferred
    changed = (had ^ has) | (could ^ can)
    return [
        (first[0] & changed | second[0] & ~changed, first[1] & changed | second[1] & ~changed)
        for first, second in zip(preferred, fallback)
    ]


def _split_by_policy(after: EffectiveAccess, change: AccessChange, pair: _Pair) -> Iterator[AccessChange]:
    """Split a gain on tables by the roles and privileges for which row security has no permissive policy."""
    alike = pair.sides[1] or pair.tables[1]
    if change.lost or change.key[0] != "table" or alike is None or not alike.conditions.no_policy:
        yield change
        return
    without_policy = dict(alike.conditions.no_policy)
    marked: dict[str, RoleSet] = {}
    for privilege in change.privileges:
        holding: RoleSet = 0
        for group in filter(None, (alike, pair.tables[1], *pair.columns[1])):
            holding |= after.find_granted(IMMEDIATE, group, privilege)
        with_rows = holding & ~without_policy.get(privilege, 0)
        if change.qualifier != WITHOUT_SET_ROLE:
            with_rows = after.roles.find_acting(with_rows)
        roles = change.roles & ~with_rows if privilege in without_policy else 0
        # PUBLIC stands for all roles, so the mark must not suggest that none of them sees a row.
        marked[privilege] = roles if roles == change.roles else roles & ~PUBLIC_BIT
    parts = [change.roles]
    for roles in marked.values():
        parts = [part for whole in parts for part in (whole & roles, whole & ~roles) if part]
    for part in parts:
        for no_policy in (False, True):
            privileges = tuple(name for name, roles in marked.items() if bool(part & roles) == no_policy)
            if privileges:
                yield change._replace(roles=part, privileges=privileges, no_policy=no_policy)


def _find_column_users(
    access: EffectiveAccess, key: GroupKey, columns: Iterable[AccessGroup], privilege: str
) -> tuple[RoleSet, RoleSet]:
    """Return who can use some of these columns of a table, and who can use all of them."""
    some, every = 0, -1
    for column in columns:
        users = access.find_able(IMMEDIATE, key, column, privilege)
        some, every = some | users, every & users
    return some, every if some else 0


def _find_able(access: EffectiveAccess, key: GroupKey, alike: AccessGroup | None, privilege: str) -> Able:
    # A role that cannot connect cannot SET ROLE.
    levels = (IMMEDIATE, IMMEDIATE if privilege == "CONNECT" else AFTER_SET_ROLE)
    if alike is not None:
        has, able = (access.find_able(level, key, alike, privilege) for level in levels)
    elif key[2] is not None:
        has, able = 0, 0
    else:
        # Predefined roles have it on all objects that there can be.
        has, able = (access.find_everywhere(level, key[0], privilege) for level in levels)
    return has, able
