# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""The three steps that retire a role: REASSIGN OWNED, DROP OWNED and DROP ROLE.

These statements do not name the objects that they affect. SQL comments list the dropped objects, so that the plan
digest covers them too.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field, replace
from typing import Any, NamedTuple

from ...common.findings import join_names
from ...common.grouping import group_by
from ..dependencies import Dependency
from ..effects import (
    Effect,
    PrivilegeEffect,
    RetirementEffect,
    RoleEffect,
)
from ..quoting import compose, make_comment
from ..roles import RoleRef
from .base import BATCH, Change, Composed
from .roles import RoleChange


class OwnerRelation(NamedTuple):
    """How the previous owner of transferred objects relates to the new one. See ``planner/checks/new_owners.py``.

    Attributes:
        trusted: Whether the previous owner is a superuser or can SET ROLE to the new one.
        escalation: If not, a phrase such as "is a superuser" for a capability that only the new owner has.
        manages_roles: If neither, whether the new owner can use CREATEROLE or ADMIN OPTION.
    """

    trusted: bool = False
    escalation: str | None = None
    manages_roles: bool = False


class _OwnedObjectsChange(RoleChange):
    def _describe_database(self) -> str:
        if not self.database:
            return ""
        return f" in database {self.database}"


@dataclass(frozen=True)
class ReassignOwned(_OwnedObjectsChange):
    """Transfer a role's objects in one database, and its databases and tablespaces, to a new owner.

    Attributes:
        owns_objects: Whether the role owns any such object.
        routines: The descriptions of the routines among them.
        shared: The descriptions of the shared objects among them. The role's first REASSIGN OWNED transfers these,
            wherever it runs, so the changes for all databases list them.
        elsewhere: For the connected database, the changes to make in those others that have a different new owner,
            still without their objects.
    """

    role: RoleRef
    new_owner: RoleRef
    source: str = field()
    database: str | None = None
    relation: OwnerRelation = field(default=OwnerRelation())
    owns_objects: bool = False
    routines: tuple[str, ...] = ()
    shared: tuple[str, ...] = ()
    elsewhere: tuple[ReassignOwned, ...] = ()

    result_name = "reassign_owned"
    locks = ("new_owner",)

    @property
    def locks_exclusively(self) -> bool:
        return self.owns_objects

    @classmethod
    def compose_all(cls, changes: Sequence[ReassignOwned]) -> Composed:
        """Yield one statement per new owner."""
        for new_owner, owner_changes in group_by(changes, lambda change: change.new_owner).items():
            roles = [change.role for change in owner_changes]
            yield compose("REASSIGN OWNED BY {} TO {}", roles, new_owner), owner_changes

    def for_database(self, database: str) -> ReassignOwned:
        """Return the counterpart of this change in another database. Call ``with_objects`` on it."""
        for change in self.elsewhere:
            if change.database == database:
                return change
        return replace(self, database=database, elsewhere=())

    def with_objects(self, dependencies: Iterable[Dependency]) -> ReassignOwned:
        """Return the change with ``owns_objects`` and ``routines``, given the dependencies that it affects."""
        owned = [dependency for dependency in dependencies if dependency.is_reassigned]
        routines: list[str] = []
        for dependency in owned:
            if dependency.catalog == "pg_proc":
                routines += [label for _address, label in dependency.describe()]
        return replace(self, owns_objects=bool(owned), routines=tuple(sorted(routines)))

    def describe_irreversible(self) -> str:
        objects = f"the objects of role {self.role.name}{self._describe_database()}"
        if self.shared and not self.database:
            objects += f", including {', '.join(self.shared)},"
        return f"{objects} belong to {self.new_owner.name}"

    def describe(self) -> Iterator[Effect]:
        effect = RetirementEffect(self.role, self.database or "", self.new_owner.name, shared=self.shared)
        yield effect._replace(exposes_owner=self.owns_objects and not self.relation.trusted)


