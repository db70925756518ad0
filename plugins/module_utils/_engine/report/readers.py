# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Find every login that can read a column or a table, and by which route, whether or not an entry restricts it."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Sequence
from typing import NamedTuple

from ..access.effective import EffectiveAccess
from ..access.exposure import Exposures
from ..access.object_lookup import LocatedObject
from ..access.restrictions import Limit, Restriction
from ..access.role_sets import AFTER_SET_ROLE, AS_GOOD_AS_SUPERUSERS, IMMEDIATE, RoleSet, split_roles
from ..analysis.closing.bypasses import Bypass
from ..analysis.closing.definers import Callers
from ..analysis.closing.openings import Acls, Status
from ..common.grouping import group_by
from ..common.privileges import PUBLIC_OID, is_predefined
from ..model.object_id import ObjectId
from . import review_terms as terms
from .hidden_data import Data, HiddenData
from .logins import find_connecting_logins

#: Their members can read the files that hold the tables.
_FILE_READERS = ("pg_read_server_files", *sorted(AS_GOOD_AS_SUPERUSERS))

#: A way that needs another privilege is a rule that returns rows.
_READING = ("SELECT", "EXECUTE")


class Route(NamedTuple):
    """A way in which logins read some data.

    Attributes:
        kind: What they use, such as "granted" or "view".
        role: The name of the role whose privilege or attribute that is.
        logins: The logins.
        through: The name of the object, unless it is the data's own table.
        consent: Whether ``allow_bypass`` accepts it, if it gets around a restriction.
    """

    kind: str
    role: str
    logins: RoleSet
    through: str = ""
    consent: str = ""


class _Way(NamedTuple):
    """A privilege on an object that leads to some data for ``roles``. See ``Exposure`` for ``columns``."""

    target: LocatedObject
    privilege: str
    roles: RoleSet
    columns: frozenset[str] = frozenset()


