# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Find the relations through which a role gets more than a restriction allows it on a table.

A view uses its sources as its owner, unless it has ``security_invoker``, and any other rule always does. A materialized
view shows all its readers the same rows. A query that names a partition or a parent applies only that table's policies
and privileges. For functions, see ``analysis/closing/definers.py``.
"""

from __future__ import annotations

from collections import defaultdict, deque
from collections.abc import Collection, Iterator, Mapping, Set
from functools import cached_property
from typing import NamedTuple

from ..common.grouping import group_by
from ..model.row_sources import WHOLE_ROW, Column, ColumnUse, Link, RowSources, follow
from .grants import TABLE_KINDS, Grants
from .object_lookup import LocatedObject, ObjectLookup
from .restrictions import Limit, Restriction, ServerRestrictions, omit_inherited
from .role_sets import EVERY_ROLE, IMMEDIATE, PUBLIC_BIT, RoleSet, split_roles

#: A relation's OID, and a privilege that is used on it.
_Command = tuple[int, str]

_ALL_COLUMNS = frozenset({WHOLE_ROW})


class Exposure(NamedTuple):
    """A privilege on a relation with which some roles would get around a restriction.

    Attributes:
        relation: The relation's OID.
        privilege: The privilege.
        restriction: The restriction.
        roles: The roles, whether or not they have the privilege.
        columns: The columns on which they would need it. If it is empty, any column will do.
        by_rule: Whether a rule other than the query of a view leads there.
    """

    relation: int
    privilege: str
    restriction: Restriction
    roles: RoleSet
    columns: frozenset[str]
    by_rule: bool = False

    def applies_to(self, column: str | None) -> bool:
        """Return whether it is enough to have the privilege on a column or, for None, on the whole relation."""
        return column is None or not self.columns or column in self.columns

    def generalize(self) -> Exposure:
        """Return a key that is equal for the relations of a group whose privileges have the same ``find_users``."""
        return self._replace(relation=0, restriction=self.restriction._replace(table=0), columns=frozenset())


class Exposures:
    """The ways around restrictions in one state of a database.

    Args:
        grants: The privileges, including those on ``relations``.
        links: The links between relations.
        relations: The OIDs of the relations to follow.
        columns: The columns of those that lie above a restriction on columns.

    Attributes:
        relations: The relations to follow, by OID.
    """

    def __init__(self, grants: Grants, links: RowSources, relations: Collection[int], columns: ColumnUse) -> None:
        self._grants = grants
        self._roles = grants.roles
        self._links = links
        self._columns = columns
        self._lookup = ObjectLookup(grants)
        self._server = ServerRestrictions(grants, self._lookup, links)
        self.relations = {each.item.oid: each for each in filter(None, map(self._lookup.find_relation, relations))}

    def list_restrictions(self, declared: Collection[Restriction] = ()) -> list[Restriction]:
        """Return the restrictions on the relations: those of the server, and the ``declared`` ones of a manifest."""
        groups = [group for group in self._grants.state.groups if group.kind in TABLE_KINDS]
        granted = {entry.privilege for group in groups for entry in group.acl.entries if entry.grantee != group.owner}
        restrictions = [*self._server.list_on(self.relations.values(), granted), *declared]
        return list(omit_inherited(restrictions, self._links))

    def index(self, restrictions: Collection[Restriction]) -> dict[int, list[Exposure]]:
        """Return the ways around some restrictions, by the OID of their relation."""
        return group_by((exposure for each in restrictions for exposure in self.find(each)), lambda each: each.relation)

    def find(self, restriction: Restriction, working: ObjectLookup | None = None) -> Iterator[Exposure]:
        """Yield the ways around a restriction.

        Args:
            restriction: The restriction.
            working: The state in which the owners of views must have the privileges on their sources, if not this one.
        """
        tables = self._find_sharing(restriction)
        shown = defaultdict(frozenset, tables)
        through_links: dict[_Command, RoleSet] = defaultdict(int)
        pending = deque(tables)
        reached: dict[_Command, None] = {}
        by_rule: set[_Command] = set()
        while pending:
            used = pending.popleft()
            reached[used] = None
            for link in self._links.list_links(*used):
                if link.relation not in self.relations:
                    continue
                columns = self._trace(link, used, shown) if restriction.columns else _ALL_COLUMNS
                if not columns:
                    continue
                command = (link.relation, link.privilege)
                roles = self._pass_on(restriction, link, used, through_links[used], used in tables, working)
                if roles and (link.rule is not None or used in by_rule):
                    by_rule.add(command)
                if roles & ~through_links[command] or not columns <= shown[command]:
                    through_links[command] |= roles
                    shown[command] |= columns
                    pending.append(command)

        for command in reached:
            oid, privilege = command
            roles = through_links[command] | (self._find_direct(restriction, oid) if command in tables else 0)
            if roles:
                numbers = () if WHOLE_ROW in shown[command] else shown[command]
                names = frozenset(self._columns.names[oid][number] for number in numbers)
                yield Exposure(oid, privilege, restriction, roles, names, command in by_rule)

    def find_users(self, exposure: Exposure, holder: int, accepted: RoleSet = 0) -> RoleSet:
        """Return the restricted roles that get around a restriction with one holder's privilege, even after SET ROLE.

        Args:
            exposure: The way around the restriction.
            holder: The OID of the role that has the privilege, or PUBLIC.
            accepted: The roles that may use it, as may their members.
        """
        relation = self.relations[exposure.relation]
        reaching = self._roles.find_reaching(IMMEDIATE, self._roles.collect([holder])) & self._find_schema_users(
            relation
        )
        users = find_bypassing(
            self._grants, exposure.restriction, exposure.roles, reaching, relation.group.owner, accepted
        )
        if exposure.restriction.limit is Limit.NAMESAKE:
            # A name is no reason to stop what a member of a restricted group has through another group.
            held, restriction = self._roles.collect([holder]), exposure.restriction
            own = (self._roles.find_members(held) & restriction.subjects) | (held & restriction.roles)
            users &= self._roles.reach(IMMEDIATE, own)
        return users

    def _find_schema_users(self, relation: LocatedObject) -> RoleSet:
        return self._grants.find_schema_users(IMMEDIATE, str(relation.key.schema))

    def _find_sharing(self, restriction: Restriction) -> dict[_Command, frozenset[int]]:
        """Return the tables that share the restricted rows, each with the numbers of the columns in question."""
        tables = self._links.find_relatives([restriction.table])
        if restriction.limit is Limit.CLOSED_TABLE:
            # Closing a partition only says that queries must name its parent.
            tables = follow([restriction.table], self._links.children)
        sharing = {}
        for oid in filter(self.relations.__contains__, tables):
            closed = set(restriction.columns)
            for column in restriction.columns if restriction.privilege == "SELECT" else ():
                closed.update(self._columns.generated.get(oid, {}).get(column, ()))
            numbers = frozenset(number for number, name in self._columns.names.get(oid, {}).items() if name in closed)
            if numbers or not closed:
                sharing[oid, restriction.privilege] = numbers or _ALL_COLUMNS
        return sharing

    def _find_direct(self, restriction: Restriction, table: int) -> RoleSet:
        """Return the roles that get around a restriction by naming a table that shares its rows."""
        if restriction.limit.limits_rows:
            return restriction.roles & self._server.find_unrestricted(self.relations[table], restriction.privilege)
        return restriction.roles if restriction.limit.hides_column else 0

    def _pass_on(
        self,
        restriction: Restriction,
        link: Link,
        used: _Command,
        exposed: RoleSet,
        is_restricted: bool,
        working: ObjectLookup | None,
    ) -> RoleSet:
        """Return the roles that get around a restriction through a link.

        Args:
            restriction: The restriction.
            link: The command that they run.
            used: The relation and the privilege that it uses.
            exposed: The roles that would get around the restriction through the views and rules of that relation.
            is_restricted: Whether that relation shares the restricted rows itself.
            working: See ``find``.
        """
        oid, privilege = used
        source, view = self.relations[oid], self.relations[link.relation]
        if link.relation in self._links.materialized:
            roles = restriction.roles
        elif link.relation in self._links.invokers and link.rule is None:
            # All that it adds to its user's own access is that the source's schema needs no USAGE.
            roles = exposed | (self._find_direct(restriction, oid) if is_restricted else 0)
            if roles:
                roles &= self._lookup.find_permitted(IMMEDIATE, source, privilege) & ~self._find_schema_users(source)
        elif _is_permitted(working or self._lookup, link.relation, oid, privilege):
            roles = exposed
            if is_restricted and oid not in self._links.invokers:
                roles |= restriction.roles & self._find_exceeded(restriction, source, view.group.owner)
        else:
            return 0
        if link.relation in self._extension_views:
            # An extension publishes such a view on purpose, to the roles that it grants it to.
            roles &= ~self._lookup.find_permitted(IMMEDIATE, view, link.privilege)
        return roles

    def _find_exceeded(self, restriction: Restriction, table: LocatedObject, owner: RoleSet) -> RoleSet:
        """Return the roles that may get less from a table than an owner that has the privilege on it."""
        if restriction.limit.limits_rows:
            return self._server.find_exceeded(table, owner, restriction.privilege)
        if restriction.limit is Limit.CLOSED_TABLE:
            return ~self._lookup.find_permitted(IMMEDIATE, table, restriction.privilege)
        return EVERY_ROLE

    def _trace(self, link: Link, used: _Command, shown: Mapping[_Command, frozenset[int]]) -> frozenset[int]:
        """Return the columns of a link's relation that may reach the ``shown`` columns of the relation that it uses."""
        if link.rule is not None:
            return _ALL_COLUMNS if _overlap(link.rule.use.columns, shown[used]) else frozenset()
        view = self._columns.views[link.relation]
        if not _overlap(view.used.get(used[0], frozenset()), shown[used]):
            return frozenset()
        is_read = link.privilege == "SELECT"

        def shows(origin: Column | None) -> bool:
            if origin is None:
                return is_read
            return _overlap({origin[1]}, shown.get((origin[0], link.privilege), frozenset()))

        columns = frozenset(number for number, origins in view.origins.items() if any(map(shows, origins)))
        # A view that only filters by the column reveals it in whatever it returns.
        return columns or (_ALL_COLUMNS if is_read or not view.origins else frozenset())

    @cached_property
    def _extension_views(self) -> set[int]:
        groups = [group for group in self._grants.state.groups if group.extension and group.kind == "view"]
        return {item.oid for group in groups for item in group.members.objects()}


