# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Find the roles that can use a privilege on an existing object despite ``state: absent`` or ``exclusive: true``."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import NamedTuple

from ...access.grants import GroupKey
from ...access.role_sets import AFTER_SET_ROLE, IMMEDIATE, PUBLIC_BIT, RoleSet, split_roles
from ...common.privileges import ALL, is_system_schema
from ...model.objects import Object, ObjectList
from ...planner.decision import Decision
from ...planner.diff.privileges.bound_entries import NO_PRIVILEGES, DesiredPrivileges
from ...planner.diff.privileges.declarations import ComparedSubset, Declaration
from ...planner.diff.privileges.defaults import find_allowed
from ...planner.diff.privileges.objects import find_claims
from ...planner.diff.scope import Scope
from ..warnings.entries import name_object
from .openings import Acls, Opening, Openings, Sides, Status
from .rules import ABSENT, EXCLUSIVE, ClosingRules

_WHOLE_TABLE = ", as part of the whole table"


class _Objects(NamedTuple):
    """Objects to which the same entries apply, and that have equal ACLs on each side of the plan."""

    compared: ComparedSubset
    items: Sequence[Object]
    before: Acls
    after: Acls


class ObjectOpenings:
    """Adds the openings on the objects of a plan's part to ``openings``."""

    def __init__(self, decision: Decision, scope: Scope, sides: Sides, rules: ClosingRules, openings: Openings) -> None:
        self._desired = decision.desired
        self._comparison = decision.differences.comparison
        self._scope = scope
        self._sides = sides
        self._roles = sides.after.roles
        self._rules = rules
        self._openings = openings
        self._defaults = decision.differences.comparison.defaults
        self._closing = {entry.source: entry for entry in decision.desired.grants if entry.closes}
        self._inserting = {
            (entry.schema, role)
            for entry in decision.desired.grants
            if entry.present and entry.kind == "table" and entry.privileges & {"INSERT", ALL}
            for role in entry.roles
        }

    def search(self) -> None:
        """Check every object that a closing entry applies to."""
        for compared in self._comparison.compared:
            declared = compared.subset.declared
            # Wildcards do not match extension members.
            grantees = declared.named if compared.group.extension else declared.grantees
            absent = [(oid, wanted) for oid, wanted in grantees.items() if wanted.absent - wanted.expired]
            exclusive = declared.named_exclusive if compared.group.extension else declared.exclusive
            for objects in self._split(compared) if absent or exclusive else ():
                for oid, wanted in absent:
                    for privilege in sorted(wanted.absent - wanted.expired):
                        self._check_absent(objects, oid, wanted, privilege)
                for privilege in sorted(exclusive):
                    self._check_exclusive(objects, privilege)

    def _split(self, compared: ComparedSubset) -> Iterator[_Objects]:
        group, schema, subset = compared
        key = GroupKey(group.kind, schema, group.column)
        alike: dict[tuple[int, ...], list[Object]] = defaultdict(list)
        for item in subset.objects or group.members.objects():
            if self._desired.part.has_object(group.kind, item.name):
                old, new = (Acls.look_up(side, key, item.oid) for side in (self._sides.before, self._sides.after))
                alike[id(old.own), id(old.table), id(new.own), id(new.table)].append(item)
        for items in alike.values():
            old, new = (Acls.look_up(side, key, items[0].oid) for side in (self._sides.before, self._sides.after))
            yield _Objects(compared, items, old, new)

    def _add(self, objects: _Objects, privilege: str, opening: Opening) -> None:
        if not opening.roles:
            return
        if self._closing[opening.source].without_implied:
            opening = opening._replace(status=Status.ACCEPTED)  # In other tools' formats, it concerns only the ACL.
        kind, schema, column = objects.after.key
        labels = (name_object(kind, schema, item, column) for item in objects.items)
        self._openings.add(opening, objects.before.find_users(privilege), privilege, labels)

    # ---- state: absent

    def _check_absent(self, objects: _Objects, grantee: int, wanted: DesiredPrivileges, privilege: str) -> None:
        after = objects.after
        role = self._roles.bits.get(grantee, 0)
        if not role & after.find_users(privilege):
            return
        entries = [self._closing[each] for each in wanted.sources.get(privilege, ()) if each in self._closing]
        # A hidden column is reported as that column, and an absent table as that table.
        on_column = [entry.source for entry in entries if entry.is_absent and after.key.column in entry.columns]
        on_object = [entry.source for entry in entries if entry.is_absent and not entry.columns]
        if not (on_column or on_object):
            return
        source = (on_object or on_column)[0]

        on_table = 0 if on_object else after.find_table_holders(privilege)
        for holder in split_roles(after.find_holders(privilege) | on_table):
            if not role & after.find_members(holder, privilege):
                continue
            reason = ", as the owner" if holder == after.owner else _WHOLE_TABLE if holder & on_table else ""
            is_listed = self._roles.get_name(holder) in self._closing[source].roles
            hint = self._rules.advise_on_absent(
                role, holder, after.owner, is_listed=is_listed and bool(holder & on_table)
            )
            status = self._judge_absent(objects, grantee, wanted, privilege, holder)
            if status is Status.GUARDED:
                hint = f"If the role should have it through the group, approve the plan as check mode shows. {hint}"
            self._add(objects, privilege, Opening(source, ABSENT, status, role, holder, reason, hint))

        if role & self._roles.superusers[AFTER_SET_ROLE]:
            status = Status.ACCEPTED if self._cancels(objects, grantee, wanted, privilege) else Status.EXISTING
            for superuser in split_roles(self._roles.superusers[IMMEDIATE]):
                if role & self._roles.find_setting(AFTER_SET_ROLE, superuser):
                    hint = self._rules.advise_on_superuser(role, superuser)
                    opening = Opening(source, ABSENT, status, role, superuser, ", as a superuser", hint)
                    self._add(objects, privilege, opening)

    def _judge_absent(
        self, objects: _Objects, grantee: int, wanted: DesiredPrivileges, privilege: str, holder: RoleSet
    ) -> Status:
        """Return the status of the access through ``holder``, which an entry against a direct grant can allow."""
        group, schema, subset = objects.compared
        role = self._roles.bits[grantee]
        allowed = []
        if group.column is None:
            allowed = find_allowed(self._defaults, group.owner, schema, group.kind, subset.declared.ancestry)
        is_permitted = any(privilege in layer.get(grantee, NO_PRIVILEGES).granted for layer in allowed)

        # An export has no other way to say that a role lacks an implied or an initial privilege.
        if self._cancels(objects, grantee, wanted, privilege):
            # The USAGE on a schema is not implied while PUBLIC has it, or for the schema's owner. A predefined role can
            # have it without any grant.
            is_open = group.kind == "schema" and holder in (PUBLIC_BIT, role & ~self._rules.predefined)
            return Status.EXISTING if is_open else Status.ACCEPTED
        if role & self._rules.predefined:
            return Status.ACCEPTED
        # On a built-in column, an export's entry likewise stands for an initial privilege.
        is_hidden = privilege in wanted.hidden and not (group.extension or is_system_schema(schema or ""))
        if holder == role or not holder & self._rules.declared or privilege in wanted.withheld or is_hidden:
            return Status.EXISTING
        is_unmanaged = group.extension or find_claims(group, schema, subset, self._scope) is None
        if not (is_permitted or is_unmanaged or self._rules.keeps_undeclared(role)):
            return Status.EXISTING
        return (
            Status.ACCEPTED if self._replaces_all_grants(objects, role, wanted, privilege, holder) else Status.GUARDED
        )

    def _replaces_all_grants(
        self, objects: _Objects, role: RoleSet, wanted: DesiredPrivileges, privilege: str, holder: RoleSet
    ) -> bool:
        """Return whether entries for "*" leave a role the access that a group already gives it on similar objects."""
        before = self._sides.before
        entries = [self._closing[each] for each in wanted.list_sources([privilege]) if each in self._closing]
        if any(entry.name != "*" for entry in entries) or not role & before.roles.find_members(holder):
            return False
        keys = [objects.before.key._replace(kind=kind, column=None) for entry in entries for kind in entry.kinds]
        return any(holder & group.holders.get(privilege, 0) for key in keys for group in before.objects.get(key, ()))

    def _cancels(self, objects: _Objects, grantee: int, wanted: DesiredPrivileges, privilege: str) -> bool:
        """Return whether an entry cancels a USAGE that another one implies, or would imply if its objects existed."""
        if privilege != "USAGE" or privilege in wanted.canceled:
            return privilege in wanted.canceled
        group, schema, _subset = objects.compared
        role = self._sides.after.state.ref(grantee).name
        if group.kind == "schema":
            return (objects.items[0].name, role) in self._desired.schema_grantees
        entries = [self._closing[each] for each in wanted.list_sources([privilege]) if each in self._closing]
        is_open_ended = all(entry.if_exists or entry.covers_future for entry in entries)
        return group.kind == "sequence" and is_open_ended and (schema, role) in self._inserting

    # ---- exclusive: true

    def _check_exclusive(self, objects: _Objects, privilege: str) -> None:
        after = objects.after
        declared = objects.compared.subset.declared
        source = declared.exclusive[privilege]
        is_named = privilege in declared.named_exclusive
        # The plan revokes the privilege from all other holders, or reports why it does not.
        holders = after.find_holders(privilege) & self._rules.reserved
        holders |= after.find_holders(privilege) & self._find_matching([declared], privilege) if is_named else 0
        on_table = after.find_table_holders(privilege) if self._closing[source].columns else 0
        for part, on_its_table in self._split_by_table(objects) if holders | on_table else ():
            declarations = [declared, on_its_table]
            matching = self._find_matching(declarations, privilege) if is_named else 0
            entitled = after.owner | (self._find_entitled(declarations, privilege) & ~matching)
            permitted = self._rules.find_permitted(entitled)
            for holder in split_roles((holders | on_table) & ~entitled):
                users = after.find_members(holder, privilege) & ~permitted & ~self._find_hiding(declared, privilege)
                if holder == PUBLIC_BIT:
                    users &= PUBLIC_BIT | self._roles.logins
                is_grant_on_table = bool(holder & on_table & ~self._rules.predefined)
                is_from_pattern = bool(holder & matching) and not (is_grant_on_table or self._closing[source].columns)
                hint = self._rules.advise_on_exclusive(holder, on_table=is_grant_on_table, from_pattern=is_from_pattern)
                reason = _WHOLE_TABLE if is_grant_on_table else ", from a pattern" if is_from_pattern else ""
                self._add(part, privilege, Opening(source, EXCLUSIVE, Status.EXISTING, users, holder, reason, hint))

    def _split_by_table(self, objects: _Objects) -> Iterator[tuple[_Objects, Declaration]]:
        """Yield the objects with their own declaration or, for columns, with that of their tables."""
        group, schema, _subset = objects.compared
        tables = replace(group, column=None, members=ObjectList.of(objects.items))
        for items, declared in self._comparison.declarations.split(tables, schema):
            yield objects._replace(items=items or objects.items), declared

    def _find_entitled(self, declarations: Sequence[Declaration], privilege: str) -> RoleSet:
        return self._roles.collect(
            oid
            for declared in declarations
            for oid, wanted in declared.grantees.items()
            if privilege in wanted.granted | wanted.tolerated | wanted.implied
        )

    def _find_matching(self, declarations: Sequence[Declaration], privilege: str) -> RoleSet:
        """Return the roles to which entries grant a privilege only through patterns."""
        granted = named = 0
        for declared in declarations:
            granted |= self._roles.collect(oid for oid, each in declared.grantees.items() if privilege in each.granted)
            named |= self._roles.collect(
                oid for oid, each in declared.named.items() if privilege in each.granted | each.implied
            )
        return granted & ~named

    def _find_hiding(self, declared: Declaration, privilege: str) -> RoleSet:
        """Return the roles for which an entry with ``state: absent`` decides the same privilege."""
        hiding = (oid for oid, wanted in declared.grantees.items() if privilege in wanted.absent - wanted.expired)
        return self._roles.collect(hiding)
