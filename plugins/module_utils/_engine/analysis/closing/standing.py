# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Describe what a plan adds to the access of a role with closed objects, and what that role has before."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from functools import cache, partial
from itertools import product
from typing import NamedTuple

from ...access.grants import AccessGroup, Grants, GroupKey
from ...common.grouping import select
from ...common.patterns import matches
from ...common.privileges import DEFAULT_COVERS
from ...model.changes import Grant
from ...model.objects import Object
from ...planner.decision import Decision
from ...planner.diff.privileges.defaults import COVERED_BY
from ...planner.diff.privileges.restricted_grantees import SchemaEntries, index_restricted_grantees
from .openings import Acls, Sides


class Member(NamedTuple):
    """An object in a schema."""

    item: Object
    kind: str
    schema: str


@dataclass
class Standing:
    """One role's privilege on the objects of one ``object.type``.

    Attributes:
        entries: The role's entries, by schema.
        before: The privileges before the plan.
        index: Returns the objects of a type in a schema by their names, from the newest to the oldest.
        gained: What the plan grants the role, and it could not use before. None stands for all columns.
        closed: The tables that its entries keep from it, without the children that follow their parents.
    """

    grantee: int
    type: str
    privilege: str
    entries: Mapping[str, SchemaEntries]
    before: Grants
    index: Callable[[str, str], Mapping[str, Member]]
    gained: dict[Member, set[str | None]] = field(default_factory=lambda: defaultdict(set))
    closed: list[Member] = field(default_factory=list)

    def holds(self, member: Member, column: str | None) -> bool:
        """Return whether the role itself was granted a column before the plan or, for None, the whole object."""
        return self._is_holder(self.before.index(GroupKey(member.kind, member.schema, column)).get(member.item.oid))

    def holds_part(self, member: Member) -> bool:
        """Return whether it was granted an object or any of its columns."""
        columns = self.before.find_columns(member.kind, member.schema).get(member.item.oid, ())
        return self.holds(member, None) or any(map(self._is_holder, columns))

    def find_newest(self, schema: str, pattern: str = "*") -> Member | None:
        """Return the newest object in a schema that matches a pattern, and of which it was granted a part."""
        matching = (each for name, each in self.index(self.type, schema).items() if matches(name, pattern))
        return next(filter(self.holds_part, matching), None)

    def _is_holder(self, group: AccessGroup | None) -> bool:
        role = self.before.roles.collect([self.grantee])
        return bool(group and role & group.holders.get(self.privilege, 0) & ~group.owner)


def list_standings(decision: Decision, sides: Sides) -> list[Standing]:
    """Return those with which a plan adds to the access that a role has beside ``state: absent`` or ``except``."""
    grants = select(decision.plan.changes, Grant)
    restricted = index_restricted_grantees(decision.desired, decision.prepared) if grants else {}
    index = cache(partial(_index_objects, sides))
    standings: dict[tuple[int, str, str], Standing] = {}
    for grant in (each for each in grants if each.target.schema in restricted.get(each.grantee.oid, ())):
        target, grantee = grant.target, grant.grantee.oid
        for privilege, item, column in product(grant.privileges, target.objects, target.columns or (None,)):
            before = Acls.look_up(sides.before, GroupKey(target.kind, target.schema, column), item.oid)
            having = before.find_users(privilege) | before.find_table_holders(privilege)
            # A role that the plan creates has a negative OID.
            if grantee >= 0 and not having & sides.before.roles.collect([grantee]):
                key = (grantee, COVERED_BY[target.kind], privilege)
                standing = standings.setdefault(key, Standing(*key, restricted[grantee], sides.before, index))
                standing.gained[Member(item, target.kind, str(target.schema))].add(column)

    hiding = decision.desired.hiding_sources
    for group, schema, (objects, declared) in decision.differences.comparison.compared if standings else ():
        is_table = group.kind == "table" and group.column is None and not (group.extension or declared.ancestry)
        for grantee, wanted in declared.grantees.items() if is_table else ():
            absent = {name for name in wanted.absent - wanted.expired if hiding.isdisjoint(wanted.list_sources([name]))}
            for each in filter(None, (standings.get((grantee, "table", name)) for name in absent | wanted.ruled_out)):
                each.closed += (Member(item, "table", str(schema)) for item in objects or group.members.objects())
    return list(standings.values())


def _index_objects(sides: Sides, type_: str, schema: str) -> dict[str, Member]:
    keys = [GroupKey(kind, schema) for kind in DEFAULT_COVERS[type_]]
    groups = [(key.kind, group) for key in keys for group in sides.before.objects.get(key, ())]
    members = [Member(item, kind, schema) for kind, group in groups for item in group.members.objects()]
    return {each.item.name: each for each in sorted(members, reverse=True)}