def find_bypassing(
    grants: Grants, restriction: Restriction, exposed: RoleSet, having: RoleSet, owner: RoleSet, accepted: RoleSet
) -> RoleSet:
    """Return the roles that get around a restriction with an object, even after SET ROLE.

    A group counts unless all its logins are exempt. Their consent is no excuse, as the next member would lack it.

    Args:
        grants: The privileges.
        restriction: The restriction.
        exposed: The roles to which the object would give more than the restriction allows.
        having: The roles that can use it without SET ROLE.
        owner: Its owner.
        accepted: The roles that may use it, as may their members.
    """
    roles = grants.roles
    exempt = restriction.exempt | roles.reach(IMMEDIATE, owner)
    free = exempt | roles.reach(IMMEDIATE, accepted)
    users = roles.find_acting(having & ~free) & exposed & ~free & ~roles.unreported
    if users & PUBLIC_BIT:
        return users
    exempt |= restriction.roles & ~exposed
    others = roles.logins & ~roles.collect(grants.state.running_as)
    for group in split_roles(users & ~roles.logins):
        logins = roles.find_members(group) & others
        if logins and not logins & ~exempt:
            users &= ~group
    return users


def _is_permitted(lookup: ObjectLookup, relation: int, source: int, privilege: str) -> bool:
    """Return whether the owner of a relation has a privilege on another one."""
    user, used = lookup.find_relation(relation), lookup.find_relation(source)
    return bool(user and used and user.group.owner & lookup.find_permitted(IMMEDIATE, used, privilege))


def _overlap(columns: Set[int], others: Set[int]) -> bool:
    if WHOLE_ROW in columns or WHOLE_ROW in others:
        return bool(columns and others)
    return not columns.isdisjoint(others)
