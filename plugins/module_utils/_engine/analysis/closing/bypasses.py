# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Find the ways around restrictions that roles have after a plan, and whether an entry accepts them."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import replace
from datetime import datetime
from functools import cached_property
from typing import NamedTuple

from ...access.exposure import Exposure, Exposures
from ...access.grants import TABLE_KINDS, GroupKey
from ...access.object_lookup import LocatedObject, ObjectLookup
from ...access.restrictions import Limit, Restriction
from ...access.role_sets import AFTER_SET_ROLE, IMMEDIATE, PUBLIC_BIT, RoleGraph, RoleSet, list_bits, split_roles
from ...model.inheritance import TableName
from ...model.objects import Object, ObjectGroup, ObjectList
from ...planner.decision import Decision
from ...planner.diff.privileges.bound_entries import NEVER, NO_PRIVILEGES, Grantees
from ...planner.diff.privileges.declarations import Declaration
from ...planner.diff.privileges.defaults import find_allowed
from ...planner.diff.privileges.objects import get_schema_name
from .namesakes import NameConsents
from .openings import Acls, Sides, Status


class Way(NamedTuple):
    """A relation or routine, the restricted table that it leads to, and its columns that do so, unless any will."""

    relation: LocatedObject
    table: LocatedObject
    columns: frozenset[str] = frozenset()


class Bypass(NamedTuple):
    """Relations through which roles get around equivalent restrictions with one holder's privilege.

    Attributes:
        status: Whether the plan opens them, they are open already, or an entry accepts them.
        limit: The kind of the restrictions.
        hidden: The hidden column, or an empty string.
        privilege: The privilege.
        holder: The name of the role that holds it, or PUBLIC.
        ways: The relations.
        roles: The names of the restricted roles. If an entry accepts the relations, it has only the newcomers.
        grantees: The roles for an entry that accepts them. That is the holder if the manifest accounts for its
            privilege, because a first entry for a role would also grant it USAGE, and end its ``ignore_roles``.
        is_from_pattern: Whether ``except`` would take the privilege away.
        column: The column on which it holds the privilege, or None for the whole relations.
        is_narrowed: Whether it holds that column in place of the whole relations, because another one is hidden.
        ends: When the manifest lets the privilege expire.
        sources: The source locations of the entries that grant the holder the privilege.
        by_rule: Whether a rule is the cause.
        reaching: For routines, all roles that could call them with EXECUTE.
        parents: The restricted tables whose descendants these are, and that the holder has for at least as long.
    """

    status: Status
    limit: Limit
    hidden: str
    privilege: str
    holder: str
    ways: Sequence[Way]
    roles: tuple[str, ...] = ()
    grantees: tuple[str, ...] = ()
    is_from_pattern: bool = False
    column: str | None = None
    is_narrowed: bool = False
    ends: datetime = NEVER
    sources: tuple[str, ...] = ()
    by_rule: bool = False
    reaching: RoleSet = 0
    parents: frozenset[TableName] = frozenset()

    @property
    def is_reported(self) -> bool:
        """Whether it causes a finding. An accepted one does if it defeats another entry, or has newcomers."""
        return self.status is not Status.ACCEPTED or self.limit.is_declared or bool(self.roles)


class _Case(NamedTuple):
    """What the verdict on a relation depends on, besides its group. Thousands of views and partitions can share one.

    Attributes:
        exposure: The way around a restriction, from ``Exposure.generalize``.
        had_relation: The roles that could use the privilege on the relation before the plan.
        on_columns: The declarations on the columns for which consent is enough.
        on_source: For a namesake or disabled policies, the declarations on that table. Consent there covers its views.
        name_consents: For a namesake, the roles of each pattern that accepts it, and when that ends.
    """

    exposure: Exposure
    had_relation: RoleSet
    on_columns: tuple[Declaration, ...]
    on_source: tuple[Declaration, ...] = ()
    name_consents: frozenset[tuple[RoleSet, datetime]] = frozenset()


