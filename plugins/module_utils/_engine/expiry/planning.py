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

from ..common.grouping import group_by, select
from ..common.privileges import PUBLIC, PUBLIC_OID
from ..model.acl_lookup import list_shared_groups
from ..model.changes import AlterRole, Change, Revoke, Target
from ..model.desired_state import DesiredState
from ..model.inheritance import TableName
from ..model.policy import DesiredRole
from ..model.records import MEMBERSHIP, ROLE, Expiry, Records, Subject, TemporaryAccess
from ..model.snapshot import Object, ObjectGroup, Snapshot
from ..model.state_changes import CloseTemporaryAccess, SetExpiry, ShortenTemporaryAccess, StateChange
from ..planner.diff.privileges.binding import bind_entries
from ..planner.diff.privileges.bound_entries import BoundEntries, Lookups
from ..planner.diff.privileges.declarations import Declarations
from ..planner.diff.privileges.objects import find_columns_without_acl
from ..planner.diff.roles.memberships import make_removal
from .children import ChildExpiries


class ExpiryChange(NamedTuple):
    """State changes that are made or skipped together.

    Attributes:
        state_changes: The writes to the store.
        revokes: The existing access that they cut short. The mode, the guards and the limits treat it as revoked now.
    """

    state_changes: Sequence[StateChange]
    revokes: Sequence[Change] = ()


def plan_expiries(
    desired: DesiredState, before: Snapshot, prepared: Snapshot, lookups: Lookups, records: Records
) -> list[ExpiryChange]:
    """Return the changes that make the recorded expiries match the manifest. Deleted entries keep their records.

    Args:
        desired: The desired state, in which entries with a past date have become revocations.
        before: The snapshot before the plan.
        prepared: The snapshot with the plan's roles and schemas, but without its privilege changes.
        lookups: The OIDs that the server has resolved for names in the manifest.
        records: The contents of the store.
    """
    if desired.first_expiry is None and not records.expiries and not records.temporary_access:
        return []
    recorded = _RecordedExpiries(desired, records)
    changes: list[ExpiryChange] = []
    if desired.part.has_roles:
        roles = _RoleComparison(desired, before, recorded, records)
        changes += [*roles.compare_roles(), *roles.compare_memberships(), *roles.compare_temporary_access()]
    for change in _PrivilegeComparison(desired, before, prepared, recorded).compare(lookups):
        subjects = [each.subject for each in select(change.state_changes, SetExpiry)]
        if all(desired.part.has_object(subject.kind, subject.name) for subject in subjects):
            changes.append(change)
    return changes


def _latest(times: Iterable[datetime | None]) -> datetime | None:
    """Return the latest of one or more expiries, where None means never."""
    finite = []
    for time in times:
        if time is None:
            return None
        finite.append(time)
    return max(finite)


def _limit_to_role(desired: DesiredState, name: str, until: datetime | None) -> datetime | None:
    """Return the earlier of an entry's expiry and that of its role, where None means never."""
    role = desired.roles.get(name)
    if role is None or role.until is None:
        return until
    if until is None:
        return role.until
    return min(until, role.until)


class _RecordedExpiries:
    """The rows of ``entry_expiry`` whose roles still exist.

    Attributes:
        by_subject: The rows of each subject.
    """

    def __init__(self, desired: DesiredState, records: Records) -> None:
        self._desired = desired
        self.by_subject: dict[Subject, list[Expiry]] = {}
        for record in records.expiries:
            if not record.orphaned:
                self.by_subject.setdefault(record.subject, []).append(record)

    def get_expiry(self, subject: Subject) -> datetime | None:
        """Return the earliest recorded expiry of a subject, or None if it has none."""
        records = self.by_subject.get(subject)
        if not records:
            return None
        return min(record.until for record in records)

    def compare(
        self,
        subject: Subject,
        until: datetime | None,
        entry: str,
        *,
        granting: bool,
        object_oid: int | None = None,
        spared_children: frozenset[TableName] = frozenset(),
    ) -> SetExpiry | None:
        """Return the change that records an expiry, or None if the current rows already do.

        Args:
            subject: The access that expires.
            until: Its declared expiry, or None if it is permanent.
            entry: The source location of the entry that declares it.
            granting: Whether the plan grants the access. It then always gets a new row, because a concurrent run may
                delete the current one.
            object_oid: The OID of the subject's object, if it exists.
            spared_children: The descendants of the subject's table that the expiry must not cover.
        """
        before = self.get_expiry(subject)
        needs_new_row = granting
        replaces = []
        for record in self.by_subject.get(subject, ()):
            replaces.append(record.id)
            # A row must have both the current names and the current OIDs to survive the next rename or restore.
            if record.outdated or record.object_oid not in (None, object_oid):
                needs_new_row = True
            if record.spared_children != spared_children:
                needs_new_row = True
        if until == before and (until is None or not needs_new_row):
            return None
        return SetExpiry(subject, until, before, tuple(replaces), entry, object_oid, spared_children=spared_children)

    def outlives_role_entry(self, change: SetExpiry) -> bool:
        """Return whether a change would only lift an expiry that came from a role entry that is now deleted."""
        for name in change.subject.roles:
            role = self._desired.roles.get(name)
            is_deleted = role is None or role.external
            if is_deleted and change.until is None and change.before == self.get_expiry(Subject(ROLE, name)):
                return True
        return False


