# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Attribute the traces of statements to the grantees whose privileges they may have used."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Mapping
from datetime import datetime

from ..access.grants import TABLE_KINDS
from ..access.role_sets import AFTER_SET_ROLE, IMMEDIATE, RoleGraph, RoleSet, list_bits
from ..common.privileges import PUBLIC_OID
from ..model.snapshot import ObjectGroup, Snapshot
from .activity import TableActivity
from .code_index import DYNAMIC, WRITE_PRIVILEGES, CodeIndex, Context
from .model import BlindSpot
from .statement_text import Reference
from .traces import ANY_ROLE, Trace
from .transactions import UNCOMMITTED

#: The predefined role that has each privilege on all tables.
_ALL_DATA_ROLES = {
    "SELECT": "pg_read_all_data",
    **dict.fromkeys(("INSERT", "UPDATE", "DELETE"), "pg_write_all_data"),
}


class Attribution:
    """The traces of all roles, by the grantees that they concern."""

    def __init__(self, traces: Mapping[int, Trace], state: Snapshot, code: CodeIndex) -> None:
        self._traces = traces
        self._state = state
        self._code = code
        self._roles = RoleGraph(state)
        self._oids = {bit.bit_length() - 1: oid for oid, bit in self._roles.bits.items()}
        self._traced = self._roles.collect(traces)
        self._combined: dict[int, Trace] = {}
        self._uses = {oid: self._resolve(trace) for oid, trace in traces.items()}
        self._switched: dict[RoleSet, Trace] = {}
        self._switch_targets: dict[int, RoleSet] = defaultdict(int)
        for oid, trace in traces.items():
            if trace.switched_to and oid in state.roles:
                for position in list_bits(self._roles.find_becoming(AFTER_SET_ROLE, oid)):
                    self._switch_targets[self._oids[position]] |= self._roles.bits[oid]

        # Nothing records the groups to which dropped roles and former members belonged.
        self._former_members = Trace()
        self._newest_dropped = 0
        for oid in traces.keys() - state.roles.keys() - {ANY_ROLE}:
            self._former_members.add_doubts(traces[oid])
            self._newest_dropped = max(oid, self._newest_dropped)
        for oid in self._find_roles_that_lost_privileges():
            self._former_members.add_doubts(traces[oid])

    def combine(self, grantee: int) -> Trace:
        """Return the combined trace of a grantee and its members. Superusers need no other role's privileges.

        Each use in the result has a schema, except for USAGE on a schema itself.
        """
        if grantee in self._combined:
            return self._combined[grantee]
        roles = self._roles
        bit = roles.bits[grantee]
        members = (roles.find_members(bit) & ~roles.superusers[IMMEDIATE]) | bit
        # A statement after SET ROLE is recorded for the new role, so only inheritance makes a use certain.
        inheriting = roles.find_reaching(IMMEDIATE, bit) | bit
        combined = Trace()
        combined.add_doubts(self._traces.get(ANY_ROLE, Trace()))
        for position in list_bits(members & self._traced):
            oid = self._oids[position]
            combined.add_doubts(self._traces[oid])
            if inheriting >> position & 1:
                combined.add_uses(self._uses[oid])
        self._combined[grantee] = combined
        return combined

    def get_former_members(self, grantee: int) -> Trace:
        """Return the trace of the roles that may have used a grantee's privileges as members, but no longer can."""
        if grantee == PUBLIC_OID or not self._state.roles[grantee].login or grantee < self._newest_dropped:
            return self._former_members
        bit = self._roles.bits[grantee]
        return self._former_members if self._roles.find_members(bit) & ~bit else Trace()

    def combine_switched_to(self, grantee: int) -> Trace:
        """Return the trace of the roles for which a login's statements may have been recorded after SET ROLE."""
        targets = self._find_switched_to(grantee)
        if targets not in self._switched:
            self._switched[targets] = Trace()
            for position in list_bits(targets & self._traced):
                self._switched[targets].add_doubts(self._traces[self._oids[position]])
        return self._switched[targets]

    def may_have_switched(self, login: int) -> bool:
        """Return whether a login's statements may have been recorded for another role."""
        return bool(self._find_switched_to(login))

    def _find_switched_to(self, login: int) -> RoleSet:
        role = self._state.roles.get(login)
        if role is None or not role.login:
            return 0
        configured = self._state.role_oid(role.database_config.get("role") or role.config.get("role") or "")
        targets = self._switch_targets.get(login, 0)
        if configured is not None:
            targets |= self._roles.bits[configured]
        return targets & ~self._roles.bits[login]

    def _resolve(self, trace: Trace) -> dict[Reference, datetime]:
        """Return the uses that identify an object, with their schemas filled in."""
        uses: dict[Reference, datetime] = {}
        for reference, last_seen in trace.used.items():
            schema = self._code.find_schema(reference)
            if schema is not None:
                for key in (reference._replace(schema=schema), Reference("USAGE", None, schema)):
                    uses[key] = max(last_seen, uses.get(key, last_seen))
        return uses

    def _find_roles_that_lost_privileges(self) -> set[int]:
        """Return the roles that certainly used a privilege that they no longer have, as after temporary access."""
        users: dict[tuple[str | None, str], dict[str, RoleSet]] = defaultdict(lambda: defaultdict(int))
        for oid, uses in self._uses.items():
            for reference in uses:
                users[reference.schema, reference.name][reference.privilege] |= self._roles.bits.get(oid, 0)

        holders: dict[Reference, RoleSet] = defaultdict(int)
        used_schemas = {schema for schema, _name in users}
        for group in (*self._state.groups, *self._state.named):
            schema = self._state.schemas.get(group.schema or 0)
            if schema is None or schema.name.casefold() not in used_schemas:
                continue
            for item in group.members.objects():
                key = (schema.name.casefold(), item.name.casefold())
                for privilege in users.get(key, ()):
                    if group.kind in (("function",) if privilege == "EXECUTE" else TABLE_KINDS):
                        holders[Reference(privilege, *key)] |= self._find_holders(group, privilege)

        lost: RoleSet = 0
        for reference, roles in holders.items():
            lost |= users[reference.schema, reference.name][reference.privilege] & ~roles
        return {self._oids[position] for position in list_bits(lost)}

    def _find_holders(self, group: ObjectGroup, privilege: str) -> RoleSet:
        grantees = [entry.grantee for entry in group.acl.entries if entry.privilege == privilege]
        all_data = self._state.role_oid(_ALL_DATA_ROLES.get(privilege, ""))
        return self._roles.reach(IMMEDIATE, self._roles.collect([*grantees, group.owner, all_data or group.owner]))