class BypassFinder:
    """Compares the ways around restrictions with the entries that grant them.

    Args:
        decision: The plan.
        sides: The privileges before and after it, on all the relations of ``exposures``.
        exposures: The ways around restrictions after it.
    """

    def __init__(self, decision: Decision, sides: Sides, exposures: Exposures) -> None:
        self._decision = decision
        self._sides = sides
        self._roles = sides.after.roles
        self._exposures = exposures
        self._comparison = decision.differences.comparison
        grants = decision.desired.grants
        self._accepted_columns = {column for entry in grants if entry.allow_bypass for column in entry.columns}
        self._name_consents = NameConsents(decision.desired, sides.after)
        self._consenting: dict[tuple[Declaration, str, datetime], RoleSet] = {}
        self._working: dict[Restriction, set[tuple[int, str]]] = {}

    def find(self, restrictions: Collection[Restriction]) -> Iterator[Bypass]:
        """Yield the ways around some restrictions on the plan's relations, except those of extensions."""
        exposed = self._exposures.index(restrictions)
        for group in self._decision.after.groups if exposed else ():
            if group.kind in TABLE_KINDS and not group.extension:
                yield from self._search_group(group, exposed)

    def _search_group(self, group: ObjectGroup, exposed: Mapping[int, Sequence[Exposure]]) -> Iterator[Bypass]:
        holders = defaultdict(set)
        for entry in group.acl.entries:
            if entry.grantee != group.owner:
                holders[entry.privilege].add(entry.grantee)
        items = [item for item in group.members.objects() if item.oid in exposed] if holders else []
        if not items:
            return
        schema = get_schema_name(group, self._decision.after)
        tables = replace(group, column=None, members=ObjectList.of(items))
        for objects, declared in self._comparison.declarations.split(tables, schema):
            cases = defaultdict(list)
            for item in objects or items:
                for exposure in exposed[item.oid]:
                    if exposure.privilege in holders and exposure.applies_to(group.column):
                        cases[self._classify(group, schema, item, exposure)].append(exposure)
            layers = [declared.grantees]
            layers += find_allowed(self._comparison.defaults, group.owner, schema, group.kind, declared.ancestry)
            for case, exposures in cases.items():
                privilege = case.exposure.privilege
                own = [*layers, *(each.grantees for each in case.on_columns if group.column)]
                mentioned = {oid for oid in holders[privilege] if any(_mentions(each, oid, privilege) for each in own)}
                # If the restriction is not the manifest's own, only the privileges that it accounts for matter.
                relevant = holders[privilege] if case.exposure.restriction.limit.is_declared else mentioned
                yield from self._judge(
                    case, exposures, declared, group.column, {oid: oid in mentioned for oid in relevant}
                )

    def _classify(self, group: ObjectGroup, schema: str | None, item: Object, exposure: Exposure) -> _Case:
        before = Acls.look_up(self._sides.before, GroupKey(group.kind, schema, group.column), item.oid)
        columns = sorted(exposure.columns) if exposure.columns <= self._accepted_columns else []
        on_columns = []
        for column in [group.column] if group.column else columns:
            single = replace(group, column=column, members=ObjectList.of([item]))
            on_columns += [subset.declared for subset in self._comparison.declarations.split(single, schema)]
        case = _Case(exposure.generalize(), before.find_users(exposure.privilege), tuple(on_columns))
        if exposure.restriction.limit not in (Limit.NAMESAKE, Limit.DISABLED_POLICIES):
            return case
        names, (way,) = exposure.restriction.columns, self._list_ways([exposure])
        table = get_table_name(way.table)
        consents = [each for name in names for each in self._name_consents.find(name, way.relation, way.table)]
        return case._replace(
            on_source=tuple(self._comparison.declarations.find_on_table(table, each) for each in (None, *names)),
            name_consents=frozenset((roles, entry.until or NEVER) for entry, roles in consents),
        )

    def _judge(
        self,
        case: _Case,
        exposures: Sequence[Exposure],
        declared: Declaration,
        column: str | None,
        holders: Mapping[int, bool],
    ) -> Iterator[Bypass]:
        """Yield the bypasses of each holder through the relations of one case, given whether entries mention it."""
        exposure, restriction = exposures[0], exposures[0].restriction
        privilege = exposure.privilege
        hidden = restriction.columns[0] if restriction.limit.is_declared and restriction.columns else ""
        ways = self._list_ways(exposures)
        for holder, is_mentioned in holders.items():
            users = self._exposures.find_users(exposure, holder)
            if not users:
                continue
            wanted = declared.grantees.get(holder, NO_PRIVILEGES)
            own = case.on_columns[0].grantees.get(holder, NO_PRIVILEGES) if column else wanted
            ends = own.ends.get(privilege, NEVER)
            name = self._sides.after.state.ref(holder).name
            bypass = Bypass(
                Status.ACCEPTED, restriction.limit, hidden, privilege, name, ways, ends=ends, by_rule=exposure.by_rule
            )

            others = self._exposures.find_users(exposure, holder, self._find_consenting(case, declared, ends))
            if accepted := users & ~others:
                joining = accepted & ~case.had_relation if self._roles.collect([holder]) & case.had_relation else 0
                yield bypass._replace(
                    roles=list_names(
                        self._roles, find_newcomers(self._roles, joining, case.had_relation, restriction.subjects)
                    )
                )
            if others:
                is_granted = privilege in wanted.granted | wanted.withheld
                is_named = privilege in declared.named.get(holder, NO_PRIVILEGES).ends
                is_kept = name in self._decision.desired.roles and self._decision.desired.roles[name].additive
                bypass = bypass._replace(
                    grantees=(name,)
                    if is_mentioned
                    else list_names(self._roles, others & restriction.subjects or others),
                    is_from_pattern=is_granted and not (is_named or is_kept),
                    column=column,
                    is_narrowed=privilege in wanted.withheld,
                    sources=own.list_sources([privilege]) if privilege in own.granted else (),
                    parents=self._find_parents(ways, holder, privilege, ends),
                )
                yield from self._divide(bypass, exposures, others, case.had_relation)

    def _divide(self, bypass: Bypass, exposures: Sequence[Exposure], users: RoleSet, had: RoleSet) -> Iterator[Bypass]:
        """Yield the part of a bypass that the plan opens, and the part that is open already."""
        new = find_newcomers(self._roles, users & ~had, had, exposures[0].restriction.subjects)
        is_open = [self._was_working(exposure) for exposure in exposures]
        working = [way for way, was_working in zip(bypass.ways, is_open) if was_working]
        repaired = [way for way, was_working in zip(bypass.ways, is_open) if not was_working]
        parts = ((Status.NEW, users, repaired), (Status.NEW, new, working), (Status.EXISTING, users & ~new, working))
        for status, roles, ways in parts:
            if roles and ways:
                yield bypass._replace(status=status, roles=list_names(self._roles, roles), ways=ways)

    def _was_working(self, exposure: Exposure) -> bool:
        """Return whether the owners of the views on a way had the privileges on their sources before the plan."""
        restriction = exposure.restriction
        if self._sides.before is self._sides.after:
            return True
        if restriction not in self._working:
            before = self._exposures.find(restriction, self._lookup_before)
            self._working[restriction] = {(each.relation, each.privilege) for each in before}
        return (exposure.relation, exposure.privilege) in self._working[restriction]

    @cached_property
    def _lookup_before(self) -> ObjectLookup:
        return ObjectLookup(self._sides.before)

    def _find_consenting(self, case: _Case, declared: Declaration, ends: datetime) -> RoleSet:
        """Return the roles whose entries accept the relations, or all columns in question, at least until ``ends``."""
        privilege = case.exposure.privilege
        for each in (declared, *case.on_columns, *case.on_source):
            if (each, privilege, ends) not in self._consenting:
                self._consenting[each, privilege, ends] = find_lasting_consent(self._roles, each, privilege, ends)
        on_columns = self._roles.all if case.on_columns else 0
        for each in case.on_columns:
            on_columns &= self._consenting[each, privilege, ends]
        consenting = on_columns
        for each in (declared, *case.on_source):
            consenting |= self._consenting[each, privilege, ends]
        for roles, time in case.name_consents:
            consenting |= roles if time >= ends else 0
        return consenting

    def _list_ways(self, exposures: Sequence[Exposure]) -> list[Way]:
        relations = self._exposures.relations
        return [Way(relations[each.relation], relations[each.restriction.table], each.columns) for each in exposures]

    def _find_parents(self, ways: Sequence[Way], holder: int, privilege: str, ends: datetime) -> frozenset[TableName]:
        parents = set()
        children = [way for way in ways if way.relation.key.kind == "table" and way.relation is not way.table]
        for table in {get_table_name(way.table) for way in children}:
            wanted = self._comparison.declarations.find_on_table(table).grantees.get(holder, NO_PRIVILEGES)
            if privilege in wanted.granted | wanted.withheld and wanted.ends[privilege] >= ends:
                parents.add(table)
        return frozenset(parents)


