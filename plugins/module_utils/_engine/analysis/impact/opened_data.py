# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Name the hidden data that a plan opens in a permitted way, because PostgreSQL adds up a role's privileges."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence, Set
from typing import NamedTuple, Optional

from ...access.effective import EffectiveAccess
from ...access.grants import TABLE_KINDS, GroupKey
from ...access.object_lookup import LocatedObject
from ...access.planned import PlannedAccess
from ...access.role_sets import AFTER_SET_ROLE, PUBLIC_BIT, RoleSet, partition_roles, split_roles, to_key
from ...common.display_names import pluralize, quote_name, quote_role
from ...common.findings import join_names
from ...common.grouping import group_by
from ..closing.closed_data import Closed
from ..closing.openings import Acls
from .effective import list_role_names
from .lines import Action, EventLine, Tenses

#: More lines than this about the same columns become one, so that tenants cannot fill the screen.
_MAX_LINES = 5

#: A line names all its columns, but only this many roles and tables. Its item in ``access_changes`` has them all.
_MAX_ROLES = 30
_MAX_TABLES = 5

#: By column, or by None for a whole table, the roles that gain a privilege.
_Gains = dict[Optional[str], RoleSet]


class _Data(NamedTuple):
    """What roles gain on a kind of relation. Without ``columns``, that is a closed table."""

    is_hidden: bool
    kind: str
    privilege: str
    columns: tuple[str, ...]


class _Opening(NamedTuple):
    data: _Data
    table: LocatedObject
    roles: RoleSet


def list_opened_data(access: PlannedAccess, closed: Mapping[Closed, Set[int]]) -> list[EventLine]:
    """Return the lines for the roles that gain data that is closed to their group, or the rest of a table.

    Superusers are left out, because a new one has a line of its own.

    Args:
        access: The access before and after a plan.
        closed: The result of ``find_closed_data``.
    """
    roles = access.after.roles
    reported = ~(roles.unreported | roles.superusers[AFTER_SET_ROLE])
    hidden = _find_hidden_gains(access, closed)
    rest = dict(_list_widened(access))
    openings = []
    for oid, privilege in sorted(hidden.keys() | rest.keys()):
        table = access.after.lookup.find_relation(oid)
        if table is None:
            continue
        named = hidden.get((oid, privilege), {})
        others = {column: each & ~named.get(column, 0) for column, each in rest.get((oid, privilege), {}).items()}
        for is_hidden, gains in ((True, named), (False, others)):
            for part in partition_roles(roles.all & reported, gains.values()):
                if gained := [column for column, gaining in gains.items() if gaining & part]:
                    data = _Data(is_hidden, table.key.kind, privilege, tuple(sorted(filter(None, gained))))
                    openings.append(_Opening(data, table, part))

    lines = []
    for _data, same in sorted(group_by(openings, lambda each: each.data).items()):
        by_roles = list(group_by(same, lambda each: to_key(each.roles)).values())
        lines += [_describe(each, access.after) for each in (by_roles if len(by_roles) <= _MAX_LINES else [same])]
    return sorted(lines, key=lambda line: (line.objects, line.roles, line.predicate))


def _find_hidden_gains(access: PlannedAccess, closed: Mapping[Closed, Set[int]]) -> Mapping[tuple[int, str], _Gains]:
    """Return the gains of the members of the entries' roles, by the relation's OID and the privilege."""
    roles = access.after.roles
    gains: dict[tuple[int, str], _Gains] = defaultdict(dict)
    for (key, oid, privilege), grantees in closed.items():
        gaining = _find_users(access.after, key, oid, privilege) & ~_find_users(access.before, key, oid, privilege)
        members = 0
        # An entry for PUBLIC restricts no other role.
        for role in split_roles(roles.collect(grantees) & ~PUBLIC_BIT) if gaining else ():
            members |= roles.find_members(role)
        if gaining & members:
            gains[oid, privilege][key.column] = gaining & members
    return gains


def _list_widened(access: PlannedAccess) -> Iterator[tuple[tuple[int, str], _Gains]]:
    """Yield each relation's OID and privilege, with the gains of the roles that had only some of its columns."""
    before, after = access.before, access.after
    for key in [key for key in before.objects if key.kind in TABLE_KINDS and key.column is None]:
        for oid, groups in before.find_columns(key.kind, key.schema).items():
            for privilege in {privilege for group in groups for privilege in group.holders}:
                gaining = _find_users(after, key, oid, privilege) & ~_find_users(before, key, oid, privilege)
                names = before.column_names.get(oid, ()) if gaining else ()
                had = {name: _find_users(before, key._replace(column=name), oid, privilege) for name in names}
                widened = 0
                for users in had.values():
                    widened |= gaining & users
                if widened:
                    yield (oid, privilege), {name: widened & ~users for name, users in had.items()}


def _find_users(access: EffectiveAccess, key: GroupKey, oid: int, privilege: str) -> RoleSet:
    return Acls.look_up(access, key, oid).find_users(privilege)


def _describe(openings: Sequence[_Opening], access: EffectiveAccess) -> EventLine:
    """Return one line for openings that have the same ``data``."""
    is_hidden, kind, privilege, columns = openings[0].data
    gaining = 0
    for each in openings:
        gaining |= each.roles
    roles = tuple(sorted(list_role_names(access.roles, gaining & PUBLIC_BIT or gaining)))
    tables = sorted({(str(each.table.key.schema), each.table.item.name) for each in openings})
    where = join_names([".".join(map(quote_name, table)) for table in tables], most=_MAX_TABLES)
    named = f"{pluralize('column', len(columns))} {', '.join(map(quote_name, columns))}"
    if not columns:
        text = f"closed {pluralize(kind.replace('_', ' '), len(tables))} {where}"
    elif is_hidden:
        text = f"hidden {named} of {where}"
    else:
        text = f"the whole of {where}, which adds {named}"
    if any(each.roles != gaining for each in openings):
        text += " (not every role on every table)"
    subject = join_names(list(map(quote_role, roles)), most=_MAX_ROLES)
    predicate = Tenses(f"will gain {privilege} on {text}", f"gained {privilege} on {text}")
    return EventLine(Action.OPENED, subject, predicate, roles, kind, tuple(map(".".join, tables)), dangerous=True)
