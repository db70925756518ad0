# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Collect the usage that the HTML report shows for each login, privilege and object."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import Any, NamedTuple

from ..access.grants import TABLE_KINDS
from ..access.role_sets import RoleSet, split_roles
from ..common.grouping import group_by
from ..common.privileges import KINDS, PUBLIC_OID, is_system_schema
from ..explain.model import EVERYTHING, GAINED, OWNER, Explanation
from ..explain.overview import AccessOverview
from ..model.snapshot import PUBLIC_REF, Object
from ..usage.report import UsageReport
from ..usage.status import USED, Usage
from .objects import Numbering, ObjectIndex

#: The privileges that are looked up for roles whose access was not granted to them: owners, superusers and predefined
#: roles. Looking up all of them would multiply the work for no benefit.
_MAIN_PRIVILEGES = ("SELECT", "INSERT", "UPDATE", "DELETE", "EXECUTE")

#: The number of times that a member's use of a group's privilege on an object is looked up, which takes a few seconds.
#: Beyond that, the report says only that the group's members use the privilege.
MAX_MEMBER_LOOKUPS = 500_000


class _Lookup(NamedTuple):
    """A privilege on objects whose usage is to be looked up."""

    kind: str
    schema: str | None
    privilege: str
    objects: Sequence[Object]


class UsageCollector:
    """Looks up the usage of privileges without visiting every combination of login and object.

    A grantee's usage includes that of its members, so unless it is ``used``, it also applies to each of them. Only for
    the used privileges are the members looked up, and only those that were seen at all.
    """

    def __init__(self, report: UsageReport, overview: AccessOverview, index: ObjectIndex) -> None:
        self._report = report
        self._overview = overview
        self._index = index
        self._roles = overview.before.roles
        self._state = overview.before.state
        # By role, privilege and the number of a list of objects.
        self._found: dict[tuple[str, str, int], Usage] = {}
        self._remaining_lookups = MAX_MEMBER_LOOKUPS
        self._seen: RoleSet = 0
        for role in self._state.roles.values():
            if role.login and report.describe_login(role.name).status == USED:
                self._seen |= self._roles.bits[role.oid]

    def collect(self, usages: Numbering[Usage]) -> list[list[Any]]:
        """Return items that consist of a role, a privilege, the number of a list of objects and that of their usage."""
        for explanation in self._overview.privileges:
            # A privilege that the plan grants has had no chance to be used, and a superuser's members have no own use.
            if explanation.held.plan != GAINED and not explanation.held.via:
                self._add_explanation(explanation)
        return [[*key, usages.add(usage)] for key, usage in self._found.items()]

    def _add_explanation(self, explanation: Explanation) -> None:
        grantee = explanation.held.role
        grantee_bit = self._roles.bits[self._get_oid(grantee)]
        seen = self._roles.find_members(grantee_bit) & self._seen & ~grantee_bit
        members = list(map(self._roles.get_name, split_roles(seen)))
        for lookup in self._list_lookups(explanation):
            used = self._look_up(grantee, lookup)
            lookups = len(used) * len(members)
            if not 0 < lookups <= self._remaining_lookups:
                continue
            self._remaining_lookups -= lookups
            for member in members:
                self._look_up(member, lookup._replace(objects=used))

    def _list_lookups(self, explanation: Explanation) -> Iterator[_Lookup]:
        held = explanation.held
        if explanation.objects:
            if held.source != OWNER or held.privilege in _MAIN_PRIVILEGES:
                yield _Lookup(held.kind, held.schema, held.privilege, explanation.objects)
            return
        for compared in self._overview.objects:
            if compared.kind not in TABLE_KINDS or is_system_schema(compared.schema or ""):
                continue
            for privilege in _MAIN_PRIVILEGES:
                is_held = held.kind == EVERYTHING or (held.kind, held.privilege) == (compared.kind, privilege)
                if is_held and privilege in KINDS[compared.kind].privileges:
                    yield _Lookup(compared.kind, compared.schema, privilege, compared.objects)

    def _look_up(self, role: str, lookup: _Lookup) -> list[Object]:
        """Record a role's usage of a privilege, and return the objects on which it is used."""
        kind, schema, privilege, objects = lookup
        names = [item.label for item in objects]
        usage_by_name: Mapping[str, Usage] = self._report.describe(self._get_oid(role), kind, schema, names, privilege)
        used = []
        for usage, same in group_by(objects, lambda item: usage_by_name[item.label]).items():
            self._found[role, privilege, self._index.add_list(kind, schema, same)] = usage
            if usage.status == USED:
                used += same
        return used

    def _get_oid(self, name: str) -> int:
        if name == PUBLIC_REF.name:
            return PUBLIC_OID
        return self._state.role_oid(name) or PUBLIC_OID
