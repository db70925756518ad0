# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Find the default privileges that will open future objects despite a closing entry or ``future: false``."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import product
from typing import NamedTuple

from ...access.grants import TABLE_KINDS, Grants
from ...access.role_sets import AFTER_SET_ROLE, PUBLIC_BIT, RoleSet, split_roles
from ...common.grouping import group_by
from ...common.privileges import KINDS, PUBLIC_OID
from ...common.yaml_text import format_value
from ...model.acl import Acl
from ...model.desired_state import DesiredState
from ...model.policy import DefaultPrivilegeEntry, GrantEntry
from ...model.prediction.defaults import Layer, read_layers
from ...model.snapshot import Snapshot
from ...planner.diff.privileges.binding import expand_privileges, find_grantee
from ...planner.diff.scope import Scope, owns_for_provider
from .openings import Opening, Openings, Sides, Status
from .rules import ABSENT, EXCLUSIVE, ClosingRules

_POSTPONED = "future: false"


class _Closed(NamedTuple):
    """A privilege that an entry closes on the future objects of a kind.

    Attributes:
        role: The role that must not have it, or None if it is exclusive.
        schema: The objects' schema, or None for global default privileges.
        creator: The role that creates them, or None for any role.
        postponing: The entry, if it only postpones its grant with ``future: false``, so that an apply can check it.
    """

    source: str
    role: str | None
    privilege: str
    kind: str
    schema: str | None
    creator: str | None
    postponing: GrantEntry | None = None


def _list_closed(desired: DesiredState, version: int) -> Iterator[_Closed]:
    for entry in desired.grants:
        if entry.closes and entry.covers_future:
            for privilege in sorted(expand_privileges(entry.privileges, entry.kind, version)):
                for role in (None,) if entry.exclusive else entry.roles:
                    yield _Closed(entry.source, role, privilege, entry.kind, entry.schema, None)
    for each in desired.default_privileges:
        if not (each.present or each.expired or each.implied or each.without_implied):
            for privilege in sorted(expand_privileges(each.privileges, each.kind, version)):
                yield _Closed(each.source, each.role, privilege, each.kind, each.schema, each.owner)


def _list_postponed(desired: DesiredState, state: Snapshot) -> Iterator[_Closed]:
    """Yield the privileges that ``future: false`` postpones beside ``state: absent`` for the same role and schema."""
    closing = [each for each in desired.grants if each.is_absent and each.kind in TABLE_KINDS]
    if not closing:
        return
    version = state.server.version
    # No pattern grants the members of an extension, so closing one takes nothing out of a pattern.
    members = {
        (state.schemas[group.schema].name, item.name)
        for group in state.groups
        if group.extension and group.schema is not None and group.kind in TABLE_KINDS
        for item in group.members.objects()
    }
    absent = {
        (role, entry.schema, privilege)
        for entry in closing
        if (entry.schema, entry.name) not in members
        for privilege in expand_privileges(entry.privileges, entry.kind, version)
        for role in entry.roles
    }
    for entry in desired.grants if absent else ():
        if entry.present and entry.future is False and entry.can_cover_future and entry.kind == "table":
            for role, privilege in product(entry.roles, sorted(expand_privileges(entry.privileges, "table", version))):
                if (role, entry.schema, privilege) in absent:
                    yield _Closed(entry.source, role, privilege, "table", entry.schema, None, entry)