class _RoleComparison:
    """Compares the declared and recorded expiries of roles and memberships."""

    def __init__(self, desired: DesiredState, before: Snapshot, recorded: _RecordedExpiries, records: Records) -> None:
        self._desired = desired
        self._before = before
        self._recorded = recorded
        self._rows_by_member = group_by(before.memberships, lambda row: row.member)
        self._temporary: dict[tuple[str, str], list[TemporaryAccess]] = {}
        for record in records.open_temporary_access:
            if record.grantors:
                self._temporary.setdefault((record.group, record.member), []).append(record)

    def compare_roles(self) -> Iterator[ExpiryChange]:
        """Yield the changes to the expiries of declared roles."""
        for name, role in self._desired.roles.items():
            if role.external or role.expired or name in self._desired.removed_users:
                continue
            oid = self._before.role_oid(name)
            change = self._recorded.compare(Subject(ROLE, name), role.until, role.source, granting=oid is None)
            if change is None:
                continue
            if oid is None:
                yield ExpiryChange([change])
                continue
            if role.until is not None and self._is_reinstated(name, oid):
                change = replace(change, before=None)
            if change.shortens:
                yield ExpiryChange([change], self._list_role_revocations(role, oid))
            else:
                yield ExpiryChange([change])

    def compare_memberships(self) -> Iterator[ExpiryChange]:
        """Yield the changes to the expiries of declared memberships, which supersede temporary ones."""
        for (group, member), membership in self._desired.memberships.items():
            subject = Subject(MEMBERSHIP, member, group)
            temporary = self._temporary.get((group, member), [])
            until = membership.until
            for name in self._desired.list_limiting_roles(membership):
                until = _limit_to_role(self._desired, name, until)
            if until is None and subject not in self._recorded.by_subject and not temporary:
                continue
            closed = [CloseTemporaryAccess(record, declared=True) for record in temporary]
            revocations = self._list_membership_revocations(member, group)
            change = self._recorded.compare(subject, until, membership.source, granting=not revocations)
            if change is None or self._recorded.outlives_role_entry(change):
                yield ExpiryChange(closed)
                continue
            if temporary:
                change = replace(change, before=min(record.until for record in temporary))
            if change.shortens:
                yield ExpiryChange([change, *closed], revocations)
            else:
                yield ExpiryChange([change, *closed])

    def compare_temporary_access(self) -> Iterator[ExpiryChange]:
        """Yield the changes that shorten temporary memberships to the maximum duration that is now allowed."""
        for (group, member), records in self._temporary.items():
            role = self._desired.roles.get(group)
            if role is None or role.temporary_access is None or (group, member) in self._desired.memberships:
                continue
            earliest = min(records, key=lambda record: record.until)
            limit = role.temporary_access.latest_expiry(earliest.first_granted_at)
            if self._before.server.clock < limit < earliest.until:
                revocations = self._list_membership_revocations(member, group)
                yield ExpiryChange([ShortenTemporaryAccess(earliest, limit)], revocations)

    def _is_reinstated(self, name: str, oid: int) -> bool:
        """Return whether a role has regained LOGIN or a membership since its expiry was enforced."""
        records = self._recorded.by_subject.get(Subject(ROLE, name))
        if not records or not all(record.revoked for record in records):
            return False
        return self._before.roles[oid].login or oid in self._rows_by_member

    def _list_role_revocations(self, role: DesiredRole, oid: int) -> list[Change]:
        """Return the changes that an existing role's expiry will eventually make."""
        disable_login = AlterRole(
            self._before.ref(oid),
            attributes={"login": False},
            before={"login": True},
            omitted=frozenset(),
            source=role.source,
            entry_expired=True,
        )
        return [*self._list_membership_revocations(role.name), disable_login]

    def _list_membership_revocations(self, member: str, group: str | None = None) -> list[Change]:
        """Return the revocations of a role's current membership in one group or, by default, in all."""
        oid = self._before.role_oid(member)
        if oid is None:
            return []
        revocations: list[Change] = []
        for row in self._rows_by_member.get(oid, ()):
            if group is None or group == self._before.ref(row.group).name:
                revocations.append(make_removal(row, self._before, entry_expired=True))
        return revocations


