# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Warn about grant entries that do not have the effect that they appear to have."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Mapping, Set

from ....common.findings import Finding, sort_findings
from ....common.privileges import PUBLIC_OID, is_predefined
from ....model.memberships import Memberships
from ....model.policy import Policy
from ....model.snapshot import ObjectGroup, Snapshot
from .bound_entries import NO_PRIVILEGES, DesiredPrivileges, Grantees
from .declarations import Subset
from .differences import Difference

#: The privileges that a role needs to reach any object, by kind. Declaring them is good practice even while PUBLIC has
#: them, because the role then keeps its access when PUBLIC loses it.
_BASIC_PRIVILEGES = {"database": {"CONNECT", "TEMPORARY"}, "schema": {"USAGE"}}


class EntryWarnings:
    """Collects warnings about ineffective entries while the objects are compared."""

    def __init__(self, policy: Policy, snapshot: Snapshot) -> None:
        self._snapshot = snapshot
        self._memberships = Memberships(snapshot)
        self._expiring_sources = set()
        for entry in policy.grants:
            if entry.until is not None and not entry.expired:
                self._expiring_sources.add(entry.source)
        # An entry can be redundant on one object and effective on another.
        self._redundant_sources: set[str] = set()
        self._effective_sources: set[str] = set()
        self._remaining_access: set[Finding] = set()
        self._owner_warnings: set[Finding] = set()

    def inspect(
        self, group: ObjectGroup, schema: str | None, subset: Subset, differences: Iterable[Difference]
    ) -> None:
        """Examine the entries for a subset of a group, given the differences that were found there."""
        held = _project_privileges(group, differences)
        self._record_redundant_grants(group, subset.declared.grantees, held)
        # The export revokes USAGE on sequences only to cancel the USAGE that INSERT implies.
        if group.kind != "sequence":
            for grantee, wanted in subset.declared.grantees.items():
                if grantee != PUBLIC_OID:
                    self._record_remaining_access(group, grantee, wanted, held)
        self._record_revoke_from_owner(group, schema, subset)

    def list_owner_warnings(self) -> list[Finding]:
        """Return the warnings about entries that try to revoke privileges from an object's owner."""
        return sort_findings(self._owner_warnings)

    def list_entry_warnings(self) -> list[Finding]:
        """Return the warnings about redundant grants, and about revocations that do not remove the access."""
        warnings = set(self._remaining_access)
        for source in self._redundant_sources - self._effective_sources:
            warnings.add(
                Finding.warning(
                    "grant_redundant",
                    f"{source} grants privileges that PUBLIC already has. "
                    "Set exclusive: true to revoke them from other roles.",
                )
            )
        return sort_findings(warnings)

    def _record_redundant_grants(self, group: ObjectGroup, grantees: Grantees, held: Mapping[int, Set[str]]) -> None:
        held_by_public = set(held.get(PUBLIC_OID, ())).difference(_BASIC_PRIVILEGES.get(group.kind, ()))
        for grantee, wanted in grantees.items():
            if grantee == PUBLIC_OID:
                continue
            for privilege in wanted.granted:
                sources = wanted.sources.get(privilege, ())
                if privilege in held_by_public and privilege not in group.acl.of(grantee):
                    self._redundant_sources.update(sources)
                else:
                    self._effective_sources.update(sources)

    def _record_remaining_access(
        self, group: ObjectGroup, grantee: int, wanted: DesiredPrivileges, held: Mapping[int, Set[str]]
    ) -> None:
        """Record the revoked or expiring privileges that a role also has through PUBLIC or a group."""
        revocations = self._list_revocations(wanted)
        if not revocations:
            return
        snapshot = self._snapshot
        chains = self._memberships.find_paths(grantee, "inherit") if grantee in snapshot.roles else {}
        for privilege, source in revocations:
            holders = [oid for oid in (PUBLIC_OID, *chains) if oid != grantee and privilege in held.get(oid, ())]
            if not holders or self._prevents_direct_grant(group, grantee, wanted, privilege):
                continue
            chain = chains.get(holders[0]) or holders[:1]
            through = " > ".join(snapshot.ref(oid).name for oid in chain)
            role = snapshot.ref(grantee).name
            if privilege in wanted.absent:
                warning = f'{source} revokes {privilege}, but role "{role}" still has it through {through}'
            else:
                warning = f'{source} expires, but role "{role}" will still have {privilege} through {through}'
            self._remaining_access.add(Finding.warning("access_remains", warning, roles=[role]))

    def _prevents_direct_grant(
        self, group: ObjectGroup, grantee: int, wanted: DesiredPrivileges, privilege: str
    ) -> bool:
        """Return whether an entry that revokes nothing now has a purpose anyway, as the entries of an export do.

        It either cancels an implied privilege, or records that a predefined role has lost one of its initial ones.
        """
        if privilege not in wanted.absent or privilege in group.acl.of(grantee):
            return False
        return privilege in wanted.canceled or is_predefined(self._snapshot.ref(grantee).name)

    def _list_revocations(self, wanted: DesiredPrivileges) -> list[tuple[str, str]]:
        """Return the privilege and source location of each revocation, whether it is due now or on expiry."""
        revocations = []
        for privilege in wanted.absent:
            for source in wanted.sources.get(privilege, ()):
                revocations.append((privilege, source))
        if not self._expiring_sources:
            return revocations
        for privilege in wanted.granted:
            for source in wanted.sources.get(privilege, ()):
                if source in self._expiring_sources:
                    revocations.append((privilege, source))
        return revocations

    def _record_revoke_from_owner(self, group: ObjectGroup, schema: str | None, subset: Subset) -> None:
        absent = subset.declared.named.get(group.owner, NO_PRIVILEGES).absent
        if not subset.objects or not absent:
            return
        if group.column is None and absent.isdisjoint(group.acl.of(group.owner)):
            return  # The owner has revoked them from itself, and the entry keeps them from being granted again.
        label = subset.objects[0].label
        if schema is not None:
            label = f"{schema}.{label}"
        owner = self._snapshot.ref(group.owner).name
        self._owner_warnings.add(
            Finding.warning(
                "owner_keeps_privileges",
                f'state: absent has no effect on role "{owner}", which owns {label}: '
                "an owner's privileges are never revoked",
                roles=[owner],
                objects=[label],
            )
        )


def _project_privileges(group: ObjectGroup, differences: Iterable[Difference]) -> Mapping[int, Set[str]]:
    """Return the privileges that each grantee holds once the differences are resolved."""
    held: dict[int, set[str]] = defaultdict(set)
    for grantee, privileges in group.acl.grantees().items():
        held[grantee] = set(privileges)
    for difference in differences:
        if difference.grantor is None:
            held[difference.grantee] |= difference.privileges
        elif not difference.option:
            held[difference.grantee] -= difference.privileges
    return held