def add_code_in_blind_spots(traces: dict[int, Trace], code: CodeIndex, activity: TableActivity) -> None:
    """Extend the traces with the views, triggers, defaults and functions that missing statements may have run."""
    users_by_spot: dict[BlindSpot, list[int]] = defaultdict(list)
    for user, trace in traces.items():
        for spot in trace.blind_spots:
            users_by_spot[spot].append(user)

    for spot, users in users_by_spot.items():
        keywords = code.callable_functions if spot.privilege == "EXECUTE" else activity.list_keywords(spot.activity)
        indirect = Trace()
        for context, words in _find_code(keywords, code, spot).items():
            target = indirect if context.owner is None else traces.setdefault(context.owner, Trace())
            target.add_words(context.privileges or ("SELECT", spot.privilege), words)
            if DYNAMIC in words:
                target.blind_spots.add(spot)
        for user in users:
            traces[user].add_doubts(indirect)


def _find_code(keywords: set[str], code: CodeIndex, spot: BlindSpot) -> dict[Context, set[str]]:
    # A lost query needs UPDATE only to lock rows, which runs no triggers or defaults.
    writes = spot.privilege in WRITE_PRIVILEGES and spot.reason != UNCOMMITTED
    reached: dict[Context, set[str]] = defaultdict(set)
    for keyword in keywords:
        for context, words in code.find_reached(keyword).items():
            if writes or not context.only_on_write:
                reached[context] |= words
    return reached
