# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Find the columns and tables that a manifest closes or reserves, as restrictions on its roles."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from typing import NamedTuple

from ...access.grants import TABLE_KINDS, GroupKey
from ...access.policies import ROW_PRIVILEGES
from ...access.restrictions import Limit, Restriction
from ...access.role_sets import IMMEDIATE, PUBLIC_BIT, RoleGraph, RoleSet, split_roles
from ...common.findings import Finding, join_names
from ...common.grouping import group_by
from ...planner.decision import Decision
from ...planner.diff.privileges.bound_entries import DesiredPrivileges
from ...planner.diff.privileges.declarations import ComparedSubset
from .offered_entries import Coverage, format_entry
from .openings import Acls, Sides, name_roles
from .rules import ClosingRules


class Closed(NamedTuple):
    """A privilege on a relation, or on the column in ``key``, that an entry closes."""

    key: GroupKey
    oid: int
    privilege: str


def find_closed_data(decision: Decision) -> Mapping[Closed, set[int]]:
    """Return the hidden columns, and the tables that are taken out of a grant, with the OIDs of the entries' roles."""
    hiding = _index_hidden_columns(decision)
    closing = decision.desired.closing_sources
    closed = defaultdict(set)
    for (group, schema, subset), grantee, wanted in _list_absent(decision) if hiding or closing else ():
        for privilege in (wanted.absent if group.column else wanted.withheld).intersection(ROW_PRIVILEGES):
            sources = wanted.sources.get(privilege, ())
            if not (hiding[group.column] if group.column else closing).isdisjoint(sources):
                for item in subset.objects or group.members.objects():
                    closed[Closed(GroupKey(group.kind, schema, group.column), item.oid, privilege)].add(grantee)
    return closed


def list_declared_restrictions(closed: Mapping[Closed, set[int]], sides: Sides) -> Iterator[Restriction]:
    """Yield a restriction for those of the roles and of their members that cannot use the closed data directly."""
    roles = sides.after.roles
    for (key, oid, privilege), grantees in closed.items():
        acls = Acls.look_up(sides.after, key, oid)
        subjects = roles.collect(grantees)
        exempt = roles.reach(IMMEDIATE, acls.find_holders(privilege) | acls.find_table_holders(privilege))
        limit, columns = (Limit.HIDDEN_COLUMN, (key.column,)) if key.column else (Limit.CLOSED_TABLE, ())
        restricted = add_members(roles, subjects) & ~acls.find_users(privilege)
        yield Restriction(limit, oid, privilege, restricted, subjects, acls.select_users(exempt), columns)


def find_exclusive_columns(decision: Decision) -> list[Closed]:
    """Return the privileges on columns that an entry for these columns makes exclusive."""
    sources = {entry.source for entry in decision.desired.grants if entry.exclusive and entry.columns}
    return [
        Closed(GroupKey(group.kind, schema, group.column), item.oid, privilege)
        for group, schema, (objects, declared) in (decision.differences.comparison.compared if sources else ())
        for privilege, source in declared.exclusive.items()
        if group.column and source in sources and privilege in ROW_PRIVILEGES
        if privilege in declared.named_exclusive or not group.extension
        for item in objects or group.members.objects()
    ]


def list_exclusive_restrictions(exclusive: Sequence[Closed], decision: Decision, sides: Sides) -> Iterator[Restriction]:
    """Yield a restriction for all roles that can neither use an exclusive column nor are exempt from its entry."""
    if not exclusive:
        return
    rules = ClosingRules.classify(sides.after, decision.desired)
    for key, oid, privilege in exclusive:
        acls = Acls.look_up(sides.after, key, oid)
        exempt = rules.find_permitted(rules.overridden | acls.owner) | acls.find_users(privilege)
        restricted = sides.after.roles.all & ~exempt
        yield Restriction(Limit.EXCLUSIVE_COLUMN, oid, privilege, restricted, PUBLIC_BIT, exempt, (str(key.column),))


def add_members(roles: RoleGraph, subjects: RoleSet) -> RoleSet:
    """Return the roles of an entry, with those that inherit from them. An entry for PUBLIC restricts no other role."""
    restricted = subjects
    for role in split_roles(subjects & ~PUBLIC_BIT):
        restricted |= roles.find_reaching(IMMEDIATE, role)
    return restricted


def warn_about_repeated_columns(decision: Decision, sides: Sides) -> Iterator[Finding]:
    """Yield a warning if a role loses a column, or is denied one by name, only because it repeats a hidden one.

    That is a generated column, or the hidden column on a child table that an entry names.
    """
    hiding = _index_hidden_columns(decision)
    sources = decision.desired.hiding_sources
    grants = [entry for entry in decision.desired.grants if entry.present]
    named = {(entry.source, column) for entry in grants for column in entry.columns}
    found = []
    for (group, schema, subset), grantee, wanted in _list_absent(decision) if hiding else ():
        for privilege in wanted.absent if group.column else ():
            entries = wanted.sources.get(privilege, ())
            is_generated = not sources.isdisjoint(entries) and hiding[str(group.column)].isdisjoint(entries)
            if not (is_generated or privilege in wanted.unaccepted):
                continue
            is_named = is_generated and any((source, group.column) in named for source in entries)
            key = GroupKey(group.kind, schema, group.column)
            role = sides.after.roles.collect([grantee])
            for item in subset.objects or group.members.objects():
                acls = Acls.look_up(sides.before, key, item.oid)
                if is_named or role & (acls.find_holders(privilege) | acls.find_table_holders(privilege)):
                    found.append((key, privilege, is_generated, decision.after.ref(grantee).name, item.name))

    for (key, privilege, is_generated, grantee_name), same in group_by(found, lambda each: each[:4]).items():
        names = sorted(each[4] for each in same)
        objects = [f"{key.schema}.{name}" for name in names]
        reason = "it is computed from a hidden column" if is_generated else "it is hidden on the parent table"
        message = (
            f'{name_roles([grantee_name])} will not have {privilege} on column "{key.column}" of '
            f"{join_names(objects)}, because {reason}"
        )
        entry = format_entry(
            Coverage(str(key.schema), (privilege,), (str(key.column),)), [grantee_name], names, allow_bypass=True
        )
        hint = entry and f"To grant it nevertheless, add to grants: {entry}"
        yield Finding.warning("column_hidden", message, roles=[grantee_name], objects=objects, hint=hint)


def _index_hidden_columns(decision: Decision) -> Mapping[str, set[str]]:
    """Return the source locations of the entries that hide each column, by its name."""
    sources = defaultdict(set)
    for entry in decision.desired.grants:
        for column in entry.columns if entry.is_absent else ():
            sources[column].add(entry.source)
    return sources


def _list_absent(decision: Decision) -> Iterator[tuple[ComparedSubset, int, DesiredPrivileges]]:
    for compared in decision.differences.comparison.compared:
        for grantee, wanted in compared.subset.declared.grantees.items() if compared.group.kind in TABLE_KINDS else ():
            if wanted.absent:
                yield compared, grantee, wanted
