# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Find the SECURITY DEFINER routines that a role can call, and whose owner can read what is closed to that role.

No body is parsed, so such a routine counts whether or not it returns the data.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import cache

from ...access.exposure import find_bypassing
from ...access.grants import Grants
from ...access.object_lookup import LocatedObject, ObjectLookup
from ...access.restrictions import Restriction
from ...access.role_sets import IMMEDIATE, RoleSet, split_roles
from ...common.grouping import group_by
from ...common.patterns import matches_any
from ...common.privileges import is_system_schema
from ...model.objects import ObjectList
from ...model.policy import Policy
from ...model.row_sources import RowSources, follow
from ...model.snapshot import Snapshot
from ...planner.decision import Decision
from ...planner.diff.privileges.bound_entries import NEVER, NO_PRIVILEGES
from ...planner.diff.privileges.declarations import Declaration
from ...planner.diff.scope import belongs_to_provider
from .bypasses import Bypass, Way, find_lasting_consent, find_newcomers, list_names
from .openings import Sides, Status


def list_definer_schemas(links: RowSources, state: Snapshot, policy: Policy) -> set[int]:
    """Return the OIDs of the schemas whose routines count. Unlike a view, a new routine is open to PUBLIC anywhere."""
    schemas = filter(None, map(state.schemas.get, {each.schema for each in links.definers.values()}))
    return {
        each.oid
        for each in schemas
        if not (is_system_schema(each.name) or belongs_to_provider(each, state))
        if each.name in policy.schemas or not matches_any(each.name, policy.ignore_schemas)
    }


class Callers:
    """Determines who can call the routines, in one state of a database."""

    def __init__(self, grants: Grants, links: RowSources) -> None:
        self.lookup = ObjectLookup(grants)
        self._grants = grants
        self._links = links

    def find_reaching(self, routine: LocatedObject) -> RoleSet:
        """Return the roles with USAGE on a routine's schema, and the readers of views that call it, who need none."""
        roles = self._grants.find_schema_users(IMMEDIATE, str(routine.key.schema))
        for view in filter(
            None,
            map(self.lookup.find_relation, follow(self._links.definers[routine.item.oid].views, self._links.readers)),
        ):
            if view.key.kind == "view":
                roles |= self.find_readers(view, ())
        return roles

    def find_readers(self, relation: LocatedObject, columns: Sequence[str]) -> RoleSet:
        """Return the roles that can read some columns of a relation or, without any, at least one."""
        readers = self.lookup.find_permitted(IMMEDIATE, relation, "SELECT", columns)
        return readers & self._grants.find_schema_users(IMMEDIATE, str(relation.key.schema))

    def find(self, oid: int) -> RoleSet:
        """Return the roles that can call a routine, even after SET ROLE."""
        routine = self.lookup.find_function(oid)
        if routine is None:
            return 0
        granted = self._grants.find_granted(IMMEDIATE, routine.group, "EXECUTE")
        return self._grants.roles.find_acting(granted & self.find_reaching(routine))


