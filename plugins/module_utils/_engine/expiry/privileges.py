# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Compare the declared and recorded expiries of object privileges."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from datetime import datetime
from functools import cached_property
from typing import NamedTuple

from ..common.grouping import group_by, select
from ..common.privileges import PUBLIC, PUBLIC_OID
from ..model.acl_lookup import AclLookup, list_shared_groups
from ..model.changes import Change, Revoke, Target
from ..model.inheritance import TableName
from ..model.objects import Object, ObjectGroup
from ..model.records import ROLE, Subject
from ..model.snapshot import Snapshot
from ..model.state_changes import SetExpiry
from ..planner.checks.permissions.authority import Authority
from ..planner.decision import Decision
from ..planner.diff.privileges.binding import bind_entries
from ..planner.diff.privileges.bound_entries import Lookups
from ..planner.diff.privileges.declarations import Declarations
from ..planner.diff.privileges.objects import find_columns_without_acl, get_schema_name
from ..planner.diff.scope import Scope
from .children import ChildExpiries
from .default_privileges import covers
from .implied_usage import ImpliedUsage
from .recorded import ExpiryChange, RecordedExpiries, find_latest, limit_to_role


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


class PrivilegeExpiries:
    """Compares the declared and recorded expiries of object privileges."""

    def __init__(self, decision: Decision, scope: Scope, recorded: RecordedExpiries, *, additive: bool) -> None:
        desired = self._desired = decision.desired
        prepared = self._prepared = decision.prepared
        self._recorded = recorded
        self._additive = additive
        self._implied_usage = ImpliedUsage(decision, scope)
        self._plain_logins = _find_logins_without_members(decision.differences.before)
        self._entry_expiries = {entry.source: entry.until for entry in desired.grants}
        self._entry_expiries.update((usage.source, usage.until) for usage in desired.creator_usage)
        self._entry_kinds = {(entry.source, entry.kind) for entry in desired.grants}
        self._managed = scope.schemas
        self._authority = Authority(decision.after)
        self._after = AclLookup(decision.after)
        #: The recorded default privileges from wildcards, by role, schema and privilege.
        self._recorded_defaults = group_by(
            (subject for subject in recorded.by_subject if subject.future and not subject.name),
            lambda subject: (subject.role, subject.schema, subject.privilege),
        )
        self._declared: set[Subject] = set()
        #: Each role and entry whose existing privileges the plan gives an expiry for the first time.
        self._newly_limited: set[tuple[str, str]] = set()
        self._schema_usage: Mapping[tuple[str, int], Mapping[str, datetime]] = {}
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
        self._schema_usage = rules.schema_usage
        columns = find_columns_without_acl(snapshot, rules, lookups)
        declarations = Declarations(rules, snapshot.inheritance)
        children = ChildExpiries(snapshot, declarations, self._find_expiry)
        privileges = [
            privilege
            for group in (*list_shared_groups(snapshot), *snapshot.groups, *columns)
            for privilege in self._list_privileges(group, declarations, grantees)
        ]
        # Whether an implied USAGE expires can depend on what becomes of the declared privileges.
        for privilege in privileges:
            if privilege.declared:
                yield from self._compare_declared(privilege, children)
        implied = [
            change for privilege in privileges if not privilege.declared for change in self._compare_implied(privilege)
        ]
        for change in self._implied_usage.select_revocable(implied):
            yield ExpiryChange([change])

    def add_revocations(self, defaults: Iterable[SetExpiry], others: Iterable[ExpiryChange]) -> Iterator[ExpiryChange]:
        """Yield each change to the expiry of a default privilege, with the existing access that it cuts short.

        Access that ``others`` cut short too is left out, so that the limits count it once.
        """
        listed = {
            (revoke.target.kind, item.oid, revoke.grantee.oid, name)
            for change in others
            for revoke in select(change.revokes, Revoke)
            if not revoke.target.columns
            for item in revoke.target.objects
            for name in revoke.privileges
        }
        for change in defaults:
            revocations: list[Change] = []
            for privilege in self._list_covered(change):
                keys = {
                    (privilege.group.kind, item.oid, privilege.grantee, privilege.name): item
                    for item in privilege.objects
                }
                if objects := tuple(item for key, item in keys.items() if key not in listed):
                    grantors = privilege.group.acl.of(privilege.grantee)[privilege.name]
                    revocations += self._list_revocations(privilege, objects, grantors)
                listed.update(keys)
            yield ExpiryChange([change], revocations)

    def _list_covered(self, change: SetExpiry) -> Iterator[_GrantedPrivilege]:
        """Yield the privileges that outlast the plan, and that a default privilege's new expiry ends earlier."""
        future = change.subject
        grantee = self._prepared.role_oid(future.role)
        if grantee is None or not change.shortens or self._expires_with_role(grantee, future.role, change.until):
            return
        for group in self._prepared.groups:
            if covers(future, group, self._prepared, self._authority):
                schema = get_schema_name(group, self._prepared)
                privilege = _GrantedPrivilege(group, schema, [], grantee, future.privilege, False, ())
                for item in group.members.objects():
                    own = self._recorded.get_expiry(self._make_subject(privilege, item))
                    is_kept = future.privilege in self._after.of(group.kind, item.oid).of(grantee)
                    if is_kept and replace(change, before=own).shortens:
                        privilege.objects.append(item)
                yield privilege

    def _find_expiry(self, role: str, entries: Iterable[str]) -> datetime | None:
        """Return when a role loses a privilege that these entries grant, or None if it never does."""
        return limit_to_role(self._desired, role, find_latest(map(self._entry_expiries.get, entries)))

    def _find_concerned_grantees(self) -> set[int]:
        """Return the OIDs of the grantees that have a declared or recorded expiry."""
        names = {subject.role for subject in self._recorded.by_subject if subject.is_privilege}
        for role in self._desired.roles.values():
            if role.until is not None:
                names.add(role.name)
        for entry in self._desired.grants:
            if entry.until is not None:
                names.update(entry.roles)
        names.update(entry.role for entry in self._desired.creator_usage)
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

    def _compare_declared(self, privilege: _GrantedPrivilege, children: ChildExpiries) -> Iterator[ExpiryChange]:
        """Yield the changes that leave existing access intact, and separately those that cut it short."""
        group = privilege.group
        role = self._get_role(privilege)
        entries = self._list_entries(privilege)
        until = self._find_expiry(role, entries)
        # A USAGE counts as implied if the entries that imply it outlast those that declare it.
        declaring = [source for source in entries if (source, group.kind) in self._entry_kinds]
        implied = privilege.name == "USAGE" and until != self._find_expiry(role, declaring or entries)

        grantors = group.acl.of(privilege.grantee).get(privilege.name, {})
        expires_with_role = self._expires_with_role(privilege.grantee, role, until)
        expires_by_default = self._expires_by_default(privilege, entries)

        harmless: list[SetExpiry] = []
        shortened: dict[Object, SetExpiry] = {}
        for item in privilege.objects:
            subject = self._make_subject(privilege, item)
            spared = children.find_spared(subject, privilege.grantee, until)
            change = self._compare_object(
                subject, item, until, entries[0], granting=not grantors, implied=implied, spared=spared
            )
            self._declared.add(subject)
            if change is None or (expires_by_default and change.before is None):
                continue
            if grantors and change.shortens and change.before is None:
                self._newly_limited.update((role, source) for source in entries)
            change = replace(change, objects_in_schema=self._object_counts[group.kind, group.schema])
            is_kept = self._implied_usage.is_kept_as_owner(subject, privilege.grantee)
            if grantors and change.shortens and not expires_with_role and not is_kept:
                shortened[item] = change
            else:
                harmless.append(change)
        yield ExpiryChange(harmless)
        if shortened:
            revocations = self._list_revocations(privilege, tuple(shortened), grantors)
            revocations += children.list_revocations(list(shortened.values()), privilege.grantee)
            yield ExpiryChange(list(shortened.values()), revocations)

    def _compare_implied(self, privilege: _GrantedPrivilege) -> Iterator[tuple[SetExpiry, list[Change]]]:
        """Yield each change to the expiry of an implied USAGE, with the revocations that it may newly lead to."""
        group = privilege.group
        role = self._get_role(privilege)
        entries = self._list_entries(privilege)
        until = self._find_expiry(role, entries)
        grantors = group.acl.of(privilege.grantee).get("USAGE", {})
        for item in privilege.objects:
            subject = self._make_subject(privilege, item)
            granting = not grantors and self._implied_usage.is_granted(group, item, privilege.grantee)
            other = self._other_expiries.get((role, privilege.schema or item.name, group.kind), until)
            end = find_latest([until, other])
            change = self._compare_object(subject, item, end, entries[0], granting=granting, implied=True)
            if change is None or (grantors and change.shortens and self._additive):
                continue
            change = replace(change, objects_in_schema=self._object_counts[group.kind, group.schema])
            if granting or change.before is not None:
                yield change, []
            elif grantors and not self._expires_by_default(privilege, entries):
                # The role had it before, so it may have been granted for another purpose.
                is_limited = any((role, source) in self._newly_limited for source in entries)
                if self._implied_usage.ends_with_entries(group, subject, privilege.grantee, is_limited=is_limited):
                    yield change, self._list_revocations(privilege, (item,), grantors)

    def _get_role(self, privilege: _GrantedPrivilege) -> str:
        return PUBLIC if privilege.grantee == PUBLIC_OID else self._prepared.ref(privilege.grantee).name

    def _list_entries(self, privilege: _GrantedPrivilege) -> list[str]:
        """Return the source locations of all entries that declare or imply a privilege."""
        entries = list(privilege.entries)
        if privilege.group.kind == "schema" and privilege.name == "USAGE":
            entries += self._schema_usage.get((privilege.objects[0].name, privilege.grantee), ())
        return entries

    def _make_subject(self, privilege: _GrantedPrivilege, item: Object) -> Subject:
        group = privilege.group
        role = self._get_role(privilege)
        return Subject(group.kind, role, item.label, privilege.schema or "", group.column or "", privilege.name)

    def _compare_object(
        self,
        subject: Subject,
        item: Object,
        until: datetime | None,
        entry: str,
        *,
        granting: bool,
        implied: bool,
        spared: frozenset[TableName] = frozenset(),
    ) -> SetExpiry | None:
        oid = item.oid if item.oid > 0 else None
        change = self._recorded.compare(
            subject, until, entry, granting=granting, object_oid=oid, spared_children=spared, implied=implied
        )
        return None if change is None or self._recorded.outlives_role_entry(change) else change

    def _expires_with_role(self, grantee: int, role: str, until: datetime | None) -> bool:
        """Return whether a login without members already expires then, so that a privilege's expiry costs nothing."""
        return grantee in self._plain_logins and until == self._recorded.get_expiry(Subject(ROLE, role))

    def _expires_by_default(self, privilege: _GrantedPrivilege, entries: Iterable[str]) -> bool:
        """Return whether a privilege ends only with its role, and a recorded default privilege revokes it then."""
        role = self._desired.roles.get(self._get_role(privilege))
        if role is None or role.until is None or find_latest(map(self._entry_expiries.get, entries)):
            return False
        defaults = self._recorded_defaults.get((role.name, privilege.schema or "", privilege.name), ())
        return any(covers(future, privilege.group, self._prepared, self._authority) for future in defaults)

    @cached_property
    def _other_expiries(self) -> dict[tuple[str, str, str], datetime]:
        """The latest recorded expiry that needs a USAGE and has no entry here, by role, schema and kind of USAGE.

        Outside managed schemas, such a privilege lasts until then, and may belong to another manifest.
        """
        latest: dict[tuple[str, str, str], datetime] = {}
        for subject, records in self._recorded.by_subject.items():
            is_other = subject.schema not in self._managed and subject not in self._declared
            if is_other and subject.schema and not (subject.future or records[0].implied):
                until = min(record.until for record in records)
                for kind in ("schema", "sequence") if subject.privilege == "INSERT" else ("schema",):
                    key = (subject.role, subject.schema, kind)
                    latest[key] = max(until, latest.get(key, until))
        return latest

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
