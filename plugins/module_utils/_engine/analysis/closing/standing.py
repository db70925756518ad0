# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Describe what a role with closed objects has in a schema before a plan, and what the plan adds to that."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence
from dataclasses import dataclass, field
from itertools import product
from typing import NamedTuple, Optional

from ...access.grants import GroupKey
from ...common.grouping import group_by, select
from ...model.changes import Grant
from ...model.objects import Object, ObjectGroup
from ...planner.decision import Decision
from ...planner.diff.privileges.bound_entries import NO_PRIVILEGES
from ...planner.diff.privileges.defaults import COVERED_BY
from ...planner.diff.privileges.objects import get_schema_name
from ...planner.diff.privileges.restricted_grantees import SchemaEntries, index_restricted_grantees
from .openings import Acls, Sides


class Member(NamedTuple):
    """An object in the schema, with its kind and the OID of its owner."""

    item: Object
    kind: str
    owner: int


#: Some objects, each with some of its columns. None stands for the whole object.
Parts = dict[Member, set[Optional[str]]]


def _create_parts() -> Parts:
    return defaultdict(set)


@dataclass
class Standing:
    """One privilege of one role on the objects of one type in a schema. Views count as tables.

    Attributes:
        grantee: The role's OID.
        schema: The schema's name.
        type: The value of ``object.type`` that covers the objects.
        privilege: The privilege.
        entries: The role's entries for the schema.
        gained: What the plan grants the role, and it could not use before.
        held: What is granted to it before the plan, from the newest object to the oldest.
        closed: What its entries keep from it. It omits partitions and children that follow their parents.
        members: All of the objects.
    """

    grantee: int
    schema: str
    type: str
    privilege: str
    entries: SchemaEntries
    gained: Parts = field(default_factory=_create_parts)
    held: Parts = field(default_factory=_create_parts)
    closed: Parts = field(default_factory=_create_parts)
    members: list[Member] = field(default_factory=list)


def list_standings(decision: Decision, sides: Sides) -> list[Standing]:
    """Return those with which a plan adds to the access that a role has beside ``state: absent`` or ``except``."""
    standings = _list_gaining(decision, sides)
    by_location = group_by(standings, lambda each: (each.schema, each.type))
    groups = defaultdict(list)
    for group in decision.prepared.groups if standings else ():
        if not group.extension:
            groups[get_schema_name(group, decision.prepared), COVERED_BY.get(group.kind)].append(group)
    for location, same in by_location.items():
        _add_holdings(same, groups[location])

    for group, schema, subset in decision.differences.comparison.compared if standings else ():
        for standing in by_location.get((schema or "", COVERED_BY.get(group.kind, "")), ()):
            wanted = subset.declared.grantees.get(standing.grantee, NO_PRIVILEGES)
            closed = wanted.hidden if group.column else (wanted.absent - wanted.expired) | wanted.ruled_out
            if standing.privilege in closed and not subset.declared.ancestry:
                for item in subset.objects or group.members.objects():
                    standing.closed[Member(item, group.kind, group.owner)].add(group.column)
    return [standing for standing in standings if standing.held]


def _add_holdings(standings: Sequence[Standing], groups: Sequence[ObjectGroup]) -> None:
    """Fill in what roles have among the objects of one type and schema. Those that have the same share the result."""

    def list_held(standing: Standing) -> tuple[int, ...]:
        others = [(position, group) for position, group in enumerate(groups) if group.owner != standing.grantee]
        return tuple(position for position, group in others if standing.privilege in group.acl.of(standing.grantee))

    members = [[Member(item, group.kind, group.owner) for item in group.members.objects()] for group in groups]
    objects = [member for group, each in zip(groups, members) if group.column is None for member in each]
    for positions, same in group_by(standings, list_held).items():
        parts = _create_parts()
        for position in positions:
            for member in members[position]:
                parts[member].add(groups[position].column)
        held = {member: parts[member] for member in sorted(parts, key=lambda each: -each.item.oid)}
        for standing in same:
            standing.held, standing.members = held, objects


def _list_gaining(decision: Decision, sides: Sides) -> list[Standing]:
    grants = select(decision.plan.changes, Grant)
    restricted = index_restricted_grantees(decision.desired, decision.prepared) if grants else {}
    standings: dict[tuple[int, str, str, str], Standing] = {}
    for grant in grants if restricted else ():
        target, grantee, schema = grant.target, grant.grantee.oid, grant.target.schema or ""
        entries = restricted.get((grantee, schema))
        for privilege in grant.privileges:
            # A role that the plan creates has a negative OID.
            if entries is None or grantee < 0 or not entries.list_closing(target.kind, privilege):
                continue
            key = (grantee, schema, COVERED_BY[target.kind], privilege)
            standing = standings.setdefault(key, Standing(*key, entries))
            role = sides.before.roles.collect([grantee])
            for item, column in product(target.objects, target.columns or (None,)):
                before = Acls.look_up(sides.before, GroupKey(target.kind, schema, column), item.oid)
                if not role & before.find_users(privilege):
                    standing.gained[Member(item, target.kind, target.owner.oid)].add(column)
    return [standing for standing in standings.values() if standing.gained]
