# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Determine the objects that an assertion with ``must`` covers, and all that a role needs to use them."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import cached_property
from typing import NamedTuple

from ...access.effective import EffectiveAccess
from ...access.grants import GroupKey
from ...access.object_lookup import LocatedObject
from ...access.obstacles import NO_POLICY, Obstacle
from ...access.role_sets import EVERY_ROLE, IMMEDIATE, RoleSet
from ...access.view_access import UPDATABLE_BITS
from ...common.privileges import KINDS, REQUIRED_PRIVILEGES
from ...model.not_read import require
from ...model.object_id import ObjectId
from ...model.objects import Object
from ...model.policy import ObjectSelector, Requirement
from .selection import ObjectIndex, covers, is_literal

#: The reasons why no session can act as a role.
EXPIRED = "has expired"
NO_LOGIN = "lacks LOGIN"
NO_CONNECTIONS = "has CONNECTION LIMIT 0"


class Need(NamedTuple):
    """One condition for using an object.

    Attributes:
        roles: The roles that meet it.
        privilege: The privilege that meets it, or an empty string if no grant would.
        target: The object of that privilege.
        column: Its column, if the table has column privileges.
        grantee: The owner that needs the privilege, or None for the role that runs the statement.
        reason: The failure in words, unless the privilege says it all.
        is_partial: Whether some statements work without it.
    """

    roles: RoleSet
    privilege: str = ""
    target: LocatedObject | None = None
    column: str | None = None
    grantee: RoleSet | None = None
    reason: str = ""
    is_partial: bool = False

    @property
    def identity(self) -> object:
        """A hashable value that is equal for the same condition on both sides of a plan."""
        return self.privilege, identify(self.target), self.column, self.reason


class Use(NamedTuple):
    """A covered privilege on an object, and the conditions for using it."""

    located: LocatedObject
    privilege: str
    needs: Sequence[Need]
    users: RoleSet

    def list_unmet(self, role: RoleSet) -> list[Need]:
        """Return the conditions that a role does not meet."""
        return [need for need in self.needs if not role & need.roles]

    def works_partly(self, role: RoleSet) -> bool:
        """Return whether any such statement works for a role, such as a query for one column."""
        on_columns = [role & need.roles for need in self.needs if need.column is not None]
        return all(need.is_partial for need in self.list_unmet(role)) and (any(on_columns) or not on_columns)


class Coverage(NamedTuple):
    """The uses that an assertion covers before its ``except``, and the roles for which all of them work."""

    uses: Sequence[Use]
    users: RoleSet


