# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Find the entries that keep a privilege from a role on purpose, so that no hint offers it."""

from __future__ import annotations

from collections import defaultdict
from functools import cached_property

from ...access.effective import EffectiveAccess
from ...access.object_lookup import LocatedObject
from ...access.role_sets import PUBLIC_BIT, RoleSet
from ...common.grouping import group_by
from ...common.patterns import matches, matches_any
from ...common.privileges import ALL, ASSERTED_PRIVILEGES
from ...model.acl import Acl
from ...model.object_id import ObjectId
from ...model.objects import ObjectGroup, ObjectList
from ...model.policy import Assertion
from ...planner.decision import Decision
from ...planner.diff.privileges.declarations import Declaration
from .selection import ObjectIndex
from .subjects import find_allowed


class Withholdings:
    """The closing entries, exceptions and assertions of a manifest, by the privileges that they rule out.

    Args:
        decision: The plan.
        index: The objects after the plan.
    """

    def __init__(self, decision: Decision, index: ObjectIndex) -> None:
        self._desired = decision.desired
        self._declarations = decision.differences.comparison.declarations
        self._index = index
        self._access: EffectiveAccess = index.access
        self._unreached = group_by(self._desired.unreached_entries, lambda entry: entry.schema)
        restricting = [entry for entry in self._desired.grants if entry.closes or entry.excepted]
        self._absent = {entry.source for entry in restricting if entry.is_absent}
        self._restricted_schemas = {entry.schema for entry in restricting}.union(self._unreached)
        self._closed_columns = sorted({name for entry in restricting if entry.closes for name in entry.columns})

    def has_restrictions(self, schema: str | None) -> bool:
        """Return whether a pattern for a schema could grant something that is withheld, now or after a migration."""
        return schema in self._restricted_schemas or any(
            matches(str(schema), selector.schema or "*")
            for assertion in self._desired.assertions
            if assertion.verb in ("read", "write")
            for selector in assertion.objects
        )

    def find(self, role: RoleSet, privilege: str, target: LocatedObject) -> str | None:
        """Return what a grant to a role would contradict, as a source location or a phrase, or None if nothing."""
        for column in (None, *(self._closed_columns if target.key.schema else ())):
            if source := self._find_entry(self._get_declaration(target, column), role, privilege):
                return source
        for entry in self._unreached.get(target.key.schema, ()) if target.key.schema else ():
            is_covered = target.key.kind in entry.kinds and matches(target.item.name, entry.name or "*")
            if is_covered and entry.privileges & {privilege, ALL} and not matches_any(target.item.name, entry.excepted):
                if any(self._is_related(role, self._access.state.role_oid(name)) for name in entry.roles):
                    return entry.source
        for assertion in self._assertions.get(ObjectId.of(target.key.kind, target.item.oid), ()):
            is_restricted = privilege in ASSERTED_PRIVILEGES[assertion.verb][target.key.kind]
            if is_restricted and self._would_violate(assertion, role):
                return assertion.source
        return None

    def _get_declaration(self, target: LocatedObject, column: str | None) -> Declaration:
        group = ObjectGroup(target.key.kind, None, 0, Acl(), ObjectList.of([target.item]), column=column)
        (subset,) = self._declarations.split(group, target.key.schema)
        return subset.declared

    def _find_entry(self, declared: Declaration, role: RoleSet, privilege: str) -> str | None:
        roles = self._access.roles
        is_granted = False
        for grantee, wanted in declared.grantees.items():
            if not self._is_related(role, grantee):
                continue
            # A privilege is revoked from PUBLIC in order to grant it to the roles that need it.
            if privilege in wanted.absent - wanted.expired and roles.bits[grantee] != PUBLIC_BIT:
                return next(filter(self._absent.__contains__, wanted.sources.get(privilege, ())), "state: absent")
            if privilege in wanted.granted:
                is_granted |= bool(role & roles.find_members(roles.bits[grantee]))
            elif privilege in wanted.reclaimed or privilege in wanted.excepted:
                return wanted.reclaimed.get(privilege, "except")
        return None if is_granted else declared.exclusive.get(privilege)

    def _is_related(self, role: RoleSet, oid: int | None) -> bool:
        """Return whether the role with an OID is ``role``, one of its groups or one of its members."""
        roles = self._access.roles
        other = 0 if oid is None else roles.bits.get(oid, 0)
        return bool(other and (role & roles.find_members(other) or other & roles.find_members(role)))

    def _would_violate(self, assertion: Assertion, role: RoleSet) -> bool:
        gaining = self._access.roles.find_members(role)
        if assertion.role is not None:
            return bool(
                gaining & self._access.roles.collect(filter(None, [self._access.state.role_oid(assertion.role)]))
            )
        return bool(gaining & self._access.roles.logins & ~find_allowed(assertion, self._access))

    @cached_property
    def _assertions(self) -> dict[ObjectId, list[Assertion]]:
        """The assertions that restrict the privileges on each object."""
        by_object = defaultdict(list)
        for assertion in self._desired.assertions:
            if assertion.verb != "row_security":
                for located in self._index.select(assertion.objects, ASSERTED_PRIVILEGES[assertion.verb]):
                    by_object[ObjectId.of(located.key.kind, located.item.oid)].append(assertion)
        return by_object
