# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Find the status of a privilege or membership, and the manifest entry that is responsible for it."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from datetime import datetime
from typing import NamedTuple

from ..common.grouping import select
from ..model.acl import Acl, Entry
from ..model.changes import AlterOwner, AlterSchemaOwner, Change, DropRole, Plan, RemoveMember, Revoke, SkippedEntry
from ..model.desired_state import DesiredState
from ..model.memberships import DATABASE_OWNER
from ..model.objects import Object, ObjectGroup, ObjectList
from ..model.prediction.defaults import Layer
from ..model.snapshot import Snapshot
from ..planner.diff.privileges.binding import bind_entries
from ..planner.diff.privileges.bound_entries import DesiredPrivileges, Lookups
from ..planner.diff.privileges.declarations import Declaration, Declarations
from ..planner.diff.privileges.defaults import bind_defaults, find_allowed
from .chains import Edge
from .compared_objects import ComparedObjects, OmittedRevoke
from .model import (
    ABSENT,
    DECLARED,
    MEMBERSHIP,
    OWNER,
    PENDING,
    PERMITTED,
    RETIRED,
    SKIPPED,
    SUPPRESSED,
    TEMPORARY,
    UNDECLARED,
    UNMANAGED,
)

_NOTHING_WANTED = DesiredPrivileges()


class Reason(NamedTuple):
    """The ``status``, ``entry`` and ``until`` of a ``HeldPrivilege``."""

    status: str
    entry: str | None = None
    until: datetime | None = None


