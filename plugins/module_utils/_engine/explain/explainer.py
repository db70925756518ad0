# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Explain the privileges of roles before and after a plan, following aclmask() in PostgreSQL's acl.c.

A role has the privileges that are granted to it, to the groups from which it inherits and to PUBLIC, and those of its
predefined roles. As in PostgreSQL, an owner's ordinary privileges are its entries in the ACL.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import NamedTuple

from ..access.grants import GroupKey, list_predefined_privileges
from ..common.grouping import group_by
from ..common.privileges import ALL, PUBLIC, PUBLIC_OID
from ..model.acl import Entry
from ..model.desired_state import DesiredState
from ..model.memberships import MembershipChain
from ..model.snapshot import PUBLIC_REF, Object, Snapshot
from ..planner.decision import Decision
from ..planner.diff.privileges.bound_entries import Lookups
from ..planner.diff.privileges.declarations import Declaration
from .chains import OPTIONS, ChainFinder, Edge, compare_chains, get_last_edge, list_edges
from .collector import ExplanationCollector
from .compared_objects import ComparedObjects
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


class _Subject(NamedTuple):
    """A role to explain, with its chain to each role whose privileges it has before and after the plan."""

    role: ComparedRole
    before: Mapping[int, MembershipChain]
    after: Mapping[int, MembershipChain]


class _Path(NamedTuple):
    """One of a role's membership chains, with the plan's effect on the privilege at its end."""

    role: ComparedRole
    chain: MembershipChain
    plan: str

    @property
    def old_edges(self) -> list[Edge]:
        return list_edges(self.role.before, self.chain)


class _SubjectIndex:
    """Finds the subjects that have a holder's privileges, so that no object is examined once for every role."""

    def __init__(self, subjects: Sequence[_Subject]) -> None:
        self._subjects = subjects
        self._positions: dict[int | None, list[int]] = defaultdict(list)
        for position, subject in enumerate(subjects):
            for holder in subject.before.keys() | subject.after.keys():
                self._positions[holder].append(position)

    def find(self, holders: Iterable[int | None]) -> list[_Subject]:
        positions: set[int] = set()
        for holder in holders:
            positions.update(self._positions.get(holder, ()))
        return [self._subjects[position] for position in sorted(positions)]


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

    def explain(self, roles: Iterable[ComparedRole], objects: Sequence[ComparedObjects]) -> list[Explanation]:
        """Return the memberships of roles and their privileges on objects, including those of groups and PUBLIC."""
        subjects = []
        for role in roles:
            before = self._old_chains.find_holders(role.before)
            after = self._new_chains.find_holders(role.after)
            subjects.append(_Subject(role, before, after))

        collector = ExplanationCollector()
        for subject in subjects:
            self._add_memberships(collector, subject.role)
        return self._explain(collector, subjects, objects)

    def explain_direct(self, roles: Iterable[ComparedRole], objects: Sequence[ComparedObjects]) -> list[Explanation]:
        """Return the privileges that roles hold directly, and their access as superusers."""
        subjects = [_Subject(role, _only_self(role.before), _only_self(role.after)) for role in roles]
        return self._explain(ExplanationCollector(), subjects, objects)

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

    def _explain(
        self, collector: ExplanationCollector, subjects: Sequence[_Subject], objects: Sequence[ComparedObjects]
    ) -> list[Explanation]:
        for subject in subjects:
            self._add_superuser(collector, subject.role)
            self._add_predefined(collector, subject)

        index = _SubjectIndex(subjects)
        for compared in objects:
            for subject in index.find((compared.old_owner, compared.new_owner)):
                self._add_ownership(collector, compared, subject)
            columns = compared.before.keys() | compared.after.keys()
            for column in sorted(columns, key=lambda name: name or ""):
                self._add_acl(collector, compared, column, index)
        return collector.list_explanations([subject.role.name for subject in subjects], objects)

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

    def _add_predefined(self, collector: ExplanationCollector, subject: _Subject) -> None:
        for oid, privileges in self._predefined.items():
            for path in _compare_paths(subject.role, subject.before.get(oid), subject.after.get(oid)):
                reason = self._explain_chain(path)
                for _oid, kind, privilege in privileges:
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

    def _add_ownership(self, collector: ExplanationCollector, compared: ComparedObjects, subject: _Subject) -> None:
        before = None if compared.old_owner is None else subject.before.get(compared.old_owner)
        after = None if compared.new_owner is None else subject.after.get(compared.new_owner)
        if compared.old_owner == compared.new_owner:
            paths = _compare_paths(subject.role, before, after)
        else:
            # A member of both owners loses one ownership and gains another.
            paths = _compare_paths(subject.role, before, None) + _compare_paths(subject.role, None, after)

        key = GroupKey(compared.kind, compared.schema)
        for path in paths:
            if path.plan == LOST:
                reason = self.reasons.explain_lost_ownership(compared, path.old_edges)
            else:
                reason = self.reasons.explain_ownership(compared)
            collector.add(self._describe(path, key, OWNS, OWNER, reason), compared.objects)

    # ---- ACL entries

    def _add_acl(
        self, collector: ExplanationCollector, compared: ComparedObjects, column: str | None, index: _SubjectIndex
    ) -> None:
        old_entries = compared.before.get(column, {})
        new_entries = compared.after.get(column, {})
        by_grantee: dict[int, list[Entry]] = defaultdict(list)
        for entry in sorted(old_entries.keys() | new_entries.keys()):
            by_grantee[entry.grantee].append(entry)
        subjects = index.find(by_grantee)
        if not subjects:
            return

        for objects, declared in self.reasons.split_by_entries(compared, column):
            for subject in subjects:
                for entry in _list_reachable_entries(subject, by_grantee):
                    before = subject.before.get(entry.grantee) if entry in old_entries else None
                    after = subject.after.get(entry.grantee) if entry in new_entries else None
                    for path in _compare_paths(subject.role, before, after):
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
        elif path.chain.path:
            source = GROUP
        else:
            source = DIRECT
        held = self._describe(path, GroupKey(compared.kind, compared.schema, column), entry.privilege, source, reason)
        return held._replace(grant_option=grant_option, grantor=self._get_name(entry.grantor))

    # ---- names

    def _describe(self, path: _Path, key: GroupKey, privilege: str, source: str, reason: Reason) -> HeldPrivilege:
        return HeldPrivilege(
            role=path.role.name,
            kind=key.kind,
            schema=key.schema,
            column=key.column,
            privilege=privilege,
            grant_option=False,
            grantor=None,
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


def _list_reachable_entries(subject: _Subject, by_grantee: Mapping[int, Sequence[Entry]]) -> Iterator[Entry]:
    """Yield the ACL entries of the grantees whose privileges a role has on either side of the plan."""
    grantees = (by_grantee.keys() & subject.before.keys()) | (by_grantee.keys() & subject.after.keys())
    for grantee in sorted(grantees):
        yield from by_grantee[grantee]
