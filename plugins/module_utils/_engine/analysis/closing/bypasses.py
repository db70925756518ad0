# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Find the ways around row security and hidden columns that roles have without an entry that names them."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import NamedTuple

from ...access.exposure import Exposure, Exposures
from ...access.grants import TABLE_KINDS, GroupKey
from ...access.policies import ROW_PRIVILEGES
from ...access.role_sets import IMMEDIATE, PUBLIC_BIT, RoleSet, list_bits, split_roles
from ...access.view_access import UPDATABLE_BITS
from ...common.findings import Finding, join_names, sort_findings
from ...common.grouping import group_by
from ...common.patterns import is_pattern
from ...model.objects import Object, ObjectGroup, ObjectList
from ...model.row_sources import RowSources, ViewColumns
from ...planner.decision import Decision
from ...planner.diff.privileges.binding import find_grantee
from ...planner.diff.privileges.bound_entries import NO_PRIVILEGES, Grantees
from ...planner.diff.privileges.defaults import find_allowed
from ...planner.diff.privileges.objects import get_schema_name
from .openings import Acls, Sides, name_roles

#: By the name of a column and a privilege, the OIDs of the roles from which it is hidden on each relation.
HiddenColumns = Mapping[tuple[str, str], Mapping[int, Collection[int]]]

_GUARD_ADVICE = "To keep them closed, list their unqualified names under except in the entry with the pattern"
_DRIFT_ADVICE = "Revoke {} with state: absent or, for a role without an override in a managed schema, with except"


class Bypass(NamedTuple):
    """A relation through which roles get around a restriction.

    Attributes:
        relation: Its OID.
        label: Its qualified name.
        is_view: Whether it is a view.
        privilege: The privilege that they use on it.
        holder: The name of the role that holds this privilege.
        roles: The names of the restricted roles.
        table: The qualified name of the restricted table.
        column: The hidden column, or None for row security.
        is_new: Whether the plan gives them the relation.
    """

    relation: int
    label: str
    is_view: bool
    privilege: str
    holder: str
    roles: tuple[str, ...]
    table: str
    column: str | None
    is_new: bool


def find_hidden_columns(decision: Decision) -> HiddenColumns:
    """Return the columns that entries with ``state: absent`` hide."""
    hiding = decision.desired.hiding_sources
    hidden: dict[tuple[str, str], dict[int, set[int]]] = defaultdict(lambda: defaultdict(set))
    for group, _schema, subset in decision.differences.comparison.compared if hiding else ():
        for grantee, wanted in subset.declared.grantees.items() if group.column else ():
            for privilege in wanted.absent.intersection(ROW_PRIVILEGES):
                if not hiding.isdisjoint(wanted.sources.get(privilege, ())):
                    for item in subset.objects or group.members.objects():
                        hidden[str(group.column), privilege][item.oid].add(grantee)
    return hidden


