# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Tell what roles can do while the plan runs, and above all the login that runs it."""

from __future__ import annotations

from collections.abc import Iterable, Set
from dataclasses import replace

from ....access.grants import PREDEFINED_PRIVILEGES
from ....common.privileges import PUBLIC_OID
from ....model.changes import Change, Grant, TransientUsage
from ....model.memberships import Memberships
from ....model.snapshot import RoleRef, Snapshot
from ...diff.roles.memberships import with_membership_changes

#: Predefined roles that have USAGE on every schema (PostgreSQL documentation, "Predefined Roles").
USE_EVERY_SCHEMA = {name for name, rights in PREDEFINED_PRIVILEGES.items() if ("USAGE", ("schema",)) in rights}


class Authority(Memberships):
    """What roles can do in a state after some changes: of memberships, and grants of USAGE on schemas.

    ``first`` is the state before the plan. An attribute that the plan gives the admin login does not help it with the
    same plan.
    """

    def __init__(
        self,
        state: Snapshot,
        changes: Iterable[Change] = (),
        *,
        first: Snapshot | None = None,
        usage: Set[tuple[str, int]] = frozenset(),
    ) -> None:
        changes = list(changes)
        super().__init__(with_membership_changes(state, changes))
        self._first = first or state
        self._usage = usage | {
            (schema.name, change.grantee.oid)
            for change in changes
            if isinstance(change, Grant) and change.target.kind == "schema" and "USAGE" in change.privileges
            for schema in change.target.objects
        }

    def after(self, changes: Iterable[Change], state: Snapshot | None = None) -> Authority:
        """Return the authority after more changes, and with the roles and schemas of another state."""
        state = replace(state or self._state, memberships=self._state.memberships)
        return Authority(state, changes, first=self._first, usage=self._usage)

    def is_superuser(self, role: int) -> bool:
        """Return whether a role is a superuser, who can do everything."""
        return self.has(role, "superuser")

    def has(self, role: int, attribute: str) -> bool:
        """Return whether a role has an attribute. For the admin login only those count that it had before the plan."""
        states = [self._state, self._first] if role in self._state.running_as else [self._state]
        return all(role in state.roles and bool(getattr(state.roles[role], attribute)) for state in states)

    def has_privileges_of(self, role: int, other: int) -> bool:
        """Return whether a role can do what another one can, without SET ROLE."""
        return self.is_superuser(role) or other in self.find_inherited(role)

    def can_set_role(self, role: int, other: int) -> bool:
        """Return whether a session of a role can SET ROLE to another one."""
        return self.is_superuser(role) or other in self.find_settable(role)

    def can_become(self, role: int) -> bool:
        """Return whether the admin login can SET ROLE to a role. What it has set now does not matter."""
        return self.can_set_role(self._state.server.session_user, role)

    def administers(self, role: int, group: int) -> bool:
        """Return whether a role has ADMIN OPTION on a group, itself or by any membership, inherited or not."""
        if self.is_superuser(role):
            return True
        server = self._state.server
        if role == group:
            # In PostgreSQL 14 a session can manage the role that it logged in as.
            return server.version < 15 and role == server.session_user == server.current_user
        return any(self.find_admin_rows(member, group) for member in self.find_groups(role))

    def can_add_members(self, role: int, group: int) -> bool:
        """Return whether a role can grant membership in a group that is no superuser."""
        return self.administers(role, group) or (self._state.server.version < 16 and self.has(role, "createrole"))

    def can_create_schemas(self, role: int) -> bool:
        """Return whether a role has CREATE on the connected database, before the plan's grants."""
        acting = (*self.find_inherited(role), PUBLIC_OID)
        return self.is_superuser(role) or any("CREATE" in self._state.database.acl.of(other) for other in acting)

    def can_use_schema(self, role: int, name: str | None) -> bool:
        """Return whether a role has USAGE on a schema, which it needs to name the objects there."""
        schema = self._state.schema_named(name) if name is not None else None
        if schema is None or self.is_superuser(role):
            return True
        acting = (*self.find_inherited(role), PUBLIC_OID)
        if not USE_EVERY_SCHEMA.isdisjoint(self._state.ref(other).name for other in acting):
            return True
        # An owner can have revoked its own.
        return any("USAGE" in schema.acl.of(other) or (name, other) in self._usage for other in acting)

    def lend_usage(self, role: RoleRef, name: str) -> TransientUsage | None:
        """Return how the admin login lets a role use a schema for a moment, or None if it cannot."""
        schema = self._state.schema_named(name)
        if schema is None:
            return None
        if self.has_privileges_of(self._state.server.current_user, schema.owner):
            return TransientUsage(role, name)
        if self.can_become(schema.owner):
            return TransientUsage(role, name, self._state.ref(schema.owner))
        return None
