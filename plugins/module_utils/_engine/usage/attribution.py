# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Attribute the traces of statements to the grantees whose privileges they may have used."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Mapping

from ..access.grants import TABLE_KINDS
from ..access.role_sets import IMMEDIATE, RoleGraph, RoleSet, list_bits
from ..common.privileges import PUBLIC_OID
from ..model.snapshot import ObjectGroup, Snapshot
from .activity import TableActivity
from .code_index import DYNAMIC, WRITE_PRIVILEGES, CodeIndex, Context
from .model import BlindSpot
from .statement_text import Reference
from .traces import ANY_ROLE, Trace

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

        # Nothing records the groups to which dropped roles and former members belonged.
        self._former_members = Trace()
        self._newest_dropped = 0
        for oid in traces.keys() - state.roles.keys() - {ANY_ROLE}:
            self._former_members.add_doubts(traces[oid])
            self._newest_dropped = max(oid, self._newest_dropped)
        for oid in self._find_roles_that_lost_privileges():
            self._former_members.add_doubts(traces[oid])

    def combine(self, grantee: int) -> Trace:
        """Return the combined trace of a grantee and its members. Superusers need no other role's privileges."""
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
            trace = self._traces[self._oids[position]]
            combined.add_doubts(trace)
            if inheriting >> position & 1:
                combined.add_uses(trace.used)
        self._combined[grantee] = combined
        return combined

    def get_former_members(self, grantee: int) -> Trace:
        """Return the trace of the roles that may have used a grantee's privileges as members, but no longer can."""
        if grantee == PUBLIC_OID or not self._state.roles[grantee].login or grantee < self._newest_dropped:
            return self._former_members
        bit = self._roles.bits[grantee]
        return self._former_members if self._roles.find_members(bit) & ~bit else Trace()

    def may_have_switched(self, login: int) -> bool:
        """Return whether a login's statements may have been recorded for another role."""
        role = self._state.roles[login]
        if "role" in role.config or "role" in role.database_config:
            return True
        bit = self._roles.bits[login]
        for oid, trace in self._traces.items():
            if trace.switched_to and oid in self._state.roles:
                if role.superuser or self._roles.find_members(self._roles.bits[oid]) & bit:
                    return True
        return False

    def _find_roles_that_lost_privileges(self) -> set[int]:
        """Return the roles that certainly used a privilege that they no longer have, as after temporary access."""
        users: dict[str, dict[Reference, RoleSet]] = defaultdict(lambda: defaultdict(int))
        for oid, trace in self._traces.items():
            for reference in trace.used:
                users[reference.name][reference] |= self._roles.bits.get(oid, 0)

        holders: dict[Reference, RoleSet] = defaultdict(int)
        for group in (*self._state.groups, *self._state.named):
            if group.kind in (*TABLE_KINDS, "function") and users:
                self._add_holders(group, users, holders)

        lost: RoleSet = 0
        for reference, roles in holders.items():
            lost |= users[reference.name][reference] & ~roles
        return {self._oids[position] for position in list_bits(lost)}

    def _add_holders(
        self, group: ObjectGroup, users: Mapping[str, Mapping[Reference, RoleSet]], holders: dict[Reference, RoleSet]
    ) -> None:
        if group.schema is None or group.schema not in self._state.schemas:
            return
        schema = self._state.schemas[group.schema].name.casefold()
        for item in group.members.objects():
            for reference in users.get(item.name.casefold(), ()):
                matches_kind = (reference.privilege == "EXECUTE") == (group.kind == "function")
                if matches_kind and self._code.identifies(reference, schema):
                    grantees = [entry.grantee for entry in group.acl.entries if entry.privilege == reference.privilege]
                    all_data = self._state.role_oid(_ALL_DATA_ROLES.get(reference.privilege, ""))
                    grantees += [group.owner, all_data or group.owner]
                    holders[reference] |= self._roles.reach(IMMEDIATE, self._roles.collect(grantees))


def add_code_in_blind_spots(traces: dict[int, Trace], code: CodeIndex, activity: TableActivity) -> None:
    """Add to the traces the views, triggers, defaults and functions that missing statements may have run."""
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
    writes = spot.privilege in WRITE_PRIVILEGES
    reached: dict[Context, set[str]] = defaultdict(set)
    for keyword in keywords:
        for context, words in code.find_reached(keyword).items():
            if writes or not context.only_on_write:
                reached[context] |= words
    return reached
