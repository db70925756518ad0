# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Complete due records with what their roles own and hold at the time of the expiry.

A recorded default privilege covers the objects that have received it, and a USAGE stays if something else needs it.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import NamedTuple

from ..catalog.columns import query_serial_sequences
from ..catalog.default_acls import query_default_acls
from ..catalog.inheritance import query_inheritance
from ..catalog.objects import query_objects
from ..catalog.rules import query_rules
from ..common.driver import Connection
from ..common.privileges import KINDS, PUBLIC, PUBLIC_OID, STORE_SCHEMA, is_system_schema
from ..db.queries import read_together
from ..model.acl import Acl
from ..model.acl_lookup import select_groups
from ..model.inheritance import TableName
from ..model.memberships import Memberships, find_inheriting, index_inheriting
from ..model.objects import DefaultAcl, Object, ObjectGroup
from ..model.policy import DefaultPrivilegeEntry
from ..model.records import ROLE, Expiry, Subject
from ..model.snapshot import Snapshot
from ..planner.checks.permissions.authority import Authority
from ..planner.diff.privileges.binding import find_grantee
from ..planner.diff.privileges.objects import get_schema_name
from .default_privileges import covers, is_foreign


def depends_on_holdings(record: Expiry) -> bool:
    """Return whether a record alone does not say what to revoke."""
    return record.subject.future or record.implied or _is_schema_usage(record.subject)


def _is_schema_usage(subject: Subject) -> bool:
    return subject.kind == "schema" and subject.privilege == "USAGE" and not subject.future


def read_holdings(connection: Connection, snapshot: Snapshot) -> Holdings:
    """Return the objects and privileges in all user schemas, in one round trip that waits for no table."""
    names = {oid: schema.name for oid, schema in snapshot.schemas.items()}
    schemas = sorted(oid for oid, name in names.items() if name != STORE_SCHEMA and not is_system_schema(name))
    groups, default_acls, inheritance, serials, rules = read_together(
        connection,
        query_objects(schemas),
        query_default_acls(),
        query_inheritance(),
        query_serial_sequences(schemas),
        # Nothing may stop an expiry.
        query_rules(strict=False),
    )
    return Holdings(
        replace(snapshot, groups=groups, default_acls=default_acls, inheritance=inheritance), serials, rules.users
    )


class _Lasting(NamedTuple):
    """The memberships that are not due, as a graph and as the inheriting members of each group."""

    memberships: Memberships
    members: Mapping[int, Sequence[int]]