@dataclass(frozen=True)
class DropOwned(_OwnedObjectsChange):
    """Revoke a role's privileges and default privileges, and drop its user mappings and remaining objects.

    Attributes:
        policies: The row security policies that are dropped because they name no other role, as ``name on table``.
        destroyed: Descriptions of the objects that are dropped.
        destroyed_count: The number of these objects.
        destroyed_hash: A hash of all of them, if the statement's comment can name only some.
        destroys_data: Whether any of them is not a user mapping.
    """

    role: RoleRef
    source: str = field()
    policies: tuple[str, ...] = ()
    destroyed: tuple[str, ...] = ()
    destroyed_count: int = 0
    destroyed_hash: str = ""
    destroys_data: bool = False
    database: str | None = None

    result_name = "drop_owned"

    @property
    def locks_exclusively(self) -> bool:
        return bool(self.destroyed_count or self.policies)

    def to_sql(self) -> Iterator[Any]:
        effects = []
        if self.policies:
            effects.append(f"deletes policies: {join_names(self.policies)}")
        if self.destroyed_count:
            destroyed = join_names(self.destroyed, self.destroyed_count)
            if self.destroyed_hash:
                destroyed += f" ({self.destroyed_hash})"
            effects.append(f"destroys: {destroyed}")
        # DROP OWNED with a list of roles fails if one of them has granted a privilege to another.
        statement = compose("DROP OWNED BY {}", self.role)
        if effects:
            statement = compose("{} {}", statement, make_comment("; ".join(effects)))
        yield statement

    def describe_irreversible(self) -> str:
        description = f"the privileges held or granted by role {self.role.name}{self._describe_database()} are revoked"
        dropped = [f"policy {policy}" for policy in self.policies]
        if self.destroyed_count:
            dropped.append(join_names(self.destroyed, self.destroyed_count))
        if dropped:
            description += f", and these objects are dropped: {', '.join(dropped)}"
        return description

    def describe(self) -> Iterator[Effect]:
        yield RetirementEffect(self.role, self.database or "", objects=self.destroyed, policies=self.policies)


@dataclass(frozen=True)
class TransientMembership(Change):
    """Give the admin login the privileges of a retired role, which REASSIGN OWNED and DROP OWNED require.

    No other session may ever see the membership: through ``rds_iam`` or ``pg_hba.conf``, the role's groups could change
    how the admin login authenticates. It therefore ends in the same transaction, by a REVOKE or by DROP ROLE.

    Attributes:
        has_options: Whether memberships have the INHERIT option (PostgreSQL 16 and later).
        exists: Whether the statement only adds that option to an existing grant.
    """

    role: RoleRef
    member: RoleRef
    has_options: bool
    exists: bool = False
    database: str | None = None

    cluster_wide = True
    purpose = "only for the statements that need it"
    locks = ("role",)
    locks_since = 16

    def to_sql(self) -> Iterator[Any]:
        template = "GRANT {} TO {} WITH INHERIT TRUE" if self.has_options else "GRANT {} TO {}"
        yield compose(template, self.role, self.member)

    def compose_revoke(self) -> Any:
        """Return the statement that ends the membership in a transaction that does not drop the role."""
        template = "REVOKE INHERIT OPTION FOR {} FROM {}" if self.exists else "REVOKE {} FROM {}"
        return compose(template, self.role, self.member)

    def describe_irreversible(self) -> str:
        return ""

    def describe(self) -> Iterator[Effect]:
        effect = PrivilegeEffect(self.member.name, True, frozenset({"MEMBER"}), "role", "", (self.role.name,))
        yield effect._replace(compensating=True, transient=True)


@dataclass(frozen=True)
class DropRole(RoleChange):
    """Drop a role.

    Attributes:
        terminate_sessions: Whether its sessions are terminated after the commit.
        in_all_databases: Whether REASSIGN OWNED and DROP OWNED run in the other databases first.
        security_labels: The provider and the text of each label that is dropped with the role.
    """

    role: RoleRef
    source: str = field()
    terminate_sessions: bool = False
    in_all_databases: bool = False
    security_labels: tuple[tuple[str, str], ...] = ()

    result_name = "drop_role"
    only_adds = False
    locks = ("role",)

    @classmethod
    def compose_all(cls, changes: Sequence[DropRole]) -> Composed:
        """Yield statements that each drop up to ``BATCH`` roles."""
        for start in range(0, len(changes), BATCH):
            batch = changes[start : start + BATCH]
            roles = []
            terminated = []
            for change in batch:
                roles.append(change.role)
                if change.terminate_sessions:
                    terminated.append(change.role.name)
            statement = compose("DROP ROLE {}", roles)
            if terminated:
                statement = compose(
                    "{} {}", statement, make_comment(f"terminates the sessions of {', '.join(terminated)}")
                )
            yield statement, batch

    def describe_irreversible(self) -> str:
        text = f"role {self.role.name} is dropped with its attributes, password, settings, comment and memberships"
        for provider, label in self.security_labels:
            text += f", and loses its security label for {provider} ({label})"
        return text

    def describe(self) -> Iterator[Effect]:
        yield RoleEffect(self.role.name, created=False)
