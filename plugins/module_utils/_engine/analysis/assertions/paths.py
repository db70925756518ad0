# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Privilege paths, and the lookups of privilege holders from which they are built."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass

from ...access.effective import EffectiveAccess
from ...access.grants import OWNS, TABLE_KINDS
from ...access.object_lookup import LocatedObject
from ...access.role_sets import AFTER_SELF_GRANT, AFTER_SET_ROLE, IMMEDIATE, RoleSet, split_roles
from ...model.object_links import ObjectLinks
from ...model.policy import ObjectSelector
from .object_graph import ObjectGraph
from .selection import covers


@dataclass(frozen=True)
class PrivilegePath:
    """One role's privilege or attribute, and all roles that can use it.

    Attributes:
        roles: The roles that can use it.
        holder: The role that holds it, or PUBLIC.
        claim: With ``target``, a privilege or OWNS. Otherwise a predicate, such as "has REPLICATION".
        target: The object or column.
        reason: Why it matters, unless the assertion covers the target itself.
        code: The code that it runs as another role, described for a message.
        runs_as: That other role.
        cluster_wide: Whether it works without CONNECT on this database.
    """

    roles: RoleSet
    holder: RoleSet
    claim: str
    target: LocatedObject | None = None
    reason: str = ""
    code: str = ""
    runs_as: RoleSet = 0
    cluster_wide: bool = False


class HolderLookup:
    """Finds the holders of privileges and role attributes on one side of a plan.

    Args:
        access: The effective access, including the objects of all schemas.
        links: The links between the objects.
    """

    def __init__(self, access: EffectiveAccess, links: ObjectLinks) -> None:
        self.access = access
        self.links = links
        self.graph = ObjectGraph(access, links)
        self._roles = access.roles
        # Before PostgreSQL 16, only CREATEROLE reaches beyond SET ROLE. It is reported once, not for every object.
        self._level = AFTER_SELF_GRANT if access.state.server.version >= 16 else AFTER_SET_ROLE

        self._aggregates: dict[int, list[LocatedObject]] = defaultdict(list)
        for aggregate, function in links.aggregates:
            if aggregate in self.graph.functions:
                self._aggregates[function].append(self.graph.functions[aggregate])

        self._code_owners: RoleSet = 0
        for key, groups in access.objects.items():
            if key.kind in TABLE_KINDS or key.kind == "function":
                for group in groups:
                    self._code_owners |= group.owner

    def get_name(self, role: RoleSet) -> str:
        """Return a role's name, or a question mark for a role that no longer exists."""
        if not role:
            return "?"
        return self._roles.get_name(role)

    def find_members(self, holder: RoleSet) -> RoleSet:
        """Return a role and the roles that can obtain its privileges, excluding superusers."""
        return self._roles.find_reaching(self._level, holder) & ~self._roles.superusers[IMMEDIATE]

    def find_actors(self, role: RoleSet) -> RoleSet:
        """Return the roles that can use a role's attributes, which are not inherited."""
        if role & self._code_owners:
            # A member that only inherits can still add code to the role's objects, for example with CREATE OR REPLACE
            # FUNCTION.
            return self.find_members(role)
        return self._roles.find_setting(self._level, role) & ~self._roles.superusers[IMMEDIATE]

    def find_holders(
        self, located: LocatedObject, privileges: Iterable[str], reason: str = ""
    ) -> Iterator[PrivilegePath]:
        """Yield the owner of an object, and all other holders of the privileges on it or on its columns."""
        owner = located.group.owner
        shared = located.key.kind in ("database", "parameter")
        # The members of a superuser are reported once, not for each of its objects.
        if not owner & self._roles.superusers[IMMEDIATE]:
            yield PrivilegePath(self.find_members(owner), owner, OWNS, located, reason, cluster_wide=shared)
        for privilege in privileges:
            # Creating a schema takes a connection to its database.
            cluster_wide = shared and privilege != "CREATE"
            for target in self.graph.list_with_columns(located):
                holders = target.group.holders.get(privilege, 0)
                for holder in split_roles(holders & ~owner):
                    members = self.find_members(holder)
                    yield PrivilegePath(members, holder, privilege, target, reason, cluster_wide=cluster_wide)

    def find_owner(self, located: LocatedObject, reason: str) -> Iterator[PrivilegePath]:
        """Yield the owner of an object, unless it is a superuser."""
        return self.find_holders(located, (), reason)

    def find_attribute_holders(self, attribute: str, reason: str = "") -> Iterator[PrivilegePath]:
        """Yield the roles other than superusers that have an attribute, such as "replication"."""
        claim = f"has {attribute.upper()}"
        for role in self.access.state.roles.values():
            if getattr(role, attribute) and not role.superuser:
                holder = self._roles.bits[role.oid]
                yield PrivilegePath(self.find_actors(holder), holder, claim, reason=reason, cluster_wide=True)

    def find_aggregate_users(self, function: LocatedObject, allow: Sequence[ObjectSelector]) -> Iterator[PrivilegePath]:
        """Yield the holders of EXECUTE on the aggregates that call a function, except for aggregates in ``allow``."""
        for aggregate in self._aggregates.get(function.item.oid, ()):
            if not covers(allow, aggregate):
                yield from self.find_holders(aggregate, ["EXECUTE"], f"which calls {function.label}")

    def find_dependency_owners(self, relation: LocatedObject) -> Iterator[PrivilegePath]:
        """Yield the owners of the functions and types that a relation uses, who can add code that sees its rows."""
        for dependency in self.graph.dependencies.get(relation.item.oid, ()):
            if dependency.group.owner != relation.group.owner:
                yield from self.find_owner(dependency, f"a {dependency.key.kind} that {relation.label} uses")
