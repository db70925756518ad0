# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Find the reason for a privilege or a membership: a rule of the manifest, why the run leaves it alone, or nothing."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from typing import Optional

from ..common.grouping import select
from ..common.problems import join_names
from ..model.acl import Acl, Entry
from ..model.changes import AlterSchemaOwner, DropRole, Plan, RemoveMember, Revoke
from ..model.desired_state import DesiredState
from ..model.memberships import DATABASE_OWNER
from ..model.snapshot import Object, ObjectGroup, ObjectList, Snapshot
from ..planner.diff.privileges.bound_entries import BoundRules, Grantees, Lookups, Wanted, bind
from ..planner.diff.privileges.defaults import bind_defaults, find_allowed
from ..planner.diff.privileges.objects import split_by_rules
from .model import (
    ABSENT,
    DECLARED,
    MEMBERSHIP,
    OWNER,
    PERMITTED,
    RETIRED,
    SKIPPED,
    SUPPRESSED,
    TEMPORARY,
    UNDECLARED,
    UNMANAGED,
)
from .objects import ComparedObjects

#: Why, and the places or the reason in words.
Reason = tuple[str, Optional[str]]

_NOTHING = Wanted()
_MOST_PLACES = 3


def listed(places: Iterable[str]) -> str | None:
    """Return the first places in one text."""
    found = list(dict.fromkeys(place for place in places if place))
    return join_names(found, most=_MOST_PLACES) or None


class Reasons:
    """Finds reasons. ``after``: the state with the plan's roles and schemas."""

    def __init__(self, policy: DesiredState, after: Snapshot, plan: Plan, lookups: Lookups) -> None:
        self._policy = policy
        self._after = after
        self._rules: BoundRules = bind(policy, after, lookups)[0]
        self._defaults = bind_defaults(policy, after)[0]
        self._dropped = {change.role.oid: change.source for change in plan.changes if isinstance(change, DropRole)}
        self._moved = {change.name: change.source for change in plan.changes if isinstance(change, AlterSchemaOwner)}
        self._removed = select(plan.changes, RemoveMember)
        self._lent = {(loan.group, loan.member): str(loan) for loan in policy.temporary_memberships.values()}
        self._left: dict[tuple[int, int], str] = {}
        for item in plan.skipped:
            if isinstance(item.change, RemoveMember):
                self._left.setdefault((item.change.group.oid, item.change.member.oid), item.reason)

    # ---- privileges

    def parts(self, compared: ComparedObjects, column: str | None) -> Iterator[tuple[Sequence[Object], Grantees]]:
        """Split alike objects by the rules about them. Return each part with what its rules grant."""
        owner = compared.heir if compared.heir is not None else compared.owner
        group = ObjectGroup(
            compared.kind,
            None,
            owner or 0,
            Acl(),
            ObjectList.of(compared.objects),
            extension=compared.extension,
            column=column,
        )
        for objects, grantees, named, _exclusive in split_by_rules(group, compared.schema, self._rules):
            # Wildcards leave out what belongs to an extension.
            yield objects or compared.objects, named if compared.extension else grantees

    def of_entry(self, row: Entry, compared: ComparedObjects, column: str | None, grantees: Grantees) -> Reason:
        """Return why an entry is in the ACL after the plan."""
        grantee, privilege, _grantor = row
        wanted = grantees.get(grantee, _NOTHING)
        if privilege in wanted.given | wanted.needed:
            return DECLARED, listed(wanted.sources((privilege,)))
        for change, reason in compared.held:
            if _is_about(change, row, column):
                if reason is not None:
                    return SKIPPED, reason
                role = self._policy.roles.get(change.grantee.name)
                place = f"{role.source}." if role is not None else ""
                return SUPPRESSED, f"{place}privilege_reconciliation: additive"
        if column is None and compared.heir is not None:
            layers = find_allowed(self._defaults, compared.heir, compared.schema, compared.kind)
            places = [place for layer in layers for place in layer.get(grantee, _NOTHING).rules.get(privilege, ())]
            if places:
                return PERMITTED, listed(places)
        return (OWNER if grantee == compared.heir else UNMANAGED), None

    def of_loss(
        self, row: Entry, compared: ComparedObjects, column: str | None, lost: Iterable[tuple[int, int]]
    ) -> Reason:
        """Return why an entry, or the way to it, is gone. ``lost``: the memberships that the way consisted of."""
        for change in compared.changes:
            if isinstance(change, Revoke) and _is_about(change, row, column):
                # Of what makes the object managed the first is enough.
                return (ABSENT, listed(change.sources)) if change.explicit else (UNDECLARED, listed(change.sources[:1]))
        found = self._of_lost_way(lost)
        if found is not None:
            return found
        gone = (oid for oid in (row[0], row[2], compared.owner) if oid is not None)
        dropped = [self._dropped[oid] for oid in gone if oid in self._dropped]
        return (RETIRED, listed(dropped)) if dropped else (OWNER, self._owner_of(compared))

    def of_ownership(self, compared: ComparedObjects) -> Reason:
        """Return why the owner owns the objects after the plan."""
        return OWNER, self._owner_of(compared)

    def of_lost_ownership(self, compared: ComparedObjects, lost: Iterable[tuple[int, int]]) -> Reason:
        """Return why a role no longer owns the objects, or is no longer a member of the owner."""
        found = self._of_lost_way(lost)
        if found is not None:
            return found
        dropped = None if compared.owner is None else self._dropped.get(compared.owner)
        return (RETIRED, dropped) if dropped is not None else (OWNER, self._owner_of(compared))

    def _owner_of(self, compared: ComparedObjects) -> str | None:
        if compared.kind != "schema":
            return None
        name = compared.objects[0].name
        desired = self._policy.schemas.get(name)
        declared = desired.source if desired is not None and (desired.owner or compared.owner is None) else None
        return self._moved.get(name, declared)

    # ---- memberships

    def of_edge(self, edge: tuple[int, int]) -> Reason:
        """Return why a membership is there after the plan."""
        group, member = (self._after.ref(oid).name for oid in edge)
        if group == DATABASE_OWNER:
            return OWNER, None  # the owner of the database is its member without a row
        desired = self._policy.memberships.get((group, member))
        if desired is not None:
            return DECLARED, desired.source
        if (group, member) in self._lent:
            return TEMPORARY, self._lent[group, member]
        reason = self._left.get(edge)
        return (SKIPPED, reason) if reason is not None else (UNMANAGED, None)

    def of_lost_edge(self, edges: Iterable[tuple[int, int]]) -> Reason:
        """Return why a way through these memberships is gone."""
        return self._of_lost_way(edges) or (MEMBERSHIP, None)

    def _of_lost_way(self, edges: Iterable[tuple[int, int]]) -> Reason | None:
        way = set(edges)
        for change in self._removed:
            if (change.group.oid, change.member.oid) in way and not change.replaced:
                return MEMBERSHIP, change.source or None
        for edge in sorted(way):
            for oid in edge:
                if oid in self._dropped:
                    return RETIRED, self._dropped[oid]
        return None

    def of_role(self, name: str) -> Reason:
        """Return why a role is a superuser."""
        desired = self._policy.roles.get(name)
        if desired is not None and desired.attributes.get("superuser"):
            return DECLARED, desired.source
        return UNMANAGED, None


def _is_about(change: Revoke, row: Entry, column: str | None) -> bool:
    grantee, privilege, grantor = row
    if change.option_only or change.grantee.oid != grantee or privilege not in change.privileges:
        return False
    # What is revoked on a relation goes from its columns, too.
    here = column in change.target.columns if change.target.columns else True
    return here and change.grantor.oid == grantor