class _GrantedPrivilege(NamedTuple):
    """One privilege of one grantee on objects that have the same ACL and match the same entries.

    Attributes:
        group: The group that the objects belong to.
        schema: The name of their schema, or None.
        objects: The objects.
        grantee: The grantee's OID.
        name: The privilege.
        declared: Whether an entry declares it. Otherwise it is only implied by another privilege.
        entries: The source locations of the entries that require it.
    """

    group: ObjectGroup
    schema: str | None
    objects: list[Object]
    grantee: int
    name: str
    declared: bool
    entries: Sequence[str]


class _PrivilegeComparison:
    """Compares the declared and recorded expiries of object privileges."""

    def __init__(
        self, desired: DesiredState, before: Snapshot, prepared: Snapshot, recorded: _RecordedExpiries
    ) -> None:
        self._desired = desired
        self._prepared = prepared
        self._recorded = recorded
        self._plain_logins = _find_logins_without_members(before)
        self._entry_expiries = {entry.source: entry.until for entry in desired.grants}
        self._schema_entries: dict[tuple[str | None, str], list[str]] = {}
        self._object_counts: Counter[tuple[str, int | None]] = Counter()
        for group in prepared.groups:
            if group.column is None:
                self._object_counts[group.kind, group.schema] += group.members.count

    def compare(self, lookups: Lookups) -> Iterator[ExpiryChange]:
        """Yield the changes to the expiries of declared and implied privileges."""
        grantees = self._find_concerned_grantees()
        if not grantees:
            return
        snapshot = self._prepared
        rules, _problems = bind_entries(self._desired, snapshot, lookups)
        self._schema_entries = _index_schema_entries(self._desired, rules)
        columns = find_columns_without_acl(snapshot, rules, lookups)
        declarations = Declarations(rules, snapshot.inheritance)
        children = ChildExpiries(snapshot, declarations, self._find_expiry)
        for group in (*list_shared_groups(snapshot), *snapshot.groups, *columns):
            for privilege in self._list_privileges(group, declarations, grantees):
                yield from self._compare_privilege(privilege, children)

    def _find_expiry(self, role: str, entries: Iterable[str]) -> datetime | None:
        """Return when a role loses a privilege that these entries grant, or None if it never does."""
        return _limit_to_role(self._desired, role, _latest(map(self._entry_expiries.get, entries)))

    def _find_concerned_grantees(self) -> set[int]:
        """Return the OIDs of the grantees that have a declared or recorded expiry."""
        names = {subject.role for subject in self._recorded.by_subject if subject.is_privilege}
        for role in self._desired.roles.values():
            if role.until is not None:
                names.add(role.name)
        for entry in self._desired.grants:
            if entry.until is not None:
                names.update(entry.roles)
        oids = {role.oid for role in self._prepared.roles.values() if role.name in names}
        if PUBLIC in names:
            oids.add(PUBLIC_OID)
        return oids

    def _list_privileges(
        self, group: ObjectGroup, declarations: Declarations, grantees: set[int]
    ) -> Iterator[_GrantedPrivilege]:
        """Yield the privileges that the manifest grants to these grantees on a group's objects."""
        schema = None
        if group.schema is not None:
            schema = self._prepared.schemas[group.schema].name
        for part in declarations.split(group, schema):
            # Patterns do not match extension objects, and an owner's privileges are never revoked.
            wanted_by_grantee = part.declared.named if group.extension else part.declared.grantees
            concerned = (wanted_by_grantee.keys() & grantees) - {group.owner}
            for grantee in sorted(concerned):
                wanted = wanted_by_grantee[grantee]
                objects = part.objects or group.members.objects()
                for name in sorted(wanted.granted | wanted.implied):
                    declared = name in wanted.granted
                    yield _GrantedPrivilege(group, schema, objects, grantee, name, declared, wanted.sources[name])

    def _compare_privilege(self, privilege: _GrantedPrivilege, children: ChildExpiries) -> Iterator[ExpiryChange]:
        """Yield the changes that leave existing access intact, and separately those that cut it short."""
        group = privilege.group
        role = PUBLIC if privilege.grantee == PUBLIC_OID else self._prepared.ref(privilege.grantee).name
        entries = list(privilege.entries)
        if group.kind == "schema" and privilege.name == "USAGE":
            entries += self._schema_entries.get((privilege.objects[0].name, role), ())
        until = self._find_expiry(role, entries)

        grantors = group.acl.of(privilege.grantee).get(privilege.name, {})
        granting = privilege.declared and not grantors
        # If a login without members already expires on that date, the privilege's expiry costs it no access.
        role_expiry = self._recorded.get_expiry(Subject(ROLE, role))
        expires_with_role = privilege.grantee in self._plain_logins and until == role_expiry

        harmless: list[SetExpiry] = []
        shortened: dict[Object, SetExpiry] = {}
        for item in privilege.objects:
            subject = Subject(group.kind, role, item.label, privilege.schema or "", group.column or "", privilege.name)
            object_oid = item.oid if item.oid > 0 else None
            spared = children.find_spared(subject, privilege.grantee, until)
            change = self._recorded.compare(
                subject, until, entries[0], granting=granting, object_oid=object_oid, spared_children=spared
            )
            if change is None or self._keeps_record(change, privilege):
                continue
            change = replace(change, objects_in_schema=self._object_counts[group.kind, group.schema])
            if grantors and change.shortens and not expires_with_role:
                shortened[item] = change
            else:
                harmless.append(change)
        yield ExpiryChange(harmless)
        if shortened:
            revocations = self._list_revocations(privilege, tuple(shortened), grantors)
            revocations += children.list_revocations(list(shortened.values()), privilege.grantee)
            yield ExpiryChange(list(shortened.values()), revocations)

    def _keeps_record(self, change: SetExpiry, privilege: _GrantedPrivilege) -> bool:
        """Return whether the record of a privilege stays as it is, although the entries imply another expiry."""
        if change.shortens:
            # Implied USAGE on a schema or sequence may also serve grants that the manifest does not declare.
            return not privilege.declared
        return self._recorded.outlives_role_entry(change)

    def _list_revocations(
        self, privilege: _GrantedPrivilege, objects: tuple[Object, ...], grantors: Iterable[int]
    ) -> list[Change]:
        """Return the revocations that a privilege's expiry will eventually make on some of its objects."""
        group = privilege.group
        columns = (group.column,) if group.column else ()
        target = Target(group.kind, privilege.schema, objects, self._prepared.ref(group.owner), columns)
        grantee = self._prepared.ref(privilege.grantee)
        privileges = frozenset({privilege.name})
        revocations: list[Change] = []
        for oid in grantors:
            grantor = self._prepared.ref(oid)
            revocations.append(Revoke(target, grantee, privileges, grantor, run_as=grantor, entry_expired=True))
        return revocations


def _find_logins_without_members(snapshot: Snapshot) -> set[int]:
    """Return the OIDs of the logins that have no members, apart from the memberships of their creators."""
    logins = {role.oid for role in snapshot.roles.values() if role.login}
    for row in snapshot.memberships:
        if not row.automatic and not row.self_granted:
            logins.discard(row.group)
    return logins


def _index_schema_entries(desired: DesiredState, rules: BoundEntries) -> dict[tuple[str | None, str], list[str]]:
    """Return the source locations of the entries that imply USAGE on a schema, by schema and role name."""
    sources: dict[tuple[str | None, str], list[str]] = defaultdict(list)
    for entry in desired.grants:
        if entry.present and not entry.without_implied and entry not in rules.unbound:
            for role in entry.roles:
                sources[entry.schema, role].append(entry.source)
    for default in desired.default_privileges:
        if default.present and not default.without_implied:
            sources[default.schema, default.role].append(default.source)
    return sources
