# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Compare the expiries that a manifest declares with the recorded ones.

Expiries are recorded per role, membership and object privilege, after patterns and overlapping entries have been
resolved. Enforcing them therefore needs no manifest, and an unapproved edit can neither delay nor trigger them.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from datetime import datetime
from typing import NamedTuple

from ..common.grouping import group_by
from ..common.privileges import PUBLIC, PUBLIC_OID
from ..model.acl_lookup import list_shared_groups
from ..model.changes import AlterRole, Change, Revoke, Target
from ..model.desired_state import DesiredState
from ..model.records import MEMBERSHIP, ROLE, Records, Subject
from ..model.snapshot import Object, ObjectGroup, Snapshot
from ..model.state_changes import CloseTemporaryAccess, SetExpiry, ShortenTemporaryAccess, StateChange
from ..planner.diff.privileges.bound_entries import Lookups, Wanted, bind
from ..planner.diff.privileges.objects import find_columns_without_acl, split_by_rules
from ..planner.diff.roles.memberships import remove_row


class ExpiryChange(NamedTuple):
    """State changes that are made or skipped together.

    Attributes:
        state_changes: The writes to the store.
        revokes: The existing access that they cut short. The mode, the guards and the limits treat it as revoked now.
    """

    state_changes: Sequence[StateChange]
    revokes: Sequence[Change] = ()


def plan_expiries(
    policy: DesiredState, before: Snapshot, after: Snapshot, lookups: Lookups, records: Records
) -> list[ExpiryChange]:
    """Return the changes that make the recorded expiries match the manifest. Deleted entries keep their records.

    Args:
        policy: The resolved policy, in which entries with a past date have become revocations.
        before: The state before the plan.
        after: The state with the plan's roles and schemas, but without its privilege changes.
        lookups: The server's answers about names in the policy.
        records: The contents of the store.
    """
    if policy.first_expiry is None and not records.expiries and not records.temporary_access:
        return []
    comparison = _Comparison(policy, before, after, records)
    return [
        *comparison.compare_roles(),
        *comparison.compare_memberships(),
        *comparison.compare_temporary_access(),
        *comparison.compare_privileges(lookups),
    ]


def _latest(times: Iterable[datetime | None]) -> datetime | None:
    """Return the last of one or more expiries, where None means never."""
    finite = []
    for time in times:
        if time is None:
            return None
        finite.append(time)
    return max(finite)


def _earliest(times: Iterable[datetime | None]) -> datetime | None:
    """Return the first of any number of expiries, where None means never."""
    return min((time for time in times if time is not None), default=None)


