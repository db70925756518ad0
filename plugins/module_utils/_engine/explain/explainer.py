# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Explain the privileges of roles before and after a plan, following aclmask() in PostgreSQL's acl.c.

A role has the privileges that are granted to it, to the groups from which it inherits and to PUBLIC, and those of its
predefined roles. As in PostgreSQL, an owner's ordinary privileges are its entries in the ACL.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import NamedTuple

from ..access.grants import GroupKey, list_predefined_privileges
from ..common.grouping import group_by
from ..common.privileges import ALL, PUBLIC, PUBLIC_OID
from ..model.acl import Entry
from ..model.desired_state import DesiredState
from ..model.memberships import MembershipChain
from ..model.objects import Object
from ..model.roles import PUBLIC_REF
from ..model.snapshot import Snapshot
from ..planner.decision import Decision
from ..planner.diff.privileges.bound_entries import Lookups
from ..planner.diff.privileges.declarations import Declaration
from .chains import OPTIONS, ChainFinder, Edge, compare_chains, get_last_edge, list_edges
from .collector import ExplanationCollector, count_objects, sort_explanations
from .compared_objects import ComparedObjects, separate_acls
from .model import (
    BY_PUBLIC,
    DIRECT,
    EVERYTHING,
    GAINED,
    GROUP,
    LOST,
    OWNER,
    OWNS,
    PREDEFINED,
    ROLE,
    SUPERUSER,
    UNCHANGED,
    UNDECLARED,
    ComparedRole,
    Explanation,
    HeldPrivilege,
    MembershipOption,
)
from .reasons import Reason, ReasonFinder


class Route(NamedTuple):
    """A role's chains to one role whose privileges it has. A chain is None on a side of the plan that lacks it."""

    role: ComparedRole
    holder: int
    before: MembershipChain | None
    after: MembershipChain | None


class SharedAccess(NamedTuple):
    """One holder's privileges on objects, and the routes on which they have the same status.

    The explanations are those of the first route. ``Explainer.follow`` adapts them to the others.
    """

    routes: Sequence[Route]
    explanations: Sequence[Explanation]


class _Path(NamedTuple):
    """One of a role's membership chains, with the plan's effect on the privilege at its end."""

    role: ComparedRole
    chain: MembershipChain
    plan: str

    @property
    def old_edges(self) -> list[Edge]:
        return list_edges(self.role.before, self.chain)


#: Routes by their holder, each with the collector of its privileges.
_RouteIndex = Mapping[int, Sequence[tuple[Route, ExplanationCollector]]]


def compare_roles(names: Iterable[str], before: Snapshot, decision: Decision) -> list[ComparedRole]:
    """Return the named roles without duplicates, omitting those that exist on neither side of the plan."""
    roles: dict[str, ComparedRole] = {}
    for name in names:
        if name.lower() == PUBLIC:
            roles[PUBLIC_REF.name] = ComparedRole(PUBLIC_REF.name, PUBLIC_OID, PUBLIC_OID)
            continue
        old_oid = before.role_oid(name)
        new_oid = decision.after.role_oid(name)
        if old_oid is not None or new_oid is not None:
            roles[name] = ComparedRole(name, old_oid, new_oid)
    return list(roles.values())


