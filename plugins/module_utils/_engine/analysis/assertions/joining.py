# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Find the assertions that new members of a group could violate, without predicting their memberships.

A search for paths in the predicted state takes time in proportion to the whole database, and there can be hundreds of
groups. This filter searches the current state once for each assertion. It may keep an assertion that turns out to hold,
but never drops one that would fail, so a new kind of path that combines two privileges needs a condition here.
"""

from __future__ import annotations

from collections.abc import Collection, Sequence
from typing import NamedTuple

from ...access.effective import EffectiveAccess
from ...access.role_sets import IMMEDIATE, PUBLIC_BIT, RoleSet
from ...model.object_links import ObjectLinks
from ...model.policy import Assertion
from ...model.rules import follow
from .baseline import Baseline
from .paths import PrivilegePath
from .subjects import find_allowed, find_subjects


class _Footprint(NamedTuple):
    """The roles that matter for an assertion before anybody joins.

    Attributes:
        involved: The roles whose members get a path, or a part of one.
        restricted: The roles that must have no path.
        allowing: The roles whose members are all allowed.
        unconnected: The restricted roles that lack only CONNECT for a path.
        has_code: Whether any path runs code as another role.
    """

    assertion: Assertion
    involved: RoleSet
    restricted: RoleSet
    allowing: RoleSet
    unconnected: RoleSet
    has_code: bool


class _Joiners(NamedTuple):
    """Some logins that could join a group.

    Attributes:
        members: The logins and their own members.
        actors: These, and the roles that can make themselves members.
        behind_views: The holders of privileges on the relations that the actors' views and rules use, at any depth.
    """

    members: RoleSet
    actors: RoleSet
    behind_views: RoleSet


class JoiningFilter:
    """Selects the assertions that have to be evaluated for new members of a group.

    Args:
        assertions: The assertions that restrict access.
        access: The access before anybody joins, including the objects of all schemas.
        links: The links between the objects.

    Attributes:
        baseline: That access, for the evaluation of the selected assertions.
    """

    def __init__(self, assertions: Sequence[Assertion], access: EffectiveAccess, links: ObjectLinks) -> None:
        self._access = access
        self._roles = access.roles
        self.baseline = Baseline(access, links)
        self._finder = self.baseline.finder
        self._used = {relation: list(used) for relation, used in links.rules.used.items()}
        for view, relation in links.mentions:
            self._used.setdefault(view, []).append(relation)
        self._bypassing = self._roles.collect(role.oid for role in access.state.roles.values() if role.bypassrls)
        self._default_owners = self._roles.collect(row.owner for row in access.state.default_acls)
        self._footprints = [self._measure(assertion) for assertion in assertions]
        self._joiners: dict[tuple[str, ...], _Joiners] = {}

    def select(self, group: str, granted: Collection[str], logins: Sequence[str]) -> tuple[Assertion, ...]:
        """Return the assertions that could fail if these logins joined a group. ``granted`` is it and its groups."""
        if tuple(logins) not in self._joiners:
            self._joiners[tuple(logins)] = self._describe_joiners(logins)
        members, actors, behind_views = self._joiners[tuple(logins)]
        joined, gained = self._collect([group]), self._collect(granted)
        delegations = self._finder.delegations

        # Something that the actors have already can become a path together with a privilege of the group.
        completes_object = gained & behind_views or (
            actors & self._default_owners and gained & delegations.key_creators
        )
        completes_code = any(
            gained & creators and actors & ~creators
            for creators in (delegations.key_creators, delegations.trigger_creators)
        )
        connecting = actors if gained & self._access.find_connecting() else 0
        gaining = actors & ~self._finder.holders.find_members(joined)

        selected = []
        for footprint in self._footprints:
            assertion = footprint.assertion
            is_reached = gained & footprint.involved or (completes_code and footprint.has_code)
            if assertion.verb == "row_security":
                is_reached = (actors | gained) & self._bypassing
            elif assertion.verb == "connect":
                # Its paths omit those that need a connection, although they can lead to a role that changes passwords.
                is_reached = is_reached or self._find_delegates(assertion, gaining)
            restricted = footprint.restricted & ~members if joined & footprint.allowing else footprint.restricted
            is_exposed = is_reached and restricted & (gaining | self._find_delegates(assertion, gaining))
            if is_exposed or completes_object or connecting & footprint.unconnected:
                selected.append(assertion)
        return tuple(selected)

    def _collect(self, names: Collection[str]) -> RoleSet:
        return self._roles.collect(filter(None, map(self._access.state.role_oid, names)))

    def _find_delegates(self, assertion: Assertion, roles: RoleSet) -> RoleSet:
        """Return the roles that can act as one of ``roles``, through code or by changing a password."""
        delegates = 0
        for path in self._finder.delegations.follow(assertion, [PrivilegePath(roles, 0, "")]):
            delegates |= path.roles
        return delegates

    def _measure(self, assertion: Assertion) -> _Footprint:
        paths = self._finder.find_paths(assertion)
        involved = local = allowing = 0
        for path in paths:
            if path.holder not in (0, PUBLIC_BIT):
                involved |= path.roles | self._finder.holders.find_members(path.holder)
            if not path.cluster_wide:
                local |= path.roles
        for name in assertion.only if assertion.verb != "superuser" else ():
            # A temporary member cannot SET ROLE, so it gets only the groups that are inherited.
            allowing |= self._roles.find_reaching(IMMEDIATE, self._collect([name]))
        subjects = find_subjects(assertion, self._access)
        restricted = subjects.all & ~find_allowed(assertion, self._access)
        unconnected = restricted & local & ~subjects.connecting
        return _Footprint(assertion, involved, restricted, allowing, unconnected, any(path.runs_as for path in paths))

    def _describe_joiners(self, logins: Sequence[str]) -> _Joiners:
        members = actors = 0
        for name in logins:
            login = self._collect([name])
            members |= self._roles.find_members(login)
            actors |= self._finder.holders.find_members(login)

        graph = self._finder.graph
        owned = [oid for oid in self._used if oid in graph.relations and graph.relations[oid].group.owner & actors]
        used = follow((oid for relation in owned for oid in self._used[relation]), self._used)
        holders = 0
        for oid in used & graph.relations.keys():
            for target in graph.list_with_columns(graph.relations[oid]):
                holders |= target.group.owner
                for roles in target.group.holders.values():
                    holders |= roles
        return _Joiners(members, actors, holders)
