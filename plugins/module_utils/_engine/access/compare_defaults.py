# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Compare the privileges on future objects before and after a plan."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Set
from typing import NamedTuple

from ..common.privileges import KINDS
from ..model.acl import Acl, default_acl
from .changes import NO_TRANSITION, AccessChange, ChangeCollector, Transition, find_ignored
from .effective import EffectiveAccess
from .grants import GroupKey
from .role_sets import AFTER_SET_ROLE, IMMEDIATE, RoleSet, Users

#: An OID that no role has.
_NO_ROLE = 1


class DefaultScope(NamedTuple):
    """The key of a row in pg_default_acl, by name. ``schema`` is None for global default privileges."""

    creator: str
    schema: str | None
    kind: str


def compare_defaults(
    before: EffectiveAccess, after: EffectiveAccess, regrouped: RoleSet, unchanged_schemas: Set[str]
) -> Iterator[AccessChange]:
    """Yield the gains and losses on future objects, except for objects that a dropped role would have created.

    Those trip no guard, so ``RetiredDefaults`` compares them separately.

    Args:
        before: The access before the plan.
        after: The access after the plan.
        regrouped: The roles whose effective members change. See ``RoleGraph.find_regrouped``.
        unchanged_schemas: The schemas on which all roles keep their privileges.
    """
    old = FuturePrivileges(before)
    new = FuturePrivileges(after)
    for scope in sorted(old.acls.keys() | new.acls.keys(), key=str):
        if scope.kind not in KINDS or after.state.role_oid(scope.creator) is None:
            continue
        holders = old.find_holders(scope)
        has_same_members = not any(roles & regrouped for roles in holders.values())
        if scope.schema in unchanged_schemas and holders == new.find_holders(scope) and has_same_members:
            continue

        global_scope = scope._replace(schema=None)
        collector = ChangeCollector()
        for privilege in KINDS[scope.kind].privileges:
            users = Transition(old.find_users(scope, privilege), new.find_users(scope, privilege))
            if not users.changed:
                continue
            # A change to global default privileges is reported once, not for each schema.
            broader = NO_TRANSITION
            if scope.schema:
                broader = Transition(old.find_users(global_scope, privilege), new.find_users(global_scope, privilege))
            collector.add(privilege, users, find_ignored(before, after, users), broader)
        yield from collector.list_changes(GroupKey(scope.kind, scope.schema), creator=scope.creator)


class FuturePrivileges:
    """The default privileges on one side of a plan."""

    def __init__(self, access: EffectiveAccess) -> None:
        self._access = access
        self.acls: dict[DefaultScope, Acl] = {}
        self._holders: dict[DefaultScope, Mapping[str, RoleSet]] = {}
        state = access.state
        for row in state.default_acls:
            if row.schema is None:
                schema = None
            elif row.schema in state.schemas:
                schema = state.schemas[row.schema].name
            else:
                continue
            self.acls[DefaultScope(state.ref(row.owner).name, schema, row.kind)] = row.acl

    def find_holders(self, scope: DefaultScope) -> Mapping[str, RoleSet]:
        """Return, by privilege, its grantees and the predefined roles that have it."""
        if scope not in self._holders:
            holders = dict(self._access.predefined[scope.kind])
            for grantee, privilege, _grantor in self._get_acl(scope).entries:
                holders[privilege] = holders.get(privilege, 0) | self._access.roles.bits.get(grantee, 0)
            self._holders[scope] = holders
        return self._holders[scope]

    def find_users(self, scope: DefaultScope, privilege: str) -> Users:
        """Return the roles that will be able to use a privilege on future objects."""
        access = self._access
        users = access.roles.find_users(self.find_holders(scope).get(privilege, 0))
        if scope.schema is None:
            return users
        immediate = access.find_schema_users(IMMEDIATE, scope.schema)
        after_set_role = access.find_schema_users(AFTER_SET_ROLE, scope.schema)
        return users.intersection(Users(immediate, after_set_role))

    def _get_acl(self, scope: DefaultScope) -> Acl:
        if scope in self.acls:
            return self.acls[scope]
        if scope.schema:
            return Acl()
        # The built-in default is also the baseline for a role that the plan creates.
        state = self._access.state
        owner = state.role_oid(scope.creator) or _NO_ROLE
        return default_acl(scope.kind, owner, state.server.version)