class Explainer:
    """Explains privileges and memberships around one plan.

    Args:
        policy: The desired state.
        before: The snapshot before the plan, including the objects of all schemas.
        decision: The plan.
        lookups: The resolved names of the manifest's objects.

    Attributes:
        reasons: Finds the manifest entries behind privileges and memberships.
    """

    def __init__(self, policy: DesiredState, before: Snapshot, decision: Decision, lookups: Lookups) -> None:
        self._predefined = group_by(list_predefined_privileges(before), lambda item: item[0])
        self.reasons = ReasonFinder(policy, decision.prepared, decision.plan, lookups)
        self._old_chains = ChainFinder(before)
        self._new_chains = ChainFinder(decision.after)
        self._names = {PUBLIC_OID: PUBLIC_REF.name}
        for role in (*decision.after.roles.values(), *before.roles.values()):
            self._names[role.oid] = role.name

    def explain_role(self, role: ComparedRole) -> list[Explanation]:
        """Return a role's memberships, and its access as a superuser or through predefined roles, unsorted."""
        collector = ExplanationCollector()
        self._add_memberships(collector, role)
        self._add_superuser(collector, role)
        for route in self._find_routes(role):
            self._add_predefined(collector, route)
        return collector.list_explanations({})

    def explain_objects(self, roles: Iterable[ComparedRole], objects: Sequence[ComparedObjects]) -> list[SharedAccess]:
        """Return the privileges of roles on objects, including those of groups and PUBLIC, unsorted.

        A group's privileges are explained once, and not for each of its members.
        """
        equivalent = group_by((route for role in roles for route in self._find_routes(role)), self._classify).values()
        collectors = [(routes[0], ExplanationCollector()) for routes in equivalent]
        self._add_objects(collectors, objects)
        counts = count_objects(objects)
        return [
            SharedAccess(routes, collector.list_explanations(counts))
            for routes, (_first, collector) in zip(equivalent, collectors)
        ]

    def follow(self, route: Route, explanation: Explanation) -> Explanation:
        """Return an explanation of a ``SharedAccess`` as it applies to one of its routes."""
        held = explanation.held
        chain = (route.before if held.plan == LOST else route.after) or MembershipChain()
        source = _get_grant_source(chain) if held.source in (DIRECT, GROUP) else held.source
        via = self._list_names(chain)
        held = held._replace(role=route.role.name, source=source, via=via, set_role=self._get_set_role(chain))
        return explanation._replace(held=held)

    def explain_direct(self, roles: Iterable[ComparedRole], objects: Sequence[ComparedObjects]) -> list[Explanation]:
        """Return the privileges that roles hold directly, and their access as superusers, in the order of ``roles``."""
        collectors = {role: ExplanationCollector() for role in roles}
        routes = []
        for role, collector in collectors.items():
            self._add_superuser(collector, role)
            for route in _pair_chains(role, _only_self(role.before), _only_self(role.after)):
                self._add_predefined(collector, route)
                routes.append((route, collector))
        self._add_objects(routes, objects)

        counts = count_objects(objects)
        explanations = []
        for collector in collectors.values():
            explanations += sort_explanations(collector.list_explanations(counts))
        return explanations

    def list_membership_options(self, role: ComparedRole) -> Iterator[MembershipOption]:
        """Yield each option of a role's direct memberships, ordered by the name of the group."""
        before = self._old_chains.find_direct_options(role.before)
        after = self._new_chains.find_direct_options(role.after)
        for group in sorted(before.keys() | after.keys(), key=lambda oid: (self._get_name(oid), oid)):
            for option in OPTIONS:
                existed = option in before.get(group, ())
                if option in after.get(group, ()):
                    plan = UNCHANGED if existed else GAINED
                    reason = self.reasons.explain_membership((group, role.after or PUBLIC_OID))
                elif existed:
                    plan = LOST
                    reason = self.reasons.explain_lost_membership([(group, role.before or PUBLIC_OID)])
                else:
                    continue
                name = self._get_name(group)
                yield MembershipOption(name, role.name, option, reason.status, reason.entry, plan, reason.until)

    def _find_routes(self, role: ComparedRole) -> list[Route]:
        return _pair_chains(role, self._old_chains.find_holders(role.before), self._new_chains.find_holders(role.after))

    def _classify(self, route: Route) -> tuple[object, ...]:
        """Return all that the plan's effect on a holder's privileges and their status depend on."""
        before = after = None
        if route.before is not None:
            edges = list_edges(route.role.before, route.before)
            before = route.before.set_role is None, self.reasons.explain_broken_chain(edges)
        if route.after is not None:
            edges = list_edges(route.role.before, route.after)
            after = route.after.set_role is None, self.reasons.explain_pending_loss(edges)
        return route.holder, before, after

    def _add_objects(
        self, routes: Iterable[tuple[Route, ExplanationCollector]], objects: Sequence[ComparedObjects]
    ) -> None:
        index = group_by(routes, lambda pair: pair[0].holder)
        for compared in objects:
            for owner in dict.fromkeys((compared.old_owner, compared.new_owner)):
                if owner is not None:
                    for route, collector in index.get(owner, ()):
                        self._add_ownership(collector, compared, route)
        for compared, column in separate_acls(objects):
            self._add_acl(compared, column, index)

    # ---- access that no ACL records

    def _add_superuser(self, collector: ExplanationCollector, role: ComparedRole) -> None:
        before = self._old_chains.find_superuser_chain(role.before)
        after = self._new_chains.find_superuser_chain(role.after)
        for path in _compare_paths(role, before, after):
            superuser = self._get_name(path.chain.path[-1]) if path.chain.path else role.name
            reason = self.reasons.explain_superuser(superuser)
            collector.add_global(self._describe(path, GroupKey(EVERYTHING), ALL, SUPERUSER, reason))

    def _add_memberships(self, collector: ExplanationCollector, role: ComparedRole) -> None:
        before = self._old_chains.find_groups(role.before)
        after = self._new_chains.find_groups(role.after)
        for group, option in sorted(before.keys() | after.keys()):
            for path in _compare_paths(role, before.get((group, option)), after.get((group, option))):
                source = GROUP if len(path.chain.path) > 1 else DIRECT
                held = self._describe(path, GroupKey(ROLE), option, source, self._explain_chain(path))
                # The group at the end of the chain is the object.
                collector.add(held._replace(via=held.via[:-1]), [Object(group, self._get_name(group))])

    def _add_predefined(self, collector: ExplanationCollector, route: Route) -> None:
        if route.holder not in self._predefined:
            return
        for path in _compare_paths(route.role, route.before, route.after):
            reason = self._explain_chain(path)
            for _oid, kind, privilege in self._predefined[route.holder]:
                collector.add_global(self._describe(path, GroupKey(kind), privilege, PREDEFINED, reason))

    def _explain_chain(self, path: _Path) -> Reason:
        if path.plan == LOST:
            return self.reasons.explain_lost_membership(path.old_edges)
        if not path.chain.path:
            # The role is the predefined role itself.
            return Reason(PREDEFINED)
        reason = self.reasons.explain_membership(get_last_edge(path.role.after, path.chain))
        if reason.status == UNDECLARED:
            return reason
        return self.reasons.explain_pending_loss(path.old_edges) or reason

    def _add_ownership(self, collector: ExplanationCollector, compared: ComparedObjects, route: Route) -> None:
        before = route.before if route.holder == compared.old_owner else None
        after = route.after if route.holder == compared.new_owner else None
        key = GroupKey(compared.kind, compared.schema)
        for path in _compare_paths(route.role, before, after):
            if path.plan == LOST:
                reason = self.reasons.explain_lost_ownership(compared, path.old_edges)
            else:
                reason = self.reasons.explain_ownership(compared)
            collector.add(self._describe(path, key, OWNS, OWNER, reason), compared.objects)

    # ---- ACL entries

    def _add_acl(self, compared: ComparedObjects, column: str | None, index: _RouteIndex) -> None:
        old_entries = compared.before.get(column, {})
        new_entries = compared.after.get(column, {})
        entries = [entry for entry in old_entries.keys() | new_entries.keys() if entry.grantee in index]
        if not entries:
            return

        for objects, declared in self.reasons.split_by_entries(compared, column):
            for entry in entries:
                for route, collector in index[entry.grantee]:
                    before = route.before if entry in old_entries else None
                    after = route.after if entry in new_entries else None
                    for path in _compare_paths(route.role, before, after):
                        collector.add(self._describe_entry(path, entry, compared, column, declared), objects)

    def _describe_entry(
        self, path: _Path, entry: Entry, compared: ComparedObjects, column: str | None, declared: Declaration
    ) -> HeldPrivilege:
        if path.plan == LOST:
            owner = compared.old_owner
            grant_option = compared.before[column][entry]
            reason = self.reasons.explain_lost_privilege(entry, compared, column, path.old_edges)
        else:
            owner = compared.new_owner
            grant_option = compared.after[column][entry]
            pending_loss = self.reasons.explain_pending_loss(path.old_edges)
            reason = pending_loss or self.reasons.explain_privilege(entry, compared, column, declared)

        if entry.grantee == owner:
            source = OWNER
            grant_option = True
        elif entry.grantee == PUBLIC_OID:
            source = BY_PUBLIC
        else:
            source = _get_grant_source(path.chain)
        key = GroupKey(compared.kind, compared.schema, column)
        return self._describe(path, key, entry.privilege, source, reason, self._get_name(entry.grantor), grant_option)

    # ---- names

    def _describe(
        self,
        path: _Path,
        key: GroupKey,
        privilege: str,
        source: str,
        reason: Reason,
        grantor: str | None = None,
        grant_option: bool = False,
    ) -> HeldPrivilege:
        return HeldPrivilege(
            role=path.role.name,
            kind=key.kind,
            schema=key.schema,
            column=key.column,
            privilege=privilege,
            grant_option=grant_option,
            grantor=grantor,
            source=source,
            via=self._list_names(path.chain),
            set_role=self._get_set_role(path.chain),
            status=reason.status,
            entry=reason.entry,
            plan=path.plan,
            until=reason.until,
        )

    def _get_name(self, oid: int) -> str:
        # Like PostgreSQL, show the OID of a role that no longer exists.
        return self._names.get(oid) or str(oid)

    def _list_names(self, chain: MembershipChain) -> tuple[str, ...]:
        return tuple(map(self._get_name, chain.path))

    def _get_set_role(self, chain: MembershipChain) -> str | None:
        if chain.set_role is None:
            return None
        return self._get_name(chain.set_role)


def _only_self(role: int | None) -> Mapping[int, MembershipChain]:
    if role is None:
        return {}
    return {role: MembershipChain()}


def _compare_paths(role: ComparedRole, before: MembershipChain | None, after: MembershipChain | None) -> list[_Path]:
    return [_Path(role, chain, plan) for chain, plan in compare_chains(before, after)]


def _pair_chains(
    role: ComparedRole, before: Mapping[int, MembershipChain], after: Mapping[int, MembershipChain]
) -> list[Route]:
    return [Route(role, holder, before.get(holder), after.get(holder)) for holder in {**before, **after}]


def _get_grant_source(chain: MembershipChain) -> str:
    return GROUP if chain.path else DIRECT