class Readers:
    """The routes to hidden data in one state of a database.

    Args:
        access: That state.
        hidden: The hidden data.
        bypasses: The ways around restrictions that the run has found. They say what is accepted.
    """

    def __init__(self, access: EffectiveAccess, hidden: HiddenData, bypasses: Iterable[Bypass]) -> None:
        self._access = access
        self._roles = access.roles
        self._exposures = Exposures(access, hidden.links, hidden.relations, hidden.columns)
        # A superuser is listed once, and not again for each of its groups.
        self._logins = find_connecting_logins(access) & ~access.roles.superusers[IMMEDIATE]
        self._callers = Callers(access, hidden.links)
        routines = filter(None, map(access.lookup.find_function, hidden.links.definers))
        self._definers = group_by(routines, lambda routine: access.roles.get_name(routine.group.owner))
        self._definer_owners = sum(each[0].group.owner for each in self._definers.values())
        self._consents: dict[tuple[str, ObjectId, str, str], str] = {}
        for bypass in bypasses:
            if bypass.limit.is_declared:
                self._add_bypass(bypass)

    def list_unlimited(self) -> list[Route]:
        """Return the routes to all data: SUPERUSER, REPLICATION and the files of the server."""
        roles, state = self._roles, self._access.state
        routes = []
        for role in state.roles.values():
            bit = roles.bits[role.oid]
            acting = roles.find_setting(AFTER_SET_ROLE, bit) & self._logins
            # A base backup needs no CONNECT, and is exempt from the connection limit.
            own = bit if role.login else 0
            if role.superuser:
                routes.append(Route(terms.SOURCE_SUPERUSER, role.name, own | acting))
            elif role.replication:
                routes.append(Route(terms.ROUTE_REPLICATION, role.name, own | acting))
            elif role.name in _FILE_READERS:
                routes.append(Route(terms.ROUTE_FILES, role.name, roles.find_members(bit) & self._logins))
        return [route for route in routes if route.logins]

    def list_routes(self, data: Data) -> Iterator[Route]:
        """Yield the routes to data. A role that has it in its own table is not repeated for the other objects."""
        direct = self._find_direct(data)
        for way, holder, column, logins in self._list_holders(data):
            name = self._roles.get_name(holder)
            if self._is_own_table(data, way) and (not data.column or column in (None, data.column)):
                yield Route(self._name_source(way, holder), name, logins, consent=self._get_consent(data, way, name))
            elif not holder & direct:
                yield self._describe_detour(data, way, name, logins)

    def list_namesake_routes(
        self, name: str, tables: Collection[LocatedObject], hidden: Sequence[Data]
    ) -> Iterator[Route]:
        """Yield the routes to the columns with a name in ``tables``, unless a role has all the ``hidden`` ones."""
        direct = self._find_direct(*hidden) if tables and hidden else 0
        for data in (Data(table.item.oid, name) for table in tables):
            for way, holder, _column, logins in self._list_holders(data):
                if not holder & direct:
                    route = self._describe_detour(data, way, self._roles.get_name(holder), logins)
                    is_table = route.kind in (terms.ROUTE_GENERATED, terms.ROUTE_RELATIVE)
                    yield route._replace(kind=terms.ROUTE_NAMESAKE if is_table else f"{route.kind} of a namesake")

    def list_definer_owners(self, data: Data) -> list[str]:
        """Return the owners of SECURITY DEFINER routines that can read data."""
        return [self._roles.get_name(owner) for owner in split_roles(self._find_readers(data) & self._definer_owners)]

    def list_definer_routes(self, owner: str, readable: Sequence[Data]) -> Iterator[Route]:
        """Yield the routes through an owner's routines to data with one name, unless a role has all of it."""
        direct = self._find_direct(*readable)
        for routine in self._definers[owner]:
            way = _Way(routine, "EXECUTE", self._roles.all)
            usable = self._logins & self._roles.find_acting(self._callers.find_reaching(routine))
            for holder in split_roles(routine.group.holders.get("EXECUTE", 0) & ~direct):
                if logins := self._roles.find_members(holder) & usable:
                    yield self._describe_detour(readable[0], way, self._roles.get_name(holder), logins)

    def _find_direct(self, *hidden: Data) -> RoleSet:
        """Return the roles whose privileges let them read all of some data in its own tables, without SET ROLE."""
        # A member of a superuser inherits only its privileges.
        roles = self._roles.all & ~self._roles.superusers[IMMEDIATE]
        for data in hidden:
            roles &= self._find_readers(data)
        return roles

    def _find_readers(self, data: Data) -> RoleSet:
        return self._callers.find_readers(self._exposures.relations[data.oid], [data.column] if data.column else ())

    def _add_bypass(self, bypass: Bypass) -> None:
        is_accepted = bypass.status is Status.ACCEPTED
        for way in bypass.ways:
            key = (bypass.hidden, _identify(way.relation), bypass.privilege, bypass.holder)
            if not (is_accepted and key in self._consents):
                self._consents[key] = terms.ACCEPTED if is_accepted else terms.NOT_ACCEPTED

    def _list_ways(self, data: Data) -> Iterator[_Way]:
        # The ways around a restriction that applies to everyone are all ways.
        columns = (data.column,) if data.column else ()
        everyone = Restriction(Limit.HIDDEN_COLUMN, data.oid, "SELECT", self._roles.all, self._roles.all, 0, columns)
        for each in self._exposures.find(everyone):
            yield _Way(self._exposures.relations[each.relation], each.privilege, each.roles, each.columns)

    def _list_holders(self, data: Data) -> Iterator[tuple[_Way, RoleSet, str | None, RoleSet]]:
        """Yield each way with a role that has its privilege, the column that it has it on, and the logins."""
        access = self._access
        for way in self._list_ways(data):
            key, oid = way.target.key, way.target.item.oid
            acls = Acls.look_up(access, key, oid)
            # An owner can grant itself any privilege.
            holders: dict[str | None, RoleSet] = {None: acls.find_holders(way.privilege) | acls.owner}
            for column in way.columns or self._list_columns(way.target):
                holders[column] = Acls.look_up(access, key._replace(column=column), oid).find_holders(way.privilege)
            usable = self._logins & access.find_schema_users(AFTER_SET_ROLE, str(key.schema))
            if way.roles != self._roles.all:
                usable &= self._roles.find_acting(way.roles)
            for name, roles in holders.items():
                for holder in split_roles(roles):
                    if logins := self._roles.find_members(holder) & usable:
                        yield way, holder, name, logins

    def _list_columns(self, target: LocatedObject) -> Iterable[str]:
        """Return the columns of an object that may have privileges of their own."""
        has_acls = target.item.oid in self._access.find_columns(target.key.kind, target.key.schema)
        return self._access.column_names.get(target.item.oid, ()) if has_acls else ()

    def _is_own_table(self, data: Data, way: _Way) -> bool:
        return _identify(way.target) == ObjectId.relation(data.oid) and way.privilege == "SELECT"

    def _name_source(self, way: _Way, holder: RoleSet) -> str:
        if holder == way.target.group.owner:
            return terms.SOURCE_OWNER
        if holder == self._roles.bits[PUBLIC_OID]:
            return terms.SOURCE_PUBLIC
        return terms.SOURCE_PREDEFINED_ROLE if is_predefined(self._roles.get_name(holder)) else terms.SOURCE_GRANTED

    def _describe_detour(self, data: Data, way: _Way, role: str, logins: RoleSet) -> Route:
        if way.privilege not in _READING:
            kind = f"rule on {way.privilege}"
        elif self._is_own_table(data, way):
            kind = terms.ROUTE_GENERATED
        elif way.target.key.kind == "table":
            kind = terms.ROUTE_RELATIVE
        else:
            kind = way.target.key.kind.replace("_", " ")
        return Route(kind, role, logins, way.target.label, self._get_consent(data, way, role))

    def _get_consent(self, data: Data, way: _Way, role: str) -> str:
        return self._consents.get((data.column, _identify(way.target), way.privilege, role), "")


def _identify(located: LocatedObject) -> ObjectId:
    return ObjectId.of(located.key.kind, located.item.oid)