class _Comparison:
    def __init__(self, policy: DesiredState, before: Snapshot, after: Snapshot, records: Records) -> None:
        self._policy = policy
        self._before = before
        self._after = after
        usable = [record for record in records.expiries if not record.orphaned]
        self._recorded = group_by(usable, lambda record: record.subject)
        active = [record for record in records.open_temporary_access if record.grantors]
        self._temporary = group_by(active, lambda record: (record.group, record.member))
        self._rows_by_member = group_by(before.memberships, lambda row: row.member)
        groups = {row.group for row in before.memberships if not (row.automatic or row.self_granted)}
        self._plain_logins = {role.oid for role in before.roles.values() if role.login} - groups
        self._entry_expiry = {rule.source: rule.until for rule in policy.grants}
        self._schema_entries = _index_schema_entries(policy)
        self._object_counts: Counter[tuple[str, int | None]] = Counter()
        for group in after.groups:
            if group.column is None:
                self._object_counts[group.kind, group.schema] += group.members.count

    def _recorded_expiry(self, subject: Subject) -> datetime | None:
        return _earliest(record.until for record in self._recorded.get(subject, ()))

    def _compare(
        self, subject: Subject, until: datetime | None, entry: str, *, granting: bool, object_oid: int | None = None
    ) -> SetExpiry | None:
        """Return the change for one subject, if any.

        Access that the plan is ``granting`` always gets a new row, since a concurrent run may delete the current one.
        So does access whose row no longer has both the right names and the right OIDs.
        """
        records = self._recorded.get(subject, ())
        before = self._recorded_expiry(subject)
        outdated = any(record.outdated or record.object_oid not in (None, object_oid) for record in records)
        needs_new_row = (granting or outdated) and until is not None
        if until == before and not needs_new_row:
            return None
        replaces = tuple(record.id for record in records)
        return SetExpiry(subject, until, before, replaces, entry, object_oid)

    def _is_reinstated(self, role: str, oid: int) -> bool:
        """Return whether a role has regained LOGIN or a membership since its expiry was enforced."""
        records = self._recorded.get(Subject(ROLE, role), ())
        was_enforced = bool(records) and all(record.revoked for record in records)
        return was_enforced and (self._before.roles[oid].login or oid in self._rows_by_member)

    def _revoke_memberships(self, member: str, group: str | None = None) -> list[Change]:
        """Return the revocations of a role's current membership in one group, or in all."""
        state = self._before
        revokes: list[Change] = []
        for row in self._rows_by_member.get(state.role_oid(member) or PUBLIC_OID, ()):
            if group in (None, state.ref(row.group).name):
                revokes.append(remove_row(row, state, entry_expired=True))
        return revokes

    def compare_roles(self) -> Iterator[ExpiryChange]:
        for name, role in self._policy.roles.items():
            if role.external or role.expired or name in self._policy.removed_users:
                continue
            oid = self._before.role_oid(name)
            change = self._compare(Subject(ROLE, name), role.until, role.source, granting=oid is None)
            if change is None:
                continue
            if oid is not None and role.until is not None and self._is_reinstated(name, oid):
                change = replace(change, before=None)
            revokes: list[Change] = []
            if change.shortens and oid is not None:
                revokes += self._revoke_memberships(name)
                ref = self._before.ref(oid)
                revokes.append(
                    AlterRole(ref, {"login": False}, {"login": True}, frozenset(), role.source, entry_expired=True)
                )
            yield ExpiryChange([change], revokes)

    def compare_memberships(self) -> Iterator[ExpiryChange]:
        for (group, member), edge in self._policy.memberships.items():
            subject = Subject(MEMBERSHIP, member, group)
            temporary = self._temporary.get((group, member), [])
            until = self._limit_to_role(member, edge.until)
            if until is None and subject not in self._recorded and not temporary:
                continue
            closed = [CloseTemporaryAccess(record, declared=True) for record in temporary]
            existing = self._revoke_memberships(member, group)
            change = self._compare(subject, until, edge.source, granting=not existing)
            if change is None or self._outlives_role_entry(change):
                yield ExpiryChange(closed)
                continue
            if temporary:
                change = replace(change, before=min(record.until for record in temporary))
            yield ExpiryChange([change, *closed], existing if change.shortens else ())

    def compare_temporary_access(self) -> Iterator[ExpiryChange]:
        """Shorten the temporary memberships that exceed the maximum duration that the manifest now allows."""
        for (group, member), records in self._temporary.items():
            role = self._policy.roles.get(group)
            if role is None or role.temporary_access is None or (group, member) in self._policy.memberships:
                continue
            record = min(records, key=lambda record: record.until)
            limit = role.temporary_access.latest_expiry(record.first_granted_at)
            if self._before.server.clock < limit < record.until:
                yield ExpiryChange([ShortenTemporaryAccess(record, limit)], self._revoke_memberships(member, group))

    def compare_privileges(self, lookups: Lookups) -> Iterator[ExpiryChange]:
        concerned = self._find_concerned_grantees()
        if not concerned:
            return
        state = self._after
        rules, _problems = bind(self._policy, state, lookups)
        for group in (*list_shared_groups(state), *state.groups, *find_columns_without_acl(state, rules, lookups)):
            schema = None if group.schema is None else state.schemas[group.schema].name
            for part in split_by_rules(group, schema, rules):
                # Patterns do not reach extension objects, and an owner's privileges are never revoked.
                grantees = part.named if group.extension else part.grantees
                for grantee in sorted((grantees.keys() & concerned) - {group.owner}):
                    wanted = grantees[grantee]
                    objects = part.objects or group.members.objects()
                    for privilege in sorted(wanted.given | wanted.needed):
                        yield from self._compare_privilege(group, schema, objects, grantee, wanted, privilege)

    def _find_concerned_grantees(self) -> set[int]:
        """Return the OIDs of the grantees that have a declared or recorded expiry."""
        names = {subject.role for subject in self._recorded if subject.is_privilege}
        names.update(name for name, role in self._policy.roles.items() if role.until is not None)
        for rule in self._policy.grants:
            if rule.until is not None:
                names.update(rule.roles)
        oids = {role.oid for role in self._after.roles.values() if role.name in names}
        if PUBLIC in names:
            oids.add(PUBLIC_OID)
        return oids

    def _compare_privilege(
        self,
        group: ObjectGroup,
        schema: str | None,
        objects: list[Object],
        grantee: int,
        wanted: Wanted,
        privilege: str,
    ) -> Iterator[ExpiryChange]:
        """Compare one privilege of one grantee on objects that share their ACL and their entries."""
        state = self._after
        role = PUBLIC if grantee == PUBLIC_OID else state.ref(grantee).name
        grantors = group.acl.of(grantee).get(privilege, {})
        entries = list(wanted.rules[privilege])
        if group.kind == "schema" and privilege == "USAGE":
            entries += self._schema_entries.get((objects[0].name, role), ())
        until = self._limit_to_role(role, _latest(self._entry_expiry.get(entry) for entry in entries))
        # A login without members loses nothing more on a date on which it is already recorded to expire.
        is_settled = grantee in self._plain_logins and until == self._recorded_expiry(Subject(ROLE, role))

        granting = not grantors and privilege in wanted.given
        harmless: list[SetExpiry] = []
        shortened: dict[Object, SetExpiry] = {}
        for item in objects:
            subject = Subject(group.kind, role, item.label, schema or "", group.column or "", privilege)
            object_oid = item.oid if item.oid > 0 else None
            change = self._compare(subject, until, entries[0], granting=granting, object_oid=object_oid)
            if change is None or self._keeps_record(change, wanted):
                continue
            change = replace(change, objects_in_schema=self._object_counts[group.kind, group.schema])
            if grantors and change.shortens and not is_settled:
                shortened[item] = change
            else:
                harmless.append(change)
        yield ExpiryChange(harmless)

        if shortened:
            columns = (group.column,) if group.column else ()
            target = Target(group.kind, schema, tuple(shortened), state.ref(group.owner), columns)
            revokes = []
            for grantor in map(state.ref, grantors):
                privileges = frozenset({privilege})
                revokes.append(
                    Revoke(target, state.ref(grantee), privileges, grantor, run_as=grantor, entry_expired=True)
                )
            yield ExpiryChange(list(shortened.values()), revokes)

    def _limit_to_role(self, role: str, until: datetime | None) -> datetime | None:
        """Return the earlier of an entry's expiry and that of its role."""
        declared = self._policy.roles.get(role)
        if declared is None:
            return until
        return _earliest([until, declared.until])

    def _keeps_record(self, change: SetExpiry, wanted: Wanted) -> bool:
        """Return whether the record of a privilege stays as it is, although the entries imply another expiry."""
        if change.shortens:
            # Implied USAGE on a schema or sequence may also serve grants that the manifest does not know.
            return change.subject.privilege not in wanted.given
        return self._outlives_role_entry(change)

    def _outlives_role_entry(self, change: SetExpiry) -> bool:
        """Return whether a change would only lift an expiry that came from a role entry that is now deleted."""
        role_expiry = self._recorded_expiry(Subject(ROLE, change.subject.role))
        declared = self._policy.roles.get(change.subject.role)
        is_undeclared = declared is None or declared.external
        return is_undeclared and change.until is None and change.before == role_expiry


def _index_schema_entries(policy: DesiredState) -> dict[tuple[str | None, str], list[str]]:
    """Return the entries that imply USAGE on a schema, by schema and role name."""
    entries: dict[tuple[str | None, str], list[str]] = defaultdict(list)
    for rule in policy.grants:
        if rule.present and not rule.without_implied:
            for role in rule.roles:
                entries[rule.schema, role].append(rule.source)
    for default in policy.default_privileges:
        if default.present and not default.without_implied:
            entries[default.schema, default.role].append(default.source)
    return entries
