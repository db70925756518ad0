# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Compare the declared and recorded expiries of object privileges."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from datetime import datetime
from typing import NamedTuple

from ..common.privileges import PUBLIC, PUBLIC_OID
from ..model.acl_lookup import list_shared_groups
from ..model.changes import Change, Revoke, Target
from ..model.desired_state import DesiredState
from ..model.records import ROLE, Subject
from ..model.snapshot import Object, ObjectGroup, Snapshot
from ..model.state_changes import SetExpiry
from ..planner.diff.privileges.binding import bind_entries
from ..planner.diff.privileges.bound_entries import BoundEntries, Lookups
from ..planner.diff.privileges.declarations import Declarations
from ..planner.diff.privileges.objects import find_columns_without_acl
from .children import ChildExpiries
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

    def __init__(self, desired: DesiredState, before: Snapshot, prepared: Snapshot, recorded: RecordedExpiries) -> None:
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
