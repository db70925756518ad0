# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Look up the roles that hold the privileges of a ``Fact``, with their source and expiry."""

from __future__ import annotations

from collections.abc import Mapping
from datetime import datetime, timezone
from functools import cached_property
from typing import NamedTuple

from ...access.changes import MEMBER
from ...access.compare_defaults import DefaultScope, FuturePrivileges
from ...access.effective import EffectiveAccess
from ...access.grants import AccessGroup, GroupKey
from ...access.role_sets import AFTER_SET_ROLE, IMMEDIATE, RoleSet
from ...common.display_names import quote_role
from ...common.privileges import KINDS, PUBLIC, PUBLIC_OID
from ...common.timestamps import format_timestamp
from ...model import records
from ...model.inheritance import TableName
from ...model.records import Subject
from .grouping import Fact
from .lines import MEMBERSHIP

_NEVER = datetime.max.replace(tzinfo=timezone.utc)


class PrivilegeSource(NamedTuple):
    """The ``source`` and ``until`` of a ``Form``."""

    phrase: str
    until: str = ""


class Holdings:
    """The privileges before or after a plan, looked up by the names in a ``Fact``.

    Args:
        access: The effective access at that time.
        expiries: When roles, memberships and privileges expire.
    """

    def __init__(self, access: EffectiveAccess, expiries: Mapping[Subject, datetime]) -> None:
        self.access = access
        self._expiries = expiries
        self._future = FuturePrivileges(access)
        self._objects: dict[GroupKey, dict[str, tuple[int, AccessGroup]]] = {}
        self._groups: dict[str, dict[str, datetime]] = {}

    @cached_property
    def obstructed(self) -> set[GroupKey]:
        """The keys of the object groups on which a role cannot use a privilege that it holds."""
        return {key for key, groups in self.access.objects.items() if any(each.conditions.failing for each in groups)}

    def get_bit(self, role: str) -> RoleSet:
        """Return a role's bit. Until it is created, a role counts as PUBLIC."""
        return self.access.roles.bits[self.access.state.role_oid(role) or PUBLIC_OID]

    def index(self, fact: Fact, column: str = "") -> Mapping[str, tuple[int, AccessGroup]]:
        """Return the OID and the group of each object with the fact's kind and schema, by label."""
        key = GroupKey(fact.form.kind, fact.schema or None, column or None)
        if key not in self._objects:
            by_label = {}
            for group in self.access.objects.get(key, ()):
                for item in group.members.objects():
                    by_label[item.label] = (item.oid, group)
            self._objects[key] = by_label
        return self._objects[key]

    def find_users(self, fact: Fact, privilege: str) -> RoleSet:
        """Return the roles that can use a privilege as ``fact.form`` describes. Its objects must share one ACL."""
        form = fact.form
        level = AFTER_SET_ROLE if form.how == AFTER_SET_ROLE else IMMEDIATE
        if form.kind == MEMBERSHIP and privilege == MEMBER:
            group = self.get_bit(fact.names[0])
            return self.access.roles.find_reaching(level, group) & ~group
        if form.future:
            scope = DefaultScope(fact.qualifier, fact.schema or None, form.kind)
            return self._future.find_users(scope, privilege)[level]
        found = self.index(fact, fact.qualifier).get(fact.names[0])
        if found is None or form.grant_option:
            return 0
        return self.access.find_effective(level, GroupKey(form.kind, fact.schema or None), found[1], privilege)

    def list_sources(self, fact: Fact, name: str, privilege: str) -> list[PrivilegeSource]:
        """Return the known sources of a privilege that the fact's only role holds on the object ``name``.

        The longest-lasting comes first. Like ``has_table_privilege``, this ignores SET ROLE and USAGE on the schema.
        """
        (role,) = fact.roles
        if fact.form.kind not in KINDS or fact.form.future or fact.form.grant_option:
            return []
        roles = self.access.roles
        bit = self.get_bit(role)
        if bit & roles.superusers[IMMEDIATE]:
            return [PrivilegeSource("as a superuser")]

        candidates = []
        # A privilege on the table includes its columns.
        for column in sorted({"", fact.qualifier}):
            found = self.index(fact, column).get(name)
            if found is None or not self.access.find_granted(IMMEDIATE, found[1], privilege) & bit:
                continue
            for holder, until in self._find_groups(role).items():
                if self.get_bit(holder) & found[1].holders[privilege]:
                    grant = Subject(fact.form.kind, holder, name, fact.schema, column, privilege)
                    candidates.append((min(until, self._find_expiry(grant)), holder))
        sources = []
        for until, holder in sorted(candidates, reverse=True):
            phrase = "through another grant" if holder == role else f"through {quote_role(holder)}"
            sources.append(PrivilegeSource(phrase, "" if until == _NEVER else format_timestamp(until)))
        return sources

    def _find_expiry(self, grant: Subject) -> datetime:
        until = self._expiries.get(grant, _NEVER)
        if grant.kind == "table" and self._expiries:
            for ancestor in self.access.state.inheritance.find_ancestors(TableName(grant.schema, grant.name)):
                inherited = grant._replace(schema=ancestor.table.schema, name=ancestor.table.name)
                until = min(until, self._expiries.get(inherited, _NEVER))
        return until

    def _find_groups(self, role: str) -> Mapping[str, datetime]:
        """Return until when a role inherits from each group, including itself and PUBLIC."""
        if role in self._groups:
            return self._groups[role]
        state = self.access.state
        groups = self._groups[role] = {PUBLIC: _NEVER}
        pending = [(state.role_oid(role), _NEVER)]
        while pending:
            oid, until = pending.pop()
            if oid is None:
                continue
            member = state.ref(oid).name
            if member in groups and groups[member] >= until:
                continue
            groups[member] = until
            for group in self.access.roles.memberships.find_direct_groups(oid, "inherit"):
                name = state.ref(group).name
                subjects = (Subject(records.MEMBERSHIP, member, name), Subject(records.ROLE, name))
                pending.append((group, min(until, *(self._expiries.get(each, _NEVER) for each in subjects))))
        return groups
