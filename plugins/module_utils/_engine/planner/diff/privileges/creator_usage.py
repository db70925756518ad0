# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Give a role its own USAGE on a schema in which it may own objects when an expiry ends the USAGE of its groups.

The server checks a foreign key as the owner of each table, who therefore needs USAGE on the schema. An expiry run
grants nothing, but leaves an owner the USAGE that it has.
"""

from __future__ import annotations

from collections import defaultdict, deque
from collections.abc import Iterator, Mapping
from dataclasses import replace
from datetime import datetime

from ....common.privileges import ALL, PUBLIC, PUBLIC_OID
from ....common.timestamps import format_timestamp
from ....model.desired_state import DesiredState
from ....model.memberships import find_inheriting, index_inheriting
from ....model.objects import Schema
from ....model.policy import CreatorUsage
from ....model.snapshot import Snapshot
from ...checks.permissions.authority import Authority
from ..filters import is_specifically_ignored
from ..roles.retirements import find_owners
from .binding import find_grantee
from .bound_entries import NEVER, BoundEntries

#: When each role loses a privilege or a membership, by OID.
_Ends = Mapping[int, datetime]


def add_creator_usage(desired: DesiredState, entries: BoundEntries, state: Snapshot) -> DesiredState:
    """Return the desired state with its ``creator_usage``.

    ``state`` has the plan's roles, permanent memberships, schemas and declared privileges on schemas.
    """
    finder = _UsageFinder(desired, entries, state)
    schemas = sorted(state.schemas.values(), key=lambda schema: schema.name)
    return replace(desired, creator_usage=tuple(usage for schema in schemas for usage in finder.find(schema)))


class _UsageFinder:
    def __init__(self, desired: DesiredState, entries: BoundEntries, state: Snapshot) -> None:
        self._desired = desired
        self._state = state
        self._authority = Authority(state)
        self._inheriting = index_inheriting(state)
        self._owners = find_owners(state.groups, state)
        self._groups: dict[int, _Ends] = {}
        #: When the declared memberships end, by group and member.
        self._membership_ends: dict[tuple[int | None, int | None], datetime] = {}
        #: When entries stop granting or implying USAGE and CREATE, by schema and privilege.
        self._privilege_ends: dict[tuple[str | None, str], dict[int, datetime]] = defaultdict(dict)
        self._without_usage: set[tuple[str | None, str]] = set()
        self._index_memberships()
        self._index_privileges(entries)

        expiring = {member for (_group, member), end in self._membership_ends.items() if end < NEVER and member}
        expiring.update(oid for ends in self._privilege_ends.values() for oid, end in ends.items() if end < NEVER)
        #: The roles that inherit anything which expires.
        self._affected = set(state.roles) if PUBLIC_OID in expiring else find_inheriting(self._inheriting, expiring)

    def _get_end(self, until: datetime | None, *names: str) -> datetime:
        roles = [self._desired.roles[name] for name in names if name in self._desired.roles]
        return min(time or NEVER for time in (until, *(role.until for role in roles)))

    def _index_memberships(self) -> None:
        for (group, member), entry in self._desired.memberships.items():
            end = self._get_end(entry.until, *self._desired.list_limiting_roles(entry))
            self._membership_ends[self._state.role_oid(group), self._state.role_oid(member)] = end

    def _index_privileges(self, entries: BoundEntries) -> None:
        for entry in [each for each in self._desired.grants if each.kind == "schema"]:
            privileges = {"USAGE", "CREATE"} if ALL in entry.privileges else entry.privileges
            for role in entry.roles:
                if entry.present:
                    for privilege in privileges:
                        self._add_privilege(role, entry.name, privilege, entry.until)
                elif entry.is_absent and "USAGE" in privileges:
                    self._without_usage.add((entry.name, role))
        for (schema, grantee), ends in entries.schema_usage.items():
            role = PUBLIC if grantee == PUBLIC_OID else self._state.ref(grantee).name
            self._add_privilege(role, schema, "USAGE", max(ends.values()))

    def _add_privilege(self, role: str, schema: str | None, privilege: str, until: datetime | None) -> None:
        oid = find_grantee(role, self._state)
        if oid is not None and schema is not None:
            ends = self._privilege_ends[schema, privilege]
            end = self._get_end(until, role)
            ends[oid] = max(end, ends.get(oid, end))

    def find(self, schema: Schema) -> Iterator[CreatorUsage]:
        """Yield the USAGE for a schema that the manifest lists or grants CREATE on."""
        declared_creators = self._privilege_ends[schema.name, "CREATE"]
        if not self._affected or (schema.name not in self._desired.schemas and not declared_creators):
            return
        if not self._can_grant_usage(schema):
            return
        users = self._find_holders(schema, "USAGE")
        creators = self._find_holders(schema, "CREATE")
        able = find_inheriting(self._inheriting, creators.keys() - {PUBLIC_OID})
        candidates = ((able | self._owners[schema.name]) & self._affected) - {schema.owner}
        for role in sorted((self._state.roles[oid] for oid in candidates), key=lambda role: role.name):
            if role.superuser or self._is_exempt(role.name, schema.name):
                continue
            until = self._find_end(role.oid, {oid: end for oid, end in users.items() if oid != role.oid})
            if until is None or until == NEVER:
                continue
            # A role that owns nothing when it loses CREATE will not need the privilege.
            until = min(until, self._find_end(role.oid, creators) or NEVER)
            if role.oid not in users or users[role.oid] < until:
                source = f"objects that the role may own after {format_timestamp(until)}"
                yield CreatorUsage(role.name, schema.name, until, source)

    def _can_grant_usage(self, schema: Schema) -> bool:
        """Return whether the admin login can grant USAGE on a schema. A precaution must not stop the plan."""
        inherited = self._authority.find_inherited(self._state.server.current_user)
        has_option = any(any(schema.acl.of(oid).get("USAGE", {}).values()) for oid in inherited)
        return has_option or self._authority.can_act_for(schema.owner)

    def _is_exempt(self, role: str, schema: str) -> bool:
        desired = self._desired
        if role in desired.admin_logins or role in desired.retirements or role in desired.expired_roles:
            return True
        is_denied = (schema, role) in self._without_usage
        return is_denied or is_specifically_ignored(role, desired)

    def _find_holders(self, schema: Schema, privilege: str) -> _Ends:
        """Return when each holder loses a privilege on a schema."""
        holders = {entry.grantee for entry in schema.acl.entries if entry.privilege == privilege}
        if privilege == "USAGE":
            # An earlier run may have granted it for the very purpose at hand.
            holders -= self._affected - {schema.owner}
        ends = {**dict.fromkeys(holders, NEVER), **self._privilege_ends[schema.name, privilege]}
        if privilege == "USAGE" and schema.name == "public" and PUBLIC_OID in holders:
            ends[PUBLIC_OID] = NEVER  # It has that from the start.
        return ends

    def _find_end(self, role: int, holders: _Ends) -> datetime | None:
        """Return when a role loses a privilege that these roles hold, or None if it does not have it."""
        groups = self._find_groups(role)
        return max((min(groups[oid], holders[oid]) for oid in groups if oid in holders), default=None)

    def _find_groups(self, role: int) -> _Ends:
        """Return until when a role inherits from each role, including itself and PUBLIC."""
        if role not in self._groups:
            ends = self._groups[role] = {role: NEVER, PUBLIC_OID: NEVER}
            pending = deque([role])
            while pending:
                member = pending.popleft()
                for group in self._authority.find_direct_groups(member, "inherit"):
                    end = min(ends[member], self._membership_ends.get((group, member), NEVER))
                    if group not in ends or ends[group] < end:
                        ends[group] = end
                        pending.append(group)
        return self._groups[role]
