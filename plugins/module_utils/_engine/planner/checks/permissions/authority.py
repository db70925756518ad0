# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Determine what roles, especially the admin login, are allowed to do at a given point in a plan."""

from __future__ import annotations

from collections.abc import Iterable, Set
from dataclasses import replace
from functools import cached_property

from ....access.grants import Grants
from ....common.grouping import group_by
from ....common.privileges import BOOTSTRAP_OID
from ....model.changes import AddMember, Change, Grant, RemoveMember, TransientUsage
from ....model.memberships import Memberships
from ....model.not_read import NOT_READ
from ....model.prediction.predict import predict
from ....model.roles import Membership, RoleRef
from ....model.snapshot import Snapshot


class Authority(Memberships):
    """The role attributes, memberships and schema privileges that determine which statements a role may run.

    Roles are identified by OID.

    Args:
        state: The starting point.
        changes: The changes that have run since. Only membership changes and grants of USAGE on schemas count.
        first: The snapshot before the plan, if it differs from ``state``.
        usage: The plan's earlier grants of USAGE on schemas.
    """

    def __init__(
        self,
        state: Snapshot,
        changes: Iterable[Change] = (),
        *,
        first: Snapshot | None = None,
        usage: Iterable[Grant] = (),
    ) -> None:
        changes = list(changes)
        on_memberships = [change for change in changes if isinstance(change, (AddMember, RemoveMember))]
        super().__init__(predict(state, on_memberships))
        self._first = first or state
        self._usage = list(usage)
        for change in changes:
            if isinstance(change, Grant) and change.target.kind == "schema" and "USAGE" in change.privileges:
                self._usage.append(replace(change, privileges=frozenset({"USAGE"})))

    def with_changes(self, changes: Iterable[Change], state: Snapshot | None = None) -> Authority:
        """Return the authority after further changes, optionally with the roles and schemas of another snapshot."""
        state = replace(state or self._state, memberships=self._state.memberships)
        return Authority(state, changes, first=self._first, usage=self._usage)

    def is_superuser(self, role: int) -> bool:
        """Return whether a role is a superuser."""
        return self.has_attribute(role, "superuser")

    def has_attribute(self, role: int, attribute: str) -> bool:
        """Return whether a role has an attribute. The admin login cannot rely on one that the same plan sets."""
        if role in self._state.running_as and not _has_attribute(self._first, role, attribute):
            return False
        return _has_attribute(self._state, role, attribute)

    def has_privileges_of(self, role: int, other: int) -> bool:
        """Return whether a role has the privileges of another without SET ROLE (has_privs_of_role)."""
        return self.is_superuser(role) or other in self.find_inherited(role)

    def can_set_role(self, role: int, other: int) -> bool:
        """Return whether a session that logged in as ``role`` can SET ROLE to ``other``."""
        return self.is_superuser(role) or other in self.find_settable(role)

    def can_become(self, role: int) -> bool:
        """Return whether the run may SET ROLE to a role.

        The server only asks whether the login can. ``session_role`` is a ceiling, so that role must be able to as well.
        """
        return all(self.can_set_role(admin, role) for admin in self._state.running_as)

    def can_act_for(self, role: int) -> bool:
        """Return whether the admin login can use a role's privileges, with or without SET ROLE."""
        return self.is_superuser(self._state.server.current_user) or role in self._reached_by_admin

    @cached_property
    def _reached_by_admin(self) -> Set[int]:
        return self.find_reached(self._state.server.current_user)[1]

    def has_admin_option(self, role: int, group: int) -> bool:
        """Return whether a role has ADMIN OPTION on a group, directly or through any membership (is_admin_of_role)."""
        if self.is_superuser(role):
            return True
        if role == group:
            return False
        if self._is_assumed_admin(role, group):
            return True
        # An admin login is a member of every role that it has created, whereas a group has few administrators.
        groups = self.find_groups(role)
        return any(row.member in groups for row in self._admin_rows_by_group.get(group, ()))

    @cached_property
    def _admin_rows_by_group(self) -> dict[int, list[Membership]]:
        return group_by([row for row in self._state.memberships if row.admin], lambda row: row.group)

    def find_best_admin(self, role: int, group: int) -> int | None:
        grantor = super().find_best_admin(role, group)
        if grantor is None and self._is_assumed_admin(role, group):
            return BOOTSTRAP_OID
        return grantor

    def _is_assumed_admin(self, role: int, group: int) -> bool:
        return role == self._state.server.service_admin and not self.is_superuser(group)

    def can_add_members(self, role: int, group: int) -> bool:
        """Return whether a role can grant membership in a group, provided that the group is not a superuser."""
        if self.has_admin_option(role, group):
            return True
        return self._state.server.version < 16 and self.has_attribute(role, "createrole")

    def can_create_schemas(self, role: int) -> bool:
        """Return whether a role has CREATE on the connected database, ignoring the plan's grants."""
        return self.is_superuser(role) or self._grants.is_granted(role, self._grants.get_database(), "CREATE")

    def can_create_in_schema(self, role: int, name: str) -> bool:
        """Return whether a role has CREATE on a schema, ignoring the plan's grants."""
        return self._has_schema_privilege(role, name, "CREATE")

    def can_use_schema(self, role: int, name: str | None) -> bool:
        """Return whether a role has USAGE on a schema, which it needs to name the objects in that schema."""
        return name is None or self._has_schema_privilege(role, name, "USAGE")

    def _has_schema_privilege(self, role: int, name: str, privilege: str) -> bool:
        if self.is_superuser(role) or self._state.schema_named(name) is None:
            return True
        return self._grants.is_granted(role, self._grants.schemas[name], privilege)

    @cached_property
    def _grants(self) -> Grants:
        return Grants(predict(replace(self._state, groups=(), named=(), uninspected=NOT_READ), self._usage))

    def plan_transient_usage(self, role: RoleRef, name: str) -> TransientUsage | None:
        """Return the change that grants a role USAGE on a schema for a few statements, or None if that is denied."""
        schema = self._state.schema_named(name)
        if schema is None:
            return None
        if self.has_privileges_of(self._state.server.current_user, schema.owner):
            return TransientUsage(role, name)
        if self.can_become(schema.owner):
            return TransientUsage(role, name, self._state.ref(schema.owner))
        return None


def _has_attribute(state: Snapshot, role: int, attribute: str) -> bool:
    return role in state.roles and bool(getattr(state.roles[role], attribute))
