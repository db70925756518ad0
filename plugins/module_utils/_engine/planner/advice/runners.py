# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Find the role that can run a suggested statement, because managed services offer no superuser."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator
from dataclasses import replace

from ...common.remedies import (
    PROVIDER,
    SUPERUSER,
    MissingAttribute,
    MissingMembership,
    MissingPrivilege,
    MissingSelfGrant,
    Prerequisite,
    Remedy,
    Stage,
    Step,
)
from ...model.objects import DatabaseRow, Schema
from ...model.snapshot import Snapshot
from ..checks.permissions.authority import Authority


def name_superuser(state: Snapshot) -> str:
    """Return who can run what no other role can, as a phrase that follows "Run as"."""
    return SUPERUSER if state.service is None else PROVIDER


def grant_setup_groups(remedy: Remedy, state: Snapshot) -> Remedy:
    """Return a remedy with the SQL for its prerequisites, which must be among the groups that the setup lists."""
    return replace(remedy, steps=tuple(map(RunnerFinder(state).make_step, remedy.prerequisites)))


class RunnerFinder:
    """Finds roles that are not superusers and can run a statement. Roles are identified by OID.

    Only the customer's logins count, and the admin login is preferred.

    Args:
        state: The snapshot before the plan.
        excluded: The names of roles that must not become grantors, because the plan drops them.
    """

    def __init__(self, state: Snapshot, excluded: Collection[str] = ()) -> None:
        self._state = state
        self._authority = Authority(state)
        self._admin = state.server.current_user

        roles = [role for role in state.roles.values() if role.login and not state.is_provider(role.name)]
        roles.sort(key=lambda role: (role.oid != self._admin, not role.createrole, role.name))
        self._candidates = [role.oid for role in roles if not role.superuser and role.name not in excluded]
        self._creators = [oid for oid in self._candidates if state.roles[oid].createrole]
        self._service_admins = list(filter(self._authority.is_service_admin, self._creators))

        # The position of the best candidate that has each role's privileges.
        self._rank_by_role: dict[int, int] = {}
        for rank, candidate in enumerate(self._candidates):
            for inherited in self._authority.find_inherited(candidate):
                self._rank_by_role.setdefault(inherited, rank)
        self._admins_by_group: dict[int, list[int]] = defaultdict(list)
        for row in state.memberships:
            if row.admin:
                self._admins_by_group[row.group].append(row.member)

    def make_step(self, missing: Prerequisite) -> Step:
        """Return the step that grants a prerequisite."""
        is_local = isinstance(missing, MissingPrivilege) and missing.kind == "SCHEMA"
        database = self._state.server.database if is_local else None
        return Step(Stage.PREREQUISITES, (), self._describe_runner(missing), database, missing)

    def _describe_runner(self, missing: Prerequisite) -> str:
        """Return who can grant a prerequisite, as a phrase that follows "Run as"."""
        if isinstance(missing, MissingMembership):
            runner = self._find_for_membership(self._state.role_oid(missing.group))
        elif isinstance(missing, MissingAttribute):
            runner = self._find_for_alteration(self._state.role_oid(missing.role), missing.attribute)
        elif isinstance(missing, MissingSelfGrant):
            runner = self._state.role_oid(missing.role)  # A role can change its own settings.
        else:
            container = self._find_container(missing.kind, missing.name)
            if container is None:
                return f'the owner of {missing.kind.lower()} "{missing.name}"'
            runner = self._find_with_privileges_of(_list_grantors(container, missing.privilege))
        return self._describe(runner)

    def describe_revoker(self, grantor: int) -> str:
        """Return who can revoke the memberships that a role has granted, as a phrase that follows "Run as"."""
        return self._describe(self._find_with_privileges_of([grantor]))

    def _describe(self, runner: int | None) -> str:
        if runner is None:
            return name_superuser(self._state)
        return f'"{self._state.ref(runner).name}"'

    def _find_container(self, keyword: str, name: str) -> Schema | DatabaseRow | None:
        if keyword == "SCHEMA":
            return self._state.schema_named(name)
        if keyword == "DATABASE" and name == self._state.server.database:
            return self._state.database
        return None

    def _find_with_privileges_of(self, roles: Iterable[int]) -> int | None:
        ranks = [self._rank_by_role[role] for role in roles if role in self._rank_by_role]
        if not ranks:
            return None
        return self._candidates[min(ranks)]

    def _find_for_membership(self, group: int | None) -> int | None:
        if group is None or self._authority.is_superuser(group):
            return None
        if self._service_admins:
            return self._service_admins[0]
        if self._state.server.version < 16 and self._creators:
            return self._creators[0]
        # The grantor's ADMIN OPTION must be inherited (select_best_admin in acl.c).
        return self._find_with_privileges_of(self._admins_by_group[group])

    def _find_for_alteration(self, role: int | None, attribute: str) -> int | None:
        """Return a role that can set another role's attribute."""
        if role is None:
            return None
        before_16 = self._state.server.version < 16
        if before_16 and self._state.roles[role].replication:
            return None
        for creator in self._creators:
            if before_16:
                return creator
            has_attribute = attribute == "inherit" or self._authority.has_attribute(creator, attribute)
            if has_attribute and (creator in self._service_admins or self._authority.has_admin_option(creator, role)):
                return creator
        return None


def _list_grantors(container: Schema | DatabaseRow, privilege: str) -> Iterator[int]:
    yield container.owner
    for entry, grantable in container.acl.entries.items():
        if grantable and entry.privilege == privilege:
            yield entry.grantee