class ReasonFinder:
    """Finds the reasons why privileges and memberships exist after a plan, or why the plan removes them.

    Args:
        policy: The desired state.
        after: The snapshot, including the roles and schemas that the plan creates.
        plan: The plan.
        lookups: The resolved names of the manifest's objects.
    """

    def __init__(self, policy: DesiredState, after: Snapshot, plan: Plan, lookups: Lookups) -> None:
        self._policy = policy
        self._after = after
        self._declarations = Declarations(bind_entries(policy, after, lookups)[0], after.inheritance)
        self._defaults = bind_defaults(policy, after)[0]

        # The locations of the entries that cause changes, by role OID and by schema name.
        self._retirements: dict[int, str] = {}
        self._owner_changes: dict[str, str] = {}
        self._transfers = {change.schema: change.source for change in select(plan.changes, AlterOwner)}
        # The position and the entry of the first change that removes each membership.
        self._removals: dict[Edge, tuple[int, str]] = {}
        for position, change in enumerate(plan.changes):
            if isinstance(change, DropRole):
                self._retirements[change.role.oid] = change.source
            elif isinstance(change, AlterSchemaOwner):
                self._owner_changes[change.name] = change.source
            elif isinstance(change, RemoveMember) and not change.replaced:
                self._removals.setdefault((change.group.oid, change.member.oid), (position, change.source))

        self._skipped_removals: dict[Edge, str] = {}
        self._pending_removals: dict[Edge, str | None] = {}
        self._pending_retirements: dict[int, str] = {}
        for skipped in plan.skipped:
            if skipped.reason == PENDING:
                self._add_pending(skipped.change)
            elif isinstance(skipped.change, RemoveMember):
                edge = (skipped.change.group.oid, skipped.change.member.oid)
                self._skipped_removals.setdefault(edge, skipped.reason)

        self._temporary: dict[tuple[str, str], Reason] = {}
        for membership in policy.temporary_memberships.values():
            self._temporary[membership.group, membership.member] = Reason(TEMPORARY, str(membership), membership.until)

    def _add_pending(self, change: Change | SkippedEntry) -> None:
        if isinstance(change, DropRole):
            self._pending_retirements[change.role.oid] = change.source
        elif isinstance(change, RemoveMember) and not change.option and not change.replaced:
            self._pending_removals[change.group.oid, change.member.oid] = change.source or None

    # ---- privileges

    def split_by_entries(
        self, compared: ComparedObjects, column: str | None
    ) -> Iterator[tuple[Sequence[Object], Declaration]]:
        """Split objects by the manifest entries that cover them, and yield each part with its declared privileges."""
        owner = compared.old_owner if compared.new_owner is None else compared.new_owner
        members = ObjectList.of(compared.objects)
        group = ObjectGroup(compared.kind, None, owner or 0, Acl(), members, compared.extension, column)
        for objects, declared in self._declarations.split(group, compared.schema):
            yield objects or compared.objects, declared

    def explain_privilege(
        self, entry: Entry, compared: ComparedObjects, column: str | None, declared: Declaration
    ) -> Reason:
        """Return why an ACL entry exists after the plan. ``declared`` comes from ``split_by_entries``."""
        # Wildcards do not cover the members of an extension.
        grantees = declared.named if compared.extension else declared.grantees
        wanted = grantees.get(entry.grantee, _NOTHING_WANTED)
        if entry.privilege in wanted.granted | wanted.implied:
            return self._explain_declared(wanted.list_sources((entry.privilege,)))
        for omitted in compared.omitted_revokes:
            if _revokes(omitted.revoke, entry, column):
                return self._explain_omitted_revoke(omitted)
        if entry.grantee in self._pending_retirements:
            return Reason(RETIRED, self._pending_retirements[entry.grantee])
        if entry.privilege in wanted.tolerated:
            return Reason(PERMITTED, _join_locations(wanted.list_sources((entry.privilege,))))
        if column is None:
            locations = self._find_permitting_entries(entry, compared, declared)
            if locations:
                return Reason(PERMITTED, _join_locations(locations))
        if entry.grantee == compared.new_owner:
            return Reason(OWNER)
        return Reason(UNMANAGED)

    def explain_lost_privilege(
        self, entry: Entry, compared: ComparedObjects, column: str | None, edges: Iterable[Edge]
    ) -> Reason:
        """Return why the plan removes an ACL entry, or the membership chain ``edges`` that leads to it."""
        for change in compared.changes:
            if isinstance(change, Revoke) and _revokes(change, entry, column):
                return _explain_revoke(change)

        reason = self.explain_broken_chain(edges)
        if reason is not None:
            return reason
        retirements = []
        for role in (entry.grantee, entry.grantor, compared.old_owner):
            if role is not None and role in self._retirements:
                retirements.append(self._retirements[role])
        if retirements:
            return Reason(RETIRED, _join_locations(retirements))
        return self.explain_ownership(compared)

    def find_default_entries(self, layer: Layer, grantee: int, privileges: Iterable[str]) -> str | None:
        """Return the locations of the entries that declare any of a grantee's default privileges, or None."""
        wanted = self._defaults.wanted.get(layer, {}).get(grantee, _NOTHING_WANTED)
        return _join_locations(wanted.list_sources(privileges))

    def explain_ownership(self, compared: ComparedObjects) -> Reason:
        """Return why objects have their owner after the plan."""
        if compared.schema in self._transfers and compared.old_owner != compared.new_owner:
            return Reason(OWNER, self._transfers[compared.schema])
        if compared.kind != "schema":
            return Reason(OWNER)
        name = compared.objects[0].name
        if name in self._owner_changes:
            return Reason(OWNER, self._owner_changes[name])
        desired = self._policy.schemas.get(name)
        is_created = compared.old_owner is None
        if desired is not None and (desired.owner or is_created):
            return Reason(OWNER, desired.source)
        return Reason(OWNER)

    def explain_lost_ownership(self, compared: ComparedObjects, edges: Iterable[Edge]) -> Reason:
        """Return why a role no longer owns objects, or is no longer a member of their owner through ``edges``."""
        reason = self.explain_broken_chain(edges)
        if reason is not None:
            return reason
        if compared.old_owner is not None and compared.old_owner in self._retirements:
            return Reason(RETIRED, self._retirements[compared.old_owner])
        return self.explain_ownership(compared)

    def _explain_declared(self, locations: Sequence[str]) -> Reason:
        """Return the reason for a privilege that lasts as long as any of these entries."""
        expiries = self._policy.upcoming_expiries
        until = None
        if locations and all(location in expiries for location in locations):
            until = max(expiries[location] for location in locations)
        return Reason(DECLARED, _join_locations(locations), until)

    def _explain_omitted_revoke(self, omitted: OmittedRevoke) -> Reason:
        if omitted.reason == PENDING:
            return _explain_revoke(omitted.revoke)
        if omitted.reason is not None:
            return Reason(SKIPPED, omitted.reason)
        override = "privilege_reconciliation: additive"
        role = self._policy.roles.get(omitted.revoke.grantee.name)
        if role is None:
            return Reason(SUPPRESSED, override)
        return Reason(SUPPRESSED, f"{role.source}.{override}")

    def _find_permitting_entries(self, entry: Entry, compared: ComparedObjects, declared: Declaration) -> list[str]:
        """Return the locations of the declared default privileges that permit an ACL entry on existing objects."""
        if compared.new_owner is None:
            return []
        locations: list[str] = []
        for defaults in find_allowed(
            self._defaults, compared.new_owner, compared.schema, compared.kind, declared.ancestry
        ):
            wanted = defaults.get(entry.grantee, _NOTHING_WANTED)
            locations.extend(wanted.sources.get(entry.privilege, ()))
        return locations

    # ---- roles and memberships

    def explain_superuser(self, name: str) -> Reason:
        """Return why a role is a superuser."""
        desired = self._policy.roles.get(name)
        if desired is not None and desired.attributes.get("superuser"):
            return Reason(DECLARED, desired.source)
        return Reason(UNMANAGED)

    def explain_membership(self, edge: Edge) -> Reason:
        """Return why a direct membership exists after the plan."""
        group_oid, member_oid = edge
        group = self._after.ref(group_oid).name
        member = self._after.ref(member_oid).name
        if group == DATABASE_OWNER:
            # The database's owner is an implicit member.
            return Reason(OWNER)
        if (group, member) in self._policy.memberships:
            declared = self._policy.memberships[group, member]
            return Reason(DECLARED, declared.source, declared.until)
        if (group, member) in self._temporary:
            return self._temporary[group, member]
        if edge in self._pending_removals:
            return Reason(UNDECLARED, self._pending_removals[edge])
        if edge in self._skipped_removals:
            return Reason(SKIPPED, self._skipped_removals[edge])
        return Reason(UNMANAGED)

    def explain_pending_loss(self, edges: Iterable[Edge]) -> Reason | None:
        """Return the reason if applying the manifest would break a membership chain that still exists."""
        for edge in edges:
            if edge in self._pending_removals:
                return Reason(MEMBERSHIP, self._pending_removals[edge])
            for role in edge:
                if role in self._pending_retirements:
                    return Reason(RETIRED, self._pending_retirements[role])
        return None

    def explain_lost_membership(self, edges: Iterable[Edge]) -> Reason:
        """Return why the plan removes the membership chain that consists of ``edges``."""
        return self.explain_broken_chain(edges) or Reason(MEMBERSHIP)

    def explain_broken_chain(self, edges: Iterable[Edge]) -> Reason | None:
        """Return the reason if the plan revokes a membership in a chain or drops one of its roles."""
        chain = set(edges)
        removals = [self._removals[edge] for edge in chain if edge in self._removals]
        if removals:
            _position, source = min(removals)
            return Reason(MEMBERSHIP, source or None)
        for edge in sorted(chain):
            for role in edge:
                if role in self._retirements:
                    return Reason(RETIRED, self._retirements[role])
        return None


def _explain_revoke(revoke: Revoke) -> Reason:
    if revoke.explicit:
        return Reason(ABSENT, _join_locations(revoke.sources))
    # One of the entries that make the object managed is enough.
    return Reason(UNDECLARED, _join_locations(revoke.sources[:1]))


def _join_locations(locations: Iterable[str]) -> str | None:
    """Return the distinct locations as one string, or None if there are none."""
    distinct = [location for location in dict.fromkeys(locations) if location]
    return ", ".join(distinct) or None


def _revokes(revoke: Revoke, entry: Entry, column: str | None) -> bool:
    """Return whether a revoke removes an ACL entry of an object or of one of its columns."""
    if revoke.option_only or entry.privilege not in revoke.privileges:
        return False
    if revoke.grantee.oid != entry.grantee or revoke.grantor.oid != entry.grantor:
        return False
    # A revoke on a relation also applies to its columns.
    return not revoke.target.columns or column in revoke.target.columns