class FutureOpenings:
    """Adds the openings on future objects to ``openings``.

    The built-in privileges of PUBLIC and a provider's own default privileges do not count. Those objects are checked
    once they exist.
    """

    def __init__(self, scope: Scope, sides: Sides, rules: ClosingRules, openings: Openings) -> None:
        self._scope = scope
        self._sides = sides
        self._after = sides.after
        self._rules = rules
        self._openings = openings
        self._old_layers = read_layers(sides.before.state)
        self._new_layers = read_layers(sides.after.state)
        self._by_location = group_by(self._new_layers, lambda layer: layer[1:])
        self._grants = group_by(rules.desired.grants, lambda entry: entry.schema)
        implied = [each for each in rules.desired.default_privileges if each.present and each.implied]
        self._implied = group_by(implied, lambda entry: (entry.schema, entry.kind))

    def search(self) -> None:
        """Check the default privileges that apply to the objects of each closing entry."""
        desired, state = self._rules.desired, self._after.state
        for closed in (*_list_closed(desired, state.server.version), *_list_postponed(desired, state)):
            for schema in dict.fromkeys((closed.schema, None)):
                for layer in self._by_location.get((schema, closed.kind), ()):
                    if self._applies(closed, layer):
                        self._check(closed, layer)

    def _applies(self, closed: _Closed, layer: Layer) -> bool:
        state = self._after.state
        creator = state.ref(layer[0]).name
        if closed.creator is not None:
            return creator == closed.creator
        schema = self._after.schemas.get(str(closed.schema))
        if schema is None or owns_for_provider(creator, state):
            return False
        return self._after.is_granted(layer[0], schema, "CREATE")

    def _check(self, closed: _Closed, layer: Layer) -> None:
        after, rules = self._after, self._rules
        old_holders = 0
        for schema in (closed.schema, None):
            old_acl = self._old_layers.get((layer[0], schema, closed.kind), Acl())
            old_holders |= _find_holders(self._sides.before, old_acl, layer, closed.privilege)
        had_access = _select_users(
            self._sides.before, closed, self._sides.before.roles.reach(AFTER_SET_ROLE, old_holders)
        )

        creator = after.state.ref(layer[0]).name
        place = "" if closed.schema is None else f" in {closed.schema}"
        label = f'future {closed.kind.replace("_", " ")}s{place} (created by "{creator}")'
        for holder in split_roles(_find_holders(after, self._new_layers[layer], layer, closed.privilege)):
            users = _select_users(after, closed, after.roles.find_members(holder))
            status = Status.EXISTING
            if closed.role is None:
                users &= ~rules.find_permitted(self._find_entitled(closed) | after.roles.bits[layer[0]])
                users &= 0 if holder & rules.overridden else PUBLIC_BIT | rules.after.roles.logins | holder
            else:
                users &= self._find_role(closed.role)
                if users and not closed.postponing and self._has_other_purpose(closed, users, holder):
                    status = Status.ACCEPTED
            if users:
                key = EXCLUSIVE if closed.role is None else _POSTPONED if closed.postponing else ABSENT
                hint = self._advise(closed, layer, holder)
                opening = Opening(closed.source, key, status, users, holder, ", from a default privilege", hint)
                self._openings.add(opening, had_access, closed.privilege, [label])

    def _find_role(self, name: str) -> RoleSet:
        oid = find_grantee(name, self._after.state)
        return 0 if oid is None else self._after.roles.bits[oid]

    def _find_entitled(self, closed: _Closed) -> RoleSet:
        """Return the roles to which an entry for all objects gives the privilege."""
        version = self._after.state.server.version
        names = [each.role for each in self._list_implied(closed)]
        for entry in self._grants.get(closed.schema, ()):
            if entry.present and entry.can_cover_future and entry.kind == closed.kind:
                if closed.privilege in expand_privileges(entry.privileges, entry.kind, version):
                    names += entry.roles
        return sum(set(map(self._find_role, names)))

    def _list_implied(self, closed: _Closed) -> list[DefaultPrivilegeEntry]:
        """Return the default privileges that INSERT implies for the same objects."""
        implied = self._implied.get((closed.schema, closed.kind), ())
        return [each for each in implied if each.allows_existing and closed.privilege in each.privileges]

    def _has_other_purpose(self, closed: _Closed, role: RoleSet, holder: RoleSet) -> bool:
        """Return whether an entry only keeps a direct grant away, and so may leave the access through ``holder``."""
        if any(each.role == closed.role for each in self._list_implied(closed)):
            return True
        is_kept = closed.schema not in self._scope.schemas or self._rules.keeps_undeclared(role)
        return is_kept and holder != role and bool(holder & self._rules.declared)

    def _advise(self, closed: _Closed, layer: Layer, holder: RoleSet) -> str:
        creator, schema, kind = layer
        revoke = {"role": self._after.roles.get_name(holder), "privileges": closed.privilege, "on_type": kind}
        entry = {
            "owner": self._after.state.ref(creator).name,
            "schema": (closed.postponing and closed.postponing.schema_pattern) or schema,
            "grant": [{**revoke, "state": "absent"}],
        }
        if schema is None:
            del entry["schema"]
        to_accept = "set future: false on this entry" if closed.creator is None else "delete this entry"
        if closed.postponing:
            where = "all schemas" if schema is None else f'schema "{schema}"'
            return (
                f'The default privileges of "{entry["owner"]}" in {where} open each new table before any apply. '
                f"To remove this one, add to default_privileges: {format_value(entry)}. "
                "To accept the access, set future: true on this entry."
            )
        return f"Add to default_privileges: {format_value(entry)}. To accept the access, {to_accept}."


def _find_holders(grants: Grants, acl: Acl, layer: Layer, privilege: str) -> RoleSet:
    creator, _schema, kind = layer
    grantees = {entry.grantee for entry in acl.entries if entry.privilege == privilege} - {creator}
    if privilege in KINDS[kind].public:
        grantees.discard(PUBLIC_OID)
    return grants.roles.collect(grantees)


def _select_users(grants: Grants, closed: _Closed, roles: RoleSet) -> RoleSet:
    return roles if closed.schema is None else roles & grants.find_schema_users(AFTER_SET_ROLE, closed.schema)