class Needs:
    """The conditions for using objects without SET ROLE, in one state. Each is evaluated once, for all roles.

    Args:
        access: The effective access, including the objects of all schemas.
        serials: The OIDs of the sequences that column defaults use, by the OID of their relation.
        expired: The names of the roles that have expired.

    Attributes:
        access: As above.
    """

    def __init__(self, access: EffectiveAccess, serials: Mapping[int, Sequence[int]], expired: Collection[str]) -> None:
        self.access = access
        self._serials = serials
        self._expired = expired
        self._uses: dict[tuple[ObjectId, str], Use] = {}
        self._coverages: dict[tuple[str, Sequence[ObjectSelector]], Coverage] = {}

    @cached_property
    def index(self) -> ObjectIndex:
        """The objects that assertions can select."""
        return ObjectIndex(self.access)

    def get_role(self, name: str) -> RoleSet:
        """Return a role as a set, which is empty if the role does not exist."""
        oid = self.access.state.role_oid(name)
        return 0 if oid is None else self.access.roles.bits[oid]

    def select(self, verb: str, selector: ObjectSelector) -> Iterator[LocatedObject]:
        """Yield the objects that a selector covers."""
        candidates = self.index.select([selector], REQUIRED_PRIVILEGES[verb])
        return (located for located in candidates if self._is_covered(verb, selector, located))

    def is_excepted(self, requirement: Requirement, located: LocatedObject) -> bool:
        """Return whether ``except`` takes an object of an assertion's ``Coverage`` out of it."""
        return not any(self._is_covered(requirement.verb, selector, located) for selector in requirement.objects)

    def _is_covered(self, verb: str, selector: ObjectSelector, located: LocatedObject) -> bool:
        kind = located.key.kind
        if kind == "function" and located.item.oid in self.access.code_use.trigger_functions:
            return False
        if verb == "write" and kind == "view" and not is_literal(selector.name):
            return False
        return self.is_matched(selector, located) and not self.index.has_excepted_ancestor(selector, located)

    def is_matched(self, selector: ObjectSelector, located: LocatedObject) -> bool:
        """Return whether a selector matches an object. As in grants, no pattern matches what an extension brings."""
        if located.key.schema in self._extension_schemas and not is_literal(selector.schema):
            return False
        is_member = ObjectId.of(located.key.kind, located.item.oid) in self._extension_members
        return covers([selector], located) and (is_literal(selector.name) or not is_member)

    def cover(self, requirement: Requirement) -> Coverage:
        """Return what an assertion covers regardless of ``except``, so that many assertions can share the result."""
        verb = requirement.verb
        selectors = tuple(replace(selector, excepted=()) for selector in requirement.objects)
        if (verb, selectors) not in self._coverages:
            objects = {
                (each.label, each.item.oid): each for selector in selectors for each in self.select(verb, selector)
            }
            uses = [
                self.describe_use(located, privilege)
                for _name, located in sorted(objects.items())
                for privilege in REQUIRED_PRIVILEGES[verb][located.key.kind]
            ]
            users = EVERY_ROLE
            for use in uses:
                users &= use.users
            self._coverages[verb, selectors] = Coverage(uses, users)
        return self._coverages[verb, selectors]

    def describe_use(self, located: LocatedObject, privilege: str) -> Use:
        """Return the conditions for using a privilege on one of this state's objects."""
        key = (ObjectId.of(located.key.kind, located.item.oid), privilege)
        if key not in self._uses:
            needs = tuple(self._list_needs(located, privilege))
            users = EVERY_ROLE
            for need in needs:
                users &= need.roles
            self._uses[key] = Use(located, privilege, needs, users)
        return self._uses[key]

    def find_same(self, use: Use) -> Use | None:
        """Return another state's use as it is in this one, or None if its object does not exist here."""
        key, _group, item = use.located
        group = self.access.index(key).get(item.oid)
        return None if group is None else self.describe_use(LocatedObject(key, group, item), use.privilege)

    def list_session_failures(self, name: str, *, is_login: bool) -> list[Need]:
        """Return why a role can use nothing at all. A group needs no session of its own."""
        oid = self.access.state.role_oid(name)
        if oid is None:
            return [Need(0, reason="does not exist")]
        if name in self._expired:
            return [Need(0, reason=EXPIRED)]
        if not is_login:
            return []
        role = self.get_role(name)
        failures = []
        if not self.access.state.roles[oid].login:
            failures.append(Need(0, reason=NO_LOGIN))
        elif not role & self.access.roles.logins:
            failures.append(Need(0, reason=NO_CONNECTIONS))
        database = self.access.state.database
        located = LocatedObject(GroupKey("database"), self.access.get_database(), Object(database.oid, database.name))
        return [*failures, *self.describe_use(located, "CONNECT").list_unmet(role)]

    def _list_needs(self, located: LocatedObject, privilege: str) -> Iterator[Need]:
        access = self.access
        (kind, schema, _column), group, item = located
        granted = access.find_granted(IMMEDIATE, group, privilege)
        if privilege in KINDS[kind].column_privileges and item.oid in access.column_names:
            for column in access.column_names[item.oid]:
                own = access.index(GroupKey(kind, schema, column)).get(item.oid)
                roles = granted if own is None else granted | access.find_granted(IMMEDIATE, own, privilege)
                yield Need(roles, privilege, located, column, is_partial=True)
        else:
            yield Need(granted, privilege, located)

        if schema is not None:
            yield self._schema_needs[schema]
        for obstacle in access.list_obstacles(kind, item.oid, privilege):
            # A query that finds no rows still works, so row security causes only a warning for it.
            if privilege != "SELECT" or obstacle.code != NO_POLICY:
                yield self._convert(obstacle)
        if privilege in ("INSERT", "UPDATE"):
            yield from self._list_write_needs(located, privilege)

    def _list_write_needs(self, relation: LocatedObject, privilege: str) -> Iterator[Need]:
        """Yield what a write to all columns needs beyond the obstacles, which assume one column and no defaults."""
        access, lookup = self.access, self.access.lookup
        visited = set()
        while relation.item.oid not in visited:
            visited.add(relation.item.oid)
            sequences = self._serials.get(relation.item.oid, ()) if privilege == "INSERT" else ()
            for sequence in filter(None, map(lookup.find_relation, sequences)):
                # A default runs as the current user, and needs no USAGE on the sequence's schema. UPDATE is enough too.
                roles = access.find_granted(IMMEDIATE, sequence.group, "USAGE")
                roles |= access.find_granted(IMMEDIATE, sequence.group, "UPDATE")
                yield Need(roles, "USAGE", sequence, is_partial=True)

            view = access.code_use.view_needs.get(relation.item.oid)
            # The catalogs do not say which of several relations takes the row.
            if view is None or len(view.columns) != 1 or view.instead & UPDATABLE_BITS[privilege]:
                return
            ((oid, columns),) = view.columns.items()
            source = lookup.find_relation(oid)
            if source is None:
                return
            owner = None if relation.item.oid in access.code_use.views.invokers else relation.group.owner
            subject = "the role has " if owner is None else f"its owner {access.roles.get_name(owner)} has "
            # Roles without any column meet an obstacle already.
            without_any = lookup.find_failing(lookup.find_permitted(IMMEDIATE, source, privilege, columns), owner)
            for column in columns if oid in access.column_names else ():
                failing = lookup.find_failing(lookup.find_permitted(IMMEDIATE, source, privilege, [column]), owner)
                reason = f"view {relation.label} uses {source.label}, on which {subject}no {privilege} ({column})"
                yield Need(~failing | without_any, privilege, source, grantee=owner, reason=reason, is_partial=True)
            relation = source

    def _convert(self, obstacle: Obstacle) -> Need:
        need = Need(~obstacle.roles, reason=obstacle.message)
        if obstacle.missing is None:
            return need
        privilege, object_id, owner = obstacle.missing
        find = self.access.lookup.find_function if privilege == "EXECUTE" else self.access.lookup.find_relation
        return need._replace(privilege=privilege, target=find(object_id.oid), grantee=owner)

    @cached_property
    def _schema_needs(self) -> Mapping[str, Need]:
        needs = {}
        for name, group in self.access.schemas.items():
            schema = LocatedObject(GroupKey("schema"), group, group.members.objects()[0])
            needs[name] = Need(self.access.find_schema_users(IMMEDIATE, name), "USAGE", schema)
        return needs

    @cached_property
    def _extension_schemas(self) -> set[str]:
        state = self.access.state
        return {schema.name for schema in state.schemas.values() if schema.oid in require(state.extension_schemas)}

    @cached_property
    def _extension_members(self) -> set[ObjectId]:
        return {member for group in self.access.state.groups if group.extension for member in group.list_ids()}


def identify(located: LocatedObject | None) -> ObjectId | None:
    """Return the identity of an object, if there is one."""
    return None if located is None else ObjectId.of(located.key.kind, located.item.oid)