def list_names(graph: RoleGraph, roles: RoleSet) -> tuple[str, ...]:
    """Return the names of some roles, or only PUBLIC if that is among them."""
    return tuple(graph.names[each] for each in list_bits(roles & PUBLIC_BIT or roles))


def find_lasting_consent(graph: RoleGraph, declared: Declaration, privilege: str, ends: datetime) -> RoleSet:
    """Return the roles whose entries with ``allow_bypass`` accept a privilege at least until ``ends``."""
    times = {oid: wanted.accepted.get(privilege) for oid, wanted in declared.grantees.items()}
    return graph.collect(oid for oid, time in times.items() if time is not None and time >= ends)


def find_newcomers(graph: RoleGraph, gaining: RoleSet, had: RoleSet, subjects: RoleSet) -> RoleSet:
    """Return the roles that gain an object, unless they are restricted only as members of groups that had it."""
    newcomers = 0
    for subject in split_roles(subjects) if gaining else ():
        members = graph.find_reaching(IMMEDIATE, subject)
        if members & gaining:
            newcomers |= members & gaining & ~graph.reach(AFTER_SET_ROLE, members & had)
    return newcomers


def get_table_name(relation: LocatedObject) -> TableName:
    """Return the schema and the name of a relation."""
    return TableName(str(relation.key.schema), relation.item.name)


def _mentions(grantees: Grantees, oid: int, privilege: str) -> bool:
    """Return whether entries grant or permit a privilege, or leave it out of a pattern without revoking it."""
    wanted = grantees.get(oid, NO_PRIVILEGES)
    return any(privilege in each for each in (wanted.granted, wanted.tolerated, wanted.ruled_out, wanted.excepted))