class BypassFinder:
    """Compares the ways around restrictions with the entries that grant them.

    Args:
        decision: The plan.
        sides: The privileges before and after it. The second side has all of ``relations``.
        links: The links between relations.
        relations: The OIDs of the restricted tables, and of the relations that lead from the plan's objects to them.
    """

    def __init__(self, decision: Decision, sides: Sides, links: RowSources, relations: set[int]) -> None:
        self._decision = decision
        self._sides = sides
        self._roles = sides.after.roles
        self._exposures = Exposures(sides.after, links, relations)
        self._defaults = decision.differences.comparison.defaults
        self._groups = [group for group in decision.after.groups if group.kind in TABLE_KINDS and not group.extension]
        self._naming: dict[tuple[str | None, str | None], set[str]] = defaultdict(set)
        for entry in decision.desired.grants:
            if entry.present and entry.kind in TABLE_KINDS and not is_pattern(entry.name):
                self._naming[entry.schema, entry.name].update(entry.roles)

    def find(self, hidden: HiddenColumns, views: Mapping[int, ViewColumns]) -> Iterator[Bypass]:
        """Yield the bypasses. ``views`` has the columns of the views above the hidden columns."""
        for privilege in ROW_PRIVILEGES:
            if any(self._list_grantees(group, privilege) for group in self._groups):
                yield from self._find_users(privilege, self._exposures.find_around_row_security(privilege))

        for (column, privilege), by_table in hidden.items():
            roles = {oid: self._select_excluded(oid, column, privilege, oids) for oid, oids in by_table.items()}
            exposed, showing = self._exposures.find_around_column(column, privilege, roles, views)
            yield from self._find_users(privilege, exposed, column, showing)

    def _select_excluded(self, oid: int, column: str, privilege: str, roles: Collection[int]) -> RoleSet:
        """Return those of the roles and of their members that cannot use a column on its own table."""
        table = self._exposures.lookup.find_relation(oid)
        if table is None:
            return 0
        acls = Acls.look_up(self._sides.after, table.key._replace(column=column), oid)
        excluded = self._roles.collect(roles)
        for role in split_roles(excluded & ~PUBLIC_BIT):
            excluded |= self._roles.find_reaching(IMMEDIATE, role)
        return excluded & ~acls.find_users(privilege)

    @staticmethod
    def _list_grantees(group: ObjectGroup, privilege: str) -> set[int]:
        return {entry.grantee for entry in group.acl.entries if entry.privilege == privilege} - {group.owner}

    def _find_users(
        self,
        privilege: str,
        exposed: Mapping[int, Exposure],
        column: str | None = None,
        showing: Mapping[int, Collection[str]] | None = None,
    ) -> Iterator[Bypass]:
        """Yield the bypasses on the exposed relations, or on the columns in ``showing``."""
        for group in self._groups if exposed else ():
            grantees = self._list_grantees(group, privilege)
            items = [item for item in group.members.objects() if grantees and item.oid in exposed]
            if showing is not None and group.column is not None:
                items = [item for item in items if group.column in showing[item.oid]]
            if not items:
                continue
            schema = get_schema_name(group, self._decision.after)
            key = GroupKey(group.kind, schema, group.column)
            declarations = self._decision.differences.comparison.declarations
            for objects, declared in declarations.split(replace(group, members=ObjectList.of(items)), schema):
                holders = grantees
                if column is None:
                    # Row security is not the manifest's own, so only the privileges that it accounts for matter.
                    allowed = find_allowed(self._defaults, group.owner, schema, group.kind, declared.ancestry)
                    layers = [declared.grantees, *allowed]
                    holders = {oid for oid in grantees if any(_mentions(each, oid, privilege) for each in layers)}
                for item in objects or items:
                    yield from self._describe(key, item, privilege, holders, exposed[item.oid], column)

    def _describe(
        self, key: GroupKey, item: Object, privilege: str, holders: set[int], exposure: Exposure, column: str | None
    ) -> Iterator[Bypass]:
        state = self._sides.after.state
        after = Acls.look_up(self._sides.after, key, item.oid)
        named = [find_grantee(name, state) for name in self._naming.get((key.schema, item.name), ())]
        accepted = self._roles.reach(
            IMMEDIATE, after.owner | self._roles.collect(each for each in named if each is not None)
        )
        for holder in sorted(holders, key=lambda oid: state.ref(oid).name):
            bit = self._roles.bits.get(holder, 0)
            users = after.select_users(self._roles.find_reaching(IMMEDIATE, bit)) & ~accepted & ~self._roles.unreported
            for table, restricted in exposure.items():
                if not users & restricted:
                    continue
                had_access = Acls.look_up(self._sides.before, key, item.oid).find_users(privilege)
                source = self._exposures.lookup.find_relation(table)
                for is_new, roles in (
                    (True, users & restricted & ~had_access),
                    (False, users & restricted & had_access),
                ):
                    if roles and source:
                        names = [
                            self._roles.names[each] for each in list_bits(PUBLIC_BIT if roles & PUBLIC_BIT else roles)
                        ]
                        yield Bypass(
                            relation=item.oid,
                            label=f"{key.schema}.{item.name}",
                            is_view=key.kind == "view",
                            privilege=privilege,
                            holder=state.ref(holder).name,
                            roles=tuple(names),
                            table=source.label,
                            column=column,
                            is_new=is_new,
                        )


def _mentions(grantees: Grantees, oid: int, privilege: str) -> bool:
    """Return whether entries grant or permit a privilege, or leave it out of a pattern without revoking it."""
    wanted = grantees.get(oid, NO_PRIVILEGES)
    return any(privilege in each for each in (wanted.granted, wanted.tolerated, wanted.ruled_out, wanted.excepted))


def list_unverified_writes(bypasses: Sequence[Bypass]) -> list[Bypass]:
    """Return the bypasses that exist only if their view is updatable."""
    reading = {each._replace(privilege="") for each in bypasses if each.privilege == "SELECT"}
    return [each for each in bypasses if each.is_view and each._replace(privilege="") not in reading]


def omit_impossible_writes(bypasses: Sequence[Bypass], updatable: Mapping[int, int]) -> list[Bypass]:
    """Return the bypasses without the writes that their views reject, given the ``UPDATABLE_BITS`` of each view."""
    unverified = set(list_unverified_writes(bypasses))
    return [
        each
        for each in bypasses
        if each not in unverified or updatable.get(each.relation, 0) & UPDATABLE_BITS[each.privilege]
    ]


def report_bypasses(bypasses: Sequence[Bypass]) -> tuple[list[Finding], list[Finding]]:
    """Return the guards for the new bypasses, and the warnings about the others."""
    guards, warnings = [], []
    for (is_new, holder, column), same in group_by(
        bypasses, lambda each: (each.is_new, each.holder, each.column)
    ).items():
        roles = sorted({name for each in same for name in each.roles})
        objects = sorted({each.label for each in same})
        restriction = "row security on" if column is None else f'hidden column "{column}" of'
        message = (
            f"{name_roles(roles)} {'would be able to' if is_new else 'can'} bypass {restriction} "
            f"{join_names(sorted({each.table for each in same}))} through {join_names(objects)}"
        )
        privileges = ", ".join(name for name in ROW_PRIVILEGES if any(each.privilege == name for each in same))
        advice = _GUARD_ADVICE if is_new else _DRIFT_ADVICE.format(privileges)
        hint = f'{advice}. To accept them, name them in an entry for "{holder}".'
        if is_new:
            guards.append(
                Finding(message=message, hint=hint, code="unsafe_plan", roles=tuple(roles), objects=tuple(objects))
            )
        else:
            warnings.append(Finding.warning("restriction_bypassed", message, roles=roles, objects=objects, hint=hint))
    return sort_findings(guards), sort_findings(warnings)