class DefinerFinder:
    """Compares the routines that lead to closed data with the entries that accept them.

    Args:
        decision: The plan.
        sides: The privileges before and after it, including those on the routines.
        links: The routines and views.
        restrictions: The hidden columns, and the tables that ``state: absent`` takes out of a grant.
    """

    def __init__(
        self, decision: Decision, sides: Sides, links: RowSources, restrictions: Iterable[Restriction]
    ) -> None:
        self._declarations = decision.differences.comparison.declarations
        self._grants = sides.after
        self._roles = sides.after.roles
        self._links = links
        self._before, self._after = Callers(sides.before, links), Callers(sides.after, links)
        self._restrictions = [each for each in restrictions if each.privilege == "SELECT"]
        self._find_readable = cache(self._search_readable)
        self._listed: set[tuple[Restriction, RoleSet, Status]] = set()

    def find(self, schemas: Collection[int]) -> Iterator[Bypass]:
        """Yield the ways around the restrictions through the routines in some schemas."""
        state = self._grants.state
        for group in (each for each in state.groups if each.kind == "function" and each.schema in schemas):
            items = [item for item in group.members.objects() if item.oid in self._links.definers]
            schema = state.schemas[group.schema or 0].name
            for objects, declared in self._declarations.split(replace(group, members=ObjectList.of(items)), schema):
                routines = filter(None, (self._after.lookup.find_function(item.oid) for item in objects or items))
                for same in group_by(routines, self._classify).values():
                    yield from self._judge(same, declared)

    def _classify(self, routine: LocatedObject) -> tuple[RoleSet, RoleSet, RoleSet]:
        """Return the roles that can reach a routine, those that could call it before the plan, and its former owner."""
        old = self._before.lookup.find_function(routine.item.oid)
        return self._after.find_reaching(routine), self._before.find(routine.item.oid), old.group.owner if old else 0

    def _search_readable(
        self, owner: RoleSet, old_owner: RoleSet
    ) -> Mapping[tuple[Restriction, bool], Sequence[LocatedObject]]:
        """Return the tables that an owner can read, by their restriction and by whether the former owner could too."""
        tables = defaultdict(list)
        for each in self._restrictions:
            old, new = (side.lookup.find_relation(each.table) for side in (self._before, self._after))
            if (
                new
                and not is_system_schema(str(new.key.schema))
                and owner & self._after.find_readers(new, each.columns)
            ):
                was_readable = bool(old and old_owner & self._before.find_readers(old, each.columns))
                tables[each._replace(table=0), was_readable].append(new)
        return tables

    def _judge(self, routines: Sequence[LocatedObject], declared: Declaration) -> Iterator[Bypass]:
        """Yield the bypasses of each holder of EXECUTE through routines that ``_classify`` does not tell apart."""
        group, graph = routines[0].group, self._roles
        reaching, had, old_owner = self._classify(routines[0])
        for holder in split_roles(group.holders.get("EXECUTE", 0) & ~group.owner):
            having, name = graph.find_reaching(IMMEDIATE, holder) & reaching, graph.get_name(holder)
            own = declared.grantees.get(self._grants.state.role_oid(name) or 0, NO_PRIVILEGES)
            ends = own.ends.get("EXECUTE", NEVER)
            consenting = find_lasting_consent(graph, declared, "EXECUTE", ends)
            acting = graph.find_acting(having)
            for (restriction, was_readable), tables in self._find_readable(group.owner, old_owner).items():
                if not acting & restriction.roles:
                    continue
                users = find_bypassing(self._grants, restriction, restriction.roles, having, group.owner, 0)
                others = find_bypassing(self._grants, restriction, restriction.roles, having, group.owner, consenting)
                new = find_newcomers(graph, others & ~had, had, restriction.subjects) if was_readable else others
                hidden = "".join(restriction.columns)
                bypass = Bypass(
                    Status.ACCEPTED, restriction.limit, hidden, "EXECUTE", name, (), ends=ends, reaching=reaching
                )
                by_status = {Status.ACCEPTED: users & ~others, Status.NEW: new, Status.EXISTING: others & ~new}
                yield from self._divide(bypass, restriction, by_status, routines, tables)

    def _divide(
        self,
        bypass: Bypass,
        restriction: Restriction,
        by_status: Mapping[Status, RoleSet],
        routines: Sequence[LocatedObject],
        tables: Sequence[LocatedObject],
    ) -> Iterator[Bypass]:
        """Yield the part of a bypass for each status that has roles, with the ways from the routines to the tables."""
        for status, roles in by_status.items():
            if not roles:
                continue
            # Each table and each routine is in some way, but not every pair of a thousand tenants.
            ways = [Way(each, tables[0]) for each in routines]
            if (restriction, roles, status) not in self._listed:
                self._listed.add((restriction, roles, status))
                ways += [Way(routines[0], table) for table in tables[1:]]
            if status is Status.ACCEPTED:
                yield bypass._replace(ways=ways)
            else:
                grantees = list_names(self._roles, roles & restriction.subjects or roles)
                yield bypass._replace(status=status, ways=ways, roles=list_names(self._roles, roles), grantees=grantees)