class Holdings:
    """What roles own and hold in a database.

    Args:
        state: A snapshot with the objects and default privileges of all user schemas.
        serials: The OIDs of the sequences that column defaults use, by table OID.
        views: The OIDs of the views that use each relation, by its OID.
    """

    def __init__(
        self, state: Snapshot, serials: Mapping[int, Sequence[int]], views: Mapping[int, Sequence[int]]
    ) -> None:
        self._state = state
        self._authority = Authority(state)
        self._groups: dict[str, list[ObjectGroup]] = defaultdict(list)
        for group in (*state.groups, *select_groups(state, "schema")):
            self._groups[get_schema_name(group, state) or ""].append(group)
        self._default_acls: dict[str, list[DefaultAcl]] = defaultdict(list)
        for row in state.default_acls:
            if row.schema is None or row.schema in state.schemas:
                self._default_acls[state.schemas[row.schema].name if row.schema else ""].append(row)

        self._usage_acls = {
            (group.kind, schema, item.name): group.acl
            for schema, groups in self._groups.items()
            for group in groups
            if group.kind in ("schema", "sequence") and group.column is None
            for item in group.members.objects()
        }
        sequences = {item.oid: name for name, _group, item in self._list_relations("sequence")}
        #: The relations and columns whose defaults use each sequence.
        self._sequence_users: dict[TableName, list[tuple[ObjectGroup, Object]]] = defaultdict(list)
        self._dependent_views = views
        self._views: dict[int, list[tuple[ObjectGroup, Object]]] = defaultdict(list)
        for _name, group, item in (*self._list_relations("table"), *self._list_relations("view")) if serials else ():
            if group.kind == "view":
                self._views[item.oid].append((group, item))
            for oid in sequences.keys() & serials.get(item.oid, ()):
                self._sequence_users[sequences[oid]].append((group, item))

    def _list_relations(self, kind: str) -> Iterator[tuple[TableName, ObjectGroup, Object]]:
        for schema, groups in self._groups.items():
            for group in groups:
                if group.kind == kind:
                    yield from ((TableName(schema, item.name), group, item) for item in group.members.objects())

    def resolve(
        self, batch: Sequence[Expiry], recorded: Sequence[Expiry], source: str
    ) -> tuple[list[Expiry], list[DefaultPrivilegeEntry]]:
        """Return a record for each privilege on an object to revoke, and an entry for each default privilege.

        Args:
            batch: The due records of privileges that the transaction enforces.
            recorded: All records. Access that another transaction will revoke is no reason to keep a USAGE.
            source: The source location for the entries.
        """
        ids = {record.id for record in batch}
        now = self._state.server.clock
        due = [each for each in recorded if each.id in ids or (each.until <= now and not each.orphaned)]
        expired_roles = {record.subject.role for record in due if record.subject.kind == ROLE}
        on_objects: list[Expiry] = []
        defaults: dict[DefaultPrivilegeEntry, str] = {}
        for record in due:
            if not record.subject.future:
                on_objects.append(record)
            elif record.subject.role in expired_roles:
                on_objects += [replace(record, subject=subject) for subject in self._list_objects(record.subject)]
                defaults.update(dict.fromkeys(self._list_defaults(record.subject, source), record.id))

        ending = {record.subject for record in on_objects}
        ending.update(_describe_default(entry) for entry in defaults)
        usages = [record for record in on_objects if depends_on_holdings(record)]
        # A sequence that a role goes on using is a reason to keep USAGE on its schema.
        usages.sort(key=lambda each: each.subject.kind == "schema")
        for record in usages:
            if self._is_needed(record, ending):
                ending.discard(record.subject)
        lasting = self._omit_ending_memberships(due)
        for record in usages:
            if record.implied and record.subject in ending and self._is_relied_on(record.subject, lasting, ending):
                ending.discard(record.subject)
        # The planner spares the USAGE of an owner, and warns about it.
        ending.update(record.subject for record in usages if self._is_owner(record.subject))
        revoked = [record for record in on_objects if record.id in ids and record.subject in ending]
        return revoked, [entry for entry, record_id in defaults.items() if record_id in ids]

    # ---- default privileges

    def _list_objects(self, future: Subject) -> Iterator[Subject]:
        """Yield the privileges on existing objects that a recorded default privilege covers."""
        for schema in [future.schema] if future.schema else list(self._groups):
            for group in self._groups[schema]:
                if covers(future, group, self._state, self._authority):
                    for item in group.members.objects():
                        yield Subject(group.kind, future.role, item.label, schema, "", future.privilege)

    def _list_defaults(self, future: Subject, source: str) -> Iterator[DefaultPrivilegeEntry]:
        grantee = self._state.role_oid(future.role) or PUBLIC_OID
        for row in self._default_acls[future.schema]:
            creator = self._state.ref(row.owner).name
            is_covered = row.kind == future.kind and row.owner != grantee and future.name in ("", creator)
            if is_covered and future.privilege in row.acl.of(grantee):
                yield DefaultPrivilegeEntry(
                    creator,
                    future.schema or None,
                    future.kind,
                    future.role,
                    frozenset({future.privilege}),
                    source,
                    present=False,
                    implied=not future.name,
                    expired=True,
                )

    # ---- USAGE

    def _is_needed(self, record: Expiry, ending: set[Subject]) -> bool:
        """Return whether a role keeps a USAGE for its objects or, if it is implied, for privileges that go on."""
        subject = record.subject
        grantee = find_grantee(subject.role, self._state)
        if grantee is None or not record.implied:
            return self._is_owner(subject)
        grantors = self._get_acl(subject).of(grantee).get("USAGE", {})
        return is_foreign(grantors, self._authority) or self._uses(grantee, subject, ending)

    def _is_owner(self, usage: Subject) -> bool:
        """Return whether a subject is USAGE on a schema in which its role owns objects."""
        role = self._state.role_oid(usage.role)
        groups = self._groups[usage.name] if _is_schema_usage(usage) else ()
        return any(group.owner == role and not group.extension for group in groups)

    def _omit_ending_memberships(self, due: Sequence[Expiry]) -> _Lasting:
        ended = {(each.subject.role, each.subject.name) for each in due if not each.subject.is_privilege}
        rows = []
        for row in self._state.memberships:
            member, group = self._state.ref(row.member).name, self._state.ref(row.group).name
            if (member, group) not in ended and (member, "") not in ended:
                rows.append(row)
        state = replace(self._state, memberships=tuple(rows))
        return _Lasting(Memberships(state), index_inheriting(state))

    def _is_relied_on(self, usage: Subject, lasting: _Lasting, ending: set[Subject]) -> bool:
        """Return whether the grantee or a member has no other USAGE, and needs it for its own or a group's access."""
        grantee = find_grantee(usage.role, self._state)
        acl = self._get_acl(usage)
        if grantee is None or "USAGE" not in acl.of(grantee):
            return False
        holders = {oid for oid, held in acl.grantees().items() if "USAGE" in held}
        others = {oid for oid in holders if usage._replace(role=self._get_name(oid)) not in ending}
        if PUBLIC_OID in others:
            return False
        roles = self._state.roles
        relying: set[int] = set()
        for member in roles if grantee == PUBLIC_OID else find_inheriting(lasting.members, {grantee}):
            groups = lasting.memberships.find_inherited(member)
            if not roles[member].superuser and others.isdisjoint(groups):
                relying.update(groups)
        return any(self._uses(role, usage, ending) for role in relying)

    def _get_acl(self, usage: Subject) -> Acl:
        return self._usage_acls.get((usage.kind, usage.schema, usage.name)) or Acl()

    def _uses(self, role: int, usage: Subject, ending: set[Subject]) -> bool:
        """Return whether a role itself owns or goes on holding anything that needs a USAGE."""
        if usage.kind == "schema":
            return self._uses_schema(role, usage.name, ending)
        tables = self._sequence_users[TableName(usage.schema, usage.name)]
        if any(group.owner == role or self._holds(role, group, [item], ["INSERT"], ending) for group, item in tables):
            return True
        # An INSERT into a view evaluates the defaults of its table as the inserting role.
        above = find_inheriting(self._dependent_views, {item.oid for _group, item in tables})
        views = [(group, item) for oid in above for group, item in self._views.get(oid, ()) if group.owner != role]
        return any(self._holds(role, group, [item], ["INSERT"], ending) for group, item in views)

    def _uses_schema(self, role: int, schema: str, ending: set[Subject]) -> bool:
        for group in self._groups[schema]:
            if group.owner == role and not group.extension:
                return True
            # PUBLIC has some privileges on every routine and type.
            held = group.acl.of(role).keys() - (KINDS[group.kind].public if role == PUBLIC_OID else set())
            if held and self._holds(role, group, group.members.objects(), held, ending):
                return True
        name = self._get_name(role)
        return any(
            Subject(row.kind, name, self._state.ref(row.owner).name, schema, "", privilege, future=True) not in ending
            for row in self._default_acls[schema]
            for privilege in row.acl.of(role)
        )

    def _holds(
        self, role: int, group: ObjectGroup, items: Sequence[Object], privileges: Iterable[str], ending: set[Subject]
    ) -> bool:
        """Return whether a role has one of the privileges on one of a group's objects, and keeps it."""
        schema = get_schema_name(group, self._state) or ""
        for privilege in group.acl.of(role).keys() & set(privileges):
            subject = Subject(group.kind, self._get_name(role), "", schema, group.column or "", privilege)
            for item in items:
                names = [TableName(schema, item.label)]
                if group.kind == "table":  # The expiry of a parent's privilege covers its children.
                    names += [parent.table for parent in self._state.inheritance.find_ancestors(names[0])]
                if not any(subject._replace(schema=each.schema, name=each.name) in ending for each in names):
                    return True
        return False

    def _get_name(self, role: int) -> str:
        return PUBLIC if role == PUBLIC_OID else self._state.ref(role).name


def _describe_default(entry: DefaultPrivilegeEntry) -> Subject:
    (privilege,) = entry.privileges
    return Subject(entry.kind, entry.role, entry.owner, entry.schema or "", "", privilege, future=True)
