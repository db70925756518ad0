# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Find the relations that show a role more than row security or a hidden column allows it on a table.

A view reads its sources as its owner, unless it has ``security_invoker``, in which case it adds nothing to its reader's
own access. A materialized view shows all its readers the same rows. A query that names a partition or a parent applies
only that table's policies. The bodies of functions are not analyzed.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Mapping

from ..model.row_sources import RowSources, ViewColumns, follow
from .grants import Grants
from .object_lookup import LocatedObject, ObjectLookup
from .policies import CLAUSES, PolicyClause, list_policy_clauses
from .role_sets import EVERY_ROLE, IMMEDIATE, RoleSet

#: By the OID of a restricted table, the roles that get around its restriction. A role is listed for only one table.
Exposure = dict[int, RoleSet]


def _merge(exposure: Exposure, other: Exposure, roles: RoleSet = EVERY_ROLE) -> bool:
    """Add the part of ``other`` that concerns ``roles`` to an exposure, and return whether that is any further role."""
    known = before = sum(exposure.values())
    for table, others in other.items():
        if added := others & roles & ~known:
            exposure[table] = exposure.get(table, 0) | added
            known |= added
    return known != before


class Exposures:
    """The ways around restrictions on one side of a plan.

    Args:
        grants: The privileges, including those on ``relations``.
        links: The links between relations.
        relations: The OIDs of the relations to follow.
    """

    def __init__(self, grants: Grants, links: RowSources, relations: set[int]) -> None:
        self._roles = grants.roles
        self._links = links
        self.lookup = ObjectLookup(grants)
        located = filter(None, map(self.lookup.find_relation, relations))
        # The order decides which table a message names, so it must not depend on OIDs.
        self._relations = {each.item.oid: each for each in sorted(located, key=lambda each: each.label)}

    def find_around_row_security(self, privilege: str) -> Mapping[int, Exposure]:
        """Return, by relation, the roles that reach rows through it which the policies of a table keep from them."""
        restricted: dict[int, Exposure] = defaultdict(dict)
        for oid, table in self._relations.items():
            if oid in self._links.row_security and (roles := self._find_restricted(table, privilege)):
                for relative in self._links.find_relatives([oid]):
                    _merge(restricted[relative], {oid: roles})

        exposed: dict[int, Exposure] = defaultdict(dict)
        for oid in restricted.keys() & self._relations.keys():
            _merge(exposed[oid], restricted[oid], self._find_unrestricted(self._relations[oid], privilege))

        def find_exceeded(table: LocatedObject, owner: RoleSet) -> RoleSet:
            return self._find_exceeded(table, owner, privilege)

        # Other views only pass on what these expose, and there can be thousands of them.
        if not any(exposed.values()) and not self._has_exposing_view(privilege, restricted):
            return {}
        return self._add_views(privilege, restricted, exposed, find_exceeded, lambda _view, _source: True)

    def find_around_column(
        self, column: str, privilege: str, hidden: Mapping[int, RoleSet], views: Mapping[int, ViewColumns]
    ) -> tuple[Mapping[int, Exposure], Mapping[int, set[str]]]:
        """Return, by relation, the roles that reach a hidden column through it, and the columns that show it.

        Args:
            column: The name of the column.
            privilege: The absent privilege.
            hidden: The roles from which the column is hidden, by the OID of its relation.
            views: The columns of the views above these relations.
        """
        restricted: dict[int, Exposure] = defaultdict(dict)
        for oid in filter(hidden.__contains__, self._relations):
            for relative in follow([oid], self._links.parents):
                _merge(restricted[relative], {oid: hidden[oid]})
        exposed = defaultdict(dict, {oid: dict(restricted[oid]) for oid in restricted if oid not in hidden})
        showing = self._trace_column(column, list(restricted), views)

        def uses(view: int, source: int) -> bool:
            return view in views and _uses(views[view], source, showing)

        return self._add_views(privilege, restricted, exposed, lambda _table, _owner: EVERY_ROLE, uses), showing

    def _add_views(
        self,
        privilege: str,
        restricted: Mapping[int, Exposure],
        exposed: dict[int, Exposure],
        find_exceeded: Callable[[LocatedObject, RoleSet], RoleSet],
        uses: Callable[[int, int], bool],
    ) -> Mapping[int, Exposure]:
        """Return ``exposed`` with the views and materialized views above the restricted tables.

        Args:
            privilege: The privilege with which they are used.
            restricted: The restricted roles of each table.
            exposed: Those that get around the restriction by naming the table. It is modified.
            find_exceeded: Returns the roles that get less from a table than the owner of a view does.
            uses: Returns whether a view uses the restricted part of one of its sources.
        """
        beneath: dict[int, Exposure] = defaultdict(dict, {oid: dict(each) for oid, each in restricted.items()})
        pending = [oid for oid in self._relations if oid in restricted]
        for oid in pending:  # The list is also the queue of the search.
            source = self._relations[oid]
            for view in self._list_readers(oid):
                if not uses(view.item.oid, oid):
                    continue
                own = exposed[view.item.oid]
                has_grown = _merge(beneath[view.item.oid], beneath[oid])
                if view.key.kind == "materialized_view":
                    has_grown |= privilege == "SELECT" and _merge(own, beneath[oid])
                elif self._reads_as_owner(view, source, privilege):
                    has_grown |= _merge(own, exposed[oid]) if oid in self._links.sources else False
                    if oid in restricted:
                        has_grown |= _merge(own, restricted[oid], find_exceeded(source, view.group.owner))
                if has_grown:
                    pending.append(view.item.oid)
        return {oid: exposure for oid, exposure in exposed.items() if exposure}

    def _list_readers(self, oid: int) -> list[LocatedObject]:
        return [self._relations[view] for view in self._links.readers.get(oid, ()) if view in self._relations]

    def _reads_as_owner(self, view: LocatedObject, source: LocatedObject, privilege: str) -> bool:
        if view.item.oid in self._links.invokers:
            return False
        return bool(view.group.owner & self.lookup.find_permitted(IMMEDIATE, source, privilege))

    # ---- row security

    def _has_exposing_view(self, privilege: str, restricted: Mapping[int, Exposure]) -> bool:
        """Return whether there is a materialized view, or a view whose owner may get more rows than other roles."""
        if privilege == "SELECT" and any(each.key.kind == "materialized_view" for each in self._relations.values()):
            return True
        for oid in restricted.keys() & self._relations.keys():
            for owner in {view.group.owner for view in self._list_readers(oid) if view.group.owner}:
                if sum(restricted[oid].values()) & self._find_exceeded(self._relations[oid], owner, privilege):
                    return True
        return False

    def _list_clauses(self, table: LocatedObject, privilege: str) -> tuple[RoleSet, list[PolicyClause]]:
        """Return the roles that bypass a table's row security, and the clauses to which the others are subject."""
        security = self._links.row_security.get(table.item.oid)
        if security is None:
            return EVERY_ROLE, []
        exempt = self._roles.find_bypassing(table.group.owner, forced=security.forced)
        return exempt, list_policy_clauses(self._roles, security.policies, exempt, [privilege])

    def _find_unrestricted(self, table: LocatedObject, privilege: str) -> RoleSet:
        """Return the roles for which a table's own row security, if any, accepts every row."""
        exempt, clauses = self._list_clauses(table, privilege)
        accepted = dict.fromkeys(CLAUSES[privilege], 0)
        unrestricted = EVERY_ROLE
        for each in clauses:
            if each.policy.permissive and each.clause.always_true:
                accepted[each.name] |= each.subjects
            elif not (each.policy.permissive or each.clause.always_true):
                unrestricted &= ~each.subjects
        for roles in accepted.values():
            unrestricted &= roles
        return exempt | unrestricted

    def _find_restricted(self, table: LocatedObject, privilege: str) -> RoleSet:
        """Return the roles that get only some rows. Those with neither a policy nor the privilege do not count."""
        roles = self.lookup.find_permitted(IMMEDIATE, table, privilege)
        for each in self._list_clauses(table, privilege)[1]:
            roles |= each.subjects
        return roles & ~self._find_unrestricted(table, privilege)

    def _find_exceeded(self, table: LocatedObject, owner: RoleSet, privilege: str) -> RoleSet:
        """Return the roles whose policies on a table may accept fewer rows than those of a view's owner."""
        if owner & self._find_unrestricted(table, privilege):
            return EVERY_ROLE
        exceeded = 0
        has_rows = False
        for each in self._list_clauses(table, privilege)[1]:
            if each.policy.permissive and owner & each.subjects:
                has_rows = True
                exceeded |= ~each.subjects
            elif not (each.policy.permissive or each.clause.always_true or owner & each.subjects):
                exceeded |= each.subjects
        return exceeded if has_rows else 0

    # ---- hidden columns

    def _trace_column(self, column: str, tables: list[int], views: Mapping[int, ViewColumns]) -> Mapping[int, set[str]]:
        """Return the columns that may show a column of some tables, by relation."""
        showing = defaultdict(set, {oid: {column} for oid in tables})
        pending = list(tables)
        for oid in pending:
            for view in self._links.readers.get(oid, ()):
                if view not in views or not _uses(views[view], oid, showing):
                    continue
                origins = views[view].origins
                names = {name for name in origins if any(_shows(origin, showing) for origin in origins[name])}
                # A view that only filters by the column reveals it in whatever it returns.
                if added := (names or set(origins)) - showing[view]:
                    showing[view] |= added
                    pending.append(view)
        return showing


def _shows(origin: tuple[int, str] | None, showing: Mapping[int, set[str]]) -> bool:
    return origin is None or origin[1] in showing.get(origin[0], ())


def _uses(view: ViewColumns, source: int, showing: Mapping[int, set[str]]) -> bool:
    names = showing.get(source, ())
    return any(source in view.whole_rows or (source, name) in view.used for name in names)
